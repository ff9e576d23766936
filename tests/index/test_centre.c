/* The centre of codes is the median that a sort finds. */
#include "index/quantize/code_kernel.h"

#include "base/rand.h"
#include "tests/support/seed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define ROWS_MAX 255
#define DIM 4

static int compare(const void *a, const void *b)
{
    const float x = *(const float *)a;
    const float y = *(const float *)b;
    return (x > y) - (x < y);
}

/* The components are random, have few values, ascend, and descend. */
static void test_each_component_gets_its_median(void **state)
{
    float vectors[ROWS_MAX][DIM];
    struct rand_seeded rand;
    (void)state;
    rand_seeded_init(&rand, test_seed());
    for (size_t rows = 1; rows <= ROWS_MAX; rows++) {
        float centre[DIM];
        for (size_t i = 0; i < rows; i++) {
            vectors[i][0] = (float)rand_unit(&rand.source);
            vectors[i][1] = (float)rand_below(&rand.source, 3);
            vectors[i][2] = (float)i;
            vectors[i][3] = -(float)i;
        }
        code__centre(vectors[0], rows, NULL, DIM, centre);
        for (size_t j = 0; j < DIM; j++) {
            float sorted[ROWS_MAX];
            for (size_t i = 0; i < rows; i++) {
                sorted[i] = vectors[i][j];
            }
            qsort(sorted, rows, sizeof(*sorted), compare);
            assert_true(centre[j] == sorted[rows / 2]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_each_component_gets_its_median) };
    return cmocka_run_group_tests_name("centre", tests, NULL, NULL);
}
