#include "limit/leased.h"

#include <assert.h>
#include <string.h>

#define SURE_NS (LEASE_SURE_MS * NS_PER_MS)
#define ASK_NS (LEASE_ASK_MS * NS_PER_MS)
/* So long before its end a lease goes back, so that what is left of it is not lost. */
#define RETURN_NS (300 * NS_PER_MS)
/* Of a bucket's burst, in one lease. */
#define PORTIONS 16
/* After that without any use a state may be forgotten. */
#define IDLE_NS (5000 * NS_PER_MS)

struct lease {
    uint64_t id; /* LEASE_ID_NONE: a free place */
    uint64_t due_ns;
    uint64_t begins_ns; /* of a queue: when the first that it lets pass may begin */
    uint64_t left;
    uint64_t used;
};

struct leased {
    struct lease leases[LEASES_HELD_MAX];
    uint64_t owed, back; /* to be told (lease.h) */
    uint64_t need;       /* the most that one of the requests needs that wait */
    uint64_t need_of_all;
    uint64_t answered_ask_ns; /* when the last ask that has its answer was made */
    uint64_t back_taken_ns;   /* when the earliest of `back` was taken */
    uint64_t asked_need;      /* if is_asked */
    bool some;
    bool is_asked;
    bool is_retired;    /* It borrows nothing in advance. */
    bool is_away;       /* the owner did not answer the last time */
    uint32_t gateways;  /* 2.. */
    uint64_t asked_ns;  /* if is_asked */
    uint64_t last_ns;   /* of any change */
    uint64_t none_from; /* the owner says: so much is not there before none_before_ns */
    uint64_t none_before_ns;
    uint64_t owner_left;
    _Alignas(max_align_t) unsigned char share[32]; /* a token bucket for while it is away */
    /* What this gateway has used within the last window, for a change of rules. */
    uint64_t unmetered; /* It enters the meter with the next ask, off the path of requests. */
    uint64_t meter_from_ns;
    _Alignas(max_align_t) unsigned char meter[32]; /* a sliding counter, by time since then */
};

/* What is lent in advance. */
static uint64_t portion_of(const struct limit_rule *rule)
{
    return leased_is_bucket(rule) ? limit__most(rule->burst / PORTIONS, 1) : 0;
}

static size_t leased_state_size(const struct limit_rule *rule)
{
    (void)rule;
    assert(limit_token_bucket.state_size(rule) <= sizeof(((struct leased *)0)->share));
    return sizeof(struct leased);
}

void leased_init(void *state, size_t gateways)
{
    struct leased *s = state;
    *s = (struct leased){ .gateways = (uint32_t)gateways };
}

/* --- leases ----------------------------------------------------------------------------------- */

static bool is_good(const struct lease *lease, uint64_t now_ns)
{
    return lease->id != LEASE_ID_NONE && now_ns < lease->due_ns;
}

static uint64_t lent(const struct leased *s, uint64_t now_ns)
{
    uint64_t left = 0;
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        left += is_good(&s->leases[i], now_ns) ? s->leases[i].left : 0;
    }
    return left;
}

/* The one that ends first; NULL: none has anything left. */
static const struct lease *next_lease(const struct leased *s, uint64_t now_ns)
{
    const struct lease *next = NULL;
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        const struct lease *lease = &s->leases[i];
        if (is_good(lease, now_ns) && lease->left > 0 &&
            (next == NULL || lease->due_ns < next->due_ns)) {
            next = lease;
        }
    }
    return next;
}

/* The limit divided evenly among the gateways. */
static struct limit_rule share_of(const struct limit_rule *rule, const struct leased *s)
{
    struct limit_rule share = *rule;
    share.window_s = rule->window_s * s->gateways;
    share.burst = limit__most(rule->burst / s->gateways, 1);
    return share;
}

static bool has_share(const struct limit_rule *rule, const struct leased *s)
{
    return s->is_away && !rule->is_exact;
}

static uint64_t share_left(const struct limit_rule *rule, const struct leased *s, uint64_t now_ns)
{
    const struct limit_rule share = share_of(rule, s);
    return has_share(rule, s) ? limit_token_bucket.left(&share, s->share, now_ns) : 0;
}

/* --- the meter -------------------------------------------------------------------------------- */

static struct limit_rule meter_of(const struct limit_rule *rule)
{
    return (struct limit_rule){ .window_s = rule->window_s };
}

static uint64_t metered(const struct limit_rule *rule, const struct leased *s, uint64_t now_ns)
{
    const struct limit_rule meter = meter_of(rule);
    return limit_sliding_counter.used(&meter, s->meter, limit__less(now_ns, s->meter_from_ns));
}

