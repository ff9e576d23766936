/* Every level of the tile kernels that this CPU runs, against arithmetic in doubles. The body is
 * also compiled here with 16 lanes in plain C, so that AVX-512's width is tested on any CPU. */
#define LANES 16
#define TARGET

#include "slm/kernel/tile_plain.h"

#include "base/rand.h"
#include "slm/kernel/tile_body.h"
#include "tests/slm/strip_check.h"
#include "tests/support/seed.h"

#include <ggml.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>

#include <cmocka.h>

enum { TOKENS = 48, INPUTS = 96, OUTPUTS = 64, HEAD = 24 };

static const struct tile_kernels wide = TILE_KERNELS("wide", NULL);
static struct rand_seeded seeded;

static const struct tile_kernels *level_at(size_t i)
{
    return i == 0 ? &wide : tile_kernels_at(i - 1);
}

static float draw(void)
{
    return (float)(rand_unit(&seeded.source) + rand_unit(&seeded.source) - 1);
}

static void draw_all(float *x, size_t len, float scale)
{
    for (size_t i = 0; i < len; i++) {
        x[i] = draw() * scale;
    }
}

static void make_tiles(const struct tile_kernels *k, const float *rows, size_t dim, float *tiles)
{
    for (size_t t = 0; t < TOKENS; t += k->lanes) {
        k->from_rows(rows + t * dim, dim, k->lanes, dim, tiles + t * dim);
    }
}

static double at(const struct tile_kernels *k, const float *tiles, size_t dim, size_t t, size_t f)
{
    return tiles[(t - t % k->lanes) * dim + f * k->lanes + t % k->lanes];
}

static void test_rows_come_back_from_a_tile_that_is_not_full(void **state)
{
    (void)state;
    float rows[LANES * INPUTS];
    _Alignas(64) float tile[LANES * OUTPUTS];
    draw_all(rows, LANES * INPUTS, 1);
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        for (size_t len = 1; len <= k->lanes; len++) {
            float back[LANES * INPUTS] = { 0 };
            k->from_rows(rows, INPUTS, len, OUTPUTS, tile);
            k->to_rows(tile, OUTPUTS, back, INPUTS, len);
            for (size_t i = 0; i < LANES * INPUTS; i++) {
                assert_true(back[i] == (i / INPUTS < len && i % INPUTS < OUTPUTS ? rows[i] : 0));
            }
            assert_true(len == k->lanes || at(k, tile, OUTPUTS, len, 5) == 0);
        }
    }
}

/* The first tokens and rows are those that bring sums of 16 bits nearest to their limits. */
static void make_hard_input(float *rows, struct tile_weights *weights)
{
    draw_all(rows, TOKENS * INPUTS, 3);
    for (size_t f = 0; f < INPUTS; f++) {
        const float hard[] = {
            1, -1,    f % 2 == 0 ? 1.0f : -1.0f, f % 32 < 2 ? 1.0f : 0, f == 7 ? 900 : draw(),
            0, 1e-42f
        };
        for (size_t t = 0; t < sizeof(hard) / sizeof(*hard); t++) {
            rows[t * INPUTS + f] = hard[t];
        }
    }
    for (size_t i = 0; i < OUTPUTS * INPUTS; i++) {
        const int hard[] = { 127, -128, i % 2 == 0 ? 127 : -128 };
        struct tile_weights *block = &weights[i / TILE_BLOCK];
        block->values[i % TILE_BLOCK] = (int8_t)(i / INPUTS < 3 ? hard[i / INPUTS]
                                                                : (int)(draw() * 127));
        block->scale = (uint16_t)rand_below(&seeded.source, 0x2400); /* subnormal ones, too */
    }
}

