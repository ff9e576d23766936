/* The recorder: an LD_PRELOAD library that writes down what its process asks of the files below one
 * directory (record.h), and passes every call on to the kernel.
 *
 * Whether a descriptor is one of ours is asked of the kernel at each call, so nothing is kept that
 * a dup or a close could make stale. A call and its record are under one lock, for records to come
 * in the order of the calls; a sync alone is not, since writes beside it are what is interesting.
 * Calls go to the kernel by syscall(2): it works before the other libraries are set up, and looks
 * the same under a sanitizer. What the C library does inside of itself (stdio) passes by unseen;
 * comparing the recording's end with the real directory shows that there is none of it. */
#include "tests/durability/record.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define PATH_BYTES 4096
#define IOV_MAX_LEN 1024

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
/* Guarded by lock once the constructor has run. */
static int recording = -1;
static char dir[PATH_BYTES];
static size_t dir_len;
static uint64_t records;
static uint64_t kill_at;
static bool kills_unsynced;
static uint64_t syncs;

/* --- the recording ---------------------------------------------------------------------------- */

static _Noreturn void give_up(const char *why)
{
    dprintf(2, "recorder: %s (errno %d)\n", why, errno);
    abort();
}

__attribute__((constructor)) static void begin(void)
{
    const char *to = getenv(RECORD_ENV_TO);
    const char *below = getenv(RECORD_ENV_DIR);
    const char *at = getenv(RECORD_ENV_KILL_AT);
    if (to == NULL || below == NULL || strlen(below) >= sizeof(dir)) {
        return;
    }
    recording = (int)syscall(SYS_openat, AT_FDCWD, to, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC,
                             0644);
    if (recording < 0) {
        give_up("the recording cannot be opened");
    }
    kill_at = at == NULL ? 0 : strtoull(at, NULL, 10);
    kills_unsynced = getenv(RECORD_ENV_KILL_UNSYNCED) != NULL;
    memcpy(dir, below, strlen(below) + 1);
    dir_len = strlen(dir);
}

struct record {
    enum record_kind kind;
    uint64_t file;
    uint64_t at;
    const char *path;
    const char *second;
    const struct iovec *data;
    int data_len;
    size_t bytes; /* of the data, that count */
    bool syncs_itself;
};

static void put(const struct record *r)
{
    struct iovec out[IOV_MAX_LEN + 3];
    const struct record_head head = {
        .magic = RECORD_MAGIC,
        .kind = r->kind,
        .file = r->file,
        .at = r->at,
        .path_len = r->path == NULL ? 0 : (uint32_t)strlen(r->path),
        .second_len = r->second == NULL ? 0 : (uint32_t)strlen(r->second),
        .data_len = r->bytes,
    };
    size_t total = sizeof(head) + head.path_len + head.second_len + r->bytes;
    int n = 0;
    out[n++] = (struct iovec){ (void *)(uintptr_t)&head, sizeof(head) };
    out[n++] = (struct iovec){ (void *)(uintptr_t)r->path, head.path_len };
    out[n++] = (struct iovec){ (void *)(uintptr_t)r->second, head.second_len };
    size_t left = r->bytes;
    for (int i = 0; i < r->data_len && left > 0; i++) {
        const size_t len = r->data[i].iov_len < left ? r->data[i].iov_len : left;
        out[n++] = (struct iovec){ r->data[i].iov_base, len };
        left -= len;
    }
    if (syscall(SYS_writev, recording, out, n) != (long)total) {
        give_up("the recording cannot be written");
    }
    records++;
    if (kill_at != 0 && records >= kill_at && (r->syncs_itself || !kills_unsynced)) {
        (void)syscall(SYS_kill, getpid(), SIGKILL);
    }
}

static void put_unknown(const char *call)
{
    put(&(struct record){ .kind = RECORD_UNKNOWN, .path = call });
}

/* --- what is ours ----------------------------------------------------------------------------- */

/* The part below the directory; NULL when it is elsewhere. */
static const char *below(const char *absolute)
{
    if (recording < 0 || strncmp(absolute, dir, dir_len) != 0) {
        return NULL;
    }
    return absolute[dir_len] == '/' ? absolute + dir_len + 1
                                    : (absolute[dir_len] == '\0' ? absolute + dir_len : NULL);
}

struct target {
    char absolute[PATH_BYTES];
    const char *path;
    uint64_t file;
    uint64_t bytes;
    bool is_dir;
};

static bool absolute_of_fd(int fd, char out[PATH_BYTES])
{
    char link[64];
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    const long n = syscall(SYS_readlinkat, AT_FDCWD, link, out, PATH_BYTES - 1);
    if (n < 0) {
        return false;
    }
    out[n] = '\0';
    return true;
}

