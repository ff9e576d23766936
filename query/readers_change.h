/* Readers change: finds the points whose readers (readers.h) a write has changed, so that restores
 * can be told of them.
 *
 * Only a write that names readers pays, with a read before it. If that finds no point, as for new
 * ones, nothing follows. An edit of payloads counts for all its points, so that repeating it makes
 * up for a failure to tell. An upsert counts only where it has left another list.
 *
 * Threads: a change belongs to one. The calls block. */
#ifndef SHOAL_QUERY_READERS_CHANGE_H
#define SHOAL_QUERY_READERS_CHANGE_H

#include "query/query.h"

/* The `arg` of a collection_source with `enable_readers` begins with this. */
struct readers_listener {
    /* Returns the time at which points are about to be read. */
    uint64_t (*now)(struct readers_listener *l);
    /* Gets points of `c` as they were read then, with their payloads. */
    enum shoal_err (*tell)(struct readers_listener *l, const struct collection *c,
                           const struct query_context *ctx, const struct query_records *points,
                           uint64_t time, struct errbuf *why);
};

/* It begins zeroed. */
struct readers_change {
    struct point_id *ids; /* that were there before the write */
    size_t len, cap;
    uint64_t *lists; /* of an upsert: the hashes of their readers */
};

void readers_change_release(struct readers_change *change);
SCOPE_VALUE(struct readers_change, readers_change_release);

/* Call it before the write. `sets_list` is what readers_prepare_op has found. Errors are those of
 * query_fetch. */
SHOAL_MUST_CHECK enum shoal_err readers_change_begin(struct readers_change *change,
                                                     const struct collection *c,
                                                     const struct query_context *ctx,
                                                     const struct op *op, bool sets_list,
                                                     struct errbuf *why);
/* Call it after the write has succeeded. Errors are those of query_fetch and of the listener. */
SHOAL_MUST_CHECK enum shoal_err readers_change_end(const struct readers_change *change,
                                                   const struct collection *c,
                                                   const struct query_context *ctx,
                                                   struct errbuf *why);

#endif
