#include "base/disk.h"

#include "base/log.h"
#include "base/temporary_directory.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The `arg` of disk_shared(); that of disk_real() is NULL. */
static char shared_mark;

static bool is_shared(const void *arg)
{
    return arg == &shared_mark;
}

void disk_restrict(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0 || (!S_ISDIR(st.st_mode) && !S_ISREG(st.st_mode)) ||
        (st.st_mode & S_IRWXO) == 0 || (st.st_mode & S_ISVTX) != 0 || st.st_uid != geteuid()) {
        return;
    }
    if (chmod(path, st.st_mode & (S_IRWXU | S_ISGID)) == 0) {
        log_info("other users had access; now only the owner has", LOG_STR("path", path));
        return;
    }
    struct errbuf why = { 0 };
    const enum shoal_err rc = err_errno(&why, errno, "%s", path);
    log_warn("other users have access, which cannot be taken from them", LOG_ERR(rc, &why));
}

enum shoal_err disk_join(char *out, size_t out_len, const char *dir, const char *name)
{
    size_t dir_len = strlen(dir);
    const char *slash = dir_len > 0 && dir[dir_len - 1] == '/' ? "" : "/";
    int n = snprintf(out, out_len, "%s%s%s", dir, slash, name);
    return n >= 0 && (size_t)n < out_len ? SHOAL_OK : SHOAL_ETOOBIG;
}

enum shoal_err disk_data_path(const char *name, char out[DISK_PATH_MAX], struct errbuf *why)
{
    const char *data = getenv("XDG_DATA_HOME");
    const char *home = getenv("HOME");
    int len = DISK_PATH_MAX;
    if (data != NULL && data[0] == '/') {
        len = snprintf(out, DISK_PATH_MAX, "%s/shoal/%s", data, name);
    } else if (home != NULL && home[0] == '/') {
        len = snprintf(out, DISK_PATH_MAX, "%s/.local/share/shoal/%s", home, name);
    }
    return len < DISK_PATH_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOTFOUND,
                         "there is no place for %s: set HOME or XDG_DATA_HOME", name);
}

static enum shoal_err sync_open(int fd, const char *path, struct errbuf *why)
{
    return temporary_directory_holds(path) || fsync(fd) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "cannot sync %s", path);
}

/* Opens, syncs, closes: for files and for directories. */
static enum shoal_err sync_path(const char *path, int flags, struct errbuf *why)
{
    int fd = open(path, flags | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "cannot open %s", path);
    }
    enum shoal_err rc = sync_open(fd, path, why);
    close(fd);
    return rc;
}

static void parent_of(const char *path, char out[DISK_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    const size_t len = slash == NULL ? 0 : (size_t)(slash - path);
    assert(len < DISK_PATH_MAX);
    if (len == 0) {
        memcpy(out, slash == NULL ? "." : "/", 2);
        return;
    }
    memcpy(out, path, len);
    out[len] = '\0';
}

/* Syncs the directory that has this name. One that we may not read is not where we made it. */
static enum shoal_err sync_name(const char *path, bool made, struct errbuf *why)
{
    char dir[DISK_PATH_MAX];
    if (temporary_directory_holds(path)) {
        return SHOAL_OK;
    }
    parent_of(path, dir);
    return made || access(dir, R_OK) == 0 ? sync_path(dir, O_RDONLY | O_DIRECTORY, why) : SHOAL_OK;
}

/* Makes what is missing, and then syncs the names: the lowest first, since on most file systems one
 * sync takes all along. The lowest that was there already may come from a process that was killed
 * before it could do that, so its name is synced, too. */
static enum shoal_err make_parts(char *part, size_t len, mode_t mode, struct errbuf *why)
{
    assert(len > 0 && part[len] == '\0');
    unsigned new_len = 0; /* from the first that was made on */
    for (size_t i = 1; i <= len; i++) {
        if ((part[i] != '/' && part[i] != '\0') || part[i - 1] == '/') {
            continue;
        }
        const char held = part[i];
        part[i] = '\0';
        const int failure = mkdir(part, mode) == 0 ? 0 : errno;
        if (failure != 0 && failure != EEXIST) {
            return err_errno(why, failure, "cannot make the directory %s", part);
        }
        part[i] = held;
        new_len += new_len > 0 || failure == 0;
    }
    enum shoal_err rc = SHOAL_OK;
    char path[DISK_PATH_MAX];
    char parent[DISK_PATH_MAX];
    memcpy(path, part, len + 1);
    for (; rc == SHOAL_OK && new_len > 0; new_len--) {
        rc = sync_name(path, true, why);
        parent_of(path, parent);
        memcpy(path, parent, sizeof(path));
    }
    return rc == SHOAL_OK ? sync_name(path, false, why) : rc;
}

static enum shoal_err real_make_dir(void *arg, const char *path, struct errbuf *why)
{
    char part[DISK_PATH_MAX];
    const size_t len = strlen(path);
    if (len == 0 || len >= sizeof(part)) {
        return err_set(why, SHOAL_EINVAL, "a directory's path has 1 to %d bytes",
                       DISK_PATH_MAX - 1);
    }
    memcpy(part, path, len + 1);
    enum shoal_err rc = make_parts(part, len, is_shared(arg) ? 0755 : 0700, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)) {
        return err_set(why, SHOAL_EIO, "%s is not a directory", path);
    }
    if (!is_shared(arg)) {
        disk_restrict(path);
    }
    return SHOAL_OK;
}

