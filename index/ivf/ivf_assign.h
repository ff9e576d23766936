/* Assign: the list that is a row's home, and its hosts, in which it is a guest.
 *
 * A search misses a row when the query lies along what is left of the row beside its centroid: then
 * the row is near and the centroid is not. The second nearest centroid mostly fails for the same
 * queries. So the host is one that is near, and leaves a rest at right angles to the first (SOAR:
 * Sun et al. 2023). Though lists are twice as long then, a search of sentences reads two thirds of
 * the rows at a recall of 0.95, and half at 0.99. Each further host leaves a rest at right angles
 * to all that are chosen before.
 *
 * Threads: as index_build. Private to index/. */
#ifndef SHOAL_INDEX_IVF_ASSIGN_H
#define SHOAL_INDEX_IVF_ASSIGN_H

#include "index/ivf/ivf.h"

/* All is borrowed. */
struct ivf_assignment {
    const struct index_config *config;
    const float *vectors;
    const uint32_t *sample; /* the rows to assign; NULL: the first */
    size_t len;
    const float *centroids; /* lists x dim; but for euclid of length 1 or 0 */
    const struct ivf *ivf;  /* has their codes and groups, and nothing else */
    uint32_t hosts;         /* of each row. If the lists are too few, its home is among them */
    const atomic_bool *cancel;
    uint32_t *lists; /* (1 + hosts) x len; filled with all homes, all first hosts, and so on */
};

/* SHOAL_ENOMEM, SHOAL_ECANCELED. */
enum shoal_err ivf__assign(const struct ivf_assignment *a, struct errbuf *why);

#endif
