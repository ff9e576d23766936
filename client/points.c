/* The public calls on points: upserts and searches by the backend's own ways, all else as routes of
 * the HTTP API. */
#include "base/mem.h"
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
    enum shoal_err rc = b->ops->upsert(b, collection, points, op_id, db->timeout_ms, why);
    const uint64_t took_ms = clock_mono_ms(db->clock) - begun_ms;
    if (rc == SHOAL_EUNAVAILABLE && took_ms < db->timeout_ms) {
        err_clear(why);
        rc = b->ops->upsert(b, collection, points, op_id, db->timeout_ms - (uint32_t)took_ms, why);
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

static void put_ids(struct json_writer *w, const char *key, const struct shoal_id *ids, size_t len)
{
    json_open_array(w, key);
    for (size_t i = 0; i < len; i++) {
        id__put(w, &ids[i]);
    }
    json_end_array(w);
}

static void put_filter(struct json_writer *w, const char *filter)
{
    if (filter != NULL && filter[0] != '\0') {
        json_member_raw(w, "filter", slice_from_str(filter));
    }
}

static int delete_points(struct shoal *db, const char *collection, const struct shoal_id *ids,
                         size_t len, const char *filter, char *why)
{
    struct errbuf err = { 0 };
    struct buf body;
    struct json_writer w;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    if (filter == NULL) {
        put_ids(&w, "points", ids, len);
    } else {
        put_filter(&w, filter);
    }
    json_end_object(&w);
    enum shoal_err rc = handle__call_plain(db, "POST", collection, "/points/delete?wait=true",
                                           &body, &err);
    buf_release(&body);
    return handle__finish(rc, &err, why);
}

int shoal_delete(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
                 char *why)
{
    return delete_points(db, collection, ids, len, NULL, why);
}

int shoal_delete_where(struct shoal *db, const char *collection, const char *filter, char *why)
{
    if (filter == NULL || filter[0] == '\0') {
        struct errbuf err = { 0 };
        return handle__finish(
            err_set(&err, SHOAL_EINVAL, "a filter is needed; {} means every point"), &err, why);
    }
    return delete_points(db, collection, NULL, 0, filter, why);
}

int shoal_count(struct shoal *db, const char *collection, const char *filter, uint64_t *out,
                char *why)
{
    *out = 0;
    struct errbuf err = { 0 };
    struct buf body;
    struct json_writer w;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    json_member_bool(&w, "exact", true);
    put_filter(&w, filter);
    json_end_object(&w);
    struct json_doc *doc = NULL;
    struct json_value result;
    struct json_value count;
    enum shoal_err rc = handle__read(db, collection, "/points/count", &body, &doc, &result, &err);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!json_get(result, "count", &count) || !json_u64(count, out)) {
        rc = err_set(&err, SHOAL_EPROTO, "the answer has no count");
    }
done:
    json_free(doc);
    buf_release(&body);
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
    enum shoal_err rc = db->backend->ops->search(
        db->backend, collection, &s, atomic_load(&db->latest), db->timeout_ms, out, &err);
    return handle__finish(rc, &err, why);
}

/* --- records -------------------------------------------------------------------------------- */

int shoal_get(struct shoal *db, const char *collection, const struct shoal_id *ids, size_t len,
              bool with_payload, bool with_vector, struct shoal_hits **out, char *why)
{
    *out = NULL;
    struct errbuf err = { 0 };
    struct buf body;
    struct json_writer w;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    put_ids(&w, "ids", ids, len);
    json_member_bool(&w, "with_payload", with_payload);
    json_member_bool(&w, "with_vector", with_vector);
    json_end_object(&w);
    struct json_doc *doc = NULL;
    struct json_value result;
    enum shoal_err rc = handle__read(db, collection, "/points", &body, &doc, &result, &err);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = hits_read(result, NULL, out, &err);
done:
    json_free(doc);
    buf_release(&body);
    return handle__finish(rc, &err, why);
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
    struct buf body;
    struct json_writer w;
    json_begin_body(&w, &body, HANDLE_BODY_MAX);
    json_member_u64(&w, "limit", limit == 0 ? DEFAULT_LIMIT : limit);
    json_member_bool(&w, "with_payload", with_payload);
    json_member_bool(&w, "with_vector", with_vector);
    put_filter(&w, filter);
    if (offset != NULL) {
        json_key(&w, "offset");
        id__put(&w, offset);
    }
    json_end_object(&w);
    struct json_doc *doc = NULL;
    struct json_value result;
    enum shoal_err rc = handle__read(db, collection, "/points/scroll", &body, &doc, &result, &err);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_page(result, out, next, more, &err);
done:
    json_free(doc);
    buf_release(&body);
    return handle__finish(rc, &err, why);
}
