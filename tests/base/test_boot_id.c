/* Boot id: stored vitals hash the kernel's whole line, so no byte of it may be dropped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/boot_id.h"

#include <stdio.h>

static void test_the_boot_id_is_the_kernels_line(void **state)
{
    char line[64] = "";
    FILE *file = fopen("/proc/sys/kernel/random/boot_id", "r");
    (void)state;
    if (file != NULL) {
        assert_non_null(fgets(line, sizeof(line), file));
        assert_int_equal(fclose(file), 0);
    }
    assert_true(slice_is(boot_id(), line));
    assert_true(slice_is(boot_id(), line));
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_the_boot_id_is_the_kernels_line) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
