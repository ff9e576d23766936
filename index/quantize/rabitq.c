/* RaBitQ (Gao and Long 2024) with one bit a component, and its extension to more (Gao et al. 2025)
 * with four.
 *
 * A row less the centre is rotated (rotation.h), so that its components are alike, whatever they
 * were before. Each is then rounded: to its sign, or to one of 16 numbers at equal distances about
 * zero, in units that bring the code nearest to the row's direction. The row's scale is not that
 * unit but |x|^2 / (x . code): with it the dot product of code and query has no bias, so that
 * errors of many components cancel out, at about 1 / sqrt(dim).
 *
 * A query is rotated too, and written as signed bytes in units of its own (code_kernel.h).
 *
 * Table: f32[dim], the centre, and the words of the rotation. Rows: rabitq.h. */
#include "index/quantize/rabitq.h"

#include "index/kernel/clones.h"
#include "index/kernel/kernel.h"
#include "index/quantize/codec.h"
#include "index/quantize/rotation.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* The largest code of four bits, as the odd number that it stands for. */
#define CODE4_MAX 15
#define CODE4_HALF 8
#define CODE4_LIFT 32
/* What a component is wrong by, in units: 1 / sqrt(3) by rounding, and more where it is cut off. */
#define CODE4_ERROR 0.7f
/* Units tried for a row: from that in which no component is cut off, down by so much each time. */
#define UNITS_TRIED 12
#define UNIT_STEP 0.93f
#define LANES 16

/* One bit: errors shrink with the root of dim, and what hides among them with dim itself. On GloVe
 * (340k x 100) recall@10 of a walk is .844, .906 and .956 at 24, 48 and 100. */
#define OVERSAMPLING_1_BY_DIM 10000.0f
#define OVERSAMPLING_1_MIN 8.0f
/* Four bits: there recall at ef 112 is .9467, .9518, .9522 and .9523 at 2, 3, 4 and 8, for .9503 by
 * the floats. */
#define OVERSAMPLING_4 4.0f

static bool rabitq_fits(enum distance d)
{
    return d != DISTANCE_MANHATTAN; /* which a rotation changes */
}

static float rabitq_oversampling(size_t dim)
{
    return fmaxf(OVERSAMPLING_1_BY_DIM / (float)dim, OVERSAMPLING_1_MIN);
}

static float rabitq4_oversampling(size_t dim)
{
    (void)dim;
    return OVERSAMPLING_4;
}

static size_t rabitq_table_len(size_t dim)
{
    return dim * sizeof(float) + rotation_words(dim) * sizeof(uint32_t);
}

static const uint32_t *rotation_of(const char *table, size_t dim)
{
    return (const void *)(table + dim * sizeof(float));
}

static size_t rabitq_row_len(enum distance d, size_t dim)
{
    return CODE_HEAD(code__metric(d)) + code__round_up((dim + 7) / 8, sizeof(float));
}

static size_t rabitq4_row_len(enum distance d, size_t dim)
{
    return CODE_HEAD(code__metric(d)) + code__round_up(RABITQ4_HALF(dim), sizeof(float));
}

static size_t rabitq_room_len(size_t dim)
{
    return dim * sizeof(float); /* a rotated row */
}

/* The ints of either layout, after which the query is rotated. */
static size_t ints_len(size_t dim)
{
    return 2 * RABITQ4_HIGH(dim);
}

static size_t rabitq_query_len(size_t dim)
{
    return code__round_up(sizeof(struct code_query), 64) + ints_len(dim) + dim * sizeof(float);
}

static enum shoal_err rabitq_train(const struct index_config *config, const float *vectors,
                                   size_t rows, const uint32_t *order, const atomic_bool *cancel,
                                   char *table, struct errbuf *why)
{
    (void)cancel;
    (void)why;
    float *centre = (void *)table;
    code__centre(vectors, rows, order, config->dim, centre);
    rotation_draw((uint32_t *)(void *)(centre + config->dim), config->dim);
    return SHOAL_OK;
}

/* Fills `own` with the row less the centre, rotated, and returns its squared length. */
static double rotate_row(const char *table, const float *vector, size_t dim, float *own)
{
    const float *centre = (const void *)table;
    for (size_t j = 0; j < dim; j++) {
        own[j] = vector[j] - centre[j];
    }
    rotation_apply(rotation_of(table, dim), own, dim);
    double squares = 0;
    for (size_t j = 0; j < dim; j++) {
        squares += (double)own[j] * (double)own[j];
    }
    return squares;
}

static void write_head(enum distance d, double squares, double product, char *row)
{
    float *numbers = (void *)row;
    numbers[0] = product > 0 ? (float)(squares / product) : 0;
    if (code__metric(d) == CODE_SQUARE) {
        numbers[1] = (float)squares;
    }
}

