/* Share: a search of one shard among several needs to find only its share of the k best.
 *
 * The number of these that lie in the shard is binomial, so it gives as many hits as it has but for
 * one search in some hundred. The coordinator asks again when all of them are in the result
 * (query/ask.h).
 *
 * Of the hits that get into a result the mean rank in their shard is that of the first
 * 1 + (k - 1) x share. So the shard takes the effort that finds so many, and live recall is
 * measured at that depth: it is then the recall of the merged result.
 *
 * Threads: as plan.h. */
#ifndef SHOAL_SHARD_SEARCH_SHARE_H
#define SHOAL_SHARD_SEARCH_SHARE_H

#include "shard/search/plan.h"

/* Lowers k and the depth of a plan that is being made, if the query has a share and leaves the
 * effort to the shard. A pass takes no share. */
void search__take_share(struct search_plan *plan);
/* Of the effort that finds all rows of the plan's limit, the part that it needs. */
float search__share_of_effort(const struct search_plan *plan);

#endif
