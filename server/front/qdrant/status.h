/* Status: what several routes tell of collections, shards and this node.
 *
 * Threads: a call belongs to the thread that runs its handler. */
#ifndef SHOAL_SERVER_FRONT_QDRANT_STATUS_H
#define SHOAL_SERVER_FRONT_QDRANT_STATUS_H

#include "server/front/http/call.h"

/* This process's node; 0 when it holds no shards. */
uint64_t rest_own_node(const struct rest_call *call, const struct catalog_map *m);
/* "ok", or an object with the error. */
void rest_put_optimizer_status(struct json_writer *w, const char *trouble);

/* Members "collections" and "snapshots", at the level of detail that was asked for. */
SHOAL_MUST_CHECK enum shoal_err rest_put_telemetry_of_collections(struct rest_call *call,
                                                                  const struct catalog_map *m);

/* Appends to /metrics what has a name that tools for the Qdrant API know. */
enum shoal_err rest_print_known_metrics(struct rest_call *call, struct buf *out);

#endif
