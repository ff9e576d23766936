/* Sketches row by row, for the walk of a graph (sketch.h). Behind the frame each row has whole
 * cache lines:
 *
 *     f32          its scale
 *     f32          what its key has whatever the query: for euclid |rest|^2, else -centre . rest
 *     u64[words]   its signs
 *
 * The query is taken less the centre for every distance, since errors grow with its length. Its
 * components are rounded to -7..7, which is wrong by a sixth of what the signs are.
 *
 * Threads: opened sketches are immutable; a query belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_SKETCH_ROWS_H
#define SHOAL_INDEX_SKETCH_ROWS_H

#include "index/quantize/code_kernel.h"
#include "index/sketch/sketch.h"

#define SKETCH_ROW_HEAD (2 * sizeof(float))
#define SKETCH_INT_MAX 7
/* Bits of such a number, with its sign. */
#define SKETCH_PLANES 4

struct sketch_rows_query;

/* keys[i] = q->base + the second number of rows[i] - its scale x (q->factor x sum + offset), where
 * sum is that of the query's ints whose sign is set. All kernels give the same keys. */
typedef void sketch_rows_fn(const struct sketch_rows_query *q, float offset, const uint32_t *rows,
                            size_t len, float *keys);

struct sketch_rows {
    struct sketch_frame frame;
    enum distance distance;
    const char *rows;            /* borrowed from the bytes; NULL: there are no sketches */
    const float *rotated_centre; /* The caller may set it. */
    size_t row_len;
    size_t words;
    size_t level; /* of instructions (code_kernel.h) */
};

struct sketch_rows_query {
    const struct sketch_rows *of;
    sketch_rows_fn *kernel;
    float base;
    float factor;
    float offset;
    float length; /* of the query less the centre */
    float slack;  /* a length that stands for the error of the codes */
    /* The components, 64 for each word, as the kernel wants them: as bytes, or SKETCH_PLANES words
     * with one of their bits each, the lowest first. */
    const int8_t *ints;
    const uint64_t *planes;
};

size_t sketch_rows_len(size_t dim, size_t rows);
/* Fills sketch_rows_len bytes that are zero. Row i is vectors[order[i]]; `order` may be NULL.
 * Reads the vectors in their own order. SHOAL_ENOMEM, SHOAL_ECANCELED. */
enum shoal_err sketch_rows_write(const struct index_config *config, const float *vectors,
                                 size_t rows, const uint32_t *order, const atomic_bool *cancel,
                                 char *bytes, struct errbuf *why);
/* `bytes` are aligned to 8. */
struct sketch_rows sketch_rows_at(const char *bytes, const struct index_config *config);

/* `room` has so many bytes, is aligned to 64, and then is the query. `rotated` is the query as
 * RaBitQ has prepared it, which spares rotating it again. It needs s->rotated_centre, or is NULL.
 */
size_t sketch_rows_query_len(size_t dim);
const struct sketch_rows_query *sketch_rows_prepare(const struct sketch_rows *s, const float *query,
                                                    const float *rotated, void *room);

/* keys[i] = the estimate of the key (kernel.h) of rows[i]; it may be NaN. */
void sketch_rows_gather(const struct sketch_rows_query *q, const uint32_t *rows, size_t len,
                        float *keys);
/* Leaves those of the rows whose key may be below the bound, in their order, and returns how many.
 * `keys` is room for `len`. */
size_t sketch_rows_sift(const struct sketch_rows_query *q, float bound, uint32_t *rows, size_t len,
                        float *keys);

/* For sketch_rows.c alone. */
#if defined(__x86_64__)
sketch_rows_fn sketch_rows__avx512;
#endif

#endif
