/* Windows that begin at multiples of their length on the caller's clock: counted each for itself,
 * or together with the one before. A state knows its windows by their numbers, so that nothing has
 * to happen when one ends. Sums of amounts stop at 2^63, which no rule holds; products with a
 * window's nanoseconds need more than 64 bits. */
#include "limit/algorithm.h"

#include <assert.h>
#include <string.h>

#define USED_MAX (UINT64_C(1) << 63)

__extension__ typedef unsigned __int128 wide; /* ISO C knows no type of 128 bits */

static uint64_t window_ns(const struct limit_rule *rule)
{
    return rule->window_s * NS_PER_S;
}

/* LIMIT_AT_NEVER when no clock reaches it. */
static uint64_t window_begins_at_ns(const struct limit_rule *rule, uint64_t window)
{
    const wide at_ns = (wide)window * window_ns(rule);
    return at_ns < LIMIT_AT_NEVER ? (uint64_t)at_ns : LIMIT_AT_NEVER;
}

/* As ready_at_ns has it: "never" is only for what is more than the rule holds. */
static uint64_t ready_at(uint64_t at_ns)
{
    return at_ns < LIMIT_AT_NEVER ? at_ns : LIMIT_AT_NEVER - 1;
}

static uint64_t add_used(uint64_t used, uint64_t amount)
{
    return amount < USED_MAX - used ? used + amount : USED_MAX;
}

static enum shoal_err check_burst(const struct limit_rule *rule, struct errbuf *why)
{
    return rule->burst == rule->quota
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION,
                         "rule \"%s\": a window has no burst beside its quota; leave burst out",
                         rule->name);
}

/* The states do not depend on the quota. */
static void copy_windows(const struct limit_rule *rule, void *state, const struct limit_rule *from,
                         const void *from_state)
{
    assert(from->window_s == rule->window_s && from->algorithm == rule->algorithm);
    memcpy(state, from_state, from->algorithm->state_size(rule));
}

/* --- fixed window ----------------------------------------------------------------------------- */

struct fixed {
    uint64_t window; /* its number; meaningless while nothing is used */
    uint64_t used;
};

static size_t fixed_state_size(const struct limit_rule *rule)
{
    (void)rule;
    return sizeof(struct fixed);
}

/* The state in the window of now_ns, or in the latest that it knows. */
static struct fixed fixed_at(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct fixed *f = state;
    const uint64_t window = now_ns / window_ns(rule);
    return f->used > 0 && window <= f->window ? *f : (struct fixed){ .window = window };
}

static uint64_t fixed_ready_at_ns(const struct limit_rule *rule, const void *state, uint64_t amount,
                                  uint64_t now_ns)
{
    const struct fixed f = fixed_at(rule, state, now_ns);
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    return add_used(f.used, amount) <= rule->quota
               ? now_ns
               : ready_at(window_begins_at_ns(rule, f.window + 1));
}

static void fixed_take(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t now_ns)
{
    struct fixed f = fixed_at(rule, state, now_ns);
    f.used = add_used(f.used, amount);
    *(struct fixed *)state = f;
}

/* What was taken in another window has no place in this one. */
static void fixed_give(const struct limit_rule *rule, void *state, uint64_t amount,
                       uint64_t taken_ns, uint64_t now_ns)
{
    struct fixed f = fixed_at(rule, state, now_ns);
    if (taken_ns / window_ns(rule) == f.window) {
        f.used = limit__less(f.used, amount);
        *(struct fixed *)state = f;
    }
}

static uint64_t fixed_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    return fixed_at(rule, state, now_ns).used;
}

static uint64_t fixed_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    return limit__less(rule->quota, fixed_used(rule, state, now_ns));
}

static uint64_t fixed_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct fixed *f = state;
    return f->used == 0 ? 0 : window_begins_at_ns(rule, f->window + 1);
}

const struct limit_algorithm limit_fixed_window = {
    .name = "fixed_window",
    .check = check_burst,
    .state_size = fixed_state_size,
    .ready_at_ns = fixed_ready_at_ns,
    .take = fixed_take,
    .give = fixed_give,
    .left = fixed_left,
    .full_at_ns = fixed_full_at_ns,
    .used = fixed_used,
    .copy = copy_windows,
};

/* --- sliding counter -------------------------------------------------------------------------- */

