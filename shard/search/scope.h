/* Scope: the rows among which a search looks, at one moment of its shard.
 *
 * Opening checks the query, pins a generation and evaluates the filter. Plans (plan.h) are made
 * from a scope and only read it. The steps of a search share one, unless it has a view.
 *
 * Nothing here waits for a writer, unless one leaves no gap for a view (shard__view_begin).
 *
 * Threads: a scope belongs to one search. */
#ifndef SHOAL_SHARD_SEARCH_SCOPE_H
#define SHOAL_SHARD_SEARCH_SCOPE_H

#include "shard/filter_rows.h"
#include "shard/search/aim.h"
#include "shard/shard_view.h"

/* What gives a row its score. */
enum search_ranking {
    SEARCH_BY_NEARNESS, /* to one vector */
    SEARCH_BY_SCORER,   /* scorer.h */
    SEARCH_BY_FORMULA,  /* of listed points only */
    SEARCH_BY_TEXT,     /* bm25.h */
};

struct search_scope {
    struct shard *shard;
    const struct shard_query *q;
    enum search_ranking ranking;
    struct generation *g;         /* NULL: the scope is closed */
    struct space space;           /* with the distance that the query asks by */
    struct space_options options; /* as they were at the opening */

    /* Whether only the rows of `matched` count, or else all living ones. A text has `texts`
     * instead, and listed points ignore the filter. */
    bool is_narrowed;
    struct row_set matched;
    struct filter_result filter;

    /* Texts and listed points are ranked from state.mdb, so they have a view of `g`. */
    struct shard_view view;
    struct {
        struct arena arena;
        struct field field; /* the text index */
        struct rows rows;   /* that count */
    } texts;
};

/* The query outlives the scope. Whatever the result, the caller closes the scope. Errors as
 * shard_search. */
SHOAL_MUST_CHECK enum shoal_err search__scope_open(struct search_scope *scope, struct shard *shard,
                                                   const struct shard_query *q,
                                                   const struct search_aim *aim,
                                                   struct errbuf *why);
/* Ends the view, if there is one, since a thread has one transaction at a time. The generation
 * stays, but nothing more can be ranked by a scope that had a view. */
void search__scope_end_view(struct search_scope *scope);
void search__scope_close(struct search_scope *scope); /* a zeroed or closed one is fine */

/* How many rows count; with a lazy filter, how many may match. */
static inline uint64_t search__scope_len(const struct search_scope *scope)
{
    return scope->is_narrowed ? scope->matched.len : scope->g->points;
}

/* Whether all that counts in a segment are the rows of a tenant's graph. Then they are only
 * counted, and nothing but that graph lists them. */
bool search__is_whole_tenant(const struct search_scope *scope, size_t segment);
/* Which rows of a segment count. It has neither bits nor a list if all do. */
struct index_filter search__segment_rows(const struct search_scope *scope, size_t segment);
/* The same for a growing chunk. The bits of rows that are not there yet say nothing. */
struct index_filter search__chunk_rows(const struct search_scope *scope, size_t chunk);

/* Whether the indexes of a segment say what is near by the distance that is asked by. */
bool search__index_fits(const struct search_scope *scope, size_t segment);
/* The recall that is asked for; 0: none. An effort that the query names counts more than a recall
 * that is the shard's own. */
float search__stated_recall(const struct search_scope *scope);

static inline bool search__has_groups(const struct shard_query *q)
{
    return q->groups.key.len > 0 && q->ids == NULL;
}

#endif
