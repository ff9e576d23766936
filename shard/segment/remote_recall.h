/* Remote recall: how many lists a search must read if it chooses them beforehand.
 *
 * The curve of recall.h is that of a search with guests and links, which a remote search lacks. So
 * sealing measures another. It ranks the lists for some of the segment's own vectors, and notes how
 * late the lists of their true neighbours come. It has many depths, since the ten best rows of a
 * filter that passes one in fifty are among the 500 best of all.
 *
 * Threads: pure functions. */
#ifndef SHOAL_SHARD_REMOTE_RECALL_H
#define SHOAL_SHARD_REMOTE_RECALL_H

#include "index/ranged_lists.h"
#include "shard/segment/segment.h"

/* Depth d is that of 10 x 2^d neighbours. Level l misses 2^(-1 - l/2) of them. */
#define REMOTE_DEPTHS 8U
#define REMOTE_LEVELS 16U
/* No level misses less. */
#define REMOTE_MISSES_MIN 0.003F

/* It is stored, and any numbers are safe. */
struct remote_curve {
    uint32_t lists[REMOTE_DEPTHS][REMOTE_LEVELS];
};

/* Whether there are rows and lists enough to measure a curve. */
bool remote_curve_is_possible(const struct segment_space *space, const struct ranged_lists *lists);
/* Of a dense space of a local segment. SHOAL_ECANCELED, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err remote_curve_measure(const struct segment *s, uint32_t space,
                                                     const struct ranged_lists *lists,
                                                     const atomic_bool *cancel,
                                                     struct remote_curve *out, struct errbuf *why);

/* The lists that each depth needs, at one share of misses. */
struct remote_needs {
    float lists[REMOTE_DEPTHS];
};
/* `misses` is at least REMOTE_MISSES_MIN. */
struct remote_needs remote_curve_needs(const struct remote_curve *c, float misses);
/* Returns the lists that so many neighbours need. */
float remote_needs_at(const struct remote_needs *needs, float neighbours);

#endif
