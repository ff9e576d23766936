#include "shard/search/pass.h"

#include "base/mem.h"
#include "shard/filter/filter_bind.h"
#include "shard/filter/filter_lookup.h"
#include "shard/search/groups.h"
#include "shard/search/winners.h"

#include <math.h>

/* The sample has a match for so many hits, and so many matches at least. */
#define HITS_PER_MATCH 4
#define MATCHES_MIN 4
/* A step ranks up to so many times the rows of the one before. */
#define GROWTH 4
/* A row of a pass costs about as much as so many in a scan of all payloads. */
#define ROW_COST 16
/* To judge a row by its id costs as much as to look an id up, or as so many bits of a bitmap. */
#define BITS_PER_ROW 1024
/* The pass for groups ends after so many times the hits that they hold. */
#define GROUPS_DEPTH_MAX 128

/* --- the first step --------------------------------------------------------------------------- */

/* The matches that a step aims at: two standard deviations more than it needs. */
static double aimed_at(double hits)
{
    return hits + (2 * sqrt(hits)) + 1;
}

static uint32_t groups_enough(const struct shard_query *q, const struct search_sequel *before)
{
    return before->depth > 0 ? before->groups_enough : q->groups.enough;
}

static double first_hits(const struct shard_query *q, uint32_t enough)
{
    return search__has_groups(q) ? (double)GROWTH * q->groups.limit * enough : aimed_at(q->k);
}

static double matching_share(const struct search_scope *s)
{
    return s->filter.is_lazy ? (double)s->filter.share : 1;
}

static uint32_t depth_of(double rows)
{
    return (uint32_t)fmin(rows, SEARCH_K_MAX);
}

void search__allow_lazy(const struct shard_query *q, const struct search_aim *aim,
                        struct filter_forms *forms)
{
    const double hits = first_hits(q, groups_enough(q, &aim->sequel));
    if (hits <= SEARCH_K_MAX) {
        forms->sample_matches = (uint32_t)fmax(hits / HITS_PER_MATCH, MATCHES_MIN);
        forms->sample_max = (uint32_t)(forms->sample_matches * (SEARCH_K_MAX / hits));
    }
}

bool search__excludes_lazily(const struct shard_query *q, uint64_t points,
                             struct filter_result *out)
{
    struct filter_ids candidates;
    const double excluded = (double)filter_excluded_ids(q->filter);
    const double all = (double)points;
    const double hits = first_hits(q, q->groups.enough);
    if (excluded == 0 || hits > excluded + (all / BITS_PER_ROW) ||
        excluded + hits > fmin(all / ROW_COST, SEARCH_K_MAX) || filter_needs_payload(q->filter) ||
        filter_candidates(q->filter, &candidates)) {
        return false;
    }
    *out = (struct filter_result){ .is_lazy = true, .share = (float)(1 - (excluded / all)) };
    return true;
}

uint32_t search__pass_depth(const struct search_scope *scope, const struct search_aim *aim)
{
    return aim->sequel.depth > 0
               ? aim->sequel.depth
               : depth_of(first_hits(scope->q, scope->q->groups.enough) / matching_share(scope));
}

/* --- what steps share ------------------------------------------------------------------------- */

enum shoal_err search__pass_prepare(struct search_pass *pass, const struct search_scope *scope,
                                    struct errbuf *why)
{
    if (pass->indexes != NULL || scope->ranking == SEARCH_BY_TEXT) {
        return SHOAL_OK;
    }
    const size_t len = scope->g->segments_len;
    pass->indexes = (struct index_progress **)mem_calloc(len + 1, sizeof(*pass->indexes));
    if (pass->indexes == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a search");
    }
    pass->indexes_len = len;
    return row_set_init(&pass->rejected, scope->g, why);
}

void search__pass_release(struct search_pass *pass)
{
    if (pass->indexes == NULL) {
        return;
    }
    for (size_t i = 0; i < pass->indexes_len; i++) {
        index_progress_free(pass->indexes[i]);
    }
    mem_free((void *)pass->indexes);
    row_set_release(&pass->rejected);
    *pass = (struct search_pass){ .indexes = NULL };
}

/* --- the next step ---------------------------------------------------------------------------- */

/* `groups` is NULL without any, here and below. */
static bool has_enough(const struct shard_query *q, const struct search_groups *groups,
                       size_t accepted)
{
    return accepted == q->k || (groups != NULL && search__groups_are_full(groups));
}

/* Groups may never fill, so they go on only while a step adds to them. */
static double next_for_groups(const struct search_plan *plan, const struct search_groups *groups)
{
    const struct shard_groups *q = &plan->scope->q->groups;
    const double most = GROUPS_DEPTH_MAX * (double)q->limit * q->size / matching_share(plan->scope);
    return groups->held > plan->before.groups_held ? fmin((double)GROWTH * plan->k, most) : 0;
}

/* By the share that has passed so far. Excluded ids are mostly the nearest, and end somewhere. */
static double next_for_filter(const struct search_plan *plan, size_t accepted)
{
    const struct shard_query *q = plan->scope->q;
    const double excluded = (double)filter_excluded_ids(q->filter);
    const double needed = aimed_at((double)(q->k - accepted)) / (double)(accepted + 1);
    const double next = plan->k * fmin(fmax(1 + needed, 2), GROWTH);
    if (accepted == 0 && excluded >= plan->k) {
        return excluded + aimed_at(q->k);
    }
    return fmin(next, (double)search__scope_len(plan->scope) / ROW_COST);
}

