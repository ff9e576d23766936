/* Local store: the accounts of the names that are in the middle of something, in this process.
 *
 * An account belongs to a name and its rules; rule_change.h tells what a change of them does. Names
 * are spread by a keyed hash over stripes, each with its own lock, a hash table, and a heap of its
 * accounts by the time from which on they may be forgotten (their buckets are full again). Every
 * call on a stripe first forgets what is due. The number of accounts is bounded over all stripes
 * together by one counter; a call that finds no place forgets what is due in the other stripes, one
 * lock at a time, before it gives up. Memory of an account is taken when its name comes; should
 * there be none, that is as if there were no place.
 *
 * Names without a place share one account for each set of rules, in a stripe of its own, `spill`;
 * that of the limiter's own rules is always there. That nobody ever gets more than the rules say
 * rests on: the account a name is served from is never fuller than one that it had alone would be.
 * Three rules keep it so:
 *   - a name gets its own place with a copy of the shared account, not with full buckets;
 *   - a name loses its own place only when its buckets are full;
 *   - nothing is ever given back to a shared account, since what others would get of it was not
 *     taken from them. (Its debts are debited.)
 * What is held is the exception, as it never comes back otherwise: it is given back to the account
 * that it was taken from, and not copied with it.
 *
 * Guests share nothing. Each counts in its tenant's share, by its size, and one that does not fit
 * there is refused.
 *
 * A clock that steps back would make full buckets out of ones that are forgotten too late to have
 * been full at that time; so a stripe never believes in a time before the latest it has seen.
 *
 * Lock order: the stripes of all levels by their place in the array, then `spill`, which is the
 * last of them. Nothing waits under a lock. */
#include "limit/local_store.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "limit/refusals.h"
#include "limit/rule_change.h"

#include <assert.h>
#include <stdatomic.h>
#include <stddef.h>

#define STRIPES_MAX 16
/* With fewer names than this for each, more stripes are not worth their memory. */
#define STRIPE_NAMES_MIN 64
/* Chains grow beyond this many names in a stripe. */
#define HEADS_MAX (UINT64_C(1) << 20)
/* Sets of rules with a shared account. One is only needed when all places are taken. */
#define SPILLED_MAX 4096
/* Rounds of making room elsewhere before a shared account is used: each freed place can be taken
 * by another thread before we come back. */
#define ROOM_TRIES 3

/* --- places ----------------------------------------------------------------------------------- */

/* Takes one of the places there are for all. */
static bool reserve(struct limiter *l)
{
    size_t n = atomic_load_explicit(&l->tenants, memory_order_relaxed);
    do {
        if (n >= l->tenants_max) {
            return false;
        }
    } while (!atomic_compare_exchange_weak_explicit(&l->tenants, &n, n + 1, memory_order_relaxed,
                                                    memory_order_relaxed));
    return true;
}

/* Those who share an account have no name, and are found by their rules. */
static struct bucket_id shared_id(const struct bucket_id *of)
{
    struct bucket_id id = { .rules = of->rules, .name = SLICE_LIT(""), .gateways = of->gateways };
    for (size_t i = 0; i < of->rules->len; i++) {
        const struct limit_rule *r = &of->rules->rules[i];
        id.hash = hash64_seeded(&r->quota, sizeof(r->quota), id.hash + r->burst + r->window_s);
    }
    return id;
}

static struct local_bucket *bucket_new(struct limiter *l, const struct bucket_id *id)
{
    struct local_bucket *p = stripe__bucket_new(id, &l->rules);
    if (p != NULL) {
        p->serial = atomic_fetch_add_explicit(&l->serials, 1, memory_order_relaxed);
    }
    return p;
}

/* The account that is shared by those without a place who are like this one; NULL when there is
 * none yet. */
static struct local_bucket *shared_find(struct limiter *l, const struct bucket_id *of)
{
    assert(mutex_is_held(&l->spill->mutex));
    if (of->rules == &l->rules && of->gateways == 1) {
        return l->shared;
    }
    const struct bucket_id id = shared_id(of);
    return l->spill->heap_len > 0 ? stripe__find(l->spill, &id) : NULL;
}

static enum shoal_err shared_get(struct limiter *l, const struct bucket_id *of,
                                 struct local_bucket **out)
{
    *out = shared_find(l, of);
    if (*out != NULL) {
        return SHOAL_OK;
    }
    if (l->spill->heap_len >= SPILLED_MAX) {
        return SHOAL_EBUSY;
    }
    const struct bucket_id id = shared_id(of);
    struct local_bucket *p = stripe__reserve(l->spill) ? bucket_new(l, &id) : NULL;
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    stripe__insert(l->spill, p);
    atomic_fetch_add_explicit(&l->spilled, 1, memory_order_relaxed);
    *out = p;
    return SHOAL_OK;
}

