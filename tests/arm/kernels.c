/* The kernels for NEON against those in plain C, over drawn bytes. It needs no library, so that
 * scripts/test_arm.sh can run it anywhere; on Arm itself the tests of index/ do the same and more.
 */
#include "base/rand.h"
#include "index/kernel/kernel.h"
#include "index/quantize/rabitq.h"
#include "index/quantize/sq8.h"
#include "index/sketch/sketch_lists.h"

#include <stdio.h>
#include <string.h>

#if defined(__aarch64__)

#define DIM_MAX 2100
#define ROWS PQ_BLOCK

static struct rand_seeded dice;
static unsigned passed, failed;
static _Alignas(64) char rows[ROWS * DIM_MAX * sizeof(float)];
static _Alignas(64) int8_t ints[2 * RABITQ4_HIGH(DIM_MAX)];
static _Alignas(64) uint8_t products[DIM_MAX * PQ_PRODUCTS_STEP / 8 + PQ_PRODUCTS_STEP];
static uint32_t backwards[ROWS];

static void check(bool good, const char *name, size_t dim)
{
    passed += good;
    failed += !good;
    if (!good) {
        (void)printf("%s differs at %zu components\n", name, dim);
    }
}

static void draw_bytes(void *to, size_t len, unsigned below)
{
    for (size_t i = 0; i < len; i++) {
        ((uint8_t *)to)[i] = (uint8_t)rand_below(&dice.source, below);
    }
}

static void draw_floats(void *to, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        ((float *)to)[i] = (float)rand_unit(&dice.source);
    }
}

static void check_floats(enum distance d, enum element e, size_t dim)
{
    float query[DIM_MAX];
    float plain[ROWS];
    float span[ROWS];
    float gather[ROWS];
    draw_floats(query, dim);
    if (e == ELEMENT_F32) {
        draw_floats(rows, ROWS * dim);
    } else {
        draw_bytes(rows, ROWS * dim * element_size(e), e == ELEMENT_F16 ? 0x40 : 0x100);
    }
    const struct kernel *neon = kernel_for(d, e);
    kernel_at(0, d, e)->span(query, rows, dim, ROWS, plain);
    neon->span(query, rows, dim, ROWS, span);
    neon->gather(query, rows, dim, backwards, ROWS, gather);
    bool good = strncmp(neon->name, "neon/", 5) == 0;
    for (size_t i = 0; i < ROWS; i++) {
        good = good && fabsf(span[i] - plain[i]) <= 1e-4f * fabsf(plain[i]) &&
               gather[backwards[i]] == span[i];
    }
    check(good, neon->name, dim);
}

/* The rows have been drawn. */
static void check_codes(const struct code_kernel *plain, const struct code_kernel *neon,
                        const struct code_query *q, size_t row_len, size_t dim)
{
    float expected[ROWS];
    float span[ROWS];
    float gather[ROWS];
    plain->span(q, rows, row_len, dim, 0, ROWS, expected);
    neon->span(q, rows, row_len, dim, 0, ROWS, span);
    neon->gather(q, rows, row_len, dim, backwards, ROWS, gather);
    bool good = true;
    size_t near = 0;
    for (size_t i = 0; i < ROWS; i++) {
        good = good && span[i] == expected[i] && gather[backwards[i]] == expected[i];
        near += expected[i] <= expected[0];
    }
    if (neon->span_near != NULL) {
        uint32_t found[ROWS];
        good = good &&
               neon->span_near(q, rows, row_len, dim, 0, ROWS, expected[0], found, span) == near;
    }
    check(good, neon->name, dim);
}

static void draw_ints(size_t first, size_t len, struct code_query *q)
{
    for (size_t i = first; i < first + len; i++) {
        ints[i] = (int8_t)((int)rand_below(&dice.source, 255) - 127);
        q->zero += SQ8_ZERO * ints[i];
    }
}

