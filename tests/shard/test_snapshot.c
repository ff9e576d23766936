/* A picture of a shard is what the shard was when it began, whatever happens meanwhile; a shard
 * made from it is the same and goes on from there; a damaged one makes none. */
#include "tests/shard/test_shard_world.h"

#include "base/bytes.h"
#include "shard/snapshot.h"
#include "shard/state/state_tables.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define MEMBERS_MAX 16u
#define FLIPS 160

static uint64_t seed;

/* The members' bytes, in memory. */
struct picture {
    struct snapshot_member members[MEMBERS_MAX];
    char *bytes[MEMBERS_MAX]; /* libc's */
    size_t len;
    uint64_t applied, points;
};

static int setup(void **state)
{
    *state = world_new(seed);
    return 0;
}

static int teardown(void **state)
{
    return world_free(*state) ? 0 : -1;
}

/* Two segments with dead rows, growing rows, a payload index. */
static void fill(struct world *w, uint32_t points)
{
    const struct slice definition = SLICE_LIT(
        "{\"field_name\":\"cent\",\"field_schema\":\"integer\"}");
    struct op create = { .kind = OP_CREATE_INDEX, .payloads = &definition };
    world_open_shard(w);
    world_write(w, &create);
    world_upsert(w, 0, points, 1);
    world_optimize(w);
    world_delete(w, 0, points, 7);
    world_upsert(w, points, points + 100, 1);
}

static char *scratch(const struct world *w)
{
    static char path[DISK_PATH_MAX + 64];
    (void)snprintf(path, sizeof(path), "%s/scratch", w->dir.path);
    return path;
}

