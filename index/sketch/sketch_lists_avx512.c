/* The kernel of sketches in blocks for AVX-512. */
#include "index/sketch/sketch_lists.h"

#if defined(__x86_64__)

#include "index/quantize/pq_sums_avx512.h"

TARGET uint32_t sketch_lists__avx512(const struct sketch_lists_terms *t, const char *block,
                                     const char *next, float bound, float least[PQ_BLOCK])
{
    __m512 sums[2];
    uint32_t near = 0;
    line_prefetch(next);
    line_prefetch(next + CACHE_LINE);
    block_sums(t->products, (const uint8_t *)block + SKETCH_BLOCK_HEAD, t->bytes, next - block,
               sums);
    for (size_t i = 0; i < 2; i++) {
        const __m512i heads = _mm512_loadu_si512(block + 64 * i);
        const __m512 own = _mm512_castsi512_ps(_mm512_slli_epi32(heads, 16));
        const __m512 scales = _mm512_castsi512_ps(
            _mm512_and_si512(heads, _mm512_set1_epi32(-0x10000)));
        const __m512 keys = t->plus + t->times * own - scales * (t->factor * sums[i] + t->offset);
        _mm512_storeu_ps(least + 16 * i, keys);
        near |= (uint32_t)_mm512_cmp_ps_mask(keys, _mm512_set1_ps(bound), _CMP_NGT_UQ) << (16 * i);
    }
    return near;
}

#endif
