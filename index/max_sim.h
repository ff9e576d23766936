/* MaxSim: how two multivectors are compared (Khattab and Zaharia, "ColBERT", 2020): for each vector
 * of the query the best it has with any vector of the document, all added up. For euclid the
 * squares are added and the root is taken of the sum; for manhattan the distances are added.
 *
 * Threads: pure functions. */
#ifndef SHOAL_INDEX_MAX_SIM_H
#define SHOAL_INDEX_MAX_SIM_H

#include "base/point/element.h"

/* Of query_len x dim floats and the first doc_len of `doc`, at least one each; those of cosine that
 * can be are normalised. */
float max_sim(enum distance d, const float *query, size_t query_len, struct packed doc,
              size_t doc_len);
/* What one vector of the query adds to the sum when `best` is its best score. A lower sum is
 * better. */
double max_sim_part(enum distance d, float best);

#endif
