#include "limit/calendar.h"

#include <assert.h>
#include <string.h>

#define DAY_S UINT64_C(86400)
/* A portion serves so many requests, or is this part of what the process has used if that is more.
 * So a process that dies with one loses little beside the usage, however far the quota is lowered.
 */
#define PORTION_REQUESTS 64
#define PORTION_OF_USED 4
/* A portion is at most this part of the quota. */
#define PORTIONS 100
/* Another portion is asked for when less than this part of one is left. */
#define LOW_PART 4
/* After no answer, before the ledger is asked again. */
#define AWAY_NS NS_PER_S
/* After the ledger had nothing left, others may give something back: soon if the rule has just
 * changed. The pause doubles with each refusal. */
#define NONE_FIRST_NS (NS_PER_S / 4)
#define NONE_NS (60 * NS_PER_S)
/* A retired state keeps so long what it has borrowed for a request in progress. */
#define RETIRED_IDLE_NS NS_PER_S
/* Without any use and with nothing borrowed a state may be forgotten. */
#define FORGET_NS (5 * NS_PER_S)
/* An estimate that is not settled within this time is taken to be the cost. */
#define ESTIMATE_NS (300 * NS_PER_S)

struct calendar {
    uint64_t ends_s;    /* of the period that all below is about; 0: none is known yet */
    uint64_t begins_ns; /* what was taken before is not of this period, or not known of here */
    uint64_t ends_ns;
    uint64_t held; /* borrowed, and not used */
    uint64_t owed; /* used beyond that, and not told */
    uint64_t left; /* in the ledger, as it last said */
    uint64_t need; /* the most that one of the requests needs that wait */
    uint64_t need_of_all;
    uint64_t asked_need; /* if is_asked, as the next two */
    uint64_t asked_owed;
    uint64_t asked_ns;
    uint64_t none_from; /* so much is not there before none_before_ns */
    uint64_t none_before_ns;
    uint64_t last_ns;   /* of any use */
    uint64_t estimated; /* taken by requests under way, which may give it back */
    uint64_t estimated_until_ns;
    uint64_t none_for_ns; /* the last pause */
    uint64_t used;        /* by this process, in this period */
    uint64_t largest;     /* of the amounts that were asked for */
    uint64_t unreported;  /* of `used`: inherited from other rules */
    uint64_t in_force_ns; /* when the rule last replaced another; 0: it never has */
    uint64_t refunded;    /* of what was taken before then, and not told */
    bool some;
    bool is_asked;
    bool is_retired;
    bool is_outdated; /* The rule has just come into force, so the ledger is asked in any case. */
};

/* --- periods ---------------------------------------------------------------------------------- */

/* Days since 1970 of the first day of the month, after Howard Hinnant's "chrono-Compatible
 * Low-Level Date Algorithms": years begin in March, so that the day which is not always there is
 * the last. */
static uint64_t first_day(uint64_t year, uint64_t month)
{
    const uint64_t y = month <= 2 ? year - 1 : year;
    const uint64_t days = (153 * (month > 2 ? month - 3 : month + 9) + 2) / 5;
    return y * 365 + y / 4 - y / 100 + y / 400 + days - 719468;
}

static uint64_t next_month(uint64_t day)
{
    uint64_t year = 1970 + day / 366;
    while (first_day(year + 1, 1) <= day) {
        year++;
    }
    uint64_t month = 1;
    while (month < 12 && first_day(year, month + 1) <= day) {
        month++;
    }
    return month == 12 ? first_day(year + 1, 1) : first_day(year, month + 1);
}

uint64_t calendar_end_s(const struct limit_rule *rule, uint64_t now_s)
{
    const uint64_t day = now_s / DAY_S;
    return (rule->window_s == LIMIT_MONTH_S ? next_month(day) : day + 1) * DAY_S;
}

uint64_t calendar_begin_s(const struct limit_rule *rule, uint64_t now_s)
{
    /* No period is longer than the window, so the second before this is in an earlier one. */
    const uint64_t before_s = limit__less(calendar_end_s(rule, now_s), rule->window_s);
    return before_s == 0 ? 0 : calendar_end_s(rule, before_s - 1);
}

