/* The types of the tile kernels. A level defines LANES and TARGET before it includes this. */
#ifndef SHOAL_SLM_KERNEL_TILE_TYPES_H
#define SHOAL_SLM_KERNEL_TILE_TYPES_H

#include "slm/kernel/tile.h"

#include <string.h>

#define INLINE static inline __attribute__((always_inline)) TARGET
#define QUADS (TILE_BLOCK / 4)
#define ROWS \
    8 /* So many rows are multiplied side by side, which hides the instructions' latency. */

typedef float vec __attribute__((vector_size(LANES * 4), may_alias));
typedef int32_t ivec __attribute__((vector_size(LANES * 4), may_alias));
typedef uint32_t uvec __attribute__((vector_size(LANES * 4), may_alias));

/* 32 features of a tile, quantized. The instructions multiply unsigned bytes by signed ones, so
 * weights have 128 added, and the offsets take that out of the sums again. */
struct code_block {
    ivec quads[QUADS]; /* Each lane has four features of its token, as signed bytes. */
    /* For each half of the quads, -128 times the sum of their first two bytes and of their last two
     * bytes, in 16 bits each. */
    ivec pair_offsets[2];
    ivec offset; /* -128 times the sum of all 32 */
    vec scale;
};
_Static_assert(sizeof(struct code_block) == TILE_CODE_REGISTERS * sizeof(vec), "as tile.h says");

/* 32 weights of a row, with 128 added to each. They are typed as floats, which every x86 CPU can
 * load into all lanes without the help of an arithmetic unit. */
struct panel_block {
    float quads[QUADS];
    float scale;
};

#endif
