/* The body of the strip kernels (strip.h). A level includes it behind what tile_body.h needs, and
 * these:
 *
 *     quad_dot(sums, w, a)      adds the products of each lane's four bytes; or else
 *     quads_dot(sums, w, a)     does so for four quads of weights and four of one token
 *     pairs_widen(sums)         only where those sums are pairs of 16 bits (tile_pairs.h)
 *
 * It defines the table `strips`. */
#ifndef SHOAL_SLM_KERNEL_STRIP_BODY_H
#define SHOAL_SLM_KERNEL_STRIP_BODY_H

#include "slm/kernel/strip.h"
#include "slm/kernel/tile_body.h"

#include <stdbool.h>

#define SPAN \
    8 /* A span is what a format stores together: one block, or so many in Q4_K and Q6_K. */
#define ABREAST 8        /* So many tokens are multiplied side by side, which hides latency. */
#define AHEAD_BYTES 4096 /* Prefetching runs so far beyond the rows at hand. */
#define NIBBLES 0x0f0f0f0f
/* Under ASan, a copy of the loops for each case would take minutes to compile. */
#ifdef __SANITIZE_ADDRESS__
#define SPECIALIZED static __attribute__((noinline)) TARGET
#else
#define SPECIALIZED INLINE
#endif

static const size_t span_bytes[] = {
    [STRIP_Q8_0] = 34, [STRIP_Q4_0] = 18, [STRIP_Q4_K] = 144, [STRIP_Q6_K] = 210
};

typedef int16_t pair_vec __attribute__((vector_size(LANES * 4)));
typedef uint16_t half_vec __attribute__((vector_size(LANES * 2)));

/* 32 weights of each row of a strip, as bytes. */
struct strip_block {
    ivec quads[QUADS];
    vec scale;
    vec second; /* Q4_K: what is added to each weight. Q6_K: the scale of the last 16 weights. */
};

INLINE size_t span_blocks(enum strip_format format)
{
    return format == STRIP_Q4_K || format == STRIP_Q6_K ? SPAN : 1;
}

/* --- tokens ----------------------------------------------------------------------------------- */

/* Returns the sums from which the products of a half start. They take out the zero point of the
 * unpacked weights. A whole block of Q4_0 fits into one sum. */
INLINE ivec start_of(enum strip_format format, const struct code_block *a, size_t half)
{
    const pair_vec own = (pair_vec)a->pair_offsets[half] >> 7;
    pair_vec start = { 0 };
    switch (format) {
    case STRIP_Q8_0: start = own * WEIGHT_OFFSET; break;
    case STRIP_Q4_0: start = (own + ((pair_vec)a->pair_offsets[1 - half] >> 7)) * 8; break;
    case STRIP_Q6_K: start = own * 32; break;
    case STRIP_Q4_K: break;
    }
#ifdef pairs_widen
    return (ivec)start;
#else
    return ((ivec)((uvec)start << 16) >> 16) + ((ivec)start >> 16);
#endif
}

TARGET static void strip_quantize(enum strip_format format, const float *rows, size_t cols,
                                  size_t len, struct strip_codes *out, size_t stride)
{
    assert(len <= LANES);
    for (size_t f = 0; f < cols; f += TILE_BLOCK, out += stride) {
        vec tile[TILE_BLOCK];
        struct code_block a;
        from_rows(rows + f, cols, len, TILE_BLOCK, (float *)tile);
        quantize((const float *)tile, TILE_BLOCK, &a);
        const vec starts[] = { (vec)start_of(format, &a, 0), (vec)start_of(format, &a, 1) };
        const vec sum = __builtin_convertvector(-a.offset >> 7, vec) * a.scale;
        for (size_t t = 0; t < len; t++) {
            for (size_t i = 0; i < QUADS; i++) {
                out[t].quads[i] = ((const vec *)a.quads)[i][t];
            }
            out[t].starts[0] = starts[0][t];
            out[t].starts[1] = starts[1][t];
            out[t].sum = sum[t];
            out[t].scale = a.scale[t];
        }
    }
}

