#include "query/plan/plan_run.h"

#include "index/sparse/sparse.h"
#include "query/idf.h"
#include "query/plan/plan_report.h"
#include "query/words.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

/* --- points that stand for vectors ------------------------------------------------------------ */

static const struct collection *lookup_collection(const struct plan_run *run,
                                                  const struct query_node *node)
{
    return node->lookup.collection != NULL ? node->lookup.collection : run->collection;
}

static uint32_t lookup_space(const struct query_node *node)
{
    return node->lookup.collection != NULL ? node->lookup.space : node->space;
}

static size_t points_len(const struct query_node *node)
{
    size_t n = 0;
    for (size_t i = 0; i < node->inputs_len; i++) {
        n += node->inputs[i].kind == QUERY_INPUT_POINT;
    }
    return n;
}

static const struct shard_record *find_record(const struct query_records *records,
                                              const struct point_id *id)
{
    for (size_t i = 0; i < records->len; i++) {
        if (point_id_compare(&records->records[i].id, id) == 0) {
            return &records->records[i];
        }
    }
    return NULL;
}

/* The vector of each input: its own, or that of the stored point it names. */
static enum shoal_err find_vectors(const struct plan_run *run, const struct query_node *node,
                                   const float ***out, uint32_t **lens_out)
{
    const struct collection *from = lookup_collection(run, node);
    const uint32_t space = lookup_space(node);
    const float **vectors = arena_array(run->ctx->arena, node->inputs_len, sizeof(*vectors));
    uint32_t *lens = arena_array(run->ctx->arena, node->inputs_len, sizeof(*lens));
    struct point_id *ids = arena_array(run->ctx->arena, points_len(node), sizeof(*ids));
    size_t n = 0;
    if (vectors == NULL || lens == NULL || ids == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < node->inputs_len; i++) {
        vectors[i] = node->inputs[i].vector;
        lens[i] = node->inputs[i].vector_len;
        if (node->inputs[i].kind == QUERY_INPUT_POINT) {
            ids[n++] = node->inputs[i].id;
        }
    }
    *out = vectors;
    *lens_out = lens;
    if (n == 0) {
        return SHOAL_OK;
    }
    const struct shard_fetch what = { .spaces = 1u << space };
    struct query_records records;
    enum shoal_err rc = query_fetch(from, run->ctx, ids, n, &what, &records, run->why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < node->inputs_len; i++) {
        char text[POINT_ID_TEXT_MAX];
        if (node->inputs[i].kind != QUERY_INPUT_POINT) {
            continue;
        }
        const struct shard_record *record = find_record(&records, &node->inputs[i].id);
        (void)point_id_print(&node->inputs[i].id, text);
        if (record == NULL) {
            if (run->plan->report != NULL) {
                run->plan->report->has_missing = true;
                run->plan->report->missing = node->inputs[i].id;
            }
            return err_set(run->why, SHOAL_ENOTFOUND, "No point with id %s found", text);
        }
        vectors[i] = record->vectors->of[space];
        lens[i] = record->vectors->len[space];
        if (vectors[i] == NULL) {
            return err_set(run->why, SHOAL_ENOTFOUND,
                           "Vector with name \"%s\" for point %s; it has none to search by",
                           from->schema.spaces[space].name, text);
        }
    }
    return SHOAL_OK;
}

/* --- what is asked of the shards ------------------------------------------------------------- */

struct sparse_entry {
    uint32_t index;
    float weight;
};

