/* What the files that search a shard share. Private to them.
 *
 *     shard_search.c   checks a query, evaluates its filter, and has it answered by one of these:
 *     shard_nearest.c  nearness to one vector, by the indexes
 *     shard_effort.c   the effort in each segment, for the recall that is promised
 *     shard_share.c    the hits and the effort of a shard that has a share of the points
 *     shard_pass.c     the steps of a search whose rows are judged after they are ranked
 *     shard_groups.c   which of these rows fit into groups
 *     shared_scan.c    one scan for the exact searches of a batch
 *     shard_rescore.c  the vectors of all segments' best rows, read from the disk together
 *     shard_score.c    scorers over many examples, and the scoring of points that are listed
 *     shard_formula.c  the scores of listed points by a formula
 *     shard_text.c     texts ranked by their words
 *     shard_winners.c  from the best rows to the points they belong to
 *     shard_plan.c     the text of what was done
 *
 * Threads: a search belongs to one thread. */
#ifndef SHOAL_SHARD_SHARD_SEARCH_H
#define SHOAL_SHARD_SHARD_SEARCH_H

#include "base/hash_map.h"
#include "index/scan.h"
#include "shard/filter/formula.h"
#include "shard/filter_rows.h"
#include "shard/scorer.h"
#include "shard/shard_view.h"

/* Rows looked at between two looks at the clock. */
#define SEARCH_DEADLINE_ROWS 16384u

/* A patient search looks for so many hits at least: fewer come too rarely to judge by. */
#define SEARCH_PATIENT_K_MIN 10u

/* A row among candidates goes by a code: segment in the upper half, ordinal in the lower;
 * SEARCH_GROWING there, and counted from the first chunk, for growing rows. */
#define SEARCH_GROWING UINT32_MAX

/* The groups of the rows that one step has accepted. */
struct search_groups {
    struct arena arena;
    struct json_path path;
    struct hash_map places;     /* in `counts`, by key */
    struct group_count *counts; /* by their best rows */
    size_t len, cap;
    uint32_t rows; /* that were judged */
    uint64_t held; /* rows of the best groups, up to enough of each */
};

struct search_pass {
    struct shard_query q;            /* the search's, with the k of this step */
    struct index_progress **indexes; /* of each segment; NULL for texts */
    struct row_set rejected;         /* in the steps so far; no set for texts */
    struct search_groups groups;
    uint64_t held_before; /* by the groups of the step before */
    uint32_t steps;       /* before this one */
};

struct search {
    struct shard *shard;
    const struct shard_query *q;
    struct search_pass pass;
    uint32_t wanted;    /* the k that the caller has asked for */
    uint32_t tries;     /* before this one */
    struct space space; /* the distance is the query's, and the element that of the rows which are
                           compared one by one */
    struct space_options options; /* as they were when it began */
    const float *vector;          /* as the index wants it; with a scorer its examples, likewise */
    uint32_t k;                   /* the query's, or fewer by the shard's share */
    float depth;                  /* The recall of so many hits counts. */
    struct generation *g;
    struct row_set matched;
    struct filter_trace trace; /* filtered */
    uint32_t tenant_graphs;    /* that answered instead of a segment's whole index */
    uint32_t shared_segments;  /* whose hits a shared scan has found */
    /* Of the segments with a curve, the one in which an index has searched the most rows. */
    const struct segment *judge;
    size_t judge_rows;
    bool filtered;
    bool is_patient;        /* The indexes decide when to stop (shard_effort.c). */
    bool is_sample;         /* It is to find what an earlier search missed. */
    struct index_hit *room; /* k and spare ones */
    struct tie_order ties;  /* of the codes of rows: by their ids */
    struct topk top;
    struct topk candidates; /* of search__rescore; its k is 0 where each segment rescores */
    size_t lost;            /* of the best, those that were deleted since, and graphs of tenants */
    struct shard_plan *plan;
    void *scratch; /* owned: room for the hits, and the vectors that had to be copied */
};

static inline uint64_t search_code(size_t segment, uint32_t ordinal)
{
    return (uint64_t)segment << 32 | ordinal;
}

static inline uint64_t search_growing_code(size_t chunk, uint32_t at)
{
    return (uint64_t)SEARCH_GROWING << 32 | (chunk * CHUNK_ROWS + at);
}

static inline struct row_place search_place(uint64_t code)
{
    const uint32_t low = (uint32_t)code;
    if (code >> 32 == SEARCH_GROWING) {
        return (struct row_place){ .segment = SIZE_MAX,
                                   .chunk = low / CHUNK_ROWS,
                                   .at = low % CHUNK_ROWS };
    }
    return (struct row_place){ .segment = (size_t)(code >> 32), .at = low };
}

