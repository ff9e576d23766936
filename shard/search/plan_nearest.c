/* Plans a search for nearness to one vector: the way and the effort in each segment. nearest.c
 * carries it out. */
#include "shard/search/effort.h"
#include "shard/search/plan.h"
#include "shard/search/share.h"
#include "shard/segment/recall.h"
#include "shard/segment/segment_remote.h"
#include "shard/upkeep/build_budget.h"

#include <math.h>
#include <sys/param.h>

/* Up to so many matching rows of a segment no walk is cheaper than comparing them all
 * (index/hnsw/hnsw.c reckons the same way, from twice as many on). */
#define SCAN_ROWS_MAX 4096U
/* Beyond so many components in all, the matching rows are compared sooner by codes of four bits. */
#define SCAN_COMPONENTS_MAX (1U << 18)
/* With at most one dead row in so many, a segment is searched among all its rows for a few hits
 * more than asked, and the dead are left out afterwards: a filtered walk costs a quarter more, for
 * a single dead row too. */
#define FEW_DEAD 16U
/* Rows beyond the k best that are rescored together. */
#define SPARE_CANDIDATES(k) ((2 * (size_t)(k)) + 16)

static const struct segment_space *space_in(const struct search_scope *s, size_t segment)
{
    return segment_manifest_space(segment_info(s->g->segments[segment].segment), s->q->space);
}

/* --- vectors ---------------------------------------------------------------------------------- */

/* Whether rescore.c can stand in for the segment's own rescoring. Coarser codes need more
 * candidates than it keeps. */
static bool may_leave_rescoring(const struct search_scope *s, size_t segment)
{
    const struct segment_space *space = space_in(s, segment);
    return space != NULL && space->index.kind == INDEX_IVF_FLAT &&
           space->index.codec == INDEX_CODEC_RABITQ4;
}

static bool rescores_together(const struct search_scope *s)
{
    const struct search_params *p = &s->q->params;
    const bool is_plain = s->space.kind == VECTOR_DENSE && !s->is_narrowed && !p->exact &&
                          !p->ignore_codes && !p->no_rescore && p->oversampling == 0;
    if (!is_plain || generation_is_remote(s->g) ||
        !build_budget_lacks_cache(shard__config(s->shard)->budget)) {
        return false;
    }
    for (size_t i = 0; i < s->g->segments_len; i++) {
        if (may_leave_rescoring(s, i)) {
            return true;
        }
    }
    return false;
}

/* --- the way ---------------------------------------------------------------------------------- */

/* Whether the matching rows of a segment are so few that their vectors are compared. The index
 * compares all listed rows by their codes, which loses next to nothing with four bits. */
static bool has_few_matches(const struct search_scope *s, const struct search_read *read)
{
    const struct index_filter *rows = &read->rows;
    if (!s->is_narrowed || s->space.kind != VECTOR_DENSE ||
        search__is_whole_tenant(s, read->segment) || rows->allowed_len > SCAN_ROWS_MAX) {
        return false;
    }
    if (rows->listed == NULL || rows->allowed_len * s->space.dim <= SCAN_COMPONENTS_MAX) {
        return true;
    }
    const struct segment_space *space = space_in(s, read->segment);
    return space == NULL || space->index.codec != INDEX_CODEC_RABITQ4;
}

/* Whether the segment has a graph of the tenant whose rows the filter lets through, or some of
 * whose. */
static bool find_tenant(const struct search_scope *s, struct search_read *read)
{
    const struct segment *segment = s->g->segments[read->segment].segment;
    return s->is_narrowed && s->filter.tenants != 0 && s->space.kind == VECTOR_DENSE &&
           segment_info(segment)->tenants == s->filter.tenants && !read->query.exact &&
           !read->query.ignore_codes && read->rows.listed == NULL &&
           segment_find_tenant(segment, s->q->space, s->space.distance,
                               field_value_slice(&s->filter.tenant), &read->tenant);
}

