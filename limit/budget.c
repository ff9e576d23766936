#include "limit/budget.h"

#include "limit/lease.h"
#include "limit/money.h"

#include <assert.h>

/* Longer than an owner is waited for (lease.h). */
#define ASK_NS (2 * LEASE_ASK_MS * UINT64_C(1000000))
/* Of English, and of most languages in Latin letters. */
#define BYTES_PER_TOKEN 4

void budget_init(struct budget *b, struct limiter *limiter, const struct limit_who *who,
                 const struct clock *clock)
{
    b->limiter = limiter;
    b->who = who;
    b->clock = clock;
    b->entered = b->request = b->points = (struct limit_reservation){ 0 };
    b->is_late = b->is_nested = false;
    b->told.allowed = true;
    b->told.refused_by = NULL;
    b->told.retry_after_ms = 0;
    b->told.statuses_len = 0;
}

/* --- what is told ----------------------------------------------------------------------------- */

static size_t tell_status(struct limit_decision *told, const struct limit_status *s)
{
    size_t at = 0;
    while (at < told->statuses_len &&
           (told->statuses[at].rule != s->rule || told->statuses[at].kind != s->kind)) {
        at++;
    }
    assert(at < LIMIT_ASKED_MAX); /* there are no more rules */
    told->statuses[at] = *s;
    told->statuses_len += at == told->statuses_len;
    return at;
}

static void tell(struct budget *b, const struct limit_decision *d)
{
    for (size_t i = 0; i < d->statuses_len; i++) {
        const size_t at = tell_status(&b->told, &d->statuses[i]);
        if (!d->allowed && i == d->refused_at) {
            b->told.allowed = false;
            b->told.refused_by = d->refused_by;
            b->told.refused_at = at;
            b->told.retry_after_ms = d->retry_after_ms;
        }
    }
}

/* --- steps ------------------------------------------------------------------------------------ */

/* `begun_ns` is the time of the request's first check, which may be this one. */
static enum shoal_err check_until_answered(struct limiter *l, const struct limit_who *who,
                                           const struct limit_cost *cost, const struct clock *clock,
                                           uint64_t begun_ns, uint64_t now_ns,
                                           struct limit_decision *out)
{
    const uint64_t until_ns = now_ns + ASK_NS;
    struct limit_cost asked = *cost;
    for (;;) {
        /* The next answer may come before the check has ended. */
        const uint64_t seen = limiter_answers(l);
        asked.waited_ns = now_ns - begun_ns;
        const enum shoal_err rc = limiter_check(l, who, &asked, now_ns, out);
        if (rc != SHOAL_OK || !out->is_pending) {
            return rc;
        }
        if (now_ns >= until_ns) {
            return SHOAL_EUNAVAILABLE;
        }
        limiter_await(l, clock, seen, until_ns);
        now_ns = clock_mono_ns(clock);
    }
}

enum shoal_err budget_ask(struct limiter *l, const struct limit_who *who,
                          const struct limit_cost *cost, const struct clock *clock,
                          struct limit_decision *out)
{
    const uint64_t now_ns = clock_mono_ns(clock);
    return check_until_answered(l, who, cost, clock, now_ns, now_ns, out);
}

static enum shoal_err judge(struct budget *b, enum shoal_err rc, const struct limit_decision *d,
                            struct errbuf *why)
{
    if (rc != SHOAL_OK) {
        return err_set(why, rc, "the limits cannot be asked: %s", err_text(rc));
    }
    tell(b, d);
    return d->allowed ? SHOAL_OK : limit_refuse(d, why);
}

static enum shoal_err check(struct budget *b, const struct limit_cost *cost,
                            struct limit_decision *d, struct errbuf *why)
{
    return judge(b, budget_ask(b->limiter, b->who, cost, b->clock, d), d, why);
}

static const struct limit_cost one_request = { .amount = { [LIMIT_REQUESTS] = 1 } };

enum shoal_err budget_begin(struct budget *b, uint64_t *wait_ns, struct errbuf *why)
{
    struct limit_decision d;
    *wait_ns = 0;
    if (b == NULL) {
        return SHOAL_OK;
    }
    b->begun_ns = clock_mono_ns(b->clock);
    const enum shoal_err rc = limiter_check(b->limiter, b->who, &one_request, b->begun_ns, &d);
    if (rc == SHOAL_OK && d.is_pending) {
        b->is_late = true;
        return SHOAL_OK;
    }
    *wait_ns = d.wait_ns;
    if (rc == SHOAL_OK && d.allowed) {
        b->request = d.reservation;
    }
    return judge(b, rc, &d, why);
}

/* Counts the request, now that its thread may wait. */
static enum shoal_err begin_late(struct budget *b, struct errbuf *why)
{
    struct limit_decision d;
    enum shoal_err rc = check_until_answered(b->limiter, b->who, &one_request, b->clock,
                                             b->begun_ns, clock_mono_ns(b->clock), &d);
    rc = judge(b, rc, &d, why);
    if (rc == SHOAL_OK && d.wait_ns > 0) {
        clock_pause_until(b->clock, clock_mono_ns(b->clock) + d.wait_ns);
    }
    if (rc == SHOAL_OK) {
        b->request = d.reservation;
    }
    b->is_late = false;
    return rc;
}

