/* The tile kernels for any CPU. */
#define LANES 4
#define TARGET

#include "slm/kernel/tile_plain.h"

#include "slm/kernel/tile_body.h"

const struct tile_kernels tile__plain = TILE_KERNELS("plain", NULL);
