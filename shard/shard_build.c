/* What the builder (upkeep/builder.h) asks of its shard, and what the shard learns of its work. */
#include "base/log.h"
#include "shard/shard_fill.h"
#include "shard/shard_private.h"

/* The current generation, and what its segments should be like. */
static struct generation *look(void *arg, struct shard_options *options)
{
    struct shard *s = arg;
    struct generation *g = current_pin(&s->current);
    shard__options(s, options);
    build_options_fit(options, g);
    return g;
}

/* What does not go now goes with the next segment that is built. */
static void trim(void *arg)
{
    struct shard *s = arg;
    struct errbuf why;
    err_clear(&why);
    const enum shoal_err rc = state_trim(s->state, &why);
    if (rc != SHOAL_OK) {
        log_warn("the postings of an index that is gone are still there",
                 LOG_U64("shard", s->config.id), LOG_ERR(rc, &why));
    }
    shard__attachments_tidy(s);
}

static void ended(void *arg, int lane, enum shoal_err rc, const struct errbuf *why)
{
    struct shard *s = arg;
    if (lane == BUILDER_SEALS && rc != SHOAL_ECANCELED) {
        pacer_set_failure(&s->pacer, rc, why);
    }
    if (rc == SHOAL_ECORRUPT) {
        health_report(&s->health, rc, why);
    }
    shard__tell_metrics(s);
}

void shard__build_init(struct shard *s, const struct shard_config *config)
{
    const struct builder_config builder = {
        .shard = config->id,
        .clock = config->clock,
        .pool = config->builders,
        .awaited = config->awaited_builders,
        .budget = config->budget,
        .host = { .look = look, .build = shard__build_run, .trim = trim, .ended = ended, .arg = s },
    };
    builder_init(&s->builder, &builder);
}

/* Filters that run when the process begins to stop get so long to end. */
#define STOP_GRACE_NS UINT64_C(1000000000)

void shard_cancel_builds(struct shard *s)
{
    uint64_t not_yet = 0;
    (void)atomic_compare_exchange_strong(&s->stop_ns, &not_yet,
                                         clock_mono_ns(s->config.clock) + STOP_GRACE_NS);
    pacer_stop(&s->pacer);
    builder_cancel(&s->builder);
    job_cancel(&s->filler);
    job_cancel(&s->converter);
    atomic_store(&s->interrupts_erasure, true);
}

enum shoal_err shard_optimize(struct shard *s, uint64_t deadline_ns, struct errbuf *why)
{
    struct generation *g = shard__enter(s);
    const uint64_t seal_to = g->next_row;
    generation_unref(g); /* what is replaced meanwhile may go */
    enum shoal_err rc = shard__check_health(s, why);
    rc = rc == SHOAL_OK ? shard_fill_wait(s, deadline_ns, NULL, why) : rc;
    if (rc == SHOAL_OK) {
        const struct wipe_wait wait = { s->config.clock, deadline_ns, &s->builder.cancel };
        rc = word_upkeep_compact(s, &wait, why);
    }
    if (rc == SHOAL_OK) {
        rc = builder_finish(&s->builder, seal_to, deadline_ns, why);
    }
    shard__leave(s, NULL);
    return rc;
}
