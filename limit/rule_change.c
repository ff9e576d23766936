#include "limit/rule_change.h"

#include "limit/calendar.h"
#include "limit/leased.h"
#include "limit/store.h"

#include <assert.h>
#include <string.h>

/* --- counters --------------------------------------------------------------------------------- */

/* One rule of one account. */
struct counter {
    const struct limit_rule *rule; /* NULL: there is none */
    const struct limit_algorithm *algorithm;
    void *state;
    uint64_t *forgiven;
};

static struct counter counter_at(const struct local_bucket *p, size_t i)
{
    const struct limit_rule *rule = &p->account.rules[i];
    return (struct counter){ rule, account__algorithm(&p->account, rule),
                             account__state(&p->account, i), &p->forgiven[i] };
}

static struct local_bucket *next_of(const struct siblings *all, const struct local_bucket *p)
{
    return stripe__next_named(all->stripe, all->id, p);
}

static uint64_t used_of(struct counter c, uint64_t now_ns)
{
    return c.algorithm->used(c.rule, c.state, now_ns);
}

/* Returns whether an owner or the ledger keeps the budget. */
static bool is_remote(struct counter c)
{
    return c.algorithm->wants != NULL;
}

/* Returns whether both report to one remote budget. */
static bool share_budget(struct counter a, struct counter b)
{
    return is_remote(a) && a.algorithm == b.algorithm && limit__same_budget(a.rule, b.rule);
}

/* Returns the rule of `p` that says most about `to`: the same budget, else the same window, else
 * the unit's longest window that is shorter, else its shortest. */
static struct counter source_in(const struct local_bucket *p, struct counter to)
{
    struct counter best = { .rule = NULL };
    uint64_t best_distance = UINT64_MAX;
    for (size_t i = 0; i < p->account.rules_len; i++) {
        const struct counter c = counter_at(p, i);
        const uint64_t window_s = c.rule->window_s;
        uint64_t distance = window_s <= to.rule->window_s ? 1 + to.rule->window_s - window_s
                                                          : 1 + window_s;
        distance = limit__same_budget(c.rule, to.rule) ? 0 : distance;
        if (c.rule->unit == to.rule->unit && distance < best_distance) {
            best = c;
            best_distance = distance;
        }
    }
    return best;
}

/* Returns the earliest time whose usage the rule counts. */
static uint64_t since_ns_of(const struct siblings *all, const struct limit_rule *rule)
{
    const uint64_t age_s = rule->algorithm == &limit_calendar
                               ? all->now_s - calendar_begin_s(rule, all->now_s)
                               : rule->window_s;
    return limit__less(all->now_ns, age_s * NS_PER_S);
}

static void set_count(const struct siblings *all, struct counter c, uint64_t used,
                      uint64_t unreported)
{
    const struct limit_count count = { .used = used,
                                       .unreported = unreported,
                                       .since_ns = since_ns_of(all, c.rule) };
    c.algorithm->set_count(c.rule, c.state, &count, all->now_ns);
}

/* Retired accounts report first, so that the account in force can borrow what they return. */
static void report_soon(const struct siblings *all, struct local_bucket *p)
{
    const uint64_t at_ns = p->standing == STANDING_RETIRED ? DUE_FIRST_NS : DUE_AT_ONCE_NS;
    stripe__changed(all->stripe, p);
    stripe__report_by(all->stripe, p, at_ns);
}

/* --- requests in progress --------------------------------------------------------------------- */

/* A request gives its place back to the account that it took it from. Until then the account in
 * force counts it as well. */
static void count_holds(const struct siblings *all, struct local_bucket *p)
{
    for (size_t i = 0; i < p->account.rules_len; i++) {
        const struct counter to = counter_at(p, i);
        if (!to.algorithm->is_held) {
            continue;
        }
        uint64_t held = 0;
        for (const struct local_bucket *s = NULL;
             p->standing == STANDING_IN_FORCE && (s = next_of(all, s)) != NULL;) {
            const struct counter from = source_in(s, to);
            if (s != p && from.rule != NULL && !share_budget(from, to)) {
                held += used_of(from, all->now_ns);
            }
        }
        set_count(all, to, held, 0);
    }
}

static bool has_charged(const struct local_bucket *p, uint64_t charged, enum limit_unit unit)
{
    for (size_t i = 0; i < p->account.rules_len; i++) {
        if ((charged >> i & 1) != 0 && p->account.rules[i].unit == unit) {
            return true;
        }
    }
    return false;
}

/* Returns whether the account has been in force since then, and so counts what was taken then. */
static bool was_in_force(const struct local_bucket *p, uint64_t since_ns)
{
    return p->standing == STANDING_IN_FORCE || p->retired_ns > since_ns;
}

