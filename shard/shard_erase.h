/* Erasure: makes what was deleted or overwritten leave a replica's files.
 *
 * Each replica does this by itself. state.mdb notes the time of the first removal that is not
 * erased yet, in the transaction that applies it. An erasure rewrites the immutable files that hold
 * removed data, wipes state.mdb, cuts the log, and clears the note last. So one that a crash has
 * ended is done again. The log's file is shared, and its owner wipes it (log/log_erase.h).
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SHARD_ERASE_H
#define SHOAL_SHARD_SHARD_ERASE_H

#include "shard/shard.h"
#include "shard/state/erasure_state.h"

enum erase_scope {
    ERASE_DUE,     /* All that is applied here, with builds of low priority. */
    ERASE_ASKED,   /* All that any replica has acknowledged. It needs a leader. */
    ERASE_TEXT,    /* All but vectors in segments, and only if this process has removed anything. */
    ERASE_SNAPSHOT /* Only what a snapshot would carry. */
};

/* Returns since when removed data waits, as state/erasure_state.h says. */
uint32_t shard_unerased_since(struct shard *s);
/* Blocks, unless nothing waits. A deadline of 0 is none. SHOAL_EBUSY: a snapshot or another long
 * reader holds removed data. SHOAL_ETIMEOUT, SHOAL_ECANCELED, SHOAL_EUNAVAILABLE, SHOAL_ECORRUPT,
 * SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err shard_erase(struct shard *s, enum erase_scope scope,
                                            uint64_t deadline_ns, struct errbuf *why);
/* Ends the erasures that are under way with SHOAL_ECANCELED. It does not wait. */
void shard_interrupt_erasure(struct shard *s);

/* Answers SHARD_OPTIMIZE: it applies all acknowledged writes, optimizes, erases, and wipes the
 * log's file. */
SHOAL_MUST_CHECK enum shoal_err shard__optimize_and_erase(struct shard *s, uint64_t deadline_ns,
                                                          struct errbuf *why);

#endif
