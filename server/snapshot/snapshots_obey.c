/* Makes restored shards obey what has happened since their snapshot, while they are sealed
 * (server/gateway/gateway_seal.h). Each point is read once. It is deleted if it, its document or
 * its tenant was erased, and else gets the readers that were last set for it.
 *
 * The snapshot has the content of its time, which later readers may never have been meant to see.
 * So a list that only adds readers is not applied. And the lists of the collection that is being
 * replaced, which cover the changes that were never logged, only take readers away.
 *
 * Every step can be repeated. If the restore fails or dies, this process's cleaner finishes it. */
#include "server/snapshot/snapshots_obey.h"

#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "base/log.h"
#include "base/order.h"
#include "base/point/hidden_members.h"
#include "query/readers.h"
#include "server/auth/internal_collection.h"
#include "server/auth/owners.h"
#include "server/directory/directory_version.h"
#include "server/directory/record_change.h"
#include "server/gateway/collection_readers.h"
#include "server/gateway/protected_point.h"
#include "server/snapshot/snapshots_private.h"
#include "shard/filter/filter_term.h"

#define PAGE_LEN 1024
#define SCRATCH_BYTES_MAX ((size_t)1 << 30)
/* A page of the collection that is being replaced gets so long. It may have lost a shard. */
#define PRESENT_PAGE_NS (5 * NS_PER_S)
#define FINISH_NS (3600 * NS_PER_S)

/* --- what is known ---------------------------------------------------------------------------- */

void snapshots_set_stores(struct snapshots *s, stored_protections_fn *read, void *arg)
{
    SCOPED_LOCK(&s->stores_mutex);
    s->read_stores = read;
    s->stores = arg;
    job_wake(&s->cleaner); /* A sealed collection may wait for them. */
}

/* The log comes first, since entries move from there to the stores. */
enum shoal_err snapshots_read_protections(struct snapshots *s, uint64_t cluster,
                                          struct protections *p, struct warning *warning,
                                          uint64_t deadline_ns, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    TRY(protection_log_read(m, p));
    SCOPED_LOCK(&s->stores_mutex);
    return s->read_stores == NULL
               ? SHOAL_OK
               : s->read_stores(s->stores, cluster, p, warning, deadline_ns, why);
}

static bool has_later(const struct protections *p, uint64_t scope, uint64_t time_us)
{
    size_t len = 0;
    const struct protection *list = protections_of(p, scope, &len);
    for (size_t i = 0; i < len; i++) {
        if (list[i].time_us > time_us) {
            return true;
        }
    }
    return false;
}

bool snapshots_must_obey(const struct protections *p, struct slice collection, uint64_t taken_us)
{
    for (enum protection_kind kind = PROTECT_ERASURES; kind <= PROTECT_MARKS; kind++) {
        if (has_later(p, protection_scope(kind, collection), taken_us)) {
            return true;
        }
    }
    return has_later(p, protection_scope(PROTECT_TENANTS, SLICE_LIT("")), taken_us);
}

static bool is_erased_label(const struct protections *p, struct slice label, uint64_t taken_us)
{
    const struct protection *e = protections_find(p,
                                                  protection_scope(PROTECT_TENANTS, SLICE_LIT("")),
                                                  protection_key(PROTECTION_OF_LABELS, label));
    return e != NULL && e->time_us > taken_us;
}

bool snapshots_is_erased_store(const struct protections *p, const char *collection,
                               uint64_t taken_us)
{
    return is_erased_label(p, owner_label_in(collection), taken_us);
}

enum shoal_err snapshots__obey_begin(struct obeying *o, struct warning *warning, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(o->s->config.directory);
    o->trims = protection_log_trims(m);
    TRY(snapshots_read_protections(o->s, o->seal.cluster, &o->logged, warning, o->deadline_ns,
                                   why));
    protections_index(&o->logged, o->seal.taken_us);
    return SHOAL_OK;
}

void snapshots__obey_release(struct obeying *o)
{
    protections_release(&o->logged);
    protections_release(&o->present);
}

