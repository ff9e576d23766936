/* Query: the coordinator. It checks a request, fans it out to every shard of a collection at the
 * same time under one deadline, merges what comes back, brings payloads for the winners only, and
 * says what the answer covers.
 *
 * With one shard the payloads come along with the hits; with several, a second round asks each
 * shard for its winners. A shard that fails or is late fails the read, with an error that names it
 * and has ERR_CAUSE_SHARD_MISSING. Only where the context has `partial` does a search go on without
 * the shard, and its coverage says so.
 *
 * A write is split by shard. Each shard applies its part whole or not at all; all parts are checked
 * before the first is sent, so a refusal happens before anything is written, and so it is when the
 * process of one of the shards is known not to answer. When a shard fails after that, the error
 * says that the outcome is unknown, and a repeat with the same operation id completes it without
 * applying anything twice.
 *
 * Threads: any; each call blocks its thread until the answer or the deadline. Results live in the
 * caller's arena. */
#ifndef SHOAL_QUERY_QUERY_H
#define SHOAL_QUERY_QUERY_H

#include "base/arena.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/err_cause.h"
#include "base/fetch_budget.h"
#include "query/collection.h"
#include "query/coverage.h"
#include "query/plan/plan.h"
#include "shard/state/op.h"
#include "wire/session.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct budget;
struct limit_cost;
struct model_trail;
struct write_meter;

/* What has happened to a request so far. Its threads share it. */
struct query_stats {
    _Atomic uint64_t work;   /* steps of filters and edits (base/work.h) */
    _Atomic uint64_t points; /* that writes by filter have chosen, beyond the first of each */
    /* A read failed with SHOAL_EUNAVAILABLE because what it read was replaced: a shard by its
     * parts, an embedder, or a document. It succeeds when it is run again. */
    atomic_bool met_change;
    /* It has waited in vain for a model worker, and so does not wait for each further model. */
    atomic_bool has_waited;
    struct fetch_budget fetched; /* from stores, by sealed shards */
};

struct query_context {
    const struct clock *clock;
    uint64_t deadline_ns; /* its monotonic time */
    uint64_t trace_id;
    uint64_t flow; /* whom it takes turns with where it waits (base/flows.h); 0: nobody special */
    struct arena *arena;
    bool latest;      /* reads see all that was acknowledged before them, by whichever replica */
    bool sees_hidden; /* They also see expired and staged points (base/point/hidden_members.h). */
    /* The caller accepts a partial result, and the shards that it lacks are noted here. NULL: a
     * search needs every shard. */
    struct missing_shards *partial;
    /* Reads see what it has seen, and it sees what they and writes did. NULL: each read for itself,
     * and of one that takes several steps a later one may see less. */
    struct session *session;
    struct budget *budget; /* who pays for what is done on the way (limit/budget.h); NULL: nobody */
    struct write_meter *meter; /* counts what writes store (write_meter.h); NULL: nobody does */
    struct limit_cost *used;   /* grows by the tokens that models read and write; NULL: not told */
    struct query_stats *stats; /* NULL: not told */
    const struct zone_set *zones; /* where the tenant's texts may go; NULL: anywhere */
    struct model_trail *trail;    /* notes the places that models ran at; NULL: not told */
    /* Calls of a model that is being downloaded wait for it until this time; 0: they do not. */
    uint64_t download_deadline_ns;
};

/* Returns whether a call has failed since a shard did not answer. No fallback may hide that. */
static inline bool query_lacks_shard(enum shoal_err rc, const struct errbuf *why)
{
    return rc != SHOAL_OK && err_has_cause(why, ERR_CAUSE_SHARD_MISSING);
}

/* Returns whether a call has failed since its model is not on the machine yet. No fallback may hide
 * that, but a caller who accepts a partial result goes on once the download has failed. */
static inline bool query_lacks_model(const struct query_context *ctx, enum shoal_err rc,
                                     const struct errbuf *why)
{
    return rc != SHOAL_OK &&
           (err_has_cause(why, ERR_CAUSE_MODEL_COMING) ||
            (err_has_cause(why, ERR_CAUSE_MODEL_MISSING) && ctx->partial == NULL));
}

