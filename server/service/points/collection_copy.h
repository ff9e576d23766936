/* Collection copy: a new collection that begins with the points and payload indexes of another.
 *
 * The points are read and written page by page as the caller, so the copy has only what the caller
 * may read, and may have other shards, distances and indexes than its source.
 *
 * Threads: the call's. */
#ifndef SHOAL_SERVER_SERVICE_POINTS_COLLECTION_COPY_H
#define SHOAL_SERVER_SERVICE_POINTS_COLLECTION_COPY_H

#include "server/service/call.h"

/* Creates the call's collection and returns when it is filled; after a failure it is deleted again.
 * The settings are completed as collection_copy.c describes. SHOAL_EINVAL: they do not
 * suit the source. SHOAL_ECONFLICT: its documents are being written or embedded, or either
 * collection is gone. Other errors are those of gateway_propose_collection, gateway_add_key, reads
 * and writes. */
SHOAL_MUST_CHECK enum shoal_err collection_copy_create(struct call *call, struct slice source,
                                                       struct collection_settings *settings);

#endif
