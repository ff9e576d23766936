/* Every algorithm against a slow oracle that has nothing but the list of all that was used, and
 * works everything out from its beginning each time. SHOAL_TEST_ROUNDS=6000 sends a million
 * requests to each. */
#include "tests/limit/limiter_support.h"

#include "base/mem.h"
#include "limit/algorithm.h"
#include "tests/support/seed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROUNDS 20
#define REQUESTS 167 /* of a round, with each of the six algorithms */
#define USES_MAX (3 * REQUESTS)

__extension__ typedef __int128 wide;

/* --- the oracle ------------------------------------------------------------------------------- */

struct use {
    uint64_t at_ns;
    uint64_t counts_ns; /* of what is given back: when it was taken */
    wide amount;        /* below zero: given back */
};

struct history {
    const struct limit_rule *rule;
    size_t len;
    struct use uses[USES_MAX];
};

static wide window_of(const struct limit_rule *r)
{
    return (wide)r->window_s * (wide)NS_PER_S;
}

/* What counts in [from_ns, to_ns). */
static wide sum(const struct history *h, wide from_ns, wide to_ns)
{
    wide total = 0;
    for (size_t i = 0; i < h->len; i++) {
        const wide at_ns = h->uses[i].counts_ns;
        total += at_ns >= from_ns && at_ns < to_ns ? h->uses[i].amount : 0;
    }
    return total;
}

/* How much is missing from a bucket, in grains: a token is a window's nanoseconds of them. */
static wide missing(const struct history *h, uint64_t at_ns)
{
    const struct limit_rule *r = h->rule;
    const wide debt_s = r->window_s < LIMIT_DEBT_S_MAX ? r->window_s : LIMIT_DEBT_S_MAX;
    const wide most = (wide)r->burst * window_of(r) + debt_s * (wide)NS_PER_S * (wide)r->quota;
    wide lacks = 0;
    uint64_t since_ns = 0;
    for (size_t i = 0; i <= h->len; i++) {
        const uint64_t until_ns = i < h->len ? h->uses[i].at_ns : at_ns;
        lacks -= (wide)(until_ns - since_ns) * (wide)r->quota;
        lacks = lacks < 0 ? 0 : lacks;
        lacks += i < h->len ? h->uses[i].amount * window_of(r) : 0;
        lacks = lacks < 0 ? 0 : lacks > most ? most : lacks;
        since_ns = until_ns;
    }
    return lacks;
}

static bool oracle_allows(const struct history *h, uint64_t amount, uint64_t at_ns)
{
    const struct limit_rule *r = h->rule;
    const wide window = window_of(r);
    const wide begin = (wide)at_ns / window * window;
    const wide quota = (wide)r->quota;
    const wide more = (wide)amount;
    if (r->algorithm == &limit_fixed_window) {
        return sum(h, begin, begin + window) + more <= quota;
    }
    if (r->algorithm == &limit_sliding_log) {
        return sum(h, (wide)at_ns - window + 1, (wide)at_ns + 1) + more <= quota;
    }
    if (r->algorithm == &limit_sliding_counter) {
        const wide covered = window - ((wide)at_ns - begin);
        return sum(h, begin - window, begin) * covered +
                   (sum(h, begin, begin + window) + more) * window <=
               quota * window;
    }
    return missing(h, at_ns) + more * window <= (wide)r->burst * window;
}

/* --- one algorithm beside it ------------------------------------------------------------------ */

static void add(struct history *h, uint64_t at_ns, uint64_t counts_ns, wide amount)
{
    assert_true(h->len < USES_MAX);
    h->uses[h->len++] = (struct use){ .at_ns = at_ns, .counts_ns = counts_ns, .amount = amount };
}

/* The first instant at which the oracle allows it, and not one nanosecond before. */
static void check_instant(const struct history *h, uint64_t amount, uint64_t now_ns,
                          uint64_t ready_at_ns)
{
    assert_true(ready_at_ns >= now_ns);
    assert_true(oracle_allows(h, amount, ready_at_ns));
    assert_true(ready_at_ns == now_ns || !oracle_allows(h, amount, ready_at_ns - 1));
}

