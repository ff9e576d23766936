#include "limit/account.h"

#include "limit/leased.h"
#include "limit/store.h"

#include <assert.h>
#include <stddef.h>
#include <string.h>

/* --- states ----------------------------------------------------------------------------------- */

static const struct limit_algorithm *algorithm_of(const struct limit_rule *rule, bool is_leased)
{
    if (!is_leased || !leased_fits(rule)) {
        return rule->algorithm;
    }
    return rule->algorithm->is_held ? &limit_leased_holds : &limit_leased;
}

const struct limit_algorithm *account__algorithm(const struct account *account,
                                                 const struct limit_rule *rule)
{
    return algorithm_of(rule, account->is_leased);
}

static size_t state_bytes(const struct limit_rule *rule, bool is_leased)
{
    const size_t align = _Alignof(max_align_t);
    return (algorithm_of(rule, is_leased)->state_size(rule) + align - 1) / align * align;
}

size_t account__size(const struct limit_rule *rules, size_t len, bool is_leased)
{
    size_t size = 0;
    assert(len <= LIMIT_RULES_MAX);
    for (size_t i = 0; i < len; i++) {
        size += state_bytes(&rules[i], is_leased);
    }
    assert(size <= ACCOUNT_BYTES_MAX);
    return size;
}

bool account__has_calendar(const struct limit_rules *rules)
{
    bool has = false;
    for (size_t i = 0; i < rules->len; i++) {
        has |= rules->rules[i].algorithm == &limit_calendar;
    }
    return has;
}

unsigned char *account__state(const struct account *account, size_t rule)
{
    assert(rule < account->rules_len);
    return account->states + account__size(account->rules, rule, account->is_leased);
}

/* A rule that is asked, with its state. */
struct asked {
    const struct limit_rule *rule;
    const struct limit_algorithm *algorithm;
    unsigned char *state;
    enum limit_kind kind;
    size_t bit; /* in limit_reservation.charged */
    uint64_t amount;
};

/* Lists the rules that have a cost. */
static size_t list_asked(const struct account accounts[LIMIT_LEVELS_MAX],
                         const struct limit_who *who, const struct limit_cost *cost,
                         struct asked out[LIMIT_ASKED_MAX])
{
    size_t n = 0;
    for (size_t l = 0; l < who->len; l++) {
        unsigned char *state = accounts[l].states;
        for (size_t i = 0; i < accounts[l].rules_len; i++) {
            const struct limit_rule *rule = &accounts[l].rules[i];
            const uint64_t amount = limit__amount_of(rule, cost);
            if (amount != 0) {
                out[n++] = (struct asked){ .rule = rule,
                                           .algorithm = account__algorithm(&accounts[l], rule),
                                           .state = state,
                                           .kind = who->levels[l].kind,
                                           .bit = l * LIMIT_RULES_MAX + i,
                                           .amount = amount };
            }
            state += state_bytes(rule, accounts[l].is_leased);
        }
    }
    return n;
}

/* --- checking --------------------------------------------------------------------------------- */

static uint64_t ms_until(uint64_t at_ns, uint64_t since_ns)
{
    uint64_t ns = at_ns > since_ns ? at_ns - since_ns : 0;
    return ns / NS_PER_MS + (ns % NS_PER_MS != 0);
}

/* What there is of the unit of which less will do. */
static uint64_t fit_some(const struct asked *asked, size_t len, const struct limit_cost *cost,
                         uint64_t now_ns)
{
    uint64_t fits = cost->amount[cost->some];
    struct limit_cost without = *cost;
    without.amount[cost->some] = 0;
    for (size_t i = 0; i < len; i++) {
        const struct limit_rule *rule = asked[i].rule;
        const uint64_t others = limit__amount_of(rule, &without);
        if (others == asked[i].amount || rule->dry_run) {
            continue; /* it does not count the unit, or does not bind */
        }
        const uint64_t least = limit__least(cost->least, limit__less(rule->burst, others));
        const uint64_t left = limit__less(asked[i].algorithm->left(rule, asked[i].state, now_ns),
                                          others);
        fits = limit__least(fits, limit__most(limit__most(left, least), 1));
    }
    return fits;
}

static struct limit_status ask_rule(const struct asked *a, uint64_t now_ns, uint64_t since_ns)
{
    struct limit_status status = { .rule = a->rule, .kind = a->kind, .asked = a->amount };
    uint64_t ready_at_ns = a->algorithm->ready_at_ns(a->rule, a->state, a->amount, now_ns);
    if (ready_at_ns == LIMIT_AT_NEVER) {
        status.refused = true;
        status.retry_after_ms = LIMIT_NEVER;
    } else if (ready_at_ns > now_ns) {
        status.refused = true;
        status.retry_after_ms = ms_until(ready_at_ns, since_ns);
    }
    return status;
}

