/* Archives: what is written is read, and no damage passes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/rand.h"
#include "base/tar.h"
#include "server/snapshot/archive.h"
#include "tests/support/dir.h"
#include "tests/support/heap.h"
#include "tests/support/rounds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MEMBER_BYTES 3000u

/* The first was taken away. */
static const struct schema schema = {
    .version = 2,
    .spaces_len = 2,
    .spaces = { { .name = "old", .dim = 3, .distance = DISTANCE_DOT, .first_row = SPACE_GONE },
                { .name = "", .dim = 4, .distance = DISTANCE_COSINE } },
};

struct fixture {
    char dir[256];
    char path[300];
    uint8_t *bytes; /* of a good archive */
    size_t len;
    char sha256[DIGEST_HEX_LEN + 1];
    size_t live;
};

static void put_member(struct archive_writer *w, uint64_t segment, uint64_t bytes, uint8_t fill)
{
    uint8_t data[MEMBER_BYTES];
    const struct snapshot_member m = { .segment = segment, .bytes = bytes };
    memset(data, fill, sizeof(data));
    assert_int_equal(archive_put_member(w, &m, NULL), SHOAL_OK);
    for (uint64_t at = 0; at < bytes; at += 1000) {
        assert_int_equal(
            archive_put(w, data, bytes - at < 1000 ? (size_t)(bytes - at) : 1000, NULL), SHOAL_OK);
    }
}

/* Two collections, of two shards and of one. */
static void write_good(struct fixture *f)
{
    struct archive_writer *w = NULL;
    uint64_t bytes = 0;
    assert_int_equal(archive_writer_new(f->path, 1795600000, &w, NULL), SHOAL_OK);
    assert_int_equal(archive_put_collection(w, SLICE_LIT("a \"b\" \xc3\xa4"),
                                            SLICE_LIT("{\"vectors\":{\"size\":4}}"), &schema, NULL),
                     SHOAL_OK);
    assert_int_equal(
        archive_put_shard(w, &(struct archive_shard){ .applied = 77, .points = 5 }, NULL),
        SHOAL_OK);
    put_member(w, 0, 1, 1);
    put_member(w, 3, 512, 2);
    put_member(w, UINT64_MAX, MEMBER_BYTES, 3);
    assert_int_equal(
        archive_put_shard(
            w, &(struct archive_shard){ .key = "\"cats\"", .applied = 78, .points = 6 }, NULL),
        SHOAL_OK);
    put_member(w, 0, 513, 4);
    assert_int_equal(archive_put_collection(w, SLICE_LIT("c"), SLICE_LIT("{}"), &schema, NULL),
                     SHOAL_OK);
    assert_int_equal(
        archive_put_shard(w, &(struct archive_shard){ .applied = 0, .points = 0 }, NULL), SHOAL_OK);
    put_member(w, 0, 511, 5);
    assert_int_equal(archive_finish(w, &bytes, f->sha256, NULL), SHOAL_OK);
    archive_writer_free(w);
    FILE *file = fopen(f->path, "rb");
    assert_non_null(file);
    f->bytes = malloc(1u << 20);
    assert_non_null(f->bytes);
    f->len = fread(f->bytes, 1, 1u << 20, file);
    fclose(file);
    assert_int_equal(f->len, bytes);
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    assert_int_equal(test_dir_make(f->dir, sizeof(f->dir)), 0);
    (void)snprintf(f->path, sizeof(f->path), "%s/x.snapshot", f->dir);
    f->live = test_heap_live();
    write_good(f);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    const bool leaked = test_heap_live() != f->live;
    test_dir_remove(f->dir);
    free(f->bytes);
    free(f);
    return leaked ? -1 : 0;
}

static void write_bytes(const struct fixture *f, const uint8_t *bytes, size_t len)
{
    FILE *file = fopen(f->path, "wb");
    assert_non_null(file);
    assert_int_equal(fwrite(bytes, 1, len, file), len);
    fclose(file);
}

/* Opens and reads all. */
static enum shoal_err check(const struct fixture *f, struct errbuf *why)
{
    struct archive *a = NULL;
    char sum[DIGEST_HEX_LEN + 1];
    err_clear(why);
    enum shoal_err rc = archive_open(f->path, &a, why);
    if (rc == SHOAL_OK) {
        rc = archive_verify(a, NULL, sum, why);
        if (rc == SHOAL_OK && strcmp(sum, f->sha256) != 0) {
            rc = SHOAL_ECORRUPT;
        }
    } else {
        assert_null(a);
    }
    archive_close(a);
    return rc;
}

static void test_what_is_written_is_read(void **state)
{
    struct fixture *f = *state;
    struct archive *a = NULL;
    size_t len = 0;
    char sum[DIGEST_HEX_LEN + 1];
    uint8_t data[MEMBER_BYTES];
    assert_int_equal(archive_open(f->path, &a, NULL), SHOAL_OK);
    assert_int_equal(archive_verify(a, NULL, sum, NULL), SHOAL_OK);
    assert_string_equal(sum, f->sha256);
    const struct archive_collection *c = archive_collections(a, &len);
    assert_int_equal(len, 2);
    assert_string_equal(c[0].name, "a \"b\" \xc3\xa4");
    assert_string_equal(c[0].settings, "{\"vectors\":{\"size\":4}}");
    assert_true(schema_equal(&c[0].schema, &schema));
    assert_int_equal(c[0].schema.version, 2);
    assert_int_equal(c[0].shards_len, 2);
    assert_null(c[0].shards[0].key);
    assert_string_equal(c[0].shards[1].key, "\"cats\"");
    assert_int_equal(c[0].shards[0].applied, 77);
    assert_int_equal(c[0].shards[0].points, 5);
    assert_int_equal(c[0].shards[0].members_len, 3);
    assert_int_equal(c[0].shards[0].members[2].segment, UINT64_MAX);
    assert_int_equal(c[0].shards[0].members[2].bytes, MEMBER_BYTES);
    assert_int_equal(archive_read(a, c[0].shards[0].offsets[2], data, sizeof(data), NULL),
                     SHOAL_OK);
    for (size_t i = 0; i < sizeof(data); i++) {
        assert_int_equal(data[i], 3);
    }
    archive_close(a);
}

