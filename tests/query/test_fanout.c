/* Which thread asks which shard of this process: side by side where there are cores for it, and one
 * after the other where another thread would cost more than it helps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "query/channel_ops.h"
#include "query/fanout.h"
#include "tests/support/clock_manual.h"

#define SHARDS 3
/* Enough for any test; what waits for others gives up then, and the test fails. */
#define PATIENCE_NS UINT64_C(20000000000)
#define SECOND_NS UINT64_C(1000000000)

struct fixture;

struct spy {
    struct channel base;
    struct fixture *fixture;
    pthread_t asked_by;
    unsigned place; /* among all calls, in the order of their beginning */
    bool late;      /* each call lasts until its deadline */
};

struct fixture {
    struct spy *spies[SHARDS];
    struct collection *collection;
    struct pool *pool;
    struct arena arena;
    struct query_context ctx;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    unsigned begun;
    unsigned together; /* calls wait until so many have begun */
    bool held;         /* calls of COUNT wait until it is false */
};

static void spy_begin(struct channel *ch, struct channel_call *call)
{
    struct spy *s = (struct spy *)ch;
    struct fixture *f = s->fixture;
    const uint64_t deadline_ns = call->request.deadline_ns;
    const bool counts = call->request.kind == SHARD_COUNT;
    bool in_time = clock_mono_ns(clock_real()) < deadline_ns;
    s->asked_by = pthread_self();
    mutex_lock(&f->mutex);
    s->place = ++f->begun;
    cond_broadcast(&f->changed);
    while (in_time && (s->late || f->begun < f->together || (counts && f->held))) {
        in_time = cond_wait_until(&f->changed, &f->mutex, deadline_ns);
    }
    mutex_unlock(&f->mutex);
    call->result.rc = in_time ? SHOAL_OK : SHOAL_ETIMEOUT;
    channel__finish(call);
}

static void spy_free(struct channel *ch)
{
    mem_free(ch);
}

static const struct channel_ops spy_ops = { .begin = spy_begin, .free = spy_free };
static const struct channel_ops remote_ops = { .is_remote = true,
                                               .begin = spy_begin,
                                               .free = spy_free };

static int setup(void **state)
{
    struct fixture *f = mem_calloc(1, sizeof(*f));
    struct collection_shard shards[SHARDS];
    const struct pool_config pool = { .name = "help", .threads_len = SHARDS, .queue_len_max = 64 };
    if (f == NULL || pool_new(&pool, &f->pool, NULL) != SHOAL_OK) {
        return -1;
    }
    for (size_t i = 0; i < SHARDS; i++) {
        f->spies[i] = mem_calloc(1, sizeof(*f->spies[i]));
        f->spies[i]->base.ops = &spy_ops;
        f->spies[i]->fixture = f;
        shards[i] = (struct collection_shard){ .id = i + 1, .channel = &f->spies[i]->base };
    }
    const struct schema schema = schema_single(2, DISTANCE_DOT);
    const struct collection_config config = { .name = SLICE_LIT("c"),
                                              .schema = &schema,
                                              .shards_len = SHARDS,
                                              .shards = shards,
                                              .helpers = f->pool };
    if (collection_new(&config, &f->collection) != SHOAL_OK) {
        return -1;
    }
    mutex_init(&f->mutex);
    cond_init(&f->changed);
    arena_init(&f->arena, 1u << 20);
    f->ctx = (struct query_context){ .clock = clock_real(),
                                     .deadline_ns = clock_mono_ns(clock_real()) + PATIENCE_NS,
                                     .arena = &f->arena };
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    collection_unref(f->collection);
    pool_free(f->pool); /* helpers that came too late leave before it */
    arena_release(&f->arena);
    cond_release(&f->changed);
    mutex_release(&f->mutex);
    mem_free(f);
    return mem_live() == 0 ? 0 : -1;
}

/* Asks all shards; how many answered. */
static unsigned ask(struct fixture *f, struct arena *arena, enum shard_request_kind kind,
                    uint64_t deadline_ns)
{
    const struct query_context ctx = { .clock = clock_real(),
                                       .deadline_ns = deadline_ns,
                                       .arena = arena };
    const struct shard_request request = { .kind = kind, .deadline_ns = deadline_ns };
    struct fanout fanout;
    unsigned answered = 0;
    assert_int_equal(fanout_ask_all(&fanout, f->collection, &ctx, &request), SHOAL_OK);
    for (size_t i = 0; i < SHARDS; i++) {
        assert_true(fanout_asked(&fanout, i));
        answered += fanout.calls[i].result.rc == SHOAL_OK;
    }
    fanout_release(&fanout);
    return answered;
}

static unsigned asked_by_others(const struct fixture *f)
{
    unsigned n = 0;
    for (size_t i = 0; i < SHARDS; i++) {
        n += !pthread_equal(f->spies[i]->asked_by, pthread_self());
    }
    return n;
}

static uint64_t in_ns(uint64_t ns)
{
    return clock_mono_ns(clock_real()) + ns;
}

/* What calls of a kind are known to take. */
static void expect_us(struct fixture *f, enum shard_request_kind kind, unsigned us)
{
    for (size_t i = 0; i < SHARDS; i++) {
        atomic_store(&f->spies[i]->base.took_us[kind], us);
    }
}

