#include "shard/segment/contrast.h"

#include "base/mem.h"
#include "base/order.h"
#include "base/scope.h"
#include "index/scan.h"
#include "shard/segment/recall.h"
#include "shard/segment/segment_file.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define QUESTIONS 64U
/* The score of a hit is nearly right even if some better rows are missed. */
#define PROBE_RECALL 0.9F
#define HIGH_QUANTILE 0.9

struct segment_contrast {
    const struct segment *segment;
    const struct segment_space *space;
    uint32_t effort; /* of a probe */
    float spread;    /* the mean square of the rows' distances from the centre */
    /* For each rank, quantiles of the flatness of the rows' hits. */
    float median[CONTRAST_RANK];
    float high[CONTRAST_RANK];
    float centre[];
};

/* For one query, the score of a hit is offset + scale x its flatness. Flatness is the hit's
 * distance as a share of the average one. Dot products have no zero, so there it is how far the hit
 * lies behind the average, for a query of length 1. */
struct scale {
    float offset;
    float scale;
};

static struct packed floats(const struct segment_contrast *c, const float *vector)
{
    return (struct packed){ .at = vector, .dim = c->space->index.dim, .element = ELEMENT_F32 };
}

static float to_centre(const struct segment_contrast *c, const float *vector)
{
    const enum distance d = c->space->index.distance;
    return scan_score(distance_is_cosine(d) ? DISTANCE_DOT : d, vector, floats(c, c->centre));
}

static struct scale scale_of(const struct segment_contrast *c, const float *query)
{
    const float centre = to_centre(c, query);
    if (distance_is_cosine(c->space->index.distance)) {
        return (struct scale){ .offset = 1, .scale = centre - 1 };
    }
    if (c->space->index.distance == DISTANCE_DOT) {
        const float length = sqrtf(scan_score(DISTANCE_DOT, query, floats(c, query)));
        return (struct scale){ .offset = centre, .scale = -length };
    }
    return (struct scale){ .scale = sqrtf((centre * centre) + c->spread) };
}

static float flatness_of(struct scale s, float score)
{
    const float flatness = (score - s.offset) / s.scale;
    return isfinite(flatness) ? flatness : 0; /* A vector of zeros has none. */
}

float contrast_flatness(const struct segment_contrast *c, const float *query, float score)
{
    return flatness_of(scale_of(c, query), score);
}

float contrast_worst_usual(const struct segment_contrast *c, const float *query, size_t rank,
                           float tolerance)
{
    assert(rank >= 1 && rank <= CONTRAST_RANK);
    float limit = INFINITY;
    /* Near copies spread the first hits of the rows, so a later rank may have the lower limit. */
    for (size_t i = rank - 1; i < CONTRAST_RANK; i++) {
        const float own = c->high[i] + (tolerance * (c->high[i] - c->median[i]));
        limit = own < limit ? own : limit;
    }
    const struct scale s = scale_of(c, query);
    return s.offset + (s.scale * limit);
}

/* `q` has the vector, and the row that is left out if there is one. */
static enum shoal_err probe(const struct segment_contrast *c, struct index_query q,
                            float scores[CONTRAST_RANK], struct errbuf *why)
{
    struct index_hit hits[CONTRAST_RANK + 1];
    size_t n = 0;
    q.k = CONTRAST_RANK + 1;
    q.ef = c->effort;
    q.nprobe = c->effort;
    q.no_rescore = segment_is_on_disk(c->segment, c->space->number);
    TRY(segment_search(c->segment, c->space->number, &q, hits, &n, why));
    const float none = distance_higher_is_better(c->space->index.distance) ? -INFINITY : INFINITY;
    for (size_t rank = 0, at = 0; rank < CONTRAST_RANK; rank++, at++) {
        at += at < n && q.has_left_out && hits[at].row == q.left_out;
        scores[rank] = at < n ? hits[at].score : none;
    }
    return SHOAL_OK;
}

enum shoal_err contrast_probe(const struct segment_contrast *c, const float *query, float *score,
                              struct errbuf *why)
{
    float scores[CONTRAST_RANK];
    TRY(probe(c, (struct index_query){ .vector = query }, scores, why));
    *score = scores[CONTRAST_RANK - 1];
    return SHOAL_OK;
}

/* --- measuring -------------------------------------------------------------------------------- */