static struct local_bucket *place_new(struct limiter *l, const struct bucket_id *id)
{
    struct local_bucket *p = bucket_new(l, id);
    if (p == NULL) {
        return NULL;
    }
    mutex_lock(&l->spill->mutex);
    const struct local_bucket *shared = shared_find(l, id);
    if (shared != NULL) {
        memcpy(p->states, shared->states,
               account__size(id->rules->rules, id->rules->len, p->account.is_leased));
        account__begin(&p->account, id->gateways);
    }
    mutex_unlock(&l->spill->mutex);
    return p;
}

static enum shoal_err guest_new(struct limiter *l, struct local_stripe *s,
                                const struct bucket_id *id, struct local_bucket **out)
{
    struct share_claim claim = { 0 };
    const struct slice tenant = limit__tenant_of(id->name);
    const size_t bytes = account__size(id->rules->rules, id->rules->len, id->gateways > 1);
    const enum shoal_err rc = shares_take(&l->guests,
                                          hash64_seeded(tenant.data, tenant.len, l->seed),
                                          limit__places_of(bytes), &claim);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = stripe__reserve(s) ? bucket_new(l, id) : NULL;
    if (*out == NULL) {
        shares_give_back(&claim);
        return SHOAL_ENOMEM;
    }
    (*out)->claim = claim;
    stripe__insert(s, *out);
    return SHOAL_OK;
}

/* Finds the name's own place, or makes it. SHOAL_ELIMITED: there is none left for it; SHOAL_ENOMEM.
 */
static enum shoal_err place_get(struct limiter *l, struct local_stripe *s,
                                const struct bucket_id *id, struct local_bucket **out)
{
    assert(mutex_is_held(&s->mutex));
    *out = stripe__find(s, id);
    if (*out != NULL) {
        return SHOAL_OK;
    }
    if (id->kind == LIMIT_GUEST) {
        return guest_new(l, s, id, out);
    }
    if (!reserve(l)) {
        return SHOAL_ELIMITED;
    }
    *out = stripe__reserve(s) ? place_new(l, id) : NULL;
    if (*out == NULL) {
        atomic_fetch_sub_explicit(&l->tenants, 1, memory_order_relaxed);
        return SHOAL_ENOMEM;
    }
    (*out)->standing = STANDING_NEW;
    (*out)->begun_ns = s->latest_ns;
    stripe__insert(s, *out);
    return SHOAL_OK;
}

/* --- visits ----------------------------------------------------------------------------------- */

/* All that one call works on: the accounts of its levels, under their locks. */
struct store_visit {
    struct limiter *store;
    uint64_t now_ns; /* the latest that any of the stripes has seen */
    struct bucket_id ids[LIMIT_LEVELS_MAX];
    struct local_bucket *places[LIMIT_LEVELS_MAX]; /* NULL: the level has no rules */
    enum shoal_err found[LIMIT_LEVELS_MAX];        /* what place_get said */
    bool is_shared[LIMIT_LEVELS_MAX];
    bool is_pending;    /* others have to be asked, or told, at once */
    bool has_calendar;  /* the ledger is among them */
    size_t stripes_len; /* 1..: locked, in the order of the array */
    struct local_stripe *stripes[LIMIT_LEVELS_MAX + 1];
};

/* A guest's rules count, too: a tenant can make up any number of them for one name. */
static uint64_t hash_of(const struct limiter *l, const struct bucket_id *id)
{
    uint64_t hash = hash64_seeded(id->name.data, id->name.len, l->seed + id->kind);
    for (size_t i = 0; id->kind == LIMIT_GUEST && i < id->rules->len; i++) {
        hash = limit__rule_hash(&id->rules->rules[i], hash);
    }
    return hash;
}

struct bucket_id local__id_of(const struct limiter *l, const struct limit_level *level,
                              size_t gateways)
{
    struct bucket_id id = { .kind = limit_budget_kind(level->kind),
                            .name = level->name,
                            .rules = limit__rules_of(l, level),
                            .gateways = gateways };
    id.hash = hash_of(l, &id);
    return id;
}

