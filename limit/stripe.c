#include "limit/stripe.h"

#include "base/array.h"
#include "base/heap.h"
#include "limit/store.h"

#include "base/mem.h"

#include <assert.h>

/* An account that stays for a change of rules is looked at again after this time. */
#define STAYS_NS (10 * NS_PER_S)

/* --- heap ------------------------------------------------------------------------------------- */

/* What is due first sorts last, so that it is at the root. */
static int compare_dues(const void *a, const void *b, void *what)
{
    const uint64_t x = (*(struct local_bucket *const *)a)->due_ns[*(const size_t *)what];
    const uint64_t y = (*(struct local_bucket *const *)b)->due_ns[*(const size_t *)what];
    return (x < y) - (x > y);
}

static void note_place(void *item, size_t at, void *what)
{
    (*(struct local_bucket **)item)->heap_at[*(const size_t *)what] = at;
}

static void put_at(struct local_stripe *s, size_t what, size_t at, struct local_bucket *p)
{
    const struct heap h = { s->heaps[what], sizeof(p), compare_dues, &what, note_place };
    heap_put(h, s->heap_len, at, &p);
}

static void heap_first_changed(struct local_stripe *s)
{
    atomic_store_explicit(&s->first_due_ns,
                          s->heap_len > 0 ? s->heaps[DUE_FORGET][0]->due_ns[DUE_FORGET]
                                          : LIMIT_AT_NEVER,
                          memory_order_relaxed);
}

static bool is_in(const struct local_stripe *s, enum bucket_due what, const struct local_bucket *p)
{
    return p->heap_at[what] < s->heap_len && s->heaps[what][p->heap_at[what]] == p;
}

/* From all heaps. */
static void heap_remove(struct local_stripe *s, struct local_bucket *p)
{
    for (size_t what = 0; what < DUES_LEN; what++) {
        assert(is_in(s, (enum bucket_due)what, p));
    }
    s->heap_len--;
    for (size_t what = 0; what < DUES_LEN; what++) {
        put_at(s, what, p->heap_at[what], s->heaps[what][s->heap_len]);
    }
}

struct local_bucket *stripe__first_due(struct local_stripe *s, enum bucket_due what,
                                       uint64_t now_ns)
{
    assert(mutex_is_held(&s->mutex));
    struct local_bucket *first = s->heap_len == 0 ? NULL : s->heaps[what][0];
    return first != NULL && first->due_ns[what] <= now_ns ? first : NULL;
}

void stripe__set_due(struct local_stripe *s, struct local_bucket *p, enum bucket_due what,
                     uint64_t at_ns)
{
    assert(mutex_is_held(&s->mutex) && is_in(s, what, p));
    if (p->due_ns[what] != at_ns) {
        p->due_ns[what] = at_ns;
        put_at(s, what, p->heap_at[what], p);
    }
}

void stripe__report_by(struct local_stripe *s, struct local_bucket *p, uint64_t at_ns)
{
    if (p->account.is_leased && at_ns < p->due_ns[DUE_LEASES]) {
        stripe__set_due(s, p, DUE_LEASES, at_ns);
    }
    if (p->account.has_calendar && at_ns < p->due_ns[DUE_LEDGER]) {
        stripe__set_due(s, p, DUE_LEDGER, at_ns);
    }
}

/* --- table ------------------------------------------------------------------------------------ */

/* The low bits of the hash have chosen the stripe. */
static struct local_bucket **head_of(struct local_stripe *s, uint64_t hash)
{
    return &s->heads[(hash >> 8) & (s->heads_len - 1)];
}

static bool has_rules(const struct local_bucket *p, const struct limit_rules *rules)
{
    if (p->account.rules_len != rules->len) {
        return false;
    }
    for (size_t i = 0; p->account.rules != rules->rules && i < rules->len; i++) {
        if (!limit__rule_equal(&p->account.rules[i], &rules->rules[i])) {
            return false;
        }
    }
    return true;
}

static bool has_name(const struct local_bucket *p, const struct bucket_id *id)
{
    return p->hash == id->hash && p->kind == id->kind &&
           slice_equal(slice_make(p->name, p->name_len), id->name);
}

struct local_bucket *stripe__next_named(struct local_stripe *s, const struct bucket_id *id,
                                        const struct local_bucket *p)
{
    struct local_bucket *next = p == NULL ? *head_of(s, id->hash) : p->next;
    while (next != NULL && !has_name(next, id)) {
        next = next->next;
    }
    return next;
}

bool stripe__is_alone(struct local_stripe *s, const struct local_bucket *p)
{
    const struct bucket_id id = { .kind = p->kind,
                                  .name = slice_make(p->name, p->name_len),
                                  .hash = p->hash };
    for (const struct local_bucket *at = *head_of(s, p->hash); at != NULL; at = at->next) {
        if (at != p && has_name(at, &id)) {
            return false;
        }
    }
    return true;
}

struct local_bucket *stripe__find(struct local_stripe *s, const struct bucket_id *id)
{
    assert(mutex_is_held(&s->mutex));
    for (struct local_bucket *p = *head_of(s, id->hash); p != NULL; p = p->next) {
        if (has_name(p, id) && p->gateways == id->gateways && has_rules(p, id->rules)) {
            return p;
        }
    }
    return NULL;
}

