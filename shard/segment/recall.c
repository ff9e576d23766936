#include "shard/segment/recall.h"

#include "base/mem.h"
#include "base/rand.h"
#include "index/scan.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>

/* Questions of one curve: at 10 hits each, a share is known to about one part in a hundred. */
#define QUESTIONS 128
/* Nothing found better than this is worth more effort. */
#define ENOUGH 0.9985f
/* Below, a scan costs as little as a walk. */
#define ROWS_MIN 2048u
/* All questions are compared with about so many bytes of vectors at a time, which stay in the first
 * level of the cache meanwhile. */
#define CACHED_BYTES (24u * 1024)
/* The disk is asked for one such window of vectors while the one before it is compared. */
#define WINDOW_BYTES (8u << 20)
static const uint32_t depths[RECALL_DEPTHS] = { RECALL_DEPTH_MIN, 100 };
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

#define DEPTH_MAX depths[RECALL_DEPTHS - 1]

struct asked_row {
    uint32_t row;               /* an ordinal */
    size_t position;            /* of that row among the stored vectors */
    float *vector;              /* in `vectors` of the measuring */
    struct topk nearest;        /* one more than its greatest depth, since it finds itself */
    float worst[RECALL_DEPTHS]; /* the score of the last true neighbour */
};

struct measuring {
    const struct segment *s;
    const struct segment_space *space;
    const atomic_bool *cancel;
    size_t depth; /* So many neighbours are found for the first `deep` questions. */
    size_t deep;
    struct packed stored;
    size_t row_bytes;
    struct asked_row asked[QUESTIONS];
    float *vectors;         /* QUESTIONS x dim */
    struct scan_hit *truth; /* QUESTIONS x (depth + 1) */
    struct index_hit *hits; /* DEPTH_MAX + 1 */
};

static bool is_canceled(const struct measuring *m)
{
    return m->cancel != NULL && atomic_load_explicit(m->cancel, memory_order_relaxed);
}

void recall_draw_rows(const struct segment *s, const struct segment_space *space, size_t len,
                      uint32_t *rows, float *vectors)
{
    struct rand_seeded rand;
    const struct segment_manifest *info = segment_info(s);
    struct packed own = segment_dense_vectors(s, space->number);
    uint32_t words = 0;
    rand_seeded_init(&rand, info->id);
    for (size_t i = 0; i < len; i++) {
        do {
            rows[i] = (uint32_t)rand_below(&rand.source, info->rows);
        } while (segment_vector(s, space->number, rows[i], &words) == NULL);
        segment_read_vector_ahead(s, space->number, rows[i]);
    }
    for (size_t i = 0; i < len; i++) {
        own.at = segment_vector(s, space->number, rows[i], &words);
        packed_open(own, 1, space->index.distance, vectors + i * own.dim);
    }
}

static void draw_questions(struct measuring *m)
{
    const struct index_config *index = &m->space->index;
    uint32_t rows[QUESTIONS];
    recall_draw_rows(m->s, m->space, QUESTIONS, rows, m->vectors);
    for (size_t i = 0; i < QUESTIONS; i++) {
        struct asked_row *q = &m->asked[i];
        uint32_t len;
        const char *own = segment_vector(m->s, m->space->number, rows[i], &len);
        q->row = rows[i];
        q->position = (size_t)(own - (const char *)m->stored.at) / m->row_bytes;
        q->vector = m->vectors + i * index->dim;
        const size_t k = i < m->deep ? m->depth : depths[0];
        topk_init(&q->nearest, index->distance, m->truth + i * (m->depth + 1), k + 1);
    }
}

/* Of `len` rows from `first` on, how many the space has. */
static size_t rows_from(const struct measuring *m, size_t first, size_t len)
{
    const size_t left = first < m->space->rows ? m->space->rows - first : 0;
    return left < len ? left : len;
}

static void read_ahead(const struct measuring *m, size_t first, size_t len)
{
    len = rows_from(m, first, len);
    if (len > 0) {
        mem_read_ahead(packed_from(m->stored, first).at, len * m->row_bytes);
    }
}

/* Leaves the neighbours alone in `nearest`, without the question's own row. */
static void note_neighbours(struct asked_row *q)
{
    struct scan_hit *hits = q->nearest.hits;
    topk_finish(&q->nearest);
    const size_t len = --q->nearest.len;
    size_t own = 0;
    while (own < len && hits[own].row != q->position) {
        own++;
    }
    memmove(hits + own, hits + own + 1, (len - own) * sizeof(*hits));
    for (size_t depth = 0; depth < RECALL_DEPTHS && depths[depth] <= len; depth++) {
        q->worst[depth] = hits[depths[depth] - 1].score;
    }
}

