/* Indexes over packed vectors: built from floats, searched where they lie. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/scan.h"
#include "tests/index/vectors.h"

#define ROWS 2500
#define DIM 37 /* no multiple of anything that a kernel takes at a time */
#define K 10
#define QUERIES 50

struct packed_index {
    struct index_config config;
    struct index_built built;
    struct packed vectors; /* in stored order */
    char *bytes;
    float *floats; /* the same opened, in stored order */
    struct index *index;
    struct index *over_floats; /* the same graph or lists, and codes */
};

/* Draws rows that the element can hold. */
static void draw(enum element e, enum distance d, char *to)
{
    float *v = test_vectors(ROWS, DIM, 60, d, test_seed());
    for (size_t i = 0; e == ELEMENT_U8 && i < (size_t)ROWS * DIM; i++) {
        v[i] = fminf(fmaxf(roundf(128 + v[i] * (d == DISTANCE_COSINE ? 300 : 50)), 0), 255);
    }
    element_pack(e, v, (size_t)ROWS * DIM, to);
    free(v);
}

static struct index *open_over(const struct packed_index *t, const struct index_config *config,
                               const void *vectors)
{
    struct index *ix = NULL;
    const struct slice bytes = slice_make(t->built.bytes, t->built.bytes_len);
    assert_int_equal(index_open(config, vectors, ROWS, bytes, &ix, NULL), SHOAL_OK);
    if (config->codec != INDEX_CODEC_NONE) {
        const struct slice codes = slice_make(t->built.codes, t->built.codes_len);
        assert_int_equal(index_add_codes(ix, config, codes, NULL), SHOAL_OK);
    }
    return ix;
}

static void init(struct packed_index *t, const struct index_config *config)
{
    const size_t row = DIM * element_size(config->element);
    char *drawn = malloc(ROWS * row);
    *t = (struct packed_index){ .config = *config,
                                .bytes = malloc(ROWS * row),
                                .floats = malloc((size_t)ROWS * DIM * sizeof(float)) };
    assert_true(drawn != NULL && t->floats != NULL && t->bytes != NULL);
    draw(config->element, config->distance, drawn);
    const struct packed from = { .at = drawn, .dim = DIM, .element = config->element };
    packed_open(from, ROWS, config->distance, t->floats);
    assert_int_equal(index_build(config, t->floats, ROWS, NULL, &t->built, NULL), SHOAL_OK);
    for (size_t i = 0; i < ROWS; i++) {
        const size_t at = t->built.order == NULL ? i : t->built.order[i];
        memcpy(t->bytes + i * row, drawn + at * row, row);
    }
    t->vectors = (struct packed){ .at = t->bytes, .dim = DIM, .element = config->element };
    packed_open(t->vectors, ROWS, config->distance, t->floats);
    struct index_config floats = *config;
    floats.element = ELEMENT_F32;
    t->index = open_over(t, config, t->bytes);
    t->over_floats = open_over(t, &floats, t->floats);
    free(drawn);
}

static void release(struct packed_index *t)
{
    index_close(t->index);
    index_close(t->over_floats);
    index_built_release(&t->built);
    free(t->bytes);
    free(t->floats);
}

/* The k-th best score by the floats that the packed vectors stand for, in double. */
static double kth_score(const struct packed_index *t, const float *query)
{
    const enum distance d = t->config.distance;
    double best[K];
    size_t len = 0;
    for (size_t row = 0; row < ROWS; row++) {
        const double score = test_score(d, query, t->floats + row * DIM, DIM);
        size_t at = len;
        while (at > 0 &&
               (distance_higher_is_better(d) ? best[at - 1] < score : best[at - 1] > score)) {
            if (at < K) {
                best[at] = best[at - 1];
            }
            at--;
        }
        if (at < K) {
            best[at] = score;
        }
        len += len < K;
    }
    return best[K - 1];
}

