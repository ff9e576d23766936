#include "server/service/operation_counters.h"

#include "base/err_cause.h"
#include "base/mem.h"
#include "server/directory/problems.h"
#include "server/service/call.h"

#include <stdatomic.h>
#include <stdio.h>

/* A series of failures is a problem with this lead over the successes, and ends when they have made
 * up for it. The lead is capped, so that a long outage ends soon. */
#define LEAD_MIN 3
#define LEAD_MAX 16
#define FAILING_NS (10 * NS_PER_S)
#define RECOVERED_NS (5 * NS_PER_S)

/* Statuses with a counter at hand; others are looked up each time. */
static const unsigned statuses[] = { 200, 202, 400, 401, 403, 404, 405, 408,
                                     409, 413, 422, 429, 500, 501, 503, 507 };
#define STATUSES_LEN (sizeof(statuses) / sizeof(statuses[0]))

/* What by_status does not tell. Relaxed atomics: what is read of them together may be one request
 * apart. */
struct call_times {
    atomic_uint_fast64_t total_us, last_s;
};

/* Metrics are made when first needed, so that /metrics tells of operations that are used. */
struct operation_stats {
    struct call_times times[STATUSES_LEN];
    struct metric_counter *_Atomic by_status[STATUSES_LEN];
    struct metric_histogram *_Atomic seconds;
    struct metric_histogram *_Atomic stages[STAGES_LEN];
    atomic_uint lead; /* of its series of failures; concurrent calls may count as one */
    _Atomic uint64_t failing_since_ns, failed_ns;
};

struct operation_counters {
    struct metrics *metrics;
    const struct clock *clock;
    struct operation_stats stats[OPERATIONS_MAX + 1]; /* one for each operation, and one for none */
};

enum shoal_err operation_counters_new(struct metrics *metrics, const struct clock *clock,
                                      struct operation_counters **out)
{
    struct operation_counters *t = mem_calloc(1, sizeof(*t));
    *out = t;
    if (t == NULL) {
        return SHOAL_ENOMEM;
    }
    t->metrics = metrics;
    t->clock = clock;
    return SHOAL_OK;
}

void operation_counters_free(struct operation_counters *t)
{
    mem_free(t);
}

static struct metric_counter *make_counter(struct operation_counters *t,
                                           const struct operation *operation, unsigned status)
{
    char text[16];
    snprintf(text, sizeof(text), "%u", status);
    const struct metric_label labels[] = {
        { "method", operation == NULL ? "any" : operation->method },
        { "route", operation == NULL ? "none" : operation->path },
        { "status", text },
    };
    const struct metric_desc desc = { .name = "shoal_rest_requests_total",
                                      .help = "Requests of the HTTP API, by any carrier.",
                                      .labels = labels,
                                      .labels_len = 3 };
    struct metric_counter *counter = NULL;
    (void)metrics_counter(t->metrics, &desc, &counter);
    return counter;
}

/* Without a stage, the histogram is that of the whole request. */
static struct metric_histogram *make_seconds(struct operation_counters *t,
                                             const struct operation *operation, const char *stage)
{
    const struct metric_label labels[] = {
        { "method", operation == NULL ? "any" : operation->method },
        { "route", operation == NULL ? "none" : operation->path },
        { "stage", stage },
    };
    const struct metric_desc whole = { .name = "shoal_rest_request_seconds",
                                       .help = "Time from a request's first line to its answer.",
                                       .labels = labels,
                                       .labels_len = 2 };
    const struct metric_desc part = { .name = "shoal_rest_stage_seconds",
                                      .help = "Time of a request's handler by what it was spent "
                                              "on.",
                                      .labels = labels,
                                      .labels_len = 3 };
    struct metric_histogram *seconds = NULL;
    (void)metrics_seconds(t->metrics, stage == NULL ? &whole : &part, &seconds);
    return seconds;
}

static void add_stages(struct operation_counters *t, struct operation_stats *stats,
                       const struct operation *operation, const uint64_t *stage_ns)
{
    static const char *const names[] = { "parse", "plan", "embed", "shards", "merge", "write" };
    for (size_t i = 0; i < STAGES_LEN; i++) {
        if (stage_ns[i] == 0) {
            continue;
        }
        struct metric_histogram *seconds = stats->stages[i];
        if (seconds == NULL) {
            seconds = make_seconds(t, operation, names[i]);
            stats->stages[i] = seconds;
        }
        metric_observe(seconds, (double)stage_ns[i] / 1e9);
    }
}

