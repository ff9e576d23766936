/* Bodies of reads: points by id, pages, counts. */
#include "base/scope.h"
#include "server/front/qdrant/take.h"

/* --- retrieve ------------------------------------------------------------------------------- */

static const struct json_key retrieve_keys[] = {
    { JSON_FIELD_AS("ids", struct rest_retrieve, ids, qdrant_ids_type), .take = rest_take_ids,
      .required = true,
      .description = "The points to read. Those that do not exist are left out." },
    { REST_TO_SELECT("with_payload", struct rest_retrieve, payload),
      .description = "What is returned of each payload; nothing by default." },
    { REST_TO_SPACES("with_vector", struct rest_retrieve, spaces) },
    { REST_TO_SPACES("with_vectors", struct rest_retrieve, spaces), .alias = true },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_retrieve_type = { JSON_KEYS(retrieve_keys) };

enum shoal_err rest_parse_retrieve(struct json_reader *r, struct json_value body,
                                   struct rest_retrieve *out)
{
    *out = (struct rest_retrieve){ 0 };
    return JSON_READ(r, body, retrieve_keys, out);
}

/* --- scroll --------------------------------------------------------------------------------- */

static enum shoal_err scroll_offset(struct json_reader *r, struct json_value v, void *out)
{
    struct rest_scroll *s = out;
    s->has_offset = true;
    return request_take_id(r, v, &s->offset);
}

static const struct json_key scroll_keys[] = {
    { JSON_BY("offset", scroll_offset), .type = &request_id_type,
      .description = "The `next_page_offset` of the previous page." },
    { REST_TO_LIMIT("limit", struct rest_scroll, limit),
      .description = "The page size; 10 by default." },
    { REQUEST_POINT_FILTER("filter", struct rest_scroll, filter) },
    { REST_TO_SELECT("with_payload", struct rest_scroll, payload),
      .description = "What is returned of each payload; all by default." },
    { REST_TO_SPACES("with_vector", struct rest_scroll, spaces) },
    { REST_TO_SPACES("with_vectors", struct rest_scroll, spaces), .alias = true },
    { JSON_FIELD_AS("order_by", struct rest_scroll, order, qdrant_order_by_type),
      .take = rest_take_order_by,
      .description = "Orders by a field instead of by id. It cannot be combined with `offset`." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_scroll_type = { JSON_KEYS(scroll_keys) };

enum shoal_err rest_parse_scroll(struct json_reader *r, struct json_value body,
                                 struct rest_scroll *out)
{
    *out = (struct rest_scroll){ .limit = REST_LIMIT_DEFAULT,
                                 .payload = { .kind = REST_SELECT_ALL } };
    TRY(JSON_READ(r, body, scroll_keys, out));
    out->has_order = out->order.key.data != NULL;
    if (out->has_order && out->has_offset) {
        return err_set(r->why, SHOAL_EINVAL,
                       "Cannot use an `offset` when using `order_by`: go on from the last value by "
                       "`order_by.start_from`, with a filter that leaves out the ids seen there");
    }
    return SHOAL_OK;
}

/* --- count ---------------------------------------------------------------------------------- */

static const struct json_key count_keys[] = {
    { REQUEST_POINT_FILTER("filter", struct rest_count, filter) },
    { JSON_FIELD_OPT("exact", struct rest_count, exact),
      .description = "Counts are exact either way. Strict mode may refuse `true`, the default." },
    { JSON_FIELD_OPT("estimate", struct rest_count, estimate),
      .description = "Allows an estimate from a sample, where no index decides the filter." },
    { REQUEST_SHARD_KEY },
};
const struct json_type qdrant_count_type = { JSON_KEYS(count_keys) };

enum shoal_err rest_parse_count(struct json_reader *r, struct json_value body,
                                struct rest_count *out)
{
    *out = (struct rest_count){ .exact = true };
    return JSON_READ(r, body, count_keys, out);
}