/* Is this descriptor a file or a directory of ours? */
static bool look_fd(int fd, struct target *t)
{
    struct stat st;
    if (recording < 0 || !absolute_of_fd(fd, t->absolute)) {
        return false;
    }
    t->path = below(t->absolute);
    if (t->path == NULL || fstat(fd, &st) != 0 || !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode))) {
        return false;
    }
    t->file = st.st_ino;
    t->bytes = (uint64_t)st.st_size;
    t->is_dir = S_ISDIR(st.st_mode);
    return true;
}

/* Is this name below our directory? Programs under test use no dots and no links in paths. */
static bool look_path(int at, const char *path, struct target *t)
{
    size_t len = 0;
    if (recording < 0) {
        return false;
    }
    if (path[0] != '/') {
        const bool found = at == AT_FDCWD ? getcwd(t->absolute, PATH_BYTES - 1) != NULL
                                          : absolute_of_fd(at, t->absolute);
        if (!found) {
            return false;
        }
        len = strlen(t->absolute);
        t->absolute[len++] = '/';
    }
    if (len + strlen(path) >= PATH_BYTES) {
        return false;
    }
    memcpy(t->absolute + len, path, strlen(path) + 1);
    t->path = below(t->absolute);
    return t->path != NULL;
}

/* A sanitizer's runtime opens files before anything else here is set up. */
static void begin_call(void)
{
    if (recording >= 0) {
        pthread_mutex_lock(&lock);
    }
}

/* Gives back the call's own errno. */
static void end_call(int call_errno)
{
    if (recording >= 0) {
        pthread_mutex_unlock(&lock);
    }
    errno = call_errno;
}

/* --- opening ---------------------------------------------------------------------------------- */

static int open_at(int at, const char *path, int flags, mode_t mode)
{
    struct target named;
    struct target t;
    struct stat st;
    begin_call();
    const bool makes = (flags & (O_CREAT | O_TRUNC)) != 0 && look_path(at, path, &named);
    const bool is_new = makes && fstatat(at, path, &st, 0) != 0;
    const int fd = (int)syscall(SYS_openat, at, path, flags, mode);
    const int call_errno = errno;
    if (fd >= 0 && makes && look_fd(fd, &t) && !t.is_dir) {
        if (is_new) {
            put(&(struct record){ .kind = RECORD_CREATE, .path = t.path, .file = t.file });
        } else if ((flags & O_TRUNC) != 0) {
            put(&(struct record){ .kind = RECORD_LENGTH, .file = t.file });
        }
    }
    end_call(call_errno);
    return fd;
}

static mode_t mode_of(int flags, va_list list)
{
    return (flags & O_CREAT) != 0 ? va_arg(list, unsigned int) : 0;
}

int open(const char *path, int flags, ...)
{
    va_list list;
    va_start(list, flags);
    const mode_t mode = mode_of(flags, list);
    va_end(list);
    return open_at(AT_FDCWD, path, flags, mode);
}

int openat(int at, const char *path, int flags, ...)
{
    va_list list;
    va_start(list, flags);
    const mode_t mode = mode_of(flags, list);
    va_end(list);
    return open_at(at, path, flags, mode);
}

int creat(const char *path, mode_t mode)
{
    return open_at(AT_FDCWD, path, O_CREAT | O_WRONLY | O_TRUNC, mode);
}

int open64(const char *path, int flags, ...) __attribute__((alias("open")));
int openat64(int at, const char *path, int flags, ...) __attribute__((alias("openat")));
int creat64(const char *path, mode_t mode) __attribute__((alias("creat")));

/* What a fortified program calls when it opens what is there. */
int __open_2(const char *path, int flags);
int __open_2(const char *path, int flags)
{
    return open_at(AT_FDCWD, path, flags, 0);
}
int __open64_2(const char *path, int flags) __attribute__((alias("__open_2")));

int __openat_2(int at, const char *path, int flags);
int __openat_2(int at, const char *path, int flags)
{
    return open_at(at, path, flags, 0);
}
int __openat64_2(int at, const char *path, int flags) __attribute__((alias("__openat_2")));

/* --- writing ---------------------------------------------------------------------------------- */

