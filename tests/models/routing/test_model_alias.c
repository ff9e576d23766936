/* The order of an alias's targets, prices, and amounts of money. */
#include "limit/limit.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_price.h"
#include "server/catalog/catalog_ledger.h"
#include "server/limits/cost_tally.h"
#include "tests/server/catalog/catalog_fixture.h"

#include <string.h>

/* The seeded numbers of a linear congruential generator. */
static void fill(void *state, void *out, size_t len)
{
    uint64_t *x = state;
    for (size_t i = 0; i < len; i++) {
        *x = (*x * UINT64_C(6364136223846793005)) + 1;
        ((uint8_t *)out)[i] = (uint8_t)(*x >> 56);
    }
}

static void test_weights_draw_the_order(void **state)
{
    const struct model_alias alias = { .name = "a",
                                       .len = 3,
                                       .targets = { { .model = "last" },
                                                    { .model = "often", .weight = 9 },
                                                    { .model = "seldom", .weight = 1 } } };
    uint64_t seed = 1;
    const struct rand_source rand = { .fill = fill, .arg = &seed };
    struct alias_plan plan;
    unsigned seldom = 0;
    (void)state;
    for (unsigned i = 0; i < 10000; i++) {
        alias_plan_draw(&alias, &rand, &plan);
        assert_int_equal(plan.len, 3);
        assert_int_equal(plan.targets[0].weight + plan.targets[1].weight, 10);
        assert_string_equal(plan.targets[2].model, "last");
        seldom += plan.targets[0].weight == 1;
    }
    assert_in_range(seldom, 900, 1100);
    assert_true(alias_plan_offer(&plan, 2, "new"));
    assert_string_equal(plan.targets[2].model, "new");
    assert_string_equal(plan.targets[3].model, "last");
}

static void set_price(struct fixture *f, const char *name, const char *json)
{
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_record(&command, MODEL_PRICE_KIND, slice_from_str(name),
                                 slice_from_str(json), 0);
    assert_int_equal(apply(f, &command), SHOAL_OK);
}

static uint64_t cost_of(struct fixture *f, const char *model, const char *provider)
{
    struct model_price price;
    assert_int_equal(model_price_find(f->map, model, provider, &price, &f->why), SHOAL_OK);
    return model_price_cost(&price, 100, 40, 1);
}

static void test_a_providers_price_comes_before_the_models(void **state)
{
    struct fixture *f = *state;
    set_price(f, "Org/M", "{\"input\":0.000001}");
    set_price(f, "m@cloud", "{\"input\":2,\"cached_input\":0.5,\"output\":7}");
    assert_int_equal(cost_of(f, "m", ""), 100);
    assert_int_equal(cost_of(f, "m:latest", "other"), 100);
    assert_int_equal(cost_of(f, "m@cloud", "cloud"), (120 + 20 + 7) * MONEY_MILLION);
    assert_int_equal(cost_of(f, "m2", "cloud"), 0);
    assert_int_equal(money_add(1, UINT64_MAX / 2, 3), UINT64_MAX);
}

static void test_a_rule_of_money_is_printed_as_it_is_read(void **state)
{
    static const char text[] = "a=money:20.05/60s,burst=0.000001,algorithm=token_bucket";
    struct limit_rules rules;
    struct buf out;
    (void)state;
    assert_int_equal(limit_rules_parse(SLICE_LIT(text), &rules, NULL), SHOAL_OK);
    assert_int_equal(rules.rules[0].quota, 20050000);
    buf_init(&out, sizeof(text));
    assert_int_equal(limit_print_rule(&rules.rules[0], &out), SHOAL_OK);
    assert_string_equal(buf_cstr(&out), text);
    buf_release(&out);
    assert_int_equal(limit_rules_parse(SLICE_LIT("a=money:1.0000001/day"), &rules, NULL),
                     SHOAL_EPARSE);
    assert_int_equal(limit_rules_parse(SLICE_LIT("a=requests:1.5/day"), &rules, NULL),
                     SHOAL_EPARSE);
}

static enum shoal_err charge(struct fixture *f, uint64_t number,
                             const struct catalog_ledger_entry *entry, uint64_t now_s)
{
    const struct catalog_ledger_entry serial = { 7, now_s + 1, number };
    struct buf command;
    buf_init(&command, CATALOG_COMMAND_MAX);
    (void)catalog_command_charge(&command, &serial, entry, 1, now_s);
    return apply(f, &command);
}

static void test_a_charge_counts_once_and_is_kept_for_months(void **state)
{
    struct fixture *f = *state;
    const uint64_t last_of_2026_s = 1798761599;
    const uint64_t last_of_march_s = 1806537599;
    struct catalog_ledger_entry entry = cost_tally_entry(SLICE_LIT("ada"), last_of_2026_s, 0, NULL);
    struct catalog_ledger_entry next = cost_tally_entry(SLICE_LIT("ada"), last_of_2026_s + 1, 0,
                                                        NULL);
    entry.taken = 5;
    next.taken = 1;
    assert_int_equal(charge(f, 1, &entry, last_of_2026_s), SHOAL_OK);
    assert_int_equal(charge(f, 1, &entry, last_of_2026_s), SHOAL_ECONFLICT);
    assert_int_equal(charge(f, 2, &entry, last_of_2026_s), SHOAL_OK);
    assert_int_equal(charge(f, 1, &next, last_of_march_s), SHOAL_OK);
    entry = cost_tally_entry(SLICE_LIT("ada"), last_of_march_s, COST_MONTHS - 1, NULL);
    assert_int_equal(catalog_ledger_taken(f->map, entry.budget, entry.ends_s), 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_weights_draw_the_order),
        cmocka_unit_test(test_a_rule_of_money_is_printed_as_it_is_read),
        cmocka_unit_test_setup_teardown(test_a_providers_price_comes_before_the_models, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_charge_counts_once_and_is_kept_for_months, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("model_alias", tests, NULL, NULL);
}
