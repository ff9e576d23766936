/* Quotas of days and months: four processes that borrow from one ledger, with clocks of their own,
 * killed and restarted at random, whose messages are lost. A checker counts what passed each day.
 */
#include "tests/limit/limiter_support.h"

#include "limit/calendar.h"
#include "tests/support/seed.h"

#include <string.h>
#include <time.h>

#define PROCESSES 4
#define DAYS 3
#define DAY_S 86400
#define QUOTA 5000
#define START_S UINT64_C(1798675200) /* 2026-12-31 */

/* --- periods ---------------------------------------------------------------------------------- */

static uint64_t end_by_library(bool is_month, uint64_t now_s)
{
    const time_t at = (time_t)now_s;
    struct tm t;
    assert_non_null(gmtime_r(&at, &t));
    struct tm next = { .tm_year = t.tm_year,
                       .tm_mon = t.tm_mon + is_month,
                       .tm_mday = is_month ? 1 : t.tm_mday + 1 };
    return (uint64_t)timegm(&next);
}

static void test_days_and_months_end_as_the_library_says(void **state)
{
    (void)state;
    const struct limit_rule day = { .window_s = DAY_S };
    const struct limit_rule month = { .window_s = LIMIT_MONTH_S };
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t i = 0; i < 20000; i++) {
        /* Up to the year 2242; half of them at the edge of a day. */
        uint64_t now_s = rand_below(&rand.source, UINT64_C(1) << 33);
        now_s = i % 2 == 0 ? now_s : now_s / DAY_S * DAY_S - (now_s >= DAY_S && i % 4 == 1);
        assert_int_equal(calendar_end_s(&day, now_s), end_by_library(false, now_s));
        assert_int_equal(calendar_end_s(&month, now_s), end_by_library(true, now_s));
        assert_int_equal(calendar_begin_s(&day, now_s), now_s / DAY_S * DAY_S);
        const uint64_t end_s = end_by_library(true, now_s);
        assert_int_equal(calendar_begin_s(&month, end_s + now_s % (28 * DAY_S)), end_s);
    }
}

/* --- the ledger, in short --------------------------------------------------------------------- */

struct ledger {
    uint64_t taken[DAYS + 2]; /* by day since START_S */
};

static struct ledger_grant lend(struct ledger *l, const struct ledger_ask *ask)
{
    uint64_t *taken = &l->taken[(ask->ends_s - START_S) / DAY_S - 1];
    assert_true(*taken >= ask->back);
    *taken += ask->owed - ask->back;
    const uint64_t left = ask->quota > *taken ? ask->quota - *taken : 0;
    const uint64_t amount = ask->want <= left ? ask->want : ask->need <= left ? ask->need : 0;
    *taken += amount;
    return (struct ledger_grant){ .amount = amount, .left = left - amount };
}

struct process_sim {
    struct limiter *limiter;
    uint64_t ahead_s; /* of its clock, which began at 0 with the process */
};

struct world {
    struct rand_seeded rand;
    struct ledger ledger;
    uint64_t now_ns; /* since START_S */
    struct process_sim processes[PROCESSES];
    uint64_t passed[DAYS + 2]; /* by the day that it was where they passed */
    unsigned lost_percent;
};

static uint64_t wall_s(const struct world *w, size_t p)
{
    return START_S + w->now_ns / NS_PER_S + w->processes[p].ahead_s;
}

static void answer(struct world *w, size_t p, bool all)
{
    struct ledger_place places[4];
    struct ledger_ask asks[4];
    struct limiter *l = w->processes[p].limiter;
    const size_t len = limiter_ledger_asks(l, w->now_ns, wall_s(w, p), all, places, asks, 4);
    assert_true(len <= 1);
    if (len == 0) {
        return;
    }
    const bool is_heard = rand_below(&w->rand.source, 100) >= w->lost_percent;
    const bool is_answered = rand_below(&w->rand.source, 100) >= w->lost_percent;
    struct ledger_grant grant = { 0 };
    if (is_heard) {
        grant = lend(&w->ledger, &asks[0]);
    }
    const uint64_t ends_ns = w->now_ns / NS_PER_S * NS_PER_S +
                             (asks[0].ends_s - wall_s(w, p)) * NS_PER_S;
    limiter_ledger_answer(l, &places[0], is_heard && is_answered ? &grant : NULL, ends_ns,
                          w->now_ns);
}

