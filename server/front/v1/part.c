#include "server/front/v1/part.h"

#include "server/front/qdrant/take.h"

enum shoal_err rest_part_begin(struct rest_call *call, struct json_value *body,
                               const struct collection **part)
{
    struct collection *all = NULL;
    enum shoal_err rc = rest_body(call, body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = call_collection(&call->base, &all);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct json_reader r = { .arena = call->base.arena, .why = &call->base.why };
    return request_read_part(&r, *body, all, part);
}

struct strict_request rest_part_strict(struct rest_call *call, const struct collection *part)
{
    struct strict_request r = call_strict(&call->base);
    r.collection = part;
    return r;
}
