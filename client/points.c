/* The public calls on points. Blocks go the backend's own way, and all else as routes of the HTTP
 * API. hits.c has the short forms. */
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "client/block.h"
#include "client/handle.h"

#include <string.h>

#define DEFAULT_LIMIT 10
/* The rows of one request have at most so many bytes. */
#define REQUEST_ARENA_MAX (256u << 20)

static enum shoal_err check_target(const struct shoal *db, const char *collection,
                                   struct errbuf *why)
{
    if (db == NULL) {
        return err_set(why, SHOAL_EINVAL, "it is closed");
    }
    return collection == NULL || collection[0] == '\0'
               ? err_set(why, SHOAL_EINVAL, "a collection's name is needed")
               : SHOAL_OK;
}

/* --- writing -------------------------------------------------------------------------------- */

/* A write whose connection was lost is sent once more, by the same operation id: it is applied once
 * whether or not the first one arrived. Both have one timeout together. */
static enum shoal_err send_upsert(struct shoal *db, const struct wire_upsert *msg,
                                  struct errbuf *why)
{
    struct backend *b = db->backend;
    const uint64_t begun_ms = clock_mono_ms(db->clock);
    enum shoal_err rc = b->ops->upsert(b, msg, handle__terms(db, db->timeout_ms), why);
    const uint64_t took_ms = clock_mono_ms(db->clock) - begun_ms;
    if (rc == SHOAL_EUNAVAILABLE && took_ms < db->timeout_ms) {
        err_clear(why);
        rc = b->ops->upsert(b, msg, handle__terms(db, db->timeout_ms - (uint32_t)took_ms), why);
    }
    return rc;
}

static enum shoal_err upsert(struct shoal *db, const char *collection,
                             const struct shoal_block *points, struct shoal_write how,
                             struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(REQUEST_ARENA_MAX);
    struct wire_upsert msg = { .collection = slice_from_str(collection), .wait = how.wait };
    TRY(check_target(db, collection, why));
    if (points->len == 0) {
        return SHOAL_OK;
    }
    TRY(block_to_upsert(points, &arena, &msg, why));
    if (how.operation_id != NULL) {
        memcpy(msg.op_id, how.operation_id, sizeof(msg.op_id));
    } else {
        db->rand->fill(db->rand->arg, msg.op_id, sizeof(msg.op_id));
    }
    return send_upsert(db, &msg, why);
}

int shoal_upsert_block(struct shoal *db, const char *collection, const struct shoal_block *points,
                       const struct shoal_write *how, char *why)
{
    struct errbuf err = { 0 };
    const struct shoal_write given = how != NULL ? *how : (struct shoal_write){ .wait = false };
    return handle__finish(upsert(db, collection, points, given, &err), &err, why);
}

static struct json_kv filter_member(const char *filter)
{
    return KV_IF(filter != NULL && filter[0] != '\0', KV_RAW("filter", slice_from_str(filter)));
}

static int delete_points(struct shoal *db, const char *collection, struct json_kv which, char *why)
{
    struct errbuf err = { 0 };
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    (void)JSON_BUILD(&body, which);
    return handle__finish(
        handle__call_plain(db, "POST", collection, "/points/delete?wait=true", &body, &err), &err,
        why);
}

int shoal_delete(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
                 char *why)
{
    return delete_points(db, collection, KV_LIST("points", ids, len, id__type), why);
}

int shoal_delete_where(struct shoal *db, const char *collection, const char *filter, char *why)
{
    if (filter == NULL || filter[0] == '\0') {
        struct errbuf err = { 0 };
        return handle__finish(
            err_set(&err, SHOAL_EINVAL, "a filter is needed; {} means every point"), &err, why);
    }
    return delete_points(db, collection, filter_member(filter), why);
}

int shoal_count(struct shoal *db, const char *collection, const char *filter, uint64_t *out,
                char *why)
{
    *out = 0;
    struct errbuf err = { 0 };
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    (void)JSON_BUILD(&body, KV_BOOL("exact", true), filter_member(filter));
    enum shoal_err rc = handle__read(db, collection, "/points/count", &body, &doc, &result, &err);
    if (rc == SHOAL_OK && !json_get_u64(result, "count", out)) {
        rc = err_set(&err, SHOAL_EPROTO, "the answer has no count");
    }
    return handle__finish(rc, &err, why);
}

/* --- reading -------------------------------------------------------------------------------- */

