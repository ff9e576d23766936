/* Ranking: the lists of an IVF by the keys of their centroids, one after the other.
 *
 * A search reads a small part of them and does not know how many, so nothing is sorted. The keys
 * lie in groups, each with its least: the next list is the least of the least group. Equal keys
 * rank by the number of the list.
 *
 * Where centroids have sketches, those alone are compared by their codes that may be the next: one
 * in ten of them for sentences. That is done for the best of each place of a group at once.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_RANKING_H
#define SHOAL_INDEX_IVF_RANKING_H

#include "index/ivf/ivf.h"
#include "index/near_heap.h"

struct list_ranking {
    const struct codes *centroids;
    const struct code_query *query;
    uint32_t *ranks; /* of the keys of all groups (key_rank.h) */
    uint32_t *least; /* of each group */
    size_t groups;
    /* With sketches: the least that the rank of each centroid may be, until it is compared; the
     * least of those at each place of a group, with the group; and the least of all. */
    uint32_t *rough;
    uint32_t rough_best[PQ_BLOCK];
    uint32_t rough_groups[PQ_BLOCK];
    uint32_t rough_least;
};

/* Prepares the space's query for the codes of centroids, from its own prepared one if it can. */
void list_ranking_prepare(const struct codes *c, const struct index_space *space,
                          struct code_query *query);
/* The bytes that a ranking of these lists needs: a multiple of 64. */
size_t list_ranking_room_len(const struct ivf *ivf);
/* `sketch` is the query for the sketches of the IVF, with the errors by which a centroid may be
 * nearer than its own says; may be NULL. `room` is aligned to 64, and outlives the ranking. */
void list_ranking_init(struct list_ranking *r, const struct ivf *ivf,
                       const struct index_space *space, const struct sketch_lists_query *sketch,
                       void *room);
/* The nearest list that has not been given yet, whose number is its row; false after the last. */
bool list_ranking_next(struct list_ranking *r, struct near *out);

#endif
