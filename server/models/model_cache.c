/* A slot of the cache goes through these states:
 *
 *     missing   The file is not on this machine. A download may take long, so a request is told how
 *               far it is and does not wait.
 *     asleep    The file is here, and the model is not in memory.
 *     busy      One thread loads or frees the model, without the lock. Requests wait.
 *     loaded    The model can be used. It is freed only while it has no users. */
#include "server/models/model_cache.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "server/models/model_transfer.h"
#include "slm/embedder.h"
#include "slm/entailment.h"
#include "slm/hub/pull.h"
#include "slm/reader.h"
#include "slm/reranker.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

_Static_assert(PULL_STATE_MAX == SERVED_MODEL_FETCH_MAX, "the state of a download is told whole");

enum slot_state { SLOT_MISSING, SLOT_ASLEEP, SLOT_BUSY, SLOT_LOADED };

struct model_cache_slot {
    struct listed_model file; /* It gets its path when it is pulled, and is otherwise immutable. */
    bool is_default;          /* It is the first of its kind. */
    bool in_store;            /* It is in the cache because the store lists it. */

    /* guarded by the cache's lock */
    bool removed; /* The store no longer lists it, so no request gets it. */
    bool stale;   /* The store has another file of this name, so it is to be freed. */
    enum slot_state state;
    struct model_handle handle; /* what its users get while it is loaded */
    struct model_info info;     /* It comes from the file's head until the model is loaded. */
    uint32_t read_tokens_per_s; /* a generator's speed when it fell asleep */
    struct embedder_prefixes prefixes;
    unsigned users;
    uint64_t used_ns;
    uint64_t retry_ns;          /* After a failure it is not loaded before this time. */
    char fetch[PULL_STATE_MAX]; /* how far its download is, or "failed" */

    /* While the slot is busy, these belong to the thread that loads it. */
    struct errbuf why; /* why it cannot be used: a failure, or its download */
    struct model_seal seal;
};

struct model_cache {
    const struct clock *clock;
    uint32_t threads;
    uint64_t idle_ms;
    struct generator_config generator;
    struct worker_peers *peers;
    const struct trusted_keys *keys;
    const struct model_fit *fit;
    size_t first_len;           /* how many models there were at the start */
    char store[DISK_PATH_MAX];  /* empty: none */
    struct timespec store_seen; /* when its list last changed; only the tidying thread uses it */
    struct mutex lock;
    struct cond changed; /* A slot is no longer busy, or the cache has stopped. */
    /* guarded by lock */
    bool stopped;
    size_t len;
    struct model_cache_slot models[MODELS_MAX];
};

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
    const struct reader_config reader = { .model = model, .clock = clock, .threads = threads };
    const struct reranker_config reranker = { .model = model, .clock = clock, .threads = threads };
    const struct entailment_config entailment = { .model = model,
                                                  .clock = clock,
                                                  .threads = threads };
    enum shoal_err rc = signature_check(cache->keys, file, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    switch (file->kind) {
    case MODEL_EMBEDDER:
        rc = embedder_open(&embedder, &out->embedder, why);
        *info = rc == SHOAL_OK ? *embedder_info(out->embedder) : *info;
        break;
    case MODEL_GENERATOR:
        rc = generator_open(&generator, &out->generator, why);
        *info = rc == SHOAL_OK ? *generator_info(out->generator) : *info;
        break;
    case MODEL_READER:
        rc = reader_open(&reader, &out->reader, why);
        *info = rc == SHOAL_OK ? *reader_info(out->reader) : *info;
        break;
    case MODEL_RERANKER:
        rc = reranker_open(&reranker, &out->reranker, why);
        *info = rc == SHOAL_OK ? *reranker_info(out->reranker) : *info;
        break;
    case MODEL_ENTAILMENT:
        rc = entailment_open(&entailment, &out->entailment, why);
        *info = rc == SHOAL_OK ? *entailment_info(out->entailment) : *info;
        break;
    }
    return rc;
}

static void unload(struct model_handle *handle)
{
    generator_close(handle->generator);
    embedder_close(handle->embedder);
    reader_close(handle->reader);
    reranker_close(handle->reranker);
    entailment_close(handle->entailment);
    *handle = (struct model_handle){ .from = handle->from };
}

/* --- open and close --------------------------------------------------------------------------- */

