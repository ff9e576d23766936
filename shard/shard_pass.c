/* A pass: a search that takes the next best rows until enough of them are accepted.
 *
 * A lazy filter (filter_rows.h), excluded ids and groups (shard_groups.c) can only judge a row once
 * it is ranked. So the search ranks all rows that may match, and shard_winners.c judges them in
 * their order. If too few are accepted, the next step ranks more. The dense indexes continue where
 * they were (index/progress.h), and a row that was rejected is not read again. Sparse vectors,
 * scorers and growing rows are ranked anew, and texts are also judged anew.
 *
 * Where matches lie far from the query, a pass would soon cost more than to test every row. It
 * then ends, and the search is repeated with an eager filter. So it never returns fewer hits. */
#include "shard/shard_search.h"

#include "base/mem.h"
#include "shard/filter/filter_lookup.h"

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

/* The matches that a step aims at: two standard deviations more than it needs. */
static double aimed_at(double hits)
{
    return hits + (2 * sqrt(hits)) + 1;
}

static double first_hits(const struct search *s)
{
    const struct shard_groups *groups = &s->q->groups;
    return search_has_groups(s) ? (double)GROWTH * groups->limit * groups->enough
                                : aimed_at(s->wanted);
}

void search__allow_lazy(const struct search *s, struct filter_forms *forms)
{
    const double hits = first_hits(s);
    if (s->tries == 0 && hits <= SEARCH_K_MAX) {
        forms->sample_matches = (uint32_t)fmax(hits / HITS_PER_MATCH, MATCHES_MIN);
        forms->sample_max = (uint32_t)(forms->sample_matches * (SEARCH_K_MAX / hits));
    }
}

bool search__excludes_lazily(struct search *s)
{
    struct filter_ids candidates;
    const struct filter *f = s->q->filter;
    const double excluded = (double)filter_excluded_ids(f);
    const double points = (double)s->g->points;
    const double hits = first_hits(s);
    if (s->tries > 0 || excluded == 0 || hits > excluded + (points / BITS_PER_ROW) ||
        excluded + hits > fmin(points / ROW_COST, SEARCH_K_MAX) || filter_needs_payload(f) ||
        filter_candidates(f, &candidates)) {
        return false;
    }
    s->trace.share = (float)(1 - (excluded / points));
    return true;
}

static void set_depth(struct search *s, double rows)
{
    s->pass.q.k = s->k = (uint32_t)fmin(rows, SEARCH_K_MAX);
    s->depth = (float)s->k;
}

enum shoal_err search__begin_pass(struct search *s, struct errbuf *why)
{
    struct search_pass *p = &s->pass;
    if (search_is_pass(s) || (!search_is_lazy(s) && !search_has_groups(s))) {
        return SHOAL_OK;
    }
    p->q = *s->q;
    p->q.share = 0;
    s->q = &p->q;
    set_depth(s, first_hits(s) / (search_is_lazy(s) ? (double)s->trace.share : 1));
    if (s->q->text.key.len > 0) { /* Each step has its own generation. */
        return SHOAL_OK;
    }
    p->indexes = (struct index_progress **)mem_calloc(s->g->segments_len + 1, sizeof(*p->indexes));
    return p->indexes == NULL ? err_set(why, SHOAL_ENOMEM, "out of memory for a search")
                              : row_set_init(&p->rejected, s->g, why);
}

/* Groups may never fill, so they go on only while a step adds to them. */
static double next_for_groups(struct search *s)
{
    const double share = search_is_lazy(s) ? (double)s->trace.share : 1;
    const double most = GROUPS_DEPTH_MAX * (double)s->q->groups.limit * s->q->groups.size / share;
    const bool has_gained = s->pass.groups.held > s->pass.held_before;
    s->pass.held_before = s->pass.groups.held;
    return has_gained ? fmin((double)GROWTH * s->k, most) : 0;
}

/* By the share that has passed so far. Excluded ids are mostly the nearest, and end somewhere. */
static double next_for_filter(const struct search *s, size_t accepted)
{
    const double rows = (double)(s->filtered ? s->matched.len : s->g->points);
    const double excluded = (double)filter_excluded_ids(s->q->filter);
    const double needed = aimed_at((double)(s->wanted - accepted)) / (double)(accepted + 1);
    const double next = s->k * fmin(fmax(1 + needed, 2), GROWTH);
    if (accepted == 0 && excluded >= s->k) {
        return excluded + aimed_at(s->wanted);
    }
    return fmin(next, rows / ROW_COST);
}

bool search__continue(struct search *s, size_t ranked, size_t accepted)
{
    if (!search_is_pass(s) || (ranked < s->k && !search__has_enough(s, accepted))) {
        return false; /* No row is left. */
    }
    s->plan->is_cut = search_has_groups(s);
    if (search__has_enough(s, accepted)) {
        return false;
    }
    const double next = search_has_groups(s) ? next_for_groups(s) : next_for_filter(s, accepted);
    if (s->k == SEARCH_K_MAX || next < s->k + 1) {
        s->lost += !search_has_groups(s); /* The coordinator completes groups. */
        return false;
    }
    set_depth(s, next);
    s->pass.steps++;
    s->tenant_graphs = 0;
    *s->plan = (struct shard_plan){ .matched = s->plan->matched };
    mem_free(TAKE(s->scratch));
    return true;
}

void search__end_pass(struct search *s)
{
    for (size_t i = 0; s->pass.indexes != NULL && i < s->g->segments_len; i++) {
        index_progress_free(s->pass.indexes[i]);
    }
    mem_free((void *)s->pass.indexes);
    row_set_release(&s->pass.rejected);
    arena_release(&s->pass.groups.arena);
}

uint32_t search__widen_effort(const struct search *s, uint32_t effort, uint32_t most)
{
    return search_is_lazy(s) ? (uint32_t)fminf((float)effort / s->trace.share, (float)most)
                             : effort;
}