/* As a request that waits for the ledger once. */
static void request(struct world *w, size_t p, uint64_t amount, uint64_t used)
{
    struct limiter *l = w->processes[p].limiter;
    struct limit_decision d = ask(l, "ada", amount, 0, w->now_ns);
    if (d.is_pending) {
        answer(w, p, false);
        d = ask(l, "ada", amount, 0, w->now_ns);
    }
    if (d.allowed) {
        w->passed[(wall_s(w, p) - START_S) / DAY_S] += used;
        settle(l, "ada", &d, used, 0, w->now_ns);
    }
}

static void begin(struct world *w, unsigned lost_percent)
{
    *w = (struct world){ .now_ns = NS_PER_S, .lost_percent = lost_percent };
    rand_seeded_init(&w->rand, test_seed());
    for (size_t p = 0; p < PROCESSES; p++) {
        w->processes[p] = (struct process_sim){ limiter_of("q=requests:5000/day", 10), p };
    }
}

static void end(struct world *w)
{
    for (size_t p = 0; p < PROCESSES; p++) {
        limiter_free(w->processes[p].limiter);
    }
}

static void test_no_day_has_more_than_its_quota(void **state)
{
    (void)state;
    static struct world w;
    begin(&w, 5);
    while (w.now_ns < (uint64_t)DAYS * DAY_S * NS_PER_S) {
        const size_t p = rand_below(&w.rand.source, PROCESSES);
        if (rand_below(&w.rand.source, 2000) == 0) { /* killed, with all that it had borrowed */
            limiter_free(w.processes[p].limiter);
            w.processes[p].limiter = limiter_of("q=requests:5000/day", 10);
        }
        const uint64_t amount = 1 + rand_below(&w.rand.source, 5);
        request(&w, p, amount, rand_below(&w.rand.source, amount + 1));
        if (rand_below(&w.rand.source, 10) == 0) {
            answer(&w, rand_below(&w.rand.source, PROCESSES), false);
        }
        w.now_ns += rand_below(&w.rand.source, 16 * NS_PER_S);
    }
    for (size_t d = 0; d < DAYS; d++) {
        print_message("day %zu: %llu of %d\n", d, (unsigned long long)w.passed[d], QUOTA);
        assert_in_range(w.passed[d], QUOTA / 2, QUOTA);
    }
    end(&w);
}

static void test_nothing_of_a_quota_is_lost_when_processes_end(void **state)
{
    (void)state;
    static struct world w;
    begin(&w, 0);
    for (size_t i = 0; i < QUOTA / 2; i++) {
        request(&w, i % PROCESSES, 1, 1);
    }
    assert_in_range(w.ledger.taken[0], QUOTA / 2, QUOTA / 2 + PROCESSES * QUOTA / 50);
    for (size_t p = 0; p < PROCESSES; p++) {
        answer(&w, p, true);
    }
    assert_int_equal(w.ledger.taken[0], QUOTA / 2);
    for (size_t i = 0; i < 2 * QUOTA; i++) {
        request(&w, i % PROCESSES, 1, 1);
    }
    assert_int_equal(w.passed[0], QUOTA);
    end(&w);
}

static void test_a_request_that_wakes_before_its_answer_costs_nothing_more(void **state)
{
    (void)state;
    static struct world w;
    struct ledger_place place;
    struct ledger_ask asked;
    begin(&w, 0);
    struct limiter *l = w.processes[0].limiter;
    assert_true(ask(l, "ada", 1, 0, w.now_ns).is_pending);
    assert_int_equal(limiter_ledger_asks(l, w.now_ns, wall_s(&w, 0), false, &place, &asked, 1), 1);
    assert_true(ask(l, "ada", 1, 0, w.now_ns).is_pending);
    const struct ledger_grant grant = lend(&w.ledger, &asked);
    limiter_ledger_answer(l, &place, &grant, DAY_S * NS_PER_S, w.now_ns);
    request(&w, 0, 1, 1);
    answer(&w, 0, true);
    assert_int_equal(w.ledger.taken[0], 1);
    end(&w);
}

