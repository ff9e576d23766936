/* The kernels of PQ for AVX2. */
#include "index/quantize/pq.h"

#if defined(__x86_64__)

#include "index/quantize/pq_sums_avx2.h"

/* As pq_key, for eight rows. */
INLINE TARGET __m256 some_keys(enum code_metric metric, const struct code_query *q,
                               const float *scales, __m256i sums)
{
    __m256 product = _mm256_mul_ps(_mm256_set1_ps(q->factor), _mm256_cvtepi32_ps(sums));
    product = _mm256_add_ps(product, _mm256_set1_ps(q->offset));
    product = _mm256_mul_ps(_mm256_loadu_ps(scales), product);
    const __m256 base = _mm256_set1_ps(q->base);
    if (metric == CODE_DOT) {
        return _mm256_sub_ps(base, product);
    }
    const __m256 key = _mm256_sub_ps(_mm256_add_ps(base, _mm256_loadu_ps(scales + PQ_BLOCK)),
                                     product);
    /* The second operand is what comes out when one is not a number. */
    return _mm256_max_ps(_mm256_setzero_ps(), key);
}

/* Returns a bit for each row whose key is not above the bound. */
INLINE TARGET uint32_t block_keys(enum code_metric metric, const struct code_query *q,
                                  const char *block, size_t bytes, float bound,
                                  float keys[PQ_BLOCK])
{
    __m256i sums[4];
    uint32_t near = 0;
    block_sums(q->products, (const uint8_t *)block + PQ_HEAD(metric), bytes, 0, sums);
    for (size_t i = 0; i < 4; i++) {
        const __m256 some = some_keys(metric, q, (const float *)(const void *)block + 8 * i,
                                      sums[i]);
        const __m256 up_to = _mm256_cmp_ps(some, _mm256_set1_ps(bound), _CMP_NGT_UQ);
        _mm256_storeu_ps(keys + 8 * i, some);
        near |= (uint32_t)_mm256_movemask_ps(up_to) << (8 * i);
    }
    return near;
}

#include "index/quantize/pq_block.h"

const struct code_kernel pq__avx2[CODE_ABS] = {
    [CODE_DOT] = { "pq/avx2/dot", gather_dot, span_dot, span_near_dot },
    [CODE_SQUARE] = { "pq/avx2/square", gather_square, span_square, span_near_square },
};

#endif
