#ifndef SHOAL_TESTS_SUPPORT_SEED_H
#define SHOAL_TESTS_SUPPORT_SEED_H

#include <stdint.h>

/* The seed of all that a test draws: SHOAL_TEST_SEED, or 1. Printed once, so that a failure can be
 * repeated. */
uint64_t test_seed(void);

#endif
