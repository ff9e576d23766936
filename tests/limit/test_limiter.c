/* The limiter's promises one by one. */
#include "base/rand.h"
#include "limit/lease.h"
#include "tests/limit/limiter_support.h"

#include <stdio.h>
#include <string.h>

/* --- one by one ------------------------------------------------------------------------------- */

static void test_several_rules_take_all_or_nothing(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:10/s;b=generated_tokens:5/s", 10);
    struct limit_decision d = ask(l, "t", 1, 6, 0);
    assert_false(d.allowed);
    assert_string_equal(d.refused_by->name, "b");
    assert_true(d.retry_after_ms == LIMIT_NEVER);
    assert_int_equal(d.statuses[0].remaining, 10);
    assert_int_equal(limiter_tenants(l), 0);
    d = ask(l, "t", 10, 5, 0);
    assert_true(d.allowed);
    /* Both refuse; the one that makes it wait longest is named. */
    d = ask(l, "t", 1, 5, 0);
    assert_false(d.allowed);
    assert_string_equal(d.refused_by->name, "b");
    assert_int_equal(d.retry_after_ms, 1000);
    assert_int_equal(d.statuses[0].retry_after_ms, 100);
    limiter_free(l);
}

static void test_a_dry_run_counts_and_never_refuses(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:2/s,dry_run", 10);
    assert_true(ask(l, "t", 2, 0, 0).allowed);
    struct limit_decision d = ask(l, "t", 1, 0, 0);
    assert_true(d.allowed);
    assert_true(d.statuses[0].refused);
    assert_int_equal(d.statuses[0].retry_after_ms, 500);
    assert_int_equal(d.retry_after_ms, 0);
    assert_int_equal(d.reservation.charged, 0);
    d = ask(l, "t", 3, 0, 0);
    assert_true(d.allowed);
    assert_true(d.statuses[0].retry_after_ms == LIMIT_NEVER);
    limiter_free(l);
}

static void test_a_debt_refuses_until_it_is_paid(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("gen=generated_tokens:60/min", 10);
    struct limit_decision d = ask(l, "t", 0, 10, 0);
    assert_true(d.allowed);
    settle(l, "t", &d, 0, 100, 0);
    d = ask(l, "t", 0, 1, 0);
    assert_false(d.allowed);
    assert_int_equal(d.statuses[0].remaining, 0);
    assert_int_equal(d.retry_after_ms, 41000);
    assert_int_equal(d.statuses[0].reset_after_ms, 100000);
    assert_false(ask(l, "t", 0, 1, 41 * NS_PER_S - 1).allowed);
    assert_true(ask(l, "t", 0, 1, 41 * NS_PER_S).allowed);
    limiter_free(l);
}

/* One answer of 500 tokens under a quota of 10 a minute once shut a key out for 3,035 s. */
static void test_a_debt_is_at_most_what_a_window_refills(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("gen=generated_tokens:10/min", 10);
    struct limit_decision d = ask(l, "t", 0, 10, 0);
    settle(l, "t", &d, 0, 500, 0);
    d = ask(l, "t", 0, 1, 0);
    assert_int_equal(d.retry_after_ms, 66000);
    limiter_free(l);

    l = limiter_of("gen=generated_tokens:86400/24h,burst=10", 10);
    d = ask(l, "t", 0, 1, 0);
    settle(l, "t", &d, 0, UINT64_MAX, 0);
    d = ask(l, "t", 0, 1, 0);
    assert_int_equal(d.retry_after_ms, (LIMIT_DEBT_S_MAX + 1) * 1000);
    limiter_free(l);
}

static struct limit_decision generate(struct limiter *l, uint64_t wanted, uint64_t least,
                                      uint64_t now_ns)
{
    const struct limit_cost cost = { .amount = { [LIMIT_GENERATED_TOKENS] = wanted },
                                     .some = LIMIT_GENERATED_TOKENS,
                                     .least = least };
    const struct limit_who who = who_of("t");
    struct limit_decision d;
    assert_int_equal(limiter_check(l, &who, &cost, now_ns, &d), SHOAL_OK);
    return d;
}