static enum shoal_err send_read(struct shoal *db, const char *collection, struct wire_read *read,
                                struct shoal_result **out, struct errbuf *why)
{
    TRY(check_target(db, collection, why));
    const struct backend_reading how = handle__reading(db);
    read->collection = slice_from_str(collection);
    read->latest = how.latest;
    read->partial = how.partial && read->kind == WIRE_READ_NEAREST;
    return db->backend->ops->read(db->backend, read, handle__terms(db, db->timeout_ms), out, why);
}

static struct wire_read read_of(enum wire_read_kind kind, const struct shoal_select *select)
{
    return (struct wire_read){ .kind = kind,
                               .with_payload = select->with_payload,
                               .with_vectors = select->with_vectors,
                               .has_vector_name = select->vector_name != NULL,
                               .vector_name = slice_from_str(select->vector_name),
                               .shard_key = slice_from_str(select->shard_key) };
}

static enum shoal_err get(struct shoal *db, const char *collection, const struct shoal_id *ids,
                          size_t len, const struct shoal_select *select, struct shoal_result **out,
                          struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(REQUEST_ARENA_MAX);
    struct wire_read read = read_of(WIRE_READ_IDS, select);
    if (len > WIRE_POINTS_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu ids in one call; at most %d", len, WIRE_POINTS_MAX);
    }
    struct point_id *inner = arena_alloc(&arena, len * sizeof(*inner));
    TRY_ALLOC(inner);
    for (size_t i = 0; i < len; i++) {
        inner[i] = id_from_public(&ids[i]);
    }
    read.ids = inner;
    read.ids_len = len;
    return send_read(db, collection, &read, out, why);
}

int shoal_get_block(struct shoal *db, const char *collection, const struct shoal_id *ids,
                    size_t len, const struct shoal_select *select, struct shoal_result **out,
                    char *why)
{
    struct errbuf err = { 0 };
    *out = NULL;
    return handle__finish(get(db, collection, ids, len, select, out, &err), &err, why);
}

int shoal_scroll_block(struct shoal *db, const char *collection, const struct shoal_page *page,
                       const struct shoal_select *select, struct shoal_result **out, char *why)
{
    struct errbuf err = { 0 };
    struct wire_read read = read_of(WIRE_READ_PAGE, select);
    struct point_id offset;
    if (page->offset != NULL) {
        offset = id_from_public(page->offset);
        read.offset = &offset;
    }
    read.limit = page->limit == 0 ? DEFAULT_LIMIT : page->limit;
    read.filter = slice_from_str(page->filter);
    *out = NULL;
    return handle__finish(send_read(db, collection, &read, out, &err), &err, why);
}

static enum shoal_err search(struct shoal *db, const char *collection,
                             const struct shoal_search *searches, size_t len,
                             struct shoal_result **out, struct errbuf *why)
{
    SCOPED(arena_release) struct arena arena = arena_make(REQUEST_ARENA_MAX);
    if (len > WIRE_SEARCHES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "%zu searches in one call; at most %d", len,
                       WIRE_SEARCHES_MAX);
    }
    struct wire_nearest *inner = arena_alloc(&arena, len * sizeof(*inner));
    TRY_ALLOC(inner);
    for (size_t i = 0; i < len; i++) {
        const struct shoal_search *s = &searches[i];
        if (slice_from_str(collection).len == 0 || s->vector == NULL || s->dim == 0) {
            return err_set(why, SHOAL_EINVAL, "a search needs a collection and a vector");
        }
        inner[i] = (struct wire_nearest){
            .using = slice_from_str(s->vector_name),
            .filter = slice_from_str(s->filter),
            .dim = s->dim,
            .vector = s->vector,
            .limit = s->limit == 0 ? DEFAULT_LIMIT : s->limit,
            .ef = s->ef,
            .exact = s->exact,
            .has_threshold = s->score_threshold != NULL,
            .threshold = s->score_threshold != NULL ? *s->score_threshold : 0,
            .with_payload = s->with_payload,
            .with_vector = s->with_vector,
        };
    }
    struct wire_read read = { .kind = WIRE_READ_NEAREST, .searches = inner, .searches_len = len };
    return send_read(db, collection, &read, out, why);
}

int shoal_search_batch(struct shoal *db, const char *collection,
                       const struct shoal_search *searches, size_t len, struct shoal_result **out,
                       char *why)
{
    struct errbuf err = { 0 };
    *out = NULL;
    return handle__finish(search(db, collection, searches, len, out, &err), &err, why);
}