/* Reads what can be known of a model before it is loaded. A damaged file stays in the cache, so
 * that a request for it is told what is wrong. */
static void describe(const struct model_cache *cache, struct model_cache_slot *m)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = model_peek(m->file.path, &m->info, &why);
    if (rc != SHOAL_OK) {
        log_warn("a model's file is damaged", LOG_STR("model", m->file.name), LOG_ERR(rc, &why));
        m->info.dim = m->file.dim;
        m->info.context_tokens = m->file.context;
    }
    if (m->file.kind == MODEL_EMBEDDER) {
        embedder_prefixes_read(m->file.path, m->file.name, &m->prefixes);
    }
    if (m->file.kind == MODEL_GENERATOR) {
        m->info.context_tokens = generator_context_tokens(&cache->generator,
                                                          m->info.context_tokens);
    }
}

/* The caller holds the lock, or the cache is not shared yet. */
static void set_fetch_state(struct model_cache_slot *m, const char *state)
{
    (void)snprintf(m->fetch, sizeof(m->fetch), "%s", state);
    (void)err_set(&m->why, SHOAL_EUNAVAILABLE, "%s" PULL_UNDER_WAY "%s", m->file.name, state);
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
            describe(cache, m);
        } else {
            m->info.dim = m->file.dim;
            m->info.context_tokens = GENERATOR_CONTEXT_DEFAULT; /* This is a guess. */
            embedder_prefixes_default(m->file.name, &m->prefixes);
            set_fetch_state(m, PULL_WAITING);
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
        unload(&cache->models[i].handle); /* A generator's last callbacks release it. */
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
        const struct listed_model *file = &cache->models[i].file;
        if (file->kind == kind && !cache->models[i].removed &&
            (name.len == 0 || slice_is(name, file->name))) {
            return &cache->models[i];
        }
    }
    return NULL;
}

/* The caller holds the lock, which is given up while the model loads. */
static enum shoal_err load_model(struct model_cache *cache, struct model_cache_slot *m,
                                 struct errbuf *why)
{
    if (cache->stopped) {
        return err_set(why, SHOAL_ECANCELED, "the generator is closing");
    }
    if (now_ns(cache) < m->retry_ns) {
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", m->why.text);
    }
    assert(m->state == SLOT_ASLEEP && m->users == 0);
    struct model_handle handle = { .from = m };
    struct model_info info = m->info;
    m->state = SLOT_BUSY;
    mutex_unlock(&cache->lock);
    const uint64_t start_ns = now_ns(cache);
    const enum shoal_err rc = load(cache, &m->file, &m->seal, &handle, &info, &m->why);
    mutex_lock(&cache->lock);
    m->state = rc == SHOAL_OK ? SLOT_LOADED : SLOT_ASLEEP;
    cond_broadcast(&cache->changed);
    if (rc != SHOAL_OK) {
        m->retry_ns = now_ns(cache) + MODEL_CACHE_RETRY_MS * UINT64_C(1000000);
        (void)err_prefix(&m->why, rc, "%s cannot be loaded", m->file.name);
        log_error("model cannot be loaded", LOG_ERR(rc, &m->why));
        return err_set(why, SHOAL_EUNAVAILABLE, "%s", m->why.text);
    }
    m->handle = handle;
    m->info = info;
    log_info("model loaded", LOG_STR("model", m->file.name),
             LOG_U64("ms", (now_ns(cache) - start_ns) / 1000000));
    return SHOAL_OK;
}

