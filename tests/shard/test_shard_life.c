/* Segment life under pressure: writes are held back when building falls behind, what waits says so
 * and goes on by itself, and overwriting leaves neither recall nor disk worse. */
#include "tests/shard/test_shard_world.h"

#include "base/thread.h"
#include "shard/shard_private.h"

static uint64_t seed;

static int setup(void **state)
{
    *state = world_new(seed);
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

static enum shoal_err upsert_one(struct world *w, uint32_t n, uint64_t deadline_ns,
                                 struct errbuf *why)
{
    struct buf b;
    struct shard_written written;
    const struct point_id id = world_id(n);
    const struct vectors vectors = vectors_single(w->points[n].vector);
    const struct slice payload = slice_make(NULL, 0);
    const struct op op = { .kind = OP_UPSERT,
                           .points_len = 1,
                           .points = &id,
                           .of = { { .dim = WORLD_DIM } },
                           .vectors = &vectors,
                           .payloads = &payload };
    buf_init(&b, 1u << 20);
    assert_int_equal(op_encode(&b, &op), SHOAL_OK);
    enum shoal_err rc = shard_write(w->shard, buf_slice(&b), SHARD_VISIBLE, deadline_ns, &written,
                                    why);
    buf_release(&b);
    return rc;
}

static void assert_found(struct world *w, uint32_t n)
{
    struct shard_hit hits[3];
    struct shard_plan plan;
    size_t len = 0;
    const struct shard_query q = { .vector = w->points[n].vector, .k = 3 };
    assert_int_equal(shard_search(w->shard, &q, hits, &len, &plan, NULL), SHOAL_OK);
    for (size_t i = 0; i < len; i++) {
        if (world_number(&hits[i].id) == n) {
            return;
        }
    }
    fail_msg("point %u is not found", n);
}

/* --- pacing ----------------------------------------------------------------------------------- */

static struct disk failing_disk;
static atomic_bool fails;

static enum shoal_err failing_rename(void *arg, const char *from, const char *to,
                                     struct errbuf *why)
{
    return atomic_load(&fails) ? err_set(why, SHOAL_EFULL, "%s: no space left", to)
                               : disk_real()->rename(arg, from, to, why);
}

/* A batch of so many is let through whole; whoever comes after it finds them growing. */
#define GROWING 200u

static void open_without_builders(struct world *w, uint32_t pace_rows)
{
    failing_disk = *disk_real();
    failing_disk.rename = failing_rename;
    atomic_store(&fails, true);
    w->config.disk = &failing_disk;
    w->config.options.seal_rows = pace_rows;
    w->config.options.pace_rows = pace_rows;
    world_open_shard(w);
}

static void test_growing_rows_stay_bounded_under_fast_writes(void **state)
{
    struct world *w = *state;
    w->config.options.seal_rows = 300;
    w->config.options.pace_rows = 300;
    world_open_shard(w);
    uint64_t most = 0;
    const uint64_t begin_ns = clock_mono_ns(clock_real());
    for (uint32_t at = 0; at < 6000; at += 60) {
        world_upsert(w, at, at + 60, 1);
        const struct shard_info info = world_info(w);
        most = info.growing_rows > most ? info.growing_rows : most;
        assert_found(w, at + 59);
    }
    /* Beyond the second line a batch goes through every two seconds, however slow the builders. */
    const uint64_t waits = (clock_mono_ns(clock_real()) - begin_ns) / 2000000000u + 1;
    assert_true(most <= 2 * 300 + 60 * (1 + waits));
    world_await_green(w);
    world_assert_model(w);
}

static void test_writes_beyond_the_second_line_wait_and_are_taken(void **state)
{
    struct world *w = *state;
    open_without_builders(w, GROWING / 2);
    world_upsert(w, 0, GROWING, 1);
    const uint64_t begin_ns = clock_mono_ns(clock_real());
    world_upsert(w, GROWING, 2 * GROWING, 1); /* fails the test where they are refused */
    assert_true(clock_mono_ns(clock_real()) - begin_ns >= 500000000u);
    assert_true(world_info(w).paced_ms >= 500);
    assert_found(w, 2 * GROWING - 1);
    atomic_store(&fails, false);
}

static void test_writes_are_refused_beyond_the_last_line_and_deletes_are_not(void **state)
{
    struct world *w = *state;
    struct errbuf why = { 0 };
    open_without_builders(w, GROWING / 64);
    world_upsert(w, 0, GROWING, 1);
    world_draw(w, 700);
    const uint64_t begin_ns = clock_mono_ns(clock_real());
    assert_int_equal(upsert_one(w, 700, world_seconds_from_now(60), &why), SHOAL_EBUSY);
    assert_non_null(strstr(why.text, "200 rows wait to be indexed"));
    assert_true(clock_mono_ns(clock_real()) - begin_ns < 30000000000ull);
    w->points[700].exists = false;
    world_delete(w, 0, 100, 1);
    assert_found(w, GROWING - 1);
    const struct shard_info info = world_info(w);
    assert_int_equal(info.status, SHARD_GREY);
    assert_int_equal(info.pending_rows, GROWING - 100); /* without the dead */
    assert_true(info.paced_ms > 0);
    world_assert_model(w);
    atomic_store(&fails, false);
    world_await_green(w); /* by itself */
    assert_int_equal(world_info(w).pending_rows, 0);
    world_draw(w, 700);
    assert_int_equal(upsert_one(w, 700, world_seconds_from_now(60), &why), SHOAL_OK);
}

static void test_a_held_back_write_keeps_its_deadline(void **state)
{
    struct world *w = *state;
    struct errbuf why = { 0 };
    open_without_builders(w, GROWING / 64);
    world_upsert(w, 0, GROWING, 1);
    world_draw(w, 700);
    const uint64_t soon_ns = clock_mono_ns(clock_real()) + 20000000u;
    assert_int_equal(upsert_one(w, 700, soon_ns, &why), SHOAL_ETIMEOUT);
    w->points[700].exists = false;
    world_assert_model(w);
}

struct writer {
    struct world *w;
    struct thread thread;
    enum shoal_err rc;
};

static void write_one(void *arg)
{
    struct writer *me = arg;
    me->rc = upsert_one(me->w, 700, world_seconds_from_now(60), NULL);
}

/* --- builders that get no further for now --- */

static struct {
    struct mutex mutex;
    struct cond changed;
    bool held;
} slow;

static enum shoal_err slow_rename(void *arg, const char *from, const char *to, struct errbuf *why)
{
    mutex_lock(&slow.mutex);
    while (slow.held) {
        cond_wait(&slow.changed, &slow.mutex);
    }
    mutex_unlock(&slow.mutex);
    return disk_real()->rename(arg, from, to, why);
}

static void hold_builders(bool held)
{
    mutex_lock(&slow.mutex);
    slow.held = held;
    cond_broadcast(&slow.changed);
    mutex_unlock(&slow.mutex);
}

/* As on a machine that has other work: there will be room, so nothing is refused. */
static void test_a_write_beyond_the_last_line_waits_for_slow_builders(void **state)
{
    struct world *w = *state;
    struct writer writer = { .w = w };
    struct disk slow_disk = *disk_real();
    slow_disk.rename = slow_rename;
    w->config.disk = &slow_disk;
    w->config.options.seal_rows = w->config.options.pace_rows = GROWING / 64;
    world_open_shard(w);
    hold_builders(true);
    world_upsert(w, 0, GROWING, 1);
    world_draw(w, 700);
    assert_int_equal(thread_start(&writer.thread, "writer", write_one, &writer, NULL), SHOAL_OK);
    until(world_info(w).paced_ms >= 2000); /* as long as a batch waits for its turn */
    hold_builders(false);
    thread_join(&writer.thread);
    assert_int_equal(writer.rc, SHOAL_OK);
    assert_found(w, 700);
    shard_close(w->shard); /* before its disk goes */
    w->shard = NULL;
}

/* A node that stops cancels them long before it closes its shards, which waits for its writes. */
static void test_no_write_waits_for_canceled_builds(void **state)
{
    struct world *w = *state;
    struct writer writer = { .w = w };
    struct disk slow_disk = *disk_real();
    slow_disk.rename = slow_rename;
    w->config.disk = &slow_disk;
    w->config.options.seal_rows = w->config.options.pace_rows = GROWING / 64;
    world_open_shard(w);
    hold_builders(true);
    world_upsert(w, 0, GROWING, 1);
    world_draw(w, 700);
    assert_int_equal(thread_start(&writer.thread, "writer", write_one, &writer, NULL), SHOAL_OK);
    until(world_info(w).paced_ms >= 2000); /* as above */
    shard_cancel_builds(w->shard);
    thread_join(&writer.thread);
    assert_int_equal(writer.rc, SHOAL_ECANCELED);
    hold_builders(false);
    shard_close(w->shard); /* before its disk goes */
    w->shard = NULL;
}

static bool is_inside(struct world *w)
{
    mutex_lock(&w->shard->current.lock);
    const bool inside = w->shard->current.readers > 0;
    mutex_unlock(&w->shard->current.lock);
    return inside;
}

static void test_closing_wakes_who_is_held_back(void **state)
{
    struct world *w = *state;
    struct writer writer = { .w = w };
    open_without_builders(w, GROWING / 64);
    world_upsert(w, 0, GROWING, 1);
    world_draw(w, 700);
    assert_int_equal(thread_start(&writer.thread, "writer", write_one, &writer, NULL), SHOAL_OK);
    until(is_inside(w));
    shard_close(w->shard);
    w->shard = NULL;
    thread_join(&writer.thread);
    assert_true(writer.rc == SHOAL_ECANCELED || writer.rc == SHOAL_EBUSY);
}

/* --- deleting under searches -------------------------------------------------------------------
 */

struct deleter {
    struct world *w;
    struct thread thread;
    atomic_bool done;
};

/* The point that every search finds first goes and comes back. */
static void delete_and_write(void *arg)
{
    struct deleter *d = arg;
    while (!atomic_load(&d->done)) {
        world_delete(d->w, 0, 1, 1);
        d->w->points[0].exists = true;
        assert_int_equal(upsert_one(d->w, 0, world_seconds_from_now(60), NULL), SHOAL_OK);
    }
}

static void test_points_that_go_meanwhile_leave_no_gap(void **state)
{
    struct world *w = *state;
    struct deleter d = { .w = w };
    world_open_shard(w);
    world_upsert(w, 0, 2000, 1);
    assert_int_equal(thread_start(&d.thread, "deleter", delete_and_write, &d, NULL), SHOAL_OK);
    for (int i = 0; i < 3000; i++) {
        struct shard_hit hits[10];
        struct shard_plan plan;
        size_t n = 0;
        const struct shard_query q = { .vector = w->points[0].vector,
                                       .k = 10,
                                       .params.exact = true };
        assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
        assert_int_equal(n, 10);
    }
    atomic_store(&d.done, true);
    thread_join(&d.thread);
}

/* --- budget and status ------------------------------------------------------------------------ */

static void test_a_merge_without_a_turn_waits_in_grey(void **state)
{
    struct world *w = *state;
    struct build_budget *budget = NULL;
    struct pool_job none = { .run = NULL };
    const struct build_budget_config config = { .merges_max = 1 };
    const struct build_cost merge = { .merge = true };
    assert_int_equal(build_budget_new(&config, &budget), SHOAL_OK);
    assert_int_equal(build_budget_take(budget, &merge, w->builders, &none, NULL), SHOAL_OK);
    w->config.budget = budget;
    w->config.options.seal_rows = 300;
    w->config.options.pace_rows = 1u << 20;
    world_open_shard(w);
    for (uint32_t i = 0; i < 4; i++) {
        world_upsert(w, i * 300, (i + 1) * 300, 1);
        until(world_info(w).segments > i);
    }
    struct shard_info info;
    until((info = world_info(w)).status == SHARD_GREY); /* sealing went on all the same */
    assert_int_equal(info.pending_segments, 4);
    assert_non_null(strstr(info.trouble, "merging: waits for one of 1 merges"));
    world_reopen(w); /* a parked job is no reason not to close */
    build_budget_give(budget, &merge);
    world_await_green(w);
    assert_int_equal(world_info(w).segments, 1);
    assert_int_equal(world_info(w).pending_segments, 0);
    world_assert_model(w);
    shard_close(w->shard);
    w->shard = NULL;
    build_budget_free(budget);
}

/* Segments of 4,000 rows after merging within so much memory. */
static uint64_t segments_within(struct world *w, uint64_t memory_bytes, bool tenants)
{
    const struct slice index = SLICE_LIT(
        "{\"field_name\":\"who\",\"field_schema\":{\"type\":\"keyword\",\"is_tenant\":true}}");
    const struct build_budget_config config = { .memory_bytes_max = memory_bytes };
    struct op create = { .kind = OP_CREATE_INDEX, .payloads = &index };
    struct build_budget *budget = NULL;
    assert_int_equal(build_budget_new(&config, &budget), SHOAL_OK);
    w->config.budget = budget;
    world_open_shard(w);
    if (tenants) {
        world_write(w, &create);
    }
    for (uint32_t i = 0; i < 5; i++) {
        world_upsert(w, i * 800, (i + 1) * 800, 1);
        world_optimize(w);
    }
    const struct shard_info info = world_info(w);
    assert_int_equal(info.status, SHARD_GREEN);
    world_assert_model(w);
    shard_close(w->shard);
    w->shard = NULL;
    build_budget_free(budget);
    return info.segments;
}

static void test_merges_are_cut_to_the_memory(void **state)
{
    assert_true(segments_within(*state, 1500 * 500, false) > 1); /* 500 bytes a row */
}

static void test_graphs_of_tenants_count_as_memory(void **state)
{
    assert_true(segments_within(*state, 5000 * 500, true) > 1); /* one without them, see below */
}

static void test_merges_use_the_memory_there_is(void **state)
{
    assert_int_equal(segments_within(*state, 5000 * 500, false), 1);
}

/* As many points in so many segments, the growing rows among them, all with the same task. */
static void assert_tasks(struct world *w, size_t segments, uint64_t points, enum shard_task task)
{
    struct arena arena;
    struct shard_segment *list = NULL;
    size_t len = 0;
    arena_init(&arena, 1u << 20);
    assert_int_equal(shard_segments(w->shard, &arena, &list, &len), SHOAL_OK);
    assert_int_equal(len, segments);
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(list[i].task, task);
        assert_false(list[i].running);
        points -= list[i].points;
    }
    assert_int_equal(points, 0);
    arena_release(&arena);
}

