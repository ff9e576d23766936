/* The steps of the tile kernels in plain C, for any number of lanes. */
#ifndef SHOAL_SLM_KERNEL_TILE_PLAIN_H
#define SHOAL_SLM_KERNEL_TILE_PLAIN_H

#include "base/point/element.h"
#include "slm/kernel/tile_types.h"

#define float_of_half element_of_half

INLINE vec vec_all(float x)
{
    return x - (vec){ 0 };
}

INLINE vec vec_fma(vec a, vec b, vec c)
{
    return a * b + c;
}

INLINE vec vec_max(vec a, vec b)
{
    const ivec is_greater = a > b;
    return (vec)(((ivec)a & is_greater) | ((ivec)b & ~is_greater));
}

INLINE void block_dots(const struct code_block *a, const struct panel_block *w, ivec dots[ROWS])
{
    for (size_t r = 0; r < ROWS; r++) {
        const uint8_t *weights = (const uint8_t *)w[r].quads;
        dots[r] = a->offset;
        for (size_t i = 0; i < TILE_BLOCK; i++) {
            dots[r] += ((ivec)((uvec)a->quads[i / 4] << (24 - i % 4 * 8)) >> 24) * weights[i];
        }
    }
}

#endif
