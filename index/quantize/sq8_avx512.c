/* The kernels of SQ8 for AVX-512 with VNNI: 64 products of bytes, added by fours, in one
 * instruction. */
#include "index/quantize/sq8.h"

#if defined(__x86_64__)

#define CODE_VNNI
#include "index/quantize/code_avx512.h"

INLINE TARGET void sums4(const int8_t *ints, const uint8_t *const codes[4], size_t dim,
                         int32_t *sums)
{
    __m512i acc[4] = { _mm512_setzero_si512(), _mm512_setzero_si512(), _mm512_setzero_si512(),
                       _mm512_setzero_si512() };
    size_t i = 0;
    for (; i + 64 <= dim; i += 64) {
        __m512i q = _mm512_load_si512((const void *)(ints + i));
        for (size_t j = 0; j < 4; j++) {
            __m512i c = _mm512_loadu_si512((const void *)(codes[j] + i));
            acc[j] = _mm512_dpbusd_epi32(acc[j], c, q);
        }
    }
    if (i < dim) {
        __m512i q = _mm512_load_si512((const void *)(ints + i));
        for (size_t j = 0; j < 4; j++) {
            acc[j] = _mm512_dpbusd_epi32(acc[j], load_tail(codes[j] + i, dim - i), q);
        }
    }
    _mm_storeu_si128((void *)sums, fold4(acc));
}

INLINE TARGET int32_t sum1(const int8_t *ints, const uint8_t *codes, size_t dim)
{
    __m512i acc = _mm512_setzero_si512();
    size_t i = 0;
    for (; i + 64 <= dim; i += 64) {
        acc = _mm512_dpbusd_epi32(acc, _mm512_loadu_si512((const void *)(codes + i)),
                                  _mm512_load_si512((const void *)(ints + i)));
    }
    if (i < dim) {
        acc = _mm512_dpbusd_epi32(acc, load_tail(codes + i, dim - i),
                                  _mm512_load_si512((const void *)(ints + i)));
    }
    return _mm512_reduce_add_epi32(acc);
}

INLINE TARGET float abs1(const float *floats, float scale, const uint8_t *codes, size_t dim)
{
    __m512 acc = _mm512_setzero_ps();
    for (size_t i = 0; i < dim; i += 16) {
        size_t left = dim - i;
        __mmask16 mask = (__mmask16)(left >= 16 ? 0xffffu : (1u << left) - 1);
        __m512i wide = _mm512_cvtepu8_epi32(_mm_maskz_loadu_epi8(mask, codes + i));
        __m512 steps = _mm512_cvtepi32_ps(_mm512_sub_epi32(wide, _mm512_set1_epi32(SQ8_ZERO)));
        __m512 diff = _mm512_fnmadd_ps(steps, _mm512_set1_ps(scale),
                                       _mm512_maskz_loadu_ps(mask, floats + i));
        acc = _mm512_mask_add_ps(acc, mask, acc, _mm512_abs_ps(diff));
    }
    return _mm512_reduce_add_ps(acc);
}

#define CODE_HAS_ABS
#include "index/quantize/code_x86.h"

const struct code_kernel sq8__avx512[CODE_METRICS_LEN] = {
    [CODE_DOT] = { "sq8/avx512vnni/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "sq8/avx512vnni/square", gather_square, span_square, NULL },
    [CODE_ABS] = { "sq8/avx512vnni/abs", gather_abs, span_abs, NULL },
};

#endif
