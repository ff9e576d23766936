/* Tuned lists: the sketches and links that their rows get, and what searches find with them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/ivf/ivf_links.h"
#include "index/ivf/ivf_tune.h"
#include "index/prepared.h"
#include "index/quantize/rabitq.h"
#include "index/quantize/rotation.h"
#include "tests/index/vectors.h"

#define ROWS ((size_t)16384)
#define FEW_ROWS ((size_t)300)
#define QUERIES ((size_t)50)
#define NPROBE 2
#define K 10
#define TOPICS 16
#define SHAPES 3

/* The lists of the first are so long that links pay among so few rows. The others are given links
 * without a trial. These have sketches, and their codes end within a byte. */
static const struct {
    enum distance distance;
    uint32_t dim;
    uint32_t lists;
    size_t batches; /* So many times QUERIES tell the lead of links from chance. */
} shapes[SHAPES] = { { DISTANCE_COSINE, 384, 8, 2 },
                     { DISTANCE_DOT, 641, 128, 16 },
                     { DISTANCE_EUCLID, 641, 128, 1 } };

struct linked {
    float *vectors;
    const float *queries;
    struct test_index t;
    struct ivf *ivf;
};

/* Like texts, the rows mix a few topics and form no clusters. Their centre is not the origin. */
TEST_ORACLE static float *mixed_vectors(size_t rows, size_t dim, enum distance d)
{
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    float *topics = test_vectors(TOPICS, dim, 1000, DISTANCE_COSINE, test_seed() + 1);
    float *v = calloc(rows * dim, sizeof(*v));
    assert_non_null(v);
    for (size_t row = 0; row < rows; row++) {
        for (size_t topic = 0; topic < TOPICS; topic++) {
            const float weight = topic == 0 ? 2 : test_normal(&rand.source);
            for (size_t j = 0; j < dim; j++) {
                v[row * dim + j] += weight * topics[topic * dim + j];
            }
        }
        if (d == DISTANCE_COSINE) {
            vector_normalize(v + row * dim, dim);
        }
    }
    free(topics);
    return v;
}

static struct index_config config_for(size_t shape)
{
    return (struct index_config){ .kind = INDEX_IVF_FLAT,
                                  .distance = shapes[shape].distance,
                                  .dim = shapes[shape].dim,
                                  .nlist = shapes[shape].lists,
                                  .no_links = shape > 0,
                                  .codec = INDEX_CODEC_RABITQ4,
                                  .threads = 2,
                                  .seed = test_seed() };
}

static struct format_header *header_of(const struct index_built *built)
{
    return (void *)built->bytes;
}

static struct ivf *open_lists(const struct index_config *config, const struct index_built *built)
{
    const struct index_rows rows = { .rows = header_of(built)->rows };
    void *ivf = NULL;
    assert_int_equal(
        index__ivf.open(config, &rows, slice_make(built->bytes, built->bytes_len), &ivf, NULL),
        SHOAL_OK);
    return ivf;
}

static struct codes open_codes(const struct index_config *config, const struct index_built *built)
{
    struct codes c;
    assert_int_equal(codes_open(&c, config, header_of(built)->rows,
                                slice_make(built->codes, built->codes_len), NULL),
                     SHOAL_OK);
    return c;
}

static void give_links(struct test_index *t, const float *vectors)
{
    static uint32_t links[ROWS * IVF_LINKS];
    struct index_built *b = &t->built;
    const struct ivf_assignment rows = { .config = &t->config, .vectors = vectors, .len = ROWS };
    const struct codes codes = open_codes(&t->config, b);
    struct ivf *ivf = open_lists(&t->config, b);
    assert_int_equal(ivf__find_links(ivf, &codes, 1, NULL, links, NULL), SHOAL_OK);
    index__ivf.close(ivf);
    index_close(t->index);
    assert_int_equal(ivf__write_links(&rows, links, b, NULL), SHOAL_OK);
    assert_int_equal(ivf__write_gain(2, b, NULL), SHOAL_OK);
    assert_int_equal(index_open(&t->config, t->vectors, ROWS, slice_make(b->bytes, b->bytes_len),
                                &t->index, NULL),
                     SHOAL_OK);
    assert_int_equal(
        index_add_codes(t->index, &t->config, slice_make(b->codes, b->codes_len), NULL), SHOAL_OK);
}

