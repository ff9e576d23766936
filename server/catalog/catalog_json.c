/* The catalog's map as JSON.
 *
 * It travels as one text, which may leave out the collections that its reader has. In catalog.mdb
 * each collection has a record of its own, with the same text as in the whole, and the rest of the
 * map another one: so a change writes what it changes. */
#include "server/catalog/catalog_map.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "query/collection.h"
#include "server/catalog/catalog_aliases.h"
#include "server/catalog/catalog_beds.h"
#include "server/catalog/catalog_codec.h"
#include "server/catalog/catalog_done.h"
#include "server/catalog/catalog_fence.h"
#include "server/catalog/catalog_group.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/catalog_ledger.h"
#include "server/catalog/catalog_plan.h"
#include "server/catalog/catalog_records.h"
#include "server/catalog/catalog_recovery.h"
#include "server/catalog/catalog_replicas.h"
#include "server/catalog/catalog_sleep.h"
#include "server/catalog/catalog_split.h"
#include "server/catalog/catalog_tenants.h"
#include "server/catalog/migrate/catalog_migrate.h"
#include "server/catalog/settings_member.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* Of the whole, and of a map whose collections are kept apart. */
#define MAP_FORMAT 11u
#define COLLECTIONS_MAX (CATALOG_COLLECTIONS_MAX + CATALOG_WAKING_MAX + CATALOG_SLEEPERS_MAX)

/* --- a collection ----------------------------------------------------------------------------- */

/* Most shards have one replica, the group's first member, and name only its node. */
static bool has_members(const void *shard)
{
    return ((const struct catalog_shard *)shard)->members > 1;
}

/* What is too large fits no collection: catalog_slots_fit refuses it. */
static enum shoal_err take_slots_end(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint64_t end = 0;
    TRY(json_u64_within(r, v, 0, UINT64_MAX, &end));
    *(uint32_t *)u32_out = end <= COLLECTION_SLOTS ? (uint32_t)end : COLLECTION_SLOTS + 1;
    return SHOAL_OK;
}

#define IF_SET(s, member) JSON_FIELD(#member, struct s, member), .if_empty = JSON_LEFT_OUT
#define REQUIRED(s, member) JSON_FIELD(#member, struct s, member), .required = true

static const struct json_key shard_keys[] = {
    { REQUIRED(catalog_shard, id) },
    { JSON_FIELD("node", struct catalog_shard, replicas[0].node) },
    { JSON_FIELD_BY(NULL, catalog_replicas_type), .if_empty = JSON_LEFT_OUT,
      .is_there = has_members },
    { IF_SET(catalog_shard, wanted) },
    { IF_SET(catalog_shard, slots_end), .take = take_slots_end },
    { IF_SET(catalog_shard, parts), .max = COLLECTION_SHARDS_MAX },
    { IF_SET(catalog_shard, fills) },
    { REQUIRED(catalog_shard, restored) },
    { JSON_FIELD_AS("key", struct catalog_shard, key, catalog_key_type), .is_checked = true,
      .if_empty = JSON_LEFT_OUT },
};
static const struct json_type shard_type = { JSON_OBJECT_TYPE(struct catalog_shard, shard_keys) };

/* A collection's text without its settings (settings_member.h). */
struct stored_collection {
    struct slice name;
    uint64_t revision;
    struct catalog_shape shape;
    struct catalog_shard *shards;
    size_t shards_len;
    bool keyed;
    struct catalog_sleep sleep;
    uint64_t first_shard; /* while it sleeps, as the next */
    struct slice sha256;
};

static const struct json_key snapshot_keys[] = {
    { REQUIRED(stored_collection, first_shard) },
    { JSON_FIELD("points", struct stored_collection, sleep.points), .required = true },
    { REQUIRED(stored_collection, sha256), .min = DIGEST_HEX_LEN, .max = DIGEST_HEX_LEN },
    { JSON_FIELD("sealed", struct stored_collection, sleep.is_sealed), .if_empty = JSON_LEFT_OUT },
};
static const struct json_type snapshot_type = { JSON_OBJECT_TYPE(struct stored_collection,
                                                                 snapshot_keys) };

static bool is_asleep(const void *stored)
{
    return ((const struct stored_collection *)stored)->sleep.state == CATALOG_ASLEEP;
}

static bool has_slept(const void *stored)
{
    return catalog_sleep_has_begun(&((const struct stored_collection *)stored)->sleep);
}

static enum shoal_err take_snapshot(struct json_reader *r, struct json_value v, void *stored_out)
{
    return is_asleep(stored_out) ? json_decode(&snapshot_type, v, r->arena, stored_out, r->why)
                                 : SHOAL_OK;
}

