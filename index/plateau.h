/* Plateau: many different vectors that have the score of the k-th hit.
 *
 * An approximate search keeps a bounded number of candidates, by estimates or by the order in which
 * it meets them. If a plateau has more rows than that, the first in the tie order may not be among
 * them. So where a plateau has filled half of the spare candidates, the search is repeated for more
 * hits with more effort, until it reaches well beyond the plateau or a scan is cheaper. Each round
 * is several times wider than the last, so the time is linear in the rows.
 *
 * Copies of one vector are no plateau, since the indexes find all of them together (copies.h).
 *
 * Threads: belongs to one search. */
#ifndef SHOAL_INDEX_PLATEAU_H
#define SHOAL_INDEX_PLATEAU_H

#include "index/index.h"
#include "index/scan.h"

struct plateau_search {
    /* Fills an empty topk of q->k hits with true scores. With q->exact it compares all rows. */
    enum shoal_err (*run)(const void *arg, const struct index_query *q, struct topk *top,
                          struct errbuf *why);
    const void *arg;
    struct packed vectors; /* by the rows of the hits */
    size_t rows;           /* that a scan would compare */
    size_t pool;           /* how many candidates were rescored at most; SIZE_MAX: no limit */
};

/* `top` is the unfinished result of `run` for `q`. If it ends on a plateau, it gets the hits of a
 * wider search instead. SHOAL_ENOMEM, and the errors of `run`. */
SHOAL_MUST_CHECK enum shoal_err plateau_complete(const struct plateau_search *search,
                                                 const struct index_query *q, struct topk *top,
                                                 struct errbuf *why);

#endif