static void test_no_room_on_the_disk_shows_and_passes(void **state)
{
    struct world *w = *state;
    struct errbuf why = { 0 };
    struct build_budget *budget = NULL;
    const struct build_budget_config config = { .disk_bytes_max = 64u << 20 };
    assert_int_equal(build_budget_new(&config, &budget), SHOAL_OK);
    w->config.budget = budget;
    world_open_shard(w);
    world_upsert(w, 0, 600, 1);
    build_budget_count_disk(budget, 64 << 20); /* another shard's */
    assert_int_equal(shard_optimize(w->shard, world_seconds_from_now(60), &why), SHOAL_EFULL);
    assert_non_null(strstr(why.text, "600 rows may take"));
    const struct shard_info info = world_info(w);
    assert_int_equal(info.status, SHARD_GREY);
    assert_non_null(strstr(info.trouble, "sealing: "));
    assert_tasks(w, 1, 600, SHARD_TASK_SEAL);
    assert_int_equal(world_files(w), 0);
    build_budget_count_disk(budget, -(64 << 20));
    world_await_green(w); /* by itself */
    assert_int_equal(world_info(w).segments, 1);
    assert_tasks(w, 2, 600, SHARD_TASK_NONE);
    world_assert_model(w);
    shard_close(w->shard);
    w->shard = NULL;
    build_budget_free(budget);
}

