#include "server/service/points/collection_copy.h"

#include "base/hash.h"
#include "base/scope.h"
#include "base/zone.h"
#include "query/own.h"
#include "server/background/unfinished_copy.h"
#include "server/catalog/refusals.h"
#include "server/catalog/settings.h"
#include "server/collection/collection_indexes.h"
#include "server/collection/resolve.h"
#include "server/documents/layout.h"
#include "server/gateway/gateway_fence.h"
#include "server/module.h"

/* Points of a page, unless they are large. */
#define PAGE_LEN 512u
#define PAGE_BYTES_MAX ((size_t)256 << 20)
#define GONE "was deleted, replaced or split meanwhile"
#define ADD_KEY_NS UINT64_C(60000000000)
#define DELETE_NS UINT64_C(10000000000)

struct collection_copy {
    struct call *call;
    struct collection_settings *settings; /* of `to` */
    const struct collection *from, *to;
    uint64_t first_shard;     /* It tells `to` from a later collection of that name. */
    struct query_context ctx; /* with the arena of one page */
    struct errbuf *why;
    struct catalog_key *keys; /* These are the shard keys that the copy gets. */
    size_t keys_len;
    uint32_t spaces[SPACES_MAX];      /* the number in `to` of each space of `from` */
    bool has_originals, lacks_writes; /* The reply may warn of these. */
};

/* --- checks ----------------------------------------------------------------------------------- */

/* Returns false if the collection was deleted or replaced, or its first shard was split. */
static bool still_exists(const struct collection_copy *c, struct slice name, uint64_t first_shard)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(c->call->gateway);
    const struct catalog_collection *found = catalog_map_find(m, name);
    return found != NULL && found->shards[0].id == first_shard;
}

static enum shoal_err match_spaces(struct collection_copy *c, const struct schema *to)
{
    for (uint32_t i = 0; i < c->from->schema.spaces_len; i++) {
        const struct space *s = &c->from->schema.spaces[i];
        if (!space_is_gone(s) &&
            (!schema_find(to, slice_from_str(s->name), &c->spaces[i]) ||
             to->spaces[c->spaces[i]].kind != s->kind || to->spaces[c->spaces[i]].dim != s->dim)) {
            return err_set(
                c->why, SHOAL_EINVAL,
                "the vector \"%s\" of `%s` needs one of the same name, kind and size in the body",
                s->name, c->from->name);
        }
    }
    return SHOAL_OK;
}

/* Documents that can be searched in the source must stay so. */
static enum shoal_err check_documents(const struct collection_copy *c, const struct schema *to)
{
    uint32_t space = 0;
    return c->from->embedder[0] != '\0' && passages_space(c->from, &space, NULL) == SHOAL_OK
               ? passages_space(&(struct collection){ .schema = *to }, &space, c->why)
               : SHOAL_OK;
}

/* What a collection must have in common with the one whose points it begins with.
 *
 * Settings that give the points their meaning are inherited: the sharding method, and the embedder
 * with its vectors. So is keep_originals. The zones and local_only must be repeated, or be
 * narrower. */

#define AT(member) offsetof(struct collection_settings, member)

static bool contradicts(struct slice given, struct slice kept)
{
    return given.data != NULL && !slice_equal(given, kept);
}

static const struct embedder_settings *config_of(const struct collection_settings *s)
{
    static const struct embedder_settings none;
    return s->embedder_config != NULL ? s->embedder_config : &none;
}

static bool gives_other_embedder(const struct collection_settings *copy,
                                 const struct collection_settings *source)
{
    const struct embedder_settings *given = config_of(copy);
    const struct embedder_settings *kept = config_of(source);
    return contradicts(copy->embedder, source->embedder) ||
           contradicts(given->query_prefix, kept->query_prefix) ||
           contradicts(given->passage_prefix, kept->passage_prefix) ||
           contradicts(given->fingerprint, kept->fingerprint);
}

