#include "index/shortlist.h"

#include "base/heap.h"
#include "index/kernel/avx512.h"
#include "index/kernel/clones.h"
#include "index/key_rank.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

void shortlist_init(struct shortlist *s, size_t k, void *room)
{
    assert(k >= 1);
    size_t cap = SHORTLIST_CAP(k);
    *s = (struct shortlist){ .k = k,
                             .cap = cap - SHORTLIST_GROUP, /* vector stores may write past it */
                             .bound = INFINITY,
                             .keys = room,
                             .rows = (uint32_t *)room + cap };
}

void shortlist_clear(struct shortlist *s)
{
    s->len = 0;
    s->bound = INFINITY;
    s->cut_len = 0;
}

/* --- cutting ---------------------------------------------------------------------------------- */

CLONED static size_t count_up_to(const struct shortlist *s, float key)
{
    uint32_t n = 0;
    for (size_t i = 0; i < s->len; i++) {
        n += s->keys[i] <= key;
    }
    return n;
}

CLONED static void keep_up_to(struct shortlist *s, float key)
{
    size_t n = 0;
    for (size_t i = 0; i < s->len; i++) {
        float own = s->keys[i];
        s->keys[n] = own;
        s->rows[n] = s->rows[i];
        n += own <= key;
    }
    s->len = n;
}

/* The last key in a direction, +1 or -1, that gives the same score as `key`. */
static float last_equal(const struct shortlist *s, float key, int direction)
{
    if (!s->has_squares || !(key > 0 && key < INFINITY)) {
        return key;
    }
    const float score = sqrtf(key);
    uint32_t rank = rank_of(key);
    while (sqrtf(key_of(rank + (uint32_t)direction)) == score) {
        rank += (uint32_t)direction;
    }
    return key_of(rank);
}

static int compare_tied(const void *a, const void *b, void *ties)
{
    return tie_order_compare(ties, *(const uint32_t *)a, *(const uint32_t *)b);
}

/* Moves the first `wanted` of `len` rows in the tie order to the front. Most of a great many tied
 * rows cost one comparison. */
static void select_tied(struct shortlist *s, uint32_t *rows, size_t len, size_t wanted)
{
    const struct heap h = { rows, sizeof(*rows), compare_tied, &s->ties, NULL };
    for (size_t i = 0; i < len; i++) {
        const uint32_t row = rows[i];
        if (i < wanted) {
            heap_put(h, i + 1, i, &row);
        } else if (tie_order_compare(&s->ties, row, rows[0]) < 0) {
            rows[i] = rows[0];
            heap_put(h, wanted, 0, &row);
        }
    }
}

/* Drops rows that have the score of the bound, until k are left or none has it. No row is worse. */
static void cut_ties(struct shortlist *s)
{
    const float least = last_equal(s, s->bound, -1);
    size_t better = 0;
    for (size_t i = 0; i < s->len; i++) {
        if (s->keys[i] < least) {
            float key = s->keys[i];
            uint32_t row = s->rows[i];
            s->keys[i] = s->keys[better];
            s->rows[i] = s->rows[better];
            s->keys[better] = key;
            s->rows[better++] = row;
        }
    }
    if (better < s->k) {
        select_tied(s, s->rows + better, s->len - better, s->k - better);
    }
    const size_t kept = better < s->k ? s->k : better;
    s->cut_len += s->len - kept;
    s->cut_row = s->rows[s->len - 1];
    s->len = kept;
}

/* The ranks of the nearest and of the farthest row. */
CLONED static void find_ends(const struct shortlist *s, uint32_t *least, uint32_t *greatest)
{
    uint32_t low = UINT32_MAX;
    uint32_t high = 0;
    for (size_t i = 0; i < s->len; i++) {
        const uint32_t rank = rank_of(s->keys[i]);
        low = rank < low ? rank : low;
        high = rank > high ? rank : high;
    }
    *least = low;
    *greatest = high;
}

/* The least key found up to which there are `least` rows or more, but, where that can be, not more
 * than `most`, by halving where it may lie. *found_out says how many there are. */
static float key_for(const struct shortlist *s, size_t least, size_t most, size_t *found_out)
{
    uint32_t below = 0; /* too few are up to here */
    uint32_t up_to = 0; /* all are */
    size_t found = s->len;
    find_ends(s, &below, &up_to);
    below--; /* the rank of no key is 0 */
    while (found > most && up_to - below > 1) {
        uint32_t middle = below + (up_to - below) / 2;
        size_t n = count_up_to(s, key_of(middle));
        if (n < least) {
            below = middle;
        } else {
            up_to = middle;
            found = n;
        }
    }
    *found_out = found;
    return key_of(up_to);
}

/* Leaves the best k and perhaps more, up to `most`. */
static void cut(struct shortlist *s, size_t most)
{
    assert(s->len >= s->k && most >= s->k);
    size_t found = 0;
    const float bound = last_equal(s, key_for(s, s->k, most, &found), +1);
    keep_up_to(s, bound);
    s->cut_len = bound == s->bound ? s->cut_len : 0;
    s->bound = bound;
    if (s->len > most) {
        cut_ties(s);
    }
    assert(s->len >= s->k && s->len <= most);
}

