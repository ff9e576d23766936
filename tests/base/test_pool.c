/* Pool: every accepted job runs once; bounds, reservations and teardown hold. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/pool.h"
#include "base/pool_wait.h"
#include "base/thread.h"
#include "tests/support/clock_manual.h"
#include "tests/support/until.h"

#include <dirent.h>
#include <sched.h>
#include <stdatomic.h>

#define JOBS 2000

struct gate {
    struct mutex mutex;
    struct cond cond;
    bool open;
    unsigned waiting;
};

static void gate_wait(void *arg)
{
    struct gate *g = arg;
    mutex_lock(&g->mutex);
    g->waiting++;
    cond_broadcast(&g->cond);
    while (!g->open) {
        cond_wait(&g->cond, &g->mutex);
    }
    g->waiting--;
    cond_broadcast(&g->cond);
    mutex_unlock(&g->mutex);
}

static void gate_open(struct gate *g)
{
    mutex_lock(&g->mutex);
    g->open = true;
    cond_broadcast(&g->cond);
    mutex_unlock(&g->mutex);
}

static void add_one(void *arg)
{
    atomic_fetch_add((atomic_uint *)arg, 1);
}

static struct pool *make(unsigned threads, size_t queue)
{
    const struct pool_config config = {
        .name = "test", .threads_len = threads, .queue_len_max = queue, .clock = clock_real()
    };
    struct pool *p = NULL;
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    return p;
}

static void test_every_job_runs_once(void **state)
{
    (void)state;
    struct pool_job *jobs = mem_calloc(JOBS, sizeof(*jobs));
    atomic_uint ran = 0;
    struct pool *p = make(4, JOBS);
    for (size_t i = 0; i < JOBS; i++) {
        jobs[i] = (struct pool_job){ .run = add_one, .arg = &ran };
        assert_int_equal(pool_submit(p, &jobs[i]), SHOAL_OK);
    }
    pool_stop(p);
    assert_int_equal(atomic_load(&ran), JOBS);
    assert_int_equal(pool_submit(p, &jobs[0]), SHOAL_ECANCELED);
    pool_free(p);
    mem_free(jobs);
}

static unsigned count_threads(void)
{
    DIR *dir = opendir("/proc/self/task");
    unsigned len = 0;
    assert_non_null(dir);
    for (const struct dirent *e = readdir(dir); e != NULL; e = readdir(dir)) {
        len += e->d_name[0] != '.';
    }
    closedir(dir);
    return len;
}

static void test_idle_pools_give_their_threads_back_and_still_work(void **state)
{
    (void)state;
    atomic_uint ran = 0;
    struct pool_job jobs[2] = { { .run = add_one, .arg = &ran }, { .run = add_one, .arg = &ran } };
    const unsigned before = count_threads() + 1; /* with the job runner's timer */
    struct pool *open = make(6, 6);
    struct pool *closing = make(6, 6);
    assert_true(count_threads() <= before + 2);
    assert_int_equal(pool_reserve(closing, 0), SHOAL_OK);
    until(count_threads() <= before);
    assert_int_equal(pool_submit(open, &jobs[0]), SHOAL_OK);
    until(atomic_load(&ran) == 1);
    pool_close(closing);
    pool_submit_reserved(closing, &jobs[1]);
    pool_free(closing);
    assert_int_equal(atomic_load(&ran), 2);
    pool_free(open);
}

