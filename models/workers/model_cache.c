/* A slot of the cache goes through these states:
 *
 *     missing   The file is not on this machine. A download may take long, so a request is told how
 *               far it is and does not wait.
 *     asleep    The file is here, and the model is not in memory.
 *     busy      One thread loads or frees the model, without the lock. Requests wait.
 *     loaded    The model can be used. It is freed only while it has no users. */
#include "models/workers/model_cache.h"

#include "base/cgroup.h"
#include "base/clock.h"
#include "base/err_cause.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "models/workers/model_cache_private.h"
#include "models/workers/split_model.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/hub/pull.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

_Static_assert(PULL_STATE_MAX == SERVED_MODEL_FETCH_MAX, "the state of a download is told whole");

static uint64_t now_ns(const struct model_cache *cache)
{
    return clock_mono_ns(cache->clock);
}

/* --- one model, without the lock -------------------------------------------------------------- */

static enum shoal_err load(const struct model_cache *cache, const struct listed_model *file,
                           struct model_seal *seal, struct model_handle *out,
                           struct model_info *info, struct errbuf *why)
{
    const struct clock *clock = cache->clock;
    const uint32_t threads = cache->threads;
    const struct model_file model = { .path = file->path,
                                      .sha256 = file->sha256[0] == '\0' ? NULL : file->sha256,
                                      .seal = seal };
    const struct embedder_config embedder = { .model = model, .clock = clock, .threads = threads };
    struct generator_config generator = cache->generator;
    generator.model = model;
    if (out->split != NULL) {
        generator.split = split_model_layers(out->split);
        generator.context_tokens = model_cache__split_context(cache);
    }
    const struct reader_config reader = { .model = model, .clock = clock, .threads = threads };
    const struct reranker_config reranker = { .model = model, .clock = clock, .threads = threads };
    const struct entailment_config entailment = { .model = model,
                                                  .clock = clock,
                                                  .threads = threads };
    TRY(signature_check(cache->keys, file, why));
    switch (file->kind) {
    case MODEL_EMBEDDER:
        TRY(embedder_open(&embedder, &out->embedder, why));
        *info = *embedder_info(out->embedder);
        break;
    case MODEL_GENERATOR:
        TRY(generator_open(&generator, &out->generator, why));
        *info = *generator_info(out->generator);
        break;
    case MODEL_READER:
        TRY(reader_open(&reader, &out->reader, why));
        *info = *reader_info(out->reader);
        break;
    case MODEL_RERANKER:
        TRY(reranker_open(&reranker, &out->reranker, why));
        *info = *reranker_info(out->reranker);
        break;
    case MODEL_ENTAILMENT:
        TRY(entailment_open(&entailment, &out->entailment, why));
        *info = *entailment_info(out->entailment);
        break;
    }
    return SHOAL_OK;
}

void model_cache__unload(struct model_handle *handle)
{
    generator_close(handle->generator);
    split_model_close(handle->split);
    embedder_close(handle->embedder);
    reader_close(handle->reader);
    reranker_close(handle->reranker);
    entailment_close(handle->entailment);
    *handle = (struct model_handle){ .from = handle->from };
}

/* --- open and close --------------------------------------------------------------------------- */

void model_cache__foresee_trouble(const struct model_cache *cache, struct model_cache_slot *m)
{
    err_clear(&m->trouble);
    m->has_bad_signature = signature_signer(&m->file, m->signer, &m->trouble) != SHOAL_OK;
    if (!m->has_bad_signature &&
        trusted_keys_check(cache->keys, m->signer, &m->trouble) == SHOAL_OK) {
        model_cache__foresee_split(cache, m);
    }
}

/* A file on no list has no checksum, and reading gigabytes would delay the start. Training changes
 * whole tensors, so samples from all over the file tell it from another. */
static uint32_t hash_weights(const struct model_cache_slot *m)
{
    enum { SAMPLES = 64, SAMPLE_BYTES = 512 };
    if (m->file.sha256[0] != '\0') {
        return (uint32_t)hash64(m->file.sha256, strlen(m->file.sha256));
    }
    const int fd = open(m->file.path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return 0;
    }
    uint64_t hash = m->bytes;
    for (uint64_t i = 0; i < SAMPLES; i++) {
        char sample[SAMPLE_BYTES];
        const ssize_t len = pread(fd, sample, sizeof(sample), (off_t)(m->bytes / SAMPLES * i));
        hash = hash64_seeded(sample, len < 0 ? 0 : (size_t)len, hash);
    }
    (void)close(fd);
    return (uint32_t)hash;
}

