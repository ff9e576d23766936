/* The effort of a search in each segment.
 *
 * A query or its collection may name ef or nprobe, and gets just that. Every other search is
 * promised a recall, stated or the default, and three things keep the promise:
 *
 *     the curve   the effort that the segment's own rows needed for it (segment/recall.h)
 *     feedback    a factor on that effort, by what real searches have missed (effort_feedback.h)
 *     patience    a search for which the curve says nothing goes on until no more hits come
 *                 (index/patience.h)
 *
 * A search is repeated with patience if its hits show that the query is unlike the rows
 * (segment/contrast.h). One with a miss_weight is patient at once, since it needs a recall that the
 * few questions of a curve cannot measure. */
#include "shard/effort_feedback.h"
#include "shard/segment/contrast.h"
#include "shard/segment/recall.h"
#include "shard/shard_search.h"

#include <math.h>

/* Of a segment where nobody asked for another. */
#define EF_LEAST 10U
/* By what a search goes where nobody asked for an effort or a recall, so that it finds .95: a
 * segment's curve is measured with few questions, and may say .02 too much. */
#define RECALL_DEFAULT 0.97F
/* Questions are farther from passages than these from each other, which the curve is measured with:
 * where it says .97, lists of sentences find .95 for questions, and .97 where it says .98. A graph
 * has its default effort at least. Live recall corrects both (effort_feedback.h). */
#define RECALL_DEFAULT_LISTS 0.98F
/* For both reasons a stated recall goes by this part of the misses that it allows. */
#define STATED_MISSES ((1 - RECALL_DEFAULT_LISTS) / (1 - EFFORT_RECALL_DEFAULT))
/* A graph misses about so many of its ef nearest rows; a curve is not measured beyond this. */
#define EF_MISSES 1.3F
#define EF_RECALL_MAX 0.998F
/* A search that scans more than one row in so many says too little about the indexes. */
#define FEW_SCANNED 4U
/* A search that may miss so many times less than the default tolerates one step less contrast. */
#define MISSES_PER_TOLERANCE 5.0F
/* Among sentences (MiniLM), questions find .96 at a tolerance of 1 to 1.5, .95 up to 2, and .91
 * beyond. A third of them lie beyond 1, and all together find .97 without a repetition. */
#define TOLERANCE_DEFAULT 2.0F

bool search__names_effort(const struct search *s)
{
    const struct search_params *p = &s->q->params;
    return p->ef != 0 || p->nprobe != 0 || s->options.ef != 0 || s->options.nprobe != 0 ||
           search__wanted_recall(s->q, &s->options) > 0;
}

float search__promised_recall(const struct search *s)
{
    const float stated = search__wanted_recall(s->q, &s->options);
    return stated > 0 || search__names_effort(s) ? stated : EFFORT_RECALL_DEFAULT;
}

enum effort_class search__effort_class(const struct search *s)
{
    if (s->is_patient) {
        return EFFORT_PATIENT;
    }
    return search__wanted_recall(s->q, &s->options) > 0 ? EFFORT_STATED : EFFORT_DEFAULT;
}

/* --- feedback --------------------------------------------------------------------------------- */

/* Whether nothing but the effort for its recall decides what the search finds. */
static bool is_plain(const struct search *s)
{
    const struct search_params *p = &s->q->params;
    const float recall = search__promised_recall(s);
    return recall > 0 && recall < 1 && filter_is_empty(s->q->filter) && s->q->k <= EFFORT_K_MAX &&
           !s->q->has_threshold && !p->ignore_codes && !p->no_rescore && p->oversampling == 0 &&
           !p->indexed_only && !(p->miss_weight > 1) && !search_has_groups(s);
}

bool search__gives_feedback(const struct search *s)
{
    return is_plain(s) && s->plan->scanned <= s->plan->matched / FEW_SCANNED;
}

/* The effort as live recall has corrected it. A search that is not plain gets only an increase,
 * since no sample would show what a decrease costs it. No increase goes beyond the end of the
 * curves, where more effort hardly finds more. A patient search has its factor on patience. */
