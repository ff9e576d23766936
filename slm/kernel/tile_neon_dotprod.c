/* The tile kernels for ARM CPUs with the instructions for dot products, such as Cortex-A76. */
#include "slm/kernel/tile.h"

#if defined(__aarch64__)
#define TARGET __attribute__((target("arch=armv8.2-a+dotprod")))

#include "slm/kernel/tile_neon.h"

/* One instruction multiplies a quad of each of the four tokens by one quad of the weights. */
INLINE void block_dots(const struct code_block *a, const struct panel_block *w, ivec dots[ROWS])
{
#pragma GCC unroll 8
    for (size_t r = 0; r < ROWS; r++) {
        int32x4_t sum = vdupq_n_s32(0);
#pragma GCC unroll 8
        for (size_t i = 0; i < QUADS; i += 4) {
            const int8x16_t weights = vld1q_s8((const int8_t *)&w[r].quads[i]);
            sum = vdotq_laneq_s32(sum, (int8x16_t)a->quads[i], weights, 0);
            sum = vdotq_laneq_s32(sum, (int8x16_t)a->quads[i + 1], weights, 1);
            sum = vdotq_laneq_s32(sum, (int8x16_t)a->quads[i + 2], weights, 2);
            sum = vdotq_laneq_s32(sum, (int8x16_t)a->quads[i + 3], weights, 3);
        }
        dots[r] = (ivec)sum;
    }
}

#include "slm/kernel/tile_body.h"

const struct tile_kernels tile__neon_dotprod = TILE_KERNELS("dotprod", NULL);
#endif
