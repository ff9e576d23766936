/* Changes of rules. A simulation draws changes of every kind, for one process and for gateways that
 * hear of them late or die. Its checker knows what each request has used, and compares that with
 * what is admitted and with what is charged. SHOAL_TEST_LONG=1 runs more histories. */
#include "tests/limit/limiter_support.h"

#include "limit/lease.h"
#include "limit/ledger.h"
#include "limit/uses.h"
#include "tests/support/rounds.h"
#include "tests/support/seed.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define GATEWAYS_MAX 3
#define CHANGES 10
#define RUNNING_MAX 64
#define BUDGETS_MAX 8
#define LEASES_MAX 1024
#define BATCH 64
#define ESTIMATE_MAX 8
#define STEP_NS (10 * NS_PER_MS)
/* A history is so short that no window ends in it, and a bucket refills by at most this much. */
#define REFILL 2
#define START_NS (1000 * NS_PER_S)
#define START_S UINT64_C(1797336000) /* noon on 2026-12-15 */
#define TENANT SLICE_LIT("ada")

struct gateway_sim {
    struct limiter *limiter;
    size_t epoch;      /* of the rules that it knows */
    uint64_t hears_ns; /* of the latest ones */
    uint64_t used;     /* in this life */
};

struct request {
    size_t gateway;
    size_t epoch;
    uint64_t ends_ns;
    uint64_t actual;
    struct limit_reservation reservation;
};

struct world {
    struct rand_seeded rand;
    uint64_t seed;
    uint64_t now_ns;
    size_t gateways_len;
    struct gateway_sim gateways[GATEWAYS_MAX];
    struct lease_owner *owner;
    uint64_t leased[LEASES_MAX]; /* by id, which the owner counts up */
    struct {
        uint64_t budget, taken;
    } ledger[BUDGETS_MAX];
    size_t epoch;
    uint64_t known_from_ns; /* All gateways have reported to the latest rules by then. */
    uint64_t ceiling;       /* of the usage from then on; 0: it is not yet that time */
    char texts[CHANGES + 1][128];
    struct limit_rules rules[CHANGES + 1]; /* none, or tokens and then concurrent requests */
    struct request running[RUNNING_MAX];
    size_t running_len;
    uint64_t used_by_dead; /* New budgets may never hear of it. */
    uint64_t lent_to_dead; /* at most; it stays charged */
};

static uint64_t below(struct world *w, uint64_t n)
{
    return rand_below(&w->rand.source, n);
}

static struct limit_rules rules_of(const char *text)
{
    struct limit_rules rules;
    assert_int_equal(limit_rules_parse(slice_from_str(text), &rules, NULL), SHOAL_OK);
    return rules;
}

static struct limit_who who_at(const struct world *w, size_t epoch)
{
    return (struct limit_who){ 1, { { LIMIT_TENANT, TENANT, &w->rules[epoch] } }, epoch };
}

/* --- the owner and the ledger ----------------------------------------------------------------- */

static uint64_t *taken_of(struct world *w, uint64_t budget)
{
    size_t i = 0;
    while (w->ledger[i].budget != budget && w->ledger[i].budget != 0) {
        assert_true(++i < BUDGETS_MAX);
    }
    w->ledger[i].budget = budget;
    return &w->ledger[i].taken;
}

static uint64_t wall_s(const struct world *w)
{
    return START_S + (w->now_ns / NS_PER_S);
}

static void ask_ledger(struct world *w, struct limiter *l, bool all)
{
    struct ledger_place places[BATCH];
    struct ledger_ask asks[BATCH];
    const size_t len = limiter_ledger_asks(l, w->now_ns, wall_s(w), all, places, asks, BATCH);
    for (size_t i = 0; i < len; i++) {
        const struct ledger_ask *a = &asks[i];
        uint64_t *taken = taken_of(w, a->budget);
        assert_true(*taken >= a->back);
        *taken += a->owed - a->back;
        const uint64_t left = a->quota > *taken ? a->quota - *taken : 0;
        uint64_t amount = a->want <= left ? a->want : a->need;
        amount = amount <= left ? amount : 0;
        *taken += amount;
        limiter_ledger_answer(l, &places[i], &(struct ledger_grant){ amount, left - amount },
                              (a->ends_s - START_S) * NS_PER_S, w->now_ns);
    }
}

