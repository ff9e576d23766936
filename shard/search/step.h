/* Step: carries out one plan, and ends with an outcome.
 *
 *     search__rank      the reads of the plan -> one heap of the k best rows
 *     search__conclude  a pass judges these rows (pass.h); the winners -> ids and versions
 *
 * A step has all the memory that it writes to, and nothing of it outlives the step. Only a pass
 * keeps something for the next one. A step never repeats itself: its outcome names a reason, and
 * the loop of search.c acts on that.
 *
 * Every selection on the way ranks equal scores by id (index/tie_order.h). So the best k are the
 * first of the best k + 1, wherever the rows lie.
 *
 * Threads: a step belongs to one thread. */
#ifndef SHOAL_SHARD_SEARCH_STEP_H
#define SHOAL_SHARD_SEARCH_STEP_H

#include "index/scan.h"
#include "shard/search/plan.h"

/* Rows looked at between two looks at the clock. */
#define SEARCH_DEADLINE_ROWS 16384U

/* Why a search needs another step. */
enum search_repeat {
    SEARCH_DONE,
    /* The rows that were kept to be rescored together may lack one of the best. */
    SEARCH_CODES_ARE_TOO_CLOSE,
    /* A damaged file does not say where the vector of one of these rows lies. */
    SEARCH_VECTOR_IS_MISSING,
    /* The hits show that the query is unlike the rows, so the recall curves say nothing of it. */
    SEARCH_QUERY_IS_UNLIKE,
    /* The hits show that the query is harder than those which have earned its discount. */
    SEARCH_QUERY_IS_HARD,
    /* A pass has accepted too few of its rows. */
    SEARCH_TOO_FEW_ACCEPTED,
    /* Likewise, and to go on would cost more than to test every row. */
    SEARCH_PASS_IS_TOO_LONG,
    /* The plan has a read of SEARCH_WAY_NONE. */
    SEARCH_TENANT_GRAPH_IS_DAMAGED,
    /* Since the scope was opened, a winner was deleted or has ceased to match. */
    SEARCH_WINNER_IS_GONE,
};

struct search_outcome {
    enum search_repeat repeat;
    /* With SEARCH_DONE; with SEARCH_WINNER_IS_GONE too, for the other winners. */
    size_t hits_len;
    bool has_more, is_cut;       /* as in struct shard_plan */
    float hardness;              /* as search__judge_query finds it */
    struct search_sequel sequel; /* with SEARCH_TOO_FEW_ACCEPTED */
};

/* What a step has read. It is for the trace, and nothing is decided by it. */
struct search_tally {
    uint32_t segments; /* by an index */
    uint32_t lists;    /* of these, by IVF */
    uint32_t shared;   /* segments whose hits a shared scan has found */
    uint64_t scanned;  /* rows compared without an index */
    uint64_t payloads; /* that were judged */
};

struct search_step {
    const struct search_plan *plan;
    struct search_pass *pass;
    /* The best rows by their codes (below); listed points by their places in the list. */
    struct topk top;
    size_t ranked;          /* after search__rank: so many of them are within the threshold */
    struct topk candidates; /* if the plan keeps any */
    struct index_hit *room; /* for the hits of one read */
    uint64_t *versions;     /* of listed points, by their places */
    void *memory;           /* owned: all these arrays */
    struct search_tally tally;
    struct search_outcome outcome;
};

/* `pass` is that of the plan's scope, and zeroed at first. The caller ends the step whatever the
 * result, and before the plan. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err search__step_begin(struct search_step *step,
                                                   const struct search_plan *plan,
                                                   struct search_pass *pass, struct errbuf *why);
/* Leaves the best rows sorted in `top`, unless the outcome asks for a repetition. Errors as
 * shard_search. */
SHOAL_MUST_CHECK enum shoal_err search__rank(struct search_step *step, struct errbuf *why);
/* After a ranking that needs no repetition, and the end of the scope's view. Completes the outcome.
 * `hits` has room for the query's k. Errors as shard_search. */
SHOAL_MUST_CHECK enum shoal_err search__conclude(struct search_step *step, struct shard_hit *hits,
                                                 struct errbuf *why);
void search__step_end(struct search_step *step); /* a zeroed one is fine */
SCOPE_VALUE(struct search_step, search__step_end);

/* --- codes of rows ---------------------------------------------------------------------------- */

/* A row among candidates goes by a code: segment in the upper half, ordinal in the lower;
 * SEARCH_GROWING there, and counted from the first chunk, for growing rows. */
#define SEARCH_GROWING UINT32_MAX

static inline uint64_t search_code(size_t segment, uint32_t ordinal)
{
    return (uint64_t)segment << 32 | ordinal;
}

static inline uint64_t search_growing_code(size_t chunk, uint32_t at)
{
    return (uint64_t)SEARCH_GROWING << 32 | ((chunk * CHUNK_ROWS) + at);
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

/* --- for the files that a step consists of ---------------------------------------------------- */

/* Each fills `top`: nearest.c, score.c, listed.c and text.c. */
SHOAL_MUST_CHECK enum shoal_err search__rank_nearest(struct search_step *step, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err search__rank_by_scorer(struct search_step *step,
                                                       struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err search__rank_listed(struct search_step *step, struct errbuf *why);
SHOAL_MUST_CHECK enum shoal_err search__rank_texts(struct search_step *step, struct errbuf *why);

/* Fills `top` anew, with those candidates that are the best by their vectors (rescore.c). */
enum search_repeat search__rescore(struct search_step *step);
/* Pushes the best rows of all reads of SEARCH_WAY_RANGES to `top` (ranges.c). */
SHOAL_MUST_CHECK enum shoal_err search__read_ranges(struct search_step *step, struct errbuf *why);
/* These have the next read of a sealed shard bring ids along: that of one row, or of the rows that
 * have the score of a neighbour in the list. They do not block (ranges.c). */
void search__announce_id(const struct search_scope *s, uint64_t code);
void search__announce_ties(const struct search_scope *s, const struct scan_hit *rows, size_t len);
/* As segment_search into `room`, for a read of SEARCH_WAY_SHARED_SCAN (shared_scan.c). */
SHOAL_MUST_CHECK enum shoal_err search__scan_shared(struct search_step *step,
                                                    const struct segment *segment,
                                                    const struct index_query *q, size_t *n_out,
                                                    struct errbuf *why);
/* Turns the row numbers of the ranked texts into codes (text.c). SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err search__place_texts(struct search_step *step, struct errbuf *why);
/* Writes the ranked ones of the listed points (listed.c). */
void search__name_listed(const struct search_step *step, struct shard_hit *hits);

#endif