static void check_state(const struct history *h, const void *state, uint64_t now_ns)
{
    const struct limit_rule *r = h->rule;
    const struct limit_algorithm *a = r->algorithm;
    const uint64_t left = a->left(r, state, now_ns);
    assert_true(left == 0 || oracle_allows(h, left, now_ns));
    assert_false(oracle_allows(h, left + 1, now_ns));
    if (left < r->burst) {
        check_instant(h, left + 1, now_ns, a->ready_at_ns(r, state, left + 1, now_ns));
    }
    const uint64_t full_at_ns = a->full_at_ns(r, state);
    const uint64_t then_ns = full_at_ns > now_ns ? full_at_ns : now_ns;
    assert_true(oracle_allows(h, r->burst, then_ns));
    assert_true(a->left(r, state, then_ns) == r->burst);
}

static void take(struct history *h, void *state, uint64_t amount, uint64_t now_ns)
{
    const struct limit_rule *r = h->rule;
    if (r->algorithm->wait_ns != NULL) {
        const wide lacks = missing(h, now_ns);
        const wide quota = (wide)r->quota;
        assert_true((wide)r->algorithm->wait_ns(r, state, now_ns) == (lacks + quota - 1) / quota);
    }
    r->algorithm->take(r, state, amount, now_ns);
    add(h, now_ns, now_ns, (wide)amount);
}

/* More or less was used than was taken. */
static void settle_later(const struct rand_source *rand, struct history *h, void *state,
                         uint64_t reserved, uint64_t taken_ns, uint64_t now_ns)
{
    const struct limit_rule *r = h->rule;
    const uint64_t used = rand_below(rand, 2 * reserved + 1);
    if (used > reserved) {
        r->algorithm->take(r, state, used - reserved, now_ns);
        add(h, now_ns, now_ns, (wide)(used - reserved));
    } else if (used < reserved) {
        r->algorithm->give(r, state, reserved - used, taken_ns, now_ns);
        add(h, now_ns, taken_ns, -(wide)(reserved - used));
    }
}

static void compare(const struct rand_source *rand, const struct limit_rule *rule)
{
    struct history *h = mem_calloc(1, sizeof(*h));
    void *state = mem_calloc(1, rule->algorithm->state_size(rule));
    assert_true(h != NULL && state != NULL);
    h->rule = rule;
    const uint64_t window_ns = rule->window_s * NS_PER_S;
    /* Few, many, and now and then a pause that empties everything. */
    const uint64_t pace_ns = window_ns / (1 + rand_below(rand, 4 * rule->quota));
    uint64_t now_ns = rand_below(rand, UINT64_C(1) << 50);
    uint64_t open = 0; /* was taken at opened_ns, and is to be settled */
    uint64_t opened_ns = 0;
    for (int i = 0; i < REQUESTS; i++) {
        const uint64_t amount = 1 +
                                rand_below(rand, rand_below(rand, 3) == 0 ? rule->burst + 1 : 2);
        const uint64_t ready_at_ns = rule->algorithm->ready_at_ns(rule, state, amount, now_ns);
        if (amount > rule->burst) {
            assert_true(ready_at_ns == LIMIT_AT_NEVER);
        } else {
            check_instant(h, amount, now_ns, ready_at_ns);
        }
        if (ready_at_ns == now_ns) {
            take(h, state, amount, now_ns);
            if (open == 0 && rand_below(rand, 4) == 0) {
                open = amount;
                opened_ns = now_ns;
            }
        }
        now_ns += rand_below(rand, 4) == 0 ? 0 : rand_below(rand, 2 * pace_ns + 1);
        now_ns += rand_below(rand, 40) == 0 ? rand_below(rand, 3 * window_ns) : 0;
        if (open > 0 && rand_below(rand, 4) == 0) { /* others have taken something meanwhile */
            settle_later(rand, h, state, open, opened_ns, now_ns);
            open = 0;
        }
        check_state(h, state, now_ns);
    }
    mem_free(state);
    mem_free(h);
}

static const char *const names[] = { "token_bucket", "leaky_bucket",    "leaky_queue",
                                     "fixed_window", "sliding_counter", "sliding_log" };

