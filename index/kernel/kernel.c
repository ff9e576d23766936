#include "index/kernel/kernel.h"

#include "index/kernel/avx512.h"
#include "index/kernel/kernel_sets.h"

#include <assert.h>
#include <stdbool.h>

static enum kernel_metric metric_of(enum distance d, enum element e)
{
    switch (d) {
    case DISTANCE_COSINE: return element_is_scaled(e, d) ? KERNEL_DOT : KERNEL_COSINE;
    case DISTANCE_COSINE_RAW: return KERNEL_COSINE;
    case DISTANCE_DOT: return KERNEL_DOT;
    case DISTANCE_EUCLID: return KERNEL_SQUARE;
    case DISTANCE_MANHATTAN: return KERNEL_ABS;
    }
    assert(false);
    return KERNEL_DOT;
}

/* Fills `sets` with what this CPU runs, slowest first, and returns how many there are. The CPU is
 * asked each time: the answer is cached by the compiler's runtime. (All that have AVX2 convert
 * halves, and clang knows no word to ask for that.) */
static size_t sets_of_cpu(kernel_set *sets[3])
{
    size_t len = 0;
    sets[len++] = &kernel__scalar;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
        sets[len++] = &kernel__avx2;
    }
    if (avx512_is_used()) {
        sets[len++] = &kernel__avx512;
    }
#elif defined(__aarch64__)
    sets[len++] = &kernel__neon;
#endif
    return len;
}

const struct kernel *kernel_at(size_t level, enum distance d, enum element e)
{
    kernel_set *sets[3];
    size_t len = sets_of_cpu(sets);
    return level < len ? &(*sets[level])[e][metric_of(d, e)] : NULL;
}

const struct kernel *kernel_for(enum distance d, enum element e)
{
    kernel_set *sets[3];
    size_t len = sets_of_cpu(sets);
    return &(*sets[len - 1])[e][metric_of(d, e)];
}
