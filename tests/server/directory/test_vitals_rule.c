/* When a disk counts as sick, which time is trusted, and when a follower lags. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "server/directory/vitals_rule.h"
#include "server/node/replica_lag.h"

#define S UINT64_C(1000000000)
#define NOW INT64_C(1800000000000)
#define DAY INT64_C(86400000)

struct disks {
    struct disk_rule rule;
    struct disk_report other;
    uint64_t now_ns;
};

/* The other disk finishes a probe before each look, unless its delay is 0. */
static enum disk_verdict look(struct disks *d, unsigned times, uint32_t own_ms, uint32_t other_ms)
{
    for (unsigned i = 0; i < times; i++) {
        d->now_ns += S;
        d->rule.own.delay_ms = own_ms;
        if (other_ms != 0) {
            d->other = (struct disk_report){ .delay_ms = other_ms, .probed_ns = d->now_ns - 1 };
        }
        disk_rule_look(&d->rule, &d->other, 1, d->now_ns);
    }
    return d->rule.own.verdict;
}

static void test_a_disk_is_sick_only_beside_a_much_faster_one(void **state)
{
    struct disks d = { .now_ns = 0 };
    (void)state;
    assert_int_equal(look(&d, 4, 9000, 5), DISK_QUICK);
    assert_int_equal(look(&d, 1, 5, 5), DISK_QUICK);
    assert_int_equal(look(&d, 20, 2000, 600), DISK_SLOW);
    assert_int_equal(look(&d, 5, 2000, 400), DISK_SICK);
    assert_int_equal(look(&d, 20, 2000, 600), DISK_SICK);
    assert_int_equal(look(&d, 20, 900, 5), DISK_SICK);
    assert_int_equal(look(&d, 20, 2000, 0), DISK_SLOW); /* The other one is gone. */
    assert_int_equal(look(&d, 5, 5, 5), DISK_QUICK);
}

static void test_a_probe_from_before_the_trouble_proves_nothing(void **state)
{
    struct disks d = { .now_ns = 0 };
    (void)state;
    assert_int_equal(look(&d, 1, 5, 5), DISK_QUICK);
    assert_int_equal(look(&d, 5, 5000, 0), DISK_SLOW);
}

static int64_t vote(struct time_rule *r, uint64_t now_ms, size_t voters, int64_t own,
                    int64_t second, int64_t third)
{
    int64_t clocks[] = { own, second, third };
    time_rule_look(r, clocks, 1 + (size_t)(second != 0) + (third != 0), voters, own, now_ms);
    return r->trusted;
}

static void test_only_a_majority_that_lasts_moves_the_time(void **state)
{
    struct time_rule r = { .trusted = 0 };
    (void)state;
    assert_int_equal(vote(&r, 0, 3, NOW + DAY, 0, 0), 0);
    assert_int_equal(time_rule_offset(&r, TIME_TO_DELETE, NOW + DAY), 0);
    assert_int_equal(vote(&r, 1, 3, NOW + DAY, NOW, NOW), NOW);
    assert_int_equal(vote(&r, DAY, 3, NOW - DAY, NOW, 0), NOW);
    assert_int_equal(vote(&r, 2 * DAY, 3, NOW - DAY, NOW, 0), NOW);
    assert_int_equal(vote(&r, 3 * DAY, 3, NOW + DAY, NOW + DAY, NOW), NOW);
    assert_int_equal(vote(&r, (3 * DAY) + TIME_WAIT_MS - 1, 3, NOW + DAY, NOW + DAY, NOW), NOW);
    assert_int_equal(vote(&r, (3 * DAY) + TIME_WAIT_MS, 3, NOW + DAY, NOW + DAY, NOW), NOW + DAY);
}

static void test_a_pair_waits_and_needs_both_clocks(void **state)
{
    struct time_rule r = { .trusted = NOW };
    (void)state;
    assert_int_equal(vote(&r, 0, 2, NOW + DAY, NOW, 0), NOW);
    assert_int_equal(vote(&r, DAY, 2, NOW + DAY, NOW, 0), NOW);
    assert_int_equal(vote(&r, DAY, 2, NOW + DAY, NOW + DAY, 0), NOW);
    assert_int_equal(vote(&r, DAY + TIME_WAIT_MS, 2, NOW + DAY, NOW + DAY, 0), NOW);
    assert_int_equal(vote(&r, DAY + TIME_WAIT_ALONE_MS, 2, NOW + DAY, NOW + DAY, 0), NOW + DAY);
}