static struct shard_snapshot *begin(struct world *w)
{
    struct errbuf why = { 0 };
    struct shard_snapshot *p = NULL;
    if (shard_snapshot_begin(w->shard, scratch(w), NULL, NULL, &p, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    return p;
}

/* In pieces of no particular size. */
static void read_all(struct world *w, const struct shard_snapshot *p, struct picture *out)
{
    struct snapshot_info info;
    shard_snapshot_info(p, &info);
    assert_in_range(info.members_len, 1, MEMBERS_MAX);
    *out =
        (struct picture){ .len = info.members_len, .applied = info.applied, .points = info.points };
    for (size_t i = 0; i < out->len; i++) {
        out->members[i] = info.members[i];
        const size_t len = (size_t)out->members[i].bytes;
        out->bytes[i] = malloc(len + 16);
        assert_non_null(out->bytes[i]);
        for (size_t at = 0; at < len;) {
            const size_t wanted = 1 + (size_t)rand_below(&w->rand.source, 100000);
            const size_t n = len - at < wanted ? len - at : wanted;
            assert_int_equal(shard_snapshot_read(p, i, at, out->bytes[i] + at, n, NULL), SHOAL_OK);
            at += n;
        }
        char beyond;
        assert_int_equal(shard_snapshot_read(p, i, len, &beyond, 1, NULL), SHOAL_EINVAL);
    }
}

static void picture_free(struct picture *p)
{
    for (size_t i = 0; i < p->len; i++) {
        free(p->bytes[i]);
    }
}

static void take(struct world *w, struct picture *out)
{
    struct shard_snapshot *p = begin(w);
    read_all(w, p, out);
    shard_snapshot_end(p);
}

static enum shoal_err read_picture(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                   struct errbuf *why)
{
    const struct picture *p = arg;
    (void)why;
    assert_true(member < p->len && offset + len <= p->members[member].bytes);
    memcpy(buf, p->bytes[member] + offset, len);
    return SHOAL_OK;
}

static struct snapshot_source source_of(struct picture *p)
{
    return (struct snapshot_source){
        .read = read_picture, .arg = p, .members = p->members, .members_len = p->len
    };
}

/* The world's shard is closed; from now on it is the one made from the picture, in a directory and
 * a group of its own. */
static enum shoal_err install(struct world *w, struct picture *p, uint64_t id, struct errbuf *why)
{
    const struct snapshot_source source = source_of(p);
    struct snapshot_info info;
    err_clear(why);
    shard_close(w->shard);
    w->shard = NULL;
    w->config.id = id;
    (void)snprintf(w->shard_dir, sizeof(w->shard_dir), "%s/shard-%" PRIu64, w->dir.path, id);
    enum shoal_err rc = shard_snapshot_install(&w->config, &source, NULL, &info, why);
    if (rc == SHOAL_OK) {
        assert_int_equal(info.applied, p->applied);
        assert_int_equal(info.points, p->points);
    }
    return rc;
}

static bool exists(const struct world *w, const char *name)
{
    char path[DISK_PATH_MAX + 64];
    (void)snprintf(path, sizeof(path), "%s/%s", w->shard_dir, name);
    return access(path, F_OK) == 0;
}

/* --- what it holds ---------------------------------------------------------------------------- */

static void test_restored_shard_is_the_same_and_goes_on(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 1000);
    const uint64_t hash = world_hash(w);
    const uint64_t applied = world_info(w).applied_index;
    take(w, &p);
    if (install(w, &p, 8, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    assert_true(exists(w, SNAPSHOT_MARK));
    world_open_shard(w);
    assert_false(exists(w, SNAPSHOT_MARK));
    assert_int_equal(p.applied, applied);
    assert_int_equal(world_hash(w), hash);
    assert_true(world_info(w).applied_index >= applied);
    world_assert_model(w);
    world_delete(w, 1, 1000, 5);
    world_upsert(w, 1100, 1300, 1);
    const uint64_t later = world_hash(w);
    world_reopen(w);
    assert_int_equal(world_hash(w), later);
    world_assert_model(w);
    world_optimize(w);
    world_assert_model(w);
    picture_free(&p);
}

static void test_picture_is_of_the_moment_it_began(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 1000);
    const uint64_t hash = world_hash(w);
    struct shard_snapshot *snapshot = begin(w);
    for (int round = 0; round < 3; round++) { /* the segments of the picture are merged away */
        world_upsert(w, 0, 2000, 1);
        world_delete(w, 0, 2000, 3);
        world_optimize(w);
    }
    assert_true(world_hash(w) != hash);
    read_all(w, snapshot, &p);
    shard_snapshot_end(snapshot);
    const uint64_t files = world_files(w);
    assert_int_equal(files, world_info(w).segments); /* the old ones have gone with the picture */
    if (install(w, &p, 8, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    world_open_shard(w);
    assert_int_equal(world_hash(w), hash);
    picture_free(&p);
}

static void test_picture_outlives_its_shard(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why = { 0 };
    fill(w, 600);
    const uint64_t hash = world_hash(w);
    struct shard_snapshot *snapshot = begin(w);
    shard_close(w->shard);
    w->shard = NULL;
    assert_int_equal(shard_remove(&w->config, &why), SHOAL_OK);
    read_all(w, snapshot, &p);
    shard_snapshot_end(snapshot);
    assert_int_equal(install(w, &p, 8, &why), SHOAL_OK);
    world_open_shard(w);
    assert_int_equal(world_hash(w), hash);
    picture_free(&p);
}

static void test_empty_shard_is_restored(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    world_open_shard(w);
    take(w, &p);
    if (install(w, &p, 8, &why) != SHOAL_OK) {
        fail_msg("%s", why.text);
    }
    world_open_shard(w);
    world_upsert(w, 0, 100, 1);
    world_assert_model(w);
    picture_free(&p);
}

static void test_repeated_operation_is_known_after_the_restore(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 400);
    const uint64_t ops = w->ops;
    take(w, &p);
    assert_int_equal(install(w, &p, 8, &why), SHOAL_OK);
    world_open_shard(w);
    const uint64_t hash = world_hash(w);
    w->ops = ops - 1; /* the last id once more, with other content: answered, not applied */
    world_draw(w, 3);
    world_put(w, &(uint32_t){ 3 }, 1);
    assert_int_equal(world_hash(w), hash);
    picture_free(&p);
}

static void test_log_that_is_lost_after_the_restore_is_missed(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why = { 0 };
    fill(w, 400);
    take(w, &p);
    assert_int_equal(install(w, &p, 8, &why), SHOAL_OK);
    world_open_shard(w);
    world_close(w);
    assert_int_equal(unlink(w->dir.file), 0);
    world_open_log(w);
    assert_int_equal(shard_open(&w->config, &w->shard, &why), SHOAL_ECORRUPT);
    picture_free(&p);
}

/* --- what is refused -------------------------------------------------------------------------- */

/* Nothing is left, and the next try is as good as the first. */
static void expect_refused(struct world *w, struct picture *p, struct errbuf *why)
{
    enum shoal_err rc = install(w, p, 9, why);
    if (rc != SHOAL_ECORRUPT && rc != SHOAL_EUNSUPPORTED) {
        fail_msg("%s: %s", err_text(rc), why->text);
    }
    assert_true(why->text[0] != '\0');
    assert_false(exists(w, ""));
}

static void test_each_flipped_byte_is_found(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 300);
    take(w, &p);
    for (int i = 0; i < FLIPS; i++) {
        const size_t member = (size_t)rand_below(&w->rand.source, p.len);
        const size_t len = (size_t)p.members[member].bytes;
        /* every byte of the head, then anywhere */
        const size_t at = i < 64 ? (size_t)i % len : (size_t)rand_below(&w->rand.source, len);
        const char bit = (char)(1u << rand_below(&w->rand.source, 8));
        p.bytes[member][at] = (char)(p.bytes[member][at] ^ bit);
        expect_refused(w, &p, &why);
        p.bytes[member][at] = (char)(p.bytes[member][at] ^ bit);
    }
    assert_int_equal(install(w, &p, 9, &why), SHOAL_OK);
    picture_free(&p);
}

/* Its checksum fits: it was made so. */
static void test_rows_that_nobody_has_take_no_memory(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 100);
    take(w, &p);
    const struct slice key = SLICE_LIT("shard");
    char *meta = memmem(p.bytes[0], (size_t)p.members[0].bytes, key.data, key.len);
    assert_non_null(meta);
    const size_t len = bytes_get_le32(meta - 4) - STATE_SEAL_LEN;
    uint8_t *value = (uint8_t *)meta + key.len + STATE_SEAL_LEN;
    bytes_put_le64(value + 16, UINT64_C(1) << 40);
    state__seal(key, value, len);
    expect_refused(w, &p, &why);
    assert_non_null(strstr(why.text, "rows are said to grow"));
    picture_free(&p);
}

static void test_each_cut_and_what_is_too_long_is_found(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 300);
    take(w, &p);
    for (int i = 0; i < FLIPS / 4; i++) {
        const size_t member = (size_t)rand_below(&w->rand.source, p.len);
        const uint64_t len = p.members[member].bytes;
        p.members[member].bytes = i < 24 ? (uint64_t)i : rand_below(&w->rand.source, len);
        expect_refused(w, &p, &why);
        p.members[member].bytes = len + 1 + rand_below(&w->rand.source, 15);
        memset(p.bytes[member] + len, i % 2 == 0 ? 0 : 0x55, 16);
        expect_refused(w, &p, &why);
        p.members[member].bytes = len;
    }
    assert_int_equal(install(w, &p, 9, &why), SHOAL_OK);
    picture_free(&p);
}

