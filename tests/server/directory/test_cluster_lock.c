/* Cluster locks and the jobs of a directory, in a process that is its own cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/job.h"
#include "base/rand.h"
#include "base/scope.h"
#include "server/directory/cluster_lock.h"
#include "server/directory/directory.h"
#include "server/directory/problems.h"
#include "server/directory/record_change.h"
#include "server/engine.h"
#include "tests/support/dir.h"
#include "tests/support/until.h"

#include <stdatomic.h>

static char dir[256];
static struct engine *engine;
static struct directory *directory;
static _Atomic uint64_t skipped_ns; /* of the time of day */

static uint64_t wall_ns(void *arg)
{
    (void)arg;
    return clock_wall_ns(clock_real()) + skipped_ns;
}

static uint64_t deadline_ns(void)
{
    return clock_mono_ns(clock_real()) + (60 * NS_PER_S * test_slowdown());
}

static int open_engine(void **state)
{
    static struct clock clock;
    clock = *clock_real();
    clock.wall_ns = wall_ns;
    (void)state;
    assert_int_equal(test_dir_make(dir, sizeof(dir)), 0);
    const struct engine_config config = { .data_dir = dir,
                                          .roles = ENGINE_NODE | ENGINE_CATALOG,
                                          .url = "",
                                          .clock = &clock,
                                          .rand = rand_system() };
    assert_int_equal(engine_open(&config, &engine, NULL), SHOAL_OK);
    assert_int_equal(engine_wait_ready(engine, deadline_ns(), NULL), SHOAL_OK);
    directory = engine_directory(engine);
    return 0;
}

static int close_engine(void **state)
{
    (void)state;
    engine_close(engine);
    test_dir_remove(dir);
    return 0;
}

static void test_a_lock_is_renewed_and_excludes_others_until_its_release(void **state)
{
    (void)state;
    struct cluster_lock first;
    struct cluster_lock second;
    struct cluster_lock other;
    cluster_lock_init(&first, directory, "work");
    cluster_lock_init(&second, directory, "work");
    cluster_lock_init(&other, directory, "other work");
    assert_int_equal(cluster_lock_try(&first, deadline_ns(), NULL), SHOAL_OK);
    assert_int_equal(cluster_lock_try(&other, deadline_ns(), NULL), SHOAL_OK);
    assert_int_equal(cluster_lock_try(&second, deadline_ns(), NULL), SHOAL_EEXISTS);
    assert_false(cluster_lock_is_held(&second));
    const uint64_t given_ns = cluster_lock_until_ns(&first);
    until(cluster_lock_until_ns(&first) > given_ns);
    cluster_lock_release(&first);
    assert_false(cluster_lock_is_held(&first));
    until(cluster_lock_try(&second, deadline_ns(), NULL) == SHOAL_OK);
    cluster_lock_release(&second);
    cluster_lock_release(&other);
}

static enum shoal_err fail_and_count(void *runs, struct errbuf *why)
{
    ++*(atomic_uint *)runs;
    return err_set(why, SHOAL_EIO, "a secret");
}

static size_t count_problems(void)
{
    SCOPED(arena_release) struct arena arena = arena_make(1U << 20);
    struct problem_list list;
    assert_int_equal(problems_list(directory, &arena, &list), SHOAL_OK);
    for (size_t i = 0; i < list.len; i++) {
        assert_string_equal(list.items[i].subject, "failing");
        assert_string_equal(list.items[i].cause, "it fails: input or output failed");
    }
    return list.len;
}

static void test_a_job_follows_the_catalog_and_only_lasting_failures_are_listed(void **state)
{
    (void)state;
    atomic_uint runs = 0;
    struct job job = { .name = "failing",
                       .run = fail_and_count,
                       .arg = &runs,
                       .group = directory_jobs(directory),
                       .follows_catalog = true,
                       .failure = "it fails" };
    assert_int_equal(job_start(&job, NULL), SHOAL_OK);
    assert_int_equal(job_wait(&job, NULL), SHOAL_EIO);
    const unsigned before = runs;
    assert_int_equal(record_put(directory, "test", SLICE_LIT("a"), SLICE_LIT("{}"), RECORD_ANY,
                                deadline_ns(), NULL),
                     SHOAL_OK);
    until(runs > before);
    assert_int_equal(count_problems(), 0);
    skipped_ns += 601 * NS_PER_S;
    assert_int_equal(count_problems(), 1);
    directory_stop(directory);
    assert_true(job_is_cancelled(&job));
    job_stop(&job);
    assert_int_equal(count_problems(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lock_is_renewed_and_excludes_others_until_its_release),
        cmocka_unit_test(test_a_job_follows_the_catalog_and_only_lasting_failures_are_listed),
    };
    return cmocka_run_group_tests(tests, open_engine, close_engine);
}
