/* Store: where a limiter keeps its tenants' accounts. The limiter itself is the rules and a store
 * behind this vtable; a store's own struct has `struct limiter` as its first member. Private to the
 * room. */
#ifndef SHOAL_LIMIT_STORE_H
#define SHOAL_LIMIT_STORE_H

#include "limit/limit.h"

struct limit_store_ops {
    const char *name;
    /* As limiter_check, with at least one rule asked. *out is filled on success only. */
    enum shoal_err (*check)(struct limiter *l, const struct limit_who *who,
                            const struct limit_cost *cost, uint64_t now_ns,
                            struct limit_decision *out);
    /* As limiter_settle, with something charged; the reservation is emptied by the caller. */
    void (*settle)(struct limiter *l, const struct limit_who *who,
                   const struct limit_reservation *reservation, const struct limit_cost *actual,
                   uint64_t now_ns);
    uint64_t (*answers)(struct limiter *l);
    void (*await)(struct limiter *l, const struct clock *clock, uint64_t seen, uint64_t until_ns);
    void (*uses)(struct limiter *l, uint64_t now_ns, struct limit_uses *uses);
    size_t (*tenants)(struct limiter *l);
    void (*free)(struct limiter *l);
};

struct limiter {
    /* immutable */
    const struct limit_store_ops *ops;
    struct limit_rules rules;
    struct limit_refusals *refusals; /* NULL where there are no metrics */
};

/* What the rule takes of a cost. */
uint64_t limit__amount_of(const struct limit_rule *rule, const struct limit_cost *cost);

/* The tenant of a key or a guest, whose names are "TENANT/..". */
struct slice limit__tenant_of(struct slice name);
/* The places of its tenant's share that a guest takes with so many bytes. */
static inline size_t limit__places_of(size_t bytes)
{
    return 1 + bytes / 4096;
}

/* The rules of a level. */
static inline const struct limit_rules *limit__rules_of(const struct limiter *l,
                                                        const struct limit_level *level)
{
    return level->rules != NULL ? level->rules : &l->rules;
}

/* Two rules that count the same in the same way. */
bool limit__rule_equal(const struct limit_rule *a, const struct limit_rule *b);
/* Equal rules have equal hashes. */
uint64_t limit__rule_hash(const struct limit_rule *rule, uint64_t seed);
/* SHOAL_EVALIDATION when the rule is not within its bounds. */
SHOAL_MUST_CHECK enum shoal_err limit__rule_check(const struct limit_rule *rule,
                                                  struct errbuf *why);
/* The same for all of them together: their number, and names that differ. */
SHOAL_MUST_CHECK enum shoal_err limit__rules_check(const struct limit_rules *rules,
                                                   struct errbuf *why);

#endif
