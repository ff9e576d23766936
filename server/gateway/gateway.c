#include "server/gateway/gateway.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/pool_wait.h"
#include "query/query.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_zones.h"
#include "server/catalog/refusals.h"
#include "server/collection/collection_indexes.h"
#include "server/collection/collection_keys.h"
#include "server/collection/resolve.h"
#include "server/directory/vitals.h"
#include "server/gateway/collection_cache.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_fence.h"
#include "server/gateway/gateway_seal.h"
#include "server/gateway/gateway_sleep.h"
#include "server/gateway/peers.h"
#include "server/gateway/sealed_shelf.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

/* Scratch of one info request. */
#define INFO_ARENA_MAX (8u << 20)
#define WAKE_NS UINT64_C(60000000000)
#define WINNER_WAIT_NS UINT64_C(5000000000)
#define SEAL_WAIT_NS UINT64_C(5000000000)
#define PING_MS 500u

struct gateway {
    struct gateway_config config;
    struct collection_cache collections;
    struct sealed_shelf *shelf;
    gateway_read_fn *read; /* NULL: no sleeping collection is read */
    void *read_arg;
    gateway_find_fn *find; /* may be NULL */
    void *find_arg;
};

enum shoal_err gateway_check_zones(struct gateway *g, const struct zone_set *zones,
                                   struct errbuf *why)
{
    const char *own = g->config.zone == NULL ? "" : g->config.zone;
    return zone_set_allows(zones, own)
               ? SHOAL_OK
               : err_set(why, SHOAL_EDENIED,
                         "this data must stay in the zones [%s], and this gateway is in %s%s: ask "
                         "a gateway there",
                         zones->list, own[0] == '\0' ? "no zone" : "the zone ", own);
}

/* Checks the zones of a collection that is to be made. */
static enum shoal_err check_new_zones(struct gateway *g, struct slice list, struct errbuf *why)
{
    const struct zone_set zones = zone_set_parse(list);
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    TRY(catalog_zones_check_nodes(m, &zones, why));
    return gateway_check_zones(g, &zones, why);
}

static enum shoal_err get_collection(struct gateway *g, struct slice name, struct collection **out,
                                     bool *is_asleep, struct errbuf *why)
{
    const enum shoal_err rc = collection_cache_get(&g->collections, name, out, is_asleep, why);
    return rc == SHOAL_ENOTFOUND && g->find != NULL ? g->find(g->find_arg, name, out, why) : rc;
}

void gateway_set_finder(struct gateway *g, gateway_find_fn *find, void *arg)
{
    g->find = find;
    g->find_arg = arg;
}

static enum shoal_err look_up(struct gateway *g, struct slice name, struct collection **out,
                              bool *is_asleep, struct errbuf *why)
{
    const enum shoal_err rc = get_collection(g, name, out, is_asleep, why);
    if (rc == SHOAL_OK && gateway_check_zones(g, &(*out)->zones, why) != SHOAL_OK) {
        collection_unref(*out);
        *out = NULL;
        return SHOAL_EDENIED;
    }
    return rc;
}

/* The seal is looked for afterwards, in a map that is no older than the collection. */
static enum shoal_err look_up_unsealed(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                       struct collection **out, bool *is_asleep, struct errbuf *why)
{
    for (;;) {
        TRY(look_up(g, name, out, is_asleep, why));
        if (seal_await(g->config.directory, name, 0, NULL) == SHOAL_OK) {
            return SHOAL_OK;
        }
        collection_unref(TAKE(*out));
        TRY(seal_await(g->config.directory, name, deadline_ns, why));
    }
}

enum shoal_err gateway_sealed_collection(struct gateway *g, struct slice name,
                                         struct collection **out, struct errbuf *why)
{
    return look_up(g, name, out, NULL, why);
}

