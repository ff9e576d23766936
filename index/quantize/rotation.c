#include "index/quantize/rotation.h"

#include "base/rand.h"
#include "index/kernel/clones.h"

#include <assert.h>
#include <math.h>

#define INLINE static inline __attribute__((always_inline))

/* Of no meaning. Changing it changes codes, so that FORMAT_CODES_VERSION must be raised. */
#define SEED UINT64_C(0x5ba1)

static size_t words_of_round(size_t dim)
{
    return (dim + 31) / 32;
}

size_t rotation_words(size_t dim)
{
    return ROTATION_ROUNDS * words_of_round(dim);
}

void rotation_draw(uint32_t *words, size_t dim)
{
    struct rand_seeded rand;
    rand_seeded_init(&rand, SEED);
    for (size_t i = 0; i < rotation_words(dim); i++) {
        words[i] = (uint32_t)rand_u64(&rand.source);
    }
}

/* Eight floats anywhere, and as many masks. The compiler makes of them what the CPU has. */
typedef float eight __attribute__((vector_size(32), aligned(4), may_alias));
typedef int32_t eight_bits __attribute__((vector_size(32), aligned(4), may_alias));

/* Turns the signs of the components whose bit is set. */
INLINE void change_signs(const uint32_t *words, float *v, size_t dim)
{
    const eight_bits own = { 1, 2, 4, 8, 16, 32, 64, 128 };
    size_t i = 0;
    for (; i + 8 <= dim; i += 8) {
        const int32_t byte = (int32_t)(words[i / 32] >> (i % 32) & 255);
        const eight_bits set = ((byte & own) != 0) & INT32_MIN;
        *(eight_bits *)(void *)(v + i) ^= set;
    }
    for (; i < dim; i++) {
        v[i] = (words[i / 32] >> (i % 32) & 1) != 0 ? -v[i] : v[i];
    }
}

/* The sums and differences of neighbours, of neighbouring pairs, and of neighbouring fours. */
INLINE void three_steps(eight *at)
{
    eight x = *at;
    x = __builtin_shufflevector(x, x, 1, 0, 3, 2, 5, 4, 7, 6) +
        x * (eight){ 1, -1, 1, -1, 1, -1, 1, -1 };
    x = __builtin_shufflevector(x, x, 2, 3, 0, 1, 6, 7, 4, 5) +
        x * (eight){ 1, 1, -1, -1, 1, 1, -1, -1 };
    *at = __builtin_shufflevector(x, x, 4, 5, 6, 7, 0, 1, 2, 3) +
          x * (eight){ 1, 1, 1, 1, -1, -1, -1, -1 };
}

INLINE eight *eight_at(float *v, size_t i)
{
    return (void *)(v + i);
}

/* Two steps at once, of blocks of `half` and of twice as many: half the loads and stores. */
INLINE void two_steps(float *v, size_t len, size_t half)
{
    for (size_t block = 0; block < len; block += 4 * half) {
        for (size_t i = block; i < block + half; i += 8) {
            const eight a = *eight_at(v, i);
            const eight b = *eight_at(v, i + half);
            const eight c = *eight_at(v, i + 2 * half);
            const eight d = *eight_at(v, i + 3 * half);
            *eight_at(v, i) = (a + b) + (c + d);
            *eight_at(v, i + half) = (a - b) + (c - d);
            *eight_at(v, i + 2 * half) = (a + b) - (c + d);
            *eight_at(v, i + 3 * half) = (a - b) - (c - d);
        }
    }
}

/* The first five steps, of 32 components, and the factor. */
INLINE void five_steps(float *v, float factor)
{
    eight a = *eight_at(v, 0) * factor;
    eight b = *eight_at(v, 8) * factor;
    eight c = *eight_at(v, 16) * factor;
    eight d = *eight_at(v, 24) * factor;
    three_steps(&a);
    three_steps(&b);
    three_steps(&c);
    three_steps(&d);
    *eight_at(v, 0) = (a + b) + (c + d);
    *eight_at(v, 8) = (a - b) + (c - d);
    *eight_at(v, 16) = (a + b) - (c + d);
    *eight_at(v, 24) = (a - b) - (c - d);
}

INLINE void one_step(float *v, size_t len, size_t half)
{
    for (size_t block = 0; block < len; block += 2 * half) {
        for (size_t i = block; i < block + half; i++) {
            const float a = v[i];
            const float b = v[i + half];
            v[i] = a + b;
            v[i + half] = a - b;
        }
    }
}

/* The last step, of eight components at once. */
INLINE void last_step(float *v, size_t half)
{
    for (size_t i = 0; i < half; i += 8) {
        const eight a = *eight_at(v, i);
        const eight b = *eight_at(v, i + half);
        *eight_at(v, i) = a + b;
        *eight_at(v, i + half) = a - b;
    }
}

/* Lengths are kept by the factor that the caller gives. */
INLINE void hadamard(float *v, size_t len, float factor)
{
    assert((len & (len - 1)) == 0);
    if (len < 32) {
        for (size_t half = 1; half < len; half *= 2) {
            one_step(v, len, half);
        }
        for (size_t i = 0; i < len; i++) {
            v[i] *= factor;
        }
        return;
    }
    for (size_t i = 0; i < len; i += 32) {
        five_steps(v + i, factor);
    }
    size_t half = 32;
    for (; 4 * half <= len; half *= 4) {
        two_steps(v, len, half);
    }
    if (half < len) {
        last_step(v, half);
    }
}

static size_t transform_len(size_t dim)
{
    size_t len = 1;
    while (2 * len <= dim) {
        len *= 2;
    }
    return len;
}

bool rotation_is_even(size_t dim)
{
    const size_t len = transform_len(dim);
    return 2 * len - dim >= len / 4;
}

CLONED void rotation_apply(const uint32_t *words, float *v, size_t dim)
{
    const size_t len = transform_len(dim);
    float factor = 1 / sqrtf((float)len);
    for (unsigned round = 0; round < ROTATION_ROUNDS; round++) {
        change_signs(words + round * words_of_round(dim), v, dim);
        hadamard(v, len, factor);
        if (len < dim) {
            hadamard(v + dim - len, len, factor);
        }
    }
}
