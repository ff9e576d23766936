/* The order in which a search reads lists, with the sketches of their centroids and without. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/ivf/ivf_ranking.h"
#include "tests/index/vectors.h"

#define LEN(a) (sizeof(a) / sizeof((a)[0]))
#define DIM IVF_SKETCHED_DIM_MIN
#define LISTS (IVF_SKETCHED_LISTS_MIN + 5)
#define ROWS ((size_t)4 * LISTS)
#define QUERIES 20
#define FIRST 10

static const enum distance distances[] = { DISTANCE_COSINE, DISTANCE_DOT, DISTANCE_EUCLID };

struct lists {
    float *vectors; /* the rows, then queries */
    struct test_index t;
    struct index_rows rows;
    struct ivf *ivf;
};

static void lists_init(struct lists *l, enum distance d)
{
    const struct index_config config = { .kind = INDEX_IVF_FLAT,
                                         .distance = d,
                                         .dim = DIM,
                                         .nlist = LISTS,
                                         .codec = INDEX_CODEC_RABITQ4,
                                         .threads = 1 };
    void *state = NULL;
    l->vectors = test_vectors(ROWS + QUERIES, DIM, 20, d, test_seed());
    test_index_init(&l->t, &config, l->vectors, ROWS);
    l->rows = (struct index_rows){ .rows = ROWS, .distance = d };
    assert_int_equal(index__ivf.open(&config, &l->rows,
                                     slice_make(l->t.built.bytes, l->t.built.bytes_len), &state,
                                     NULL),
                     SHOAL_OK);
    l->ivf = state;
    assert_non_null(l->ivf->centroid_blocks);
}

static void lists_release(struct lists *l)
{
    index__ivf.close(l->ivf);
    test_index_release(&l->t);
    free(l->vectors);
}

/* Each list comes once. Returns how many centroids had been compared after the first few. */
static size_t rank_all(const struct lists *l, const float *query, bool by_sketches,
                       struct near order[LISTS])
{
    const struct index_space space = { .rows = &l->rows, .query = query };
    void *room = mem_aligned(sketch_lists_room_len(DIM));
    struct sketch_lists_query sketch = sketch_lists_prepare(&l->ivf->sketches, query, NULL, room);
    sketch.errors_away = 1.5f;
    struct list_ranking r;
    bool seen[LISTS] = { false };
    size_t compared = FIRST;
    void *ranks = mem_aligned(list_ranking_room_len(l->ivf));
    list_ranking_init(&r, l->ivf, &space, by_sketches ? &sketch : NULL, ranks);
    for (size_t i = 0; i < LISTS; i++) {
        for (size_t j = 0; i == FIRST && j < LISTS; j++) {
            compared += r.ranks[j] != UINT32_MAX;
        }
        assert_true(list_ranking_next(&r, &order[i]));
        assert_true(order[i].row < LISTS && !seen[order[i].row]);
        seen[order[i].row] = true;
    }
    assert_false(list_ranking_next(&r, &(struct near){ 0 }));
    mem_free(ranks);
    mem_free(room);
    return compared;
}

static void test_lists_come_in_order_and_sketches_keep_that_of_the_first(void **state)
{
    (void)state;
    for (size_t d = 0; d < LEN(distances); d++) {
        struct lists l;
        size_t same = 0;
        size_t compared = 0;
        lists_init(&l, distances[d]);
        for (size_t q = 0; q < QUERIES; q++) {
            struct near all[LISTS];
            struct near sketched[LISTS];
            const float *query = l.vectors + (ROWS + q) * DIM;
            assert_int_equal(rank_all(&l, query, false, all), LISTS);
            compared += rank_all(&l, query, true, sketched);
            for (size_t i = 1; i < LISTS; i++) {
                assert_true(near_before(all[i - 1], all[i]));
            }
            for (size_t i = 0; i < FIRST; i++) {
                same += sketched[i].row == all[i].row && sketched[i].key == all[i].key;
            }
        }
        assert_in_range(same, QUERIES * FIRST * 9 / 10, QUERIES * FIRST);
        assert_in_range(compared, 0, QUERIES * LISTS * 2 / 3);
        lists_release(&l);
    }
}

static void test_all_lists_come_whatever_the_sketches_and_the_query_are(void **state)
{
    (void)state;
    struct lists l;
    struct near order[LISTS];
    struct rand_seeded rand;
    float query[DIM] = { 0 };
    rand_seeded_init(&rand, test_seed());
    lists_init(&l, DISTANCE_DOT);
    (void)rank_all(&l, query, true, order); /* all keys are equal */
    char *blocks = l.t.built.bytes + (l.ivf->centroid_blocks - l.t.built.bytes);
    for (size_t i = 0; i < sketch_lists_centroids_len(DIM, LISTS); i++) {
        blocks[i] = (char)rand_u64(&rand.source);
    }
    (void)rank_all(&l, l.vectors, true, order);
    lists_release(&l);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lists_come_in_order_and_sketches_keep_that_of_the_first),
        cmocka_unit_test(test_all_lists_come_whatever_the_sketches_and_the_query_are),
    };
    return cmocka_run_group_tests_name("index_ranking", tests, test_group_setup,
                                       test_group_teardown);
}
