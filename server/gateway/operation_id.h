/* Operation ids: a shard applies a write once for each id, whoever sends it. So an id that a client
 * has chosen must be bound to that client.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_OPERATION_ID_H
#define SHOAL_SERVER_OPERATION_ID_H

#include "server/gateway/caller.h"

/* Replaces the id by one that no other tenant can make, nor the same tenant for another owner's
 * points. `c` is what caller_collection gave. The operator's ids and the id of zeros stay. */
void operation_id_bind(const struct caller *caller, const struct collection *c,
                       uint8_t id[OP_ID_LEN]);

#endif