/* Keeps the list sorted and each stripe in it once. */
static void add_stripe(struct store_visit *v, struct local_stripe *s)
{
    size_t at = v->stripes_len;
    while (at > 0 && v->stripes[at - 1] > s) {
        at--;
    }
    if (at > 0 && v->stripes[at - 1] == s) {
        return;
    }
    for (size_t i = v->stripes_len; i > at; i--) {
        v->stripes[i] = v->stripes[i - 1];
    }
    v->stripes[at] = s;
    v->stripes_len++;
}

/* Moves the time of all of them to the latest, and forgets what is due. */
static void agree_on_time(struct store_visit *v)
{
    for (size_t i = 0; i < v->stripes_len; i++) {
        const uint64_t latest_ns = v->stripes[i]->latest_ns;
        v->now_ns = latest_ns > v->now_ns ? latest_ns : v->now_ns;
    }
    for (size_t i = 0; i < v->stripes_len; i++) {
        v->stripes[i]->latest_ns = v->now_ns;
        stripe__forget_due(v->stripes[i]);
    }
}

static void lock_stripes(struct store_visit *v)
{
    for (size_t i = 0; i < v->stripes_len; i++) {
        mutex_lock(&v->stripes[i]->mutex);
    }
    agree_on_time(v);
}

static void unlock_stripes(struct store_visit *v)
{
    for (size_t i = v->stripes_len; i > 0; i--) {
        mutex_unlock(&v->stripes[i - 1]->mutex);
    }
}

/* False when a level found all places taken. */
static bool find_places(struct store_visit *v, size_t len)
{
    bool full = false;
    for (size_t i = 0; i < len; i++) {
        const struct bucket_id *id = &v->ids[i];
        if (id->rules->len > 0) {
            v->found[i] = place_get(v->store, local__stripe_of(v->store, id), id, &v->places[i]);
            full |= v->found[i] == SHOAL_ELIMITED;
        }
    }
    return !full;
}

/* True when a place may have become free. Called without a lock. */
static bool make_room(struct limiter *l, uint64_t now_ns)
{
    for (size_t i = 0; i < l->stripes_len; i++) {
        struct local_stripe *s = &l->stripes[i];
        if (atomic_load_explicit(&s->first_due_ns, memory_order_relaxed) <= now_ns) {
            mutex_lock(&s->mutex);
            s->latest_ns = now_ns > s->latest_ns ? now_ns : s->latest_ns;
            stripe__forget_due(s);
            mutex_unlock(&s->mutex);
        }
    }
    return atomic_load_explicit(&l->tenants, memory_order_relaxed) < l->tenants_max;
}

/* The other stripes keep their time, so that no place is forgotten that was just found. */
static void lock_spill(struct store_visit *v)
{
    struct local_stripe *spill = v->store->spill;
    mutex_lock(&spill->mutex);
    v->stripes[v->stripes_len++] = spill;
    v->now_ns = spill->latest_ns > v->now_ns ? spill->latest_ns : v->now_ns;
    spill->latest_ns = v->now_ns;
    stripe__forget_due(spill);
}

