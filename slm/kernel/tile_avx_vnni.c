/* The tile kernels for AVX2 with VNNI. */
#include "slm/kernel/tile.h"

#if defined(__x86_64__)
#define LANES 8
#define TARGET __attribute__((target("avx2,fma,f16c,avxvnni")))

#include "slm/kernel/tile_types.h"

#include <immintrin.h>

#define vec_all _mm256_set1_ps
#define vec_fma _mm256_fmadd_ps
#define vec_max _mm256_max_ps
#define vec_pin(x) __asm__("" : "+x"(x))
#define float_of_half _cvtsh_ss
#define vec_of_halves(p) _mm256_cvtph_ps(_mm_loadu_si128(p))
#define quad_dot(sums, w, a) \
    (ivec) _mm256_dpbusd_avx_epi32((__m256i)(sums), (__m256i)(w), (__m256i)(a))

INLINE void block_dots(const struct code_block *a, const struct panel_block *w, ivec dots[ROWS])
{
#pragma GCC unroll 8
    for (size_t i = 0; i < QUADS; i++) {
#pragma GCC unroll 8
        for (size_t r = 0; r < ROWS; r++) {
            dots[r] = quad_dot(i == 0 ? a->offset : dots[r], vec_all(w[r].quads[i]), a->quads[i]);
        }
    }
}

#include "slm/kernel/strip_body.h"

const struct tile_kernels tile__avx_vnni = TILE_KERNELS("v3_vnni", &strips);
#endif
