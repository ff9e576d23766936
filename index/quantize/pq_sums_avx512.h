/* The sums of the products of a block's rows (pq.h) for AVX-512: a shuffle looks up two bytes of 32
 * rows at once. */
#ifndef SHOAL_INDEX_PQ_SUMS_AVX512_H
#define SHOAL_INDEX_PQ_SUMS_AVX512_H

#include "index/kernel/row_prefetch.h"
#include "index/quantize/code_avx512.h"
#include "index/quantize/pq.h"

/* So many sums of two products fit 16 bits. */
#define BYTES_MAX 256

/* Sums of 16 bits while they are formed: `all` takes every pair of rows as one number, `odd` the
 * upper of them alone. Each half of a register has those of every second byte of codes. */
struct two_byte_sums {
    __m512i all;
    __m512i odd;
};

INLINE TARGET struct two_byte_sums add_bytes(struct two_byte_sums sums, const uint8_t *products,
                                             __m512i code)
{
    const __m512i mask = _mm512_set1_epi8(15);
    const __m512i low = _mm512_shuffle_epi8(_mm512_load_si512(products),
                                            _mm512_and_si512(code, mask));
    const __m512i high = _mm512_shuffle_epi8(_mm512_load_si512(products + 64),
                                             _mm512_and_si512(_mm512_srli_epi16(code, 4), mask));
    const __m512i both = _mm512_add_epi8(low, high);
    return (struct two_byte_sums){ .all = _mm512_add_epi16(sums.all, both),
                                   .odd = _mm512_add_epi16(sums.odd, _mm512_srli_epi16(both, 8)) };
}

INLINE TARGET __m256i add_halves(__m512i v)
{
    return _mm256_add_epi16(_mm512_castsi512_si256(v), _mm512_extracti64x4_epi64(v, 1));
}

/* Adds the sums of up to BYTES_MAX bytes of codes. */
INLINE TARGET void add_sums(const uint8_t *products, const uint8_t *codes, size_t bytes,
                            ptrdiff_t ahead, __m512i sums[2])
{
    struct two_byte_sums s = { _mm512_setzero_si512(), _mm512_setzero_si512() };
    for (; bytes > 1; bytes -= 2, products += PQ_PRODUCTS_STEP, codes += 2 * PQ_BLOCK) {
        line_prefetch(codes + ahead);
        s = add_bytes(s, products, _mm512_loadu_si512(codes));
    }
    if (bytes > 0) { /* the byte that is lacking has no products */
        s = add_bytes(s, products, _mm512_zextsi256_si512(_mm256_loadu_si256((const void *)codes)));
    }
    const __m256i odd = add_halves(s.odd);
    const __m256i even = _mm256_sub_epi16(add_halves(s.all), _mm256_slli_epi16(odd, 8));
    const __m256i low = _mm256_unpacklo_epi16(even, odd); /* rows 0..7 and 16..23 */
    const __m256i high = _mm256_unpackhi_epi16(even, odd);
    sums[0] = _mm512_add_epi32(sums[0],
                               _mm512_cvtepu16_epi32(_mm256_permute2x128_si256(low, high, 0x20)));
    sums[1] = _mm512_add_epi32(sums[1],
                               _mm512_cvtepu16_epi32(_mm256_permute2x128_si256(low, high, 0x31)));
}

/* The sums of 16 rows each, in the order of rows. The codes that lie `ahead` bytes from these
 * are fetched meanwhile. */
INLINE TARGET void block_sums(const uint8_t *products, const uint8_t *codes, size_t bytes,
                              ptrdiff_t ahead, __m512 sums[2])
{
    __m512i ints[2] = { _mm512_setzero_si512(), _mm512_setzero_si512() };
    for (; bytes > BYTES_MAX; bytes -= BYTES_MAX) {
        add_sums(products, codes, BYTES_MAX, ahead, ints);
        products += BYTES_MAX / 2 * PQ_PRODUCTS_STEP;
        codes += BYTES_MAX * PQ_BLOCK;
    }
    add_sums(products, codes, bytes, ahead, ints);
    sums[0] = _mm512_cvtepi32_ps(ints[0]);
    sums[1] = _mm512_cvtepi32_ps(ints[1]);
}

#endif
