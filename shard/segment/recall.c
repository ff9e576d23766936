#include "shard/segment/recall.h"

#include "base/mem.h"
#include "base/rand.h"

#include <assert.h>
#include <inttypes.h>

/* Questions of one curve: at 10 hits each, a share is known to about one part in a hundred. */
#define QUESTIONS 128
/* Nothing found better than this is worth more effort. */
#define ENOUGH 0.9985f
/* Below, a scan costs as little as a walk. */
#define ROWS_MIN 2048u
static const uint32_t depths[RECALL_DEPTHS] = { 10, 100 };
/* More hits tell as much with fewer questions. */
static const uint32_t questions[RECALL_DEPTHS] = { QUESTIONS, QUESTIONS / 4 };

static const uint32_t efs[RECALL_STEPS] = { 12,  16,  24,  32,  48,  64,   96,   128,
                                            192, 256, 384, 512, 768, 1024, 1536, 2048 };
static const uint32_t nprobes[RECALL_STEPS] = { 1,  2,  3,  4,  6,  8,   12,  16,
                                                24, 32, 48, 64, 96, 128, 192, 256 };

uint32_t recall_effort(enum index_kind kind, size_t step)
{
    assert(step < RECALL_STEPS);
    return kind == INDEX_IVF_FLAT ? nprobes[step] : efs[step];
}

bool recall_is_measured(const struct recall_curve *c)
{
    for (size_t step = 0; step < RECALL_STEPS; step++) {
        if (c->found[0][step] != 0) {
            return true;
        }
    }
    return false;
}

/* --- measuring -------------------------------------------------------------------------------- */

struct measuring {
    const struct segment *s;
    const struct segment_space *space;
    const atomic_bool *cancel;
    uint32_t asked[QUESTIONS]; /* ordinals */
    struct index_hit *truth;   /* QUESTIONS x the greatest depth */
    struct index_hit *hits;    /* the greatest depth, and the row that is asked for */
    float *vector;             /* room for one */
};

#define DEPTH_MAX depths[RECALL_DEPTHS - 1]

static bool is_canceled(const struct measuring *m)
{
    return m->cancel != NULL && atomic_load_explicit(m->cancel, memory_order_relaxed);
}

/* The k nearest of a row but itself. Effort 0: by a scan. */
static enum shoal_err ask(const struct measuring *m, uint32_t row, size_t k, uint32_t effort,
                          struct index_hit *hits, size_t *n_out, struct errbuf *why)
{
    uint32_t len;
    const struct index_config *index = &m->space->index;
    const struct packed stored = { .at = segment_vector(m->s, m->space->number, row, &len),
                                   .dim = index->dim,
                                   .element = index->element };
    packed_open(stored, 1, index->distance, m->vector);
    const struct index_query q = { .vector = m->vector,
                                   .k = k + 1,
                                   .ef = effort,
                                   .nprobe = effort,
                                   .exact = effort == 0,
                                   .has_left_out = true,
                                   .left_out = row };
    size_t n = 0;
    enum shoal_err rc = segment_search(m->s, m->space->number, &q, m->hits, &n, why);
    size_t kept = 0;
    for (size_t i = 0; i < n && kept < k; i++) {
        if (m->hits[i].row != row) {
            hits[kept++] = m->hits[i];
        }
    }
    *n_out = rc == SHOAL_OK ? kept : 0;
    return rc;
}

/* Rows that have a vector in the space. */
static void draw_rows(struct measuring *m)
{
    struct rand_seeded rand;
    const struct segment_manifest *info = segment_info(m->s);
    rand_seeded_init(&rand, info->id);
    for (size_t i = 0; i < QUESTIONS;) {
        m->asked[i] = (uint32_t)rand_below(&rand.source, info->rows);
        uint32_t len;
        i += segment_vector(m->s, m->space->number, m->asked[i], &len) != NULL;
    }
}

