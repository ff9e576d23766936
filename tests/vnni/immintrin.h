/* This stands in for the compiler's header when scripts/test_vnni.sh compiles the tile kernels for
 * VNNI. SIMDe computes their intrinsics on any CPU, and the compiler is not told of their target.
 */
#ifndef SHOAL_TESTS_VNNI_IMMINTRIN_H
#define SHOAL_TESTS_VNNI_IMMINTRIN_H

#define SIMDE_NO_NATIVE
#define SIMDE_ENABLE_NATIVE_ALIASES

#include "base/point/element.h"

#include <assert.h>
#include <math.h>
#include <simde/x86/avx512/add.h>
#include <simde/x86/avx512/cast.h>
#include <simde/x86/avx512/dpbusd.h>
#include <simde/x86/avx512/fmadd.h>
#include <simde/x86/avx512/madd.h>
#include <simde/x86/avx512/maddubs.h>
#include <simde/x86/avx512/max.h>
#include <simde/x86/avx512/set1.h>
#include <simde/x86/avx512/setzero.h>
#include <simde/x86/f16c.h>
/* In SIMDe 0.7 this one needs setzero.h before it. */
#include <simde/x86/avx512/insert.h>

#undef TARGET
#define TARGET
/* Inlining the emulated instructions into every loop would take the compiler minutes. */
#undef INLINE
#define INLINE static __attribute__((noinline, noclone, unused))

/* No register holds an emulated vector, so the kernels' hints to keep one there are dropped. */
#define __asm__(...)

/* SIMDe 0.7 gives this name the arguments of another function. */
#undef _mm512_madd_epi16
#define _mm512_madd_epi16 simde_mm512_madd_epi16

/* GCC 16 tells SIMDe's vectors from those of the kernels in a conditional expression. */
#undef _mm256_set1_ps
#undef _mm512_set1_ps
#define _mm256_set1_ps(x) ((vec)simde_mm256_set1_ps(x))
#define _mm512_set1_ps(x) ((vec)simde_mm512_set1_ps(x))

/* SIMDe 0.7 lacks the following three. */
#define _cvtsh_ss element_of_half
#define _mm256_dpbusd_avx_epi32 simde_mm256_dpbusd_epi32

static inline simde__m512 _mm512_cvtph_ps(simde__m256i halves)
{
    simde__m512_private floats;
    floats.m256[0] = simde_mm256_cvtph_ps(simde_mm256_extracti128_si256(halves, 0));
    floats.m256[1] = simde_mm256_cvtph_ps(simde_mm256_extracti128_si256(halves, 1));
    return simde__m512_from_private(floats);
}

#endif
