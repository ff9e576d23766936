/* The tile kernels for AVX2. */
#include "slm/kernel/tile.h"

#if defined(__x86_64__)
#define LANES 8
#define TARGET __attribute__((target("avx2,fma,f16c")))

#include "slm/kernel/tile_types.h"

#include <immintrin.h>

#define vec_all _mm256_set1_ps
#define vec_fma _mm256_fmadd_ps
#define vec_max _mm256_max_ps
#define vec_pin(x) __asm__("" : "+x"(x))
#define float_of_half _cvtsh_ss
#define vec_of_halves(p) _mm256_cvtph_ps(_mm_loadu_si128(p))

INLINE void block_dots(const struct code_block *a, const struct panel_block *w, ivec dots[ROWS])
{
#pragma GCC unroll 8
    for (size_t half = 0; half < 2; half++) {
        __m256i pairs[ROWS];
#pragma GCC unroll 8
        for (size_t i = 4 * half; i < 4 * half + 4; i++) {
#pragma GCC unroll 8
            for (size_t r = 0; r < ROWS; r++) {
                const __m256i sum = i % 4 == 0 ? (__m256i)a->pair_offsets[half] : pairs[r];
                const __m256i weights = (__m256i)vec_all(w[r].quads[i]);
                pairs[r] = _mm256_add_epi16(sum,
                                            _mm256_maddubs_epi16(weights, (__m256i)a->quads[i]));
                __asm__("" : "+x"(pairs[r])); /* The compiler must keep this order. */
            }
        }
#pragma GCC unroll 8
        for (size_t r = 0; r < ROWS; r++) {
            const ivec sum = (ivec)_mm256_madd_epi16(pairs[r], _mm256_set1_epi16(1));
            dots[r] = sum + (half == 0 ? (ivec){ 0 } : dots[r]);
        }
    }
}

#include "slm/kernel/tile_body.h"

const struct tile_kernels tile__avx2 = TILE_KERNELS("v3", tile__multiply_one);
#endif
