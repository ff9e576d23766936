#include "sync/files.h"

#include "base/disk.h"
#include "base/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file is read before it is stored, and the clocks of two machines differ. */
#define STORED_SLACK_S 60

int64_t files_changed_ns(const struct stat *st)
{
    return (int64_t)st->st_ctim.tv_sec * 1000000000 + st->st_ctim.tv_nsec;
}

uint64_t files_version(const struct stat *st)
{
    const int64_t parts[] = { files_changed_ns(st), st->st_mtime, st->st_size,
                              (int64_t)st->st_ino };
    return hash64(parts, sizeof(parts));
}

static bool on_any_name(void *is_empty, const char *name)
{
    (void)name;
    *(bool *)is_empty = false;
    return false;
}

bool files_is_unmounted(const char *folder, int64_t stored_s)
{
    const struct disk *disk = disk_real();
    struct statx st;
    bool is_empty = true;
    if (statx(AT_FDCWD, folder, 0, STATX_BASIC_STATS | STATX_BTIME, &st) != 0) {
        return false;
    }
    const bool is_unused = (st.stx_mask & STATX_BTIME) != 0 &&
                           st.stx_mtime.tv_sec == st.stx_btime.tv_sec &&
                           st.stx_mtime.tv_nsec == st.stx_btime.tv_nsec;
    return (is_unused || st.stx_ctime.tv_sec + STORED_SLACK_S < stored_s) &&
           disk->list_dir(disk->arg, folder, on_any_name, &is_empty, NULL) == SHOAL_OK && is_empty;
}

static enum shoal_err read_all(int fd, struct buf *out, struct errbuf *why)
{
    struct stat st;
    if (fstat(fd, &st) != 0) {
        return err_errno(why, errno, "cannot read it");
    }
    const size_t size = S_ISREG(st.st_mode) ? (size_t)st.st_size : 0;
    const enum shoal_err rc = buf_reserve(out, size);
    for (ssize_t len = 1; rc == SHOAL_OK && len > 0 && out->len < size; out->len += (size_t)len) {
        len = read(fd, out->data + out->len, size - out->len);
        if (len < 0) {
            return err_errno(why, errno, "cannot read it");
        }
    }
    return rc;
}

enum shoal_err regular_file_read(const char *path, struct buf *out, struct errbuf *why)
{
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size == 0) {
        return SHOAL_OK;
    }
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd < 0) {
        return err_errno(why, errno, "cannot read it");
    }
    const enum shoal_err rc = read_all(fd, out, why);
    (void)close(fd);
    return rc;
}
