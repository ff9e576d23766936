/* Winners: from the best rows of a step to the points that they belong to.
 *
 * No file but state.mdb has the versions, so they are looked up together, in one transaction at the
 * end. A point that was written anew since the scope was opened keeps its place if it still
 * matches, with the version that it has now.
 *
 * Threads: as step.h. Errors: SHOAL_ECORRUPT, SHOAL_ENOMEM, SHOAL_EIO. */
#ifndef SHOAL_SHARD_SEARCH_WINNERS_H
#define SHOAL_SHARD_SEARCH_WINNERS_H

#include "shard/search/step.h"

/* Before the points of these rows are read: asks the disk for their ids, if it is likely needed.
 * In a sealed shard it announces their records. */
void search__read_ahead(const struct search_scope *s, const struct scan_hit *rows, size_t len);
/* Fills a batch with the ids of the first rows, as many as it takes. */
SHOAL_MUST_CHECK enum shoal_err search__name_rows(const struct search_scope *s,
                                                  const struct scan_hit *rows, size_t len,
                                                  struct state_batch *b, struct errbuf *why);
/* Fills a batch with their points and payloads instead, as the transaction has them. */
SHOAL_MUST_CHECK enum shoal_err search__read_rows(const struct search_scope *s,
                                                  struct store_txn *txn,
                                                  const struct scan_hit *rows, size_t len,
                                                  struct state_batch *b, struct errbuf *why);
/* The points of the step's first `len` rows, without those that were deleted meanwhile or no longer
 * match. */
SHOAL_MUST_CHECK enum shoal_err search__take_winners(const struct search_step *step, size_t len,
                                                     struct shard_hit *hits, size_t *n_out,
                                                     struct errbuf *why);

#endif
