/* Build fit: how a segment should be indexed, and whether it is.
 *
 * While indexing is paused, new rows get no index. Indexed rows keep theirs, also when their
 * segments are rewritten or merged.
 *
 * Threads: any. The caller has pinned the generation. */
#ifndef SHOAL_SHARD_BUILD_FIT_H
#define SHOAL_SHARD_BUILD_FIT_H

#include "shard/segment/generation.h"
#include "shard/upkeep/options.h"

/* This shard_options.index_kb pauses indexing. An earlier release takes it for a threshold that is
 * never reached, and indexes as by default. UINT32_MAX stands for all larger thresholds. */
#define BUILD_KB_PAUSED (UINT32_MAX - 1)

/* The options with which a space is built from `len` segments, or from growing rows if that is 0.
 */
struct space_options build_space_options(const struct shard_options *options,
                                         const struct segment_view *sources, size_t len,
                                         uint32_t space);
/* The place behind the last indexed segment if indexing is paused, and otherwise 0. */
size_t build_paused_from(const struct generation *g, const struct shard_options *options);

/* Whether a segment is as the options and the schema want it. */
enum build_fit {
    BUILD_FITS,
    BUILD_FITS_BUT_PARTS, /* only the codec differs, or a space was removed: BUILD_RECODE */
    BUILD_MISFIT
};
enum build_fit build_fit_of(const struct generation *g, size_t segment,
                            const struct shard_options *options);

/* Whether a segment should have an index, and has none in any space. */
bool build_lacks_index(const struct generation *g, size_t segment,
                       const struct shard_options *options);

/* Adapts the options to the generation: when graphs are wanted for tenants only and no field names
 * tenants, all rows are taken as one tenant, and get a graph. */
void build_options_fit(struct shard_options *options, const struct generation *g);

/* The codec of the options, or another one if it does not support the distance, which may have
 * changed since. */
enum index_codec build_codec(const struct space_options *o, enum distance distance);

#endif
