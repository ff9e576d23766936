/* Write: the bytes of an IVF (ivf.h), from its centroids and the lists of its rows.
 *
 * Threads: as index_build. Private to index/. */
#ifndef SHOAL_INDEX_IVF_WRITE_H
#define SHOAL_INDEX_IVF_WRITE_H

#include "index/ivf/ivf_assign.h"

/* `a` has assigned all rows; with hosts they get sketches, in this version. `codes` and `groups`
 * are the bytes that a->ivf was opened from. On failure *out may be half filled, and the caller
 * releases it. SHOAL_ENOMEM, SHOAL_ECANCELED. */
enum shoal_err ivf__write(const struct ivf_assignment *a, uint32_t version, struct slice codes,
                          struct slice groups, struct index_built *out, struct errbuf *why);

#endif
