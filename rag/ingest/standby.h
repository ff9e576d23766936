/* Standby: a collection changes its embedder while it serves.
 *
 * The collection gets a second embedder, whose vectors lie in the space SPACE_STANDBY of the same
 * points. Documents are written with both vectors (documents_embed.h), and a thread gives the older
 * points theirs (backfill.h). A switch lets the two embedders, and the names of their spaces, trade
 * places in one change of the catalog. A request sees the collection before that change or after
 * it, so it never compares the vectors of two models.
 *
 *     start            switch            finish
 *     ------> filling --------> switched ------>
 *     <------         <--------
 *     cancel           rollback
 *
 * All state is in the collection's settings and its points, so it goes into snapshots, and no
 * process has to survive. Shards refuse documents that were embedded for an earlier state
 * (query_write_guarded). So once every shard has the present schema, a count of the points that
 * lack a vector stays true for documents.
 *
 * Threads: any; each call blocks. Results lie in the context's arena. */
#ifndef SHOAL_RAG_INGEST_STANDBY_H
#define SHOAL_RAG_INGEST_STANDBY_H

#include "rag/backlog.h"

enum standby_action {
    STANDBY_START,
    STANDBY_SWITCH,
    STANDBY_ROLLBACK,
    STANDBY_FINISH,
    STANDBY_CANCEL
};

struct standby_request {
    unsigned action;    /* enum standby_action */
    struct slice model; /* of STANDBY_START */
    /* These are for STANDBY_START too. With data NULL the model's own prefix is taken. */
    struct slice query_prefix, passage_prefix;
    bool force; /* A switch or rollback is made although points lack their vector. */
};

/* Takes one step. A step that was taken already changes nothing. SHOAL_EEXISTS: the step does not
 * follow from the state, or points lack their vector. Else as gateway_change_collection and
 * model_router_fingerprint. */
SHOAL_MUST_CHECK enum shoal_err standby_change(struct gateway *g, const struct collection *c,
                                               const struct query_context *ctx,
                                               const struct standby_request *request,
                                               struct errbuf *why);

enum standby_state { STANDBY_NONE, STANDBY_FILLING, STANDBY_READY, STANDBY_SWITCHED };

struct standby_status {
    unsigned state; /* enum standby_state */
    struct slice embedder, standby;
    uint32_t dim, standby_dim;
    uint64_t done;         /* points with both vectors */
    uint64_t missing;      /* points with one, and a text from which to make the other */
    uint64_t without_text; /* points with one, and no such text */
    uint64_t truncated;    /* as in struct standby_settings, as is the problem */
    struct slice problem;
    struct backlog_status backlog; /* points without any vector yet */
};

/* Needs every shard while there is a standby. */
SHOAL_MUST_CHECK enum shoal_err standby_status(struct gateway *g, struct slice name,
                                               const struct query_context *ctx,
                                               struct standby_status *out, struct errbuf *why);

/* Gives the collection as a search with this embedder sees it: `c` itself, or its standby's view
 * in the arena. "standby" names the standby too. SHOAL_EINVAL: the collection has no such embedder,
 * or two. SHOAL_EEXISTS: passages of `c` lack the standby's vector. */
SHOAL_MUST_CHECK enum shoal_err standby_choose(const struct collection *c,
                                               const struct query_context *ctx,
                                               struct slice embedder, const struct collection **out,
                                               struct errbuf *why);

/* Returns the filter of the points that count as `missing`. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err standby_filter_missing(struct arena *arena,
                                                       const struct filter **out);
/* Records what a pass of the background has met. It writes only if that is news. */
SHOAL_MUST_CHECK enum shoal_err standby_report(struct gateway *g, struct slice name,
                                               const struct query_context *ctx, uint64_t truncated,
                                               const char *problem, struct errbuf *why);

#endif