static inline bool search_is_lazy(const struct search *s)
{
    return s->trace.share > 0;
}

static inline bool search_has_groups(const struct search *s)
{
    return s->q->groups.key.len > 0 && s->q->ids == NULL;
}

static inline bool search_is_pass(const struct search *s)
{
    return s->q == &s->pass.q;
}

static inline bool search__has_enough(const struct search *s, size_t accepted)
{
    const struct shard_groups *q = &s->q->groups;
    return accepted == s->wanted ||
           (search_has_groups(s) && s->pass.groups.held == (uint64_t)q->limit * q->enough);
}

/* --- shard_search.c --------------------------------------------------------------------------- */

/* shard_search for the recall sampler, whose query is exact. It spares vectors that are on the
 * disk, since reading them all would push the codes out of memory. */
SHOAL_MUST_CHECK enum shoal_err search__sample(struct shard *shard, const struct shard_query *q,
                                               struct shard_hit *hits, size_t *n_out);
/* The recall that is asked for; 0: none. An effort that the query names counts more than a recall
 * that is the shard's own. */
float search__wanted_recall(const struct shard_query *q, const struct space_options *options);

/* --- shard_nearest.c -------------------------------------------------------------------------- */

/* Whether the indexes of a segment say what is near by the distance that is asked by. */
bool search__may_ask(const struct search *s, size_t segment);
/* Which rows of a segment count; false when all do. The same for a growing chunk, of whose bits
 * those of rows that are not there yet say nothing. */
bool search__segment_filter(const struct search *s, size_t i, struct index_filter *out);
bool search__chunk_filter(const struct search *s, size_t i, struct index_filter *out);
/* Whether the query is for growing rows as well. */
bool search__wants_growing(const struct search *s);
/* Copies a vector of the query's length, as the index wants it. */
void search__scale(const struct search *s, const float *vector, float *out);
/* One block for all that a search by nearness needs without a filter: room, topk, and the vector
 * as the index wants it. */
SHOAL_MUST_CHECK enum shoal_err search__prepare(struct search *s, struct errbuf *why);
/* The score of a row's vector, packed as s->space says (`len` as in struct vectors), beside the
 * query's, which is prepared; false when it is no answer: a sparse one that shares no index with
 * it. */
bool search__nearness(const struct search *s, const void *row, uint32_t len, float *score);
/* Fills the topk with the rows that are nearest to the query's vector. */
SHOAL_MUST_CHECK enum shoal_err search__nearest(struct search *s, struct errbuf *why);

/* --- shard_effort.c --------------------------------------------------------------------------- */

/* Whether the query or the collection sets an effort or a recall. */
bool search__names_effort(const struct search *s);
/* The recall that is stated, or else the default; 0 if ef or nprobe decide. */
float search__promised_recall(const struct search *s);
enum effort_class search__effort_class(const struct search *s);
/* Whether the recall of this search, which has ended, tells if the effort of its class is right. */
bool search__gives_feedback(const struct search *s);
/* Sets the effort that the segment needs for a stated recall, or a scan. */
void search__stated_effort(struct search *s, const struct segment *segment, float wanted,
                           struct index_query *iq);
/* Sets nprobe for a search that has none. */
void search__lists_effort(const struct search *s, const struct segment *segment,
                          struct index_query *iq);
/* The ef for a search that has none. `segment` is NULL for a graph without a curve. */
uint32_t search__graph_effort(const struct search *s, const struct segment *segment, uint64_t live,
                              uint64_t rows);
bool search__begins_patient(const struct search *s);
/* Changes what a patient search asks of a segment. */
void search__be_patient(const struct search *s, struct index_query *iq);
/* Whether the search, whose topk is filled, must be repeated with patience. */
SHOAL_MUST_CHECK enum shoal_err search__needs_patience(const struct search *s, bool *out,
                                                       struct errbuf *why);

/* --- shard_share.c ---------------------------------------------------------------------------- */

/* Lowers k and the depth, if the query has a share and leaves the effort to the shard. */
void search__take_share(struct search *s);
/* Of the effort that finds all hits of the query, the part that this search needs. */
float search__share_of_effort(const struct search *s);

/* --- shard_pass.c ----------------------------------------------------------------------------- */

