#include "index/sketch/sketch_rows.h"

#include "base/interleave.h"
#include "base/mem.h"
#include "index/index_ops.h"
#include "index/kernel/row_prefetch.h"

#include <math.h>
#include <string.h>

/* By how many errors a row may be nearer than its sketch says. Few are enough, since the bound of a
 * walk is its ef-th row and not its k-th. */
#define ERRORS_AWAY 1.0f
/* The error of codes of four bits, as a share of that of a sketch. */
#define CODES_SHARE 0.13f
#define CANCEL_ROWS 4096

static size_t words_for(size_t dim)
{
    return (dim + 63) / 64;
}

static size_t row_len_for(size_t dim)
{
    return code__round_up(SKETCH_ROW_HEAD + words_for(dim) * sizeof(uint64_t), CACHE_LINE);
}

size_t sketch_rows_len(size_t dim, size_t rows)
{
    return sketch_frame_len(dim) + rows * row_len_for(dim);
}

struct sketch_rows sketch_rows_at(const char *bytes, const struct index_config *config)
{
    return (struct sketch_rows){ .frame = sketch_frame_at(bytes, config->dim),
                                 .distance = config->distance,
                                 .rows = bytes + sketch_frame_len(config->dim),
                                 .row_len = row_len_for(config->dim),
                                 .words = words_for(config->dim),
                                 .level = code__levels() - 1 };
}

enum shoal_err sketch_rows_write(const struct index_config *config, const float *vectors,
                                 size_t rows, const uint32_t *order, const atomic_bool *cancel,
                                 char *bytes, struct errbuf *why)
{
    const size_t dim = config->dim;
    float *rest = mem_array(2 * dim + rows, sizeof(*rest));
    if (rest == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for sketches");
    }
    float *signs = rest + dim;
    uint32_t *stored_at = (void *)(signs + dim);
    for (uint32_t i = 0; i < rows; i++) {
        stored_at[order == NULL ? i : order[i]] = i;
    }
    const struct sketch_frame frame = sketch_frame_write(bytes, config->dim, vectors, rows);
    const float centre_squares = sketch_dot(frame.centre, frame.centre, dim);
    for (size_t i = 0; i < rows; i++) {
        if (i % CANCEL_ROWS == 0 && index__canceled(cancel)) {
            mem_free(rest);
            return err_set(why, SHOAL_ECANCELED, "the build was cancelled");
        }
        const float *vector = vectors + i * dim;
        const float squares = sketch_turn(&frame, vector, rest);
        char *row = bytes + sketch_frame_len(dim) + stored_at[i] * row_len_for(dim);
        float *head = (void *)row;
        sketch_signs(rest, dim, signs, (uint8_t *)row + SKETCH_ROW_HEAD, 1);
        head[0] = sketch_scale(rest, dim, signs, dim);
        head[1] = config->distance == DISTANCE_EUCLID
                      ? squares
                      : centre_squares - sketch_dot(frame.centre, vector, dim);
    }
    mem_free(rest);
    return SHOAL_OK;
}

/* --- searching -------------------------------------------------------------------------------- */

/* The kernel of all processors without masks: they count the bits of a word as fast as AVX2 would
 * spread them over bytes. */
static void count_bits(const struct sketch_rows_query *q, float offset, const uint32_t *rows,
                       size_t len, float *keys)
{
    const struct sketch_rows *s = q->of;
    for (size_t i = 0; i < len; i++) {
        const float *head = (const void *)(s->rows + rows[i] * s->row_len);
        const uint64_t *signs = (const void *)(head + 2);
        const uint64_t *plane = q->planes;
        int ones[SKETCH_PLANES] = { 0 };
        for (size_t w = 0; w < s->words; w++, plane += SKETCH_PLANES) {
            for (size_t p = 0; p < SKETCH_PLANES; p++) {
                ones[p] += __builtin_popcountll(signs[w] & plane[p]);
            }
        }
        const int sum = ones[0] + 2 * ones[1] + 4 * ones[2] - 8 * ones[3];
        keys[i] = q->base + head[1] - head[0] * (q->factor * (float)sum + offset);
    }
}

