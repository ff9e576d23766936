/* The kernels of PQ for AVX-512. */
#include "index/quantize/pq.h"

#if defined(__x86_64__)

#include "index/quantize/pq_sums_avx512.h"

/* As pq_key, for 16 rows. */
INLINE TARGET __m512 some_keys(enum code_metric metric, const struct code_query *q,
                               const float *scales, __m512 sums)
{
    __m512 product = _mm512_add_ps(_mm512_mul_ps(_mm512_set1_ps(q->factor), sums),
                                   _mm512_set1_ps(q->offset));
    product = _mm512_mul_ps(_mm512_loadu_ps(scales), product);
    __m512 base = _mm512_set1_ps(q->base);
    if (metric == CODE_DOT) {
        return _mm512_sub_ps(base, product);
    }
    __m512 key = _mm512_sub_ps(_mm512_add_ps(base, _mm512_loadu_ps(scales + PQ_BLOCK)), product);
    /* The second operand is what comes out when one is not a number. */
    return _mm512_max_ps(_mm512_setzero_ps(), key);
}

/* Returns a bit for each row whose key is not above the bound. */
INLINE TARGET uint32_t block_keys(enum code_metric metric, const struct code_query *q,
                                  const char *block, size_t bytes, float bound,
                                  float keys[PQ_BLOCK])
{
    const float *scales = (const void *)block;
    __m512 sums[2];
    block_sums(q->products, (const uint8_t *)block + PQ_HEAD(metric), bytes, 0, sums);
    const __m512 front = some_keys(metric, q, scales, sums[0]);
    const __m512 back = some_keys(metric, q, scales + 16, sums[1]);
    _mm512_storeu_ps(keys, front);
    _mm512_storeu_ps(keys + 16, back);
    const __m512 up_to = _mm512_set1_ps(bound);
    return (uint32_t)_mm512_cmp_ps_mask(front, up_to, _CMP_NGT_UQ) |
           (uint32_t)_mm512_cmp_ps_mask(back, up_to, _CMP_NGT_UQ) << 16;
}

#include "index/quantize/pq_block.h"

const struct code_kernel pq__avx512[CODE_ABS] = {
    [CODE_DOT] = { "pq/avx512/dot", gather_dot, span_dot, span_near_dot },
    [CODE_SQUARE] = { "pq/avx512/square", gather_square, span_square, span_near_square },
};

#endif