static void test_an_answer_may_have_what_is_left(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=generated_tokens:100/min;b=generated_tokens:1000/min", 10);
    struct limit_decision d = generate(l, 70, 16, 0);
    assert_int_equal(d.reservation.cost.amount[LIMIT_GENERATED_TOKENS], 70);
    d = generate(l, 70, 16, 0);
    assert_true(d.allowed);
    assert_int_equal(d.reservation.cost.amount[LIMIT_GENERATED_TOKENS], 30);
    assert_int_equal(d.statuses[1].remaining, 900);
    /* Nothing is left: it waits for the least that is an answer, or for all if that is less. */
    d = generate(l, 70, 16, 0);
    assert_false(d.allowed);
    assert_int_equal(d.statuses[0].asked, 16);
    assert_int_equal(d.retry_after_ms, 9600);
    assert_int_equal(generate(l, 5, 16, 0).retry_after_ms, 3000);
    limiter_free(l);

    /* A rule that never holds the least gives all that it holds. */
    l = limiter_of("a=generated_tokens:10/min", 10);
    d = generate(l, 500, 16, 0);
    assert_true(d.allowed);
    assert_int_equal(d.reservation.cost.amount[LIMIT_GENERATED_TOKENS], 10);
    assert_int_equal(generate(l, 500, 16, 0).retry_after_ms, 60000);
    limiter_free(l);
}

static struct limit_decision ask_levels(struct limiter *l, const struct limit_who *who,
                                        uint64_t requests)
{
    const struct limit_cost cost = { .amount = { requests } };
    struct limit_decision d;
    assert_int_equal(limiter_check(l, who, &cost, 0, &d), SHOAL_OK);
    return d;
}

static void test_all_levels_agree_or_nothing_is_taken(void **state)
{
    (void)state;
    struct limit_rules of_all;
    struct limit_rules of_key;
    struct errbuf why;
    struct limiter *l = limiter_of("a=requests:10/s", 10);
    assert_int_equal(limit_rules_parse(SLICE_LIT("all=requests:12/s"), &of_all, NULL), SHOAL_OK);
    assert_int_equal(limit_rules_parse(SLICE_LIT("k=requests:3/s"), &of_key, NULL), SHOAL_OK);
    const struct limit_who ada = {
        .len = 3,
        .levels = { { .kind = LIMIT_ORGANISATION, .name = SLICE_LIT("org"), .rules = &of_all },
                    { .name = SLICE_LIT("ada") },
                    { .kind = LIMIT_KEY, .name = SLICE_LIT("ada"), .rules = &of_key } }
    };
    struct limit_who bob = ada;
    bob.levels[1].name = SLICE_LIT("bob");
    bob.levels[2].name = SLICE_LIT("bob");
    struct limit_decision d = ask_levels(l, &ada, 2);
    assert_true(d.allowed);
    assert_int_equal(d.statuses_len, 3);
    d = ask_levels(l, &ada, 2);
    assert_false(d.allowed);
    assert_string_equal(d.refused_by->name, "k");
    assert_int_equal(limit_refuse(&d, &why), SHOAL_ELIMITED);
    assert_string_equal(why.text, "the key's limit \"k\" of 3 requests in 1 s has 1 left, and this "
                                  "takes 2; repeat in 1 s");
    assert_int_equal(d.statuses[0].remaining, 10);
    assert_int_equal(d.statuses[1].remaining, 8);
    /* The organisation is the same for both. */
    bob.len = 2;
    assert_int_equal(ask_levels(l, &bob, 9).statuses[0].remaining, 1);
    d = ask_levels(l, &bob, 1);
    assert_true(d.allowed);
    d = ask_levels(l, &ada, 1);
    assert_string_equal(d.refused_by->name, "all");
    assert_int_equal(limiter_tenants(l), 4);
    /* What was taken at every level is given back at every level. */
    struct limit_decision held = ask_levels(
        l, &(struct limit_who){ .len = 1, .levels = { ada.levels[2] } }, 1);
    const struct limit_cost nothing = { .amount = { 0 } };
    limiter_settle(l, &(struct limit_who){ .len = 1, .levels = { ada.levels[2] } },
                   &held.reservation, &nothing, 0);
    assert_int_equal(ask_levels(l, &ada, 1).statuses[2].remaining, 1);
    limiter_free(l);
}

