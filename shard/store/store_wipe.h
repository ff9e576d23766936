/* Wipe: overwrites the bytes of a store's file that belong to no entry. LMDB itself never clears
 * what it has deleted or replaced.
 *
 * The first wipe after the opening reads the whole file. Later ones read only the pages that were
 * written or freed since. Only bytes that nobody reads are changed, so a crash during a wipe does
 * no harm, and readers go on. Writers wait for a few megabytes at a time.
 *
 * Threads: any that has no transaction of the store open. Calls block. */
#ifndef SHOAL_SHARD_STORE_WIPE_H
#define SHOAL_SHARD_STORE_WIPE_H

#include "shard/store/store.h"

#include <stdatomic.h>

#define WIPE_POLL_MS 10U
/* Readers of deleted data get so long to end. An abandoned snapshot ends sooner by itself. */
#define WIPE_READER_POLLS (150000U / WIPE_POLL_MS)

/* Bounds how long a step of an erasure waits for other threads. */
struct wipe_wait {
    const struct clock *clock;
    uint64_t deadline_ns;      /* 0: none */
    const atomic_bool *cancel; /* may be NULL */
};

/* Sleeps between two polls. SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err wipe_pause(const struct wipe_wait *wait, uint32_t ms,
                                           struct errbuf *why);

/* After success the synced file has nothing that was deleted before the call, and no later write
 * brings that back. SHOAL_EBUSY: an older reader has stayed for WIPE_READER_POLLS. Other errors are
 * those of wipe_pause and store_write. */
SHOAL_MUST_CHECK enum shoal_err store_wipe(struct store *s, const struct wipe_wait *wait,
                                           struct errbuf *why);
/* Wipes, and gives the blocks of the pages that were freed since the last wipe back to the file
 * system. The file keeps its length. To use such a page again takes room on the disk. */
SHOAL_MUST_CHECK enum shoal_err store_release_free(struct store *s, const struct wipe_wait *wait,
                                                   struct errbuf *why);

/* Notes that a wipe is needed. It stays needed until one that began afterwards has succeeded. */
void store_want_wipe(struct store *s);
bool store_wants_wipe(const struct store *s);

#endif