/* --- the algorithm ---------------------------------------------------------------------------- */

static enum shoal_err calendar_check(const struct limit_rule *rule, struct errbuf *why)
{
    return rule->burst == rule->quota
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION,
                         "rule \"%s\": a day or a month has no burst beside its quota; leave burst "
                         "out",
                         rule->name);
}

static size_t calendar_state_size(const struct limit_rule *rule)
{
    (void)rule;
    return sizeof(struct calendar);
}

static bool is_over(const struct calendar *c, uint64_t now_ns)
{
    return now_ns >= c->ends_ns;
}

static uint64_t calendar_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct calendar *c = state;
    (void)rule;
    assert(c->held == 0 || c->owed == 0);
    return is_over(c, now_ns) ? 0 : c->held;
}

/* Whether the ledger has said that so much is not there. */
static bool is_refused(const struct calendar *c, uint64_t amount, uint64_t now_ns)
{
    return amount >= c->none_from && now_ns < c->none_before_ns;
}

static uint64_t calendar_ready_at_ns(const struct limit_rule *rule, const void *state,
                                     uint64_t amount, uint64_t now_ns)
{
    const struct calendar *c = state;
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    if (amount <= calendar_left(rule, state, now_ns)) {
        return now_ns;
    }
    const uint64_t may_come = now_ns < c->estimated_until_ns ? c->estimated : 0;
    const bool is_used_up = !is_over(c, now_ns) && amount > c->held + c->left + may_come;
    return is_used_up ? c->ends_ns : now_ns + AWAY_NS;
}

static void owe(struct calendar *c, uint64_t amount)
{
    c->owed = limit__least(c->owed + limit__least(amount, LIMIT_AMOUNT_MAX), LIMIT_AMOUNT_MAX);
    const uint64_t paid = limit__least(c->owed, c->held);
    c->owed -= paid;
    c->held -= paid;
}

static void calendar_take(const struct limit_rule *rule, void *state, uint64_t amount,
                          uint64_t now_ns)
{
    struct calendar *c = state;
    (void)rule;
    amount = limit__least(amount, LIMIT_AMOUNT_MAX);
    owe(c, amount);
    c->used += amount;
    c->largest = limit__most(c->largest, amount);
    c->last_ns = now_ns;
}

/* Returns whether the state counts the present period, also before the ledger's first answer. */
static bool is_counting(const struct limit_rule *rule, const struct calendar *c, uint64_t now_ns)
{
    return c->ends_ns != 0 ? !is_over(c, now_ns)
                           : c->begins_ns != 0 && now_ns < c->begins_ns + rule->window_s * NS_PER_S;
}

static void calendar_give(const struct limit_rule *rule, void *state, uint64_t amount,
                          uint64_t taken_ns, uint64_t now_ns)
{
    struct calendar *c = state;
    if (!is_counting(rule, c, now_ns) || taken_ns < c->begins_ns) {
        return;
    }
    c->used = limit__less(c->used, amount);
    const uint64_t unreported = limit__least(amount, c->unreported);
    c->unreported -= unreported;
    amount -= unreported;
    if (taken_ns < c->in_force_ns) { /* A lowered quota may have no room for it. */
        c->refunded += limit__least(amount, LIMIT_AMOUNT_MAX);
        return;
    }
    const uint64_t owed = limit__least(amount, c->owed);
    c->owed -= owed;
    c->held = limit__least(c->held + limit__least(amount - owed, rule->quota), rule->quota);
    c->last_ns = c->is_retired ? c->last_ns : now_ns;
}

static void calendar_estimate(void *state, uint64_t amount, bool is_settled, uint64_t now_ns)
{
    struct calendar *c = state;
    const uint64_t before = now_ns < c->estimated_until_ns ? c->estimated : 0;
    if (is_settled) {
        c->estimated = limit__less(before, amount);
        return;
    }
    c->estimated = limit__least(before + limit__least(amount, LIMIT_AMOUNT_MAX), LIMIT_AMOUNT_MAX);
    c->estimated_until_ns = now_ns + ESTIMATE_NS;
}