static void send_asks(struct world *w, struct limiter *l)
{
    struct lease_place places[BATCH];
    struct lease_ask asks[BATCH];
    struct lease_reply reply;
    ask_ledger(w, l, false);
    const size_t len = limiter_lease_asks(l, w->now_ns, places, asks, BATCH);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(lease_owner_answer(w->owner, &asks[i], 0, w->now_ns, &reply), SHOAL_OK);
        w->leased[reply.id % LEASES_MAX] = reply.amount;
        limiter_lease_answer(l, &places[i], &reply, w->now_ns);
    }
}

/* As a request that waits for a few answers. */
static struct limit_decision check(struct world *w, size_t g, size_t epoch,
                                   const struct limit_cost *cost)
{
    struct limiter *l = w->gateways[g].limiter;
    const struct limit_who who = who_at(w, epoch);
    struct limit_decision d;
    for (int tries = 0; tries < 3; tries++) {
        assert_int_equal(limiter_check(l, &who, cost, w->now_ns, &d), SHOAL_OK);
        if (!d.is_pending) {
            break;
        }
        send_asks(w, l);
    }
    return d;
}

/* --- the checker ------------------------------------------------------------------------------ */

static void expect(const struct world *w, bool holds, const char *what, uint64_t is, uint64_t bound)
{
    for (size_t i = 1; !holds && i <= w->epoch; i++) {
        print_error("rules %zu: %s\n", i, w->texts[i]);
    }
    if (!holds) {
        fail_msg("seed %" PRIu64 ", %zu gateways: %s: %" PRIu64 " against %" PRIu64, w->seed,
                 w->gateways_len, what, is, bound);
    }
}

static uint64_t used_by_living(const struct world *w)
{
    uint64_t used = 0;
    for (size_t g = 0; g < w->gateways_len; g++) {
        used += w->gateways[g].used;
    }
    return used;
}

static void return_portions(struct world *w)
{
    for (size_t g = 0; g < w->gateways_len; g++) {
        ask_ledger(w, w->gateways[g].limiter, true);
    }
}

/* Until the last gateway has reported, the others may admit what the new quota has no room for. */
static void set_ceiling(struct world *w)
{
    if (w->gateways_len > 1) {
        return_portions(w);
    }
    const uint64_t quota = w->rules[w->epoch].rules[0].quota;
    uint64_t granted = used_by_living(w);
    for (size_t i = 0; i < w->running_len; i++) {
        granted += w->running[i].reservation.cost.amount[LIMIT_GENERATED_TOKENS];
    }
    w->ceiling = REFILL + (w->gateways_len > 1 && granted > quota ? granted : quota);
}

/* Once all gateways know the rules, nothing passes that they have no room for. */
static void check_admission(const struct world *w, uint64_t estimate)
{
    const struct limit_rule *rules = w->rules[w->epoch].rules;
    if (w->ceiling > 0) {
        const uint64_t used = used_by_living(w) + estimate;
        expect(w, used <= w->ceiling, "too much is admitted", used, w->ceiling);
        expect(w, w->running_len < rules[1].quota, "too many run", w->running_len + 1,
               rules[1].quota);
    }
}

static uint64_t charged(struct world *w, const struct limit_rule *rule)
{
    struct ledger_ask ask;
    if (ledger_name_budget(LIMIT_TENANT, TENANT, rule, wall_s(w), &ask)) {
        return_portions(w);
        const uint64_t taken = *taken_of(w, ask.budget);
        return taken < rule->quota ? taken : rule->quota;
    }
    struct limit_use list[2 * CHANGES];
    struct limit_uses uses = { .list = list, .max = sizeof(list) / sizeof(list[0]) };
    if (w->gateways_len > 1) {
        lease_owner_uses(w->owner, w->now_ns, &uses);
    } else {
        limiter_uses(w->gateways[0].limiter, w->now_ns, &uses);
    }
    for (size_t i = 0; i < uses.len; i++) {
        if (limit_use_find_rule(&list[i], &w->rules[w->epoch]) == rule) {
            return rule->burst - list[i].remaining;
        }
    }
    return 0;
}

