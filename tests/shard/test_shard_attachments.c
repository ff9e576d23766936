/* A large attachment is a file that lives as long as somebody can read it, and whose damage is
 * found. */
#include "tests/shard/test_shard_rig.h"

#include "base/bytes.h"
#include "shard/shard_divergence.h"
#include "shard/shard_private.h"
#include "shard/snapshot.h"
#include "shard/state/state_tables.h"
#include "tests/support/until.h"

#include <unistd.h>

#define BYTES (ATTACHMENT_FILE_BYTES_MIN + 100U)
#define DUMP_MAX (1U << 20)

static struct slice original(uint8_t n)
{
    static char bytes[BYTES];
    memset(bytes, 'a' + n, sizeof(bytes));
    return slice_make(bytes, sizeof(bytes));
}

static const char *in_shard(const struct rig *r, const char *name)
{
    static char path[2 * DISK_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", r->config.dir, name);
    return path;
}

static bool has(const struct rig *r, const char *name)
{
    return access(in_shard(r, name), F_OK) == 0;
}

static void put_file(const struct rig *r, const char *name, struct slice bytes)
{
    assert_int_equal(disk_real()->write_whole(NULL, in_shard(r, name), bytes.data, bytes.len, NULL),
                     SHOAL_OK);
}

static void attach(struct rig *r, uint8_t n)
{
    const struct point_id id = point_id_num(n);
    const struct slice bytes = original(n);
    const struct op op = rig_ids_op(OP_ATTACH, &id, 1, &bytes);
    rig_upsert(r, id, n, "");
    (void)rig_do(r, &op);
}

static enum shoal_err fetch(struct rig *r, uint8_t n, struct errbuf *why)
{
    const struct shard_fetch what = { .attachment = true };
    const struct point_id id = point_id_num(n);
    struct shard_record record;
    struct arena arena;
    arena_init(&arena, 1U << 20);
    const enum shoal_err rc = shard_fetch(r->shard, &id, 1, &what, &arena, &record, why);
    assert_true(rc != SHOAL_OK || slice_equal(record.payload, original(n)));
    arena_release(&arena);
    return rc;
}

/* Returns the state of a snapshot, which the caller releases. */
static struct buf dump(struct rig *r)
{
    struct shard_snapshot *p = NULL;
    struct snapshot_info info;
    struct buf bytes;
    buf_init(&bytes, DUMP_MAX);
    assert_int_equal(shard_snapshot_begin(r->shard, in_shard(r, "scratch"), NULL, NULL, &p, NULL),
                     SHOAL_OK);
    shard_snapshot_info(p, &info);
    assert_int_equal(buf_reserve(&bytes, info.members[0].bytes), SHOAL_OK);
    bytes.len = info.members[0].bytes;
    assert_int_equal(shard_snapshot_read(p, 0, 0, bytes.data, bytes.len, NULL), SHOAL_OK);
    shard_snapshot_end(p);
    return bytes;
}

static enum shoal_err read_dump(void *arg, size_t member, uint64_t offset, void *buf, size_t len,
                                struct errbuf *why)
{
    (void)member;
    (void)why;
    memcpy(buf, ((struct buf *)arg)->data + offset, len);
    return SHOAL_OK;
}

static enum shoal_err install(const struct rig *r, struct buf *bytes, struct errbuf *why)
{
    const struct snapshot_member member = { .bytes = bytes->len };
    const struct snapshot_source source = {
        .read = read_dump, .arg = bytes, .members = &member, .members_len = 1
    };
    struct snapshot_info info;
    struct shard_config config = r->config;
    config.dir = in_shard(r, "copy");
    return shard_snapshot_install(&config, &source, NULL, &info, why);
}

static void test_a_file_goes_after_its_point_and_its_last_reader(void **state)
{
    struct rig *r = *state;
    const uint64_t empty_bytes = rig_info(r).disk_bytes;
    attach(r, 0);
    attach(r, 1);
    assert_true(has(r, "attachments/0") && has(r, "attachments/1"));
    assert_true(rig_info(r).disk_bytes >= empty_bytes + (UINT64_C(2) * BYTES));
    assert_false(shard_attachments_have_dead(r->shard));

    attach(r, 0);
    until(!has(r, "attachments/0"));
    shard__attachments_pin(r->shard);
    rig_delete(r, point_id_num(1));
    assert_int_equal(shard_attachments_erase(r->shard, 1, NULL), SHOAL_ETIMEOUT);
    assert_true(has(r, "attachments/1") && shard_attachments_have_dead(r->shard));
    shard__attachments_unpin(r->shard);
    until(!shard_attachments_have_dead(r->shard));
    assert_false(has(r, "attachments/1"));
    rig_reopen(r);
    assert_int_equal(fetch(r, 0, NULL), SHOAL_OK);
}

static void test_erasure_removes_what_a_crash_has_left(void **state)
{
    struct rig *r = *state;
    attach(r, 0);
    put_file(r, "attachments/1.tmp", original(1));
    put_file(r, "attachments/3", original(1));
    assert_true(shard_attachments_have_dead(r->shard));
    assert_int_equal(shard_attachments_erase(r->shard, 0, NULL), SHOAL_OK);
    assert_false(has(r, "attachments/1.tmp") || has(r, "attachments/3"));
    assert_false(shard_attachments_have_dead(r->shard));
    assert_int_equal(fetch(r, 0, NULL), SHOAL_OK);
}

/* A file in the place of the directory keeps them in LMDB, where earlier versions have them. */
static void test_values_in_lmdb_are_converted_and_stay_the_same_to_others(void **state)
{
    struct rig *r = *state;
    struct shard_digest digests[2];
    put_file(r, "attachments", SLICE_LIT("in the way"));
    attach(r, 0);
    attach(r, 1);
    assert_int_equal(fetch(r, 1, NULL), SHOAL_OK);
    assert_int_equal(shard_digest(r->shard, rig_deadline(), &digests[0], NULL), SHOAL_OK);
    struct buf before = dump(r);

    assert_int_equal(unlink(in_shard(r, "attachments")), 0);
    shard__attachments_open(r->shard);
    until(!atomic_load(&r->shard->attachments.is_converting));
    assert_true(has(r, "attachments/0") && has(r, "attachments/1"));
    assert_int_equal(shard_digest(r->shard, rig_deadline(), &digests[1], NULL), SHOAL_OK);
    assert_int_equal(digests[0].hash, digests[1].hash);
    struct buf after = dump(r);
    assert_true(slice_equal(buf_slice(&before), buf_slice(&after)));
    rig_upsert(r, point_id_num(2), 2, "");
    assert_int_equal(fetch(r, 0, NULL), SHOAL_OK);

    assert_int_equal(install(r, &after, NULL), SHOAL_OK);
    assert_true(has(r, "copy/attachments/0") && has(r, "copy/attachments/1"));
    buf_release(&before);
    buf_release(&after);
}

/* It could otherwise make a shard unlink or serve the file of another point. */
static void test_a_dump_may_not_name_files(void **state)
{
    struct rig *r = *state;
    struct errbuf why = { 0 };
    const char stored[10] = { '~', POINT_ID_NUM };
    attach(r, 0);
    struct buf bytes = dump(r);
    char *key = memmem(bytes.data, bytes.len, stored, sizeof(stored));
    assert_non_null(key);
    key[0] = '!';
    state__seal(slice_make(key, sizeof(stored)), (uint8_t *)key + sizeof(stored) + STATE_SEAL_LEN,
                BYTES);
    assert_int_equal(install(r, &bytes, &why), SHOAL_ECORRUPT);
    assert_non_null(strstr(why.text, "own files"));
    assert_false(has(r, "copy"));
    buf_release(&bytes);
}

static void test_a_damaged_file_is_named_by_all_who_read_it(void **state)
{
    struct rig *r = *state;
    attach(r, 1);
    attach(r, 0);
    for (size_t i = 0; i < 3; i++) {
        struct errbuf why = { 0 };
        struct shard_snapshot *p = NULL;
        struct shard_digest digest;
        put_file(r, "attachments/1", i == 0 ? original(2) : SLICE_LIT("aaaa"));
        assert_true(i < 2 || unlink(in_shard(r, "attachments/1")) == 0);
        assert_int_equal(shard_verify(r->shard, &why), SHOAL_ECORRUPT);
        assert_non_null(strstr(why.text, i < 2 ? "attachments/1 is damaged" : "1 is missing"));
        assert_true(shard_is_damaged(r->shard, &why));
        assert_int_equal(fetch(r, 0, &why), SHOAL_ECORRUPT);
        assert_int_equal(fetch(r, 1, &why), SHOAL_OK);
        assert_int_equal(shard_digest(r->shard, rig_deadline(), &digest, &why), SHOAL_ECORRUPT);
        assert_int_equal(
            shard_snapshot_begin(r->shard, in_shard(r, "scratch"), NULL, NULL, &p, &why),
            SHOAL_ECORRUPT);
    }
    rig_delete(r, point_id_num(0));
    rig_reopen(r);
    rig_verify(r);
}

static void test_the_scrubber_reads_the_files(void **state)
{
    struct rig *r = *state;
    struct attachment_stats stats;
    attach(r, 0);
    r->config.scrub = (struct shard_scrub){ .bytes_per_s = 1U << 30, .every_ms = 1 };
    rig_reopen(r);
    assert_non_null(r->shard);
    until(state_attachments_stats(r->shard->state, &stats, NULL) == SHOAL_OK &&
          stats.scrubbed_ms > 0);
    assert_int_not_equal(rig_info(r).status, SHARD_RED);
    put_file(r, "attachments/0", original(1));
    until(rig_info(r).status == SHARD_RED);
    assert_non_null(strstr(rig_info(r).trouble, "attachments/0"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, rig_setup, rig_teardown)
        TEST(test_a_file_goes_after_its_point_and_its_last_reader),
        TEST(test_erasure_removes_what_a_crash_has_left),
        TEST(test_values_in_lmdb_are_converted_and_stay_the_same_to_others),
        TEST(test_a_dump_may_not_name_files),
        TEST(test_a_damaged_file_is_named_by_all_who_read_it),
        TEST(test_the_scrubber_reads_the_files),
#undef TEST
    };
    return cmocka_run_group_tests_name("shard_attachments", tests, NULL, NULL);
}
