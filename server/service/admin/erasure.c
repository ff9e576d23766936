#include "server/service/admin/erasure.h"

#include "base/job.h"
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "server/backup/backups.h"
#include "server/backup/backups_protections.h"
#include "server/backup/sleep_sync.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/gateway/gateway_config.h"
#include "server/module.h"
#include "server/node/eraser.h"
#include "server/node/node_expiry.h"
#include "server/publication/publication_records.h"
#include "server/service/reply.h"
#include "server/service/service.h"

#include <inttypes.h>
#include <stdio.h>

/* The catalog and the stores get so long, even if the nodes have used up the request's time. */
#define AFTERWARDS_NS (10 * NS_PER_S)
#define TELL_NS (3 * NS_PER_S)
#define CACHES_NS (5 * NS_PER_S)
#define PINGS_MAX 6
#define TEXT_BYTES_MAX (16U << 20)

/* --- the receipt ------------------------------------------------------------------------------ */

enum node_outcome { NODE_CLEAN, NODE_AWAY, NODE_UNFINISHED };
static const char *const outcome_words[] = { "clean", "away", "unfinished", NULL };
static const struct json_type outcome_type = { JSON_WORD_TYPE(outcome_words) };

struct node_receipt {
    const char *name;
    enum node_outcome outcome;
    bool will_erase;
    struct errbuf why;
    /* These belong to the node's call. */
    const struct rpc *rpc; /* NULL: it is not asked */
    const struct gateway_config *gateway;
    const struct catalog_node *node;
    struct slice collection;
    uint64_t deadline_ns;
    struct arena arena;
    struct kept_copies kept;
};

static const struct json_key node_keys[] = {
    { JSON_FIELD("name", struct node_receipt, name), .description = "The node's name." },
    { JSON_FIELD_AS("state", struct node_receipt, outcome, outcome_type),
      .description = "`clean`: its replicas and its log contain no deleted data." },
    { JSON_FIELD_AS("reason", struct node_receipt, why.text, json_chars_type),
      .if_empty = JSON_LEFT_OUT, .description = "Why it has not finished." },
    { JSON_FIELD("will_erase", struct node_receipt, will_erase),
      .description =
          "Whether the catalog has recorded that the node must erase as soon as it can." },
};
static const struct json_type node_type = { .name = "ErasureNode",
                                            JSON_OBJECT_TYPE(struct node_receipt, node_keys) };

struct erasure_receipt {
    bool is_complete;
    uint64_t ended_s;
    struct node_receipt *nodes;
    size_t nodes_len;
    struct slice may_hold; /* JSON */
};

/* clang-format off */
static const struct json_type holders_type = {
    REPLY_RAW("{\"type\":\"array\",\"items\":{\"type\":\"object\",\"properties\":{"
        JSON_PROPERTY("kind", "\"enum\":[\"backup\",\"sleep\",\"file\",\"unread\",\"untold\","
                              "\"cache\",\"publication\"]",
                      "A backup, a snapshot of a collection that slept, a snapshot or another copy "
                      "in a data directory, a place that could not be listed, a store of "
                      "backups that could not be told of the erasure, the cache of a gateway that "
                      "may have read the collection while it slept, or a publication.") ","
        JSON_PROPERTY("name", JSON_IS("string"), "Its name or path, or the error.") ","
        JSON_PROPERTY("where", JSON_IS("string"), "Its process, or the zone of its store.") "}}}"),
};
/* clang-format on */

static const struct json_key receipt_keys[] = {
    { JSON_FIELD("complete", struct erasure_receipt, is_complete),
      .description = "Whether all nodes are clean, and `may_hold` is empty." },
    { JSON_FIELD_AS("time", struct erasure_receipt, ended_s, json_time_type),
      .description = "When the receipt was made." },
    { JSON_FIELD_LIST("nodes", struct erasure_receipt, nodes, nodes_len, node_type),
      .description = "All nodes of the cluster." },
    { JSON_FIELD_AS("may_hold", struct erasure_receipt, may_hold, holders_type),
      .description = "The copies that may still hold the data; their contents are not read. It "
                     "covers the clean nodes, this gateway and its stores, and the caches of all "
                     "gateways." },
};
const struct json_type erasure_receipt_type = {
    .name = "ErasureReceipt", JSON_OBJECT_TYPE(struct erasure_receipt, receipt_keys)
};

