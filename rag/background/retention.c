#include "rag/background/retention.h"

#include "base/digest.h"
#include "base/hash.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/scope.h"
#include "rag/parts.h"
#include "rag/payload_index.h"
#include "rag/source/source_settings.h"
#include "server/auth/internal_collection.h"
#include "server/directory/record_change.h"
#include "server/directory/vitals.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "server/limits/storage_quota.h"
#include "server/service/admin/point_erasure.h"
#include "server/service/request.h"
#include "server/service/service.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>
#include <stdlib.h>

/* Sizes count in whole blocks, so the bound on bytes also bounds the number of objects. */
#define BLOCK_BYTES (128U << 10)
#define NAME_BYTES_MAX 64
#define SCRATCH_BYTES_MAX (16U << 20)
#define SWEEP_FIRST_S 5
#define SWEEP_EVERY_S 600
#define SWEEP_TIMEOUT_NS (10 * NS_PER_S)
/* An expired vector store can be renewed for so many days. */
#define STORE_GRACE_DAYS 7

/* --- names ------------------------------------------------------------------------------------ */

uint64_t retention_now_s(const struct call *call)
{
    return directory_time_s(call_directory(call), TIME_TO_STAMP);
}

uint64_t retention_keep_s(const struct call *call, enum retained_kind kind)
{
    const struct retention *r = rag_parts(call->gateway)->retention;
    return r == NULL ? 0 : r->keep_s[kind];
}

enum shoal_err retention_new_id(struct call *call, const char *prefix, struct slice *out)
{
    struct buf text;
    buf_init(&text, CATALOG_NAME_MAX);
    (void)buf_printf(&text, "%s%016" PRIx64 "%016" PRIx64, prefix,
                     directory_time_ns(call_directory(call), TIME_TO_STAMP),
                     rand_u64(gateway_rand(call->gateway)));
    return buf_keep(&text, call->arena, out);
}

static bool point_of(struct slice id, struct point_id *out)
{
    const size_t len = RETAINED_ID_DIGITS;
    return id.len > len &&
           point_id_parse_uuid(slice_make(id.data + id.len - len, len), out) == SHOAL_OK;
}

uint64_t retention_id_time_s(struct slice id)
{
    struct point_id point;
    uint64_t ns = 0;
    const bool is_id = point_of(id, &point);
    for (size_t i = 0; is_id && i < sizeof(ns); i++) {
        ns = ns << 8 | point.value.uuid[i];
    }
    return ns / NS_PER_S;
}

static struct slice hashed_name(const char *prefix, struct slice text, char out[NAME_BYTES_MAX])
{
    (void)snprintf(out, NAME_BYTES_MAX, "%s%016" PRIx64, prefix, hash64(text.data, text.len));
    return slice_from_str(out);
}

/* A person stays the owner when their groups change, and the keys of a tenant are one owner. A
 * token that names no person is known only by its rights. Each user of a backend is an owner. */
