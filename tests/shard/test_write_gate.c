/* shard/upkeep/write_gate.c: who may be inside together. A deadline in the past never waits. */
#include "shard/upkeep/write_gate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define PAST_NS 1

static bool try_enter(struct write_gate *g, struct write_ticket *t)
{
    return write_gate_enter(g, t, clock_real(), PAST_NS);
}

static void test_an_exclusive_write_is_alone(void **state)
{
    struct write_gate g;
    struct write_ticket shared[2] = { { .is_exclusive = false }, { .is_exclusive = false } };
    struct write_ticket alone[2] = { { .is_exclusive = true }, { .is_exclusive = true } };
    (void)state;
    write_gate_init(&g);
    assert_true(try_enter(&g, &shared[0]));
    assert_false(try_enter(&g, &alone[0]));
    assert_true(try_enter(&g, &shared[1])); /* a write that gave up holds up nobody */
    write_gate_leave(&g, &shared[0]);
    assert_false(try_enter(&g, &alone[0]));
    write_gate_leave(&g, &shared[1]);
    assert_true(try_enter(&g, &alone[0]));
    assert_false(try_enter(&g, &alone[1]));
    assert_false(try_enter(&g, &shared[0]));
    write_gate_leave(&g, &alone[0]);
    write_gate_release(&g);
}

static void pass_alone(void *arg)
{
    struct write_ticket t = { .is_exclusive = true };
    if (write_gate_enter(arg, &t, clock_real(), 0)) {
        write_gate_leave(arg, &t);
    }
}

static void test_later_writes_do_not_overtake_an_exclusive_one(void **state)
{
    struct write_gate g;
    struct thread thread;
    struct write_ticket first = { .is_exclusive = false };
    struct write_ticket later = { .is_exclusive = false };
    (void)state;
    write_gate_init(&g);
    assert_true(try_enter(&g, &first));
    assert_int_equal(thread_start(&thread, "alone", pass_alone, &g, NULL), SHOAL_OK);
    while (try_enter(&g, &later)) { /* until the thread waits */
        write_gate_leave(&g, &later);
    }
    write_gate_leave(&g, &first);
    assert_true(write_gate_enter(&g, &later, clock_real(), 0));
    write_gate_leave(&g, &later);
    thread_join(&thread);
    write_gate_release(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_exclusive_write_is_alone),
        cmocka_unit_test(test_later_writes_do_not_overtake_an_exclusive_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
