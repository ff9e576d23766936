/* Element: the number format in which vectors are stored.
 *
 * Requests, messages and queries carry floats. Stored vectors (growing rows, segment files,
 * state.mdb) are packed: each component is a float, a half float (IEEE 754 binary16) or a byte.
 * Unpacking a packed vector and packing it again changes no bit.
 *
 *     float32   anything that vector_check accepts
 *     float16   up to 65504, with eleven bits of precision
 *     uint8     whole numbers from 0 to 255. Bytes cannot hold a vector of unit length, so under
 *               cosine they keep their length, and searches divide by it
 *
 * Threads: pure functions. */
#ifndef SHOAL_BASE_POINT_ELEMENT_H
#define SHOAL_BASE_POINT_ELEMENT_H

#include "base/point/distance.h"

/* Stored and on the wire: never renumber. */
enum element { ELEMENT_F32 = 0, ELEMENT_F16 = 1, ELEMENT_U8 = 2 };
#define ELEMENTS 3

/* Stored vectors of one dimension, one after the other. */
struct packed {
    const void *at; /* aligned to the element's size */
    uint32_t dim;
    enum element element;
};

static inline struct packed packed_floats(const float *at, uint32_t dim)
{
    return (struct packed){ .at = at, .dim = dim, .element = ELEMENT_F32 };
}

/* Bytes of a component. */
static inline size_t element_size(enum element e)
{
    return e == ELEMENT_F32 ? 4 : e == ELEMENT_F16 ? 2 : 1;
}

/* The vectors from number `row` on. */
static inline struct packed packed_from(struct packed p, size_t row)
{
    p.at = (const char *)p.at + row * p.dim * element_size(p.element);
    return p;
}

/* Whether vectors are scaled to unit length before they are packed. */
static inline bool element_is_scaled(enum element e, enum distance d)
{
    return d == DISTANCE_COSINE && e != ELEMENT_U8;
}

/* Whether stored vectors can change their element. Floats cannot become bytes: too much is lost. */
static inline bool element_may_become(enum element is, enum element e)
{
    return e != ELEMENT_U8 || is == ELEMENT_U8;
}

/* Whether stored vectors can be compared in place, without packed_open. */
static inline bool element_is_open(enum element e, enum distance d)
{
    return e == ELEMENT_F32 && d != DISTANCE_COSINE_RAW;
}

/* The float of a half float's bits. The multiplication corrects the exponent, and makes subnormal
 * halves normal floats. */
static inline float element_of_half(uint16_t half)
{
    union {
        uint32_t bits;
        float value;
    } x = { .bits = (half & 0x7fffu) << 13 };
    const uint32_t special = x.bits >= 31u << 23 ? 0x7f800000u : 0; /* infinity or NaN */
    x.value *= 0x1p112f;
    x.bits |= special | (half & 0x8000u) << 16;
    return x.value;
}

/* "float32", "float16", "uint8"; NULL for anything else. */
const char *element_name(enum element e);
/* SHOAL_EPARSE. */
enum shoal_err element_parse(struct slice name, enum element *out);

/* Whether a vector fits the element: its range, and for bytes whole numbers. Called after
 * vector_check and before scaling. SHOAL_EVALIDATION; `why` names the component. */
SHOAL_MUST_CHECK enum shoal_err element_check(enum element e, const float *v, size_t dim,
                                              enum distance d, struct errbuf *why);
void element_pack(enum element e, const float *from, size_t len, void *to);
void element_unpack(enum element e, const void *from, size_t len, float *to);
/* Changes the element of `len` components (element_may_become). Numbers beyond the range of half
 * floats become the largest one. */
void element_repack(enum element is, const void *from, size_t len, enum element e, void *to);
/* vector_check of the first vector. */
SHOAL_MUST_CHECK enum shoal_err packed_check(struct packed p, struct errbuf *why);
/* Unpacks the first `rows` vectors to floats; for cosine they get unit length. */
void packed_open(struct packed p, size_t rows, enum distance d, float *to);

#endif