/* Returns SHOAL_ECONFLICT if the collection is to be looked up again. */
static enum shoal_err read_sleeper(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                   struct collection **out, struct errbuf *why)
{
    TRY(gateway_wake(&g->config, name, GATEWAY_READS, deadline_ns, why));
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    if (c == NULL || !catalog_is_asleep(c) || !c->sleep.is_sealed) {
        return SHOAL_ECONFLICT;
    }
    TRY(gateway_check_zones(g, &c->zones, why));
    return g->read != NULL
               ? g->read(g->read_arg, c, deadline_ns, out, why)
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "the collection `%s` sleeps in a store, which only shoald can read",
                         c->name);
}

static enum shoal_err look_up_any(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                  struct collection **out, struct errbuf *why)
{
    for (uint64_t now_ns = clock_mono_ns(g->config.clock); now_ns < deadline_ns;
         now_ns = clock_mono_ns(g->config.clock)) {
        bool is_asleep = false;
        const enum shoal_err awake = look_up_unsealed(g, name, now_ns + SEAL_WAIT_NS, out,
                                                      &is_asleep, why);
        if (!is_asleep) {
            return awake;
        }
        err_clear(why);
        const enum shoal_err rc = read_sleeper(g, name, deadline_ns, out, why);
        if (rc != SHOAL_ECONFLICT) {
            return rc;
        }
        err_clear(why);
    }
    return err_set(why, SHOAL_ETIMEOUT, "the deadline has passed");
}

enum shoal_err gateway_collection(struct gateway *g, struct slice name, struct collection **out,
                                  struct errbuf *why)
{
    return look_up_any(g, name, clock_mono_ns(g->config.clock) + WAKE_NS, out, why);
}

static bool sleeps(struct gateway *g, struct slice name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    return c != NULL && catalog_is_asleep(c);
}

bool gateway_is_sealed(struct gateway *g, struct slice name)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    return c == NULL || catalog_is_asleep(c);
}

enum shoal_err gateway_prepare_read(struct gateway *g, struct slice name,
                                    const struct session *session, uint64_t deadline_ns,
                                    struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    if (!sleeps(g, name)) {
        return SHOAL_OK;
    }
    if (session != NULL && session->len > 0) { /* Another gateway may have woken it for a write. */
        TRY(directory_confirm(g->config.directory, deadline_ns, why));
    }
    return look_up_any(g, name, deadline_ns, &c, why);
}

struct sealed_shelf *gateway_shelf(struct gateway *g)
{
    return g->shelf;
}

void gateway_set_reader(struct gateway *g, gateway_read_fn *read, void *arg)
{
    g->read = read;
    g->read_arg = arg;
}

void gateway_set_waker(struct gateway *g, gateway_wake_fn *wake, void *arg)
{
    g->config.wake = wake;
    g->config.wake_arg = arg;
}

enum shoal_err gateway_collection_if_awake(struct gateway *g, struct slice name,
                                           struct collection **out, struct errbuf *why)
{
    return look_up_unsealed(g, name, 0, out, NULL, why);
}

enum shoal_err gateway_confirm_alias(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                     struct errbuf *why)
{
    directory_catch_up(g->config.directory, deadline_ns);
    struct catalog_map *m = directory_map(g->config.directory);
    const bool is_alias = catalog_aliases_find(m, name) != NULL;
    catalog_map_unref(m);
    const enum shoal_err rc = is_alias ? directory_confirm(g->config.directory, deadline_ns, NULL)
                                       : SHOAL_OK;
    return rc == SHOAL_OK
               ? rc
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "the catalog does not answer, so it is not known what the alias "
                         "`%.*s` means now; repeat later, or name the collection",
                         (int)name.len, name.data);
}

enum shoal_err gateway_check_map(struct gateway *g, struct errbuf *why)
{
    return directory_check_known(g->config.directory, why);
}

enum shoal_err gateway_check_keys(struct gateway *g, struct errbuf *why)
{
    return directory_is_current(g->config.directory)
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE,
                         "this process has not heard from the catalog for %u s, so it does not "
                         "know whether the key still holds; repeat later, or ask another one",
                         DIRECTORY_AGE_MAX_MS / 1000);
}

/* --- create and delete ---------------------------------------------------------------------- */

