/* The holder's side of leases (lease.h): accounts of the local store whose buckets are leased. */
#include "limit/leased.h"
#include "limit/local_store.h"

#include <assert.h>
#include <string.h>

/* --- waiting ---------------------------------------------------------------------------------- */

void local__tell_answer(struct limiter *l)
{
    mutex_lock(&l->wait_mutex);
    l->answers++;
    cond_broadcast(&l->answered);
    mutex_unlock(&l->wait_mutex);
}

uint64_t limiter_answers(struct limiter *l)
{
    return atomic_load_explicit(&l->answers, memory_order_acquire);
}

void limiter_await(struct limiter *l, const struct clock *clock, uint64_t seen, uint64_t until_ns)
{
    mutex_lock(&l->wait_mutex);
    while (l->answers == seen && clock_wait_until(clock, &l->answered, &l->wait_mutex, until_ns)) {
    }
    mutex_unlock(&l->wait_mutex);
}

void limiter_set_lease_job(struct limiter *l, struct job *job)
{
    SCOPED_LOCK(&l->wait_mutex);
    l->lease_job = job;
}

void limiter_set_gateways(struct limiter *l, size_t gateways)
{
    assert(gateways > 0);
    atomic_store_explicit(&l->gateways, gateways, memory_order_relaxed);
}

/* --- asks and answers ------------------------------------------------------------------------- */

static bool ask_rule(const struct account *account, size_t i, uint64_t now_ns,
                     struct lease_ask *out)
{
    const struct limit_rule *rule = &account->rules[i];
    const struct limit_algorithm *algorithm = account__algorithm(account, rule);
    if (algorithm == &limit_leased) {
        return leased_ask(rule, account__state(account, i), now_ns, out);
    }
    return algorithm == &limit_leased_holds &&
           leased_holds_ask(rule, account__state(account, i), now_ns, out);
}

static size_t ask_of(const struct local_bucket *p, uint64_t now_ns, struct lease_place *places,
                     struct lease_ask *asks, size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i < p->account.rules_len && n < max; i++) {
        if (!ask_rule(&p->account, i, now_ns, &asks[n])) {
            continue;
        }
        asks[n].kind = p->kind;
        asks[n].name_len = p->name_len;
        memcpy(asks[n].name, p->name, p->name_len);
        places[n] = (struct lease_place){
            .hash = p->hash, .serial = p->serial, .rule = i, .asked_ns = now_ns
        };
        n++;
    }
    return n;
}

/* True when nothing will be said of the account before it is used again. */
static bool is_quiet(const struct local_bucket *p)
{
    bool quiet = true;
    for (size_t i = 0; i < p->account.rules_len; i++) {
        const struct limit_algorithm *algorithm = account__algorithm(&p->account,
                                                                     &p->account.rules[i]);
        if (algorithm == &limit_leased) {
            quiet = quiet && leased_is_quiet(account__state(&p->account, i));
        } else if (algorithm == &limit_leased_holds) {
            quiet = quiet && leased_holds_is_quiet(account__state(&p->account, i));
        }
    }
    return quiet;
}

size_t limiter_lease_asks(struct limiter *l, uint64_t now_ns, struct lease_place *places,
                          struct lease_ask *asks, size_t max)
{
    size_t n = 0;
    for (size_t i = 0; i <= l->stripes_len && n < max; i++) {
        struct local_stripe *s = &l->stripes[i];
        struct local_bucket *p;
        mutex_lock(&s->mutex);
        while (n < max && (p = stripe__first_due(s, DUE_LEASES, now_ns)) != NULL) {
            n += ask_of(p, now_ns, places + n, asks + n, max - n);
            if (n < max) { /* else some of its rules may not have been asked */
                stripe__set_due(s, p, DUE_LEASES,
                                is_quiet(p) ? LIMIT_AT_NEVER : now_ns + LOCAL_SOON_NS);
            }
        }
        mutex_unlock(&s->mutex);
    }
    return n;
}

struct local_bucket *local__find_place(struct limiter *l, uint64_t hash, uint64_t serial,
                                       struct local_stripe **stripe)
{
    struct local_stripe *const stripes[] = { &l->stripes[hash & (l->stripes_len - 1)], l->spill };
    for (size_t i = 0; i < 2; i++) {
        mutex_lock(&stripes[i]->mutex);
        struct local_bucket *p = stripe__find_serial(stripes[i], hash, serial);
        if (p != NULL) {
            *stripe = stripes[i];
            return p;
        }
        mutex_unlock(&stripes[i]->mutex);
    }
    return NULL;
}

void limiter_lease_answer(struct limiter *l, const struct lease_place *place,
                          const struct lease_reply *reply, uint64_t now_ns)
{
    struct local_stripe *s = NULL;
    struct local_bucket *p = local__find_place(l, place->hash, place->serial, &s);
    if (p != NULL) {
        const struct limit_rule *rule = &p->account.rules[place->rule];
        void *state = account__state(&p->account, place->rule);
        if (rule->algorithm->is_held) {
            leased_holds_answer(state, place->asked_ns, reply, now_ns);
        } else {
            leased_answer(rule, state, place->asked_ns, reply, now_ns);
        }
        stripe__changed(s, p);
        mutex_unlock(&s->mutex);
    }
    local__tell_answer(l);
}
