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
#define vec_pin(x) __asm__("" : "+x"(x))
#define float_of_half element_of_half
#define pairs_multiply(w, a) _mm_maddubs_epi16((__m128i)(w), (__m128i)(a))
#define pairs_add(a, b) (ivec) _mm_add_epi16((__m128i)(a), b)
#define pairs_widen(a) (ivec) _mm_madd_epi16((__m128i)(a), _mm_set1_epi16(1))

#include "slm/kernel/tile_pairs.h"

#include "slm/kernel/tile_body.h"

const struct tile_kernels tile__ssse3 = TILE_KERNELS("v2", NULL);
#endif
