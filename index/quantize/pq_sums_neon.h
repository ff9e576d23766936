/* The sums of the products of a block's rows (pq.h) for NEON: a table instruction looks up 16 rows
 * at once. */
#ifndef SHOAL_INDEX_PQ_SUMS_NEON_H
#define SHOAL_INDEX_PQ_SUMS_NEON_H

#include "index/quantize/code_neon.h"
#include "index/quantize/pq.h"

/* So many sums of two products fit 16 bits. */
#define BYTES_MAX 256

/* The sums of four rows each, in the order of rows. */
INLINE void block_sums(const uint8_t *products, const uint8_t *codes, size_t bytes,
                       uint32x4_t sums[PQ_BLOCK / 4])
{
    for (size_t i = 0; i < PQ_BLOCK / 4; i++) {
        sums[i] = vdupq_n_u32(0);
    }
    for (size_t b = 0; b < bytes;) {
        uint16x8_t some[4] = { 0 };
        for (const size_t end = b + BYTES_MAX; b < end && b < bytes; b++) {
            const uint8x16_t low = vld1q_u8(products + pq_products_at(b, 0));
            const uint8x16_t high = vld1q_u8(products + pq_products_at(b, 1));
            for (size_t i = 0; i < 2; i++) {
                const uint8x16_t code = vld1q_u8(codes + b * PQ_BLOCK + 16 * i);
                const uint8x16_t both = vaddq_u8(vqtbl1q_u8(low, vandq_u8(code, vdupq_n_u8(15))),
                                                 vqtbl1q_u8(high, vshrq_n_u8(code, 4)));
                some[2 * i] = vaddw_u8(some[2 * i], vget_low_u8(both));
                some[2 * i + 1] = vaddw_high_u8(some[2 * i + 1], both);
            }
        }
        for (size_t i = 0; i < 4; i++) {
            sums[2 * i] = vaddw_u16(sums[2 * i], vget_low_u16(some[i]));
            sums[2 * i + 1] = vaddw_high_u16(sums[2 * i + 1], some[i]);
        }
    }
}

/* A bit for each of four keys that is not above the bound. */
INLINE uint32_t bits_up_to(float32x4_t keys, float bound)
{
    return vaddvq_u32(vbicq_u32((uint32x4_t){ 1, 2, 4, 8 }, vcgtq_f32(keys, vdupq_n_f32(bound))));
}

#endif