static int setup(void **state)
{
    static struct linked all[SHAPES];
    for (size_t s = 0; s < SHAPES; s++) {
        const struct index_config config = config_for(s);
        all[s].vectors = mixed_vectors(ROWS + shapes[s].batches * QUERIES, config.dim,
                                       config.distance);
        all[s].queries = all[s].vectors + ROWS * config.dim;
        test_index_init(&all[s].t, &config, all[s].vectors, ROWS);
        if (config.no_links) {
            give_links(&all[s].t, all[s].vectors);
        }
        all[s].ivf = open_lists(&config, &all[s].t.built);
        assert_non_null(all[s].ivf->links);
    }
    *state = all;
    return 0;
}

static int teardown(void **state)
{
    struct linked *all = *state;
    for (size_t s = 0; s < SHAPES; s++) {
        index__ivf.close(all[s].ivf);
        test_index_release(&all[s].t);
        free(all[s].vectors);
    }
    return test_group_teardown(state);
}

static size_t search(const struct linked *l, struct index_query q, size_t query,
                     struct index_hit hits[K])
{
    size_t n = 0;
    q.vector = l->queries + query * l->t.config.dim;
    q.k = K;
    assert_int_equal(index_search(l->t.index, &q, hits, &n, NULL), SHOAL_OK);
    return n;
}

/* Returns the share of the `depth` best rows that are found. With fewer than K, the search is told
 * that the caller has others which are as good as the last of them. */
static double recall(const struct linked *l, struct index_query q, size_t depth)
{
    size_t found = 0;
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_hit hits[K];
        assert_int_equal(
            search(l, (struct index_query){ .exact = true, .filter = q.filter }, i, hits), K);
        q.worst = hits[depth - 1].score;
        q.has_worst = depth < K;
        for (size_t n = search(l, q, i, hits); n-- > 0;) {
            assert_true(test_allows(q.filter, hits[n].row));
            assert_true(n == 0 || hits[n].row != hits[n - 1].row);
            found += !distance_better(l->t.config.distance, q.worst, hits[n].score);
        }
    }
    return (double)found / (double)(QUERIES * depth);
}

static struct index_query without_links(struct index_query q)
{
    q.has_left_out = true;
    return q;
}

static size_t places_read(const struct linked *l, const struct ivf *ivf)
{
    const struct codes codes = open_codes(&l->t.config, &l->t.built);
    const struct index_rows rows = { .rows = ROWS, .distance = codes.distance };
    const struct index_query q = { .k = K, .nprobe = 2 * NPROBE };
    void *prepared = mem_aligned(codes.ops->query_len(codes.dim));
    struct ivf_work work = { 0 };
    for (size_t i = 0; i < QUERIES; i++) {
        const struct index_space space = { .rows = &rows,
                                           .query = l->queries + i * codes.dim,
                                           .codes = &codes,
                                           .code_query = prepared };
        _Alignas(float) char room[SHORTLIST_BYTES(K)];
        struct shortlist best;
        shortlist_init(&best, K, room);
        codes.ops->prepare(&codes, space.query, prepared);
        assert_int_equal(ivf__search_counting(ivf, &space, &q, &best, &work, NULL), SHOAL_OK);
    }
    mem_free(prepared);
    return work.places;
}