static enum shoal_err check_settings(const struct collection_settings *copy,
                                     const struct collection_settings *source, const char *name,
                                     struct errbuf *why)
{
    const struct zone_set zones = zone_set_parse(copy->zones);
    const struct zone_set source_zones = zone_set_parse(source->zones);
    if (!zone_set_is_within(&zones, &source_zones)) {
        return err_set(why, SHOAL_EINVAL, "the body needs zones within those of `%s`, [%s]", name,
                       source_zones.list);
    }
    if (source->local_only && !copy->local_only) {
        return err_set(why, SHOAL_EINVAL, "the body needs \"local_only\": true, as `%s` has", name);
    }
    if (json_record_has(copy, AT(sharding)) && copy->sharding != source->sharding) {
        return err_set(why, SHOAL_EINVAL, "`%s` has %s; leave sharding_method out", name,
                       source->sharding == SETTINGS_BY_KEY
                           ? "shard keys, under which one id may be several points"
                           : "no shard keys under which its points could be stored");
    }
    if (source->standby != NULL) {
        return err_set(why, SHOAL_ECONFLICT,
                       "`%s` is changing its embedder; finish or cancel that first", name);
    }
    if (source->embedder.len > 0 && gives_other_embedder(copy, source)) {
        return err_set(why, SHOAL_EINVAL,
                       "the vectors of `%s` are copied as %.*s has made them; leave embedder and "
                       "embedder_config out, and change the copy's embedder afterwards",
                       name, (int)source->embedder.len, source->embedder.data);
    }
    return SHOAL_OK;
}

/* Completes `copy` from the settings of the collection `name`, whose memory it then shares.
 * SHOAL_EINVAL: `copy` contradicts them. SHOAL_ECONFLICT: the source is changing its embedder.
 * SHOAL_ENOMEM. */
static enum shoal_err inherit_settings(struct collection_settings *copy,
                                       const struct collection_settings *source, const char *name,
                                       struct arena *arena, struct errbuf *why)
{
    static const size_t with_embedder[] = { AT(vectors), AT(sparse_vectors), AT(embedder) };
    TRY(check_settings(copy, source, name, why));
    copy->access = source->access;
    copy->has_readers = copy->has_readers || copy->access.rules.len > 0;
    TRY(settings_inherit(copy, source, AT(sharding), arena));
    TRY(settings_inherit(copy, source, AT(keep_originals), arena));
    TRY(settings_inherit(copy, source, AT(chunk_words), arena));
    if (source->embedder.len == 0) {
        return SHOAL_OK;
    }
    for (size_t i = 0; i < sizeof(with_embedder) / sizeof(with_embedder[0]); i++) {
        TRY(settings_inherit(copy, source, with_embedder[i], arena));
    }
    return settings_set_embedder(copy, source->embedder, source->embedder_config, arena);
}

static enum shoal_err resolve_settings(struct collection_copy *c)
{
    const struct slice name = slice_from_str(c->from->name);
    struct arena *arena = c->call->arena;
    struct collection_settings source = { .shards = 0 };
    struct catalog_create create;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(c->call->gateway);
    const struct catalog_collection *found = catalog_map_find(m, name);
    if (found == NULL) {
        return refuse_no_collection(c->why, name);
    }
    TRY(settings_parse(slice_from_str(found->settings), arena, &source, c->why));
    TRY(inherit_settings(c->settings, &source, c->from->name, arena, c->why));
    TRY(settings_resolve(c->settings, &create, NULL, c->why));
    TRY(match_spaces(c, &create.schema));
    return check_documents(c, &create.schema);
}

/* A scroll would name the shard by its id, which clients do not know. */
static enum shoal_err check_shards(struct call *call, const struct collection *from)
{
    struct query_info info;
    const enum shoal_err rc = query_info(collection_whole(from), &call->ctx, &info, &call->why);
    for (size_t i = 0; info.shards != NULL && rc != SHOAL_ENOMEM && i < from->shards_len; i++) {
        if (!info.shards[i].answered) {
            return err_set(&call->why, SHOAL_EUNAVAILABLE, "shard %zu of `%s` does not answer", i,
                           from->name);
        }
    }
    return rc;
}