/* Reads the vectors once and in order for all questions, since they may not fit in memory. */
static enum shoal_err find_truth(struct measuring *m, struct errbuf *why)
{
    const size_t block = (CACHED_BYTES / m->row_bytes + 8) / 8 * 8;
    const size_t window = (WINDOW_BYTES / (block * m->row_bytes) + 1) * block;
    read_ahead(m, 0, window);
    for (size_t first = 0; first < m->space->rows; first += block) {
        if (is_canceled(m)) {
            return err_set(why, SHOAL_ECANCELED, "the build was canceled");
        }
        if (first % window == 0) {
            read_ahead(m, first + window, window);
        }
        const struct packed from = packed_from(m->stored, first);
        const size_t len = rows_from(m, first, block);
        for (size_t i = 0; i < QUESTIONS; i++) {
            scan_rows(&m->asked[i].nearest, m->asked[i].vector, from, len, first, NULL);
        }
    }
    for (size_t i = 0; i < QUESTIONS; i++) {
        note_neighbours(&m->asked[i]);
    }
    return SHOAL_OK;
}

/* Adds how many true neighbours the index finds. A row as good as the last of them counts. */
static enum shoal_err ask(const struct measuring *m, const struct asked_row *asked, size_t depth,
                          uint32_t effort, size_t *found, struct errbuf *why)
{
    const size_t k = depths[depth];
    const struct index_query q = { .vector = asked->vector,
                                   .k = k + 1,
                                   .ef = effort,
                                   .nprobe = effort,
                                   .has_left_out = true,
                                   .left_out = asked->row };
    size_t n = 0;
    size_t met = 0;
    enum shoal_err rc = segment_search(m->s, m->space->number, &q, m->hits, &n, why);
    for (size_t i = 0; i < n; i++) {
        met += m->hits[i].row != asked->row &&
               !distance_better(m->space->index.distance, asked->worst[depth], m->hits[i].score);
    }
    *found += met < k ? met : k;
    return rc;
}

