/* The files around one LMDB environment.
 *
 * One opener. flock(2) on the data file itself, through a descriptor of our own, keeps a second
 * process and a second open in this process out, under whatever name the file is opened: unlike
 * fcntl locks, flock belongs to the descriptor. LMDB's own fcntl locks are on its lock file, which
 * must not be opened and closed while LMDB has it: that would drop them. A forked process shares
 * the descriptor, so the lock is given back by a call and not by closing.
 *
 * A deleted file. It can still be written and synced, but nobody will open it again. A moved one
 * would lack the files that are made beside its old name. So each write asks whether the name still
 * leads to the file (store_disk__check_named).
 *
 * A new file. LMDB begins one with two pages that it does not sync; torn by a power cut they are no
 * LMDB file for ever. So it is made aside, synced and renamed over an empty file that carries the
 * lock meanwhile: under its name a file is empty or whole. Whoever locked the empty one too late
 * sees that the name has gone to another (is_still_there).
 *
 * Short files. LMDB maps the file and trusts it; a page beyond its end is a SIGBUS. A file may
 * rightly be shorter than its last page number says (pages freed by the transaction that took them
 * are never written), so a writable one is lengthened by a hole: what was lost then reads as zeros,
 * which LMDB and our checksums answer with an error. A file built aside is lengthened when it is
 * synced, so a short read-only one is corrupt.
 *
 * The lock file. LMDB maps it, with the reader table in it, and lengthens it by a hole: a reader
 * that takes a slot in a page not yet allocated dies of SIGBUS when the disk is full. So the room
 * is taken before LMDB opens the file, on a full disk out of the reserve (store_reserve.h). It is
 * removed at the end: a store that is not open takes no more than its data. */
#include "shard/store/store_disk.h"

#include "base/disk.h"
#include "base/mem.h"
#include "shard/store/store.h"
#include "shard/store/store_descriptors.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* LMDB's head and a cache line for each reader. */
#define LOCK_FILE_BYTES (4096 + STORE_READERS_MAX * 64)
#define PROBE_BYTES (1 << 20)
/* So much may be free on a disk that was full a moment ago: others give their reserves back. */
#define GIVEN_BYTES_MAX (8 * (uint64_t)STORE_RESERVE_BYTES)

static atomic_uint descriptors;

unsigned store_descriptors(void)
{
    return atomic_load(&descriptors);
}

/* LMDB opens the file too. A writer also has one for the meta pages, and the lock file. */
static unsigned descriptors_of(const struct store_disk *d)
{
    return d->path == NULL ? 0 : d->read_only ? 2 : 4;
}

static char *path_with(const char *path, const char *suffix)
{
    const size_t len = strlen(path);
    const size_t suffix_size = strlen(suffix) + 1;
    size_t size = 0;
    char *joined = size_add(len, suffix_size, &size) ? mem_alloc(size) : NULL;
    if (joined != NULL) {
        memcpy(joined, path, len);
        memcpy(joined + len, suffix, suffix_size);
    }
    return joined;
}

/* Between opening and locking the name may have been given to another file: store_disk__take. */
static bool is_still_there(const struct store_disk *d, const struct stat *st)
{
    struct stat named;
    return stat(d->path, &named) == 0 && named.st_dev == st->st_dev && named.st_ino == st->st_ino;
}

