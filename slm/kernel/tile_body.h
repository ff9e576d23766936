/* The body of the tile kernels. Each level includes it once, behind tile_types.h and these:
 *
 *     vec_all(x)           x in every lane
 *     vec_fma(a, b, c)     a * b + c
 *     vec_max(a, b)
 *     vec_pin(x)           may be left out; keeps the compiler from reading x from memory again
 *     float_of_half(h)
 *     vec_of_halves(p)     may be left out
 *     WEIGHT_OFFSET        may be left out; 0 where the instructions take weights with their sign
 *     block_dots(a, w, dots)   for ROWS rows, the sums of a block's 32 products in each lane
 *
 * The level then names its table with TILE_KERNELS. */
#ifndef SHOAL_SLM_KERNEL_TILE_BODY_H
#define SHOAL_SLM_KERNEL_TILE_BODY_H

#include "slm/kernel/tile_types.h"

#include <assert.h>
#include <math.h>

#ifndef WEIGHT_OFFSET
#define WEIGHT_OFFSET 128
#endif
#ifndef vec_pin
#define vec_pin(x) (void)(x)
#endif

/* Adding this rounds a float to a whole number, which then stands in its lowest bits. */
#define ROUNDER 12582912.0f
#define ROUNDER_BITS 0x4b400000

INLINE vec vec_abs(vec x)
{
    return (vec)((ivec)x & INT32_MAX);
}

/* 2 to the power of x, for x from -126 to 127, with a relative error below 0.00001. */
INLINE vec vec_exp2(vec x)
{
    const vec rounded = x + ROUNDER;
    const vec rest = x - (rounded - ROUNDER);
    vec power = vec_fma(rest, vec_all(0.00956051f), vec_all(0.05591704f));
    power = vec_fma(power, rest, vec_all(0.24024981f));
    power = vec_fma(power, rest, vec_all(0.69312197f));
    power = vec_fma(power, rest, vec_all(0.99999919f));
    return (vec)((uvec)power + ((uvec)rounded << 23));
}

/* --- rows and tiles --------------------------------------------------------------------------- */

typedef float four __attribute__((vector_size(16), aligned(4), may_alias));

/* Transposes four rows of four floats. */
INLINE void transpose(const float *from, size_t from_stride, float *to, size_t to_stride)
{
    const four a = *(const four *)from;
    const four b = *(const four *)(from + from_stride);
    const four c = *(const four *)(from + 2 * from_stride);
    const four d = *(const four *)(from + 3 * from_stride);
    const four ab_low = __builtin_shufflevector(a, b, 0, 4, 1, 5);
    const four cd_low = __builtin_shufflevector(c, d, 0, 4, 1, 5);
    const four ab_high = __builtin_shufflevector(a, b, 2, 6, 3, 7);
    const four cd_high = __builtin_shufflevector(c, d, 2, 6, 3, 7);
    *(four *)to = __builtin_shufflevector(ab_low, cd_low, 0, 1, 4, 5);
    *(four *)(to + to_stride) = __builtin_shufflevector(ab_low, cd_low, 2, 3, 6, 7);
    *(four *)(to + 2 * to_stride) = __builtin_shufflevector(ab_high, cd_high, 0, 1, 4, 5);
    *(four *)(to + 3 * to_stride) = __builtin_shufflevector(ab_high, cd_high, 2, 3, 6, 7);
}

TARGET static void from_rows(const float *rows, size_t stride, size_t len, size_t features,
                             float *tile)
{
    if (len < LANES) {
        memset(tile, 0, features * sizeof(vec));
    }
    size_t t = 0;
    for (; t + 4 <= len; t += 4) {
        for (size_t f = 0; f < features; f += 4) {
            transpose(rows + t * stride + f, stride, tile + f * LANES + t, LANES);
        }
    }
    for (; t < len; t++) {
        for (size_t f = 0; f < features; f++) {
            tile[f * LANES + t] = rows[t * stride + f];
        }
    }
}