void operation_counters_add(struct operation_counters *t, const struct operation *operation,
                            unsigned status, uint64_t took_ns, const uint64_t *stage_ns)
{
    struct operation_stats *stats =
        &t->stats[operation == NULL ? OPERATIONS_MAX : operation_index(operation)];
    size_t i = 0;
    while (i < STATUSES_LEN && statuses[i] != status) {
        i++;
    }
    /* Two threads may both make a series: the registry gives both the same. */
    struct metric_counter *counter = i < STATUSES_LEN ? stats->by_status[i] : NULL;
    if (counter == NULL) {
        counter = make_counter(t, operation, status);
        if (i < STATUSES_LEN) {
            stats->by_status[i] = counter;
        }
    }
    struct metric_histogram *seconds = stats->seconds;
    if (seconds == NULL) {
        seconds = make_seconds(t, operation, NULL);
        stats->seconds = seconds;
    }
    add_stages(t, stats, operation, stage_ns);
    metric_add(counter, 1);
    metric_observe(seconds, (double)took_ns / 1e9);
    if (i < STATUSES_LEN) {
        struct call_times *counted = &stats->times[i];
        atomic_fetch_add_explicit(&counted->total_us, took_ns / 1000, memory_order_relaxed);
        atomic_store_explicit(&counted->last_s, clock_wall_ns(t->clock) / 1000000000u,
                              memory_order_relaxed);
    }
}

/* Limits of a tenant or a disk, a client that has left or gave under a second, and a wait for
 * maintenance that the client has ended are no failures of the server. Nor is an unknown model,
 * unless it is a collection's own. */
static bool has_failed(const struct call *call, unsigned status, uint64_t now_ns)
{
    const struct operation *op = call->operation;
    const enum shoal_err rc = call->why.code;
    if (call->collection == NULL && err_has_cause(&call->why, ERR_CAUSE_MODEL_UNKNOWN)) {
        return false;
    }
    if (status == 408 || rc == SHOAL_ETIMEOUT) {
        return now_ns - call->start_ns >= NS_PER_S / 10 * 9 &&
               (op->right == NEEDS_READ || op->right == NEEDS_WRITE ||
                (op->flags & OPERATION_SLOW) == 0);
    }
    return status >= 500 && status != 501 && status != 507 && rc != SHOAL_ECANCELED &&
           rc != SHOAL_ETOOBIG && (rc != SHOAL_EBUSY || call->ctx.flow == 0);
}

void operation_counters_watch(struct operation_counters *t, const struct call *call,
                              unsigned status, uint64_t now_ns)
{
    const struct operation *op = call->operation;
    struct operation_stats *s = &t->stats[operation_index(op)];
    unsigned lead = s->lead;
    if (status < 400 && lead > 0) {
        s->lead = lead = now_ns > s->failed_ns + RECOVERED_NS ? 0 : lead - 1;
        if (lead == 0) {
            problem_clear(call_directory(call), PROBLEM_REQUESTS, "", op->name);
        }
    } else if (status >= 400 && op->right != NEEDS_NOTHING && has_failed(call, status, now_ns)) {
        if (lead == 0 || call->start_ns > s->failed_ns + OPERATION_FAILURE_NS) {
            s->failing_since_ns = call->start_ns;
            lead = 0;
        }
        s->lead = lead += lead < LEAD_MAX;
        s->failed_ns = now_ns;
        /* The text may quote data, which must stay in its zones. */
        const bool is_zoned = (call->ctx.zones != NULL && call->ctx.zones->is_limited) ||
                              (call->collection != NULL && call->collection->zones.is_limited);
        if (lead >= LEAD_MIN && now_ns >= s->failing_since_ns + FAILING_NS) {
            problem_report(call_directory(call), PROBLEM_REQUESTS, "", op->name,
                           "most requests fail, the last with %u: %s", status,
                           is_zoned ? "the log has the error" : call->why.text);
        }
    }
}

void operation_counters_each(const struct operation_counters *t, operation_count_fn *each,
                             void *arg)
{
    const struct operation_list all = operation_all();
    for (size_t i = 0; i < all.len * STATUSES_LEN; i++) {
        const struct operation_stats *stats = &t->stats[i / STATUSES_LEN];
        const struct call_times *counted = &stats->times[i % STATUSES_LEN];
        const struct metric_counter *counter = stats->by_status[i % STATUSES_LEN];
        const struct operation_count told = {
            .operation = &all.list[i / STATUSES_LEN],
            .status = statuses[i % STATUSES_LEN],
            .count = metric_counter_value(counter),
            .total_us = atomic_load_explicit(&counted->total_us, memory_order_relaxed),
            .last_s = atomic_load_explicit(&counted->last_s, memory_order_relaxed),
        };
        if (told.count > 0) {
            each(arg, &told);
        }
    }
}