static void test_rows_like_texts_get_short_sketches_and_links_within_a_third(void **state)
{
    const struct linked *all = *state;
    for (size_t s = 0; s < SHAPES; s++) {
        const struct test_index *t = &all[s].t;
        assert_int_equal(index_validate(t->index, NULL), SHOAL_OK);
        assert_false(index_lacks_sketches(t->index, INDEX_CODEC_RABITQ4));
        assert_true(all[s].ivf->sketches.bits < t->config.dim);
        assert_true(all[s].ivf->gain > 1.3F);
        assert_int_equal(all[s].ivf->link_sketches.rows != NULL, s > 0);
        assert_true(3 * (t->built.bytes_len + t->built.codes_len) <
                    ROWS * t->config.dim * sizeof(float));
    }
}

static void test_an_effort_finds_more_in_fewer_lists(void **state)
{
    const struct linked *all = *state;
    for (size_t s = 0; s < SHAPES; s++) {
        const struct index_query q = { .nprobe = NPROBE };
        struct linked batch = all[s];
        double lead = 0;
        for (size_t i = 0; i < shapes[s].batches; i++) {
            lead += recall(&batch, q, K) - recall(&batch, without_links(q), K);
            batch.queries += QUERIES * shapes[s].dim;
        }
        assert_true(lead > 0);
        struct ivf bare = *all[s].ivf;
        bare.links = NULL;
        assert_true(places_read(&all[s], all[s].ivf) < places_read(&all[s], &bare) * 19 / 20);
    }
}

static void test_filters_and_the_hits_of_other_segments_cost_no_recall(void **state)
{
    const struct linked *l = *state;
    const double shares[] = { 0.9, 0.55, 0.3 };
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t i = 0; i < sizeof(shares) / sizeof(*shares); i++) {
        struct index_filter filter;
        test_filter_fill(&filter, ROWS, test_want_share,
                         &(struct test_share){ &rand.source, shares[i] });
        const struct index_query q = { .nprobe = NPROBE, .filter = &filter };
        assert_true(recall(l, q, K) > recall(l, without_links(q), K) - 0.02);
        free((void *)(uintptr_t)filter.allowed);
    }
    const struct index_query q = { .nprobe = NPROBE };
    assert_true(recall(l, q, 3) > recall(l, without_links(q), 3) - 0.04);
}

static void test_a_prepared_query_finds_the_same(void **state)
{
    const struct linked *l = (const struct linked *)*state + 1;
    struct arena arena;
    arena_init(&arena, 1 << 20);
    struct index_query q = { .nprobe = 2 };
    struct index_hit alone[K];
    struct index_hit shared[K];
    assert_int_equal(search(l, q, 0, alone), K);
    q.prepared = index_prepare(l->queries, l->t.config.dim, DISTANCE_DOT, &arena);
    assert_true(l->ivf->sketches.bits < l->t.config.dim);
    assert_non_null(index_prepared_sketch(q.prepared, l->ivf->sketches.bits));
    assert_int_equal(search(l, q, 0, shared), K);
    assert_memory_equal(alone, shared, sizeof(alone));
    arena_release(&arena);
}

/* Returns the header of an index over these rows. */
static struct format_header tuned(const struct index_config *config, const float *vectors,
                                  size_t rows)
{
    struct index_built built = { 0 };
    assert_int_equal(ivf__build_in(FORMAT_LINKS_VERSION, config, vectors, rows, NULL, &built, NULL),
                     SHOAL_OK);
    const struct format_header h = *header_of(&built);
    index__ivf.close(open_lists(config, &built));
    index_built_release(&built);
    return h;
}

static void test_rows_that_are_equally_far_within_clusters_get_all_bits_and_no_links(void **state)
{
    (void)state;
    struct index_config config = config_for(0);
    config.nlist = 0;
    float *vectors = test_vectors(ROWS / 4, config.dim, 20, config.distance, test_seed());
    const struct format_header h = tuned(&config, vectors, ROWS / 4);
    assert_int_equal(h.params[IVF_PARAM_BITS], config.dim);
    assert_int_equal(h.params[IVF_PARAM_GAIN], 0);
    memset(vectors, 0, FEW_ROWS * config.dim * sizeof(*vectors));
    assert_int_equal(tuned(&config, vectors, FEW_ROWS).params[IVF_PARAM_GAIN], 0);
    free(vectors);
}

