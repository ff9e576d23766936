/* Announcements: tell a sealed state which points and records a request will read, so that it
 * fetches them in one round instead of a round for each batch. A live state ignores them.
 *
 * Threads: as state.h. Errors: SHOAL_ENOMEM, and those of reading points. */
#ifndef SHOAL_SHARD_STATE_ANNOUNCE_H
#define SHOAL_SHARD_STATE_ANNOUNCE_H

#include "shard/state/state.h"

/* A walk announces so many points at a time at most. */
#define STATE_ANNOUNCED_MAX 4096U

bool state_is_sealed(const struct state *s);

/* The records of these rows come with this thread's next read. Row 0 is none. It does not block. */
void state_announce_rows(const struct state *s, struct store_txn *txn, const uint64_t *rows,
                         size_t len);
/* The same for the points of ids that lie `stride` bytes apart. With `payloads` it reads these
 * points now, and announces their records. */
SHOAL_MUST_CHECK enum shoal_err state_announce_ids(const struct state *s, struct store_txn *txn,
                                                   const struct point_id *ids, size_t stride,
                                                   size_t len, bool payloads, struct errbuf *why);
/* The same for the records of `len` points in the order of their ids, beginning at `from`. */
SHOAL_MUST_CHECK enum shoal_err state_announce_from(const struct state *s, struct store_txn *txn,
                                                    const struct point_id *from, size_t len,
                                                    struct errbuf *why);

/* Passes `len` points of a walk. Returns how many to announce from the first of them on, or 0. A
 * walk does not know where it ends, so these become ever more. */
size_t state_window_pass(struct state_window *w, size_t len);

#endif