enum shoal_err snapshots__obey_members(const struct obeying *o, enum protection_kind kind,
                                       struct slice name, struct arena *arena, struct slice *out)
{
    SCOPED(buf_release) struct buf text = buf_make(SETTINGS_ARENA_MAX);
    size_t len = 0;
    const struct protection *list = protections_of(&o->logged, protection_scope(kind, name), &len);
    *out = SLICE_LIT("");
    for (size_t i = 0; i < len; i++) {
        (void)buf_append_char(&text, i == 0 ? '{' : ',');
        (void)buf_append(&text, list[i].value.data + 1, list[i].value.len - 2);
    }
    (void)buf_append_char(&text, '}');
    return len == 0 ? SHOAL_OK : buf_keep(&text, arena, out);
}

static enum shoal_err read_present(struct obeying *o, struct slice name, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena kept = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    struct query_context ctx = { .clock = o->s->config.clock, .arena = &scratch, .latest = true };
    struct shard_scroll q = { .limit = PAGE_LEN, .what.with_payload = true };
    struct point_id next;
    TRY(gateway_collection_if_awake(o->s->config.gateway, name, &c, why));
    TRY(filter_build(WHERE_NONE(WHERE_EMPTY(READERS_MEMBER)), &kept, &q.filter));
    for (struct query_records page = { .has_next = c->has_readers }; page.has_next;) {
        arena_reset(&scratch);
        ctx.deadline_ns = min_u64(clock_mono_ns(ctx.clock) + PRESENT_PAGE_NS, o->deadline_ns);
        TRY(query_scroll(c, &ctx, &q, &page, why));
        TRY(protected_points_add(&o->present, c, &page, 1, &scratch));
        next = page.next;
        q.offset = &next;
    }
    return SHOAL_OK;
}

/* What cannot be read is often why a collection is restored, and the log has its changes. */
void snapshots__obey_present(struct obeying *o)
{
    const struct slice names[] = { o->name, o->seal.saved_name };
    for (size_t i = 0; i < (slice_equal(names[0], names[1]) ? 1U : 2U); i++) {
        struct errbuf why = { 0 };
        const enum shoal_err rc = read_present(o, names[i], &why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            log_info("a restore goes by the logged readers alone", LOG_ERR(rc, &why));
        }
    }
    protections_index(&o->present, 0);
}

/* --- one point -------------------------------------------------------------------------------- */

/* Returns the latest entry of a kind under any name of the point, or NULL. */
static const struct protection *find(const struct protections *p, enum protection_kind kind,
                                     struct slice name, const struct protected_point *point)
{
    const uint64_t keys[] = { point->point, point->tenants_document, point->document };
    const struct protection *found = NULL;
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const struct protection *e =
            keys[i] == 0 ? NULL : protections_find(p, protection_scope(kind, name), keys[i]);
        found = e != NULL && (found == NULL || e->time_us > found->time_us) ? e : found;
    }
    return found;
}

static bool is_erased(const struct obeying *o, const struct protected_point *point)
{
    const uint64_t tenants = protection_scope(PROTECT_TENANTS, SLICE_LIT(""));
    return find(&o->logged, PROTECT_ERASURES, o->name, point) != NULL ||
           find(&o->logged, PROTECT_ERASURES, o->seal.saved_name, point) != NULL ||
           (point->tenant != 0 && protections_find(&o->logged, tenants, point->tenant) != NULL);
}

static bool lists_erased(const struct obeying *o, struct json_value payload, const char *member,
                         uint64_t within)
{
    const uint64_t scope = protection_scope(PROTECT_TENANTS, SLICE_LIT(""));
    struct json_value v;
    struct slice name;
    if (!json_get(payload, member, &v)) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (json_string(v, &name) &&
            protections_find(&o->logged, scope, protection_key(within, name)) != NULL) {
            return true;
        }
    }
    return false;
}

/* A point goes with each tenant that it lists, and a stored response with each whose documents it
 * has read, as in server/background/tenant_sweep.c. */
static enum shoal_err shares_erased(const struct obeying *o, const struct protected_point *point,
                                    struct slice payload, bool *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    const bool is_internal = collection_is_internal(o->seal.saved_name);
    *out = false;
    if (payload.len == 0 || (!is_internal && !point->has_tenant_list)) {
        return SHOAL_OK;
    }
    TRY(json_parse(payload, &doc, NULL));
    *out = lists_erased(o, json_root(doc), READERS_TENANT, 0) ||
           (is_internal &&
            lists_erased(o, json_root(doc), QUOTED_TENANTS_MEMBER, PROTECTION_OF_LABELS));
    return SHOAL_OK;
}

