/* The body of the kernels of PQ, included once by each of its files, which define before it:
 *
 *     TARGET                                    the function attribute of the instruction level
 *     block_keys(metric, q, block, bytes, bound, keys)
 *         the keys of a block's rows; returns a bit for each that is not above the bound
 */
#ifndef TARGET
#error "pq_block.h is a body to include, not an interface"
#endif

#include <math.h>
#include <string.h>

/* Rows that lie anywhere: the same for all levels, since their bytes lie apart. */
static inline __attribute__((always_inline)) void gather_of(enum code_metric metric,
                                                            const struct code_query *q,
                                                            const char *base, size_t block_len,
                                                            size_t dim, const uint32_t *rows,
                                                            size_t rows_len, float *keys)
{
    for (size_t i = 0; i < rows_len; i++) {
        const char *block = base + rows[i] / PQ_BLOCK * block_len;
        const uint8_t *codes = (const uint8_t *)block + PQ_HEAD(metric);
        size_t at = rows[i] % PQ_BLOCK;
        keys[i] = pq_key(metric, q, block, at, pq_sum(q->products, codes, PQ_BYTES(dim), at));
    }
}

static inline __attribute__((always_inline)) TARGET void span_of(enum code_metric metric,
                                                                 const struct code_query *q,
                                                                 const char *base, size_t block_len,
                                                                 size_t dim, size_t first,
                                                                 size_t rows_len, float *keys)
{
    size_t end = first + rows_len;
    size_t row = first;
    while (row < end) {
        const char *block = base + row / PQ_BLOCK * block_len;
        size_t at = row % PQ_BLOCK;
        size_t len = PQ_BLOCK - at < end - row ? PQ_BLOCK - at : end - row;
        if (len == PQ_BLOCK) {
            block_keys(metric, q, block, PQ_BYTES(dim), INFINITY, keys);
        } else {
            float all[PQ_BLOCK];
            block_keys(metric, q, block, PQ_BYTES(dim), INFINITY, all);
            memcpy(keys, all + at, len * sizeof(*keys));
        }
        keys += len;
        row += len;
    }
}

/* Which of a block's rows lie in first .. end - 1. */
static inline uint32_t rows_within(size_t block_first, size_t first, size_t end)
{
    uint32_t within = UINT32_MAX;
    if (block_first < first) {
        within &= UINT32_MAX << (first - block_first);
    }
    if (block_first + PQ_BLOCK > end) {
        within &= UINT32_MAX >> (block_first + PQ_BLOCK - end);
    }
    return within;
}

static inline __attribute__((always_inline)) TARGET size_t span_near_of(
    enum code_metric metric, const struct code_query *q, const char *base, size_t block_len,
    size_t dim, size_t first, size_t rows_len, float bound, uint32_t *rows, float *keys)
{
    const size_t end = first + rows_len;
    size_t found = 0;
    for (size_t at = first / PQ_BLOCK * PQ_BLOCK; at < end; at += PQ_BLOCK) {
        const char *block = base + at / PQ_BLOCK * block_len;
        float all[PQ_BLOCK];
        uint32_t near = block_keys(metric, q, block, PQ_BYTES(dim), bound, all);
        for (near &= rows_within(at, first, end); near != 0; near &= near - 1) {
            const unsigned i = (unsigned)__builtin_ctz(near);
            const float key = all[i] == all[i] ? all[i] : INFINITY;
            rows[found] = (uint32_t)at + i;
            keys[found] = key;
            found += key <= bound;
        }
    }
    return found;
}

/* The functions of one metric, as CODE_DEFINE_KERNEL makes those that all codecs have. */
#define PQ_DEFINE_KERNEL(suffix, metric)                                                        \
    CODE_DEFINE_KERNEL(TARGET, suffix, metric)                                                  \
    TARGET static size_t span_near_##suffix(                                                    \
        const struct code_query *q, const char *base, size_t row_len, size_t dim, size_t first, \
        size_t rows_len, float bound, uint32_t *rows, float *keys)                              \
    {                                                                                           \
        return span_near_of(metric, q, base, row_len, dim, first, rows_len, bound, rows, keys); \
    }

PQ_DEFINE_KERNEL(dot, CODE_DOT)
PQ_DEFINE_KERNEL(square, CODE_SQUARE)