static enum shoal_err real_list_dir(void *arg, const char *path,
                                    bool (*each)(void *each_arg, const char *name), void *each_arg,
                                    struct errbuf *why)
{
    (void)arg;
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return err_errno(why, errno, "cannot list %s", path);
    }
    enum shoal_err rc = SHOAL_OK;
    for (;;) {
        errno = 0;
        struct dirent *entry = readdir(dir);
        if (entry == NULL) {
            rc = errno == 0 ? SHOAL_OK : err_errno(why, errno, "cannot list %s", path);
            break;
        }
        bool dots = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
        if (!dots && !each(each_arg, entry->d_name)) {
            break;
        }
    }
    closedir(dir);
    return rc;
}

static enum shoal_err real_sync_file(void *arg, const char *path, struct errbuf *why)
{
    (void)arg;
    return sync_path(path, O_RDWR, why);
}

static enum shoal_err real_sync_dir(void *arg, const char *path, struct errbuf *why)
{
    (void)arg;
    return sync_path(path, O_RDONLY | O_DIRECTORY, why);
}

static enum shoal_err real_rename(void *arg, const char *from, const char *to, struct errbuf *why)
{
    (void)arg;
    return rename(from, to) == 0 ? SHOAL_OK
                                 : err_errno(why, errno, "cannot rename %s to %s", from, to);
}

static enum shoal_err real_remove_file(void *arg, const char *path, struct errbuf *why)
{
    (void)arg;
    return unlink(path) == 0 ? SHOAL_OK : err_errno(why, errno, "cannot remove %s", path);
}

int disk_write_all(int fd, struct slice bytes, uint64_t offset)
{
    for (size_t at = 0; at < bytes.len;) {
        const ssize_t n = offset == DISK_AT_POSITION
                              ? write(fd, bytes.data + at, bytes.len - at)
                              : pwrite(fd, bytes.data + at, bytes.len - at, (off_t)(offset + at));
        if (n == 0 || (n < 0 && errno != EINTR)) {
            return n == 0 ? ENOSPC : errno;
        }
        at += n < 0 ? 0 : (size_t)n;
    }
    return 0;
}

int disk_read_all(int fd, void *to, size_t len, uint64_t *offset)
{
    for (const uint64_t begin = *offset; *offset - begin < len;) {
        const size_t at = (size_t)(*offset - begin);
        const ssize_t n = pread(fd, (char *)to + at, len - at, (off_t)*offset);
        if (n == 0 || (n < 0 && errno != EINTR)) {
            return n == 0 ? -1 : errno;
        }
        *offset += n < 0 ? 0 : (uint64_t)n;
    }
    return 0;
}

static enum shoal_err write_all(int fd, const char *path, const char *data, size_t len,
                                struct errbuf *why)
{
    const int error = disk_write_all(fd, slice_make(data, len), DISK_AT_POSITION);
    if (error != 0) {
        return err_errno(why, error, "cannot write %s", path);
    }
    return sync_open(fd, path, why);
}

