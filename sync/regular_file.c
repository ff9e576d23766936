#include "sync/regular_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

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