static void choose_way(const struct search_plan *plan, struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    if (find_tenant(s, read)) {
        read->way = SEARCH_WAY_TENANT_GRAPH;
    } else if (search__is_whole_tenant(s, read->segment)) {
        read->way = SEARCH_WAY_NONE;
    } else if (!read->query.exact) {
        read->way = SEARCH_WAY_INDEX;
    } else if (s->q->shared_scan != NULL && s->space.kind == VECTOR_DENSE && !plan->is_pass) {
        read->way = SEARCH_WAY_SHARED_SCAN;
    } else {
        read->way = SEARCH_WAY_SCAN;
    }
}

/* --- the effort ------------------------------------------------------------------------------- */

/* An effort that a caller names is meant for the rows that match. */
static uint32_t widen(const struct search_scope *s, uint32_t effort, uint32_t most)
{
    return s->filter.is_lazy ? (uint32_t)fminf((float)effort / s->filter.share, (float)most)
                             : effort;
}

/* What the query asks of a segment, whichever way it is read. */
static void ask_segment(const struct search_plan *plan, const struct search_aim *aim,
                        struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    const bool must_compare = has_few_matches(s, read) ||
                              segment_is_spoilt(s->g->segments[read->segment].segment);
    struct index_query *iq = &read->query;
    iq->vector = plan->vector;
    iq->k = plan->k;
    iq->prepared = s->q->prepared;
    iq->no_rescore = s->q->params.no_rescore;
    iq->exact = s->q->params.exact || must_compare || !search__index_fits(s, read->segment);
    iq->codes_suffice = aim->purpose.is_sample && !must_compare;
    iq->nprobe = widen(s, iq->nprobe, INDEX_NLIST_MAX);
    if (read->index == INDEX_HNSW) { /* Lists take ef for a recall. */
        iq->ef = widen(s, iq->ef, INDEX_EF_MAX);
    }
    if (!iq->exact) {
        search__stated_effort(plan, read);
    }
    if (!iq->exact && plan->is_patient) {
        search__be_patient(plan, iq);
    } else {
        read->resumes = plan->is_pass && s->space.kind == VECTOR_DENSE;
    }
}

/* By the effort that the segment's share of the rows asks for. Of the k best it has about the same
 * share, so it is first asked for two deviations more than that, at half the effort. */
static void share_graph(const struct search_plan *plan, struct search_read *read,
                        uint64_t sealed_rows)
{
    const struct segment_view *v = &plan->scope->g->segments[read->segment];
    const double expected = (double)read->query.k * (double)v->live / (double)sealed_rows;
    const uint32_t few = 1 + (uint32_t)ceil(expected + (2 * sqrt(expected)));
    read->query.ef = search__graph_effort(plan, v->segment, v->live, sealed_rows);
    if (few < read->query.k && !plan->is_patient) {
        read->first_k = few;
        read->first_ef = MAX(read->query.ef / 2, few);
    }
}

/* For a read of the whole segment: the effort that it needs, where none was asked for, and what
 * saves work in it. */
static void tune_read(const struct search_plan *plan, struct search_read *read,
                      uint64_t sealed_rows)
{
    const struct search_scope *s = plan->scope;
    const struct segment_view *v = &s->g->segments[read->segment];
    struct index_query *iq = &read->query;
    if (read->index == INDEX_IVF_FLAT && iq->nprobe == 0) {
        search__lists_effort(plan, v->segment, iq);
    }
    if (read->index == INDEX_HNSW && iq->ef == 0 && !iq->exact) {
        if (s->is_narrowed) {
            iq->ef = search__graph_effort(plan, v->segment, 1, 1);
        } else {
            share_graph(plan, read, sealed_rows);
        }
    }
    if (plan->candidates_len > 0 && may_leave_rescoring(s, read->segment)) {
        iq->no_rescore = true;
        iq->spare_hits = plan->candidates_len - plan->k;
    }
    read->takes_worst = read->index == INDEX_IVF_FLAT && s->space.kind == VECTOR_DENSE &&
                        !plan->is_patient;
    read->looks_past_dead = !s->is_narrowed && v->alive != NULL && !iq->exact &&
                            segment_info(v->segment)->rows - v->live <= v->live / FEW_DEAD;
}

