#include "shard/search/share.h"

#include "shard/search/effort.h"

#include <math.h>

/* A shard gives so many standard deviations more hits than it has of the best on average. */
#define DEVIATIONS 3.0F
/* Fewer rows are mostly scanned, where fewer hits save nothing. */
#define ROWS_MIN 4096U

void search__take_share(struct search_plan *plan)
{
    const struct search_scope *s = plan->scope;
    const struct shard_query *q = s->q;
    if (plan->is_pass || !(q->share > 0 && q->share < 1) || s->space.kind != VECTOR_DENSE ||
        q->params.exact || search__names_effort(s) || search__scope_len(s) < ROWS_MIN ||
        s->g->segments_len == 0) {
        return;
    }
    const float mean = (float)q->k * q->share;
    const float most = ceilf(mean + (DEVIATIONS * sqrtf(mean * (1 - q->share))));
    plan->k = most < (float)q->k ? (uint32_t)most : q->k;
    plan->depth = 1 + ((float)(q->k - 1) * q->share);
}

/* With the root, 3 and 8 shards of GloVe find .983 and .977 of ten hits, and one finds .979. With
 * the share itself they find .972 and .944. */
float search__share_of_effort(const struct search_plan *plan)
{
    return sqrtf(plan->depth / (float)plan->limit);
}
