/* Sketch: a bit for each component of a row, which tells whether the row is worth comparing.
 *
 * A search takes as long as its cache lines take to come from memory, and nine of ten rows that it
 * meets are far worse than those that it has. A sketch shows that in a quarter of the bytes of a
 * code. So an index keeps sketches behind its own bytes (format.h), and a search goes in three
 * steps: sketches sift the rows, codes rank what is left, and the vectors decide.
 *
 * A row is taken as an anchor and a rest. The rest is rotated (rotation.h), and the signs b of its
 * components are kept, with the scale |rest|^2 / (rest . b). Then scale x (b . q) is rest . q
 * without a bias (RaBitQ: Gao and Long 2024), and is wrong by SKETCH_ERROR x scale x the length of
 * that part of q which is at right angles to the rest. A row is left out only if it is too far even
 * when its estimate is wrong by some such errors.
 *
 * All of this also holds if b is zero behind its first components, with a greater error. The error
 * depends on the number of signs and hardly on that of components, so long rows need few more signs
 * than short ones.
 *
 *     sketch_rows.h    for links: row by row; the anchor is the centre of all rows
 *     sketch_lists.h   for lists: in blocks; the anchor is the centroid of the list
 *
 * Both begin with a frame: f32[dim], the centre, and the words of the rotation. Any bytes are safe
 * to search; damaged ones leave out the wrong rows.
 *
 * Threads: pure functions. Private to index/. */
#ifndef SHOAL_INDEX_SKETCH_H
#define SHOAL_INDEX_SKETCH_H

#include "index/index.h"

/* For components that are normally distributed: sqrt(1 - 2 / pi). */
#define SKETCH_ERROR 0.6f

struct sketch_frame {
    uint32_t dim;
    const float *centre; /* borrowed from the bytes, as is the next */
    const uint32_t *rotation;
};

/* Whether an index of this kind gets sketches. With fewer components, or other codes than those of
 * four bits, they would save too little or take too much memory. `codec` is not INDEX_CODEC_AUTO.
 */
bool sketch_suits(enum index_kind kind, enum index_codec codec, uint32_t dim);

/* A multiple of a cache line. */
size_t sketch_frame_len(size_t dim);
struct sketch_frame sketch_frame_at(const char *bytes, uint32_t dim);
/* Fills a frame whose bytes are zero. `vectors` NULL: its centre is the origin. */
struct sketch_frame sketch_frame_write(char *bytes, uint32_t dim, const float *vectors,
                                       size_t rows);

/* Fills `own` (dim) with the vector less the centre, rotated, and returns its squared length. */
float sketch_turn(const struct sketch_frame *f, const float *vector, float *own);
/* Writes the signs of the rest's first `len` components, as floats of 1 or -1 and as bits.
 * Component i is bit i % 8 of the byte at i / 8 x stride. */
void sketch_signs(const float *restrict rest, size_t len, float *restrict signs,
                  uint8_t *restrict bytes, size_t stride);
/* Returns the scale that goes with these signs. */
float sketch_scale(const float *rest, size_t dim, const float *signs, size_t len);
/* Returns what takes the place of SKETCH_ERROR if only `len` components have signs. */
float sketch_error(size_t len, size_t dim);
/* a . b */
float sketch_dot(const float *a, const float *b, size_t dim);

#endif
