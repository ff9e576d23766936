/* Links: for each row of an IVF some rows that are near it, whatever their lists.
 *
 * They are found from the codes alone, without a search. First each row is compared with the rows
 * that share a list with it, while that list's codes are in the cache. Then it is compared with the
 * neighbours of its neighbours (NN-descent: Dong, Charikar and Li 2011). A neighbour is left out if
 * a nearer one leads to it (as in Vamana: Subramanya et al. 2019). Links go both ways while there
 * is room.
 *
 * Nearness is by euclid for every distance, since rows that are near in this sense have like keys
 * for any query.
 *
 * Threads: as index_build; the links do not depend on their number. Private to index/. */
#ifndef SHOAL_INDEX_IVF_LINKS_H
#define SHOAL_INDEX_IVF_LINKS_H

#include "index/ivf/ivf.h"

/* Fills `links` (rows x IVF_LINKS). The codes have four bits. SHOAL_ENOMEM, SHOAL_ECANCELED, and
 * the errors of team_new. */
enum shoal_err ivf__find_links(const struct ivf *ivf, const struct codes *codes, unsigned threads,
                               const atomic_bool *cancel, uint32_t *links, struct errbuf *why);

#endif
