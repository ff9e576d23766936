/* Small writes stay out of state.mdb. A crash loses none of them, and a log that has lost them is
 * reported. A crash is a copy of the files that takes their place after the closing. */
#include "tests/shard/test_shard_rig.h"

#include "shard/shard_private.h"

#include <glob.h>
#include <unistd.h>

#define FILES_MAX 3

struct image {
    glob_t paths;
    struct buf bytes[FILES_MAX];
};

static void image_take(struct rig *r, struct image *out)
{
    char pattern[DISK_PATH_MAX * 2];
    const struct disk *disk = disk_real();
    (void)snprintf(pattern, sizeof(pattern), "%s/{log.mdb,shards/7/{state.mdb,journal}}",
                   r->dir.path);
    assert_int_equal(glob(pattern, GLOB_BRACE, NULL, &out->paths), 0);
    for (size_t i = 0; i < out->paths.gl_pathc; i++) {
        out->bytes[i] = buf_make(64U << 20);
        assert_int_equal(disk->read_whole(disk->arg, out->paths.gl_pathv[i], &out->bytes[i], NULL),
                         SHOAL_OK);
    }
}

/* Puts back the first `len` files. The log is the first. */
static void image_put(struct rig *r, struct image *image, size_t len)
{
    const struct disk *disk = disk_real();
    rig_close(r);
    rig_lower_close(r);
    for (size_t i = 0; i < image->paths.gl_pathc; i++) {
        if (i < len) {
            assert_int_equal(disk->write_whole(disk->arg, image->paths.gl_pathv[i],
                                               image->bytes[i].data, image->bytes[i].len, NULL),
                             SHOAL_OK);
        }
        buf_release(&image->bytes[i]);
    }
    globfree(&image->paths);
    rig_lower_open(r);
}

static void crash(struct rig *r)
{
    struct image image;
    image_take(r, &image);
    image_put(r, &image, FILES_MAX);
}

static const char *journal_of(const struct rig *r)
{
    static char path[DISK_PATH_MAX * 2];
    (void)snprintf(path, sizeof(path), "%s/journal", r->shard_dir);
    return path;
}

/* It leaves nothing that was not synced. */
static void cut_power(struct rig *r)
{
    crash(r);
    assert_int_equal(unlink(journal_of(r)), 0);
}

static uint64_t commits_of(struct rig *r)
{
    return store_commits(state_store(r->shard->state));
}

static void upsert_each(struct rig *r, uint64_t first, uint64_t end)
{
    for (uint64_t i = first; i < end; i++) {
        rig_upsert(r, point_id_num(i), i, "{\"a\":1}");
    }
}

static void expect_refusal(struct rig *r, const char *text)
{
    struct errbuf why;
    assert_int_equal(rig_try_open(r, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, text));
}

static uint64_t stand_still(void *arg)
{
    (void)arg;
    return 1;
}

/* With a real clock a slow machine would commit sooner. */
static int setup(void **state)
{
    static struct clock still;
    struct rig *r = calloc(1, sizeof(*r));
    assert_non_null(r);
    rig_init(r);
    still = *clock_real();
    still.mono_ns = stand_still;
    r->config.clock = &still;
    r->config.flush_ms = UINT32_MAX;
    rig_open(r);
    *state = r;
    return 0;
}

static void test_small_writes_commit_nothing_and_outlive_a_crash(void **state)
{
    struct rig *r = *state;
    const uint64_t commits = commits_of(r);
    upsert_each(r, 0, 2);
    rig_delete(r, point_id_num(0));
    assert_int_equal(commits_of(r), commits);
    cut_power(r);
    rig_open(r);
    rig_expect_none(r, point_id_num(0));
    rig_expect(r, point_id_num(1), 1, "{\"a\":1}");
    rig_verify(r);
}

static void test_a_large_batch_is_committed_at_once(void **state)
{
    struct rig *r = *state;
    const uint64_t commits = commits_of(r);
    rig_upsert_many(r, 0, 4000);
    assert_true(commits_of(r) > commits);
}

static void test_time_flushes(void **state)
{
    struct rig *r = *state;
    r->config.flush_ms = 1;
    rig_reopen(r);
    upsert_each(r, 0, 1);
    for (const uint64_t until_ns = rig_deadline(); commits_of(r) == 0;) {
        clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + NS_PER_MS);
        assert_true(clock_mono_ns(clock_real()) < until_ns);
    }
}

static void test_closing_flushes(void **state)
{
    struct rig *r = *state;
    upsert_each(r, 0, 2);
    const uint64_t applied = shard_applied(r->shard);
    rig_close(r);
    assert_int_equal(log_store_cut(r->log, r->config.id, applied, NULL), SHOAL_OK);
    assert_int_equal(access(journal_of(r), F_OK), -1);
    rig_open(r);
    assert_int_equal(rig_count(r, "{}"), 2);
}

