/* Rescore: the rows that are best by their codes are compared again by their vectors. These lie on
 * disk, so as few are read as the errors of the codes allow.
 *
 * Threads: belongs to one search. Private to index/. */
#ifndef SHOAL_INDEX_RESCORE_H
#define SHOAL_INDEX_RESCORE_H

#include "index/scan.h"
#include "index/space.h"

/* Fills `top`, which is empty, from `best`, which is not and is spoilt by it. How wrong the codes
 * of the first rows were tells how many more may still be among the best.
 * Returns false if the list was too short: even its last row may be among the best. */
bool rescore(const struct index_space *space, struct shortlist *best, struct topk *top);

/* Drops the rows that are worse than this score, even if their codes, which have four bits, are far
 * wrong. Of a small segment that is most often all, and none of its vectors is read. */
void rescore_drop_worse(const struct index_space *space, float worst, struct shortlist *best);

#endif
