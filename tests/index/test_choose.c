/* An index that is chosen by trial. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/choose.h"
#include "tests/index/vectors.h"

#define DIM 24

static struct index_config config_for(void)
{
    return (struct index_config){ .kind = INDEX_AUTO,
                                  .distance = DISTANCE_EUCLID,
                                  .dim = DIM,
                                  .m = 8,
                                  .ef_construction = 20,
                                  .codec = INDEX_CODEC_AUTO,
                                  .threads = 1,
                                  .seed = 1 };
}

static void test_many_rows_get_what_was_faster(void **state)
{
    (void)state;
    const struct index_config config = config_for();
    float *v = test_vectors(CHOOSE_ROWS_MIN, DIM, 50, config.distance, test_seed());
    struct index_built built;
    assert_int_equal(index_build(&config, v, CHOOSE_ROWS_MIN, NULL, &built, NULL), SHOAL_OK);
    print_message("graph %.1f us, lists %.1f us: %s\n", (double)built.graph_us,
                  (double)built.lists_us, index_kind_name(built.kind));
    assert_true(built.graph_us > 0 && built.lists_us > 0);
    assert_int_equal(built.kind, built.lists_us < built.graph_us ? INDEX_IVF_FLAT : INDEX_HNSW);
    assert_int_equal(built.codec, INDEX_CODEC_SQ8);
    assert_non_null(built.codes);
    /* The bytes are of the kind that it says. */
    struct index_config chosen = config;
    chosen.kind = built.kind;
    struct index *ix = NULL;
    assert_int_equal(index_open(&chosen, v, CHOOSE_ROWS_MIN,
                                slice_make(built.bytes, built.bytes_len), &ix, NULL),
                     SHOAL_OK);
    assert_int_equal(index_validate(ix, NULL), SHOAL_OK);
    index_close(ix);
    index_built_release(&built);
    free(v);
}

static void test_few_rows_get_a_graph(void **state)
{
    (void)state;
    const struct index_config config = config_for();
    float *v = test_vectors(1000, DIM, 5, config.distance, test_seed());
    struct index_built built;
    assert_int_equal(index_build(&config, v, 1000, NULL, &built, NULL), SHOAL_OK);
    assert_int_equal(built.kind, INDEX_HNSW);
    assert_true(built.graph_us == 0 && built.lists_us == 0);
    index_built_release(&built);
    free(v);
}

static void test_lists_with_sketches_need_no_trial(void **state)
{
    (void)state;
    struct index_config config = config_for();
    config.dim = 64;
    float *v = test_vectors(CHOOSE_LISTS_ROWS_MIN, config.dim, 5, config.distance, test_seed());
    for (size_t less = 0; less < 2; less++) {
        struct index_built built;
        assert_int_equal(index_build(&config, v, CHOOSE_LISTS_ROWS_MIN - less, NULL, &built, NULL),
                         SHOAL_OK);
        assert_int_equal(built.kind, less == 0 ? INDEX_IVF_FLAT : INDEX_HNSW);
        assert_true(built.graph_us == 0 && built.lists_us == 0);
        index_built_release(&built);
    }
    free(v);
}

static void test_a_trial_can_be_cancelled(void **state)
{
    (void)state;
    struct index_config config = config_for();
    float *v = test_vectors(CHOOSE_ROWS_MIN, DIM, 5, config.distance, test_seed());
    struct index_built built = { 0 };
    struct errbuf why;
    const atomic_bool cancel = true;
    assert_int_equal(index__choose(&config, v, CHOOSE_ROWS_MIN, &cancel, &built, &why),
                     SHOAL_ECANCELED);
    free(v);
}

static void test_a_wish_is_no_index(void **state)
{
    (void)state;
    struct index_config config = config_for();
    float v[DIM] = { 0 };
    struct index *ix = NULL;
    struct errbuf why;
    assert_int_equal(index_open(&config, v, 1, slice_make("", 0), &ix, &why), SHOAL_EINVAL);
    assert_null(ix);
    enum index_kind kind;
    assert_int_equal(index_kind_parse(slice_from_str(index_kind_name(INDEX_AUTO)), &kind),
                     SHOAL_OK);
    assert_int_equal(kind, INDEX_AUTO);
    enum index_codec codec;
    assert_int_equal(index_codec_parse(slice_from_str(index_codec_name(INDEX_CODEC_AUTO)), &codec),
                     SHOAL_OK);
    assert_int_equal(codec, INDEX_CODEC_AUTO);
    assert_int_equal(index_codec_resolve(codec, INDEX_IVF_FLAT, DISTANCE_COSINE, 100),
                     INDEX_CODEC_RABITQ4);
    assert_int_equal(index_codec_resolve(codec, INDEX_IVF_FLAT, DISTANCE_MANHATTAN, 100),
                     INDEX_CODEC_SQ8);
    assert_int_equal(index_codec_resolve(codec, INDEX_HNSW, DISTANCE_COSINE, 100),
                     INDEX_CODEC_RABITQ4);
    assert_int_equal(index_codec_resolve(codec, INDEX_FLAT, DISTANCE_COSINE, 100),
                     INDEX_CODEC_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_many_rows_get_what_was_faster),
        cmocka_unit_test(test_few_rows_get_a_graph),
        cmocka_unit_test(test_lists_with_sketches_need_no_trial),
        cmocka_unit_test(test_a_trial_can_be_cancelled),
        cmocka_unit_test(test_a_wish_is_no_index),
    };
    return cmocka_run_group_tests_name("choose", tests, NULL, NULL);
}