/* Gives the levels without a place of their own the account that they share with others. */
static enum shoal_err find_shared(struct store_visit *v, size_t len)
{
    bool is_locked = false;
    for (size_t i = 0; i < len; i++) {
        if (v->places[i] != NULL || v->ids[i].rules->len == 0) {
            continue;
        }
        if (v->ids[i].kind == LIMIT_GUEST) {
            return v->found[i];
        }
        if (account__has_calendar(v->ids[i].rules)) {
            return SHOAL_EBUSY; /* the ledger counts for names */
        }
        if (!is_locked) {
            lock_spill(v);
            is_locked = true;
        }
        const enum shoal_err rc = shared_get(v->store, &v->ids[i], &v->places[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        v->is_shared[i] = true;
    }
    return SHOAL_OK;
}

static void visit_end(struct store_visit *v);

/* Locks the stripes of all levels and finds or makes their accounts. On failure nothing is locked.
 */
static enum shoal_err visit_begin(struct store_visit *v, struct limiter *l,
                                  const struct limit_who *who, size_t gateways, uint64_t now_ns)
{
    *v = (struct store_visit){ .store = l, .now_ns = now_ns };
    for (size_t i = 0; i < who->len; i++) {
        v->ids[i] = local__id_of(l, &who->levels[i], gateways);
        if (v->ids[i].rules->len > 0) {
            add_stripe(v, local__stripe_of(l, &v->ids[i]));
        }
    }
    assert(v->stripes_len > 0);
    lock_stripes(v);
    for (int tries = 0; !find_places(v, who->len) && tries < ROOM_TRIES; tries++) {
        unlock_stripes(v);
        const bool may_fit = make_room(l, v->now_ns);
        lock_stripes(v);
        tries = may_fit ? tries : ROOM_TRIES;
    }
    const enum shoal_err rc = find_shared(v, who->len);
    if (rc != SHOAL_OK) {
        visit_end(v);
    }
    return rc;
}

/* After the visit has ended. */
static void wake_askers(const struct store_visit *v)
{
    if (!v->is_pending) {
        return;
    }
    SCOPED_LOCK(&v->store->wait_mutex);
    if (v->store->lease_job != NULL) {
        job_wake(v->store->lease_job);
    }
    if (v->store->ledger_job != NULL && v->has_calendar) {
        job_wake(v->store->ledger_job);
    }
}

/* Puts the accounts in order by what happened to them, and lets go of the locks. */
static void visit_end(struct store_visit *v)
{
    for (size_t i = 0; i < LIMIT_LEVELS_MAX; i++) {
        struct local_bucket *p = v->places[i];
        if (p == NULL || p == v->store->shared) {
            continue;
        }
        struct local_stripe *s = v->is_shared[i] ? v->store->spill
                                                 : local__stripe_of(v->store, &v->ids[i]);
        stripe__changed(s, p);
        if (p->account.is_leased || p->account.has_calendar) {
            stripe__report_by(s, p, v->is_pending ? DUE_AT_ONCE_NS : v->now_ns + LOCAL_SOON_NS);
        }
        v->has_calendar |= p->account.has_calendar;
    }
    for (size_t i = 0; i < v->stripes_len; i++) {
        stripe__forget_due(v->stripes[i]);
    }
    unlock_stripes(v);
}

/* --- changes of rules ------------------------------------------------------------------------- */

static struct siblings siblings_of(const struct store_visit *v, size_t level)
{
    const uint64_t ahead_s = atomic_load_explicit(&v->store->wall_ahead_s, memory_order_relaxed);
    return (struct siblings){ .stripe = local__stripe_of(v->store, &v->ids[level]),
                              .id = &v->ids[level],
                              .now_ns = v->now_ns,
                              .now_s = (v->now_ns / NS_PER_S) + ahead_s };
}

/* Puts the level's account in force, unless its rules are outdated. Within one epoch the rules of
 * a check count as the later ones, and those of a settlement as the earlier ones. */
static void find_standing(struct store_visit *v, size_t level, uint64_t epoch, bool is_check)
{
    struct local_bucket *p = v->places[level];
    const struct siblings all = siblings_of(v, level);
    if (p->standing == STANDING_NEW && stripe__is_alone(all.stripe, p)) {
        p->standing = STANDING_IN_FORCE;
        p->epoch = epoch;
        return;
    }
    const uint64_t latest = rule_change__epoch(&all);
    if (epoch > latest || (is_check && epoch == latest)) {
        rule_change__take_over(&all, p, epoch);
    } else if (p->standing == STANDING_NEW) {
        rule_change__add_retired(&all, p);
    }
}

void local__change(struct limiter *l, const struct limit_who *who, bool is_deleted, uint64_t now_ns)
{
    const size_t gateways = atomic_load_explicit(&l->gateways, memory_order_relaxed);
    struct store_visit v = { .store = l,
                             .now_ns = now_ns,
                             .ids = { local__id_of(l, &who->levels[0], gateways) } };
    add_stripe(&v, local__stripe_of(l, &v.ids[0]));
    lock_stripes(&v);
    const struct siblings all = siblings_of(&v, 0);
    if (stripe__next_named(all.stripe, all.id, NULL) != NULL &&
        who->epoch >= rule_change__epoch(&all)) {
        if (is_deleted) {
            rule_change__erase(&all, who->epoch);
        } else {
            (void)find_places(&v, 1); /* Without a place the others are only retired. */
            rule_change__take_over(&all, v.places[0], who->epoch);
        }
        v.is_pending = true;
        v.has_calendar = true;
    }
    visit_end(&v);
    wake_askers(&v);
}

/* --- operations ------------------------------------------------------------------------------- */

/* Of a level, with the rules that the caller gave: what is told about them outlives the place. */
static struct account account_of(const struct store_visit *v, size_t level)
{
    const struct local_bucket *p = v->places[level];
    return p == NULL ? (struct account){ 0 }
                     : (struct account){ .rules = v->ids[level].rules->rules,
                                         .rules_len = p->account.rules_len,
                                         .is_leased = p->account.is_leased,
                                         .states = p->account.states };
}

enum shoal_err local__check(struct limiter *l, const struct limit_who *who,
                            const struct limit_cost *cost, uint64_t now_ns,
                            struct limit_decision *out)
{
    const size_t gateways = atomic_load_explicit(&l->gateways, memory_order_relaxed);
    struct store_visit v;
    struct account accounts[LIMIT_LEVELS_MAX];
    const enum shoal_err rc = visit_begin(&v, l, who, gateways, now_ns);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < LIMIT_LEVELS_MAX; i++) {
        if (v.places[i] != NULL && v.places[i]->standing != STANDING_IN_FORCE) {
            find_standing(&v, i, who->epoch, true);
        }
        accounts[i] = account_of(&v, i);
    }
    account__check(accounts, who, cost, v.now_ns, now_ns, out);
    out->reservation.gateways = (uint32_t)gateways;
    for (size_t i = 0; out->allowed && i < who->len; i++) {
        out->reservation.shared |= (uint32_t)v.is_shared[i] << i;
        if (v.places[i] != NULL && v.places[i]->standing == STANDING_RETIRED) {
            static const struct limit_cost nothing;
            const struct siblings all = siblings_of(&v, i);
            rule_change__repeat(&all, v.places[i], i, &out->reservation, &nothing,
                                &out->reservation.cost);
        }
    }
    v.is_pending = out->is_pending;
    visit_end(&v);
    wake_askers(&v);
    return SHOAL_OK;
}

/* A level that had no place when it took what it holds may have one by now. */
static void let_go(struct store_visit *v, size_t level, const struct limit_reservation *reservation)
{
    struct account account = account_of(v, level);
    const bool was_shared = (reservation->shared >> level & 1) != 0;
    if (was_shared == v->is_shared[level]) {
        v->is_pending |= account__let_go(&account, level, reservation, v->now_ns);
        return;
    }
    if (!was_shared) {
        return; /* it held nothing, or it would have kept its place */
    }
    const bool is_locked = v->stripes[v->stripes_len - 1] == v->store->spill;
    if (!is_locked) {
        lock_spill(v);
    }
    struct local_bucket *shared = shared_find(v->store, &v->ids[level]);
    if (shared != NULL) {
        account.states = shared->account.states;
        v->is_pending |= account__let_go(&account, level, reservation, v->now_ns);
        if (shared != v->store->shared) {
            stripe__changed(v->store->spill, shared);
        }
    }
}

void local__settle(struct limiter *l, const struct limit_who *who,
                   const struct limit_reservation *reservation, const struct limit_cost *actual,
                   uint64_t now_ns)
{
    struct store_visit v;
    if (visit_begin(&v, l, who, reservation->gateways, now_ns) != SHOAL_OK) {
        return; /* what was reserved stays as the cost */
    }
    for (size_t i = 0; i < who->len; i++) {
        struct local_bucket *p = v.places[i];
        if (p != NULL && p->standing == STANDING_NEW) {
            find_standing(&v, i, who->epoch, false);
        }
        const struct account account = account_of(&v, i);
        account__settle(&account, i, reservation, actual, !v.is_shared[i], v.now_ns);
        let_go(&v, i, reservation);
        if (p != NULL && p->has_siblings) {
            const struct siblings all = siblings_of(&v, i);
            rule_change__repeat(&all, p, i, reservation, &reservation->cost, actual);
        }
    }
    visit_end(&v);
    wake_askers(&v);
}

static void add_uses(const struct local_bucket *p, uint64_t now_ns, struct limit_uses *uses)
{
    struct limit_use told[LIMIT_RULES_MAX];
    if (p->standing == STANDING_RETIRED) {
        return;
    }
    account__tell_uses(&p->account, now_ns, told);
    for (size_t r = 0; r < p->account.rules_len; r++) {
        told[r].kind = p->kind;
        limit_uses_add(uses, slice_make(p->name, p->name_len), &told[r]);
    }
}

void local__uses(struct limiter *l, uint64_t now_ns, struct limit_uses *uses)
{
    for (size_t s = 0; s < l->stripes_len; s++) {
        struct local_stripe *stripe = &l->stripes[s];
        mutex_lock(&stripe->mutex);
        for (size_t i = 0; i < stripe->heap_len; i++) {
            add_uses(stripe->heaps[DUE_FORGET][i], now_ns, uses);
        }
        mutex_unlock(&stripe->mutex);
    }
}

void local__uses_of(struct limiter *l, const struct limit_level *level, uint64_t now_ns,
                    struct limit_uses *uses)
{
    const struct bucket_id id = local__id_of(l, level, 1);
    struct local_stripe *s = local__stripe_of(l, &id);
    SCOPED_LOCK(&s->mutex);
    for (const struct local_bucket *p = NULL; (p = stripe__next_named(s, &id, p)) != NULL;) {
        add_uses(p, now_ns, uses);
    }
}

size_t limiter_tenants(struct limiter *l)
{
    return atomic_load_explicit(&l->tenants, memory_order_relaxed) + shares_used(&l->guests);
}

/* --- life ------------------------------------------------------------------------------------- */

void limiter_free(struct limiter *l)
{
    if (l == NULL) {
        return;
    }
    for (size_t i = 0; l->stripes != NULL && i <= l->stripes_len; i++) {
        stripe__release(&l->stripes[i]);
    }
    assert(atomic_load(&l->tenants) == 0);
    shares_release(&l->guests);
    mem_free(l->stripes);
    mem_free(l->shared);
    refusals__free(l->refusals);
    cond_release(&l->answered);
    mutex_release(&l->wait_mutex);
    mem_free(l);
}

static size_t pow2_up(uint64_t n, size_t max)
{
    size_t p = 1;
    while (p < max && p < n) {
        p *= 2;
    }
    return p;
}

static enum shoal_err alloc_stripes(struct limiter *l)
{
    l->stripes_len = pow2_up(l->tenants_max / STRIPE_NAMES_MIN, STRIPES_MAX);
    const size_t heads_len = pow2_up(l->tenants_max / l->stripes_len, HEADS_MAX);
    l->stripes = mem_aligned((l->stripes_len + 1) * sizeof(*l->stripes));
    if (l->stripes == NULL) {
        return SHOAL_ENOMEM;
    }
    l->spill = &l->stripes[l->stripes_len];
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i <= l->stripes_len; i++) {
        const bool is_spill = i == l->stripes_len;
        const enum shoal_err one = stripe__init(&l->stripes[i],
                                                is_spill ? STRIPE_NAMES_MIN : heads_len,
                                                is_spill ? &l->spilled : &l->tenants);
        l->stripes[i].spare_below = is_spill ? 0 : l->tenants_max / 2;
        rc = one != SHOAL_OK ? one : rc;
    }
    return rc;
}

