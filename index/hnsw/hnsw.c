/* HNSW behind the vtable: which way a query is answered.
 *
 * Without a filter a walk expands about ef nodes. With one, of the nodes it meets only a share is
 * allowed. Expanding ef / share, as many as it takes to meet ef allowed ones, gives far more recall
 * than ef does unfiltered, and expanding ef far less; ef / sqrt(share) with ef * sqrt(share)
 * allowed ones among them keeps recall level (GloVe, recall@10 at ef 112: .953 unfiltered, .957,
 * .958 and .964 at shares of 50, 25 and 10 %). A filter that goes with the query, so that all that
 * is met is allowed, ends the walk earlier, by ef allowed nodes, and one that goes against it ends
 * it later, when enough allowed ones were met.
 *
 * A walk compares rows that lie anywhere, about ROW_VISIT times as dear as comparing rows in order
 * (on GloVe 69 ns against 20 to 32 by floats; 50 against 10 by codes, where what surrounds the
 * comparison weighs more), and some VISITS_PER_LINK of each list it expands. When a scan of the
 * allowed rows costs no more than the walk should, the scan answers, with a recall of 1 but for
 * what codes hide. Estimates fail when the filter goes against the query, so a filtered walk gives
 * up when it has cost WALK_SCANS_MAX scans, and the scan answers then: recall holds under any
 * filter, at the price of two and a half scans at most.
 *
 * A patient walk (patience.h) is continued with a growing ef. It counts its work in compared rows,
 * and leaves the answer to a scan as soon as it would need more than a filtered one may. */
#include "base/mem.h"
#include "base/scope.h"
#include "index/hnsw/hnsw_build.h"
#include "index/hnsw/hnsw_walk.h"
#include "index/hnsw/walker.h"
#include "index/patience.h"
#include "index/progress.h"

#include <assert.h>
#include <math.h>

#define ROW_VISIT_FLOATS 3.0
#define ROW_VISIT_CODES 5.0
/* What a filtered walk may cost before it gives up, in scans. */
#define WALK_SCANS_MAX 1.5
/* Share of a list that was not yet seen when it is read, by count on GloVe at ef 112. */
#define VISITS_PER_LINK 0.75
/* Each step of a patient walk adds one part in so many to its ef. */
#define PATIENT_STEP_SHARE 4

SCOPE_POINTER(struct index_progress, index_progress_free);

static void hnsw_close(void *state)
{
    struct hnsw *h = state;
    if (h == NULL) {
        return;
    }
    walker_pool_free(h->pool);
    mem_free(h);
}

static enum shoal_err build_from(const struct index_config *config, const struct reuse *from,
                                 const float *vectors, size_t rows, const atomic_bool *cancel,
                                 struct index_built *out, struct errbuf *why)
{
    TRY(hnsw_build(config, from, vectors, rows, cancel, out, why));
    if (!sketch_suits(INDEX_HNSW, config->codec, config->dim)) {
        return SHOAL_OK;
    }
    char *sketches = NULL;
    TRY(format_add_sketches(out, NULL, FORMAT_SKETCHES_VERSION, sketch_rows_len(config->dim, rows),
                            &sketches, why));
    return sketch_rows_write(config, vectors, rows, out->order, cancel, sketches, why);
}

static enum shoal_err build(const struct index_config *config, struct index_spill *spill,
                            const float *vectors, size_t rows, const atomic_bool *cancel,
                            struct index_built *out, struct errbuf *why)
{
    (void)spill;
    return build_from(config, NULL, vectors, rows, cancel, out, why);
}

static enum shoal_err rebuild(const struct index_config *config, const struct reuse *from,
                              const float *vectors, size_t rows, const atomic_bool *cancel,
                              struct index_built *out, struct errbuf *why)
{
    const struct hnsw_graph *old = &((const struct hnsw *)from->state)->graph;
    return old->m == config->m && old->ef_construction == config->ef_construction
               ? build_from(config, from, vectors, rows, cancel, out, why)
               : SHOAL_OK;
}

