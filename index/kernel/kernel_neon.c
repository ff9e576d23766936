/* The kernels for NEON, which every processor of 64-bit Arm has. */
#include "index/kernel/kernel_sets.h"

#if defined(__aarch64__)

#include <arm_neon.h>
#include <string.h>

#define TARGET
#define INLINE static inline __attribute__((always_inline))
/* Four registers a step: independent sums hide the latency of a fused multiply-add. */
#define STEP 16

struct neon_sums {
    float32x4_t key[4];
    float32x4_t square[4]; /* KERNEL_COSINE: of the row's length */
};

/* Components 4j .. 4j + 3 of a step. */
INLINE float32x4_t load(enum element e, const void *step, size_t j)
{
    if (e == ELEMENT_F32) {
        return vld1q_f32((const float *)step + 4 * j);
    }
    if (e == ELEMENT_F16) {
        return vcvt_f32_f16(vreinterpret_f16_u16(vld1_u16((const uint16_t *)step + 4 * j)));
    }
    const uint16x8_t eight = vmovl_u8(vld1_u8((const uint8_t *)step + 8 * (j / 2)));
    return vcvtq_f32_u32(j % 2 == 0 ? vmovl_u16(vget_low_u16(eight)) : vmovl_high_u16(eight));
}

INLINE void add_step(enum element e, enum kernel_metric metric, struct neon_sums *s,
                     const float *query, const void *step)
{
#pragma GCC unroll 4
    for (size_t j = 0; j < 4; j++) {
        const float32x4_t q = vld1q_f32(query + 4 * j);
        const float32x4_t v = load(e, step, j);
        const float32x4_t apart = vabdq_f32(q, v);
        s->key[j] = metric == KERNEL_ABS      ? vaddq_f32(s->key[j], apart)
                    : metric == KERNEL_SQUARE ? vfmaq_f32(s->key[j], apart, apart)
                                              : vfmaq_f32(s->key[j], q, v);
        if (metric == KERNEL_COSINE) {
            s->square[j] = vfmaq_f32(s->square[j], v, v);
        }
    }
}

INLINE float fold(const float32x4_t four[4])
{
    return vaddvq_f32(vaddq_f32(vaddq_f32(four[0], four[1]), vaddq_f32(four[2], four[3])));
}

INLINE float one_of(enum element e, enum kernel_metric metric, const float *query, const char *row,
                    size_t dim)
{
    const size_t size = element_size(e);
    struct neon_sums s = { 0 };
    size_t i = 0;
    for (; i + STEP <= dim; i += STEP) {
        add_step(e, metric, &s, query + i, row + i * size);
    }
    if (i < dim) { /* zeros add nothing */
        float query_tail[STEP] = { 0 };
        _Alignas(float) char row_tail[STEP * sizeof(float)] = { 0 };
        memcpy(query_tail, query + i, (dim - i) * sizeof(float));
        memcpy(row_tail, row + i * size, (dim - i) * size);
        add_step(e, metric, &s, query_tail, row_tail);
    }
    return kernel__key(metric, fold(s.key), fold(s.square));
}

#include "index/kernel/kernel_by_row.h"

kernel_set kernel__neon = KERNEL_TABLE("neon");

#endif
