/* The shard's side of the store's overlay: which batches stay in memory, and for how long.
 *
 * The log has made a batch durable, so a small one is applied with store_write_lazily, and again
 * after a crash. Until the flush the log would have its only copy, and nothing would show that the
 * log has lost it. So its entries are also appended to the file "journal" beside state.mdb, which
 * an opening applies before it looks at the log. That file is never synced. It outlives a kill;
 * after a power cut its sound beginning counts, and the log has the rest. A flush removes it.
 *
 * Threads: shard_overlay_write under the shard's `writer`, which the others take themselves. */
#ifndef SHOAL_SHARD_SHARD_OVERLAY_H
#define SHOAL_SHARD_SHARD_OVERLAY_H

#include "base/job.h"
#include "shard/shard.h"

struct applying;

/* Embedded in its shard. Guarded by `writer`, but for the job. */
struct shard_overlay {
    struct job flush;
    bool is_started;
    uint64_t commits;       /* of the store, when the next two were 0 */
    uint64_t replay_ns;     /* that the batches since then took to apply */
    uint64_t journal_bytes; /* of their entries */
};

/* Applies the journal, before the log is opened. Errors are those of applying and of job_start. */
SHOAL_MUST_CHECK enum shoal_err shard_overlay_start(struct shard *s, struct errbuf *why);
/* For a shard that cannot apply entries: whether it may once have applied more than now. */
bool shard_overlay_is_lost(struct shard *s);
/* Runs the transaction of a batch. Errors are those of store_write. */
SHOAL_MUST_CHECK enum shoal_err shard_overlay_write(struct applying *a, struct errbuf *why);
/* Flushes now, and removes the journal. A failure loses nothing. */
enum shoal_err shard_overlay_flush(struct shard *s, struct errbuf *why);
/* Flushes for the last time, after the log is closed. A failure is logged. */
void shard_overlay_stop(struct shard *s);

#endif