static enum shoal_err digest_list(struct call *call, enum retained_kind kind,
                                  char out[DIGEST_HEX_LEN + 1])
{
    const struct caller *c = caller_backend(call->caller);
    struct slice rights = SLICE_LIT("");
    for (size_t i = 0; c->subject.len > 0 && rights.len == 0 && i < c->grants_len; i++) {
        rights = c->grants[i].own;
    }
    if (c->subject.len == 0 && !c->has_tenant_key) {
        rights = call_tenant_key(call);
        if (rights.len == 0) {
            return SHOAL_ENOMEM;
        }
    }
    const struct slice parts[] = { c->tenant, c->subject, rights, call->caller->acts_for };
    struct digest d;
    digest_init(&d);
    for (size_t i = 0; i < (c == call->caller ? 3U : 4U); i++) {
        const uint64_t head[] = { kind, parts[i].len };
        digest_update(&d, head, sizeof(head));
        digest_update(&d, parts[i].len > 0 ? parts[i].data : "", parts[i].len);
    }
    digest_end(&d, out);
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* The internal collections are no part of the client's session or budget. */
static struct query_context context_of(const struct call *call)
{
    return (struct query_context){ .clock = call->ctx.clock,
                                   .deadline_ns = call->ctx.deadline_ns,
                                   .flow = call->ctx.flow,
                                   .arena = call->arena,
                                   .latest = true };
}

static enum shoal_err hold(struct call *call, struct slice name, const struct collection **out)
{
    struct collection *c = NULL;
    TRY(gateway_collection(call->gateway, name, &c, &call->why));
    *out = c;
    return call_hold(call, c);
}

static enum shoal_err filter_list(struct call *call, enum retained_kind kind,
                                  const struct filter **out)
{
    char list[DIGEST_HEX_LEN + 1];
    TRY(digest_list(call, kind, list));
    return filter_build(WHERE_IS("list", slice_from_str(list)), call->arena, out);
}

static enum shoal_err read_object(struct call *call, const struct collection *c,
                                  const struct shard_record *record, struct retained *out)
{
    struct json_value v;
    TRY(request_parse(call, record->payload, &v));
    *out = (struct retained){ .id = json_string_or(v, "id", ""),
                              .expires_s = json_u64_or(v, "expires_at", 0),
                              .bytes = json_u64_or(v, "bytes", 0),
                              .purpose = json_string_or(v, UPLOAD_MEMBER, ""),
                              .document = json_string_or(v, PAYLOAD_DOCUMENT, ""),
                              .payload = v,
                              .collection = c,
                              .point = record->id };
    out->created_s = retention_id_time_s(out->id);
    return SHOAL_OK;
}

/* Appends each matching object that has not expired. */
static enum shoal_err find_in(struct call *call, const char *name, const struct filter *filter,
                              struct buf *out)
{
    const struct query_context ctx = context_of(call);
    const struct shard_scroll all = { .limit = OP_POINTS_MAX,
                                      .filter = filter,
                                      .what.with_payload = true };
    const struct collection *c = NULL;
    struct query_records found;
    TRY(hold(call, slice_from_str(name), &c));
    if (!c->has_readers) {
        return SHOAL_OK;
    }
    TRY(query_scroll(c, &ctx, &all, &found, &call->why));
    const uint64_t now_s = retention_now_s(call);
    for (size_t i = 0; i < found.len; i++) {
        struct retained object;
        TRY(read_object(call, c, &found.records[i], &object));
        if (object.expires_s > now_s) {
            TRY(buf_append(out, &object, sizeof(object)));
        }
    }
    return SHOAL_OK;
}

/* With `point`, only that object is looked for. */
static enum shoal_err find(struct call *call, enum retained_kind kind, const struct point_id *point,
                           struct retained **out, size_t *len)
{
    SCOPED(buf_release) struct buf list = buf_make(call->arena->max);
    const struct catalog_map *m = call_map(call);
    const struct filter *filter = NULL;
    TRY_ALLOC(m);
    TRY(filter_list(call, kind, &filter));
    if (point != NULL) {
        TRY(filter_build(WHERE_ALL(WHERE(filter), WHERE_HAS_ID(point, 1)), call->arena, &filter));
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (collection_is_internal(slice_from_str(c->name)) && (point == NULL || list.len == 0) &&
            gateway_check_zones(call->gateway, &c->zones, NULL) == SHOAL_OK) {
            TRY(find_in(call, c->name, filter, &list));
        }
    }
    *len = list.len / sizeof(**out);
    *out = (void *)arena_strndup(call->arena, list.len > 0 ? list.data : "", list.len);
    return *out == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err retention_list(struct call *call, enum retained_kind kind, struct retained **out,
                              size_t *len)
{
    return find(call, kind, NULL, out, len);
}

enum shoal_err retention_get(struct call *call, enum retained_kind kind, struct slice id,
                             struct retained *out)
{
    struct point_id point;
    struct retained *found = NULL;
    size_t len = 0;
    if (point_of(id, &point)) {
        TRY(find(call, kind, &point, &found, &len));
    }
    if (len == 0 || !slice_equal(found->id, id)) {
        return request_not_found(call, kind == RETAINED_FILE ? "file" : "stored response", id);
    }
    *out = *found;
    return SHOAL_OK;
}

enum shoal_err retention_read(struct call *call, const struct retained *object,
                              struct slice *content)
{
    const struct query_context ctx = context_of(call);
    const struct shard_fetch what = { .attachment = true };
    struct query_records found;
    TRY(query_fetch(object->collection, &ctx, &object->point, 1, &what, &found, &call->why));
    *content = found.len > 0 ? found.records[0].payload : SLICE_LIT("");
    return content->len == object->bytes ? SHOAL_OK
                                         : request_not_found(call, "content of", object->id);
}

/* --- writing ---------------------------------------------------------------------------------- */

static enum shoal_err apply(struct call *call, const struct collection *c, const struct op *op)
{
    const struct query_context ctx = context_of(call);
    struct query_written written;
    return query_write(c, &ctx, op, SHARD_VISIBLE, &written, &call->why);
}

static enum shoal_err change(struct call *call, const struct retained *object, enum op_kind kind,
                             struct slice payload)
{
    static const struct vectors no_vectors;
    const struct op op = { .kind = kind,
                           .points_len = 1,
                           .points = &object->point,
                           .vectors = kind == OP_UPSERT ? &no_vectors : NULL,
                           .payloads = &payload };
    return apply(call, object->collection, &op);
}

enum shoal_err retention_delete(struct call *call, const struct retained *object)
{
    return change(call, object, OP_DELETE, SLICE_LIT(""));
}

/* Each link is a member of its own, so that concurrent requests lose none. */
static void put_links(struct json_writer *w, const void *first)
{
    char key[NAME_BYTES_MAX];
    for (const struct retained_link *link = first; link != NULL; link = link->next) {
        json_member_string(w, hashed_name(RETAINED_LINK_PREFIX, link->target, key).data,
                           link->name);
    }
}

enum shoal_err retention_link(struct call *call, const struct retained *object,
                              const struct retained_link *link)
{
    struct slice payload;
    TRY(JSON_BUILD_IN(call->arena, &payload, KV_BY(NULL, put_links, link)));
    return change(call, object, OP_SET_PAYLOAD, payload);
}

static enum shoal_err hold_own(struct call *call, struct slice name, const struct collection **out)
{
    const enum shoal_err rc = hold(call, name, out);
    return rc == SHOAL_OK && (!(*out)->has_readers || !slice_is(name, (*out)->name))
               ? err_set(&call->why, SHOAL_ECONFLICT,
                         "another collection or an alias has the reserved name `%s`; the operator "
                         "must delete it",
                         name.data)
               : rc;
}

/* Another request may be doing the same, or may have stopped halfway. */
static enum shoal_err create_collection(struct call *call, struct slice name)
{
    const struct query_context ctx = context_of(call);
    const struct collection *c = NULL;
    struct collection_settings settings = { .has_readers = true };
    if (call->ctx.zones != NULL) {
        TRY(settings_set_zones(&settings, call->ctx.zones->list, call->arena));
    }
    const enum shoal_err rc = gateway_create_collection(call->gateway, name, &settings,
                                                        ctx.deadline_ns, &call->why);
    TRY(rc == SHOAL_EEXISTS
            ? gateway_await_collection(call->gateway, name, ctx.deadline_ns, &call->why)
            : rc);
    TRY(hold_own(call, name, &c));
    TRY(payload_index_ensure(call->gateway, c, &ctx, "list", &call->why));
    return payload_index_ensure(call->gateway, c, &ctx, "blocks", &call->why);
}

static uint64_t blocks_of(uint64_t bytes)
{
    return (bytes / BLOCK_BYTES) + 1;
}

/* A facet sums the sizes up without reading a payload. */
static enum shoal_err count_blocks(struct call *call, struct slice name, const struct filter *list,
                                   const struct collection **c, uint64_t *out)
{
    const struct query_context ctx = context_of(call);
    const struct query_facet q = { SLICE_LIT("blocks"), (uint32_t)blocks_of(RETAINED_BYTES_MAX),
                                   list };
    struct query_facets sizes;
    TRY(hold_own(call, name, c));
    TRY(query_facet(*c, &ctx, &q, &sizes, &call->why));
    for (size_t i = 0; i < sizes.len; i++) {
        char digits[NAME_BYTES_MAX];
        (void)slice_put(digits, sizeof(digits), 0, sizes.hits[i].value.text);
        *out += strtoull(digits, NULL, 10) * sizes.hits[i].count;
    }
    return SHOAL_OK;
}

/* Deletes the oldest objects of a list until so many blocks are free. */
static enum shoal_err evict(struct call *call, const struct collection *c,
                            const struct filter *list, uint64_t blocks)
{
    const struct query_context ctx = context_of(call);
    const struct shard_scroll q = { .limit = (uint32_t)blocks,
                                    .filter = list,
                                    .what.with_payload = true };
    struct point_id *points = arena_array(call->arena, blocks, sizeof(*points));
    struct op op = { .kind = OP_DELETE, .points = points };
    struct query_records found;
    struct retained oldest = { .bytes = 0 };
    TRY_ALLOC(points);
    TRY(query_scroll(c, &ctx, &q, &found, &call->why));
    for (uint64_t freed = 0; freed < blocks && op.points_len < found.len;) {
        TRY(read_object(call, c, &found.records[op.points_len], &oldest));
        points[op.points_len++] = oldest.point;
        freed += blocks_of(oldest.bytes);
    }
    return op.points_len > 0 ? apply(call, c, &op) : SHOAL_OK;
}

/* Sets the object's collection, and sees to it that its owner has room there. */
static enum shoal_err make_room(struct call *call, enum retained_kind kind, struct retained *object)
{
    char text[NAME_BYTES_MAX];
    const struct slice name = call->ctx.zones == NULL
                                  ? SLICE_LIT(INTERNAL_COLLECTION)
                                  : hashed_name(INTERNAL_COLLECTION ".",
                                                slice_from_str(call->ctx.zones->list), text);
    const uint64_t bytes_max = rag_parts(call->gateway)->retention->bytes_max;
    const uint64_t blocks_max = bytes_max / BLOCK_BYTES;
    const struct filter *list = NULL;
    uint64_t blocks = blocks_of(object->bytes);
    TRY(filter_list(call, kind, &list));
    const enum shoal_err rc = count_blocks(call, name, list, &object->collection, &blocks);
    if (rc == SHOAL_ECONFLICT) {
        return rc;
    }
    if (rc != SHOAL_OK) {
        TRY(create_collection(call, name));
        TRY(count_blocks(call, name, list, &object->collection, &blocks));
    }
    if (blocks <= blocks_max) {
        return SHOAL_OK;
    }
    if (kind == RETAINED_RESPONSE && blocks_of(object->bytes) <= blocks_max) {
        return evict(call, object->collection, list, blocks - blocks_max);
    }
    return err_set(&call->why, SHOAL_EVALIDATION,
                   "there is no room for it: one owner may keep %" PRIu64 " bytes (--keep-bytes)",
                   bytes_max);
}

struct further_tenants {
    const struct caller *caller;
    const struct retained *object;
};

/* The last owner is the point's tenant. The others are listed with the quoted ones, so that the
 * object goes with each. */
static void put_further_tenants(struct json_writer *w, const void *arg)
{
    const struct further_tenants *f = arg;
    for (size_t i = 0; i + 1 < f->caller->owners_len; i++) {
        json_put_str(w, owner_store_label(f->caller->owners[i]).text);
    }
    for (size_t i = 0; i < f->object->quoted_len; i++) {
        json_put_string(w, f->object->quoted[i]);
    }
}

static struct slice last_owner(const struct caller *c)
{
    return c->owners_len > 0 ? c->owners[c->owners_len - 1] : SLICE_LIT("");
}

static enum shoal_err check_owners(struct call *call)
{
    const struct caller *c = call->caller;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    bool is_gone = c->has_tenant_key && catalog_tenants_find(m, c->tenant) == NULL;
    for (size_t i = 0; i < c->owners_len; i++) {
        is_gone = is_gone || owner_was_erased(c, m, c->owners[i]);
    }
    return is_gone ? err_set(&call->why, SHOAL_ENOKEY, "the tenant was deleted meanwhile")
                   : SHOAL_OK;
}

/* An erasure that begins before the object is written may have passed its place already. */
static enum shoal_err write_object(struct call *call, enum retained_kind kind,
                                   const struct retained *object, struct slice payload,
                                   struct slice content)
{
    const struct caller *c = call->caller;
    SCOPED(storage_hold_release) struct storage_hold hold = { .is_written = true };
    if (kind == RETAINED_FILE && c->owners_len > 0) {
        TRY(storage_quotas_admit(call->service->storage, last_owner(c), payload.len + content.len,
                                 call->ctx.deadline_ns, &hold, &call->why));
    }
    TRY(change(call, object, OP_UPSERT, payload));
    if (check_owners(call) == SHOAL_OK) {
        return change(call, object, OP_ATTACH, content);
    }
    TRY(retention_delete(call, object));
    return SHOAL_ENOKEY;
}

enum shoal_err retention_put(struct call *call, enum retained_kind kind, struct retained *object,
                             struct slice content, const struct retained_link *links)
{
    char list[DIGEST_HEX_LEN + 1];
    char digits[SLICE_DECIMAL_MAX];
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    TRY(digest_list(call, kind, list));
    TRY(check_owners(call));
    if (m->nodes_len == 0) {
        return err_set(&call->why, SHOAL_EUNAVAILABLE, "the cluster has no node to keep it");
    }
    if (content.len > RETAINED_BYTES_MAX) {
        return err_set(&call->why, SHOAL_EVALIDATION, "it has %zu bytes; at most %u MiB are kept",
                       content.len, RETAINED_BYTES_MAX >> 20);
    }
    object->bytes = content.len;
    (void)point_of(object->id, &object->point);
    TRY(make_room(call, kind, object));
    err_clear(&call->why);
    const struct further_tenants further = { call->caller, object };
    struct slice payload;
    TRY(JSON_BUILD_IN(
        call->arena, &payload, KV("id", object->id), KV("list", list),
        KV("expires_at", object->expires_s), KV("bytes", object->bytes),
        KV("blocks", slice_decimal(blocks_of(object->bytes), digits)),
        KV_IF(call->caller->owners_len > 0, KV(TENANT_MEMBER, last_owner(call->caller))),
        KV_ARRAY(QUOTED_TENANTS_MEMBER, KV_BY(NULL, put_further_tenants, &further)),
        KV_IF(kind == RETAINED_FILE, KV(UPLOAD_MEMBER, object->purpose)),
        KV_IF(kind == RETAINED_FILE, KV(PAYLOAD_DOCUMENT, object->document)),
        KV_BY(NULL, put_links, links)));
    return write_object(call, kind, object, payload, content);
}

enum shoal_err retention_forget(struct call *call, struct slice internal,
                                const struct documents_request *documents)
{
    char link[NAME_BYTES_MAX];
    const struct collection *c = NULL;
    struct op op = { .kind = OP_DELETE };
    const size_t len = documents->len + 1; /* The last id is empty. */
    struct scalar *ids = arena_array(call->arena, len, sizeof(*ids));
    TRY_ALLOC(ids);
    for (size_t i = 0; i < len; i++) {
        ids[i].kind = SCALAR_TEXT;
        ids[i].text = i < documents->len ? documents->list[i].id : SLICE_LIT("");
    }
    (void)hashed_name(RETAINED_LINK_PREFIX, slice_from_str(call->part->name), link);
    TRY(hold(call, internal, &c));
    TRY(filter_build(WHERE_NONE(WHERE_EMPTY(link), WHERE_NOT_IN(PAYLOAD_DOCUMENT, ids, len)),
                     call->arena, &op.filter));
    TRY(erasure_log_matching(call, c, op.filter));
    return apply(call, c, &op);
}

/* --- expiry ----------------------------------------------------------------------------------- */

static enum shoal_err sweep_objects(struct gateway *g, struct slice name, uint64_t now_s,
                                    const struct query_context *ctx, struct errbuf *why)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    struct op op = { .kind = OP_DELETE };
    struct query_written written;
    uint64_t expired = 0;
    TRY(filter_build(WHERE_AT_MOST("expires_at", now_s), ctx->arena, &op.filter));
    TRY(gateway_collection_if_awake(g, name, &c, why));
    if (c->has_readers) {
        TRY(query_count(c, ctx, op.filter, &expired, why));
    }
    return expired > 0 ? query_write(c, ctx, &op, SHARD_DURABLE, &written, why) : SHOAL_OK;
}

static bool is_store_overdue(const struct catalog_collection *c, uint64_t now_s)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    uint32_t days = 0;
    uint32_t active_s = 0;
    const bool expires = strstr(c->settings, STORE_DAYS_MEMBER) != NULL &&
                         json_parse(slice_from_str(c->settings), &doc, NULL) == SHOAL_OK &&
                         json_get(json_root(doc), "given", &v) && json_get(v, "metadata", &v) &&
                         json_get_u32(v, STORE_DAYS_MEMBER, &days) && days > 0 &&
                         json_get_u32(v, STORE_ACTIVE_MEMBER, &active_s);
    /* A copy that was restored under another name is no vector store. */
    return expires && strncmp(c->name, STORE_PREFIX, strlen(STORE_PREFIX)) == 0 &&
           retention_id_time_s(slice_from_str(c->name)) > 0 &&
           active_s + (((uint64_t)days + STORE_GRACE_DAYS) * RETENTION_DAY_S) <= now_s;
}

