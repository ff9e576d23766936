/* The kernel of sketches in blocks for NEON. */
#include "index/sketch/sketch_lists.h"

#if defined(__aarch64__)

#include "index/quantize/pq_sums_neon.h"

uint32_t sketch_lists__neon(const struct sketch_lists_terms *t, const char *block, const char *next,
                            float bound, float least[PQ_BLOCK])
{
    uint32x4_t sums[PQ_BLOCK / 4];
    uint32_t near = 0;
    run_prefetch(next, SKETCH_BLOCK_HEAD + PQ_BLOCK * t->bytes);
    block_sums(t->products, (const uint8_t *)block + SKETCH_BLOCK_HEAD, t->bytes, sums);
    for (size_t at = 0; at < PQ_BLOCK; at += 4) {
        const uint32x4_t heads = vld1q_u32((const uint32_t *)(const void *)block + at);
        const float32x4_t own = vreinterpretq_f32_u32(heads << 16);
        const float32x4_t scales = vreinterpretq_f32_u32(heads & 0xffff0000u);
        const float32x4_t product = t->factor * vcvtq_f32_u32(sums[at / 4]) + t->offset;
        const float32x4_t keys = t->plus + t->times * own - scales * product;
        vst1q_f32(least + at, keys);
        near |= bits_up_to(keys, bound) << at;
    }
    return near;
}

#endif
