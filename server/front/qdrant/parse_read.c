/* Bodies of reads: points by id, pages, counts. */
#include "server/front/qdrant/order.h"
#include "server/front/qdrant/take.h"

/* --- retrieve ------------------------------------------------------------------------------- */

enum shoal_err rest_parse_retrieve(struct json_reader *r, struct json_value body,
                                   struct rest_retrieve *out)
{
    static const struct json_key keys[] = {
        { JSON_TO(struct rest_ids, "ids", struct rest_retrieve, ids, rest_take_ids),
          .required = true },
        { REST_TO_SELECT("with_payload", struct rest_retrieve, payload) },
        { REST_TO_SPACES("with_vector", struct rest_retrieve, spaces) },
        { REST_TO_SPACES("with_vectors", struct rest_retrieve, spaces), .alias = true },
        { REQUEST_SHARD_KEY },
    };
    *out = (struct rest_retrieve){ 0 };
    return JSON_READ(r, body, keys, out);
}

/* --- scroll --------------------------------------------------------------------------------- */

static enum shoal_err scroll_offset(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_scroll *s = out;
    s->has_offset = true;
    return request_take_id(r, v, &s->offset);
}

enum shoal_err rest_parse_scroll(struct json_reader *r, struct json_value body,
                                 struct rest_scroll *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("offset", scroll_offset) },
        { REST_TO_LIMIT("limit", struct rest_scroll, limit) },
        { REQUEST_FILTER("filter", struct rest_scroll, filter) },
        { REST_TO_SELECT("with_payload", struct rest_scroll, payload) },
        { REST_TO_SPACES("with_vector", struct rest_scroll, spaces) },
        { REST_TO_SPACES("with_vectors", struct rest_scroll, spaces), .alias = true },
        { JSON_TO(struct rest_order, "order_by", struct rest_scroll, order, rest_take_order_by) },
        { REQUEST_SHARD_KEY },
    };
    *out = (struct rest_scroll){ .limit = REST_LIMIT_DEFAULT,
                                 .payload = { .kind = REST_SELECT_ALL } };
    const enum shoal_err rc = JSON_READ(r, body, keys, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (out->order.set && out->has_offset) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Cannot use an `offset` when using `order_by`: go on from the last value by "
                       "`order_by.start_from`, with a filter that leaves out the ids seen there");
    }
    return SHOAL_OK;
}

/* --- count ---------------------------------------------------------------------------------- */

enum shoal_err rest_parse_count(struct json_reader *r, struct json_value body,
                                struct rest_count *out)
{
    static const struct json_key keys[] = {
        { REQUEST_FILTER("filter", struct rest_count, filter) },
        { JSON_TO_BOOL("exact", struct rest_count, exact) },
        { REQUEST_SHARD_KEY },
    };
    *out = (struct rest_count){ .exact = true };
    return JSON_READ(r, body, keys, out);
}
