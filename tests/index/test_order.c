/* Short lists whose centroids have groups: the order in which a search reads them, what it finds,
 * and bytes that are damaged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/ivf/ivf_order.h"
#include "index/spill.h"
#include "tests/index/vectors.h"

#include <sys/mman.h>
#include <unistd.h>

#define DIM 64
#define LISTS 2048
#define ROWS ((size_t)4 * LISTS)
#define QUERIES ((size_t)20)
#define FIRST 10
#define DISTANCES 3
#define ALLOCATIONS 32

static const enum distance distances[DISTANCES] = { DISTANCE_COSINE, DISTANCE_DOT,
                                                    DISTANCE_EUCLID };

struct grouped {
    float *vectors; /* the rows, then queries */
    struct test_index t;
    struct ivf *ivf;
};

static struct index_config config_for(enum distance d)
{
    return (struct index_config){ .kind = INDEX_IVF_FLAT,
                                  .distance = d,
                                  .dim = DIM,
                                  .nlist = LISTS,
                                  .codec = INDEX_CODEC_RABITQ4,
                                  .threads = 2,
                                  .seed = test_seed() };
}

static struct slice bytes_of(const struct test_index *t)
{
    return slice_make(t->built.bytes, t->built.bytes_len);
}

/* Builds in a version that so few rows would not get. */
static void build_in(struct test_index *t, uint32_t version, const float *vectors)
{
    struct index_built *b = &t->built;
    assert_int_equal(ivf__build_in(version, &t->config, vectors, t->rows, NULL, b, NULL), SHOAL_OK);
    test_index_reorder(t, vectors);
    assert_int_equal(index_open(&t->config, t->vectors, t->rows, bytes_of(t), &t->index, NULL),
                     SHOAL_OK);
    assert_int_equal(
        index_encode(&t->config, NULL, t->vectors, t->rows, NULL, &b->codes, &b->codes_len, NULL),
        SHOAL_OK);
    assert_int_equal(
        index_add_codes(t->index, &t->config, slice_make(b->codes, b->codes_len), NULL), SHOAL_OK);
}

static int setup(void **state)
{
    static struct grouped all[DISTANCES];
    for (size_t d = 0; d < DISTANCES; d++) {
        struct grouped *g = &all[d];
        const struct index_rows rows = { .rows = ROWS, .distance = distances[d] };
        void *opened = NULL;
        g->vectors = test_vectors(ROWS + QUERIES, DIM, 200, distances[d], test_seed());
        g->t = (struct test_index){ .config = config_for(distances[d]), .rows = ROWS };
        build_in(&g->t, FORMAT_GROUPS_VERSION, g->vectors);
        assert_int_equal(index__ivf.open(&g->t.config, &rows, bytes_of(&g->t), &opened, NULL),
                         SHOAL_OK);
        g->ivf = opened;
        assert_non_null(g->ivf->groups);
    }
    *state = all;
    return 0;
}

static int teardown(void **state)
{
    struct grouped *all = *state;
    for (size_t d = 0; d < DISTANCES; d++) {
        index__ivf.close(all[d].ivf);
        test_index_release(&all[d].t);
        free(all[d].vectors);
    }
    return test_group_teardown(state);
}

/* Each list comes once. Returns how many sketches had been read for the first few. */
static size_t order_all(const struct ivf *ivf, const float *query, struct near lists[LISTS])
{
    const struct index_space space = { .query = query };
    struct list_order order;
    bool seen[LISTS] = { false };
    size_t places = 0;
    void *room = mem_aligned(list_order_room_len(ivf));
    list_order_init(&order, ivf, &space, NULL, room);
    for (size_t i = 0; i < LISTS; i++) {
        assert_true(list_order_next(&order, &lists[i]));
        assert_true(lists[i].row < LISTS && !seen[lists[i].row]);
        seen[lists[i].row] = true;
        places = i < FIRST ? order.places : places;
    }
    assert_false(list_order_next(&order, &(struct near){ 0 }));
    mem_free(room);
    return places;
}