static void test_lists_that_save_memory_get_no_links(void **state)
{
    const struct linked *l = *state;
    struct index_config config = l->t.config;
    config.no_links = true;
    assert_int_equal(tuned(&config, l->vectors, ROWS).params[IVF_PARAM_GAIN], 0);
    config.no_links = false;
    config.saves_memory = true;
    const struct format_header h = tuned(&config, l->vectors, ROWS);
    assert_int_equal(h.params[IVF_PARAM_BITS], config.dim);
    assert_int_equal(h.params[IVF_PARAM_GAIN], 0);
}

/* Groups keep their first bits, also where the lists get more. */
static void test_groups_with_short_sketches_lead_each_row_to_itself(void **state)
{
    (void)state;
    struct index_config config = config_for(0);
    struct test_index t;
    config.nlist = 2048;
    float *vectors = test_vectors(ROWS, config.dim, 200, config.distance, test_seed());
    test_index_init(&t, &config, vectors, ROWS);
    struct ivf *ivf = open_lists(&config, &t.built);
    assert_int_equal(ivf->groups->sketches.bits, ivf__first_bits(config.dim));
    assert_int_equal(ivf->sketches.bits, config.dim);
    for (size_t i = 0; i < QUERIES; i++) {
        struct index_hit hits[K];
        assert_int_equal(search(&(struct linked){ .queries = t.vectors, .t = t },
                                (struct index_query){ .nprobe = 1 }, i * 300, hits),
                         K);
        assert_int_equal(hits[0].row, i * 300);
    }
    index__ivf.close(ivf);
    test_index_release(&t);
    free(vectors);
}

static void test_short_sketches_see_the_last_components_too(void **state)
{
    (void)state;
    for (uint32_t dim = 384; dim <= 4096; dim += 8) {
        uint32_t words[ROTATION_ROUNDS * 4096 / 32];
        float v[4096] = { 0 };
        const uint32_t bits = ivf__first_bits(dim);
        v[dim - 1] = 1;
        rotation_draw(words, dim);
        rotation_apply(words, v, dim);
        assert_true(sketch_dot(v, v, bits) > 0.4F * (float)bits / (float)dim);
    }
}

static void test_codes_tell_the_distance_between_two_rows(void **state)
{
    const struct linked *all = *state;
    for (size_t s = 0; s < SHAPES; s++) {
        const struct test_index *t = &all[s].t;
        const struct codes c = open_codes(&t->config, &t->built);
        void *room = mem_aligned(c.ops->query_len(c.dim));
        for (uint32_t row = 1; row < ROWS; row += 1000) {
            float key = 0;
            c.kernel->gather(rabitq4_query_of_row(&c, 0, room), c.rows, c.row_len, c.dim, &row, 1,
                             &key);
            key += c.distance == DISTANCE_EUCLID ? 0 : rabitq4_query_of_row(&c, row, room)->base;
            const double truth = test_score(DISTANCE_EUCLID, t->vectors,
                                            t->vectors + (size_t)row * c.dim, c.dim);
            assert_true(fabs(sqrt((double)key) / truth - 1) < 0.05);
        }
        mem_free(room);
    }
}

static bool may_alloc(void *arg, size_t size)
{
    (void)size;
    return atomic_fetch_sub((atomic_size_t *)arg, 1) != 1;
}

