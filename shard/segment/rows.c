#include "shard/segment/rows.h"

#include "base/array.h"
#include "base/order.h"

#include <assert.h>
#include <string.h>

#define WORDS_BYTES (ROWS_WORDS * sizeof(uint64_t))
/* A union's block with at most so many rows is listed, which makes what follows cheaper. */
#define LIST_MAX 1024u

#define ONES8 \
    UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX, UINT64_MAX
#define ONES64 ONES8, ONES8, ONES8, ONES8, ONES8, ONES8, ONES8, ONES8
#define ONES512 ONES64, ONES64, ONES64, ONES64, ONES64, ONES64, ONES64, ONES64

static const uint64_t ones[ROWS_WORDS] = { ONES512, ONES512 };

static struct rows_block block_of(uint64_t number, bool full)
{
    return full ? (struct rows_block){ .number = number,
                                       .len = ROWS_BLOCK,
                                       .dense = true,
                                       .data = ones }
                : (struct rows_block){ .number = number };
}

struct rows_block rows_block_dense(uint64_t number, const uint64_t *words)
{
    uint32_t len = 0;
    for (size_t i = 0; i < ROWS_WORDS; i++) {
        len += (uint32_t)__builtin_popcountll(words[i]);
    }
    return (struct rows_block){ .number = number, .len = len, .dense = true, .data = words };
}

/* Where `low` is in an ascending list, or would be. */
static uint32_t list_place(const uint16_t *list, uint32_t len, uint16_t low)
{
    uint32_t begin = 0;
    LOWER_BOUND(begin, len, list[begin] < low);
    return begin;
}

bool rows_block_has(const struct rows_block *b, uint16_t low)
{
    if (b->dense) {
        return rows_bit(b->data, low);
    }
    const uint16_t *list = b->data;
    const uint32_t at = list_place(list, b->len, low);
    return at < b->len && list[at] == low;
}

static void set_listed(uint64_t *words, const uint16_t *list, uint32_t len)
{
    for (uint32_t i = 0; i < len; i++) {
        words[list[i] / 64] |= (uint64_t)1 << (list[i] % 64);
    }
}

static void set_block(uint64_t *words, const struct rows_block *b)
{
    if (!b->dense) {
        set_listed(words, b->data, b->len);
        return;
    }
    const uint64_t *from = b->data;
    for (size_t i = 0; i < ROWS_WORDS; i++) {
        words[i] |= from[i];
    }
}

/* --- two blocks ----------------------------------------------------------------------------- */

/* The rows of a list that another block has, or has not. */
static enum shoal_err list_filtered(struct arena *arena, const struct rows_block *a,
                                    const struct rows_block *b, bool wanted, struct rows_block *out)
{
    uint16_t *kept = arena_alloc(arena, a->len * sizeof(*kept));
    if (kept == NULL) {
        return SHOAL_ENOMEM;
    }
    const uint16_t *list = a->data;
    const uint16_t *other = b->data;
    uint32_t len = 0;
    uint32_t at = 0; /* in a list b */
    for (uint32_t i = 0; i < a->len; i++) {
        bool found;
        if (b->dense) {
            found = rows_bit(b->data, list[i]);
        } else {
            while (at < b->len && other[at] < list[i]) {
                at++;
            }
            found = at < b->len && other[at] == list[i];
        }
        kept[len] = list[i];
        len += found == wanted;
    }
    *out = (struct rows_block){ .number = a->number, .len = len, .data = kept };
    return SHOAL_OK;
}

static enum shoal_err block_and(struct arena *arena, const struct rows_block *a,
                                const struct rows_block *b, struct rows_block *out)
{
    if (a->len == 0 || b->len == ROWS_BLOCK) {
        *out = *a;
        return SHOAL_OK;
    }
    if (b->len == 0 || a->len == ROWS_BLOCK) {
        *out = *b;
        return SHOAL_OK;
    }
    if (!a->dense && (b->dense || a->len <= b->len)) {
        return list_filtered(arena, a, b, true, out);
    }
    if (!b->dense) {
        return list_filtered(arena, b, a, true, out);
    }
    uint64_t *words = arena_alloc(arena, WORDS_BYTES);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    const uint64_t *x = a->data;
    const uint64_t *y = b->data;
    for (size_t i = 0; i < ROWS_WORDS; i++) {
        words[i] = x[i] & y[i];
    }
    *out = rows_block_dense(a->number, words);
    return SHOAL_OK;
}

