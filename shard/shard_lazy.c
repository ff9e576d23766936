/* A search under a lazy filter (filter_rows.h). It ranks the rows that may match, and tests the
 * best of them in their order until k have passed (shard_winners.c).
 *
 * How many it ranks follows from the share of a sample that matches. If too few of them pass, as
 * when the matches lie far from the query, the next try is four times as wide. The sample must then
 * have four times the matches, and since it is bounded, a later try decides every row. So a lazy
 * search never returns fewer hits than an eager one. */
#include "shard/shard_search.h"

#include <math.h>

/* The sample has a match for so many hits, and so many matches at least. */
#define HITS_PER_MATCH 4
#define MATCHES_MIN 8

/* The matches that a try aims at: three standard deviations more than it needs. */
static double hits_aimed_at(const struct search *s)
{
    return (s->wanted + 3 * sqrt(s->wanted) + 2) * pow(4, s->tries);
}

void search__allow_lazy(const struct search *s, struct filter_forms *forms)
{
    const double hits = hits_aimed_at(s);
    if (hits <= SEARCH_K_MAX) {
        forms->sample_matches = (uint32_t)fmax(hits / HITS_PER_MATCH, MATCHES_MIN);
        forms->sample_max = (uint32_t)(forms->sample_matches * (SEARCH_K_MAX / hits));
    }
}

void search__widen(struct search *s)
{
    if (search_is_lazy(s)) {
        s->wide = *s->q;
        s->wide.k = s->k = (uint32_t)fmin(hits_aimed_at(s) / (double)s->trace.share, SEARCH_K_MAX);
        s->wide.share = 0;
        s->depth = (float)s->k;
        s->q = &s->wide;
    }
}

uint32_t search__widen_effort(const struct search *s, uint32_t effort, uint32_t most)
{
    return search_is_lazy(s) ? (uint32_t)fminf((float)effort / s->trace.share, (float)most)
                             : effort;
}
