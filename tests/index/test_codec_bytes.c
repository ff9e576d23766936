/* Codes that are not what was encoded: found when they are added or validated, and harmless even
 * when neither found them. And each allocation around codes made to fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/format.h"
#include "index/spill.h"
#include "tests/index/vectors.h"

#define DIM 9
#define ROWS 1500
#define K 10
#define NTH_MAX 5000

static const enum index_codec codecs[] = { INDEX_CODEC_SQ8, INDEX_CODEC_RABITQ, INDEX_CODEC_RABITQ4,
                                           INDEX_CODEC_PQ };

#define CODECS_LEN (sizeof(codecs) / sizeof(codecs[0]))

struct fixture {
    struct test_index t[CODECS_LEN];
    float *v;
};

static struct index_config config_for(enum index_codec codec)
{
    return (struct index_config){
        .kind = INDEX_HNSW,
        .distance = DISTANCE_EUCLID,
        .dim = DIM,
        .m = 4,
        .ef_construction = 20,
        .codec = codec,
        .threads = 1,
        .seed = test_seed(),
    };
}

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    if (f == NULL) {
        return -1;
    }
    f->v = test_vectors(ROWS, DIM, 20, DISTANCE_EUCLID, test_seed());
    for (size_t i = 0; i < CODECS_LEN; i++) {
        struct index_config config = config_for(codecs[i]);
        test_index_init(&f->t[i], &config, f->v, ROWS);
    }
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        test_index_release(&f->t[i]);
    }
    free(f->v);
    free(f);
    return mem_live() == 0 ? 0 : -1;
}

/* A copy in an allocation of exactly its size, so that a read past its end is seen. */
static char *copy_codes(const struct test_index *t, size_t len)
{
    char *codes = malloc(len > 0 ? len : 1);
    assert_non_null(codes);
    memcpy(codes, t->built.codes, len < t->built.codes_len ? len : t->built.codes_len);
    return codes;
}

static struct index *open_plain(const struct test_index *t)
{
    struct index *ix = NULL;
    assert_int_equal(index_open(&t->config, t->vectors, ROWS,
                                slice_make(t->built.bytes, t->built.bytes_len), &ix, NULL),
                     SHOAL_OK);
    return ix;
}

/* Refused, and the index answers as before. */
static void check_refused(const struct test_index *t, struct index *ix, struct slice codes)
{
    struct errbuf why;
    err_clear(&why);
    assert_int_equal(index_add_codes(ix, &t->config, codes, &why), SHOAL_ECORRUPT);
    assert_true(why.text[0] != '\0');
    struct index_stats stats;
    index_stats(ix, &stats);
    assert_int_equal(stats.codes_bytes, 0);
}

static void test_every_flipped_bit_of_the_header_is_found(void **state)
{
    const struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        const struct test_index *t = &f->t[i];
        struct index *ix = open_plain(t);
        assert_true(t->built.codes_len > FORMAT_HEADER_LEN);
        char *codes = copy_codes(t, t->built.codes_len);
        for (size_t bit = 0; bit < (size_t)FORMAT_HEADER_LEN * 8; bit++) {
            codes[bit / 8] = (char)(codes[bit / 8] ^ (1 << (bit % 8)));
            check_refused(t, ix, slice_make(codes, t->built.codes_len));
            codes[bit / 8] = (char)(codes[bit / 8] ^ (1 << (bit % 8)));
        }
        struct index_hit hits[K];
        struct index_query q = { .vector = f->v, .k = K };
        size_t n = 0;
        assert_int_equal(index_search(ix, &q, hits, &n, NULL), SHOAL_OK);
        assert_int_equal(n, K);
        free(codes);
        index_close(ix);
    }
}

static void test_every_truncation_and_growth_is_found(void **state)
{
    const struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        const struct test_index *t = &f->t[i];
        struct index *ix = open_plain(t);
        size_t full = t->built.codes_len;
        for (size_t len = 0; len <= full + 8; len += len < 600 || len + 97 > full ? 1 : 97) {
            if (len != full) {
                char *codes = copy_codes(t, len);
                check_refused(t, ix, slice_make(codes, len));
                free(codes);
            }
        }
        index_close(ix);
    }
}

static void test_codes_of_another_shape_are_refused(void **state)
{
    const struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        const struct test_index *t = &f->t[i];
        for (unsigned change = 0; change < 3; change++) {
            struct index_config other = t->config;
            size_t rows = ROWS;
            other.distance = change == 0 ? DISTANCE_DOT : other.distance;
            other.dim = change == 1 ? DIM - 1 : other.dim;
            rows = change == 2 ? ROWS - 1 : rows;
            char *codes = NULL;
            size_t len = 0;
            assert_int_equal(index_encode(&other, NULL, f->v, rows, NULL, &codes, &len, NULL),
                             SHOAL_OK);
            struct index *ix = open_plain(t);
            check_refused(t, ix, slice_make(codes, len));
            index_close(ix);
            mem_free(codes);
        }
        /* The bytes of the graph are no codes. */
        struct index *ix = open_plain(t);
        check_refused(t, ix, slice_make(t->built.bytes, t->built.bytes_len));
        char *odd = malloc(t->built.codes_len + 4);
        assert_non_null(odd);
        memcpy(odd + 4, t->built.codes, t->built.codes_len);
        assert_int_equal(
            index_add_codes(ix, &t->config, slice_make(odd + 4, t->built.codes_len), NULL),
            SHOAL_EINVAL);
        free(odd);
        index_close(ix);
    }
}