/* Returns whether `p`, or a sibling before `last`, reports the same change to the budget of `to`.
 */
static bool is_reported(const struct siblings *all, const struct local_bucket *p,
                        const struct local_bucket *last, struct counter to, uint64_t taken_ns)
{
    bool is_before = true;
    for (const struct local_bucket *s = NULL; (s = next_of(all, s)) != NULL;) {
        const struct counter other = source_in(s, to);
        is_before = is_before && s != last;
        if ((s == p || (is_before && was_in_force(s, taken_ns))) && other.rule != NULL &&
            share_budget(other, to)) {
            return true;
        }
    }
    return false;
}

/* What a request has done in its own account. */
struct charge {
    const struct local_bucket *account;
    uint64_t taken_ns;
    const struct limit_cost *before, *after;
};

static void repeat_in(const struct siblings *all, const struct charge *c,
                      const struct local_bucket *s, struct counter to)
{
    const uint64_t was = limit__amount_of(to.rule, c->before);
    const uint64_t is = limit__amount_of(to.rule, c->after);
    const uint64_t used = used_of(to, all->now_ns);
    const uint64_t more = limit__least(limit__less(is, was), LIMIT_AMOUNT_MAX);
    const bool has_estimate = s->begun_ns <= c->taken_ns;
    const uint64_t refund = has_estimate ? limit__less(was, is) : 0;
    const uint64_t back = limit__least(limit__less(refund, *to.forgiven), used);
    *to.forgiven = limit__less(*to.forgiven, refund);
    if (more + back > 0 && is_reported(all, c->account, s, to, c->taken_ns)) {
        set_count(all, to, used + more - back, 0);
    } else if (more > 0) {
        to.algorithm->take(to.rule, to.state, more, all->now_ns);
    } else if (back > 0) {
        to.algorithm->give(to.rule, to.state, back, c->taken_ns, all->now_ns);
    }
}

void rule_change__repeat(const struct siblings *all, struct local_bucket *p, size_t level,
                         const struct limit_reservation *reservation,
                         const struct limit_cost *before, const struct limit_cost *after)
{
    const uint64_t charged = reservation->charged >> (level * LIMIT_RULES_MAX);
    const uint64_t taken_ns = reservation->at_ns;
    p->has_siblings = false;
    for (struct local_bucket *s = NULL; (s = next_of(all, s)) != NULL;) {
        p->has_siblings |= s != p;
        if (s == p || !was_in_force(s, taken_ns)) {
            continue;
        }
        for (size_t i = 0; i < s->account.rules_len; i++) {
            const struct counter to = counter_at(s, i);
            if (!to.algorithm->is_held && has_charged(p, charged, to.rule->unit)) {
                repeat_in(all, &(struct charge){ p, taken_ns, before, after }, s, to);
            }
        }
        count_holds(all, s);
        report_soon(all, s);
    }
}

/* --- inheriting ------------------------------------------------------------------------------- */

/* Copies the state if both count alike, so that each use keeps its time. */
static bool copy_state(struct counter from, struct counter to)
{
    if (is_remote(to) || from.algorithm != to.algorithm ||
        from.rule->window_s != to.rule->window_s) {
        return false;
    }
    if (limit__same_budget(from.rule, to.rule)) {
        memcpy(to.state, from.state, to.algorithm->state_size(to.rule));
        return true;
    }
    if (to.algorithm->copy != NULL) {
        to.algorithm->copy(to.rule, to.state, from.rule, from.state);
    }
    return to.algorithm->copy != NULL;
}

/* A lowered rule is at most empty, unless the old one was overdrawn. The ledger gets all of the
 * usage, since its budget also serves a quota that is raised later. */
static uint64_t chargeable(uint64_t used, struct counter from, struct counter to)
{
    return to.algorithm == &limit_calendar
               ? used
               : limit__least(used, to.rule->burst + limit__less(used, from.rule->burst));
}