static void test_a_name_whose_rules_change_keeps_its_usage(void **state)
{
    (void)state;
    struct limit_rules rules;
    struct limiter *l = limiter_of("", 10);
    assert_int_equal(limit_rules_parse(SLICE_LIT("a=requests:5/s"), &rules, NULL), SHOAL_OK);
    const struct limit_who t = { .len = 1,
                                 .levels = { { .name = SLICE_LIT("t"), .rules = &rules } } };
    assert_true(limiter_has_rules(l, &t));
    const struct limit_who other = who_of("t");
    assert_false(limiter_has_rules(l, &other));
    assert_true(ask_levels(l, &t, 5).allowed);
    struct limit_rules again = rules; /* as after the catalog was read again */
    const struct limit_who same = { .len = 1,
                                    .levels = { { .name = SLICE_LIT("t"), .rules = &again } } };
    assert_false(ask_levels(l, &same, 1).allowed);
    again.rules[0].quota = again.rules[0].burst = 6;
    assert_true(ask_levels(l, &same, 1).allowed);
    assert_false(ask_levels(l, &same, 1).allowed);
    limiter_free(l);
}

static void test_a_refund_fills_to_the_brim_and_only_once(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("gen=generated_tokens:1/s,burst=10", 10);
    struct limit_decision d = ask(l, "t", 0, 8, 0);
    struct limit_decision other = ask(l, "t", 0, 2, 0);
    settle(l, "t", &d, 0, 3, 0);
    assert_int_equal(ask(l, "t", 0, 1, 0).statuses[0].remaining, 4);
    settle(l, "t", &d, 0, 0, 0); /* empty by now */
    assert_int_equal(ask(l, "t", 0, 1, 0).statuses[0].remaining, 3);
    settle(l, "t", &other, 0, 0, 100 * NS_PER_S); /* full again: nothing runs over */
    assert_int_equal(ask(l, "t", 0, 1, 100 * NS_PER_S).statuses[0].remaining, 9);
    limiter_free(l);
}

static void test_a_clock_that_stands_or_steps_back_grants_nothing(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:10/s,burst=10", 10);
    uint64_t t = 1000 * NS_PER_S;
    assert_true(ask(l, "t", 10, 0, t).allowed);
    for (int i = 0; i < 100; i++) {
        assert_false(ask(l, "t", 1, 0, t).allowed);
    }
    /* Back by ten seconds: waiting is as long as the clock says. */
    struct limit_decision d = ask(l, "t", 1, 0, t - 10 * NS_PER_S);
    assert_false(d.allowed);
    assert_int_equal(d.retry_after_ms, 10100);
    assert_false(ask(l, "t", 1, 0, t).allowed);
    assert_true(ask(l, "t", 1, 0, t + 100 * NS_PER_MS).allowed);
    limiter_free(l);
}

/* A tenant that was forgotten in the future has no full bucket in the past. */
static void test_a_forgotten_tenant_gets_nothing_from_a_step_back(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:10/s,burst=10", 10);
    uint64_t t = 1000 * NS_PER_S;
    assert_true(ask(l, "t", 10, 0, t - NS_PER_S).allowed);
    assert_true(ask(l, "u", 1, 0, t).allowed); /* forgets t: full */
    assert_true(ask(l, "t", 10, 0, t - NS_PER_S / 2).allowed);
    assert_false(ask(l, "t", 1, 0, t).allowed);
    limiter_free(l);
}

static void test_tenants_are_forgotten_when_they_are_full(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s,burst=1000", 1000);
    char name[24];
    for (int i = 0; i < 500; i++) {
        (void)snprintf(name, sizeof(name), "tenant-%d", i);
        assert_true(ask(l, name, 1 + (uint64_t)(i % 10), 0, 0).allowed);
    }
    assert_int_equal(limiter_tenants(l), 500);
    size_t live = test_heap_live();
    /* Each shard is swept by whoever comes to it. */
    for (int i = 0; i < 500; i++) {
        (void)snprintf(name, sizeof(name), "tenant-%d", i);
        assert_true(ask(l, name, 1, 0, 10 * NS_PER_S - 1).allowed);
    }
    for (int i = 500; i < 1500; i++) {
        (void)snprintf(name, sizeof(name), "tenant-%d", i);
        assert_false(ask(l, name, 1001, 0, 100 * NS_PER_S).allowed);
    }
    assert_int_equal(limiter_tenants(l), 0);
    assert_int_equal(test_heap_live(), live - 500);
    limiter_free(l);
}

