/* The two forms of a test that repeats itself: `make test` runs the short one, and
 * `make release-check` the long one, by SHOAL_TEST_LONG=1. Both make the same assertions. */
#ifndef SHOAL_TESTS_SUPPORT_ROUNDS_H
#define SHOAL_TESTS_SUPPORT_ROUNDS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static inline bool test_is_long(void)
{
    const char *given = getenv("SHOAL_TEST_LONG");
    return given != NULL && strcmp(given, "1") == 0;
}

static inline uint32_t test_rounds(uint32_t short_form, uint32_t long_form)
{
    return test_is_long() ? long_form : short_form;
}

#endif