/* At rest, the rules in force count what was used, and nothing else. */
static void check_charges(struct world *w)
{
    const struct limit_rule *rules = w->rules[w->epoch].rules;
    const uint64_t used = used_by_living(w);
    const uint64_t least = used < rules[0].quota ? used : rules[0].quota;
    const uint64_t most = used + w->used_by_dead + w->lent_to_dead;
    struct ledger_ask ask;
    if (ledger_name_budget(LIMIT_TENANT, TENANT, &rules[0], wall_s(w), &ask)) {
        /* A gateway may hold a portion of this quota and its refunds, but no earlier one. */
        const uint64_t lent = (ask.quota * LEDGER_HELD_PERCENT / 100) +
                              ((rules[1].quota + 2) * ESTIMATE_MAX);
        const uint64_t taken = *taken_of(w, ask.budget);
        expect(w, taken <= most + (w->gateways_len * lent), "a share stays lent", taken, most);
    }
    const uint64_t is = charged(w, &rules[0]);
    expect(w, is <= most, "more is charged than was used", is, most);
    expect(w, is + REFILL >= least, "what was used is not charged", is, least);
    const uint64_t held = charged(w, &rules[1]);
    expect(w, held == 0, "places stay taken", held, 0);
}

/* --- histories -------------------------------------------------------------------------------- */

static void start_gateway(struct world *w, size_t g)
{
    w->gateways[g] = (struct gateway_sim){ .limiter = limiter_of("", 100), .epoch = w->epoch };
    limiter_set_gateways(w->gateways[g].limiter, w->gateways_len);
    ask_ledger(w, w->gateways[g].limiter, false);
}

static void kill_gateway(struct world *w, size_t g)
{
    struct ledger_place places[BATCH];
    struct ledger_ask asks[BATCH];
    struct limiter *l = w->gateways[g].limiter;
    const size_t len = limiter_ledger_asks(l, w->now_ns, wall_s(w), true, places, asks, BATCH);
    for (size_t i = 0; i < len; i++) {
        w->lent_to_dead += asks[i].back;
    }
    struct lease_place lease_places[BATCH];
    struct lease_ask returns[BATCH];
    const size_t returns_len = limiter_lease_asks(l, w->now_ns + NS_PER_S, lease_places, returns,
                                                  BATCH);
    for (const struct lease_ask *a = returns; a < returns + returns_len; a++) {
        w->lent_to_dead += a->back;
        for (size_t i = 0; a->rule.unit == LIMIT_GENERATED_TOKENS && i < a->returns_len; i++) {
            w->lent_to_dead += w->leased[a->returns[i].id % LEASES_MAX] - a->returns[i].used;
        }
    }
    w->used_by_dead += w->gateways[g].used;
    for (size_t i = w->running_len; i > 0; i--) {
        struct request *r = &w->running[i - 1];
        if (r->gateway == g) {
            w->used_by_dead += r->reservation.cost.amount[LIMIT_GENERATED_TOKENS];
            *r = w->running[--w->running_len];
        }
    }
    limiter_free(l);
    start_gateway(w, g);
}