enum shoal_err budget_enter(struct budget *b, uint64_t body_bytes, struct errbuf *why)
{
    if (b == NULL) {
        return SHOAL_OK;
    }
    /* How long the answer will be is not known: there has to be something left. */
    const struct limit_cost cost = { .amount = { [LIMIT_CONCURRENT_REQUESTS] = !b->is_nested,
                                                 [LIMIT_BYTES_WRITTEN] = body_bytes,
                                                 [LIMIT_BYTES_READ] = 1 } };
    const enum shoal_err rc = b->is_late ? begin_late(b, why) : SHOAL_OK;
    return rc == SHOAL_OK ? budget_take(b, &cost, &b->entered, why) : rc;
}

void budget_leave(struct budget *b, uint64_t answer_bytes, bool is_done)
{
    if (b == NULL) {
        return;
    }
    struct limit_cost actual = { .amount = { [LIMIT_BYTES_READ] = answer_bytes } };
    actual.amount[LIMIT_BYTES_WRITTEN] = b->entered.cost.amount[LIMIT_BYTES_WRITTEN];
    const struct limit_cost nothing = { .amount = { 0 } };
    budget_settle(b, &b->entered, is_done ? &actual : &nothing);
}

enum shoal_err budget_take(struct budget *b, const struct limit_cost *cost,
                           struct limit_reservation *out, struct errbuf *why)
{
    struct limit_decision d;
    *out = (struct limit_reservation){ .cost = *cost };
    if (b == NULL) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = check(b, cost, &d, why);
    *out = d.reservation;
    return rc;
}

void budget_settle(struct budget *b, struct limit_reservation *reservation,
                   const struct limit_cost *actual)
{
    if (b != NULL) {
        limiter_settle(b->limiter, b->who, reservation, actual, clock_mono_ns(b->clock));
    }
}

void budget_forget_refusal(struct budget *b)
{
    if (b != NULL) {
        b->told.allowed = true;
        b->told.refused_by = NULL;
        b->told.retry_after_ms = 0;
    }
}

enum shoal_err budget_check_money(struct budget *b, uint64_t millionths, struct errbuf *why)
{
    const struct limit_cost one = { .amount = { [LIMIT_MONEY] = 1 } };
    const struct limit_cost nothing = { .amount = { 0 } };
    struct limit_decision d;
    if (b == NULL || millionths == 0) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = check(b, &one, &d, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    budget_settle(b, &d.reservation, &nothing);
    for (size_t i = 0; i < d.statuses_len; i++) {
        const struct limit_status *s = &d.statuses[i];
        if (!s->rule->dry_run && s->remaining + 1 < millionths) {
            return err_set(why, SHOAL_ELIMITED, "the limit \"%s\" has less than %s in money left",
                           s->rule->name, money_print_millionths(millionths).text);
        }
    }
    return SHOAL_OK;
}

bool budget_counts(const struct budget *b, enum limit_unit unit)
{
    for (size_t i = 0; b != NULL && i < b->who->len; i++) {
        const struct limit_rules *own = b->who->levels[i].rules;
        if (limit_rules_count(own != NULL ? own : limiter_rules(b->limiter), unit)) {
            return true;
        }
    }
    return false;
}

uint64_t budget_left(const struct budget *b, enum limit_unit unit)
{
    const struct limit_cost nothing = { .amount = { 0 } };
    struct limit_cost one = nothing;
    struct limit_decision d;
    uint64_t left = UINT64_MAX;
    one.amount[unit] = 1;
    if (b == NULL) {
        return left;
    }
    if (budget_ask(b->limiter, b->who, &one, b->clock, &d) != SHOAL_OK || !d.allowed) {
        return 0; /* The step that takes from the budget tells why. */
    }
    limiter_settle(b->limiter, b->who, &d.reservation, &nothing, clock_mono_ns(b->clock));
    for (const struct limit_status *s = d.statuses; s < d.statuses + d.statuses_len; s++) {
        left = !s->rule->dry_run && s->remaining < left ? s->remaining + 1 : left;
    }
    return left;
}

enum shoal_err budget_spend(struct budget *b, enum limit_unit unit, uint64_t amount,
                            struct errbuf *why)
{
    struct limit_cost cost = { .amount = { 0 } };
    struct limit_reservation all;
    cost.amount[unit] = amount;
    const enum shoal_err rc = budget_take(b, &cost, &all, why);
    if (rc == SHOAL_OK && b != NULL && unit == LIMIT_POINTS_WRITTEN && amount > 0) {
        b->points = all;
    }
    return rc;
}

static void settle_more(struct budget *b, struct limit_reservation *reservation,
                        enum limit_unit unit, uint64_t more)
{
    if (more > 0) {
        struct limit_cost actual = reservation->cost;
        actual.amount[unit] += more;
        budget_settle(b, reservation, &actual);
    }
}

void budget_add_work(struct budget *b, uint64_t steps, uint64_t points)
{
    if (b != NULL) {
        settle_more(b, &b->request, LIMIT_REQUESTS, steps / BUDGET_REQUEST_STEPS);
        settle_more(b, &b->points, LIMIT_POINTS_WRITTEN, points);
    }
}

enum shoal_err budget_take_texts(struct budget *b, enum limit_unit unit, uint64_t bytes,
                                 struct limit_reservation *out, struct errbuf *why)
{
    struct limit_cost cost = { .some = unit, .least = 1 };
    cost.amount[unit] = 1 + bytes / BYTES_PER_TOKEN;
    return budget_take(b, &cost, out, why);
}
