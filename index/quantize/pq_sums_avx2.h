/* The sums of the products of a block's rows (pq.h) for AVX2: a shuffle looks up 32 rows at once.
 */
#ifndef SHOAL_INDEX_PQ_SUMS_AVX2_H
#define SHOAL_INDEX_PQ_SUMS_AVX2_H

#include "index/kernel/row_prefetch.h"
#include "index/quantize/code_avx2.h"
#include "index/quantize/pq.h"

/* So many sums of two products fit 16 bits. */
#define BYTES_MAX 256

/* The sums of a block's rows as 16-bit numbers, while they are formed: `all` takes every pair of
 * rows as one number, `odd` the upper of them alone. What is left of `all` without it is the lower.
 */
struct byte_sums {
    __m256i all;
    __m256i odd;
};

/* Adds the products of one byte of codes in each row. */
INLINE TARGET struct byte_sums add_byte(struct byte_sums sums, __m256i low, __m256i high,
                                        const uint8_t *codes)
{
    const __m256i mask = _mm256_set1_epi8(15);
    const __m256i code = _mm256_loadu_si256((const void *)codes);
    low = _mm256_shuffle_epi8(low, _mm256_and_si256(code, mask));
    high = _mm256_shuffle_epi8(high, _mm256_and_si256(_mm256_srli_epi16(code, 4), mask));
    const __m256i both = _mm256_add_epi8(low, high);
    return (struct byte_sums){ .all = _mm256_add_epi16(sums.all, both),
                               .odd = _mm256_add_epi16(sums.odd, _mm256_srli_epi16(both, 8)) };
}

/* Sums of up to BYTES_MAX bytes of codes: of the rows 0..7 and 16..23, then of the others. */
INLINE TARGET void some_sums(const uint8_t *products, const uint8_t *codes, size_t bytes,
                             ptrdiff_t ahead, __m256i sums[2])
{
    struct byte_sums s = { _mm256_setzero_si256(), _mm256_setzero_si256() };
    const __m256i *p = (const void *)products;
    for (; bytes > 1; bytes -= 2) { /* as pq_products_at has them */
        line_prefetch(codes + ahead);
        s = add_byte(s, _mm256_load_si256(p), _mm256_load_si256(p + 2), codes);
        s = add_byte(s, _mm256_load_si256(p + 1), _mm256_load_si256(p + 3), codes + PQ_BLOCK);
        p += PQ_PRODUCTS_STEP / sizeof(*p);
        codes += 2 * PQ_BLOCK;
    }
    if (bytes > 0) {
        s = add_byte(s, _mm256_load_si256(p), _mm256_load_si256(p + 2), codes);
    }
    const __m256i even = _mm256_sub_epi16(s.all, _mm256_slli_epi16(s.odd, 8));
    sums[0] = _mm256_unpacklo_epi16(even, s.odd);
    sums[1] = _mm256_unpackhi_epi16(even, s.odd);
}

/* The sums of eight rows each, in the order of rows. The codes that lie `ahead` bytes from these
 * are fetched meanwhile. */
INLINE TARGET void block_sums(const uint8_t *products, const uint8_t *codes, size_t bytes,
                              ptrdiff_t ahead, __m256i sums[4])
{
    for (size_t i = 0; i < 4; i++) {
        sums[i] = _mm256_setzero_si256();
    }
    while (bytes > 0) {
        const size_t len = bytes < BYTES_MAX ? bytes : BYTES_MAX;
        __m256i some[2];
        some_sums(products, codes, len, ahead, some);
        for (size_t i = 0; i < 2; i++) {
            const __m256i front = _mm256_cvtepu16_epi32(_mm256_castsi256_si128(some[i]));
            const __m256i back = _mm256_cvtepu16_epi32(_mm256_extracti128_si256(some[i], 1));
            sums[i] = _mm256_add_epi32(sums[i], front);
            sums[i + 2] = _mm256_add_epi32(sums[i + 2], back);
        }
        products += len / 2 * PQ_PRODUCTS_STEP;
        codes += len * PQ_BLOCK;
        bytes -= len;
    }
}

#endif