/* Share found at one step. */
static enum shoal_err measure_step(struct measuring *m, size_t depth, uint32_t effort, float *out,
                                   struct errbuf *why)
{
    size_t found = 0;
    for (size_t i = 0; i < questions[depth]; i++) {
        enum shoal_err rc = ask(m, &m->asked[i], depth, effort, &found, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    *out = (float)found / (float)(questions[depth] * depths[depth]);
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

static void measuring_release(struct measuring *m)
{
    mem_free(m->truth);
    mem_free(m->hits);
    mem_free(m->vectors);
}
SCOPE_VALUE(struct measuring, measuring_release);

/* Draws the questions, and finds their neighbours. The caller has set the members up to `deep`. */
static enum shoal_err measuring_begin(struct measuring *m, struct errbuf *why)
{
    m->stored = segment_dense_vectors(m->s, m->space->number);
    m->row_bytes = m->stored.dim * element_size(m->stored.element);
    m->truth = mem_array(QUESTIONS * (m->depth + 1), sizeof(*m->truth));
    m->hits = mem_array(DEPTH_MAX + 1u, sizeof(*m->hits));
    m->vectors = mem_array((size_t)QUESTIONS * m->stored.dim, sizeof(*m->vectors));
    if (m->truth == NULL || m->hits == NULL || m->vectors == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to measure recall");
    }
    draw_questions(m);
    return find_truth(m, why);
}

enum shoal_err recall_measure(const struct segment *s, uint32_t space, const atomic_bool *cancel,
                              struct recall_curve *out, struct errbuf *why)
{
    *out = (struct recall_curve){ 0 };
    SCOPED(measuring_release)
    struct measuring m = { .s = s,
                           .space = segment_manifest_space(segment_info(s), space),
                           .cancel = cancel,
                           .depth = DEPTH_MAX,
                           .deep = questions[RECALL_DEPTHS - 1] };
    if (m.space == NULL || m.space->kind != VECTOR_DENSE || m.space->index.kind == INDEX_FLAT ||
        m.space->rows < ROWS_MIN) {
        return SHOAL_OK;
    }
    TRY(measuring_begin(&m, why));
    for (size_t depth = 0; depth < RECALL_DEPTHS; depth++) {
        TRY(measure_depth(&m, depth, out->found[depth], why));
    }
    return SHOAL_OK;
}

enum shoal_err recall_each_question(const struct segment *s, uint32_t space, uint32_t neighbours,
                                    const atomic_bool *cancel, recall_question_fn *each, void *arg,
                                    struct errbuf *why)
{
    SCOPED(measuring_release)
    struct measuring m = { .s = s,
                           .space = segment_manifest_space(segment_info(s), space),
                           .cancel = cancel,
                           .depth = neighbours,
                           .deep = QUESTIONS };
    assert(m.space->rows > neighbours);
    TRY(measuring_begin(&m, why));
    for (size_t i = 0; i < QUESTIONS; i++) {
        TRY(each(arg, m.asked[i].vector, m.asked[i].nearest.hits));
    }
    return SHOAL_OK;
}

/* --- choosing --------------------------------------------------------------------------------- */

static size_t depth_for(uint32_t k)
{
    size_t depth = 0;
    while (depth + 1 < RECALL_DEPTHS && depths[depth] < k) {
        depth++;
    }
    return depth;
}

bool recall_is_extrapolated(uint32_t k)
{
    return k > DEPTH_MAX;
}

static float share_at(const uint16_t *found, size_t step)
{
    return (float)found[step] / 65535.0f;
}

float recall_greatest(const struct recall_curve *c, uint32_t k)
{
    const uint16_t *found = c->found[depth_for(k)];
    size_t best = 0;
    for (size_t step = 1; step < RECALL_STEPS; step++) {
        best = found[step] > found[best] ? step : best;
    }
    return share_at(found, best);
}

float recall_found_with(enum index_kind kind, const struct recall_curve *c, uint32_t k,
                        uint32_t effort)
{
    float found = 0;
    for (size_t step = 0; step < RECALL_STEPS && recall_effort(kind, step) <= effort; step++) {
        found = fmaxf(found, share_at(c->found[depth_for(k)], step));
    }
    return found;
}

/* The first step that found as much, or RECALL_STEPS. */
static size_t step_for(const uint16_t *found, float recall)
{
    size_t step = 0;
    while (step < RECALL_STEPS && (found[step] == 0 || share_at(found, step) < recall)) {
        step++;
    }
    return step;
}

/* Returns how many times the measured effort k hits need. Beyond the curves a graph needs as much
 * more as there are hits. Lists need less, since each further one has many of them. */
static float growth_for(enum index_kind kind, uint32_t k)
{
    const float times = recall_is_extrapolated(k) ? (float)k / (float)DEPTH_MAX : 1;
    return kind == INDEX_HNSW ? times : sqrtf(times);
}

uint32_t recall_effort_for(enum index_kind kind, const struct recall_curve *c, uint32_t k,
                           float recall, float *expected)
{
    const size_t depth = depth_for(k);
    const size_t step = step_for(c->found[depth], recall);
    if (step == RECALL_STEPS) {
        return 0;
    }
    const float effort = ceilf((float)recall_effort(kind, step) * growth_for(kind, k));
    *expected = share_at(c->found[depth], step);
    return effort <= INDEX_EF_MAX ? (uint32_t)effort : 0;
}

static float nprobe_on_curve(const uint16_t *found, float recall)
{
    const size_t step = step_for(found, recall);
    if (step == RECALL_STEPS) {
        return (float)nprobes[RECALL_STEPS - 1];
    }
    if (step == 0 || found[step - 1] == 0) {
        return (float)nprobes[step];
    }
    /* The curve bends down, so a straight line between two steps errs towards more effort. */
    const float below = share_at(found, step - 1);
    const float part = (recall - below) / (share_at(found, step) - below);
    return (float)nprobes[step - 1] + part * (float)(nprobes[step] - nprobes[step - 1]);
}

float recall_nprobe_for(const struct recall_curve *c, uint32_t k, float recall)
{
    return nprobe_on_curve(c->found[depth_for(k)], recall) * growth_for(INDEX_IVF_FLAT, k);
}

/* --- live recall ------------------------------------------------------------------------------ */

uint32_t recall_first_sample(const struct segment *s)
{
    return atomic_load_explicit(&s->first_sample, memory_order_relaxed);
}

void recall_note_sample(struct segment *s, uint32_t number)
{
    if (recall_first_sample(s) == 0) {
        atomic_store_explicit(&s->first_sample, number, memory_order_relaxed);
    }
}
