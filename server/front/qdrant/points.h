/* What the handlers of points share: how they begin, and how points look in an answer.
 *
 * Threads: as server/front/http/call.h. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_POINTS_H
#define SHOAL_SERVER_FRONT_QDRANT_POINTS_H

#include "server/front/qdrant/encoder.h"
#include "server/service/points/points.h"
#include "server/service/request.h"

/* A request about a collection's points. */
struct rest_points {
    const struct collection *collection; /* the call's, or the part that the body names */
    struct json_reader reader;           /* into the call's arena and text */
    struct rest_scope scope;             /* its context */
    struct rest_documents documents;     /* that the parser finds */
    struct json_value body;
};

/* Finds the collection first, since a body is understood by its dimension. SHOAL_ENOTFOUND,
 * SHOAL_EPARSE. */
SHOAL_MUST_CHECK enum shoal_err rest_points_begin(struct rest_call *call, struct rest_points *out);

/* What a select makes it necessary to fetch. */
struct shard_fetch rest_points_fetch(const struct rest_select *payload, uint32_t spaces);
/* SHOAL_ENOTFOUND "No point with id 3 found". */
enum shoal_err rest_points_missing(struct rest_call *call, const struct point_id *id);

/* Names the point whose payload could not be written. Returns rc. */
enum shoal_err rest_payload_failed(struct rest_call *call, const struct point_id *id,
                                   enum shoal_err rc);

/* {"id", "payload"?, "vector"?, "shard_key"?, "order_value"?} of a point of the collection; `order`
 * may be NULL. SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rest_put_record(struct rest_call *call,
                                                const struct rest_view *view,
                                                const struct shard_record *r,
                                                const struct order_value *order);
/* {"id", "version", "score", "payload"?, "vector"?, "shard_key"?, "order_value"?, "prefetch"?} */
SHOAL_MUST_CHECK enum shoal_err rest_put_hit(struct rest_call *call, const struct rest_view *view,
                                             const struct query_hit *h);
/* What came of a write: {"operation_id", "status"}. */
void rest_put_written(struct rest_call *call, const struct query_written *written);
/* An operation on all shards that is one payload, and what came of it. */
SHOAL_MUST_CHECK enum shoal_err rest_write_payload(struct rest_call *call, enum op_kind kind,
                                                   struct slice payload);
/* Has every shard take the collection's vectors as the catalog has them now. As query_write. */
SHOAL_MUST_CHECK enum shoal_err rest_tell_vectors(struct rest_call *call, enum shard_until until,
                                                  struct query_written *out);

#endif
