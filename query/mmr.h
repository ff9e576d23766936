/* Maximal marginal relevance: chooses hits that are near the query and not like each other
 * (Carbonell and Goldstein, 1998). Private to query/.
 *
 * Threads: pure; memory comes from the arena. */
#ifndef SHOAL_QUERY_MMR_H
#define SHOAL_QUERY_MMR_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/point/shard_request.h"
#include "shard/field/schema.h"

#include <stddef.h>

struct mmr {
    const struct space *space;
    const float *query;          /* normalised for cosine, as are the rows */
    uint32_t query_len;          /* as in struct vectors, as are the lens */
    const float *const *vectors; /* of the candidates */
    const uint32_t *lens;
    const struct shard_hit *hits; /* Their ids break ties. */
    size_t len;
    float diversity; /* 0..1 */
    const struct clock *clock;
    uint64_t deadline_ns; /* its monotonic time */
};

/* search_params.miss_weight for the search of so many candidates, of which k are chosen. */
float mmr_miss_weight(float diversity, size_t candidates, size_t k);

/* The nearest first; then always the one of the greatest
 * (1 - diversity) * likeness to the query - diversity * greatest likeness to one chosen already.
 * Of equal ones it takes the least id.
 * chosen has room for min(k, len) and gets places of candidates in the order they were chosen.
 * O(k * len) comparisons of vectors. SHOAL_ENOMEM, SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err mmr_choose(const struct mmr *m, size_t k, struct arena *arena,
                                           size_t *chosen, size_t *chosen_len);

#endif
