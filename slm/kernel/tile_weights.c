/* Quantizes weights to Q8_0. ggml's own function calls roundf for each weight, which took a third
 * of the time to load a small encoder. Compilers turn the loops here into vector instructions. */
#include "slm/kernel/tile.h"

#include <ggml.h>
#include <math.h>
#include <string.h>

/* The float below one half. Adding it and cutting the fraction off rounds as roundf does. */
#define NEARLY_HALF 0x1.fffffep-2f
#define INFINITY_BITS 0x7f800000

/* Floats without their signs are in the order of their bits. */
static int32_t find_peak_bits(const float *block)
{
    int32_t peak = 0;
    for (size_t i = 0; i < TILE_BLOCK; i++) {
        int32_t bits = 0;
        memcpy(&bits, &block[i], sizeof(bits));
        bits &= INT32_MAX;
        peak = bits > peak ? bits : peak;
    }
    return peak;
}

void tile_weights_quantize(const float *restrict row, size_t len, struct tile_weights *restrict out)
{
    for (const float *block = row; block < row + len; block += TILE_BLOCK, out++) {
        const int32_t peak_bits = find_peak_bits(block);
        float peak = 0;
        memcpy(&peak, &peak_bits, sizeof(peak));
        const float scale = peak / 127;
        const float factor = scale > 0 ? 1 / scale : 0;
        out->scale = ggml_fp32_to_fp16(scale);
        if (peak_bits >= INFINITY_BITS || isinf(factor)) { /* No integer holds such products. */
            memset(out->values, 0, sizeof(out->values));
            continue;
        }
        for (size_t i = 0; i < TILE_BLOCK; i++) {
            const float x = block[i] * factor;
            out->values[i] = (int8_t)(int32_t)(x + copysignf(NEARLY_HALF, x));
        }
    }
}
