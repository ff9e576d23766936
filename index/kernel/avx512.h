/* AVX-512: whether the kernels of index/ use it. A benchmark turns it off to measure those for
 * AVX2 on the same machine.
 *
 * Threads: it is turned off before any index is built or opened. */
#ifndef SHOAL_INDEX_AVX512_H
#define SHOAL_INDEX_AVX512_H

#include <stdbool.h>

bool avx512_is_used(void);
void avx512_turn_off(void);

#endif
