/* The kernels of SQ8 in plain C. */
#include "index/quantize/sq8.h"

#include <math.h>

static inline __attribute__((always_inline)) float key_of(enum code_metric metric,
                                                          const struct code_query *q,
                                                          const char *row, size_t dim)
{
    const uint8_t *codes = (const uint8_t *)row + CODE_HEAD(metric);
    if (metric == CODE_ABS) {
        float scale = code_row_scale(row);
        float total = 0;
        for (size_t i = 0; i < dim; i++) {
            total += fabsf(q->floats[i] - scale * (float)(codes[i] - SQ8_ZERO));
        }
        return total;
    }
    int32_t sum = 0;
    for (size_t i = 0; i < dim; i++) {
        sum += codes[i] * q->ints[i];
    }
    return code_key(metric, q, row, sum);
}

#define CODE_HAS_ABS
#include "index/quantize/code_by_row.h"

const struct code_kernel sq8__scalar[CODE_METRICS_LEN] = {
    [CODE_DOT] = { "sq8/scalar/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "sq8/scalar/square", gather_square, span_square, NULL },
    [CODE_ABS] = { "sq8/scalar/abs", gather_abs, span_abs, NULL },
};