bool calendar_is_reporting(const void *state)
{
    const struct calendar *c = state;
    return c->is_asked || c->is_outdated || c->owed > 0 || c->unreported > 0 || c->refunded > 0 ||
           (c->held > 0 && c->last_ns == 0);
}

static uint64_t calendar_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct calendar *c = state;
    (void)rule;
    if (c->held > 0 || calendar_is_reporting(c)) {
        return LIMIT_AT_NEVER; /* it has something to tell first */
    }
    return c->last_ns == 0 ? 0 : limit__most(c->last_ns + FORGET_NS, c->none_before_ns);
}

static bool calendar_wants(const struct limit_rule *rule, void *state, uint64_t amount,
                           const struct limit_cost *cost, uint64_t now_ns)
{
    struct calendar *c = state;
    amount = cost->least > 0 ? limit__least(amount, rule->quota) : amount;
    if (amount > rule->quota || amount <= calendar_left(rule, state, now_ns) ||
        is_refused(c, amount, now_ns)) {
        return false;
    }
    c->need = limit__most(c->need, amount);
    c->need_of_all = limit__least(c->need_of_all + amount, rule->quota);
    c->largest = limit__most(c->largest, amount);
    c->some = cost->least > 0;
    c->last_ns = now_ns;
    return true;
}

static uint64_t calendar_told(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct calendar *c = state;
    const bool is_known = !is_over(c, now_ns) && now_ns < calendar_full_at_ns(rule, c);
    return is_known ? limit__least(c->held + c->left, rule->quota) : rule->quota;
}

static uint64_t calendar_renews_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct calendar *c = state;
    (void)rule;
    return c->ends_ns;
}

static uint64_t calendar_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct calendar *c = state;
    return is_counting(rule, c, now_ns) ? c->used : 0;
}

static void calendar_set_count(const struct limit_rule *rule, void *state,
                               const struct limit_count *count, uint64_t now_ns)
{
    struct calendar *c = state;
    if (!c->is_asked && !is_counting(rule, c, now_ns)) {
        *c = (struct calendar){ .is_retired = c->is_retired, .is_outdated = c->is_outdated };
    }
    c->begins_ns = limit__most(count->since_ns, 1);
    c->used = count->used;
    c->unreported = limit__least(c->unreported + count->unreported, count->used);
}

static void calendar_set_retired(void *state, bool is_retired, uint64_t now_ns)
{
    struct calendar *c = state;
    c->in_force_ns = is_retired ? c->in_force_ns : now_ns;
    c->is_retired = is_retired;
    c->is_outdated = !is_retired;
    c->none_before_ns = 0;
    c->none_for_ns = 0;
    c->last_ns = 0; /* It is idle, and so returns its portion. */
}

const struct limit_algorithm limit_calendar = {
    .name = "calendar",
    .check = calendar_check,
    .state_size = calendar_state_size,
    .ready_at_ns = calendar_ready_at_ns,
    .take = calendar_take,
    .give = calendar_give,
    .estimate = calendar_estimate,
    .left = calendar_left,
    .full_at_ns = calendar_full_at_ns,
    .wants = calendar_wants,
    .told = calendar_told,
    .renews_at_ns = calendar_renews_at_ns,
    .used = calendar_used,
    .set_count = calendar_set_count,
    .set_retired = calendar_set_retired,
};

/* --- the ledger ------------------------------------------------------------------------------- */

static uint64_t portion_of(const struct limit_rule *rule, const struct calendar *c)
{
    const uint64_t by_use = limit__most(PORTION_REQUESTS * c->largest, c->used / PORTION_OF_USED);
    return c->is_retired ? 1 : limit__most(limit__least(by_use, rule->quota / PORTIONS), 1);
}

/* Whether the next requests are likely to need more. Nothing is borrowed in advance of a quota so
 * small that a portion is a single unit. */
static bool is_low(const struct limit_rule *rule, const struct calendar *c, uint64_t now_ns)
{
    return c->held < portion_of(rule, c) / LOW_PART && c->left > 0 && c->last_ns != 0 &&
           now_ns < c->last_ns + FORGET_NS && now_ns >= c->none_before_ns;
}

