/* The job runner. Times are checked only from below, which holds on a slow machine too. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/job.h"
#include "base/mem.h"
#include "tests/support/heap.h"
#include "tests/support/until.h"

#include <dirent.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sys/resource.h>

#define HOUR_MS 3600000
#define MANY 12

struct probe {
    struct job job;
    atomic_uint runs;
    atomic_bool is_held; /* Runs block while it is set. */
    unsigned failures;   /* So many runs fail first. */
    unsigned repeats;    /* So many runs name a next time. */
    uint64_t began_ns[8];
    atomic_int niceness;
};

static uint64_t now_ns(void)
{
    return clock_mono_ns(clock_real());
}

static enum shoal_err run_probe(void *arg, struct errbuf *why)
{
    struct probe *p = arg;
    const unsigned run = p->runs;
    if (run < 8) {
        p->began_ns[run] = now_ns();
    }
    p->niceness = getpriority(PRIO_PROCESS, 0);
    p->runs++;
    while (p->is_held && job_pause(&p->job, 1)) {
    }
    if (run < p->repeats) {
        job_wake_at(&p->job, clock_real(), now_ns() + (5 * NS_PER_MS));
    }
    return run < p->failures ? err_set(why, SHOAL_EIO, "run %u", run) : SHOAL_OK;
}

static void start(struct probe *p)
{
    p->job.name = "probe";
    p->job.run = p->job.run != NULL ? p->job.run : run_probe;
    p->job.arg = p;
    assert_int_equal(job_start(&p->job, NULL), SHOAL_OK);
}

static unsigned count_threads(void)
{
    DIR *dir = opendir("/proc/self/task");
    unsigned len = 0;
    for (const struct dirent *e = dir == NULL ? NULL : readdir(dir); e != NULL; e = readdir(dir)) {
        len += e->d_name[0] != '.';
    }
    assert_true(dir != NULL && closedir(dir) == 0);
    return len;
}

static void test_a_task_runs_once_however_soon_it_is_stopped(void **state)
{
    (void)state;
    struct probe p = { .failures = 1 };
    struct errbuf why = { 0 };
    start(&p);
    assert_int_equal(job_wait(&p.job, &why), SHOAL_EIO);
    assert_string_equal(why.text, "run 0");
    assert_false(job_is_busy(&p.job));
    job_stop(&p.job);
    for (unsigned runs = 2; runs < 50; runs++) {
        start(&p);
        job_stop(&p.job);
        assert_int_equal(p.runs, runs);
        assert_int_equal(job_last_error(&p.job, NULL), SHOAL_OK);
    }
}

static void test_calls_before_the_start_and_after_the_stop_do_nothing(void **state)
{
    (void)state;
    struct probe p = { .job.first_ms = HOUR_MS };
    job_wake(&p.job);
    job_stop(&p.job);
    start(&p);
    assert_false(job_is_busy(&p.job));
    job_stop(&p.job);
    job_wake(&p.job);
    job_stop(&p.job);
    assert_false(job_is_busy(&p.job));
    assert_int_equal(p.runs, 0);
}

static void test_a_job_repeats_by_its_period_or_at_the_time_that_it_names(void **state)
{
    (void)state;
    struct probe periodic = { .job = { .first_ms = 5, .every_ms = 10 } };
    struct probe naming = { .repeats = 3 };
    const uint64_t began_ns = now_ns();
    start(&periodic);
    start(&naming);
    until(periodic.runs >= 4 && naming.runs >= 4);
    assert_int_equal(job_wait(&naming.job, NULL), SHOAL_OK);
    job_stop(&periodic.job);
    job_stop(&naming.job);
    assert_int_equal(naming.runs, 4);
    assert_true(periodic.began_ns[3] >= began_ns + (35 * NS_PER_MS));
    assert_true(naming.began_ns[3] >= began_ns + (15 * NS_PER_MS));
}

static void test_wake_ups_during_a_run_cause_one_further_run(void **state)
{
    (void)state;
    struct probe p = { .job.first_ms = JOB_WHEN_WOKEN, .is_held = true };
    start(&p);
    job_wake(&p.job);
    job_wake_in(&p.job, HOUR_MS);
    until(p.runs == 1);
    job_wake(&p.job);
    job_wake(&p.job);
    p.is_held = false;
    assert_int_equal(job_wait(&p.job, NULL), SHOAL_OK);
    assert_int_equal(p.runs, 2);
    job_stop(&p.job);
}

