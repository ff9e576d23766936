/* Patience: when a search may stop that cannot trust the effort that it was given.
 *
 * Misses fall about as the work grows, so each doubling of the work brings a share of the hits that
 * are still missing. A search that has spent several times the work that its last hit took has
 * therefore missed few. This needs no model of the rows or of the query, and holds for lists and
 * graphs alike. It costs about twice the work of an effort that was measured for such queries.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_PATIENCE_H
#define SHOAL_INDEX_PATIENCE_H

#include "index/index.h"
#include "index/shortlist.h"

struct index_patience {
    size_t k;
    double times; /* 0: the search trusts its effort */
    double until; /* The search goes on up to this work. */
    double next_look;
    /* At the last look so many rows had a key up to the mark. */
    float mark;
    size_t marked;
};

struct index_patience index_patience_of(const struct index_query *q);
/* Whether index_patience_look is due after so much work, in any unit that the search keeps to. */
static inline bool index_patience_is_due(const struct index_patience *p, double work)
{
    return p->times > 0 && (work >= p->next_look || work >= p->until);
}
/* Extends `until` if the k best have changed. `best` has all rows so far, and may be reordered. */
void index_patience_look(struct index_patience *p, struct shortlist *best, double work);

#endif
