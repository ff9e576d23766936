#include "base/scratch.h"

#include "base/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

/* A write to a hole of a mapped file is a SIGBUS when the disk is full, so there are no holes. */
static enum shoal_err map_file(int fd, const char *path, size_t len, struct scratch *out,
                               struct errbuf *why)
{
    const int failure = posix_fallocate(fd, 0, (off_t)len);
    if (failure != 0) {
        return err_errno(why, failure, "room for %s", path);
    }
    void *bytes = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (bytes == MAP_FAILED) {
        return err_errno(why, errno, "map of %s", path);
    }
    *out = (struct scratch){ .bytes = bytes, .len = len };
    return SHOAL_OK;
}

enum shoal_err scratch_open(const char *path, size_t len, struct scratch *out, struct errbuf *why)
{
    *out = (struct scratch){ .bytes = NULL };
    const int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, DISK_FILE_MODE);
    if (fd < 0) {
        return err_errno(why, errno, "open of %s", path);
    }
    const enum shoal_err rc = unlink(path) == 0 ? map_file(fd, path, len, out, why)
                                                : err_errno(why, errno, "removal of %s", path);
    close(fd);
    return rc;
}

enum shoal_err scratch_open_memory(size_t len, struct scratch *out, struct errbuf *why)
{
    void *bytes = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (bytes == MAP_FAILED) {
        return err_errno(why, errno, "map of %zu bytes", len);
    }
    *out = (struct scratch){ .bytes = bytes, .len = len };
    return SHOAL_OK;
}

void scratch_expect_passes(const struct scratch *s)
{
    (void)madvise(s->bytes, s->len, MADV_SEQUENTIAL); /* It is only a hint. */
}

void scratch_close(struct scratch *s)
{
    if (s->bytes != NULL) {
        munmap(s->bytes, s->len);
    }
    *s = (struct scratch){ .bytes = NULL };
}