static int compare_weights(const void *a, const void *b)
{
    const struct sparse_entry *x = a;
    const struct sparse_entry *y = b;
    const int order = (fabsf(x->weight) < fabsf(y->weight)) - (fabsf(x->weight) > fabsf(y->weight));
    return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

/* Keeps the weights of the largest magnitude, and of equal ones those of the lowest indices. */
static enum shoal_err prune(const struct plan_run *run, const struct query_node *node,
                            const float **vector, uint32_t *len)
{
    const size_t kept = node->params.sparse_dims_max;
    if (kept == 0 || *len / 2 <= kept) {
        return SHOAL_OK;
    }
    assert(run->collection->schema.spaces[node->space].kind == VECTOR_SPARSE);
    const struct sparse_vector v = sparse_of_words(*vector, *len);
    struct sparse_entry *entries = arena_array(run->ctx->arena, v.len, sizeof(*entries));
    uint32_t *words = arena_array(run->ctx->arena, 2 * kept, sizeof(*words));
    if (entries == NULL || words == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < v.len; i++) {
        entries[i] = (struct sparse_entry){ .index = v.indices[i], .weight = v.values[i] };
    }
    qsort(entries, v.len, sizeof(*entries), compare_weights);
    float *values = (float *)(void *)(words + kept);
    for (size_t i = 0; i < kept; i++) {
        words[i] = entries[i].index;
        values[i] = entries[i].weight;
    }
    sparse_sort(words, values, kept);
    *vector = (const float *)(const void *)words;
    *len = (uint32_t)(2 * kept);
    return SHOAL_OK;
}

/* Where rare indices count more, they do in every vector that is asked with. */
static enum shoal_err scale(const struct plan_run *run, const struct query_node *node,
                            const float **vectors, const uint32_t *lens, size_t len)
{
    const struct idf idf = { .space = node->space, .corpus = node->params.idf_corpus };
    return (run->collection->idf >> node->space & 1) == 0
               ? SHOAL_OK
               : idf_scale(run->collection, run->ctx, &idf, vectors, lens, len, run->why);
}

static enum shoal_err resolve_step(const struct plan_run *run, struct plan_step *step)
{
    const struct query_node *node = step->node;
    const float **vectors = NULL;
    uint32_t *lens = NULL;
    if (node->inputs_len > SCORER_EXAMPLES_MAX) {
        return err_set(run->why, SHOAL_ETOOBIG, "%zu examples in one query; at most %u",
                       node->inputs_len, SCORER_EXAMPLES_MAX);
    }
    enum shoal_err rc = find_vectors(run, node, &vectors, &lens);
    const size_t asked = node->kind == QUERY_RECOMMEND_AVERAGE ? 0 : node->inputs_len;
    for (size_t i = 0; i < asked && rc == SHOAL_OK; i++) {
        rc = prune(run, node, &vectors[i], &lens[i]);
    }
    if (rc != SHOAL_OK) {
        return rc;
    }
    switch (node->kind) {
    case QUERY_NEAREST:
        step->by.vector = vectors[0];
        step->by.vector_len = lens[0];
        step->unscaled = vectors[0];
        return scale(run, node, &step->by.vector, &step->by.vector_len, 1);
    case QUERY_RECOMMEND_AVERAGE:
        rc = plan__make_mean(run, step, vectors, lens);
        rc = rc != SHOAL_OK ? rc : prune(run, node, &step->by.vector, &step->by.vector_len);
        return rc != SHOAL_OK ? rc : scale(run, node, &step->by.vector, &step->by.vector_len, 1);
    case QUERY_RECOMMEND_BEST:
    case QUERY_RECOMMEND_SUM:
    case QUERY_DISCOVER:
    case QUERY_CONTEXT:
    case QUERY_FEEDBACK:
        rc = scale(run, node, vectors, lens, node->inputs_len);
        return rc != SHOAL_OK ? rc : plan__make_scorer(run, step, vectors, lens);
    case QUERY_SAMPLE: return plan__make_scorer(run, step, vectors, lens);
    case QUERY_TEXT:
        return words_weigh(run->collection, run->ctx, &node->text, &step->by.text, run->why);
    case QUERY_BY_ID:
    case QUERY_ORDER_BY:
    case QUERY_RRF:
    case QUERY_DBSF:
    case QUERY_FORMULA: break;
    }
    return SHOAL_OK;
}

/* --- points that are no answer ---------------------------------------------------------------- */

static int compare_ids(const void *a, const void *b)
{
    return point_id_compare(a, b);
}

/* A point that another collection was asked for is a stranger here. Of one collection there may be
 * two pictures for a moment, when it was changed. */
static bool is_here(const struct plan_run *run, const struct query_node *node)
{
    return strcmp(lookup_collection(run, node)->name, run->collection->name) == 0;
}

static enum shoal_err exclude(struct plan_run *run)
{
    size_t len = 0;
    for (size_t s = 0; s < run->steps_len; s++) {
        len += is_here(run, run->steps[s].node) ? points_len(run->steps[s].node) : 0;
    }
    run->excluded = arena_array(run->ctx->arena, len, sizeof(*run->excluded));
    if (run->excluded == NULL) {
        return SHOAL_ENOMEM;
    }
    len = 0;
    for (size_t s = 0; s < run->steps_len; s++) {
        const struct query_node *node = run->steps[s].node;
        for (size_t i = 0; i < node->inputs_len && is_here(run, node); i++) {
            if (node->inputs[i].kind == QUERY_INPUT_POINT) {
                run->excluded[len++] = node->inputs[i].id;
            }
        }
    }
    qsort(run->excluded, len, sizeof(*run->excluded), compare_ids);
    for (size_t i = 0; i < len; i++) {
        if (i == 0 || point_id_compare(&run->excluded[i], &run->excluded[i - 1]) != 0) {
            run->excluded[run->excluded_len++] = run->excluded[i];
        }
    }
    return SHOAL_OK;
}

enum shoal_err plan__resolve(struct plan_run *run)
{
    enum shoal_err rc = exclude(run);
    for (size_t s = 0; s < run->steps_len && rc == SHOAL_OK; s++) {
        rc = resolve_step(run, &run->steps[s]);
    }
    return rc;
}
