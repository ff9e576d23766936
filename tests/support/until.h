/* The one way in which a test waits for what another thread or process does:
 *
 *     until(atomic_load(&f->answers) == 3);
 *
 * The condition is evaluated again after each short pause, so it must be safe beside those threads.
 * The test fails with the condition's text if it stays false for a minute, or SHOAL_TEST_SLOWDOWN
 * times as long. That bound only ends a test that hangs; it judges no speed.
 *
 * Threads: only the one that runs the test, like cmocka's assertions. */
#ifndef SHOAL_TESTS_SUPPORT_UNTIL_H
#define SHOAL_TESTS_SUPPORT_UNTIL_H

#include <stdint.h>

#define until(condition)                                                 \
    do {                                                                 \
        const uint64_t until_began_ns = until_now_ns();                  \
        while (!(condition)) {                                           \
            until_pause(until_began_ns, #condition, __FILE__, __LINE__); \
        }                                                                \
    } while (0)

/* Returns the factor for each bound on time, which is above 1 under a sanitizer. */
uint64_t test_slowdown(void);

/* The parts of the macro. */
uint64_t until_now_ns(void);
void until_pause(uint64_t began_ns, const char *condition, const char *file, int line);

#endif