typedef enum shoal_err collection_fn(struct collection *c, const struct query_context *ctx,
                                     void *arg, struct errbuf *why);

/* Calls fn with the collection of that name and scratch of its own. */
static enum shoal_err with_collection(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                      collection_fn *fn, void *arg, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena arena = arena_make(INFO_ARENA_MAX);
    const struct query_context ctx = { .clock = g->config.clock,
                                       .deadline_ns = deadline_ns,
                                       .arena = &arena };
    TRY(gateway_collection(g, name, &c, why));
    return fn(c, &ctx, arg, why);
}

static enum shoal_err ask_all_shards(struct collection *c, const struct query_context *ctx,
                                     void *arg, struct errbuf *why)
{
    uint64_t count = 0;
    (void)arg;
    return query_count(c, ctx, NULL, &count, why);
}

enum shoal_err gateway_await_collection(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                        struct errbuf *why)
{
    return with_collection(g, name, deadline_ns, ask_all_shards, NULL, why);
}

enum shoal_err gateway_delete_collection_if(struct gateway *g, struct slice name,
                                            uint64_t first_shard, uint64_t deadline_ns,
                                            struct errbuf *why)
{
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    (void)catalog_command_delete(&command, name, first_shard);
    return gateway_change_cluster(g, &command, deadline_ns, why);
}

/* Whether nothing is left of a collection that found no room: whoever was refused may repeat the
 * request. */
static bool take_back(struct gateway *g, struct slice name, uint64_t first_shard,
                      uint64_t deadline_ns)
{
    struct errbuf why = { 0 };
    enum shoal_err rc = gateway_delete_collection_if(g, name, first_shard, deadline_ns, &why);
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        char text[CATALOG_NAME_MAX + 1];
        snprintf(text, sizeof(text), "%.*s", (int)name.len, name.data);
        log_warn("a collection without room for its shards could not be taken back",
                 LOG_STR("collection", text), LOG_ERR(rc, &why));
    }
    return rc == SHOAL_OK || rc == SHOAL_ENOTFOUND;
}

/* Full is the one failure that time does not heal; after any other the shards open by
 * themselves. */
static enum shoal_err await_or_take_back(struct gateway *g, struct slice name, uint64_t first_shard,
                                         uint64_t deadline_ns, struct errbuf *why)
{
    enum shoal_err rc = gateway_await_collection(g, name, deadline_ns, why);
    if (rc == SHOAL_OK) {
        return SHOAL_OK;
    }
    if (rc == SHOAL_EFULL && take_back(g, name, first_shard, deadline_ns)) {
        return err_prefix(why, rc, "the collection is not created; make room and repeat");
    }
    return err_prefix(why, rc, "the collection is created, but not all of its shards answer yet");
}

enum shoal_err gateway_place(struct gateway *g, struct slice command, uint64_t deadline_ns,
                             uint64_t *value, struct errbuf *why)
{
    bool answers[CATALOG_NODES_MAX];
    uint64_t away[CATALOG_NODES_MAX];
    size_t len = 0;
    struct buf careful;
    struct catalog_map *m = gateway_map(g);
    gateway_hear_nodes(g, m, answers);
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (!answers[i]) {
            away[len++] = m->nodes[i].id;
        }
    }
    catalog_map_unref(m);
    if (len == 0) {
        return directory_propose(g->config.directory, command, deadline_ns, value, why);
    }
    buf_init(&careful, CATALOG_COMMAND_MAX);
    (void)catalog_command_avoid(command, away, len, &careful);
    return directory_propose_printed(g->config.directory, &careful, deadline_ns, value, why);
}

/* *first_shard as the create command's value says. */
static enum shoal_err propose_create(struct gateway *g, struct slice name,
                                     const struct collection_settings *settings,
                                     uint64_t deadline_ns, uint64_t *first_shard,
                                     struct errbuf *why)
{
    struct catalog_create create;
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_TEXT_MAX);
    SCOPED(buf_release) struct buf command = buf_make(CATALOG_COMMAND_MAX);
    TRY(settings_resolve(settings, &create, NULL, why));
    TRY(check_new_zones(g, settings->zones, why));
    struct collection_settings dated = *settings;
    dated.created_s = directory_time_s(g->config.directory, TIME_TO_STAMP);
    TRY(settings_print(&dated, &text));
    create.name = name;
    create.settings = buf_slice(&text);
    TRY(catalog_command_create(&command, &create));
    return gateway_place(g, buf_slice(&command), deadline_ns, first_shard, why);
}

