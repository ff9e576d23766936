#include "server/gateway/collection_cache.h"

#include "base/array.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/order.h"
#include "query/channel_resort.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"
#include "server/collection/strict_mode.h"
#include "server/directory/vitals.h"
#include "server/gateway/collection_readers.h"
#include "server/gateway/gateway_seal.h"
#include "server/gateway/gateway_sleep.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* For a change of the map that is on its way. */
#define RENEW_NS UINT64_C(20000000)

/* --- building ------------------------------------------------------------------------------- */

static enum shoal_err replica_channel(struct collection_cache *cache, const struct catalog_map *m,
                                      const struct catalog_collection *c,
                                      const struct catalog_shard *s, uint64_t node,
                                      struct channel **out, struct errbuf *why)
{
    if (cache->config->node != NULL && node_id(cache->config->node) == node) {
        return channel_local_new(node_source(cache->config->node), s->id, out);
    }
    const struct catalog_node *n = catalog_map_node(m, node);
    if (n == NULL) {
        return err_set(why, SHOAL_ECORRUPT, "shard %" PRIu64 " lies on a node that is not known",
                       s->id);
    }
    struct channel_peer peer;
    TRY(peers_get(cache->config->peers, catalog_node_address(n).text, &peer, why));
    const enum shoal_err rc = channel_remote_new(&peer, s->id, &c->schema, out);
    if (rc != SHOAL_OK) {
        peer.release(peer.arg);
    }
    return rc;
}

static bool is_shard_gone(void *directory, uint64_t shard)
{
    struct catalog_map *m = directory_map(directory);
    bool is_there = false;
    for (size_t i = 0; i < m->active_len && !is_there; i++) {
        const struct catalog_collection *c = m->collections[m->active[i]];
        for (size_t s = 0; s < c->shards_len && !is_there; s++) {
            is_there = c->shards[s].id == shard;
        }
    }
    catalog_map_unref(m);
    return !is_there;
}

static bool is_sick(void *directory, uint64_t process)
{
    return directory_is_sick(directory, process);
}

/* Channels that nothing else owns yet. */
struct new_channels {
    struct channel *list[COLLECTION_SHARDS_MAX];
    size_t len;
};
_Static_assert(CATALOG_REPLICAS_MAX <= COLLECTION_SHARDS_MAX, "the replicas of a shard fit too");

static void free_channels(struct new_channels *made)
{
    while (made->len > 0) {
        channel_free(made->list[--made->len]);
    }
}
SCOPE_VALUE(struct new_channels, free_channels);

static enum shoal_err make_channel(struct collection_cache *cache, const struct catalog_map *m,
                                   const struct catalog_collection *c,
                                   const struct catalog_shard *s, struct channel **out,
                                   struct errbuf *why)
{
    SCOPED(free_channels) struct new_channels made = { .len = 0 };
    uint32_t coming = 0;
    assert(s->replicas_len > 0 && s->replicas_len <= CATALOG_REPLICAS_MAX);
    for (size_t i = 0; i < s->replicas_len; i++) {
        const struct catalog_node *n = catalog_map_node(m, s->replicas[i].node);
        if (n != NULL && !catalog_zones_admit(s, n)) {
            continue; /* It gets no question while it is moved. */
        }
        TRY(replica_channel(cache, m, c, s, s->replicas[i].node, &made.list[made.len], why));
        const struct channel_resort resort = { is_sick, cache->config->directory,
                                               n == NULL ? 0 : identity_number(n->identity) };
        channel_set_resort(made.list[made.len], resort);
        coming |= (uint32_t)s->replicas[i].comes << made.len++;
    }
    if (made.len < s->replicas_len && coming == (1U << made.len) - 1) {
        return err_set(
            why, SHOAL_EUNAVAILABLE,
            "a shard of `%s` has no replica in the zones [%s] yet; it is being moved there",
            c->name, c->zones.list);
    }
    if (made.len == 1) {
        *out = made.list[--made.len];
        return SHOAL_OK;
    }
    const struct channel_replicas_config config = { .shard = s->id,
                                                    .coming = coming,
                                                    .rand = cache->config->rand,
                                                    .written = &cache->written,
                                                    .stopping = cache->config->stopping,
                                                    .is_gone = is_shard_gone,
                                                    .arg = cache->config->directory };
    TRY(channel_replicas_new(&config, made.list, made.len, out));
    made.len = 0;
    return SHOAL_OK;
}

