/* Rule change: what becomes of a name's usage when its rules change. Private to the module.
 *
 * An account belongs to a name and one set of rules, so a change makes a second account. The
 * accounts of one name are siblings. At most one of them is in force, and the others are retired.
 * A retired account returns what it has borrowed. It serves the requests that began under its
 * rules, and stays until it counts nothing, so rules that come back find their usage.
 *
 * Each rule of the account that takes over is raised to the most that a sibling counts of its unit.
 * That is a maximum and never a sum, so no sequence of changes counts anything twice. A sibling's
 * count is left out unless all of it is known to lie within the rule's window. So a rule is never
 * charged for what was not used in its window, and a shorter window may begin full.
 *
 * Where a budget is kept elsewhere (lease.h, ledger.h), each process counts what it has admitted
 * itself, and reports that as a debt to the new budget. The parts of all processes add up to the
 * usage, without the shares that were only lent. A process that hears of the change late admits by
 * the old rules until then, and reports that too. The part of one that has died stays with the old
 * budget alone.
 *
 * Guests have no siblings, since a program may count one name under several sets of rules.
 *
 * Threads: the caller holds the lock of the stripe, which has all siblings. */
#ifndef SHOAL_LIMIT_RULE_CHANGE_H
#define SHOAL_LIMIT_RULE_CHANGE_H

#include "limit/stripe.h"

/* Beyond so many retired accounts of one name, the oldest loses its count. */
#define RULE_CHANGE_RETIRED_MAX 16

/* The accounts of one name, at one time. */
struct siblings {
    struct local_stripe *stripe;
    const struct bucket_id *id; /* Its rules and gateways are not read. */
    uint64_t now_ns;
    uint64_t now_s; /* since 1970 */
};

/* Returns the epoch of the latest change that the accounts know of. */
uint64_t rule_change__epoch(const struct siblings *all);
/* Puts `heir` in force, or no account if it is NULL, and retires the others. */
void rule_change__take_over(const struct siblings *all, struct local_bucket *heir, uint64_t epoch);
/* Retires a new account, which a request has made with outdated rules. */
void rule_change__add_retired(const struct siblings *all, struct local_bucket *p);
/* Retires all accounts, and erases their counts. */
void rule_change__erase(const struct siblings *all, uint64_t epoch);
/* Repeats in the siblings of `p` what a request has just done there: the cost of its reservation at
 * this level has gone from `before` to `after`. */
void rule_change__repeat(const struct siblings *all, struct local_bucket *p, size_t level,
                         const struct limit_reservation *reservation,
                         const struct limit_cost *before, const struct limit_cost *after);

#endif