/* Whoever has borrowed something and is not asked any more gives it back to the others. */
static void test_what_nobody_uses_goes_back(void **state)
{
    (void)state;
    static struct world w;
    begin(&w, 0);
    request(&w, 0, 1, 1);
    assert_int_equal(w.ledger.taken[0], QUOTA / 100);
    w.now_ns += LEDGER_IDLE_S * NS_PER_S + NS_PER_S;
    answer(&w, 0, false);
    assert_int_equal(w.ledger.taken[0], 1);
    (void)ask(w.processes[0].limiter, "eve", 1, 0, w.now_ns + DAY_S * NS_PER_S);
    assert_int_equal(limiter_tenants(w.processes[0].limiter), 1); /* ada's day is over */
    end(&w);
}

static void test_a_quota_that_is_used_up_tells_when_it_ends(void **state)
{
    (void)state;
    static struct world w;
    begin(&w, 0);
    w.now_ns = (DAY_S - 100) * NS_PER_S;
    request(&w, 0, QUOTA - 3, QUOTA - 3);
    struct limit_decision d = ask(w.processes[0].limiter, "ada", 10, 0, w.now_ns);
    assert_true(d.is_pending);
    answer(&w, 0, false);
    d = ask(w.processes[0].limiter, "ada", 10, 0, w.now_ns);
    assert_false(d.allowed);
    assert_int_equal(d.retry_after_ms, 100000);
    assert_int_equal(d.statuses[0].remaining, 3);
    assert_int_equal(d.statuses[0].more_after_ms, 100000);
    w.now_ns += 100 * NS_PER_S;
    request(&w, 0, 10, 10);
    assert_int_equal(w.passed[1], 10);
    /* Without an answer of the ledger nothing passes, and the client may come again soon. */
    w.lost_percent = 100;
    request(&w, 1, 1, 1);
    assert_int_equal(w.passed[1], 10);
    d = ask(w.processes[1].limiter, "ada", 1, 0, w.now_ns);
    assert_false(d.allowed || d.is_pending);
    assert_int_equal(d.retry_after_ms, 1000);
    end(&w);
}

static struct limit_decision reserve(struct world *w, uint64_t amount, uint64_t least)
{
    const struct limit_who who = limit_who_tenant(SLICE_LIT("ada"));
    const struct limit_cost cost = { .amount = { [LIMIT_REQUESTS] = amount },
                                     .some = LIMIT_REQUESTS,
                                     .least = least };
    struct limit_decision d = { .is_pending = true };
    for (size_t i = 0; i < 2 && d.is_pending; i++) {
        answer(w, 0, false);
        assert_int_equal(limiter_check(w->processes[0].limiter, &who, &cost, w->now_ns, &d),
                         SHOAL_OK);
    }
    assert_false(d.is_pending);
    return d;
}

static void test_what_is_only_reserved_is_worth_waiting_for(void **state)
{
    (void)state;
    static struct world w;
    begin(&w, 0);
    struct limit_decision first = reserve(&w, QUOTA, 1);
    assert_true(first.allowed);
    assert_int_equal(reserve(&w, 20, 20).retry_after_ms, 1000);
    settle(w.processes[0].limiter, "ada", &first, QUOTA - 30, 0, w.now_ns);
    assert_true(reserve(&w, 40, 40).retry_after_ms > 1000);
    /* This one is never settled, so in the end it counts as used. */
    assert_true(reserve(&w, 20, 20).allowed);
    assert_int_equal(reserve(&w, 20, 20).retry_after_ms, 1000);
    w.now_ns += 3600 * NS_PER_S;
    assert_true(reserve(&w, 20, 20).retry_after_ms > 1000);
    end(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_days_and_months_end_as_the_library_says, teardown),
        cmocka_unit_test_teardown(test_no_day_has_more_than_its_quota, teardown),
        cmocka_unit_test_teardown(test_nothing_of_a_quota_is_lost_when_processes_end, teardown),
        cmocka_unit_test_teardown(test_a_request_that_wakes_before_its_answer_costs_nothing_more,
                                  teardown),
        cmocka_unit_test_teardown(test_what_nobody_uses_goes_back, teardown),
        cmocka_unit_test_teardown(test_a_quota_that_is_used_up_tells_when_it_ends, teardown),
        cmocka_unit_test_teardown(test_what_is_only_reserved_is_worth_waiting_for, teardown),
    };
    return cmocka_run_group_tests_name("calendar", tests, NULL, NULL);
}