static void test_places_elsewhere_are_freed_when_all_are_taken(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s,burst=10", 300);
    char name[24];
    for (int i = 0; i < 300; i++) {
        (void)snprintf(name, sizeof(name), "tenant-%d", i);
        assert_true(ask(l, name, 1, 0, 0).allowed);
    }
    /* All are due; every one of the new has to have a place of its own, so all its burst. */
    for (int i = 1000; i < 1300; i++) {
        (void)snprintf(name, sizeof(name), "tenant-%d", i);
        assert_true(ask(l, name, 10, 0, NS_PER_S).allowed);
    }
    assert_int_equal(limiter_tenants(l), 300);
    /* No place is left: those who come now share ten. */
    assert_true(ask(l, "x", 6, 0, NS_PER_S).allowed);
    assert_false(ask(l, "y", 6, 0, NS_PER_S).allowed);
    assert_true(ask(l, "y", 4, 0, NS_PER_S).allowed);
    assert_false(ask(l, "z", 1, 0, NS_PER_S).allowed);
    limiter_free(l);
}

static void test_long_names_count_by_their_beginning(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s", 10);
    char name[LIMIT_TENANT_MAX + 46];
    memset(name, 'n', sizeof(name) - 1);
    name[sizeof(name) - 1] = '\0';
    assert_true(ask(l, name, 1, 0, 0).allowed);
    name[LIMIT_TENANT_MAX] = 'x';
    assert_false(ask(l, name, 1, 0, 0).allowed);
    name[LIMIT_TENANT_MAX - 1] = 'x';
    assert_true(ask(l, name, 1, 0, 0).allowed);
    assert_true(ask(l, "", 1, 0, 0).allowed);
    assert_false(ask(l, "", 1, 0, 0).allowed);
    limiter_free(l);
}

static void test_no_rules_allow_everything(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("", 1);
    struct limit_decision d = ask(l, "t", UINT64_MAX, UINT64_MAX, 0);
    assert_true(d.allowed);
    assert_int_equal(d.statuses_len, 0);
    settle(l, "t", &d, 0, 0, 0);
    assert_int_equal(limiter_tenants(l), 0);
    limiter_free(l);
}

static void test_numbers_at_the_ends_of_their_ranges(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/24h,burst=1099511627776", 10);
    struct limit_decision d = ask(l, "t", LIMIT_AMOUNT_MAX, 0, 0);
    assert_true(d.allowed);
    assert_int_equal(d.statuses[0].remaining, 0);
    assert_true(d.statuses[0].reset_after_ms >= UINT64_MAX / NS_PER_MS);
    d = ask(l, "t", 1, 0, UINT64_MAX - 1);
    assert_true(d.allowed); /* 213,503 days: as many tokens */
    assert_int_equal(d.statuses[0].remaining, 213502);
    assert_int_equal(limiter_tenants(l), 1);
    limiter_free(l);
    l = limiter_of("a=requests:1099511627776/s,burst=1099511627776", 10);
    d = ask(l, "t", UINT64_MAX, 0, 0);
    assert_true(d.retry_after_ms == LIMIT_NEVER);
    d = ask(l, "t", 1, 0, UINT64_MAX - 1);
    settle(l, "t", &d, UINT64_MAX, 0, UINT64_MAX - 1);
    assert_false(ask(l, "t", 1, 0, UINT64_MAX - 1).allowed);
    limiter_free(l);
}

static struct limit_decision hold_one(struct limiter *l, const char *name)
{
    const struct limit_cost cost = { .amount = { [LIMIT_CONCURRENT_REQUESTS] = 1 } };
    const struct limit_who who = who_of(name);
    struct limit_decision d;
    assert_int_equal(limiter_check(l, &who, &cost, 0, &d), SHOAL_OK);
    return d;
}

static void test_what_is_held_comes_back_when_it_is_given_back(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("c=concurrent_requests:2", 10);
    struct limit_decision first = hold_one(l, "t");
    struct limit_decision second = hold_one(l, "t");
    assert_true(first.allowed && second.allowed);
    struct limit_decision d = hold_one(l, "t");
    assert_false(d.allowed);
    assert_int_equal(d.retry_after_ms, 1000);
    settle(l, "t", &first, 0, 0, 0);
    assert_true(hold_one(l, "t").allowed);
    assert_false(hold_one(l, "t").allowed);
    limiter_free(l);
}

