/* Order: the lists of an IVF from the nearest centroid on, at a cost that hardly grows with them.
 *
 * Without groups this is their ranking (ivf_ranking.h). With groups it is these that are ranked.
 * The sketches of the nearest groups are read into a pool, which grows with the lists that were
 * asked for. Those centroids of the pool that may be the next are compared by their codes, and wait
 * in a heap. So a list may come later than its key says, but each comes once.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_ORDER_H
#define SHOAL_INDEX_IVF_ORDER_H

#include "index/ivf/ivf_ranking.h"
#include "index/visited.h"

/* The centroids of one block of sketches. */
struct pool_block {
    uint32_t rough[PQ_BLOCK]; /* the least that the rank of each may be, until it is compared */
    struct ivf_places group;
    uint32_t first; /* place in that group */
};

struct list_order {
    const struct ivf *ivf;
    struct list_ranking ranking;
    /* All below is for groups. */
    const struct code_query *query;
    struct sketch_lists_query sketch;
    /* The group that is being read into the pool, and the nearest one after it. */
    struct ivf_places group;
    struct sketch_lists_terms terms;
    uint32_t group_read;
    struct near next;
    bool has_next;
    const char *next_blocks;
    struct pool_block *pool;
    uint32_t pool_len;
    uint32_t pool_max;
    float places_per_root;
    size_t places; /* that were read into it */
    /* The least rough rank at each place of a block, the block that has it, and the least of all.
     */
    uint32_t best[PQ_BLOCK];
    uint32_t best_blocks[PQ_BLOCK];
    uint32_t least;
    struct visited_rows compared;
    struct near *heap;
    size_t heap_len;
    size_t given;
};

/* The bytes that an order of these lists needs. */
size_t list_order_room_len(const struct ivf *ivf);
/* `sketch` is the query for the sketches of the IVF; may be NULL. `room` is aligned to 64, and
 * outlives the order. */
void list_order_init(struct list_order *o, const struct ivf *ivf, const struct index_space *space,
                     const struct sketch_lists_query *sketch, void *room);
/* Before the first list: the search will follow links, so groups may be read less thoroughly. */
void list_order_expect_links(struct list_order *o);
/* A near list that has not been given yet, whose number is its row; false after the last. */
bool list_order_next(struct list_order *o, struct near *out);

#endif
