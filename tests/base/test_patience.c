/* How long the command line goes on asking a server that does not take what it is given. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/patience.h"
#include "tests/support/clock_manual.h"

#define SECOND_NS UINT64_C(1000000000)

static void test_a_busy_server_is_asked_for_two_minutes(void **state)
{
    (void)state;
    struct clock_manual clock;
    clock_manual_init(&clock, SECOND_NS);
    struct patience p = { .clock = &clock.clock };
    uint64_t before_ns = clock.now_ns;
    uint64_t waited_ns = 0;
    while (patience_again(&p, SHOAL_EBUSY)) {
        const uint64_t now_ns = clock.now_ns - before_ns;
        assert_true(now_ns >= waited_ns && now_ns <= 3 * SECOND_NS); /* longer, up to a bound */
        waited_ns = now_ns;
        before_ns = clock.now_ns;
    }
    assert_int_equal(waited_ns, 3 * SECOND_NS);
    assert_in_range(clock.now_ns, 121 * SECOND_NS, 124 * SECOND_NS);
}

static void test_what_waiting_does_not_help_is_not_repeated(void **state)
{
    (void)state;
    struct clock_manual clock;
    clock_manual_init(&clock, SECOND_NS);
    struct patience p = { .clock = &clock.clock };
    assert_false(patience_again(&p, SHOAL_OK));
    assert_false(patience_again(&p, SHOAL_EINVAL));
    assert_int_equal(clock.now_ns, SECOND_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_busy_server_is_asked_for_two_minutes),
        cmocka_unit_test(test_what_waiting_does_not_help_is_not_repeated),
    };
    return cmocka_run_group_tests_name("patience", tests, NULL, NULL);
}