/* Returns whether the failure is one of these two. */
static inline bool query_forbids_fallback(const struct query_context *ctx, enum shoal_err rc,
                                          const struct errbuf *why)
{
    return query_lacks_shard(rc, why) || query_lacks_model(ctx, rc, why);
}

/* Returns whether the caller may go on without a read that has failed in this way. */
static inline bool query_may_skip(const struct query_context *ctx, enum shoal_err rc,
                                  const struct errbuf *why)
{
    return ctx->partial != NULL && query_lacks_shard(rc, why);
}

/* A search by one vector, the simplest of plans. */
struct query_search {
    uint32_t space;      /* number */
    const float *vector; /* base/point/vectors.h */
    uint32_t vector_len; /* its words, where the kind of the space leaves them open; else 0 */
    uint32_t k;          /* 1.. ; k + offset <= SEARCH_K_MAX */
    uint32_t offset;
    struct search_params params;
    bool has_threshold;
    float threshold;
    const struct filter *filter; /* NULL: none */
    struct shard_fetch what;
};

struct query_shard_trace {
    uint64_t shard;
    enum shoal_err rc;
    uint64_t took_ns;
    char plan[160];
};

struct query_hit {
    struct point_id id;
    uint64_t version;
    uint64_t row; /* as in struct shard_hit */
    float score;
    uint16_t shard; /* by its place in the collection */
    struct slice payload;
    const struct vectors *vectors;   /* NULL when none are asked for */
    const struct order_value *order; /* of an ORDER_BY query; else NULL */
};

struct query_answer {
    struct query_hit *hits; /* best first; ties by id. MMR: in the order they were chosen */
    size_t len;
    bool is_cut; /* A shard has stopped for the plan's groups, and there may be further hits. */
    struct query_coverage coverage;
    const struct query_shard_trace *shards; /* coverage.asked of them */
    uint64_t search_ns, merge_ns, fetch_ns;
};

/* Runs a plan (plan.h). A limit that is out of range is SHOAL_EVALIDATION; SHOAL_ENOTFOUND "No
 * point with id .. found" where one stands for its vector; SHOAL_EUNAVAILABLE, SHOAL_ETIMEOUT. */
SHOAL_MUST_CHECK enum shoal_err query_run(const struct collection *c,
                                          const struct query_context *ctx,
                                          const struct query_plan *plan, struct query_answer *out,
                                          struct errbuf *why);
/* Returns the plan of a search by one vector. The plan points to `input`, which this fills. */
struct query_plan query_search_plan(const struct query_search *q, struct query_input *input);
SHOAL_MUST_CHECK enum shoal_err query_search(const struct collection *c,
                                             const struct query_context *ctx,
                                             const struct query_search *q, struct query_answer *out,
                                             struct errbuf *why);

struct query_records {
    struct shard_record *records;
    size_t len;
    bool has_next;
    struct point_id next;
};

/* In the order asked; ids that are not there and repeats are left out. */
SHOAL_MUST_CHECK enum shoal_err query_fetch(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct point_id *ids, size_t len,
                                            const struct shard_fetch *what,
                                            struct query_records *out, struct errbuf *why);
/* One page in id order over all shards, of any limit from 1; needs every shard. One of more than
 * OP_POINTS_MAX records is read in several steps, and shows what was written between them. */
SHOAL_MUST_CHECK enum shoal_err query_scroll(const struct collection *c,
                                             const struct query_context *ctx,
                                             const struct shard_scroll *q,
                                             struct query_records *out, struct errbuf *why);
/* The first points of all shards by the value of a field, as shard_order; needs every shard.
 * SHOAL_EVALIDATION: the limit is over OP_POINTS_MAX, and there are as many points. */
struct query_ordered {
    struct shard_record *records;
    struct order_value *values; /* of each record */
    size_t len;
};
SHOAL_MUST_CHECK enum shoal_err query_order(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct shard_order *q, struct query_ordered *out,
                                            struct errbuf *why);
/* The most frequent values of a field among the points of a filter: by count, then by value. Exact;
 * needs every shard. SHOAL_EINVAL: no index that knows values. */
