/* The buckets that a process owns for all gateways (lease.h). Leases of a bucket end in the order
 * in which they were given, as all last equally long. */
#include "base/array.h"
#include "limit/leased.h"
#include "limit/store.h"
#include "limit/uses.h"

#include "base/hash.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/shares.h"
#include "base/thread.h"

#include <assert.h>
#include <string.h>

#define LEASE_NS (LEASE_MS * NS_PER_MS)
#define HEADS 16384
/* A table without room is swept so often at most: all who ask wait for that. */
#define SWEEP_NS (LEASE_CROWDED_MS * NS_PER_MS)
/* After that each holder has asked again. */
#define STARVES_NS (400 * NS_PER_MS)
/* Leases of one bucket at once. */
#define LENT_MAX 4096

struct lent {
    uint64_t id;
    uint64_t due_ns;
    uint64_t amount;
};

struct owned {
    struct owned *next; /* in its chain */
    uint64_t hash;
    enum limit_kind kind;
    size_t name_len;
    struct limit_rule rule;
    struct share_claim claim; /* of a guest */
    uint64_t since_ns;
    uint64_t out;              /* sum of all that is lent */
    uint64_t starves_until_ns; /* of what is held: some gateway has none, and wants some */
    uint64_t forgiven;         /* of debts, until forgiven_ns */
    uint64_t forgiven_ns;
    struct lent *lent;
    size_t lent_len;
    size_t lent_cap;
    char *name;                                  /* behind the state */
    _Alignas(max_align_t) unsigned char state[]; /* of the rule's algorithm */
};

struct lease_owner {
    size_t buckets_max; /* of all but guests */
    uint64_t seed;      /* nobody can choose names that fall into one chain */
    struct shares guests;
    struct mutex mutex;
    /* guarded by mutex */
    uint64_t next_id; /* begins anywhere: a process that restarts gives other ids */
    size_t len;
    size_t guests_len; /* among them */
    size_t sweep_at;
    uint64_t next_sweep_ns; /* for want of room */
    struct owned *heads[HEADS];
};

/* --- who owns what ---------------------------------------------------------------------------- */

static uint64_t hash_of(enum limit_kind kind, struct slice name, const struct limit_rule *rule)
{
    return hash64_seeded(rule->name, strlen(rule->name),
                         hash64_seeded(name.data, name.len, (uint64_t)kind));
}

/* Highest random weight (Thaler and Ravishankar, 1998): when a member goes, only its own buckets
 * get another owner. */
size_t lease_owner_of(const uint64_t *members, size_t len, enum limit_kind kind, struct slice name,
                      const struct limit_rule *rule)
{
    const uint64_t hash = hash_of(kind, name, rule);
    uint64_t most = 0;
    size_t owner = 0;
    assert(len > 0);
    for (size_t i = 0; i < len; i++) {
        const uint64_t weight = hash64_seeded(&members[i], sizeof(members[i]), hash);
        if (i == 0 || weight > most) {
            most = weight;
            owner = i;
        }
    }
    return owner;
}

/* --- buckets ---------------------------------------------------------------------------------- */

static void owned_free(struct owned *b)
{
    shares_give_back(&b->claim);
    mem_free(b->lent);
    mem_free(b);
}

static void erase(struct owned *b)
{
    b->out = 0;
    b->lent_len = 0;
    b->forgiven = 0;
    memset(b->state, 0, b->rule.algorithm->state_size(&b->rule));
}

/* Whoever owned the bucket before may have lent some of it, until LEASE_MS after this process
 * became the owner, and used up the rest. Where the rule is exact, that is taken to be so. */
static void begin(struct owned *b, uint64_t since_ns)
{
    b->since_ns = since_ns;
    erase(b);
    if (b->rule.is_exact && !b->rule.algorithm->is_held) {
        b->rule.algorithm->take(&b->rule, b->state, b->rule.burst, since_ns + LEASE_NS);
    }
}

/* Keeps room in a bucket for what is lent. What a window has lent is in it, whatever comes back. */
static void hold(struct owned *b, uint64_t now_ns)
{
    if (leased_is_bucket(&b->rule)) {
        limit__bucket_hold(&b->rule, b->state, b->out, now_ns);
    }
}

