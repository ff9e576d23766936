/* Sweep: looks at every row that a filter allows, where the order of the lists is of no use.
 *
 * A filter that depends on what the vectors mean, such as a topic or a language, has most of its
 * rows together in some lists. The sketches of such a list are fewer bytes than the codes of its
 * allowed rows, so it is sifted, without its guests. The other allowed rows are compared by their
 * codes. They come first, and give the sketches a good bound.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_IVF_SWEEP_H
#define SHOAL_INDEX_IVF_SWEEP_H

#include "index/ivf/ivf_sift.h"

/* Goes on with a sift that has a filter, and which can only be finished afterwards.
 * SHOAL_ENOMEM. */
enum shoal_err ivf_sweep(struct ivf_sift *sift, struct errbuf *why);

#endif
