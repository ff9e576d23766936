/* The kernels of RaBitQ with four bits for NEON. Past the row's end the query is zero. */
#include "index/quantize/rabitq.h"

#if defined(__aarch64__)

#include "index/quantize/code_neon.h"

INLINE float key_of(enum code_metric metric, const struct code_query *q, const char *row,
                    size_t dim)
{
    const uint8_t *codes = (const uint8_t *)row + CODE_HEAD(metric);
    const int8_t *high = q->ints + RABITQ4_HIGH(dim);
    int32x4_t lows = vdupq_n_s32(0);
    int32x4_t highs = lows;
    for (size_t i = 0; i < RABITQ4_HALF(dim); i += 16) {
        const uint8x16_t some = vld1q_u8(codes + i);
        lows = add_products(lows, vreinterpretq_s8_u8(vandq_u8(some, vdupq_n_u8(15))), q->ints + i);
        highs = add_products(highs, vreinterpretq_s8_u8(vshrq_n_u8(some, 4)), high + i);
    }
    return code_key(metric, q, row, 2 * vaddvq_s32(vaddq_s32(lows, highs)));
}

#include "index/quantize/code_by_row.h"

const struct code_kernel rabitq4__neon[CODE_ABS] = {
    [CODE_DOT] = { "rabitq4/neon/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq4/neon/square", gather_square, span_square, NULL },
};

#endif