/* A unit is used at some moment of its lease. If a log counted it from the lending, it would end
 * too early. So what is lent stands beside the log, and enters it when the lease ends. */
static bool is_log(const struct owned *b)
{
    return b->rule.algorithm == &limit_sliding_log;
}

static uint64_t left_of(const struct owned *b, uint64_t now_ns)
{
    return limit__less(b->rule.algorithm->left(&b->rule, b->state, now_ns), is_log(b) ? b->out : 0);
}

static uint64_t ready_at_ns(const struct owned *b, uint64_t amount, uint64_t now_ns)
{
    const uint64_t beside = is_log(b) && amount <= b->rule.quota ? b->out : 0;
    return beside > 0 && amount + beside > b->rule.quota
               ? now_ns + b->rule.window_s * (1000 * NS_PER_MS)
               : b->rule.algorithm->ready_at_ns(&b->rule, b->state, amount + beside, now_ns);
}

/* Ends leases that are due: what they lent counts as used. */
static void end_due(struct owned *b, uint64_t now_ns)
{
    size_t n = 0;
    for (; n < b->lent_len && b->lent[n].due_ns <= now_ns; n++) {
        hold(b, b->lent[n].due_ns);
        b->out -= b->lent[n].amount;
        if (is_log(b)) {
            b->rule.algorithm->take(&b->rule, b->state, b->lent[n].amount, b->lent[n].due_ns);
        }
    }
    if (n > 0) {
        memmove(b->lent, b->lent + n, (b->lent_len - n) * sizeof(b->lent[0]));
        b->lent_len -= n;
    }
    hold(b, now_ns);
}

/* Forgets buckets that are full and lent to nobody. */
static void sweep(struct lease_owner *o, uint64_t now_ns)
{
    for (size_t i = 0; i < HEADS; i++) {
        for (struct owned **link = &o->heads[i]; *link != NULL;) {
            struct owned *b = *link;
            end_due(b, now_ns);
            if (b->out > 0 || b->rule.algorithm->full_at_ns(&b->rule, b->state) > now_ns) {
                link = &b->next;
                continue;
            }
            *link = b->next;
            o->len--;
            o->guests_len -= b->kind == LIMIT_GUEST;
            owned_free(b);
        }
    }
    o->sweep_at = 2 * o->len + HEADS;
}

/* SHOAL_ELIMITED: the guest's tenant has its share; SHOAL_EBUSY; SHOAL_ENOMEM. */
static enum shoal_err take_place(struct lease_owner *o, const struct lease_ask *ask,
                                 struct share_claim *claim)
{
    if (ask->kind != LIMIT_GUEST) {
        return o->len - o->guests_len < o->buckets_max ? SHOAL_OK : SHOAL_EBUSY;
    }
    const struct slice tenant = limit__tenant_of(slice_make(ask->name, ask->name_len));
    return shares_take(&o->guests, hash64_seeded(tenant.data, tenant.len, o->seed),
                       limit__places_of(ask->rule.algorithm->state_size(&ask->rule)), claim);
}

static enum shoal_err make_room(struct lease_owner *o, const struct lease_ask *ask, uint64_t now_ns,
                                struct share_claim *claim)
{
    if (o->len >= o->sweep_at) {
        sweep(o, now_ns);
    }
    const enum shoal_err rc = take_place(o, ask, claim);
    if (rc == SHOAL_OK || now_ns < o->next_sweep_ns) {
        return rc;
    }
    o->next_sweep_ns = now_ns + SWEEP_NS;
    sweep(o, now_ns);
    return take_place(o, ask, claim);
}

/* The budgets of one name share a chain. A tenant can make up any number of rules for a guest. */
static uint64_t chain_hash(const struct lease_owner *o, struct slice name,
                           const struct limit_rule *guests_rule)
{
    const uint64_t hash = hash64_seeded(name.data, name.len, o->seed);
    return guests_rule == NULL ? hash : limit__rule_hash(guests_rule, hash);
}

