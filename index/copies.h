/* Copies: completes the sets of equal vectors that a search of lists has found a part of.
 *
 * Sketches and links let some copies of a vector pass and rule out others, by when the search meets
 * them. The tie order must choose among all. So where two of the best rows have the same key, the
 * lists in which they are at home are compared whole. A search without such rows pays a few
 * instructions for each row that it has kept.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_COPIES_H
#define SHOAL_INDEX_COPIES_H

#include "index/index_ops.h"

/* `best` is trimmed before and afterwards. The kind has `home_of`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err copies_complete(const struct index_ops *ops, const void *state,
                                                const struct index_space *space,
                                                const struct index_query *q, struct shortlist *best,
                                                struct errbuf *why);

#endif
