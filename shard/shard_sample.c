/* What the recall sampler (recall_sampler.h) asks of its shard. */
#include "base/log.h"
#include "shard/search_purpose.h"
#include "shard/segment/recall.h"
#include "shard/shard_private.h"
#include "shard/shard_view.h"

static enum shoal_err search(struct shard *s, const struct shard_query *q,
                             struct search_purpose purpose, struct shard_hit *hits, size_t *n_out)
{
    struct shard_work work;
    struct shard_plan report;
    shard__work_begin(s, q->deadline_ns, &work);
    hiding_set(true);
    const enum shoal_err rc = shard__search(s, q, purpose, hits, n_out, &report, NULL);
    hiding_set(false);
    return work_end(&work.meter, rc, NULL);
}

static enum shoal_err scan(void *arg, const struct shard_query *q, struct recall_truth *out)
{
    struct shard *s = arg;
    const struct search_purpose purpose = { .is_sample = true };
    const enum shoal_err rc = search(s, q, purpose, out->hits, &out->len);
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

static uint32_t begin_trials(void *arg)
{
    struct shard *s = arg;
    const uint32_t number = ++s->samples_tried;
    SCOPED(generation_unref) struct generation *g = shard__pin(s);
    for (size_t i = 0; i < g->segments_len; i++) {
        recall_note_sample(g->segments[i].segment, number);
    }
    return number;
}

static enum shoal_err try_effort(void *arg, const struct shard_query *q, enum effort_class of,
                                 float factor, struct shard_hit *hits, size_t *n_out)
{
    const struct search_purpose purpose = { .trial_factor = factor,
                                            .tries_patience = of == EFFORT_PATIENT };
    return search(arg, q, purpose, hits, n_out);
}

static void feed_back(void *arg, const struct effort_sample *sample)
{
    struct shard *s = arg;
    if (effort_feedback_add(&s->feedback, sample) != SHOAL_OK) {
        log_warn("no memory for a sample of the live recall", LOG_U64("shard", s->config.id));
    }
    metric_set(s->metrics.effort_factor, (double)effort_feedback_greatest(&s->feedback));
}

const struct effort_feedback *shard__feedback(const struct shard *s)
{
    return &s->feedback;
}

void shard__sample_init(struct shard *s, const struct shard_config *config)
{
    const struct recall_host host = { .scan = scan,
                                      .count = count,
                                      .begin_trials = begin_trials,
                                      .try_effort = try_effort,
                                      .feed_back = feed_back,
                                      .arg = s };
    effort_feedback_init(&s->feedback, config->clock);
    recall_sampler_init(&s->sampler, config->clock, config->builders, &host);
}

void shard__offer_sample(struct shard *s, const struct recall_answer *answer)
{
    if (s->metrics.recall_sampled != NULL) {
        recall_sampler_offer(&s->sampler, answer);
    }
}
