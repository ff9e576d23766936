/* Write hiding: makes a client's write treat hidden points as reads do.
 *
 * An entry of the log must mean the same at any time. So the leader changes the op before it is
 * logged, by its own time:
 *
 *     by a filter              gets conditions that leave out drafts and, unless it deletes,
 *                              expired points
 *     an upsert that depends   follows the deletion of those of its points that have expired, which
 *     on what is stored        it replaces anyway
 *     a change of named points loses those that have expired, which then count as missing
 *
 * Threads: that of the write, with no transaction open. */
#ifndef SHOAL_SHARD_WRITE_HIDING_H
#define SHOAL_SHARD_WRITE_HIDING_H

#include "shard/shard.h"

struct write_hiding {
    bool is_changed; /* The op is to be encoded again. */
    bool is_empty;   /* No point is left of it. */
    bool misses;
    struct point_id missed; /* the first that it must report as not found */
};

/* `op` has passed op_check, and gets its new parts from the arena. Errors as shard_write. */
SHOAL_MUST_CHECK enum shoal_err write_hiding_adapt(struct shard *s, struct op *op,
                                                   uint64_t deadline_ns, struct arena *arena,
                                                   struct write_hiding *out, struct errbuf *why);

#endif
