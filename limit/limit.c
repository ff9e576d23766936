/* The public calls: their arguments are settled here, the rest is the store's. */
#include "limit/limit.h"

#include "limit/algorithm.h"
#include "limit/local_store.h"
#include "limit/refusals.h"

#include <assert.h>

/* With names that are not longer than a store keeps. */
static struct limit_who who_of(const struct limit_who *who)
{
    struct limit_who out = *who;
    assert(who->len <= LIMIT_LEVELS_MAX);
    for (size_t i = 0; i < out.len; i++) {
        struct slice *name = &out.levels[i].name;
        name->len = name->len < LIMIT_TENANT_MAX ? name->len : LIMIT_TENANT_MAX;
    }
    return out;
}

/* The last instants stand for "never" and "beyond what 64 bits hold" (algorithm.h); a clock that is
 * set there stands still a little earlier. */
static uint64_t time_of(uint64_t now_ns)
{
    return now_ns < LIMIT_AT_NEVER - 2 ? now_ns : LIMIT_AT_NEVER - 2;
}

uint64_t limit__amount_of(const struct limit_rule *rule, const struct limit_cost *cost)
{
    if (rule->unit != LIMIT_TOKENS) {
        return cost->amount[rule->unit];
    }
    static const enum limit_unit parts[] = { LIMIT_GENERATED_TOKENS, LIMIT_PROMPT_TOKENS,
                                             LIMIT_EMBEDDED_TOKENS };
    uint64_t sum = 0;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        const uint64_t amount = cost->amount[parts[i]];
        sum = amount < UINT64_MAX - sum ? sum + amount : UINT64_MAX;
    }
    return sum;
}

struct slice limit__tenant_of(struct slice name)
{
    const char *end = name.len == 0 ? NULL : memchr(name.data, '/', name.len);
    return end == NULL ? name : slice_make(name.data, (size_t)(end - name.data));
}

static bool asks_any(const struct limiter *l, const struct limit_who *who,
                     const struct limit_cost *cost)
{
    for (size_t i = 0; i < who->len; i++) {
        const struct limit_rules *rules = limit__rules_of(l, &who->levels[i]);
        for (size_t r = 0; r < rules->len; r++) {
            if (limit__amount_of(&rules->rules[r], cost) != 0) {
                return true;
            }
        }
    }
    return false;
}

bool limiter_has_rules(const struct limiter *l, const struct limit_who *who)
{
    for (size_t i = 0; i < who->len; i++) {
        if (limit__rules_of(l, &who->levels[i])->len > 0) {
            return true;
        }
    }
    return false;
}

/* Leaves the statuses as they are: they are many, and nobody reads beyond statuses_len. */
static void decide_nothing(struct limit_decision *out, bool allowed)
{
    out->allowed = allowed;
    out->is_pending = false;
    out->refused_by = NULL;
    out->retry_after_ms = 0;
    out->wait_ns = 0;
    out->reservation = (struct limit_reservation){ 0 };
    out->statuses_len = 0;
}

enum shoal_err limiter_check(struct limiter *l, const struct limit_who *who,
                             const struct limit_cost *cost, uint64_t now_ns,
                             struct limit_decision *out)
{
    decide_nothing(out, true);
    if (!asks_any(l, who, cost)) {
        out->reservation.cost = *cost;
        return SHOAL_OK;
    }
    const struct limit_who cut = who_of(who);
    enum shoal_err rc = local__check(l, &cut, cost, time_of(now_ns), out);
    if (rc != SHOAL_OK) {
        decide_nothing(out, false);
        return rc;
    }
    assert(out->is_pending || out->allowed == (out->refused_by == NULL));
    if (l->refusals != NULL) {
        refusals__count(l->refusals, &cut, out);
    }
    return SHOAL_OK;
}

void limiter_count_refusal(struct limiter *l, const struct limit_level *level,
                           const struct limit_rule *rule)
{
    const struct limit_who cut = who_of(&(struct limit_who){ .len = 1, .levels = { *level } });
    const struct limit_decision d = {
        .statuses_len = 1, .statuses = { { .rule = rule, .kind = level->kind, .refused = true } }
    };
    if (l->refusals != NULL) {
        refusals__count(l->refusals, &cut, &d);
    }
}

void limiter_settle(struct limiter *l, const struct limit_who *who,
                    struct limit_reservation *reservation, const struct limit_cost *actual,
                    uint64_t now_ns)
{
    if (reservation->charged != 0) {
        const struct limit_who cut = who_of(who);
        local__settle(l, &cut, reservation, actual, time_of(now_ns));
    }
    *reservation = (struct limit_reservation){ 0 };
}

void limiter_change_rules(struct limiter *l, const struct limit_level *level, uint64_t epoch,
                          uint64_t now_ns)
{
    const struct limit_who cut = who_of(&(struct limit_who){ 1, { *level }, epoch });
    local__change(l, &cut, false, time_of(now_ns));
}

void limiter_delete_name(struct limiter *l, enum limit_kind kind, struct slice name, uint64_t epoch,
                         uint64_t now_ns)
{
    const struct limit_who cut = who_of(&(struct limit_who){ 1, { { kind, name, NULL } }, epoch });
    local__change(l, &cut, true, time_of(now_ns));
}

void limiter_uses_of(struct limiter *l, const struct limit_level *level, uint64_t now_ns,
                     struct limit_uses *uses)
{
    const struct limit_who cut = who_of(&(struct limit_who){ .len = 1, .levels = { *level } });
    local__uses_of(l, &cut.levels[0], time_of(now_ns), uses);
}

void limiter_uses(struct limiter *l, uint64_t now_ns, struct limit_uses *uses)
{
    local__uses(l, time_of(now_ns), uses);
}

const struct limit_rules *limiter_rules(const struct limiter *l)
{
    return &l->rules;
}
