#include "tests/support/seed.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

uint64_t test_seed(void)
{
    static uint64_t seed;
    static int known;
    if (!known) {
        const char *text = getenv("SHOAL_TEST_SEED");
        seed = text == NULL ? 1 : strtoull(text, NULL, 10);
        known = 1;
        printf("SHOAL_TEST_SEED=%" PRIu64 "\n", seed);
        fflush(stdout);
    }
    return seed;
}
