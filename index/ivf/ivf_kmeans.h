/* K-means: the steps of Lloyd's algorithm, for more centroids than FAISS can compare each row with.
 * The caller assigns the rows between them, through the groups of the centroids (ivf_order.h).
 *
 * Threads: belongs to one build. Private to index/. */
#ifndef SHOAL_INDEX_IVF_KMEANS_H
#define SHOAL_INDEX_IVF_KMEANS_H

#include "base/rand.h"
#include "index/index.h"

/* All is borrowed. */
struct ivf_kmeans {
    const struct index_config *config;
    const float *vectors;
    size_t rows;
    float *centroids; /* lists x dim; but for euclid of length 1 or 0 */
    uint32_t lists;
    double *sums; /* room for dim */
    struct rand_seeded rand;
};

/* Fills `sample` with so many different rows, ascending; len is at most all of them. */
void ivf_kmeans_draw(struct ivf_kmeans *k, uint32_t *sample, size_t len);
/* Moves a centroid to the mean of these rows. One that has none moves to any row. */
void ivf_kmeans_move(struct ivf_kmeans *k, uint32_t list, const uint32_t *rows, size_t len);

#endif
