#include "base/patience.h"

#include "base/err.h"

#include <assert.h>

#define PATIENCE_NS 120000000000ull
#define WAIT_FIRST_NS 100000000ull
#define WAIT_MOST_NS 3000000000ull

bool patience_helps(int status)
{
    return status == SHOAL_EBUSY || status == SHOAL_EUNAVAILABLE || status == SHOAL_ETIMEOUT ||
           status == SHOAL_ELIMITED || status == SHOAL_ENOTLEADER;
}

bool patience_again(struct patience *p, int status)
{
    assert(p->clock != NULL);
    const uint64_t now = clock_mono_ns(p->clock);
    if (!patience_helps(status) || (p->until_ns != 0 && now > p->until_ns)) {
        return false;
    }
    if (p->until_ns == 0) {
        p->until_ns = now + PATIENCE_NS;
        p->wait_ns = WAIT_FIRST_NS;
    }
    clock_pause_until(p->clock, now + p->wait_ns);
    p->wait_ns = p->wait_ns * 2 < WAIT_MOST_NS ? p->wait_ns * 2 : WAIT_MOST_NS;
    return true;
}
