/* Blocks of points: the reads and upserts of the binary fronts, which are NNG and the engine in a
 * client's process. These functions only resolve names, filters and shard keys. They then end in
 * the calls of point_calls.h and points.h, as the JSON routes do, and have the errors of those.
 *
 * Threads: as call.h. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_POINT_BLOCKS_H
#define SHOAL_SERVER_SERVICE_POINTS_POINT_BLOCKS_H

#include "server/service/service.h"
#include "wire/points_message.h"

/* Returns the operation as which the read is authorised, limited and counted. */
const struct operation *point_blocks_operation(const struct service *s,
                                               const struct wire_read *read);
/* The points are in the call's arena, and live as long as the work runs. */
SHOAL_MUST_CHECK enum shoal_err point_blocks_read(struct call *call, const struct wire_read *read,
                                                  struct wire_points *out);
/* A search by one vector of any kind. */
struct point_blocks_search {
    struct slice using; /* the name of the vector */
    enum vector_kind kind;
    uint32_t dim;
    struct slice filter; /* JSON; empty: none */
    bool with_vector;
    struct query_search search; /* but for its space, its filter and the spaces to fetch */
};
/* Runs the searches as one round. The points are as those of point_blocks_read. */
SHOAL_MUST_CHECK enum shoal_err point_blocks_search(struct call *call,
                                                    const struct point_blocks_search *searches,
                                                    size_t len, struct wire_points *out);

/* The points of each shard key are one write. All are admitted before the first is written. */
SHOAL_MUST_CHECK enum shoal_err point_blocks_upsert(struct call *call,
                                                    const struct wire_upsert *upsert,
                                                    struct query_written *out);

#endif