static bool has_collection(struct gateway *g, struct slice name, uint64_t *epoch)
{
    struct catalog_map *m = gateway_map(g);
    const bool has = catalog_map_resolve(m, name) != NULL;
    *epoch = m->epoch;
    catalog_map_unref(m);
    return has;
}

/* A client that has lost the race to create a collection goes on to use it, so its refusal waits
 * until the winner's collection can be used here. The wait is short: it may be deleted again. */
static void await_winner(struct gateway *g, struct slice name, uint64_t deadline_ns)
{
    const uint64_t soon_ns = clock_mono_ns(g->config.clock) + WINNER_WAIT_NS;
    const uint64_t until_ns = soon_ns < deadline_ns ? soon_ns : deadline_ns;
    uint64_t epoch = 0;
    while (!has_collection(g, name, &epoch)) {
        if (gateway_wait_map(g, epoch, until_ns) != SHOAL_OK) {
            return;
        }
    }
    struct errbuf ignored = { 0 }; /* The refusal holds whether the shards answer or not. */
    if (gateway_await_collection(g, name, until_ns, &ignored) != SHOAL_OK) {
        log_debug("a collection that was just made does not answer yet",
                  LOG_STR("why", ignored.text));
    }
}

enum shoal_err gateway_propose_collection(struct gateway *g, struct slice name,
                                          const struct collection_settings *settings,
                                          uint64_t deadline_ns, uint64_t *first_shard,
                                          struct errbuf *why)
{
    uint64_t epoch = 0;
    const bool was_known = has_collection(g, name, &epoch);
    enum shoal_err rc = was_known ? SHOAL_OK : gateway_await_fences(g, name, deadline_ns, why);
    rc = rc == SHOAL_OK ? propose_create(g, name, settings, deadline_ns, first_shard, why) : rc;
    /* The map here may not have shown a drop before. */
    rc = rc == SHOAL_OK ? gateway_await_fences(g, name, deadline_ns, why) : rc;
    if (rc == SHOAL_EEXISTS && !was_known) {
        await_winner(g, name, deadline_ns);
    }
    return rc;
}

enum shoal_err gateway_create_collection(struct gateway *g, struct slice name,
                                         const struct collection_settings *settings,
                                         uint64_t deadline_ns, struct errbuf *why)
{
    uint64_t first_shard = 0;
    const enum shoal_err rc = gateway_propose_collection(g, name, settings, deadline_ns,
                                                         &first_shard, why);
    return rc == SHOAL_OK ? await_or_take_back(g, name, first_shard, deadline_ns, why) : rc;
}

enum shoal_err gateway_change_collection(struct gateway *g, struct slice name,
                                         collection_change_fn *change, void *arg,
                                         uint64_t deadline_ns, struct errbuf *why)
{
    return collection_change(g->config.directory, name, change, arg, deadline_ns, why);
}

/* The new shards answer when they know the indexes. */
static enum shoal_err index_key(struct collection *c, const struct query_context *ctx, void *key,
                                struct errbuf *why)
{
    const struct slice *name = key;
    return collection_index_key(c, ctx, *name, why);
}

enum shoal_err gateway_add_key(struct gateway *g, const struct catalog_key *key,
                               uint64_t deadline_ns, struct errbuf *why)
{
    struct errbuf late = { 0 };
    struct slice name = key->key;
    const enum shoal_err rc = collection_change_key(g->config.directory, key, true, deadline_ns,
                                                    why);
    if (rc != SHOAL_OK && rc != SHOAL_EEXISTS) {
        return rc;
    }
    if (gateway_await_fences(g, key->collection, deadline_ns, why) != SHOAL_OK) {
        return SHOAL_EUNAVAILABLE;
    }
    const enum shoal_err indexed = with_collection(g, key->collection, deadline_ns, index_key,
                                                   &name, &late);
    if (indexed != SHOAL_OK) {
        return err_set(why, indexed,
                       "the shard key is there, but not all of its shards answer yet: %s",
                       err_why(&late, indexed));
    }
    return rc == SHOAL_EEXISTS ? SHOAL_EINVAL : rc;
}

