/* The tile kernels for x86 CPUs without AVX2. */
#include "slm/kernel/tile.h"

#if defined(__x86_64__)
#define LANES 4
#define TARGET __attribute__((target("ssse3")))

#include "base/point/element.h"
#include "slm/kernel/tile_types.h"

#include <immintrin.h>

#define vec_all _mm_set1_ps
#define vec_fma(a, b, c) ((a) * (b) + (c))
#define vec_max _mm_max_ps
#define float_of_half element_of_half

INLINE void block_dots(const struct code_block *a, const struct panel_block *w, ivec dots[ROWS])
{
#pragma GCC unroll 8
    for (size_t half = 0; half < 2; half++) {
        __m128i pairs[ROWS];
#pragma GCC unroll 8
        for (size_t i = 4 * half; i < 4 * half + 4; i++) {
#pragma GCC unroll 8
            for (size_t r = 0; r < ROWS; r++) {
                const __m128i sum = i % 4 == 0 ? (__m128i)a->pair_offsets[half] : pairs[r];
                const __m128i weights = (__m128i)vec_all(w[r].quads[i]);
                pairs[r] = _mm_add_epi16(sum, _mm_maddubs_epi16(weights, (__m128i)a->quads[i]));
                __asm__("" : "+x"(pairs[r])); /* The compiler must keep this order. */
            }
        }
#pragma GCC unroll 8
        for (size_t r = 0; r < ROWS; r++) {
            const ivec sum = (ivec)_mm_madd_epi16(pairs[r], _mm_set1_epi16(1));
            dots[r] = sum + (half == 0 ? (ivec){ 0 } : dots[r]);
        }
    }
}

#include "slm/kernel/tile_body.h"

const struct tile_kernels tile__ssse3 = TILE_KERNELS("v2", NULL);
#endif
