/* TEST_ORACLE marks a function that works out an expected result by brute force, from a test's own
 * data. Sanitizers leave it alone: they would only make it several times slower. */
#ifndef SHOAL_TESTS_SUPPORT_ORACLE_H
#define SHOAL_TESTS_SUPPORT_ORACLE_H

#define TEST_ORACLE __attribute__((no_sanitize("address", "undefined")))

#endif