static const struct json_key sleep_keys[] = {
    { JSON_FIELD_AS("state", struct stored_collection, sleep.state, json_u32_type),
      .required = true, .max = CATALOG_WAKING },
    { JSON_FIELD("turn", struct stored_collection, sleep.turn), .required = true },
    { JSON_FIELD("object", struct stored_collection, sleep.object), .required = true },
    { JSON_FIELD_BY(NULL, snapshot_type), .take = take_snapshot, .if_empty = JSON_LEFT_OUT,
      .is_there = is_asleep },
};
static const struct json_type sleep_type = { JSON_OBJECT_TYPE(struct stored_collection,
                                                              sleep_keys) };

static bool has_brief_shape(const void *stored)
{
    return ((const struct stored_collection *)stored)->shape.is_brief;
}

static bool has_whole_shape(const void *stored)
{
    return !has_brief_shape(stored);
}

static const struct json_key collection_keys[] = {
    { REQUIRED(stored_collection, name) },
    { REQUIRED(stored_collection, revision) },
    { JSON_FIELD_AS(NULL, struct stored_collection, shape, catalog_shape_type),
      .take = catalog_take_stored_shape, .if_empty = JSON_LEFT_OUT, .is_there = has_whole_shape },
    { JSON_FIELD_AS(NULL, struct stored_collection, shape, catalog_brief_shape_type),
      .take = json_take_seen, .if_empty = JSON_LEFT_OUT, .is_there = has_brief_shape },
    { JSON_FIELD_LIST("shards", struct stored_collection, shards, shards_len, shard_type),
      .take = catalog_take_list, .required = true, .max = COLLECTION_SHARDS_MAX },
    { REQUIRED(stored_collection, keyed) },
    { JSON_FIELD_BY("sleep", sleep_type), .is_checked = true, .if_empty = JSON_LEFT_OUT,
      .is_there = has_slept },
};
static const struct json_type collection_type = { JSON_OBJECT_TYPE(struct stored_collection,
                                                                   collection_keys) };

/* --- the head of a map ------------------------------------------------------------------------ */

static const struct json_key node_keys[] = {
    { REQUIRED(catalog_node, id) },
    { REQUIRED(catalog_node, name), .take = catalog_take_text },
    { REQUIRED(catalog_node, identity), .take = catalog_take_text },
    { REQUIRED(catalog_node, url), .take = catalog_take_text },
    { IF_SET(catalog_node, leaves) },
    { IF_SET(catalog_node, is_lost) },
    { IF_SET(catalog_node, is_full) },
    { IF_SET(catalog_node, drains) },
    { IF_SET(catalog_node, can_seat) },
    { IF_SET(catalog_node, zone) },
};
static const struct json_type node_type = { JSON_OBJECT_TYPE(struct catalog_node, node_keys) };

static bool has_group(const void *map)
{
    return ((const struct catalog_map *)map)->group.cluster != 0;
}

static const struct json_key head_keys[] = {
    { REQUIRED(catalog_map, epoch) },
    { REQUIRED(catalog_map, next_shard) },
    { REQUIRED(catalog_map, next_node) },
    { IF_SET(catalog_map, cluster_version) },
    { JSON_FIELD_LIST("nodes", struct catalog_map, nodes, nodes_len, node_type), .required = true,
      .max = CATALOG_NODES_MAX },
    { CATALOG_STEPS_FIELD(struct catalog_map), .if_empty = JSON_LEFT_OUT },
    /* parse_head reads them, since it passes over what is no number. */
    { JSON_FIELD_ARRAY("expelled", struct catalog_map, expelled, expelled_len, json_u64_type),
      .take = json_take_seen, .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("fences", struct catalog_map, fences, fences_len, catalog_fence_type),
      .take = catalog_take_list, .is_checked = true, .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_LIST("discarded", struct catalog_map, discarded, discarded_len, json_u64_type),
      .is_checked = true, .if_empty = JSON_LEFT_OUT },
    { JSON_FIELD_AS("catalog", struct catalog_map, group, catalog_group_type), .is_checked = true,
      .if_empty = JSON_LEFT_OUT, .is_there = has_group },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct catalog_map, head_keys) };

/* --- printing --------------------------------------------------------------------------------- */