static ssize_t write_at(int fd, const struct iovec *iov, int len, off_t at, bool positioned)
{
    struct target t;
    begin_call();
    const bool ours = len <= IOV_MAX_LEN && look_fd(fd, &t);
    const int flags = ours ? fcntl(fd, F_GETFL) : 0;
    if (ours && !positioned) {
        at = (flags & O_APPEND) != 0 ? (off_t)t.bytes : lseek(fd, 0, SEEK_CUR);
    }
    const ssize_t n = positioned ? (ssize_t)syscall(SYS_pwritev, fd, iov, len, at, 0)
                                 : (ssize_t)syscall(SYS_writev, fd, iov, len);
    const int call_errno = errno;
    if (ours && n > 0) {
        put(&(struct record){ .kind = RECORD_WRITE,
                              .file = t.file,
                              .at = (uint64_t)at,
                              .data = iov,
                              .data_len = len,
                              .bytes = (size_t)n,
                              .syncs_itself = (flags & O_DSYNC) != 0 });
        if ((flags & O_DSYNC) != 0) {
            put(&(struct record){ .kind = RECORD_WRITTEN, .file = t.file });
        }
    }
    end_call(call_errno);
    return n;
}

ssize_t write(int fd, const void *data, size_t len)
{
    const struct iovec iov = { (void *)(uintptr_t)data, len };
    return write_at(fd, &iov, 1, 0, false);
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
    const struct iovec iov = { (void *)(uintptr_t)data, len };
    return write_at(fd, &iov, 1, at, true);
}

ssize_t writev(int fd, const struct iovec *iov, int len)
{
    return write_at(fd, iov, len, 0, false);
}

ssize_t pwritev(int fd, const struct iovec *iov, int len, off_t at)
{
    return write_at(fd, iov, len, at, true);
}

ssize_t pwrite64(int fd, const void *data, size_t len, off_t at) __attribute__((alias("pwrite")));
ssize_t pwritev64(int fd, const struct iovec *iov, int len, off_t at)
    __attribute__((alias("pwritev")));

/* After a call that may have changed a file's length. */
static void put_length(int fd, const struct target *before)
{
    struct target t;
    if (look_fd(fd, &t) && t.bytes != before->bytes) {
        put(&(struct record){ .kind = RECORD_LENGTH, .file = t.file, .at = t.bytes });
    }
}

static int change_length(int fd, long (*call)(int fd, off_t at, off_t len), off_t at, off_t len)
{
    struct target t;
    begin_call();
    const bool ours = look_fd(fd, &t);
    const int rc = (int)call(fd, at, len);
    const int call_errno = errno;
    if (ours) {
        put_length(fd, &t);
    }
    end_call(call_errno);
    return rc;
}

static long call_ftruncate(int fd, off_t at, off_t len)
{
    (void)len;
    return syscall(SYS_ftruncate, fd, at);
}

static long call_fallocate(int fd, off_t at, off_t len)
{
    return syscall(SYS_fallocate, fd, 0, at, len);
}

int ftruncate(int fd, off_t len)
{
    return change_length(fd, call_ftruncate, len, 0);
}

int posix_fallocate(int fd, off_t at, off_t len)
{
    return change_length(fd, call_fallocate, at, len) == 0 ? 0 : errno;
}

int truncate(const char *path, off_t len)
{
    const int fd = open_at(AT_FDCWD, path, O_WRONLY | O_CLOEXEC, 0);
    const int rc = fd < 0 ? -1 : ftruncate(fd, len);
    const int call_errno = errno;
    if (fd >= 0) {
        close(fd);
    }
    errno = call_errno;
    return rc;
}

/* Other modes than plain allocation make holes or move bytes. */
int fallocate(int fd, int mode, off_t at, off_t len)
{
    struct target t;
    if (mode == 0) {
        return change_length(fd, call_fallocate, at, len);
    }
    begin_call();
    if (look_fd(fd, &t)) {
        put_unknown("fallocate");
    }
    end_call(0);
    return (int)syscall(SYS_fallocate, fd, mode, at, len);
}

int ftruncate64(int fd, off_t len) __attribute__((alias("ftruncate")));
int truncate64(const char *path, off_t len) __attribute__((alias("truncate")));
int posix_fallocate64(int fd, off_t at, off_t len) __attribute__((alias("posix_fallocate")));
int fallocate64(int fd, int mode, off_t at, off_t len) __attribute__((alias("fallocate")));

/* --- syncing ---------------------------------------------------------------------------------- */

static int sync_fd(int fd, long number)
{
    struct target t;
    uint64_t sync = 0;
    begin_call();
    const bool ours = look_fd(fd, &t);
    if (ours) {
        sync = (uint64_t)getpid() << 32 | ++syncs;
        put(&(struct record){ .kind = RECORD_SYNC,
                              .file = t.is_dir ? 0 : t.file,
                              .path = t.is_dir ? t.path : NULL,
                              .at = sync });
    }
    end_call(0);
    const int rc = (int)syscall(number, fd);
    const int call_errno = errno;
    if (ours && rc == 0) {
        begin_call();
        put(&(struct record){ .kind = RECORD_SYNCED, .at = sync });
        end_call(0);
    }
    errno = call_errno;
    return rc;
}

