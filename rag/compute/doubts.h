/* Doubts: the reasons to distrust a query, and the confidence that follows from them.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_COMPUTE_DOUBTS_H
#define SHOAL_RAG_COMPUTE_DOUBTS_H

#include "base/buf.h"
#include "rag/calibration_tables.h"

#define SLIGHT_DOUBT (calibration_tables.doubt.slight)
#define GRAVE_DOUBT (calibration_tables.doubt.grave)

struct doubts {
    float of[DOUBTS];
};

/* Returns the probability that the answer is right. */
float doubts_confidence(const struct doubts *d);
/* Returns whether `a` has no doubt beyond those of `b`. */
bool doubts_are_within(const struct doubts *a, const struct doubts *b);
/* Appends the names of the doubts that there are, with commas between them. */
void doubts_put(const struct doubts *d, struct buf *out);

#endif
