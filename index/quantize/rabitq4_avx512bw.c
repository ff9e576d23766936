/* The kernels of RaBitQ with four bits for AVX-512 without VNNI. As with AVX2, the products of four
 * registers of codes add up in 16 bits. */
#include "index/quantize/rabitq.h"

#if defined(__x86_64__)

#include "index/quantize/code_avx512.h"

#define SHORT_BYTES 256

/* Past a row's end the query is zero. */
INLINE TARGET void add_rows(const int8_t *ints, const uint8_t *const *codes, size_t rows,
                            size_t dim, __m512i *sums)
{
    const __m512i mask = _mm512_set1_epi8(15);
    const size_t len = RABITQ4_HALF(dim);
    for (size_t i = 0; i < len;) {
        __m512i pairs[4] = { 0 };
        for (const size_t end = i + SHORT_BYTES; i < end && i < len; i += 64) {
            const __m512i low = _mm512_load_si512(ints + i);
            const __m512i high = _mm512_load_si512(ints + RABITQ4_HIGH(dim) + i);
            for (size_t j = 0; j < rows; j++) {
                const __m512i c = _mm512_loadu_si512(codes[j] + i);
                const __m512i both = _mm512_add_epi16(
                    _mm512_maddubs_epi16(c & mask, low),
                    _mm512_maddubs_epi16(_mm512_srli_epi16(c, 4) & mask, high));
                pairs[j] = _mm512_add_epi16(pairs[j], both);
            }
        }
        for (size_t j = 0; j < rows; j++) {
            sums[j] = _mm512_add_epi32(sums[j], _mm512_madd_epi16(pairs[j], _mm512_set1_epi16(2)));
        }
    }
}

INLINE TARGET void sums4(const int8_t *ints, const uint8_t *const codes[4], size_t dim,
                         int32_t *sums)
{
    __m512i wide[4] = { 0 };
    add_rows(ints, codes, 4, dim, wide);
    _mm_storeu_si128((void *)sums, fold4(wide));
}

INLINE TARGET int32_t sum1(const int8_t *ints, const uint8_t *codes, size_t dim)
{
    __m512i wide = _mm512_setzero_si512();
    add_rows(ints, &codes, 1, dim, &wide);
    return _mm512_reduce_add_epi32(wide);
}

#include "index/quantize/code_x86.h"

const struct code_kernel rabitq4__avx512bw[CODE_ABS] = {
    [CODE_DOT] = { "rabitq4/avx512/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq4/avx512/square", gather_square, span_square, NULL },
};

#endif
