/* What a gateway may work on at the same time, of one budget that all gateways have together: an
 * algorithm for the accounts of its store, in the place of limit_holds (lease.h).
 *
 * A lease of places cannot be used up, so it is renewed for as long as something is held: each ask
 * says how many are, and those the owner counts in any case. Until the answer comes no others begin
 * here. A place that becomes free goes back at once unless there are plenty, since whoever gets an
 * answer from one gateway may come to the next one with it. For the same reason a request that
 * finds no place waits for a moment before it is refused. */
#include "limit/leased.h"

#include <assert.h>

#define SURE_NS (LEASE_SURE_MS * NS_PER_MS)
#define ASK_NS (LEASE_ASK_MS * NS_PER_MS)
#define RENEW_NS (300 * NS_PER_MS)
/* A request waits so long for a place; when there have been too few for that time, others do not.
 */
#define PATIENCE_NS (100 * NS_PER_MS)
/* The owner is asked again for places that it did not have; what it said is old after the second.
 */
#define RETRY_NS (10 * NS_PER_MS)
#define STALE_NS (100 * NS_PER_MS)
#define AGAIN_NS (1000 * NS_PER_MS)
/* Of the quota, kept here although nothing needs it now. */
#define SPARE_PART 16
/* After that without any use a state may be forgotten. */
#define IDLE_NS (5000 * NS_PER_MS)

struct leased_holds {
    uint64_t held;
    uint64_t inherited; /* the part of it that requests under other rules hold */
    uint64_t places; /* that may be held at once, until due_ns */
    uint64_t due_ns;
    uint64_t id;   /* of the lease; LEASE_ID_NONE: there is none, or its place is taken by an ask */
    uint64_t need; /* the most that one of the requests needs that wait */
    uint64_t need_of_all;
    uint64_t asked_ns;
    uint64_t asked_held;
    uint64_t asked_places; /* with all who waited then */
    uint64_t counted; /* by the owner as held here: more than `places` if others are to have some */
    uint64_t answered_ns;
    uint64_t last_ns;       /* of any use */
    uint64_t short_from_ns; /* there have not been places for all who wait; 0: there were */
    uint64_t owner_left;
    uint32_t gateways;
    bool is_asked;
    bool is_away; /* the owner did not answer the last time */
};

static size_t holds_state_size(const struct limit_rule *rule)
{
    (void)rule;
    return sizeof(struct leased_holds);
}

void leased_holds_init(void *state, size_t gateways)
{
    *(struct leased_holds *)state = (struct leased_holds){ .gateways = (uint32_t)gateways };
}

static uint64_t holds_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased_holds *h = state;
    const uint64_t lent = now_ns < h->due_ns ? limit__less(h->places, h->held) : 0;
    const uint64_t share = h->is_away && !rule->is_exact ? limit__most(rule->quota / h->gateways, 1)
                                                         : 0;
    return limit__most(lent, limit__less(share, h->held));
}

/* When there will be room is not known. */
static uint64_t holds_ready_at_ns(const struct limit_rule *rule, const void *state, uint64_t amount,
                                  uint64_t now_ns)
{
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    return amount <= holds_left(rule, state, now_ns) ? now_ns : now_ns + AGAIN_NS;
}

static void holds_take(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t now_ns)
{
    struct leased_holds *h = state;
    (void)rule;
    h->held += limit__least(amount, LIMIT_AMOUNT_MAX);
    h->last_ns = now_ns;
}

static void holds_give(const struct limit_rule *rule, void *state, uint64_t amount,
                       uint64_t taken_ns, uint64_t now_ns)
{
    struct leased_holds *h = state;
    (void)rule;
    (void)taken_ns;
    assert(h->held >= amount);
    h->held -= amount;
    h->last_ns = now_ns;
}

static uint64_t holds_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct leased_holds *h = state;
    (void)rule;
    if (h->held > 0 || h->is_asked || h->id != LEASE_ID_NONE) {
        return LIMIT_AT_NEVER;
    }
    return h->last_ns == 0 ? 0 : h->last_ns + IDLE_NS;
}

static bool holds_wants(const struct limit_rule *rule, void *state, uint64_t amount,
                        const struct limit_cost *cost, uint64_t now_ns)
{
    struct leased_holds *h = state;
    (void)cost; /* places are not cut */
    if (amount > rule->quota || amount <= holds_left(rule, state, now_ns)) {
        return false;
    }
    h->need = limit__most(h->need, amount);
    h->need_of_all = limit__least(h->need_of_all + amount, rule->quota);
    h->last_ns = now_ns;
    const bool is_short = h->short_from_ns != 0 && now_ns < h->answered_ns + STALE_NS;
    h->short_from_ns = is_short ? h->short_from_ns : 0;
    return !h->is_away && (!is_short || now_ns < h->short_from_ns + PATIENCE_NS);
}

