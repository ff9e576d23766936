/* Plan: what a query of the Query API asks for, as a tree.
 *
 *     limit 10, fuse by rank                      the root: what the caller gets
 *       +- limit 100, nearest to a vector           a leaf: asked of the collection
 *       +- limit 20, order anew by a formula        asked of what its prefetches found
 *            +- limit 200, recommend by three points
 *
 * A node without prefetches is a leaf. A node with some orders the union of what they found. The
 * filter of a node holds for all that is below it. Leaves do not depend on each other and are all
 * asked at the same time; then the inner nodes run, from the leaves up (plan_run.c).
 *
 * Threads: plain values, borrowed until the query has run. */
#ifndef SHOAL_QUERY_PLAN_PLAN_H
#define SHOAL_QUERY_PLAN_PLAN_H

#include "query/collection.h"
#include "shard/filter/filter.h"
#include "shard/filter/formula.h"
#include "shard/shard.h"

#include <stdbool.h>
#include <stdint.h>

/* Of one plan. */
#define QUERY_DEPTH_MAX 64
#define QUERY_NODES_MAX 256
/* The k of RRF where none is given, and what stands for as many candidates as are answered. */
#define QUERY_RRF_K_DEFAULT 2
#define QUERY_CANDIDATES_DEFAULT UINT32_MAX

enum query_kind {
    QUERY_BY_ID, /* points in the order of their ids, all with score 1 */
    QUERY_NEAREST,
    QUERY_RECOMMEND_AVERAGE, /* nearest to the mean of the positives, moved off the negatives' */
    QUERY_RECOMMEND_BEST,    /* as the scorers of these names */
    QUERY_RECOMMEND_SUM,
    QUERY_DISCOVER,
    QUERY_CONTEXT,
    QUERY_FEEDBACK, /* nearness to a target, corrected by examples of known relevance */
    QUERY_TEXT,     /* by the words of a text, at a field (BM25) */
    QUERY_ORDER_BY, /* by the values of a field, all with score 1 */
    QUERY_SAMPLE,   /* at random, all with score 1 */
    QUERY_RRF,      /* of prefetches only, as the next two */
    QUERY_DBSF,
    QUERY_FORMULA
};

/* What stands where a vector is wanted. */
enum query_input_kind {
    QUERY_INPUT_VECTOR,
    QUERY_INPUT_POINT /* the vector of a stored point, which itself is left out of the answer */
};

struct query_input {
    enum query_input_kind kind;
    const float *vector; /* base/point/vectors.h */
    uint32_t vector_len; /* its words, where the kind of the space leaves them open; else 0 */
    struct point_id id;
};

/* Where the points of inputs are looked up. */
struct query_lookup {
    const struct collection *collection; /* NULL: in the one that is searched */
    uint32_t space;                      /* of that collection; its vectors fit the node's space */
};

/* How the leaves are searched. */
struct query_params {
    struct search_params search;
    const struct filter *idf_corpus; /* among which points indices are rare or not; NULL: all */
    uint32_t sparse_dims_max;        /* Only a sparse query has it: so many weights stay; 0: all. */
};

/* Maximal marginal relevance (Carbonell and Goldstein, 1998). */
struct query_mmr {
    bool asked;
    float diversity;     /* 0..1: how much likeness to what is chosen already counts against */
    uint32_t candidates; /* to choose from: 0..SEARCH_K_MAX; 0 finds nothing */
};

/* A text that is looked for at a field with a text index that has scoring. */
#define QUERY_TEXT_K_DEFAULT 1.2f
#define QUERY_TEXT_B_DEFAULT 0.75f
struct query_text {
    struct slice key; /* path */
    struct slice text;
    float k; /* 0..: how much it counts that a word comes again */
    float b; /* 0..1: how much it counts against a text that it is long */
};

struct query_node {
    enum query_kind kind;
    uint32_t space;
    struct query_lookup lookup;
    /* NEAREST: one. RECOMMEND: positives, then negatives. DISCOVER: the target, then pairs, each
     * its positive first. CONTEXT: such pairs. FEEDBACK: the target, then the examples. */
    const struct query_input *inputs;
    size_t inputs_len;
    size_t positives_len;  /* RECOMMEND */
    const float *feedback; /* FEEDBACK: relevance of each example */
    float a, b, c;         /* FEEDBACK */
    struct query_mmr mmr;  /* NEAREST */
    uint32_t rrf_k;        /* RRF: 1.. */
    const float *weights;  /* RRF, DBSF: one for each prefetch; NULL: all 1 */
    size_t weights_len;
    struct query_text text;        /* TEXT */
    struct shard_order order;      /* ORDER_BY: key, direction and start */
    const struct formula *formula; /* FORMULA: its sources are the prefetches */
    struct query_params params;
    const struct filter *filter; /* NULL: none */
    bool has_threshold;
    float threshold; /* strict, by the order of the scores; FUSION and FORMULA: what equals stays */
    uint32_t limit;  /* 1.. */
    const struct query_node *prefetch;
    size_t prefetch_len;
};

struct query_report;

struct query_plan {
    /* limit + offset <= SEARCH_K_MAX, unless the filter of the root leaves no more points than
     * that: then all are meant. The same holds for the limits of prefetches. Of points BY_ID alone
     * there may be any number, and OP_POINTS_MAX in an ORDER_BY. */
    struct query_node root;
    uint32_t offset; /* of the root's points so many are passed over; of a SAMPLE of all, none */
    uint32_t widen;  /* prefetches and candidates are so many times as many; 0: once */
    const struct shard_groups *groups; /* for a root without prefetches; may be NULL */
    struct shared_scan *shared_scan;   /* query/batch.h; may be NULL */
    struct shard_fetch what;
    bool with_prefetches;        /* The report gets what each prefetch has found. */
    struct query_report *report; /* The run fills it (plan_report.h); may be NULL. */
};

#endif
