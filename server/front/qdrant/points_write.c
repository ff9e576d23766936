/* Routes that change points. Each answers {"operation_id", "status"}: "completed" when every later
 * read sees the change, "acknowledged" when it is durable and will be seen, "wait_timeout" when it
 * is durable and the time given was too short to see it. */
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"

#include <inttypes.h>

typedef enum shoal_err parse_op(struct json_reader *r, struct json_value body, struct op *out);

static enum shoal_err update(struct rest_call *call, parse_op *parse)
{
    struct rest_points points;
    struct op op;
    struct query_written written;
    enum shoal_err rc = rest_points_begin(call, &points);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = parse(&points.reader, points.body, &op);
    call_lap(&call->base, STAGE_PLAN);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = points_update(&call->base, points.collection, &op, points.documents.first, &written);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rest_encoder_of(call)->written(call, &written);
    return SHOAL_OK;
}

enum shoal_err rest_upsert_points(struct rest_call *call)
{
    return update(call, rest_parse_upsert);
}

enum shoal_err rest_delete_points(struct rest_call *call)
{
    return update(call, rest_parse_delete);
}

static enum shoal_err parse_set(struct json_reader *r, struct json_value body, struct op *out)
{
    return rest_parse_payload(r, body, OP_SET_PAYLOAD, out);
}

static enum shoal_err parse_overwrite(struct json_reader *r, struct json_value body, struct op *out)
{
    return rest_parse_payload(r, body, OP_OVERWRITE_PAYLOAD, out);
}

enum shoal_err rest_set_payload(struct rest_call *call)
{
    return update(call, parse_set);
}

enum shoal_err rest_overwrite_payload(struct rest_call *call)
{
    return update(call, parse_overwrite);
}

enum shoal_err rest_delete_payload(struct rest_call *call)
{
    return update(call, rest_parse_delete_payload);
}

enum shoal_err rest_clear_payload(struct rest_call *call)
{
    return update(call, rest_parse_clear_payload);
}

enum shoal_err rest_update_vectors(struct rest_call *call)
{
    return update(call, rest_parse_update_vectors);
}

enum shoal_err rest_delete_vectors(struct rest_call *call)
{
    return update(call, rest_parse_delete_vectors);
}
