/* Floats: loops over vectors, written in steps of a fixed length so that compilers vectorize them
 * at -O2. Private to the room.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SLM_FLOATS_H
#define SHOAL_SLM_FLOATS_H

#include <math.h>
#include <stddef.h>

#define FLOATS_STEP 8

/* Adds `scale` times `from` to `to`. */
static inline void floats__add(float *restrict to, const float *restrict from, float scale,
                               size_t len)
{
    size_t i = 0;
    for (; i + FLOATS_STEP <= len; i += FLOATS_STEP) {
        for (size_t k = 0; k < FLOATS_STEP; k++) {
            to[i + k] += scale * from[i + k];
        }
    }
    for (; i < len; i++) {
        to[i] += scale * from[i];
    }
}

static inline float floats__dot(const float *a, const float *b, size_t len)
{
    float sums[FLOATS_STEP] = { 0 };
    float sum = 0;
    size_t i = 0;
    for (; i + FLOATS_STEP <= len; i += FLOATS_STEP) {
        for (size_t k = 0; k < FLOATS_STEP; k++) {
            sums[k] += a[i + k] * b[i + k];
        }
    }
    for (; i < len; i++) {
        sum += a[i] * b[i];
    }
    for (size_t k = 0; k < FLOATS_STEP; k++) {
        sum += sums[k];
    }
    return sum;
}

static inline void floats__scale(float *v, float scale, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        v[i] *= scale;
    }
}

/* Scales the vector to unit length unless it is zero, and returns the length that it had. */
static inline float floats__normalize(float *v, size_t len)
{
    const float length = sqrtf(floats__dot(v, v, len));
    floats__scale(v, length > 0 ? 1 / length : 0, len);
    return length;
}

#endif