/* Clears the rules, goes back to earlier ones, or draws each of their parts anew. */
static void change_rules(struct world *w)
{
    static const char *const quotas[] = {
        "1000000/month",
        "%u/month",
        "%u/day",
        "%u/24h",
        "%u/12h",
        "%u/24h,algorithm=leaky_bucket",
        "%u/24h,algorithm=fixed_window",
        "%u/24h,algorithm=sliding_counter",
        "%u/12h,algorithm=sliding_log",
    };
    char *text = w->texts[++w->epoch];
    const uint64_t kind = below(w, 8);
    if (kind == 0) {
        text[0] = '\0';
    } else if (kind <= 2) {
        memmove(text, w->texts[below(w, w->epoch)], sizeof(w->texts[0]));
    } else {
        const char *quota = quotas[below(w, sizeof(quotas) / sizeof(quotas[0]))];
        const bool is_drawn = quota[0] == '%';
        (void)snprintf(text, sizeof(w->texts[0]),
                       "%s=generated_tokens:%.0u%s; c=concurrent_requests:%u",
                       below(w, 2) == 0 ? "plan" : "other",
                       is_drawn ? 20U * (1U + (unsigned)below(w, 20)) : 0U,
                       quota + (is_drawn ? 2 : 0), 1U + (unsigned)below(w, 6));
    }
    w->rules[w->epoch] = rules_of(text);
    w->known_from_ns = 0;
    w->ceiling = 0;
    for (size_t g = 0; g < w->gateways_len; g++) {
        const uint64_t late_ns = below(w, 3) == 0 ? below(w, NS_PER_S) : 0;
        w->gateways[g].hears_ns = w->now_ns + late_ns;
        const uint64_t known_ns = w->now_ns + late_ns + STEP_NS +
                                  (w->gateways_len > 1 ? LEASE_MS * NS_PER_MS : 0);
        w->known_from_ns = known_ns > w->known_from_ns ? known_ns : w->known_from_ns;
    }
}

static void begin_request(struct world *w, size_t g)
{
    const size_t epoch = w->gateways[g].epoch;
    const uint64_t estimate = 1 + below(w, ESTIMATE_MAX);
    const struct limit_cost cost = {
        .amount = { [LIMIT_GENERATED_TOKENS] = estimate, [LIMIT_CONCURRENT_REQUESTS] = 1 }
    };
    const struct limit_decision d = check(w, g, epoch, &cost);
    if (d.allowed && w->rules[epoch].len > 0) {
        check_admission(w, estimate);
        assert_true(w->running_len < RUNNING_MAX);
        w->running[w->running_len++] = (struct request){ g, epoch,
                                                         w->now_ns + below(w, 2 * NS_PER_S),
                                                         below(w, estimate + 1), d.reservation };
    }
}

static void end_requests(struct world *w)
{
    for (size_t i = w->running_len; i > 0; i--) {
        struct request *r = &w->running[i - 1];
        if (r->ends_ns <= w->now_ns) {
            const struct limit_who who = who_at(w, r->epoch);
            const struct limit_cost actual = { .amount = { [LIMIT_GENERATED_TOKENS] = r->actual } };
            limiter_settle(w->gateways[r->gateway].limiter, &who, &r->reservation, &actual,
                           w->now_ns);
            w->gateways[r->gateway].used += r->actual;
            *r = w->running[--w->running_len];
        }
    }
}

/* A request may bring the new rules before the limiter is told of them. */
static void run(struct world *w, uint64_t ms, bool has_requests)
{
    for (const uint64_t end_ns = w->now_ns + (ms * NS_PER_MS); w->now_ns < end_ns;) {
        w->now_ns += STEP_NS;
        end_requests(w);
        if (w->ceiling == 0 && w->now_ns > w->known_from_ns) {
            set_ceiling(w);
        }
        for (size_t g = 0; g < w->gateways_len; g++) {
            struct gateway_sim *s = &w->gateways[g];
            const bool hears = s->epoch != w->epoch && w->now_ns >= s->hears_ns;
            s->epoch = hears ? w->epoch : s->epoch;
            if (has_requests && below(w, hears ? 2 : 10) == 0) {
                begin_request(w, g);
            }
            if (hears) {
                const struct limit_who who = who_at(w, s->epoch);
                limiter_change_rules(s->limiter, &who.levels[0], s->epoch, w->now_ns);
            }
            send_asks(w, s->limiter);
        }
    }
}