static const struct json_key erased_keys[] = {
    { JSON_FIELD("deleted", struct documents_erased, deleted),
      .description = "How many of them existed." },
    { JSON_FIELD_POINTER("receipt", struct documents_erased, receipt, erasure_receipt_type),
      .description = "It covers all that was deleted from the collection until now." },
};
const struct json_type documents_erased_type = { JSON_OBJECT_TYPE(struct documents_erased,
                                                                  erased_keys) };

/* --- nodes ------------------------------------------------------------------------------------ */

static void ask_node(void *nodes, size_t i)
{
    struct node_receipt *r = (struct node_receipt *)nodes + i;
    if (r->rpc == NULL) {
        return;
    }
    struct directory *d = r->gateway->directory;
    const struct address address = directory_address(d, r->node->url, r->node->identity);
    const bool is_local = r->gateway->node != NULL && directory_is_self(d, r->node);
    for (int pings = 1; !is_local && !directory_reaches(d, address.text); pings++) {
        if (pings == PINGS_MAX) {
            r->outcome = NODE_AWAY;
            return;
        }
    }
    struct rpc_call call = { .rpc = r->rpc,
                             .request = &r->collection,
                             .reply = &r->kept,
                             .arena = &r->arena,
                             .deadline_ns = r->deadline_ns };
    const enum shoal_err rc = directory_rpc_node(d, r->node, r->gateway->node, &call, &r->why);
    r->outcome = rc == SHOAL_OK ? NODE_CLEAN : NODE_UNFINISHED;
    if (r->outcome == NODE_UNFINISHED && r->why.text[0] == '\0') {
        (void)err_set(&r->why, rc, "%s", err_text(rc));
    } else if (r->outcome != NODE_UNFINISHED) {
        err_clear(&r->why);
    }
}

static bool holds_shard(const struct catalog_collection *c, uint64_t node)
{
    for (size_t i = 0; c != NULL && i < c->shards_len; i++) {
        if (catalog_shard_on(&c->shards[i], node) != NULL) {
            return true;
        }
    }
    return false;
}

/* Makes a receipt for each node, and has them delete what has expired. Only a leader can, so all
 * have to end before the first one erases. */
static enum shoal_err begin_nodes(struct call *call, const struct catalog_map *m,
                                  struct slice collection, struct node_receipt **out)
{
    const bool expires = directory_version(call_directory(call)) >= CLUSTER_0_7;
    const struct catalog_collection *c = catalog_map_find(m, collection);
    struct node_receipt *nodes = arena_array(call->arena, m->nodes_len, sizeof(*nodes));
    TRY_ALLOC(nodes);
    /* The nodes end a little early, so that the client still gets its receipt. */
    const uint64_t end_ns = call->ctx.deadline_ns;
    for (size_t i = 0; i < m->nodes_len; i++) {
        const bool is_asked = expires && (collection.len == 0 || holds_shard(c, m->nodes[i].id));
        nodes[i] = (struct node_receipt){ .name = m->nodes[i].name,
                                          .rpc = is_asked ? &node_expire_rpc : NULL,
                                          .gateway = gateway_parts(call->gateway),
                                          .node = &m->nodes[i],
                                          .collection = collection,
                                          .arena = arena_make(TEXT_BYTES_MAX),
                                          .deadline_ns = end_ns - ((end_ns - call->start_ns) / 8) };
    }
    job_each("expire-call", m->nodes_len, ask_node, nodes);
    *out = nodes;
    return SHOAL_OK;
}

enum shoal_err erasure_delete_expired(struct call *call, struct slice collection)
{
    const struct catalog_map *m = call_map(call);
    struct node_receipt *nodes = NULL;
    const struct node_receipt *failed = NULL;
    TRY_ALLOC(m);
    TRY(begin_nodes(call, m, collection, &nodes));
    for (size_t i = 0; i < m->nodes_len; i++) {
        failed = nodes[i].outcome == NODE_UNFINISHED ? &nodes[i] : failed;
        arena_release(&nodes[i].arena);
    }
    return failed == NULL ? SHOAL_OK
                          : err_set(&call->why, failed->why.code, "%s", failed->why.text);
}

