#include "base/fetch_budget.h"

#include <inttypes.h>

static _Thread_local struct fetch_budget *current;

struct fetch_budget *fetch_budget_exchange(struct fetch_budget *b)
{
    struct fetch_budget *former = current;
    current = b;
    return former;
}

void fetch_budget_restore(struct fetch_budget *const *former)
{
    current = *former;
}

enum shoal_err fetch_budget_spend(uint64_t bytes, struct errbuf *why)
{
    struct fetch_budget *b = current;
    if (b == NULL) {
        return SHOAL_OK;
    }
    const uint64_t total = atomic_fetch_add(&b->bytes, bytes) + bytes;
    if (b->bytes_max == 0 || total <= b->bytes_max) {
        return SHOAL_OK;
    }
    return err_set_about(why, ERR_ABOUT_REQUEST, SHOAL_ETOOBIG,
                         "the request would fetch more than %" PRIu64 " bytes from the store; "
                         "index the fields of its filter, ask for less, or raise --fetch-max",
                         b->bytes_max);
}
