/* The kernels of SQ8, but for manhattan, for NEON. Past the row's end the query is zero. */
#include "index/quantize/sq8.h"

#if defined(__aarch64__)

#include "index/quantize/code_neon.h"

INLINE float key_of(enum code_metric metric, const struct code_query *q, const char *row,
                    size_t dim)
{
    const uint8_t *codes = (const uint8_t *)row + CODE_HEAD(metric);
    int32x4_t sums = vdupq_n_s32(0);
    for (size_t i = 0; i < dim; i += 16) {
        /* Both factors need a sign: so each code is taken less SQ8_ZERO. */
        const uint8x16_t some = veorq_u8(vld1q_u8(codes + i), vdupq_n_u8(SQ8_ZERO));
        sums = add_products(sums, vreinterpretq_s8_u8(some), q->ints + i);
    }
    return code_key(metric, q, row, vaddvq_s32(sums) + q->zero);
}

#include "index/quantize/code_by_row.h"

const struct code_kernel sq8__neon[CODE_ABS] = {
    [CODE_DOT] = { "sq8/neon/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "sq8/neon/square", gather_square, span_square, NULL },
};

#endif
