#include "server/catalog/catalog_ledger.h"

#include "base/hash.h"
#include "base/mem.h"
#include "server/catalog/catalog_apply.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Numbers of one taking in a command: budget, end, quota, back, owed, amount. */
#define TAKING_LEN 6
/* A tenant gets so many guests whatever other tenants have, up to the reserve. */
#define GUESTS_SMALL 100

/* --- the list --------------------------------------------------------------------------------- */

static int compare(const void *left, const void *right)
{
    const struct catalog_ledger_entry *a = left;
    const struct catalog_ledger_entry *b = right;
    if (a->budget != b->budget) {
        return a->budget < b->budget ? -1 : 1;
    }
    return (a->ends_s > b->ends_s) - (a->ends_s < b->ends_s);
}

/* NULL: there is none. */
static struct catalog_ledger_entry *find(const struct catalog_ledger_entry *sorted, size_t len,
                                         uint64_t budget, uint64_t ends_s)
{
    const struct catalog_ledger_entry wanted = { .budget = budget, .ends_s = ends_s };
    return len == 0 ? NULL : bsearch(&wanted, sorted, len, sizeof(wanted), compare);
}

static uint64_t add(uint64_t a, uint64_t b)
{
    return b < UINT64_MAX - a ? a + b : UINT64_MAX;
}

uint64_t catalog_ledger_taken(const struct catalog_map *m, uint64_t budget, uint64_t ends_s)
{
    const struct catalog_ledger_entry *e =
        m->ledger == NULL ? NULL : find(m->ledger->list, m->ledger->len, budget, ends_s);
    return e == NULL ? 0 : e->taken;
}

static uint64_t taken_of_formers(const struct catalog_map *m, const struct ledger_ask *ask)
{
    uint64_t taken = 0;
    for (size_t i = 0; i < LEDGER_FORMERS && ask->formers[i] != 0; i++) {
        taken = add(taken, catalog_ledger_taken(m, ask->formers[i], ask->ends_s));
    }
    return taken;
}

uint64_t catalog_ledger_taken_of(const struct catalog_map *m, const struct ledger_ask *ask)
{
    const uint64_t taken = catalog_ledger_taken(m, ask->budget, ask->ends_s);
    return taken > 0 ? taken : taken_of_formers(m, ask);
}

static struct catalog_ledger *ledger_new(size_t len_max)
{
    struct catalog_ledger *l = mem_alloc(sizeof(*l) + len_max * sizeof(l->list[0]));
    if (l != NULL) {
        atomic_init(&l->refs, 1);
        l->len = 0;
    }
    return l;
}

static void unref(struct catalog_ledger *l)
{
    if (l != NULL && atomic_fetch_sub_explicit(&l->refs, 1, memory_order_acq_rel) == 1) {
        mem_free(l);
    }
}

/* Takes over the new state, whose entries are sorted. */
static void put(struct catalog_map *m, struct catalog_ledger *l)
{
    unref(m->ledger);
    m->ledger = l;
    l->sum = hash64(l->list, l->len * sizeof(l->list[0]));
    if (l->len == 0) {
        catalog_ledger_release(m);
    }
}

/* --- changing --------------------------------------------------------------------------------- */

/* The next state: entries that there were, sorted, and behind them those that are new. */
struct ledger_draft {
    struct catalog_ledger *next;
    size_t sorted_len;
};

static void draft_release(struct ledger_draft *d)
{
    unref(d->next);
}
SCOPE_VALUE(struct ledger_draft, draft_release);

/* Leaves out what is long over. */
static enum shoal_err draft(const struct catalog_map *m, uint64_t now_s, struct ledger_draft *out)
{
    const struct catalog_ledger *was = m->ledger;
    const size_t was_len = was == NULL ? 0 : was->len;
    struct catalog_ledger *next = ledger_new(was_len + LEDGER_ASKS_MAX);
    *out = (struct ledger_draft){ .next = next };
    if (next == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < was_len; i++) {
        if (was->list[i].ends_s >= now_s || now_s - was->list[i].ends_s < CATALOG_LEDGER_KEPT_S) {
            next->list[next->len++] = was->list[i];
        }
    }
    out->sorted_len = next->len;
    return SHOAL_OK;
}

