#include "index/quantize/code_kernel.h"

#include "index/kernel/avx512.h"
#include "index/kernel/clones.h"
#include "index/kernel/kernel.h"

#include <assert.h>
#include <math.h>
#include <string.h>

/* Rows that a centre is the median of: odd, so that it is one of them. */
#define SAMPLE_ROWS_MAX 255
#define INT_MAX_ABS 127

enum code_metric code__metric(enum distance d)
{
    switch (d) {
    case DISTANCE_COSINE:
    case DISTANCE_COSINE_RAW:
    case DISTANCE_DOT: return CODE_DOT;
    case DISTANCE_EUCLID: return CODE_SQUARE;
    case DISTANCE_MANHATTAN: return CODE_ABS;
    }
    assert(false);
    return CODE_DOT;
}

size_t code__levels(void)
{
    size_t levels = 1;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
        levels = 2;
    }
    if (levels == 2 && avx512_is_used() && __builtin_cpu_supports("avx512bw") &&
        __builtin_cpu_supports("avx512vl")) {
        levels = __builtin_cpu_supports("avx512vnni") ? 4 : 3;
    }
#elif defined(__aarch64__)
    levels = 2;
#endif
    return levels;
}

/* What a sort would put at len / 2 (Hoare's selection). It moves the values. */
static float median_of(float *values, int len)
{
    const int middle = len / 2;
    for (int low = 0, high = len - 1; low < high;) {
        const float pivot = values[middle];
        int i = low;
        int j = high;
        while (i <= j) {
            while (values[i] < pivot) {
                i++;
            }
            while (pivot < values[j]) {
                j--;
            }
            if (i <= j) {
                const float moved = values[i];
                values[i++] = values[j];
                values[j--] = moved;
            }
        }
        low = j < middle ? i : low;
        high = middle < i ? j : high;
    }
    return values[middle];
}

void code__centre(const float *vectors, size_t rows, const uint32_t *order, size_t dim,
                  float *centre)
{
    assert(rows > 0);
    size_t len = rows < SAMPLE_ROWS_MAX ? rows : SAMPLE_ROWS_MAX;
    for (size_t j = 0; j < dim; j++) {
        float sample[SAMPLE_ROWS_MAX];
        for (size_t i = 0; i < len; i++) {
            size_t at = i * rows / len;
            sample[i] = vectors[(order == NULL ? at : order[at]) * dim + j];
        }
        centre[j] = median_of(sample, (int)len);
    }
}

bool code__centre_valid(const float *centre, size_t dim)
{
    for (size_t j = 0; j < dim; j++) {
        if (!(fabsf(centre[j]) <= VECTOR_ABS_MAX)) { /* a NaN is not */
            return false;
        }
    }
    return true;
}

bool code__head_valid(enum code_metric metric, const char *row)
{
    const float *numbers = (const void *)row;
    bool good = numbers[0] >= 0 && numbers[0] <= INFINITY;
    /* The squares of many components may leave the range of float. */
    return good && (metric != CODE_SQUARE || numbers[1] >= 0);
}

float code__recentre(enum code_metric metric, const float *query, const float *centre, size_t dim,
                     float *own)
{
    if (metric == CODE_DOT) {
        memcpy(own, query, dim * sizeof(*own));
        return kernel_for(DISTANCE_DOT, ELEMENT_F32)->one(query, centre, dim);
    }
    for (size_t j = 0; j < dim; j++) {
        own[j] = query[j] - centre[j];
    }
    return kernel_for(DISTANCE_EUCLID, ELEMENT_F32)->one(query, centre, dim);
}

CLONED float code__scale(const float *own, size_t dim)
{
    /* Without their signs floats are in the order of their bits, of which the compiler compares
     * many at once. */
    uint32_t most = 0;
    for (size_t j = 0; j < dim; j++) {
        uint32_t bits;
        memcpy(&bits, &own[j], sizeof(bits));
        bits &= INT32_MAX;
        most = bits > most ? bits : most;
    }
    float largest;
    memcpy(&largest, &most, sizeof(largest));
    float scale = largest / INT_MAX_ABS;
    return scale > 0 && isfinite(1 / scale) ? scale : 0;
}

CLONED int32_t code__ints(const float *own, size_t len, float scale, int8_t *ints)
{
    float per_scale = scale > 0 ? 1 / scale : 0;
    int32_t sum = 0;
    for (size_t j = 0; j < len; j++) {
        ints[j] = (int8_t)code__clamp(rintf(own[j] * per_scale), -INT_MAX_ABS, INT_MAX_ABS);
        sum += ints[j];
    }
    return sum;
}