static void test_members_that_do_not_belong_together_are_refused(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct picture later;
    struct errbuf why;
    fill(w, 300);
    take(w, &p);
    world_upsert(w, 0, 300, 1);
    world_optimize(w);
    take(w, &later);
    assert_true(p.len > 1 && later.len > 1);
    struct picture mixed = p; /* the state of one, the segments of another */
    mixed.members[0] = later.members[0];
    mixed.bytes[0] = later.bytes[0];
    expect_refused(w, &mixed, &why);
    mixed = p; /* a segment too few */
    mixed.len--;
    expect_refused(w, &mixed, &why);
    mixed = p; /* the same one twice */
    mixed.members[mixed.len] = mixed.members[1];
    mixed.bytes[mixed.len] = mixed.bytes[1];
    mixed.len++;
    expect_refused(w, &mixed, &why);
    mixed = p; /* under another's id */
    mixed.members[1].segment += 100;
    expect_refused(w, &mixed, &why);
    mixed = p; /* without a state */
    mixed.members[0].segment = 1;
    expect_refused(w, &mixed, &why);
    picture_free(&p);
    picture_free(&later);
}

static void test_other_vectors_are_a_conflict(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    fill(w, 100);
    take(w, &p);
    w->config.schema = schema_single(WORLD_DIM + 1, DISTANCE_COSINE);
    assert_int_equal(install(w, &p, 9, &why), SHOAL_ECONFLICT);
    assert_false(exists(w, ""));
    picture_free(&p);
}

