/* Flows: things that wait, taken from those whom they are for in turns, and for each in the order
 * in which they came. So whoever has a thousand waiting is served as often as one who has a single
 * one. Items of flow 0 are of one more, who stands for all that nobody has told apart.
 *
 * A flow has a weight: so many of its items are taken in one turn. The weight is a part of the
 * flow's number, so it goes wherever the number does, also to other processes.
 *
 * The items themselves are the lists: a flow is known while it waits, and nothing is allocated.
 * Putting and taking costs as much however many there are; in the chains of `heads` are flows, not
 * items.
 *
 * Threads: the caller's lock. */
#ifndef SHOAL_BASE_FLOWS_H
#define SHOAL_BASE_FLOWS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define FLOWS_HEADS 64
#define FLOW_WEIGHT_MAX 100
/* The bits from here on are the weight less one. */
#define FLOW_WEIGHT_SHIFT 56

/* The flow of whoever has this hash; never 0. weight: 1..FLOW_WEIGHT_MAX. */
static inline uint64_t flow_make(uint64_t hash, unsigned weight)
{
    return (uint64_t)(weight - 1) << FLOW_WEIGHT_SHIFT | hash >> (64 - FLOW_WEIGHT_SHIFT) | 1;
}

static inline unsigned flow_weight(uint64_t flow)
{
    return (unsigned)(flow >> FLOW_WEIGHT_SHIFT) + 1;
}

/* The first member of whatever waits. */
struct flow_item {
    uint64_t flow; /* set by the caller */
    /* While it waits the caller may read these two, and no others. */
    struct flow_item *next;      /* of its flow */
    struct flow_item *next_flow; /* from here on of the first of its flow */
    struct flow_item *last;
    struct flow_item *next_in_chain;
    size_t flow_len;
};

struct flows {
    struct flow_item *first; /* the next flow's, by its first item */
    struct flow_item *last;
    struct flow_item *heads[FLOWS_HEADS]; /* flows by their number */
    size_t len;                           /* of all flows */
    unsigned taken;                       /* of the first flow, in this turn */
};

/* A zeroed struct is empty. */
void flows_put(struct flows *t, struct flow_item *item);
/* NULL: none waits. */
struct flow_item *flows_take(struct flows *t);
/* Takes one out of its turn; false: it does not wait. Looks at all of its flow, or at all flows. */
bool flows_remove(struct flows *t, struct flow_item *item);
/* The one that has waited longest; NULL: none of the flow waits. */
struct flow_item *flows_first_of(struct flows *t, uint64_t flow);
/* How many items of the flow wait. */
size_t flows_len_of(struct flows *t, uint64_t flow);
/* Whether one more of the flow may wait where `room` places are free. No flow but 0 gets more
 * places than it leaves to the others. */
bool flows_has_room(struct flows *t, uint64_t flow, size_t room);

#endif
