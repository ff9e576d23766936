/* Splitting a shard, in the catalog: several new shards take the place of one, each with a part of
 * its slots (query/collection.h).
 *
 *     split       the shard is to become so many
 *     fill        its parts are there, with new ids, and empty; those of an earlier try are gone
 *     take over   the parts have all that the shard has, which is gone
 *     cancel      catalog_plan.h: the shard stays, its parts go
 *
 * Parts stand at the end of the collection's list until they take over, and belong to no answer.
 * server/node/shard_split.h has who fills them, and why nothing is lost.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_CATALOG_SPLIT_H
#define SHOAL_SERVER_CATALOG_SPLIT_H

#include "server/catalog/catalog.h"

/* The first and the one behind the last slot of a shard. */
struct catalog_slots {
    uint32_t begin, end;
};
struct catalog_slots catalog_slots_of(const struct catalog_collection *c, size_t shard);
/* Whether a list of shards can be a collection's by their slots. */
bool catalog_slots_fit(const struct catalog_shard *shards, size_t len);

/* The next shard that is to be split, one after the other in the order of the map; NULL: none. */
const struct catalog_shard *catalog_split_next(const struct catalog_map *m,
                                               const struct catalog_collection **of);
/* Its parts, which are in a row; NULL: there are none yet. */
const struct catalog_shard *catalog_split_parts(const struct catalog_collection *c,
                                                const struct catalog_shard *shard);

/* Whether a shard that somebody has seen serve does not by this map, since it is an older one. */
bool catalog_split_is_ahead(const struct catalog_map *m, uint64_t shard);

/* Into so many parts; 0: it is not to be split any more. SHOAL_ENOTFOUND: no such shard;
 * SHOAL_EINVAL: it is being split already, or cannot be divided into so many; SHOAL_EFULL: the
 * collection would have too many. */
enum shoal_err catalog_command_split(struct buf *out, struct slice collection, uint64_t shard,
                                     size_t parts);
/* The command's value is the first part's id; the others follow it. SHOAL_ENOTFOUND: it is not to
 * be split any more. */
enum shoal_err catalog_command_fill(struct buf *out, struct slice collection, uint64_t shard);
struct catalog_take_over {
    struct slice collection;
    uint64_t shard;
    uint64_t first_part;
    uint32_t schema_version; /* that the parts were filled by */
};
/* SHOAL_ENOTFOUND: these parts are not there any more. SHOAL_ECONFLICT: the collection has other
 * vectors by now, which the parts may have missed. */
enum shoal_err catalog_command_take_over(struct buf *out, const struct catalog_take_over *t);

/* The catalog's own: */
catalog_apply_fn catalog_split_apply;
catalog_apply_fn catalog_split_fill;
catalog_apply_fn catalog_split_take_over;
/* No shard of the collection is to be split any more. */
void catalog_split_cancel(struct catalog_collection *c);

#endif
