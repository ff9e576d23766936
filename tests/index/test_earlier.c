/* Lists with sketches as earlier versions have written them are searched as they are.
 *
 * earlier/lists-N.bin has ROWS x DIM components in stored order, a signed byte each, and then their
 * index in format N, from `bench_index --kind ivf_flat --codec rabitq4 --nlist 16 --distance Dot`
 * of commit aa38d826 (format 2) and 46dbc9b6 (3). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/format.h"
#include "index/spill.h"
#include "tests/index/vectors.h"

#define ROWS ((size_t)640)
#define DIM 64
#define BYTES_MAX (64u << 10)
#define QUERIES 100

static void open_earlier(struct test_index *t, unsigned version)
{
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/index/earlier/lists-%u.bin", getenv("SHOAL_TEST_FILES"),
                   version);
    FILE *f = fopen(path, "rb");
    assert_non_null(f);
    *t = (struct test_index){ .config = { .kind = INDEX_IVF_FLAT,
                                          .distance = DISTANCE_DOT,
                                          .dim = DIM,
                                          .codec = INDEX_CODEC_RABITQ4 },
                              .rows = ROWS,
                              .vectors = malloc(ROWS * DIM * sizeof(float)),
                              .built.bytes = mem_alloc(BYTES_MAX) };
    struct index_built *b = &t->built;
    for (size_t i = 0; i < ROWS * DIM; i++) {
        t->vectors[i] = (int8_t)fgetc(f);
    }
    b->bytes_len = fread(b->bytes, 1, BYTES_MAX, f);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(((struct format_header *)(void *)b->bytes)->version, version);
    assert_int_equal(index_open(&t->config, t->vectors, ROWS, slice_make(b->bytes, b->bytes_len),
                                &t->index, NULL),
                     SHOAL_OK);
    assert_int_equal(
        index_encode(&t->config, NULL, t->vectors, ROWS, NULL, &b->codes, &b->codes_len, NULL),
        SHOAL_OK);
    assert_int_equal(
        index_add_codes(t->index, &t->config, slice_make(b->codes, b->codes_len), NULL), SHOAL_OK);
}

static void test_they_are_searched_and_ask_to_be_built_again(void **state)
{
    (void)state;
    const struct index_query shape = { .k = 10, .nprobe = 4 };
    for (unsigned version = FORMAT_SKETCHES_VERSION; version <= FORMAT_GUESTS_VERSION; version++) {
        struct test_index t;
        open_earlier(&t, version);
        assert_int_equal(index_validate(t.index, NULL), SHOAL_OK);
        assert_true(index_sketches_len(t.index) > 0);
        assert_true(index_lacks_sketches(t.index, INDEX_CODEC_RABITQ4));
        assert_true(test_recall(&t, t.vectors, QUERIES, &shape) > 0.95);
        test_index_release(&t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_they_are_searched_and_ask_to_be_built_again),
    };
    return cmocka_run_group_tests_name("index_earlier", tests, test_group_setup,
                                       test_group_teardown);
}
