/* Shared scan: exact searches of one request that read each segment once.
 *
 * An exact search is bound by memory access. So the first of these searches that comes to a segment
 * compares each block of its rows with all their vectors. A later one takes its hits from there, if
 * it allows the same rows. Otherwise, or while the first is still under way, it scans alone. Its
 * hits and scores are the same in both cases.
 *
 * Threads: any number of searches use it at once. None waits for another. */
#ifndef SHOAL_SHARD_SHARED_SCAN_H
#define SHOAL_SHARD_SHARED_SCAN_H

#include "base/thread.h"

#include <stddef.h>
#include <stdint.h>

/* The vectors of so many searches stay in the processor's cache beside a block of rows. */
#define SHARED_SCAN_VECTORS_MAX 32
#define SHARED_SCAN_K_MAX 1024

struct shared_scan {
    /* The caller sets these before the first search. A search is known by its vector's address. */
    const float *vectors[SHARED_SCAN_VECTORS_MAX]; /* dense, of one space */
    size_t len;
    uint32_t k; /* the largest of their limits */

    struct mutex lock; /* guards the list */
    struct scanned_segment *segments;
};

void shared_scan_init(struct shared_scan *scan);
void shared_scan_release(struct shared_scan *scan);

#endif
