/* Metrics of refusals: by rule, and by tenant up to a bound. */
#include "limit/refusals.h"

#include "tests/limit/limiter_support.h"

#include <stdio.h>
#include <string.h>

#define BY_TENANT "shoal_limit_tenant_refusals_total"

static size_t times_in(struct buf *text, const char *part)
{
    size_t times = 0;
    for (const char *at = buf_cstr(text); (at = strstr(at, part)) != NULL; at++) {
        times++;
    }
    return times;
}

static void refuse(struct limiter *l, enum limit_kind kind, const char *name,
                   const struct limit_rules *rules)
{
    const struct limit_who who = { .len = 1, .levels = { { kind, slice_from_str(name), rules } } };
    const struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = 2 } };
    struct limit_decision d;
    assert_int_equal(limiter_check(l, &who, &cost, 0, &d), SHOAL_OK);
    assert_true(d.statuses[0].refused);
}

static void test_refusals_are_counted_by_rule_and_tenant(void **state)
{
    (void)state;
    static const char *const lines[] = {
        "shoal_limit_refusals_total{rule=\"r\",enforced=\"true\"} 1102\n",
        "shoal_limit_refusals_total{rule=\"of tenants\",enforced=\"false\"} 2\n",
        BY_TENANT "{rule=\"r\",enforced=\"true\",tenant=\"ada\"} 2\n",
        BY_TENANT "{rule=\"key.try\",enforced=\"false\",tenant=\"ada\"} 1\n",
        BY_TENANT "{rule=\"of guests\",enforced=\"false\",tenant=\"ada\"} 1\n",
        BY_TENANT "{rule=\"of tenants\",enforced=\"true\",tenant=\"other tenants\"} 103\n",
    };
    struct limit_rules own;
    struct limit_rules tried;
    struct metrics *metrics = NULL;
    struct limiter *l = NULL;
    struct buf text;
    char name[16];
    assert_int_equal(limit_rules_parse(SLICE_LIT("r=requests:1/h"), &own, NULL), SHOAL_OK);
    assert_int_equal(limit_rules_parse(SLICE_LIT("try=requests:1/h,dry_run"), &tried, NULL),
                     SHOAL_OK);
    assert_int_equal(metrics_new(&metrics), SHOAL_OK);
    const struct limiter_config config = {
        .rules = &own, .tenants_max = 10, .rand = rand_system(), .metrics = metrics
    };
    assert_int_equal(limiter_local_new(&config, &l, NULL), SHOAL_OK);
    refuse(l, LIMIT_TENANT, "ada", NULL);
    refuse(l, LIMIT_KEY, "ada/3f9a1c2b", &tried);
    refuse(l, LIMIT_GUEST, "ada/customer-17", &tried);
    for (int i = 0; i < REFUSALS_SERIES_MAX + 100; i++) {
        (void)snprintf(name, sizeof(name), "t%d", i);
        refuse(l, LIMIT_TENANT, name, NULL);
    }
    refuse(l, LIMIT_TENANT, "ada", NULL); /* who has a series keeps it */
    buf_init(&text, 1 << 20);
    assert_int_equal(metrics_print(metrics, &text), SHOAL_OK);
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        if (times_in(&text, lines[i]) != 1) {
            fail_msg("no %s", lines[i]);
        }
    }
    assert_int_equal(times_in(&text, BY_TENANT "{"), REFUSALS_SERIES_MAX + 2);
    buf_release(&text);
    limiter_free(l);
    metrics_free(metrics);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_refusals_are_counted_by_rule_and_tenant, teardown),
    };
    return cmocka_run_group_tests_name("refusals", tests, NULL, NULL);
}