static enum shoal_err data_open(struct store_disk *d, struct errbuf *why)
{
    const int flags = d->read_only ? O_RDONLY : O_RDWR | O_CREAT;
    d->fd = open(d->path, flags | O_CLOEXEC, DISK_FILE_MODE);
    if (d->fd < 0) {
        return err_errno(why, errno, "open of %s", d->path);
    }
    if (flock(d->fd, (d->read_only ? LOCK_SH : LOCK_EX) | LOCK_NB) != 0) {
        return errno == EWOULDBLOCK
                   ? err_set(why, SHOAL_EBUSY, "%s is open already, here or in another process",
                             d->path)
                   : err_errno(why, errno, "lock of %s", d->path);
    }
    struct stat st;
    if (fstat(d->fd, &st) != 0) {
        return err_errno(why, errno, "stat of %s", d->path);
    }
    if (!is_still_there(d, &st)) {
        return err_set(why, SHOAL_EBUSY, "%s is being made by another process", d->path);
    }
    if (!S_ISREG(st.st_mode)) {
        return err_set(why, SHOAL_ECORRUPT, "%s is not a regular file", d->path);
    }
    d->is_new = st.st_size == 0;
    return d->is_new && d->read_only ? err_set(why, SHOAL_ECORRUPT, "%s is empty", d->path)
                                     : SHOAL_OK;
}

enum shoal_err store_disk__allocate(const char *path, uint64_t bytes, struct errbuf *why)
{
    const int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, DISK_FILE_MODE);
    const int failure = fd < 0 ? errno : posix_fallocate(fd, 0, (off_t)bytes);
    if (fd >= 0) {
        close(fd);
    }
    if (failure == EFBIG) {
        return err_set(why, SHOAL_EFULL, "room for %s: over the host's limit for a file", path);
    }
    return failure == 0 ? SHOAL_OK : err_errno(why, failure, "room for %s", path);
}