/* A list may also be a single name. */
static bool has_reader(struct json_value list, struct json_value reader)
{
    struct json_value v;
    struct slice name;
    struct slice other;
    if (!json_string(reader, &name) || slice_is(name, "nobody")) {
        return true;
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        if (json_string(v, &other) && slice_equal(other, name)) {
            return true;
        }
    }
    return json_string(list, &other) && slice_equal(other, name);
}

/* If *readers has anybody whom the entry lacks, it becomes the entry's list, or without `replaces`
 * the readers that both have. */
static enum shoal_err narrow(struct slice *readers, const struct protection *entry, bool replaces,
                             struct arena *arena)
{
    SCOPED(json_free) struct json_doc *own = NULL;
    SCOPED(json_free) struct json_doc *limit = NULL;
    SCOPED(buf_release) struct buf common = buf_make(SCRATCH_BYTES_MAX);
    struct json_writer w;
    struct json_value v;
    if (entry == NULL || slice_is(entry->value, "null") || slice_equal(*readers, entry->value)) {
        return SHOAL_OK;
    }
    TRY(json_parse(*readers, &own, NULL));
    TRY(json_parse(entry->value, &limit, NULL));
    const bool is_open = json_kind(json_root(own)) == JSON_NULL;
    bool is_wider = is_open || !has_reader(json_root(limit), json_root(own));
    json_writer_init(&w, &common);
    json_begin_array(&w);
    for (struct json_iter it = json_iter(json_root(own)); json_next(&it, NULL, &v);) {
        if (has_reader(json_root(limit), v)) {
            json_put_value(&w, v);
        } else {
            is_wider = true;
        }
    }
    json_end_array(&w);
    if (is_wider && (replaces || is_open)) {
        *readers = entry->value;
        return SHOAL_OK;
    }
    return is_wider ? buf_keep(&common, arena, readers) : SHOAL_OK;
}

/* Under another name, the point obeys both collections. */
static enum shoal_err choose_readers(const struct obeying *o, const struct protected_point *point,
                                     struct arena *arena, struct slice *out)
{
    const struct protection *saved = find(&o->logged, PROTECT_READERS, o->seal.saved_name, point);
    *out = point->readers;
    TRY(narrow(out, saved, true, arena));
    TRY(narrow(out, find(&o->present, PROTECT_READERS, o->seal.saved_name, point), false, arena));
    if (slice_equal(o->name, o->seal.saved_name)) {
        return SHOAL_OK;
    }
    TRY(narrow(out, find(&o->logged, PROTECT_READERS, o->name, point), saved == NULL, arena));
    return narrow(out, find(&o->present, PROTECT_READERS, o->name, point), false, arena);
}

/* --- one shard -------------------------------------------------------------------------------- */

struct shard_pass {
    struct obeying *o;
    const struct collection *whole;
    struct collection shard; /* a view of one of its shards, whose writes are not logged */
    struct query_context ctx;
    bool takes_readers, takes_joint;
};

static enum shoal_err set_readers(struct shard_pass *pass, struct op *op, struct slice readers,
                                  struct errbuf *why)
{
    const bool joint = memmem(readers.data, readers.len, "\"" READERS_FIRST,
                              strlen("\"" READERS_FIRST)) != NULL;
    struct query_written written;
    struct slice patch;
    if (!pass->takes_readers || (joint && !pass->takes_joint)) {
        TRY(collection_enable_readers(gateway_parts(pass->o->s->config.gateway), pass->whole, joint,
                                      why));
        pass->takes_readers = true;
        pass->takes_joint = pass->takes_joint || joint;
    }
    TRY(JSON_BUILD_IN(pass->ctx.arena, &patch, KV_RAW(READERS_MEMBER, readers)));
    op->kind = OP_SET_PAYLOAD;
    op->payloads = &patch;
    return query_write(&pass->shard, &pass->ctx, op, SHARD_VISIBLE, &written, why);
}

