/* The encoder of JSON. Lists of points are written by hand, since a payload may fail. */
#include "server/front/qdrant/encoder.h"

#include "base/json/json_literal.h"
#include "base/json/json_view.h"
#include "base/scope.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/schemas.h"

static const struct json_type code_type = { .words = JSON_NAMES("point_not_found", "not_found",
                                                                "bad_request") };

static void write_code(struct json_writer *w, const void *failure)
{
    json_put_str(
        w, code_type.words[((const struct rest_failure *)failure)->code - REST_POINT_NOT_FOUND]);
}

static bool names_point(const void *failure)
{
    return ((const struct rest_failure *)failure)->code == REST_POINT_NOT_FOUND;
}

static const struct json_key error_keys[] = {
    { JSON_COMPUTED("code", &code_type, write_code), .description = "The kind of the error." },
    { JSON_FIELD("message", struct rest_failure, message), .description = "What is wrong." },
    { JSON_FIELD_AS("point_id", struct rest_failure, point, request_id_type),
      .if_empty = JSON_LEFT_OUT, .is_there = names_point,
      .description = "The example that was not found." },
};
static const struct json_type query_error_type = { .name = "QueryBatchError",
                                                   JSON_KEYS(error_keys) };

const struct json_type qdrant_hits_type = {
    .name = "QueryResult",
    JSON_MEMBERS({ JSON_FIELD_BY("points", *JSON_ARRAY_OF(&qdrant_hit_type)),
                   .description = "The hits, the best first." },
                 { JSON_FIELD_BY_OPT("error", query_error_type),
                   .description = "Why this query has failed, in a batch with `fail_query`." }),
};

static const struct json_key group_keys[] = {
    { JSON_FIELD_BY("id", *JSON_ANY_OF(&json_slice_type, &json_f64_type)),
      .description = "The value of `group_by` that its hits share." },
    { JSON_FIELD_BY("hits", *JSON_ARRAY_OF(&qdrant_hit_type)),
      .description = "Its hits, the best first." },
    { JSON_FIELD_BY_OPT("lookup", qdrant_point_type),
      .description = "The point that `with_lookup` found." },
};
static const struct json_type group_type = { .name = "PointGroup", JSON_KEYS(group_keys) };

const struct json_type qdrant_groups_type = {
    .name = "GroupsResult",
    JSON_MEMBERS({ JSON_FIELD_BY("groups", *JSON_ARRAY_OF(&group_type)),
                   .description = "The groups, by their best hits." }),
};

const struct json_type qdrant_page_type = {
    JSON_MEMBERS(
        { JSON_FIELD_BY("points", *JSON_ARRAY_OF(&qdrant_point_type)),
          .description = "The points of this page." },
        { JSON_FIELD_BY("next_page_offset", *JSON_OR_NULL(&request_id_type)),
          .description =
              "The `offset` of the next page; null after the last, and with `order_by`." }),
};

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
        TRY(rest_put_hit(call, view, &found->hits[i]));
    }
    json_end_array(&call->w);
    if (!view->is_bare) {
        json_end_object(&call->w);
    }
    return SHOAL_OK;
}

static void put_failure(struct rest_call *call, const struct rest_failure *failure)
{
    JSON_PUT(&call->w, KV_ARRAY("points", KV_NONE), KV_AS("error", failure, query_error_type));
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
        TRY(rest_put_hit(call, view, group->hits[i]));
    }
    json_end_array(w);
    json_key(w, "id");
    scalar_put(w, &group->id);
    if (group->found != NULL) {
        json_key(w, "lookup");
        TRY(rest_put_record(call, lookup, group->found, NULL));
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
        TRY(put_group(call, view, lookup, &found->groups[i]));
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
        TRY(rest_put_record(call, view, &page->list.records[i],
                            page->orders != NULL ? &page->orders[i] : NULL));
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
