/* Idleness: whether a server has work of its own, beside the connections that activation.h knows.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_PROCESS_IDLE_H
#define SHOAL_SERVER_PROCESS_IDLE_H

#include "server/engine.h"
#include "server/service/service.h"

/* Tells whether a call, a snapshot, a backup, a build or the download of a model is under way, or a
 * shard was used within `idle_ms`. A member of a cluster always has work, since others count on it.
 */
bool idle_has_work(struct engine *engine, struct service *service, uint64_t idle_ms);

#endif