/* Names without a place share what they hold; one that gets a place leaves nothing behind. */
static void test_what_is_held_goes_back_to_where_it_was_taken(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("c=concurrent_requests:2", 1);
    struct limit_decision own = hold_one(l, "a");
    struct limit_decision shared = hold_one(l, "b");
    assert_true(own.allowed && shared.allowed);
    assert_true(hold_one(l, "c").allowed);
    assert_false(hold_one(l, "b").allowed);
    settle(l, "a", &own, 0, 0, 0);
    struct limit_decision placed = hold_one(l, "b");
    assert_int_equal(placed.statuses[0].remaining, 1);
    settle(l, "b", &shared, 0, 0, 0);
    assert_int_equal(hold_one(l, "b").statuses[0].remaining, 0);
    assert_int_equal(hold_one(l, "d").statuses[0].remaining, 0); /* with the one of c */
    limiter_free(l);
}

static void test_what_is_held_is_given_back_after_the_cluster_has_grown(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("c=concurrent_requests:1", 10);
    struct limit_decision held = hold_one(l, "t");
    limiter_set_gateways(l, 2);
    assert_true(held.allowed && hold_one(l, "t").is_pending); /* now others have the places, too */
    settle(l, "t", &held, 0, 0, 0);
    limiter_set_gateways(l, 1);
    assert_true(hold_one(l, "t").allowed);
    limiter_free(l);
}

static void test_tokens_of_all_kinds_are_one_budget(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("all=tokens:100/min", 10);
    const struct limit_who who = who_of("t");
    struct limit_cost cost = { .amount = { [LIMIT_EMBEDDED_TOKENS] = 30 } };
    struct limit_decision d;
    assert_int_equal(limiter_check(l, &who, &cost, 0, &d), SHOAL_OK);
    assert_int_equal(d.statuses[0].remaining, 70);
    /* An answer gets what the prompt leaves. */
    cost = (struct limit_cost){
        .amount = { [LIMIT_PROMPT_TOKENS] = 20, [LIMIT_GENERATED_TOKENS] = 500 },
        .some = LIMIT_GENERATED_TOKENS,
        .least = 16
    };
    assert_int_equal(limiter_check(l, &who, &cost, 0, &d), SHOAL_OK);
    assert_int_equal(d.reservation.cost.amount[LIMIT_GENERATED_TOKENS], 50);
    assert_int_equal(d.statuses[0].remaining, 0);
    const struct limit_cost used = {
        .amount = { [LIMIT_PROMPT_TOKENS] = 25, [LIMIT_GENERATED_TOKENS] = 10 }
    };
    limiter_settle(l, &who, &d.reservation, &used, 0);
    assert_int_equal(ask(l, "t", 0, 1, 0).statuses[0].remaining, 34);
    limiter_free(l);
}

/* --- config and memory ------------------------------------------------------------------------ */

static void test_config_is_checked(void **state)
{
    (void)state;
    struct limit_rules rules;
    assert_int_equal(limit_rules_parse(SLICE_LIT("a=requests:1/s"), &rules, NULL), SHOAL_OK);
    struct limiter *l = (struct limiter *)&rules;
    struct errbuf why = { 0 };
    assert_int_equal(limiter_local_new(&(struct limiter_config){ .rules = &rules }, &l, &why),
                     SHOAL_EINVAL);
    assert_null(l);
    assert_int_equal(limiter_local_new(&(struct limiter_config){ .tenants_max = 1 }, &l, NULL),
                     SHOAL_EINVAL);
    const struct limiter_config config = { .rules = &rules,
                                           .tenants_max = 1,
                                           .rand = rand_system() };
    rules.rules[0].window_s = 0;
    assert_int_equal(limiter_local_new(&config, &l, &why), SHOAL_EINVAL);
    assert_non_null(strstr(why.text, "window"));
    rules.rules[0].window_s = 1;
    rules.rules[0].algorithm = NULL;
    assert_int_equal(limiter_local_new(&config, &l, &why), SHOAL_EINVAL);
    rules.len = LIMIT_RULES_MAX + 1;
    assert_int_equal(limiter_local_new(&config, &l, &why), SHOAL_EINVAL);
    limiter_free(NULL);
}