static void test_what_a_checkpoint_lets_go_is_in_the_file(void **state)
{
    struct rig *r = *state;
    uint64_t durable = 0;
    upsert_each(r, 0, 2);
    assert_int_equal(r->shard->machine.checkpoint(r->shard, &durable, NULL), SHOAL_OK);
    assert_int_equal(durable, shard_applied(r->shard));
    upsert_each(r, 2, 4);
    cut_power(r);
    assert_int_equal(log_store_cut(r->log, r->config.id, durable, NULL), SHOAL_OK);
    rig_open(r);
    assert_int_equal(rig_count(r, "{}"), 4);
}

static void test_a_log_that_was_cut_too_early_is_reported(void **state)
{
    struct rig *r = *state;
    upsert_each(r, 0, 2);
    const uint64_t applied = shard_applied(r->shard);
    cut_power(r);
    assert_int_equal(log_store_cut(r->log, r->config.id, applied, NULL), SHOAL_OK);
    expect_refusal(r, "what lies between is lost");
}

/* That is what the rescue of a log makes of entries in a damaged page. */
static void test_after_a_kill_no_applied_entry_is_needed_of_the_log(void **state)
{
    struct rig *r = *state;
    upsert_each(r, 0, 300);
    const uint64_t applied = shard_applied(r->shard);
    crash(r);
    assert_int_equal(log_store_cut(r->log, r->config.id, applied, NULL), SHOAL_OK);
    rig_open(r);
    assert_int_equal(rig_count(r, "{}"), 300);
}

static void test_the_log_has_what_a_damaged_journal_lacks(void **state)
{
    struct rig *r = *state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (uint64_t round = 0; round < 20; round++) {
        struct image image;
        upsert_each(r, 5 * round, (5 * round) + 5);
        image_take(r, &image);
        struct buf *journal = &image.bytes[2];
        const size_t at = rand_below(&rand.source, journal->len);
        journal->data[at] ^= 1;
        journal->len = round % 2 == 0 ? at : journal->len;
        image_put(r, &image, FILES_MAX);
        rig_open(r);
        assert_int_equal(rig_count(r, "{}"), (5 * round) + 5);
        rig_verify(r);
    }
}

static void test_a_log_without_its_end_is_reported(void **state)
{
    struct rig *r = *state;
    struct image older;
    upsert_each(r, 0, 1);
    image_take(r, &older);
    rig_delete(r, point_id_num(0));
    crash(r);
    image_put(r, &older, 1);
    expect_refusal(r, "they are not of the same time");
    expect_refusal(r, "they are not of the same time");
}

static void test_a_lost_log_is_reported_though_the_file_has_no_write(void **state)
{
    struct rig *r = *state;
    upsert_each(r, 0, 1);
    crash(r);
    assert_int_equal(log_store_drop(r->log, r->config.id, NULL), SHOAL_OK);
    expect_refusal(r, "they are not of the same time");
}

static enum shoal_err count_as_a_client(struct rig *r, struct shard_answer *out)
{
    SCOPED(arena_release) struct arena arena = arena_make(1U << 20);
    struct shard_request q = { .kind = SHARD_COUNT };
    return shard_answer(r->shard, &q, &arena, out);
}

static void test_without_a_segment_no_deleted_point_comes_back(void **state)
{
    struct rig *r = *state;
    struct shard_answer answer;
    char path[DISK_PATH_MAX * 2];
    char aside[DISK_PATH_MAX * 2];
    upsert_each(r, 0, 3);
    rig_optimize(r);
    rig_delete(r, point_id_num(0));
    cut_power(r);
    (void)snprintf(path, sizeof(path), "%s/segments/1.mdb", r->shard_dir);
    (void)snprintf(aside, sizeof(aside), "%s/aside", r->dir.path);
    assert_int_equal(rename(path, aside), 0);
    rig_open(r);
    assert_int_equal(count_as_a_client(r, &answer), SHOAL_ECORRUPT);
    assert_non_null(strstr(answer.why.text, "its last writes cannot be applied"));
    assert_int_equal(rename(aside, path), 0);
    rig_reopen(r);
    assert_int_equal(count_as_a_client(r, &answer), SHOAL_OK);
    assert_int_equal(rig_count(r, "{}"), 2);
}

int main(void)
{
    test_heap_install();
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, rig_teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_small_writes_commit_nothing_and_outlive_a_crash),
        TEST(test_a_large_batch_is_committed_at_once),
        TEST(test_time_flushes),
        TEST(test_closing_flushes),
        TEST(test_what_a_checkpoint_lets_go_is_in_the_file),
        TEST(test_a_log_that_was_cut_too_early_is_reported),
        TEST(test_after_a_kill_no_applied_entry_is_needed_of_the_log),
        TEST(test_the_log_has_what_a_damaged_journal_lacks),
        TEST(test_a_log_without_its_end_is_reported),
        TEST(test_a_lost_log_is_reported_though_the_file_has_no_write),
        TEST(test_without_a_segment_no_deleted_point_comes_back),
    };
    return cmocka_run_group_tests_name("shard overlay", tests, NULL, NULL);
}