/* --- weights ---------------------------------------------------------------------------------- */

/* Shuffles each 16 bytes of two registers alike. */
#define FOUR(at, i, j, k, l) (at) + (i), (at) + (j), (at) + (k), (at) + (l)
#if LANES == 4
#define SHUFFLE_FOURS(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#elif LANES == 8
#define SHUFFLE_FOURS(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__, FOUR(4, __VA_ARGS__))
#else
#define SHUFFLE_FOURS(a, b, ...)                                                           \
    __builtin_shufflevector(a, b, __VA_ARGS__, FOUR(4, __VA_ARGS__), FOUR(8, __VA_ARGS__), \
                            FOUR(12, __VA_ARGS__))
#endif

/* Reads 16 bytes from each of LANES / 4 places. */
INLINE ivec vec_of_rows(const uint8_t *p, size_t stride)
{
#if LANES == 4
    (void)stride;
    return (ivec)vld1q_u8(p);
#elif LANES == 8
    return (ivec)_mm256_loadu2_m128i((const void *)(p + stride), (const void *)p);
#else
    __m512i rows = _mm512_castsi128_si512(_mm_loadu_si128((const void *)p));
    rows = _mm512_inserti32x4(rows, _mm_loadu_si128((const void *)(p + stride)), 1);
    rows = _mm512_inserti32x4(rows, _mm_loadu_si128((const void *)(p + 2 * stride)), 2);
    return (ivec)_mm512_inserti32x4(rows, _mm_loadu_si128((const void *)(p + 3 * stride)), 3);
#endif
}

/* Reads 16 bytes of each row, so that lane r of out[i] has the i-th four bytes of row r. */
INLINE void load_quads(const uint8_t *p, size_t stride, ivec out[4])
{
    const ivec a = vec_of_rows(p, 4 * stride);
    const ivec b = vec_of_rows(p + stride, 4 * stride);
    const ivec c = vec_of_rows(p + 2 * stride, 4 * stride);
    const ivec d = vec_of_rows(p + 3 * stride, 4 * stride);
    const ivec ab_low = SHUFFLE_FOURS(a, b, 0, LANES, 1, LANES + 1);
    const ivec cd_low = SHUFFLE_FOURS(c, d, 0, LANES, 1, LANES + 1);
    const ivec ab_high = SHUFFLE_FOURS(a, b, 2, LANES + 2, 3, LANES + 3);
    const ivec cd_high = SHUFFLE_FOURS(c, d, 2, LANES + 2, 3, LANES + 3);
    out[0] = SHUFFLE_FOURS(ab_low, cd_low, 0, 1, LANES, LANES + 1);
    out[1] = SHUFFLE_FOURS(ab_low, cd_low, 2, 3, LANES + 2, LANES + 3);
    out[2] = SHUFFLE_FOURS(ab_high, cd_high, 0, 1, LANES, LANES + 1);
    out[3] = SHUFFLE_FOURS(ab_high, cd_high, 2, 3, LANES + 2, LANES + 3);
}

INLINE vec vec_of_low_halves(ivec x)
{
    const half_vec halves = __builtin_convertvector(x, half_vec);
    return vec_of_halves((const void *)&halves);
}

/* Returns byte i of each lane, with its sign. */
INLINE vec vec_of_byte(ivec x, size_t i)
{
    return __builtin_convertvector((ivec)((uvec)x << (24 - 8 * i)) >> 24, vec);
}

/* A half float, and 32 signed bytes. */
INLINE void unpack_q8_0(const uint8_t *p, size_t stride, struct strip_block *w)
{
    load_quads(p, stride, w->quads);
    w->scale = vec_of_low_halves(w->quads[0]);
    load_quads(p + 2, stride, w->quads);
    load_quads(p + 18, stride, w->quads + 4);
#pragma GCC unroll 8
    for (size_t i = 0; i < QUADS; i++) {
        w->quads[i] = (ivec)((uvec)w->quads[i] ^ WEIGHT_OFFSET * 0x01010101U);
    }
}

