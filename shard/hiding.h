/* Hiding: how reads come to leave out hidden points (base/point/hidden_members.h).
 *
 * A read gets the *visible generation*: a copy of the current one in which the hidden rows are
 * dead. So indexes pass over them as over deleted points, and a search is planned as without them.
 * What finds rows in state.mdb instead asks the copy's `hidden`. That set is made from the marks
 * (state/marks.h) in the transaction of the read's own view, so both are of one moment.
 *
 * The shard keeps the last set until marks change or another point expires, and a generation keeps
 * its visible copy. While nothing is hidden, a read only looks at generation.clear_until_us.
 *
 * Only a thread that answers a read hides points. Copies, checks, builds and writes see all.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_HIDING_H
#define SHOAL_SHARD_HIDING_H

#include "base/scope.h"
#include "base/thread.h"
#include "shard/shard_expiry.h"
#include "shard/shard_view.h"

SCOPE_POINTER(struct generation, generation_unref);

/* Embedded in its shard. */
struct hiding {
    struct mutex lock;         /* guards `last`, and `visible` of the shard's generations */
    struct hidden_rows *last;  /* or NULL */
    struct expiry_clock clock; /* zeros: the shard's own */
};

void hiding_init(struct hiding *h);
void hiding_release(struct hiding *h);

/* Says whether this thread's views leave out hidden points from now on. At first they do not. */
void hiding_set(bool hides);
/* The time by which points expire, in microseconds since 1970. */
int64_t hiding_now_us(const struct shard *s);

/* Gives a new view its visible generation, if the thread hides. Errors as shard__view_begin. */
SHOAL_MUST_CHECK enum shoal_err hiding_narrow_view(struct shard *s, struct shard_view *v,
                                                   struct errbuf *why);
/* The same for a read without a view. It may replace the caller's reference *g, by a newer
 * generation too. The thread has no transaction open. */
SHOAL_MUST_CHECK enum shoal_err hiding_narrow(struct shard *s, struct generation **g,
                                              struct errbuf *why);

#endif