/* Points with the same change share a write. A change is a list, PROTECTION_ERASED, or empty. */
static enum shoal_err write_changes(struct shard_pass *pass, const struct query_records *page,
                                    struct slice *changes, struct errbuf *why)
{
    struct point_id *ids = arena_array(pass->ctx.arena, page->len + 1, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t first = 0; first < page->len; first++) {
        const struct slice change = changes[first];
        struct op op = { .kind = OP_DELETE, .points = ids };
        struct query_written written;
        for (size_t i = first; change.len > 0 && i < page->len; i++) {
            if (slice_equal(changes[i], change)) {
                ids[op.points_len++] = page->records[i].id;
                changes[i].len = 0;
            }
        }
        if (slice_equal(change, PROTECTION_ERASED)) {
            pass->o->erased += op.points_len;
            TRY(query_write(&pass->shard, &pass->ctx, &op, SHARD_VISIBLE, &written, why));
        } else if (change.len > 0) {
            pass->o->narrowed += op.points_len;
            TRY(set_readers(pass, &op, change, why));
        }
    }
    return SHOAL_OK;
}

/* A draft does not name its document, and has the readers of its upload's beginning. So no upload
 * goes on: the draft expires, and is deleted with what it hides. */
static enum shoal_err expire_draft(struct shard_pass *pass, const struct point_id *id,
                                   struct errbuf *why)
{
    const struct slice patch = SLICE_LIT(BLANK_PAYLOAD);
    const struct op op = {
        .kind = OP_SET_PAYLOAD, .points_len = 1, .points = id, .payloads = &patch
    };
    struct query_written written;
    return query_write(&pass->shard, &pass->ctx, &op, SHARD_VISIBLE, &written, why);
}

static enum shoal_err obey_page(struct shard_pass *pass, const struct query_records *page,
                                struct errbuf *why)
{
    struct slice *changes = arena_array(pass->ctx.arena, page->len + 1, sizeof(*changes));
    TRY_ALLOC(changes);
    for (size_t i = 0; i < page->len; i++) {
        struct protected_point point;
        TRY(protected_point_read(&pass->shard, &page->records[i], pass->ctx.arena, &point));
        if (point.is_draft && pass->ctx.sees_hidden) {
            TRY(expire_draft(pass, &page->records[i].id, why));
            continue;
        }
        bool is_shared = false;
        TRY(shares_erased(pass->o, &point, page->records[i].payload, &is_shared));
        if (is_shared || is_erased(pass->o, &point)) {
            changes[i] = PROTECTION_ERASED;
            continue;
        }
        TRY(choose_readers(pass->o, &point, pass->ctx.arena, &changes[i]));
        changes[i].len = slice_equal(changes[i], point.readers) ? 0 : changes[i].len;
        /* A stored `false` names nobody, and is no erasure. */
        changes[i] = slice_equal(changes[i], PROTECTION_ERASED) ? SLICE_LIT("[]") : changes[i];
    }
    return write_changes(pass, page, changes, why);
}

static enum shoal_err obey_shard(struct shard_pass *pass, struct collection_shard shard,
                                 struct errbuf *why)
{
    struct collection_group group = { .first = 0, .len = 1 };
    struct shard_scroll q = { .limit = PAGE_LEN, .what.with_payload = true };
    struct point_id next;
    shard.slots_end = COLLECTION_SLOTS;
    pass->shard = (struct collection){ .name = pass->whole->name,
                                       .schema = pass->whole->schema,
                                       .shards_len = 1,
                                       .shards = &shard,
                                       .groups_len = 1,
                                       .groups = &group };
    collection_share_models(&pass->shard, pass->whole);
    for (struct query_records page = { .has_next = true }; page.has_next;) {
        if (atomic_load(&pass->o->s->stop)) {
            return err_set(why, SHOAL_ECANCELED, "the server is stopping");
        }
        arena_reset(pass->ctx.arena);
        TRY(query_scroll(&pass->shard, &pass->ctx, &q, &page, why));
        TRY(obey_page(pass, &page, why));
        next = page.next;
        q.offset = &next;
    }
    return SHOAL_OK;
}