static void test_damaged_segment_makes_no_picture(void **state)
{
    struct world *w = *state;
    struct shard_snapshot *p = NULL;
    struct errbuf why = { 0 };
    char path[DISK_PATH_MAX + 64];
    fill(w, 500);
    (void)snprintf(path, sizeof(path), "%s/segments/1.mdb", w->shard_dir);
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    fseek(file, 5 * 4096, SEEK_SET); /* behind LMDB's own pages */
    char page[4096];
    assert_int_equal(fread(page, 1, sizeof(page), file), sizeof(page));
    page[2000] = (char)(page[2000] ^ 1);
    fseek(file, 5 * 4096, SEEK_SET);
    assert_int_equal(fwrite(page, 1, sizeof(page), file), sizeof(page));
    fclose(file);
    assert_int_equal(shard_snapshot_begin(w->shard, scratch(w), NULL, NULL, &p, &why),
                     SHOAL_ECORRUPT);
    assert_null(p);
    assert_non_null(strstr(why.text, "checksum"));
}

/* --- what goes wrong -------------------------------------------------------------------------- */

static size_t files_of_world(const struct world *w)
{
    uint64_t n = 0;
    assert_int_equal(disk_real()->list_dir(NULL, w->dir.path, world_count_name, &n, NULL),
                     SHOAL_OK);
    return (size_t)n;
}

static void test_cancelled_leaves_nothing(void **state)
{
    struct world *w = *state;
    struct shard_snapshot *snapshot = NULL;
    struct picture p;
    struct errbuf why = { 0 };
    struct snapshot_info info;
    atomic_bool cancel = true;
    fill(w, 300);
    const size_t files = files_of_world(w);
    assert_int_equal(shard_snapshot_begin(w->shard, scratch(w), NULL, &cancel, &snapshot, &why),
                     SHOAL_ECANCELED);
    assert_int_equal(files_of_world(w), files);
    take(w, &p);
    assert_int_equal(files_of_world(w), files);
    const struct snapshot_source source = source_of(&p);
    w->config.dir = "/proc/nothing/can/be/here";
    assert_int_not_equal(shard_snapshot_install(&w->config, &source, NULL, &info, &why), SHOAL_OK);
    w->config.dir = w->shard_dir;
    shard_close(w->shard);
    w->shard = NULL;
    (void)snprintf(w->shard_dir, sizeof(w->shard_dir), "%s/other", w->dir.path);
    assert_int_equal(shard_snapshot_install(&w->config, &source, &cancel, &info, &why),
                     SHOAL_ECANCELED);
    assert_false(exists(w, ""));
    picture_free(&p);
}