TARGET static void to_rows(const float *tile, size_t features, float *rows, size_t stride,
                           size_t len)
{
    size_t t = 0;
    for (; t + 4 <= len; t += 4) {
        for (size_t f = 0; f < features; f += 4) {
            transpose(tile + f * LANES + t, LANES, rows + t * stride + f, stride);
        }
    }
    for (; t < len; t++) {
        for (size_t f = 0; f < features; f++) {
            rows[t * stride + f] = tile[f * LANES + t];
        }
    }
}

TARGET static void from_halves(const void *halves, size_t len, float *out)
{
    const uint16_t *from = halves;
#ifdef vec_of_halves
    for (size_t i = 0; i < len; i += LANES) {
        *(vec *)(void *)(out + i) = vec_of_halves((const void *)(from + i));
    }
#else
    for (size_t i = 0; i < len; i++) {
        out[i] = float_of_half(from[i]);
    }
#endif
}

/* --- products --------------------------------------------------------------------------------- */

/* Returns the value that becomes 127. Without VNNI, a CPU adds products in lanes of 16 bits, and
 * widening those is as dear as multiplying. So the scale is chosen such that eight products fit
 * into a lane, whatever the weights are: two neighbours add up to at most 128 after rounding, and
 * the magnitudes of the eight to at most 255. That costs less than one bit, and only in blocks
 * without outliers. Every level quantizes alike, so that all give the same sums. */
INLINE vec block_peak(const vec *x)
{
    vec peak = vec_all(1e-30f);
#pragma GCC unroll 16
    for (size_t lane = 0; lane < 4; lane++) {
        const vec *pair = x + lane / 2 * 16 + lane % 2 * 2;
        vec magnitudes = vec_all(0);
#pragma GCC unroll 16
        for (size_t i = 0; i < 16; i += 4) {
            const vec a = vec_abs(pair[i]);
            const vec b = vec_abs(pair[i + 1]);
            peak = vec_max(peak, vec_max(vec_max(a, b), vec_abs(pair[i] + pair[i + 1])));
            magnitudes += a + b;
        }
        peak = vec_max(peak, magnitudes * (127.0f / 251));
    }
    return peak;
}

INLINE ivec vec_round(vec x, vec factor)
{
    return (ivec)((uvec)vec_fma(x, factor, vec_all(ROUNDER)) - ROUNDER_BITS);
}

TARGET static void quantize(const float *tiles, size_t features, void *codes)
{
    const vec *x = (const void *)tiles;
    struct code_block *out = codes;
    for (size_t f = 0; f < features; f += TILE_BLOCK, out++) {
        const vec peak = block_peak(x + f);
        const vec factor = 127 / peak;
        uvec sum = { 0 };
        for (size_t half = 0; half < 2; half++) {
            uvec low = { 0 };
            uvec high = { 0 };
#pragma GCC unroll 16
            for (size_t quad = 4 * half; quad < 4 * half + 4; quad++) {
                const uvec a = (uvec)vec_round(x[f + 4 * quad], factor);
                const uvec b = (uvec)vec_round(x[f + 4 * quad + 1], factor);
                const uvec c = (uvec)vec_round(x[f + 4 * quad + 2], factor);
                const uvec d = (uvec)vec_round(x[f + 4 * quad + 3], factor);
                out->quads[quad] = (ivec)((a & 255) | (b & 255) << 8 | (c & 255) << 16 | d << 24);
                low -= a + b;
                high -= c + d;
            }
            out->pair_offsets[half] = (ivec)((low << 7 & 0xffff) | high << 23);
            sum += low + high;
        }
        out->offset = (ivec)(sum << 7);
        out->scale = peak * (1.0f / 127);
    }
}