static uint64_t wanted(const struct limit_rule *rule, const struct calendar *c, bool all,
                       uint64_t now_ns)
{
    if (c->need > 0) {
        return all ? c->need_of_all : limit__most(c->need_of_all, portion_of(rule, c));
    }
    return !all && is_low(rule, c, now_ns) ? portion_of(rule, c) : 0;
}

static uint64_t idle_at_ns(const struct calendar *c)
{
    const uint64_t idle_ns = c->is_retired ? RETIRED_IDLE_NS : LEDGER_IDLE_S * NS_PER_S;
    return c->last_ns == 0 ? 0 : c->last_ns + idle_ns;
}

bool calendar_ask(const struct limit_rule *rule, void *state, uint64_t now_ns, uint64_t now_s,
                  bool all, struct ledger_ask *out)
{
    struct calendar *c = state;
    const uint64_t ends_s = calendar_end_s(rule, now_s);
    if (c->is_asked) {
        return false;
    }
    const bool has_inherited = c->ends_s == 0 && is_counting(rule, c, now_ns);
    if (c->ends_s != ends_s && !has_inherited) { /* what is left of a day ends with it */
        *c = (struct calendar){ .need = c->need,
                                .need_of_all = c->need_of_all,
                                .largest = c->largest,
                                .some = c->some,
                                .is_retired = c->is_retired,
                                .last_ns = c->last_ns };
    }
    c->ends_s = ends_s;
    const uint64_t unused = all || now_ns >= idle_at_ns(c) ? c->held : 0;
    *out = (struct ledger_ask){ .ends_s = ends_s,
                                .quota = rule->quota,
                                .back = unused + c->refunded,
                                .owed = c->owed + c->unreported,
                                .need = c->need,
                                .want = wanted(rule, c, all, now_ns),
                                .some = c->some };
    if (out->back == 0 && out->owed == 0 && out->want == 0 && !c->is_outdated) {
        return false;
    }
    c->held -= unused;
    c->refunded = 0;
    c->is_asked = true;
    c->asked_ns = now_ns;
    c->asked_need = c->need;
    c->asked_owed = c->owed;
    c->owed = 0;
    c->unreported = 0; /* It may be most of a quota, so it is never sent twice. */
    c->is_outdated = false;
    c->need = 0;
    c->need_of_all = 0;
    return true;
}

void calendar_answer(const struct limit_rule *rule, void *state, uint64_t ends_s,
                     const struct ledger_grant *grant, uint64_t ends_ns, uint64_t now_ns)
{
    struct calendar *c = state;
    assert(c->is_asked && c->ends_s == ends_s);
    c->is_asked = false;
    if (grant == NULL) { /* what was given back stays taken; what is owed may be told twice */
        owe(c, c->asked_owed);
        c->none_from = 1;
        c->none_before_ns = now_ns + AWAY_NS;
        return;
    }
    c->begins_ns = c->begins_ns == 0 ? c->asked_ns : c->begins_ns;
    c->ends_ns = ends_ns;
    const uint64_t paid = limit__least(c->owed, grant->amount);
    c->owed -= paid;
    c->held = limit__least(c->held + grant->amount - paid, rule->quota);
    c->left = grant->left;
    if (c->need_of_all <= c->held) { /* Requests that came meanwhile need no second portion. */
        c->need = 0;
        c->need_of_all = 0;
    }
    const bool is_short = grant->amount < c->asked_need;
    c->none_from = c->some && grant->amount == 0 ? 1 : c->asked_need;
    c->none_for_ns = is_short ? limit__least(2 * c->none_for_ns + NONE_FIRST_NS, NONE_NS) : 0;
    c->none_before_ns = is_short ? limit__least(ends_ns, now_ns + c->none_for_ns) : 0;
}

uint64_t calendar_asks_at_ns(const void *state)
{
    const struct calendar *c = state;
    if (c->need > 0 || calendar_is_reporting(c)) {
        return 0;
    }
    return c->held > 0 ? idle_at_ns(c) : LIMIT_AT_NEVER;
}
