/* Algorithm: how one rule counts one tenant's use. The state is plain bytes of a fixed size, so
 * that a store can keep many of them in one block, copy them and drop them; all zero is the state
 * of a tenant that never used anything. Private to the room.
 *
 * An amount is in tokens of the rule's unit, time in ns of the caller's clock. An algorithm may be
 * asked about a time before one it has seen: it answers as of the latest it knows.
 *
 * Threads: none of its own; the store's lock guards a state. Nothing allocates, nothing fails. */
#ifndef SHOAL_LIMIT_ALGORITHM_H
#define SHOAL_LIMIT_ALGORITHM_H

#include "limit/limit.h"

/* No instant. One that lies beyond what 64 bits hold counts as the last before it. */
#define LIMIT_AT_NEVER UINT64_MAX

/* What a state takes over from the other rules of its name (rule_change.h). */
struct limit_count {
    uint64_t used;       /* in this process; of what is held: under the other rules */
    uint64_t unreported; /* the part of it that the owner or the ledger has yet to hear of */
    uint64_t since_ns;   /* the beginning of the rule's window */
};

struct limit_algorithm {
    const char *name; /* in rules' text */
    bool is_held;     /* nothing comes back but what is given back, all of it, once */
    /* SHOAL_EVALIDATION: the algorithm cannot keep the rule, which is within the bounds of limit.h.
     * NULL: it keeps them all. */
    enum shoal_err (*check)(const struct limit_rule *rule, struct errbuf *why);
    /* Bytes of a state; aligned like max_align_t by the store. */
    size_t (*state_size)(const struct limit_rule *rule);
    /* The first instant at which `amount` passes if nothing else is taken before: not after now_ns
     * when it passes now, LIMIT_AT_NEVER when it is more than the rule ever holds. */
    uint64_t (*ready_at_ns)(const struct limit_rule *rule, const void *state, uint64_t amount,
                            uint64_t now_ns);
    /* Takes without asking; what is not there becomes debt. */
    void (*take)(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t now_ns);
    /* Gives back, up to the brim, some of what was taken at taken_ns, which was `now_ns` then. */
    void (*give)(const struct limit_rule *rule, void *state, uint64_t amount, uint64_t taken_ns,
                 uint64_t now_ns);
    /* Notes that `amount` of what was taken is an estimate, or with `is_settled` that it no longer
     * is. NULL: it makes no difference. */
    void (*estimate)(void *state, uint64_t amount, bool is_settled, uint64_t now_ns);
    /* Whole tokens that could be taken now. */
    uint64_t (*left)(const struct limit_rule *rule, const void *state, uint64_t now_ns);
    /* From here on the state answers as one that is all zero, if nothing more is taken;
     * LIMIT_AT_NEVER when that lies beyond what 64 bits hold. */
    uint64_t (*full_at_ns)(const struct limit_rule *rule, const void *state);
    /* Where others know more (lease.h): true if they have to be asked before `amount` is refused,
     * and remembers it; it is the rule's part of `cost`. NULL: nobody does. */
    bool (*wants)(const struct limit_rule *rule, void *state, uint64_t amount,
                  const struct limit_cost *cost, uint64_t now_ns);
    /* About what is left, for people; NULL: exactly left(). */
    uint64_t (*told)(const struct limit_rule *rule, const void *state, uint64_t now_ns);
    /* When everything will be there again, of what others know more about. NULL: as full_at_ns. */
    uint64_t (*renews_at_ns)(const struct limit_rule *rule, const void *state);
    /* How long whoever takes something now has to wait before it begins; NULL: never. */
    uint64_t (*wait_ns)(const struct limit_rule *rule, const void *state, uint64_t now_ns);

    /* The rest serves changes of rules (rule_change.h). */

    /* Returns what this process has used and the rule still counts, with debts. Of what is held,
     * that leaves out what set_count has added. */
    uint64_t (*used)(const struct limit_rule *rule, const void *state, uint64_t now_ns);
    /* Replaces the count. Those that have `wants` or `is_held` have it, and no others. */
    void (*set_count)(const struct limit_rule *rule, void *state, const struct limit_count *count,
                      uint64_t now_ns);
    /* Replaces the state by that of a rule with another quota. NULL: used() says all of it. */
    void (*copy)(const struct limit_rule *rule, void *state, const struct limit_rule *from,
                 const void *from_state);
    /* Notes that the rule has gone out of force, or has come into force. May be NULL. */
    void (*set_retired)(void *state, bool is_retired, uint64_t now_ns);
};

/* --- for all of them --- */

static inline uint64_t limit__least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t limit__most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Not below 0. */
static inline uint64_t limit__less(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* A debt is at most what comes back in this time (limit.h). */
static inline uint64_t limit__debt_s(const struct limit_rule *rule)
{
    return limit__least(rule->window_s, LIMIT_DEBT_S_MAX);
}

/* --- token_bucket.c --- */

/* Up to `burst` at once, then as they come back: quota a window, evenly.
 * Bound: burst + quota * T / window in any span of length T. Memory: 32 bytes. */
extern const struct limit_algorithm limit_token_bucket;
/* Lets nothing of what is held elsewhere come back by itself: at least `held` tokens are missing,
 * now and since the last call. Of both buckets below, too. */
void limit__bucket_hold(const struct limit_rule *rule, void *state, uint64_t held, uint64_t now_ns);
/* A bucket that what is used flows into and out of at the quota's rate; refused is what would make
 * it run over. That is the token bucket seen from the other side, and grants the same. */
extern const struct limit_algorithm limit_leaky_bucket;
/* A leaky bucket as a queue: what is in it waits until everything before it has flowed out, so that
 * work begins at an even rate; refused is what does not fit in. `burst` is the length of the queue.
 * Bound: quota * T / window and one request begin in any span of length T. Memory: 32 bytes. */
extern const struct limit_algorithm limit_leaky_queue;
/* The longest that a queue may make somebody wait. */
#define LIMIT_QUEUE_S_MAX 30u

/* --- windows.c --- */

/* Up to the quota in each window; windows begin at multiples of their length on the caller's clock.
 * Bound: quota in a window of the clock, 2 * quota in any other span of that length. Memory: 16
 * bytes. */
extern const struct limit_algorithm limit_fixed_window;
/* As the fixed window, but of what was used in the window before as much counts as that window
 * covers of the last `window_s` seconds, as if its use had been even.
 * Bound: as the fixed window's; it is met only by who uses all of the quota at the end of one
 * window and then goes on as fast as it is let. Memory: 24 bytes. */
extern const struct limit_algorithm limit_sliding_counter;

/* --- sliding_log.c --- */

/* Remembers when everything was used, and counts what lies within the last `window_s` seconds.
 * Bound: quota in any span of the window's length. Memory: 16 bytes for each of the quota. */
extern const struct limit_algorithm limit_sliding_log;
#define LIMIT_LOG_QUOTA_MAX 4096u

/* --- holds.c --- */

/* Of the units without a window, and their only one. Bound: quota at any instant. Memory: 16 bytes.
 */
extern const struct limit_algorithm limit_holds;

/* --- calendar.c --- */

/* Of the windows "day" and "month", which have no other. Bound: quota in each of them, over all
 * processes and whatever restarts (ledger.h). Memory: 192 bytes. */
extern const struct limit_algorithm limit_calendar;

/* The algorithm of that name that a rule may choose, or NULL. */
const struct limit_algorithm *limit__algorithm_find(struct slice name);

#endif