size_t shortlist_front(struct shortlist *s, size_t least)
{
    size_t found = 0;
    float last = key_for(s, least, least + least / 4, &found);
    size_t front = 0;
    for (size_t i = 0; i < s->len && front < found; i++) {
        if (s->keys[i] <= last) {
            float key = s->keys[i];
            uint32_t row = s->rows[i];
            s->keys[i] = s->keys[front];
            s->rows[i] = s->rows[front];
            s->keys[front] = key;
            s->rows[front++] = row;
        }
    }
    assert(front == found);
    return front;
}

void shortlist_trim(struct shortlist *s)
{
    if (s->len > s->k) {
        cut(s, s->k);
    }
}

static void make_room(struct shortlist *s)
{
    if (s->len + SHORTLIST_GROUP > s->cap) {
        cut(s, s->k + s->k / 2);
    }
    assert(s->len + SHORTLIST_GROUP <= s->cap);
}

size_t shortlist_reserve(struct shortlist *s)
{
    make_room(s);
    return s->cap - s->len;
}

/* --- pushing ---------------------------------------------------------------------------------- */

/* Up to SHORTLIST_GROUP rows, for which there is room. `rows` NULL: first + i. */
static void push_group(struct shortlist *s, uint32_t first, const uint32_t *rows, const float *keys,
                       size_t len)
{
    for (size_t i = 0; i < len; i++) {
        float key = keys[i] == keys[i] ? keys[i] : INFINITY;
        s->keys[s->len] = key;
        s->rows[s->len] = rows == NULL ? first + (uint32_t)i : rows[i];
        s->len += key <= s->bound;
    }
}

#if defined(__x86_64__)
/* The same, eight rows at a time: most of a scan's rows are not among the best. */
__attribute__((target("avx2"))) static void push_group_avx2(struct shortlist *s, uint32_t first,
                                                            const uint32_t *rows, const float *keys,
                                                            size_t len)
{
    const __m256 bound = _mm256_set1_ps(s->bound);
    size_t at = 0;
    for (; at + 8 <= len; at += 8) {
        /* The second operand is what comes out when the first is not a number. */
        const __m256 some = _mm256_min_ps(_mm256_loadu_ps(keys + at), _mm256_set1_ps(INFINITY));
        unsigned good = (unsigned)_mm256_movemask_ps(_mm256_cmp_ps(some, bound, _CMP_LE_OQ));
        for (; good != 0; good &= good - 1) {
            const size_t i = at + (unsigned)__builtin_ctz(good);
            s->keys[s->len] = keys[i] == keys[i] ? keys[i] : INFINITY;
            s->rows[s->len++] = rows == NULL ? first + (uint32_t)i : rows[i];
        }
    }
    push_group(s, first + (uint32_t)at, rows == NULL ? NULL : rows + at, keys + at, len - at);
}

/* As push_group, 16 rows at a time. */
__attribute__((target("avx512f"))) static void push_group_avx512(struct shortlist *s,
                                                                 uint32_t first,
                                                                 const uint32_t *rows,
                                                                 const float *keys, size_t len)
{
    const __m512i steps = _mm512_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    const __m512 bound = _mm512_set1_ps(s->bound);
    for (size_t i = 0; i < len; i += 16) {
        __mmask16 there = (__mmask16)(len - i >= 16 ? 0xffff : (1u << (len - i)) - 1);
        /* The second operand is what comes out when the first is not a number. */
        __m512 some = _mm512_min_ps(_mm512_maskz_loadu_ps(there, keys + i),
                                    _mm512_set1_ps(INFINITY));
        __mmask16 good = _mm512_mask_cmp_ps_mask(there, some, bound, _CMP_LE_OQ);
        if (good != 0) {
            __m512i own = rows == NULL
                              ? _mm512_add_epi32(_mm512_set1_epi32((int)(first + i)), steps)
                              : _mm512_maskz_loadu_epi32(there, rows + i);
            _mm512_storeu_ps(s->keys + s->len, _mm512_maskz_compress_ps(good, some));
            _mm512_storeu_si512(s->rows + s->len, _mm512_maskz_compress_epi32(good, own));
            s->len += (size_t)__builtin_popcount(good);
        }
    }
}
#endif

static void push_all(struct shortlist *s, uint32_t first, const uint32_t *rows, const float *keys,
                     size_t len)
{
    for (size_t at = 0; at < len; at += SHORTLIST_GROUP) {
        size_t n = len - at < SHORTLIST_GROUP ? len - at : SHORTLIST_GROUP;
        const uint32_t *own = rows == NULL ? NULL : rows + at;
        make_room(s);
#if defined(__x86_64__)
        if (avx512_is_used()) {
            push_group_avx512(s, first + (uint32_t)at, own, keys + at, n);
            continue;
        }
        if (__builtin_cpu_supports("avx2")) {
            push_group_avx2(s, first + (uint32_t)at, own, keys + at, n);
            continue;
        }
#endif
        push_group(s, first + (uint32_t)at, own, keys + at, n);
    }
}

void shortlist_push_range(struct shortlist *s, uint32_t first, const float *keys, size_t len)
{
    push_all(s, first, NULL, keys, len);
}

void shortlist_push_listed(struct shortlist *s, const uint32_t *rows, const float *keys, size_t len)
{
    push_all(s, 0, rows, keys, len);
}

void shortlist_push(struct shortlist *s, uint32_t row, float key)
{
    make_room(s);
    push_group(s, row, NULL, &key, 1);
}
