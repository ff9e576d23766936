/* Turns that the leading copy of the catalog gives: one at a time has each, also when another copy
 * comes to lead. */
#include "server/directory/turns.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define MS UINT64_C(1000000)
#define START_NS (1000 * MS)

enum { BACKUP = 1, OTHER = 2 };
enum { ANN = 10, BEN = 11 };

static bool ask(struct turns *t, uint64_t what, uint64_t who, bool has_it, uint64_t at_ms)
{
    const struct turn_request request = { .what = what, .who = who, .has_it = has_it };
    return turns_ask(t, &request, false, START_NS + at_ms * MS);
}

/* Of a copy that has led for long. */
static struct turns leading(void)
{
    struct turns t = { .term = 0 };
    turns_lead(&t, 7, START_NS - TURN_MS * MS);
    return t;
}

static void test_one_has_the_turn_until_it_ends(void **state)
{
    (void)state;
    struct turns t = leading();
    assert_true(ask(&t, BACKUP, ANN, false, 0));
    assert_false(ask(&t, BACKUP, BEN, false, 1));
    assert_true(ask(&t, OTHER, BEN, false, 1));
    const struct turn_request of_another = { .what = BACKUP, .who = BEN, .ends = true };
    assert_false(turns_ask(&t, &of_another, false, START_NS + 2 * MS));
    assert_false(ask(&t, BACKUP, BEN, false, 2));
    const struct turn_request end = { .what = BACKUP, .who = ANN, .ends = true };
    assert_false(turns_ask(&t, &end, false, START_NS + 3 * MS));
    assert_false(turns_ask(&t, &end, false, START_NS + 3 * MS)); /* it may come twice */
    assert_true(ask(&t, BACKUP, BEN, false, 3));
    assert_false(ask(&t, BACKUP, ANN, true, 4));
}

static void test_who_is_not_heard_loses_it(void **state)
{
    (void)state;
    struct turns t = leading();
    assert_true(ask(&t, BACKUP, ANN, false, 0));
    assert_true(ask(&t, BACKUP, ANN, true, TURN_MS - 1));
    assert_false(ask(&t, BACKUP, BEN, false, 2 * TURN_MS - 2));
    assert_true(ask(&t, BACKUP, BEN, false, 2 * TURN_MS - 1));
}

static void test_a_new_leader_leaves_it_to_who_has_it(void **state)
{
    (void)state;
    struct turns t = leading();
    assert_true(ask(&t, BACKUP, BEN, false, 0));
    turns_lead(&t, 0, START_NS);
    turns_lead(&t, 9, START_NS);
    assert_false(ask(&t, BACKUP, BEN, false, 1));
    assert_true(ask(&t, BACKUP, ANN, true, 2));
    assert_false(ask(&t, BACKUP, BEN, false, TURN_MS));
    assert_true(ask(&t, OTHER, BEN, false, TURN_MS));
    turns_lead(&t, 9, START_NS + TURN_MS * MS); /* told again */
    assert_false(ask(&t, BACKUP, BEN, false, TURN_MS + 1));
    /* Alone in its cluster, it need not wait for anybody. */
    const struct turn_request first = { .what = BACKUP, .who = BEN };
    turns_lead(&t, 10, START_NS);
    assert_true(turns_ask(&t, &first, true, START_NS));
}

static void test_there_is_a_limit(void **state)
{
    (void)state;
    struct turns t = leading();
    for (uint64_t what = 0; what < TURNS_MAX; what++) {
        assert_true(ask(&t, what, ANN, false, 0));
    }
    assert_false(ask(&t, TURNS_MAX, ANN, false, 0));
    const struct turn_request end = { .what = TURNS_MAX, .who = ANN, .ends = true };
    assert_false(turns_ask(&t, &end, false, START_NS));
    assert_true(ask(&t, TURNS_MAX, ANN, false, TURN_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_has_the_turn_until_it_ends),
        cmocka_unit_test(test_who_is_not_heard_loses_it),
        cmocka_unit_test(test_a_new_leader_leaves_it_to_who_has_it),
        cmocka_unit_test(test_there_is_a_limit),
    };
    return cmocka_run_group_tests_name("turns", tests, NULL, NULL);
}