/* Returns how many of the first few lists are among as many nearest of all. */
static size_t count_nearest(const struct near lists[LISTS])
{
    size_t nearest = 0;
    for (size_t i = 0; i < FIRST; i++) {
        size_t nearer = 0;
        for (size_t j = 0; j < LISTS; j++) {
            nearer += near_before(lists[j], lists[i]);
        }
        nearest += nearer < FIRST;
    }
    return nearest;
}

static void test_the_nearest_lists_come_first_and_most_centroids_are_not_looked_at(void **state)
{
    const struct grouped *all = *state;
    struct near lists[LISTS];
    for (size_t d = 0; d < DISTANCES; d++) {
        size_t nearest = 0;
        for (size_t q = 0; q < QUERIES; q++) {
            const float *query = all[d].vectors + (ROWS + q) * DIM;
            assert_in_range(order_all(all[d].ivf, query, lists), FIRST, LISTS / 2);
            nearest += count_nearest(lists);
        }
        assert_in_range(nearest, QUERIES * FIRST * 8 / 10, QUERIES * FIRST);
        (void)order_all(all[d].ivf, (float[DIM]){ 0 }, lists);
    }
}

static void test_searches_find_the_nearest_rows_with_filters_and_without_codes(void **state)
{
    const struct grouped *all = *state;
    struct rand_seeded rand;
    struct index_filter filter;
    rand_seeded_init(&rand, test_seed());
    test_filter_fill(&filter, ROWS, test_want_share, &(struct test_share){ &rand.source, 0.5 });
    const struct index_query shapes[] = {
        { .k = 10 }, { .k = 100 }, { .k = 10, .filter = &filter }, { .k = 10, .ignore_codes = true }
    };
    for (size_t d = 0; d < DISTANCES; d++) {
        assert_int_equal(index_validate(all[d].t.index, NULL), SHOAL_OK);
        for (size_t s = 0; s < sizeof(shapes) / sizeof(*shapes); s++) {
            assert_true(test_recall(&all[d].t, all[d].vectors + ROWS * DIM, QUERIES, &shapes[s]) >
                        0.9);
        }
    }
    free((void *)(uintptr_t)filter.allowed);
}

static void test_each_row_is_in_four_lists_and_finds_itself_in_the_first(void **state)
{
    const struct grouped *all = *state;
    const struct ivf *ivf = all[0].ivf;
    static uint32_t last_list[ROWS];
    static uint8_t lists[ROWS];
    for (uint32_t l = 0; l < LISTS; l++) {
        const struct ivf_places p = ivf_places_of(ivf, l);
        for (uint32_t at = 0; at < p.len; at++) {
            const uint32_t row = ivf_row_at(&p, at);
            lists[row] = (uint8_t)(lists[row] + (last_list[row] != l + 1));
            last_list[row] = l + 1;
        }
    }
    for (uint32_t row = 0; row < ROWS; row++) {
        assert_int_equal(lists[row], 1 + IVF_HOSTS_MAX);
    }
    for (size_t d = 0; d < DISTANCES; d += 2) { /* By dot products a row is not its own nearest. */
        for (size_t row = 0; row < ROWS; row += 17) {
            const struct index_query q = { .vector = all[d].t.vectors + row * DIM,
                                           .k = 1,
                                           .nprobe = 1 };
            struct index_hit hit;
            size_t n = 0;
            assert_int_equal(index_search(all[d].t.index, &q, &hit, &n, NULL), SHOAL_OK);
            assert_int_equal(n, 1);
            assert_int_equal(hit.row, row);
        }
    }
}

