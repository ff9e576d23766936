/* Ask: one question to the shards of a collection whose answer is a list of scored points: the
 * requests, the fan-out, and the merging of what comes back. Private to query/.
 *
 *     ask_search, ask_listed   makes the requests
 *     fanouts_run              of this and other asks, at the same time
 *     ask_take                 merges; the hits live in the context's arena
 *     fanout_release           whatever happened
 *
 * Threads: an ask belongs to one thread. */
#ifndef SHOAL_QUERY_ASK_H
#define SHOAL_QUERY_ASK_H

#include "query/fanout.h"
#include "query/query.h"

struct ask {
    struct fanout fanout;         /* zeroed: not begun */
    struct shard_request request; /* to all shards; of listed points all but these */
    enum distance order;          /* of the scores: which of two is better */
    uint32_t k;
    /* The answer. */
    struct shard_hit *hits;       /* best first */
    struct shard_record *records; /* of the hits, when their shards brought them; else NULL */
    size_t len;
    bool is_cut; /* as in struct query_answer */
};

/* An ask stays where it is from here on. The best q->k of all shards. A collection of one shard
 * brings `what` along, and one with remote shards its payloads if they are small. q is copied, what
 * it points to is borrowed. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err ask_search(struct ask *a, const struct collection *c,
                                           const struct query_context *ctx,
                                           const struct shard_query *q,
                                           const struct shard_fetch *what);
/* The best q->k of the points listed (none twice, each known to a shard or not). The scores of a
 * formula are in their order. */
SHOAL_MUST_CHECK enum shoal_err ask_listed(struct ask *a, const struct collection *c,
                                           const struct query_context *ctx,
                                           const struct shard_query *q,
                                           const struct shard_hit *points, size_t len);
/* Merges what came back, if it is an answer (fanout_judge). A shard that has given only its share
 * of the hits is asked again if it may have more of the best, and is waited for. */
SHOAL_MUST_CHECK enum shoal_err ask_take(struct ask *a, const struct query_context *ctx,
                                         struct query_coverage *coverage, struct errbuf *why);

#endif
