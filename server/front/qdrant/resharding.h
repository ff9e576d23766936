/* Resharding: shards that are split, as clients of the Qdrant API see and ask for it.
 *
 * There a collection gets one shard more, and points move to it from all others. Here its largest
 * shard becomes two (catalog_split.h), which moves no other points. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_RESHARDING_H
#define SHOAL_SERVER_FRONT_QDRANT_RESHARDING_H

#include "server/front/http/call.h"

/* The list of those under way, if there are any. */
void rest_put_resharding(struct json_writer *w, const char *key,
                         const struct catalog_collection *c);
/* Does start_resharding or abort_resharding. False: the body has neither. */
bool rest_reshard(struct rest_call *call, struct json_value body, enum shoal_err *rc);

#endif
