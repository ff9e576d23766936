/* Damage in sealed segments is found in the background, named, and healed where it can be. */
#include "tests/shard/test_shard_world.h"

#include "shard/segment/segment_file.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROWS 2000u
#define NEEDLE 64u

static uint64_t seed;

static int setup(void **state)
{
    struct world *w = world_new(seed);
    *state = w;
    w->config.options.spaces[0].codec = INDEX_CODEC_SQ8;
    w->config.scrub = (struct shard_scrub){ .bytes_per_s = 1u << 30, .every_ms = 1 };
    world_open_shard(w);
    world_upsert(w, 0, ROWS, 1);
    world_optimize(w);
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

static uint64_t segment_id_of(struct world *w)
{
    struct generation *g = shard__pin(w->shard);
    assert_int_equal(g->segments_len, 1);
    const uint64_t id = segment_info(g->segments[0].segment)->id;
    generation_unref(g);
    return id;
}

/* Flips a bit in the file behind `at` bytes, up to so many times; again, and they are as they were.
 */
static void flip_some(const char *path, const void *needle, size_t at, size_t most)
{
    const int fd = open(path, O_RDWR);
    struct stat st;
    assert_true(fd >= 0 && fstat(fd, &st) == 0);
    const size_t len = (size_t)st.st_size;
    char *bytes = malloc(len);
    assert_non_null(bytes);
    assert_int_equal(pread(fd, bytes, len, 0), len);
    char *found = memmem(bytes, len, needle, at);
    assert_non_null(found);
    for (; found != NULL && most > 0; most--) {
        found[at] = (char)(found[at] ^ 0x10);
        assert_int_equal(pwrite(fd, found + at, 1, found - bytes + (long)at), 1);
        found = memmem(found + at, (size_t)(bytes + len - found) - at, needle, at);
    }
    assert_int_equal(close(fd), 0);
    free(bytes);
}

static void flip(const char *path, const void *needle, size_t at)
{
    flip_some(path, needle, at, 1);
}

static void await_red(struct world *w)
{
    until(world_info(w).status == SHARD_RED);
}

static enum shoal_err search(struct world *w, struct errbuf *why)
{
    struct shard_hit hits[10];
    struct shard_plan plan;
    size_t n = 0;
    const struct shard_query q = { .vector = w->points[3].vector,
                                   .k = 10,
                                   .deadline_ns = world_seconds_from_now(60) };
    const enum shoal_err rc = shard_search(w->shard, &q, hits, &n, &plan, why);
    assert_true(rc != SHOAL_OK || world_number(&hits[0].id) == 3);
    return rc;
}

static void test_damaged_vectors_are_named_and_not_served(void **state)
{
    struct world *w = *state;
    char path[DISK_PATH_MAX];
    struct errbuf why = { 0 };
    assert_int_equal(segment_path(w->shard->segments_dir, segment_id_of(w), path), SHOAL_OK);
    flip(path, w->points[5].vector, NEEDLE / 2);
    await_red(w);
    assert_non_null(strstr(world_info(w).trouble, "vectors.0"));
    assert_int_equal(search(w, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "vectors.0"));
    world_reopen(w); /* it is known, and so found at once */
    assert_int_equal(world_info(w).status, SHARD_RED);
    assert_int_equal(search(w, &why), SHOAL_ECORRUPT);
    world_close(w);
    flip(path, w->points[5].vector, NEEDLE / 2);
    world_open_log(w);
    world_open_shard(w);
    world_await_green(w);
    assert_int_equal(search(w, &why), SHOAL_OK);
    world_assert_model(w);
    world_verify(w);
}

/* Whoever asks for the point by its id is told that there is none. */
static void test_a_key_that_was_changed_is_found(void **state)
{
    struct world *w = *state;
    uint8_t key[POINT_ID_KEY_MAX];
    char path[DISK_PATH_MAX + 64];
    struct errbuf why = { 0 };
    const struct point_id id = world_id(7);
    const size_t len = point_id_key(&id, key);
    world_close(w);
    (void)snprintf(path, sizeof(path), "%s/state.mdb", w->shard_dir);
    flip_some(path, key, len - 1, SIZE_MAX); /* the last byte: all keys stay in order */
    world_open_log(w);
    world_open_shard(w);
    await_red(w);
    assert_non_null(strstr(world_info(w).trouble, "state.mdb: a value of p"));
    assert_int_equal(search(w, &why), SHOAL_OK); /* of the others nothing is kept back */
}

/* Flips a bit in the middle of a part of the one segment; `seen` is what lies there then. */
static void damage(struct world *w, enum space_part part, char seen[NEEDLE])
{
    char path[DISK_PATH_MAX];
    struct generation *g = shard__pin(w->shard);
    const struct slice bytes = g->segments[0].segment->spaces[0].parts[part];
    memcpy(seen, bytes.data + bytes.len / 2, NEEDLE);
    assert_int_equal(segment_path(w->shard->segments_dir, segment_id_of(w), path), SHOAL_OK);
    flip(path, seen, NEEDLE - 1);
    memcpy(seen, bytes.data + bytes.len / 2, NEEDLE);
    generation_unref(g);
}

/* Nothing is looked for in the background. */
static void stop_scrubbing(struct world *w)
{
    w->config.scrub = (struct shard_scrub){ .bytes_per_s = 0 };
    world_reopen(w);
}

static void test_a_damaged_index_is_made_anew(void **state)
{
    struct world *w = *state;
    static const enum space_part parts[] = { SPACE_INDEX, SPACE_CODES };
    for (size_t i = 0; i < 2; i++) {
        char seen[NEEDLE];
        struct errbuf why = { 0 };
        const uint64_t deadline_ns = world_seconds_from_now(60);
        const uint64_t id = segment_id_of(w);
        damage(w, parts[i], seen);
        while (segment_id_of(w) == id) {
            assert_int_equal(search(w, &why), SHOAL_OK);
            assert_true(clock_mono_ns(clock_real()) < deadline_ns);
        }
        world_await_green(w);
        world_verify(w);
        world_assert_model(w);
    }
}

/* As if scrubbing had come by. */
static void test_a_check_has_consequences(void **state)
{
    struct world *w = *state;
    char seen[NEEDLE];
    struct errbuf why = { 0 };
    const uint64_t deadline_ns = world_seconds_from_now(60);
    const uint64_t id = segment_id_of(w);
    stop_scrubbing(w);
    damage(w, SPACE_INDEX, seen);
    assert_int_equal(shard_verify(w->shard, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "index.0"));
    assert_non_null(strstr(why.text, "built anew"));
    while (segment_id_of(w) == id) {
        assert_int_equal(search(w, &why), SHOAL_OK);
        assert_true(clock_mono_ns(clock_real()) < deadline_ns);
    }
    world_await_green(w);
    world_verify(w);
    damage(w, SPACE_VECTORS, seen);
    assert_int_equal(shard_verify(w->shard, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "vectors.0"));
    assert_int_equal(world_info(w).status, SHARD_RED);
    assert_int_equal(search(w, &why), SHOAL_ECORRUPT);
    world_reopen(w);
    assert_int_equal(search(w, &why), SHOAL_ECORRUPT);
}

static void test_a_damaged_graph_gets_no_new_codes(void **state)
{
    struct world *w = *state;
    char seen[NEEDLE];
    stop_scrubbing(w);
    damage(w, SPACE_INDEX, seen);
    w->config.options.spaces[0].codec = INDEX_CODEC_NONE;
    shard_set_options(w->shard, &w->config.options);
    world_await_green(w);
    struct generation *g = shard__pin(w->shard);
    const struct segment *segment = g->segments[0].segment;
    const struct slice index = segment->spaces[0].parts[SPACE_INDEX];
    assert_int_equal(segment->m.spaces[0].index.codec, INDEX_CODEC_NONE);
    assert_null(memmem(index.data, index.len, seen, NEEDLE));
    generation_unref(g);
    world_verify(w);
}

static void test_a_picture_waits_for_a_damaged_index(void **state)
{
    struct world *w = *state;
    struct shard_snapshot *p = NULL;
    struct errbuf why = { 0 };
    char scratch[DISK_PATH_MAX + 64];
    char seen[NEEDLE];
    (void)snprintf(scratch, sizeof(scratch), "%s/scratch", w->dir.path);
    stop_scrubbing(w);
    damage(w, SPACE_CODES, seen);
    assert_int_equal(shard_snapshot_begin(w->shard, scratch, NULL, NULL, &p, &why), SHOAL_EBUSY);
    assert_non_null(strstr(why.text, "built anew"));
    world_await_green(w);
    assert_int_equal(shard_snapshot_begin(w->shard, scratch, NULL, NULL, &p, &why), SHOAL_OK);
    shard_snapshot_end(p);
}

/* A restart does not begin from the beginning. */
static void test_what_was_checked_is_kept(void **state)
{
    struct world *w = *state;
    world_close(w);
    w->config.scrub.bytes_per_s = 0;
    world_open_log(w);
    world_open_shard(w);
    struct generation *g = shard__pin(w->shard);
    const uint64_t ms = segment_checked(g->segments[0].segment);
    generation_unref(g);
    const uint64_t now_ms = clock_wall_ns(clock_real()) / 1000000u;
    assert_true(ms > now_ms - 300000u && ms <= now_ms);
}

int main(void)
{
    seed = test_seed();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_damaged_vectors_are_named_and_not_served, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_key_that_was_changed_is_found, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_index_is_made_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_check_has_consequences, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_graph_gets_no_new_codes, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_picture_waits_for_a_damaged_index, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_was_checked_is_kept, setup, teardown),
    };
    return cmocka_run_group_tests_name("shard_scrub", tests, NULL, NULL);
}
