/* Progress: what a search keeps so that it can be continued.
 *
 * A search that is asked again with a larger k or effort compares no row twice. It keeps the best
 * rows that it has compared, many more than were asked for, and the set of all that it has met.
 * HNSW goes on from the nodes that it has not expanded. IVF goes on to further lists, and reads
 * the sketches of the first ones again, since the rows that they ruled out may now be wanted.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_PROGRESS_H
#define SHOAL_INDEX_PROGRESS_H

#include "index/index_ops.h"

struct index_progress {
    /* A search that differs in one of these starts anew. */
    const struct index_ops *ops;
    const void *state;
    size_t allowed;
    bool by_codes;

    struct shortlist compared;
    bool is_complete; /* All allowed rows were compared. */
    void *own;        /* of the kind, whose `end` releases it; NULL at first */
};

/* Makes *q->progress fit for a search that keeps `pool` rows. SHOAL_ENOMEM. */
enum shoal_err progress_prepare(const struct index_ops *ops, const void *state,
                                const struct index_space *space, const struct index_query *q,
                                size_t pool, struct errbuf *why);

#endif
