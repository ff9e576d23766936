/* The table of the internal calls (wire/rpc.h) that a node or a gateway answers.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_FRONT_NNG_FRONT_CALLS_H
#define SHOAL_SERVER_FRONT_NNG_FRONT_CALLS_H

#include "server/front/nng/front_nng.h"
#include "wire/rpc.h"

/* The object that a handler is given. */
enum call_owner {
    OWNER_DIRECTORY,
    OWNER_SEAT,
    OWNER_NODE,
    OWNER_LIMITS,
    OWNER_USAGE,
    OWNER_MODULE /* the front's parts, if they have a module */
};

/* The threads that run a call. What waits for a log is kept from those that carry the logs'
 * messages, and so is what may last, such as building, checking and moving a shard. */
enum call_queue { QUEUE_QUICK, QUEUE_CATALOG, QUEUE_LASTING, QUEUE_MODELS };

struct front_call {
    const struct rpc *rpc;
    enum call_owner owner;
    enum call_queue queue;
    rpc_handler *handler; /* takes the place of the row's own; may be NULL */
};

/* One message while it is answered. Whoever answers by itself takes the exchange. */
struct front_message {
    struct front_nng_parts *parts;
    struct pool *generations;
    struct transport_exchange *exchange;
    struct frame frame;
    uint64_t deadline_ns;
    struct arena *arena;
    struct buf *reply;
    struct memory_claim *memory; /* for clients' requests and reads of shards alone */
    struct errbuf why;
};

/* Returns NULL if no call has this name. */
const struct front_call *front_calls_find(struct slice name);
/* Returns NULL if this process lacks the role that answers the call. */
void *front_call_owner(const struct front_call *call, struct front_nng_parts *parts);
/* As rpc_answer. */
void front_call_answer(const struct front_call *call, void *owner, struct transport_exchange *x,
                       const struct frame *f, uint64_t deadline_ns);

#endif