/* A half float, and 16 bytes whose high nibbles are the last 16 weights. */
INLINE void unpack_q4_0(const uint8_t *p, size_t stride, struct strip_block *w)
{
    load_quads(p, stride, w->quads);
    w->scale = vec_of_low_halves(w->quads[0]);
    load_quads(p + 2, stride, w->quads);
#pragma GCC unroll 8
    for (size_t i = 0; i < 4; i++) {
        w->quads[i + 4] = w->quads[i] >> 4 & NIBBLES;
        w->quads[i] &= NIBBLES;
    }
}

/* Two half floats, which scale the eight scales and the eight minima; those in 6 bits each; and for
 * each two blocks 32 bytes, whose high nibbles are the second block. */
INLINE void unpack_q4_k(const uint8_t *p, size_t stride, uintptr_t ahead, struct strip_block *w)
{
    ivec q[QUADS];
    load_quads(p, stride, q);
    const vec scale = vec_of_low_halves(q[0]);
    const vec minimum = -vec_of_low_halves(q[0] >> 16);
    const ivec scales[] = { q[1] & 0x3f3f3f3f, (q[3] & NIBBLES) | (q[1] >> 2 & 0x30303030) };
    const ivec minima[] = { q[2] & 0x3f3f3f3f, (q[3] >> 4 & NIBBLES) | (q[2] >> 2 & 0x30303030) };
#pragma GCC unroll 8
    for (size_t b = 0; b < SPAN; b++) {
        w[b].scale = scale * vec_of_byte(scales[b / 4], b % 4);
        w[b].second = minimum * vec_of_byte(minima[b / 4], b % 4);
    }
#pragma GCC unroll 1
    for (size_t b = 0; b < SPAN; b += 2) {
        prefetch(ahead + b * LANES * span_bytes[STRIP_Q4_K] / SPAN,
                 LANES * span_bytes[STRIP_Q4_K] / 4);
        load_quads(p + 16 + 16 * b, stride, q);
        load_quads(p + 32 + 16 * b, stride, q + 4);
#pragma GCC unroll 8
        for (size_t i = 0; i < QUADS; i++) {
            w[b].quads[i] = q[i] & NIBBLES;
            w[b + 1].quads[i] = q[i] >> 4 & NIBBLES;
        }
    }
}

/* For each four blocks, 64 bytes with the low four bits; then for each four, 32 bytes with the high
 * two; a signed scale for each 16 weights; and a half float that scales those. */
INLINE void unpack_q6_k(const uint8_t *p, size_t stride, uintptr_t ahead, struct strip_block *w)
{
    ivec q[QUADS];
    ivec high[4];
    load_quads(p + 194, stride, q);
    const vec scale = vec_of_low_halves(q[3] >> 16);
    load_quads(p + 192, stride, q);
#pragma GCC unroll 8
    for (size_t b = 0; b < SPAN; b++) {
        w[b].scale = scale * vec_of_byte(q[b / 2], b % 2 * 2);
        w[b].second = scale * vec_of_byte(q[b / 2], b % 2 * 2 + 1);
    }
#pragma GCC unroll 1
    for (size_t part = 0; part < 4; part++) {
        struct strip_block *to = w + part / 2 * 4;
        prefetch(ahead + part * LANES * span_bytes[STRIP_Q6_K] / 4,
                 LANES * span_bytes[STRIP_Q6_K] / 4);
        load_quads(p + 128 + 16 * part, stride, high);
        load_quads(p + part / 2 * 64 + part % 2 * 16, stride, q);
        load_quads(p + part / 2 * 64 + part % 2 * 16 + 32, stride, q + 4);
#pragma GCC unroll 8
        for (size_t i = 0; i < 4; i++) {
            const size_t at = part % 2 * 4 + i;
            to[0].quads[at] = (q[i] & NIBBLES) | (high[i] & 0x03030303) << 4;
            to[1].quads[at] = (q[i + 4] & NIBBLES) | (high[i] & 0x0c0c0c0c) << 2;
            to[2].quads[at] = (q[i] >> 4 & NIBBLES) | (high[i] & 0x30303030);
            to[3].quads[at] = (q[i + 4] >> 4 & NIBBLES) | (high[i] >> 2 & 0x30303030);
        }
    }
}

