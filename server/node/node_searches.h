/* The searches of other processes that one thread of a node answers together. Each shard gets its
 * own at once (shard/shard_batch.h), and all replies leave together (wire/cork.h).
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_NODE_NODE_SEARCHES_H
#define SHOAL_SERVER_NODE_NODE_SEARCHES_H

#include "base/point/shard_request.h"
#include "wire/frame.h"
#include "wire/transport.h"

#define NODE_SEARCHES_MAX 64U

struct node;

struct node_search {
    struct transport_exchange *exchange;
    struct frame frame;
    struct shard_request request; /* as the frame has it */
    /* node_search_forecast sets these. */
    uint64_t likeness; /* search_times.h */
    unsigned us;       /* what searches like it have lately taken; 0: it is not known */
    bool is_reliable;  /* No filter, effort or wait can make it take much longer than that. */
};

/* Only approximate searches by one dense vector have a forecast. Returns whether this is one. */
bool node_search_forecast(struct node *n, struct node_search *s);

/* As node_answer for each of up to NODE_SEARCHES_MAX searches that have a forecast, and have come
 * over one connection. The list is reordered. */
void node_answer_searches(struct node *n, struct node_search **list, size_t len);

#endif
