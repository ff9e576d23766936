/* Idleness: the sockets that let a server end, and whether it has work beside their connections.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_PROCESS_IDLE_H
#define SHOAL_SERVER_PROCESS_IDLE_H

#include "server/engine.h"
#include "server/process/options.h"
#include "server/service/service.h"
#include "wire/activation.h"

/* Works as activation_take, and refuses options with which the sockets cannot be served. *out is
 * the caller's also then. */
SHOAL_MUST_CHECK enum shoal_err idle_take_sockets(const struct options *o,
                                                  const struct clock *clock,
                                                  struct activation **out, struct errbuf *why);

/* Tells whether a call, a snapshot, a backup or a build is under way, or a shard was used within
 * `idle_ms`. A member of a cluster always has work, since others count on it. */
bool idle_has_work(struct engine *engine, struct service *service, uint64_t idle_ms);

#endif
