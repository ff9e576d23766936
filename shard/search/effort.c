#include "shard/search/effort.h"

#include "shard/search/share.h"
#include "shard/segment/contrast.h"
#include "shard/segment/recall.h"
#include "shard/segment/remote_recall.h"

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
/* Likewise for a remote segment, by the default recall too. No live recall corrects it. */
#define REMOTE_MISSES 0.5F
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

struct effort_kind search__effort_kind(const struct search_plan *plan)
{
    const struct search_scope *s = plan->scope;
    const enum effort_class by_curve = search__stated_recall(s) > 0 ? EFFORT_STATED
                                                                    : EFFORT_DEFAULT;
    return (struct effort_kind){ .flow = plan->purpose.flow,
                                 .space = s->q->space,
                                 .k = plan->limit,
                                 .of = plan->is_patient ? EFFORT_PATIENT : by_curve,
                                 .share = s->q->share,
                                 .recall = search__promised_recall(s) };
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

/* A search that is not plain gets no discount, since no sample would show what that costs it. */
void search__take_advice(struct search_plan *plan, const struct search_aim *aim)
{
    if (aim->purpose.trial_factor > 0) {
        plan->advice = (struct effort_advice){ .factor = aim->purpose.trial_factor };
        return;
    }
    const struct effort_kind kind = search__effort_kind(plan);
    plan->advice = effort_feedback_advise(shard__feedback(plan->scope->shard), &kind);
    if (aim->is_hard || !is_plain(plan)) {
        plan->advice = (struct effort_advice){ .factor = plan->advice.factor };
    }
}

/* `segment` may be NULL. A patient search has its factor on patience. */
static float factor_in(const struct search_plan *plan, const struct segment *segment)
{
    const uint32_t first_sample = segment == NULL ? 0 : recall_first_sample(segment);
    return plan->is_patient ? 1 : effort_advice_factor(&plan->advice, first_sample);
}

/* The effort as live recall has corrected it. No increase goes beyond the end of the curves, where
 * more effort hardly finds more. */
static uint32_t corrected_effort(const struct search_plan *plan, const struct segment *segment,
                                 enum index_kind kind, float effort)
{
    const float most = fmaxf(effort, (float)recall_effort(kind, RECALL_STEPS - 1));
    const float own = effort * search__share_of_effort(plan);
    return (uint32_t)ceilf(fminf(own * factor_in(plan, segment), most));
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
    const struct segment *segment = s->g->segments[read->segment].segment;
    const struct recall_curve *curve = segment_recall(segment, s->q->space);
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
    iq->ef = iq->nprobe = corrected_effort(plan, segment, kind, effort);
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

static float recall_of_ef(uint32_t ef)
{
    return fminf(1 - (EF_MISSES / (float)(ef < EF_LEAST ? EF_LEAST : ef)), EF_RECALL_MAX);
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
        return corrected_effort(plan, segment, INDEX_IVF_FLAT, nprobe);
    }
    const float wanted = recall_of_ef(ef);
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
    const uint32_t corrected = corrected_effort(plan, segment, INDEX_HNSW, (float)floor(ef));
    return corrected < EF_LEAST ? EF_LEAST : corrected;
}

/* A named effort stands for the recall that it has in the local segment, whose lists find more. */
float search__remote_misses(const struct search_plan *plan, const struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    const struct index_query *iq = &read->query;
    const float promised = search__promised_recall(s);
    if (promised > 0) {
        return (1 - promised) * REMOTE_MISSES;
    }
    const struct recall_curve *curve = segment_recall(s->g->segments[read->segment].segment,
                                                      s->q->space);
    const float local = iq->nprobe != 0
                            ? recall_found_with(INDEX_IVF_FLAT, curve, plan->limit, iq->nprobe)
                            : recall_of_ef(iq->ef);
    return fmaxf(1 - local, REMOTE_MISSES_MIN);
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
    const float factor = plan->advice.factor;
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

static enum shoal_err is_unlike(const struct search_plan *plan,
                                const struct segment_contrast *contrast, const struct topk *top,
                                bool *out, struct errbuf *why)
{
    const struct search_scope *s = plan->scope;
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

static bool has_discount(const struct search_plan *plan)
{
    for (size_t i = 0; i < plan->reads_len; i++) {
        if (factor_in(plan, plan->scope->g->segments[plan->reads[i].segment].segment) < 1) {
            return true;
        }
    }
    return false;
}

/* A trial shows what its effort finds, so it is never repeated. */
enum shoal_err search__judge_query(const struct search_plan *plan, const struct topk *top,
                                   struct search_outcome *outcome, struct errbuf *why)
{
    const struct search_scope *s = plan->scope;
    const struct segment *segment = plan->yardstick.segment;
    if (plan->is_patient || plan->purpose.trial_factor > 0 || segment == NULL ||
        !may_be_patient(s)) {
        return SHOAL_OK;
    }
    const struct segment_contrast *contrast = NULL;
    bool needs_patience = false;
    TRY(contrast_of(segment, s->q->space, &contrast, why));
    TRY(is_unlike(plan, contrast, top, &needs_patience, why));
    if (needs_patience) {
        outcome->repeat = SEARCH_QUERY_IS_UNLIKE;
        return SHOAL_OK;
    }
    if (top->len > 0) {
        outcome->hardness = contrast_flatness(contrast, plan->vector, top->hits[0].score);
    }
    if (outcome->hardness > plan->advice.hardness_max && has_discount(plan)) {
        outcome->repeat = SEARCH_QUERY_IS_HARD;
    }
    return SHOAL_OK;
}
