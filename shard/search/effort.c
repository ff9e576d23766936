#include "shard/search/effort.h"

#include "shard/search/share.h"
#include "shard/segment/contrast.h"
#include "shard/segment/recall.h"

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

bool search__names_effort(const struct search_scope *s)
{
    const struct search_params *p = &s->q->params;
    return p->ef != 0 || p->nprobe != 0 || s->options.ef != 0 || s->options.nprobe != 0 ||
           search__stated_recall(s) > 0;
}

float search__promised_recall(const struct search_scope *s)
{
    const float stated = search__stated_recall(s);
    return stated > 0 || search__names_effort(s) ? stated : EFFORT_RECALL_DEFAULT;
}

enum effort_class search__effort_class(const struct search_plan *plan)
{
    if (plan->is_patient) {
        return EFFORT_PATIENT;
    }
    return search__stated_recall(plan->scope) > 0 ? EFFORT_STATED : EFFORT_DEFAULT;
}

/* --- feedback --------------------------------------------------------------------------------- */

/* Whether nothing but the effort for its recall decides what the search finds. */
static bool is_plain(const struct search_plan *plan)
{
    const struct search_scope *s = plan->scope;
    const struct search_params *p = &s->q->params;
    const float recall = search__promised_recall(s);
    return recall > 0 && recall < 1 && filter_is_empty(s->q->filter) &&
           plan->limit <= EFFORT_K_MAX && !s->q->has_threshold && !p->ignore_codes &&
           !p->no_rescore && p->oversampling == 0 && !p->indexed_only && !(p->miss_weight > 1) &&
           !search__has_groups(s->q);
}

/* The rows that a plan compares without an index. */
static uint64_t rows_scanned(const struct search_plan *plan)
{
    uint64_t rows = 0;
    for (size_t i = 0; i < plan->reads_len; i++) {
        rows += search__is_indexed(plan, &plan->reads[i]) ? 0 : plan->reads[i].rows.allowed_len;
    }
    for (size_t i = 0; i < plan->chunks_len; i++) {
        if (generation_chunk_counts(plan->scope->g, i, plan->scope->q->space)) {
            rows += search__chunk_rows(plan->scope, i).allowed_len;
        }
    }
    return rows;
}

bool search__gives_feedback(const struct search_plan *plan)
{
    return is_plain(plan) && rows_scanned(plan) <= search__scope_len(plan->scope) / FEW_SCANNED;
}

static float factor_of(const struct search_plan *plan, enum effort_class of)
{
    return shard__effort_factor(plan->scope->shard, plan->scope->q->space, of, plan->limit);
}

/* The effort as live recall has corrected it. A search that is not plain gets only an increase,
 * since no sample would show what a decrease costs it. No increase goes beyond the end of the
 * curves, where more effort hardly finds more. A patient search has its factor on patience. */
static uint32_t corrected_effort(const struct search_plan *plan, enum index_kind kind, float effort)
{
    const enum effort_class of = search__effort_class(plan);
    const float factor = of == EFFORT_PATIENT ? 1 : factor_of(plan, of);
    const float most = fmaxf(effort, (float)recall_effort(kind, RECALL_STEPS - 1));
    const float own = effort * search__share_of_effort(plan);
    return (uint32_t)ceilf(fminf(own * (is_plain(plan) ? factor : fmaxf(factor, 1)), most));
}

/* --- curves ----------------------------------------------------------------------------------- */

/* Hits beyond the curves may lie in other clusters than the first, and need any effort. Twice the
 * rows bring about as many hits as are still missing, so lists check themselves by that. */
static float late_hits_max(const struct search_plan *plan, float recall)
{
    return recall_is_extrapolated(plan->k) ? 1 - recall : 0;
}

void search__stated_effort(const struct search_plan *plan, struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    const float wanted = search__stated_recall(s);
    const enum index_kind kind = read->index;
    if (wanted <= 0 || s->space.kind == VECTOR_SPARSE || kind == INDEX_FLAT) {
        return;
    }
    struct index_query *iq = &read->query;
    const struct recall_curve *curve = segment_recall(s->g->segments[read->segment].segment,
                                                      s->q->space);
    const float aim = fminf(1 - ((1 - wanted) * STATED_MISSES),
                            recall_greatest(curve, plan->limit));
    float expected = 0;
    float effort = (float)recall_effort_for(kind, curve, plan->limit, aim, &expected);
    if (wanted >= 1 || aim < wanted || effort == 0) { /* No sample shows that nothing is missed. */
        iq->exact = true;
        return;
    }
    if (kind == INDEX_IVF_FLAT) {
        effort = recall_nprobe_for(curve, plan->limit, aim);
        expected = aim;
    } else { /* A narrow walk stays in the first cluster, which suits only stored rows. */
        effort = fmaxf(effort, EF_MISSES / (1 - fminf(wanted, EF_RECALL_MAX)));
    }
    iq->ef = iq->nprobe = corrected_effort(plan, kind, effort);
    iq->late_hits_max = late_hits_max(plan, wanted);
    read->stated_effort = iq->ef;
    read->measured_recall = expected;
}

/* The least effort that was measured to find RECALL_DEFAULT. 0: nothing was measured, or no effort
 * finds as much. */
static uint32_t measured_effort(const struct search_plan *plan, const struct segment *segment)
{
    float expected = 0;
    return recall_effort_for(INDEX_HNSW, segment_recall(segment, plan->scope->q->space),
                             plan->limit, RECALL_DEFAULT, &expected);
}

/* The effort in lists for a search that names none, or one for a graph: then the recall is about
 * what a graph of sentences has with it. 0: nothing was measured. */