struct local_bucket *stripe__find_serial(struct local_stripe *s, uint64_t hash, uint64_t serial)
{
    struct local_bucket *p = *head_of(s, hash);
    assert(mutex_is_held(&s->mutex));
    while (p != NULL && p->serial != serial) {
        p = p->next;
    }
    return p;
}

static void forget(struct local_stripe *s, struct local_bucket *p)
{
    struct local_bucket **link = head_of(s, p->hash);
    while (*link != p) {
        link = &(*link)->next;
    }
    *link = p->next;
    heap_remove(s, p);
    if (p->kind != LIMIT_GUEST) {
        atomic_fetch_sub_explicit(s->count, 1, memory_order_relaxed);
    }
    shares_give_back(&p->claim);
    mem_free(p);
}

/* --- accounts --------------------------------------------------------------------------------- */

struct local_bucket *stripe__bucket_new(const struct bucket_id *id, const struct limit_rules *own)
{
    const bool is_own = id->rules == own;
    const size_t rules_bytes = is_own ? 0 : id->rules->len * sizeof(struct limit_rule);
    const bool is_leased = id->gateways > 1;
    const size_t states_bytes = account__size(id->rules->rules, id->rules->len, is_leased);
    const size_t counts_bytes = states_bytes + id->rules->len * sizeof(uint64_t);
    struct local_bucket *p = mem_calloc(1, sizeof(*p) + counts_bytes + rules_bytes + id->name.len);
    if (p == NULL) {
        return NULL;
    }
    p->hash = id->hash;
    p->kind = id->kind;
    p->gateways = id->gateways;
    p->name_len = id->name.len;
    p->forgiven = (void *)(p->states + states_bytes);
    p->name = (char *)p->states + counts_bytes + rules_bytes;
    p->account = (struct account){ .is_leased = is_leased,
                                   .has_calendar = account__has_calendar(id->rules),
                                   .rules = own->rules,
                                   .rules_len = id->rules->len,
                                   .states = p->states };
    if (!is_own) {
        p->account.rules = memcpy(p->states + counts_bytes, id->rules->rules, rules_bytes);
    }
    if (id->name.len > 0) {
        memcpy(p->name, id->name.data, id->name.len);
    }
    account__begin(&p->account, id->gateways);
    return p;
}

bool stripe__reserve(struct local_stripe *s)
{
    for (size_t i = 0; i < DUES_LEN; i++) {
        if (ARRAY_RESERVE(NULL, s->heaps[i], s->heap_len, &s->heap_caps[i], 1) != SHOAL_OK) {
            return false;
        }
    }
    return true;
}

void stripe__insert(struct local_stripe *s, struct local_bucket *p)
{
    struct local_bucket **head = head_of(s, p->hash);
    assert(mutex_is_held(&s->mutex) && s->heap_len < s->heap_caps[DUES_LEN - 1]);
    p->next = *head;
    *head = p;
    const size_t last_at = s->heap_len++;
    for (size_t i = 0; i < DUES_LEN; i++) {
        p->due_ns[i] = i == DUE_FORGET ? account__full_at_ns(&p->account) : LIMIT_AT_NEVER;
        put_at(s, i, last_at, p);
    }
}

void stripe__changed(struct local_stripe *s, struct local_bucket *p)
{
    stripe__set_due(s, p, DUE_FORGET, account__full_at_ns(&p->account));
}

/* The account in force stays as long as its siblings, or it would inherit from them again. One
 * whose budgets are kept elsewhere stays while it knows this process's part of their usage. */
static bool stays(struct local_stripe *s, const struct local_bucket *p)
{
    if (p->has_siblings && p->standing == STANDING_IN_FORCE && !stripe__is_alone(s, p)) {
        return true;
    }
    if (p->kind == LIMIT_GUEST || !(p->account.is_leased || p->account.has_calendar)) {
        return false;
    }
    return (p->standing == STANDING_RETIRED ||
            atomic_load_explicit(s->count, memory_order_relaxed) < s->spare_below) &&
           account__has_usage(&p->account, s->latest_ns);
}

void stripe__forget_due(struct local_stripe *s)
{
    for (struct local_bucket *p; (p = stripe__first_due(s, DUE_FORGET, s->latest_ns)) != NULL;) {
        if (stays(s, p) && s->latest_ns < LIMIT_AT_NEVER - STAYS_NS) {
            stripe__set_due(s, p, DUE_FORGET, s->latest_ns + STAYS_NS);
        } else {
            forget(s, p);
        }
    }
    heap_first_changed(s);
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err stripe__init(struct local_stripe *s, size_t heads_len, atomic_size_t *count)
{
    *s = (struct local_stripe){ .heads_len = heads_len,
                                .heads = mem_calloc(heads_len, sizeof(struct local_bucket *)),
                                .count = count };
    atomic_init(&s->first_due_ns, LIMIT_AT_NEVER);
    mutex_init(&s->mutex);
    return s->heads == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

void stripe__release(struct local_stripe *s)
{
    while (s->heap_len > 0) {
        forget(s, s->heaps[DUE_FORGET][s->heap_len - 1]);
    }
    for (size_t i = 0; i < DUES_LEN; i++) {
        mem_free(s->heaps[i]);
    }
    mem_free(s->heads);
    mutex_release(&s->mutex);
}
