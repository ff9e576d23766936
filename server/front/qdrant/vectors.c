/* Routes of a collection's named vectors, which come and go while points are there.
 *
 * First the catalog has the change, then every shard takes it as an operation, and then it is
 * answered: so a point with the new vector may be written at once. When this process dies between
 * the two, the nodes bring it to their shards. The same goes for a change of what vectors are
 * (PATCH /collections/{c}). */
#include "server/front/http/routes.h"
#include "server/front/qdrant/points.h"
#include "server/front/qdrant/settings.h"

enum shoal_err rest_tell_vectors(struct rest_call *call, enum shard_until until,
                                 struct query_written *out)
{
    struct collection *c = NULL;
    uint8_t id[OP_ID_LEN];
    enum shoal_err rc = call_collection(&call->base, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    call_write_id(&call->base, id);
    rc = query_write_schema(c, &call->base.ctx, id, until, out, &call->base.why);
    return rc == SHOAL_OK ? rc
                          : err_prefix(&call->base.why, rc,
                                       "the collection is changed, but not all of its shards know "
                                       "it yet");
}

static enum shoal_err answer(struct rest_call *call)
{
    struct query_written written;
    const enum shoal_err rc = rest_tell_vectors(call, call_until(&call->base), &written);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rest_put_written(call, &written);
    return SHOAL_OK;
}

enum shoal_err rest_create_vector(struct rest_call *call)
{
    struct rest_vector wanted = { .call = &call->base, .name = call->base.names[1] };
    enum shoal_err rc = rest_body(call, &wanted.body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = gateway_change_collection(call->base.gateway, call->base.names[0], rest_add_vector,
                                   &wanted, call->base.ctx.deadline_ns, &call->base.why);
    return rc == SHOAL_OK ? answer(call) : rc;
}

enum shoal_err rest_delete_vector(struct rest_call *call)
{
    struct slice name = call->base.names[1];
    const enum shoal_err rc = gateway_change_collection(
        call->base.gateway, call->base.names[0], rest_drop_vector, &name,
        call->base.ctx.deadline_ns, &call->base.why);
    return rc == SHOAL_OK ? answer(call) : rc;
}
