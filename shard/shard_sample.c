/* What the recall sampler (recall_sampler.h) asks of its shard. */
#include "shard/shard_private.h"
#include "shard/shard_search.h"

#include <math.h>

static enum shoal_err scan(void *arg, const struct shard_query *q, struct recall_truth *out)
{
    struct shard *s = arg;
    struct shard_work work;
    shard__work_begin(s, q->deadline_ns, &work);
    const enum shoal_err rc = work_end(&work.meter, search__sample(s, q, out->hits, &out->len),
                                       NULL);
    struct generation *g = shard__pin(s);
    out->applied = g->applied;
    out->on_disk = out->on_disk || generation_is_on_disk(g, q->space);
    generation_unref(g);
    return rc;
}

static void count(void *arg, uint64_t neighbours, uint64_t found)
{
    const struct shard *s = arg;
    metric_add(s->metrics.recall_sampled, neighbours);
    metric_add(s->metrics.recall_found, found);
}

static void feed_back(void *arg, const struct effort_sample *sample)
{
    struct shard *s = arg;
    if (effort_feedback_add(&s->feedback, sample)) {
        metric_set(s->metrics.effort_factor, (double)effort_feedback_greatest(&s->feedback));
    }
}

float shard__effort_factor(const struct shard *s, const struct shard_query *q, enum effort_class of)
{
    return effort_feedback_factor(&s->feedback, q->space, of, q->k);
}

void shard__sample_init(struct shard *s, const struct shard_config *config)
{
    const struct recall_host host = {
        .scan = scan, .count = count, .feed_back = feed_back, .arg = s
    };
    effort_feedback_init(&s->feedback);
    recall_sampler_init(&s->sampler, config->clock, config->builders, &host);
}

void search__offer_sample(const struct search *s, const struct shard_hit *hits, size_t len)
{
    const struct space *space = &s->g->schema.spaces[s->q->space];
    if (s->shard->metrics.recall_sampled == NULL) {
        return;
    }
    const struct recall_answer answer = {
        .q = s->q,
        .vector_bytes = space->dim * sizeof(float),
        .distance = s->q->distance != 0 ? s->q->distance : space->distance,
        .hits = hits,
        .len = len,
        .depth_max = (uint32_t)lroundf(fminf(s->depth, (float)s->wanted)),
        .applied = s->g->applied,
        .gives_feedback = search__gives_feedback(s),
        .of = search__effort_class(s),
        .recall = search__promised_recall(s),
    };
    recall_sampler_offer(&s->shard->sampler, &answer);
}
