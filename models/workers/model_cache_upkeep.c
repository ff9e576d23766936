/* The upkeep of the model cache: it evicts models, follows the store, and lists what it has. */
#include "base/log.h"
#include "base/mem.h"
#include "models/workers/model_cache_private.h"

#include <assert.h>
#include <string.h>
#include <sys/stat.h>

/* The caller holds the lock. A speed stays known while the model is asleep. */
static void note_speeds(struct model_cache_slot *m)
{
    const struct generator *g = m->state == SLOT_LOADED ? m->handle.generator : NULL;
    if (g != NULL && generator_read_tokens_per_s(g) > 0) {
        m->measured.read_tokens_per_s = generator_read_tokens_per_s(g);
    }
    if (g != NULL && generator_write_tokens_per_s(g) > 0) {
        m->measured.write_tokens_per_s = generator_write_tokens_per_s(g);
    }
    m->measured.cache_tokens = g != NULL ? generator_cache_tokens(g) : m->measured.cache_tokens;
}

void model_cache__evict(struct model_cache *cache, struct model_cache_slot *m)
{
    assert(m->state == SLOT_LOADED && m->users == 0);
    note_speeds(m);
    m->state = SLOT_BUSY;
    mutex_unlock(&cache->lock);
    model_cache__unload(&m->handle);
    mem_return_free();
    log_info("model freed", LOG_STR("model", m->file.name));
    mutex_lock(&cache->lock);
    m->state = SLOT_ASLEEP;
    m->stale = false;
    m->is_dismissed = false;
    cache->changes++;
    cond_broadcast(&cache->changed);
}

bool model_cache__is_idle(const struct model_cache_slot *m)
{
    return m->state == SLOT_LOADED && m->users == 0 && m->waiters == 0;
}

static bool is_evicted_sooner(const struct model_cache_slot *a, const struct model_cache_slot *b)
{
    if (a->is_dismissed != b->is_dismissed) {
        return a->is_dismissed;
    }
    return model_cache__is_idle(a) != model_cache__is_idle(b) ? model_cache__is_idle(a)
                                                              : a->used_ns < b->used_ns;
}

struct model_cache_slot *model_cache__find_victim(struct model_cache *cache,
                                                  const struct model_cache_slot *m)
{
    struct model_cache_slot *victim = NULL;
    uint64_t bytes = m->bytes + cache->lent_bytes;
    for (struct model_cache_slot *at = cache->models; at < cache->models + cache->len; at++) {
        if (at->state == SLOT_LOADED || at->state == SLOT_BUSY) {
            bytes += model_cache__held_bytes(cache, at);
            if (at->file.kind == MODEL_GENERATOR &&
                (victim == NULL || is_evicted_sooner(at, victim))) {
                victim = at;
            }
        }
    }
    return m->file.kind == MODEL_GENERATOR && bytes > cache->memory_bytes ? victim : NULL;
}

void model_cache_touch(struct model_cache *cache, struct slice name)
{
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        if (slice_is(name, cache->models[i].file.name)) {
            cache->models[i].used_ns = clock_mono_ns(cache->clock);
        }
    }
    mutex_unlock(&cache->lock);
}

uint64_t model_cache_memory_bytes(const struct model_cache *cache)
{
    return cache->memory_bytes;
}

uint64_t model_cache_changes(struct model_cache *cache)
{
    mutex_lock(&cache->lock);
    const uint64_t changes = cache->changes;
    mutex_unlock(&cache->lock);
    return changes;
}

/* --- the store, and the list ------------------------------------------------------------------ */

static bool is_refused(const struct model_cache *cache, const struct model_cache_slot *m)
{
    return m->state != SLOT_MISSING && !trusted_keys_allow(cache->keys, m->signer);
}

/* A signature is of the file's sum, so a model that is loaded can stay. Returns false while the
 * slot is busy. The caller holds the lock. */
static bool take_signature(const struct model_cache *cache, struct model_cache_slot *m,
                           const struct listed_model *file)
{
    if (strcmp(m->file.signature, file->signature) == 0) {
        return true;
    }
    if (m->state == SLOT_BUSY) {
        return false;
    }
    memcpy(m->file.signature, file->signature, sizeof(m->file.signature));
    model_cache__foresee_trouble(cache, m);
    m->stale = is_refused(cache, m);
    m->retry_ns = 0;
    return true;
}

/* Takes in a model of the store's list, which may be new or pulled again. Returns false if its
 * earlier version has to be freed first. The caller holds the lock. */
