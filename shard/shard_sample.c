/* What the recall sampler (recall_sampler.h) asks of its shard. */
#include "shard/shard_private.h"

static enum shoal_err scan(void *arg, const struct shard_query *q, struct shard_hit *hits,
                           size_t *len, uint64_t *applied)
{
    struct shard *s = arg;
    struct shard_plan plan;
    struct shard_work work;
    shard__work_begin(s, q->deadline_ns, &work);
    const enum shoal_err rc = work_end(&work.meter, shard_search(s, q, hits, len, &plan, NULL),
                                       NULL);
    struct generation *g = shard__pin(s);
    *applied = g->applied;
    generation_unref(g);
    return rc;
}

static void count(void *arg, uint64_t neighbours, uint64_t found)
{
    const struct shard *s = arg;
    metric_add(s->metrics.recall_sampled, neighbours);
    metric_add(s->metrics.recall_found, found);
}

void shard__sample_init(struct shard *s, const struct shard_config *config)
{
    const struct recall_host host = { .scan = scan, .count = count, .arg = s };
    recall_sampler_init(&s->sampler, config->clock, config->builders, &host);
}

void shard__sample_offer(struct shard *s, const struct shard_query *q, const struct shard_hit *hits,
                         size_t len, const struct generation *g)
{
    const struct space *space = &g->schema.spaces[q->space];
    if (s->metrics.recall_sampled == NULL) {
        return;
    }
    const struct recall_answer answer = {
        .q = q,
        .vector_bytes = space->dim * sizeof(float),
        .distance = q->distance != 0 ? q->distance : space->distance,
        .hits = hits,
        .len = len,
        .applied = g->applied,
    };
    recall_sampler_offer(&s->sampler, &answer);
}
