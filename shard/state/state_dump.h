/* State dump: the content of a state.mdb as a stream of bytes, and a state.mdb made from such a
 * stream.
 *
 * Snapshots contain this stream instead of the file. LMDB trusts the pages that it maps, so a file
 * from elsewhere could make it read or write anywhere. The file is also larger than its content,
 * and depends on the page size of its machine. docs/internals/snapshot-format.md has the bytes.
 *
 * Threads: any; a call belongs to its thread. */
#ifndef SHOAL_SHARD_STATE_DUMP_H
#define SHOAL_SHARD_STATE_DUMP_H

#include "base/err.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* Longest value: more than any operation can write. */
#define STATE_DUMP_VALUE_MAX (64u << 20)

struct state;
struct store_txn;

/* Writes the dump of a state, as the transaction sees it, to a new file, unsynced; *bytes is its
 * length. Rows that have no meaning any more are left out. On failure no file is left.
 * SHOAL_ECORRUPT (a damaged value), SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM, SHOAL_ECANCELED. */
SHOAL_MUST_CHECK enum shoal_err state_dump(const struct state *state, struct store_txn *txn,
                                           const char *path, const atomic_bool *cancel,
                                           uint64_t *bytes, struct errbuf *why);

/* Gives `len` bytes from `offset` on; whoever asks stays within the stream's length. */
typedef enum shoal_err state_dump_read_fn(void *arg, uint64_t offset, void *buf, size_t len,
                                          struct errbuf *why);

struct state_load {
    state_dump_read_fn *read;
    void *arg;
    uint64_t bytes;            /* of the stream */
    const char *path;          /* of the state.mdb to be: a new file */
    const atomic_bool *cancel; /* may be NULL */
    bool is_new_shard;         /* as in struct snapshot_source */
};

/* Makes a state.mdb and the files of its attachments, synced; its content is what state_open and
 * shard_verify still have to judge. On failure only such files may be left. SHOAL_ECORRUPT
 * (malformed, or a damaged value), SHOAL_EUNSUPPORTED (another version, an unknown table),
 * SHOAL_EFULL, SHOAL_EIO, SHOAL_ENOMEM, SHOAL_ECANCELED, and what `read` fails with. */
SHOAL_MUST_CHECK enum shoal_err state_load(const struct state_load *load, struct errbuf *why);

#endif
