/* Copying a shard to others that are to take its place, while it is written to.
 *
 * Whoever copies reads the points page by page, in the order of their ids. Each page is as the
 * shard was at one entry of its log. What was applied since the copy began comes as operations, in
 * their order. So the copy can always be what the shard was at some entry, as far as the pages
 * have come (server/node/shard_split.h). In the end the shard is closed to writes: an entry of the
 * log says so, and what comes behind it is refused with SHOAL_ECONFLICT. It is opened again when
 * nothing comes of the copy.
 *
 * Threads: any; one copy at a time. */
#ifndef SHOAL_SHARD_SHARD_COPY_H
#define SHOAL_SHARD_SHARD_COPY_H

#include "base/arena.h"
#include "base/err.h"
#include "base/point/shard_request.h"
#include "shard/shard.h"

/* Operations that wait to be copied, at most: writes are held back while there are more. Shortly
 * before the shard is closed it is little, since what waits then is all that clients wait for. */
#define SHARD_COPY_BYTES_MAX (64u << 20)
#define SHARD_COPY_BYTES_LAST (64u << 10)

/* From now on applied operations are kept for shard_copy_next. */
void shard_copy_begin(struct shard *s);
void shard_copy_bound(struct shard *s, size_t bytes_max);
void shard_copy_end(struct shard *s); /* also when none has begun */

/* The next list of operations that were applied before the copy began, for an OP_KNOW: who repeats
 * one of them later is answered as before, and it is not applied again. Empty: there are no others.
 */
struct state_known_at;
SHOAL_MUST_CHECK enum shoal_err shard_copy_known(struct shard *s, struct state_known_at *at,
                                                 struct buf *out, struct errbuf *why);

/* As shard_scroll. *applied: the entry of the log that the page is of. */
SHOAL_MUST_CHECK enum shoal_err shard_copy_page(struct shard *s, const struct shard_scroll *q,
                                                struct arena *arena, struct shard_record *records,
                                                size_t *n_out, const struct point_id **next,
                                                uint64_t *applied, struct errbuf *why);
/* The next operation, if its entry is at most `through`: as op_decode wants it, aligned, in the
 * arena. It is the next one until shard_copy_taken. SHOAL_ENOTFOUND: there is none. SHOAL_ENOMEM:
 * some could not be kept; begin anew. */
SHOAL_MUST_CHECK enum shoal_err shard_copy_next(struct shard *s, uint64_t through,
                                                struct arena *arena, struct slice *op);

void shard_copy_taken(struct shard *s);

/* Whether this replica takes writes. */
bool shard_leads(struct shard *s);
/* Closes the shard to writes, or opens it. A `turn` that is lower than one before changes nothing:
 * SHOAL_ECONFLICT. When it returns, all that the shard will ever take is applied here. Only the
 * replica that leads; errors as shard_write. */
SHOAL_MUST_CHECK enum shoal_err shard_set_closed(struct shard *s, uint64_t turn, bool closed,
                                                 uint64_t deadline_ns, struct errbuf *why);
bool shard_is_closed(struct shard *s);
/* Returns the last turn that was applied here, or 0, and whether it has left the shard closed. */
uint64_t shard_closing_turn(struct shard *s, bool *is_closed);

#endif