/* The meter's windows begin with a use, so that a single burst counts in full for a whole window.
 */
static void meter_recent(const struct limit_rule *rule, struct leased *s, uint64_t now_ns)
{
    const struct limit_rule meter = meter_of(rule);
    assert(limit_sliding_counter.state_size(&meter) <= sizeof(s->meter));
    if (metered(rule, s, now_ns) == 0) {
        memset(s->meter, 0, sizeof(s->meter));
        s->meter_from_ns = now_ns;
    }
    limit_sliding_counter.take(&meter, s->meter, s->unmetered,
                               limit__less(now_ns, s->meter_from_ns));
    s->unmetered = 0;
}

/* No gateway has used more than the owner counts for all of them. */
static uint64_t leased_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased *s = state;
    const uint64_t window_ns = rule->window_s * NS_PER_S;
    if (now_ns >= s->last_ns + window_ns) {
        return 0;
    }
    const uint64_t own = metered(rule, s, now_ns) + s->unmetered;
    if (s->answered_ask_ns == 0 || s->is_asked || s->is_away || s->owner_left == 0) {
        return own;
    }
    const double windows = (double)limit__less(now_ns, s->answered_ask_ns) / (double)window_ns;
    const uint64_t refilled = leased_is_bucket(rule)
                                  ? (uint64_t)((windows < 1 ? windows : 1) * (double)rule->quota)
                                  : 0;
    return limit__least(own, limit__less(rule->burst + s->owed, s->owner_left + refilled));
}

static void owe(struct leased *s, uint64_t amount)
{
    s->owed = limit__least(s->owed + limit__least(amount, LIMIT_AMOUNT_MAX), LIMIT_AMOUNT_MAX);
}

static void leased_set_count(const struct limit_rule *rule, void *state,
                             const struct limit_count *count, uint64_t now_ns)
{
    struct leased *s = state;
    memset(s->meter, 0, sizeof(s->meter));
    s->unmetered = count->used;
    meter_recent(rule, s, now_ns);
    owe(s, count->unreported);
    if (count->used > 0) {
        s->last_ns = now_ns;
    }
}

/* Leases end, so that they go back at once. */
static void leased_set_retired(void *state, bool is_retired, uint64_t now_ns)
{
    struct leased *s = state;
    s->is_retired = is_retired;
    s->none_before_ns = 0;
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        s->leases[i].due_ns = limit__least(s->leases[i].due_ns, now_ns);
    }
}

/* --- the algorithm ---------------------------------------------------------------------------- */

static uint64_t leased_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased *s = state;
    return limit__most(lent(s, now_ns), share_left(rule, s, now_ns));
}

/* When nobody knows, in a moment. */
static uint64_t leased_ready_at_ns(const struct limit_rule *rule, const void *state,
                                   uint64_t amount, uint64_t now_ns)
{
    const struct leased *s = state;
    if (amount > rule->burst) {
        return LIMIT_AT_NEVER;
    }
    if (amount <= leased_left(rule, state, now_ns)) {
        return now_ns;
    }
    const struct limit_rule share = share_of(rule, s);
    if (has_share(rule, s) && amount <= share.burst) {
        return limit_token_bucket.ready_at_ns(&share, s->share, amount, now_ns);
    }
    if (!s->is_away && amount >= s->none_from && s->none_before_ns > now_ns) {
        return s->none_before_ns;
    }
    return now_ns + (s->is_away ? LEASE_MS : 1) * NS_PER_MS;
}

static void leased_take(const struct limit_rule *rule, void *state, uint64_t amount,
                        uint64_t now_ns)
{
    struct leased *s = state;
    s->last_ns = now_ns;
    s->unmetered += limit__least(amount, LIMIT_AMOUNT_MAX);
    if (amount > lent(s, now_ns) && amount <= share_left(rule, s, now_ns)) {
        const struct limit_rule share = share_of(rule, s);
        limit_token_bucket.take(&share, s->share, amount, now_ns);
        return;
    }
    for (const struct lease *next; amount > 0 && (next = next_lease(s, now_ns)) != NULL;) {
        struct lease *lease = &s->leases[next - s->leases];
        const uint64_t part = limit__least(amount, lease->left);
        lease->left -= part;
        lease->used += part;
        amount -= part;
    }
    owe(s, amount);
}

