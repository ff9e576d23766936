/* Worker relay: a gateway's side of the calls between model workers (worker_peers.h).
 *
 * A call whose `to` names one of the gateway's own workers is passed on to it, and the reply is
 * passed back. The gateway answers WORKER_LIST_RPC itself.
 *
 * Threads: any. */
#ifndef SHOAL_MODELS_ROUTING_WORKER_RELAY_H
#define SHOAL_MODELS_ROUTING_WORKER_RELAY_H

#include "models/workers/worker_peers.h"
#include "wire/frame.h"
#include "wire/transport.h"

struct model_router;

/* Answers a WIRE_WORKER_CALL of a process of the cluster, now or later. It never blocks. The router
 * may be NULL. The calls of lent_parts.h are relayed only over authenticated links. */
void worker_relay_answer(struct model_router *router, bool has_authenticated_links,
                         struct transport_exchange *x, const struct frame *f);

#endif
