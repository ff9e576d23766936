#include "index/screen.h"

#include "base/mem.h"
#include "index/filter.h"
#include "index/kernel/clones.h"
#include "index/kernel/kernel.h"
#include "index/quantize/codec.h"
#include "index/quantize/sq8.h"

#include <assert.h>
#include <string.h>

/* The floats of a shorter row take three cache lines at most. A query's bytes lie on the stack. */
#define DIM_MIN 48u
#define DIM_MAX 4096u
#define STEPS 127
/* Between these units no product overflows or vanishes. Smaller ones are raised; with a greater
 * one the floats decide. */
#define UNIT_MIN 1e-15f
#define UNIT_MAX 1e12f
/* What sums of floats may be wrong by, for each component and generously: of the sum of the sizes
 * of their terms. */
#define ROUNDING 0x1p-22f
/* Rows that are screened at once: a word of a bitmap. */
#define BLOCK_ROWS 64
/* Where fewer than one row in so many are allowed, their floats are less to read. */
#define ALLOWED_SHARE 4

struct screen {
    enum distance distance;
    uint32_t dim;
    uint32_t first;
    size_t row_len;
    const struct code_kernel *kernel;
    float rows[]; /* as SQ8 has them, about the origin */
};

bool screen_suits(enum distance d, enum element e, uint32_t dim)
{
    return (d == DISTANCE_COSINE || d == DISTANCE_DOT || d == DISTANCE_EUCLID) &&
           e == ELEMENT_F32 && dim >= DIM_MIN && dim <= DIM_MAX;
}

struct screen *screen_new(enum distance d, uint32_t dim, uint32_t first, uint32_t end)
{
    assert(screen_suits(d, ELEMENT_F32, dim) && first < end);
    const size_t row_len = codec__sq8.row_len(d, dim);
    struct screen *s = mem_alloc(sizeof(*s) + (end - first) * row_len);
    if (s != NULL) {
        *s = (struct screen){ .distance = d,
                              .dim = dim,
                              .first = first,
                              .row_len = row_len,
                              .kernel = codec__kernel_at(&codec__sq8, code__levels() - 1, d) };
    }
    return s;
}

static float unit_of(const float *vector, size_t dim)
{
    return fmaxf(code__scale(vector, dim), UNIT_MIN);
}

/* The squared length, less all that rounding may take off a distance for this vector. */
static float squares_at_least(const float *vector, size_t dim)
{
    const float squares = -kernel_for(DISTANCE_DOT, ELEMENT_F32)->one(vector, vector, dim);
    return squares * (1 - 2 * ROUNDING * (float)dim);
}

void screen_put(struct screen *s, uint32_t row, const float *vector)
{
    if (row < s->first) {
        return;
    }
    const enum code_metric metric = code__metric(s->distance);
    float *head = s->rows + (row - s->first) * s->row_len / sizeof(float);
    uint8_t *codes = (uint8_t *)head + CODE_HEAD(metric);
    const size_t dim = s->dim;
    const float unit = unit_of(vector, dim);
    (void)code__ints(vector, dim, unit, (int8_t *)codes);
    for (size_t j = 0; j < dim; j++) {
        codes[j] ^= SQ8_ZERO;
    }
    head[0] = unit <= UNIT_MAX ? unit : NAN;
    if (metric == CODE_SQUARE) {
        head[1] = squares_at_least(vector, dim);
    }
}

/* --- scanning --------------------------------------------------------------------------------- */

/* |q|_1 / 2 + 127 |f|_1 in units of the query, and what rounding may add. Summed as whole numbers,
 * which the compiler does side by side. */
CLONED static int32_t errors_of(const float *query, const int8_t *ints, size_t dim, float unit)
{
    const float per_unit = 1 / unit;
    int32_t sizes = 0;
    int32_t rests = 0;
    for (size_t j = 0; j < dim; j++) {
        const float own = query[j] * per_unit;
        sizes += (int32_t)fabsf(own) + 1;
        rests += (int32_t)(STEPS * fabsf(own - (float)ints[j])) + 1;
    }
    return (int32_t)((float)sizes * (0.5f + STEPS * ROUNDING * (float)dim)) + rests + 1;
}

/* `ints` has room for DIM_MAX and is aligned to 64. */
static struct code_query prepare(const struct screen *s, const float *query, float unit,
                                 int8_t *ints)
{
    const bool euclid = s->distance == DISTANCE_EUCLID;
    const int32_t sum = code__ints(query, s->dim, unit, ints);
    memset(ints + s->dim, 0, code__round_up(s->dim, 64) - s->dim);
    return (struct code_query){ .base = euclid ? squares_at_least(query, s->dim) : 0,
                                .factor = euclid ? 2 * unit : unit,
                                .zero = SQ8_ZERO * sum - errors_of(query, ints, s->dim, unit),
                                .ints = ints };
}

/* A bit for each key that is not above the bound. */
CLONED static uint32_t not_above(const float keys[32], float bound)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < 32; i++) {
        bits |= (uint32_t) !(keys[i] > bound) << i;
    }
    return bits;
}

/* A bit for each row of the block that begins at `at` and may be among the best. Rows before the
 * screen may be, and so may the last: kernels read past a row, where the writer may be at work. */
static uint64_t screen_block(const struct screen *s, const struct code_query *q, size_t at,
                             size_t rows, float bound)
{
    float keys[BLOCK_ROWS];
    const size_t begin = at > s->first ? at : s->first;
    const size_t end = at + BLOCK_ROWS < rows ? at + BLOCK_ROWS : rows - 1;
    if (begin >= end || bound == INFINITY) {
        return UINT64_MAX;
    }
    memset(keys, UINT8_MAX, sizeof(keys)); /* no numbers */
    s->kernel->span(q, (const char *)s->rows, s->row_len, s->dim, begin - s->first, end - begin,
                    keys + (begin - at));
    return not_above(keys, bound) | (uint64_t)not_above(keys + 32, bound) << 32;
}

void screen_scan(const struct screen *s, struct topk *t, const float *query, struct packed from,
                 size_t rows, uint64_t first_row, const uint8_t *allowed)
{
    const float unit = unit_of(query, from.dim);
    if (t->distance != s->distance || unit > UNIT_MAX) {
        scan_rows(t, query, from, rows, first_row, allowed);
        return;
    }
    _Alignas(64) int8_t ints[DIM_MAX];
    const struct code_query q = prepare(s, query, unit, ints);
    uint32_t ids[2 * BLOCK_ROWS];
    size_t len = 0;
    for (size_t at = 0; at < rows; at += BLOCK_ROWS) {
        uint64_t word = allowed != NULL          ? filter_word(allowed, at, rows)
                        : rows - at < BLOCK_ROWS ? (UINT64_C(1) << (rows - at)) - 1
                                                 : UINT64_MAX;
        if (__builtin_popcountll(word) * ALLOWED_SHARE >= BLOCK_ROWS) {
            word &= screen_block(s, &q, at, rows, topk_bound(t));
        }
        for (; word != 0; word &= word - 1) {
            ids[len++] = (uint32_t)at + (uint32_t)__builtin_ctzll(word);
        }
        if (len >= BLOCK_ROWS / ALLOWED_SHARE) {
            scan_listed(t, query, from, ids, len, first_row);
            len = 0;
        }
    }
    scan_listed(t, query, from, ids, len, first_row);
}