static void need_cores(unsigned n)
{
    if (thread_cores() < n) {
        skip();
    }
}

static void test_shards_are_searched_side_by_side(void **state)
{
    struct fixture *f = *state;
    need_cores(2);
    f->together = 2;
    assert_int_equal(ask(f, &f->arena, SHARD_SEARCH, in_ns(PATIENCE_NS)), SHARDS);
    assert_true(asked_by_others(f) >= 1);
}

static void test_a_late_shard_holds_up_no_other(void **state)
{
    struct fixture *f = *state;
    need_cores(2);
    f->spies[0]->late = true;
    assert_int_equal(ask(f, &f->arena, SHARD_SEARCH, in_ns(500000000)), SHARDS - 1);
}

/* Would wait for a sync of each shard's log otherwise. There is nothing in it for a core to do. */
static void test_all_parts_of_a_write_are_under_way_together(void **state)
{
    struct fixture *f = *state;
    f->together = SHARDS;
    assert_int_equal(ask(f, &f->arena, SHARD_WRITE, in_ns(PATIENCE_NS)), SHARDS);
}

static void test_remote_shards_are_asked_first(void **state)
{
    struct fixture *f = *state;
    f->spies[SHARDS - 1]->base.ops = &remote_ops;
    assert_int_equal(ask(f, &f->arena, SHARD_SEARCH, in_ns(PATIENCE_NS)), SHARDS);
    assert_int_equal(f->spies[SHARDS - 1]->place, 1);
}

static void test_short_searches_stay_on_one_thread(void **state)
{
    struct fixture *f = *state;
    expect_us(f, SHARD_SEARCH, 20);
    assert_int_equal(ask(f, &f->arena, SHARD_SEARCH, in_ns(PATIENCE_NS)), SHARDS);
    assert_int_equal(asked_by_others(f), 0);
}

/* --- a machine that is busy ------------------------------------------------------------------- */

struct occupant {
    struct fixture *fixture;
    struct thread thread;
};

static void occupy(void *arg)
{
    struct fixture *f = ((struct occupant *)arg)->fixture;
    struct arena arena;
    arena_init(&arena, 1u << 20);
    (void)ask(f, &arena, SHARD_COUNT, in_ns(PATIENCE_NS));
    arena_release(&arena);
}

/* All cores but the caller's have a request to work on: nobody is woken for his. */
static void test_a_busy_machine_wakes_nobody(void **state)
{
    struct fixture *f = *state;
    const unsigned others = thread_cores() - 1;
    struct occupant *all = mem_calloc(others + 1, sizeof(*all));
    assert_non_null(all);
    f->held = true;
    expect_us(f, SHARD_COUNT, 1);
    for (unsigned i = 0; i < others; i++) {
        all[i].fixture = f;
        assert_int_equal(thread_start(&all[i].thread, "occupant", occupy, &all[i], NULL), SHOAL_OK);
    }
    mutex_lock(&f->mutex);
    while (f->begun < others) {
        cond_wait(&f->changed, &f->mutex);
    }
    mutex_unlock(&f->mutex);
    assert_int_equal(ask(f, &f->arena, SHARD_SEARCH, in_ns(PATIENCE_NS)), SHARDS);
    assert_int_equal(asked_by_others(f), 0);
    mutex_lock(&f->mutex);
    f->held = false;
    cond_broadcast(&f->changed);
    mutex_unlock(&f->mutex);
    for (unsigned i = 0; i < others; i++) {
        thread_join(&all[i].thread);
    }
    mem_free(all);
}

static void test_time_is_kept_back_for_the_steps_that_follow(void **state)
{
    struct fixture *f = *state;
    struct clock_manual clock;
    clock_manual_init(&clock, SECOND_NS);
    struct query_context ctx = { .clock = &clock.clock, .deadline_ns = 2 * SECOND_NS };
    assert_int_equal(fanout_deadline(f->collection, &ctx), 2 * SECOND_NS); /* It needs them all. */
    struct missing_shards missing = { 0 };
    ctx.partial = &missing;
    assert_int_equal(fanout_deadline(f->collection, &ctx), 2 * SECOND_NS - SECOND_NS / 5);
    ctx.deadline_ns = 60 * SECOND_NS; /* half a second is enough for all of them */
    assert_int_equal(fanout_deadline(f->collection, &ctx), 60 * SECOND_NS - SECOND_NS / 2);
    clock_manual_advance_ns(&clock, 60 * SECOND_NS);
    assert_int_equal(fanout_deadline(f->collection, &ctx), 60 * SECOND_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_shards_are_searched_side_by_side, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_late_shard_holds_up_no_other, setup, teardown),
        cmocka_unit_test_setup_teardown(test_all_parts_of_a_write_are_under_way_together, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_remote_shards_are_asked_first, setup, teardown),
        cmocka_unit_test_setup_teardown(test_short_searches_stay_on_one_thread, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_busy_machine_wakes_nobody, setup, teardown),
        cmocka_unit_test_setup_teardown(test_time_is_kept_back_for_the_steps_that_follow, setup,
                                        teardown),
    };
    return cmocka_run_group_tests_name("fanout", tests, NULL, NULL);
}
