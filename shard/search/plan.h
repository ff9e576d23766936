/* Plan: what one step of a search will read, and in which way.
 *
 *     segments      `reads`: for each its rows, its way, and what its index is asked
 *     growing rows  all that count in the first `chunks_len` chunks, by a scan
 *     vectors       in each segment those of its best rows, or with `candidates_len` only those of
 *                   the best rows of all segments
 *     payloads      with `reads_payloads`; otherwise only of a winner that has changed meanwhile
 *
 * A text is ranked by the word segments and listed points by their ids, so these have no reads.
 *
 * Making a plan reads no vector, list or payload: it needs the scope, the manifests and the recall
 * curves. Once made it is const. A step (step.h) may read less than its plan says, where the hits
 * so far rule rows out. If it needs more it ends, and the next step gets another plan. There is one
 * exception: a scorer that meets its best possible score scans the segments (score.c).
 *
 * Threads: any may read a plan. It borrows its scope. */
#ifndef SHOAL_SHARD_SEARCH_PLAN_H
#define SHOAL_SHARD_SEARCH_PLAN_H

#include "shard/effort_feedback.h"
#include "shard/search/scope.h"

/* Hits that a segment with few dead rows is asked for beyond k. */
#define SEARCH_SPARE_HITS(k) (((k) / 4) + 8)

enum search_way {
    SEARCH_WAY_SCAN,         /* Every row that counts is compared. */
    SEARCH_WAY_SHARED_SCAN,  /* likewise, once for the searches of a batch (shared_scan.h) */
    SEARCH_WAY_INDEX,        /* the segment's own, of the kind `index` */
    SEARCH_WAY_TENANT_GRAPH, /* the one of the number `tenant` */
    SEARCH_WAY_RANGES,       /* the codes of a remote segment, with all others of the step */
    /* Only a tenant's graph lists the rows, and it was found damaged after the scope was opened. */
    SEARCH_WAY_NONE,
};

/* How one segment is read. */
struct search_read {
    size_t segment; /* in the scope's generation */
    enum search_way way;
    enum index_kind index;
    uint32_t tenant;
    struct index_filter rows; /* that count; some do */
    /* With its effort, and with `rows` as its filter unless all count. The step adds what only it
     * knows: the worst hit so far, the progress of a pass, the example of a scorer. */
    struct index_query query;

    bool resumes;     /* The index goes on from where it was in the pass's last step. */
    bool takes_worst; /* The index may leave out what is worse than the k hits so far. */
    /* So few rows are dead that the index is first asked among all, for SEARCH_SPARE_HITS more. */
    bool looks_past_dead;
    /* If k hits are known already, the index is first asked for so many, and for k only if all of
     * these are among the best. 0: for k at once. */
    uint32_t first_k, first_ef;

    float misses; /* for SEARCH_WAY_RANGES, as in struct remote_read */

    /* For the trace. With a stated recall: the effort that it needs, and the recall that was
     * measured there. */
    uint32_t stated_effort;
    float measured_recall;
};

struct search_plan {
    const struct search_scope *scope;

    /* The query's vector as the indexes want it; with a scorer its examples, likewise. */
    const float *vector;
    /* With a scorer: the one vector that the indexes are asked for. NULL: each leading example. */
    const float *examples_sum;
    uint32_t leads; /* with a scorer: for so many vectors an index is asked */

    uint32_t
        limit;   /* rows that are wanted: the query's k, or as many as this step of a pass ranks */
    uint32_t k;  /* rows that it looks for: `limit`, or fewer by the shard's share (share.h) */
    float depth; /* The recall of so many hits counts. */
    bool is_patient; /* The indexes decide when to stop (effort.h). */
    struct search_purpose purpose;
    struct effort_advice advice; /* of a search by nearness */

    struct search_read *reads; /* ascending by segment */
    size_t reads_len;
    size_t read_hits_max; /* One read gives no more hits. */
    size_t chunks_len;
    /* Above 0: IVF segments answer by their codes, and so many rows of all are kept to be rescored
     * together (rescore.c). */
    size_t candidates_len;
    /* Without a segment, the step cannot end with SEARCH_QUERY_IS_UNLIKE. */
    struct search_yardstick yardstick;

    bool is_pass; /* The rows are judged after they are ranked (pass.h). */
    bool
        reads_payloads; /* of the rows that a pass judges, or of the points that a formula scores */
    struct search_sequel before; /* what the pass has reached in the steps so far */

    void *memory; /* owned: the reads, and vectors that had to be copied */
};

/* The caller releases the plan whatever the result, and before its scope. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err search__plan(struct search_plan *plan,
                                             const struct search_scope *scope,
                                             const struct search_aim *aim, struct errbuf *why);
void search__plan_release(struct search_plan *plan); /* a zeroed one is fine */
SCOPE_VALUE(struct search_plan, search__plan_release);

/* Whether a read's hits come from an index, and so may be approximate. */
bool search__is_indexed(const struct search_plan *plan, const struct search_read *read);

/* Copies a vector of the query's length, as the indexes want it. */
void search__scale(const struct search_scope *scope, const float *vector, float *out);

/* --- for the files that make a plan ----------------------------------------------------------- */

/* Fill `reads`, which has room for every segment. */
void search__plan_nearest(struct search_plan *plan, const struct search_aim *aim);
void search__plan_scorer(struct search_plan *plan);

/* Appends a scan of the rows that count in a segment, with what the query and the options say for
 * any index. NULL: no row counts there. */
struct search_read *search__add_read(struct search_plan *plan, size_t segment);

#endif
