/* Citing: puts the passages that a computed answer rests on at the front of those that were found.
 *
 * Private to this directory. Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_CITING_H
#define SHOAL_RAG_COMPUTE_CITING_H

#include "base/buf.h"
#include "rag/compute/compute.h"

/* Returns the number by which the text cites the passage, or 0 if the list has no room for it. */
size_t compute__cite(struct passages *found, struct computation *c, const struct passage *p,
                     struct slice quote);
/* Makes a sentence of the text from `begin` on, which rests on the passage of this number, if that
 * is not 0. */
void compute__add_sentence(struct computation *c, const struct buf *text, size_t begin,
                           size_t number, struct slice quote);

#endif