/* Less than the most that any new segment may take, and enough for a tenth of one that is there. */
#define ROOM_LEFT (700 << 10)

static void delete_most(struct world *w, uint32_t from, uint32_t to)
{
    for (uint32_t i = 1; i < 10; i++) {
        world_delete(w, from + i, to, 10);
    }
}

/* Four segments of which a tenth lives, and no room to merge what is left of them. */
static struct build_budget *fill_disk(struct world *w)
{
    struct build_budget *budget = NULL;
    struct pool_job none = { .run = NULL };
    const struct build_budget_config config = { .merges_max = 1, .disk_bytes_max = 64u << 20 };
    const struct build_cost merge = { .merge = true };
    assert_int_equal(build_budget_new(&config, &budget), SHOAL_OK);
    assert_int_equal(build_budget_take(budget, &merge, w->builders, &none, NULL), SHOAL_OK);
    w->config.budget = budget;
    w->config.options.seal_rows = 2000;
    world_open_shard(w);
    for (uint32_t i = 0; i < 4; i++) {
        world_upsert(w, i * 2000, (i + 1) * 2000, 1);
        until(world_info(w).segments > i && world_info(w).status != SHARD_YELLOW);
        if (i == 2) { /* what deleting takes of the state's file is counted with the next segment */
            delete_most(w, 0, 6000);
        }
    }
    int64_t room = 0;
    assert_int_equal(build_budget_disk_room(budget, disk_real(), w->shard_dir, &room, NULL),
                     SHOAL_OK);
    build_budget_count_disk(budget, room - ROOM_LEFT); /* another shard's */
    delete_most(w, 6000, 8000);
    build_budget_give(budget, &merge);
    return budget;
}

