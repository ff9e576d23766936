#include "shard/segment/row_map.h"

#include "base/mem.h"
#include "base/order.h"

#include <string.h>

#ifdef __x86_64__
#include <immintrin.h>
#endif

/* Blocks with fewer numbers have no bitmap: their numbers are asked one by one. */
#define BITMAP_LEAST 512u
/* A binary search costs as much as so many looks into a bitmap. */
#define FEW_LISTED 16u

/* Words of a bitmap between two places where the bits before are known. */
#define COUNTED_WORDS 8u

struct map_block {
    uint64_t number;
    uint32_t begin, end;                         /* among the numbers */
    uint64_t *present;                           /* ROWS_WORDS words, or NULL */
    uint16_t before[ROWS_WORDS / COUNTED_WORDS]; /* of `present`: bits set before a stretch */
};

struct row_map {
    const uint64_t *numbers;
    struct map_block *blocks; /* ascending */
    size_t len;
};

/* --- life ------------------------------------------------------------------------------------- */

/* The first of the ascending numbers begin..end-1 that is `number` or above. */
static uint32_t place_of(const uint64_t *numbers, uint32_t begin, uint32_t end, uint64_t number)
{
    LOWER_BOUND(begin, end, numbers[begin] < number);
    return begin;
}

static uint32_t block_end(const uint64_t *numbers, uint32_t begin, uint32_t len)
{
    const uint64_t next = (numbers[begin] >> ROWS_BLOCK_BITS) + 1;
    return place_of(numbers, begin + 1, len, next << ROWS_BLOCK_BITS);
}

static bool fill_block(struct map_block *b, const uint64_t *numbers)
{
    if (b->end - b->begin < BITMAP_LEAST) {
        return true;
    }
    b->present = mem_calloc(ROWS_WORDS, sizeof(*b->present));
    if (b->present == NULL) {
        return false;
    }
    for (uint32_t i = b->begin; i < b->end; i++) {
        const uint16_t low = (uint16_t)numbers[i];
        b->present[low / 64] |= (uint64_t)1 << (low % 64);
    }
    uint32_t before = 0;
    for (size_t i = 0; i < ROWS_WORDS; i++) {
        if (i % COUNTED_WORDS == 0) {
            b->before[i / COUNTED_WORDS] = (uint16_t)before;
        }
        before += (uint32_t)__builtin_popcountll(b->present[i]);
    }
    return true;
}

struct row_map *row_map_new(const uint64_t *numbers, uint32_t len)
{
    size_t blocks = 0;
    for (uint32_t begin = 0; begin < len; begin = block_end(numbers, begin, len)) {
        blocks++;
    }
    struct row_map *m = mem_calloc(1, sizeof(*m));
    if (m == NULL) {
        return NULL;
    }
    m->numbers = numbers;
    m->blocks = mem_calloc(blocks, sizeof(*m->blocks));
    if (m->blocks == NULL) {
        mem_free(m);
        return NULL;
    }
    bool made = true;
    for (uint32_t begin = 0; begin < len && made;) {
        struct map_block *b = &m->blocks[m->len++];
        *b = (struct map_block){ .number = numbers[begin] >> ROWS_BLOCK_BITS,
                                 .begin = begin,
                                 .end = block_end(numbers, begin, len) };
        made = fill_block(b, numbers);
        begin = b->end;
    }
    if (!made) {
        row_map_free(m);
        return NULL;
    }
    return m;
}

void row_map_free(struct row_map *m)
{
    if (m != NULL) {
        for (size_t i = 0; i < m->len; i++) {
            mem_free(m->blocks[i].present);
        }
        mem_free(m->blocks);
        mem_free(m);
    }
}

/* --- finding ---------------------------------------------------------------------------------- */

static const struct map_block *block_of(const struct row_map *m, uint64_t number)
{
    size_t low = 0;
    LOWER_BOUND(low, m->len, m->blocks[low].number < number >> ROWS_BLOCK_BITS);
    return low < m->len && m->blocks[low].number == number >> ROWS_BLOCK_BITS ? &m->blocks[low]
                                                                              : NULL;
}