static enum shoal_err block_or(struct arena *arena, const struct rows_block *a,
                               const struct rows_block *b, struct rows_block *out)
{
    if (a->len == 0 || b->len == ROWS_BLOCK) {
        *out = *b;
        return SHOAL_OK;
    }
    if (b->len == 0 || a->len == ROWS_BLOCK) {
        *out = *a;
        return SHOAL_OK;
    }
    uint64_t *words = arena_alloc(arena, WORDS_BYTES);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    if (a->dense) {
        memcpy(words, a->data, WORDS_BYTES);
    } else {
        memset(words, 0, WORDS_BYTES);
        set_listed(words, a->data, a->len);
    }
    set_block(words, b);
    *out = rows_block_dense(a->number, words);
    return SHOAL_OK;
}

static enum shoal_err block_without(struct arena *arena, const struct rows_block *a,
                                    const struct rows_block *b, struct rows_block *out)
{
    if (a->len == 0 || b->len == 0) {
        *out = *a;
        return SHOAL_OK;
    }
    if (b->len == ROWS_BLOCK) {
        *out = block_of(a->number, false);
        return SHOAL_OK;
    }
    if (!a->dense) {
        return list_filtered(arena, a, b, false, out);
    }
    uint64_t *words = arena_alloc(arena, WORDS_BYTES);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    memcpy(words, a->data, WORDS_BYTES);
    if (b->dense) {
        const uint64_t *y = b->data;
        for (size_t i = 0; i < ROWS_WORDS; i++) {
            words[i] &= ~y[i];
        }
    } else {
        const uint16_t *list = b->data;
        for (uint32_t i = 0; i < b->len; i++) {
            words[list[i] / 64] &= ~((uint64_t)1 << (list[i] % 64));
        }
    }
    *out = rows_block_dense(a->number, words);
    return SHOAL_OK;
}

/* --- two sets ------------------------------------------------------------------------------- */

typedef enum shoal_err block_op(struct arena *arena, const struct rows_block *a,
                                const struct rows_block *b, struct rows_block *out);

/* The next block of a set if it has this number, else what the set says of those not listed. */
static struct rows_block take(const struct rows *s, size_t *at, uint64_t number)
{
    if (*at < s->len && s->blocks[*at].number == number) {
        return s->blocks[(*at)++];
    }
    return block_of(number, s->others);
}