enum shoal_err gateway_drop_key(struct gateway *g, const struct catalog_key *key,
                                uint64_t deadline_ns, struct errbuf *why)
{
    TRY(collection_change_key(g->config.directory, key, false, deadline_ns, why));
    return gateway_await_fences(g, key->collection, deadline_ns, why);
}

/* Asks all nodes but this process at once, and blocks for up to PING_MS. `links` may be NULL. */
static void node_pings(struct peers *links, struct directory *d, const struct catalog_map *m,
                       bool answers[CATALOG_NODES_MAX])
{
    const struct frame ping = { .kind = WIRE_PING, .timeout_ms = PING_MS };
    struct channel_peer peers[CATALOG_NODES_MAX];
    struct transport_pending calls[CATALOG_NODES_MAX];
    bool is_asked[CATALOG_NODES_MAX];
    SCOPED(buf_release) struct buf frame = buf_make(WIRE_FRAME_HEADER_LEN);
    assert(m->nodes_len <= CATALOG_NODES_MAX);
    const bool can_ask = links != NULL && frame_encode(&frame, &ping) == SHOAL_OK;
    for (size_t i = 0; i < m->nodes_len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        answers[i] = directory_is_self(d, n);
        is_asked[i] = !answers[i] && can_ask &&
                      peers_get(links, directory_address(d, n->url, n->identity).text, &peers[i],
                                NULL) == SHOAL_OK;
        if (is_asked[i] && transport_call_begin(peers[i].peer, buf_slice(&frame), PING_MS,
                                                &calls[i], NULL) != SHOAL_OK) {
            peers[i].release(peers[i].arg);
            is_asked[i] = false;
        }
    }
    for (size_t i = 0; i < m->nodes_len; i++) {
        if (is_asked[i]) {
            POOL_IDLING(); /* A ping occupies nothing at the peer. */
            struct transport_reply *reply = NULL;
            answers[i] = transport_call_end(&calls[i], &reply, NULL) == SHOAL_OK;
            transport_reply_free(reply);
            peers[i].release(peers[i].arg);
        }
    }
}

void gateway_hear_nodes(struct gateway *g, const struct catalog_map *m,
                        bool answers[CATALOG_NODES_MAX])
{
    node_pings(g->config.peers, g->config.directory, m, answers);
}

enum shoal_err gateway_change_cluster(struct gateway *g, struct buf *command, uint64_t deadline_ns,
                                      struct errbuf *why)
{
    uint64_t value = 0;
    return directory_propose_printed(g->config.directory, command, deadline_ns, &value, why);
}

enum shoal_err gateway_change_tenant(struct gateway *g, struct slice name, tenant_edit_fn *edit,
                                     void *arg, uint64_t deadline_ns, struct errbuf *why)
{
    return tenant_change(g->config.directory, name, edit, arg, deadline_ns, why);
}

enum shoal_err gateway_delete_collection(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                         struct errbuf *why)
{
    enum shoal_err rc = gateway_delete_collection_if(g, name, 0, deadline_ns, why);
    const bool was_gone = rc == SHOAL_ENOTFOUND;
    if (was_gone) { /* This may repeat a drop that is not complete. */
        err_clear(why);
        rc = directory_confirm(g->config.directory, deadline_ns, why);
    }
    rc = rc == SHOAL_OK ? gateway_await_fences(g, name, deadline_ns, why) : rc;
    return rc == SHOAL_OK && was_gone ? refuse_no_collection(why, name) : rc;
}