enum shoal_err model_cache_acquire(struct model_cache *cache, enum model_kind kind,
                                   struct slice name, uint64_t deadline_ns,
                                   struct model_handle *out, struct errbuf *why)
{
    *out = (struct model_handle){ .from = NULL };
    mutex_lock(&cache->lock);
    struct model_cache_slot *m = find_model(cache, kind, name);
    if (m == NULL) {
        mutex_unlock(&cache->lock);
        return err_set(why, SHOAL_EUNAVAILABLE, "this generator has no %s%s%.*s",
                       model_kind_word(kind), name.len > 0 ? " " : "", (int)name.len,
                       name.len > 0 ? name.data : "");
    }
    enum shoal_err rc = SHOAL_OK;
    while (m->state != SLOT_LOADED) {
        if (m->state == SLOT_MISSING) {
            rc = err_set(why, SHOAL_EUNAVAILABLE, "%s", err_why(&m->why, SHOAL_EUNAVAILABLE));
        } else if (m->state == SLOT_ASLEEP) {
            rc = load_model(cache, m, why);
        } else if (!clock_wait_until(cache->clock, &cache->changed, &cache->lock, deadline_ns)) {
            rc = err_set(why, SHOAL_ETIMEOUT, "%s is still being loaded: try again in a moment",
                         m->file.name);
        }
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
    m->users++;
    *out = m->handle;
done:
    mutex_unlock(&cache->lock);
    return rc;
}

void model_cache_release(struct model_cache *cache, const struct model_handle *handle)
{
    struct model_cache_slot *m = handle->from;
    mutex_lock(&cache->lock);
    assert(m->users > 0);
    m->users--;
    m->used_ns = now_ns(cache);
    mutex_unlock(&cache->lock);
}

/* The caller holds the lock, and the model is loaded. */
static uint32_t read_speed(const struct model_cache_slot *m)
{
    return m->handle.generator == NULL ? 0 : generator_read_tokens_per_s(m->handle.generator);
}

/* --- downloads -------------------------------------------------------------------------------- */

static void load_defaults(struct model_cache *cache)
{
    for (size_t i = 0; i < cache->first_len; i++) {
        struct model_handle handle;
        const struct listed_model *file = &cache->models[i].file;
        if (cache->models[i].is_default &&
            model_cache_acquire(cache, file->kind, slice_from_str(file->name), UINT64_MAX, &handle,
                                NULL) == SHOAL_OK) {
            model_cache_release(cache, &handle); /* A failure has been logged. */
        }
    }
}

struct fetching {
    struct model_cache *cache;
    struct model_cache_slot *model;
};

static bool on_progress(void *arg, const char *step, uint64_t done, uint64_t total)
{
    const struct fetching *f = arg;
    char state[PULL_STATE_MAX];
    (void)snprintf(state, sizeof(state), "%.72s, %" PRIu64 " of %" PRIu64 " MB", step,
                   done / 1000000, total / 1000000);
    mutex_lock(&f->cache->lock);
    set_fetch_state(f->model, total == 0 ? step : state);
    const bool going = !f->cache->stopped;
    mutex_unlock(&f->cache->lock);
    return going;
}

/* Returns whether the user's store has a file of this model. `out` may be NULL. */
static bool is_pulled(const struct listed_model *file, struct listed_model *out)
{
    char dir[DISK_PATH_MAX];
    struct models *list = mem_calloc(1, sizeof(*list));
    const bool is_read = list != NULL && store_own_dir(dir, NULL) == SHOAL_OK &&
                         store_read(dir, list, NULL) == SHOAL_OK;
    const struct listed_model *found =
        is_read ? store_find(list, file->kind, slice_from_str(file->name)) : NULL;
    const bool has_file = found != NULL && found->path[0] != '\0';
    if (has_file && out != NULL) {
        *out = *found;
    }
    mem_free(list);
    return has_file;
}

static enum shoal_err copy_from_peers(struct fetching *f, const char *dir, struct listed_model *out)
{
    const struct model_transfer_config config = { .peers = f->cache->peers,
                                                  .name = f->model->file.name,
                                                  .source = f->model->file.source,
                                                  .dir = dir,
                                                  .keys = f->cache->keys,
                                                  .progress = on_progress,
                                                  .arg = f };
    return config.peers == NULL ? SHOAL_ENOTFOUND : model_transfer_fetch(&config, out, NULL);
}

/* Tries the download once; the next try resumes it. With `is_new` the store did not have the model
 * at the start, so a file that it has now was fetched by another process and will do. */
static enum shoal_err pull(struct model_cache *cache, struct model_cache_slot *m, bool is_new)
{
    char dir[DISK_PATH_MAX];
    struct fetching fetching = { .cache = cache, .model = m };
    const struct pull_config config = {
        .reference = m->file.source,
        .dir = dir,
        .progress = on_progress,
        .arg = &fetching,
        .clock = cache->clock,
    };
    struct errbuf why = { 0 };
    struct listed_model *pulled = mem_calloc(1, sizeof(*pulled));
    enum shoal_err rc = pulled == NULL ? SHOAL_ENOMEM : store_own_dir(dir, &why);
    if (rc != SHOAL_OK || (is_new && is_pulled(&m->file, pulled))) {
        goto done;
    }
    rc = is_new ? copy_from_peers(&fetching, dir, pulled) : SHOAL_ENOTFOUND;
    const bool needs_hub = rc != SHOAL_OK && rc != SHOAL_EBUSY && rc != SHOAL_ECANCELED;
    if (needs_hub && !trusted_keys_allow(cache->keys, "")) {
        /* What comes from the hub is unsigned. */
        rc = is_pulled(&m->file, pulled)
                 ? SHOAL_OK
                 : err_set(&why, SHOAL_EDENIED,
                           "no worker has given a copy that --model-keys allows");
    } else if (needs_hub) {
        log_info("fetching a model", LOG_STR("model", m->file.source), LOG_STR("to", dir));
        rc = pull_model(&config, pulled, &why);
    }
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (pulled->kind != m->file.kind) {
        rc = err_set(&why, SHOAL_EINVAL, "%s is no %s", m->file.source,
                     model_kind_word(m->file.kind));
    }
done:
    mutex_lock(&cache->lock);
    if (rc == SHOAL_OK) {
        memcpy(m->file.path, pulled->path, sizeof(m->file.path));
        memcpy(m->file.sha256, pulled->sha256, sizeof(m->file.sha256));
        memcpy(m->file.signature, pulled->signature, sizeof(m->file.signature));
        m->state = SLOT_ASLEEP;
        m->fetch[0] = '\0';
        describe(cache, m);
    } else if (rc == SHOAL_EBUSY) {
        set_fetch_state(m, "another process is fetching it");
    } else if (rc != SHOAL_ECANCELED) {
        set_fetch_state(m, PULL_GIVEN_UP);
        (void)err_set(&m->why, SHOAL_EUNAVAILABLE, "%s" PULL_FAILED "%s", m->file.name,
                      err_why(&why, rc));
    }
    mutex_unlock(&cache->lock);
    if (rc != SHOAL_OK && rc != SHOAL_ECANCELED && rc != SHOAL_EBUSY) {
        log_error("a model cannot be fetched", LOG_ERR(rc, &why));
    }
    mem_free(pulled);
    return rc;
}

/* Returns whether the model is still to be pulled. */
static bool is_wanted(struct model_cache *cache, const struct model_cache_slot *m)
{
    mutex_lock(&cache->lock);
    const bool wanted = m->state == SLOT_MISSING && !cache->stopped;
    mutex_unlock(&cache->lock);
    return wanted;
}

/* Returns false if the cache was stopped first. */
static bool pause_pull(struct model_cache *cache, uint64_t until_ns)
{
    mutex_lock(&cache->lock);
    while (!cache->stopped &&
           clock_wait_until(cache->clock, &cache->changed, &cache->lock, until_ns)) {
    }
    const bool going = !cache->stopped;
    mutex_unlock(&cache->lock);
    return going;
}

/* A download that fails holds up no other. One that another process is making does: the first model
 * in the list is needed first, and would otherwise have to wait for the downloads behind it. */
void model_cache_load_defaults(struct model_cache *cache)
{
    bool is_new[MODELS_MAX] = { false };
    const uint64_t ms = 1000000;
    load_defaults(cache);
    for (size_t i = 0; i < cache->first_len; i++) {
        is_new[i] = is_wanted(cache, &cache->models[i]) && !is_pulled(&cache->models[i].file, NULL);
    }
    bool failed = false;
    do {
        bool pulled = false;
        failed = false;
        for (size_t i = 0; i < cache->first_len; i++) {
            if (!is_wanted(cache, &cache->models[i])) {
                continue;
            }
            enum shoal_err rc = pull(cache, &cache->models[i], is_new[i]);
            while (rc == SHOAL_EBUSY &&
                   pause_pull(cache, now_ns(cache) + MODEL_CACHE_PULL_LOOK_MS * ms)) {
                rc = pull(cache, &cache->models[i], is_new[i]);
            }
            pulled = pulled || rc == SHOAL_OK;
            failed = failed || rc != SHOAL_OK;
        }
        if (pulled) {
            load_defaults(cache);
        }
    } while (failed && pause_pull(cache, now_ns(cache) + MODEL_CACHE_PULL_AGAIN_MS * ms));
}

/* --- the store, and eviction ------------------------------------------------------------------ */

/* Takes in a model of the store's list, which may be new or pulled again. Returns false if its
 * earlier version has to be freed first. The caller holds the lock. */
static bool take_in(struct model_cache *cache, const struct listed_model *file)
{
    size_t i = 0;
    while (i < cache->len && strcmp(cache->models[i].file.name, file->name) != 0) {
        i++;
    }
    struct model_cache_slot *m = &cache->models[i];
    if (i == MODELS_MAX || (i < cache->len && !m->in_store)) {
        return true; /* There is no room, or a model that came with the program has the name. */
    }
    m->removed = false;
    if (i < cache->len && strcmp(m->file.sha256, file->sha256) == 0 &&
        strcmp(m->file.signature, file->signature) == 0) {
        return true;
    }
    if (i < cache->len && m->state != SLOT_ASLEEP) {
        m->stale = true;
        return false;
    }
    *m = (struct model_cache_slot){ .file = *file, .in_store = true, .state = SLOT_ASLEEP };
    cache->len += i == cache->len;
    describe(cache, m);
    return true;
}

bool model_cache_follow_store(struct model_cache *cache)
{
    char path[DISK_PATH_MAX];
    struct stat st = { .st_size = 0 };
    if (cache->store[0] == '\0' ||
        disk_join(path, sizeof(path), cache->store, STORE_LIST_NAME) != SHOAL_OK ||
        stat(path, &st) != 0 ||
        memcmp(&st.st_mtim, &cache->store_seen, sizeof(cache->store_seen)) == 0) {
        return false;
    }
    struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL || store_read(cache->store, list, NULL) != SHOAL_OK) {
        mem_free(list);
        return false; /* The list may be whole the next time. */
    }
    cache->store_seen = st.st_mtim;
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        cache->models[i].removed = cache->models[i].in_store;
    }
    for (size_t i = 0; i < list->len; i++) {
        if (!model_fit_leaves_out(cache->fit, list->files[i].name) &&
            !take_in(cache, &list->files[i])) {
            cache->store_seen = (struct timespec){ .tv_sec = 0 }; /* The list is read again. */
        }
    }
    mutex_unlock(&cache->lock);
    mem_free(list);
    return cache->store_seen.tv_sec != 0;
}