/* Rows that a filter lists and those of a small tenant are all compared, whatever the effort is. */
static void note_yardstick(struct search_plan *plan, const struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    const struct segment *segment = s->g->segments[read->segment].segment;
    const size_t rows = read->rows.allowed_len;
    if (rows > plan->yardstick.rows && read->rows.listed == NULL &&
        (!s->is_narrowed || rows > SCAN_ROWS_MAX) && search__is_indexed(plan, read) &&
        recall_is_measured(segment_recall(segment, s->q->space))) {
        plan->yardstick = (struct search_yardstick){ segment, rows };
    }
}

/* --- remote segments -------------------------------------------------------------------------- */

/* Even few matching rows are compared by their codes, since each vector would cost a request. */
static void plan_remote(struct search_plan *plan, struct search_read *read)
{
    const struct search_scope *s = plan->scope;
    const struct search_params *p = &s->q->params;
    const struct segment *segment = s->g->segments[read->segment].segment;
    struct index_query *iq = &read->query;
    iq->vector = plan->vector;
    iq->k = plan->k;
    iq->exact = p->exact || p->ignore_codes || search__stated_recall(s) >= 1 ||
                !search__index_fits(s, read->segment);
    if (iq->exact) {
        return;
    }
    read->way = SEARCH_WAY_RANGES;
    read->misses = search__remote_misses(plan, read);
    if (plan->is_patient) {
        search__be_patient(plan, iq);
    }
    const size_t rows = read->rows.allowed_len;
    if (rows > plan->yardstick.rows && (!s->is_narrowed || rows > SCAN_ROWS_MAX) &&
        segment_has_remote_curve(segment, s->q->space)) {
        plan->yardstick = (struct search_yardstick){ segment, rows };
    }
}

/* --- all segments ----------------------------------------------------------------------------- */

void search__plan_nearest(struct search_plan *plan, const struct search_aim *aim)
{
    const struct search_scope *s = plan->scope;
    search__take_share(plan);
    plan->is_patient = aim->is_patient || aim->purpose.tries_patience || search__begins_patient(s);
    search__take_advice(plan, aim);
    plan->yardstick = aim->sequel.yardstick;
    const size_t spare = !aim->rescores_in_segments && rescores_together(s)
                             ? SPARE_CANDIDATES(plan->k)
                             : 0;
    const size_t asked = MAX(plan->k, SEARCH_PATIENT_K_MIN);
    plan->candidates_len = spare > 0 ? plan->k + spare : 0;
    plan->read_hits_max = asked + SEARCH_SPARE_HITS(asked) + spare;
    uint64_t sealed_rows = 0;
    for (size_t i = 0; i < s->g->segments_len; i++) {
        sealed_rows += s->g->segments[i].live;
    }
    for (size_t i = 0; i < s->g->segments_len; i++) {
        struct search_read *read = search__add_read(plan, i);
        if (read == NULL) {
            continue;
        }
        if (s->space.kind == VECTOR_DENSE && segment_is_remote(s->g->segments[i].segment)) {
            plan_remote(plan, read);
            continue;
        }
        ask_segment(plan, aim, read);
        choose_way(plan, read);
        if (read->way != SEARCH_WAY_TENANT_GRAPH) {
            tune_read(plan, read, sealed_rows);
        } else if (read->query.ef == 0) {
            read->query.ef = search__graph_effort(plan, NULL, read->rows.allowed_len,
                                                  s->matched.len);
        }
        note_yardstick(plan, read);
    }
}