static struct search_outcome outcome_of(const struct search_step *step,
                                        const struct search_groups *groups, size_t accepted)
{
    const struct search_plan *plan = step->plan;
    if (has_enough(plan->scope->q, groups, accepted)) {
        return (struct search_outcome){ .repeat = SEARCH_DONE, .is_cut = groups != NULL };
    }
    if (step->ranked < plan->k) { /* No row is left. */
        return (struct search_outcome){ .repeat = SEARCH_DONE };
    }
    const double next = groups != NULL ? next_for_groups(plan, groups)
                                       : next_for_filter(plan, accepted);
    if (plan->k == SEARCH_K_MAX || next < plan->k + 1) { /* The coordinator completes groups. */
        return groups != NULL ? (struct search_outcome){ .repeat = SEARCH_DONE, .is_cut = true }
                              : (struct search_outcome){ .repeat = SEARCH_PASS_IS_TOO_LONG };
    }
    return (struct search_outcome){
        .repeat = SEARCH_TOO_FEW_ACCEPTED,
        .sequel = { .depth = depth_of(next),
                    .groups_enough = groups != NULL ? groups->enough : 0,
                    .groups_held = groups != NULL ? groups->held : 0,
                    .yardstick = plan->yardstick },
    };
}

/* --- judging ---------------------------------------------------------------------------------- */

/* Returns how many of the ranked rows are left. */
static size_t drop_rejected(struct search_step *step)
{
    struct scan_hit *hits = step->top.hits;
    size_t kept = 0;
    for (size_t i = 0; i < step->ranked; i++) {
        const struct row_place place = search_place(hits[i].row);
        hits[kept] = hits[i];
        kept += !row_set_has(&step->pass->rejected, &place);
    }
    return kept;
}

/* What judges the rows of one step. */
struct judges {
    struct store_txn *txn;
    const struct filter_bound *filter; /* NULL: every row matches */
    struct search_groups *groups;
};

static enum shoal_err judge_row(const struct generation *g, const struct judges *by,
                                const struct row_place *place, const struct state_seen *seen,
                                bool *is_accepted, struct errbuf *why)
{
    *is_accepted = true;
    if (by->filter != NULL) {
        const struct filter_point point = { seen->id, &g->schema, generation_spaces(g, place) };
        TRY(shard__matches(by->filter, &point, seen->payload, is_accepted, why));
    }
    return *is_accepted && by->groups != NULL
               ? search__groups_judge(by->groups, seen->payload, is_accepted, why)
               : SHOAL_OK;
}

static enum shoal_err judge_rows(struct search_step *step, const struct judges *by, size_t len,
                                 size_t *accepted, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    const bool reads_payloads = step->plan->reads_payloads;
    struct scan_hit *hits = step->top.hits;
    struct state_batch batch;
    *accepted = 0;
    for (size_t i = 0; i < len && !has_enough(s->q, by->groups, *accepted); i++) {
        if (i % STATE_BATCH_MAX == 0) {
            TRY(reads_payloads ? search__read_rows(s, by->txn, hits + i, len - i, &batch, why)
                               : search__name_rows(s, hits + i, len - i, &batch, why));
        }
        const struct row_place place = search_place(hits[i].row);
        bool is_accepted = false;
        TRY(judge_row(s->g, by, &place, &batch.seen[i % STATE_BATCH_MAX], &is_accepted, why));
        step->tally.payloads += reads_payloads;
        if (is_accepted) {
            hits[(*accepted)++] = hits[i];
        } else if (step->pass->rejected.parts != NULL) {
            row_set_add(&step->pass->rejected, &place);
        }
    }
    return SHOAL_OK;
}

enum shoal_err search__judge(struct search_step *step, size_t *accepted, struct errbuf *why)
{
    const struct search_scope *s = step->plan->scope;
    struct state *state = shard__state(s->shard);
    SCOPED(store_read_end) struct store_txn *txn = NULL;
    SCOPED(search__groups_end) struct search_groups groups = { .q = NULL };
    SCOPED(arena_release) struct arena arena;
    arena_init(&arena, FILTER_LOOKUP_BYTES_MAX);
    const size_t len = step->pass->rejected.len > 0 ? drop_rejected(step) : step->ranked;
    search__read_ahead(s, step->top.hits, len);
    TRY(store_read_begin(state_store(state), &txn, why));
    struct filter_bound filter;
    struct judges by = { .txn = txn };
    if (s->filter.is_lazy) {
        TRY(filter_bind(s->q->filter, state, txn, &arena, &filter, why));
        by.filter = &filter;
    }
    if (search__has_groups(s->q)) {
        const uint32_t enough = groups_enough(s->q, &step->plan->before);
        TRY(search__groups_begin(&groups, &s->q->groups, enough, state, txn, why));
        by.groups = &groups;
    }
    TRY(judge_rows(step, &by, len, accepted, why));
    step->outcome = outcome_of(step, by.groups, *accepted);
    return SHOAL_OK;
}