static uint32_t idf_spaces(const struct schema *schema, const struct shard_options *options)
{
    uint32_t spaces = 0;
    for (uint32_t i = 0; i < schema->spaces_len; i++) {
        spaces |= (uint32_t)options->spaces[i].idf << i;
    }
    return spaces;
}

static void free_rules(void *rules)
{
    strict_mode_free(rules);
}

/* As struct collection_source has it. */
static struct collection *renew(void *arg, const char *name, uint64_t deadline_ns)
{
    struct collection_cache *cache = arg;
    SCOPED(collection_unref) struct collection *c = NULL;
    const uint64_t soon_ns = clock_mono_ns(cache->config->clock) + RENEW_NS;
    struct catalog_map *m = directory_map(cache->config->directory);
    const uint64_t epoch = m->epoch;
    catalog_map_unref(m);
    const enum shoal_err rc = directory_wait(cache->config->directory, epoch,
                                             soon_ns < deadline_ns ? soon_ns : deadline_ns);
    const bool is_there = (rc == SHOAL_OK || rc == SHOAL_ETIMEOUT) &&
                          gateway_wake(cache->config, slice_from_str(name), GATEWAY_WRITES,
                                       deadline_ns, NULL) == SHOAL_OK &&
                          collection_cache_get(cache, slice_from_str(name), &c, NULL, NULL) ==
                              SHOAL_OK;
    return is_there && seal_await(cache->config->directory, slice_from_str(name), deadline_ns,
                                  NULL) == SHOAL_OK
               ? TAKE(c)
               : NULL;
}

static enum shoal_err enable_readers(void *arg, const char *name, bool joint, struct errbuf *why)
{
    struct collection_cache *cache = arg;
    SCOPED(collection_unref) struct collection *c = NULL;
    TRY(collection_cache_get(cache, slice_from_str(name), &c, NULL, why));
    return collection_enable_readers(cache->config, c, joint, why);
}

static void set_embedders(const struct collection_settings *s, struct collection_config *config)
{
    config->embedder = s->embedder;
    if (s->embedder_config != NULL) {
        config->query_prefix = s->embedder_config->query_prefix;
        config->passage_prefix = s->embedder_config->passage_prefix;
        config->fingerprint = s->embedder_config->fingerprint;
    }
    if (s->standby != NULL) {
        config->standby = s->standby->embedder;
    }
    if (s->standby != NULL && s->standby->config != NULL) {
        config->standby_query_prefix = s->standby->config->query_prefix;
        config->standby_passage_prefix = s->standby->config->passage_prefix;
        config->standby_fingerprint = s->standby->config->fingerprint;
    }
}