static uint32_t corrected_effort(const struct search *s, enum index_kind kind, float effort)
{
    const enum effort_class of = search__effort_class(s);
    const float factor = of == EFFORT_PATIENT ? 1 : shard__effort_factor(s->shard, s->q, of);
    const float most = fmaxf(effort, (float)recall_effort(kind, RECALL_STEPS - 1));
    const float own = effort * search__share_of_effort(s);
    return (uint32_t)ceilf(fminf(own * (is_plain(s) ? factor : fmaxf(factor, 1)), most));
}

/* --- curves ----------------------------------------------------------------------------------- */

/* Hits beyond the curves may lie in other clusters than the first, and need any effort. Twice the
 * rows bring about as many hits as are still missing, so lists check themselves by that. */
static float late_hits_max(const struct search *s, float recall)
{
    return recall_is_extrapolated(s->k) ? 1 - recall : 0;
}

void search__stated_effort(struct search *s, const struct segment *segment, float wanted,
                           struct index_query *iq)
{
    const struct segment_space *space = segment_manifest_space(segment_info(segment), s->q->space);
    if (space == NULL || space->index.kind == INDEX_FLAT) {
        return;
    }
    const enum index_kind kind = space->index.kind;
    const struct recall_curve *curve = segment_recall(segment, s->q->space);
    const float aim = fminf(1 - ((1 - wanted) * STATED_MISSES), recall_greatest(curve, s->q->k));
    float expected = 0;
    float effort = (float)recall_effort_for(kind, curve, s->q->k, aim, &expected);
    if (wanted >= 1 || aim < wanted || effort == 0) { /* No sample shows that nothing is missed. */
        iq->exact = true;
        return;
    }
    if (kind == INDEX_IVF_FLAT) {
        effort = recall_nprobe_for(curve, s->q->k, aim);
        expected = aim;
    } else { /* A narrow walk stays in the first cluster, which suits only stored rows. */
        effort = fmaxf(effort, EF_MISSES / (1 - fminf(wanted, EF_RECALL_MAX)));
    }
    iq->ef = iq->nprobe = corrected_effort(s, kind, effort);
    iq->late_hits_max = late_hits_max(s, wanted);
    struct shard_plan *p = s->plan;
    p->recall = p->effort == 0 || expected < p->recall ? expected : p->recall;
    p->effort = iq->ef > p->effort ? iq->ef : p->effort;
}

/* The least effort that was measured to find RECALL_DEFAULT. 0: nothing was measured, or no effort
 * finds as much. */
static uint32_t measured_effort(const struct search *s, const struct segment *segment)
{
    float expected = 0;
    return recall_effort_for(INDEX_HNSW, segment_recall(segment, s->q->space), s->q->k,
                             RECALL_DEFAULT, &expected);
}

/* The effort in lists for a search that names none, or one for a graph: then the recall is about
 * what a graph of sentences has with it. 0: nothing was measured. */
static uint32_t lists_effort(const struct search *s, const struct segment *segment, uint32_t ef)
{
    const struct recall_curve *curve = segment_recall(segment, s->q->space);
    if (!recall_is_measured(curve)) {
        return 0;
    }
    if (ef == 0) {
        float nprobe = recall_nprobe_for(curve, s->q->k, RECALL_DEFAULT_LISTS);
        if (s->depth < (float)s->q->k && s->depth >= (float)RECALL_DEPTH_MIN) {
            /* A shard's share of many hits needs no less than was measured for fewer. */
            const float least = recall_nprobe_for(curve, RECALL_DEPTH_MIN, RECALL_DEFAULT_LISTS);
            nprobe = fmaxf(nprobe, least / search__share_of_effort(s));
        }
        return corrected_effort(s, INDEX_IVF_FLAT, nprobe);
    }
    const float wanted = fminf(1 - (EF_MISSES / (float)(ef < EF_LEAST ? EF_LEAST : ef)),
                               EF_RECALL_MAX);
    float expected = 0;
    const uint32_t effort = recall_effort_for(INDEX_IVF_FLAT, curve, s->q->k, wanted, &expected);
    return effort != 0 ? effort : recall_effort(INDEX_IVF_FLAT, RECALL_STEPS - 1);
}

void search__lists_effort(const struct search *s, const struct segment *segment,
                          struct index_query *iq)
{
    iq->nprobe = lists_effort(s, segment, iq->ef);
    iq->late_hits_max = late_hits_max(s, RECALL_DEFAULT);
}