static void find_centre(struct segment_contrast *c, const float *vectors)
{
    const size_t dim = c->space->index.dim;
    for (size_t i = 0; i < QUESTIONS * dim; i++) {
        c->centre[i % dim] += vectors[i] / QUESTIONS;
    }
    for (size_t i = 0; i < QUESTIONS; i++) {
        const float away = to_centre(c, vectors + (i * dim));
        c->spread += away * away / QUESTIONS;
    }
}

static enum shoal_err measure(struct segment_contrast *c, struct errbuf *why)
{
    const size_t dim = c->space->index.dim;
    SCOPED(mem_free) float *vectors = mem_array(QUESTIONS * dim, sizeof(*vectors));
    if (vectors == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to measure an index");
    }
    uint32_t rows[QUESTIONS];
    recall_draw_rows(c->segment, c->space, QUESTIONS, rows, vectors);
    find_centre(c, vectors);
    double flatness[CONTRAST_RANK][QUESTIONS];
    for (size_t i = 0; i < QUESTIONS; i++) {
        const struct index_query q = { .vector = vectors + (i * dim),
                                       .has_left_out = true,
                                       .left_out = rows[i] };
        const struct scale s = scale_of(c, q.vector);
        float scores[CONTRAST_RANK];
        TRY(probe(c, q, scores, why));
        for (size_t rank = 0; rank < CONTRAST_RANK; rank++) {
            flatness[rank][i] = (double)flatness_of(s, scores[rank]);
        }
    }
    for (size_t rank = 0; rank < CONTRAST_RANK; rank++) {
        qsort(flatness[rank], QUESTIONS, sizeof(double), order_f64);
        c->median[rank] = (float)flatness[rank][QUESTIONS / 2];
        c->high[rank] = (float)flatness[rank][(size_t)(HIGH_QUANTILE * QUESTIONS)];
    }
    return SHOAL_OK;
}

enum shoal_err contrast_of(const struct segment *s, uint32_t space,
                           const struct segment_contrast **out, struct errbuf *why)
{
    uint32_t i = 0;
    const bool has_space = segment__find_space(s, space, &i);
    assert(has_space && s->m.spaces[i].kind == VECTOR_DENSE);
    (void)has_space;
    struct segment_contrast *known = atomic_load_explicit(&s->spaces[i].contrast,
                                                          memory_order_acquire);
    *out = known;
    if (known != NULL) {
        return SHOAL_OK;
    }
    const struct index_config *index = &s->m.spaces[i].index;
    SCOPED(mem_free)
    struct segment_contrast *c = mem_calloc(1, sizeof(*c) + (index->dim * sizeof(float)));
    if (c == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to measure an index");
    }
    const struct recall_curve *curve = &s->spaces[i].recall;
    float expected = 0;
    c->segment = s;
    c->space = &s->m.spaces[i];
    c->effort = recall_effort_for(index->kind, curve, CONTRAST_RANK, PROBE_RECALL, &expected);
    TRY(measure(c, why));
    *out = atomic_compare_exchange_strong(&s->spaces[i].contrast, &known, c) ? TAKE(c) : known;
    return SHOAL_OK;
}

/* --- storing ---------------------------------------------------------------------------------- */

#define SAVED_FROM offsetof(struct segment_contrast, spread)

static size_t saved_len(const struct segment_space *space)
{
    return offsetof(struct segment_contrast, centre) - SAVED_FROM +
           (space->index.dim * sizeof(float));
}

enum shoal_err contrast_save(const struct segment_contrast *c, struct buf *out)
{
    return buf_append(out, (const char *)c + SAVED_FROM, saved_len(c->space));
}

enum shoal_err contrast_load(struct segment *s, uint32_t space, struct slice saved,
                             struct errbuf *why)
{
    uint32_t i = 0;
    if (!segment__find_space(s, space, &i) || saved.len != saved_len(&s->m.spaces[i])) {
        return segment__unfit(s, why, "contrast", "it has another length");
    }
    struct segment_contrast *c = mem_calloc(1, sizeof(*c) + saved.len);
    TRY_ALLOC(c);
    c->segment = s;
    c->space = &s->m.spaces[i];
    memcpy((char *)c + SAVED_FROM, saved.data, saved.len);
    atomic_store(&s->spaces[i].contrast, c);
    return SHOAL_OK;
}