/* A source that is followed on demand may have no runner to notice that its collection is gone. */
static enum shoal_err delete_store(struct gateway *g, const struct catalog_map *m, const char *name,
                                   uint64_t deadline_ns, struct errbuf *why)
{
    size_t len = 0;
    struct catalog_record *const *sources = source_records(m, name, &len);
    for (size_t i = 0; i < len; i++) {
        const enum shoal_err rc = record_delete(gateway_parts(g)->directory, SOURCE_KIND,
                                                slice_from_str(sources[i]->name), RECORD_ANY,
                                                deadline_ns, why);
        if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
            return rc;
        }
    }
    return gateway_delete_collection(g, slice_from_str(name), deadline_ns, why);
}

static void sweep(struct gateway *g, const struct catalog_map *m,
                  const struct catalog_collection *c, uint64_t now_s)
{
    const struct clock *clock = gateway_clock(g);
    const struct slice name = slice_from_str(c->name);
    struct errbuf why = { 0 };
    SCOPED(arena_release) struct arena scratch = arena_make(SCRATCH_BYTES_MAX);
    const struct query_context ctx = { .clock = clock,
                                       .deadline_ns = clock_mono_ns(clock) + SWEEP_TIMEOUT_NS,
                                       .arena = &scratch };
    enum shoal_err rc = SHOAL_OK;
    if (collection_is_internal(name) && !catalog_is_asleep(c) &&
        gateway_check_zones(g, &c->zones, NULL) == SHOAL_OK) {
        rc = sweep_objects(g, name, now_s, &ctx, &why);
    } else if (!catalog_is_pending(c) && is_store_overdue(c, now_s) &&
               gateway_check_keys(g, NULL) == SHOAL_OK) { /* An old map may lack a renewal. */
        log_info("deleting an expired vector store", LOG_STR("collection", c->name));
        rc = delete_store(g, m, c->name, ctx.deadline_ns, &why);
    }
    if (rc != SHOAL_OK && rc != SHOAL_ENOTFOUND) {
        log_warn("expired data is not deleted yet", LOG_STR("collection", c->name),
                 LOG_ERR(rc, &why));
    }
}