/* Reads what can be known of a model before it is loaded. A damaged file stays in the cache, so
 * that a request for it is told what is wrong. */
void model_cache__describe(const struct model_cache *cache, struct model_cache_slot *m)
{
    struct errbuf why = { 0 };
    struct stat st;
    m->bytes = stat(m->file.path, &st) == 0 ? (uint64_t)st.st_size : 0;
    const enum shoal_err rc = model_peek(m->file.path, &m->info, &why);
    if (rc != SHOAL_OK) {
        log_warn("a model's file is damaged", LOG_STR("model", m->file.name), LOG_ERR(rc, &why));
        m->info.dim = m->file.dim;
        m->info.context_tokens = m->file.context;
    }
    model_cache__foresee_trouble(cache, m);
    if (m->file.kind == MODEL_EMBEDDER) {
        embedder_prefixes_read(m->file.path, m->file.name, &m->prefixes);
    }
    if (m->file.kind == MODEL_GENERATOR) {
        m->weights = hash_weights(m);
        struct generator_config config = cache->generator;
        if (model_cache__is_too_large(cache, m)) {
            config.context_tokens = model_cache__split_context(cache);
        }
        m->info.context_tokens = generator_context_tokens(&config, m->info.context_tokens);
    }
}

static bool is_below(const char *dir, const char *path)
{
    const size_t len = strlen(dir);
    return len > 0 && strncmp(path, dir, len) == 0 && path[len] == '/';
}

enum shoal_err model_cache_open(const struct model_cache_config *config, struct model_cache **out)
{
    const struct models *models = config->models;
    struct model_cache *cache = *out = mem_calloc(1, sizeof(*cache));
    if (cache == NULL) {
        return SHOAL_ENOMEM;
    }
    const struct slice any = { NULL, 0 };
    cache->clock = config->clock;
    cache->threads = config->threads;
    cache->idle_ms = config->idle_ms;
    cache->peers = config->peers;
    cache->keys = config->keys;
    cache->fit = config->fit;
    cache->has_authenticated_links = config->has_authenticated_links;
    cache->zone = config->zone == NULL ? "" : config->zone;
    cache->is_memory_given = config->memory_bytes > 0;
    cache->memory_bytes = cache->is_memory_given ? config->memory_bytes
                                                 : cgroup_usable_bytes() / 4 * 3;
    cache->generator = config->generator;
    cache->generator.clock = config->clock;
    cache->generator.threads = config->threads;
    (void)snprintf(cache->store, sizeof(cache->store), "%s",
                   config->store == NULL ? "" : config->store);
    mutex_init(&cache->lock);
    cond_init(&cache->changed);
    for (size_t i = 0; i < models->len; i++) {
        struct model_cache_slot *m = &cache->models[cache->len++];
        m->file = models->files[i];
        m->state = m->file.path[0] == '\0' ? SLOT_MISSING : SLOT_ASLEEP;
        m->is_default = store_find(models, m->file.kind, any) == &models->files[i];
        m->in_store = !m->is_default && is_below(cache->store, m->file.path);
        if (m->state != SLOT_MISSING) {
            model_cache__describe(cache, m);
        } else {
            m->info.dim = m->file.dim;
            m->info.context_tokens = GENERATOR_CONTEXT_DEFAULT; /* This is a guess. */
            embedder_prefixes_default(m->file.name, &m->prefixes);
            model_cache__set_fetch_state(m, PULL_WAITING);
            /* Under --model-keys no request is sent to a worker that lacks the file. */
            m->is_on_demand = m->file.is_on_demand && trusted_keys_allow(cache->keys, "");
            m->is_prefetched = !m->is_on_demand;
        }
    }
    cache->first_len = cache->len;
    return SHOAL_OK;
}

