/* Disk watch: whether a part of a mapped file is in memory, or searches have to wait for the disk.
 *
 * A search that waits does better to ask for its pages together. Asking costs a system call for
 * each row, which would slow down a search in memory by a tenth for vectors and by half for codes.
 * So a few random pages are looked up now and then, and the answer holds in between.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_DISK_WATCH_H
#define SHOAL_SHARD_DISK_WATCH_H

#include "base/slice.h"

#include <stdatomic.h>
#include <stdbool.h>

/* One call in so many looks again, on average. */
#define DISK_WATCH_CALLS 256u

/* Starts zeroed. */
struct disk_watch {
    atomic_bool has_looked;
    atomic_bool on_disk;
};

/* Whether a noticeable share of the part is not in memory. Each call names the same part. */
bool disk_watch_is_on_disk(struct disk_watch *w, struct slice part);

/* The last answer; false before the first. */
static inline bool disk_watch_last(const struct disk_watch *w)
{
    return atomic_load_explicit(&w->on_disk, memory_order_relaxed);
}

#endif
