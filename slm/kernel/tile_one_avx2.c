/* The product for a single token, for all levels with AVX2. Its lanes are eight rows of weights,
 * which are read where they lie. It makes the same sums in the same order as a tile's lane does. */
#include "slm/kernel/tile.h"

#if defined(__x86_64__)
#include <immintrin.h>
#include <string.h>

#define TARGET __attribute__((target("avx2,fma,f16c")))
#define ROWS 8
#define AHEAD_BYTES 4096 /* beyond the rows at hand */

/* The first lane of a code block (tile_types.h). */
struct token_block {
    int32_t quads[TILE_BLOCK / 4];
    int32_t offset;
    float scale;
};

static void take_first_lane(const int32_t *codes, size_t lanes, size_t len, struct token_block *out)
{
    for (size_t b = 0; b < len; b++, codes += TILE_CODE_REGISTERS * lanes) {
        for (size_t i = 0; i < TILE_BLOCK / 4; i++) {
            out[b].quads[i] = codes[i * lanes];
        }
        out[b].offset = codes[(TILE_CODE_REGISTERS - 2) * lanes];
        memcpy(&out[b].scale, &codes[(TILE_CODE_REGISTERS - 1) * lanes], sizeof(float));
    }
}

/* Adds a block's products with eight rows, which lie `stride` blocks apart. */
TARGET static inline __m256 add_block(__m256 sums, const struct token_block *a,
                                      const struct tile_weights *w, size_t stride)
{
    const __m256i token = _mm256_loadu_si256((const void *)a->quads);
    __m256i parts[ROWS];
#pragma GCC unroll 8
    for (size_t r = 0; r < ROWS; r++) {
        const __m256i weights = _mm256_loadu_si256((const void *)w[r * stride].values);
        const __m256i pairs = _mm256_maddubs_epi16(
            _mm256_xor_si256(weights, _mm256_set1_epi8(-128)), token);
        parts[r] = _mm256_madd_epi16(pairs, _mm256_set1_epi16(1));
    }
    const __m256i low = _mm256_hadd_epi32(_mm256_hadd_epi32(parts[0], parts[1]),
                                          _mm256_hadd_epi32(parts[2], parts[3]));
    const __m256i high = _mm256_hadd_epi32(_mm256_hadd_epi32(parts[4], parts[5]),
                                           _mm256_hadd_epi32(parts[6], parts[7]));
    const __m256i dots = _mm256_add_epi32(_mm256_blend_epi32(low, high, 0xf0),
                                          _mm256_permute2x128_si256(low, high, 0x21));
    const __m256 scales = _mm256_cvtph_ps(_mm_setr_epi16(
        (short)w[0].scale, (short)w[stride].scale, (short)w[2 * stride].scale,
        (short)w[3 * stride].scale, (short)w[4 * stride].scale, (short)w[5 * stride].scale,
        (short)w[6 * stride].scale, (short)w[7 * stride].scale));
    return _mm256_fmadd_ps(_mm256_cvtepi32_ps(_mm256_add_epi32(dots, _mm256_set1_epi32(a->offset))),
                           _mm256_mul_ps(_mm256_set1_ps(a->scale), scales), sums);
}

TARGET void tile__multiply_one(const struct tile_matrix *m, const void *codes, size_t lanes,
                               float *out, void *scratch)
{
    const size_t blocks = m->cols / TILE_BLOCK;
    const struct token_block *token = scratch;
    take_first_lane(codes, lanes, blocks, scratch);
    for (size_t row = 0; row < m->rows; row += ROWS) {
        const struct tile_weights *w = m->blocks + row * blocks;
        uintptr_t ahead = (uintptr_t)(w + ROWS * blocks) + AHEAD_BYTES;
        __m256 sums = m->bias == NULL ? _mm256_setzero_ps() : _mm256_loadu_ps(m->bias + row);
        for (size_t b = 0; b < blocks; b++, ahead += ROWS * sizeof(*w)) {
#pragma GCC unroll 8
            for (size_t i = 0; i < ROWS * sizeof(*w); i += 64) {
                __builtin_prefetch((const void *)(ahead + i), 0, 2);
            }
            sums = add_block(sums, &token[b], w + b, blocks);
        }
        _mm256_storeu_ps(out + row, sums);
    }
}
#endif