/* Asks every rule, and finds the enforced one that makes it wait longest. */
static void ask_rules(const struct asked *asked, size_t len, uint64_t now_ns, uint64_t since_ns,
                      struct limit_decision *out)
{
    for (size_t i = 0; i < len; i++) {
        struct limit_status *status = &out->statuses[i];
        *status = ask_rule(&asked[i], now_ns, since_ns);
        if (status->refused && !status->rule->dry_run &&
            (out->allowed || status->retry_after_ms > out->retry_after_ms)) {
            out->allowed = false;
            out->refused_by = status->rule;
            out->refused_at = i;
            out->retry_after_ms = status->retry_after_ms;
        }
    }
    out->statuses_len = len;
}

/* A dry-run rule that would have refused takes nothing, as it would if it were enforced: so its
 * counts show what enforcing it would do. */
static void charge(const struct asked *asked, uint64_t now_ns, struct limit_decision *out)
{
    for (size_t i = 0; i < out->statuses_len; i++) {
        const struct asked *a = &asked[i];
        if (!out->statuses[i].refused) {
            if (a->algorithm->wait_ns != NULL && !a->rule->dry_run) {
                const uint64_t wait_ns = a->algorithm->wait_ns(a->rule, a->state, now_ns);
                out->wait_ns = wait_ns > out->wait_ns ? wait_ns : out->wait_ns;
            }
            a->algorithm->take(a->rule, a->state, a->amount, now_ns);
            if (out->reservation.cost.least > 0 && a->algorithm->estimate != NULL) {
                a->algorithm->estimate(a->state, a->amount, false, now_ns);
            }
            out->reservation.charged |= UINT64_C(1) << a->bit;
        }
    }
}

/* Of a bucket that others have, too, about. */
static void tell_about(const struct asked *a, uint64_t now_ns, struct limit_status *status)
{
    const struct limit_rule *rule = a->rule;
    const uint64_t window_ms = rule->window_s * UINT64_C(1000);
    status->remaining = a->algorithm->told(rule, a->state, now_ns);
    const uint64_t missing = rule->burst - status->remaining;
    status->more_after_ms = missing == 0 ? 0 : window_ms / rule->quota + 1;
    if (status->remaining == 0 && window_ms > 0) { /* of a window nothing comes before its end */
        const uint64_t at_ns = a->algorithm->ready_at_ns(rule, a->state, 1, now_ns);
        status->more_after_ms = limit__most(status->more_after_ms, ms_until(at_ns, now_ns));
    }
    status->reset_after_ms = (uint64_t)((double)missing * (double)window_ms / (double)rule->quota);
}

static void tell_rest(const struct asked *a, uint64_t now_ns, uint64_t since_ns,
                      struct limit_status *status)
{
    const struct limit_algorithm *algorithm = a->algorithm;
    if (algorithm->renews_at_ns != NULL) {
        status->remaining = algorithm->told(a->rule, a->state, now_ns);
        const bool is_full = status->remaining == a->rule->quota;
        status->reset_after_ms =
            is_full ? 0 : ms_until(algorithm->renews_at_ns(a->rule, a->state), since_ns);
        status->more_after_ms = status->reset_after_ms;
        return;
    }
    if (algorithm->told != NULL) {
        tell_about(a, now_ns, status);
        return;
    }
    status->remaining = algorithm->left(a->rule, a->state, now_ns);
    const uint64_t more_at_ns = algorithm->ready_at_ns(a->rule, a->state, status->remaining + 1,
                                                       now_ns);
    status->more_after_ms = more_at_ns == LIMIT_AT_NEVER ? 0 : ms_until(more_at_ns, since_ns);
    status->reset_after_ms = ms_until(algorithm->full_at_ns(a->rule, a->state), since_ns);
}

/* True when a refusal would be rash. */
static bool wants_more(const struct asked *asked, size_t len, const struct limit_cost *cost,
                       uint64_t now_ns)
{
    bool is_pending = false;
    for (size_t i = 0; i < len; i++) {
        const struct asked *a = &asked[i];
        if (a->algorithm->wants != NULL) {
            is_pending |= a->algorithm->wants(a->rule, a->state, a->amount, cost, now_ns);
        }
    }
    return is_pending;
}

void account__check(const struct account accounts[LIMIT_LEVELS_MAX], const struct limit_who *who,
                    const struct limit_cost *cost, uint64_t now_ns, uint64_t since_ns,
                    struct limit_decision *out)
{
    struct asked asked[LIMIT_ASKED_MAX];
    assert(since_ns <= now_ns);
    out->allowed = true;
    out->refused_by = NULL;
    out->retry_after_ms = 0;
    out->wait_ns = 0;
    out->reservation = (struct limit_reservation){ .cost = *cost, .at_ns = now_ns };
    const size_t len = list_asked(accounts, who, cost, asked);
    out->is_pending = wants_more(asked, len, cost, now_ns);
    if (out->is_pending) {
        out->allowed = false;
        out->statuses_len = 0;
        out->reservation = (struct limit_reservation){ 0 };
        return;
    }
    if (cost->least > 0) {
        out->reservation.cost.amount[cost->some] = fit_some(asked, len, cost, now_ns);
        for (size_t i = 0; i < len; i++) {
            asked[i].amount = limit__amount_of(asked[i].rule, &out->reservation.cost);
        }
    }
    ask_rules(asked, len, now_ns, since_ns, out);
    if (out->allowed) {
        charge(asked, now_ns, out);
    } else {
        out->reservation = (struct limit_reservation){ 0 };
    }
    for (size_t i = 0; i < len; i++) {
        tell_rest(&asked[i], now_ns, since_ns, &out->statuses[i]);
    }
    assert(out->allowed == (out->refused_by == NULL));
}

