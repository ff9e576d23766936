/* HNSW seek: finds the rows to which a new row of the graph may be linked.
 *
 * It searches the unfinished graph. If searches of the finished graph will use codes, it compares
 * codes of a byte for each component, which take a quarter of the memory of floats. The rows that
 * it found are then compared by their floats, so that links are chosen by true distances. FAISS's
 * own search compares floats all the way, and spends as much time again on its queues.
 *
 * While the graph is small, the codes of all its nodes are compared instead: in order, and from the
 * cache, a row takes a tenth of the time that it takes a walk. Most graphs are small, since rows
 * are sealed often and merged later.
 *
 * Threads: all workers search the graph at once, while nobody writes links. A seeker belongs to one
 * thread. Private to index/. */
#ifndef SHOAL_INDEX_HNSW_SEEK_H
#define SHOAL_INDEX_HNSW_SEEK_H

#include "index/faiss_shim.h"
#include "index/hnsw/hnsw_walk.h"

/* What is sought in. */
struct hnsw_ground {
    const struct faiss_graph *graph;
    struct faiss_lists lists;
    struct index_rows rows;
    const struct kernel *kernel;
    size_t ef; /* rows that a walk keeps */
    uint32_t entry;
    char *code_bytes; /* owned; NULL: the walk goes by floats */
    struct codes codes;
    struct walker_pool *pool; /* owned */
    /* The nodes of a small graph and their codes, side by side; owned. */
    uint32_t *nodes;
    char *node_codes;
    size_t nodes_len; /* counts on beyond nodes_max: then the graph is walked */
    size_t nodes_max;
};

/* Makes the codes, unless config->codec is none. The entry stands on as many layers as any row.
 * On failure there is nothing to release. SHOAL_ENOMEM, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err hnsw_ground_init(struct hnsw_ground *g,
                                                 const struct index_config *config,
                                                 const float *vectors, size_t rows,
                                                 const struct faiss_graph *graph, uint32_t entry,
                                                 const atomic_bool *cancel, struct errbuf *why);
/* Tells of a row that has become a node, while nobody seeks. The entry is one from the start. */
void hnsw_ground_add(struct hnsw_ground *g, uint32_t row);
/* After all of its seekers. What is all zero is fine. */
void hnsw_ground_release(struct hnsw_ground *g);

struct hnsw_seeker;

SHOAL_MUST_CHECK enum shoal_err hnsw_seeker_new(const struct hnsw_ground *ground,
                                                struct hnsw_seeker **out, struct errbuf *why);
void hnsw_seeker_free(struct hnsw_seeker *s); /* NULL is fine */

/* Turns to a row: what follows seeks what is near it. Returns the nearest row that greedy steps
 * from the entry find on the layers above `layer`. */
uint32_t hnsw_seeker_aim(struct hnsw_seeker *s, uint32_t row, unsigned layer);
/* The rows near it that a walk over one layer finds from `start` on, nearest first, at most
 * `ef`; the row itself may be among them once it is a node. Borrowed until the next call. */
const struct near *hnsw_seeker_find(struct hnsw_seeker *s, unsigned layer, uint32_t start,
                                    size_t *len_out);

#endif