/* --- products --------------------------------------------------------------------------------- */

INLINE ivec widen(ivec sums)
{
#ifdef pairs_widen
    return pairs_widen(sums);
#else
    return sums;
#endif
}

/* Adds the products of four quads, from `first` on, with those of each token. */
INLINE void half_dots(ivec *dots, const ivec *w, const struct strip_codes *a, size_t len,
                      size_t first)
{
#ifdef quad_dot
#pragma GCC unroll 8
    for (size_t i = first; i < first + 4; i++) {
        ivec weights = w[i];
        vec_pin(weights);
#pragma GCC unroll 8
        for (size_t t = 0; t < len; t++) {
            ivec sum = quad_dot(dots[t], weights, vec_all(a[t].quads[i]));
            if (len > 1) {
                vec_pin(sum); /* The compiler must keep this order. */
            }
            dots[t] = sum;
        }
    }
#else
#pragma GCC unroll 8
    for (size_t t = 0; t < len; t++) {
        dots[t] = quads_dot(dots[t], w + first, a[t].quads + first);
    }
#endif
}

/* Adds the products of a block of the strip with `len` tokens, side by side. */
INLINE void add_block(enum strip_format format, const struct strip_block *w,
                      const struct strip_codes *a, size_t len, vec *restrict sums)
{
    const bool is_one_sum = format == STRIP_Q4_0 || format == STRIP_Q4_K;
    ivec dots[ABREAST];
    ivec first[ABREAST];
#pragma GCC unroll 8
    for (size_t t = 0; t < len; t++) {
        dots[t] = format == STRIP_Q4_K ? (ivec){ 0 } : (ivec)vec_all(a[t].starts[0]);
    }
    half_dots(dots, w->quads, a, len, 0);
#pragma GCC unroll 8
    for (size_t t = 0; t < len; t++) {
        first[t] = is_one_sum ? (ivec){ 0 } : widen(dots[t]);
        dots[t] = is_one_sum ? dots[t] : (ivec)vec_all(a[t].starts[1]);
    }
    half_dots(dots, w->quads, a, len, 4);
#pragma GCC unroll 8
    for (size_t t = 0; t < len; t++) {
        const vec scale = vec_all(a[t].scale);
        if (format == STRIP_Q6_K) {
            const vec both = vec_fma(__builtin_convertvector(widen(dots[t]), vec), w->second,
                                     __builtin_convertvector(first[t], vec) * w->scale);
            sums[t] = vec_fma(both, scale, sums[t]);
            continue;
        }
        const vec sum = format == STRIP_Q4_K ? (vec)vec_fma(w->second, vec_all(a[t].sum), sums[t])
                                             : sums[t];
        sums[t] = vec_fma(__builtin_convertvector(first[t] + widen(dots[t]), vec), scale * w->scale,
                          sum);
    }
}

/* Adds the products of a span with the tokens from `first` on, `abreast` at a time. Returns the
 * first token that is left over. */
INLINE size_t add_span(enum strip_format format, const struct strip_block *w,
                       const struct strip_codes *a, size_t len, size_t first, size_t abreast,
                       vec *restrict sums)
{
    const size_t end = len - (len - first) % abreast;
#pragma GCC unroll 1
    for (size_t b = 0; b < span_blocks(format); b++) {
#pragma GCC unroll 1
        for (size_t t = first; t < end; t += abreast) {
            const struct strip_block *block = w + b;
            if (abreast == ABREAST) { /* The block is read anew: the sums need the registers. */
                __asm__("" : "+r"(block) : "r"(t));
            }
            add_block(format, block, a + b * len + t, abreast, sums + t);
        }
    }
    return end;
}