/* Takes the channels over on success. */
static enum shoal_err make_from_shards(struct collection_cache *cache,
                                       const struct catalog_collection *c,
                                       const struct collection_shard *shards,
                                       struct new_channels *made, struct collection **out,
                                       struct errbuf *why)
{
    struct collection_settings settings;
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    SCOPED(strict_mode_free) struct strict_mode *rules = NULL;
    TRY(settings_parse(slice_from_str(c->settings), &arena, &settings, why));
    TRY(strict_mode_new(settings.limits, &c->schema, &c->options, &rules, why));
    struct collection_config config = {
        .name = slice_from_str(c->name),
        .local_only = settings.local_only,
        .has_readers = settings.has_readers,
        .takes_readers = settings.takes_readers,
        .has_joint_readers = settings.has_joint_readers,
        .access_rules = settings.access.rules,
        .zones = c->zones,
        .drops_originals = !settings.keep_originals &&
                           json_record_has(&settings,
                                           offsetof(struct collection_settings, keep_originals)),
        .chunk_words = (uint32_t)settings.chunk_words,
        .schema = &c->schema,
        .idf = idf_spaces(&c->schema, &c->options),
        .shards_len = made->len,
        .shards = shards,
        .helpers = cache->config->helpers,
        .keyed = c->keyed,
        .source = { .renew = renew, .enable_readers = enable_readers, .arg = cache },
        .rules = rules,
        .free_rules = free_rules,
    };
    set_embedders(&settings, &config);
    TRY(collection_new(&config, out));
    rules = NULL; /* The collection owns them, and the channels. */
    made->len = 0;
    return SHOAL_OK;
}

static enum shoal_err make_collection(struct collection_cache *cache, const struct catalog_map *m,
                                      const struct catalog_collection *c, struct collection **out,
                                      struct errbuf *why)
{
    struct collection_shard shards[COLLECTION_SHARDS_MAX];
    SCOPED(free_channels) struct new_channels made = { .len = 0 };
    assert(c->shards_len <= COLLECTION_SHARDS_MAX);
    const size_t shards_len = catalog_serving_len(c);
    for (size_t i = 0; i < shards_len; i++) {
        TRY(make_channel(cache, m, c, &c->shards[i], &made.list[i], why));
        shards[i] = (struct collection_shard){ .id = c->shards[i].id,
                                               .key = c->shards[i].key,
                                               .slots_end = c->shards[i].slots_end,
                                               .channel = made.list[made.len++] };
    }
    return make_from_shards(cache, c, shards, &made, out, why);
}

enum shoal_err collection_cache_make_sealed(struct collection_cache *cache,
                                            const struct catalog_collection *c,
                                            struct sealed_collection *sealed,
                                            struct collection **out, struct errbuf *why)
{
    struct collection_shard shards[COLLECTION_SHARDS_MAX];
    SCOPED(free_channels) struct new_channels made = { .len = 0 };
    for (size_t i = 0; i < sealed_collection_len(sealed); i++) {
        TRY(sealed_collection_shard(sealed, i, &shards[i]));
        made.list[made.len++] = shards[i].channel;
    }
    return make_from_shards(cache, c, shards, &made, out, why);
}

/* --- the cache ------------------------------------------------------------------------------ */

/* Where the collection stands or would stand. */
static size_t place_of(const struct collection_cache *cache, struct slice name)
{
    size_t lo = 0;
    LOWER_BOUND(lo, cache->cached_len,
                slice_compare(name, slice_from_str(cache->cached[lo]->name)) > 0);
    return lo;
}

static bool is_cached(const struct collection_cache *cache, size_t at, struct slice name)
{
    return at < cache->cached_len && slice_is(name, cache->cached[at]->name);
}

/* A catalog_change_fn. */
static enum shoal_err drop_changed(void *arg, struct catalog_collection *was,
                                   struct catalog_collection *is, struct errbuf *why)
{
    struct collection_cache *cache = arg;
    (void)why;
    if (was == NULL || (is != NULL && is->revision == was->revision)) {
        return SHOAL_OK;
    }
    const size_t at = place_of(cache, slice_from_str(was->name));
    if (is_cached(cache, at, slice_from_str(was->name))) {
        collection_unref(cache->cached[at]);
        cache->cached_len--;
        memmove(&cache->cached[at], &cache->cached[at + 1],
                (cache->cached_len - at) * sizeof(*cache->cached));
    }
    return SHOAL_OK;
}

static void drop_all(struct collection_cache *cache)
{
    while (cache->cached_len > 0) {
        collection_unref(cache->cached[--cache->cached_len]);
    }
}

