/* The kernels of RaBitQ with four bits for AVX-512 with VNNI. */
#include "index/quantize/rabitq.h"

#if defined(__x86_64__)

#define CODE_VNNI
#include "index/quantize/code_avx512.h"

/* Adds the products of up to 64 bytes of codes: of their low halves, then of their high ones. */
INLINE TARGET __m512i add(__m512i acc, __m512i codes, __m512i low, __m512i high)
{
    __m512i mask = _mm512_set1_epi8(15);
    acc = _mm512_dpbusd_epi32(acc, _mm512_and_si512(codes, mask), low);
    codes = _mm512_and_si512(_mm512_srli_epi16(codes, 4), mask);
    return _mm512_dpbusd_epi32(acc, codes, high);
}

INLINE TARGET void sums4(const int8_t *ints, const uint8_t *const codes[4], size_t dim,
                         int32_t *sums)
{
    __m512i acc[4] = { _mm512_setzero_si512(), _mm512_setzero_si512(), _mm512_setzero_si512(),
                       _mm512_setzero_si512() };
    size_t len = RABITQ4_HALF(dim);
    const int8_t *ints_high = ints + RABITQ4_HIGH(dim);
    size_t i = 0;
    for (; i + 64 <= len; i += 64) {
        __m512i low = _mm512_load_si512((const void *)(ints + i));
        __m512i high = _mm512_load_si512((const void *)(ints_high + i));
        for (size_t j = 0; j < 4; j++) {
            acc[j] = add(acc[j], _mm512_loadu_si512((const void *)(codes[j] + i)), low, high);
        }
    }
    if (i < len) {
        __m512i low = _mm512_load_si512((const void *)(ints + i));
        __m512i high = _mm512_load_si512((const void *)(ints_high + i));
        for (size_t j = 0; j < 4; j++) {
            acc[j] = add(acc[j], load_tail(codes[j] + i, len - i), low, high);
        }
    }
    __m128i total = fold4(acc);
    _mm_storeu_si128((void *)sums, _mm_add_epi32(total, total));
}

INLINE TARGET int32_t sum1(const int8_t *ints, const uint8_t *codes, size_t dim)
{
    __m512i acc = _mm512_setzero_si512();
    size_t len = RABITQ4_HALF(dim);
    const int8_t *ints_high = ints + RABITQ4_HIGH(dim);
    for (size_t i = 0; i < len; i += 64) {
        __m512i c = len - i >= 64 ? _mm512_loadu_si512((const void *)(codes + i))
                                  : load_tail(codes + i, len - i);
        acc = add(acc, c, _mm512_load_si512((const void *)(ints + i)),
                  _mm512_load_si512((const void *)(ints_high + i)));
    }
    return 2 * _mm512_reduce_add_epi32(acc);
}

#include "index/quantize/code_x86.h"

const struct code_kernel rabitq4__avx512[CODE_ABS] = {
    [CODE_DOT] = { "rabitq4/avx512vnni/dot", gather_dot, span_dot, NULL },
    [CODE_SQUARE] = { "rabitq4/avx512vnni/square", gather_square, span_square, NULL },
};

#endif
