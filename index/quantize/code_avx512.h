/* What the AVX-512 kernels of all codecs begin with. */
#ifndef SHOAL_INDEX_CODE_AVX512_H
#define SHOAL_INDEX_CODE_AVX512_H

#include <immintrin.h>
#include <stddef.h>
#include <stdint.h>

/* A file whose kernels need VNNI defines CODE_VNNI first. */
#ifdef CODE_VNNI
#define TARGET __attribute__((target("avx512f,avx512bw,avx512vl,avx512vnni")))
#else
#define TARGET __attribute__((target("avx512f,avx512bw,avx512vl")))
#endif
#define INLINE static inline __attribute__((always_inline))

/* The first n bytes, n < 64; the others are not read. */
INLINE TARGET __m512i load_tail(const void *p, size_t n)
{
    return _mm512_maskz_loadu_epi8(((__mmask64)1 << n) - 1, p);
}

INLINE TARGET __m128i fold(__m512i v)
{
    __m256i half = _mm256_add_epi32(_mm512_castsi512_si256(v), _mm512_extracti64x4_epi64(v, 1));
    return _mm_add_epi32(_mm256_castsi256_si128(half), _mm256_extracti128_si256(half, 1));
}

/* The sums of four registers of 32-bit integers. */
INLINE TARGET __m128i fold4(const __m512i acc[4])
{
    __m128i a = fold(acc[0]);
    __m128i b = fold(acc[1]);
    __m128i c = fold(acc[2]);
    __m128i d = fold(acc[3]);
    __m128i ab = _mm_add_epi32(_mm_unpacklo_epi32(a, b), _mm_unpackhi_epi32(a, b));
    __m128i cd = _mm_add_epi32(_mm_unpacklo_epi32(c, d), _mm_unpackhi_epi32(c, d));
    return _mm_add_epi32(_mm_unpacklo_epi64(ab, cd), _mm_unpackhi_epi64(ab, cd));
}

#endif
