/* Rotation: an orthogonal map that spreads what is in few components over all, without changing
 * lengths and dot products. Codes of few bits a component rely on that.
 *
 * ROTATION_ROUNDS times: the signs of components are changed as drawn, and the Hadamard transform
 * is applied to the first and then to the last 2^n components, where 2^n is the greatest power of
 * two that fits. (The fast Johnson-Lindenstrauss transform of Ailon and Chazelle 2009 in the form
 * that any number of components takes; a matrix would cost dim^2 a query.)
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_ROTATION_H
#define SHOAL_INDEX_ROTATION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ROTATION_ROUNDS 3

/* Words that the signs take: a bit a component and round. */
size_t rotation_words(size_t dim);
/* Draws the signs, the same ones each time. */
void rotation_draw(uint32_t *words, size_t dim);
/* Whether the first rotated components stand for all. Just below a power of two the transforms
 * hardly overlap, and each half of a vector stays mostly in its half. */
bool rotation_is_even(size_t dim);
/* Rotates v (dim floats) in place. */
void rotation_apply(const uint32_t *words, float *v, size_t dim);

#endif
