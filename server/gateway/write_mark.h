/* Write mark: a word that changes with every write to a collection.
 *
 * It is a hash of how far the shards have applied their logs, and of the first shard's id, which
 * tells a collection from an earlier one of its name. So it also changes with an entry that leaves
 * the points alone, such as a new leader's first one. It follows the writes of all tenants, so a
 * caller who sees only a part of the collection must not get it.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SERVER_GATEWAY_WRITE_MARK_H
#define SHOAL_SERVER_GATEWAY_WRITE_MARK_H

#include "query/query.h"

#define WRITE_MARK_MAX 17 /* with the terminating zero */

/* `applied` is the sum of the shards' applied indexes. */
void write_mark_print(uint64_t first_shard, uint64_t applied, char out[WRITE_MARK_MAX]);
/* The mark is empty unless all shards have answered. */
void write_mark_of(const struct query_info *info, char out[WRITE_MARK_MAX]);

#endif
