/* HNSW walk: the search over a graph, whether it is opened or still being built.
 *
 * Threads: a walker belongs to one search at a time; the pool lends them to any thread. Private to
 * index/. */
#ifndef SHOAL_INDEX_HNSW_WALK_H
#define SHOAL_INDEX_HNSW_WALK_H

#include "index/hnsw/hnsw_graph.h"
#include "index/index_ops.h"
#include "index/sketch/sketch_rows.h"

/* An opened graph and the memory of its walks. */
struct hnsw {
    struct hnsw_graph graph;
    struct sketch_rows sketches;
    struct walker_pool *pool; /* owned */
};

/* Lends walkers: each the memory that one search needs, kept for the next. */
struct walker_pool;
enum shoal_err walker_pool_new(size_t rows, struct walker_pool **out, struct errbuf *why);
void walker_pool_free(struct walker_pool *pool); /* NULL is fine; none is lent any more */
uint64_t walker_pool_bytes(struct walker_pool *pool);

/* Feeds the nearest of at least `ef` rows to `best`, as if the row `left_out` were no part of the
 * graph (index.h); UINT32_MAX: none is left out. SHOAL_ENOMEM. */
enum shoal_err hnsw_walk(const struct hnsw *h, const struct index_space *space, size_t ef,
                         uint32_t left_out, struct shortlist *best, struct errbuf *why);

/* When a filtered walk ends. It expands nodes from the nearest on, allowed or not, and is done when
 * `ef` allowed nodes are nearer than all that is left, or when it has expanded `expand_min` nodes
 * of which `allowed_min` were allowed. */
struct hnsw_effort {
    size_t ef;          /* at least as many as are asked for */
    size_t expand_min;  /* SIZE_MAX: only ef counts */
    size_t allowed_min; /* likewise */
    size_t visits_max;  /* rows compared at which it gives up */
};

/* Feeds the nearest rows of the filter to `best`. When it gave up, nothing was fed. SHOAL_ENOMEM.
 */
enum shoal_err hnsw_walk_filtered(const struct hnsw *h, const struct index_space *space,
                                  const struct hnsw_effort *effort,
                                  const struct index_filter *filter, struct shortlist *best,
                                  bool *gave_up, struct errbuf *why);
/* The same for a space with a progress, where `best` has what was found before. The filter may be
 * NULL. It uses no sketches, since it may yet want a node that they would rule out. */
enum shoal_err hnsw_walk_on(const struct hnsw *h, const struct index_space *space,
                            const struct hnsw_effort *effort, const struct index_filter *filter,
                            struct shortlist *best, bool *gave_up, struct errbuf *why);
/* As index_ops.end. */
void hnsw_walk_end(const void *state, void *walker);

struct faiss_lists;
struct near_list;
struct walker;

/* One thread's search of a graph that is being built (hnsw_seek.h). The space has no sketches. */
struct hnsw_draft {
    const struct faiss_lists *lists;
    const struct index_space *space;
    struct walker *walker; /* with nothing seen, before and after each call */
};

/* The nearest row that greedy steps find on the layers above `layer`, from an entry that stands on
 * so many layers. */
uint32_t hnsw_descend_draft(const struct hnsw_draft *draft, uint32_t entry, unsigned layers,
                            unsigned layer);
/* Fills an empty list with the nearest rows that a walk over one layer finds from `start` on. */
void hnsw_walk_draft(const struct hnsw_draft *draft, unsigned layer, uint32_t start,
                     struct near_list *nearest);

#endif
