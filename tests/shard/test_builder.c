/* The builder: what it tries again, and when, by a clock that is turned by hand. */
#include "tests/shard/test_shard_support.h"

#include "shard/upkeep/builder.h"
#include "tests/support/clock_manual.h"

#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SECOND 1000000000ull
#define ROWS 1000u
#define BUILDS_MAX 16u

/* A shard whose rows nobody needs, with builds that take no time. */
struct fixture {
    struct clock_manual clock;
    struct pool *pool;
    struct builder builder;
    struct mutex mutex;
    struct cond built;
    struct generation *generation;
    uint64_t begin_ns;
    uint64_t seconds[BUILDS_MAX]; /* at which builds were begun */
    size_t builds;
    size_t fails; /* of the next builds */
    bool lasts;   /* a build goes on until it is canceled */
    int nice;     /* of the thread of the last build */
    size_t live_before;
};

static struct generation *look(void *arg, struct shard_options *options)
{
    struct fixture *f = arg;
    const struct shard_options defaults = { .seal_rows = ROWS };
    mutex_lock(&f->mutex);
    struct generation *g = generation_ref(f->generation);
    *options = shard_options_fill(defaults, &g->schema);
    mutex_unlock(&f->mutex);
    return g;
}

static enum shoal_err build(void *arg, const struct generation *from, const struct build_plan *plan,
                            const struct shard_options *options, struct errbuf *why)
{
    struct fixture *f = arg;
    struct generation *next = NULL;
    (void)options;
    assert_int_equal(plan->kind, BUILD_SEAL);
    mutex_lock(&f->mutex);
    if (f->builds < BUILDS_MAX) {
        f->seconds[f->builds] = (f->clock.now_ns - f->begin_ns) / SECOND;
    }
    f->builds++;
    f->nice = getpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid));
    enum shoal_err rc = SHOAL_OK;
    if (f->lasts) {
        cond_broadcast(&f->built);
        mutex_unlock(&f->mutex);
        while (!atomic_load(&f->builder.cancel)) {
            sched_yield();
        }
        return err_set(why, SHOAL_ECANCELED, "the build was canceled");
    }
    if (f->fails > 0) {
        f->fails--;
        rc = err_set(why, SHOAL_EIO, "the disk is gone");
    } else {
        assert_int_equal(generation_copy(from, &next), SHOAL_OK);
        assert_int_equal(generation_drop_growing(next, plan->row_end), SHOAL_OK);
        generation_unref(f->generation);
        f->generation = next;
    }
    cond_broadcast(&f->built);
    mutex_unlock(&f->mutex);
    return rc;
}

static void trim(void *arg)
{
    (void)arg;
}

static void ended(void *arg, int lane, enum shoal_err rc, const struct errbuf *why)
{
    (void)arg;
    assert_true(lane >= BUILDER_SEALS && lane < BUILDER_LANES_LEN);
    assert_true(rc == SHOAL_OK || why->text[0] != '\0');
}

static int setup(void **state)
{
    const struct schema schema = schema_single(4, DISTANCE_DOT);
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    f->live_before = mem_live();
    f->begin_ns = 5 * SECOND;
    clock_manual_init(&f->clock, f->begin_ns);
    mutex_init(&f->mutex);
    cond_init(&f->built);
    const struct pool_config pool = {
        .name = "build", .threads_len = 1, .queue_len_max = 4, .clock = &f->clock.clock
    };
    assert_int_equal(pool_new(&pool, &f->pool, NULL), SHOAL_OK);
    assert_int_equal(generation_new(&schema, 0, &f->generation), SHOAL_OK);
    const struct builder_config config = {
        .shard = 7,
        .clock = &f->clock.clock,
        .pool = f->pool,
        .host = { .look = look, .build = build, .trim = trim, .ended = ended, .arg = f },
    };
    builder_init(&f->builder, &config);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    builder_stop(&f->builder);
    builder_release(&f->builder);
    pool_free(f->pool);
    generation_unref(f->generation);
    cond_release(&f->built);
    mutex_release(&f->mutex);
    const bool clean = mem_live() == f->live_before;
    free(f);
    return clean ? 0 : -1;
}

/* So many more rows grow. */
static void grow(struct fixture *f, uint64_t rows)
{
    struct generation *next = NULL;
    mutex_lock(&f->mutex);
    assert_int_equal(generation_copy(f->generation, &next), SHOAL_OK);
    assert_int_equal(generation_skip_to(next, next->next_row + rows), SHOAL_OK);
    generation_unref(f->generation);
    f->generation = next;
    mutex_unlock(&f->mutex);
}

static void await_builds(struct fixture *f, size_t builds)
{
    mutex_lock(&f->mutex);
    while (f->builds < builds) {
        cond_wait(&f->built, &f->mutex);
    }
    mutex_unlock(&f->mutex);
}

static void test_a_failed_build_is_tried_again_later_and_later(void **state)
{
    struct fixture *f = *state;
    static const uint64_t expected[] = { 0, 1, 3, 7, 15, 31, 63, 123, 183 };
    const size_t len = sizeof(expected) / sizeof(expected[0]);
    grow(f, ROWS);
    f->fails = len - 1;
    builder_wake(&f->builder);
    await_builds(f, len);
    assert_memory_equal(f->seconds, expected, sizeof(expected));
}