/* Jobs that wait for each other end only when each of them has a thread: none sleeps on. */
static void test_all_threads_wake_when_they_are_needed(void **state)
{
    enum { THREADS = 6, ROUNDS = 300 };
    (void)state;
    struct gate g;
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    struct pool *p = make(THREADS, THREADS);
    for (int round = 0; round < ROUNDS; round++) {
        struct pool_job jobs[THREADS];
        g.open = false;
        g.waiting = 0;
        for (size_t i = 0; i < THREADS; i++) {
            jobs[i] = (struct pool_job){ .run = gate_wait, .arg = &g };
            enum shoal_err rc = SHOAL_EBUSY; /* while the last round's threads are on their way */
            while (rc == SHOAL_EBUSY) {
                rc = pool_submit(p, &jobs[i]);
            }
            assert_int_equal(rc, SHOAL_OK);
        }
        mutex_lock(&g.mutex);
        while (g.waiting < THREADS) {
            cond_wait(&g.cond, &g.mutex);
        }
        g.open = true;
        cond_broadcast(&g.cond);
        while (g.waiting > 0) {
            cond_wait(&g.cond, &g.mutex);
        }
        mutex_unlock(&g.mutex);
    }
    pool_free(p);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

static void test_the_queue_is_bounded_and_places_can_be_reserved(void **state)
{
    (void)state;
    struct gate g = { .open = false };
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    struct pool *p = make(1, 2);
    struct pool_job blocker = { .run = gate_wait, .arg = &g };
    atomic_uint ran = 0;
    struct pool_job jobs[3];
    assert_int_equal(pool_submit(p, &blocker), SHOAL_OK);
    mutex_lock(&g.mutex);
    while (g.waiting == 0) {
        cond_wait(&g.cond, &g.mutex);
    }
    mutex_unlock(&g.mutex);
    for (size_t i = 0; i < 3; i++) {
        jobs[i] = (struct pool_job){ .run = add_one, .arg = &ran };
    }
    assert_int_equal(pool_reserve(p, 0), SHOAL_OK);
    assert_int_equal(pool_submit(p, &jobs[0]), SHOAL_OK);
    assert_int_equal(pool_queue_len(p), 1);
    assert_int_equal(pool_submit(p, &jobs[1]), SHOAL_EBUSY);
    assert_int_equal(pool_reserve(p, 0), SHOAL_EBUSY);
    pool_close(p);
    assert_int_equal(pool_submit(p, &jobs[1]), SHOAL_ECANCELED);
    pool_submit_reserved(p, &jobs[2]); /* promised before closing */
    gate_open(&g);
    pool_free(p);
    assert_int_equal(atomic_load(&ran), 2);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

static void test_one_flow_leaves_room_for_others(void **state)
{
    (void)state;
    struct gate g = { .open = false };
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    struct pool *p = make(1, 9);
    struct pool_job blocker = { .run = gate_wait, .arg = &g };
    atomic_uint ran = 0;
    static const size_t lens[] = { 5, 2, 1 }; /* half of what is free */
    struct pool_job jobs[16];
    size_t waiting = 0;
    assert_int_equal(pool_submit(p, &blocker), SHOAL_OK);
    mutex_lock(&g.mutex);
    while (g.waiting == 0) {
        cond_wait(&g.cond, &g.mutex);
    }
    mutex_unlock(&g.mutex);
    for (uint64_t flow = 1; flow <= 3; flow++) {
        size_t len = 0;
        enum shoal_err rc = SHOAL_OK;
        while (rc == SHOAL_OK) {
            jobs[waiting] = (struct pool_job){ .run = add_one, .arg = &ran, .turn.flow = flow };
            rc = pool_submit(p, &jobs[waiting]);
            len += rc == SHOAL_OK;
            waiting += rc == SHOAL_OK;
        }
        assert_int_equal(rc, SHOAL_EBUSY);
        assert_int_equal(len, lens[flow - 1]);
    }
    gate_open(&g);
    pool_free(p);
    assert_int_equal(atomic_load(&ran), waiting);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

static void gate_await(struct gate *g, unsigned waiting)
{
    mutex_lock(&g->mutex);
    while (g->waiting != waiting) {
        cond_wait(&g->cond, &g->mutex);
    }
    mutex_unlock(&g->mutex);
}

static void test_one_flow_leaves_threads_to_others(void **state)
{
    (void)state;
    enum { THREADS = 16, KEPT = 2, MANY = 20 };
    struct gate gates[2] = { { .open = false }, { .open = false } };
    struct pool_job jobs[MANY + 2];
    struct pool *p = make(THREADS, 100);
    for (size_t i = 0; i < 2; i++) {
        mutex_init(&gates[i].mutex);
        cond_init(&gates[i].cond);
    }
    for (size_t i = 0; i < MANY; i++) {
        jobs[i] = (struct pool_job){ .run = gate_wait, .arg = &gates[0], .turn.flow = 1 };
        assert_int_equal(pool_submit(p, &jobs[i]), SHOAL_OK);
    }
    gate_await(&gates[0], THREADS - KEPT);
    for (size_t i = 0; i < KEPT; i++) {
        jobs[MANY + i] =
            (struct pool_job){ .run = gate_wait, .arg = &gates[1], .turn.flow = 2 + i };
        assert_int_equal(pool_submit(p, &jobs[MANY + i]), SHOAL_OK);
    }
    gate_await(&gates[1], KEPT); /* though jobs of the first flow came before them */
    assert_int_equal(pool_queue_len(p), MANY - (THREADS - KEPT));
    gate_open(&gates[1]);
    gate_open(&gates[0]);
    while (pool_queue_len(p) > 0) { /* they begin without the pool's being closed */
        sched_yield();
    }
    pool_free(p);
    for (size_t i = 0; i < 2; i++) {
        cond_release(&gates[i].cond);
        mutex_release(&gates[i].mutex);
    }
}

static void test_who_is_refused_is_told_how_long_its_flow_waits(void **state)
{
    (void)state;
    struct clock_manual time;
    struct gate g = { .open = false };
    struct pool *p = NULL;
    struct pool_job jobs[3];
    clock_manual_init(&time, 1000);
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    const struct pool_config config = {
        .name = "test", .threads_len = 1, .queue_len_max = 2, .clock = &time.clock
    };
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    assert_int_equal(pool_retry_after_s(p, 1), 1);
    for (size_t i = 0; i < 3; i++) {
        jobs[i] = (struct pool_job){ .run = gate_wait, .arg = &g, .turn.flow = i };
        assert_int_equal(pool_submit(p, &jobs[i]), SHOAL_OK);
        gate_await(&g, 1);
        clock_manual_advance_ns(&time, 2500000000);
    }
    assert_int_equal(pool_retry_after_s(p, 1), 5);
    assert_int_equal(pool_retry_after_s(p, 2), 3);
    assert_int_equal(pool_retry_after_s(p, 3), 5); /* it has none there: as the next of all */
    gate_open(&g);
    pool_free(p);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

/* Notes in which order jobs ran. */
struct turns {
    struct mutex mutex;
    struct cond cond;
    char order[8];
    size_t len;
};

struct turn {
    struct turns *turns;
    char name;
    uint64_t ran_ns;
};

static void take_turn(void *arg)
{
    struct turn *t = arg;
    mutex_lock(&t->turns->mutex);
    t->ran_ns = clock_mono_ns(clock_real());
    t->turns->order[t->turns->len++] = t->name;
    cond_broadcast(&t->turns->cond);
    mutex_unlock(&t->turns->mutex);
}

static void test_jobs_for_later_run_by_their_time_and_not_before(void **state)
{
    (void)state;
    struct turns turns = { .len = 0 };
    mutex_init(&turns.mutex);
    cond_init(&turns.cond);
    struct turn t[3];
    struct pool_job jobs[3];
    const uint64_t now_ns = clock_mono_ns(clock_real());
    const uint64_t due_ns[3] = { now_ns + 30000000, now_ns + 10000000, now_ns + 20000000 };
    struct pool *p = make(1, 3);
    for (size_t i = 0; i < 3; i++) {
        t[i] = (struct turn){ .turns = &turns, .name = "abc"[i] };
        jobs[i] = (struct pool_job){ .run = take_turn, .arg = &t[i] };
        assert_int_equal(pool_submit_at(p, &jobs[i], due_ns[i]), SHOAL_OK);
    }
    struct pool_job one_more = { .run = take_turn, .arg = &t[0] };
    assert_int_equal(pool_submit(p, &one_more), SHOAL_EBUSY); /* their places are taken */
    mutex_lock(&turns.mutex);
    while (turns.len < 3) {
        cond_wait(&turns.cond, &turns.mutex);
    }
    mutex_unlock(&turns.mutex);
    assert_string_equal(turns.order, "bca");
    for (size_t i = 0; i < 3; i++) {
        assert_true(t[i].ran_ns >= due_ns[i]);
    }
    pool_free(p);
    cond_release(&turns.cond);
    mutex_release(&turns.mutex);
}

static void test_a_job_that_is_withdrawn_does_not_run(void **state)
{
    (void)state;
    struct gate g = { .open = false };
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    atomic_uint ran = 0;
    struct pool *p = make(1, 8);
    struct pool_job blocker = { .run = gate_wait, .arg = &g };
    struct pool_job jobs[4];
    assert_int_equal(pool_submit(p, &blocker), SHOAL_OK);
    mutex_lock(&g.mutex);
    while (g.waiting == 0) {
        cond_wait(&g.cond, &g.mutex);
    }
    mutex_unlock(&g.mutex);
    for (size_t i = 0; i < 4; i++) {
        jobs[i] = (struct pool_job){ .run = add_one, .arg = &ran };
        assert_int_equal(i < 2 ? pool_submit(p, &jobs[i])
                               : pool_submit_at(p, &jobs[i], UINT64_MAX / 2),
                         SHOAL_OK);
    }
    assert_false(pool_withdraw(p, &blocker)); /* it runs */
    assert_true(pool_withdraw(p, &jobs[1]));
    assert_true(pool_withdraw(p, &jobs[2]));
    assert_false(pool_withdraw(p, &jobs[2]));
    assert_int_equal(pool_submit(p, &jobs[1]), SHOAL_OK); /* the queue still has an end */
    gate_open(&g);
    pool_free(p); /* what waits for its time runs now */
    assert_int_equal(atomic_load(&ran), 3);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

struct rival {
    cpu_set_t cpu;
    atomic_bool runs, stop;
    uint64_t cpu_ns; /* that it got */
};

static void compete(void *arg)
{
    struct rival *r = arg;
    assert_int_equal(sched_setaffinity(0, sizeof(r->cpu), &r->cpu), 0);
    const uint64_t begun_ns = clock_thread_cpu_ns();
    atomic_store(&r->runs, true);
    while (!atomic_load(&r->stop)) {
    }
    r->cpu_ns = clock_thread_cpu_ns() - begun_ns;
}

/* On one core, beside a thread that never rests: a fraction of the core, but not next to nothing.
 * What counts is the time that the core gave to both, so other load on the machine is no matter. */
static void test_low_priority_still_makes_progress(void **state)
{
    enum { SHARE_LEAST = 6 };
    const uint64_t busy_ns = 400000000;
    (void)state;
    cpu_set_t before;
    struct rival r = { .stop = false };
    struct pool_job job = { .run = compete, .arg = &r };
    const struct pool_config config = {
        .name = "low", .threads_len = 1, .queue_len_max = 1, .low_priority = true
    };
    struct pool *p = NULL;
    assert_int_equal(sched_getaffinity(0, sizeof(before), &before), 0);
    size_t cpu = 0;
    while (!CPU_ISSET(cpu, &before)) {
        cpu++;
    }
    CPU_ZERO(&r.cpu);
    CPU_SET(cpu, &r.cpu);
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    assert_int_equal(pool_submit(p, &job), SHOAL_OK);
    while (!atomic_load(&r.runs)) {
        sched_yield();
    }
    assert_int_equal(sched_setaffinity(0, sizeof(r.cpu), &r.cpu), 0);
    const uint64_t begun_ns = clock_thread_cpu_ns();
    while (clock_thread_cpu_ns() - begun_ns < busy_ns) {
    }
    atomic_store(&r.stop, true);
    assert_int_equal(sched_setaffinity(0, sizeof(before), &before), 0);
    pool_free(p);
    assert_true(r.cpu_ns >= busy_ns / SHARE_LEAST);
}

static void test_a_guest_has_the_place_of_a_thread(void **state)
{
    (void)state;
    struct gate g = { .open = false };
    struct pool_guest guests[3] = { { .flow = 0 } };
    struct pool_job job = { .run = gate_wait, .arg = &g };
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    struct pool *p = make(2, 1);
    assert_true(pool_enter(p, &guests[0]));
    assert_true(pool_enter(p, &guests[1]));
    assert_false(pool_enter(p, &guests[2]));
    assert_int_equal(pool_submit(p, &job), SHOAL_OK);
    assert_int_equal(pool_reserve(p, 0), SHOAL_EBUSY); /* the job waits */
    pool_leave(p, &guests[0]);
    assert_false(
        pool_enter(p, &guests[2])); /* the place is the job's, whether it has begun or not */
    mutex_lock(&g.mutex);
    while (g.waiting == 0) {
        cond_wait(&g.cond, &g.mutex);
    }
    mutex_unlock(&g.mutex);
    pool_leave(p, &guests[1]);
    gate_open(&g);
    pool_stop(p);
    assert_false(pool_enter(p, &guests[2]));
    pool_free(p);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
}

static void test_guests_of_one_flow_leave_places_to_others(void **state)
{
    enum { THREADS = 8 };
    (void)state;
    struct pool_guest guests[THREADS];
    struct pool *p = make(THREADS, 1);
    for (size_t i = 0; i < THREADS; i++) {
        guests[i].flow = 1;
        assert_int_equal(pool_enter(p, &guests[i]), i < THREADS - 1);
    }
    guests[THREADS - 1].flow = 3;
    assert_true(pool_enter(p, &guests[THREADS - 1]));
    for (size_t i = 0; i < THREADS; i++) {
        pool_leave(p, &guests[i]);
    }
    pool_free(p);
}

static void test_bad_configurations_are_refused(void **state)
{
    (void)state;
    struct pool *p = NULL;
    const struct pool_config none = { .name = "x", .threads_len = 0, .queue_len_max = 1 };
    const struct pool_config many = { .name = "x",
                                      .threads_len = POOL_THREADS_MAX + 1,
                                      .queue_len_max = 1 };
    const struct pool_config no_queue = { .name = "x", .threads_len = 1, .queue_len_max = 0 };
    assert_int_equal(pool_new(&none, &p, NULL), SHOAL_EINVAL);
    assert_int_equal(pool_new(&many, &p, NULL), SHOAL_EINVAL);
    assert_int_equal(pool_new(&no_queue, &p, NULL), SHOAL_EINVAL);
    assert_null(p);
}

static void wait_without_slot(void *arg)
{
    POOL_WAITING();
    gate_wait(arg);
}

static unsigned count_waiting(struct gate *g)
{
    mutex_lock(&g->mutex);
    const unsigned len = g->waiting;
    mutex_unlock(&g->mutex);
    return len;
}

/* Submits `len` jobs of a flow that wait, to a pool with two slots and four places to wait. Expects
 * `begun` of them to begin, and returns whether a job of another flow could begin beside them. */
static bool begins_beside_waiting(uint64_t flow, unsigned len, unsigned begun)
{
    const struct pool_config config = {
        .name = "test", .threads_len = 2, .waiting_max = 4, .queue_len_max = 32
    };
    struct gate g = { .open = false };
    struct pool_job jobs[8];
    struct pool *p = NULL;
    atomic_uint ran = 0;
    mutex_init(&g.mutex);
    cond_init(&g.cond);
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    for (unsigned i = 0; i < len; i++) {
        jobs[i] = (struct pool_job){ .turn.flow = flow, .run = wait_without_slot, .arg = &g };
        assert_int_equal(pool_submit(p, &jobs[i]), SHOAL_OK);
    }
    until(count_waiting(&g) == begun);
    assert_int_equal(pool_queue_len(p), len - begun);
    struct pool_guest guest = { .flow = flow + 2 };
    const bool begins = pool_enter(p, &guest);
    struct pool_job other = { .turn.flow = guest.flow, .run = add_one, .arg = &ran };
    assert_int_equal(pool_submit(p, &other), SHOAL_OK);
    if (begins) {
        pool_leave(p, &guest);
        until(atomic_load(&ran) == 1);
    }
    gate_open(&g);
    pool_free(p);
    assert_int_equal(atomic_load(&ran), 1);
    cond_release(&g.cond);
    mutex_release(&g.mutex);
    return begins;
}

static void test_waiting_jobs_lend_their_slots_up_to_a_bound(void **state)
{
    (void)state;
    assert_true(begins_beside_waiting(0, 4, 4));
    assert_true(begins_beside_waiting(0, 5, 5));
    assert_false(begins_beside_waiting(0, 8, 6));
}

static void test_one_flow_leaves_places_to_wait_to_others(void **state)
{
    (void)state;
    assert_true(begins_beside_waiting(1, 3, 3));
    assert_false(begins_beside_waiting(1, 8, 4));
}

static void test_a_waiting_guest_lends_its_slot_once(void **state)
{
    const struct pool_config config = {
        .name = "test", .threads_len = 1, .waiting_max = 4, .queue_len_max = 1
    };
    atomic_uint ran = 0;
    struct pool_job job = { .run = add_one, .arg = &ran };
    struct pool_guest guest = { 0 };
    struct pool_guest other = { 0 };
    struct pool *p = NULL;
    (void)state;
    assert_false(pool_wait_begin(POOL_WAIT_PEER));
    assert_int_equal(pool_new(&config, &p, NULL), SHOAL_OK);
    assert_true(pool_enter(p, &guest));
    assert_int_equal(pool_submit(p, &job), SHOAL_OK);
    {
        POOL_WAITING();
        assert_false(pool_wait_begin(POOL_WAIT_PEER));
        until(atomic_load(&ran) == 1);
    }
    assert_false(pool_enter(p, &other));
    pool_leave(p, &guest);
    assert_false(pool_wait_begin(POOL_WAIT_PEER));
    pool_free(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_job_runs_once),
        cmocka_unit_test(test_idle_pools_give_their_threads_back_and_still_work),
        cmocka_unit_test(test_all_threads_wake_when_they_are_needed),
        cmocka_unit_test(test_the_queue_is_bounded_and_places_can_be_reserved),
        cmocka_unit_test(test_one_flow_leaves_room_for_others),
        cmocka_unit_test(test_one_flow_leaves_threads_to_others),
        cmocka_unit_test(test_who_is_refused_is_told_how_long_its_flow_waits),
        cmocka_unit_test(test_jobs_for_later_run_by_their_time_and_not_before),
        cmocka_unit_test(test_a_job_that_is_withdrawn_does_not_run),
        cmocka_unit_test(test_low_priority_still_makes_progress),
        cmocka_unit_test(test_a_guest_has_the_place_of_a_thread),
        cmocka_unit_test(test_guests_of_one_flow_leave_places_to_others),
        cmocka_unit_test(test_waiting_jobs_lend_their_slots_up_to_a_bound),
        cmocka_unit_test(test_one_flow_leaves_places_to_wait_to_others),
        cmocka_unit_test(test_a_waiting_guest_lends_its_slot_once),
        cmocka_unit_test(test_bad_configurations_are_refused),
    };
    return cmocka_run_group_tests_name("pool", tests, NULL, NULL);
}