/* The effort where none was asked for, in a segment with `live` of all `rows`: the default, or what
 * was measured to be needed if that is more. Of the k best, a segment with a share of the rows has
 * that share, and a small graph gives more for the same effort. recall@10 where half of 100,000
 * rows (GloVe) lie in one segment and half in ten, beside .936 where all lie in one: with the
 * default in each .978, at several times the cost; with the default times the share to the power
 * .75 .89, and .4 .936. What was measured on the segment itself shrinks less. */
uint32_t search__graph_effort(const struct search *s, const struct segment *segment, uint64_t live,
                              uint64_t rows)
{
    const uint32_t measured = segment != NULL ? measured_effort(s, segment) : 0;
    const double share = (double)live / (double)rows;
    const double ef = fmax(INDEX_EF_DEFAULT * pow(share, 0.4), measured * pow(share, 0.2));
    const uint32_t corrected = corrected_effort(s, INDEX_HNSW, (float)floor(ef));
    return corrected < EF_LEAST ? EF_LEAST : corrected;
}

/* --- patience --------------------------------------------------------------------------------- */

static bool may_be_patient(const struct search *s)
{
    return s->space.kind == VECTOR_DENSE && !s->q->params.exact && search__promised_recall(s) > 0;
}

bool search__begins_patient(const struct search *s)
{
    return s->q->params.miss_weight > 1 && may_be_patient(s);
}

/* Patience grows with the root of what may not be missed, so the factor counts twice. Each segment
 * looks for all hits and begins anew: it can only judge by the hits that it finds itself. */
void search__be_patient(const struct search *s, struct index_query *iq)
{
    if (iq->exact) {
        return;
    }
    const float factor = shard__effort_factor(s->shard, s->q, EFFORT_PATIENT);
    const float weight = fmaxf(s->q->params.miss_weight, 1) * factor * factor;
    iq->missed_max = (1 - search__promised_recall(s)) / weight;
    iq->k = iq->k > SEARCH_PATIENT_K_MIN ? iq->k : SEARCH_PATIENT_K_MIN;
    iq->progress = NULL;
}

/* Whether the hits show that CONTRAST_RANK of all rows have this score or a better one. A filter
 * leaves only its share of these. A search for fewer hits is judged by those. */
static bool has_hits_within(const struct search *s, float worst)
{
    const uint64_t share = CONTRAST_RANK * s->plan->matched / s->g->points;
    size_t lacking = share < s->top.len ? share : s->top.len;
    lacking += lacking == 0;
    for (size_t i = s->top.len; i-- > 0 && lacking > 0;) {
        lacking -= !distance_better(s->top.distance, worst, s->top.hits[i].score);
    }
    return lacking == 0;
}

/* As contrast_worst_usual has it. For a stated recall it is 1 up to .95, and 0 at .99. */
static float tolerance_of(const struct search *s)
{
    const float stated = search__wanted_recall(s->q, &s->options);
    if (stated == 0) {
        return TOLERANCE_DEFAULT;
    }
    const float misses = (1 - stated) / (1 - EFFORT_RECALL_DEFAULT);
    return misses >= 1 ? 1 : fmaxf(1 + (logf(misses) / logf(MISSES_PER_TOLERANCE)), -1);
}

enum shoal_err search__needs_patience(const struct search *s, bool *out, struct errbuf *why)
{
    *out = false;
    const struct segment *segment = s->judge;
    if (s->is_patient || segment == NULL || !may_be_patient(s)) {
        return SHOAL_OK;
    }
    const struct segment_contrast *contrast = NULL;
    TRY(contrast_of(segment, s->q->space, &contrast, why));
    const size_t rank = s->filtered || s->k > CONTRAST_RANK ? CONTRAST_RANK : s->k;
    const float worst = contrast_worst_usual(contrast, s->vector, rank, tolerance_of(s));
    *out = !has_hits_within(s, worst);
    if (*out && s->filtered) { /* The filter may be why. An index sees to that by itself. */
        float score = 0;
        TRY(contrast_probe(contrast, s->vector, &score, why));
        *out = distance_better(s->top.distance, worst, score);
    }
    return SHOAL_OK;
}
