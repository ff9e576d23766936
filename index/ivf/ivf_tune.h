/* Tune: chooses by trials (ivf_trial.h) how long the sketches of an IVF are, and whether its rows
 * get links.
 *
 * Sketches begin short, which suffices where the hits stand out from the other rows, as those of
 * texts do. They are doubled while the codes that they let pass cost much more than they do.
 *
 * Links are made if the lists cost enough for a walk to pay. They are kept if it does pay.
 *
 * Threads: as index_build. Private to index/. */
#ifndef SHOAL_INDEX_IVF_TUNE_H
#define SHOAL_INDEX_IVF_TUNE_H

#include "index/ivf/ivf_write.h"

/* Returns the bits that sketches begin with. */
uint32_t ivf__first_bits(uint32_t dim);
/* `built` was written from the source, in FORMAT_LINKS_VERSION. It gets its codes, and perhaps
 * other bytes. Errors as ivf__write. */
enum shoal_err ivf__tune(struct ivf_source source, struct index_built *built, struct errbuf *why);

#endif