int fsync(int fd)
{
    return sync_fd(fd, SYS_fsync);
}

int fdatasync(int fd)
{
    return sync_fd(fd, SYS_fdatasync);
}

static void note_unknown(const char *call)
{
    if (recording >= 0) {
        begin_call();
        put_unknown(call);
        end_call(0);
    }
}

int msync(void *at, size_t len, int flags)
{
    note_unknown("msync");
    return (int)syscall(SYS_msync, at, len, flags);
}

int sync_file_range(int fd, off_t at, off_t len, unsigned flags)
{
    note_unknown("sync_file_range");
    return (int)syscall(SYS_sync_file_range, fd, at, len, flags);
}

int syncfs(int fd)
{
    note_unknown("syncfs");
    return (int)syscall(SYS_syncfs, fd);
}

ssize_t copy_file_range(int in, off_t *in_at, int out, off_t *out_at, size_t len, unsigned flags)
{
    note_unknown("copy_file_range");
    return (ssize_t)syscall(SYS_copy_file_range, in, in_at, out, out_at, len, flags);
}

void *mmap(void *at, size_t len, int access, int flags, int fd, off_t from)
{
    struct target t;
    if (recording >= 0 && fd >= 0 && (access & PROT_WRITE) != 0 && (flags & MAP_SHARED) != 0) {
        begin_call();
        if (look_fd(fd, &t)) {
            put(&(struct record){ .kind = RECORD_MAPPED, .path = t.path, .file = t.file });
        }
        end_call(0);
    }
    return (void *)syscall(SYS_mmap, at, len, access, flags, fd, from); /* style: as it returns */
}

void *mmap64(void *at, size_t len, int access, int flags, int fd, off_t from)
    __attribute__((alias("mmap")));

/* --- names ------------------------------------------------------------------------------------ */

int mkdirat(int at, const char *path, mode_t mode)
{
    struct target t;
    begin_call();
    const bool ours = look_path(at, path, &t);
    const int rc = (int)syscall(SYS_mkdirat, at, path, mode);
    const int call_errno = errno;
    if (ours && rc == 0) {
        put(&(struct record){ .kind = RECORD_MKDIR, .path = t.path });
    }
    end_call(call_errno);
    return rc;
}

int mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}

int unlinkat(int at, const char *path, int flags)
{
    struct target t;
    begin_call();
    const bool ours = look_path(at, path, &t);
    const int rc = (int)syscall(SYS_unlinkat, at, path, flags);
    const int call_errno = errno;
    if (ours && rc == 0) {
        const enum record_kind kind = (flags & AT_REMOVEDIR) != 0 ? RECORD_RMDIR : RECORD_UNLINK;
        put(&(struct record){ .kind = kind, .path = t.path });
    }
    end_call(call_errno);
    return rc;
}

int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

int rmdir(const char *path)
{
    return unlinkat(AT_FDCWD, path, AT_REMOVEDIR);
}

int remove(const char *path)
{
    const int rc = unlink(path);
    return rc != 0 && (errno == EISDIR || errno == EPERM) ? rmdir(path) : rc;
}

int renameat2(int from_at, const char *from, int to_at, const char *to, unsigned flags)
{
    struct target old;
    struct target new;
    begin_call();
    const bool ours = look_path(from_at, from, &old) && look_path(to_at, to, &new);
    const int rc = (int)syscall(SYS_renameat2, from_at, from, to_at, to, flags);
    const int call_errno = errno;
    if (ours && rc == 0) {
        if (flags == 0) {
            put(&(struct record){ .kind = RECORD_RENAME, .path = old.path, .second = new.path });
        } else {
            put_unknown("renameat2");
        }
    }
    end_call(call_errno);
    return rc;
}

int renameat(int from_at, const char *from, int to_at, const char *to)
{
    return renameat2(from_at, from, to_at, to, 0);
}

int rename(const char *from, const char *to)
{
    return renameat2(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int linkat(int from_at, const char *from, int to_at, const char *to, int flags)
{
    note_unknown("linkat");
    return (int)syscall(SYS_linkat, from_at, from, to_at, to, flags);
}

int link(const char *from, const char *to)
{
    return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
}

int symlinkat(const char *to, int at, const char *path)
{
    note_unknown("symlinkat");
    return (int)syscall(SYS_symlinkat, to, at, path);
}

int symlink(const char *to, const char *path)
{
    return symlinkat(to, AT_FDCWD, path);
}