static bool take_in(struct model_cache *cache, const struct listed_model *file)
{
    size_t i = 0;
    while (i < cache->len && strcmp(cache->models[i].file.name, file->name) != 0) {
        i++;
    }
    struct model_cache_slot *m = &cache->models[i];
    if (i < cache->len && strcmp(m->file.sha256, file->sha256) == 0 &&
        (m->in_store || strcmp(m->file.path, file->path) == 0)) {
        m->removed = false;
        return take_signature(cache, m, file);
    }
    if (i == MODELS_MAX || (i < cache->len && !m->in_store)) {
        return true; /* There is no room, or a model that came with the program has the name. */
    }
    m->removed = false;
    if (i < cache->len && (m->state != SLOT_ASLEEP || m->waiters > 0)) {
        m->stale = true;
        return false;
    }
    *m = (struct model_cache_slot){ .file = *file, .in_store = true, .state = SLOT_ASLEEP };
    cache->len += i == cache->len;
    model_cache__describe(cache, m);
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
    SCOPED(mem_free) struct models *list = mem_calloc(1, sizeof(*list));
    if (list == NULL || store_read(cache->store, list, NULL) != SHOAL_OK) {
        return false; /* The list may be whole the next time. */
    }
    cache->store_seen = st.st_mtim;
    SCOPED_LOCK(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        cache->models[i].removed = cache->models[i].in_store;
    }
    for (size_t i = 0; i < list->len; i++) {
        if (!model_fit_leaves_out(cache->fit, list->files[i].name) &&
            !take_in(cache, &list->files[i])) {
            cache->store_seen = (struct timespec){ .tv_sec = 0 }; /* The list is read again. */
        }
    }
    return cache->store_seen.tv_sec != 0;
}

void model_cache_tidy(struct model_cache *cache)
{
    (void)model_cache_follow_store(cache);
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        struct model_cache_slot *m = &cache->models[i];
        const bool wanted = cache->idle_ms == 0 || clock_mono_ns(cache->clock) - m->used_ns <
                                                       cache->idle_ms * UINT64_C(1000000);
        if (model_cache__is_idle(m) &&
            (!wanted || m->removed || m->stale || model_cache__is_lost(m))) {
            model_cache__evict(cache, m);
        }
    }
    mutex_unlock(&cache->lock);
}

bool model_cache_file(struct model_cache *cache, struct slice name, struct listed_model *out)
{
    SCOPED_LOCK(&cache->lock);
    for (const struct model_cache_slot *m = cache->models; m < cache->models + cache->len; m++) {
        if (!m->removed && m->file.path[0] != '\0' && slice_is(name, m->file.name)) {
            *out = m->file;
            return true;
        }
    }
    return false;
}

size_t model_cache_list(struct model_cache *cache, struct served_model *out)
{
    const uint32_t given = cache->generator.sequences_max;
    const uint32_t slots = given > 0 ? given : GENERATOR_SEQUENCES_DEFAULT;
    size_t len = 0;
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len; i++) {
        struct model_cache_slot *m = &cache->models[i];
        if (m->removed) {
            continue;
        }
        note_speeds(m);
        out[len++] = (struct served_model){
            .kind = m->file.kind,
            .dim = m->info.dim,
            .context = m->info.context_tokens,
            .parameters = m->info.parameters,
            .read_tokens_per_s = m->measured.read_tokens_per_s,
            .write_tokens_per_s = m->measured.write_tokens_per_s,
            .slots = m->file.kind == MODEL_GENERATOR ? slots : 0,
            .load_ms = m->measured.load_ms,
            .bytes = m->bytes,
            .weights = m->weights,
            .cache_tokens = m->measured.cache_tokens,
            .is_loading = m->state == SLOT_BUSY,
            .asleep = m->state == SLOT_ASLEEP || m->is_on_demand,
            .is_on_demand = m->is_on_demand,
            .is_awaited = m->state == SLOT_MISSING && m->file.kind == MODEL_GENERATOR,
            .prefixes = m->prefixes,
            .signers_len = m->signer[0] != '\0',
            .has_bad_signature = m->has_bad_signature,
            .is_refused = is_refused(cache, m),
        };
        memcpy(out[len - 1].signers[0], m->signer, sizeof(m->signer));
        memcpy(out[len - 1].trouble, m->trouble.text, sizeof(m->trouble.text));
        memcpy(out[len - 1].name, m->file.name, sizeof(m->file.name));
        if (!m->is_on_demand) {
            memcpy(out[len - 1].fetch, m->fetch, sizeof(m->fetch));
        }
        if (m->state == SLOT_LOADED) {
            memcpy(out[len - 1].device, m->info.device, sizeof(m->info.device));
        }
    }
    mutex_unlock(&cache->lock);
    return len;
}
