/* Rest part: what the requests about documents have in common. Each has a body whose "shard_key"
 * may choose a part of the collection, and is held to the limits of the collection's strict mode.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_V1_PART_H
#define SHOAL_SERVER_FRONT_V1_PART_H

#include "server/front/http/call.h"

/* The body, and the part of the collection that its "shard_key" chooses. Both live until the
 * handler returns. SHOAL_EPARSE, SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err rest_part_begin(struct rest_call *call, struct json_value *body,
                                                const struct collection **part);
/* The request as strict_hold.h takes it, on that part. */
struct strict_request rest_part_strict(struct rest_call *call, const struct collection *part);

#endif