struct sliding {
    uint64_t window;
    uint64_t used;   /* in it */
    uint64_t before; /* in the window before it */
};

static size_t sliding_state_size(const struct limit_rule *rule)
{
    (void)rule;
    return sizeof(struct sliding);
}

static struct sliding sliding_at(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct sliding *s = state;
    const uint64_t window = now_ns / window_ns(rule);
    if ((s->used > 0 || s->before > 0) && window <= s->window) {
        return *s;
    }
    return (struct sliding){ .window = window, .before = window == s->window + 1 ? s->used : 0 };
}

/* How far into the state's window now_ns is. */
static uint64_t into_window_ns(const struct limit_rule *rule, const struct sliding *s,
                               uint64_t now_ns)
{
    return now_ns / window_ns(rule) == s->window ? now_ns % window_ns(rule) : 0;
}

/* The first nanosecond of a window in which `amount` passes, after `used` in it and `before` in the
 * one before; the window's length when there is none. */
static uint64_t passes_from_ns(const struct limit_rule *rule, uint64_t used, uint64_t before,
                               uint64_t amount)
{
    const uint64_t length = window_ns(rule);
    if (add_used(used, amount) > rule->quota) {
        return length;
    }
    if (before == 0) {
        return 0;
    }
    const wide covers_ns = (wide)(rule->quota - used - amount) * length / before;
    return covers_ns < length ? length - (uint64_t)covers_ns : 0;
}

static uint64_t sliding_ready_at_ns(const struct limit_rule *rule, const void *state,
                                    uint64_t amount, uint64_t now_ns)
{
    const struct sliding s = sliding_at(rule, state, now_ns);
    const uint64_t length = window_ns(rule);
    if (amount > rule->quota) {
        return LIMIT_AT_NEVER;
    }
    const uint64_t here_ns = passes_from_ns(rule, s.used, s.before, amount);
    if (here_ns <= into_window_ns(rule, &s, now_ns)) {
        return now_ns;
    }
    if (here_ns < length) {
        return window_begins_at_ns(rule, s.window) + here_ns;
    }
    const uint64_t next_ns = window_begins_at_ns(rule, s.window + 1);
    const uint64_t wait_ns = passes_from_ns(rule, 0, s.used, amount);
    return ready_at(next_ns < LIMIT_AT_NEVER - wait_ns ? next_ns + wait_ns : LIMIT_AT_NEVER);
}

static void sliding_take(const struct limit_rule *rule, void *state, uint64_t amount,
                         uint64_t now_ns)
{
    struct sliding s = sliding_at(rule, state, now_ns);
    s.used = add_used(s.used, amount);
    *(struct sliding *)state = s;
}

static void sliding_give(const struct limit_rule *rule, void *state, uint64_t amount,
                         uint64_t taken_ns, uint64_t now_ns)
{
    struct sliding s = sliding_at(rule, state, now_ns);
    const uint64_t window = taken_ns / window_ns(rule);
    if (window == s.window) {
        s.used = limit__less(s.used, amount);
    } else if (window + 1 == s.window) {
        s.before = limit__less(s.before, amount);
    }
    *(struct sliding *)state = s;
}

static uint64_t sliding_used(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    const struct sliding s = sliding_at(rule, state, now_ns);
    const uint64_t length = window_ns(rule);
    const wide covered = (wide)s.before * (length - into_window_ns(rule, &s, now_ns));
    const uint64_t counts = (uint64_t)(covered / length + (covered % length != 0));
    return add_used(s.used, counts);
}

static uint64_t sliding_left(const struct limit_rule *rule, const void *state, uint64_t now_ns)
{
    return limit__less(rule->quota, sliding_used(rule, state, now_ns));
}

static uint64_t sliding_full_at_ns(const struct limit_rule *rule, const void *state)
{
    const struct sliding *s = state;
    if (s->used > 0) {
        return window_begins_at_ns(rule, s->window + 2);
    }
    return s->before == 0 ? 0 : window_begins_at_ns(rule, s->window + 1);
}

const struct limit_algorithm limit_sliding_counter = {
    .name = "sliding_counter",
    .check = check_burst,
    .state_size = sliding_state_size,
    .ready_at_ns = sliding_ready_at_ns,
    .take = sliding_take,
    .give = sliding_give,
    .left = sliding_left,
    .full_at_ns = sliding_full_at_ns,
    .used = sliding_used,
    .copy = copy_windows,
};