static enum shoal_err find(struct lease_owner *o, const struct lease_ask *ask, uint64_t since_ns,
                           uint64_t now_ns, struct owned **out)
{
    const struct slice name = slice_make(ask->name, ask->name_len);
    const uint64_t hash = chain_hash(o, name, ask->kind == LIMIT_GUEST ? &ask->rule : NULL);
    for (struct owned *b = o->heads[hash % HEADS]; b != NULL; b = b->next) {
        if (b->hash == hash && b->kind == ask->kind && limit__same_budget(&b->rule, &ask->rule) &&
            slice_equal(slice_make(b->name, b->name_len), name)) {
            b->rule = ask->rule;
            *out = b;
            return SHOAL_OK;
        }
    }
    struct share_claim claim = { 0 };
    const enum shoal_err rc = make_room(o, ask, now_ns, &claim);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const size_t state_bytes = ask->rule.algorithm->state_size(&ask->rule);
    struct owned *b = mem_calloc(1, sizeof(*b) + state_bytes + name.len);
    if (b == NULL) {
        shares_give_back(&claim);
        return SHOAL_ENOMEM;
    }
    b->claim = claim;
    b->hash = hash;
    b->kind = ask->kind;
    b->rule = ask->rule;
    b->name_len = name.len;
    b->name = (char *)b->state + state_bytes;
    memcpy(b->name, ask->name, name.len);
    begin(b, since_ns);
    b->next = o->heads[hash % HEADS];
    o->heads[hash % HEADS] = b;
    o->len++;
    o->guests_len += ask->kind == LIMIT_GUEST;
    *out = b;
    return SHOAL_OK;
}

/* --- answering -------------------------------------------------------------------------------- */

/* False: it has ended already. */
static bool end_lease(struct owned *b, uint64_t id, struct lent *out)
{
    size_t i = 0;
    while (i < b->lent_len && b->lent[i].id != id) {
        i++;
    }
    if (i == b->lent_len) {
        return false;
    }
    *out = b->lent[i];
    b->out -= out->amount;
    memmove(b->lent + i, b->lent + i + 1, (b->lent_len - i - 1) * sizeof(b->lent[0]));
    b->lent_len--;
    return true;
}

/* A bucket forgives a large debt, such as the usage under a higher quota. */
static void debit(struct owned *b, uint64_t amount, uint64_t now_ns)
{
    const struct limit_algorithm *algorithm = b->rule.algorithm;
    const uint64_t due = algorithm->used(&b->rule, b->state, now_ns) + amount;
    algorithm->take(&b->rule, b->state, amount, now_ns);
    const uint64_t cut = limit__less(due, algorithm->used(&b->rule, b->state, now_ns));
    if (cut > 0) {
        b->forgiven = limit__least(b->forgiven + cut, LIMIT_AMOUNT_MAX);
        b->forgiven_ns = now_ns;
    }
}

/* What was taken before a debt was forgiven, or from a lease of that time, comes out of the
 * forgiven part first. */
static void refund(struct owned *b, uint64_t amount, uint64_t taken_ns, uint64_t now_ns)
{
    const bool is_forgiven = taken_ns <= b->forgiven_ns + LEASE_NS;
    const uint64_t unpaid = is_forgiven ? limit__least(amount, b->forgiven) : 0;
    b->forgiven -= unpaid;
    b->rule.algorithm->give(&b->rule, b->state, amount - unpaid, taken_ns, now_ns);
}

static void take_return(struct owned *b, const struct lease_return *r, uint64_t now_ns)
{
    struct lent lent;
    if (!end_lease(b, r->id, &lent)) {
        return;
    }
    if (is_log(b)) {
        b->rule.algorithm->take(&b->rule, b->state, limit__least(lent.amount, r->used), now_ns);
    } else {
        refund(b, limit__less(lent.amount, r->used), lent.due_ns - LEASE_NS, now_ns);
    }
}

/* What a holder gets: what a request waits for, if it is there; beyond that a portion that leaves
 * as much for others, and half of the bucket unlent. */
