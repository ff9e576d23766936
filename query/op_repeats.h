/* Op repeats: an op may name a point many times, and a shard would read the stored point each time.
 * So a small request could cost thousands of times the size of a large payload. Merging the repeats
 * beforehand gives the same result.
 *
 * Threads: pure functions. */
#ifndef SHOAL_QUERY_OP_REPEATS_H
#define SHOAL_QUERY_OP_REPEATS_H

#include "shard/state/op.h"

/* Names each point once, at its first place, with the vectors and the payload that come last. An op
 * whose repeats cost nothing stays as it is. The new lists are in the arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err op_repeats_merge(struct op *op, struct arena *arena);

#endif
