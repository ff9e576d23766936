/* What the NEON kernels of all codecs begin with. They need none of the later extensions. */
#ifndef SHOAL_INDEX_CODE_NEON_H
#define SHOAL_INDEX_CODE_NEON_H

#include <arm_neon.h>
#include <stddef.h>
#include <stdint.h>

#define TARGET
#define INLINE static inline __attribute__((always_inline))

/* Adds the products of 16 numbers and 16 of a query's ints, two of which fit 16 bits. */
INLINE int32x4_t add_products(int32x4_t sums, int8x16_t numbers, const int8_t *ints)
{
    const int8x16_t q = vld1q_s8(ints);
    const int16x8_t low = vmull_s8(vget_low_s8(numbers), vget_low_s8(q));
    return vpadalq_s16(sums, vmlal_high_s8(low, numbers, q));
}

#endif