static void test_each_flipped_byte_is_found(void **state)
{
    struct fixture *f = *state;
    struct errbuf why;
    for (size_t i = 0; i < f->len; i += test_rounds(7, 1)) {
        f->bytes[i] ^= (uint8_t)(1u << (i % 8));
        write_bytes(f, f->bytes, f->len);
        assert_int_not_equal(check(f, &why), SHOAL_OK); /* the file's sum knows them all */
        f->bytes[i] ^= (uint8_t)(1u << (i % 8));
    }
    write_bytes(f, f->bytes, f->len);
    assert_int_equal(check(f, &why), SHOAL_OK);
}

static void test_each_cut_is_found(void **state)
{
    struct fixture *f = *state;
    struct errbuf why;
    for (size_t len = 0; len < f->len; len += len % 512 == 0 || len % 512 > 500 ? 1 : 37) {
        write_bytes(f, f->bytes, len);
        assert_int_equal(check(f, &why), SHOAL_ECORRUPT);
        assert_true(why.text[0] != '\0');
    }
    f->bytes = realloc(f->bytes, f->len + 512);
    memset(f->bytes + f->len, 0, 512);
    write_bytes(f, f->bytes, f->len + 512);
    assert_int_equal(check(f, &why), SHOAL_ECORRUPT);
}

/* Headers that another tar program takes and follows. */
static void test_foreign_headers_are_refused(void **state)
{
    struct fixture *f = *state;
    struct errbuf why;
    static const char *const names[] = {
        "/etc/passwd",   "../../x", "c0/s0/state/../x", "c0/s1/state", "c0/s0/segment-1",
        "manifest.json", ""
    };
    uint8_t header[TAR_BLOCK];
    memcpy(header, f->bytes, TAR_BLOCK);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        tar_header(names[i], 1, f->bytes);
        write_bytes(f, f->bytes, f->len);
        assert_int_equal(check(f, &why), SHOAL_ECORRUPT);
    }
    static const uint64_t lengths[] = { 0, 2, 513, 1u << 20, 1ull << 33, 1ull << 62, UINT64_MAX };
    for (size_t i = 0; i < sizeof(lengths) / sizeof(lengths[0]); i++) {
        tar_header("c0/s0/state", lengths[i], f->bytes);
        write_bytes(f, f->bytes, f->len);
        assert_int_equal(check(f, &why), SHOAL_ECORRUPT);
    }
    memcpy(f->bytes, header, TAR_BLOCK);
}

static void test_sizes_of_headers_come_back(void **state)
{
    static const uint64_t sizes[] = { 0,          1,          511,       (1ull << 33) - 1,
                                      1ull << 33, 1ull << 40, UINT64_MAX };
    (void)state;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        uint8_t header[TAR_BLOCK];
        char name[TAR_NAME_MAX];
        uint64_t bytes = 1234;
        tar_header("some/name", sizes[i], header);
        assert_true(tar_header_read(header, name, &bytes));
        assert_string_equal(name, "some/name");
        assert_int_equal(bytes, sizes[i]);
    }
}

static void test_what_is_not_finished_is_gone(void **state)
{
    struct fixture *f = *state;
    struct archive_writer *w = NULL;
    assert_int_equal(archive_writer_new(f->path, 0, &w, NULL), SHOAL_EEXISTS);
    assert_int_equal(unlink(f->path), 0);
    assert_int_equal(archive_writer_new(f->path, 0, &w, NULL), SHOAL_OK);
    assert_int_equal(archive_put_collection(w, SLICE_LIT("x"), SLICE_LIT("{}"), &schema, NULL),
                     SHOAL_OK);
    archive_writer_free(w);
    assert_int_equal(access(f->path, F_OK), -1);
    const atomic_bool cancel = true;
    struct archive *a = NULL;
    char sum[DIGEST_HEX_LEN + 1];
    write_bytes(f, f->bytes, f->len);
    assert_int_equal(archive_open(f->path, &a, NULL), SHOAL_OK);
    assert_int_equal(archive_verify(a, &cancel, sum, NULL), SHOAL_ECANCELED);
    archive_close(a);
}

static void test_failed_allocations_are_told(void **state)
{
    struct fixture *f = *state;
    struct errbuf why;
    enum shoal_err rc = SHOAL_ENOMEM;
    const size_t live = test_heap_live();
    for (size_t nth = 0; rc == SHOAL_ENOMEM && nth < TEST_ALLOCS_MAX; nth++) {
        test_heap_fail_at(nth);
        rc = check(f, &why);
        test_heap_fail_never();
        assert_int_equal(test_heap_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(test_what_is_written_is_read),     CASE(test_each_flipped_byte_is_found),
        CASE(test_each_cut_is_found),           CASE(test_foreign_headers_are_refused),
        CASE(test_sizes_of_headers_come_back),  CASE(test_what_is_not_finished_is_gone),
        CASE(test_failed_allocations_are_told),
    };
    return cmocka_run_group_tests_name("archive", tests, NULL, NULL);
}