/* Copies 32 rows into the order in which they are used: block by block, and row by row in each. */
INLINE void panel_fill(const struct tile_weights *rows, size_t blocks, struct panel_block *panel)
{
    typedef uint8_t bytes __attribute__((vector_size(LANES > 4 ? 32 : 16), aligned(1), may_alias));
    for (size_t r = 0; r < TILE_BLOCK; r++) {
        for (size_t b = 0; b < blocks; b++, rows++) {
            struct panel_block *to = &panel[b * TILE_BLOCK + r];
#pragma GCC unroll 16
            for (size_t i = 0; i < TILE_BLOCK / sizeof(bytes); i++) {
                ((bytes *)to->quads)[i] = ((const bytes *)rows->values)[i] ^ WEIGHT_OFFSET;
            }
            to->scale = float_of_half(rows->scale);
        }
    }
}

INLINE void prefetch(uintptr_t address, size_t bytes)
{
    for (size_t i = 0; i < bytes; i += 64) {
        __builtin_prefetch((const void *)(address + i), 0, 2);
    }
}

/* Adds the products of the panel's 32 rows with one tile to `sums`. */
INLINE void panel_apply(const struct panel_block *restrict panel,
                        const struct code_block *restrict codes, size_t blocks, vec *restrict sums,
                        uintptr_t ahead, size_t ahead_step)
{
    for (size_t b = 0; b < blocks; b++, panel += TILE_BLOCK) {
        prefetch(ahead + b * ahead_step, ahead_step);
        for (size_t first = 0; first < TILE_BLOCK; first += ROWS) {
            const struct code_block *a = &codes[b];
            __asm__("" : "+r"(a)); /* The block is read anew, since the sums need the registers. */
            ivec dots[ROWS];
            block_dots(a, panel + first, dots);
#pragma GCC unroll 8
            for (size_t r = 0; r < ROWS; r++) {
                const vec scale = a->scale * vec_all(panel[first + r].scale);
                sums[first + r] = vec_fma(__builtin_convertvector(dots[r], vec), scale,
                                          sums[first + r]);
            }
        }
    }
}

TARGET static void multiply(const struct tile_matrix *m, const void *codes, size_t len, float *out,
                            size_t stride, void *scratch)
{
    static const float no_bias[TILE_BLOCK];
    assert(m->rows % TILE_BLOCK == 0 && m->cols % TILE_BLOCK == 0 && len > 0);
    const size_t blocks = m->cols / TILE_BLOCK;
    for (size_t row = 0; row < m->rows; row += TILE_BLOCK) {
        const struct tile_weights *rows = m->blocks + row * blocks;
        const float *bias = m->bias == NULL ? no_bias : m->bias + row;
        panel_fill(rows, blocks, scratch);
        /* The next rows are fetched from memory meanwhile, a share with each block of each tile.
         * Behind the last rows lie those of the caller's next call, or nothing, which is harmless.
         */
        const uintptr_t next = (uintptr_t)(rows + TILE_BLOCK * blocks);
        const size_t share = TILE_BLOCK * sizeof(*rows) / len;
        for (size_t t = 0; t < len; t++) {
            vec *sums = (vec *)(void *)out + t * stride + row;
#pragma GCC unroll 8
            for (size_t r = 0; r < TILE_BLOCK; r++) {
                sums[r] = vec_all(bias[r]);
            }
            panel_apply(scratch, (const struct code_block *)codes + t * blocks, blocks, sums,
                        next + t * blocks * share, share);
        }
    }
}

/* --- between the products --------------------------------------------------------------------- */

/* The normal distribution function is a logistic one of an odd polynomial, fitted up to 6. */
TARGET static void gelu(float *tiles, size_t features)
{
    vec *x = (void *)tiles;
    for (size_t f = 0; f < features; f++) {
        const vec minus = vec_max(-vec_max(x[f], vec_all(-6)), vec_all(-6));
        const vec square = minus * minus;
        const vec slope = vec_fma(vec_fma(square, vec_all(-0.00101428864f), vec_all(0.10677589f)),
                                  square, vec_all(2.30112115f));
        x[f] /= 1 + vec_exp2(minus * slope);
    }
}

