/* SQ8: a byte a component, with a scale of its own for each row. What sq8.c and its kernels share.
 *
 * A code is SQ8_ZERO plus the component of the row less the centre, in units of the row's scale.
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_SQ8_H
#define SHOAL_INDEX_SQ8_H

#include "index/quantize/code_kernel.h"

#define SQ8_ZERO 128

/* The kernels of the instruction levels, for sq8.c alone. All give equal keys but for manhattan,
 * whose floats each adds in its own order. */
extern const struct code_kernel sq8__scalar[CODE_METRICS_LEN];
#if defined(__x86_64__)
extern const struct code_kernel sq8__avx2[CODE_METRICS_LEN];
extern const struct code_kernel sq8__avx512[CODE_METRICS_LEN];
#elif defined(__aarch64__)
extern const struct code_kernel sq8__neon[CODE_ABS];
#endif

#endif