static enum shoal_err print_collection(struct json_writer *w, const struct catalog_collection *c)
{
    const struct stored_collection stored = {
        .name = slice_from_str(c->name),
        .revision = c->revision,
        .shape = { .schema = c->schema, .options = c->options, .is_brief = c->sleep.is_sealed },
        .shards = c->shards,
        .shards_len = c->shards_len,
        .keyed = c->keyed,
        .sleep = c->sleep,
        .first_shard = c->shards[0].id,
        .sha256 = slice_from_str(c->sleep.sha256),
    };
    json_begin_object(w);
    json_type_write_members(w, &collection_type, &stored);
    json_member_raw(w, "settings", slice_from_str(c->settings));
    json_end_object(w);
    return w->out->failed;
}

static enum shoal_err seal(struct catalog_collection *c)
{
    SCOPED(buf_release) struct buf text = buf_make(CATALOG_TEXT_MAX);
    struct json_writer w;
    json_writer_init(&w, &text);
    TRY(print_collection(&w, c));
    c->text = buf_detach(&text, &c->text_len);
    return SHOAL_OK;
}

enum shoal_err catalog_map_seal(struct catalog_map *m)
{
    m->has_parts = false;
    for (size_t i = 0; i < m->active_len; i++) {
        struct catalog_collection *c = m->collections[m->active[i]];
        m->has_parts = m->has_parts || catalog_serving_len(c) < c->shards_len;
        TRY(c->text == NULL ? seal(c) : SHOAL_OK);
    }
    TRY(catalog_beds_seal(m));
    m->text_len += catalog_tenants_text_len(m) + catalog_records_text_len(m);
    return SHOAL_OK;
}

static void print_head(struct json_writer *w, struct buf *out, const struct catalog_map *m)
{
    json_writer_init(w, out);
    json_begin_object(w);
    json_member_u64(w, "version", MAP_FORMAT);
    json_type_write_members(w, &head_type, m);
}

static void print_tail(struct json_writer *w, const struct catalog_map *m)
{
    json_key(w, "aliases");
    catalog_aliases_print(w, m);
    json_end_object(w);
}

static void put_collection(struct json_writer *w, const struct catalog_collection *c)
{
    assert(c->text != NULL);
    json_put_raw(w, slice_make(c->text, c->text_len));
}

static bool differ(const struct catalog_collection *was, const struct catalog_collection *is)
{
    return was == NULL || is == NULL || was->revision != is->revision;
}

/* These two are catalog_change_fns. A collection that has changed is in both lists. */
static enum shoal_err put_former(void *w, struct catalog_collection *was,
                                 struct catalog_collection *is, struct errbuf *why)
{
    (void)why;
    if (was != NULL && differ(was, is)) {
        json_put_str(w, was->name);
    }
    return SHOAL_OK;
}

static enum shoal_err put_new(void *w, struct catalog_collection *was,
                              struct catalog_collection *is, struct errbuf *why)
{
    (void)why;
    if (is != NULL && differ(was, is)) {
        put_collection(w, is);
    }
    return SHOAL_OK;
}

static void print_collections(struct json_writer *w, const struct catalog_map *m,
                              const struct catalog_map *base)
{
    if (base != NULL) {
        json_key(w, "former");
        json_begin_array(w);
        (void)catalog_map_compare(base, m, put_former, w, NULL); /* It cannot fail. */
        json_end_array(w);
    }
    json_key(w, "collections");
    json_begin_array(w);
    if (base != NULL) {
        (void)catalog_map_compare(base, m, put_new, w, NULL);
    }
    for (size_t i = 0; base == NULL && i < m->collections_len; i++) {
        put_collection(w, m->collections[i]);
    }
    json_end_array(w);
}

/* for_copy: of the catalog; others need not know what was done. `base` may be NULL. */
static enum shoal_err print_map(const struct catalog_map *m, const struct catalog_map *base,
                                bool for_copy, struct buf *out)
{
    struct json_writer w;
    print_head(&w, out, m);
    print_collections(&w, m, base);
    if (m->tenants_len > 0) {
        json_key(&w, "tenants");
        catalog_tenants_print(&w, m);
    }
    catalog_records_print(&w, m);
    if (for_copy) {
        JSON_ADD(&w, KV_IF(m->done_len > 0, KV_BY("done", catalog_done_print, m)));
        catalog_ledger_print(&w, m);
    } else if (m->group.cluster == 0 && m->cluster != 0) { /* The only copy keeps no id. */
        json_member_u64(&w, "cluster", m->cluster);
    }
    print_tail(&w, m);
    return out->failed;
}

enum shoal_err catalog_map_print(const struct catalog_map *m, struct buf *out)
{
    return print_map(m, NULL, false, out);
}

enum shoal_err catalog_map_print_since(const struct catalog_map *m, const struct catalog_map *base,
                                       struct buf *out)
{
    return print_map(m, base, false, out);
}