static void world_begin(struct world *w, uint64_t seed, size_t gateways)
{
    *w = (struct world){ .seed = seed, .now_ns = START_NS, .gateways_len = gateways };
    rand_seeded_init(&w->rand, seed);
    assert_int_equal(lease_owner_new(100, &w->rand.source, &w->owner), SHOAL_OK);
    for (size_t g = 0; g < gateways; g++) {
        start_gateway(w, g);
    }
}

static void world_end(struct world *w)
{
    for (size_t g = 0; g < w->gateways_len; g++) {
        limiter_free(w->gateways[g].limiter);
    }
    lease_owner_free(w->owner);
}

static void simulate(size_t gateways, bool has_deaths)
{
    static struct world w;
    uint64_t used = 0;
    for (uint64_t round = 0; round < test_rounds(40, 1500); round++) {
        world_begin(&w, test_seed() + round, gateways);
        while (w.epoch < CHANGES) {
            change_rules(&w);
            run(&w, below(&w, 4000), true);
            if (has_deaths && below(&w, 5) == 0) {
                kill_gateway(&w, below(&w, gateways));
            }
            if (w.rules[w.epoch].len > 0 && below(&w, 2) == 0) {
                run(&w, 4000, false);
                check_charges(&w);
            }
        }
        used += used_by_living(&w);
        world_end(&w);
    }
    assert_true(used > 1000);
}

static void test_one_process_charges_what_was_used(void **state)
{
    (void)state;
    simulate(1, false);
    simulate(1, true);
}

static void test_gateways_charge_what_was_used(void **state)
{
    (void)state;
    simulate(GATEWAYS_MAX, false);
    simulate(GATEWAYS_MAX, true);
}

/* --- single cases ----------------------------------------------------------------------------- */

static void set_rules(struct world *w, const char *text)
{
    w->rules[++w->epoch] = rules_of(text);
    run(w, 20, false);
}

/* Returns how many of so many requests pass. */
static uint64_t passing(struct world *w, size_t epoch, uint64_t requests)
{
    const struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = 1 } };
    uint64_t passed = 0;
    while (passed < requests && check(w, 0, epoch, &cost).allowed) {
        passed++;
    }
    return passed;
}

static void test_a_killed_process_takes_little_of_a_lowered_quota(void **state)
{
    (void)state;
    static struct world w;
    world_begin(&w, 1, 1);
    set_rules(&w, "plan=requests:1000000/month");
    assert_int_equal(passing(&w, w.epoch, 3), 3);
    kill_gateway(&w, 0);
    set_rules(&w, "small=requests:5000/month");
    assert_int_equal(passing(&w, w.epoch, 9999), 5000 - 64);
    world_end(&w);
}

static void test_every_algorithm_passes_its_usage_to_every_other(void **state)
{
    (void)state;
    static const char *const kinds[] = {
        "10s,algorithm=token_bucket", "10s,algorithm=leaky_bucket",    "10s,algorithm=leaky_queue",
        "10s,algorithm=fixed_window", "10s,algorithm=sliding_counter", "10s,algorithm=sliding_log",
    };
    const size_t len = sizeof(kinds) / sizeof(kinds[0]);
    static struct world w;
    char text[64];
    for (size_t i = 0; i < 2 * len * len; i++) {
        world_begin(&w, 1, 1 + (i / (len * len)));
        (void)snprintf(text, sizeof(text), "r=requests:20/%s", kinds[i % len]);
        set_rules(&w, text);
        assert_int_equal(passing(&w, w.epoch, 3), 3);
        (void)snprintf(text, sizeof(text), "r=requests:8/%s", kinds[i / len % len]);
        set_rules(&w, text);
        assert_int_equal(passing(&w, w.epoch, 99), 5);
        world_end(&w);
    }
}

static void test_a_shorter_window_counts_nothing_from_before_it(void **state)
{
    (void)state;
    static struct world w;
    for (size_t gateways = 1; gateways <= 2; gateways++) {
        world_begin(&w, 1, gateways);
        set_rules(&w, "r=requests:10/h");
        assert_int_equal(passing(&w, w.epoch, 8), 8);
        run(&w, 61000, false);
        set_rules(&w, "r=requests:5/min");
        assert_int_equal(passing(&w, w.epoch, 99), 5);
        set_rules(&w, "r=requests:10/h");
        assert_true(passing(&w, w.epoch, 99) <= 2);
        world_end(&w);
    }
}