static void test_links_are_the_same_by_any_threads_and_after_failures(void **state)
{
    const struct linked *l = *state;
    const struct codes codes = open_codes(&l->t.config, &l->t.built);
    static uint32_t links[ROWS * IVF_LINKS];
    const size_t live = mem_live();
    const atomic_bool cancel = true;
    assert_int_equal(ivf__find_links(l->ivf, &codes, 2, &cancel, links, NULL), SHOAL_ECANCELED);
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 1; rc == SHOAL_ENOMEM; nth++) {
        atomic_size_t left = nth;
        const struct mem_hook hook = { .may_alloc = may_alloc, .arg = &left };
        mem_hook_set(&hook);
        rc = ivf__find_links(l->ivf, &codes, 3, NULL, links, NULL);
        mem_hook_set(NULL);
        assert_int_equal(mem_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
    assert_memory_equal(links, l->ivf->links, sizeof(links));
}

/* Each search of a trial allocates, so later failures are farther apart. */
static void test_a_trial_without_memory_says_so_and_leaks_nothing(void **state)
{
    const struct linked *l = *state;
    const size_t live = mem_live();
    enum shoal_err rc = SHOAL_ENOMEM;
    for (size_t nth = 1; rc == SHOAL_ENOMEM; nth += nth < 40 ? 1 : nth) {
        atomic_size_t left = nth;
        struct index_built built = { 0 };
        const struct mem_hook hook = { .may_alloc = may_alloc, .arg = &left };
        mem_hook_set(&hook);
        rc = ivf__build_in(FORMAT_LINKS_VERSION, &l->t.config, l->vectors, FEW_ROWS, NULL, &built,
                           NULL);
        mem_hook_set(NULL);
        index_built_release(&built);
        assert_int_equal(mem_live(), live);
    }
    assert_int_equal(rc, SHOAL_OK);
}

/* It spoils the index, and so comes last. */
static void test_damaged_links_are_found_and_harmless(void **state)
{
    const struct linked *l = (const struct linked *)*state + 1;
    const struct index_built *built = &l->t.built;
    struct rand_seeded rand;
    struct index_hit hits[K];
    rand_seeded_init(&rand, test_seed());
    const size_t begin = (size_t)((const char *)l->ivf->links - built->bytes);
    uint32_t *links = (void *)(built->bytes + begin);
    rand.source.fill(rand.source.arg, links, built->bytes_len - begin);
    for (size_t i = 0; i < ROWS * IVF_LINKS; i += 2) {
        links[i] %= ROWS;
    }
    assert_int_equal(index_validate(l->t.index, NULL), SHOAL_ECORRUPT);
    assert_int_equal(search(l, (struct index_query){ .nprobe = NPROBE }, 0, hits), K);

    struct index *ix = NULL;
    header_of(built)->params[IVF_PARAM_BITS]--; /* Its sketches would have as many bytes. */
    format_header_seal(header_of(built));
    assert_int_equal(
        index_open(&l->t.config, NULL, ROWS, slice_make(built->bytes, built->bytes_len), &ix, NULL),
        SHOAL_ECORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_like_texts_get_short_sketches_and_links_within_a_third),
        cmocka_unit_test(test_an_effort_finds_more_in_fewer_lists),
        cmocka_unit_test(test_filters_and_the_hits_of_other_segments_cost_no_recall),
        cmocka_unit_test(test_a_prepared_query_finds_the_same),
        cmocka_unit_test(test_rows_that_are_equally_far_within_clusters_get_all_bits_and_no_links),
        cmocka_unit_test(test_lists_that_save_memory_get_no_links),
        cmocka_unit_test(test_groups_with_short_sketches_lead_each_row_to_itself),
        cmocka_unit_test(test_short_sketches_see_the_last_components_too),
        cmocka_unit_test(test_codes_tell_the_distance_between_two_rows),
        cmocka_unit_test(test_links_are_the_same_by_any_threads_and_after_failures),
        cmocka_unit_test(test_a_trial_without_memory_says_so_and_leaks_nothing),
        cmocka_unit_test(test_damaged_links_are_found_and_harmless),
    };
    return cmocka_run_group_tests_name("index_links", tests, setup, teardown);
}