static enum shoal_err combine(struct arena *arena, const struct rows *a, const struct rows *b,
                              bool others, block_op *op, struct rows *out)
{
    struct rows_block *blocks = arena_array(arena, a->len + b->len, sizeof(*blocks));
    if (blocks == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t len = 0;
    for (size_t i = 0, j = 0; i < a->len || j < b->len;) {
        const uint64_t x = i < a->len ? a->blocks[i].number : UINT64_MAX;
        const uint64_t y = j < b->len ? b->blocks[j].number : UINT64_MAX;
        const uint64_t number = x < y ? x : y;
        const struct rows_block p = take(a, &i, number);
        const struct rows_block q = take(b, &j, number);
        enum shoal_err rc = op(arena, &p, &q, &blocks[len]);
        if (rc != SHOAL_OK) {
            return rc;
        }
        len += blocks[len].len != (others ? ROWS_BLOCK : 0);
    }
    *out = (struct rows){ .blocks = blocks, .len = len, .others = others };
    return SHOAL_OK;
}

enum shoal_err rows_and(struct arena *arena, const struct rows *a, const struct rows *b,
                        struct rows *out)
{
    return combine(arena, a, b, a->others && b->others, block_and, out);
}

enum shoal_err rows_or(struct arena *arena, const struct rows *a, const struct rows *b,
                       struct rows *out)
{
    return combine(arena, a, b, a->others || b->others, block_or, out);
}

enum shoal_err rows_without(struct arena *arena, const struct rows *a, const struct rows *b,
                            struct rows *out)
{
    return combine(arena, a, b, a->others && !b->others, block_without, out);
}

enum shoal_err rows_not(struct arena *arena, const struct rows *a, struct rows *out)
{
    const struct rows all = rows_all();
    return rows_without(arena, &all, a, out);
}

/* --- looks ---------------------------------------------------------------------------------- */

/* The first block of this number or above. */
static size_t block_place(const struct rows *s, uint64_t number)
{
    size_t begin = 0;
    LOWER_BOUND(begin, s->len, s->blocks[begin].number < number);
    return begin;
}

struct rows_block rows_block_of(const struct rows *s, uint64_t number)
{
    size_t at = block_place(s, number);
    return take(s, &at, number);
}

bool rows_has(const struct rows *s, uint64_t row)
{
    const uint64_t number = row >> ROWS_BLOCK_BITS;
    const size_t at = block_place(s, number);
    if (at == s->len || s->blocks[at].number != number) {
        return s->others;
    }
    return rows_block_has(&s->blocks[at], (uint16_t)row);
}

uint64_t rows_count(const struct rows *s)
{
    uint64_t n = 0;
    for (size_t i = 0; i < s->len; i++) {
        n += s->blocks[i].len;
    }
    return s->others ? UINT64_MAX : n;
}

uint32_t rows_block_common(const struct rows_block *a, const struct rows_block *b)
{
    uint32_t n = 0;
    if (a->dense && b->dense) {
        const uint64_t *x = a->data;
        const uint64_t *y = b->data;
        for (size_t i = 0; i < ROWS_WORDS; i++) {
            n += (uint32_t)__builtin_popcountll(x[i] & y[i]);
        }
        return n;
    }
    const struct rows_block *listed = a->dense || (!b->dense && b->len < a->len) ? b : a;
    const struct rows_block *other = listed == a ? b : a;
    const uint16_t *list = listed->data;
    for (uint32_t i = 0; i < listed->len; i++) {
        n += rows_block_has(other, list[i]);
    }
    return n;
}

uint16_t rows_block_first(const struct rows_block *b)
{
    const uint64_t *words = b->data;
    const uint16_t *list = b->data;
    uint32_t i = 0;
    assert(b->len > 0);
    if (!b->dense) {
        return list[0];
    }
    while (words[i] == 0) {
        i++;
    }
    return (uint16_t)(i * 64 + (uint32_t)__builtin_ctzll(words[i]));
}

/* 64 bits from bit `at` on; those past the block's end are clear. */
static uint64_t word_from(const uint64_t *words, size_t at)
{
    const size_t i = at / 64;
    const unsigned shift = at % 64;
    uint64_t w = words[i] >> shift;
    if (shift > 0 && i + 1 < ROWS_WORDS) {
        w |= words[i + 1] << (64 - shift);
    }
    return w;
}

/* ORs `len` bits from `begin` of a block on into `words` from bit `to` on. */
static void put_bits(const struct rows_block *b, uint32_t begin, size_t len, uint64_t *words,
                     size_t to)
{
    if (!b->dense) {
        const uint16_t *list = b->data;
        uint32_t at = list_place(list, b->len, (uint16_t)begin);
        for (; at < b->len && list[at] - begin < len; at++) {
            const size_t bit = to + list[at] - begin;
            words[bit / 64] |= (uint64_t)1 << (bit % 64);
        }
        return;
    }
    size_t done = 0;
    for (const uint64_t *from = b->data; (begin | to) % 64 == 0 && done + 64 <= len; done += 64) {
        words[(to + done) / 64] |= from[(begin + done) / 64];
    }
    while (done < len) {
        const unsigned shift = (to + done) % 64;
        const size_t n = len - done < 64 - shift ? len - done : 64 - shift;
        uint64_t w = word_from(b->data, begin + done);
        w = n < 64 ? w & (((uint64_t)1 << n) - 1) : w;
        words[(to + done) / 64] |= w << shift;
        done += n;
    }
}

void rows_bits(const struct rows *s, uint64_t first, size_t len, uint64_t *words)
{
    memset(words, 0, (len + 63) / 64 * sizeof(*words));
    size_t at = block_place(s, first >> ROWS_BLOCK_BITS);
    for (size_t done = 0; done < len;) {
        const uint64_t row = first + done;
        const uint32_t begin = (uint16_t)row;
        const size_t n = len - done < ROWS_BLOCK - begin ? len - done : ROWS_BLOCK - begin;
        const struct rows_block b = take(s, &at, row >> ROWS_BLOCK_BITS);
        put_bits(&b, begin, n, words, done);
        done += n;
    }
}

/* --- between two rows ------------------------------------------------------------------------- */

/* The low bits of the first and the last row of a block that lie in begin..end-1. */
static void cut(const struct rows_block *b, uint64_t begin, uint64_t end, uint16_t *first,
                uint16_t *last)
{
    const uint64_t base = b->number << ROWS_BLOCK_BITS;
    assert(begin < base + ROWS_BLOCK && end > base);
    *first = begin > base ? (uint16_t)(begin - base) : 0;
    *last = end - base >= ROWS_BLOCK ? ROWS_BLOCK - 1 : (uint16_t)(end - base - 1);
}

/* A word of a dense block without what lies outside of first..last. */
static uint64_t word_between(const uint64_t *words, size_t i, uint16_t first, uint16_t last)
{
    uint64_t word = words[i];
    if (i == first / 64) {
        word &= UINT64_MAX << (first % 64);
    }
    if (i == last / 64) {
        word &= UINT64_MAX >> (63 - last % 64);
    }
    return word;
}

static uint64_t count_block(const struct rows_block *b, uint16_t first, uint16_t last)
{
    uint64_t n = 0;
    if (first == 0 && last == ROWS_BLOCK - 1) {
        return b->len;
    }
    if (!b->dense) {
        const uint16_t *list = b->data;
        const uint32_t end = list_place(list, b->len, last);
        return end - list_place(list, b->len, first) + (end < b->len && list[end] == last);
    }
    for (size_t i = first / 64; i <= last / 64; i++) {
        n += (uint64_t)__builtin_popcountll(word_between(b->data, i, first, last));
    }
    return n;
}

uint64_t rows_count_between(const struct rows *s, uint64_t begin, uint64_t end)
{
    uint64_t n = 0;
    uint16_t first;
    uint16_t last;
    assert(!s->others);
    for (size_t at = block_place(s, begin >> ROWS_BLOCK_BITS);
         at < s->len && s->blocks[at].number << ROWS_BLOCK_BITS < end; at++) {
        cut(&s->blocks[at], begin, end, &first, &last);
        n += count_block(&s->blocks[at], first, last);
    }
    return n;
}

static void each_of_block(const struct rows_block *b, uint16_t first, uint16_t last,
                          rows_row_fn *each, void *arg)
{
    const uint64_t base = b->number << ROWS_BLOCK_BITS;
    if (!b->dense) {
        const uint16_t *list = b->data;
        for (uint32_t i = list_place(list, b->len, first); i < b->len && list[i] <= last; i++) {
            each(arg, base + list[i]);
        }
        return;
    }
    for (size_t i = first / 64; i <= last / 64; i++) {
        for (uint64_t w = word_between(b->data, i, first, last); w != 0; w &= w - 1) {
            each(arg, base + i * 64 + (uint64_t)__builtin_ctzll(w));
        }
    }
}

void rows_each_between(const struct rows *s, uint64_t begin, uint64_t end, rows_row_fn *each,
                       void *arg)
{
    uint16_t first;
    uint16_t last;
    assert(!s->others);
    for (size_t at = block_place(s, begin >> ROWS_BLOCK_BITS);
         at < s->len && s->blocks[at].number << ROWS_BLOCK_BITS < end; at++) {
        cut(&s->blocks[at], begin, end, &first, &last);
        each_of_block(&s->blocks[at], first, last, each, arg);
    }
}

/* --- unions of many ------------------------------------------------------------------------- */

uint64_t *rows_union_words(struct rows_union *u, uint64_t number)
{
    if (u->last < u->len && u->blocks[u->last].number == number) {
        return u->blocks[u->last].words;
    }
    size_t begin = 0;
    LOWER_BOUND(begin, u->len, u->blocks[begin].number < number);
    u->last = begin;
    if (begin < u->len && u->blocks[begin].number == number) {
        return u->blocks[begin].words;
    }
    uint64_t *words = arena_array(u->arena, ROWS_WORDS, sizeof(*words));
    const struct rows_union_block block = { .number = number, .words = words };
    if (words == NULL ||
        ARRAY_INSERT(u->arena, u->blocks, u->len, &u->cap, begin, block) != SHOAL_OK) {
        return NULL;
    }
    return words;
}

enum shoal_err rows_union_add(struct rows_union *u, const struct rows_block *block)
{
    uint64_t *words = rows_union_words(u, block->number);
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    set_block(words, block);
    return SHOAL_OK;
}

/* A dense block of few rows as a list. */
static enum shoal_err list_block(struct arena *arena, struct rows_block *b)
{
    uint16_t *list = arena_alloc(arena, b->len * sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    const uint64_t *words = b->data;
    uint32_t len = 0;
    for (uint32_t i = 0; i < ROWS_WORDS; i++) {
        for (uint64_t w = words[i]; w != 0; w &= w - 1) {
            list[len++] = (uint16_t)(i * 64 + (uint32_t)__builtin_ctzll(w));
        }
    }
    assert(len == b->len);
    b->dense = false;
    b->data = list;
    return SHOAL_OK;
}

enum shoal_err rows_block_copy(struct arena *arena, uint64_t number, const uint64_t *words,
                               struct rows_block *out)
{
    *out = rows_block_dense(number, words);
    if (out->len <= LIST_MAX) {
        return list_block(arena, out);
    }
    void *copy = arena_alloc(arena, WORDS_BYTES);
    out->data = copy == NULL ? NULL : memcpy(copy, words, WORDS_BYTES);
    return copy == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

enum shoal_err rows_union_finish(struct rows_union *u, struct rows *out)
{
    *out = rows_none();
    struct rows_block *blocks = arena_array(u->arena, u->len, sizeof(*blocks));
    if (blocks == NULL) {
        return SHOAL_ENOMEM;
    }
    size_t len = 0;
    for (size_t i = 0; i < u->len; i++) {
        struct rows_block b = rows_block_dense(u->blocks[i].number, u->blocks[i].words);
        if (b.len == 0) {
            continue;
        }
        if (b.len <= LIST_MAX && list_block(u->arena, &b) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
        blocks[len++] = b;
    }
    *out = (struct rows){ .blocks = blocks, .len = len };
    return SHOAL_OK;
}
