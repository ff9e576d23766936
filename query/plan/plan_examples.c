/* What several examples become: their mean, which is one vector more, or a scorer. */
#include "query/plan/plan_run.h"
#include "shard/scorer.h"

#include "index/sparse/sparse.h"

#include <math.h>
#include <stdlib.h>

/* --- means ------------------------------------------------------------------------------------ */

/* How much each example counts: the mean of the positives, moved off the mean of the negatives. */
static double share_of(const struct query_node *node, size_t i)
{
    const size_t negatives = node->inputs_len - node->positives_len;
    if (i >= node->positives_len) {
        return -1.0 / (double)negatives;
    }
    return (negatives > 0 ? 2.0 : 1.0) / (double)node->positives_len;
}

/* Vectors that were given count as long as they are; those of cosine points are of length 1. */
static enum shoal_err mean_of_dense(const struct plan_run *run, struct plan_step *step,
                                    const float *const *vectors)
{
    const struct query_node *node = step->node;
    const uint32_t dim = run->collection->schema.spaces[node->space].dim;
    float *mean = arena_array(run->ctx->arena, dim, sizeof(*mean));
    if (mean == NULL) {
        return SHOAL_ENOMEM;
    }
    for (uint32_t j = 0; j < dim; j++) {
        double sum = 0;
        for (size_t i = 0; i < node->inputs_len; i++) {
            sum += share_of(node, i) * (double)vectors[i][j];
        }
        mean[j] = (float)sum;
    }
    step->by.vector = mean;
    return SHOAL_OK;
}

struct mean_entry {
    uint32_t index;
    double value;
};

static int compare_entries(const void *a, const void *b)
{
    const struct mean_entry *x = a;
    const struct mean_entry *y = b;
    return (x->index > y->index) - (x->index < y->index);
}

/* Adds up what has the same index. Returns how many are left. */
static size_t merge_entries(struct mean_entry *entries, size_t len)
{
    size_t n = 0;
    if (len > 0) {
        qsort(entries, len, sizeof(*entries), compare_entries);
    }
    for (size_t i = 0; i < len; i++) {
        if (n > 0 && entries[n - 1].index == entries[i].index) {
            entries[n - 1].value += entries[i].value;
        } else {
            entries[n++] = entries[i];
        }
    }
    return n;
}

static enum shoal_err mean_of_sparse(const struct plan_run *run, struct plan_step *step,
                                     const float *const *vectors, const uint32_t *lens)
{
    const struct query_node *node = step->node;
    size_t total = 0;
    size_t at = 0;
    for (size_t i = 0; i < node->inputs_len; i++) {
        total += lens[i] / 2;
    }
    struct mean_entry *entries = arena_array(run->ctx->arena, total, sizeof(*entries));
    if (entries == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < node->inputs_len; i++) {
        const struct sparse_vector v = sparse_of_words(vectors[i], lens[i]);
        for (size_t j = 0; j < v.len; j++) {
            entries[at++] = (struct mean_entry){ v.indices[j],
                                                 share_of(node, i) * (double)v.values[j] };
        }
    }
    const size_t n = merge_entries(entries, total);
    uint32_t *words = arena_array(run->ctx->arena, 2 * n, sizeof(*words));
    if (words == NULL) {
        return SHOAL_ENOMEM;
    }
    float *values = (float *)(void *)(words + n);
    for (size_t i = 0; i < n; i++) {
        words[i] = entries[i].index;
        values[i] = (float)entries[i].value;
    }
    step->by.vector = (const float *)(const void *)words;
    step->by.vector_len = (uint32_t)(2 * n);
    return n <= SPARSE_LEN_MAX
               ? SHOAL_OK
               : err_set(run->why, SHOAL_ETOOBIG, "examples of %zu different indices", n);
}

/* Multivectors are no mean but all of their vectors, the negatives' turned round. */
static enum shoal_err join_multi(const struct plan_run *run, struct plan_step *step,
                                 const float *const *vectors, const uint32_t *lens)
{
    const struct query_node *node = step->node;
    size_t total = 0;
    size_t at = 0;
    for (size_t i = 0; i < node->inputs_len; i++) {
        total += lens[i];
    }
    if (total > VECTOR_WORDS_MAX) {
        return err_set(run->why, SHOAL_ETOOBIG, "examples of %zu components together; up to %u",
                       total, VECTOR_WORDS_MAX);
    }
    float *all = arena_array(run->ctx->arena, total, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < node->inputs_len; i++) {
        const float sign = i < node->positives_len ? 1 : -1;
        for (uint32_t j = 0; j < lens[i]; j++) {
            all[at++] = sign * vectors[i][j];
        }
    }
    step->by.vector = all;
    step->by.vector_len = (uint32_t)total;
    return SHOAL_OK;
}

