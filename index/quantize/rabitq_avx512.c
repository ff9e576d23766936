/* The kernels of RaBitQ with one bit for AVX-512 with VNNI: 64 bits are a mask that picks the ints
 * to be added. Bits past the last component pick ints that are zero. */
#include "index/quantize/rabitq.h"

#if defined(__x86_64__)

#define CODE_VNNI
#include "index/quantize/code_avx512.h"

#include <string.h>

INLINE TARGET __m512i add(__m512i acc, const uint8_t *codes, __m512i ints)
{
    uint64_t bits;
    memcpy(&bits, codes, sizeof(bits));
    __m512i picked = _mm512_maskz_mov_epi8((__mmask64)bits, ints);
    return _mm512_dpbusd_epi32(acc, _mm512_set1_epi8(1), picked);
}

INLINE TARGET void sums4(const int8_t *ints, const uint8_t *const codes[4], size_t dim,
                         int32_t *sums)
{
    __m512i acc[4] = { _mm512_setzero_si512(), _mm512_setzero_si512(), _mm512_setzero_si512(),
                       _mm512_setzero_si512() };
    for (size_t i = 0; i < dim; i += 64) {
        __m512i q = _mm512_load_si512((const void *)(ints + i));
        for (size_t j = 0; j < 4; j++) {
            acc[j] = add(acc[j], codes[j] + i / 8, q);
        }
    }
    __m128i total = fold4(acc);
    _mm_storeu_si128((void *)sums, _mm_add_epi32(total, total));
}

INLINE TARGET int32_t sum1(const int8_t *ints, const uint8_t *codes, size_t dim)
{
    __m512i acc = _mm512_setzero_si512();
    for (size_t i = 0; i < dim; i += 64) {
        acc = add(acc, codes + i / 8, _mm512_load_si512((const void *)(ints + i)));
    }
    return 2 * _mm512_reduce_add_epi32(acc);
}

#include "index/quantize/code_x86.h"

const struct code_kernel rabitq__avx512[CODE_ABS] = {
    [CODE_DOT] = { "rabitq/avx512vnni/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq/avx512vnni/square", gather_square, span_square, NULL },
};

#endif