/* Returns the exact product, and the error that rounding the inputs can cause at most. */
static double product(const struct tile_weights *weights, const float *x, double *error)
{
    double sum = 0;
    *error = 1e-5;
    for (size_t b = 0; b < INPUTS / TILE_BLOCK; b++) {
        double peak = 0;
        double magnitude = 0;
        for (size_t i = 0; i < TILE_BLOCK; i++) {
            const double w = weights[b].values[i] * (double)element_of_half(weights[b].scale);
            sum += w * x[b * TILE_BLOCK + i];
            peak = fmax(peak, fabsf(x[b * TILE_BLOCK + i]));
            magnitude += fabs(w);
        }
        *error += magnitude * peak * 4.01 / 251;
    }
    return sum;
}

static void test_products_are_near_exact_and_alike_at_all_levels(void **state)
{
    (void)state;
    static float rows[TOKENS * INPUTS];
    static struct tile_weights weights[OUTPUTS * INPUTS / TILE_BLOCK];
    static _Alignas(64) float tiles[TOKENS * INPUTS];
    static _Alignas(64) float codes[TOKENS * INPUTS];
    static _Alignas(64) float scratch[INPUTS * TILE_BLOCK];
    static _Alignas(64) float out[2][TOKENS * OUTPUTS];
    float bias[OUTPUTS];
    make_hard_input(rows, weights);
    draw_all(bias, OUTPUTS, 1);
    const struct tile_matrix m = { weights, bias, OUTPUTS, INPUTS };
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        make_tiles(k, rows, INPUTS, tiles);
        k->quantize(tiles, TOKENS / k->lanes * INPUTS, codes);
        k->multiply(&m, codes, TOKENS / k->lanes, out[level > 0], OUTPUTS, scratch);
        double errors = 0;
        for (size_t i = 0; i < TOKENS * OUTPUTS; i++) {
            const size_t t = i / OUTPUTS;
            const size_t r = i % OUTPUTS;
            double bound = 0;
            const double exact = bias[r] + product(weights + r * INPUTS / TILE_BLOCK,
                                                   rows + t * INPUTS, &bound);
            const double found = at(k, out[level > 0], OUTPUTS, t, r);
            assert_true(fabs(found - exact) <= bound);
            assert_true(fabs(found - at(&wide, out[0], OUTPUTS, t, r)) <= bound / 4);
            errors += fabs(found - exact) / bound;
        }
        assert_true(errors / (TOKENS * OUTPUTS) < 0.05);
    }
}

static void test_strips_are_near_exact_and_alike_in_any_batch(void **state)
{
    (void)state;
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = tile_kernels_at(level)) != NULL; level++) {
        assert_true(k->strips == NULL || strips_are_right(k, &seeded.source));
    }
}

static void test_a_token_alone_has_the_product_that_it_has_in_a_tile(void **state)
{
    (void)state;
    static float rows[TOKENS * INPUTS];
    static struct tile_weights weights[OUTPUTS * INPUTS / TILE_BLOCK];
    static _Alignas(64) float tile[LANES * INPUTS];
    static _Alignas(64) float codes[LANES * INPUTS];
    static _Alignas(64) float scratch[INPUTS * TILE_BLOCK];
    static _Alignas(64) float together[LANES * OUTPUTS];
    make_hard_input(rows, weights);
    const struct tile_matrix m = { weights, NULL, OUTPUTS, INPUTS };
    const struct strip_matrix same = { STRIP_Q8_0, (const uint8_t *)weights, OUTPUTS,
                                       sizeof(weights) / OUTPUTS };
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        k->from_rows(rows, INPUTS, k->lanes, INPUTS, tile);
        k->quantize(tile, INPUTS, codes);
        k->multiply(&m, codes, 1, together, OUTPUTS, scratch);
        for (size_t t = 0; k->strips != NULL && t < k->lanes; t++) {
            struct strip_codes token[INPUTS / TILE_BLOCK];
            float alone[OUTPUTS];
            k->strips->quantize(STRIP_Q8_0, rows + t * INPUTS, INPUTS, 1, token, 1);
            k->strips->multiply(&same, token, 1, alone, OUTPUTS);
            for (size_t r = 0; r < OUTPUTS; r++) {
                assert_true(alone[r] == at(k, together, OUTPUTS, t, r));
            }
        }
    }
}