static void test_a_request_under_outdated_rules_is_charged_to_the_new_ones(void **state)
{
    (void)state;
    static struct world w;
    for (size_t gateways = 1; gateways <= 2; gateways++) {
        world_begin(&w, 1, gateways);
        set_rules(&w, "r=requests:10/h");
        assert_int_equal(passing(&w, 1, 2), 2);
        set_rules(&w, "r=requests:7/h");
        assert_int_equal(passing(&w, 1, 2), 2);
        assert_int_equal(passing(&w, 2, 99), 3);
        world_end(&w);
    }
}

static void test_a_rule_is_not_charged_again_when_another_changes(void **state)
{
    (void)state;
    static struct world w;
    for (size_t gateways = 1; gateways <= 2; gateways++) {
        world_begin(&w, 1, gateways);
        set_rules(&w, "h=requests:10/h; soft=requests:4/day,dry_run; d=requests:12/day");
        assert_int_equal(passing(&w, w.epoch, 6), 6);
        set_rules(&w, "d=requests:12/day; h=requests:10/h; t=tokens:5/s");
        assert_int_equal(passing(&w, w.epoch, 99), 4);
        set_rules(&w, "d=requests:12/day");
        assert_int_equal(passing(&w, w.epoch, 99), 2);
        world_end(&w);
    }
}

static void test_a_deleted_name_leaves_no_usage(void **state)
{
    (void)state;
    static struct world w;
    for (size_t gateways = 1; gateways <= 2; gateways++) {
        world_begin(&w, 1, gateways);
        set_rules(&w, "r=requests:5/h");
        assert_int_equal(passing(&w, w.epoch, 99), 5);
        limiter_delete_name(w.gateways[0].limiter, LIMIT_TENANT, TENANT, w.epoch, w.now_ns);
        lease_owner_delete_tenant(w.owner, TENANT);
        set_rules(&w, "r=requests:5/h");
        assert_int_equal(passing(&w, w.epoch, 99), 5);
        world_end(&w);
    }
}

static void test_changes_without_end_take_few_places(void **state)
{
    (void)state;
    struct limiter *l = limiter_of("", 1000);
    const struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = 1 } };
    for (uint64_t i = 1; i <= 200; i++) {
        char text[64];
        struct limit_decision d;
        (void)snprintf(text, sizeof(text), "r=requests:%" PRIu64 "/24h", 1000 + i);
        const struct limit_rules rules = rules_of(text);
        const struct limit_who who = { 1, { { LIMIT_TENANT, TENANT, &rules } }, i };
        assert_int_equal(limiter_check(l, &who, &cost, START_NS + i, &d), SHOAL_OK);
        assert_int_equal(d.statuses[0].remaining, 1000);
    }
    assert_true(limiter_tenants(l) < 20);
    limiter_free(l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_killed_process_takes_little_of_a_lowered_quota, teardown),
        cmocka_unit_test_teardown(test_every_algorithm_passes_its_usage_to_every_other, teardown),
        cmocka_unit_test_teardown(test_a_shorter_window_counts_nothing_from_before_it, teardown),
        cmocka_unit_test_teardown(test_a_request_under_outdated_rules_is_charged_to_the_new_ones,
                                  teardown),
        cmocka_unit_test_teardown(test_a_rule_is_not_charged_again_when_another_changes, teardown),
        cmocka_unit_test_teardown(test_a_deleted_name_leaves_no_usage, teardown),
        cmocka_unit_test_teardown(test_changes_without_end_take_few_places, teardown),
        cmocka_unit_test_teardown(test_one_process_charges_what_was_used, teardown),
        cmocka_unit_test_teardown(test_gateways_charge_what_was_used, teardown),
    };
    return cmocka_run_group_tests_name("rule_changes", tests, NULL, NULL);
}
