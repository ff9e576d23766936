/* Holds: so many at the same time. Nothing comes back by itself, only what is given back; so when
 * there will be room is not known, and who is refused is told to come again in a second. */
#include "limit/algorithm.h"

#include <assert.h>

#define AGAIN_NS UINT64_C(1000000000)

struct holds {
    uint64_t held;
    uint64_t inherited; /* the part of it that requests under other rules hold */
};

static size_t holds_state_size(const struct limit_rule *rule)
{
    (void)rule;
    return sizeof(struct holds);
}

static uint64_t holds_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct holds *h = state;
    (void)now_ns;
    return rule->quota > h->held ? rule->quota - h->held : 0;
}

static uint64_t holds_ready_at_ns(const struct limit_rule *rule, const void *state, uint64_t amount,
                                  uint64_t now_ns)
{
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    const bool fits = amount <= holds_left(rule, state, now_ns);
    return fits || now_ns >= LIMIT_AT_NEVER - AGAIN_NS ? now_ns : now_ns + AGAIN_NS;
}

static void holds_take(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t now_ns)
{
    struct holds *h = state;
    (void)rule;
    (void)now_ns;
    h->held = amount < UINT64_MAX - h->held ? h->held + amount : UINT64_MAX;
}

static void holds_give(const struct limit_rule *rule, void *state, uint64_t amount,
                       uint64_t taken_ns, uint64_t now_ns)
{
    struct holds *h = state;
    (void)rule;
    (void)taken_ns;
    (void)now_ns;
    assert(h->held >= amount);
    h->held -= amount;
}

static uint64_t holds_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct holds *h = state;
    (void)rule;
    return h->held == 0 ? 0 : LIMIT_AT_NEVER;
}

static uint64_t holds_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct holds *h = state;
    (void)rule;
    (void)now_ns;
    return h->held - h->inherited;
}

static void holds_set_count(const struct limit_rule *rule, void *state,
                            const struct limit_count *count, uint64_t now_ns)
{
    struct holds *h = state;
    h->held = holds_used(rule, state, now_ns) + count->used;
    h->inherited = count->used;
}

const struct limit_algorithm limit_holds = {
    .name = "holds",
    .is_held = true,
    .state_size = holds_state_size,
    .ready_at_ns = holds_ready_at_ns,
    .take = holds_take,
    .give = holds_give,
    .left = holds_left,
    .full_at_ns = holds_full_at_ns,
    .used = holds_used,
    .set_count = holds_set_count,
};