static uint64_t holds_told(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased_holds *h = state;
    if (h->last_ns == 0) {
        return rule->quota; /* nobody has wanted any here, so the owner was not asked */
    }
    return limit__least(holds_left(rule, state, now_ns) + (h->is_away ? 0 : h->owner_left),
                        rule->quota);
}

static uint64_t holds_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased_holds *h = state;
    (void)rule;
    (void)now_ns;
    return h->held - h->inherited;
}

static void holds_set_count(const struct limit_rule *rule, void *state,
                            const struct limit_count *count, uint64_t now_ns)
{
    struct leased_holds *h = state;
    h->held = holds_used(rule, state, now_ns) + count->used;
    h->inherited = count->used;
}

const struct limit_algorithm limit_leased_holds = {
    .name = "leased_holds",
    .is_held = true,
    .state_size = holds_state_size,
    .ready_at_ns = holds_ready_at_ns,
    .take = holds_take,
    .give = holds_give,
    .left = holds_left,
    .full_at_ns = holds_full_at_ns,
    .used = holds_used,
    .set_count = holds_set_count,
    .wants = holds_wants,
    .told = holds_told,
};

/* --- the owner -------------------------------------------------------------------------------- */

static uint64_t spare_of(const struct limit_rule *rule)
{
    return rule->quota / SPARE_PART;
}

bool leased_holds_has_excess(const struct limit_rule *rule, const void *state)
{
    const struct leased_holds *h = state;
    return h->id != LEASE_ID_NONE && h->counted > h->held + spare_of(rule);
}

bool leased_holds_ask(const struct limit_rule *rule, void *state, uint64_t now_ns,
                      struct lease_ask *out)
{
    struct leased_holds *h = state;
    if (h->is_asked && now_ns < h->asked_ns + ASK_NS) {
        return false;
    }
    h->is_away |= h->is_asked;
    h->is_asked = false;
    if (h->is_away && now_ns < h->asked_ns + 2 * ASK_NS) {
        return false; /* once in a while is enough */
    }
    const bool has_lease = h->id != LEASE_ID_NONE;
    const bool is_old = has_lease ? now_ns >= h->asked_ns + RENEW_NS : h->held > 0;
    const bool wants_more = h->need > 0 &&
                            (h->short_from_ns == 0 || now_ns >= h->answered_ns + RETRY_NS);
    if (!wants_more && !is_old && !h->is_away && !leased_holds_has_excess(rule, state)) {
        return false;
    }
    const bool is_used = h->held > 0 || now_ns < h->last_ns + RENEW_NS;
    *out = (struct lease_ask){ .rule = *rule,
                               .returns_len = 1,
                               .returns = { { .id = h->id, .used = h->held } },
                               .need = h->need,
                               .want = h->need_of_all + (is_used ? spare_of(rule) : 0) };
    h->asked_held = h->held;
    h->asked_places = h->held + h->need_of_all;
    h->id = LEASE_ID_NONE;
    h->places = h->held;
    h->need = 0;
    h->need_of_all = 0;
    h->is_asked = true;
    h->asked_ns = now_ns;
    return true;
}

void leased_holds_answer(void *state, uint64_t asked_ns, const struct lease_reply *reply,
                         uint64_t now_ns)
{
    struct leased_holds *h = state;
    if (!h->is_asked || h->asked_ns != asked_ns) {
        return; /* too late: what it lends is over by itself */
    }
    h->is_asked = false;
    h->is_away = reply == NULL;
    if (reply == NULL) {
        return;
    }
    h->id = reply->id;
    h->places = reply->amount;
    h->counted = limit__most(reply->amount, h->asked_held);
    h->due_ns = asked_ns + SURE_NS;
    h->owner_left = reply->left;
    h->answered_ns = now_ns;
    if (h->places >= h->asked_places) {
        h->short_from_ns = 0;
    } else if (h->short_from_ns == 0) {
        h->short_from_ns = now_ns;
    }
}

bool leased_holds_is_quiet(const void *state)
{
    const struct leased_holds *h = state;
    return h->held == 0 && h->id == LEASE_ID_NONE && h->need == 0 && !h->is_asked && !h->is_away;
}