static void test_a_success_ends_the_row_of_failures(void **state)
{
    struct fixture *f = *state;
    grow(f, ROWS);
    f->fails = 2;
    builder_wake(&f->builder);
    await_builds(f, 3);
    assert_int_equal(builder_finish(&f->builder, 0, 0, NULL), SHOAL_OK); /* it is idle */
    mutex_lock(&f->mutex);
    f->fails = 1;
    mutex_unlock(&f->mutex);
    grow(f, ROWS);
    builder_wake(&f->builder);
    await_builds(f, 5);
    assert_int_equal(f->seconds[3], 3);
    assert_int_equal(f->seconds[4], 4);
}

static void test_finishing_seals_few_rows_and_tells_what_failed(void **state)
{
    struct fixture *f = *state;
    struct errbuf why = { 0 };
    struct shard_options options;
    struct builder_report report;
    grow(f, 10);
    builder_wake(&f->builder); /* they are not worth a segment */
    f->fails = SIZE_MAX;
    assert_int_equal(builder_finish(&f->builder, 10, 0, &why), SHOAL_EIO);
    assert_string_equal(why.text, "the disk is gone");
    mutex_lock(&f->mutex);
    f->fails = 0;
    mutex_unlock(&f->mutex);
    while (builder_finish(&f->builder, 10, 0, NULL) != SHOAL_OK) {
        /* one that began before may still fail */
    }
    struct generation *g = look(f, &options);
    builder_report(&f->builder, g, &options, &report);
    assert_int_equal(report.plans[BUILDER_SEALS].kind, BUILD_NOTHING);
    assert_false(report.goes_on);
    assert_string_equal(report.trouble, "");
    generation_unref(g);
}

/* Two shards share a thread. They close one after the other, but the end of the first one's build
 * must not begin one of the second. */
static void test_no_build_begins_once_all_are_canceled(void **state)
{
    struct fixture *f = *state;
    struct fixture other = { .lasts = true };
    struct builder_config config = f->builder.config;
    clock_manual_init(&other.clock, f->begin_ns);
    mutex_init(&other.mutex);
    cond_init(&other.built);
    config.host.arg = &other;
    builder_init(&other.builder, &config);
    f->lasts = true;
    grow(f, ROWS);
    other.generation = generation_ref(f->generation);
    builder_wake(&f->builder);
    await_builds(f, 1);
    builder_wake(&other.builder);
    builder_cancel(&other.builder);
    builder_cancel(&f->builder);
    builder_stop(&f->builder);
    builder_stop(&other.builder);
    assert_int_equal(f->builds, 1);
    assert_int_equal(other.builds, 0);
    builder_release(&other.builder);
    generation_unref(other.generation);
    cond_release(&other.built);
    mutex_release(&other.mutex);
}

/* Until the thread that builds has looked whether there is more to do. */
static void await_rest(struct fixture *f, struct builder *b)
{
    struct shard_options options;
    struct builder_report report = { .goes_on = true };
    while (report.goes_on) {
        struct generation *g = look(f, &options);
        builder_report(b, g, &options, &report);
        generation_unref(g);
        sched_yield();
    }
}

static void test_a_build_that_is_awaited_has_the_priority_of_who_waits(void **state)
{
    struct fixture *f = *state;
    struct builder b;
    struct builder_config config = f->builder.config;
    struct pool_config pool = { .name = "low",
                                .threads_len = 1,
                                .queue_len_max = 4,
                                .low_priority = true,
                                .clock = &f->clock.clock };
    const int own = getpriority(PRIO_PROCESS, (id_t)syscall(SYS_gettid));
    assert_int_equal(pool_new(&pool, &config.pool, NULL), SHOAL_OK);
    pool.low_priority = false;
    assert_int_equal(pool_new(&pool, &config.awaited, NULL), SHOAL_OK);
    builder_init(&b, &config);
    grow(f, ROWS);
    builder_wake(&b);
    await_builds(f, 1);
    assert_true(f->nice > own || own == PRIO_MAX - 1); /* nothing is below the lowest */
    await_rest(f, &b);
    grow(f, 10);
    assert_int_equal(builder_finish(&b, ROWS + 10, 0, NULL), SHOAL_OK);
    assert_int_equal(f->builds, 2);
    assert_int_equal(f->nice, own);
    builder_stop(&b);
    builder_release(&b);
    pool_free(config.awaited);
    pool_free(config.pool);
}

int main(void)
{
    test_heap_install();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_a_failed_build_is_tried_again_later_and_later),
        CASE(test_a_success_ends_the_row_of_failures),
        CASE(test_finishing_seals_few_rows_and_tells_what_failed),
        CASE(test_no_build_begins_once_all_are_canceled),
        CASE(test_a_build_that_is_awaited_has_the_priority_of_who_waits),
    };
    return cmocka_run_group_tests_name("builder", tests, NULL, NULL);
}
