#include "shard/segment/segment_output.h"

#include "base/temporary_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

struct part_output {
    const struct segment_output *o;
    const char *name;
    size_t len;
    size_t padded_len;
    segment_fill_fn *fill;
    void *arg;
};

static enum shoal_err put_value(void *arg, struct store_txn *txn, struct errbuf *why)
{
    const struct part_output *p = arg;
    void *room = NULL;
    TRY(store_put_reserve(txn, p->o->table, slice_from_str(p->name), p->padded_len, &room, why));
    memset((char *)room + p->len, 0, p->padded_len - p->len);
    return p->fill(p->arg, room, p->len, why);
}

/* A write to a hole of a mapped file is a SIGBUS when the disk is full, so there are no holes. */
static enum shoal_err put_mapped(const struct part_output *p, uint64_t at, struct errbuf *why)
{
    const struct segment_output *o = p->o;
    const size_t end = segment__offset_after(at + p->len);
    const int failure = posix_fallocate(o->fd, 0, (off_t)end);
    if (failure != 0) {
        return err_errno(why, failure, "room for %s", o->path);
    }
    char *file = mmap(NULL, end, PROT_READ | PROT_WRITE, MAP_SHARED, o->fd, 0);
    if (file == MAP_FAILED) {
        return err_errno(why, errno, "map of %s", o->path);
    }
    const enum shoal_err rc = p->fill(p->arg, file + at, p->len, why);
    (void)munmap(file, end);
    return rc;
}

enum shoal_err segment_output_open(struct segment_output *o, const struct segment_manifest *m,
                                   const struct store_config *config, struct errbuf *why)
{
    o->path = config->path;
    if (!m->is_large) {
        TRY(store_open(config, &o->store, why));
        return store_table_open(o->store, SEGMENT_TABLE, &o->table, why);
    }
    o->fd = open(o->path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    if (o->fd < 0) {
        return err_errno(why, errno, "open of %s", o->path);
    }
    o->next_at = segment__offset_after(SEGMENT_MANIFEST_LEN(m->spaces_len));
    return SHOAL_OK;
}

enum shoal_err segment_output_put(struct segment_output *o, const char *name, size_t len,
                                  segment_fill_fn *fill, void *arg, struct errbuf *why)
{
    const size_t padded_len = len < SEGMENT_PART_BYTES_MIN ? SEGMENT_PART_BYTES_MIN : len;
    struct part_output part = { o, name, len, padded_len, fill, arg };
    if (len == 0) {
        return SHOAL_OK;
    }
    if (o->store != NULL) {
        return store_write(o->store, put_value, &part, why);
    }
    TRY(put_mapped(&part, o->next_at, why));
    o->next_at = segment__offset_after(o->next_at + len);
    return SHOAL_OK;
}

static enum shoal_err fill_manifest(void *bytes, char *room, size_t len, struct errbuf *why)
{
    (void)why;
    memcpy(room, bytes, len);
    return SHOAL_OK;
}

enum shoal_err segment_output_finish(struct segment_output *o, const struct segment_manifest *m,
                                     struct errbuf *why)
{
    uint8_t bytes[SEGMENT_MANIFEST_MAX];
    const size_t len = segment_manifest_encode(m, bytes);
    struct part_output part = { o, SEGMENT_MANIFEST_KEY, len, len, fill_manifest, bytes };
    if (o->store != NULL) {
        TRY(store_write(o->store, put_value, &part, why));
        return store_sync(o->store, why);
    }
    TRY(put_mapped(&part, 0, why));
    return temporary_directory_holds(o->path) || fsync(o->fd) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "sync of %s", o->path);
}

void segment_output_close(struct segment_output *o)
{
    store_close(o->store);
    if (o->next_at != 0) {
        close(o->fd);
    }
    *o = (struct segment_output){ .path = NULL };
}