static enum shoal_err hnsw_open(const struct index_config *config, const struct index_rows *rows,
                                struct slice bytes, void **state, struct errbuf *why)
{
    *state = NULL;
    struct hnsw *h = mem_calloc(1, sizeof(*h));
    if (h == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for an index");
    }
    enum shoal_err rc = hnsw_graph_open(&h->graph, config, rows->rows, bytes, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    const char *sketches = NULL;
    rc = format_find_sketches(bytes, sketch_rows_len(config->dim, rows->rows), &sketches, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    if (sketches != NULL) {
        h->sketches = sketch_rows_at(sketches, config);
    }
    rc = walker_pool_new(rows->rows, &h->pool, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *state = h;
    return SHOAL_OK;
fail:
    assert(rc != SHOAL_OK);
    hnsw_close(h);
    return rc;
}

static double row_visit(const struct index_space *space)
{
    return space->codes == NULL ? ROW_VISIT_FLOATS : ROW_VISIT_CODES;
}

/* What comparing the rows of a walk costs, in rows compared in order. */
static double walk_cost(const struct hnsw *h, const struct index_space *space, size_t expanded)
{
    double list = (double)h->graph.layers[0].links / (double)h->graph.layers[0].nodes;
    return (double)expanded * list * VISITS_PER_LINK * row_visit(space);
}

static struct hnsw_effort effort_for(const struct index_space *space, size_t ef, size_t k,
                                     size_t allowed)
{
    double root = sqrt((double)allowed / (double)space->rows->rows);
    struct hnsw_effort effort = {
        .ef = ef,
        .expand_min = (size_t)((double)ef / root),
        .allowed_min = (size_t)((double)ef * root),
        .visits_max = (size_t)((double)allowed * WALK_SCANS_MAX / row_visit(space)),
    };
    effort.allowed_min = effort.allowed_min > k ? effort.allowed_min : k;
    return effort;
}

static enum shoal_err search_filtered(const struct hnsw *h, const struct index_space *space,
                                      const struct index_query *q, size_t ef,
                                      struct shortlist *best, struct errbuf *why)
{
    size_t allowed = q->filter != NULL ? q->filter->allowed_len : space->rows->rows;
    assert(allowed > 0 && allowed <= space->rows->rows);
    struct hnsw_effort effort = effort_for(space, ef, q->k, allowed);
    bool gave_up = true;
    if (walk_cost(h, space, effort.expand_min) < (double)allowed) {
        enum shoal_err rc = (space->progress != NULL ? hnsw_walk_on : hnsw_walk_filtered)(
            h, space, &effort, q->filter, best, &gave_up, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    if (gave_up) {
        space_scan(space, q->filter, best);
    }
    return SHOAL_OK;
}

/* The space has a progress, whose rows are `best`. */
static enum shoal_err walk_patiently(const struct hnsw *h, const struct index_space *space,
                                     const struct index_query *q, size_t ef_min,
                                     struct shortlist *best, struct errbuf *why)
{
    const size_t allowed = space->progress->allowed;
    struct index_patience patience = index_patience_of(q);
    bool gave_up = walk_cost(h, space, effort_for(space, ef_min, q->k, allowed).expand_min) >=
                   (double)allowed;
    for (size_t ef = q->k; !gave_up && ef < best->k; ef += ef / PATIENT_STEP_SHARE + 1) {
        const struct hnsw_effort effort = effort_for(space, ef, q->k, allowed);
        TRY(hnsw_walk_on(h, space, &effort, q->filter, best, &gave_up, why));
        const double work = (double)((const struct walker *)space->progress->own)->so_far.visits;
        index_patience_look(&patience, best, work);
        if (!gave_up && ef >= ef_min && work >= patience.until) {
            return SHOAL_OK;
        }
        gave_up = gave_up || (best->len >= q->k && patience.until > (double)effort.visits_max);
    }
    space_scan(space, q->filter, best);
    return SHOAL_OK;
}

/* The progress keeps a multiple of ef rows, and that limits how far the walk gets. */
static enum shoal_err search_patiently(const struct hnsw *h, const struct index_space *space,
                                       const struct index_query *q, size_t ef,
                                       struct shortlist *best, struct errbuf *why)
{
    SCOPED(index_progress_free) struct index_progress *progress = NULL;
    struct index_query continued = *q;
    continued.progress = &progress;
    continued.ef = (uint32_t)(ef > INDEX_EF_DEFAULT ? ef : INDEX_EF_DEFAULT);
    TRY(progress_prepare(&index__hnsw, h, space, &continued, best->k, why));
    struct index_space own = *space;
    own.progress = progress;
    TRY(walk_patiently(h, &own, q, ef, &progress->compared, why));
    shortlist_push_listed(best, progress->compared.rows, progress->compared.keys,
                          progress->compared.len);
    return SHOAL_OK;
}

static enum shoal_err search_space(const struct hnsw *h, const struct index_space *space,
                                   const struct index_query *q, struct shortlist *best,
                                   struct errbuf *why)
{
    size_t ef = q->ef == 0 ? INDEX_EF_DEFAULT : q->ef;
    ef = ef < q->k ? q->k : ef;
    if (q->missed_max > 0) {
        return search_patiently(h, space, q, ef, best, why);
    }
    if (q->filter != NULL || space->progress != NULL) {
        return search_filtered(h, space, q, ef, best, why);
    }
    if (walk_cost(h, space, ef) >= (double)space->rows->rows) {
        space_scan(space, q->filter, best);
        return SHOAL_OK;
    }
    return hnsw_walk(h, space, ef, q->has_left_out ? q->left_out : UINT32_MAX, best, why);
}

static enum shoal_err hnsw_search(const void *state, const struct index_space *space,
                                  const struct index_query *q, struct shortlist *best,
                                  struct errbuf *why)
{
    const struct hnsw *h = state;
    if (h->sketches.rows == NULL || !space_takes_sketches(space)) {
        return search_space(h, space, q, best, why);
    }
    void *room = mem_aligned(sketch_rows_query_len(h->sketches.frame.dim));
    if (room == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    struct index_space sketched = *space;
    sketched.sketch = sketch_rows_prepare(&h->sketches, space->query, NULL, room);
    enum shoal_err rc = search_space(h, &sketched, q, best, why);
    mem_free(room);
    return rc;
}

static enum shoal_err hnsw_validate(const void *state, const struct index_rows *rows,
                                    struct errbuf *why)
{
    (void)rows;
    const struct hnsw *h = state;
    return hnsw_graph_validate(&h->graph, why);
}

static uint64_t hnsw_private_bytes(const void *state)
{
    const struct hnsw *h = state;
    return sizeof(*h) + walker_pool_bytes(h->pool);
}

const struct index_ops index__hnsw = {
    .name = "hnsw",
    .kind = INDEX_HNSW,
    .build = build,
    .rebuild = rebuild,
    .open = hnsw_open,
    .close = hnsw_close,
    .search = hnsw_search,
    .end = hnsw_walk_end,
    .validate = hnsw_validate,
    .private_bytes = hnsw_private_bytes,
};
