/* The kernel of sketches row by row for AVX-512: a word of signs is a mask that picks the ints to
 * be added. */
#include "index/sketch/sketch_rows.h"

#if defined(__x86_64__)

#include "index/quantize/code_avx512.h"

/* So many ints add up in a byte. */
#define WORDS_MAX (INT8_MAX / SKETCH_INT_MAX)

INLINE TARGET __m128i sums4(const int8_t *ints, const uint64_t *const signs[4], size_t words)
{
    const __m512i zero = _mm512_setzero_si512();
    __m512i sums[4] = { zero, zero, zero, zero };
    for (size_t w = 0; w < words;) {
        __m512i bytes[4] = { zero, zero, zero, zero };
        for (const size_t end = w + WORDS_MAX < words ? w + WORDS_MAX : words; w < end; w++) {
            const __m512i some = _mm512_load_si512(ints + 64 * w);
            for (size_t j = 0; j < 4; j++) {
                bytes[j] = _mm512_mask_add_epi8(bytes[j], signs[j][w], bytes[j], some);
            }
        }
        for (size_t j = 0; j < 4; j++) {
            const __m512i pairs = _mm512_maddubs_epi16(_mm512_set1_epi8(1), bytes[j]);
            sums[j] = _mm512_add_epi32(sums[j], _mm512_madd_epi16(pairs, _mm512_set1_epi16(1)));
        }
    }
    return fold4(sums);
}

/* Four rows at a time; the last stands for those that are lacking. */
TARGET void sketch_rows__avx512(const struct sketch_rows_query *q, float offset,
                                const uint32_t *rows, size_t len, float *keys)
{
    const struct sketch_rows s = *q->of;
    for (size_t i = 0; i < len; i += 4) {
        const float *heads[4];
        const uint64_t *signs[4];
        for (size_t j = 0; j < 4; j++) {
            heads[j] = (const void *)(s.rows + rows[i + j < len ? i + j : len - 1] * s.row_len);
            signs[j] = (const void *)(heads[j] + 2);
        }
        const __m128 sums = _mm_cvtepi32_ps(sums4(q->ints, signs, s.words));
        const __m128 scales = _mm_setr_ps(heads[0][0], heads[1][0], heads[2][0], heads[3][0]);
        const __m128 own = _mm_setr_ps(heads[0][1], heads[1][1], heads[2][1], heads[3][1]);
        const __m128 product = _mm_add_ps(_mm_mul_ps(_mm_set1_ps(q->factor), sums),
                                          _mm_set1_ps(offset));
        const __mmask8 there = (__mmask8)(len - i >= 4 ? 15 : (1u << (len - i)) - 1);
        _mm_mask_storeu_ps(
            keys + i, there,
            _mm_sub_ps(_mm_add_ps(_mm_set1_ps(q->base), own), _mm_mul_ps(scales, product)));
    }
}

#endif