void model_cache_tidy(struct model_cache *cache)
{
    (void)model_cache_follow_store(cache);
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        struct model_cache_slot *m = &cache->models[i];
        const bool wanted = cache->idle_ms == 0 ||
                            now_ns(cache) - m->used_ns < cache->idle_ms * UINT64_C(1000000);
        if (m->state != SLOT_LOADED || m->users > 0 || (wanted && !m->removed && !m->stale)) {
            continue;
        }
        m->state = SLOT_BUSY;
        m->read_tokens_per_s = read_speed(m);
        mutex_unlock(&cache->lock);
        unload(&m->handle);
        mem_return_free();
        log_info("model freed", LOG_STR("model", m->file.name));
        mutex_lock(&cache->lock);
        m->state = SLOT_ASLEEP;
        m->stale = false;
        cond_broadcast(&cache->changed);
    }
    mutex_unlock(&cache->lock);
}

bool model_cache_file(struct model_cache *cache, struct slice name, struct listed_model *out)
{
    bool is_found = false;
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len && !is_found; i++) {
        const struct model_cache_slot *m = &cache->models[i];
        *out = m->file;
        is_found = !m->removed && m->file.path[0] != '\0' && slice_is(name, m->file.name);
    }
    mutex_unlock(&cache->lock);
    return is_found;
}

size_t model_cache_list(struct model_cache *cache, struct served_model *out)
{
    size_t len = 0;
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        const struct model_cache_slot *m = &cache->models[i];
        if (m->removed) {
            continue;
        }
        out[len++] = (struct served_model){
            .kind = m->file.kind,
            .dim = m->info.dim,
            .context = m->info.context_tokens,
            .parameters = m->info.parameters,
            .read_tokens_per_s = m->state == SLOT_LOADED ? read_speed(m) : m->read_tokens_per_s,
            .asleep = m->state == SLOT_ASLEEP,
            .prefixes = m->prefixes,
        };
        memcpy(out[len - 1].name, m->file.name, sizeof(m->file.name));
        memcpy(out[len - 1].fetch, m->fetch, sizeof(m->fetch));
        if (m->state == SLOT_LOADED) {
            memcpy(out[len - 1].device, m->info.device, sizeof(m->info.device));
        }
    }
    mutex_unlock(&cache->lock);
    return len;
}