static void test_gelu_is_that_of_the_error_function(void **state)
{
    (void)state;
    enum { LEN = 2048 };
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        float x[LEN] = { 1000, -1000 };
        _Alignas(64) float y[LEN];
        draw_all(x + 2, LEN - 2, 12);
        memcpy(y, x, sizeof(x));
        k->gelu(y, LEN / k->lanes);
        for (size_t i = 0; i < LEN; i++) {
            assert_true(fabs(y[i] - x[i] * (1 + erf(x[i] / sqrt(2))) / 2) < 1e-4);
        }
    }
}

static void test_silu_is_gated_and_heads_are_rotated_by_halves(void **state)
{
    (void)state;
    _Alignas(64) float x[LANES * INPUTS] = { 1000, -1000 };
    _Alignas(64) float by[LANES * INPUTS];
    _Alignas(64) float gated[LANES * INPUTS];
    _Alignas(64) float turned[LANES * INPUTS];
    draw_all(x + 2, LANES * INPUTS - 2, 12);
    draw_all(by, LANES * INPUTS, 1);
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        k->silu(memcpy(gated, x, sizeof(x)), INPUTS);
        k->gate(gated, by, INPUTS);
        k->rotate(memcpy(turned, x, sizeof(x)), INPUTS, by, HEAD);
        const size_t half = HEAD / 2 * k->lanes;
        for (size_t i = 0; i < INPUTS * k->lanes; i++) {
            const double other = i / half % 2 == 0 ? -x[i + half] : x[i - half];
            assert_true(fabs(gated[i] - x[i] / (1 + exp(-(double)x[i])) * by[i]) < 1e-4);
            assert_true(fabs(turned[i] - x[i] * by[i % half] - other * by[half + i % half]) < 1e-3);
        }
    }
}

static void test_norm_has_the_residual_and_each_tokens_own_mean(void **state)
{
    (void)state;
    float weight[INPUTS];
    float bias[INPUTS];
    _Alignas(64) float given[2][LANES * INPUTS];
    _Alignas(64) float tile[LANES * INPUTS];
    draw_all(weight, INPUTS, 2);
    draw_all(bias, INPUTS, 1);
    draw_all(given[0], LANES * INPUTS, 5);
    draw_all(given[1], LANES * INPUTS, 5);
    const struct tile_kernels *k = NULL;
    for (size_t level = 0; (k = level_at(level)) != NULL; level++) {
        memcpy(tile, given[0], sizeof(tile));
        k->add_norm(tile, given[1], &(struct tile_norm){ weight, bias, INPUTS, 0.5f });
        for (size_t t = 0; t < k->lanes; t++) {
            double x[INPUTS];
            double mean = 0;
            double square = 0;
            for (size_t f = 0; f < INPUTS; f++) {
                x[f] = at(k, given[0], INPUTS, t, f) + at(k, given[1], INPUTS, t, f);
                mean += x[f] / (double)INPUTS;
                square += x[f] * x[f] / (double)INPUTS;
            }
            for (size_t f = 0; f < INPUTS; f++) {
                const double exact = (x[f] - mean) / sqrt(square - mean * mean + 0.5);
                assert_true(fabs(at(k, tile, INPUTS, t, f) - exact * weight[f] - bias[f]) < 1e-4);
            }
        }
    }
}

/* Feature f of what the query takes from the tokens `begin` to before `end`. */
static double attended(const float *q, const float *keys, const float *values, size_t begin,
                       size_t end, size_t f)
{
    double sum = 0;
    double weights = 0;
    for (size_t j = begin; j < end; j++) {
        double score = 0;
        for (size_t i = 0; i < HEAD; i++) {
            score += (double)q[i] * keys[j * HEAD + i];
        }
        weights += exp(score / 2);
        sum += exp(score / 2) * values[j * HEAD + f];
    }
    return sum / weights;
}

