/* Store: what the keepers of accounts share, the limiter (local_store.h) and the owners of leases.
 * Private to the room. */
#ifndef SHOAL_LIMIT_STORE_H
#define SHOAL_LIMIT_STORE_H

#include "limit/limit.h"

/* What the rule takes of a cost. */
uint64_t limit__amount_of(const struct limit_rule *rule, const struct limit_cost *cost);

/* The tenant of a key or a guest, whose names are "TENANT/..". */
struct slice limit__tenant_of(struct slice name);
/* The places of its tenant's share that a guest takes with so many bytes. */
static inline size_t limit__places_of(size_t bytes)
{
    return 1 + bytes / 4096;
}

/* Two rules that count the same in the same way. */
bool limit__rule_equal(const struct limit_rule *a, const struct limit_rule *b);
/* Returns whether two rules of one name have one budget at an owner, in Redis or in the ledger. */
bool limit__same_budget(const struct limit_rule *a, const struct limit_rule *b);
/* Equal rules have equal hashes. */
uint64_t limit__rule_hash(const struct limit_rule *rule, uint64_t seed);
/* SHOAL_EVALIDATION when the rule is not within its bounds. */
SHOAL_MUST_CHECK enum shoal_err limit__rule_check(const struct limit_rule *rule,
                                                  struct errbuf *why);
/* The same for all of them together: their number, and names that differ. */
SHOAL_MUST_CHECK enum shoal_err limit__rules_check(const struct limit_rules *rules,
                                                   struct errbuf *why);

#endif
