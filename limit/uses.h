/* Uses: who has used how much of what rules hold. A list keeps those who have used the largest
 * part, and is filled from all that know something: limiters (limit.h), owners of budgets (lease.h)
 * and the ledger (ledger.h), of one process or of many.
 *
 * Threads: a list is its caller's. */
#ifndef SHOAL_LIMIT_USES_H
#define SHOAL_LIMIT_USES_H

#include "limit/limit.h"

/* Who says so. A later one knows better. */
enum limit_source {
    LIMIT_FROM_LEDGER,  /* counts what is borrowed as used */
    LIMIT_FROM_LIMITER, /* of a leased budget it knows what the owner said last */
    LIMIT_FROM_OWNER,
    LIMIT_SOURCES_LEN
};

/* One rule of one name. */
struct limit_use {
    enum limit_source source;
    enum limit_kind kind;
    char who[LIMIT_TENANT_MAX + 1];
    struct limit_rule rule;
    uint64_t remaining; /* of rule.burst */
    uint64_t reset_after_ms;
};

/* The caller sets the first five, and zeroes the rest. */
struct limit_uses {
    struct slice tenant; /* only this name and those below it, "ada/.."; empty: all */
    struct limit_use *list;
    size_t max; /* 1.. */
    /* Returns the rule by which the name has the use's budget today, or NULL if it has no such
     * budget. Without this function every use counts as it is. */
    const struct limit_rule *(*in_force)(const void *arg, struct slice who,
                                         const struct limit_use *use);
    const void *arg;
    size_t len;
    double least; /* part that any in a full list has used */
};

/* Adds the use under that name, unless nothing is used, the name is not wanted, the rule is not in
 * force, or the list is full of larger parts. Of two about the same budget, that of the better
 * source stays, and of equal sources the one with less left. */
void limit_uses_add(struct limit_uses *uses, struct slice who, const struct limit_use *use);
/* Returns the one of `rules` that the use is about, or NULL; `rules` may be NULL. An owner keeps a
 * budget through a change that leaves its count as it is, and may know it by the earlier rule. */
const struct limit_rule *limit_use_find_rule(const struct limit_use *use,
                                             const struct limit_rules *rules);
/* The largest part first. */
void limit_uses_sort(struct limit_uses *uses);

#endif