static enum shoal_err reserve_open(struct store_disk *d, struct store_reserve *shared)
{
    char *own = path_with(d->path, "-reserve");
    if (own == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_OK;
    d->owns_reserve = shared == NULL;
    if (shared == NULL) {
        rc = store_reserve_new(own, &d->reserve);
    } else {
        d->reserve = shared;
        (void)unlink(own); /* of a version in which each store had one */
    }
    mem_free(own);
    if (rc != SHOAL_OK) {
        return rc;
    }
    store_reserve__join(d->reserve);
    return SHOAL_OK;
}

static enum shoal_err lock_file_make(struct store_disk *d, struct errbuf *why)
{
    enum shoal_err rc = store_disk__allocate(d->lock_path, LOCK_FILE_BYTES, why);
    if (rc == SHOAL_EFULL && store_reserve__give(d->reserve, 2 * (uint64_t)LOCK_FILE_BYTES)) {
        err_clear(why);
        rc = store_disk__allocate(d->lock_path, LOCK_FILE_BYTES, why);
    }
    d->has_lock_file = rc == SHOAL_OK;
    return rc;
}

enum shoal_err store_disk__open(struct store_disk *d, const char *path, bool read_only,
                                struct store_reserve *reserve, struct errbuf *why)
{
    *d = (struct store_disk){ .fd = -1, .read_only = read_only };
    d->path = mem_strdup(path);
    atomic_fetch_add(&descriptors, descriptors_of(d));
    d->lock_path = path_with(path, "-lock");
    d->aside_path = path_with(path, "-new");
    if (d->path == NULL || d->lock_path == NULL || d->aside_path == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = data_open(d, why);
    if (rc != SHOAL_OK || read_only) {
        return rc;
    }
    rc = reserve_open(d, reserve);
    return rc == SHOAL_OK ? lock_file_make(d, why) : rc;
}

void store_disk__release(struct store_disk *d)
{
    struct stat st;
    /* The flock keeps others out meanwhile, unless the name has gone to another's file. */
    if (d->has_lock_file && (d->fd < 0 || fstat(d->fd, &st) != 0 || is_still_there(d, &st))) {
        (void)unlink(d->lock_path);
    }
    if (d->path != NULL && d->fd >= 0) {
        (void)flock(d->fd, LOCK_UN);
        close(d->fd);
    }
    if (d->reserve != NULL) {
        store_reserve__leave(d->reserve);
    }
    if (d->owns_reserve) {
        store_reserve_free(d->reserve);
    }
    atomic_fetch_sub(&descriptors, descriptors_of(d));
    mem_free(d->aside_path);
    mem_free(d->lock_path);
    mem_free(d->path);
    *d = (struct store_disk){ .fd = -1 };
}

enum shoal_err store_disk__lengthen(struct store_disk *d, uint64_t bytes, struct errbuf *why)
{
    struct stat st;
    if (fstat(d->fd, &st) != 0) {
        return err_errno(why, errno, "stat of %s", d->path);
    }
    if ((uint64_t)st.st_size >= bytes) {
        return SHOAL_OK;
    }
    if (d->read_only) {
        return err_set(why, SHOAL_ECORRUPT, "%s is cut short: %jd of %" PRIu64 " bytes", d->path,
                       (intmax_t)st.st_size, bytes);
    }
    return store_disk__resize(d, bytes, why);
}

enum shoal_err store_disk__resize(struct store_disk *d, uint64_t bytes, struct errbuf *why)
{
    return ftruncate(d->fd, (off_t)bytes) == 0 ? SHOAL_OK
                                               : err_errno(why, errno, "resizing of %s", d->path);
}

enum shoal_err store_disk__check_named(const struct store_disk *d, struct errbuf *why)
{
    struct stat st;
    if (fstat(d->fd, &st) != 0) {
        return err_errno(why, errno, "stat of %s", d->path);
    }
    return is_still_there(d, &st)
               ? SHOAL_OK
               : err_set(why, SHOAL_EIO, "%s was deleted or moved while it was open", d->path);
}

enum shoal_err store_disk__sync_name(const struct store_disk *d, struct errbuf *why)
{
    const char *slash = strrchr(d->path, '/');
    const size_t len = slash == NULL ? 0 : (size_t)(slash - d->path);
    char *dir = slash == NULL ? mem_strdup(".") : mem_strndup(d->path, len == 0 ? 1 : len);
    if (dir == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = SHOAL_OK;
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0) {
        rc = err_errno(why, errno, "sync of directory %s", dir);
    }
    if (fd >= 0) {
        close(fd);
    }
    mem_free(dir);
    return rc;
}

enum shoal_err store_disk__take(struct store_disk *d, struct errbuf *why)
{
    assert(d->is_new && !d->read_only);
    if (rename(d->aside_path, d->path) != 0) {
        return err_errno(why, errno, "rename of %s", d->aside_path);
    }
    const enum shoal_err rc = store_disk__sync_name(d, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    close(d->fd); /* with the lock on the empty file, which has no name any more */
    return data_open(d, why);
}

/* The kernel tells each descriptor once when it lost a page it could not write: LMDB's was told
 * by its own sync, ours is told here. */
static bool lost_pages(const struct store_disk *d)
{
    return fdatasync(d->fd) != 0;
}

bool store_disk__is_full(struct store_disk *d)
{
    struct stat st;
    struct statvfs fs;
    if (lost_pages(d) || fstat(d->fd, &st) != 0) {
        return false;
    }
    if (fstatvfs(d->fd, &fs) == 0 && fs.f_blocks > 0 &&
        (uint64_t)fs.f_bavail * fs.f_frsize < GIVEN_BYTES_MAX) {
        return true;
    }
    /* A file a little longer than its last page is in nobody's way, should this stop half-way. */
    const int failure = posix_fallocate(d->fd, st.st_size, PROBE_BYTES);
    if (failure == 0 && ftruncate(d->fd, st.st_size) != 0) {
        return false;
    }
    return failure == ENOSPC || failure == EDQUOT || failure == EFBIG;
}

bool store_disk__has_room(const struct store_disk *d, uint64_t bytes, uint64_t more)
{
    struct statvfs fs;
    return bytes + more <= store_disk__file_bytes_max() && fstatvfs(d->fd, &fs) == 0 &&
           (uint64_t)fs.f_bavail * fs.f_frsize >= more;
}

uint64_t store_disk__file_bytes_max(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) {
        return UINT64_MAX;
    }
    return limit.rlim_cur;
}
