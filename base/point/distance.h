/* Distance: how two vectors are compared, and which vectors are valid.
 *
 * Users see scores. For cosine and dot a score is the similarity (higher is better), for euclid and
 * manhattan the distance (lower is better).
 *
 * Cosine vectors are scaled to unit length once, when they arrive; from there on cosine is the dot
 * product. When a collection changes its distance to cosine, older vectors keep their lengths
 * (DISTANCE_COSINE_RAW) and are divided by them in each comparison. */
#ifndef SHOAL_BASE_POINT_DISTANCE_H
#define SHOAL_BASE_POINT_DISTANCE_H

#include "base/err.h"
#include "base/slice.h"

#include <math.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Stored and on the wire: never renumber. */
enum distance {
    DISTANCE_COSINE = 1,
    DISTANCE_DOT = 2,
    DISTANCE_EUCLID = 3,
    DISTANCE_MANHATTAN = 4,
    DISTANCE_COSINE_RAW = 5 /* vectors of any length; only in our own files, never in a request */
};

/* Components of one vector. */
#define VECTOR_DIM_MAX 65536
/* A component beyond it would overflow a float when squared and summed. */
#define VECTOR_ABS_MAX 1e18f
/* Results of one query. */
#define SEARCH_K_MAX 16384

static inline bool distance_is_cosine(enum distance d)
{
    return d == DISTANCE_COSINE || d == DISTANCE_COSINE_RAW;
}

/* Whether the two give the same scores. */
static inline bool distance_equal(enum distance a, enum distance b)
{
    return a == b || (distance_is_cosine(a) && distance_is_cosine(b));
}

static inline bool distance_higher_is_better(enum distance d)
{
    return d == DISTANCE_DOT || distance_is_cosine(d);
}

/* True when score a ranks before score b. */
static inline bool distance_better(enum distance d, float a, float b)
{
    return distance_higher_is_better(d) ? a > b : a < b;
}

/* "Cosine", "Dot", "Euclid", "Manhattan", "CosineRaw"; NULL for anything else. */
const char *distance_name(enum distance d);
/* The same, in exact case. SHOAL_EPARSE. */
enum shoal_err distance_parse(struct slice name, enum distance *out);

/* SHOAL_EVALIDATION when a component is NaN, infinite or beyond VECTOR_ABS_MAX; `why` says which.
 */
enum shoal_err vector_check(const float *v, size_t dim, struct errbuf *why);
/* The squared length of the vector, summed in double. */
double vector_square(const float *v, size_t dim);
/* Scales the vector to unit length, in place; a zero vector stays zero. A vector that was scaled
 * before keeps every bit, so that reading and writing it again changes nothing. */
void vector_normalize(float *v, size_t dim);

#endif
