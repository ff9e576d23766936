#include "slm/kernel/tile.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#if defined(__aarch64__)
#include <sys/auxv.h>
#endif

const struct tile_kernels *tile_kernels_at(size_t level)
{
    const struct tile_kernels *levels[6] = { &tile__plain };
    size_t len = 1;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("ssse3")) {
        levels[len++] = &tile__ssse3;
    }
    if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma")) {
        levels[len++] = &tile__avx2;
        if (__builtin_cpu_supports("avxvnni")) {
            levels[len++] = &tile__avx_vnni;
        }
    }
    if (__builtin_cpu_supports("avx512bw")) {
        levels[len++] = &tile__avx512;
    }
    if (__builtin_cpu_supports("avx512vnni")) {
        levels[len++] = &tile__avx512_vnni;
    }
#elif defined(__aarch64__)
    levels[len++] = &tile__neon;
    if ((getauxval(AT_HWCAP) & HWCAP_ASIMDDP) != 0) {
        levels[len++] = &tile__neon_dotprod;
    }
#endif
    return level < len ? levels[level] : NULL;
}

const struct tile_kernels *tile_kernels(void)
{
    const char *wanted = getenv("SHOAL_CPU");
    const struct tile_kernels *best = &tile__plain;
    for (size_t level = 1; wanted == NULL || strcmp(wanted, best->name) != 0; level++) {
        const struct tile_kernels *next = tile_kernels_at(level);
        if (next == NULL) {
            break;
        }
        best = next;
    }
    return best;
}
