#include "server/limits/quota_client.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "limit/ledger.h"

#include <assert.h>

#define NS_PER_S UINT64_C(1000000000)
/* For the catalog, which may be choosing a leader; and when the whole cluster may be ending. */
#define PATIENCE_NS (5 * NS_PER_S)
#define LAST_PATIENCE_NS NS_PER_S
/* For what no request waits for; and where nobody uses anything. */
#define REST_NS (NS_PER_S / 10)
#define IDLE_NS NS_PER_S

struct quota_client {
    struct limiter *limiter;
    struct directory *directory;
    const struct clock *clock;
    struct thread thread;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    bool is_closing; /* all is to be given back */
    bool is_closed;  /* it was */
    bool is_ending;
    /* the thread's own */
    bool is_away; /* the catalog did not answer the last time */
    struct ledger_place places[LEDGER_BATCH];
    struct ledger_ask asks[LEDGER_BATCH];
    struct ledger_grant grants[LEDGER_BATCH];
};

/* When a day or a month ends, by the clock that the limiter has. */
static uint64_t mono_of(const struct quota_client *b, uint64_t wall_s)
{
    const uint64_t wall_ns = clock_wall_ns(b->clock);
    const uint64_t at_ns = wall_s * NS_PER_S;
    return clock_mono_ns(b->clock) + (at_ns > wall_ns ? at_ns - wall_ns : 0);
}

static void note_answer(struct quota_client *b, enum shoal_err rc, const struct errbuf *why)
{
    if (rc != SHOAL_OK && !b->is_away) {
        log_warn("the catalog does not lend from quotas of days and months; requests that need "
                 "more than is here are refused",
                 LOG_ERR(rc, why));
    } else if (rc == SHOAL_OK && b->is_away) {
        log_info("the catalog lends from quotas again");
    }
    b->is_away = rc != SHOAL_OK;
}

/* True when there may be more to ask. */
static bool ask(struct quota_client *b, bool all)
{
    struct errbuf why = { 0 };
    const uint64_t asked_ns = clock_mono_ns(b->clock);
    const size_t len = limiter_ledger_asks(b->limiter, asked_ns, clock_wall_ns(b->clock) / NS_PER_S,
                                           all, b->places, b->asks, LEDGER_BATCH);
    if (len == 0) {
        return false;
    }
    const enum shoal_err rc = directory_lend(b->directory, b->asks, len,
                                             asked_ns + (all ? LAST_PATIENCE_NS : PATIENCE_NS),
                                             b->grants, &why);
    note_answer(b, rc, &why);
    for (size_t i = 0; i < len; i++) {
        limiter_ledger_answer(b->limiter, &b->places[i], rc == SHOAL_OK ? &b->grants[i] : NULL,
                              mono_of(b, b->places[i].ends_s), clock_mono_ns(b->clock));
    }
    return len == LEDGER_BATCH;
}

static void run(void *arg)
{
    struct quota_client *b = arg;
    for (;;) {
        mutex_lock(&b->mutex);
        const bool is_ending = b->is_ending;
        const bool is_closing = b->is_closing;
        mutex_unlock(&b->mutex);
        if (is_ending) {
            return;
        }
        while (ask(b, is_closing)) {
        }
        mutex_lock(&b->mutex);
        b->is_closed = is_closing;
        cond_broadcast(&b->changed);
        mutex_unlock(&b->mutex);
        limiter_ledger_await(b->limiter, b->clock,
                             clock_mono_ns(b->clock) +
                                 (limiter_tenants(b->limiter) > 0 ? REST_NS : IDLE_NS));
    }
}

void quota_client_drain(struct quota_client *b)
{
    mutex_lock(&b->mutex);
    b->is_closing = true;
    mutex_unlock(&b->mutex);
    limiter_ledger_wake(b->limiter);
    mutex_lock(&b->mutex);
    while (!b->is_closed) {
        cond_wait(&b->changed, &b->mutex);
    }
    mutex_unlock(&b->mutex);
}

enum shoal_err quota_client_new(struct limiter *limiter, struct directory *directory,
                                const struct clock *clock, struct quota_client **out,
                                struct errbuf *why)
{
    *out = NULL;
    struct quota_client *b = mem_calloc(1, sizeof(*b));
    if (b == NULL) {
        return SHOAL_ENOMEM;
    }
    b->limiter = limiter;
    b->directory = directory;
    b->clock = clock;
    mutex_init(&b->mutex);
    cond_init(&b->changed);
    const enum shoal_err rc = thread_start(&b->thread, "quotas", run, b, why);
    if (rc != SHOAL_OK) {
        quota_client_free(b);
        return rc;
    }
    *out = b;
    return SHOAL_OK;
}

void quota_client_free(struct quota_client *b)
{
    if (b == NULL) {
        return;
    }
    mutex_lock(&b->mutex);
    b->is_ending = true;
    mutex_unlock(&b->mutex);
    limiter_ledger_wake(b->limiter);
    thread_join(&b->thread);
    cond_release(&b->changed);
    mutex_release(&b->mutex);
    mem_free(b);
}
