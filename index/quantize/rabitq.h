/* RaBitQ: one or four bits a component. What rabitq.c and its kernels share.
 *
 * A code u of b bits stands for the odd number 2u - (2^b - 1): -1 and 1, or -15, -13 .. 15. The sum
 * that a kernel gives is that of 2u times the query's ints, and the query's `zero` what is too much
 * in it.
 *
 *     one bit     component i is bit i % 8 of byte i / 8
 *     four bits   byte i has component i in its low half and component i + RABITQ4_HALF(dim) in its
 *                 high half; the query's ints lie accordingly, those of the high halves from a
 *                 multiple of 64 on
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_RABITQ_H
#define SHOAL_INDEX_RABITQ_H

#include "index/quantize/code_kernel.h"

/* Bytes of codes, which is the number of components in low halves. */
#define RABITQ4_HALF(dim) (((dim) + 1) / 2)
/* Where the query's ints of the high halves begin. */
#define RABITQ4_HIGH(dim) ((RABITQ4_HALF(dim) + 63) / 64 * 64)

/* The kernels of the instruction levels, for rabitq.c alone; none for manhattan. */
extern const struct code_kernel rabitq__scalar[CODE_ABS];
extern const struct code_kernel rabitq4__scalar[CODE_ABS];
#if defined(__x86_64__)
extern const struct code_kernel rabitq__avx2[CODE_ABS];
extern const struct code_kernel rabitq4__avx2[CODE_ABS];
extern const struct code_kernel rabitq4__avx512bw[CODE_ABS];
extern const struct code_kernel rabitq__avx512[CODE_ABS];
extern const struct code_kernel rabitq4__avx512[CODE_ABS];
#elif defined(__aarch64__)
extern const struct code_kernel rabitq__neon[CODE_ABS];
extern const struct code_kernel rabitq4__neon[CODE_ABS];
#endif

struct codes;

/* Makes a query for `c` of one that was prepared for other codes of the same dim and distance, and
 * that outlives it. False unless both have four bits and go by dot products: then their centres
 * alone tell them apart. */
bool rabitq_borrow(const struct codes *c, const float *query, const struct codes *other,
                   const struct code_query *prepared, struct code_query *out);

/* Makes a query of a row of codes with four bits, in `room` as for prepare. Its key for another row
 * is their squared distance. Unless the codes are by euclid, it lacks the other row's squared
 * length, which is the `base` of that row's own query. The query has no floats. */
const struct code_query *rabitq4_query_of_row(const struct codes *c, size_t row, void *room);

/* The standard error of a key by four bits is this times the scale of the row. */
float rabitq4_error(const struct codes *c, const struct code_query *q);

#endif
