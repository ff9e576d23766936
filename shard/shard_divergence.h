/* Divergence: a replica that differs from the others, as after one of them was started from an
 * older copy of its disk. The log finds that by itself (log/rlog_core_history.c). Comparing the
 * points also finds what differed before the logs had hashes.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_SHARD_DIVERGENCE_H
#define SHOAL_SHARD_SHARD_DIVERGENCE_H

#include "shard/shard.h"

/* What a replica holds. Segments and indexes do not count, since each replica builds its own. */
struct shard_digest {
    uint64_t index; /* of the last applied entry */
    uint64_t points;
    uint64_t hash; /* of their ids, versions, vectors, payloads and attachments */
    bool leads;
};

/* Catches up with the leader, and then reads all points. SHOAL_ECORRUPT: the replica is damaged or
 * has diverged. SHOAL_ENOTLEADER: no leader has answered. SHOAL_ETIMEOUT, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err shard_digest(struct shard *s, uint64_t deadline_ns,
                                             struct shard_digest *out, struct errbuf *why);
/* Tells the replica that it has lost against the others. While it stays open it is red, answers no
 * reads, and counts as damaged. */
void shard_outvote(struct shard *s);
/* Returns whether the replica has lost against the others. `why` says so then. */
bool shard_has_diverged(struct shard *s, struct errbuf *why);
/* Makes shard_info tell that this node keeps a former replica aside. The name outlives the shard;
 * NULL ends that. */
void shard_note_aside(struct shard *s, const char *node);

#endif
