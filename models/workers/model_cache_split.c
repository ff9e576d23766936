/* The model cache's memory where models are split: a model of its own that is larger than all of
 * it, and what it lends to the parts of other workers' models. */
#include "models/workers/lent_parts.h"
#include "models/workers/model_cache_private.h"
#include "models/workers/split_model.h"

#include <inttypes.h>

#define MB UINT64_C(1000000)

bool model_cache__is_too_large(const struct model_cache *cache, const struct model_cache_slot *m)
{
    return cache->is_memory_given && m->file.kind == MODEL_GENERATOR &&
           m->bytes > cache->memory_bytes;
}

bool model_cache__is_lost(const struct model_cache_slot *m)
{
    return m->state == SLOT_LOADED && split_model_is_lost(m->handle.split);
}

uint64_t model_cache__held_bytes(const struct model_cache *cache, const struct model_cache_slot *m)
{
    if (m->state != SLOT_LOADED && m->state != SLOT_BUSY) {
        return 0;
    }
    return model_cache__is_too_large(cache, m) ? m->head_bytes : m->bytes;
}

/* A split model is not evicted for a part, or two such models could drive each other out. */
static bool yields_to_parts(const struct model_cache_slot *m)
{
    return m->file.kind == MODEL_GENERATOR && model_cache__is_idle(m) && m->handle.split == NULL;
}

uint64_t model_cache__free_bytes(const struct model_cache *cache, bool after_evictions)
{
    uint64_t used = cache->lent_bytes;
    for (const struct model_cache_slot *m = cache->models; m < cache->models + cache->len; m++) {
        used += after_evictions && yields_to_parts(m) ? 0 : model_cache__held_bytes(cache, m);
    }
    return used < cache->memory_bytes ? cache->memory_bytes - used : 0;
}

uint32_t model_cache__split_context(const struct model_cache *cache)
{
    const uint32_t given = cache->generator.context_tokens;
    return given != 0 ? given : GENERATOR_CONTEXT_DEFAULT;
}

static enum shoal_err refuse_split(const struct model_cache *cache,
                                   const struct model_cache_slot *m, enum shoal_err rc,
                                   struct errbuf *why)
{
    return err_prefix(why, rc,
                      "it has %" PRIu64 " MB, --model-memory allows %" PRIu64
                      " MB, and it cannot be split",
                      m->bytes / MB, cache->memory_bytes / MB);
}

void model_cache__foresee_split(const struct model_cache *cache, struct model_cache_slot *m)
{
    if (model_cache__is_too_large(cache, m) && !cache->has_authenticated_links) {
        const enum shoal_err rc = err_set(&m->trouble, SHOAL_EDENIED, LENT_PART_UNAUTHENTICATED);
        (void)refuse_split(cache, m, rc, &m->trouble);
    }
}

enum shoal_err model_cache__split(const struct model_cache *cache, const struct model_cache_slot *m,
                                  struct split_model **out, struct errbuf *why)
{
    const struct split_model_config config = {
        .file = &m->file,
        .context_tokens = model_cache__split_context(cache),
        .room_bytes = m->head_bytes,
        .has_authenticated_links = cache->has_authenticated_links,
        .zone = cache->zone,
        .peers = cache->peers,
    };
    const enum shoal_err rc = cache->peers == NULL
                                  ? err_set(why, SHOAL_EUNAVAILABLE, "there are no other workers")
                                  : split_model_open(&config, out, why);
    return rc == SHOAL_OK ? rc : refuse_split(cache, m, rc, why);
}

uint64_t model_cache_room(struct model_cache *cache)
{
    mutex_lock(&cache->lock);
    const uint64_t bytes = model_cache__free_bytes(cache, true);
    mutex_unlock(&cache->lock);
    return bytes;
}

uint64_t model_cache_used_bytes(struct model_cache *cache)
{
    mutex_lock(&cache->lock);
    uint64_t used = cache->lent_bytes;
    for (size_t i = 0; i < cache->len; i++) {
        used += model_cache__held_bytes(cache, &cache->models[i]);
    }
    mutex_unlock(&cache->lock);
    return used;
}

enum shoal_err model_cache_reserve(struct model_cache *cache, uint64_t bytes, struct errbuf *why)
{
    mutex_lock(&cache->lock);
    for (size_t i = 0; i < cache->len && bytes > model_cache__free_bytes(cache, false) &&
                       bytes <= model_cache__free_bytes(cache, true);
         i++) {
        if (yields_to_parts(&cache->models[i])) {
            model_cache__evict(cache, &cache->models[i]);
        }
    }
    const uint64_t free_bytes = model_cache__free_bytes(cache, false);
    cache->lent_bytes += bytes <= free_bytes ? bytes : 0;
    mutex_unlock(&cache->lock);
    return bytes <= free_bytes
               ? SHOAL_OK
               : err_set(why, SHOAL_EFULL, "%" PRIu64 " MB are needed, and %" PRIu64 " are free",
                         bytes / MB, free_bytes / MB);
}

void model_cache_unreserve(struct model_cache *cache, uint64_t bytes)
{
    mutex_lock(&cache->lock);
    cache->lent_bytes -= bytes;
    mutex_unlock(&cache->lock);
}
