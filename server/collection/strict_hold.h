/* Strict hold: holds requests against the strict mode of their collection (strict_mode.h),
 * whichever door they came by: after a request is understood, before anything is asked of a shard.
 * A collection without it costs nothing.
 *
 * Whether a filter has its payload indexes and how much a collection holds is asked of the shards,
 * so that a refusal is always by the present state.
 *
 * All refusals are SHOAL_EINVAL ("Bad request: ..., Help: ..") or SHOAL_ELIMITED, with the time to
 * wait beside it.
 *
 * Threads: any; may block. */
#ifndef SHOAL_SERVER_STRICT_HOLD_H
#define SHOAL_SERVER_STRICT_HOLD_H

#include "query/plan/plan.h"
#include "query/query.h"
#include "shard/state/op.h"

/* Who asks; all borrowed. */
struct strict_request {
    const struct collection *collection;
    const struct query_context *ctx;
    uint64_t timeout_s; /* 0: none was asked for */
    struct errbuf *why;
};

/* A read that is no query. */
struct strict_read {
    uint64_t limit; /* 0: none was asked for */
    bool exact;
    bool by_id;                  /* It names what it reads, and so needs no tenant. */
    bool is_filter_free;         /* Its filter may have any size, and needs no indexes. */
    const struct filter *filter; /* NULL: none */
    uint64_t cost;               /* beside the filter's conditions; a read of one thing costs 1 */
};
SHOAL_MUST_CHECK enum shoal_err strict_hold_read(struct strict_request r,
                                                 const struct strict_read *read);
/* Those of one request. */
SHOAL_MUST_CHECK enum shoal_err strict_hold_queries(struct strict_request r,
                                                    const struct query_node *const *roots,
                                                    size_t len);
/* The same for the one search that is no plan; its vector need not be there yet. */
SHOAL_MUST_CHECK enum shoal_err strict_hold_search(struct strict_request r,
                                                   const struct query_search *search);
/* By `key`, `size` hits each. The hits of all groups together count as its limit, and the field
 * wants an index of values. */
SHOAL_MUST_CHECK enum shoal_err strict_hold_groups(struct strict_request r,
                                                   const struct query_node *root, struct slice key,
                                                   uint32_t size);
/* Vectors that are not known yet may be left out. Takes the points from the budget of the request,
 * too. */
SHOAL_MUST_CHECK enum shoal_err strict_hold_updates(struct strict_request r, const struct op *ops,
                                                    size_t len);
/* One more payload index, unless the path has one. */
SHOAL_MUST_CHECK enum shoal_err strict_hold_index(struct strict_request r, struct slice path);

#endif