/* To a lease that is still here, or to the owner. */
static void leased_give(const struct limit_rule *rule, void *state, uint64_t amount,
                        uint64_t taken_ns, uint64_t now_ns)
{
    struct leased *s = state;
    s->last_ns = now_ns;
    if (amount > s->unmetered) {
        const struct limit_rule meter = meter_of(rule);
        limit_sliding_counter.give(&meter, s->meter, amount - s->unmetered,
                                   limit__less(taken_ns, s->meter_from_ns),
                                   limit__less(now_ns, s->meter_from_ns));
    }
    s->unmetered = limit__less(s->unmetered, amount);
    const uint64_t unowed = limit__least(amount, s->owed);
    s->owed -= unowed;
    amount -= unowed;
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        struct lease *lease = &s->leases[i];
        const uint64_t part = is_good(lease, now_ns) ? limit__least(amount, lease->used) : 0;
        lease->left += part;
        lease->used -= part;
        amount -= part;
    }
    s->back_taken_ns = s->back == 0 ? taken_ns : limit__least(s->back_taken_ns, taken_ns);
    s->back = limit__least(s->back + limit__least(amount, rule->burst), rule->burst);
}

static uint64_t leased_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct leased *s = state;
    const struct limit_rule share = share_of(rule, s);
    const uint64_t idle_ns = s->last_ns == 0 ? 0 : s->last_ns + IDLE_NS;
    const uint64_t share_ns = limit_token_bucket.full_at_ns(&share, s->share);
    return limit__most(limit__most(idle_ns, share_ns), s->none_before_ns);
}

/* True when the owner may have it: it has to be asked first. */
static bool leased_wants(const struct limit_rule *rule, void *state, uint64_t amount,
                         const struct limit_cost *cost, uint64_t now_ns)
{
    struct leased *s = state;
    if (amount > rule->burst || amount <= leased_left(rule, state, now_ns)) {
        return false;
    }
    const bool is_known = amount >= s->none_from && now_ns < s->none_before_ns;
    if (!is_known || s->is_away) {
        s->need = limit__most(s->need, amount);
        /* Every answer wakes all that wait. If a request were counted again before its own has
         * come, a queue would lend turns that nobody takes. */
        if (cost->waited_ns == 0 || s->answered_ask_ns + cost->waited_ns >= now_ns) {
            s->need_of_all = limit__least(s->need_of_all + amount, rule->burst);
        }
        s->some = cost->least > 0;
        s->last_ns = now_ns;
    }
    return !is_known && !s->is_away;
}

static uint64_t leased_told(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased *s = state;
    if (s->last_ns == 0 || (now_ns >= s->last_ns + IDLE_NS && now_ns >= s->none_before_ns)) {
        return rule->burst; /* nobody has wanted any here lately, so the owner was not asked */
    }
    return limit__least(leased_left(rule, state, now_ns) + (s->is_away ? 0 : s->owner_left),
                        rule->burst);
}

/* Who passes by a lease of a queue begins as evenly as the owner counts. */
static uint64_t leased_wait_ns(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct leased *s = state;
    if (rule->algorithm->wait_ns == NULL) {
        return 0;
    }
    const struct lease *lease = next_lease(s, now_ns);
    if (lease == NULL) {
        const struct limit_rule share = share_of(rule, s);
        return has_share(rule, s) ? rule->algorithm->wait_ns(&share, s->share, now_ns) : 0;
    }
    const uint64_t apart_ns = rule->window_s * UINT64_C(1000000000) / rule->quota;
    return limit__less(lease->begins_ns + lease->used * apart_ns, now_ns);
}

const struct limit_algorithm limit_leased = {
    .name = "leased",
    .state_size = leased_state_size,
    .ready_at_ns = leased_ready_at_ns,
    .take = leased_take,
    .give = leased_give,
    .left = leased_left,
    .full_at_ns = leased_full_at_ns,
    .wants = leased_wants,
    .told = leased_told,
    .wait_ns = leased_wait_ns,
    .used = leased_used,
    .set_count = leased_set_count,
    .set_retired = leased_set_retired,
};

/* --- the owner -------------------------------------------------------------------------------- */

/* From now on the share counts, from its part of the burst or what the last time has left of it. */
static void lose_owner(struct leased *s)
{
    s->is_asked = false;
    s->is_away = true;
}

static bool ends_soon(const struct lease *lease, uint64_t now_ns)
{
    return now_ns + RETURN_NS >= lease->due_ns;
}

/* Takes out leases that are used up, and those that end soon once another one is there. */
static void take_returns(struct leased *s, uint64_t now_ns, struct lease_ask *out)
{
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        struct lease *lease = &s->leases[i];
        const struct lease *other = &s->leases[LEASES_HELD_MAX - 1 - i];
        const bool is_spare = lease->used == 0 || (is_good(other, now_ns) && other->left > 0);
        if (lease->id == LEASE_ID_NONE ||
            (lease->left > 0 && !(ends_soon(lease, now_ns) && is_spare) &&
             now_ns + RETURN_NS / 3 < lease->due_ns)) {
            continue;
        }
        out->returns[out->returns_len++] = (struct lease_return){ .id = lease->id,
                                                                  .used = lease->used };
        *lease = (struct lease){ .id = LEASE_ID_NONE };
    }
}