enum shoal_err catalog_map_print_state(const struct catalog_map *m, struct buf *out)
{
    return print_map(m, NULL, true, out);
}

enum shoal_err catalog_map_print_rest(const struct catalog_map *m, struct buf *out)
{
    struct json_writer w;
    print_head(&w, out, m);
    JSON_ADD(&w, KV_IF(m->tenants_len > 0, KV("tenants_sum", catalog_tenants_sum(m))),
             KV_IF(m->records_len > 0, KV("records_sum", catalog_records_sum(m))),
             KV_IF(m->ledger != NULL, KV("ledger_sum", m->ledger->sum)),
             KV_IF(m->done_len > 0, KV_BY("done", catalog_done_print, m)));
    print_tail(&w, m);
    return out->failed;
}

/* --- parsing -------------------------------------------------------------------------------- */

static enum shoal_err decode(const struct json_type *t, struct json_value v, struct arena *arena,
                             void *out)
{
    const enum shoal_err rc = json_decode(t, v, arena, out, NULL);
    return rc == SHOAL_EPROTO ? SHOAL_ECORRUPT : rc;
}

/* Adds a collection. `text` is as it was kept apart, and stays as it is; empty: it was not. */
static enum shoal_err parse_collection(struct json_value v, struct slice text, struct arena *arena,
                                       struct catalog_map *m)
{
    struct stored_collection s = { .keyed = false };
    arena_reset(arena);
    TRY(decode(&collection_type, v, arena, &s));
    if ((s.shards_len == 0) != is_asleep(&s) || memchr(s.name.data, '\0', s.name.len) != NULL ||
        catalog_map_find(m, s.name) != NULL || catalog_map_pending(m, s.name) != NULL ||
        (s.shards_len > 0 && (!catalog_slots_fit(s.shards, s.shards_len) ||
                              !catalog_keys_fit(s.shards, s.shards_len, s.keyed)))) {
        return SHOAL_ECORRUPT;
    }
    for (size_t i = 0; i < s.shards_len; i++) {
        catalog_migrate_shard(&s.shards[i]);
    }
    if (is_asleep(&s)) {
        memcpy(s.sleep.sha256, s.sha256.data, s.sha256.len);
    }
    SCOPED(buf_release) struct buf settings = buf_make(CATALOG_TEXT_MAX);
    TRY(settings_member_get(v, &settings, NULL));
    const struct catalog_shard first = { .id = s.first_shard };
    const struct catalog_create create = { .name = s.name,
                                           .schema = s.shape.schema,
                                           .options = s.shape.options,
                                           .shards_len = s.shards_len,
                                           .settings = buf_slice(&settings),
                                           .keyed = s.keyed };
    TRY(catalog_map_add_collection(m, &create, s.revision, is_asleep(&s) ? &first : s.shards));
    struct catalog_collection *c = m->collections[catalog_map_place(m, s.name)];
    c->sleep = s.sleep;
    c->text_len = text.len;
    return text.len == 0 ? SHOAL_OK : catalog_set_text(&c->text, text);
}

static enum shoal_err parse_collections(struct json_value root, struct arena *arena,
                                        struct catalog_map *m)
{
    struct json_value v;
    if (!json_get(root, "collections", &v) || json_kind(v) != JSON_ARRAY ||
        json_len(v) > COLLECTIONS_MAX) {
        return SHOAL_ECORRUPT;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        TRY(parse_collection(v, SLICE_LIT(""), arena, m));
    }
    return SHOAL_OK;
}

static enum shoal_err load_collections(catalog_next_fn *next, void *arg, struct arena *arena,
                                       struct catalog_map *m, struct errbuf *why)
{
    for (;;) {
        SCOPED(json_free) struct json_doc *doc = NULL;
        struct slice text;
        const enum shoal_err rc = next(arg, &text, why);
        if (rc != SHOAL_OK) {
            return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
        }
        if (m->collections_len == COLLECTIONS_MAX) {
            return SHOAL_ECORRUPT;
        }
        TRY(catalog_parse_stored(text, &doc, why));
        TRY(parse_collection(json_root(doc), text, arena, m));
    }
}