/* NULL: there is none. */
static struct catalog_ledger_entry *known_entry(struct ledger_draft *d, uint64_t budget,
                                                uint64_t ends_s)
{
    struct catalog_ledger *l = d->next;
    struct catalog_ledger_entry *found = find(l->list, d->sorted_len, budget, ends_s);
    for (size_t i = d->sorted_len; i < l->len && found == NULL; i++) {
        found = l->list[i].budget == budget && l->list[i].ends_s == ends_s ? &l->list[i] : NULL;
    }
    return found;
}

/* NULL: there is no room for another one. */
static struct catalog_ledger_entry *entry_of(struct ledger_draft *d, uint64_t budget,
                                             uint64_t ends_s)
{
    struct catalog_ledger *l = d->next;
    struct catalog_ledger_entry *found = known_entry(d, budget, ends_s);
    if (found == NULL && l->len < CATALOG_LEDGER_MAX) {
        assert(l->len < d->sorted_len + LEDGER_ASKS_MAX);
        found = &l->list[l->len++];
        *found = (struct catalog_ledger_entry){ .budget = budget, .ends_s = ends_s };
    }
    return found;
}

/* Puts the new ones in their places, from the end on. */
static void sort_in(struct ledger_draft *d)
{
    struct catalog_ledger_entry added[LEDGER_ASKS_MAX];
    struct catalog_ledger *l = d->next;
    size_t left = l->len - d->sorted_len;
    size_t old = d->sorted_len;
    memcpy(added, l->list + old, left * sizeof(added[0]));
    qsort(added, left, sizeof(added[0]), compare);
    for (size_t to = l->len; left > 0; to--) {
        const bool is_old = old > 0 && compare(&l->list[old - 1], &added[left - 1]) > 0;
        l->list[to - 1] = is_old ? l->list[--old] : added[--left];
    }
}

/* What was given back, and what was used without having been lent. */
static void settle(struct catalog_ledger_entry *e, uint64_t back, uint64_t owed)
{
    e->taken = add(e->taken > back ? e->taken - back : 0, owed);
}

/* --- lending ---------------------------------------------------------------------------------- */

/* What a request waits for, if it is there; beyond that as much as leaves three times that for
 * others, so that the last of a quota does not lie where nobody needs it. */
static uint64_t portion(const struct ledger_ask *ask, uint64_t left)
{
    const uint64_t spare = left / 4 + (left % 4 != 0);
    const uint64_t most = ask->want < spare ? ask->want : spare;
    const uint64_t amount = most > ask->need ? most : ask->need;
    if (amount <= left) {
        return amount;
    }
    return ask->some ? left : 0;
}

struct takings {
    uint64_t numbers[LEDGER_ASKS_MAX * TAKING_LEN];
    size_t len;
};

static void put_taking(struct takings *t, const struct ledger_ask *ask, uint64_t amount)
{
    const uint64_t numbers[TAKING_LEN] = { ask->budget, ask->ends_s, ask->quota,
                                           ask->back,   ask->owed,   amount };
    assert(t->len / TAKING_LEN < LEDGER_ASKS_MAX);
    memcpy(t->numbers + t->len, numbers, sizeof(numbers));
    t->len += TAKING_LEN;
}

static enum shoal_err print_takings(struct buf *out, const struct takings *t, uint64_t now_s)
{
    return CATALOG_PRINT(out, "ledger", .now = now_s,
                         .takings = { .list = t->numbers, .len = t->len });
}

static enum shoal_err refuse_full(struct errbuf *why)
{
    return err_set(why, SHOAL_EFULL, "the catalog counts %u quotas already", CATALOG_LEDGER_MAX);
}

/* Counts a new guest in its tenant's share, by an ordinary taking, so that copies of any version
 * apply it alike. False: the tenant has its share. The rule is that of base/shares.h, within what
 * the budgets of tenants leave. */
static bool admit_guest(struct ledger_draft *d, const struct ledger_ask *ask, struct takings *t)
{
    const struct catalog_ledger_entry *counted = known_entry(d, ask->share, ask->ends_s);
    const uint64_t held = counted == NULL ? 0 : counted->taken;
    const size_t used = d->next->len;
    if ((held >= CATALOG_LEDGER_GUESTS_MAX || held + used >= 2 * CATALOG_LEDGER_GUESTS_MAX) &&
        (held >= GUESTS_SMALL || used >= CATALOG_LEDGER_MAX - CATALOG_LEDGER_RESERVED)) {
        return false;
    }
    entry_of(d, ask->share, ask->ends_s)->taken++;
    put_taking(t,
               &(struct ledger_ask){
                   .budget = ask->share, .ends_s = ask->ends_s, .quota = CATALOG_LEDGER_MAX },
               1);
    return true;
}