bool row_map_find(const struct row_map *m, uint64_t number, uint32_t *place)
{
    const struct map_block *b = block_of(m, number);
    if (b == NULL) {
        return false;
    }
    if (b->present == NULL) {
        *place = place_of(m->numbers, b->begin, b->end, number);
        return *place < b->end && m->numbers[*place] == number;
    }
    const size_t word = (uint16_t)number / 64;
    const uint64_t bit = (uint64_t)1 << (number % 64);
    *place = b->begin + b->before[word / COUNTED_WORDS];
    for (size_t i = word / COUNTED_WORDS * COUNTED_WORDS; i < word; i++) {
        *place += (uint32_t)__builtin_popcountll(b->present[i]);
    }
    *place += (uint32_t)__builtin_popcountll(b->present[word] & (bit - 1));
    return (b->present[word] & bit) != 0;
}

/* --- gathering -------------------------------------------------------------------------------- */

#ifdef __x86_64__
__attribute__((target("bmi2"))) static uint64_t extract_bmi2(uint64_t word, uint64_t mask)
{
    return _pext_u64(word, mask);
}
#endif

/* The bits of `word` that stand where `mask` has ones, moved together. */
static uint64_t extract(uint64_t word, uint64_t mask)
{
#ifdef __x86_64__
    if (__builtin_cpu_supports("bmi2")) {
        return extract_bmi2(word, mask);
    }
#endif
    uint64_t out = 0;
    for (unsigned n = 0; mask != 0; mask &= mask - 1, n++) {
        out |= (uint64_t)((word & mask & -mask) != 0) << n;
    }
    return out;
}

static void gather_words(const struct map_block *b, const uint64_t *from, uint64_t *words)
{
    size_t at = b->begin;
    for (size_t i = 0; i < ROWS_WORDS; i++) {
        const uint64_t mask = b->present[i];
        const uint64_t bits = extract(from[i], mask);
        const unsigned shift = at % 64;
        if (bits != 0) {
            words[at / 64] |= bits << shift;
            if (shift > 0 && bits >> (64 - shift) != 0) {
                words[at / 64 + 1] |= bits >> (64 - shift);
            }
        }
        at += (size_t)__builtin_popcountll(mask);
    }
}

static void gather_numbers(const struct map_block *b, const uint64_t *numbers,
                           const struct rows_block *from, uint64_t *words)
{
    for (uint32_t i = b->begin; i < b->end; i++) {
        words[i / 64] |= (uint64_t)rows_block_has(from, (uint16_t)numbers[i]) << (i % 64);
    }
}

/* Each of few rows is searched for among the numbers. */
static void gather_few(const struct map_block *b, const uint64_t *numbers,
                       const struct rows_block *from, uint64_t *words)
{
    const uint16_t *list = from->data;
    uint32_t at = b->begin;
    for (uint32_t i = 0; i < from->len && at < b->end; i++) {
        const uint64_t number = from->number << ROWS_BLOCK_BITS | list[i];
        at = place_of(numbers, at, b->end, number);
        if (at < b->end && numbers[at] == number) {
            words[at / 64] |= (uint64_t)1 << (at % 64);
        }
    }
}

static void gather_block(const struct map_block *b, const uint64_t *numbers,
                         const struct rows_block *from, uint64_t *words)
{
    if (!from->dense && from->len <= (b->end - b->begin) / FEW_LISTED / FEW_LISTED) {
        gather_few(b, numbers, from, words);
        return;
    }
    if (b->present == NULL) {
        gather_numbers(b, numbers, from, words);
        return;
    }
    if (from->dense) {
        gather_words(b, from->data, words);
        return;
    }
    uint64_t listed[ROWS_WORDS] = { 0 };
    const uint16_t *list = from->data;
    for (uint32_t i = 0; i < from->len; i++) {
        listed[list[i] / 64] |= (uint64_t)1 << (list[i] % 64);
    }
    gather_words(b, listed, words);
}

void row_map_gather(const struct row_map *m, const struct rows *rows, uint64_t *words)
{
    for (size_t i = 0; i < m->len; i++) {
        const struct rows_block from = rows_block_of(rows, m->blocks[i].number);
        if (from.len > 0) {
            gather_block(&m->blocks[i], m->numbers, &from, words);
        }
    }
}
