/* The files around one LMDB environment: the data file's own descriptor with its lock, LMDB's lock
 * file beside it, and a reserve of disk space. Private to the store.
 *
 * Threads: the store's writer, or whoever opens and closes it. */
#ifndef SHOAL_SHARD_STORE_DISK_H
#define SHOAL_SHARD_STORE_DISK_H

#include "base/err.h"
#include "shard/store/store_reserve.h"

#include <stdbool.h>
#include <stdint.h>

struct store_disk {
    char *path;       /* of the data file */
    char *lock_path;  /* LMDB's: "<path>-lock" */
    char *aside_path; /* "<path>-new": where a new data file is made */
    int fd;           /* of the data file; carries the flock; -1 when not open */
    bool read_only;
    bool is_new; /* the data file was empty when it was opened */
    bool has_lock_file;
    struct store_reserve *reserve; /* NULL when read only */
    bool owns_reserve;
};

/* Opens and locks the data file, and makes room for LMDB's lock file. Without `reserve` (NULL) it
 * has one of its own, "<path>-reserve". Errors as store_open's; the caller ends it with
 * store_disk__release in any case. */
enum shoal_err store_disk__open(struct store_disk *d, const char *path, bool read_only,
                                struct store_reserve *reserve, struct errbuf *why);
void store_disk__release(struct store_disk *d);

/* Makes the data file at least so long. A short read-only file is SHOAL_ECORRUPT. */
enum shoal_err store_disk__lengthen(struct store_disk *d, uint64_t bytes, struct errbuf *why);
/* Makes the data file exactly so long. */
enum shoal_err store_disk__resize(struct store_disk *d, uint64_t bytes, struct errbuf *why);
/* SHOAL_EIO when the data file was deleted or moved: what is written to it would be lost. */
enum shoal_err store_disk__check_named(const struct store_disk *d, struct errbuf *why);
/* Makes the data file's name durable. */
enum shoal_err store_disk__sync_name(const struct store_disk *d, struct errbuf *why);
/* Puts the file made aside in the place of a new data file, durably, and opens that one instead. */
enum shoal_err store_disk__take(struct store_disk *d, struct errbuf *why);

/* After LMDB answered EIO, as it does for a short write: whether no page was lost and the disk is
 * full, or nearly. No transaction is live. */
bool store_disk__is_full(struct store_disk *d);

/* Whether the disk and the host's limit let a data file of `bytes` grow by `more`. */
bool store_disk__has_room(const struct store_disk *d, uint64_t bytes, uint64_t more);

/* What the host lets any file of this process grow to (ulimit -f); UINT64_MAX: no limit. */
uint64_t store_disk__file_bytes_max(void);

/* Allocates the first `bytes` of a file, made when missing. */
enum shoal_err store_disk__allocate(const char *path, uint64_t bytes, struct errbuf *why);

#endif
