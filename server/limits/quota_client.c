#include "server/limits/quota_client.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "limit/ledger.h"
#include "server/directory/directory_version.h"
#include "server/directory/vitals.h"

/* The catalog gets time to elect a leader, but less at the end, when the whole cluster may stop. */
#define PATIENCE_NS (5 * NS_PER_S)
#define LAST_PATIENCE_NS NS_PER_S
/* The job rests so long unless a request wakes it, and longer while there are no tenants. */
#define REST_MS 100
#define IDLE_MS 1000

struct quota_client {
    struct limiter *limiter;
    struct directory *directory;
    const struct clock *clock;
    struct job job;
    _Atomic bool is_draining; /* All reservations are to be returned. */
    struct mutex mutex;       /* It is held while the catalog is asked, and guards the rest. */
    bool is_away;             /* The catalog did not answer the last time. */
    struct ledger_place places[LEDGER_BATCH];
    struct ledger_ask asks[LEDGER_BATCH];
    struct ledger_grant grants[LEDGER_BATCH];
};

/* Converts the end of a day or a month to the limiter's monotonic time. */
static uint64_t mono_of(const struct quota_client *c, uint64_t wall_s)
{
    const uint64_t wall_ns = directory_time_ns(c->directory, TIME_OF_QUOTAS);
    const uint64_t at_ns = wall_s * NS_PER_S;
    return clock_mono_ns(c->clock) + (at_ns > wall_ns ? at_ns - wall_ns : 0);
}

static void note_answer(struct quota_client *c, enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK && !c->is_away) {
        log_warn("the catalog does not lend from quotas of days and months; requests that need "
                 "more than is here are refused",
                 LOG_ERR(rc, why));
    } else if (rc == SHOAL_OK && c->is_away) {
        log_info("the catalog lends from quotas again");
    }
    c->is_away = rc != SHOAL_OK;
}

/* While processes of 0.6.0 take part, all count in the budgets that those know. */
static void use_formers_if_mixed(struct quota_client *c, size_t len)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(c->directory);
    if (m->cluster_version >= CLUSTER_0_7 || directory_version(c->directory) >= CLUSTER_0_7) {
        return;
    }
    for (struct ledger_ask *a = c->asks; a < c->asks + len; a++) {
        a->budget = a->formers[0] != 0 ? a->formers[0] : a->budget;
        a->formers[0] = 0;
    }
}

/* Sends one batch of requests to the catalog. Returns true if there may be more. */
static bool ask(struct quota_client *c, bool all)
{
    struct errbuf why = { 0 };
    const uint64_t asked_ns = clock_mono_ns(c->clock);
    const size_t len = limiter_ledger_asks(c->limiter, asked_ns,
                                           directory_time_s(c->directory, TIME_OF_QUOTAS), all,
                                           c->places, c->asks, LEDGER_BATCH);
    if (len == 0) {
        return false;
    }
    use_formers_if_mixed(c, len);
    const enum shoal_err rc = directory_lend(c->directory, c->asks, len,
                                             asked_ns + (all ? LAST_PATIENCE_NS : PATIENCE_NS),
                                             c->grants, &why);
    note_answer(c, rc, &why);
    for (size_t i = 0; i < len; i++) {
        limiter_ledger_answer(c->limiter, &c->places[i], rc == SHOAL_OK ? &c->grants[i] : NULL,
                              mono_of(c, c->places[i].ends_s), clock_mono_ns(c->clock));
    }
    return len == LEDGER_BATCH;
}

static void ask_all(struct quota_client *c)
{
    SCOPED_LOCK(&c->mutex);
    while (ask(c, c->is_draining)) {
    }
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct quota_client *c = arg;
    (void)why;
    ask_all(c);
    job_wake_in(&c->job, limiter_tenants(c->limiter) > 0 ? REST_MS : IDLE_MS);
    return SHOAL_OK;
}

void quota_client_drain(struct quota_client *c)
{
    c->is_draining = true;
    ask_all(c);
}

enum shoal_err quota_client_new(struct limiter *limiter, struct directory *directory,
                                const struct clock *clock, struct quota_client **out,
                                struct errbuf *why)
{
    *out = NULL;
    struct quota_client *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    c->limiter = limiter;
    c->directory = directory;
    c->clock = clock;
    mutex_init(&c->mutex);
    /* It is in no group, because requests need their answers until the process ends. */
    c->job = (struct job){ .name = "quotas", .run = run, .arg = c };
    limiter_set_ledger_job(limiter, &c->job);
    const enum shoal_err rc = job_start(&c->job, why);
    if (rc != SHOAL_OK) {
        quota_client_free(c);
        return rc;
    }
    *out = c;
    return SHOAL_OK;
}

void quota_client_free(struct quota_client *c)
{
    if (c == NULL) {
        return;
    }
    limiter_set_ledger_job(c->limiter, NULL);
    job_stop(&c->job);
    mutex_release(&c->mutex);
    mem_free(c);
}
