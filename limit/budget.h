/* Budget: what one request takes from the limits of who asks, step by step.
 *
 *     budget_begin     when its header is known: one request
 *     budget_enter     when the work begins: its body, and a place among the concurrent requests
 *     budget_take      before a step: an estimate of what it will use
 *     budget_settle    after the step: what it used
 *     budget_leave     when the work is done: its answer; the place is free again
 *
 * Whoever works for a request finds its budget in the request's context (query/query.h). NULL is a
 * budget without limits: every call then does nothing and allows everything.
 *
 * Threads: those of the request, one at a time. */
#ifndef SHOAL_LIMIT_BUDGET_H
#define SHOAL_LIMIT_BUDGET_H

#include "base/clock.h"
#include "limit/limit.h"

struct budget {
    struct limiter *limiter;
    const struct limit_who *who;
    const struct clock *clock;
    struct limit_reservation entered;
    struct limit_reservation request, points; /* the last that were counted, for budget_add_work */
    bool is_nested; /* It works for another request, whose place among concurrent ones it has. */
    bool is_late;   /* the request itself is still to be counted: another process has to be asked */
    uint64_t begun_ns; /* If is_late, this is when budget_begin checked. */
    /* The latest status of every rule that was asked, and who refused last: for the fields of the
     * answer. */
    struct limit_decision told;
};

/* As limiter_check, but waits where another process has to be asked first, for a moment at most.
 * SHOAL_EUNAVAILABLE: it did not answer. */
SHOAL_MUST_CHECK enum shoal_err budget_ask(struct limiter *l, const struct limit_who *who,
                                           const struct limit_cost *cost, const struct clock *clock,
                                           struct limit_decision *out);
/* All are borrowed, and outlive the budget. */
void budget_init(struct budget *b, struct limiter *limiter, const struct limit_who *who,
                 const struct clock *clock);
/* *wait_ns: how long the request has to wait before it begins. Never blocks, unlike the calls
 * below: these may wait for another process (budget_ask). All return SHOAL_ELIMITED, or an error of
 * the store. */
SHOAL_MUST_CHECK enum shoal_err budget_begin(struct budget *b, uint64_t *wait_ns,
                                             struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err budget_enter(struct budget *b, uint64_t body_bytes,
                                             struct errbuf *why);
/* After budget_enter, also when that was refused. `is_done`: false, when the same request will be
 * entered again. */
void budget_leave(struct budget *b, uint64_t answer_bytes, bool is_done);

/* So many steps of shards (base/work.h) count as one more request: about a tenth of a second. */
#define BUDGET_REQUEST_STEPS (UINT64_C(1) << 27)
/* Before budget_leave: counts what only the shards could tell, as a debt if need be. `points` were
 * written beyond those that budget_spend has counted. */
void budget_add_work(struct budget *b, uint64_t steps, uint64_t points);

/* A reservation that is let go keeps its estimate as the cost. */
SHOAL_MUST_CHECK enum shoal_err budget_take(struct budget *b, const struct limit_cost *cost,
                                            struct limit_reservation *out, struct errbuf *why);
void budget_settle(struct budget *b, struct limit_reservation *reservation,
                   const struct limit_cost *actual);
/* For a request that goes on in another way after a refusal, which its answer must not tell of. */
void budget_forget_refusal(struct budget *b);
/* Takes nothing. SHOAL_ELIMITED: a rule of money has fewer than so many millionths left. */
SHOAL_MUST_CHECK enum shoal_err budget_check_money(struct budget *b, uint64_t millionths,
                                                   struct errbuf *why);
/* Returns whether a rule of the request has the unit. */
bool budget_counts(const struct budget *b, enum limit_unit unit);
/* Takes nothing. Returns how much of the unit is left, or UINT64_MAX if no rule limits it. */
uint64_t budget_left(const struct budget *b, enum limit_unit unit);
/* What is known exactly. */
SHOAL_MUST_CHECK enum shoal_err budget_spend(struct budget *b, enum limit_unit unit,
                                             uint64_t amount, struct errbuf *why);
/* Before texts are read by a model: their length in tokens is a guess, and a small budget takes on
 * a debt rather than refusing a long text for ever. */
SHOAL_MUST_CHECK enum shoal_err budget_take_texts(struct budget *b, enum limit_unit unit,
                                                  uint64_t bytes, struct limit_reservation *out,
                                                  struct errbuf *why);

#endif