TARGET static void silu(float *tiles, size_t features)
{
    vec *x = (void *)tiles;
    for (size_t f = 0; f < features; f++) {
        const vec minus = vec_max(-vec_max(x[f], vec_all(-30)), vec_all(-30));
        x[f] /= 1 + vec_exp2(minus * (float)M_LOG2E);
    }
}

TARGET static void gate(float *tiles, const float *factors, size_t features)
{
    vec *x = (void *)tiles;
    const vec *by = (const void *)factors;
    for (size_t f = 0; f < features; f++) {
        x[f] *= by[f];
    }
}

TARGET static void rotate(float *tile, size_t features, const float *angles, size_t head_dim)
{
    const size_t half = head_dim / 2;
    const vec *cosines = (const void *)angles;
    const vec *sines = cosines + half;
    vec *x = (void *)tile;
    for (const vec *end = x + features; x < end; x += head_dim) {
        for (size_t f = 0; f < half; f++) {
            const vec first = x[f];
            x[f] = vec_fma(first, cosines[f], -x[half + f] * sines[f]);
            x[half + f] = vec_fma(first, sines[f], x[half + f] * cosines[f]);
        }
    }
}

TARGET static void add_norm(float *tile, const float *residual, const struct tile_norm *norm)
{
    vec *x = (void *)tile;
    const vec *more = (const void *)residual;
    vec mean = vec_all(0);
    for (size_t f = 0; f < norm->dim; f += 2) {
        if (more != NULL) {
            x[f] += more[f];
            x[f + 1] += more[f + 1];
        }
        mean += x[f] + x[f + 1];
    }
    if (norm->weight == NULL) {
        return;
    }
    mean /= (float)norm->dim;
    vec factor = vec_all(0);
    for (size_t f = 0; f < norm->dim; f += 2) {
        const vec a = x[f] - mean;
        const vec b = x[f + 1] - mean;
        factor += vec_fma(a, a, b * b);
    }
    for (size_t t = 0; t < LANES; t++) {
        factor[t] = 1 / sqrtf(factor[t] / (float)norm->dim + norm->epsilon);
    }
    for (size_t f = 0; f < norm->dim; f++) {
        x[f] = vec_fma((x[f] - mean) * factor, vec_all(norm->weight[f]),
                       vec_all(norm->bias == NULL ? 0 : norm->bias[f]));
    }
}

/* --- attention -------------------------------------------------------------------------------- */

/* For each of TILE_HEAD_STEP sums i, adds x[j] times the float at numbers[i * across + j * along].
 */
INLINE void add_products(vec *sums, const vec *x, size_t len, const float *numbers, size_t across,
                         size_t along)
{
    for (size_t j = 0; j < len; j++) {
#pragma GCC unroll 8
        for (size_t i = 0; i < TILE_HEAD_STEP; i++) {
            sums[i] = vec_fma(x[j], vec_all(numbers[i * across + j * along]), sums[i]);
        }
    }
}

/* Returns e to the power of x, which is not positive. What would be tiny becomes zero, since
 * subnormal products are slow. */
INLINE vec vec_weight(vec x)
{
    const vec power = x * (float)M_LOG2E;
    return (vec)((ivec)vec_exp2(vec_max(power, vec_all(-60))) & ~(power < -60));
}

/* In `attend`, each tile of queries meets so many keys, or features of values, at a time. With
 * TILE_QUERIES_MAX tiles, the sums and their factors then fill the 16 registers of AVX2. */
#define ATTEND_WIDTH 4

/* Adds x[t * x_across] times numbers[i * across] to each sums[i][t]. */
INLINE void add_tile_products(vec sums[ATTEND_WIDTH][TILE_QUERIES_MAX], size_t tiles, const vec *x,
                              size_t x_across, const float *numbers, size_t across)
{
    vec factors[TILE_QUERIES_MAX];
#pragma GCC unroll 4
    for (size_t t = 0; t < tiles; t++) {
        vec factor = x[t * x_across];
        vec_pin(factor);
        factors[t] = factor;
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < ATTEND_WIDTH; i++) {
        const vec number = vec_all(numbers[i * across]);
#pragma GCC unroll 4
        for (size_t t = 0; t < tiles; t++) {
            vec sum = vec_fma(factors[t], number, sums[i][t]);
            vec_pin(sum);
            sums[i][t] = sum;
        }
    }
}

