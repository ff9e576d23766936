/* Ranking: the lists of an IVF by the keys of their centroids. As many are put in order as a search
 * asks for, which is a small part of them.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_RANKING_H
#define SHOAL_INDEX_IVF_RANKING_H

#include "index/ivf/ivf.h"
#include "index/near_heap.h"

struct list_ranking {
    float *keys; /* of all lists, owned */
    size_t lists;
    char *room;           /* owned */
    struct near *nearest; /* a list's number is its row */
    size_t len;
};

/* Compares all centroids; none is in order yet. Release it after a failure, too. SHOAL_ENOMEM. */
enum shoal_err list_ranking_init(struct list_ranking *r, const struct ivf *ivf, const float *query,
                                 struct errbuf *why);
void list_ranking_release(struct list_ranking *r);
/* Puts the nearest `len` lists in order, or all; those that were there already keep their places.
 * SHOAL_ENOMEM. */
enum shoal_err list_ranking_extend(struct list_ranking *r, size_t len, struct errbuf *why);

#endif