static void test_each_failed_allocation_of_new_leaves_nothing(void **state)
{
    (void)state;
    struct limit_rules rules;
    assert_int_equal(limit_rules_parse(SLICE_LIT("a=requests:1/s"), &rules, NULL), SHOAL_OK);
    const struct limiter_config config = { .rules = &rules,
                                           .tenants_max = 500,
                                           .rand = rand_system() };
    struct limiter *l = NULL;
    enum shoal_err rc = SHOAL_ENOMEM;
    size_t nth = 0;
    for (; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        test_heap_fail_at(nth);
        rc = limiter_local_new(&config, &l, NULL);
        test_heap_fail_never();
        assert_true(rc == SHOAL_OK || (l == NULL && test_heap_live() == 0));
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_true(nth > 4);
    limiter_free(l);
}

/* A tenant for whom there is no memory is served from the shared bucket, and no call fails. */
static void test_a_failed_allocation_in_a_check_costs_the_tenant_its_own_bucket(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:1/s,burst=10", 100);
    for (size_t nth = 0; nth < 2; nth++) {
        test_heap_fail_at(nth);
        struct limit_decision d = ask(l, nth == 0 ? "t" : "u", 3, 0, 0);
        assert_true(test_heap_failed());
        test_heap_fail_never();
        assert_true(d.allowed);
        assert_int_equal(limiter_tenants(l), 0);
        assert_int_equal(d.statuses[0].remaining, nth == 0 ? 7 : 4);
    }
    /* With a place of its own it goes on from what the shared bucket holds. */
    struct limit_decision d = ask(l, "t", 1, 0, 0);
    assert_int_equal(limiter_tenants(l), 1);
    assert_int_equal(d.statuses[0].remaining, 3);
    limiter_free(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_several_rules_take_all_or_nothing, teardown),
        cmocka_unit_test_teardown(test_a_dry_run_counts_and_never_refuses, teardown),
        cmocka_unit_test_teardown(test_a_debt_refuses_until_it_is_paid, teardown),
        cmocka_unit_test_teardown(test_a_debt_is_at_most_what_a_window_refills, teardown),
        cmocka_unit_test_teardown(test_an_answer_may_have_what_is_left, teardown),
        cmocka_unit_test_teardown(test_all_levels_agree_or_nothing_is_taken, teardown),
        cmocka_unit_test_teardown(test_a_name_whose_rules_change_keeps_its_usage, teardown),
        cmocka_unit_test_teardown(test_a_refund_fills_to_the_brim_and_only_once, teardown),
        cmocka_unit_test_teardown(test_a_clock_that_stands_or_steps_back_grants_nothing, teardown),
        cmocka_unit_test_teardown(test_a_forgotten_tenant_gets_nothing_from_a_step_back, teardown),
        cmocka_unit_test_teardown(test_tenants_are_forgotten_when_they_are_full, teardown),
        cmocka_unit_test_teardown(test_places_elsewhere_are_freed_when_all_are_taken, teardown),
        cmocka_unit_test_teardown(test_long_names_count_by_their_beginning, teardown),
        cmocka_unit_test_teardown(test_no_rules_allow_everything, teardown),
        cmocka_unit_test_teardown(test_numbers_at_the_ends_of_their_ranges, teardown),
        cmocka_unit_test_teardown(test_what_is_held_comes_back_when_it_is_given_back, teardown),
        cmocka_unit_test_teardown(test_what_is_held_goes_back_to_where_it_was_taken, teardown),
        cmocka_unit_test_teardown(test_what_is_held_is_given_back_after_the_cluster_has_grown,
                                  teardown),
        cmocka_unit_test_teardown(test_tokens_of_all_kinds_are_one_budget, teardown),
        cmocka_unit_test_teardown(test_config_is_checked, teardown),
        cmocka_unit_test_teardown(test_each_failed_allocation_of_new_leaves_nothing, teardown),
        cmocka_unit_test_teardown(
            test_a_failed_allocation_in_a_check_costs_the_tenant_its_own_bucket, teardown),
    };
    return cmocka_run_group_tests_name("limiter", tests, NULL, NULL);
}
