/* The shortlist beside a topk, which keeps the same in another way. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "index/scan.h"
#include "index/shortlist.h"
#include "tests/index/vectors.h"

#include <stdbool.h>

#define LEN_MAX 3000
#define K_MAX 300

/* Few different keys, so that ties are the rule, many, rising and falling ones, and some that are
 * no numbers. */
static void fill_keys(const struct rand_source *rand, unsigned round, float *keys, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        keys[i] = round % 5 == 0   ? (float)rand_below(rand, 9) - 4
                  : round % 5 == 1 ? (float)i
                  : round % 5 == 2 ? -(float)i
                                   : (float)rand_unit(rand) - 0.5f;
        if (round % 7 == 0 && i % 9 == 0) {
            keys[i] = i % 2 == 0 ? NAN : INFINITY;
        }
    }
}

static void push_all(struct shortlist *s, unsigned round, const float *keys, size_t len)
{
    uint32_t rows[LEN_MAX];
    for (size_t i = 0; i < len; i++) {
        rows[i] = (uint32_t)i;
    }
    size_t half = len / 2;
    switch (round % 3) {
    case 0: shortlist_push_range(s, 0, keys, len); break;
    case 1: /* the later ones first: of equal ones the earlier count all the same */
        shortlist_push_listed(s, rows + half, keys + half, len - half);
        shortlist_push_listed(s, rows, keys, half);
        break;
    default:
        for (size_t i = len; i > 0; i--) {
            shortlist_push(s, (uint32_t)i - 1, keys[i - 1]);
        }
    }
}

static void check_same(const struct shortlist *s, const struct topk *top)
{
    assert_int_equal(s->len, top->len);
    bool seen[LEN_MAX] = { false };
    for (size_t i = 0; i < s->len; i++) {
        assert_false(seen[s->rows[i]]);
        seen[s->rows[i]] = true;
    }
    for (size_t i = 0; i < top->len; i++) {
        assert_true(seen[top->hits[i].row]);
    }
}

static void test_it_keeps_the_best_in_a_total_order(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (unsigned round = 0; round < 600; round++) {
        size_t len = (size_t)rand_below(&rand.source, round % 2 == 0 ? 100 : LEN_MAX);
        size_t k = 1 + (size_t)rand_below(&rand.source, round % 4 == 0 ? 4 : K_MAX);
        float keys[LEN_MAX];
        fill_keys(&rand.source, round, keys, len);
        _Alignas(64) char room[SHORTLIST_BYTES(K_MAX)];
        struct shortlist s;
        shortlist_init(&s, k, room);
        push_all(&s, round, keys, len);
        shortlist_trim(&s);
        struct scan_hit hits[K_MAX];
        struct topk top;
        topk_init(&top, DISTANCE_MANHATTAN, hits, k);
        for (size_t i = 0; i < len; i++) {
            topk_push(&top, i, keys[i]);
        }
        check_same(&s, &top);
    }
}

static int compare_scattered(const void *unused, uint64_t a, uint64_t b)
{
    (void)unused;
    return (int)(a * 7919 % LEN_MAX) - (int)(b * 7919 % LEN_MAX);
}

/* Neighbouring keys have the same root. */
static void test_equal_scores_rank_by_the_tie_order(void **state)
{
    (void)state;
    const struct tie_order ties = { .compare = compare_scattered };
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (unsigned round = 0; round < 200; round++) {
        const size_t k = 1 + (size_t)rand_below(&rand.source, K_MAX);
        const uint64_t different = 1 + rand_below(&rand.source, round % 2 == 0 ? 8 : LEN_MAX);
        _Alignas(64) char room[SHORTLIST_BYTES(K_MAX)];
        struct scan_hit hits[K_MAX];
        float keys[LEN_MAX];
        struct shortlist s;
        struct topk top;
        shortlist_init(&s, k, room);
        topk_init(&top, DISTANCE_EUCLID, hits, k);
        s.ties = top.ties = ties;
        s.has_squares = true;
        for (size_t i = 0; i < LEN_MAX; i++) {
            keys[i] = 1 + (float)rand_below(&rand.source, different) * 0x1p-23f;
            topk_push(&top, i, sqrtf(keys[i]));
        }
        push_all(&s, round, keys, LEN_MAX);
        shortlist_trim(&s);
        check_same(&s, &top);
        topk_finish(&top);
        for (size_t i = 1; i < k; i++) {
            assert_true(hits[i - 1].score < hits[i].score ||
                        compare_scattered(NULL, hits[i - 1].row, hits[i].row) < 0);
        }
    }
}

static void test_the_front_is_the_best_part(void **state)
{
    (void)state;
    struct rand_seeded rand;
    rand_seeded_init(&rand, test_seed());
    for (unsigned round = 0; round < 200; round++) {
        float keys[K_MAX];
        fill_keys(&rand.source, round, keys, K_MAX);
        _Alignas(64) char room[SHORTLIST_BYTES(K_MAX)];
        struct shortlist s;
        shortlist_init(&s, K_MAX, room);
        size_t len = (size_t)rand_below(&rand.source, K_MAX);
        shortlist_push_range(&s, 0, keys, len);
        size_t least = 1 + (size_t)rand_below(&rand.source, K_MAX);
        size_t front = shortlist_front(&s, least);
        assert_int_equal(s.len, len);
        assert_true(front >= least || front == len);
        float worst = -INFINITY;
        for (size_t i = 0; i < front; i++) {
            worst = s.keys[i] > worst ? s.keys[i] : worst;
        }
        for (size_t i = front; i < len; i++) {
            assert_true(s.keys[i] > worst);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_keeps_the_best_in_a_total_order),
        cmocka_unit_test(test_equal_scores_rank_by_the_tie_order),
        cmocka_unit_test(test_the_front_is_the_best_part),
    };
    return cmocka_run_group_tests_name("shortlist", tests, NULL, NULL);
}
