#include "shard/upkeep/scrubber.h"

#include "base/log.h"

#include <assert.h>

#define MS 1000000u
/* New segments are looked for at least so often. */
#define LOOK_MS 60000u
/* From the start to the first look. */
#define FIRST_MS 1000u

static uint64_t wall_ms(const struct scrubber *b)
{
    return clock_wall_ns(b->config.clock) / MS;
}

/* --- segments --------------------------------------------------------------------------------- */

/* The one that was read longest ago, referenced, when that is long enough; NULL when nothing is
 * due. What is known to be damaged waits for its builder, or for a copy. A date far ahead is
 * wrong, and counts as the oldest. */
static struct segment *find_due(const struct scrubber *b)
{
    const struct scrubber_host *host = &b->config.host;
    const uint64_t now_ms = wall_ms(b);
    struct generation *g = host->look(host->arg);
    struct segment *oldest = NULL;
    uint64_t oldest_ms = UINT64_MAX;
    uint64_t complete_ms = now_ms;
    for (size_t i = 0; i < g->segments_len; i++) {
        struct segment *segment = g->segments[i].segment;
        const uint64_t dated_ms = segment_checked(segment);
        const uint64_t ms = dated_ms > now_ms + b->config.limits.every_ms ? 1 : dated_ms;
        complete_ms = ms < complete_ms ? ms : complete_ms;
        if (ms != 0 && ms < oldest_ms && !segment_is_spoilt(segment)) {
            oldest = segment;
            oldest_ms = ms;
        }
    }
    const bool is_due = oldest != NULL && oldest_ms + b->config.limits.every_ms <= now_ms;
    struct segment *due = is_due ? segment_ref(oldest) : NULL;
    generation_unref(g);
    metric_set(b->config.complete, (double)complete_ms / 1000);
    return due;
}

/* True when there is a segment to read. */
static bool begin_segment(struct scrubber *b)
{
    struct segment *segment = find_due(b);
    if (segment == NULL) {
        return false;
    }
    b->spoilt_before = segment_is_spoilt(segment);
    const enum shoal_err rc = segment_scrub_begin(segment, &b->reading);
    segment_unref(segment);
    return rc == SHOAL_OK; /* without memory it is looked for again later */
}

/* Reads a piece of the segment under way, and tells the host when that was the last one. */
static size_t read_piece(struct scrubber *b)
{
    const struct scrubber_host *host = &b->config.host;
    struct segment *segment = segment_scrub_of(b->reading);
    struct errbuf why;
    size_t bytes = 0;
    err_clear(&why);
    const enum shoal_err rc = segment_scrub_next(b->reading, &bytes, &why);
    if (rc == SHOAL_OK && bytes > 0) {
        metric_add(b->config.bytes, bytes);
        return bytes;
    }
    if (rc != SHOAL_ECANCELED) {
        const bool newly_spoilt = segment_is_spoilt(segment) && !b->spoilt_before;
        host->checked(host->arg, segment, newly_spoilt, rc, &why);
    }
    segment_scrub_end(b->reading);
    b->reading = NULL;
    return 0;
}

uint64_t scrubber_step(struct scrubber *b)
{
    const struct scrubber_limits *limits = &b->config.limits;
    const struct scrubber_host *host = &b->config.host;
    size_t bytes = b->reading == NULL && host->check_files != NULL
                       ? host->check_files(host->arg, limits->every_ms)
                       : 0;
    if (bytes == 0 && b->reading == NULL && !begin_segment(b)) {
        const uint64_t wait_ms = LOOK_MS < limits->every_ms ? LOOK_MS : limits->every_ms;
        return clock_mono_ns(b->config.clock) + wait_ms * MS;
    }
    bytes = bytes > 0 ? bytes : read_piece(b);
    const double seconds = (double)bytes / (double)limits->bytes_per_s;
    return clock_mono_ns(b->config.clock) + (uint64_t)(seconds * 1e9);
}

/* --- state.mdb -------------------------------------------------------------------------------- */

/* False: the job is parked until there is a turn for it, and may run again at once. */
static bool check_state(struct scrubber *b)
{
    const struct scrubber_config *c = &b->config;
    const struct build_cost cost = { .merge = true, .is_long = true };
    mutex_lock(&b->lock);
    const enum shoal_err rc = b->stopping
                                  ? SHOAL_ECANCELED
                                  : build_budget_take(c->budget, &cost, c->pool, &b->job, NULL);
    mutex_unlock(&b->lock);
    if (rc == SHOAL_OK) {
        c->host.check_state(c->host.arg);
        build_budget_give(c->budget, &cost);
        b->state_due_ms = wall_ms(b) + c->limits.every_ms;
    }
    return rc != SHOAL_EBUSY; /* where too many are parked already, the next step tries again */
}

/* --- jobs ------------------------------------------------------------------------------------- */

static enum shoal_err submit(struct scrubber *b, uint64_t due_ns)
{
    assert(mutex_is_held(&b->lock));
    const enum shoal_err rc = pool_submit_at(b->config.pool, &b->job, due_ns);
    b->active = rc == SHOAL_OK;
    return rc;
}

static void run_job(void *arg)
{
    struct scrubber *b = arg;
    if (b->reading == NULL && wall_ms(b) >= b->state_due_ms && !check_state(b)) {
        return;
    }
    const uint64_t due_ns = scrubber_step(b);
    mutex_lock(&b->lock);
    assert(b->active);
    b->active = false;
    if (!b->stopping && submit(b, due_ns) != SHOAL_OK) {
        log_warn("a shard is no longer read for damage: the builders' queue is full");
    }
    cond_broadcast(&b->idle); /* afterwards the shard may be gone */
    mutex_unlock(&b->lock);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err scrubber_start(struct scrubber *b, const struct scrubber_config *config,
                              struct errbuf *why)
{
    const uint64_t every_ms = config->limits.every_ms;
    assert(config->limits.bytes_per_s > 0 && every_ms > 0);
    *b = (struct scrubber){ .config = *config, .job = { .run = run_job, .arg = b } };
    mutex_init(&b->lock);
    cond_init(&b->idle);
    const uint64_t first_ms = FIRST_MS < every_ms ? FIRST_MS : every_ms;
    mutex_lock(&b->lock);
    const enum shoal_err rc = submit(b, clock_mono_ns(config->clock) + first_ms * MS);
    mutex_unlock(&b->lock);
    return rc == SHOAL_OK ? rc : err_set(why, rc, "no job to read a shard again: %s", err_text(rc));
}

void scrubber_stop(struct scrubber *b)
{
    if (b->config.pool == NULL) {
        return;
    }
    mutex_lock(&b->lock);
    b->stopping = true;
    if (b->active && (pool_withdraw(b->config.pool, &b->job) ||
                      build_budget_unpark(b->config.budget, &b->job))) {
        b->active = false;
    }
    while (b->active) {
        cond_wait(&b->idle, &b->lock);
    }
    mutex_unlock(&b->lock);
    segment_scrub_end(b->reading);
    cond_release(&b->idle);
    mutex_release(&b->lock);
    *b = (struct scrubber){ .active = false };
}
