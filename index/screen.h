/* Screen: a byte for each component of rows that have no index, which makes their scan over twice
 * as fast and leaves it exact.
 *
 * The bytes tell what the key of a row is at least, for certain. Only rows that may be among the
 * best by that are compared by their floats. So a scan with a screen finds the same rows with the
 * same scores as one without.
 *
 * With a row x = s X + e and a query q = t Q + f, where X and Q are whole numbers up to 127 and
 * each component of e is up to s / 2:
 *
 *     q . x = s t (Q . X) + q . e + s (f . X) <= s (t (Q . X) + |q|_1 / 2 + 127 |f|_1)
 *
 * What is added to Q . X is the same for all rows, so the kernels of SQ8 compute that as it is.
 *
 * Threads: one writer puts rows, and any number of readers scan those that were put before. */
#ifndef SHOAL_INDEX_SCREEN_H
#define SHOAL_INDEX_SCREEN_H

#include "index/scan.h"

struct screen;

/* Whether such rows gain by a screen. */
bool screen_suits(enum distance d, enum element e, uint32_t dim);

/* For the rows first..end-1, which suit one. NULL: out of memory. Freed by mem_free. */
struct screen *screen_new(enum distance d, uint32_t dim, uint32_t first, uint32_t end);
/* A row before the first is left out. */
void screen_put(struct screen *s, uint32_t row, const float *vector);

/* As scan_rows, where all allowed rows from the screen's first on were put. The topk may have
 * another distance than the screen. */
void screen_scan(const struct screen *s, struct topk *t, const float *query, struct packed from,
                 size_t rows, uint64_t first_row, const uint8_t *allowed);

#endif