static uint32_t lists_effort(const struct search_plan *plan, const struct segment *segment,
                             uint32_t ef)
{
    const struct recall_curve *curve = segment_recall(segment, plan->scope->q->space);
    if (!recall_is_measured(curve)) {
        return 0;
    }
    if (ef == 0) {
        float nprobe = recall_nprobe_for(curve, plan->limit, RECALL_DEFAULT_LISTS);
        if (plan->depth < (float)plan->limit && plan->depth >= (float)RECALL_DEPTH_MIN) {
            /* A shard's share of many hits needs no less than was measured for fewer. */
            const float least = recall_nprobe_for(curve, RECALL_DEPTH_MIN, RECALL_DEFAULT_LISTS);
            nprobe = fmaxf(nprobe, least / search__share_of_effort(plan));
        }
        return corrected_effort(plan, INDEX_IVF_FLAT, nprobe);
    }
    const float wanted = fminf(1 - (EF_MISSES / (float)(ef < EF_LEAST ? EF_LEAST : ef)),
                               EF_RECALL_MAX);
    float expected = 0;
    const uint32_t effort = recall_effort_for(INDEX_IVF_FLAT, curve, plan->limit, wanted,
                                              &expected);
    return effort != 0 ? effort : recall_effort(INDEX_IVF_FLAT, RECALL_STEPS - 1);
}

void search__lists_effort(const struct search_plan *plan, const struct segment *segment,
                          struct index_query *iq)
{
    iq->nprobe = lists_effort(plan, segment, iq->ef);
    iq->late_hits_max = late_hits_max(plan, RECALL_DEFAULT);
}

/* The effort where none was asked for, in a segment with `live` of all `rows`: the default, or what
 * was measured to be needed if that is more. Of the k best, a segment with a share of the rows has
 * that share, and a small graph gives more for the same effort. recall@10 where half of 100,000
 * rows (GloVe) lie in one segment and half in ten, beside .936 where all lie in one: with the
 * default in each .978, at several times the cost; with the default times the share to the power
 * .75 .89, and .4 .936. What was measured on the segment itself shrinks less. */
uint32_t search__graph_effort(const struct search_plan *plan, const struct segment *segment,
                              uint64_t live, uint64_t rows)
{
    const uint32_t measured = segment != NULL ? measured_effort(plan, segment) : 0;
    const double share = (double)live / (double)rows;
    const double ef = fmax(INDEX_EF_DEFAULT * pow(share, 0.4), measured * pow(share, 0.2));
    const uint32_t corrected = corrected_effort(plan, INDEX_HNSW, (float)floor(ef));
    return corrected < EF_LEAST ? EF_LEAST : corrected;
}

/* --- patience --------------------------------------------------------------------------------- */

static bool may_be_patient(const struct search_scope *s)
{
    return s->space.kind == VECTOR_DENSE && !s->q->params.exact && search__promised_recall(s) > 0;
}

bool search__begins_patient(const struct search_scope *s)
{
    return s->q->params.miss_weight > 1 && may_be_patient(s);
}

/* Patience grows with the root of what may not be missed, so the factor counts twice. Each segment
 * looks for all hits and begins anew: it can only judge by the hits that it finds itself. */
void search__be_patient(const struct search_plan *plan, struct index_query *iq)
{
    const struct search_scope *s = plan->scope;
    const float factor = factor_of(plan, EFFORT_PATIENT);
    const float weight = fmaxf(s->q->params.miss_weight, 1) * factor * factor;
    iq->missed_max = (1 - search__promised_recall(s)) / weight;
    iq->k = iq->k > SEARCH_PATIENT_K_MIN ? iq->k : SEARCH_PATIENT_K_MIN;
}

/* Whether the hits show that CONTRAST_RANK of all rows have this score or a better one. A filter
 * leaves only its share of these. A search for fewer hits is judged by those. */
static bool has_hits_within(const struct search_scope *s, const struct topk *top, float worst)
{
    const uint64_t share = CONTRAST_RANK * search__scope_len(s) / s->g->points;
    size_t lacking = share < top->len ? share : top->len;
    lacking += lacking == 0;
    for (size_t i = top->len; i-- > 0 && lacking > 0;) {
        lacking -= !distance_better(top->distance, worst, top->hits[i].score);
    }
    return lacking == 0;
}

/* As contrast_worst_usual has it. For a stated recall it is 1 up to .95, and 0 at .99. */
static float tolerance_of(const struct search_scope *s)
{
    const float stated = search__stated_recall(s);
    if (stated == 0) {
        return TOLERANCE_DEFAULT;
    }
    const float misses = (1 - stated) / (1 - EFFORT_RECALL_DEFAULT);
    return misses >= 1 ? 1 : fmaxf(1 + (logf(misses) / logf(MISSES_PER_TOLERANCE)), -1);
}

enum shoal_err search__is_unlike(const struct search_plan *plan, const struct topk *top, bool *out,
                                 struct errbuf *why)
{
    const struct search_scope *s = plan->scope;
    *out = false;
    const struct segment *segment = plan->yardstick.segment;
    if (plan->is_patient || segment == NULL || !may_be_patient(s)) {
        return SHOAL_OK;
    }
    const struct segment_contrast *contrast = NULL;
    TRY(contrast_of(segment, s->q->space, &contrast, why));
    const size_t rank = s->is_narrowed || plan->k > CONTRAST_RANK ? CONTRAST_RANK : plan->k;
    const float worst = contrast_worst_usual(contrast, plan->vector, rank, tolerance_of(s));
    *out = !has_hits_within(s, top, worst);
    if (*out && s->is_narrowed) { /* The filter may be why. An index sees to that by itself. */
        float score = 0;
        TRY(contrast_probe(contrast, plan->vector, &score, why));
        *out = distance_better(top->distance, worst, score);
    }
    return SHOAL_OK;
}
