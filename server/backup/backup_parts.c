#include "server/backup/backup_parts.h"

#include "base/disk.h"
#include "base/json/json.h"
#include "base/mem.h"
#include "server/snapshot/archive.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The largest part: what is in memory at a time, and sent again when the network fails. */
#define PART_BYTES (16u << 20)
/* A snapshot's members begin with a header of one block, and end with a whole one
 * (docs/snapshot-format.md). */
#define BLOCK_BYTES 512u

void backup_part_name(const char *sha256, char out[BACKUP_PART_NAME_MAX])
{
    (void)snprintf(out, BACKUP_PART_NAME_MAX, "parts/%.2s/%s", sha256, sha256);
}

void backup_parts_release(struct backup_parts *parts)
{
    mem_free(parts->list);
    *parts = (struct backup_parts){ .list = NULL };
}

/* --- cutting ---------------------------------------------------------------------------------- */

/* A part from the end of the last one to `end`, or several. */
static enum shoal_err cut_until(struct backup_parts *parts, size_t *cap, uint64_t end)
{
    uint64_t at = parts->len == 0
                      ? 0
                      : parts->list[parts->len - 1].offset + parts->list[parts->len - 1].bytes;
    assert(at <= end);
    while (at < end) {
        if (parts->len == *cap) {
            *cap = *cap == 0 ? 64 : 2 * *cap;
            struct backup_part *grown = mem_realloc(parts->list, *cap * sizeof(*grown));
            if (grown == NULL) {
                return SHOAL_ENOMEM;
            }
            parts->list = grown;
        }
        const uint64_t bytes = end - at < PART_BYTES ? end - at : PART_BYTES;
        parts->list[parts->len++] = (struct backup_part){ .offset = at, .bytes = bytes };
        at += bytes;
    }
    return SHOAL_OK;
}