enum shoal_err gateway_change_aliases(struct gateway *g, struct json_value actions,
                                      uint64_t deadline_ns, struct errbuf *why)
{
    struct buf command;
    const enum shoal_err rc = catalog_aliases_check(actions, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_aliases(&command, actions);
    return gateway_change_cluster(g, &command, deadline_ns, why);
}

struct catalog_map *gateway_map(struct gateway *g)
{
    return directory_map(g->config.directory);
}

enum shoal_err gateway_wait_map(struct gateway *g, uint64_t epoch, uint64_t deadline_ns)
{
    return directory_wait(g->config.directory, epoch, deadline_ns);
}

/* 0 when there is none of this name. */
static uint64_t revision_of(struct gateway *g, struct slice name)
{
    struct catalog_map *m = directory_map(g->config.directory);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    const uint64_t revision = c == NULL ? 0 : c->revision;
    catalog_map_unref(m);
    return revision;
}

enum shoal_err gateway_collection_info(struct gateway *g, struct slice name, uint64_t deadline_ns,
                                       struct arena *arena, struct query_info *out,
                                       struct errbuf *why)
{
    *out = (struct query_info){ 0 };
    struct collection *c = NULL;
    const uint64_t revision = revision_of(g, name); /* before the shards are asked */
    /* Counts and sizes are no data, so a gateway outside the collection's zones tells them too. */
    enum shoal_err rc = sleeps(g, name) ? look_up_any(g, name, deadline_ns, &c, why)
                                        : get_collection(g, name, &c, NULL, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct query_context ctx = { .clock = g->config.clock,
                                       .deadline_ns = deadline_ns,
                                       .arena = arena };
    rc = query_info(c, &ctx, out, why);
    if (rc != SHOAL_OK) {
        *out = (struct query_info){ 0 };
    } else if (out->sum.revision < revision && out->sum.status == SHARD_GREEN) {
        out->sum.status = SHARD_YELLOW;
    }
    collection_unref(c);
    return rc;
}

/* --- life and the rest ---------------------------------------------------------------------- */

enum shoal_err gateway_new(const struct gateway_config *config, struct gateway **out)
{
    *out = NULL;
    struct gateway *g = mem_calloc(1, sizeof(*g));
    TRY_ALLOC(g);
    g->config = *config;
    collection_cache_init(&g->collections, &g->config);
    if (sealed_shelf_new(&g->collections, &g->shelf) != SHOAL_OK) {
        gateway_free(g);
        return SHOAL_ENOMEM;
    }
    *out = g;
    return SHOAL_OK;
}

void gateway_free(struct gateway *g)
{
    if (g == NULL) {
        return;
    }
    sealed_shelf_free(g->shelf);
    collection_cache_release(&g->collections);
    mem_free(g);
}

struct limiter *gateway_limiter(struct gateway *g)
{
    return g->config.limiter;
}

struct metrics *gateway_metrics(struct gateway *g)
{
    return g->config.metrics;
}

const struct clock *gateway_clock(struct gateway *g)
{
    return g->config.clock;
}

const struct rand_source *gateway_rand(struct gateway *g)
{
    return g->config.rand;
}

const struct gateway_config *gateway_parts(struct gateway *g)
{
    return &g->config;
}

const char *gateway_unready(struct gateway *g)
{
    struct node *node = g->config.node;
    struct catalog_map *m = directory_map(g->config.directory);
    const bool is_known = m->epoch > 0;
    catalog_map_unref(m);
    if (!is_known) {
        return "this process has not joined its cluster yet";
    }
    if (!directory_is_current(g->config.directory)) {
        return "the catalog does not answer: most of its copies are down, or cut off from here";
    }
    if (directory_has_stand_in(g->config.directory)) {
        return "the disk of this process is slow or fails; other gateways serve in its place";
    }
    if (node != NULL && !node_ready(node)) {
        return "some shards are not ready, or this process is stopping";
    }
    return node != NULL && node_is_refilling(node)
               ? "this node replaces another one, whose replicas are still being copied"
               : NULL;
}

bool gateway_ready(struct gateway *g)
{
    return gateway_unready(g) == NULL;
}
