/* Shares: how much each tenant holds of something that all of them draw from, such as the places of
 * a table, so that none can leave the others without.
 *
 * A tenant gets no more than it leaves free of twice `alone_max`. So the first one can have
 * `alone_max`, the next one half of that, and so on (the dynamic thresholds of Choudhury and Hahne,
 * 1998). Many greedy tenants would still use it all up; so a further `alone_max` is kept for those
 * who hold at most a thousandth of that.
 *
 * Threads: any. The lock is a leaf. */
#ifndef SHOAL_BASE_SHARES_H
#define SHOAL_BASE_SHARES_H

#include "base/err.h"
#include "base/thread.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SHARES_HEADS 1024
/* So many tenants get a small share whatever the others hold. */
#define SHARES_SMALL 1000

/* What one tenant holds. It lives while that is not 0. */
struct tenant_share;

struct shares {
    size_t alone_max;
    struct mutex mutex;
    /* guarded by mutex */
    size_t used;
    struct tenant_share *heads[SHARES_HEADS];
};

/* One holder's part of its tenant's share. A zeroed one holds nothing. */
struct share_claim {
    struct tenant_share *share;
    size_t amount;
};

void shares_init(struct shares *s, size_t alone_max);
/* Every claim was given back. */
void shares_release(struct shares *s);

/* Adds `amount` to a claim, which is always of the same tenant: any hash of its name. On failure
 * the claim stays as it is. SHOAL_ELIMITED: the tenant has its share; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shares_take(struct shares *s, uint64_t tenant, size_t amount,
                                            struct share_claim *claim);
/* What all tenants hold together. */
size_t shares_used(struct shares *s);
/* Gives all of the claim back, and zeroes it. */
void shares_give_back(struct share_claim *claim);

#endif