static enum shoal_err cut_members(const struct archive *a, struct backup_parts *parts)
{
    size_t cap = 0;
    size_t collections_len = 0;
    const struct archive_collection *c = archive_collections(a, &collections_len);
    for (size_t i = 0; i < collections_len; i++) {
        for (size_t j = 0; j < c[i].shards_len; j++) {
            const struct archive_shard *shard = &c[i].shards[j];
            for (size_t k = 0; k < shard->members_len; k++) {
                const enum shoal_err rc = cut_until(parts, &cap, shard->offsets[k] - BLOCK_BYTES);
                if (rc != SHOAL_OK) {
                    return rc;
                }
            }
            /* What follows the last one differs each time. */
            const size_t last = shard->members_len - 1;
            const uint64_t end = shard->offsets[last] + shard->members[last].bytes;
            const enum shoal_err rc = cut_until(
                parts, &cap, (end + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return cut_until(parts, &cap, parts->bytes);
}

/* Reads a part into `room`. */
static enum shoal_err read_part(int fd, const struct backup_part *part, char *room,
                                struct errbuf *why)
{
    uint64_t got = 0;
    while (got < part->bytes) {
        const ssize_t n = pread(fd, room + got, part->bytes - got, (off_t)(part->offset + got));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            return n == 0 ? err_set(why, SHOAL_EIO, "a snapshot is shorter than it was")
                          : err_errno(why, errno, "reading a snapshot");
        }
        got += (uint64_t)n;
    }
    return SHOAL_OK;
}

struct part_reader {
    int fd;
    char *room;
};

static enum shoal_err part_reader_open(const char *path, struct part_reader *out,
                                       struct errbuf *why)
{
    *out = (struct part_reader){ .fd = open(path, O_RDONLY | O_CLOEXEC) };
    if (out->fd < 0) {
        return err_errno(why, errno, "%s", path);
    }
    out->room = mem_alloc(PART_BYTES);
    if (out->room == NULL) {
        (void)close(out->fd);
        return SHOAL_ENOMEM;
    }
    return SHOAL_OK;
}

static void part_reader_close(struct part_reader *r)
{
    (void)close(r->fd);
    mem_free(r->room);
}

static enum shoal_err sum_parts(struct backup_parts *parts, const char *path, struct errbuf *why)
{
    struct part_reader r;
    enum shoal_err rc = part_reader_open(path, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < parts->len && rc == SHOAL_OK; i++) {
        struct backup_part *part = &parts->list[i];
        rc = read_part(r.fd, part, r.room, why);
        if (rc == SHOAL_OK) {
            digest_of(r.room, part->bytes, part->sha256);
        }
    }
    part_reader_close(&r);
    return rc;
}

enum shoal_err backup_parts_cut(const char *path, const char *sha256, struct backup_parts *out,
                                struct errbuf *why)
{
    *out = (struct backup_parts){ .list = NULL };
    struct archive *a = NULL;
    const struct disk *disk = disk_real();
    enum shoal_err rc = disk->size(disk->arg, path, &out->bytes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)snprintf(out->sha256, sizeof(out->sha256), "%s", sha256);
    rc = archive_open(path, &a, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = cut_members(a, out);
    archive_close(a);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = sum_parts(out, path, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    return SHOAL_OK;
fail:
    backup_parts_release(out);
    return rc;
}

/* --- sending and fetching --------------------------------------------------------------------- */

static enum shoal_err send_part(const struct backup_part *part, struct part_reader *r,
                                struct backup_store *store, uint64_t *sent, struct errbuf *why)
{
    char name[BACKUP_PART_NAME_MAX];
    backup_part_name(part->sha256, name);
    enum shoal_err rc = store->ops->look(store, name, why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    rc = read_part(r->fd, part, r->room, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *sent += part->bytes;
    return store->ops->put(store, name, slice_make(r->room, part->bytes), why);
}

enum shoal_err backup_parts_send(const struct backup_parts *parts, const char *path,
                                 struct backup_store *store, const atomic_bool *cancel,
                                 uint64_t *sent, struct errbuf *why)
{
    struct part_reader r;
    enum shoal_err rc = part_reader_open(path, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < parts->len && rc == SHOAL_OK; i++) {
        rc = atomic_load(cancel) ? SHOAL_ECANCELED
                                 : send_part(&parts->list[i], &r, store, sent, why);
    }
    part_reader_close(&r);
    return rc;
}

/* Fills the empty buffer with the part, and checks it. */
static enum shoal_err get_part(const struct backup_part *part, struct backup_store *store,
                               struct buf *bytes, struct errbuf *why)
{
    char name[BACKUP_PART_NAME_MAX];
    char sum[DIGEST_HEX_LEN + 1];
    backup_part_name(part->sha256, name);
    const enum shoal_err rc = store->ops->get(store, name, bytes, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOTFOUND
                   ? err_set(why, SHOAL_ECORRUPT, "the store of the backups has lost %s", name)
                   : rc;
    }
    digest_of(bytes->data, bytes->len, sum);
    return strcmp(sum, part->sha256) == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "the store of the backups has other bytes as %s",
                         name);
}

/* Without a file the part is only checked. */
static enum shoal_err fetch_part(const struct backup_part *part, struct backup_store *store,
                                 FILE *file, struct errbuf *why)
{
    struct buf bytes;
    buf_init(&bytes, BACKUP_OBJECT_MAX);
    enum shoal_err rc = get_part(part, store, &bytes, why);
    if (rc == SHOAL_OK && file != NULL && fwrite(bytes.data, 1, bytes.len, file) != bytes.len) {
        rc = err_errno(why, errno, "writing a snapshot");
    }
    buf_release(&bytes);
    return rc;
}

enum shoal_err backup_parts_check(const struct backup_parts *parts, struct backup_store *store,
                                  const atomic_bool *cancel, struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < parts->len && rc == SHOAL_OK; i++) {
        rc = atomic_load(cancel) ? SHOAL_ECANCELED : fetch_part(&parts->list[i], store, NULL, why);
    }
    return rc;
}

static enum shoal_err copy_part(const struct backup_part *part, struct backup_store *from,
                                struct backup_store *to, uint64_t *sent, struct errbuf *why)
{
    char name[BACKUP_PART_NAME_MAX];
    struct buf bytes;
    backup_part_name(part->sha256, name);
    enum shoal_err rc = to->ops->look(to, name, why);
    if (rc != SHOAL_ENOTFOUND) {
        return rc;
    }
    err_clear(why);
    buf_init(&bytes, BACKUP_OBJECT_MAX);
    rc = get_part(part, from, &bytes, why);
    if (rc == SHOAL_OK) {
        *sent += part->bytes;
        rc = to->ops->put(to, name, buf_slice(&bytes), why);
    }
    buf_release(&bytes);
    return rc;
}

enum shoal_err backup_parts_copy(const struct backup_parts *parts, struct backup_store *from,
                                 struct backup_store *to, const atomic_bool *cancel, uint64_t *sent,
                                 struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < parts->len && rc == SHOAL_OK; i++) {
        rc = atomic_load(cancel) ? SHOAL_ECANCELED
                                 : copy_part(&parts->list[i], from, to, sent, why);
    }
    return rc;
}

enum shoal_err backup_parts_fetch(const struct backup_parts *parts, struct backup_store *store,
                                  const char *path, const atomic_bool *cancel, struct errbuf *why)
{
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "wb");
    if (file == NULL) {
        const enum shoal_err failure = err_errno(why, errno, "%s", path);
        if (fd >= 0) {
            (void)close(fd);
        }
        return failure;
    }
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; i < parts->len && rc == SHOAL_OK; i++) {
        rc = atomic_load(cancel) ? SHOAL_ECANCELED : fetch_part(&parts->list[i], store, file, why);
    }
    if (fclose(file) != 0 && rc == SHOAL_OK) {
        rc = err_errno(why, errno, "writing a snapshot");
    }
    return rc; /* whoever reads the file checks the sum of it all */
}

/* --- as an object ----------------------------------------------------------------------------- */

enum shoal_err backup_parts_save(const struct backup_parts *parts, struct backup_store *store,
                                 const char *name, struct errbuf *why)
{
    struct buf text;
    struct json_writer w;
    buf_init(&text, BACKUP_OBJECT_MAX);
    json_writer_init(&w, &text);
    json_begin_object(&w);
    json_member_u64(&w, "bytes", parts->bytes);
    json_member_str(&w, "sha256", parts->sha256);
    json_key(&w, "parts");
    json_begin_array(&w);
    for (size_t i = 0; i < parts->len; i++) {
        json_begin_array(&w);
        json_put_str(&w, parts->list[i].sha256);
        json_put_u64(&w, parts->list[i].bytes);
        json_end_array(&w);
    }
    json_end_array(&w);
    json_end_object(&w);
    const enum shoal_err rc = text.failed != SHOAL_OK
                                  ? text.failed
                                  : store->ops->put(store, name, buf_slice(&text), why);
    buf_release(&text);
    return rc;
}

static bool read_sum(struct json_value v, char out[DIGEST_HEX_LEN + 1])
{
    struct slice text;
    if (!json_string(v, &text) || text.len != DIGEST_HEX_LEN) {
        return false;
    }
    memcpy(out, text.data, DIGEST_HEX_LEN);
    out[DIGEST_HEX_LEN] = '\0';
    return digest_is_hex(out);
}

/* [SUM, BYTES], behind the one before. */
static bool read_listed(struct json_value v, uint64_t offset, struct backup_part *out)
{
    struct json_value item;
    struct json_iter it = json_iter(v);
    *out = (struct backup_part){ .offset = offset };
    return json_kind(v) == JSON_ARRAY && json_len(v) == 2 && json_next(&it, NULL, &item) &&
           read_sum(item, out->sha256) && json_next(&it, NULL, &item) &&
           json_u64(item, &out->bytes) && out->bytes <= BACKUP_OBJECT_MAX;
}

static bool read_parts(struct json_value root, struct backup_parts *out)
{
    struct json_value v;
    struct json_value part;
    uint64_t offset = 0;
    if (!json_get(root, "sha256", &v) || !read_sum(v, out->sha256) ||
        !json_get_u64(root, "bytes", &out->bytes) || !json_get(root, "parts", &v)) {
        return false;
    }
    out->list = mem_calloc(json_len(v) + 1, sizeof(*out->list));
    for (struct json_iter it = json_iter(v); out->list != NULL && json_next(&it, NULL, &part);) {
        if (!read_listed(part, offset, &out->list[out->len])) {
            return false;
        }
        offset += out->list[out->len++].bytes;
    }
    return out->list != NULL && offset == out->bytes;
}

enum shoal_err backup_parts_load(struct backup_store *store, const char *name,
                                 struct backup_parts *out, struct errbuf *why)
{
    *out = (struct backup_parts){ .list = NULL };
    struct json_doc *doc = NULL;
    struct buf text;
    buf_init(&text, BACKUP_OBJECT_MAX);
    enum shoal_err rc = store->ops->get(store, name, &text, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = json_parse(buf_slice(&text), &doc, why);
    if (rc == SHOAL_OK && read_parts(json_root(doc), out)) {
        goto done;
    }
    backup_parts_release(out);
    rc = err_set(why, SHOAL_ECORRUPT, "%s in the store of the backups is damaged", name);
done:
    json_free(doc);
    buf_release(&text);
    return rc;
}