void model_cache_stop(struct model_cache *cache)
{
    mutex_lock(&cache->lock);
    cache->stopped = true;
    cond_broadcast(&cache->changed);
    mutex_unlock(&cache->lock);
}

void model_cache_close(struct model_cache *cache)
{
    if (cache == NULL) {
        return;
    }
    for (size_t i = 0; i < cache->len; i++) {
        model_cache__unload(
            &cache->models[i].handle); /* A generator's last callbacks release it. */
        assert(cache->models[i].users == 0);
    }
    cond_release(&cache->changed);
    mutex_release(&cache->lock);
    mem_free(cache);
}

/* --- use -------------------------------------------------------------------------------------- */

/* The caller holds the lock. */
static struct model_cache_slot *find_model(struct model_cache *cache, enum model_kind kind,
                                           struct slice name)
{
    for (size_t i = 0; i < cache->len; i++) {
        struct model_cache_slot *m = &cache->models[i];
        if (m->file.kind == kind && !m->removed &&
            (name.len == 0 || slice_is(name, m->file.name))) {
            return m;
        }
    }
    return NULL;
}

/* Refuses a request for the reason that the model is not there. */
static enum shoal_err refuse_for(const struct model_cache_slot *m, struct errbuf *why)
{
    return err_repeat(why, SHOAL_EUNAVAILABLE, &m->why);
}

/* The caller holds the lock, which is given up while the model loads. */
static enum shoal_err load_model(struct model_cache *cache, struct model_cache_slot *m,
                                 struct errbuf *why)
{
    if (cache->stopped) {
        return err_set(why, SHOAL_ECANCELED, "the generator is closing");
    }
    if (now_ns(cache) < m->retry_ns) {
        return refuse_for(m, why);
    }
    assert(m->state == SLOT_ASLEEP && m->users == 0);
    struct model_handle handle = { .from = m };
    struct model_info info = m->info;
    const bool splits = model_cache__is_too_large(cache, m);
    m->head_bytes = model_cache__free_bytes(cache, false); /* until there is a plan */
    m->state = SLOT_BUSY;
    mutex_unlock(&cache->lock);
    const uint64_t start_ns = now_ns(cache);
    enum shoal_err rc = splits ? model_cache__split(cache, m, &handle.split, &m->why) : SHOAL_OK;
    rc = rc == SHOAL_OK ? load(cache, &m->file, &m->seal, &handle, &info, &m->why) : rc;
    const bool lacks_parts = splits && (handle.split == NULL || split_model_is_lost(handle.split));
    if (rc != SHOAL_OK) {
        model_cache__unload(&handle);
    }
    mutex_lock(&cache->lock);
    m->state = rc == SHOAL_OK ? SLOT_LOADED : SLOT_ASLEEP;
    cache->changes++;
    cond_broadcast(&cache->changed);
    if (!m->has_bad_signature) {
        m->trouble = rc == SHOAL_OK ? (struct errbuf){ 0 } : m->why;
    }
    if (rc != SHOAL_OK) {
        const uint64_t ms = lacks_parts ? MODEL_CACHE_SPLIT_RETRY_MS : MODEL_CACHE_RETRY_MS;
        m->retry_ns = now_ns(cache) + ms * UINT64_C(1000000);
        (void)err_prefix(&m->why, rc, "%s cannot be loaded", m->file.name);
        m->why.detail.cause = ERR_CAUSE_MODEL_FAILED;
        log_error("model cannot be loaded", LOG_ERR(rc, &m->why));
        return refuse_for(m, why);
    }
    if (splits) {
        m->head_bytes = split_model_head_bytes(handle.split);
        split_model_print(handle.split, info.device, sizeof(info.device));
        log_info("model split", LOG_STR("model", m->file.name), LOG_STR("plan", info.device));
    }
    m->handle = handle;
    m->info = info;
    m->measured.load_ms = (uint32_t)((now_ns(cache) - start_ns) / 1000000);
    log_info("model loaded", LOG_STR("model", m->file.name), LOG_U64("ms", m->measured.load_ms));
    return SHOAL_OK;
}

static enum shoal_err await_change(struct model_cache *cache, const struct model_cache_slot *m,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    if (clock_wait_until(cache->clock, &cache->changed, &cache->lock, deadline_ns)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ETIMEOUT, "%s %s: try again in a moment", m->file.name,
                   m->state == SLOT_BUSY ? "is still being loaded"
                                         : "waits for memory that another model uses");
}

