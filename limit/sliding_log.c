/* Sliding log: when everything was used that still counts, the earliest first. What is used at one
 * instant is one entry.
 *
 * What is taken by asking is never more than the quota, so the log has room for it however small
 * the pieces are. Only debts can be more: once the log is full, they go to the latest entry, which
 * then counts for a little longer than it should. */
#include "limit/algorithm.h"

#include <assert.h>

/* Entries beyond the quota, for debts. */
#define SPARE 8
#define USED_MAX (UINT64_C(1) << 63)

struct log_use {
    uint64_t at_ns;
    uint64_t amount; /* 1.. */
};

struct use_log {
    uint64_t sum;   /* of all amounts */
    uint32_t first; /* place of the earliest entry in the ring */
    uint32_t len;
    struct log_use ring[];
};

static uint32_t ring_size(const struct limit_rule *rule)
{
    return (uint32_t)rule->quota + SPARE;
}

/* The i-th entry, from the earliest. */
static uint32_t place_of(const struct limit_rule *rule, const struct use_log *log, uint32_t i)
{
    assert(i < log->len);
    return (log->first + i) % ring_size(rule);
}

static uint64_t window_ns(const struct limit_rule *rule)
{
    return rule->window_s * NS_PER_S;
}

/* From then on the i-th entry does not count. */
static uint64_t ends_at_ns(const struct limit_rule *rule, const struct use_log *log, uint32_t i)
{
    const uint64_t at_ns = log->ring[place_of(rule, log, i)].at_ns;
    return at_ns < LIMIT_AT_NEVER - window_ns(rule) ? at_ns + window_ns(rule) : LIMIT_AT_NEVER;
}

static enum shoal_err log_check(const struct limit_rule *rule, struct errbuf *why)
{
    if (rule->quota > LIMIT_LOG_QUOTA_MAX) {
        return err_set(
            why, SHOAL_EVALIDATION,
            "rule \"%s\": sliding_log keeps up to %u entries a name; take sliding_counter "
            "for a larger quota",
            rule->name, LIMIT_LOG_QUOTA_MAX);
    }
    return limit_fixed_window.check(rule, why);
}

static size_t log_state_size(const struct limit_rule *rule)
{
    return sizeof(struct use_log) + ring_size(rule) * sizeof(struct log_use);
}

/* Entries that do not count any more, and their sum. */
static uint32_t count_ended(const struct limit_rule *rule, const struct use_log *log,
                            uint64_t now_ns, uint64_t *sum)
{
    uint32_t n = 0;
    *sum = 0;
    while (n < log->len && ends_at_ns(rule, log, n) <= now_ns) {
        *sum += log->ring[place_of(rule, log, n++)].amount;
    }
    return n;
}

static uint64_t log_ready_at_ns(const struct limit_rule *rule, const void *state, uint64_t amount,
                                uint64_t now_ns)
{
    const struct use_log *log = state;
    uint64_t ended;
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    uint32_t n = count_ended(rule, log, now_ns, &ended);
    uint64_t used = log->sum - ended;
    uint64_t at_ns = now_ns;
    while (used > rule->quota - amount) {
        at_ns = ends_at_ns(rule, log, n);
        used -= log->ring[place_of(rule, log, n++)].amount;
    }
    return at_ns < LIMIT_AT_NEVER ? at_ns : LIMIT_AT_NEVER - 1;
}

static void drop_ended(const struct limit_rule *rule, struct use_log *log, uint64_t now_ns)
{
    uint64_t sum;
    const uint32_t n = count_ended(rule, log, now_ns, &sum);
    log->first = (log->first + n) % ring_size(rule);
    log->len -= n;
    log->sum -= sum;
}

static void log_take(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t now_ns)
{
    struct use_log *log = state;
    drop_ended(rule, log, now_ns);
    amount = limit__least(amount, USED_MAX - log->sum);
    if (amount == 0) {
        return;
    }
    log->sum += amount;
    if (log->len > 0) {
        struct log_use *last = &log->ring[place_of(rule, log, log->len - 1)];
        if (log->len == ring_size(rule) || last->at_ns >= now_ns) {
            last->at_ns = last->at_ns > now_ns ? last->at_ns : now_ns;
            last->amount += amount;
            return;
        }
    }
    log->len++;
    log->ring[place_of(rule, log, log->len - 1)] = (struct log_use){ .at_ns = now_ns,
                                                                     .amount = amount };
}

/* Closes the gap from behind: what is given back was mostly taken a moment ago. */
static void remove_entry(const struct limit_rule *rule, struct use_log *log, uint32_t i)
{
    for (; i + 1 < log->len; i++) {
        log->ring[place_of(rule, log, i)] = log->ring[place_of(rule, log, i + 1)];
    }
    log->len--;
}

/* An owner enters a use when its lease ends, and a changed rule when it takes over. So a refund
 * comes out of the entries from its instant on, and then out of earlier ones, which end sooner. */
static void log_give(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t taken_ns,
                     uint64_t now_ns)
{
    struct use_log *log = state;
    if (limit__less(now_ns, taken_ns) >= window_ns(rule)) {
        return; /* Its entry has ended. */
    }
    uint32_t i = log->len;
    while (i > 0 && log->ring[place_of(rule, log, i - 1)].at_ns >= taken_ns) {
        i--;
    }
    while (amount > 0 && log->len > 0) {
        i = i < log->len ? i : log->len - 1;
        struct log_use *e = &log->ring[place_of(rule, log, i)];
        const uint64_t back = limit__least(amount, e->amount);
        e->amount -= back;
        log->sum -= back;
        amount -= back;
        if (e->amount == 0) {
            remove_entry(rule, log, i);
        }
    }
}

static uint64_t log_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct use_log *log = state;
    uint64_t ended;
    (void)count_ended(rule, log, now_ns, &ended);
    return log->sum - ended;
}

static uint64_t log_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    return limit__less(rule->quota, log_used(rule, state, now_ns));
}

static uint64_t log_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct use_log *log = state;
    return log->len == 0 ? 0 : ends_at_ns(rule, log, log->len - 1);
}

static void log_copy(const struct limit_rule *rule, void *state, const struct limit_rule *from,
                     const void *from_state)
{
    const struct use_log *was = from_state;
    *(struct use_log *)state = (struct use_log){ .len = 0 };
    /* A ring full of later entries is over the quota for as long as the earlier ones count. */
    for (uint32_t i = (uint32_t)limit__less(was->len, ring_size(rule)); i < was->len; i++) {
        const struct log_use *use = &was->ring[place_of(from, was, i)];
        log_take(rule, state, use->amount, use->at_ns);
    }
}

const struct limit_algorithm limit_sliding_log = {
    .name = "sliding_log",
    .check = log_check,
    .state_size = log_state_size,
    .ready_at_ns = log_ready_at_ns,
    .take = log_take,
    .give = log_give,
    .left = log_left,
    .full_at_ns = log_full_at_ns,
    .used = log_used,
    .copy = log_copy,
};
