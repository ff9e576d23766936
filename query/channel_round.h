/* Round: the remote reads of the fan-outs that run together. They leave in one message for each
 * node, and their caller is woken once: when all have ended, when one has failed, or when one is
 * late and another replica should be asked. Private to query/.
 *
 * Under load the rounds of different requests leave together (wire/cork.h). A round that would be
 * the first to send to a node gives its core away once, to threads that are ready to run, and then
 * sends its messages with those that they have added. It waits for no time and no number: with a
 * free core it goes on at once. Load means that several rounds are under way, and that callers have
 * lately had to wait for a core when they were woken.
 *
 * The caller and the transport's threads meet in a latch. Whoever ends the last call signals it
 * after all locks are left, or the caller would wake only to sleep on one of them. By then the
 * caller may be gone, so the latch is on the heap, and each call has a reference to it. Its mutex
 * is taken last, and only for its two counts.
 *
 * Threads: a round belongs to its caller. A latch is any thread's. */
#ifndef SHOAL_QUERY_CHANNEL_ROUND_H
#define SHOAL_QUERY_CHANNEL_ROUND_H

#include "query/channel.h"
#include "wire/bundle.h"

struct round_latch;

struct channel_round {
    struct bundler bundler;    /* takes the messages */
    struct buf message;        /* Each call encodes its own here. */
    struct round_latch *latch; /* NULL: it has no remote call */
    uint64_t late_ns;          /* A call may lower it when it begins. */
    /* The next call that is prepared gets these (struct channel_call). */
    const struct channel_call *lead;
    uint32_t together;
};

void channel_round_init(struct channel_round *r);
/* Counts a call that is about to be sent, which then owes one round_latch_end. NULL without
 * memory. */
struct round_latch *channel_round_add(struct channel_round *r, const struct clock *clock);
/* Sends the messages. */
void channel_round_send(struct channel_round *r);
/* Afterwards each call is still awaited by itself. */
void channel_round_wait(struct channel_round *r);
void channel_round_release(struct channel_round *r);
SCOPE_VALUE(struct channel_round, channel_round_release);

/* Returns whether this process is under such load. */
bool channel_rounds_are_crowded(void);

/* Tells that a call has ended, and gives its reference back. Call it without a lock. */
void round_latch_end(struct round_latch *l, bool has_failed);

#endif
