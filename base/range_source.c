/* What all range sources share, and the one that is a directory. */
#include "base/range_source.h"

#include "base/disk.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/pool_wait.h"
#include "base/work.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* A name may come from a foreign manifest, and must not lead out of the source. */
static bool is_name(const char *name)
{
    char before = '/';
    for (const char *c = name; *c != '\0'; before = *c++) {
        const bool is_plain = (isascii(*c) && isalnum(*c)) || *c == '_' || *c == '-';
        if (!is_plain && (before == '/' || (*c != '.' && *c != '/'))) {
            return false;
        }
    }
    return before != '/' && strlen(name) < RANGE_NAME_MAX;
}

enum shoal_err range_source_read(struct range_source *s, struct range_get *gets, size_t len,
                                 struct errbuf *why)
{
    for (size_t i = 0; i < len; i++) {
        if (!is_name(gets[i].name)) {
            return err_set(why, SHOAL_EINVAL, "\"%.100s\" is no name of an object", gets[i].name);
        }
        gets[i].is_unchanged = false;
    }
    TRY(work_poll(why));
    POOL_IDLING();
    return len == 0 ? SHOAL_OK : s->read(s, gets, len, why);
}

void range_source_free(struct range_source *s)
{
    if (s != NULL) {
        s->free(s);
    }
}

/* --- a directory ------------------------------------------------------------------------------ */

struct range_directory {
    struct range_source base;
    char path[DISK_PATH_MAX];
};

static enum shoal_err refuse_file(const char *path, int errnum, struct errbuf *why)
{
    if (errnum == ENOENT || errnum == ENOTDIR) {
        return err_set(why, SHOAL_ENOTFOUND, "%s is missing", path);
    }
    (void)err_errno(why, errnum, "cannot read %s", path);
    return err_set(why, SHOAL_EUNAVAILABLE, "%s", err_why(why, SHOAL_EIO));
}

/* Objects are replaced by renaming, which changes the inode. */
static void note_version(const struct stat *file, struct range_get *get)
{
    char etag[RANGE_ETAG_MAX];
    (void)snprintf(etag, sizeof(etag), "%" PRIx64 "-%" PRIx64 "-%" PRIx64 ".%lx",
                   (uint64_t)file->st_ino, (uint64_t)file->st_size, (uint64_t)file->st_ctim.tv_sec,
                   (unsigned long)file->st_ctim.tv_nsec);
    get->is_unchanged = strcmp(etag, get->etag) == 0;
    (void)slice_put(get->etag, sizeof(get->etag), 0, slice_from_str(etag));
}

static enum shoal_err read_open_file(int fd, const char *path, struct range_get *get,
                                     struct errbuf *why)
{
    struct stat file;
    if (fstat(fd, &file) != 0) {
        return refuse_file(path, errno, why);
    }
    if (!S_ISREG(file.st_mode)) {
        return err_set(why, SHOAL_ENOTFOUND, "%s is no file", path);
    }
    const uint64_t size = (uint64_t)file.st_size;
    if (get->len == 0) {
        note_version(&file, get);
    }
    const uint64_t begin = get->len == 0 ? 0 : min_u64(get->offset, size);
    const uint64_t len = get->len == 0 ? size : min_u64(get->len, size - begin);
    if (get->is_unchanged || len == 0) {
        return SHOAL_OK;
    }
    TRY_PREFIX(buf_reserve(&get->bytes, len), why, "%s", path);
    uint64_t at = begin;
    const int errnum = disk_read_all(fd, get->bytes.data, len, &at);
    get->bytes.len = at - begin;
    return errnum > 0 ? refuse_file(path, errnum, why) : SHOAL_OK;
}

static enum shoal_err read_files(struct range_source *base, struct range_get *gets, size_t len,
                                 struct errbuf *why)
{
    const struct range_directory *d = (struct range_directory *)base;
    for (size_t i = 0; i < len; i++) {
        char path[DISK_PATH_MAX];
        err_clear(why);
        TRY_PREFIX(disk_join(path, sizeof(path), d->path, gets[i].name), why, "%s", d->path);
        const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK); /* A pipe must not block. */
        if (fd < 0) {
            return refuse_file(path, errno, why);
        }
        const enum shoal_err rc = read_open_file(fd, path, &gets[i], why);
        (void)close(fd);
        TRY(rc);
    }
    return SHOAL_OK;
}

static void free_directory(struct range_source *base)
{
    mem_free(base);
}

enum shoal_err range_source_directory(const char *path, struct range_source **out)
{
    if (strlen(path) >= DISK_PATH_MAX) {
        return SHOAL_ETOOBIG;
    }
    struct range_directory *d = mem_calloc(1, sizeof(*d));
    TRY_ALLOC(d);
    d->base = (struct range_source){ .read = read_files, .free = free_directory };
    (void)slice_put(d->path, sizeof(d->path), 0, slice_from_str(path));
    *out = &d->base;
    return SHOAL_OK;
}
