#include "server/gateway/readers_log.h"

#include "base/log.h"
#include "base/order.h"
#include "server/gateway/protected_point.h"

/* A request waits so long for the catalog. */
#define REQUEST_WAIT_NS (2 * NS_PER_S)
#define JOB_WAIT_NS (10 * NS_PER_S)
#define RETRY_MS 500
#define WAITING_MAX ((size_t)1 << 22)

static enum shoal_err add_all(struct protections *to, const struct protections *from)
{
    for (size_t i = 0; i < from->len; i++) {
        TRY(protections_add(to, from->list[i]));
    }
    return SHOAL_OK;
}

/* --- the job ---------------------------------------------------------------------------------- */

static enum shoal_err copy_waiting(struct readers_log *log, struct protections *out)
{
    SCOPED_LOCK(&log->mutex);
    return add_all(out, &log->waiting);
}

/* Requests only append, so the entries that were written are still the first. */
static enum shoal_err write_waiting(void *arg, struct errbuf *why)
{
    struct readers_log *log = arg;
    SCOPED(protections_release) struct protections p = protections_make();
    TRY(copy_waiting(log, &p));
    const uint64_t deadline_ns = clock_mono_ns(log->clock) + JOB_WAIT_NS + (p.len * NS_PER_MS);
    TRY(protection_log_write(log->directory, &p, deadline_ns, why));
    SCOPED_LOCK(&log->mutex);
    log->waiting.len -= p.len;
    if (log->waiting.len > 0) {
        memmove(log->waiting.list, log->waiting.list + p.len, log->waiting.len * sizeof(*p.list));
    } else {
        protections_release(&log->waiting);
        log->waiting = protections_make();
    }
    return SHOAL_OK;
}

static enum shoal_err defer(struct readers_log *log, const struct protections *p,
                            struct errbuf *why)
{
    SCOPED_LOCK(&log->mutex);
    if (log->waiting.len + p->len > WAITING_MAX) {
        return err_set(why, SHOAL_EUNAVAILABLE, "too many changes wait for the catalog");
    }
    TRY(add_all(&log->waiting, p));
    TRY(log->has_job ? SHOAL_OK : job_start(&log->job, why));
    log->has_job = true;
    job_wake(&log->job);
    return SHOAL_OK;
}

static bool has_waiting(struct readers_log *log)
{
    SCOPED_LOCK(&log->mutex);
    return log->waiting.len > 0;
}

/* --- the listener ----------------------------------------------------------------------------- */

static uint64_t now(struct readers_listener *l)
{
    return protection_log_now(((struct readers_log *)l)->directory);
}

static enum shoal_err tell(struct readers_listener *l, const struct collection *c,
                           const struct query_context *ctx, const struct query_records *points,
                           uint64_t time_us, struct errbuf *why)
{
    struct readers_log *log = (struct readers_log *)l;
    SCOPED(protections_release) struct protections p = protections_make();
    const uint64_t until_ns = min_u64(ctx->deadline_ns,
                                      clock_mono_ns(log->clock) + REQUEST_WAIT_NS);
    TRY(protected_points_add(&p, c, points, time_us, ctx->arena));
    if (has_waiting(log) || protection_log_write(log->directory, &p, until_ns, NULL) != SHOAL_OK) {
        TRY(defer(log, &p, why));
    }
    return protected_points_check(log->directory, c, why);
}

void readers_log_init(struct readers_log *log, struct directory *d, const struct clock *clock)
{
    *log = (struct readers_log){
        .listener = { now, tell },
        .directory = d,
        .clock = clock,
        .job = { .name = "readers-log",
                 .run = write_waiting,
                 .arg = log,
                 .retry_ms = RETRY_MS,
                 .group = directory_jobs(d),
                 .failure = "the catalog lacks changes of readers, so a restore may undo them" },
        .waiting = protections_make(),
    };
    mutex_init(&log->mutex);
}

void readers_log_release(struct readers_log *log)
{
    job_stop(&log->job);
    if (log->waiting.len > 0) {
        log_error("the catalog has never learnt of some changes of readers; make a backup soon",
                  LOG_U64("points_and_documents", log->waiting.len));
    }
    protections_release(&log->waiting);
    mutex_release(&log->mutex);
}
