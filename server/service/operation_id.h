/* Operation ids: a shard applies a write once for each id, whoever sends it. So an id that a client
 * has chosen must be bound to that client.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_SERVICE_OPERATION_ID_H
#define SHOAL_SERVER_SERVICE_OPERATION_ID_H

#include "server/auth/caller.h"

/* Replaces the id by one that no other tenant can make, nor the same tenant for another owner's
 * points. `c` is what caller_collection gave. The id of zeros stays, and so do the operator's
 * unless it acts for a tenant. */
void operation_id_bind(const struct caller *caller, const struct collection *c,
                       uint8_t id[OP_ID_LEN]);

#endif
