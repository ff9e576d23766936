/* Build cost: how large a segment may be, and how much memory it takes to build one.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_BUILD_COST_H
#define SHOAL_SHARD_BUILD_COST_H

#include "shard/segment/generation.h"
#include "shard/upkeep/options.h"

/* Most bytes of a segment's vectors: a build takes about twice that in memory. */
#define BUILD_VECTOR_BYTES_MAX (1u << 31)

/* build_rules.rows_max for this schema. */
uint64_t build_rows_max(const struct schema *schema);
/* The most memory that a build takes for each row. */
uint64_t build_row_bytes(const struct generation *g, const struct shard_options *options);

#endif
