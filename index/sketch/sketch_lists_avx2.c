/* The kernel of sketches in blocks for AVX2. */
#include "index/sketch/sketch_lists.h"

#if defined(__x86_64__)

#include "index/quantize/pq_sums_avx2.h"

TARGET uint32_t sketch_lists__avx2(const struct sketch_lists_terms *t, const char *block,
                                   const char *next, float bound, float least[PQ_BLOCK])
{
    __m256i sums[4];
    uint32_t near = 0;
    line_prefetch(next);
    line_prefetch(next + CACHE_LINE);
    block_sums(t->products, (const uint8_t *)block + SKETCH_BLOCK_HEAD, t->bytes, next - block,
               sums);
    for (size_t i = 0; i < 4; i++) {
        const __m256i heads = _mm256_loadu_si256((const void *)(block + 32 * i));
        const __m256 own = _mm256_castsi256_ps(_mm256_slli_epi32(heads, 16));
        const __m256 scales = _mm256_castsi256_ps(
            _mm256_and_si256(heads, _mm256_set1_epi32(-0x10000)));
        const __m256 product = t->factor * _mm256_cvtepi32_ps(sums[i]) + t->offset;
        const __m256 keys = t->plus + t->times * own - scales * product;
        const __m256 up_to = _mm256_cmp_ps(keys, _mm256_set1_ps(bound), _CMP_NGT_UQ);
        _mm256_storeu_ps(least + 8 * i, keys);
        near |= (uint32_t)_mm256_movemask_ps(up_to) << (8 * i);
    }
    return near;
}

#endif