/* A collection that fails is logged, and does not hold up the others. */
static enum shoal_err sweep_all(void *arg, struct errbuf *why)
{
    struct retention *r = arg;
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(r->gateway);
    const uint64_t now_s = directory_time_s(gateway_parts(r->gateway)->directory, TIME_TO_DELETE);
    (void)why;
    for (size_t i = 0; i < m->collections_len && !job_is_cancelled(&r->sweep); i++) {
        sweep(r->gateway, m, m->collections[i], now_s);
    }
    return SHOAL_OK;
}

enum shoal_err retention_start(struct retention *r, struct errbuf *why)
{
    uint64_t every_s = SWEEP_EVERY_S;
    for (size_t i = 0; i < RETAINED_KINDS; i++) {
        every_s = r->keep_s[i] > 0 && r->keep_s[i] < every_s ? r->keep_s[i] : every_s;
    }
    r->sweep = (struct job){ .name = "retention",
                             .run = sweep_all,
                             .arg = r,
                             .first_ms = (every_s < SWEEP_FIRST_S ? every_s : SWEEP_FIRST_S) * 1000,
                             .every_ms = every_s * 1000,
                             .group = directory_jobs(gateway_parts(r->gateway)->directory) };
    return job_start(&r->sweep, why);
}

void retention_stop(struct retention *r)
{
    job_stop(&r->sweep);
}
