/* Transfers: replicas of a collection's shards on their way between nodes, as clients of the Qdrant
 * API see and ask for them. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_TRANSFERS_H
#define SHOAL_SERVER_FRONT_QDRANT_TRANSFERS_H

#include "server/front/http/call.h"

/* The list of those under way. */
void rest_put_transfers(struct json_writer *w, const struct catalog_collection *c);
/* The operation that `body` holds: move_shard, replicate_shard, drop_replica or abort_transfer. */
SHOAL_MUST_CHECK enum shoal_err rest_transfer(struct rest_call *call, struct json_value body);

#endif