/* The head is decoded into a map that borrows from the arena, and *out is a copy of that. */
static enum shoal_err parse_head(struct json_value root, struct arena *arena,
                                 struct catalog_map **out)
{
    struct catalog_map head = { .cluster = json_u64_or(root, "cluster", 0) };
    struct catalog_numbers expelled;
    TRY(decode(&head_type, root, arena, &head));
    TRY(catalog_numbers_get(root, "expelled", arena, &expelled));
    head.expelled_len = catalog_recovery_take_nodes(&expelled, head.expelled);
    catalog_sleep_undiscard(&head, 0); /* That stands for no object. */
    for (size_t i = 0; i < head.nodes_len; i++) {
        if (catalog_map_node(&head, head.nodes[i].id) != &head.nodes[i]) {
            return SHOAL_ECORRUPT;
        }
    }
    if (has_group(&head) && !catalog_group_is_sound(&head.group)) {
        return SHOAL_ECORRUPT;
    }
    head.cluster = has_group(&head) ? head.group.cluster : head.cluster;
    TRY(catalog_map_copy(&head, out));
    return catalog_done_parse(root, arena, *out);
}

/* If the text leaves collections out, this takes them from `base`. */
static enum shoal_err keep_unchanged(struct json_value root, const struct catalog_map *base,
                                     struct catalog_map *m)
{
    struct json_value v;
    struct slice name;
    if (!json_get(root, "former", &v)) {
        return SHOAL_OK;
    }
    TRY(base == NULL ? SHOAL_ECORRUPT : catalog_map_copy_collections(m, base));
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (!json_string(v, &name) ||
            (catalog_map_find(m, name) == NULL && catalog_map_pending(m, name) == NULL)) {
            return SHOAL_ECORRUPT;
        }
        catalog_map_remove_collection(m, catalog_map_place(m, name));
    }
    return SHOAL_OK;
}

/* next NULL: the collections are in the whole. *out is the caller's also after a failure. */
static enum shoal_err parse_map(struct json_value root, const struct catalog_map *base,
                                catalog_next_fn *next, void *arg, struct catalog_map **out,
                                struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(CATALOG_ARENA_MAX);
    struct json_value v;
    TRY(parse_head(root, &arena, out));
    struct catalog_map *m = *out;
    TRY(keep_unchanged(root, base, m));
    TRY(next != NULL ? load_collections(next, arg, &arena, m, why)
                     : parse_collections(root, &arena, m));
    /* Where tenants, ledger and records are kept apart, only their sums are here. */
    m->tenants_sum = json_u64_or(root, "tenants_sum", 0);
    m->ledger_sum = json_u64_or(root, "ledger_sum", 0);
    m->records_sum = json_u64_or(root, "records_sum", 0);
    TRY(catalog_ledger_parse(root, m));
    TRY(catalog_records_parse(root, m));
    if (json_get(root, "tenants", &v)) {
        TRY(catalog_tenants_parse(v, m));
    }
    TRY(catalog_map_seal(m));
    TRY(json_get(root, "aliases", &v) ? catalog_aliases_parse(v, m) : SHOAL_ECORRUPT);
    return catalog_map_check(m, CATALOG_WHOLE, SHOAL_ECORRUPT, why);
}

static enum shoal_err load_map(struct slice json, const struct catalog_map *base,
                               catalog_next_fn *next, void *arg, struct catalog_map **out,
                               struct errbuf *why)
{
    *out = NULL;
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(catalog_map_unref) struct catalog_map *m = NULL;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPARSE ? err_prefix(why, SHOAL_ECORRUPT, "the catalog's map") : rc;
    }
    const uint64_t format = json_u64_or(json_root(doc), "version", 0); /* 0: before formats */
    if (format == 0 || format > MAP_FORMAT) {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "the catalog's map, format %" PRIu64 ", was written by %s version of the "
                       "program: open it with that one",
                       format, format > MAP_FORMAT ? "a later" : "an earlier");
    }
    rc = parse_map(json_root(doc), base, catalog_migrate_is_whole(format) ? NULL : next, arg, &m,
                   why);
    if (rc == SHOAL_ECORRUPT && (why == NULL || why->code == SHOAL_OK)) {
        return err_set(why, rc, "the catalog's map is malformed");
    }
    TRY(rc);
    *out = TAKE(m);
    return SHOAL_OK;
}

enum shoal_err catalog_map_load(struct slice json, catalog_next_fn *next, void *arg,
                                struct catalog_map **out, struct errbuf *why)
{
    return load_map(json, NULL, next, arg, out, why);
}

enum shoal_err catalog_map_parse_since(struct slice json, const struct catalog_map *base,
                                       struct catalog_map **out, struct errbuf *why)
{
    return load_map(json, base, NULL, NULL, out, why);
}

enum shoal_err catalog_map_parse(struct slice json, struct catalog_map **out, struct errbuf *why)
{
    return catalog_map_load(json, NULL, NULL, out, why);
}