static uint64_t portion(const struct owned *b, const struct lease_ask *ask, uint64_t left)
{
    if (!leased_is_bucket(&b->rule)) {
        return limit__most(limit__least(ask->want, left), ask->some ? 0 : ask->need);
    }
    const uint64_t unlent = b->rule.burst / 2 > b->out ? b->rule.burst / 2 - b->out : 0;
    const uint64_t spare = limit__least(limit__least(ask->want, (left + 1) / 2), unlent);
    const uint64_t need = ask->some ? limit__least(ask->need, left) : ask->need;
    return need > spare ? need : spare;
}

static uint64_t ms_until(uint64_t at_ns, uint64_t now_ns)
{
    return at_ns > now_ns ? (at_ns - now_ns + NS_PER_MS - 1) / NS_PER_MS : 1;
}

static enum shoal_err lend(struct lease_owner *o, struct owned *b, uint64_t amount, uint64_t now_ns,
                           struct lease_reply *out)
{
    if (b->lent_len == LENT_MAX ||
        ARRAY_RESERVE(NULL, b->lent, b->lent_len, &b->lent_cap, 1) != SHOAL_OK) {
        return SHOAL_EBUSY;
    }
    o->next_id += o->next_id + 1 == LEASE_ID_NONE ? 2 : 1;
    b->lent[b->lent_len++] =
        (struct lent){ .id = o->next_id, .due_ns = now_ns + LEASE_NS, .amount = amount };
    b->out += amount;
    out->id = o->next_id;
    out->amount = amount;
    return SHOAL_OK;
}

/* Of what is held: a lease of what its holder has now, whatever there is, and of more if there is
 * room. An owner that has just become one does not know yet what others hold. While some gateway
 * has nothing at all, the others get no more, and those that hold more than their share are told to
 * let nothing begin in the place of what ends. */
static enum shoal_err answer_held(struct lease_owner *o, struct owned *b,
                                  const struct lease_ask *ask, uint64_t now_ns,
                                  struct lease_reply *out)
{
    struct lent ended;
    const struct lease_return *r = &ask->returns[0];
    end_due(b, now_ns);
    const bool had_some = ask->returns_len > 0 && end_lease(b, r->id, &ended);
    const bool yields = had_some && now_ns < b->starves_until_ns;
    const bool knows_all = !b->rule.is_exact || now_ns >= b->since_ns + LEASE_NS;
    const uint64_t held = ask->returns_len > 0 ? limit__least(r->used, LIMIT_AMOUNT_MAX) : 0;
    const uint64_t left = knows_all && !yields ? limit__less(b->rule.quota, b->out + held) : 0;
    const uint64_t spare = limit__least(ask->want, (left + 1) / 2);
    const uint64_t more = ask->need <= left ? limit__most(ask->need, spare) : 0;
    out->left = left - more;
    out->retry_after_ms = more < ask->need ? LEASE_MS : 0;
    if (!had_some && held == 0 && ask->need > 0) {
        b->starves_until_ns = more < ask->need ? now_ns + STARVES_NS : 0;
    }
    if (held + more == 0) {
        return SHOAL_OK;
    }
    const uint64_t room = limit__less(b->rule.quota, b->out);
    const enum shoal_err rc = lend(o, b, held + more, now_ns, out);
    out->amount = limit__least(out->amount, room); /* More may be held under a lowered rule. */
    if (yields) {
        out->amount = limit__least(out->amount, b->rule.quota / (b->lent_len + 1));
    }
    return rc;
}

static enum shoal_err answer(struct lease_owner *o, struct owned *b, const struct lease_ask *ask,
                             uint64_t now_ns, struct lease_reply *out)
{
    enum shoal_err rc = SHOAL_OK;
    end_due(b, now_ns);
    for (size_t i = 0; i < ask->returns_len; i++) {
        take_return(b, &ask->returns[i], now_ns);
    }
    const uint64_t back_ns = ask->back_ms < now_ns / NS_PER_MS ? ask->back_ms * NS_PER_MS : now_ns;
    refund(b, ask->back, now_ns - back_ns, now_ns);
    debit(b, ask->owed, now_ns);
    hold(b, now_ns);
    const uint64_t left = left_of(b, now_ns);
    const uint64_t amount = ask->want == 0 ? 0 : portion(b, ask, left);
    if (amount > 0 && amount <= left) {
        rc = lend(o, b, amount, now_ns, out);
    }
    if (out->amount > 0 && !is_log(b)) {
        const struct limit_algorithm *algorithm = b->rule.algorithm;
        out->wait_us = algorithm->wait_ns == NULL
                           ? 0
                           : algorithm->wait_ns(&b->rule, b->state, now_ns) / 1000;
        algorithm->take(&b->rule, b->state, amount, now_ns);
    }
    if (ask->need > out->amount) {
        const uint64_t next = ask->some ? 1 : ask->need;
        out->retry_after_ms = ms_until(ready_at_ns(b, next, now_ns), now_ns);
    }
    out->left = left_of(b, now_ns);
    return rc;
}

