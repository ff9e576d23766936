/* Tasks that take turns on one thread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/interleave.h"
#include "base/work.h"

#define TASKS 5

struct story {
    size_t yields[TASKS];
    char told[64]; /* a task's letter whenever it runs; a capital one at its beginning */
    size_t len;
    uint64_t steps[TASKS];
};

static void tell(void *arg, size_t task)
{
    struct story *s = arg;
    s->told[s->len++] = (char)('a' + task);
}

static void run(void *arg, size_t task)
{
    struct story *s = arg;
    struct work_meter meter = { .check = NULL };
    work_begin(&meter);
    s->told[s->len++] = (char)('A' + task);
    for (size_t i = 0; i < s->yields[task]; i++) {
        interleave_yield();
        (void)work_spend(task + 1);
    }
    s->steps[task] = work_end(&meter, SHOAL_OK, NULL) == SHOAL_OK ? meter.steps : 0;
}

static struct story story_of(size_t lanes)
{
    struct story s = { .yields = { 1, 3, 0, 1, 4 } };
    interleave_run(&(struct interleaved_tasks){ TASKS, lanes, run, tell, &s });
    assert_false(interleave_is_on());
    return s;
}

static void test_a_lane_takes_the_next_task_when_its_own_has_ended(void **state)
{
    (void)state;
    assert_string_equal(story_of(1).told, "ABCDE");
    if (!INTERLEAVE_HAS_LANES) {
        skip();
    }
    assert_string_equal(story_of(2).told, "ABaCDbdEbebe");
    assert_string_equal(story_of(INTERLEAVE_LANES_MAX).told, "ABCDEabdebebe");
}

static void test_each_task_keeps_its_meter(void **state)
{
    (void)state;
    struct work_meter outer = { .check = NULL };
    work_begin(&outer);
    const struct story s = story_of(3);
    assert_int_equal(work_end(&outer, SHOAL_OK, NULL), SHOAL_OK);
    for (size_t task = 0; task < TASKS; task++) {
        assert_int_equal(s.steps[task], s.yields[task] * (task + 1));
    }
    assert_int_equal(outer.steps, 31);
}

static void run_inner(void *arg, size_t task)
{
    struct story *inner = arg;
    interleave_run(&(struct interleaved_tasks){ TASKS, 2, run, NULL, &inner[task] });
}

static void test_tasks_within_a_task_run_in_turn(void **state)
{
    (void)state;
    struct story inner[2] = { { .yields = { 2, 1 } }, { .yields = { 1, 2 } } };
    interleave_run(&(struct interleaved_tasks){ 2, 2, run_inner, NULL, inner });
    assert_string_equal(inner[0].told, "ABCDE");
    assert_string_equal(inner[1].told, "ABCDE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lane_takes_the_next_task_when_its_own_has_ended),
        cmocka_unit_test(test_each_task_keeps_its_meter),
        cmocka_unit_test(test_tasks_within_a_task_run_in_turn),
    };
    return cmocka_run_group_tests_name("interleave", tests, NULL, NULL);
}
