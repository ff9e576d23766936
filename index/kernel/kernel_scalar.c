/* The kernels in plain C, for CPUs that have none of the instruction sets we know. */
#include "index/kernel/kernel_sets.h"

/* Independent sums: the compiler may keep them in one vector register without reordering any. */
#define LANES 8
#define TARGET
#define INLINE static inline __attribute__((always_inline))

INLINE float component(enum element e, const void *row, size_t i)
{
    switch (e) {
    case ELEMENT_F16: return element_of_half(((const uint16_t *)row)[i]);
    case ELEMENT_U8: return (float)((const uint8_t *)row)[i];
    case ELEMENT_F32: break;
    }
    return ((const float *)row)[i];
}

INLINE float step(enum kernel_metric metric, float a, float b)
{
    switch (metric) {
    case KERNEL_SQUARE: return (a - b) * (a - b);
    case KERNEL_ABS: return fabsf(a - b);
    default: return a * b;
    }
}

INLINE float sum_of(enum element e, enum kernel_metric metric, const float *q, const void *row,
                    size_t dim)
{
    float sum[LANES] = { 0 };
    size_t i = 0;
    for (; i + LANES <= dim; i += LANES) {
        for (size_t j = 0; j < LANES; j++) {
            sum[j] += step(metric, q[i + j], component(e, row, i + j));
        }
    }
    float tail = 0;
    for (; i < dim; i++) {
        tail += step(metric, q[i], component(e, row, i));
    }
    float even = (sum[0] + sum[4]) + (sum[2] + sum[6]);
    float odd = (sum[1] + sum[5]) + (sum[3] + sum[7]);
    return (even + odd) + tail;
}

INLINE float square_of(enum element e, const void *row, size_t dim)
{
    float sum = 0;
    for (size_t i = 0; i < dim; i++) {
        sum += component(e, row, i) * component(e, row, i);
    }
    return sum;
}

INLINE float one_of(enum element e, enum kernel_metric metric, const float *q, const void *row,
                    size_t dim)
{
    return kernel__key(metric, sum_of(e, metric, q, row, dim),
                       metric == KERNEL_COSINE ? square_of(e, row, dim) : 0);
}

#include "index/kernel/kernel_by_row.h"

kernel_set kernel__scalar = KERNEL_TABLE("scalar");