/* Sets the sample that lets the filter stay lazy. */
void search__allow_lazy(const struct search *s, struct filter_forms *forms);
/* Makes a filter lazy that excludes a few ids and needs no payloads. Returns whether it did. */
bool search__excludes_lazily(struct search *s);
/* With a lazy filter or groups, the search is a pass from now on, and k that of its first step. */
SHOAL_MUST_CHECK enum shoal_err search__begin_pass(struct search *s, struct errbuf *why);
/* After a step has ranked and accepted so many rows: returns whether there is another. */
bool search__continue(struct search *s, size_t ranked, size_t accepted);
void search__end_pass(struct search *s); /* of any search, while it has its generation */
/* An effort that a caller names is meant for the rows that match. */
uint32_t search__widen_effort(const struct search *s, uint32_t effort, uint32_t most);

/* --- shard_groups.c --------------------------------------------------------------------------- */

/* Before the rows of a step are judged, best first. SHOAL_EPARSE: the key is no path. */
SHOAL_MUST_CHECK enum shoal_err search__groups_begin(struct search *s, struct store_txn *txn,
                                                     struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err search__groups_judge(struct search *s, struct slice payload,
                                                     bool *is_accepted, struct errbuf *why);

/* --- shared_scan.c ---------------------------------------------------------------------------- */

/* As segment_search into s->room, for an exact query with a shared scan. */
SHOAL_MUST_CHECK enum shoal_err search__scan_shared(struct search *s, const struct segment *segment,
                                                    const struct index_query *q, size_t *n_out,
                                                    struct errbuf *why);

/* --- shard_rescore.c -------------------------------------------------------------------------- */

/* How many candidates beyond the k best are kept for search__rescore; 0: it is not to be used. */
size_t search__spare_candidates(const struct search *s);
/* Fills the topk anew, with those candidates that are the best by their vectors. Returns false
 * if they were too few: even the last one may be among the best. */
bool search__rescore(struct search *s);

/* --- shard_sample.c --------------------------------------------------------------------------- */

/* Called after a search that an index answered. Now and then the search is repeated later, by a
 * scan, to measure recall (recall_sampler.h) and, if it gives feedback, to adjust the effort. */
void search__offer_sample(const struct search *s, const struct shard_hit *hits, size_t len);

/* --- shard_plan.c ----------------------------------------------------------------------------- */

/* Fills plan->text from what the plan counts. */
void search__write_plan(const struct search *s);

/* --- shard_score.c ---------------------------------------------------------------------------- */

/* Fills the topk by the query's scorer. */
SHOAL_MUST_CHECK enum shoal_err search__score(struct search *s, struct errbuf *why);
/* The whole search among the points that the query lists; its filter is not asked. */
SHOAL_MUST_CHECK enum shoal_err search__listed(struct search *s, struct shard_hit *hits,
                                               size_t *n_out, struct errbuf *why);

/* --- shard_formula.c -------------------------------------------------------------------------- */

struct search_formula {
    const struct search *s;
    const struct shard_view *view;
    struct arena arena;
    struct formula_bound formula;
    size_t sources;
};

/* Binds the query's formula. The view is there until the end, and what it was begun with stays. */
SHOAL_MUST_CHECK enum shoal_err search__formula_begin(struct search_formula *f,
                                                      const struct search *s,
                                                      const struct shard_view *view,
                                                      struct errbuf *why);
/* The score of the i-th point of the list, which is there. */
SHOAL_MUST_CHECK enum shoal_err search__formula_score(const struct search_formula *f, size_t i,
                                                      const struct state_point *p, float *score,
                                                      struct errbuf *why);
void search__formula_end(struct search_formula *f); /* a zeroed one is fine */

/* --- shard_text.c ----------------------------------------------------------------------------- */

/* Fills the topk by words and finishes it. *len_out: as search__finish. */
SHOAL_MUST_CHECK enum shoal_err search__text(struct search *s, size_t *len_out, struct errbuf *why);

/* --- shard_winners.c -------------------------------------------------------------------------- */

/* Sorts what the topk holds and drops what is beyond the threshold. */
size_t search__finish(struct search *s);
/* One step of a pass. Judges the first `len` rows in their order until enough are accepted, and
 * moves these to the front. */
SHOAL_MUST_CHECK enum shoal_err search__judge(struct search *s, size_t len, size_t *accepted,
                                              struct errbuf *why);
/* The points of the first `len` rows, with their versions. Those that were deleted meanwhile, or no
 * longer match, are left out and count in s->lost. */
SHOAL_MUST_CHECK enum shoal_err search__winners(struct search *s, size_t len,
                                                struct shard_hit *hits, size_t *n_out,
                                                struct errbuf *why);

#endif
