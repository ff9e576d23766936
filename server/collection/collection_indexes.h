/* Collection indexes: giving new shards the payload indexes of their collection. Only the shards
 * know these indexes, so they are read from those that are there.
 *
 * Threads: any. */
#ifndef SHOAL_SERVER_COLLECTION_COLLECTION_INDEXES_H
#define SHOAL_SERVER_COLLECTION_COLLECTION_INDEXES_H

#include "base/warning.h"
#include "query/query.h"

/* The payload of the OP_CREATE_INDEX that makes the same index elsewhere; in the arena.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err collection_index_payload(const struct shard_field *field,
                                                         struct arena *arena,
                                                         const struct slice **out);
/* Makes the collection's payload indexes on the shards of a key as well. */
SHOAL_MUST_CHECK enum shoal_err collection_index_key(const struct collection *c,
                                                     const struct query_context *ctx,
                                                     struct slice key, struct errbuf *why);
/* Gives each shard of `part` the payload indexes that any shard of the collection has. */
SHOAL_MUST_CHECK enum shoal_err collection_index_all(const struct collection *c,
                                                     const struct collection *part,
                                                     const struct query_context *ctx,
                                                     struct errbuf *why);

/* The payload indexes of a collection before one of its shards is replaced. */
struct collection_indexes {
    bool is_known;          /* A shard has answered. */
    struct query_info info; /* in the context's arena */
    uint64_t witness;       /* another shard that had the same, and tells of later changes; or 0 */
};
/* Asks the shard with this id, which is about to go. The others count only if it does not answer,
 * since one that was just restored still has the indexes of its file. Blocks. */
void collection_indexes_read(const struct collection *c, uint64_t shard,
                             const struct query_context *ctx, struct collection_indexes *out);
/* Gives the new shard with this id those indexes and no others; if they are not known, it keeps its
 * own. The warning tells of that, or names the indexes that it lost. Returns when the shard
 * answers. SHOAL_ECONFLICT: it is gone. */
SHOAL_MUST_CHECK enum shoal_err collection_indexes_give(const struct collection *c, uint64_t shard,
                                                        const struct collection_indexes *before,
                                                        const struct query_context *ctx,
                                                        struct warning *warning,
                                                        struct errbuf *why);

#endif