static void test_each_use_takes_the_time_that_loses_nothing(void **state)
{
    (void)state;
    for (int64_t own = NOW - DAY; own <= NOW + DAY; own += 2 * DAY) {
        struct time_rule r = { .trusted = NOW };
        (void)vote(&r, 0, 1, own, 0, 0);
        assert_int_equal(time_rule_offset(&r, TIME_TO_DELETE, own), own < NOW ? own : NOW);
        assert_int_equal(time_rule_offset(&r, TIME_OF_QUOTAS, own), NOW);
        assert_int_equal(time_rule_offset(&r, TIME_TO_STAMP, own), own > NOW ? own : NOW);
        const struct time_rule unheard = { .trusted = NOW };
        assert_int_equal(time_rule_offset(&unheard, TIME_OF_BACKUPS, own), NOW);
    }
}

static void test_a_laptop_that_often_sleeps_gets_on(void **state)
{
    struct time_rule r = { .trusted = NOW };
    (void)state;
    for (int64_t minute = 0; minute < 10; minute++) {
        assert_int_equal(vote(&r, (uint64_t)minute * 60000, 1, NOW + ((minute + 1) * DAY), 0, 0),
                         NOW);
    }
    assert_int_equal(vote(&r, TIME_WAIT_ALONE_MS, 1, NOW + (11 * DAY), 0, 0), NOW + DAY);
}

static void test_a_start_believes_the_time_that_can_have_passed(void **state)
{
    const struct time_rule was = { .trusted = NOW };
    (void)state;
    assert_int_equal(time_rule_recall(&was, DAY, NOW, 9 * DAY), NOW);
    assert_int_equal(time_rule_recall(&was, DAY, NOW + DAY, DAY), NOW);
    assert_int_equal(time_rule_recall(&was, DAY, NOW - DAY, DAY), NOW);
    /* After a reboot the monotonic clock begins again. */
    assert_int_equal(time_rule_recall(&was, DAY, NOW + DAY + 60000, 0), NOW + DAY + 60000);
    assert_int_equal(time_rule_recall(&was, DAY, NOW + (2 * DAY), 0), NOW + DAY);
}

static bool lags(struct replica_lag *l, uint64_t type, uint64_t commit, uint64_t applied,
                 uint64_t now_s)
{
    replica_lag_note(l, &(struct raft_envelope){ .type = type, .commit = commit }, applied,
                     now_s * S);
    return l->until_ns > now_s * S;
}

static void test_a_follower_lags_while_a_commit_stays_unapplied(void **state)
{
    struct replica_lag l = { .commit = 0 };
    (void)state;
    for (uint64_t i = 1; i < 20; i++) { /* It is always behind, but never for long. */
        assert_false(lags(&l, RAFT_APPEND, i, i - 1, i));
    }
    assert_true(lags(&l, RAFT_HEARTBEAT, 18, 18, 22));
    assert_true(l.until_ns < 25 * S);
    assert_false(lags(&l, RAFT_HEARTBEAT, 19, 19, 23));
    assert_false(lags(&l, RAFT_SNAPSHOT, 0, 19, 100));
    assert_true(lags(&l, RAFT_HEARTBEAT, 19, 19, 103));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_disk_is_sick_only_beside_a_much_faster_one),
        cmocka_unit_test(test_a_probe_from_before_the_trouble_proves_nothing),
        cmocka_unit_test(test_only_a_majority_that_lasts_moves_the_time),
        cmocka_unit_test(test_a_pair_waits_and_needs_both_clocks),
        cmocka_unit_test(test_each_use_takes_the_time_that_loses_nothing),
        cmocka_unit_test(test_a_laptop_that_often_sleeps_gets_on),
        cmocka_unit_test(test_a_start_believes_the_time_that_can_have_passed),
        cmocka_unit_test(test_a_follower_lags_while_a_commit_stays_unapplied),
    };
    return cmocka_run_group_tests_name("vitals rule", tests, NULL, NULL);
}