static enum shoal_err find_truth(struct measuring *m, struct errbuf *why)
{
    for (size_t i = 0; i < QUESTIONS; i++) {
        size_t n = 0;
        if (is_canceled(m)) {
            return err_set(why, SHOAL_ECANCELED, "the build was canceled");
        }
        const size_t k = i < questions[RECALL_DEPTHS - 1] ? DEPTH_MAX : depths[0];
        enum shoal_err rc = ask(m, m->asked[i], k, 0, m->truth + i * DEPTH_MAX, &n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        assert(n == k);
    }
    return SHOAL_OK;
}

/* How many of the first `k` true hits are among `n` found. A row as good as the k-th counts. */
static size_t count_found(const struct measuring *m, const struct index_hit *truth, size_t k,
                          const struct index_hit *hits, size_t n)
{
    const float worst = truth[k - 1].score;
    size_t found = 0;
    for (size_t i = 0; i < n; i++) {
        found += hits[i].score == worst ||
                 distance_better(m->space->index.distance, hits[i].score, worst);
    }
    return found < k ? found : k;
}

/* Share found at one step. */
static enum shoal_err measure_step(struct measuring *m, size_t depth, uint32_t effort, float *out,
                                   struct errbuf *why)
{
    const size_t k = depths[depth];
    size_t found = 0;
    for (size_t i = 0; i < questions[depth]; i++) {
        size_t n = 0;
        enum shoal_err rc = ask(m, m->asked[i], k, effort, m->hits, &n, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        found += count_found(m, m->truth + i * DEPTH_MAX, k, m->hits, n);
    }
    *out = (float)found / (float)(questions[depth] * k);
    return SHOAL_OK;
}

static enum shoal_err measure_depth(struct measuring *m, size_t depth, uint16_t *found,
                                    struct errbuf *why)
{
    const size_t k = depths[depth];
    float share = 0;
    for (size_t step = 0; step < RECALL_STEPS && share < ENOUGH; step++) {
        const uint32_t effort = recall_effort(m->space->index.kind, step);
        if (m->space->index.kind == INDEX_HNSW && effort < k) {
            continue;
        }
        if (is_canceled(m)) {
            return err_set(why, SHOAL_ECANCELED, "the build was canceled");
        }
        enum shoal_err rc = measure_step(m, depth, effort, &share, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        found[step] = (uint16_t)(share * 65535.0f);
    }
    return SHOAL_OK;
}

enum shoal_err recall_measure(const struct segment *s, uint32_t space, const atomic_bool *cancel,
                              struct recall_curve *out, struct errbuf *why)
{
    *out = (struct recall_curve){ 0 };
    struct measuring m = { .s = s,
                           .space = segment_manifest_space(segment_info(s), space),
                           .cancel = cancel };
    if (m.space == NULL || m.space->kind != VECTOR_DENSE || m.space->index.kind == INDEX_FLAT ||
        m.space->rows < ROWS_MIN) {
        return SHOAL_OK;
    }
    m.truth = mem_array((size_t)QUESTIONS * DEPTH_MAX, sizeof(*m.truth));
    m.hits = mem_array(DEPTH_MAX + 1u, sizeof(*m.hits));
    m.vector = mem_array(m.space->index.dim, sizeof(*m.vector));
    enum shoal_err rc = SHOAL_OK;
    if (m.truth == NULL || m.hits == NULL || m.vector == NULL) {
        rc = err_set(why, SHOAL_ENOMEM, "out of memory to measure recall");
        goto done;
    }
    draw_rows(&m);
    rc = find_truth(&m, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    for (size_t depth = 0; depth < RECALL_DEPTHS; depth++) {
        rc = measure_depth(&m, depth, out->found[depth], why);
        if (rc != SHOAL_OK) {
            goto done;
        }
    }
done:
    mem_free(m.truth);
    mem_free(m.hits);
    mem_free(m.vector);
    return rc;
}

/* --- choosing --------------------------------------------------------------------------------- */

uint32_t recall_effort_for(enum index_kind kind, const struct recall_curve *c, uint32_t k,
                           float recall, float *expected)
{
    size_t depth = 0;
    while (depth + 1 < RECALL_DEPTHS && depths[depth] < k) {
        depth++;
    }
    for (size_t step = 0; step < RECALL_STEPS; step++) {
        const float found = (float)c->found[depth][step] / 65535.0f;
        if (c->found[depth][step] == 0 || found < recall) {
            continue;
        }
        /* More hits than were looked at need as much more of HNSW's effort. */
        uint64_t effort = recall_effort(kind, step);
        if (kind == INDEX_HNSW && k > depths[depth]) {
            effort = effort * k / depths[depth];
        }
        *expected = found;
        return effort <= INDEX_EF_MAX ? (uint32_t)effort : 0;
    }
    return 0;
}