static uint64_t hash_nodes(const struct catalog_map *m)
{
    uint64_t h = 0;
    for (size_t i = 0; i < m->nodes_len; i++) {
        h = hash64_seeded(m->nodes[i].url, strlen(m->nodes[i].url), h ^ m->nodes[i].id);
        h = hash64_seeded(m->nodes[i].zone, strlen(m->nodes[i].zone), h);
    }
    return h;
}

/* Drops what the map no longer has, or has elsewhere. */
static void follow_map(struct collection_cache *cache, struct catalog_map *m)
{
    const uint64_t nodes = hash_nodes(m);
    if (cache->map == NULL || cache->nodes != nodes) {
        drop_all(cache);
    } else {
        (void)catalog_map_compare(cache->map, m, drop_changed, cache, NULL); /* it cannot fail */
    }
    catalog_map_ref(m);
    catalog_map_unref(cache->map);
    cache->map = m;
    cache->nodes = nodes;
}

static enum shoal_err add_collection(struct collection_cache *cache, const struct catalog_map *m,
                                     const struct catalog_collection *c, size_t at,
                                     struct errbuf *why)
{
    TRY(ARRAY_RESERVE(NULL, cache->cached, cache->cached_len, &cache->cached_cap, 1));
    struct collection *made = NULL;
    TRY(make_collection(cache, m, c, &made, why));
    return ARRAY_INSERT(NULL, cache->cached, cache->cached_len, &cache->cached_cap, at, made);
}

static enum shoal_err look_up(struct collection_cache *cache, struct catalog_map *m,
                              struct slice name, struct collection **out, bool *is_asleep,
                              struct errbuf *why)
{
    if (cache->map == NULL || m->epoch > cache->map->epoch) {
        follow_map(cache, m);
    }
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (c == NULL) {
        TRY(directory_check_known(cache->config->directory, why));
        return refuse_no_collection(why, name);
    }
    if (!slice_is(name, c->name) && !directory_is_current(cache->config->directory)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "this process has not heard from the catalog for %u s, so it does not know "
                       "what the alias `%.*s` means now; ask another one, or name the collection",
                       DIRECTORY_AGE_MAX_MS / 1000, (int)name.len, name.data);
    }
    if (catalog_is_asleep(c)) {
        if (is_asleep != NULL) {
            *is_asleep = true;
        }
        return err_set(why, SHOAL_EUNAVAILABLE, "the collection `%s` sleeps", c->name);
    }
    const size_t at = place_of(cache, slice_from_str(c->name));
    TRY(is_cached(cache, at, slice_from_str(c->name)) ? SHOAL_OK
                                                      : add_collection(cache, m, c, at, why));
    collection_ref(cache->cached[at]);
    *out = cache->cached[at];
    return SHOAL_OK;
}

enum shoal_err collection_cache_get(struct collection_cache *cache, struct slice name,
                                    struct collection **out, bool *is_asleep, struct errbuf *why)
{
    *out = NULL;
    mutex_lock(&cache->mutex);
    /* Under the lock, so that nobody comes with an older map than the cache was held against, and
     * leaves there what is gone since. */
    struct catalog_map *m = directory_map(cache->config->directory);
    enum shoal_err rc = look_up(cache, m, name, out, is_asleep, why);
    mutex_unlock(&cache->mutex);
    catalog_map_unref(m);
    return rc;
}

void collection_cache_init(struct collection_cache *cache, const struct gateway_config *config)
{
    *cache = (struct collection_cache){ .config = config };
    readers_log_init(&cache->readers, config->directory, config->clock);
    mutex_init(&cache->mutex);
    session_init(&cache->written);
}

void collection_cache_release(struct collection_cache *cache)
{
    readers_log_release(&cache->readers);
    drop_all(cache);
    mem_free(cache->cached);
    catalog_map_unref(cache->map);
    session_release(&cache->written);
    mutex_release(&cache->mutex);
}