static void rabitq_encode(enum distance d, const char *table, const float *vector, size_t dim,
                          void *room, char *codes_of_all, size_t at)
{
    char *row = codes_of_all + at * rabitq_row_len(d, dim);
    float *own = room;
    double squares = rotate_row(table, vector, dim, own);
    size_t head = CODE_HEAD(code__metric(d));
    uint8_t *codes = (uint8_t *)row + head;
    double product = 0;
    for (size_t j = 0; j < dim; j++) {
        codes[j / 8] |= (uint8_t)((own[j] >= 0) << (j % 8));
        product += (double)fabsf(own[j]);
    }
    write_head(d, squares, product, row);
}

/* The code of a component in units of 1 / per_unit, which takes none beyond 2 x CODE4_LIFT.
 * Lifted above zero it is rounded down by a cast, and integers are bounded without branches: so the
 * compiler does many at once. */
static inline int code4_of(float component, float per_unit)
{
    int code = (int)(component * per_unit / 2 + CODE4_LIFT) - CODE4_LIFT + CODE4_HALF;
    code = code > 0 ? code : 0;
    return code < 2 * CODE4_HALF - 1 ? code : 2 * CODE4_HALF - 1;
}

/* The odd number that it stands for. */
static inline float number4_of(int code)
{
    return (float)(2 * code - CODE4_MAX);
}

/* The cosine of the angle between a row and its codes, but for the row's length. Sums are kept
 * apart by lanes, so that the compiler may add several at once. */
CLONED static float cosine_with(const float *own, size_t dim, float per_unit)
{
    float products[LANES] = { 0 };
    float squares[LANES] = { 0 };
    size_t j = 0;
    for (; j + LANES <= dim; j += LANES) {
        for (size_t l = 0; l < LANES; l++) {
            float code = number4_of(code4_of(own[j + l], per_unit));
            products[l] += own[j + l] * code;
            squares[l] += code * code;
        }
    }
    for (size_t l = 0; j < dim; j++, l++) {
        float code = number4_of(code4_of(own[j], per_unit));
        products[l] += own[j] * code;
        squares[l] += code * code;
    }
    float product = 0;
    float square = 0;
    for (size_t l = 0; l < LANES; l++) {
        product += products[l];
        square += squares[l];
    }
    return product / sqrtf(square);
}

/* The unit whose codes point the nearest to where the row does; 0 when there is none. */
static float best_per_unit(const float *own, size_t dim)
{
    float largest = 0;
    for (size_t j = 0; j < dim; j++) {
        float size = fabsf(own[j]);
        largest = size > largest ? size : largest;
    }
    float per_unit = (CODE4_MAX + 1) / largest;
    if (!(largest > 0) || !isfinite(per_unit)) {
        return 0;
    }
    float best = per_unit;
    float best_cosine = 0;
    for (unsigned i = 0; i < UNITS_TRIED; i++) {
        float cosine = cosine_with(own, dim, per_unit);
        if (cosine > best_cosine) {
            best_cosine = cosine;
            best = per_unit;
        }
        per_unit /= UNIT_STEP;
    }
    return best;
}

static void rabitq4_encode(enum distance d, const char *table, const float *vector, size_t dim,
                           void *room, char *codes_of_all, size_t at)
{
    char *row = codes_of_all + at * rabitq4_row_len(d, dim);
    float *own = room;
    double squares = rotate_row(table, vector, dim, own);
    float per_unit = best_per_unit(own, dim);
    size_t head = CODE_HEAD(code__metric(d));
    uint8_t *codes = (uint8_t *)row + head;
    size_t half = RABITQ4_HALF(dim);
    double product = 0;
    for (size_t j = 0; j < dim; j++) {
        unsigned code = (unsigned)code4_of(own[j], per_unit);
        if (j < half) {
            codes[j] = (uint8_t)code;
        } else {
            codes[j - half] |= (uint8_t)(code << 4);
        }
        product += (double)own[j] * (double)number4_of((int)code);
    }
    write_head(d, squares, product, row);
}

static const struct code_kernel *rabitq_kernel_at(size_t level, enum distance d)
{
    static const struct code_kernel *const sets[CODE_LEVELS_MAX] = {
        rabitq__scalar,
#if defined(__x86_64__)
        rabitq__avx2,
        rabitq__avx2,
        rabitq__avx512,
#elif defined(__aarch64__)
        rabitq__neon,
#endif
    };
    assert(level < CODE_LEVELS_MAX && rabitq_fits(d));
    return &sets[level][code__metric(d)];
}

static const struct code_kernel *rabitq4_kernel_at(size_t level, enum distance d)
{
    static const struct code_kernel *const sets[CODE_LEVELS_MAX] = {
        rabitq4__scalar,
#if defined(__x86_64__)
        rabitq4__avx2,
        rabitq4__avx512bw,
        rabitq4__avx512,
#elif defined(__aarch64__)
        rabitq4__neon,
#endif
    };
    assert(level < CODE_LEVELS_MAX && rabitq_fits(d));
    return &sets[level][code__metric(d)];
}

/* Fills all but `zero` and returns the sum of the ints, of which the first `low` lie at the front
 * and the rest from `high` on. */