static void test_lists_that_save_memory_are_smaller_and_find_as_much(void **state)
{
    const struct grouped *g = *state;
    const struct index_query on_disk = { .k = FIRST,
                                         .vectors_on_disk = true,
                                         .codes_on_disk = true };
    struct test_index t = { .config = g->t.config, .rows = ROWS };
    t.config.saves_memory = true;
    build_in(&t, FORMAT_GROUPS_VERSION, g->vectors);
    assert_int_equal(index_validate(t.index, NULL), SHOAL_OK);
    assert_true(index_sketches_len(t.index) < index_sketches_len(g->t.index));
    assert_true(test_recall(&t, g->vectors + ROWS * DIM, QUERIES, &on_disk) > 0.9);
    test_index_release(&t);
}

struct far_rows {
    const struct test_index *t;
    const float *query;
    double score; /* They have less. */
};

static bool is_far(void *arg, size_t row)
{
    const struct far_rows *far = arg;
    double score = 0;
    for (size_t i = 0; i < DIM; i++) {
        score += (double)far->query[i] * (double)far->t->vectors[row * DIM + i];
    }
    return score < far->score;
}

/* Of searches whose filter excludes so many of the rows that are nearest to a point. The query lies
 * `off` that point; at 0 all hits are at the filter's edge. */
static double recall_behind(const struct grouped *g, size_t excluded, float off)
{
    double sum = 0;
    for (size_t q = 0; q < QUERIES; q++) {
        struct far_rows far = { .t = &g->t, .query = g->vectors + (ROWS + q) * DIM };
        struct index_filter filter;
        size_t len = 0;
        float query[DIM];
        for (size_t i = 0; i < DIM; i++) {
            query[i] = far.query[i] + off * g->vectors[q * DIM + i];
        }
        vector_normalize(query, DIM);
        far.score = test_kth_score(&g->t, far.query, excluded, NULL, &len);
        test_filter_fill(&filter, ROWS, is_far, &far);
        const struct index_query shape = { .k = FIRST, .nprobe = 4, .filter = &filter };
        sum += test_recall(&g->t, query, 1, &shape);
        free((void *)(uintptr_t)filter.allowed);
    }
    return sum / QUERIES;
}

static void test_a_filter_that_excludes_the_nearest_rows_keeps_the_recall(void **state)
{
    assert_true(recall_behind(*state, ROWS / 8, 0) > 0.95);
    assert_true(recall_behind(*state, ROWS * 9 / 10, 1) > 0.97);
}

/* Their list has the query for its centroid, which must not end the search early. */
static void test_copies_of_the_query_cost_the_hits_behind_them_no_recall(void **state)
{
    const struct grouped *g = *state;
    const struct index_query shape = { .k = 100, .nprobe = 24 };
    struct test_index t = { .config = g->t.config, .rows = ROWS };
    float *vectors = malloc(sizeof(*vectors) * ROWS * DIM);
    assert_non_null(vectors);
    memcpy(vectors, g->vectors, sizeof(*vectors) * ROWS * DIM);
    for (size_t row = 0; row < (size_t)QUERIES * FIRST; row++) {
        memcpy(vectors + row * DIM, g->vectors + (ROWS + row % QUERIES) * DIM,
               sizeof(*vectors) * DIM);
    }
    build_in(&t, FORMAT_GROUPS_VERSION, vectors);
    assert_true(test_recall(&t, g->vectors + ROWS * DIM, QUERIES, &shape) > 0.77);
    test_index_release(&t);
    free(vectors);
}

