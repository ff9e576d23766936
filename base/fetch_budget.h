/* Fetch budget: bounds the bytes that one request fetches from stores, in all its shards and steps.
 *
 * The request owns the budget, and each thread that works for it names it for a scope:
 *
 *     FETCHING_FOR(&call->fetch_budget);
 *
 * Outside of such a scope, as in a background job, nothing is bounded.
 *
 * Threads: any. */
#ifndef SHOAL_BASE_FETCH_BUDGET_H
#define SHOAL_BASE_FETCH_BUDGET_H

#include "base/err.h"

#include <stdatomic.h>
#include <stdint.h>

struct fetch_budget {
    uint64_t bytes_max; /* 0: no limit */
    _Atomic uint64_t bytes;
};

/* Makes it the thread's budget, and returns the former one. NULL: none. */
struct fetch_budget *fetch_budget_exchange(struct fetch_budget *b);
void fetch_budget_restore(struct fetch_budget *const *former);

#define FETCHING_FOR(budget)                                          \
    __attribute__((cleanup(fetch_budget_restore),                     \
                   unused)) struct fetch_budget *const outer_budget = \
        fetch_budget_exchange(budget)

/* Counts bytes before they are fetched. SHOAL_ETOOBIG: they would pass the limit. */
SHOAL_MUST_CHECK enum shoal_err fetch_budget_spend(uint64_t bytes, struct errbuf *why);

#endif