static void assert_freed(struct world *w, uint64_t before, struct build_budget *budget)
{
    const struct shard_info info = world_info(w);
    assert_int_equal(info.dead_rows, 0);
    assert_true(info.disk_bytes + ROOM_LEFT < before);
    world_assert_model(w);
    shard_close(w->shard);
    w->shard = NULL;
    build_budget_free(budget);
}

static void test_deleting_on_a_full_disk_makes_room_by_itself(void **state)
{
    struct world *w = *state;
    struct build_budget *budget = fill_disk(w);
    const uint64_t before = world_info(w).disk_bytes;
    world_await_green(w);
    assert_freed(w, before, budget);
}

static void test_optimizing_on_a_full_disk_makes_room_at_once(void **state)
{
    struct world *w = *state;
    struct build_budget *budget = fill_disk(w);
    const uint64_t before = world_info(w).disk_bytes;
    world_optimize(w);
    assert_int_equal(world_info(w).segments, 1);
    assert_freed(w, before, budget);
}

/* --- overwriting ------------------------------------------------------------------------------ */

#define QUESTIONS 200

static double recall_now(struct world *w)
{
    const struct world_filter all = { .text = NULL };
    size_t found = 0;
    for (uint32_t i = 0; i < QUESTIONS; i++) {
        struct scan_hit truth[10];
        struct shard_hit hits[10];
        struct shard_plan plan;
        size_t n = 0;
        const float *query = w->points[i * 17].vector;
        const struct shard_query q = { .vector = query, .k = 10 };
        const size_t k = world_truth(w, query, &all, 10, truth);
        assert_int_equal(shard_search(w->shard, &q, hits, &n, &plan, NULL), SHOAL_OK);
        for (size_t j = 0; j < n; j++) {
            found += hits[j].score >= truth[k - 1].score - 1e-6f;
        }
    }
    return (double)found / (QUESTIONS * 10);
}