enum shoal_err lease_owner_answer(struct lease_owner *o, const struct lease_ask *ask,
                                  uint64_t since_ns, uint64_t now_ns, struct lease_reply *out)
{
    struct owned *b = NULL;
    *out = (struct lease_reply){ .id = LEASE_ID_NONE };
    assert(ask->returns_len <= LEASES_HELD_MAX && ask->name_len <= LIMIT_TENANT_MAX);
    if (!leased_fits(&ask->rule)) {
        return SHOAL_EINVAL;
    }
    mutex_lock(&o->mutex);
    enum shoal_err rc = find(o, ask, since_ns, now_ns, &b);
    if (rc == SHOAL_OK) {
        if (b->since_ns != since_ns) { /* it had another owner in between */
            begin(b, since_ns);
        }
        rc = ask->rule.algorithm->is_held ? answer_held(o, b, ask, now_ns, out)
                                          : answer(o, b, ask, now_ns, out);
    }
    mutex_unlock(&o->mutex);
    if (rc == SHOAL_ELIMITED) { /* Without an answer the holder would let its share pass. */
        out->retry_after_ms = LEASE_CROWDED_MS;
        return SHOAL_OK;
    }
    return rc;
}

void lease_owner_delete_tenant(struct lease_owner *o, struct slice name)
{
    SCOPED_LOCK(&o->mutex);
    for (struct owned *b = o->heads[chain_hash(o, name, NULL) % HEADS]; b != NULL; b = b->next) {
        if (b->kind == LIMIT_TENANT && slice_equal(slice_make(b->name, b->name_len), name) &&
            !b->rule.algorithm->is_held) {
            erase(b);
        }
    }
}

void lease_owner_uses(struct lease_owner *o, uint64_t now_ns, struct limit_uses *uses)
{
    for (size_t i = 0; i < HEADS; i++) {
        mutex_lock(&o->mutex); /* for one chain at a time: requests may wait for it */
        for (struct owned *b = o->heads[i]; b != NULL; b = b->next) {
            const struct limit_algorithm *algorithm = b->rule.algorithm;
            struct limit_use use = { .source = LIMIT_FROM_OWNER, .kind = b->kind, .rule = b->rule };
            end_due(b, now_ns);
            if (algorithm->is_held) {
                use.remaining = limit__less(b->rule.quota, b->out);
            } else {
                use.remaining = left_of(b, now_ns);
                use.reset_after_ms = ms_until(algorithm->full_at_ns(&b->rule, b->state), now_ns);
            }
            limit_uses_add(uses, slice_make(b->name, b->name_len), &use);
        }
        mutex_unlock(&o->mutex);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err lease_owner_new(size_t buckets_max, const struct rand_source *rand,
                               struct lease_owner **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->buckets_max = buckets_max;
    (*out)->next_id = rand_u64(rand);
    (*out)->seed = rand_u64(rand);
    shares_init(&(*out)->guests, buckets_max / 4);
    (*out)->sweep_at = HEADS;
    mutex_init(&(*out)->mutex);
    return SHOAL_OK;
}

void lease_owner_free(struct lease_owner *o)
{
    if (o == NULL) {
        return;
    }
    for (size_t i = 0; i < HEADS; i++) {
        while (o->heads[i] != NULL) {
            struct owned *b = o->heads[i];
            o->heads[i] = b->next;
            owned_free(b);
        }
    }
    shares_release(&o->guests);
    mutex_release(&o->mutex);
    mem_free(o);
}