/* Any codes are harmless: wrong answers, but never a read outside (AddressSanitizer watches), never
 * a row that is not allowed, and scores are those of the floats. */
static void test_damaged_codes_never_lead_outside(void **state)
{
    const struct fixture *f = *state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    struct test_share share = { .rand = &rand.source, .share = 0.6 };
    struct index_filter filter;
    test_filter_fill(&filter, ROWS, test_want_share, &share);
    size_t found = 0;
    for (size_t round = 0; round < 300 * CODECS_LEN; round++) {
        const struct test_index *t = &f->t[round % CODECS_LEN];
        struct index *ix = open_plain(t);
        char *codes = copy_codes(t, t->built.codes_len);
        for (size_t hurt = 0; hurt <= round % 90; hurt++) {
            size_t at = FORMAT_HEADER_LEN +
                        (size_t)rand_below(&rand.source, t->built.codes_len - FORMAT_HEADER_LEN);
            codes[at] = (char)(round % 2 == 0 ? 0xff : rand_u64(&rand.source));
        }
        assert_int_equal(
            index_add_codes(ix, &t->config, slice_make(codes, t->built.codes_len), NULL), SHOAL_OK);
        for (size_t i = 0; i < 6; i++) {
            struct index_hit hits[K];
            struct index_query q = {
                .vector = f->v + i * DIM, .k = K, .ef = 20, .filter = i % 2 == 0 ? NULL : &filter
            };
            size_t n = 0;
            size_t true_len = 0;
            assert_int_equal(index_search(ix, &q, hits, &n, NULL), SHOAL_OK);
            (void)test_check_hits(t, &q, hits, n, &true_len);
            q.no_rescore = true;
            assert_int_equal(index_search(ix, &q, hits, &n, NULL), SHOAL_OK);
            for (size_t h = 0; h < n; h++) {
                assert_true(hits[h].row < ROWS && test_allows(q.filter, hits[h].row));
                assert_true(hits[h].score == hits[h].score);
            }
        }
        found += index_validate(ix, NULL) == SHOAL_ECORRUPT;
        index_close(ix);
        free(codes);
    }
    print_message("validate found %zu of %zu damages\n", found, 300 * CODECS_LEN);
    assert_true(found > 0); /* a byte changed into another is no damage that shows */
    free((void *)(uintptr_t)filter.allowed);
}

/* Refuses the n-th allocation. */
struct fault {
    size_t count;
    size_t nth;
};

static bool fault_may_alloc(void *arg, size_t size)
{
    (void)size;
    struct fault *f = arg;
    return f->count++ != f->nth;
}

static void test_each_failed_allocation_is_survived(void **state)
{
    const struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        const struct test_index *t = &f->t[i];
        size_t live = mem_live();
        enum shoal_err built_rc = SHOAL_ENOMEM;
        enum shoal_err search_rc = SHOAL_ENOMEM;
        enum shoal_err encode_rc = SHOAL_ENOMEM;
        size_t nth = 0;
        for (; (built_rc | search_rc | encode_rc) != SHOAL_OK && nth < NTH_MAX; nth++) {
            struct fault fault = { .nth = nth };
            const struct mem_hook hook = { .may_alloc = fault_may_alloc, .arg = &fault };
            struct index_built built;
            struct index_config flat = t->config;
            flat.kind = INDEX_FLAT;
            mem_hook_set(&hook);
            built_rc = index_build(&flat, f->v, ROWS, NULL, &built, NULL);
            mem_hook_set(NULL);
            assert_true(built_rc == SHOAL_OK || built.codes == NULL);
            index_built_release(&built);
            char *codes = NULL;
            size_t len = 0;
            fault.count = 0;
            mem_hook_set(&hook);
            encode_rc = index_encode(&t->config, NULL, f->v, ROWS, NULL, &codes, &len, NULL);
            mem_hook_set(NULL);
            assert_true(encode_rc == SHOAL_OK || codes == NULL);
            mem_free(codes);
            struct index_hit hits[200];
            struct index_query q = { .vector = f->v, .k = 200, .ef = 200 };
            size_t n = 0;
            fault.count = 0;
            mem_hook_set(&hook);
            search_rc = index_search(t->index, &q, hits, &n, NULL);
            mem_hook_set(NULL);
            assert_int_equal(n, search_rc == SHOAL_OK ? 200 : 0);
        }
        assert_true(nth > 2 && nth < NTH_MAX);
        assert_true(mem_live() >= live); /* walkers kept for the next search */
    }
}

static void test_encoding_stops_when_cancelled(void **state)
{
    const struct fixture *f = *state;
    for (size_t i = 0; i < CODECS_LEN; i++) {
        atomic_bool cancel = true;
        char *codes = NULL;
        size_t len = 0;
        assert_int_equal(
            index_encode(&f->t[i].config, NULL, f->v, ROWS, &cancel, &codes, &len, NULL),
            SHOAL_ECANCELED);
        assert_null(codes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_flipped_bit_of_the_header_is_found),
        cmocka_unit_test(test_every_truncation_and_growth_is_found),
        cmocka_unit_test(test_codes_of_another_shape_are_refused),
        cmocka_unit_test(test_damaged_codes_never_lead_outside),
        cmocka_unit_test(test_each_failed_allocation_is_survived),
        cmocka_unit_test(test_encoding_stops_when_cancelled),
    };
    return cmocka_run_group_tests_name("codec_bytes", tests, setup, teardown);
}
