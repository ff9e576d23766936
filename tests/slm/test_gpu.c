/* What needs no device; tests/e2e/gpu has the rest. */
#include "slm/gpu.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static void test_gpu_takes_the_layers_that_fit(void **state)
{
    (void)state;
    const uint64_t gib = UINT64_C(1) << 30;
    assert_int_equal(gpu__layers_that_fit(4 * gib, 33, 4 * gib), 33);
    assert_int_equal(gpu__layers_that_fit(4 * gib, 33, 400 * gib), 33);
    assert_int_equal(gpu__layers_that_fit(4 * gib, 33, 4 * gib - 1), 32);
    assert_int_equal(gpu__layers_that_fit(4 * gib, 33, 2 * gib), 16);
    assert_int_equal(gpu__layers_that_fit(4 * gib, 33, gib / 10), 0);
}

static void test_gpu_refuses_a_device_that_is_not_there(void **state)
{
    (void)state;
    struct errbuf why = { 0 };
    assert_int_equal(gpu_choose("off", &why), SHOAL_OK);
    assert_false(gpu_in_use());
    assert_int_equal(gpu_choose("Abacus0", &why), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "Abacus0"));
    assert_false(gpu_in_use());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_gpu_takes_the_layers_that_fit),
        cmocka_unit_test(test_gpu_refuses_a_device_that_is_not_there),
    };
    return cmocka_run_group_tests_name("gpu", tests, NULL, NULL);
}