/* The pages of a new mapping tell which vectors were read. */
static void test_codes_suffice_to_find_the_nearest_rows_on_the_disk(void **state)
{
    const struct grouped *g = *state;
    struct test_index t = g->t;
    const size_t len = ROWS * DIM * sizeof(float);
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const struct index_query shape = { .k = FIRST,
                                       .nprobe = 1,
                                       .exact = true,
                                       .codes_suffice = true,
                                       .vectors_on_disk = true,
                                       .codes_on_disk = true };
    assert_true(test_recall(&t, g->vectors + ROWS * DIM, QUERIES, &shape) > 0.99);

    char *vectors = mmap(NULL, len, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_true(vectors != MAP_FAILED);
    (void)madvise(vectors, len, MADV_NOHUGEPAGE); /* A system may have no such pages. */
    assert_int_equal(index_open(&t.config, vectors, ROWS, bytes_of(&t), &t.index, NULL), SHOAL_OK);
    assert_int_equal(
        index_add_codes(t.index, &t.config, slice_make(t.built.codes, t.built.codes_len), NULL),
        SHOAL_OK);
    struct index_query q = shape;
    struct index_hit hits[FIRST];
    size_t n = 0;
    size_t touched = 0;
    q.vector = g->vectors + ROWS * DIM;
    assert_int_equal(index_search(t.index, &q, hits, &n, NULL), SHOAL_OK);
    for (size_t at = 0; at < len; at += page) {
        unsigned char resident = 0;
        assert_int_equal(mincore(vectors + at, page, &resident), 0);
        touched += resident & 1;
    }
    assert_in_range(touched, 1, len / page * 3 / 4);
    index_close(t.index);
    assert_int_equal(munmap(vectors, len), 0);
}

static void test_rows_that_are_all_alike_cost_no_look_at_all_centroids(void **state)
{
    const struct grouped *all = *state;
    const struct index_rows rows = { .rows = LISTS, .distance = DISTANCE_COSINE };
    struct test_index t = { .config = config_for(DISTANCE_COSINE), .rows = LISTS };
    static float alike[LISTS][DIM];
    struct near lists[LISTS];
    void *ivf = NULL;
    for (size_t row = 0; row < LISTS; row++) {
        memcpy(alike[row], all->vectors, sizeof(alike[row]));
    }
    build_in(&t, FORMAT_GROUPS_VERSION, alike[0]);
    assert_int_equal(index__ivf.open(&t.config, &rows, bytes_of(&t), &ivf, NULL), SHOAL_OK);
    assert_in_range(order_all(ivf, alike[0], lists), FIRST, LISTS / 2);
    assert_true(test_recall(&t, all->vectors, 2, &(struct index_query){ .k = FIRST }) > 0.99);
    index__ivf.close(ivf);
    test_index_release(&t);
}

static void test_damaged_groups_are_found_and_harmless(void **state)
{
    const struct grouped *g = *state;
    const struct test_index *t = &g->t;
    const struct ivf *groups = g->ivf->groups;
    const struct {
        const uint32_t *at;
        size_t len;
    } parts[] = { { groups->begins, groups->lists + 1 },
                  { groups->guest_begins, groups->lists + 1 },
                  { groups->guests, LISTS } };
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (size_t p = 0; p < sizeof(parts) / sizeof(*parts); p++) {
        char *bytes = malloc(t->built.bytes_len);
        assert_non_null(bytes);
        memcpy(bytes, t->built.bytes, t->built.bytes_len);
        uint32_t *numbers = (void *)(bytes + ((const char *)parts[p].at - t->built.bytes));
        for (size_t i = 0; i < parts[p].len; i++) {
            numbers[i] = (uint32_t)rand_below(&rand.source, LISTS * 3 / 2);
        }
        struct index *ix = NULL;
        assert_int_equal(index_open(&t->config, t->vectors, ROWS,
                                    slice_make(bytes, t->built.bytes_len), &ix, NULL),
                         SHOAL_OK);
        assert_int_equal(index_validate(ix, NULL), SHOAL_ECORRUPT);
        const struct index_query q = { .vector = t->vectors, .k = FIRST, .nprobe = LISTS / 10 };
        struct index_hit hits[FIRST];
        size_t n = 0;
        assert_int_equal(index_search(ix, &q, hits, &n, NULL), SHOAL_OK);
        index_close(ix);
        free(bytes);
    }
}

static bool may_alloc(void *arg, size_t size)
{
    (void)size;
    return atomic_fetch_sub((atomic_size_t *)arg, 1) != 1;
}

/* The failures reach into the first round of k-means; later rounds repeat it. */
static void test_a_build_without_memory_says_so_and_leaks_nothing(void **state)
{
    const struct grouped *g = *state;
    const size_t live = mem_live();
    for (size_t nth = 1; nth < ALLOCATIONS; nth++) {
        atomic_size_t left = nth;
        struct index_built built = { 0 };
        const struct mem_hook hook = { .may_alloc = may_alloc, .arg = &left };
        mem_hook_set(&hook);
        const enum shoal_err rc = ivf__build_in(FORMAT_GROUPS_VERSION, &g->t.config, g->vectors,
                                                ROWS, NULL, &built, NULL);
        mem_hook_set(NULL);
        index_built_release(&built);
        assert_int_equal(rc, SHOAL_ENOMEM);
        assert_int_equal(mem_live(), live);
    }
}

/* Of lists in the version before groups. Their rows are never read, so it is enough that the header
 * claims them. */
static bool asks_to_be_built_again(uint32_t rows, uint32_t dim)
{
    const uint32_t version = FORMAT_SHORT_CENTROIDS_VERSION;
    struct index_config config = config_for(DISTANCE_DOT);
    struct index_built built = { 0 };
    struct index *ix = NULL;
    char *sketches = NULL;
    float *vector = test_vectors(1, dim, 1, DISTANCE_DOT, test_seed());
    config.dim = dim;
    assert_int_equal(ivf__build_in(version, &config, vector, 1, NULL, &built, NULL), SHOAL_OK);
    struct format_header *h = (void *)built.bytes;
    h->rows = rows;
    built.bytes_len = format_own_len(h);
    assert_int_equal(
        format_add_sketches(&built, NULL, version, ivf__layout(h, version).len, &sketches, NULL),
        SHOAL_OK);
    assert_int_equal(
        index_open(&config, NULL, rows, slice_make(built.bytes, built.bytes_len), &ix, NULL),
        SHOAL_OK);
    const bool asks = index_lacks_sketches(ix, INDEX_CODEC_RABITQ4);
    index_close(ix);
    index_built_release(&built);
    free(vector);
    return asks;
}

static void test_lists_of_many_rows_ask_for_groups_or_to_be_tuned(void **state)
{
    (void)state;
    assert_false(asks_to_be_built_again(100000, 383));
    assert_true(asks_to_be_built_again(140000, 383));
    assert_false(asks_to_be_built_again(16000, 384));
    assert_true(asks_to_be_built_again(17000, 384));
    assert_false(asks_to_be_built_again(1000000, 100));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_nearest_lists_come_first_and_most_centroids_are_not_looked_at),
        cmocka_unit_test(test_searches_find_the_nearest_rows_with_filters_and_without_codes),
        cmocka_unit_test(test_each_row_is_in_four_lists_and_finds_itself_in_the_first),
        cmocka_unit_test(test_lists_that_save_memory_are_smaller_and_find_as_much),
        cmocka_unit_test(test_a_filter_that_excludes_the_nearest_rows_keeps_the_recall),
        cmocka_unit_test(test_copies_of_the_query_cost_the_hits_behind_them_no_recall),
        cmocka_unit_test(test_codes_suffice_to_find_the_nearest_rows_on_the_disk),
        cmocka_unit_test(test_rows_that_are_all_alike_cost_no_look_at_all_centroids),
        cmocka_unit_test(test_damaged_groups_are_found_and_harmless),
        cmocka_unit_test(test_a_build_without_memory_says_so_and_leaks_nothing),
        cmocka_unit_test(test_lists_of_many_rows_ask_for_groups_or_to_be_tuned),
    };
    return cmocka_run_group_tests_name("index_order", tests, setup, teardown);
}