/* Gives an empty entry the usage of its formers; a mere read may have made it. The taking fills a
 * quota of just that size, so it conflicts if another command has done so first. */
static void begin_entry(const struct catalog_map *m, const struct ledger_ask *ask,
                        struct catalog_ledger_entry *e, struct takings *t)
{
    e->taken = taken_of_formers(m, ask);
    if (e->taken > 0) {
        const struct ledger_ask whole = { .budget = e->budget,
                                          .ends_s = e->ends_s,
                                          .quota = e->taken };
        put_taking(t, &whole, e->taken);
    }
}

enum shoal_err catalog_ledger_lend(const struct catalog_map *m, const struct ledger_ask *asks,
                                   size_t len, uint64_t now_s, struct ledger_grant *grants,
                                   struct buf *command, struct errbuf *why)
{
    SCOPED(draft_release) struct ledger_draft d = { .next = NULL };
    struct takings t = { .len = 0 };
    assert(len <= LEDGER_ASKS_MAX);
    TRY(draft(m, now_s, &d));
    for (size_t i = 0; i < len; i++) {
        const struct ledger_ask *ask = &asks[i];
        assert((ask->share == 0 && ask->formers[0] == 0) || len <= LEDGER_BATCH);
        if (ask->share != 0 && known_entry(&d, ask->budget, ask->ends_s) == NULL &&
            !admit_guest(&d, ask, &t)) {
            grants[i] = (struct ledger_grant){ .amount = 0 };
            continue;
        }
        struct catalog_ledger_entry *e = entry_of(&d, ask->budget, ask->ends_s);
        if (e == NULL) {
            return refuse_full(why);
        }
        if (ask->share == 0 && e->taken == 0) {
            begin_entry(m, ask, e, &t);
        }
        settle(e, ask->back, ask->owed);
        const uint64_t left = ask->quota > e->taken ? ask->quota - e->taken : 0;
        const uint64_t amount = portion(ask, left);
        e->taken += amount;
        grants[i] = (struct ledger_grant){ .amount = amount, .left = left - amount };
        put_taking(&t, ask, amount);
    }
    return print_takings(command, &t, now_s);
}

enum shoal_err catalog_command_charge(struct buf *out, const struct catalog_ledger_entry *serial,
                                      const struct catalog_ledger_entry *entries, size_t len,
                                      uint64_t now_s)
{
    struct takings t = { .len = 0 };
    assert(len < LEDGER_ASKS_MAX);
    const struct ledger_ask once = { .budget = serial->budget,
                                     .ends_s = serial->ends_s,
                                     .quota = serial->taken };
    put_taking(&t, &once, 1);
    for (size_t i = 0; i < len; i++) {
        const struct ledger_ask ask = { .budget = entries[i].budget,
                                        .ends_s = entries[i].ends_s,
                                        .owed = entries[i].taken };
        put_taking(&t, &ask, 0);
    }
    return print_takings(out, &t, now_s);
}

static enum shoal_err take(struct ledger_draft *d, const uint64_t taking[TAKING_LEN],
                           struct errbuf *why)
{
    const uint64_t quota = taking[2];
    const uint64_t amount = taking[5];
    struct catalog_ledger_entry *e = entry_of(d, taking[0], taking[1]);
    if (e == NULL) {
        return refuse_full(why);
    }
    settle(e, taking[3], taking[4]);
    if (amount > 0 && (e->taken > quota || amount > quota - e->taken)) {
        return err_set(why, SHOAL_ECONFLICT, "others have taken what was left of a quota");
    }
    e->taken += amount;
    return SHOAL_OK;
}

