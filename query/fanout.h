/* Fan-out: one request to several shards at the same time. Private to query/.
 *
 *     fanout_init         room for a call to each shard
 *     f->requests[i] = .. what each is asked; none where it is not
 *     fanout_run          returns when all calls have ended
 *     fanout_release      whatever happened
 *
 * Remote shards are begun first, their reads by one message for each node (wire/bundle.h), and work
 * while this process searches its own. Those are searched side by side when there are cores for it,
 * and one after the other on the caller's thread when there are none, or when they are done before
 * another thread would have come (fanout.c). A shard gets the searches of several fan-outs at
 * once. */
#ifndef SHOAL_QUERY_FANOUT_H
#define SHOAL_QUERY_FANOUT_H

#include "query/query.h"

struct fanout {
    const struct collection *collection;
    const struct query_context *ctx;       /* outlives it */
    const struct shard_request **requests; /* one for each shard; NULL: not asked */
    struct channel_call *calls;            /* one for each shard */
    size_t len;
    size_t reserved_bytes; /* of the memory budget, for replies of other nodes */
};

/* The deadline of a step that other steps follow. For a partial result it is somewhat before the
 * context's: when one shard is late, there is still time to finish with the others' answers. */
uint64_t fanout_deadline(const struct collection *c, const struct query_context *ctx);
/* Memory comes from ctx->arena. SHOAL_ENOMEM. */
enum shoal_err fanout_init(struct fanout *f, const struct collection *c,
                           const struct query_context *ctx);
void fanout_run(struct fanout *f);
/* Initialises it, and runs one request on all shards. SHOAL_ENOMEM. */
enum shoal_err fanout_ask_all(struct fanout *f, const struct collection *c,
                              const struct query_context *ctx, const struct shard_request *request);
/* Several at the same time, of one collection and one kind of request. `helpers` takes the place of
 * the collection's, and may be NULL. */
void fanouts_run(struct fanout *const *list, size_t len, struct pool *helpers);
/* A zeroed one is fine. */
void fanout_release(struct fanout *f);
SCOPE_VALUE(struct fanout, fanout_release);

static inline bool fanout_asked(const struct fanout *f, size_t shard)
{
    return f->calls[shard].begun;
}

/* Why a shard's call has failed, without the id that a remote channel puts first. */
const char *fanout_reason(const struct fanout *f, size_t shard);
/* The failure of one shard, as the client is to see it: a read that met a split is to be repeated,
 * and one that lacks the shard names it. */
enum shoal_err fanout_error(const struct fanout *f, size_t shard, struct errbuf *why);
/* The first failure among the shards asked, with its text in `why`; SHOAL_OK when there is none. */
enum shoal_err fanout_first_error(const struct fanout *f, struct errbuf *why);
/* SHOAL_OK when the answers suffice: all have come, or the context accepts a partial result and a
 * shard is left. Those that failed are noted in `coverage` and in the context. Without `coverage`
 * any failure is an error, as a refusal (below) always is. */
enum shoal_err fanout_judge(const struct fanout *f, struct query_coverage *coverage,
                            struct errbuf *why);
/* True for codes that blame the request and not the shard. They fail the whole request. */
bool fanout_is_refusal(enum shoal_err rc);

#endif