/* Unpacks a span of a strip, and prefetches as many bytes from `ahead` on. */
INLINE void unpack_span(enum strip_format format, const uint8_t *p, size_t stride, uintptr_t ahead,
                        struct strip_block *w)
{
    switch (format) {
    case STRIP_Q8_0: unpack_q8_0(p, stride, w); break;
    case STRIP_Q4_0: unpack_q4_0(p, stride, w); break;
    case STRIP_Q4_K: unpack_q4_k(p, stride, ahead, w); return;
    case STRIP_Q6_K: unpack_q6_k(p, stride, ahead, w); return;
    }
    prefetch(ahead, LANES * span_bytes[format]);
}

/* Multiplies `panel` strips at a time, which share each reading of the tokens' codes. `format` is
 * m->format as a constant. */
SPECIALIZED void multiply_panels(enum strip_format format, size_t panel,
                                 const struct strip_matrix *m, const struct strip_codes *codes,
                                 size_t len, float *out, size_t out_stride)
{
    const size_t bytes = span_bytes[format];
    const size_t blocks = span_blocks(format);
    const size_t stride = m->row_bytes;
    vec sums[STRIP_TOKENS_MAX * TILE_BLOCK / LANES];
    struct strip_block w[SPAN];
    for (size_t row = 0; row < m->rows; row += panel * LANES) {
        const uint8_t *p = m->weights + row * stride;
        const struct strip_codes *a = codes;
        uintptr_t ahead = (uintptr_t)p + panel * LANES * stride + AHEAD_BYTES;
        memset(sums, 0, panel * len * sizeof(vec));
        for (const uint8_t *end = p + stride; p < end; p += bytes, a += blocks * len) {
#pragma GCC unroll 1
            for (size_t s = 0; s < panel; s++, ahead += LANES * bytes) {
                unpack_span(format, p + s * LANES * stride, stride, ahead, w);
                vec *to = sums + s * len;
                const size_t done = panel > 1 ? add_span(format, w, a, len, 0, ABREAST, to)
                                              : add_span(format, w, a, len, 0, ABREAST / 2, to);
                (void)add_span(format, w, a, len, done, 1, to);
            }
        }
        for (size_t t = 0; t < len; t++) {
            for (size_t s = 0; s < panel; s++) {
                memcpy(out + t * out_stride + row + s * LANES, &sums[s * len + t], sizeof(vec));
            }
        }
    }
}

/* A single token, a draft and a prompt each get a loop of their own. */
INLINE void multiply_strips(enum strip_format format, const struct strip_matrix *m,
                            const struct strip_codes *codes, size_t len, float *out, size_t stride)
{
    if (len == 1) {
        multiply_panels(format, 1, m, codes, 1, out, stride);
    } else if (len < 2 * ABREAST) {
        multiply_panels(format, 1, m, codes, len, out, stride);
    } else {
        multiply_panels(format, TILE_BLOCK / LANES, m, codes, len, out, stride);
    }
}

TARGET static void strip_multiply(const struct strip_matrix *m, const struct strip_codes *codes,
                                  size_t len, float *out, size_t stride)
{
    assert(m->rows % TILE_BLOCK == 0 && len > 0 && len <= STRIP_TOKENS_MAX);
    switch (m->format) {
    case STRIP_Q8_0: multiply_strips(STRIP_Q8_0, m, codes, len, out, stride); break;
    case STRIP_Q4_0: multiply_strips(STRIP_Q4_0, m, codes, len, out, stride); break;
    case STRIP_Q4_K: multiply_strips(STRIP_Q4_K, m, codes, len, out, stride); break;
    case STRIP_Q6_K: multiply_strips(STRIP_Q6_K, m, codes, len, out, stride); break;
    }
}

static const struct strip_kernels strips = { strip_quantize, strip_multiply };

#endif
