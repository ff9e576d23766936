/* The kernels of PQ in plain C. */
#include "index/quantize/pq.h"

static inline uint32_t block_keys(enum code_metric metric, const struct code_query *q,
                                  const char *block, size_t bytes, float bound,
                                  float keys[PQ_BLOCK])
{
    uint32_t near = 0;
    const uint8_t *codes = (const uint8_t *)block + PQ_HEAD(metric);
    for (size_t at = 0; at < PQ_BLOCK; at++) {
        keys[at] = pq_key(metric, q, block, at, pq_sum(q->products, codes, bytes, at));
        near |= (uint32_t) !(keys[at] > bound) << at;
    }
    return near;
}

#define TARGET
#include "index/quantize/pq_block.h"

const struct code_kernel pq__scalar[CODE_ABS] = {
    [CODE_DOT] = { "pq/scalar/dot", gather_dot, span_dot, span_near_dot },
    [CODE_SQUARE] = { "pq/scalar/square", gather_square, span_square, span_near_square },
};