static double recall_of(const struct packed_index *t, const struct index *ix)
{
    const enum distance d = t->config.distance;
    size_t found = 0;
    for (size_t i = 0; i < QUERIES; i++) {
        float query[DIM];
        struct index_hit hits[K];
        size_t n = 0;
        packed_open(packed_from(t->vectors, i * 47), 1, d, query);
        const struct index_query q = { .vector = query, .k = K, .ef = 64 };
        assert_int_equal(index_search(ix, &q, hits, &n, NULL), SHOAL_OK);
        assert_int_equal(n, K);
        const double worst = kth_score(t, query);
        for (size_t j = 0; j < n; j++) {
            const double score = test_score(d, query, t->floats + (size_t)hits[j].row * DIM, DIM);
            const double slack = 1e-4 * (1 + fabs(score));
            assert_true(fabs(score - (double)hits[j].score) <= slack);
            found += distance_higher_is_better(d) ? score >= worst - slack : score <= worst + slack;
        }
    }
    return (double)found / (QUERIES * K);
}

/* As well as over the floats that were packed. */
static void test_every_kind_searches_every_element(void **state)
{
    (void)state;
    static const enum index_kind kinds[] = { INDEX_FLAT, INDEX_HNSW, INDEX_IVF_FLAT };
    static const enum index_codec codecs[] = { INDEX_CODEC_NONE, INDEX_CODEC_SQ8 };
    for (int e = ELEMENT_F16; e < ELEMENTS; e++) {
        for (int d = DISTANCE_COSINE; d <= DISTANCE_MANHATTAN; d++) {
            /* The short form has each kind once here, and each codec with every other distance. */
            for (size_t i = test_rounds((uint32_t)(e + d) % 2, 0); i < 6; i += test_rounds(2, 1)) {
                const struct index_config config = { .kind = kinds[i % 3],
                                                     .distance = (enum distance)d,
                                                     .element = (enum element)e,
                                                     .dim = DIM,
                                                     .m = 16,
                                                     .ef_construction = 80,
                                                     .codec = codecs[i / 3],
                                                     .threads = 1,
                                                     .seed = test_seed() };
                struct packed_index t;
                init(&t, &config);
                const double recall = recall_of(&t, t.index);
                const double floats = recall_of(&t, t.over_floats);
                print_message("%s %s %s %s %.3f, floats %.3f\n", element_name(config.element),
                              distance_name(config.distance), index_kind_name(config.kind),
                              index_codec_name(config.codec), recall, floats);
                /* Lists by dot product find little where no component is below zero. */
                const bool weak = d == DISTANCE_DOT && config.kind == INDEX_IVF_FLAT;
                assert_true(recall >= floats - 0.002 && floats >= (weak ? 0.3 : 0.5));
                release(&t);
            }
        }
    }
}

static void test_vectors_must_be_aligned_to_their_element(void **state)
{
    (void)state;
    struct packed_index t;
    struct index *other = NULL;
    struct index_config config = { .kind = INDEX_FLAT,
                                   .distance = DISTANCE_DOT,
                                   .element = ELEMENT_F16,
                                   .dim = DIM,
                                   .threads = 1 };
    init(&t, &config);
    const struct slice bytes = slice_make(t.built.bytes, t.built.bytes_len);
    assert_int_equal(index_open(&config, t.bytes + 1, ROWS, bytes, &other, NULL), SHOAL_EINVAL);
    config.element = ELEMENT_U8;
    assert_int_equal(index_open(&config, t.bytes + 1, ROWS, bytes, &other, NULL), SHOAL_OK);
    index_close(other);
    config.element = (enum element)ELEMENTS;
    assert_int_equal(index_open(&config, t.bytes, ROWS, bytes, &other, NULL), SHOAL_EINVAL);
    release(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_kind_searches_every_element),
        cmocka_unit_test(test_vectors_must_be_aligned_to_their_element),
    };
    return cmocka_run_group_tests_name("packed", tests, NULL, NULL);
}