/* Multiplies the queries by ATTEND_WIDTH keys. The scores lie key by key, and tile by tile in each.
 */
INLINE void score_keys(const struct tile_attention *a, size_t tiles, const float *keys, vec *scores)
{
    const vec *queries = (const void *)a->queries;
    vec sums[ATTEND_WIDTH][TILE_QUERIES_MAX] = { 0 };
    for (size_t f = 0; f < a->head_dim; f += 4) {
#pragma GCC unroll 4
        for (size_t i = 0; i < 4; i++) {
            add_tile_products(sums, tiles, queries + f + i, a->queries_stride,
                              keys + (f + i) * LANES, 1);
        }
    }
#pragma GCC unroll 16
    for (size_t i = 0; i < ATTEND_WIDTH * tiles; i++) {
        scores[i] = sums[i / tiles][i % tiles];
    }
}

/* Turns scores that lie `step` apart into weights, and returns the factor that makes their sum 1.
 */
INLINE vec softmax(vec *scores, size_t step, size_t len, float scale)
{
    vec top = scores[0];
    for (size_t i = step; i < len * step; i += step) {
        top = vec_max(top, scores[i]);
    }
    vec sum = vec_all(0);
    for (size_t i = 0; i < len * step; i += step) {
        scores[i] = vec_weight((scores[i] - top) * scale);
        sum += scores[i];
    }
    return 1 / sum;
}

/* Sums ATTEND_WIDTH features of the text's values, from feature f on, by their weights. */
INLINE void weigh_values(const struct tile_attention *a, size_t tiles, const vec *weights, size_t f,
                         vec sums[ATTEND_WIDTH][TILE_QUERIES_MAX])
{
    for (size_t key = a->begin; key < a->end;) {
        const size_t lane = key % LANES;
        const float *values = a->values + (key - lane) * a->stride + f * LANES + lane;
        if (lane == 0 && key + LANES <= a->end) {
            /* The tiles lie too far apart for the CPU to foresee the next one. */
            prefetch((uintptr_t)values + a->stride * sizeof(vec), ATTEND_WIDTH * sizeof(vec));
#pragma GCC unroll 16
            for (size_t i = 0; i < LANES; i++, key++, weights += tiles) {
                add_tile_products(sums, tiles, weights, 1, values + i, LANES);
            }
        } else {
            add_tile_products(sums, tiles, weights, 1, values, LANES);
            key++;
            weights += tiles;
        }
    }
}

/* Gives the keys that are out of reach of tile t a score whose weight is exactly zero. */
INLINE void mask_far_keys(const struct tile_attention *a, size_t t, vec *scores)
{
    vec distance = vec_all((float)(a->first + t * LANES) - (float)a->begin);
    for (size_t lane = 0; lane < LANES; lane++) {
        distance[lane] += (float)lane;
    }
    for (size_t i = t; i < (a->end - a->begin) * a->tiles; i += a->tiles, distance -= 1) {
        scores[i] += (vec)((vec_abs(distance) > (float)a->reach) & (ivec)vec_all(-1e30f));
    }
}