static void fill_planes(const int8_t *ints, size_t words, uint64_t *planes)
{
    /* The product has the lowest bits of eight bytes in its highest byte. */
    const uint64_t lowest = UINT64_C(0x0101010101010101);
    const uint64_t gather = UINT64_C(0x0102040810204080);
    memset(planes, 0, words * SKETCH_PLANES * sizeof(*planes));
    for (size_t i = 0; i < 8 * words; i++) {
        uint64_t eight;
        memcpy(&eight, ints + 8 * i, sizeof(eight));
        for (size_t p = 0; p < SKETCH_PLANES; p++) {
            planes[i / 8 * SKETCH_PLANES + p] |= ((eight >> p & lowest) * gather >> 56)
                                                 << (i % 8 * 8);
        }
    }
}

size_t sketch_rows_query_len(size_t dim)
{
    const size_t word = 64 + SKETCH_PLANES * sizeof(uint64_t) + 64 * sizeof(float);
    return code__round_up(sizeof(struct sketch_rows_query), 64) + words_for(dim) * word;
}

/* As sketch_turn. By euclid RaBitQ has taken a centre of its own from the query. */
static float turn_query(const struct sketch_rows *s, const float *query, const float *rotated,
                        float *own)
{
    if (rotated == NULL || s->distance == DISTANCE_EUCLID) {
        return sketch_turn(&s->frame, query, own);
    }
    for (size_t j = 0; j < s->frame.dim; j++) {
        own[j] = rotated[j] - s->rotated_centre[j];
    }
    return sketch_dot(own, own, s->frame.dim);
}

const struct sketch_rows_query *sketch_rows_prepare(const struct sketch_rows *s, const float *query,
                                                    const float *rotated, void *room)
{
    const size_t dim = s->frame.dim;
    struct sketch_rows_query *q = room;
    int8_t *ints = (int8_t *)room + code__round_up(sizeof(*q), 64);
    float *own = (void *)(ints + 64 * s->words);
    uint64_t *planes = (void *)(own + 64 * s->words);
    const float squares = turn_query(s, query, rotated, own);
    const float unit = code__scale(own, dim) * (INT8_MAX / (float)SKETCH_INT_MAX);
    memset(ints + 64 * (s->words - 1), 0, 64);
    const int32_t total = code__ints(own, dim, unit, ints);
    const bool euclid = s->distance == DISTANCE_EUCLID;
    const float both = euclid ? 2 : 1;
    *q = (struct sketch_rows_query){
        .of = s,
        .kernel = count_bits,
        .base = euclid ? squares : -sketch_dot(query, s->frame.centre, dim),
        .factor = 2 * both * unit, /* a sign that is not set counts less than nothing */
        .offset = -both * unit * (float)total,
        .length = sqrtf(squares),
        .slack = euclid ? 0 : CODES_SHARE * sqrtf(sketch_dot(query, query, dim)),
        .ints = ints,
        .planes = planes,
    };
#if defined(__x86_64__)
    if (s->level >= CODE_LEVEL_AVX512) {
        q->kernel = sketch_rows__avx512;
        return q;
    }
#endif
    fill_planes(ints, s->words, planes);
    return q;
}

static void estimate(const struct sketch_rows_query *q, float offset, const uint32_t *rows,
                     size_t len, float *keys)
{
    const char *base = q->of->rows;
    const size_t row_len = q->of->row_len;
    for (size_t i = 0; i < len; i++) {
        const char *row = base + rows[i] * row_len;
        __builtin_prefetch(row);
        for (size_t at = CACHE_LINE; at < row_len; at += CACHE_LINE) {
            __builtin_prefetch(row + at);
        }
    }
    interleave_yield();
    q->kernel(q, offset, rows, len, keys);
}

void sketch_rows_gather(const struct sketch_rows_query *q, const uint32_t *rows, size_t len,
                        float *keys)
{
    estimate(q, q->offset, rows, len, keys);
}

/* The error of the key of a row within the bound, in units of its scale. Of the query no more is at
 * right angles to its rest than what lies between the two. */
static float error_within(const struct sketch_rows_query *q, float bound)
{
    const enum distance d = q->of->distance;
    const float squares = d == DISTANCE_EUCLID ? bound : 2 + 2 * bound;
    const bool nearer = d != DISTANCE_DOT && squares < q->length * q->length;
    const float length = nearer ? sqrtf(squares > 0 ? squares : 0) : q->length;
    return (d == DISTANCE_EUCLID ? 2 : 1) * SKETCH_ERROR * (length + q->slack);
}

size_t sketch_rows_sift(const struct sketch_rows_query *q, float bound, uint32_t *rows, size_t len,
                        float *keys)
{
    estimate(q, q->offset + ERRORS_AWAY * error_within(q, bound), rows, len, keys);
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        rows[kept] = rows[i];
        kept += !(keys[i] > bound);
    }
    return kept;
}
