/* SQ8: scalar quantization to a byte a component (as LVQ-8: Aguerrebere et al. 2023).
 *
 * A row less the centre is written in units of its own scale, a 127th of its largest component. So
 * a row of huge components spoils its own codes only, and what is the same in all rows costs no
 * precision. Components of very different spread are not told apart: those a hundred times smaller
 * than the largest are lost, and it is for the comparison with the floats to make up for that.
 *
 * A query is written in units of its own, a 127th of its largest component, as signed bytes. Then
 * dot products are sums of integers, of which a CPU adds 64 at a time; and squared distances follow
 * from them by |q - x|^2 = |q|^2 + |x|^2 - 2qx. The length of a row is that of its codes, so that
 * a row's own rounding moves it a little but skews no distance.
 *
 * Table: f32[dim], the centre. Rows: sq8.h. */
#include "index/quantize/sq8.h"

#include "index/quantize/codec.h"

#include <math.h>
#include <string.h>

#define SCALE_STEPS 127
/* On GloVe (340k x 100) 1.5 already gives the recall of the floats, .9504 for .9503, and 1 .9387.
 */
#define OVERSAMPLING 2.0f

static bool sq8_fits(enum distance d)
{
    (void)d;
    return true;
}

static float sq8_oversampling(size_t dim)
{
    (void)dim;
    return OVERSAMPLING;
}

static size_t sq8_table_len(size_t dim)
{
    return dim * sizeof(float);
}

static size_t sq8_row_len(enum distance d, size_t dim)
{
    return CODE_HEAD(code__metric(d)) + code__round_up(dim, sizeof(float));
}

/* What a query is prepared in: its ints and, for manhattan and on the way, its floats. */
static size_t sq8_query_len(size_t dim)
{
    return code__round_up(sizeof(struct code_query), 64) + code__round_up(dim, 64) +
           dim * sizeof(float);
}

static size_t sq8_room_len(size_t dim)
{
    return dim * sizeof(float); /* what a row is less the centre */
}

static enum shoal_err sq8_train(const struct index_config *config, const float *vectors,
                                size_t rows, const uint32_t *order, const atomic_bool *cancel,
                                char *table, struct errbuf *why)
{
    (void)cancel;
    (void)why;
    code__centre(vectors, rows, order, config->dim, (void *)table);
    return SHOAL_OK;
}

static void sq8_encode(enum distance d, const char *table, const float *vector, size_t dim,
                       void *room, char *codes_of_all, size_t at)
{
    char *row = codes_of_all + at * sq8_row_len(d, dim);
    const float *centre = (const void *)table;
    float *own = room;
    for (size_t j = 0; j < dim; j++) {
        own[j] = vector[j] - centre[j];
    }
    float scale = code__scale(own, dim);
    float per_scale = scale > 0 ? 1 / scale : 0;
    size_t head = CODE_HEAD(code__metric(d));
    uint8_t *codes = (uint8_t *)row + head;
    double squares = 0;
    for (size_t j = 0; j < dim; j++) {
        float steps = code__clamp(rintf(own[j] * per_scale), -SCALE_STEPS, SCALE_STEPS);
        codes[j] = (uint8_t)((int)steps + SQ8_ZERO);
        squares += (double)steps * (double)steps;
    }
    float *numbers = (void *)row;
    numbers[0] = scale;
    if (code__metric(d) == CODE_SQUARE) {
        numbers[1] = (float)(squares * (double)scale * (double)scale);
    }
}

static const struct code_kernel *sq8_kernel_at(size_t level, enum distance d)
{
    static const struct code_kernel *const sets[CODE_LEVELS_MAX] = {
        sq8__scalar,
#if defined(__x86_64__)
        sq8__avx2,
        sq8__avx2,
        sq8__avx512,
#elif defined(__aarch64__)
        sq8__neon,
#endif
    };
#if defined(__aarch64__)
    level = d == DISTANCE_MANHATTAN ? 0 : level;
#endif
    return &sets[level][code__metric(d)];
}

static void sq8_prepare(const struct codes *c, const float *query, void *room)
{
    enum code_metric metric = code__metric(c->distance);
    struct code_query *q = room;
    int8_t *ints = (int8_t *)room + code__round_up(sizeof(*q), 64);
    size_t ints_len = code__round_up(c->dim, 64);
    float *own = (void *)(ints + ints_len);
    float base = code__recentre(metric, query, (const void *)c->table, c->dim, own);
    float scale = code__scale(own, c->dim);
    int32_t sum = code__ints(own, c->dim, scale, ints);
    memset(ints + c->dim, 0, ints_len - c->dim);
    *q = (struct code_query){ .base = base,
                              .factor = metric == CODE_SQUARE ? 2 * scale : scale,
                              .zero = SQ8_ZERO * sum,
                              .ints = ints,
                              .floats = own };
}

static bool sq8_valid_table(const struct codes *c)
{
    return code__centre_valid((const void *)c->table, c->dim);
}

const struct codec_ops codec__sq8 = {
    .name = "sq8",
    .codec = INDEX_CODEC_SQ8,
    .oversampling = sq8_oversampling,
    .table_len = sq8_table_len,
    .fits = sq8_fits,
    .row_len = sq8_row_len,
    .rows_together = 1,
    .query_len = sq8_query_len,
    .room_len = sq8_room_len,
    .train = sq8_train,
    .encode = sq8_encode,
    .kernel_at = sq8_kernel_at,
    .prepare = sq8_prepare,
    .valid_table = sq8_valid_table,
    .valid_row = codes__head_valid,
};