/* Loads the model, or takes a step toward room for it. The caller holds the lock. */
static enum shoal_err wake(struct model_cache *cache, struct model_cache_slot *m,
                           uint64_t deadline_ns, struct errbuf *why)
{
    if (m->file.kind == MODEL_GENERATOR && cache->lent_bytes > 0 &&
        !model_cache__is_too_large(cache, m) &&
        m->bytes + cache->lent_bytes > cache->memory_bytes) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "%s has no room: this worker has lent %" PRIu64 " MB to a split model",
                       m->file.name, cache->lent_bytes / 1000000);
    }
    /* No model is evicted for a load that is going to be refused. */
    const bool is_refused = cache->stopped || now_ns(cache) < m->retry_ns;
    struct model_cache_slot *victim = is_refused ? NULL : model_cache__find_victim(cache, m);
    if (victim == NULL) {
        return load_model(cache, m, why);
    }
    if (model_cache__is_idle(victim)) {
        model_cache__evict(cache, victim);
        return SHOAL_OK;
    }
    victim->is_dismissed = true;
    cache->room_waiters++;
    const enum shoal_err rc = await_change(cache, m, deadline_ns, why);
    cache->room_waiters--;
    if (rc != SHOAL_OK) {
        cond_broadcast(&cache->changed); /* The victim's requests need not yield any more. */
    }
    return rc;
}

static enum shoal_err await_loaded(struct model_cache *cache, struct model_cache_slot *m,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    while (m->state != SLOT_LOADED) {
        if (m->state == SLOT_MISSING) {
            model_cache__request_fetch(cache, m);
            return refuse_for(m, why);
        }
        TRY(m->state == SLOT_ASLEEP ? wake(cache, m, deadline_ns, why)
                                    : await_change(cache, m, deadline_ns, why));
    }
    return SHOAL_OK;
}

enum shoal_err model_cache_acquire(struct model_cache *cache, enum model_kind kind,
                                   struct slice name, uint64_t deadline_ns,
                                   struct model_handle *out, struct errbuf *why)
{
    *out = (struct model_handle){ .from = NULL };
    SCOPED_LOCK(&cache->lock);
    struct model_cache_slot *m = find_model(cache, kind, name);
    if (m == NULL) {
        return err_set(why, SHOAL_EUNAVAILABLE, "this generator has no %s%s%.*s",
                       model_kind_word(kind), name.len > 0 ? " " : "", (int)name.len,
                       name.len > 0 ? name.data : "");
    }
    /* New requests for a model that is to make room yield, or the other model could starve. */
    while (m->is_dismissed && cache->room_waiters > 0) {
        TRY(await_change(cache, m, deadline_ns, why));
    }
    /* A split model that has lost a part gets a new plan when its last request has failed. */
    while (model_cache__is_lost(m)) {
        if (m->users == 0) {
            model_cache__evict(cache, m);
        } else {
            cache->room_waiters++;
            const enum shoal_err rc = await_change(cache, m, deadline_ns, why);
            cache->room_waiters--;
            TRY(rc);
        }
    }
    m->waiters++;
    const enum shoal_err rc = await_loaded(cache, m, deadline_ns, why);
    m->waiters--;
    TRY(rc);
    m->users++;
    *out = m->handle;
    return SHOAL_OK;
}

void model_cache_release(struct model_cache *cache, const struct model_handle *handle)
{
    struct model_cache_slot *m = handle->from;
    mutex_lock(&cache->lock);
    assert(m->users > 0);
    m->users--;
    m->used_ns = now_ns(cache);
    if (m->users == 0 && cache->room_waiters > 0) {
        cond_broadcast(&cache->changed);
    }
    mutex_unlock(&cache->lock);
}

void model_cache_dismiss(struct model_cache *cache, struct slice name)
{
    mutex_lock(&cache->lock);
    struct model_cache_slot *m = find_model(cache, MODEL_GENERATOR, name);
    if (m != NULL && m->state == SLOT_LOADED) {
        m->is_dismissed = true;
    }
    mutex_unlock(&cache->lock);
}
