/* Filter walk: the points that match a filter, in the order of their ids, from one transaction of
 * state.mdb.
 *
 * Payload indexes say which rows match and which may match (filter_lookup.h). If these are few,
 * their points are looked up; else the walk reads all points. Payloads are compared with the filter
 * only where the indexes do not decide.
 *
 * To look points up, all candidates must be sorted by id, which is too much for each page of a long
 * list. So a walk from an id first reads as many points as there are candidates, and sorts only if
 * its caller wants still more.
 *
 * Threads: a walk belongs to one call. Its slices belong to the transaction. */
#ifndef SHOAL_SHARD_FILTER_WALK_H
#define SHOAL_SHARD_FILTER_WALK_H

#include "shard/filter/filter_lookup.h"
#include "shard/segment/generation.h"
#include "shard/state/state.h"

struct filter_walk {
    const struct state *state;
    struct store_txn *txn;
    const struct filter *filter; /* NULL: every point */
    bool payloads;               /* state_seen.payload is filled */
    struct schema schema;        /* with a filter: as of this transaction */
    struct arena arena;
    struct filter_found found;
    bool by_ids;
    const struct generation *g; /* not NULL: the walk goes by ids after `steps_left` points */
    uint64_t steps_left;
    struct state_walk all;
    struct filter_ids ids;      /* by_ids: candidates that are left */
    struct state_window window; /* of these */
};

/* Begins at the id `from`, or at the first point (NULL). `g` is the generation at the same applied
 * index; NULL when it lacks the rows of some points. It must outlive the walk. `payloads`: the
 * caller needs the payloads. `ranges` and the errors are as for filter_look_up. */
enum shoal_err filter_walk_begin(struct filter_walk *w, const struct state *state,
                                 struct store_txn *txn, struct range_cache *ranges,
                                 const struct generation *g, const struct filter *filter,
                                 const struct point_id *from, bool payloads, struct errbuf *why);
/* SHOAL_ENOTFOUND at the end (without touching `why`). */
enum shoal_err filter_walk_next(struct filter_walk *w, struct state_seen *out, struct errbuf *why);
void filter_walk_end(struct filter_walk *w); /* before the transaction ends; once begun or not */

#endif