static void check_codes_by_row(enum code_metric metric, size_t dim)
{
    const size_t row_len = CODE_HEAD(metric) + code__round_up(dim, sizeof(float));
    struct code_query q = { .base = 1e6f, .factor = 0.25f, .ints = ints };
    draw_bytes(rows, ROWS * row_len + CODES_PAD, 0x100);
    for (size_t i = 0; i < ROWS; i++) {
        draw_floats(rows + i * row_len, CODE_HEAD(metric) / sizeof(float));
    }
    memset(ints, 0, sizeof(ints));
    draw_ints(0, dim, &q);
    check_codes(&sq8__scalar[metric], &sq8__neon[metric], &q, row_len, dim);
    check_codes(&rabitq__scalar[metric], &rabitq__neon[metric], &q, row_len, dim);
    memset(ints, 0, sizeof(ints));
    draw_ints(0, RABITQ4_HALF(dim), &q);
    draw_ints(RABITQ4_HIGH(dim), dim - RABITQ4_HALF(dim), &q);
    check_codes(&rabitq4__scalar[metric], &rabitq4__neon[metric], &q, row_len, dim);
}

static void check_blocks(enum code_metric metric, size_t dim)
{
    const size_t bytes = PQ_BYTES(dim);
    const size_t block_len = PQ_HEAD(metric) + PQ_BLOCK * bytes;
    const struct code_query q = { .base = 100, .factor = 0.01f, .offset = 3, .products = products };
    draw_bytes(products, pq_products_len(bytes), PQ_PRODUCT_MAX + 1);
    draw_bytes(rows, block_len, 0x100);
    draw_floats(rows, PQ_HEAD(metric) / sizeof(float));
    check_codes(&pq__scalar[metric], &pq__neon[metric], &q, block_len, dim);

    for (size_t i = 0; i < PQ_BLOCK; i++) { /* numbers from 0.5 to 2 in both halves */
        ((uint32_t *)(void *)rows)[i] = 0x3f003f00u |
                                        ((uint32_t)rand_u64(&dice.source) & 0xff00ffu);
    }
    const struct sketch_lists_terms t = { .products = products,
                                          .bytes = bytes,
                                          .plus = 1,
                                          .times = 0.5f,
                                          .factor = 1.0f / (float)(PQ_PRODUCT_MAX * bytes),
                                          .offset = 0.1f };
    bool good = true;
    for (int bound = -64; bound <= 128; bound++) {
        float neon[PQ_BLOCK];
        float plain[PQ_BLOCK];
        good = good && sketch_lists__neon(&t, rows, rows, (float)bound / 64, neon) ==
                           sketch_lists_kernel_at(0)(&t, rows, rows, (float)bound / 64, plain);
        for (size_t i = 0; good && i < PQ_BLOCK; i++) {
            good = neon[i] == plain[i];
        }
    }
    check(good, "sketches of lists", dim);
}

static void check_dim(size_t dim)
{
    static const enum distance distances[] = { DISTANCE_DOT, DISTANCE_COSINE_RAW, DISTANCE_EUCLID,
                                               DISTANCE_MANHATTAN };
    static const enum element elements[] = { ELEMENT_F32, ELEMENT_F16, ELEMENT_U8 };
    for (size_t i = 0; i < 12; i++) {
        check_floats(distances[i / 3], elements[i % 3], dim);
    }
    for (enum code_metric metric = CODE_DOT; metric < CODE_ABS; metric++) {
        check_codes_by_row(metric, dim);
        check_blocks(metric, dim);
    }
}

int main(void)
{
    rand_seeded_init(&dice, 1);
    for (uint32_t i = 0; i < ROWS; i++) {
        backwards[i] = ROWS - 1 - i;
    }
    for (size_t dim = 1; dim < DIM_MAX; dim += dim < 130 ? 1 : 197) {
        check_dim(dim);
    }
    (void)printf("%u passed, %u failed\n", passed, failed);
    return failed == 0 ? 0 : 1;
}

#endif
