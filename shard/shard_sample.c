/* What the recall sampler (recall_sampler.h) asks of its shard. */
#include "shard/shard_private.h"
#include "shard/shard_view.h"

static enum shoal_err scan(void *arg, const struct shard_query *q, struct recall_truth *out)
{
    struct shard *s = arg;
    struct shard_work work;
    shard__work_begin(s, q->deadline_ns, &work);
    hiding_set(true);
    const enum shoal_err rc = work_end(&work.meter,
                                       shard__search_sample(s, q, out->hits, &out->len), NULL);
    hiding_set(false);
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

float shard__effort_factor(const struct shard *s, uint32_t space, enum effort_class of, uint32_t k)
{
    return effort_feedback_factor(&s->feedback, space, of, k);
}

void shard__sample_init(struct shard *s, const struct shard_config *config)
{
    const struct recall_host host = {
        .scan = scan, .count = count, .feed_back = feed_back, .arg = s
    };
    effort_feedback_init(&s->feedback);
    recall_sampler_init(&s->sampler, config->clock, config->builders, &host);
}

void shard__offer_sample(struct shard *s, const struct recall_answer *answer)
{
    if (s->metrics.recall_sampled != NULL) {
        recall_sampler_offer(&s->sampler, answer);
    }
}
