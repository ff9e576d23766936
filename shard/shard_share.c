/* A search of one shard among several, which needs to find only its share of the k best.
 *
 * The number of these that lie in the shard is binomial, so it gives as many hits as it has but for
 * one search in some hundred. The coordinator asks again when all of them are in the result
 * (query/ask.h).
 *
 * Of the hits that get into a result the mean rank in their shard is that of the first
 * 1 + (k - 1) x share. So the shard takes the effort that finds so many, and live recall is
 * measured at that depth: it is then the recall of the merged result. */
#include "shard/shard_search.h"

#include <math.h>

/* A shard gives so many standard deviations more hits than it has of the best on average. */
#define DEVIATIONS 3.0F
/* Fewer rows are mostly scanned, where fewer hits save nothing. */
#define ROWS_MIN 4096U

void search__take_share(struct search *s)
{
    const struct shard_query *q = s->q;
    if (!(q->share > 0 && q->share < 1) || s->space.kind != VECTOR_DENSE || q->params.exact ||
        search__names_effort(s) || s->plan->matched < ROWS_MIN || s->g->segments_len == 0) {
        return;
    }
    const float mean = (float)q->k * q->share;
    const float most = ceilf(mean + DEVIATIONS * sqrtf(mean * (1 - q->share)));
    s->k = most < (float)q->k ? (uint32_t)most : q->k;
    s->depth = 1 + (float)(q->k - 1) * q->share;
}

/* With the root, 3 and 8 shards of GloVe find .983 and .977 of ten hits, and one finds .979. With
 * the share itself they find .972 and .944. */
float search__share_of_effort(const struct search *s)
{
    return sqrtf(s->depth / (float)s->q->k);
}