static void put_holder(struct json_writer *w, const char *kind, struct slice name,
                       const char *where)
{
    JSON_PUT(w, KV("kind", kind), KV("name", name), KV("where", slice_from_str(where)));
}

static void settle_node(struct node_receipt *r, uint64_t deadline_ns, struct json_writer *holders)
{
    char id[24];
    (void)snprintf(id, sizeof(id), "%" PRIu64, r->node->id);
    if (r->outcome != NODE_CLEAN) {
        r->will_erase = record_put(r->gateway->directory, ERASURE_OWED_KIND, slice_from_str(id),
                                   SLICE_LIT("{}"), RECORD_ANY, deadline_ns, NULL) == SHOAL_OK;
    }
    for (size_t i = 0; r->outcome == NODE_CLEAN && i < r->kept.len; i++) {
        put_holder(holders, "file", slice_from_str(r->kept.paths[i]), r->name);
    }
    arena_release(&r->arena);
}

/* --- other copies ----------------------------------------------------------------------------- */

/* A snapshot in which a collection sleeps is clean: the deletion has woken all that had the data,
 * and a shard is erased before it sleeps. */
static void list_stores(struct call *call, struct slice collection, bool are_nodes_clean,
                        uint64_t deadline_ns, struct json_writer *w)
{
    const uint64_t cluster = directory_cluster(call_directory(call));
    struct backup_listing all = { .backups_len = 0 };
    struct errbuf why = { 0 };
    struct untold_stores untold;
    backups_tell_stores(call->service->config.backups, deadline_ns, &untold);
    for (size_t i = 0; i < untold.len; i++) {
        put_holder(w, "untold", slice_from_str(untold.list[i].why.text), untold.list[i].zone);
    }
    const enum shoal_err rc = backups_list(call->service->config.backups, deadline_ns, call->arena,
                                           &all, &why);
    if (rc != SHOAL_OK || all.warning.code != SHOAL_OK) {
        put_holder(w, "unread",
                   slice_from_str(rc != SHOAL_OK ? err_why(&why, rc) : all.warning.text), NULL);
    }
    for (size_t i = 0; rc == SHOAL_OK && i < all.backups_len; i++) {
        const struct backup *b = &all.backups[i];
        if (collection.len == 0 || !b->is_whole || backup_find(b, collection) != NULL) {
            put_holder(w, "backup", slice_from_str(b->name), b->zone);
        }
    }
    for (size_t i = 0; rc == SHOAL_OK && i < all.copies_len; i++) {
        const struct sleep_copy *copy = &all.copies[i];
        const struct catalog_map *m = call_map(call);
        char name[BACKUP_NAME_MAX];
        backups_name_copy(copy->object, name);
        const bool is_clean = are_nodes_clean && copy->cluster == cluster && m != NULL &&
                              sleep_sync_is_held(m, copy);
        if (!is_clean && (collection.len == 0 || slice_is(collection, copy->name))) {
            put_holder(w, "sleep", slice_from_str(name), copy->zone);
        }
    }
}

static void put_cache(void *w, const char *gateway)
{
    put_holder(w, "cache", SLICE_LIT("sleeping collections"), gateway);
}

/* A collection's revision is at least that with which it last woke. */
static enum shoal_err list_caches(struct call *call, struct slice collection, struct json_writer *w)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    const struct catalog_collection *c = catalog_map_find(m, collection);
    return backups_await_caches(call->service->config.backups, c == NULL ? m->epoch : c->revision,
                                clock_mono_ns(call->ctx.clock) + CACHES_NS, put_cache, w);
}

/* Nobody knows what their readers have kept, so they count until they are withdrawn. */
static enum shoal_err list_publications(struct call *call, const struct catalog_map *m,
                                        struct slice collection, struct json_writer *w)
{
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, PUBLISHED_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        struct published_record r;
        TRY(publication_record_read(&published_record_type, records[i]->value, &r, &call->why));
        if (collection.len == 0 || slice_is(collection, r.collection)) {
            put_holder(w, "publication", slice_from_str(r.address), NULL);
        }
    }
    return SHOAL_OK;
}

