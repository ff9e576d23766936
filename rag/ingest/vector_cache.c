#include "rag/ingest/vector_cache.h"

#include "base/digest.h"
#include "base/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define BLOCK_BYTES 4096U
#define LISTING_BYTES_MAX (256U << 20)
#define PATH_BYTES (DISK_PATH_MAX + DIGEST_HEX_LEN + 2)

struct cached_file {
    struct timespec time;
    uint64_t bytes;
    char key[DIGEST_HEX_LEN + 1];
};

struct cache_listing {
    const char *dir;
    struct buf files; /* an array of struct cached_file */
};

static void path_of(const char *dir, const char *key, char out[PATH_BYTES])
{
    (void)snprintf(out, PATH_BYTES, "%s/%s", dir, key);
}

static uint64_t in_blocks(uint64_t bytes)
{
    return (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
}

/* --- eviction --------------------------------------------------------------------------------- */

static bool add_file(void *arg, const char *name)
{
    struct cache_listing *l = arg;
    char path[PATH_BYTES];
    struct stat st;
    path_of(l->dir, name, path);
    if (!digest_is_hex(name) || stat(path, &st) != 0) {
        return true;
    }
    struct cached_file file = { .time = st.st_mtim, .bytes = in_blocks((uint64_t)st.st_size) };
    memcpy(file.key, name, sizeof(file.key));
    return buf_append(&l->files, &file, sizeof(file)) == SHOAL_OK;
}

static int compare_newest_first(const void *a, const void *b)
{
    const struct timespec x = ((const struct cached_file *)a)->time;
    const struct timespec y = ((const struct cached_file *)b)->time;
    return x.tv_sec != y.tv_sec ? (x.tv_sec < y.tv_sec) - (x.tv_sec > y.tv_sec)
                                : (x.tv_nsec < y.tv_nsec) - (x.tv_nsec > y.tv_nsec);
}

/* Keeps the newest files within both bounds. A time that lies ahead by more than `age_s` shows that
 * the clock was set back. */
static enum shoal_err evict(const char *dir, uint64_t age_s, uint64_t bytes_max, uint64_t *kept,
                            struct errbuf *why)
{
    const struct disk *disk = disk_real();
    struct cache_listing l = { .dir = dir };
    buf_init(&l.files, LISTING_BYTES_MAX);
    enum shoal_err rc = disk->list_dir(disk->arg, dir, add_file, &l, why);
    rc = rc == SHOAL_OK || rc == SHOAL_ENOTFOUND ? l.files.failed : rc;
    struct cached_file *files = (void *)l.files.data;
    const size_t len = l.files.len / sizeof(*files);
    const time_t now_s = time(NULL);
    if (len > 0) {
        qsort(files, len, sizeof(*files), compare_newest_first);
    }
    *kept = 0;
    for (size_t i = 0; i < len; i++) {
        char path[PATH_BYTES];
        path_of(dir, files[i].key, path);
        if ((uint64_t)llabs(now_s - files[i].time.tv_sec) <= age_s &&
            *kept + files[i].bytes <= bytes_max) {
            *kept += files[i].bytes;
        } else if (unlink(path) != 0 && errno != ENOENT) {
            rc = err_errno(why, errno, "%s", path);
        }
    }
    buf_release(&l.files);
    return rc;
}

enum shoal_err vector_cache_expire(const char *dir, uint64_t age_s, struct errbuf *why)
{
    uint64_t kept = 0;
    return evict(dir, age_s, UINT64_MAX, &kept, why);
}

/* --- vectors ---------------------------------------------------------------------------------- */

void vector_cache_init(struct vector_cache *c, const char *dir, uint64_t bytes_max)
{
    *c = (struct vector_cache){ .bytes_max = bytes_max };
    (void)slice_put(c->dir, sizeof(c->dir), 0, slice_from_str(dir));
    mutex_init(&c->mutex);
}

void vector_cache_release(struct vector_cache *c)
{
    mutex_release(&c->mutex);
}

/* A full cache gives up an eighth, so that it is not listed for each vector. */
static enum shoal_err make_room(struct vector_cache *c, uint64_t bytes, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    if (!c->is_measured) {
        rc = evict(c->dir, UINT64_MAX, UINT64_MAX, &c->bytes, why);
        c->is_measured = rc == SHOAL_OK;
    }
    if (rc == SHOAL_OK && c->bytes + bytes > c->bytes_max) {
        rc = evict(c->dir, UINT64_MAX, c->bytes_max - (c->bytes_max / 8), &c->bytes, why);
    }
    c->bytes += bytes;
    return rc;
}

static enum shoal_err write_file(const char *dir, const char *key, const float *vector, size_t dim,
                                 struct errbuf *why)
{
    const int flags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC;
    char path[PATH_BYTES];
    path_of(dir, key, path);
    int fd = open(path, flags, DISK_FILE_MODE);
    if (fd < 0 && errno == ENOENT && mkdir(dir, S_IRWXU) == 0) {
        fd = open(path, flags, DISK_FILE_MODE);
    }
    if (fd < 0) {
        return err_errno(why, errno, "%s", path);
    }
    uint64_t sum = hash64(vector, dim * sizeof(*vector));
    const struct iovec parts[] = { { (void *)vector, dim * sizeof(*vector) },
                                   { &sum, sizeof(sum) } };
    const ssize_t written = writev(fd, parts, 2);
    const int error = written < 0 ? errno : ENOSPC;
    (void)close(fd);
    return (size_t)written == parts[0].iov_len + sizeof(sum) ? SHOAL_OK
                                                             : err_errno(why, error, "%s", path);
}

enum shoal_err vector_cache_put(struct vector_cache *c, const char *key, const float *vector,
                                size_t dim, struct errbuf *why)
{
    mutex_lock(&c->mutex);
    enum shoal_err rc = make_room(c, in_blocks((dim * sizeof(*vector)) + sizeof(uint64_t)), why);
    if (rc == SHOAL_OK) {
        rc = write_file(c->dir, key, vector, dim, why);
    }
    mutex_unlock(&c->mutex);
    return rc;
}

bool vector_cache_get(const struct vector_cache *c, const char *key, float *out, size_t dim)
{
    char path[PATH_BYTES];
    path_of(c->dir, key, path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    uint64_t sum = 0;
    const struct iovec parts[] = { { out, dim * sizeof(*out) }, { &sum, sizeof(sum) } };
    const bool is_whole = (size_t)readv(fd, parts, 2) == parts[0].iov_len + sizeof(sum);
    (void)close(fd);
    return is_whole && sum == hash64(out, dim * sizeof(*out));
}