static enum shoal_err check_source(const struct collection_copy *c)
{
    struct strict_request read = call_strict(c->call);
    read.collection = c->from; /* Its strict mode may demand that reads name a tenant. */
    enum shoal_err rc = strict_hold_read(read, &(struct strict_read){ .cost = 1 });
    if (rc == SHOAL_ELIMITED) {
        return err_prefix(c->why, rc, "cannot read `%s`", c->from->name);
    }
    if (rc != SHOAL_OK) {
        return err_prefix(c->why, rc, "a copy reads all of `%s`, so lift its strict mode meanwhile",
                          c->from->name);
    }
    rc = check_shards(c->call, c->from);
    return rc == SHOAL_OK ? MODULE_HOOK(check_copy, c->call, c->from, &c->ctx, c->why) : rc;
}

/* --- points ----------------------------------------------------------------------------------- */

/* These are the shards of one key, or all shards of collections without keys. */
struct copy_part {
    const struct collection *from, *to;
};

static enum shoal_err copy_attachments(struct collection_copy *c, struct copy_part part,
                                       const struct point_id *ids, size_t len)
{
    const struct shard_fetch what = { .attachment = true };
    struct query_records found;
    struct query_written written;
    TRY(query_fetch(part.from, &c->ctx, ids, len, &what, &found, c->why));
    for (size_t i = 0; i < found.len; i++) {
        const struct shard_record *r = &found.records[i];
        const struct op op = {
            .kind = OP_ATTACH, .points_len = 1, .points = &r->id, .payloads = &r->payload
        };
        if (r->payload.len > 0) {
            c->has_originals = true;
            TRY(query_write(part.to, &c->ctx, &op, SHARD_VISIBLE, &written, c->why));
        }
    }
    return SHOAL_OK;
}

static enum shoal_err write_page(struct collection_copy *c, struct copy_part part,
                                 const struct query_records *page)
{
    struct point_id *ids = arena_array(c->ctx.arena, page->len, sizeof(*ids));
    struct vectors *rows = arena_array(c->ctx.arena, page->len, sizeof(*rows));
    struct slice *payloads = arena_array(c->ctx.arena, page->len, sizeof(*payloads));
    TRY_ALLOC(ids);
    TRY_ALLOC(rows);
    TRY_ALLOC(payloads);
    struct op op = { .kind = OP_UPSERT,
                     .mode = OP_MODE_INSERT,
                     .points_len = (uint32_t)page->len,
                     .points = ids,
                     .vectors = rows,
                     .payloads = payloads };
    for (size_t p = 0; p < page->len; p++) {
        const struct shard_record *r = &page->records[p];
        ids[p] = r->id;
        payloads[p] = r->payload;
        for (uint32_t i = 0; r->vectors != NULL && i < c->from->schema.spaces_len; i++) {
            const struct space *s = &c->from->schema.spaces[i];
            if (r->vectors->of[i] != NULL) {
                op.of[c->spaces[i]] = (struct op_space){ .kind = s->kind, .dim = s->dim };
                rows[p].of[c->spaces[i]] = r->vectors->of[i];
                rows[p].len[c->spaces[i]] = r->vectors->len[i];
            }
        }
    }
    struct query_written written;
    TRY(query_write(part.to, &c->ctx, &op, SHARD_VISIBLE, &written, c->why));
    TRY(copy_attachments(c, part, ids, page->len));
    return budget_spend(c->ctx.budget, LIMIT_POINTS_WRITTEN, page->len, c->why);
}

