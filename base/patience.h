/* Patience: repeating what a busy or absent server did not take. Threads: one. */
#ifndef SHOAL_BASE_PATIENCE_H
#define SHOAL_BASE_PATIENCE_H

#include "base/clock.h"

#include <stdbool.h>
#include <stdint.h>

/* Starts with a clock and zeros. */
struct patience {
    const struct clock *clock;
    uint64_t until_ns;
    uint64_t wait_ns;
};

/* Whether the reason for this status (enum shoal_err, or the same number in libshoal) may pass by
 * itself. */
bool patience_helps(int status);
/* After a call that gave `status`: waits and tells whether to repeat it. The waits get longer, up
 * to three seconds each; after two minutes there is none. */
bool patience_again(struct patience *p, int status);

#endif