/* `last` is the sibling that was in force last. It knows all about a budget that it has, too. */
static void inherit(const struct siblings *all, const struct local_bucket *last,
                    struct local_bucket *heir, struct counter to)
{
    const struct counter kept = source_in(last, to);
    if (kept.rule != NULL && copy_state(kept, to)) {
        heir->begun_ns = limit__least(heir->begun_ns, last->begun_ns);
    }
    const bool is_kept = kept.rule != NULL && kept.algorithm == to.algorithm &&
                         limit__same_budget(kept.rule, to.rule);
    uint64_t counted = used_of(to, all->now_ns); /* by the budget of `to` already */
    uint64_t used = 0;
    uint64_t due = 0;
    for (const struct local_bucket *s = NULL; (s = next_of(all, s)) != NULL;) {
        const struct counter from = source_in(s, to);
        if (s == heir || from.rule == NULL || (is_kept && s != last) ||
            limit__most(s->begun_ns, since_ns_of(all, from.rule)) < since_ns_of(all, to.rule)) {
            continue;
        }
        const uint64_t amount = used_of(from, all->now_ns);
        used = limit__most(used, amount);
        due = limit__most(due, chargeable(amount, from, to));
        counted = share_budget(from, to) ? limit__most(counted, amount) : counted;
        heir->begun_ns = amount > 0 ? limit__least(heir->begun_ns, s->begun_ns) : heir->begun_ns;
    }
    uint64_t charged = limit__most(due, counted);
    if (is_remote(to)) {
        set_count(all, to, charged, charged - counted);
    } else if (charged > counted) {
        to.algorithm->take(to.rule, to.state, charged - counted, all->now_ns);
        charged = used_of(to, all->now_ns); /* A bucket bounds its debt. */
    }
    *to.forgiven = is_kept ? *kept.forgiven : limit__less(used, charged);
}

/* --- taking over ------------------------------------------------------------------------------ */

static void set_standing(const struct siblings *all, struct local_bucket *p,
                         enum account_standing standing)
{
    p->standing = standing;
    p->retired_ns = all->now_ns;
    for (size_t i = 0; i < p->account.rules_len; i++) {
        const struct counter c = counter_at(p, i);
        if (c.algorithm->set_retired != NULL) {
            c.algorithm->set_retired(c.state, standing == STANDING_RETIRED, all->now_ns);
        }
    }
    count_holds(all, p);
    report_soon(all, p);
}

/* Requests in progress keep their places. */
static void erase_counts(const struct siblings *all, struct local_bucket *p)
{
    assert(p->standing == STANDING_RETIRED);
    for (size_t i = 0; i < p->account.rules_len; i++) {
        const struct counter c = counter_at(p, i);
        if (c.algorithm->set_count != NULL) {
            set_count(all, c, 0, 0);
        } else {
            memset(c.state, 0, c.algorithm->state_size(c.rule));
        }
    }
    p->retired_ns = 0;
    stripe__changed(all->stripe, p);
}

uint64_t rule_change__epoch(const struct siblings *all)
{
    uint64_t epoch = 0;
    for (const struct local_bucket *p = NULL; (p = next_of(all, p)) != NULL;) {
        epoch = limit__most(epoch, p->epoch);
    }
    return epoch;
}

void rule_change__take_over(const struct siblings *all, struct local_bucket *heir, uint64_t epoch)
{
    struct local_bucket *last = NULL;
    struct local_bucket *oldest = NULL;
    size_t retired = 0;
    for (struct local_bucket *p = NULL; (p = next_of(all, p)) != NULL;) {
        p->epoch = epoch;
        if (p == heir) {
            continue;
        }
        p->has_siblings = true;
        if (p->standing != STANDING_RETIRED) {
            set_standing(all, p, STANDING_RETIRED);
            p->turn = ++all->stripe->turns;
        }
        last = last == NULL || p->turn > last->turn ? p : last;
        if (p->retired_ns != 0) {
            oldest = oldest == NULL || p->turn < oldest->turn ? p : oldest;
            retired++;
        }
    }
    if (heir == NULL || heir->standing == STANDING_IN_FORCE) {
        return;
    }
    /* Rules that were cleared and come back have missed nothing. */
    const bool has_missed = last != NULL && last->turn >= heir->turn;
    for (size_t i = 0; has_missed && i < heir->account.rules_len; i++) {
        const struct counter to = counter_at(heir, i);
        if (!to.algorithm->is_held) {
            inherit(all, last, heir, to);
        }
    }
    heir->has_siblings = true;
    set_standing(all, heir, STANDING_IN_FORCE);
    if (retired > RULE_CHANGE_RETIRED_MAX) {
        erase_counts(all, oldest);
    }
}

void rule_change__add_retired(const struct siblings *all, struct local_bucket *p)
{
    assert(p->standing == STANDING_NEW);
    p->epoch = rule_change__epoch(all);
    for (struct local_bucket *s = NULL; (s = next_of(all, s)) != NULL;) {
        s->has_siblings = true;
    }
    set_standing(all, p, STANDING_RETIRED);
    p->retired_ns = 0;
}

void rule_change__erase(const struct siblings *all, uint64_t epoch)
{
    rule_change__take_over(all, NULL, epoch);
    for (struct local_bucket *p = NULL; (p = next_of(all, p)) != NULL;) {
        erase_counts(all, p);
    }
}