static enum shoal_err obey_shards(struct obeying *o, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    TRY(gateway_sealed_collection(o->s->config.gateway, o->name, &c, why));
    const bool may_hide = directory_version(o->s->config.directory) >= CLUSTER_0_7;
    struct shard_pass pass = { .o = o,
                               .whole = c,
                               .ctx = { .clock = o->s->config.clock,
                                        .deadline_ns = o->deadline_ns,
                                        .arena = &scratch,
                                        .latest = true,
                                        .sees_hidden = may_hide },
                               .takes_readers = c->takes_readers,
                               .takes_joint = c->has_joint_readers };
    for (size_t i = 0; i < c->shards_len; i++) {
        TRY(seal_covers(&o->seal, c->shards[i].id) ? obey_shard(&pass, c->shards[i], why)
                                                   : SHOAL_OK);
    }
    if (o->erased + o->narrowed > 0) {
        log_info("a restore has obeyed later changes", LOG_STR("collection", c->name),
                 LOG_U64("erased_points", o->erased), LOG_U64("changed_readers", o->narrowed));
    }
    return SHOAL_OK;
}

/* --- the seal --------------------------------------------------------------------------------- */

enum shoal_err snapshots__seal(const struct obeying *o, const char *pending, struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(RECORD_VALUE_MAX);
    TRY(json_encode(&seal_type, &o->seal, &text));
    return record_put(o->s->config.directory, SEAL_KIND, slice_from_str(pending), buf_slice(&text),
                      RECORD_ANY, o->deadline_ns, why);
}

static enum shoal_err unseal(const struct obeying *o, const char *pending, struct errbuf *why)
{
    return record_delete(o->s->config.directory, SEAL_KIND, slice_from_str(pending), RECORD_ANY,
                         o->deadline_ns, why);
}

enum shoal_err snapshots__obey(struct obeying *o, const char *pending, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(o->s->config.directory);
    TRY(protection_log_read(m, &o->logged));
    TRY(protection_log_trims(m) == o->trims ? SHOAL_OK : snapshots__obey_begin(o, NULL, why));
    protections_index(&o->logged, o->seal.taken_us);
    if (o->present.len > 0 || snapshots_must_obey(&o->logged, o->name, 0) ||
        snapshots_must_obey(&o->logged, o->seal.saved_name, 0)) {
        TRY(obey_shards(o, why));
    }
    return unseal(o, pending, why);
}

static const struct catalog_collection *find_sealed(const struct catalog_map *m,
                                                    const struct seal *seal)
{
    for (size_t i = 0; i < m->collections_len; i++) {
        for (size_t s = 0; s < m->collections[i]->shards_len; s++) {
            if (seal_covers(seal, m->collections[i]->shards[s].id)) {
                return m->collections[i];
            }
        }
    }
    return NULL;
}

static bool has_stores(struct snapshots *s)
{
    SCOPED_LOCK(&s->stores_mutex);
    return s->read_stores != NULL;
}

SCOPE_VALUE(struct obeying, snapshots__obey_release);

enum shoal_err snapshots__finish_sealed(struct snapshots *s, const char *pending,
                                        struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->config.directory);
    SCOPED(arena_release) struct arena arena = arena_make(SCRATCH_BYTES_MAX);
    SCOPED(snapshots__obey_release)
    struct obeying o = {
        .s = s,
        .deadline_ns = clock_mono_ns(s->config.clock) + FINISH_NS,
        .logged = protections_make(),
        .present = protections_make(),
    };
    const struct catalog_record *record = catalog_records_find(m, SEAL_KIND,
                                                               slice_from_str(pending));
    if (record == NULL) {
        return SHOAL_OK;
    }
    TRY(json_decode_text(&seal_type, record->value, &arena, &o.seal, why));
    const struct catalog_collection *c = find_sealed(m, &o.seal);
    if (c == NULL) {
        return unseal(&o, pending, why);
    }
    /* The first is being given up. Without the stores, the process is still starting. */
    if (catalog_is_pending(c) || !has_stores(s)) {
        return SHOAL_OK;
    }
    o.name = slice_from_str(c->name);
    TRY(snapshots__obey_begin(&o, NULL, why));
    return snapshots__obey(&o, pending, why);
}