static void test_blocked_jobs_delay_no_other_and_threads_end_with_the_last_job(void **state)
{
    (void)state;
    struct probe blocked[MANY] = { 0 };
    struct probe ticking = { .job.every_ms = 1 };
    const unsigned threads = count_threads();
    start(&ticking);
    for (size_t i = 0; i < MANY; i++) {
        blocked[i].is_held = true;
        blocked[i].job.first_ms = 1;
        start(&blocked[i]);
    }
    for (size_t i = 0; i < MANY; i++) {
        until(blocked[i].runs == 1);
    }
    const unsigned runs = ticking.runs;
    until(ticking.runs > runs + 3);
    for (size_t i = 0; i < MANY; i++) {
        job_stop(&blocked[i].job);
    }
    job_stop(&ticking.job);
    until(count_threads() <= threads);
}

static void test_an_idle_worker_ends(void **state)
{
    (void)state;
    struct probe p = { .is_held = true };
    start(&p);
    const unsigned threads = count_threads();
    p.is_held = false;
    until(count_threads() < threads);
    job_wake(&p.job);
    until(p.runs == 2);
    job_stop(&p.job);
}

struct reports {
    atomic_uint failures, ends;
};

static void count_report(void *arg, const struct job *job, enum shoal_err rc)
{
    struct reports *r = arg;
    (void)job;
    r->failures += rc != SHOAL_OK;
    r->ends += rc == SHOAL_OK;
}

static void test_failures_back_off_and_are_reported_until_they_end(void **state)
{
    (void)state;
    struct reports reports = { 0 };
    struct job_group group = { .report = count_report, .arg = &reports };
    struct probe p = { .job = { .every_ms = HOUR_MS,
                                .retry_ms = 4,
                                .retry_ms_max = 16,
                                .group = &group,
                                .failure = "the probe fails" },
                       .failures = 4 };
    start(&p);
    until(reports.ends == 1);
    job_stop(&p.job);
    assert_int_equal(p.runs, 5);
    assert_int_equal(reports.failures, 4);
    assert_true(p.began_ns[4] >= p.began_ns[0] + ((4 + 8 + 16 + 16) * NS_PER_MS));

    p.failures = UINT32_MAX;
    start(&p);
    job_stop(&p.job);
    assert_int_equal(reports.ends, 2);
}

static enum shoal_err pause_for_an_hour(void *arg, struct errbuf *why)
{
    struct probe *p = arg;
    (void)why;
    return job_pause(&p->job, HOUR_MS) ? SHOAL_OK : SHOAL_ECANCELED;
}

static void test_a_group_wakes_and_cancels_only_its_own_jobs(void **state)
{
    (void)state;
    struct job_group groups[2] = { 0 };
    struct probe own = { .job = { .group = &groups[0], .follows_catalog = true } };
    struct probe other = { .job = { .group = &groups[1], .follows_catalog = true } };
    struct probe deaf = { .job.group = &groups[0] };
    struct probe pausing = { .job = { .group = &groups[0], .run = pause_for_an_hour } };
    struct probe *const all[] = { &own, &other, &deaf, &pausing };
    for (size_t i = 0; i < 4; i++) {
        start(all[i]);
    }
    job_group_wake(&groups[0]);
    until(own.runs == 2);
    job_group_cancel(&groups[0]);
    job_wake(&own.job);
    assert_false(job_is_cancelled(&other.job));
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(job_wait(&all[i]->job, NULL), i < 3 ? SHOAL_OK : SHOAL_ECANCELED);
        job_stop(&all[i]->job);
    }
    assert_true(own.runs == 2 && other.runs == 1 && deaf.runs == 1);
}

static void test_a_low_priority_stays_with_its_job(void **state)
{
    (void)state;
    const int own = getpriority(PRIO_PROCESS, 0);
    struct probe normal = { .job.first_ms = JOB_WHEN_WOKEN };
    struct probe low = { .job.is_low_priority = true };
    start(&normal);
    start(&low);
    assert_int_equal(job_wait(&low.job, NULL), SHOAL_OK);
    job_wake(&normal.job);
    assert_int_equal(job_wait(&normal.job, NULL), SHOAL_OK);
    job_stop(&low.job);
    job_stop(&normal.job);
    assert_true(low.niceness > own || own == PRIO_MAX - 1);
    assert_int_equal(normal.niceness, own);
}

