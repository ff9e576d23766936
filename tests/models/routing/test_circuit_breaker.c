#include "models/routing/circuit_breaker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define S UINT64_C(1000000000)
#define KEY 7

static int setup(void **state)
{
    static struct circuit_breaker breaker;
    breaker = (struct circuit_breaker){ .list[0].key = 0 };
    mutex_init(&breaker.mutex);
    *state = &breaker;
    return 0;
}

static int teardown(void **state)
{
    mutex_release(&((struct circuit_breaker *)*state)->mutex);
    return 0;
}

static bool note(struct circuit_breaker *b, uint64_t begun_s, uint64_t ended_s, bool has_failed)
{
    const struct circuit_outcome outcome = { begun_s * S, ended_s * S, has_failed, 0 };
    return circuit_breaker_note(b, KEY, &outcome);
}

static void test_only_failures_in_a_row_begin_a_pause(void **state)
{
    struct circuit_breaker *b = *state;
    for (unsigned i = 0; i < 9; i++) {
        assert_false(note(b, 1, 1, i % 3 != 2));
    }
    assert_false(note(b, 1, 1, true));
    assert_false(note(b, 1, 1, true));
    assert_true(note(b, 1, 1, true));
    assert_true(circuit_breaker_is_paused(b, KEY, 5 * S));
    assert_false(circuit_breaker_is_paused(b, KEY + 1, 5 * S));
}

static void test_pauses_grow_and_one_request_probes_after_each(void **state)
{
    static const uint64_t probes_s[] = { 125, 130, 140, 160, 200, 260, 320 };
    struct circuit_breaker *b = *state;
    assert_true(note(b, 0, 120, true)); /* One long silence is enough. */
    for (size_t i = 0; i < sizeof(probes_s) / sizeof(*probes_s); i++) {
        assert_false(circuit_breaker_admit(b, KEY, (probes_s[i] * S) - 1));
        assert_true(circuit_breaker_admit(b, KEY, probes_s[i] * S));
        assert_false(circuit_breaker_admit(b, KEY, probes_s[i] * S));
        assert_false(note(b, probes_s[i], probes_s[i], true));
    }
    assert_false(note(b, 330, 331, false));
    assert_true(circuit_breaker_admit(b, KEY, 331 * S));
    assert_true(circuit_breaker_admit(b, KEY, 331 * S));
}

static void test_a_named_time_is_kept_up_to_a_bound(void **state)
{
    struct circuit_breaker *b = *state;
    const struct circuit_outcome limited = { 10 * S, 10 * S, true, 86400 };
    assert_true(circuit_breaker_note(b, KEY, &limited));
    assert_false(note(b, 9, 11, false)); /* It began before the refusal. */
    assert_true(circuit_breaker_is_paused(b, KEY, 309 * S));
    assert_false(circuit_breaker_is_paused(b, KEY, 310 * S));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_failures_in_a_row_begin_a_pause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pauses_grow_and_one_request_probes_after_each, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_named_time_is_kept_up_to_a_bound, setup, teardown),
    };
    return cmocka_run_group_tests_name("circuit_breaker", tests, NULL, NULL);
}