/* `tiles` is a->tiles as a constant. */
INLINE void attend_tiles(const struct tile_attention *a, size_t tiles)
{
    const size_t len = a->end - a->begin;
    const size_t base = a->begin - a->begin % ATTEND_WIDTH;
    vec *scores = (void *)a->scores;
    for (size_t key = base; key < a->end; key += ATTEND_WIDTH) {
        score_keys(a, tiles, a->keys + (key - key % LANES) * a->stride + key % LANES,
                   scores + (key - base) * tiles);
    }
    scores += (a->begin - base) * tiles;
    vec factors[TILE_QUERIES_MAX];
    ivec is_own[TILE_QUERIES_MAX];
    for (size_t t = 0; t < tiles; t++) {
        for (size_t i = 0; a->bias != NULL && i < len; i++) {
            scores[i * tiles + t] += ((const vec *)(const void *)a->bias)[t * len + i];
        }
        if (a->reach > 0) {
            mask_far_keys(a, t, scores);
        }
        factors[t] = softmax(scores + t, tiles, len, a->scale);
        for (size_t lane = 0; lane < LANES; lane++) {
            const size_t token = a->first + t * LANES + lane;
            is_own[t][lane] = token >= a->begin && token < a->end ? -1 : 0;
        }
    }
    for (size_t f = 0; f < a->head_dim; f += ATTEND_WIDTH) {
        vec sums[ATTEND_WIDTH][TILE_QUERIES_MAX] = { 0 };
        weigh_values(a, tiles, scores, f, sums);
#pragma GCC unroll 16
        for (size_t i = 0; i < ATTEND_WIDTH * tiles; i++) {
            const size_t t = i % tiles;
            ivec *out = (ivec *)(void *)a->out + t * a->queries_stride + f + i / tiles;
            *out = ((ivec)(sums[i / tiles][t] * factors[t]) & is_own[t]) | (*out & ~is_own[t]);
        }
    }
}

TARGET static void attend(const struct tile_attention *a)
{
    assert(a->begin < a->end && a->head_dim % TILE_HEAD_STEP == 0);
    assert(a->tiles > 0 && a->tiles <= TILE_QUERIES_MAX);
    _Static_assert(TILE_QUERIES_MAX == 3, "each number of tiles has its case");
    switch (a->tiles) {
    case 1: attend_tiles(a, 1); break;
    case 2: attend_tiles(a, 2); break;
    default: attend_tiles(a, 3); break;
    }
}

TARGET static void attend_step(const struct tile_attention_step *a)
{
    const vec *mask = (const void *)a->mask;
    vec *state = (void *)a->state;
    vec scores[TILE_BLOCK];
    vec top = state[0];
    for (size_t t = 0; t < TILE_BLOCK; t += TILE_HEAD_STEP) {
        vec sums[TILE_HEAD_STEP] = { 0 };
        add_products(sums, (const void *)a->queries, a->key_dim, a->keys + t * a->key_dim,
                     a->key_dim, 1);
#pragma GCC unroll 8
        for (size_t i = 0; i < TILE_HEAD_STEP; i++) {
            scores[t + i] = vec_fma(sums[i], vec_all(a->scale),
                                    mask == NULL ? vec_all(0) : mask[t + i]);
            top = vec_max(top, scores[t + i]);
        }
    }
    const vec fade = vec_weight(state[0] - top);
    vec weights = state[1] * fade;
    for (size_t t = 0; t < TILE_BLOCK; t++) {
        scores[t] = vec_weight(scores[t] - top);
        weights += scores[t];
    }
    state[0] = top;
    state[1] = weights;
    for (size_t f = 0; f < a->value_dim; f += TILE_HEAD_STEP) {
        vec sums[TILE_HEAD_STEP] = { 0 };
        add_products(sums, scores, TILE_BLOCK, a->values + f, 1, a->value_dim);
#pragma GCC unroll 8
        for (size_t i = 0; i < TILE_HEAD_STEP; i++) {
            state[2 + f + i] = vec_fma(state[2 + f + i], fade, sums[i]);
        }
    }
}

#define TILE_KERNELS(level, table)                                                   \
    {                                                                                \
        .name = (level), .lanes = LANES, .from_rows = from_rows, .to_rows = to_rows, \
        .quantize = quantize, .multiply = multiply, .strips = (table), .gelu = gelu, \
        .add_norm = add_norm, .attend = attend, .attend_step = attend_step,          \
        .from_halves = from_halves, .silu = silu, .gate = gate, .rotate = rotate     \
    }

#endif
