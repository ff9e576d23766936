#include "index/kernel/avx512.h"

static bool is_off;

bool avx512_is_used(void)
{
#if defined(__x86_64__)
    return !is_off && __builtin_cpu_supports("avx512f");
#else
    return false;
#endif
}

void avx512_turn_off(void)
{
    is_off = true;
}