static void test_attention_reads_and_writes_its_own_text_alone(void **state)
{
    (void)state;
    static float rows[3][TOKENS * HEAD];
    static _Alignas(64) float tiles[3][TOKENS * HEAD];
    _Alignas(64) float scores[TILE_QUERIES_MAX * TOKENS * LANES];
    const struct tile_kernels *k = NULL;
    for (size_t round = 0; (k = level_at(round / 40)) != NULL; round++) {
        for (size_t i = 0; i < 3; i++) {
            draw_all(rows[i], TOKENS * HEAD, 4);
            make_tiles(k, rows[i], HEAD, tiles[i]);
        }
        _Alignas(64) float out[TOKENS * HEAD] = { 0 };
        const size_t begin = rand_below(&seeded.source, TOKENS);
        const size_t end = begin + 1 + rand_below(&seeded.source, TOKENS - begin);
        const size_t first = (round % 2 == 0 ? begin : end - 1) / k->lanes * k->lanes;
        size_t len = 1 + round % TILE_QUERIES_MAX;
        len = first + len * k->lanes <= TOKENS ? len : (TOKENS - first) / k->lanes;
        const size_t reach = round % 40 < 20 ? 0 : round % 20 + 1;
        k->attend(&(struct tile_attention){ .queries = tiles[0] + first * HEAD,
                                            .tiles = len,
                                            .queries_stride = HEAD,
                                            .keys = tiles[1],
                                            .values = tiles[2],
                                            .stride = HEAD,
                                            .head_dim = HEAD,
                                            .first = first,
                                            .begin = begin,
                                            .end = end,
                                            .reach = reach,
                                            .scale = 0.5f,
                                            .scores = scores,
                                            .out = out });
        for (size_t i = 0; i < len * k->lanes * HEAD; i++) {
            const size_t t = first + i / HEAD;
            const size_t from = reach > 0 && t > begin + reach ? t - reach : begin;
            const size_t to = reach > 0 && t + reach < end ? t + reach + 1 : end;
            const double exact = t < begin || t >= end ? 0
                                                       : attended(rows[0] + t * HEAD, rows[1],
                                                                  rows[2], from, to, i % HEAD);
            assert_true(fabs(at(k, out, HEAD, t - first, i % HEAD) - exact) < 1e-3);
        }
    }
}

static void test_weights_are_quantized_to_the_bits_that_ggml_gives(void **state)
{
    (void)state;
    float row[INPUTS];
    struct tile_weights ours[INPUTS / TILE_BLOCK];
    struct tile_weights theirs[INPUTS / TILE_BLOCK];
    for (int round = 0; round < 2000; round++) {
        draw_all(row, INPUTS, round == 0 ? 0 : ldexpf(1, round % 30 - 20));
        /* With a scale of 1 the first block has ties, and the floats just below them. */
        for (size_t i = 0; i < TILE_BLOCK; i++) {
            const float tie = truncf(draw() * (float)(round % 127)) + 0.5f;
            row[i] = i % 2 == 0 ? tie : nextafterf(tie, 0);
        }
        row[round % TILE_BLOCK] = -127;
        tile_weights_quantize(row, INPUTS, ours);
        (void)ggml_quantize_chunk(GGML_TYPE_Q8_0, row, theirs, 0, 1, INPUTS, NULL);
        assert_memory_equal(ours, theirs, sizeof(ours));
    }
    ggml_quantize_free();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rows_come_back_from_a_tile_that_is_not_full),
        cmocka_unit_test(test_products_are_near_exact_and_alike_at_all_levels),
        cmocka_unit_test(test_strips_are_near_exact_and_alike_in_any_batch),
        cmocka_unit_test(test_a_token_alone_has_the_product_that_it_has_in_a_tile),
        cmocka_unit_test(test_gelu_is_that_of_the_error_function),
        cmocka_unit_test(test_silu_is_gated_and_heads_are_rotated_by_halves),
        cmocka_unit_test(test_norm_has_the_residual_and_each_tokens_own_mean),
        cmocka_unit_test(test_attention_reads_and_writes_its_own_text_alone),
        cmocka_unit_test(test_weights_are_quantized_to_the_bits_that_ggml_gives),
    };
    rand_seeded_init(&seeded, test_seed());
    return cmocka_run_group_tests_name("tile", tests, NULL, NULL);
}
