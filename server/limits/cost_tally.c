/* A batch begins with one unit of a quota that only this process uses, and whose size is the
 * batch's number. So the ledger refuses a batch that comes again, as it refuses any overdraft. */
#include "server/limits/cost_tally.h"

#include "base/job.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/thread.h"
#include "limit/money.h"
#include "server/catalog/catalog_command.h"
#include "server/directory/vitals.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#define DAY_S UINT64_C(86400)
#define PATIENCE_NS (5 * NS_PER_S)
#define SEND_AFTER_MS 1000
#define BATCH_MAX (LEDGER_ASKS_MAX - 1)

struct cost_tally {
    struct directory *directory;
    const struct clock *clock;
    struct job job;
    struct mutex mutex;
    struct cond changed;
    /* The mutex guards these. */
    struct buf waiting; /* an array of struct catalog_ledger_entry, sorted by budget */
    bool is_sending;
    bool has_batch; /* It has not been confirmed. */
    /* These belong to the thread that is sending. */
    struct catalog_ledger_entry batch[BATCH_MAX];
    size_t batch_len;
    struct catalog_ledger_entry serial; /* `taken` is the number of the batch */
};

static uint64_t now_s(const struct cost_tally *t)
{
    return directory_time_s(t->directory, TIME_OF_QUOTAS);
}

static uint64_t month_begin_s(uint64_t at_s, int months_later)
{
    const time_t at = (time_t)at_s;
    struct tm now;
    (void)gmtime_r(&at, &now);
    struct tm first = { .tm_year = now.tm_year, .tm_mon = now.tm_mon + months_later, .tm_mday = 1 };
    return (uint64_t)timegm(&first);
}

/* The entry ends so late that the ledger keeps it for COST_MONTHS. No rule has its name. */
struct catalog_ledger_entry cost_tally_entry(struct slice tenant, uint64_t now_s,
                                             unsigned months_ago, uint64_t *month_s)
{
    const uint64_t begin_s = month_begin_s(now_s, -(int)months_ago);
    struct limit_rule rule = { .unit = LIMIT_MONEY };
    (void)snprintf(rule.name, sizeof(rule.name), "(cost %u)", (unsigned)(begin_s / DAY_S));
    if (month_s != NULL) {
        *month_s = begin_s;
    }
    return (struct catalog_ledger_entry){ .budget = ledger_budget(LIMIT_TENANT, tenant, &rule),
                                          .ends_s = month_begin_s(begin_s, COST_MONTHS) };
}

/* --- adding ----------------------------------------------------------------------------------- */

static struct catalog_ledger_entry *waiting_list(const struct cost_tally *t, size_t *len)
{
    *len = t->waiting.len / sizeof(struct catalog_ledger_entry);
    return (struct catalog_ledger_entry *)(void *)t->waiting.data;
}

static enum shoal_err add_entry(struct cost_tally *t, const struct catalog_ledger_entry *entry)
{
    size_t len = 0;
    struct catalog_ledger_entry *list = waiting_list(t, &len);
    size_t at = 0;
    LOWER_BOUND(at, len, list[at].budget < entry->budget);
    if (at < len && list[at].budget == entry->budget) {
        list[at].taken = money_add(list[at].taken, 1, entry->taken);
        return SHOAL_OK;
    }
    const enum shoal_err rc = buf_append(&t->waiting, entry, sizeof(*entry));
    t->waiting.failed = SHOAL_OK; /* What it holds stays good. */
    if (rc == SHOAL_OK) {
        list = waiting_list(t, &len);
        memmove(&list[at + 1], &list[at], (len - 1 - at) * sizeof(*list));
        list[at] = *entry;
    }
    return rc;
}

void cost_tally_add(struct cost_tally *t, struct slice tenant, uint64_t cost)
{
    struct catalog_ledger_entry entry = cost_tally_entry(tenant, now_s(t), 0, NULL);
    entry.taken = cost;
    mutex_lock(&t->mutex);
    const bool was_idle = t->waiting.len == 0;
    const enum shoal_err rc = add_entry(t, &entry);
    if (was_idle) {
        job_wake_in(&t->job, SEND_AFTER_MS);
    }
    mutex_unlock(&t->mutex);
    if (rc != SHOAL_OK) {
        char name[LIMIT_TENANT_MAX + 1];
        const struct money_text amount = money_print(cost);
        (void)slice_put(name, sizeof(name), 0, tenant);
        log_warn("there is no room to count a cost in its month", LOG_STR("tenant", name),
                 LOG_STR("cost", amount.text));
    }
}

/* --- sending ---------------------------------------------------------------------------------- */