static void test_failed_allocations_leave_nothing(void **state)
{
    struct world *w = *state;
    struct shard_snapshot *snapshot = NULL;
    struct picture p;
    struct errbuf why = { 0 };
    fill(w, 100);
    const size_t files = files_of_world(w);
    enum shoal_err rc = SHOAL_ENOMEM; /* what leaks is found at the end */
    for (long nth = 0; rc == SHOAL_ENOMEM && nth < ALLOCS_MAX; nth++) {
        test_heap_fail_at(nth);
        rc = shard_snapshot_begin(w->shard, scratch(w), NULL, NULL, &snapshot, &why);
        (void)test_heap_fail_never();
        assert_int_equal(files_of_world(w), files);
    }
    assert_int_equal(rc, SHOAL_OK);
    read_all(w, snapshot, &p);
    shard_snapshot_end(snapshot);
    bool failed = true;
    for (long nth = 0; failed && nth < ALLOCS_MAX; nth++) {
        shard_close(w->shard);
        w->shard = NULL;
        test_heap_fail_at(nth);
        rc = install(w, &p, 9, &why);
        failed = test_heap_fail_never();
        if (rc != SHOAL_OK) { /* some allocations can be done without */
            assert_int_equal(rc, SHOAL_ENOMEM);
            assert_false(exists(w, ""));
        } else {
            assert_int_equal(disk_real()->remove_tree(NULL, w->shard_dir, NULL), SHOAL_OK);
        }
    }
    assert_int_equal(rc, SHOAL_OK);
    picture_free(&p);
}

/* Killed at any moment, a directory has its mark and is whole, or has none and is rubbish. */
static void test_killed_while_installing_is_whole_or_without_mark(void **state)
{
    struct world *w = *state;
    struct picture p;
    struct errbuf why;
    unsigned whole = 0;
    unsigned cut = 0;
    fill(w, 1000);
    const uint64_t hash = world_hash(w);
    take(w, &p);
    shard_close(w->shard);
    w->shard = NULL;
    for (uint64_t id = 20; id < 60; id++) {
        const pid_t child = fork();
        assert_true(child >= 0);
        if (child == 0) {
            _exit(install(w, &p, id, &why) == SHOAL_OK ? 0 : 1);
        }
        const uint64_t lives_ns = rand_below(&w->rand.source, 40000000u);
        clock_pause_until(clock_real(), clock_mono_ns(clock_real()) + lives_ns);
        kill(child, SIGKILL);
        assert_int_equal(waitpid(child, NULL, 0), child);
        w->config.id = id;
        (void)snprintf(w->shard_dir, sizeof(w->shard_dir), "%s/shard-%" PRIu64, w->dir.path, id);
        if (!exists(w, SNAPSHOT_MARK)) {
            cut++;
            continue;
        }
        whole++;
        world_open_shard(w);
        assert_int_equal(world_hash(w), hash);
        shard_close(w->shard);
        w->shard = NULL;
    }
    printf("killed: %u cut, %u whole\n", cut, whole);
    picture_free(&p);
}

int main(void)
{
    seed = test_seed();
    test_heap_install();
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_restored_shard_is_the_same_and_goes_on),
        CASE(test_picture_is_of_the_moment_it_began),
        CASE(test_picture_outlives_its_shard),
        CASE(test_empty_shard_is_restored),
        CASE(test_repeated_operation_is_known_after_the_restore),
        CASE(test_log_that_is_lost_after_the_restore_is_missed),
        CASE(test_each_flipped_byte_is_found),
        CASE(test_rows_that_nobody_has_take_no_memory),
        CASE(test_each_cut_and_what_is_too_long_is_found),
        CASE(test_members_that_do_not_belong_together_are_refused),
        CASE(test_other_vectors_are_a_conflict),
        CASE(test_damaged_segment_makes_no_picture),
        CASE(test_cancelled_leaves_nothing),
        CASE(test_failed_allocations_leave_nothing),
        CASE(test_killed_while_installing_is_whole_or_without_mark),
    };
    return cmocka_run_group_tests_name("snapshot", tests, NULL, NULL);
}
