/* Walk: follows the links of the best rows that the lists gave, until none leads to a better row.
 *
 * The first few lists hold most of the hits, and each of the others lies in one of very many. But
 * those are near the hits that were found. Unlike the walk of a graph this one starts at its goal,
 * so it can follow the links of many rows at once, and their cache lines come side by side.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_WALK_H
#define SHOAL_INDEX_IVF_WALK_H

#include "index/ivf/ivf.h"
#include "index/visited.h"

struct ivf_walk {
    const struct ivf *ivf; /* It has links. */
    const struct index_space *space;
    const struct index_query *q;
    struct visited_rows *met; /* These rows are not compared again. */
    struct shortlist *best;   /* The walk starts from these rows, and adds those that it finds. */
    size_t width;             /* The links of so many best rows are followed; at least 1. */
};

size_t ivf_walk_room_len(const struct ivf *ivf);
/* Returns how many rows it has looked at. `room` is aligned to 64. Any links are safe to follow. */
size_t ivf_walk(const struct ivf_walk *w, void *room);

#endif
