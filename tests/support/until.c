#include "tests/support/until.h"

#include "base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define BOUND_NS 60000000000u
#define PAUSE_NS_MIN 50000u
#define PAUSE_NS_MAX 5000000u

uint64_t until_now_ns(void)
{
    return clock_mono_ns(clock_real());
}

uint64_t test_slowdown(void)
{
    const char *given = getenv("SHOAL_TEST_SLOWDOWN");
    return given == NULL ? 1 : strtoull(given, NULL, 10);
}

void until_pause(uint64_t began_ns, const char *condition, const char *file, int line)
{
    const uint64_t now_ns = until_now_ns();
    const uint64_t waited_ns = now_ns - began_ns;
    if (waited_ns > BOUND_NS * test_slowdown()) {
        fail_msg("%s:%d: waited in vain until %s", file, line, condition);
    }
    /* Pauses grow with the wait: a short wait ends soon, and a long one leaves the processor to the
     * threads that it waits for. */
    const uint64_t pause_ns = PAUSE_NS_MIN + waited_ns / 8;
    clock_pause_until(clock_real(), now_ns + (pause_ns < PAUSE_NS_MAX ? pause_ns : PAUSE_NS_MAX));
}