enum shoal_err catalog_ledger_apply(struct catalog_map *m, struct catalog_command *cmd,
                                    struct errbuf *why)
{
    const struct catalog_numbers *takings = &cmd->takings;
    const size_t len = takings->len + takings->skipped;
    if (!cmd->is_whole || !takings->is_array || len > LEDGER_ASKS_MAX * TAKING_LEN ||
        len % TAKING_LEN != 0) {
        return err_set(why, SHOAL_EPROTO, "the command of a quota is malformed");
    }
    SCOPED(draft_release) struct ledger_draft d = { .next = NULL };
    TRY(draft(m, cmd->now, &d));
    for (size_t i = 0; i < len; i += TAKING_LEN) {
        if (i + TAKING_LEN > takings->leading) {
            return err_set(why, SHOAL_EPROTO, "the command of a quota has no numbers");
        }
        TRY(take(&d, takings->list + i, why));
    }
    sort_in(&d);
    put(m, TAKE(d.next));
    return SHOAL_OK;
}

/* --- keeping ---------------------------------------------------------------------------------- */

void catalog_ledger_share(struct catalog_map *to, const struct catalog_map *from)
{
    assert(to->ledger == NULL);
    to->ledger = from->ledger;
    if (to->ledger != NULL) {
        atomic_fetch_add_explicit(&to->ledger->refs, 1, memory_order_relaxed);
    }
}

void catalog_ledger_release(struct catalog_map *m)
{
    unref(m->ledger);
    m->ledger = NULL;
}

void catalog_ledger_print(struct json_writer *w, const struct catalog_map *m)
{
    if (m->ledger == NULL) {
        return;
    }
    json_key(w, "ledger");
    json_begin_array(w);
    for (size_t i = 0; i < m->ledger->len; i++) {
        json_put_u64(w, m->ledger->list[i].budget);
        json_put_u64(w, m->ledger->list[i].ends_s);
        json_put_u64(w, m->ledger->list[i].taken);
    }
    json_end_array(w);
}

enum shoal_err catalog_ledger_set(struct catalog_map *m, struct catalog_ledger_entry *entries,
                                  size_t len)
{
    if (len > CATALOG_LEDGER_MAX) {
        return SHOAL_ECORRUPT;
    }
    qsort(entries, len, sizeof(entries[0]), compare);
    for (size_t i = 1; i < len; i++) {
        if (compare(&entries[i - 1], &entries[i]) == 0) {
            return SHOAL_ECORRUPT;
        }
    }
    struct catalog_ledger *l = ledger_new(len);
    TRY_ALLOC(l);
    memcpy(l->list, entries, len * sizeof(entries[0]));
    l->len = len;
    put(m, l);
    return SHOAL_OK;
}

enum shoal_err catalog_ledger_parse(struct json_value root, struct catalog_map *m)
{
    SCOPED(arena_release) struct arena arena = arena_make(CATALOG_ARENA_MAX);
    struct catalog_numbers n;
    TRY(catalog_numbers_get(root, "ledger", &arena, &n));
    if (n.list == NULL) {
        return SHOAL_OK;
    }
    const size_t len = (n.len + n.skipped) / 3;
    if (!n.is_array || n.leading < 3 * len) {
        return SHOAL_ECORRUPT;
    }
    struct catalog_ledger_entry *entries = arena_array(&arena, len, sizeof(*entries));
    TRY_ALLOC(entries);
    for (size_t i = 0; i < len; i++, n.list += 3) {
        entries[i] = (struct catalog_ledger_entry){ n.list[0], n.list[1], n.list[2] };
    }
    return catalog_ledger_set(m, entries, len);
}

enum shoal_err catalog_ledger_compare(const struct catalog_map *was, const struct catalog_map *is,
                                      ledger_change_fn *each, void *arg, struct errbuf *why)
{
    const size_t was_len = was->ledger == NULL ? 0 : was->ledger->len;
    const size_t is_len = is->ledger == NULL ? 0 : is->ledger->len;
    size_t w = 0;
    size_t i = 0;
    while (was->ledger != is->ledger && (w < was_len || i < is_len)) {
        const struct catalog_ledger_entry *old = w < was_len ? &was->ledger->list[w] : NULL;
        const struct catalog_ledger_entry *new = i < is_len ? &is->ledger->list[i] : NULL;
        int order = old == NULL ? 1 : -1; /* below 0: only `was` has the next one */
        if (old != NULL && new != NULL) {
            order = compare(old, new);
        }
        const bool is_same = order == 0 && old->taken == new->taken;
        const enum shoal_err rc =
            is_same ? SHOAL_OK : each(arg, order <= 0 ? old : NULL, order >= 0 ? new : NULL, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        w += order <= 0;
        i += order >= 0;
    }
    return SHOAL_OK;
}