/* --- afterwards ------------------------------------------------------------------------------- */

void account__settle(const struct account *account, size_t level,
                     const struct limit_reservation *reservation, const struct limit_cost *actual,
                     bool give_back, uint64_t now_ns)
{
    const uint64_t charged = reservation->charged >> (level * LIMIT_RULES_MAX);
    unsigned char *state = account->states;
    for (size_t i = 0; i < account->rules_len; i++) {
        const struct limit_rule *rule = &account->rules[i];
        const uint64_t reserved = limit__amount_of(rule, &reservation->cost);
        const uint64_t used = limit__amount_of(rule, actual);
        const struct limit_algorithm *algorithm = account__algorithm(account, rule);
        const bool was_charged = (charged >> i & 1) != 0 && !algorithm->is_held;
        if (was_charged && reservation->cost.least > 0 && algorithm->estimate != NULL) {
            algorithm->estimate(state, reserved, true, now_ns);
        }
        if (was_charged && used > reserved) {
            algorithm->take(rule, state, used - reserved, now_ns);
        } else if (was_charged && used < reserved && give_back) {
            algorithm->give(rule, state, reserved - used, reservation->at_ns, now_ns);
        }
        state += state_bytes(rule, account->is_leased);
    }
}

bool account__let_go(const struct account *account, size_t level,
                     const struct limit_reservation *reservation, uint64_t now_ns)
{
    bool is_urgent = false;
    const uint64_t charged = reservation->charged >> (level * LIMIT_RULES_MAX);
    unsigned char *state = account->states;
    for (size_t i = 0; i < account->rules_len; i++) {
        const struct limit_rule *rule = &account->rules[i];
        const struct limit_algorithm *algorithm = account__algorithm(account, rule);
        if ((charged >> i & 1) != 0 && algorithm->is_held) {
            algorithm->give(rule, state, limit__amount_of(rule, &reservation->cost),
                            reservation->at_ns, now_ns);
            is_urgent |= algorithm == &limit_leased_holds && leased_holds_has_excess(rule, state);
        }
        state += state_bytes(rule, account->is_leased);
    }
    return is_urgent;
}

void account__begin(const struct account *account, size_t gateways)
{
    unsigned char *state = account->states;
    for (size_t i = 0; i < account->rules_len; i++) {
        const size_t bytes = state_bytes(&account->rules[i], account->is_leased);
        const struct limit_algorithm *algorithm = account__algorithm(account, &account->rules[i]);
        if (algorithm == &limit_leased) {
            leased_init(state, gateways);
        } else if (algorithm == &limit_leased_holds) {
            leased_holds_init(state, gateways);
        } else if (algorithm->is_held || algorithm == &limit_calendar) {
            memset(state, 0, bytes);
        }
        state += bytes;
    }
}

void account__tell_uses(const struct account *account, uint64_t now_ns, struct limit_use *out)
{
    unsigned char *state = account->states;
    for (size_t i = 0; i < account->rules_len; i++) {
        const struct limit_rule *rule = &account->rules[i];
        const struct asked a = { .rule = rule,
                                 .algorithm = account__algorithm(account, rule),
                                 .state = state };
        struct limit_status status;
        tell_rest(&a, now_ns, now_ns, &status);
        out[i].source = LIMIT_FROM_LIMITER;
        out[i].rule = *rule;
        out[i].remaining = status.remaining;
        out[i].reset_after_ms = a.algorithm->is_held ? 0 : status.reset_after_ms;
        state += state_bytes(rule, account->is_leased);
    }
}

bool account__has_usage(const struct account *account, uint64_t now_ns)
{
    for (size_t i = 0; i < account->rules_len; i++) {
        const struct limit_rule *rule = &account->rules[i];
        const struct limit_algorithm *algorithm = account__algorithm(account, rule);
        if (algorithm->used(rule, account__state(account, i), now_ns) > 0) {
            return true;
        }
    }
    return false;
}

uint64_t account__full_at_ns(const struct account *account)
{
    uint64_t latest = 0;
    const unsigned char *state = account->states;
    for (size_t i = 0; i < account->rules_len; i++) {
        const struct limit_rule *rule = &account->rules[i];
        const uint64_t at_ns = account__algorithm(account, rule)->full_at_ns(rule, state);
        latest = at_ns > latest ? at_ns : latest;
        state += state_bytes(rule, account->is_leased);
    }
    return latest;
}