static int32_t prepare(const struct codes *c, const float *query, size_t low, size_t high,
                       struct code_query *q)
{
    assert(low <= ints_len(c->dim) && high + (c->dim - low) <= ints_len(c->dim));
    enum code_metric metric = code__metric(c->distance);
    int8_t *ints = (int8_t *)q + code__round_up(sizeof(*q), 64);
    float *own = (void *)(ints + ints_len(c->dim));
    float base = code__recentre(metric, query, (const void *)c->table, c->dim, own);
    rotation_apply(rotation_of(c->table, c->dim), own, c->dim);
    float scale = code__scale(own, c->dim);
    memset(ints, 0, ints_len(c->dim));
    int32_t sum = code__ints(own, low, scale, ints);
    sum += code__ints(own + low, c->dim - low, scale, ints + high);
    *q = (struct code_query){ .base = base,
                              .factor = metric == CODE_SQUARE ? 2 * scale : scale,
                              .ints = ints,
                              .floats = own };
    return sum;
}

static void rabitq_prepare(const struct codes *c, const float *query, void *room)
{
    struct code_query *q = room;
    q->zero = prepare(c, query, c->dim, 0, q);
}

static void rabitq4_prepare(const struct codes *c, const float *query, void *room)
{
    struct code_query *q = room;
    q->zero = CODE4_MAX * prepare(c, query, RABITQ4_HALF(c->dim), RABITQ4_HIGH(c->dim), q);
}

bool rabitq_borrow(const struct codes *c, const float *query, const struct codes *other,
                   const struct code_query *prepared, struct code_query *out)
{
    if (c->ops != &codec__rabitq4 || other->ops != c->ops ||
        code__metric(c->distance) != CODE_DOT) {
        return false;
    }
    *out = *prepared;
    out->base = kernel_for(DISTANCE_DOT, ELEMENT_F32)->one(query, c->table, c->dim);
    return true;
}

CLONED const struct code_query *rabitq4_query_of_row(const struct codes *c, size_t row, void *room)
{
    const char *own = c->rows + row * c->row_len;
    const uint8_t *codes = (const uint8_t *)own + CODE_HEAD(code__metric(c->distance));
    const size_t dim = c->dim;
    struct code_query *q = room;
    int8_t *ints = (int8_t *)room + code__round_up(sizeof(*q), 64);
    memset(ints, 0, ints_len(dim));
    for (size_t j = 0; j < RABITQ4_HALF(dim); j++) {
        ints[j] = (int8_t)(2 * (codes[j] & 15) - CODE4_MAX);
    }
    for (size_t j = 0; j < dim / 2; j++) {
        ints[RABITQ4_HIGH(dim) + j] = (int8_t)(2 * (codes[j] >> 4) - CODE4_MAX);
    }
    int32_t sum = 0;
    int32_t squares = 0;
    for (size_t j = 0; j < ints_len(dim); j++) {
        sum += ints[j];
        squares += ints[j] * ints[j];
    }
    const float scale = code_row_scale(own);
    *q = (struct code_query){ .base = scale * scale * (float)squares,
                              .factor = 2 * scale,
                              .zero = CODE4_MAX * sum,
                              .ints = ints };
    return q;
}

float rabitq4_error(const struct codes *c, const struct code_query *q)
{
    const float squares = -kernel_for(DISTANCE_DOT, ELEMENT_F32)->one(q->floats, q->floats, c->dim);
    return (code__metric(c->distance) == CODE_SQUARE ? 2 : 1) * CODE4_ERROR * sqrtf(squares);
}

static bool rabitq_valid_table(const struct codes *c)
{
    return code__centre_valid((const void *)c->table, c->dim);
}

const struct codec_ops codec__rabitq = {
    .name = "rabitq",
    .codec = INDEX_CODEC_RABITQ,
    .is_coarse = true,
    .oversampling = rabitq_oversampling,
    .fits = rabitq_fits,
    .table_len = rabitq_table_len,
    .row_len = rabitq_row_len,
    .rows_together = 1,
    .query_len = rabitq_query_len,
    .room_len = rabitq_room_len,
    .train = rabitq_train,
    .encode = rabitq_encode,
    .kernel_at = rabitq_kernel_at,
    .prepare = rabitq_prepare,
    .valid_table = rabitq_valid_table,
    .valid_row = codes__head_valid,
};

const struct codec_ops codec__rabitq4 = {
    .name = "rabitq4",
    .codec = INDEX_CODEC_RABITQ4,
    .oversampling = rabitq4_oversampling,
    .fits = rabitq_fits,
    .table_len = rabitq_table_len,
    .row_len = rabitq4_row_len,
    .rows_together = 1,
    .query_len = rabitq_query_len,
    .room_len = rabitq_room_len,
    .train = rabitq_train,
    .encode = rabitq4_encode,
    .kernel_at = rabitq4_kernel_at,
    .prepare = rabitq4_prepare,
    .valid_table = rabitq_valid_table,
    .valid_row = codes__head_valid,
};
