/* The attachments of points (OP_ATTACH). A large one is a file of its own, attachments/<number>
 * beside state.mdb, which has the bytes as they are and never changes. The table "meta" has:
 *
 *     "~", id key        a small attachment; also a large one that an earlier version has stored,
 *                        or whose file could not be written
 *     "~", id key, "@"   the number, length and checksum of a file, u64 each
 *     "!", number        nothing: the file is dead, and is to be unlinked
 *     "attachments"      the next number, the bytes of the living files, and when they were last
 *                        scrubbed, u64 each
 *
 * A file is durable before the transaction that names it commits, and is unlinked only after the
 * transaction that made it dead is durable. A transaction that does not commit leaves strays: files
 * from the next number on, which later ones replace.
 *
 * Files and numbers are local to a replica. A dump has every attachment in the first form, so it is
 * the same wherever the bytes lie.
 *
 * Threads: as state.h. All calls may block on the disk. */
#ifndef SHOAL_SHARD_STATE_ATTACHMENTS_H
#define SHOAL_SHARD_STATE_ATTACHMENTS_H

#include "shard/state/state.h"

#include <stdatomic.h>

/* Below this, the syncs and the inode of a file cost more than the pages of LMDB do. */
#define ATTACHMENT_FILE_BYTES_MIN (16U << 10)

/* Gives an empty slice if the point has none. The bytes lie in the transaction or in `room`, which
 * starts zeroed, may serve many calls and is released by the caller. The file of an attachment that
 * is deleted meanwhile stays only for a reader whom state_attachments_sweep is told of.
 * SHOAL_ECORRUPT (also for a missing file), SHOAL_EIO, SHOAL_ENOMEM. */
enum shoal_err state_attachment_get(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct buf *room, struct slice *out,
                                    struct errbuf *why);
/* Replaces the point's attachment. An empty slice removes it. */
enum shoal_err state_attachment_put(const struct state *s, struct store_txn *txn,
                                    const struct point_id *id, struct slice bytes,
                                    struct errbuf *why);

/* A place among the attachments, which outlasts transactions. It starts zeroed. */
struct attachment_cursor {
    uint8_t key[POINT_ID_KEY_MAX + 2];
    size_t len;
};

/* Compares the next attachment with its checksum, adds its length to *bytes, and moves on.
 * SHOAL_ENOTFOUND at the end, and the errors of state_attachment_get. */
enum shoal_err state_attachment_check(const struct state *s, struct store_txn *txn,
                                      struct attachment_cursor *at, uint64_t *bytes,
                                      struct errbuf *why);

/* The following calls make their own transactions. */

struct attachment_stats {
    uint64_t file_bytes;
    uint64_t scrubbed_ms; /* since 1970 */
    bool has_any;
    bool has_dead;
};
enum shoal_err state_attachments_stats(const struct state *s, struct attachment_stats *out,
                                       struct errbuf *why);
enum shoal_err state_attachments_set_scrubbed(const struct state *s, uint64_t ms,
                                              struct errbuf *why);
/* Moves the next large attachment out of LMDB. The store's write lock guards `at`. SHOAL_ENOTFOUND
 * if none is left; SHOAL_EFULL also if it has more than `room_bytes`. */
enum shoal_err state_attachment_convert(const struct state *s, struct attachment_cursor *at,
                                        int64_t room_bytes, struct errbuf *why);
/* Unlinks a batch of dead files, unless there are `readers`. Each of those is counted from before
 * its transaction begins. */
enum shoal_err state_attachments_sweep(const struct state *s, const atomic_uint *readers,
                                       struct errbuf *why);
/* Tells whether there are strays, and unlinks them if asked to. Lists the whole directory. */
enum shoal_err state_attachments_find_strays(const struct state *s, bool unlinks, bool *found,
                                             struct errbuf *why);

#endif