static void meet_the_others(void *arg, size_t i)
{
    atomic_uint *arrived = arg;
    *arrived += 1U << i;
    while (*arrived != (1U << MANY) - 1) {
        clock_pause_until(clock_real(), now_ns() + NS_PER_MS);
    }
}

static void add_part(void *arg, size_t i)
{
    *(atomic_uint *)arg += 1U << i;
}

static void test_each_makes_its_calls_together_or_alone_without_memory(void **state)
{
    (void)state;
    const size_t live = mem_live();
    atomic_uint arrived = 0;
    job_each("part", MANY, meet_the_others, &arrived);
    assert_int_equal(arrived, (1U << MANY) - 1);
    for (size_t nth = 0; nth < 4; nth++) {
        arrived = 0;
        test_heap_fail_at(nth);
        job_each("part", 3, add_part, &arrived);
        test_heap_fail_never();
        assert_int_equal(arrived, 7);
        assert_int_equal(mem_live(), live);
    }
}

static void test_among_many_jobs_just_the_due_ones_run(void **state)
{
    (void)state;
    enum { LEN = 1500 };
    const size_t live = mem_live();
    struct job_group group = { .report = NULL };
    struct probe *all = mem_calloc(LEN, sizeof(*all));
    assert_non_null(all);
    for (size_t i = 0; i < LEN; i++) {
        all[i].job = (struct job){ .first_ms = HOUR_MS + (i * 7919 % LEN),
                                   .group = &group,
                                   .follows_catalog = i % 3 == 0 };
        start(&all[i]);
    }
    for (size_t i = 0; i < LEN; i += 5) {
        (i % 2 == 0 ? job_stop : job_cancel)(&all[i].job);
    }
    job_group_wake(&group);
    for (size_t i = 1; i < LEN; i += 3) {
        job_wake_in(&all[i].job, i % 20);
    }
    for (size_t i = 0; i < LEN; i++) {
        until(all[i].runs == (i % 5 != 0 && i % 3 != 2));
    }
    for (size_t i = 0; i < LEN; i++) {
        job_stop(&all[i].job);
        assert_int_equal(all[i].runs, i % 5 != 0 && i % 3 != 2);
    }
    mem_free(all);
    assert_int_equal(mem_live(), live);
}

static void test_a_job_without_room_does_not_start(void **state)
{
    (void)state;
    enum { LEN = 1500 };
    struct job *all = mem_calloc(LEN, sizeof(*all));
    enum shoal_err rc = SHOAL_OK;
    size_t len = 0;
    assert_non_null(all);
    for (; rc == SHOAL_OK && len < LEN; len++) {
        all[len] = (struct job){ .name = "many", .run = run_probe, .first_ms = JOB_WHEN_WOKEN };
        if (len == 1) { /* The timer has its thread. */
            test_heap_fail_at(0);
        }
        rc = job_start(&all[len], NULL);
    }
    test_heap_fail_never();
    assert_int_equal(rc, SHOAL_ENOMEM);
    assert_int_equal(job_start(&all[len - 1], NULL), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        job_stop(&all[i]);
    }
    mem_free(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_runs_once_however_soon_it_is_stopped),
        cmocka_unit_test(test_calls_before_the_start_and_after_the_stop_do_nothing),
        cmocka_unit_test(test_a_job_repeats_by_its_period_or_at_the_time_that_it_names),
        cmocka_unit_test(test_wake_ups_during_a_run_cause_one_further_run),
        cmocka_unit_test(test_blocked_jobs_delay_no_other_and_threads_end_with_the_last_job),
        cmocka_unit_test(test_an_idle_worker_ends),
        cmocka_unit_test(test_failures_back_off_and_are_reported_until_they_end),
        cmocka_unit_test(test_a_group_wakes_and_cancels_only_its_own_jobs),
        cmocka_unit_test(test_a_low_priority_stays_with_its_job),
        cmocka_unit_test(test_each_makes_its_calls_together_or_alone_without_memory),
        cmocka_unit_test(test_among_many_jobs_just_the_due_ones_run),
        cmocka_unit_test(test_a_job_without_room_does_not_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