static void test_every_answer_is_the_oracles(void **state)
{
    (void)state;
    struct rand_seeded r;
    rand_seeded_init(&r, test_seed());
    const char *given = getenv("SHOAL_TEST_ROUNDS");
    const long rounds = given == NULL ? ROUNDS : strtol(given, NULL, 10);
    for (long round = 0; round < rounds; round++) {
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
            const struct limit_algorithm *a = limit__algorithm_find(slice_from_str(names[i]));
            assert_non_null(a);
            struct limit_rule rule = { .name = "r",
                                       .algorithm = a,
                                       .quota = 1 + rand_below(&r.source, 30),
                                       .window_s = 1 + (uint32_t)rand_below(&r.source, 100) };
            const bool is_bucket = i < 3;
            rule.burst = is_bucket ? 1 + rand_below(&r.source, 40) : rule.quota;
            compare(&r.source, &rule);
        }
    }
}

/* --- bounds ----------------------------------------------------------------------------------- */

/* The most that is granted in any span of the window's length to who asks for all at the worst
 * moment (the end of a window), and then always again. */
static uint64_t most_in_a_window(const char *name)
{
    char text[80];
    (void)snprintf(text, sizeof(text), "a=requests:10/s,algorithm=%s", name);
    struct limiter *l = limiter_of(text, 4);
    enum { STEPS = 400, STEP_MS = 10, WINDOW = 1000 / STEP_MS };
    uint64_t granted[STEPS] = { 0 };
    uint64_t most = 0;
    for (size_t i = 0; i < STEPS; i++) {
        const uint64_t now_ns = 999 * NS_PER_S + (WINDOW - 1 + i) * STEP_MS * NS_PER_MS;
        while (ask(l, "t", 1, 0, now_ns).allowed) {
            granted[i]++;
        }
        uint64_t total = 0;
        for (size_t j = i < WINDOW ? 0 : i - WINDOW + 1; j <= i; j++) {
            total += granted[j];
        }
        most = total > most ? total : most;
    }
    limiter_free(l);
    return most;
}

static void test_bounds_are_those_that_are_told(void **state)
{
    (void)state;
    assert_int_equal(most_in_a_window("sliding_log"), 10);
    assert_int_equal(most_in_a_window("fixed_window"), 20);
    assert_in_range(most_in_a_window("sliding_counter"), 11, 20);
    assert_in_range(most_in_a_window("token_bucket"), 19, 20); /* burst, and what comes back */
    assert_in_range(most_in_a_window("leaky_bucket"), 19, 20);
}

static void test_a_queue_lets_begin_one_after_the_other(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("a=requests:10/s,burst=5,algorithm=leaky_queue", 4);
    for (uint64_t i = 0; i < 5; i++) {
        const struct limit_decision d = ask(l, "t", 1, 0, 0);
        assert_true(d.allowed);
        assert_int_equal(d.wait_ns, i * 100 * NS_PER_MS);
    }
    struct limit_decision d = ask(l, "t", 1, 0, 0);
    assert_false(d.allowed);
    assert_int_equal(d.retry_after_ms, 100);
    assert_int_equal(d.wait_ns, 0);
    d = ask(l, "t", 1, 0, 130 * NS_PER_MS);
    assert_int_equal(d.wait_ns, 370 * NS_PER_MS);
    limiter_free(l);
}

static void test_rules_that_an_algorithm_cannot_keep_are_refused(void **state)
{
    (void)state;
    static const char *const wrong[][2] = {
        { "a=requests:10/s,burst=5,algorithm=fixed_window", "a window has no burst" },
        { "a=requests:10/s,algorithm=sliding_counter,burst=20", "a window has no burst" },
        { "a=requests:5000/s,algorithm=sliding_log", "take sliding_counter" },
        { "a=requests:100/min,algorithm=leaky_queue", "would wait for over 30 s" },
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct limit_rules rules;
        struct errbuf why;
        assert_int_equal(limit_rules_parse(slice_from_str(wrong[i][0]), &rules, &why),
                         SHOAL_EVALIDATION);
        assert_non_null(strstr(why.text, wrong[i][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_every_answer_is_the_oracles, teardown),
        cmocka_unit_test_teardown(test_bounds_are_those_that_are_told, teardown),
        cmocka_unit_test_teardown(test_a_queue_lets_begin_one_after_the_other, teardown),
        cmocka_unit_test_teardown(test_rules_that_an_algorithm_cannot_keep_are_refused, teardown),
    };
    return cmocka_run_group_tests_name("algorithms", tests, NULL, NULL);
}
