/* The kernels of PQ for NEON. */
#include "index/quantize/pq.h"

#if defined(__aarch64__)

#include "index/quantize/pq_sums_neon.h"

/* As pq_key for each row. Returns a bit for each whose key is not above the bound. */
INLINE uint32_t block_keys(enum code_metric metric, const struct code_query *q, const char *block,
                           size_t bytes, float bound, float keys[PQ_BLOCK])
{
    uint32x4_t sums[PQ_BLOCK / 4];
    uint32_t near = 0;
    block_sums(q->products, (const uint8_t *)block + PQ_HEAD(metric), bytes, sums);
    for (size_t at = 0; at < PQ_BLOCK; at += 4) {
        const float *scales = (const float *)(const void *)block + at;
        const float32x4_t product = vld1q_f32(scales) *
                                    (q->factor * vcvtq_f32_u32(sums[at / 4]) + q->offset);
        const float32x4_t some = metric == CODE_DOT
                                     ? q->base - product
                                     : vmaxq_f32(q->base + vld1q_f32(scales + PQ_BLOCK) - product,
                                                 vdupq_n_f32(0));
        vst1q_f32(keys + at, some);
        near |= bits_up_to(some, bound) << at;
    }
    return near;
}

#include "index/quantize/pq_block.h"

const struct code_kernel pq__neon[CODE_ABS] = {
    [CODE_DOT] = { "pq/neon/dot", gather_dot, span_dot, span_near_dot },
    [CODE_SQUARE] = { "pq/neon/square", gather_square, span_square, span_near_square },
};

#endif