/* The mutex is held. */
static void take_batch(struct cost_tally *t)
{
    size_t len = 0;
    const struct catalog_ledger_entry *list = waiting_list(t, &len);
    t->batch_len = len < BATCH_MAX ? len : BATCH_MAX;
    memcpy(t->batch, list + len - t->batch_len, t->batch_len * sizeof(*list));
    t->waiting.len -= t->batch_len * sizeof(*list);
    t->has_batch = true;
    if (now_s(t) >= t->serial.ends_s) { /* The ledger will drop the entry. */
        t->serial = (struct catalog_ledger_entry){ .budget = rand_u64(rand_system()),
                                                   .ends_s = now_s(t) + DAY_S };
    }
    t->serial.taken++;
}

static enum shoal_err send_batch(struct cost_tally *t, uint64_t deadline_ns, struct errbuf *why)
{
    struct buf command = buf_make(CATALOG_COMMAND_MAX);
    uint64_t value = 0;
    (void)catalog_command_charge(&command, &t->serial, t->batch, t->batch_len,
                                 directory_time_s(t->directory, TIME_TO_DELETE));
    const enum shoal_err rc = directory_propose_printed(t->directory, &command, deadline_ns, &value,
                                                        why);
    if (rc == SHOAL_ECONFLICT) { /* It was applied before. */
        err_clear(why);
        return SHOAL_OK;
    }
    return rc;
}

/* Only what waits now is sent, so a steady flow of costs cannot hold the caller. */
enum shoal_err cost_tally_flush(struct cost_tally *t, uint64_t deadline_ns, struct errbuf *why)
{
    size_t left = 0;
    enum shoal_err rc = SHOAL_OK;
    SCOPED_LOCK(&t->mutex);
    while (t->is_sending && clock_wait_until(t->clock, &t->changed, &t->mutex, deadline_ns)) {
    }
    if (t->is_sending) {
        return err_set(why, SHOAL_ETIMEOUT, "the catalog has not taken the last costs yet");
    }
    t->is_sending = true;
    (void)waiting_list(t, &left);
    while (rc == SHOAL_OK && (t->has_batch || left > 0)) {
        if (!t->has_batch) {
            take_batch(t);
            left -= left < t->batch_len ? left : t->batch_len;
        }
        mutex_unlock(&t->mutex);
        rc = send_batch(t, deadline_ns, why);
        mutex_lock(&t->mutex);
        t->has_batch = rc != SHOAL_OK;
    }
    t->is_sending = false;
    cond_broadcast(&t->changed);
    if (t->has_batch || t->waiting.len > 0) {
        job_wake_in(&t->job, SEND_AFTER_MS);
    }
    return rc;
}

void cost_tally_drain(struct cost_tally *t)
{
    struct errbuf why = { 0 };
    const enum shoal_err rc = t == NULL
                                  ? SHOAL_OK
                                  : cost_tally_flush(t, clock_mono_ns(t->clock) + NS_PER_S, &why);
    if (rc != SHOAL_OK) {
        log_warn("the last costs of requests may be missing from their month", LOG_ERR(rc, &why));
    }
}

static enum shoal_err run(void *arg, struct errbuf *why)
{
    struct cost_tally *t = arg;
    return cost_tally_flush(t, clock_mono_ns(t->clock) + PATIENCE_NS, why);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err cost_tally_new(struct directory *directory, const struct clock *clock,
                              struct cost_tally **out, struct errbuf *why)
{
    *out = NULL;
    struct cost_tally *t = mem_calloc(1, sizeof(*t));
    TRY_ALLOC(t);
    t->directory = directory;
    t->clock = clock;
    mutex_init(&t->mutex);
    cond_init(&t->changed);
    buf_init(&t->waiting, COST_WAITING_MAX * sizeof(struct catalog_ledger_entry));
    t->job = (struct job){
        .name = "costs",
        .run = run,
        .arg = t,
        .first_ms = JOB_WHEN_WOKEN,
        .retry_ms = SEND_AFTER_MS,
        .group = directory_jobs(directory),
        .failure = "the catalog does not take the costs of requests; they wait here",
    };
    const enum shoal_err rc = job_start(&t->job, why);
    if (rc != SHOAL_OK) {
        cost_tally_free(t);
        return rc;
    }
    *out = t;
    return SHOAL_OK;
}

void cost_tally_free(struct cost_tally *t)
{
    if (t == NULL) {
        return;
    }
    job_stop(&t->job);
    buf_release(&t->waiting);
    cond_release(&t->changed);
    mutex_release(&t->mutex);
    mem_free(t);
}
