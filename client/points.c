/* The public calls on points: upserts and searches by the backend's own ways, all else as routes of
 * the HTTP API. */
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "client/handle.h"
#include "client/hits.h"

#include <string.h>

#define DEFAULT_LIMIT 10

/* --- writing -------------------------------------------------------------------------------- */

static enum shoal_err check_points(const char *collection, const struct shoal_points *points,
                                   struct errbuf *why)
{
    if (collection == NULL || collection[0] == '\0') {
        return err_set(why, SHOAL_EINVAL, "a collection's name is needed");
    }
    if (points->len > 0 && (points->ids == NULL || points->vectors == NULL || points->dim == 0)) {
        return err_set(why, SHOAL_EINVAL, "points need ids, vectors and their dimension");
    }
    return SHOAL_OK;
}

/* A write whose connection was lost is sent once more, by the same operation id: it is applied once
 * whether or not the first one arrived. Both have one timeout together. */
static enum shoal_err upsert(struct shoal *db, const char *collection,
                             const struct shoal_points *points, const uint8_t op_id[16],
                             struct errbuf *why)
{
    struct backend *b = db->backend;
    const uint64_t begun_ms = clock_mono_ms(db->clock);
    enum shoal_err rc = b->ops->upsert(b, collection, points, op_id,
                                       handle__terms(db, db->timeout_ms), why);
    const uint64_t took_ms = clock_mono_ms(db->clock) - begun_ms;
    if (rc == SHOAL_EUNAVAILABLE && took_ms < db->timeout_ms) {
        err_clear(why);
        rc = b->ops->upsert(b, collection, points, op_id,
                            handle__terms(db, db->timeout_ms - (uint32_t)took_ms), why);
    }
    return rc;
}

int shoal_upsert(struct shoal *db, const char *collection, const struct shoal_points *points,
                 char *why)
{
    struct errbuf err = { 0 };
    uint8_t op_id[16];
    enum shoal_err rc = check_points(collection, points, &err);
    if (rc != SHOAL_OK || points->len == 0) {
        return handle__finish(rc, &err, why);
    }
    if (points->operation_id != NULL) {
        memcpy(op_id, points->operation_id, sizeof(op_id));
    } else {
        db->rand->fill(db->rand->arg, op_id, sizeof(op_id));
    }
    return handle__finish(upsert(db, collection, points, op_id, &err), &err, why);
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

int shoal_search(struct shoal *db, const char *collection, const struct shoal_search *search,
                 struct shoal_hits **out, char *why)
{
    *out = NULL;
    struct errbuf err = { 0 };
    struct shoal_search s = *search;
    s.limit = s.limit == 0 ? DEFAULT_LIMIT : s.limit;
    if (collection == NULL || collection[0] == '\0' || s.vector == NULL || s.dim == 0) {
        return handle__finish(
            err_set(&err, SHOAL_EINVAL, "a search needs a collection and a vector"), &err, why);
    }
    enum shoal_err rc = db->backend->ops->search(db->backend, collection, &s, handle__reading(db),
                                                 handle__terms(db, db->timeout_ms), out, &err);
    return handle__finish(rc, &err, why);
}

/* --- records -------------------------------------------------------------------------------- */

int shoal_get(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
              bool with_payload, bool with_vector, struct shoal_hits **out, char *why)
{
    *out = NULL;
    struct errbuf err = { 0 };
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    (void)JSON_BUILD(&body, KV_LIST("ids", ids, len, id__type), KV("with_payload", with_payload),
                     KV("with_vector", with_vector));
    const enum shoal_err rc = handle__read(db, collection, "/points", &body, &doc, &result, &err);
    return handle__finish(rc == SHOAL_OK ? hits_read(result, NULL, out, &err) : rc, &err, why);
}

static enum shoal_err take_page(struct json_value result, struct shoal_hits **out,
                                struct shoal_id *next, bool *more, struct errbuf *why)
{
    struct json_value points;
    struct json_value offset;
    if (!json_get(result, "points", &points) || !json_get(result, "next_page_offset", &offset)) {
        return err_set(why, SHOAL_EPROTO, "the answer has no page");
    }
    enum shoal_err rc = hits_read(points, NULL, out, why);
    *more = rc == SHOAL_OK && id__get(offset, next);
    return rc;
}

int shoal_scroll(struct shoal *db, const char *collection, const struct shoal_id *offset,
                 uint32_t limit, const char *filter, bool with_payload, bool with_vector,
                 struct shoal_hits **out, struct shoal_id *next, bool *more, char *why)
{
    *out = NULL;
    *more = false;
    struct errbuf err = { 0 };
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value result;
    (void)JSON_BUILD(&body, KV("limit", limit == 0 ? DEFAULT_LIMIT : limit),
                     KV("with_payload", with_payload), KV("with_vector", with_vector),
                     filter_member(filter),
                     KV_IF(offset != NULL, KV_AS("offset", offset, id__type)));
    const enum shoal_err rc = handle__read(db, collection, "/points/scroll", &body, &doc, &result,
                                           &err);
    return handle__finish(rc == SHOAL_OK ? take_page(result, out, next, more, &err) : rc, &err,
                          why);
}
