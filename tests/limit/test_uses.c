/* Who uses what, from limiters and owners. */
#include "limit/uses.h"

#include "limit/lease.h"
#include "tests/limit/limiter_support.h"

#include <string.h>

static struct limit_use use_of(enum limit_source source, uint64_t remaining)
{
    struct limit_rules rules;
    assert_int_equal(limit_rules_parse(SLICE_LIT("r=requests:100/h"), &rules, NULL), SHOAL_OK);
    return (struct limit_use){ .source = source, .rule = rules.rules[0], .remaining = remaining };
}

static void add(struct limit_uses *uses, const char *who, enum limit_source source,
                uint64_t remaining)
{
    const struct limit_use use = use_of(source, remaining);
    limit_uses_add(uses, slice_from_str(who), &use);
}

static void test_those_stay_who_have_used_most(void **state)
{
    (void)state;
    struct limit_use list[2];
    struct limit_uses uses = { .list = list, .max = 2 };
    add(&uses, "idle", LIMIT_FROM_LIMITER, 100);
    assert_int_equal(uses.len, 0);
    add(&uses, "a", LIMIT_FROM_LIMITER, 50);
    add(&uses, "b", LIMIT_FROM_LIMITER, 90);
    add(&uses, "c", LIMIT_FROM_LIMITER, 10);
    add(&uses, "d", LIMIT_FROM_LIMITER, 60);
    limit_uses_sort(&uses);
    assert_int_equal(uses.len, 2);
    assert_string_equal(list[0].who, "c");
    assert_string_equal(list[1].who, "a");
}

static void test_a_budget_is_told_once_by_who_knows_best(void **state)
{
    (void)state;
    struct limit_use list[4];
    struct limit_uses uses = { .list = list, .max = 4 };
    add(&uses, "a", LIMIT_FROM_LIMITER, 50);
    add(&uses, "a", LIMIT_FROM_LEDGER, 10);
    add(&uses, "a", LIMIT_FROM_LIMITER, 40);
    add(&uses, "a", LIMIT_FROM_LIMITER, 45);
    assert_int_equal(list[0].remaining, 40);
    add(&uses, "a", LIMIT_FROM_OWNER, 70);
    assert_int_equal(list[0].remaining, 70);
    assert_int_equal(uses.len, 1);
}

static void test_a_tenant_has_its_keys_and_nobody_else(void **state)
{
    (void)state;
    struct limit_use list[4];
    struct limit_uses uses = { .tenant = SLICE_LIT("ada"), .list = list, .max = 4 };
    static const char *const names[] = { "ad", "adam", "ada", "ada/3f9a1c2b", "eve/ada" };
    for (size_t i = 0; i < 5; i++) {
        add(&uses, names[i], LIMIT_FROM_LIMITER, 1);
    }
    assert_int_equal(uses.len, 2);
    assert_string_equal(list[0].who, "ada");
    assert_string_equal(list[1].who, "ada/3f9a1c2b");
}

/* Of rules that it was never asked for a gateway has borrowed nothing, which is no use. */
static void test_the_owner_knows_what_gateways_have_forgotten(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("r=requests:10/h; g=tokens:10/h; c=concurrent_requests:4", 10);
    struct lease_owner *owner = NULL;
    struct lease_place place;
    struct lease_ask asked;
    struct lease_reply reply;
    struct limit_use list[4];
    struct limit_uses uses = { .list = list, .max = 4 };
    assert_int_equal(lease_owner_new(10, rand_system(), &owner), SHOAL_OK);
    limiter_set_gateways(l, 2);
    assert_true(ask(l, "ada", 3, 0, NS_PER_S).is_pending);
    assert_int_equal(limiter_lease_asks(l, NS_PER_S, &place, &asked, 1), 1);
    assert_int_equal(lease_owner_answer(owner, &asked, 0, NS_PER_S, &reply), SHOAL_OK);
    limiter_lease_answer(l, &place, &reply, NS_PER_S);
    assert_true(ask(l, "ada", 3, 0, NS_PER_S).allowed);
    limiter_uses(l, NS_PER_S, &uses);
    assert_int_equal(uses.len, 1);
    assert_int_equal(list[0].remaining, 7);
    uses.len = 0;
    lease_owner_uses(owner, 61 * NS_PER_S, &uses);
    assert_int_equal(uses.len, 1);
    assert_string_equal(list[0].who, "ada");
    assert_int_equal(list[0].remaining, 7);
    assert_in_range(list[0].reset_after_ms, 1020000, 1021000);
    lease_owner_free(owner);
    limiter_free(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_those_stay_who_have_used_most, teardown),
        cmocka_unit_test_teardown(test_a_budget_is_told_once_by_who_knows_best, teardown),
        cmocka_unit_test_teardown(test_a_tenant_has_its_keys_and_nobody_else, teardown),
        cmocka_unit_test_teardown(test_the_owner_knows_what_gateways_have_forgotten, teardown),
    };
    return cmocka_run_group_tests_name("uses", tests, NULL, NULL);
}