/* Adds the id and version of each point to *digest. The points are copied unless `to` is NULL. */
static enum shoal_err scan_points(struct collection_copy *c, struct copy_part part,
                                  uint64_t *digest)
{
    struct point_id next;
    struct shard_scroll q = { .limit = PAGE_LEN };
    if (part.to != NULL) {
        q.what.with_payload = true;
        q.what.spaces = schema_spaces(&c->from->schema);
    }
    for (;;) {
        struct query_records page;
        arena_reset(c->ctx.arena);
        enum shoal_err rc = query_scroll(part.from, &c->ctx, &q, &page, c->why);
        if (rc != SHOAL_OK) {
            (void)err_prefix(c->why, rc, "cannot read `%s`", c->from->name);
        } else if (part.to != NULL && page.len > 0) {
            rc = write_page(c, part, &page);
        }
        if ((rc == SHOAL_ENOMEM || rc == SHOAL_ETOOBIG) && q.limit > 1) {
            err_clear(c->why);
            q.limit /= 2;
            continue;
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
        for (size_t i = 0; i < page.len; i++) {
            const struct shard_record *r = &page.records[i];
            const uint64_t pair[] = { point_id_hash(&r->id), r->version };
            *digest += hash64(pair, sizeof(pair));
        }
        if (!page.has_next) {
            return SHOAL_OK;
        }
        next = page.next;
        q.offset = &next;
    }
}

/* The passages of a document lie on many pages, so a write during the copy could leave a mix of two
 * versions. A second scan notices such a write. The backlog is checked between the scans: a passage
 * that was copied without its vector is still pending then, or has a new version afterwards. */
static enum shoal_err copy_part(struct collection_copy *c, struct copy_part part)
{
    uint64_t copied = 0;
    uint64_t present = 0;
    TRY(scan_points(c, part, &copied));
    TRY(MODULE_HOOK(check_copy, c->call, part.from, &c->ctx, c->why));
    TRY(scan_points(c, (struct copy_part){ .from = part.from }, &present));
    c->lacks_writes |= present != copied;
    if (present == copied || c->from->embedder[0] == '\0') {
        return SHOAL_OK;
    }
    return err_set(c->why, SHOAL_ECONFLICT,
                   "`%s` has changed during the copy; pause its writers, or restore a snapshot "
                   "under the new name",
                   c->from->name);
}

/* --- shard keys ------------------------------------------------------------------------------- */

static enum shoal_err choose_key(const struct collection_copy *c, const struct collection *whole,
                                 struct slice key, const struct collection **out)
{
    const struct collection_keys keys = { .list = &key, .len = 1 };
    return collection_choose(whole, &keys, c->call->arena, out, c->why);
}

/* A caller who reads only some points must not learn the keys of the others. */
static enum shoal_err plan_keys(struct collection_copy *c)
{
    if (!c->from->wants_key || c->from->groups_len == 0) {
        return SHOAL_OK;
    }
    c->keys = arena_array(c->call->arena, c->from->groups_len, sizeof(*c->keys));
    TRY_ALLOC(c->keys);
    for (size_t g = 0; g < c->from->groups_len; g++) {
        const struct catalog_key key = {
            .collection = c->call->names[0],
            .key = collection_group_key(c->from, g),
            .shards_len = c->settings->shards > 0 ? c->settings->shards : c->from->groups[g].len,
        };
        const struct collection *part = NULL;
        uint64_t visible = 0;
        if (collection_is_confined(c->from)) {
            TRY(choose_key(c, c->from, key.key, &part));
            TRY(query_count(part, &c->ctx, NULL, &visible, c->why));
        }
        if (part == NULL || visible > 0) {
            c->keys[c->keys_len++] = key;
        }
    }
    const size_t room = COLLECTION_SHARDS_MAX - 1; /* The first shard has no key. */
    return c->keys_len > 0 && c->settings->shards > room / c->keys_len
               ? err_set(c->why, SHOAL_EINVAL,
                         "shard_number: at most %zu, since it counts for each shard key of `%s`",
                         room / c->keys_len, c->from->name)
               : SHOAL_OK;
}

static enum shoal_err add_keys(const struct collection_copy *c)
{
    for (size_t i = 0; i < c->keys_len; i++) {
        if (!still_exists(c, c->keys[i].collection, c->first_shard)) {
            return SHOAL_ECONFLICT;
        }
        const uint64_t deadline_ns = clock_mono_ns(c->ctx.clock) + ADD_KEY_NS;
        TRY(gateway_add_key(c->call->gateway, &c->keys[i],
                            deadline_ns < c->ctx.deadline_ns ? deadline_ns : c->ctx.deadline_ns,
                            c->why));
    }
    return SHOAL_OK;
}

static enum shoal_err copy_parts(struct collection_copy *c)
{
    if (!c->from->wants_key) {
        return copy_part(c, (struct copy_part){ c->from, c->to });
    }
    for (size_t i = 0; i < c->keys_len; i++) {
        struct copy_part part = { NULL, NULL };
        TRY(choose_key(c, c->from, c->keys[i].key, &part.from));
        TRY(choose_key(c, c->to, c->keys[i].key, &part.to));
        TRY(copy_part(c, part));
    }
    return SHOAL_OK;
}

/* --- the collection --------------------------------------------------------------------------- */

static enum shoal_err warn(const struct collection_copy *c)
{
    if (c->lacks_writes &&
        call_warn(c->call,
                  "init_from: `%s` has changed during the copy, which lacks some of those writes",
                  c->from->name) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return c->has_originals && c->to->drops_originals
               ? call_warn(
                     c->call,
                     "init_from: originals are copied; keep_originals holds for later uploads")
               : SHOAL_OK;
}

/* Refuses what it can before anything is created. */
static enum shoal_err plan(struct collection_copy *c, struct slice source)
{
    TRY(call_other_collection(c->call, source, &c->from, c->why));
    TRY(gateway_await_copy(c->call->gateway, source, 0, c->why));
    TRY(resolve_settings(c));
    TRY(check_source(c));
    return plan_keys(c);
}

static enum shoal_err fill(struct collection_copy *c)
{
    struct collection *to = NULL;
    TRY(gateway_await_collection(c->call->gateway, c->call->names[0], c->call->ctx.deadline_ns,
                                 c->why));
    TRY(add_keys(c));
    TRY(call_collection(c->call, &to));
    if (to->shards[0].id != c->first_shard) {
        return SHOAL_ECONFLICT;
    }
    c->to = to;
    TRY(match_spaces(c, &to->schema));
    TRY(collection_index_all(collection_whole(c->from), to, &c->ctx, c->why));
    TRY(copy_parts(c));
    TRY(warn(c));
    return c->settings->copier != 0 ? unfinished_copy_finish(c->call, c->first_shard) : SHOAL_OK;
}

/* Deletes the unfinished copy, but never a collection that has taken its name since. The errors of
 * single reads and writes are replaced where they would hide the cause. */
static enum shoal_err roll_back(const struct collection_copy *c, enum shoal_err rc)
{
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = clock_mono_ns(c->ctx.clock) + DELETE_NS;
    const enum shoal_err deleted = gateway_delete_collection_if(c->call->gateway, c->call->names[0],
                                                                c->first_shard, deadline_ns, &why);
    if (deleted == SHOAL_ENOTFOUND) {
        err_clear(c->why);
        return err_set(c->why, SHOAL_ECONFLICT,
                       "init_from: the copy is not finished; the new collection " GONE);
    }
    if (!still_exists(c, slice_from_str(c->from->name), c->from->shards[0].id)) {
        err_clear(c->why);
        rc = err_set(c->why, SHOAL_ECONFLICT, "`%s` " GONE, c->from->name);
    } else if (rc == SHOAL_ETIMEOUT && clock_mono_ns(c->ctx.clock) >= c->ctx.deadline_ns) {
        err_clear(c->why);
        (void)err_set(c->why, rc, "the copy takes longer than the request's timeout");
    }
    return err_prefix(c->why, rc, "init_from: the collection %s",
                      deleted == SHOAL_OK ? "is not created" : "lacks points; delete it");
}

enum shoal_err collection_copy_create(struct call *call, struct slice source,
                                      struct collection_settings *settings)
{
    SCOPED(arena_release) struct arena page = arena_make(PAGE_BYTES_MAX);
    struct collection_copy c = {
        .call = call, .settings = settings, .ctx = call->ctx, .why = &call->why
    };
    c.ctx.deadline_ns = call_patient_deadline(call);
    c.ctx.latest = true;
    TRY_PREFIX(plan(&c, source), c.why, "init_from");
    SCOPED(unfinished_copy_end) struct service *copier = call->service;
    unfinished_copy_begin(copier, settings);
    TRY(gateway_propose_collection(call->gateway, call->names[0], settings, call->ctx.deadline_ns,
                                   &c.first_shard, c.why));
    c.ctx.arena = &page;
    const enum shoal_err rc = fill(&c);
    return rc == SHOAL_OK ? rc : roll_back(&c, rc);
}
