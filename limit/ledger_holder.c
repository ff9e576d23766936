/* What this process has borrowed from the ledger (ledger.h): accounts of the local store with rules
 * of a day or a month. */
#include "base/digest.h"
#include "limit/calendar.h"
#include "limit/local_store.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Bytes of a digest that name a budget: too many for anybody to find a name that has them, too. */
#define BUDGET_DIGITS 16

uint64_t ledger_budget(enum limit_kind kind, struct slice name, const struct limit_rule *rule)
{
    char text[64 + LIMIT_NAME_MAX];
    struct digest d;
    char hex[DIGEST_HEX_LEN + 1];
    const int len = snprintf(text, sizeof(text), "%s %s %s %u ", limit_kind_name(kind), rule->name,
                             limit_unit_name(rule->unit), rule->window_s);
    assert(len > 0 && (size_t)len < sizeof(text));
    digest_init(&d);
    digest_update(&d, text, (size_t)len);
    digest_update(&d, name.data, name.len);
    digest_end(&d, hex);
    hex[BUDGET_DIGITS] = '\0';
    return strtoull(hex, NULL, 16);
}

/* No rule has this name, so no name has this budget. */
static uint64_t share_of(struct slice guest)
{
    static const struct limit_rule guests = { .name = "(guests)" };
    return ledger_budget(LIMIT_TENANT, limit__tenant_of(guest), &guests);
}

/* A program tells the rules of a guest apart by their names. No rule's name has parentheses. */
static void name_budget(enum limit_kind kind, struct slice name, const struct limit_rule *rule,
                        struct ledger_ask *out)
{
    if (kind == LIMIT_GUEST) {
        out->budget = ledger_budget(kind, name, rule);
        out->share = share_of(name);
        return;
    }
    struct limit_rule unnamed = *rule;
    (void)snprintf(unnamed.name, sizeof(unnamed.name), "(%u)", (unsigned)rule->ordinal);
    out->budget = ledger_budget(kind, name, &unnamed);
    out->formers[0] = ledger_budget(kind, name, rule);
    out->formers[1] = kind == LIMIT_TENANT ? ledger_budget(LIMIT_ORGANISATION, name, rule) : 0;
}

struct limit_rule ledger_first_rule(enum limit_unit unit, bool is_month)
{
    return (struct limit_rule){ .unit = unit,
                                .window_s = is_month ? LIMIT_MONTH_S : LIMIT_WINDOW_S_MAX,
                                .algorithm = &limit_calendar };
}

bool ledger_name_budget(enum limit_kind kind, struct slice name, const struct limit_rule *rule,
                        uint64_t now_s, struct ledger_ask *out)
{
    if (rule->algorithm != &limit_calendar) {
        return false;
    }
    *out = (struct ledger_ask){ .ends_s = calendar_end_s(rule, now_s), .quota = rule->quota };
    name_budget(kind, name, rule, out);
    return true;
}

struct ledger_round {
    uint64_t now_ns;
    uint64_t now_s;
    bool all;
    struct ledger_place *places;
    struct ledger_ask *asks;
    size_t max;
    size_t len;
};

static void ask_of(struct ledger_round *r, struct local_bucket *p)
{
    for (size_t i = 0; i < p->account.rules_len && r->len < r->max; i++) {
        const struct limit_rule *rule = &p->account.rules[i];
        struct ledger_ask *ask = &r->asks[r->len];
        void *state = account__state(&p->account, i);
        if (rule->algorithm != &limit_calendar ||
            !calendar_ask(rule, state, r->now_ns, r->now_s, r->all, ask)) {
            continue;
        }
        name_budget(p->kind, slice_make(p->name, p->name_len), rule, ask);
        r->places[r->len++] = (struct ledger_place){
            .hash = p->hash, .serial = p->serial, .rule = i, .ends_s = ask->ends_s
        };
    }
}

static uint64_t next_due_ns(const struct local_bucket *p, uint64_t now_ns)
{
    uint64_t at_ns = LIMIT_AT_NEVER;
    for (size_t i = 0; i < p->account.rules_len; i++) {
        if (p->account.rules[i].algorithm == &limit_calendar) {
            at_ns = limit__least(at_ns, calendar_asks_at_ns(account__state(&p->account, i)));
        }
    }
    return limit__most(at_ns, now_ns + LOCAL_SOON_NS);
}

static void ask_stripe(struct ledger_round *r, struct local_stripe *s)
{
    struct local_bucket *p;
    const uint64_t due_ns = r->all ? LIMIT_AT_NEVER - 1 : r->now_ns;
    mutex_lock(&s->mutex);
    while (r->len < r->max && (p = stripe__first_due(s, DUE_LEDGER, due_ns)) != NULL) {
        ask_of(r, p);
        if (r->len < r->max) { /* else some of its rules may not have been asked */
            stripe__set_due(s, p, DUE_LEDGER, r->all ? LIMIT_AT_NEVER : next_due_ns(p, r->now_ns));
        }
    }
    mutex_unlock(&s->mutex);
}

size_t limiter_ledger_asks(struct limiter *l, uint64_t now_ns, uint64_t now_s, bool all,
                           struct ledger_place *places, struct ledger_ask *asks, size_t max)
{
    struct ledger_round r = {
        .now_ns = now_ns, .now_s = now_s, .all = all, .places = places, .asks = asks, .max = max
    };
    atomic_store_explicit(&l->wall_ahead_s, now_s - now_ns / NS_PER_S, memory_order_relaxed);
    for (size_t i = 0; i < l->stripes_len && r.len < max; i++) {
        ask_stripe(&r, &l->stripes[i]);
    }
    return r.len;
}

void limiter_ledger_answer(struct limiter *l, const struct ledger_place *place,
                           const struct ledger_grant *grant, uint64_t ends_ns, uint64_t now_ns)
{
    struct local_stripe *s = NULL;
    struct local_bucket *p = local__find_place(l, place->hash, place->serial, &s);
    assert(p != NULL); /* one that has asked is not forgotten */
    calendar_answer(&p->account.rules[place->rule], account__state(&p->account, place->rule),
                    place->ends_s, grant, ends_ns, now_ns);
    stripe__changed(s, p);
    stripe__set_due(s, p, DUE_LEDGER, next_due_ns(p, now_ns));
    mutex_unlock(&s->mutex);
    local__tell_answer(l);
}

static bool is_reporting(struct limiter *l, const struct bucket_id *id)
{
    struct local_stripe *s = local__stripe_of(l, id);
    SCOPED_LOCK(&s->mutex);
    for (const struct local_bucket *p = NULL; (p = stripe__next_named(s, id, p)) != NULL;) {
        for (size_t i = 0; i < p->account.rules_len; i++) {
            if (p->account.rules[i].algorithm == &limit_calendar &&
                calendar_is_reporting(account__state(&p->account, i))) {
                return true;
            }
        }
    }
    return false;
}

void limiter_await_ledger(struct limiter *l, enum limit_kind kind, struct slice name,
                          const struct clock *clock, uint64_t until_ns)
{
    const struct bucket_id id = local__id_of(l, &(struct limit_level){ kind, name, NULL }, 1);
    for (uint64_t seen = limiter_answers(l);
         is_reporting(l, &id) && clock_mono_ns(clock) < until_ns; seen = limiter_answers(l)) {
        limiter_await(l, clock, seen, until_ns);
    }
}

void limiter_set_ledger_job(struct limiter *l, struct job *job)
{
    SCOPED_LOCK(&l->wait_mutex);
    l->ledger_job = job;
}
