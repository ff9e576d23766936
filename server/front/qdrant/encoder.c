/* The encoder of JSON. */
#include "server/front/qdrant/encoder.h"

#include "server/front/qdrant/points.h"

static void begin_points(struct json_writer *w, const struct rest_view *view)
{
    if (!view->is_bare) {
        json_begin_object(w);
        json_key(w, "points");
    }
    json_begin_array(w);
}

static enum shoal_err put_hits(struct rest_call *call, const struct rest_view *view,
                               const struct query_answer *found)
{
    begin_points(&call->w, view);
    for (size_t i = 0; i < found->len; i++) {
        const enum shoal_err rc = rest_put_hit(call, view, &found->hits[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(&call->w);
    if (!view->is_bare) {
        json_end_object(&call->w);
    }
    return SHOAL_OK;
}

static void put_failure(struct rest_call *call, const struct rest_failure *failure)
{
    static const char *const codes[] = { [REST_POINT_NOT_FOUND] = "point_not_found",
                                         [REST_NOT_FOUND] = "not_found",
                                         [REST_BAD_REQUEST] = "bad_request" };
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_member_raw(w, "points", SLICE_LIT("[]"));
    json_key(w, "error");
    json_begin_object(w);
    json_member_str(w, "code", codes[failure->code]);
    json_member_str(w, "message", failure->message);
    if (failure->code == REST_POINT_NOT_FOUND) {
        json_key(w, "point_id");
        point_id_put(w, &failure->point);
    }
    json_end_object(w);
    json_end_object(w);
}

static void put_batch(struct rest_call *call, struct buf *parts, size_t len)
{
    json_begin_array(&call->w);
    for (size_t i = 0; i < len; i++) {
        json_put_raw(&call->w, buf_slice(&parts[i]));
        buf_release(&parts[i]);
    }
    json_end_array(&call->w);
}

static enum shoal_err put_group(struct rest_call *call, const struct rest_view *view,
                                const struct rest_view *lookup, const struct query_group *group)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "hits");
    json_begin_array(w);
    for (size_t i = 0; i < group->len; i++) {
        const enum shoal_err rc = rest_put_hit(call, view, group->hits[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(w);
    json_key(w, "id");
    scalar_put(w, &group->id);
    if (group->found != NULL) {
        json_key(w, "lookup");
        const enum shoal_err rc = rest_put_record(call, lookup, group->found, NULL);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err put_groups(struct rest_call *call, const struct rest_view *view,
                                 const struct rest_view *lookup, const struct query_grouped *found)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_key(w, "groups");
    json_begin_array(w);
    for (size_t i = 0; i < found->len; i++) {
        const enum shoal_err rc = put_group(call, view, lookup, &found->groups[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(w);
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err put_page(struct rest_call *call, const struct rest_view *view,
                               const struct points_page *page)
{
    struct json_writer *w = &call->w;
    begin_points(w, view);
    for (size_t i = 0; i < page->list.len; i++) {
        const enum shoal_err rc = rest_put_record(call, view, &page->list.records[i],
                                                  page->orders != NULL ? &page->orders[i] : NULL);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    json_end_array(w);
    if (view->is_bare) {
        return SHOAL_OK;
    }
    json_key(w, "next_page_offset");
    if (page->list.has_next) {
        point_id_put(w, &page->list.next);
    } else {
        json_put_null(w);
    }
    json_end_object(w);
    return SHOAL_OK;
}

const struct rest_encoder *rest_encoder_of(const struct rest_call *call)
{
    static const struct rest_encoder json = { .hits = put_hits,
                                              .failure = put_failure,
                                              .batch = put_batch,
                                              .groups = put_groups,
                                              .page = put_page,
                                              .written = rest_put_written };
    const struct http_message *message = call->req->message;
    return message != NULL && message->encoder != NULL ? message->encoder : &json;
}