struct query_facet {
    struct slice key;            /* a path */
    uint32_t limit;              /* 1..; over OP_POINTS_MAX only where there are fewer values */
    const struct filter *filter; /* NULL: none */
};
struct query_facet_hit {
    struct scalar value; /* in the context's arena */
    uint64_t count;
};
struct query_facets {
    struct query_facet_hit *hits;
    size_t len;
};
SHOAL_MUST_CHECK enum shoal_err query_facet(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct query_facet *q, struct query_facets *out,
                                            struct errbuf *why);
/* Exact; needs every shard. */
SHOAL_MUST_CHECK enum shoal_err query_count(const struct collection *c,
                                            const struct query_context *ctx,
                                            const struct filter *filter, uint64_t *out,
                                            struct errbuf *why);
/* Without `exact` the shards may estimate (shard_estimate_count), but not in a confined collection,
 * where a sample would tell about the points of others. */
SHOAL_MUST_CHECK enum shoal_err query_count_or_estimate(const struct collection *c,
                                                        const struct query_context *ctx,
                                                        const struct filter *filter, bool exact,
                                                        uint64_t *out, struct errbuf *why);

struct query_shard_info {
    uint64_t id;
    bool answered;
    struct shard_info info; /* without an answer: zeroed, but red if waiting will not help */
};

/* Sums over the shards that answer; the worst status, and red when one does not; the least
 * revision. Fails only when none answers. */
struct query_info {
    struct query_coverage coverage; /* asked: all shards of the collection */
    struct shard_info sum;
    const struct query_shard_info *shards; /* each, in the order of the collection */
    struct shard_field *fields;            /* by name, points summed; in the context's arena */
    size_t fields_len;
};
SHOAL_MUST_CHECK enum shoal_err query_info(const struct collection *c,
                                           const struct query_context *ctx, struct query_info *out,
                                           struct errbuf *why);

/* On every shard: QUERY_OPTIMIZE seals what grows and merges until nothing is left to do;
 * QUERY_VERIFY reads all that is stored and checks it. The first failure names its shard. Takes as
 * long as it takes, up to the deadline: SHOAL_ETIMEOUT, SHOAL_ECORRUPT. */
enum query_maintenance { QUERY_OPTIMIZE, QUERY_VERIFY };
SHOAL_MUST_CHECK enum shoal_err query_maintain(const struct collection *c,
                                               const struct query_context *ctx,
                                               enum query_maintenance what, struct errbuf *why);

struct query_written {
    uint64_t operation_id; /* the highest log index among the shards */
    uint64_t changed;
    bool visible;
    bool is_repeat; /* A shard had applied the operation id before, and told that outcome. */
};

/* `op` as for op_encode, but its filter as a tree, with every vector checked and, for cosine, not
 * yet normalised (done here, in a copy). SHOAL_EVALIDATION names the point. */
SHOAL_MUST_CHECK enum shoal_err query_write(const struct collection *c,
                                            const struct query_context *ctx, const struct op *op,
                                            enum shard_until until, struct query_written *out,
                                            struct errbuf *why);
/* Tells every shard the schema that `c` has, as query_write would. `id` is that of the operation,
 * or NULL. */
SHOAL_MUST_CHECK enum shoal_err query_write_schema(const struct collection *c,
                                                   const struct query_context *ctx,
                                                   const uint8_t id[OP_ID_LEN],
                                                   enum shard_until until,
                                                   struct query_written *out, struct errbuf *why);
/* As query_write with SHARD_VISIBLE. Each guard holds back the part of the shard that has its point
 * (base/point/shard_request.h). SHOAL_EEXISTS: a guard does not hold. SHOAL_ESCHEMA: the op has
 * vectors, and the embedders have changed since `c` was looked up. */
SHOAL_MUST_CHECK enum shoal_err query_write_guarded(const struct collection *c,
                                                    const struct query_context *ctx,
                                                    const struct op *op,
                                                    const struct shard_guard *guards, size_t len,
                                                    struct query_written *out, struct errbuf *why);

#endif
