/* Reservations that another program settles, forgets, or settles twice. */
#include "limit/loans.h"

#include "tests/limit/limiter_support.h"

#include <string.h>

static void test_a_loan_is_settled_once_by_its_owner(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("gen=generated_tokens:100/h", 10);
    struct loans *loans = NULL;
    char id[LOAN_ID_LEN + 1];
    const struct limit_who t = who_of("t");
    const struct limit_cost used = { .amount = { [LIMIT_GENERATED_TOKENS] = 10 } };
    assert_int_equal(loans_new(l, rand_system(), &loans), SHOAL_OK);
    const struct limit_decision d = ask(l, "t", 0, 60, 0);
    assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &d.reservation, 0, id), SHOAL_OK);
    assert_int_equal(strlen(id), LOAN_ID_LEN);
    const struct slice given = slice_from_str(id);
    assert_int_equal(loans_settle(loans, SLICE_LIT("eve"), given, &used, 0), SHOAL_ENOTFOUND);
    assert_int_equal(loans_settle(loans, SLICE_LIT("ada"), SLICE_LIT("x"), &used, 0),
                     SHOAL_ENOTFOUND);
    assert_int_equal(loans_settle(loans, SLICE_LIT("ada"), given, &used, 0), SHOAL_OK);
    assert_int_equal(loans_settle(loans, SLICE_LIT("ada"), given, &used, 0), SHOAL_ENOTFOUND);
    assert_int_equal(ask(l, "t", 0, 1, 0).statuses[0].remaining, 89);
    loans_free(loans);
    limiter_free(l);
}

static void test_a_forgotten_loan_ends_by_itself(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("c=concurrent_requests:2; a=requests:5/24h", 10);
    struct loans *loans = NULL;
    char ids[2][LOAN_ID_LEN + 1];
    const struct limit_who t = who_of("t");
    const struct limit_cost cost = { .amount = {
                                         [LIMIT_REQUESTS] = 1, [LIMIT_CONCURRENT_REQUESTS] = 1 } };
    struct limit_decision d;
    assert_int_equal(loans_new(l, rand_system(), &loans), SHOAL_OK);
    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(limiter_check(l, &t, &cost, i, &d), SHOAL_OK);
        assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &d.reservation, i, ids[i]),
                         SHOAL_OK);
    }
    assert_int_equal(limiter_check(l, &t, &cost, 2, &d), SHOAL_OK);
    assert_false(d.allowed);
    /* The first is due, the second a nanosecond later. */
    const uint64_t due_ns = LOANS_S * NS_PER_S;
    assert_int_equal(loans_settle(loans, SLICE_LIT("ada"), slice_from_str(ids[0]), &cost, due_ns),
                     SHOAL_ENOTFOUND);
    assert_int_equal(limiter_check(l, &t, &cost, due_ns, &d), SHOAL_OK);
    assert_true(d.allowed);
    assert_int_equal(d.statuses[0].remaining, 0);
    assert_int_equal(d.statuses[1].remaining, 2); /* their requests were made */
    assert_int_equal(loans_settle(loans, SLICE_LIT("ada"), slice_from_str(ids[1]), &cost, due_ns),
                     SHOAL_OK);
    loans_free(loans);
    limiter_free(l);
}

static void test_one_owner_leaves_room_for_others(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("", 10);
    struct loans *loans = NULL;
    char id[LOAN_ID_LEN + 1];
    const struct limit_who t = who_of("t");
    const struct limit_reservation none = { 0 };
    assert_int_equal(loans_new(l, rand_system(), &loans), SHOAL_OK);
    for (size_t i = 0; i < LOANS_MAX; i++) {
        assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &none, 0, id), SHOAL_OK);
    }
    assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &none, 0, id), SHOAL_EBUSY);
    assert_int_equal(loans_add(loans, SLICE_LIT("bob"), &t, &none, 0, id), SHOAL_OK);
    assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &none, LOANS_S * NS_PER_S, id),
                     SHOAL_OK);
    loans_free(loans);
    limiter_free(l);
}

static void test_a_loan_without_memory_keeps_nothing_held(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("c=concurrent_requests:1", 10);
    struct loans *loans = NULL;
    char id[LOAN_ID_LEN + 1];
    const struct limit_who t = who_of("t");
    const struct limit_cost cost = { .amount = { [LIMIT_CONCURRENT_REQUESTS] = 1 } };
    struct limit_decision d;
    assert_int_equal(loans_new(l, rand_system(), &loans), SHOAL_OK);
    assert_int_equal(limiter_check(l, &t, &cost, 0, &d), SHOAL_OK);
    test_heap_fail_at(0);
    assert_int_equal(loans_add(loans, SLICE_LIT("ada"), &t, &d.reservation, 0, id), SHOAL_ENOMEM);
    test_heap_fail_never();
    assert_int_equal(limiter_check(l, &t, &cost, 0, &d), SHOAL_OK);
    assert_true(d.allowed);
    loans_free(loans);
    limiter_free(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_loan_is_settled_once_by_its_owner, teardown),
        cmocka_unit_test_teardown(test_a_forgotten_loan_ends_by_itself, teardown),
        cmocka_unit_test_teardown(test_one_owner_leaves_room_for_others, teardown),
        cmocka_unit_test_teardown(test_a_loan_without_memory_keeps_nothing_held, teardown),
    };
    return cmocka_run_group_tests_name("loans", tests, NULL, NULL);
}
