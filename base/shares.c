#include "base/shares.h"

#include "base/mem.h"

#include <assert.h>

struct tenant_share {
    struct tenant_share *next; /* in its chain */
    struct shares *of;
    uint64_t tenant;
    size_t held;
};

void shares_init(struct shares *s, size_t alone_max)
{
    *s = (struct shares){ .alone_max = alone_max < SIZE_MAX / 8 ? alone_max : SIZE_MAX / 8 };
    mutex_init(&s->mutex);
}

void shares_release(struct shares *s)
{
    assert(s->used == 0);
    mutex_release(&s->mutex);
}

static struct tenant_share **link_to(struct shares *s, uint64_t tenant)
{
    struct tenant_share **link = &s->heads[(tenant >> 8) % SHARES_HEADS];
    while (*link != NULL && (*link)->tenant != tenant) {
        link = &(*link)->next;
    }
    return link;
}

/* `held` and `used` include what is wanted. */
static bool fits(const struct shares *s, size_t held, size_t used)
{
    return held + used <= 2 * s->alone_max ||
           (held <= s->alone_max / SHARES_SMALL && used <= 3 * s->alone_max);
}

static enum shoal_err take(struct shares *s, uint64_t tenant, size_t amount,
                           struct share_claim *claim)
{
    struct tenant_share **link = link_to(s, tenant);
    const size_t held = *link == NULL ? 0 : (*link)->held;
    assert(claim->share == NULL || claim->share == *link);
    if (amount > s->alone_max || !fits(s, held + amount, s->used + amount)) {
        return SHOAL_ELIMITED;
    }
    if (*link == NULL) {
        *link = mem_alloc(sizeof(**link));
        if (*link == NULL) {
            return SHOAL_ENOMEM;
        }
        **link = (struct tenant_share){ .of = s, .tenant = tenant };
    }
    (*link)->held += amount;
    s->used += amount;
    *claim = (struct share_claim){ .share = *link, .amount = claim->amount + amount };
    return SHOAL_OK;
}

enum shoal_err shares_take(struct shares *s, uint64_t tenant, size_t amount,
                           struct share_claim *claim)
{
    if (amount == 0) {
        return SHOAL_OK;
    }
    mutex_lock(&s->mutex);
    const enum shoal_err rc = take(s, tenant, amount, claim);
    mutex_unlock(&s->mutex);
    return rc;
}

size_t shares_used(struct shares *s)
{
    mutex_lock(&s->mutex);
    const size_t used = s->used;
    mutex_unlock(&s->mutex);
    return used;
}

void shares_give_back(struct share_claim *claim)
{
    struct tenant_share *share = claim->share;
    if (share == NULL) {
        return;
    }
    struct shares *s = share->of;
    mutex_lock(&s->mutex);
    assert(share->held >= claim->amount);
    share->held -= claim->amount;
    s->used -= claim->amount;
    if (share->held == 0) {
        *link_to(s, share->tenant) = share->next;
        mem_free(share);
    }
    mutex_unlock(&s->mutex);
    *claim = (struct share_claim){ 0 };
}