static void test_overwriting_costs_neither_recall_nor_disk(void **state)
{
    struct world *w = *state;
    w->config.options.seal_rows = 700;
    world_open_shard(w);
    world_upsert(w, 0, WORLD_POINTS, 1);
    world_await_green(w);
    world_optimize(w);
    const double recall = recall_now(w);
    const uint64_t disk = world_info(w).disk_bytes;
    for (uint32_t round = 0; round < test_rounds(3, 5); round++) {
        world_upsert(w, 0, WORLD_POINTS, 1);
    }
    world_optimize(w);
    const struct shard_info info = world_info(w);
    assert_int_equal(info.dead_rows, 0);
    assert_int_equal(info.points, WORLD_POINTS);
    print_message("recall %.4f then %.4f, disk %" PRIu64 " then %" PRIu64 "\n", recall,
                  recall_now(w), disk, info.disk_bytes);
    assert_true(recall_now(w) >= recall - 0.01);
    assert_true(info.disk_bytes <= 2 * disk);
    world_assert_model(w);
}

int main(void)
{
    test_heap_install();
    seed = test_seed();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_growing_rows_stay_bounded_under_fast_writes),
        CASE(test_writes_beyond_the_second_line_wait_and_are_taken),
        CASE(test_writes_are_refused_beyond_the_last_line_and_deletes_are_not),
        CASE(test_a_held_back_write_keeps_its_deadline),
        CASE(test_a_write_beyond_the_last_line_waits_for_slow_builders),
        CASE(test_no_write_waits_for_canceled_builds),
        CASE(test_closing_wakes_who_is_held_back),
        CASE(test_points_that_go_meanwhile_leave_no_gap),
        CASE(test_a_merge_without_a_turn_waits_in_grey),
        CASE(test_merges_are_cut_to_the_memory),
        CASE(test_graphs_of_tenants_count_as_memory),
        CASE(test_merges_use_the_memory_there_is),
        CASE(test_no_room_on_the_disk_shows_and_passes),
        CASE(test_deleting_on_a_full_disk_makes_room_by_itself),
        CASE(test_optimizing_on_a_full_disk_makes_room_at_once),
        CASE(test_overwriting_costs_neither_recall_nor_disk),
    };
    return cmocka_run_group_tests_name("shard life", tests, NULL, NULL);
}
