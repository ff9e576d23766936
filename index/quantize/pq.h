/* PQ: product quantization with four bits for each two components. What pq.c and its kernels share.
 *
 * Rows lie in blocks of PQ_BLOCK, so that one instruction looks up the same pair of components of
 * 32 rows at once (Andre, Kermarrec and Le Scouarnec 2015; FAISS calls it fast scan):
 *
 *     f32[PQ_BLOCK]        the scale of each row
 *     f32[PQ_BLOCK]        for euclid: its squared length
 *     u8[bytes][PQ_BLOCK]  byte b of a row has the code of pair 2b in its low half and that of
 *                          pair 2b + 1 in its high half
 *
 * A query is prepared as a table of bytes, `products`: 16 for each pair, its dot products with the
 * centroids of that pair, each less the smallest of them and in units of `factor`, at most 127 of
 * them, so that the sum of two is a byte. For each two bytes of codes it has their low halves'
 * pairs, then those of their high halves, and each sixteen twice: so a register is loaded as it is
 * used. A key is
 *
 *     base + the row's squared length - the row's scale x (factor x sum + offset)
 *
 * where sum is that of the row's products; without the squared length for cosine and dot.
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_PQ_H
#define SHOAL_INDEX_PQ_H

#include "index/quantize/code_kernel.h"

#define PQ_BLOCK 32
#define PQ_CENTROIDS 16
#define PQ_PAIR 2

/* Bytes of codes a row: two pairs in each. */
#define PQ_BYTES(dim) (((dim) + 3) / 4)
#define PQ_PAIRS(dim) (2 * PQ_BYTES(dim))
/* Bytes of a block before its codes. */
#define PQ_HEAD(metric) (PQ_BLOCK * CODE_HEAD(metric))

/* Two bytes' products, and those of a row. */
#define PQ_PRODUCTS_STEP (8 * PQ_CENTROIDS)
#define PQ_PRODUCTS_LEN(dim) pq_products_len(PQ_BYTES(dim))
#define PQ_PRODUCT_MAX 127

static inline size_t pq_products_len(size_t bytes)
{
    return (bytes + 1) / 2 * PQ_PRODUCTS_STEP;
}

/* Where the sixteen of a pair lie, for the first time: those of byte b's low half or high half. */
static inline size_t pq_products_at(size_t b, size_t high)
{
    return b / 2 * PQ_PRODUCTS_STEP + high * 4 * PQ_CENTROIDS + b % 2 * 2 * PQ_CENTROIDS;
}

/* The kernels of the instruction levels, for pq.c alone; none for manhattan. */
extern const struct code_kernel pq__scalar[CODE_ABS];
#if defined(__x86_64__)
extern const struct code_kernel pq__avx2[CODE_ABS];
extern const struct code_kernel pq__avx512[CODE_ABS];
#elif defined(__aarch64__)
extern const struct code_kernel pq__neon[CODE_ABS];
#endif

/* The key of row `at` of a block. */
static inline float pq_key(enum code_metric metric, const struct code_query *q, const char *block,
                           size_t at, uint32_t sum)
{
    const float *scales = (const void *)block;
    float product = scales[at] * (q->factor * (float)sum + q->offset);
    if (metric == CODE_DOT) {
        return q->base - product;
    }
    float key = q->base + scales[PQ_BLOCK + at] - product;
    return key < 0 ? 0 : key;
}

/* The sum of row `at` of a block. */
static inline uint32_t pq_sum(const uint8_t *products, const uint8_t *codes, size_t bytes,
                              size_t at)
{
    uint32_t sum = 0;
    for (size_t b = 0; b < bytes; b++) {
        uint8_t code = codes[b * PQ_BLOCK + at];
        sum += (uint32_t)products[pq_products_at(b, 0) + (code & 15)] +
               products[pq_products_at(b, 1) + (code >> 4)];
    }
    return sum;
}

#endif