/* A gateway without a node is not asked as one. An empty name stands for snapshots of all. */
static void list_snapshots(struct call *call, struct slice collection, struct json_writer *w)
{
    const struct service_config *config = &call->service->config;
    struct snapshot_file *files = NULL;
    struct errbuf why = { 0 };
    size_t len = 0;
    const enum shoal_err rc = snapshots_list(config->snapshots, collection, call->arena, &files,
                                             &len, &why);
    if (rc != SHOAL_OK) {
        put_holder(w, "unread", slice_from_str(err_why(&why, rc)), config->name);
    }
    for (size_t i = 0; i < len; i++) {
        put_holder(w, "file", slice_from_str(files[i].name), config->name);
    }
}

static enum shoal_err sum_up(struct call *call, const struct catalog_map *m,
                             struct slice collection, struct erasure_receipt *out)
{
    const struct service_config *config = &call->service->config;
    const uint64_t deadline_ns = clock_mono_ns(call->ctx.clock) + AFTERWARDS_NS;
    bool are_nodes_clean = true;
    struct json_writer w;
    SCOPED(buf_release) struct buf text = buf_make(TEXT_BYTES_MAX);
    json_writer_init(&w, &text);
    json_begin_array(&w);
    for (size_t i = 0; i < out->nodes_len; i++) {
        are_nodes_clean = are_nodes_clean && out->nodes[i].outcome == NODE_CLEAN;
        settle_node(&out->nodes[i], deadline_ns, &w);
    }
    if (config->snapshots != NULL && gateway_parts(call->gateway)->node == NULL) {
        list_snapshots(call, SLICE_LIT(""), &w);
        for (size_t i = 0; i < m->collections_len; i++) {
            const struct slice name = slice_from_str(m->collections[i]->name);
            if (collection.len == 0 || slice_equal(collection, name)) {
                list_snapshots(call, name, &w);
            }
        }
    }
    if (config->backups != NULL) {
        list_stores(call, collection, are_nodes_clean, deadline_ns, &w);
        TRY(list_caches(call, collection, &w));
    }
    TRY(list_publications(call, m, collection, &w));
    json_end_array(&w);
    out->is_complete = are_nodes_clean && slice_is(buf_slice(&text), "[]");
    out->ended_s = call_now_s(call);
    return buf_keep(&text, call->arena, &out->may_hold);
}

enum shoal_err erasure_run(struct call *call, struct slice collection,
                           const struct erasure_receipt **out)
{
    const struct catalog_map *m = call_map(call);
    struct erasure_receipt *receipt = arena_array(call->arena, 1, sizeof(*receipt));
    TRY_ALLOC(m);
    TRY_ALLOC(receipt);
    struct node_receipt *nodes = NULL;
    TRY(MODULE_HOOK(erase, call, collection));
    TRY(begin_nodes(call, m, collection, &nodes));
    for (size_t i = 0; i < m->nodes_len; i++) {
        nodes[i].rpc = nodes[i].outcome == NODE_CLEAN ? &node_erase_rpc : NULL;
    }
    job_each("erase-call", m->nodes_len, ask_node, nodes);
    *receipt = (struct erasure_receipt){ .nodes = nodes, .nodes_len = m->nodes_len };
    *out = receipt;
    return sum_up(call, m, collection, receipt);
}

enum shoal_err erasure_run_also(struct call *call, struct slice collection,
                                const struct erasure_receipt **receipt, bool is_deleted)
{
    const struct erasure_receipt *own = NULL;
    struct erasure_receipt *all = arena_alloc(call->arena, sizeof(*all));
    TRY_ALLOC(all);
    *all = **receipt;
    *receipt = all;
    const enum shoal_err rc = is_deleted ? erasure_run(call, collection, &own) : SHOAL_OK;
    all->is_complete = all->is_complete && own != NULL && own->is_complete;
    for (size_t n = 0; own != NULL && n < own->nodes_len && n < all->nodes_len; n++) {
        all->nodes[n] = own->nodes[n].outcome == NODE_CLEAN ? all->nodes[n] : own->nodes[n];
    }
    return rc;
}

enum shoal_err erasure_tell_stores(struct call *call)
{
    struct untold_stores untold = { .len = 0 };
    if (call->service->config.backups != NULL) {
        backups_tell_stores(call->service->config.backups, clock_mono_ns(call->ctx.clock) + TELL_NS,
                            &untold);
    }
    for (size_t i = 0; i < untold.len; i++) {
        TRY(call_warn(call, "a store of backups was not told: %s", untold.list[i].why.text));
    }
    return SHOAL_OK;
}