enum shoal_err plan__make_mean(const struct plan_run *run, struct plan_step *step,
                               const float *const *vectors, const uint32_t *lens)
{
    const struct space *space = &run->collection->schema.spaces[step->node->space];
    enum shoal_err rc = SHOAL_OK;
    switch (space->kind) {
    case VECTOR_DENSE: rc = mean_of_dense(run, step, vectors); break;
    case VECTOR_SPARSE: rc = mean_of_sparse(run, step, vectors, lens); break;
    case VECTOR_MULTI: rc = join_multi(run, step, vectors, lens); break;
    }
    return rc == SHOAL_OK ? space_check(space, step->by.vector, step->by.vector_len, run->why) : rc;
}

/* --- scorers ---------------------------------------------------------------------------------- */

/* The score of a row is a times its likeness to the target, and for each two examples of different
 * relevance (relevance difference)^b * c times how much liker it is to the better one. That is a
 * weighted sum of likenesses. */
static float *feedback_weights(const struct plan_run *run, const struct query_node *node)
{
    const size_t len = node->inputs_len - 1;
    float *weights = arena_array(run->ctx->arena, node->inputs_len, sizeof(*weights));
    if (weights == NULL) {
        return NULL;
    }
    weights[0] = node->a;
    for (size_t i = 0; i < len; i++) {
        for (size_t j = 0; j < len; j++) {
            const float gap = node->feedback[i] - node->feedback[j];
            if (gap > 0) {
                const float weight = powf(gap, node->b) * node->c;
                weights[1 + i] += weight;
                weights[1 + j] -= weight;
            }
        }
    }
    return weights;
}

static float *recommend_weights(const struct plan_run *run, const struct query_node *node)
{
    float *weights = arena_array(run->ctx->arena, node->inputs_len, sizeof(*weights));
    for (size_t i = 0; weights != NULL && i < node->inputs_len; i++) {
        weights[i] = i < node->positives_len ? 1 : -1;
    }
    return weights;
}

static enum scorer_kind scorer_kind_of(enum query_kind kind)
{
    switch (kind) {
    case QUERY_RECOMMEND_BEST: return SCORER_BEST;
    case QUERY_RECOMMEND_SUM:
    case QUERY_FEEDBACK: return SCORER_SUM;
    case QUERY_DISCOVER: return SCORER_DISCOVER;
    case QUERY_CONTEXT: return SCORER_CONTEXT;
    case QUERY_SAMPLE: return SCORER_RANDOM;
    default: return SCORER_NEAREST;
    }
}

/* One after the other. */
static float *join_examples(const struct plan_run *run, const struct query_node *node,
                            const float *const *vectors, const uint32_t *lens)
{
    const struct space *space = &run->collection->schema.spaces[node->space];
    size_t size = 0;
    size_t at = 0;
    for (size_t i = 0; i < node->inputs_len; i++) {
        size += vector_bytes(space->kind, space->dim, lens[i]);
    }
    char *joined = arena_alloc(run->ctx->arena, size);
    for (size_t i = 0; joined != NULL && i < node->inputs_len; i++) {
        const size_t len = vector_bytes(space->kind, space->dim, lens[i]);
        memcpy(joined + at, vectors[i], len);
        at += len;
    }
    return (float *)(void *)joined;
}

enum shoal_err plan__make_scorer(const struct plan_run *run, struct plan_step *step,
                                 const float *const *vectors, const uint32_t *lens)
{
    const struct query_node *node = step->node;
    const enum scorer_kind kind = scorer_kind_of(node->kind);
    const bool dense = node->inputs_len == 0 ||
                       run->collection->schema.spaces[node->space].kind == VECTOR_DENSE;
    float *examples = join_examples(run, node, vectors, lens);
    float *weights = NULL;
    if (kind == SCORER_SUM) {
        weights = node->kind == QUERY_FEEDBACK ? feedback_weights(run, node)
                                               : recommend_weights(run, node);
    }
    if (examples == NULL || (kind == SCORER_SUM && weights == NULL)) {
        return SHOAL_ENOMEM;
    }
    step->by.vector = examples;
    step->by.scorer = (struct scorer){
        .kind = kind,
        .examples_len = (uint32_t)node->inputs_len,
        .positives_len = (uint32_t)node->positives_len,
        .lens = dense ? NULL : lens,
        .weights = weights,
    };
    return scorer_check(&step->by.scorer, run->why);
}
