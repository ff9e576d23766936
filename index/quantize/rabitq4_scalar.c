/* The kernels of RaBitQ with four bits in plain C. */
#include "index/quantize/rabitq.h"

static inline __attribute__((always_inline)) float key_of(enum code_metric metric,
                                                          const struct code_query *q,
                                                          const char *row, size_t dim)
{
    const uint8_t *codes = (const uint8_t *)row + CODE_HEAD(metric);
    int32_t sum = 0;
    for (size_t i = 0; i < RABITQ4_HALF(dim); i++) {
        sum += (codes[i] & 15) * q->ints[i] + (codes[i] >> 4) * q->ints[RABITQ4_HIGH(dim) + i];
    }
    return code_key(metric, q, row, 2 * sum);
}

#include "index/quantize/code_by_row.h"

const struct code_kernel rabitq4__scalar[CODE_ABS] = {
    [CODE_DOT] = { "rabitq4/scalar/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq4/scalar/square", gather_square, span_square, NULL },
};
