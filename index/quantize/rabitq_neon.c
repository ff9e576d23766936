/* The kernels of RaBitQ with one bit for NEON. Past the row's end the query is zero. */
#include "index/quantize/rabitq.h"

#if defined(__aarch64__)

#include "index/quantize/code_neon.h"

INLINE float key_of(enum code_metric metric, const struct code_query *q, const char *row,
                    size_t dim)
{
    const uint8_t *codes = (const uint8_t *)row + CODE_HEAD(metric);
    const uint8x16_t bit = vreinterpretq_u8_u64(vdupq_n_u64(UINT64_C(0x8040201008040201)));
    int32x4_t sums = vdupq_n_s32(0);
    for (size_t i = 0; i < dim; i += 16) {
        const uint8x16_t bytes = vcombine_u8(vdup_n_u8(codes[i / 8]), vdup_n_u8(codes[i / 8 + 1]));
        const int8x16_t set = vreinterpretq_s8_u8(vtstq_u8(bytes, bit));
        sums = vpadalq_s16(sums, vpaddlq_s8(vandq_s8(set, vld1q_s8(q->ints + i))));
    }
    return code_key(metric, q, row, 2 * vaddvq_s32(sums));
}

#include "index/quantize/code_by_row.h"

const struct code_kernel rabitq__neon[CODE_ABS] = {
    [CODE_DOT] = { "rabitq/neon/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq/neon/square", gather_square, span_square, NULL },
};

#endif