static enum shoal_err real_write_whole(void *arg, const char *path, const void *data, size_t len,
                                       struct errbuf *why)
{
    char aside[DISK_PATH_MAX];
    int n = snprintf(aside, sizeof(aside), "%s.tmp", path);
    if (n < 0 || (size_t)n >= sizeof(aside)) {
        return err_set(why, SHOAL_EINVAL, "the path is too long");
    }
    int fd = open(aside, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
                  is_shared(arg) ? 0644 : DISK_FILE_MODE);
    if (fd < 0) {
        return err_errno(why, errno, "cannot create %s", aside);
    }
    enum shoal_err rc = write_all(fd, aside, data, len, why);
    if (close(fd) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "cannot write %s", aside);
    }
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = real_rename(arg, aside, path, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    return sync_name(path, true, why);
fail:
    (void)unlink(aside);
    return rc;
}

static enum shoal_err real_read_whole(void *arg, const char *path, struct buf *out,
                                      struct errbuf *why)
{
    (void)arg;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(why, errno, "cannot open %s", path);
    }
    enum shoal_err rc = SHOAL_OK;
    char piece[16384];
    for (;;) {
        const ssize_t n = read(fd, piece, sizeof(piece));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            rc = err_errno(why, errno, "cannot read %s", path);
        }
        if (n <= 0) {
            break;
        }
        rc = buf_append(out, piece, (size_t)n);
        if (rc != SHOAL_OK) {
            (void)err_set(why, rc, "%s: %s", path, err_text(rc));
            break;
        }
    }
    close(fd);
    return rc;
}

/* Depth first, by directory descriptors, so that no link is followed on the way. */
static enum shoal_err remove_below(int dir_fd, const char *path, struct errbuf *why)
{
    DIR *dir = fdopendir(dir_fd); /* takes dir_fd over */
    if (dir == NULL) {
        enum shoal_err failed = err_errno(why, errno, "cannot list %s", path);
        close(dir_fd);
        return failed;
    }
    enum shoal_err rc = SHOAL_OK;
    struct dirent *entry;
    while (rc == SHOAL_OK && (entry = readdir(dir)) != NULL) {
        const char *name = entry->d_name;
        if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0) {
            continue;
        }
        int flags = 0;
        int below = openat(dirfd(dir), name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (below >= 0) {
            rc = remove_below(below, name, why);
            flags = AT_REMOVEDIR;
        }
        if (rc == SHOAL_OK && unlinkat(dirfd(dir), name, flags) != 0) {
            rc = err_errno(why, errno, "cannot remove %s in %s", name, path);
        }
    }
    closedir(dir);
    return rc;
}

static enum shoal_err real_remove_tree(void *arg, const char *path, struct errbuf *why)
{
    (void)arg;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? SHOAL_OK : err_errno(why, errno, "cannot open %s", path);
    }
    const enum shoal_err rc = remove_below(fd, path, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return rmdir(path) == 0 ? SHOAL_OK : err_errno(why, errno, "cannot remove %s", path);
}

static enum shoal_err real_size(void *arg, const char *path, uint64_t *bytes_out,
                                struct errbuf *why)
{
    (void)arg;
    struct stat st;
    if (stat(path, &st) != 0) {
        return err_errno(why, errno, "cannot look at %s", path);
    }
    *bytes_out = (uint64_t)st.st_size;
    return SHOAL_OK;
}

static enum shoal_err real_space(void *arg, const char *path, struct disk_space *out,
                                 struct errbuf *why)
{
    (void)arg;
    struct statvfs st;
    if (statvfs(path, &st) != 0) {
        return err_errno(why, errno, "cannot look at the file system of %s", path);
    }
    out->free_bytes = (uint64_t)st.f_bavail * st.f_frsize;
    out->total_bytes = (uint64_t)st.f_blocks * st.f_frsize;
    return SHOAL_OK;
}

#define REAL_CALLS                                                                           \
    .make_dir = real_make_dir, .list_dir = real_list_dir, .write_whole = real_write_whole,   \
    .read_whole = real_read_whole, .sync_file = real_sync_file, .sync_dir = real_sync_dir,   \
    .rename = real_rename, .remove_file = real_remove_file, .remove_tree = real_remove_tree, \
    .size = real_size, .space = real_space

const struct disk *disk_real(void)
{
    static const struct disk real = { REAL_CALLS };
    return &real;
}

const struct disk *disk_shared(void)
{
    static const struct disk shared = { REAL_CALLS, .arg = &shared_mark };
    return &shared;
}