static enum shoal_err local_fill(struct limiter *l, const struct limiter_config *config)
{
    l->rules = *config->rules;
    l->tenants_max = config->tenants_max;
    l->seed = rand_u64(config->rand);
    atomic_init(&l->tenants, 0);
    atomic_init(&l->spilled, 0);
    atomic_init(&l->gateways, 1);
    atomic_init(&l->serials, 0);
    atomic_init(&l->answers, 0);
    atomic_init(&l->wall_ahead_s, 0);
    shares_init(&l->guests, config->tenants_max);
    mutex_init(&l->wait_mutex);
    cond_init(&l->answered);
    if (config->metrics != NULL &&
        refusals__new(config->metrics, &l->rules, &l->refusals) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct bucket_id own = { .rules = &l->rules, .gateways = 1 };
    const struct bucket_id id = shared_id(&own);
    l->shared = bucket_new(l, &id);
    return l->shared == NULL ? SHOAL_ENOMEM : alloc_stripes(l);
}

static enum shoal_err check_config(const struct limiter_config *config, struct errbuf *why)
{
    if (config->rules == NULL || config->tenants_max < 1) {
        return err_set(why, SHOAL_EINVAL, "a limiter needs rules and room for a tenant");
    }
    enum shoal_err rc = limit__rules_check(config->rules, why);
    return rc == SHOAL_OK ? SHOAL_OK : err_prefix(why, SHOAL_EINVAL, "rate limits");
}

enum shoal_err limiter_local_new(const struct limiter_config *config, struct limiter **out,
                                 struct errbuf *why)
{
    *out = NULL;
    enum shoal_err rc = check_config(config, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct limiter *l = mem_calloc(1, sizeof(*l));
    if (l == NULL) {
        return err_set(why, SHOAL_ENOMEM, "no memory for rate limits");
    }
    rc = local_fill(l, config);
    if (rc != SHOAL_OK) {
        limiter_free(l);
        return err_set(why, rc, "rate limits: %s", err_text(rc));
    }
    *out = l;
    return SHOAL_OK;
}
