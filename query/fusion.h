/* Fusion: one list out of several, by ranks or by scores. Private to query/.
 *
 * Threads: pure functions; memory comes from the arena. */
#ifndef SHOAL_QUERY_FUSION_H
#define SHOAL_QUERY_FUSION_H

#include "base/arena.h"
#include "query/merge.h"

/* Reciprocal rank fusion (Cormack, Clarke and Büttcher, 2009): the sum over the lists of
 * 1 / (rank / weight + k - 1), ranks from 1. Without a weight a list counts 1; with a weight of 0
 * or less, nothing. *out: best first, ties by id. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err fusion_rrf(const struct merge_list *lists, size_t lists_len,
                                           uint32_t k, const float *weights, struct arena *arena,
                                           struct shard_hit **out, size_t *len);
/* Distribution-based score fusion: in each list a score becomes its place between three standard
 * deviations below and above the list's mean, from 0 to 1; a point gets the sum. All scores of a
 * list without spread are 0.5. A list whose scores rise has distances, so its lowest gets most.
 * Each list's share is multiplied by its weight, if `weights` is not NULL. */
SHOAL_MUST_CHECK enum shoal_err fusion_dbsf(const struct merge_list *lists, size_t lists_len,
                                            const float *weights, struct arena *arena,
                                            struct shard_hit **out, size_t *len);
/* Each point of the lists once, in the order of its first place; scores as there. *scores (NULL:
 * not wanted): what each list gave each point, *len x lists_len; NaN: the list lacks it. */
SHOAL_MUST_CHECK enum shoal_err fusion_union(const struct merge_list *lists, size_t lists_len,
                                             struct arena *arena, struct shard_hit **out,
                                             size_t *len, float **scores);

#endif