/* Whether somebody uses the budget, and little is left for the next moments. */
static bool is_low(const struct leased *s, const struct lease_ask *ask, uint64_t now_ns)
{
    uint64_t used = s->is_away;
    uint64_t left = 0;
    for (size_t i = 0; i < ask->returns_len; i++) {
        used += ask->returns[i].used;
    }
    for (size_t i = 0; i < LEASES_HELD_MAX; i++) {
        used += s->leases[i].used;
        left += ends_soon(&s->leases[i], now_ns) ? 0 : s->leases[i].left;
    }
    return leased_is_bucket(&ask->rule) && used > 0 && left <= portion_of(&ask->rule) / 2 &&
           now_ns >= s->none_before_ns;
}

static bool has_place(const struct leased *s)
{
    return s->leases[0].id == LEASE_ID_NONE || s->leases[1].id == LEASE_ID_NONE;
}

bool leased_ask(const struct limit_rule *rule, void *state, uint64_t now_ns, struct lease_ask *out)
{
    struct leased *s = state;
    if (s->is_asked && now_ns < s->asked_ns + ASK_NS) {
        return false;
    }
    if (s->is_asked) {
        lose_owner(s);
    }
    /* An idle state asks nothing, so it would never learn that the owner is back. */
    s->is_away = s->is_away && now_ns < leased_full_at_ns(rule, s);
    if (s->is_away && now_ns < s->asked_ns + 2 * ASK_NS) {
        return false; /* once in a while is enough */
    }
    *out = (struct lease_ask){ .rule = *rule, .some = s->some };
    take_returns(s, now_ns, out);
    if (has_place(s) && (s->need > 0 || (!s->is_retired && is_low(s, out, now_ns)))) {
        out->need = s->need;
        out->want = limit__most(limit__most(s->need, s->need_of_all),
                                s->is_retired ? 0 : portion_of(rule));
    }
    out->owed = s->owed;
    out->back = s->back;
    out->back_ms = s->back == 0 ? 0 : (now_ns - limit__least(s->back_taken_ns, now_ns)) / NS_PER_MS;
    if (out->returns_len == 0 && out->want == 0 && out->owed == 0 && out->back == 0) {
        return false;
    }
    meter_recent(rule, s, now_ns);
    s->owed = 0;
    s->back = 0;
    s->need_of_all = 0;
    s->is_asked = true;
    s->asked_ns = now_ns;
    s->asked_need = out->need;
    return true;
}

bool leased_is_quiet(const void *state)
{
    const struct leased *s = state;
    return !s->is_asked && !s->is_away && s->need == 0 && s->owed == 0 && s->back == 0 &&
           s->leases[0].id == LEASE_ID_NONE && s->leases[1].id == LEASE_ID_NONE;
}

static void keep_lease(struct leased *s, const struct lease_reply *reply, uint64_t most,
                       uint64_t now_ns)
{
    struct lease *place = s->leases[0].id == LEASE_ID_NONE ? &s->leases[0] : &s->leases[1];
    assert(place->id == LEASE_ID_NONE);
    *place = (struct lease){ .id = reply->id,
                             .due_ns = s->asked_ns + SURE_NS,
                             .begins_ns = now_ns + reply->wait_us * 1000,
                             .left = limit__least(reply->amount, most) };
}

void leased_answer(const struct limit_rule *rule, void *state, uint64_t asked_ns,
                   const struct lease_reply *reply, uint64_t now_ns)
{
    struct leased *s = state;
    if (!s->is_asked || s->asked_ns != asked_ns) {
        return; /* too late: what it lends is over by itself */
    }
    if (reply == NULL) {
        lose_owner(s);
        return;
    }
    s->is_asked = false;
    s->is_away = false;
    s->answered_ask_ns = asked_ns;
    s->owner_left = reply->left;
    s->none_before_ns = 0;
    if (reply->retry_after_ms > 0) {
        s->none_from = reply->id != LEASE_ID_NONE ? 1 : s->asked_need;
        s->none_before_ns =
            now_ns + limit__least(reply->retry_after_ms, LIMIT_WINDOW_S_MAX * 1000u) * NS_PER_MS;
    }
    s->need = 0;
    if (reply->id != LEASE_ID_NONE) {
        keep_lease(s, reply, rule->burst, now_ns);
    }
}
