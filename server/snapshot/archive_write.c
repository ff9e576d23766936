#include "base/disk.h"
#include "base/hash.h"
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/mem.h"
#include "base/tar.h"
#include "server/snapshot/archive.h"
#include "server/snapshot/archive_format.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct archive_writer {
    char *path;
    int fd;
    bool finished;
    uint64_t bytes;
    struct digest digest;
    struct buf manifest;
    struct json_writer json;
    size_t collections, shards; /* begun; shards of the last collection */
    bool in_collection, in_shard;
    struct archive_origin origin;
    /* The member under way: */
    char name[TAR_NAME_MAX];
    uint64_t member_bytes, left;
    struct hash64_stream checksum;
};

/* --- bytes ------------------------------------------------------------------------------------ */

static enum shoal_err write_all(struct archive_writer *w, const void *data, size_t len,
                                struct errbuf *why)
{
    digest_update(&w->digest, data, len);
    w->bytes += len;
    const int error = disk_write_all(w->fd, slice_make(data, len), DISK_AT_POSITION);
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot write %s", w->path);
}

static enum shoal_err put_header(struct archive_writer *w, const char *name, uint64_t bytes,
                                 struct errbuf *why)
{
    uint8_t header[TAR_BLOCK];
    tar_header(name, bytes, header);
    return write_all(w, header, sizeof(header), why);
}

static enum shoal_err put_padding(struct archive_writer *w, uint64_t bytes, struct errbuf *why)
{
    static const uint8_t zeros[TAR_BLOCK] = { 0 };
    return write_all(w, zeros, (size_t)tar_padding(bytes), why);
}

/* --- the manifest ----------------------------------------------------------------------------- */

static void begin_manifest(struct archive_writer *w, uint64_t created_s)
{
    char created[JSON_TIME_MAX];
    json_print_time(created_s, created);
    json_begin_body(&w->json, &w->manifest, ARCHIVE_MANIFEST_MAX);
    JSON_ADD(&w->json, KV("format", ARCHIVE_FORMAT), KV("created", created));
    json_open_array(&w->json, "collections");
}

static void end_shard(struct archive_writer *w)
{
    assert(w->left == 0 && "a member is whole");
    if (w->in_shard) {
        json_end_array(&w->json);
        json_end_object(&w->json);
    }
    w->in_shard = false;
}

static void end_collection(struct archive_writer *w)
{
    end_shard(w);
    if (w->in_collection) {
        json_end_array(&w->json);
        json_end_object(&w->json);
    }
    w->in_collection = false;
}

static void list_member(struct archive_writer *w, uint64_t xxh3)
{
    char checksum[24];
    (void)snprintf(checksum, sizeof(checksum), "%016" PRIx64, xxh3);
    JSON_PUT(&w->json, KV("name", w->name), KV("bytes", w->member_bytes), KV("xxh3", checksum));
}

static enum shoal_err check_manifest(const struct archive_writer *w, struct errbuf *why)
{
    const enum shoal_err rc = w->manifest.failed;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the snapshot's manifest is too long");
}

/* --- life ------------------------------------------------------------------------------------- */

enum shoal_err archive_writer_new(const char *path, uint64_t created_s, struct archive_writer **out,
                                  struct errbuf *why)
{
    *out = NULL;
    struct archive_writer *w = mem_aligned(sizeof(*w)); /* for the checksum */
    char *own_path = mem_strdup(path);
    if (w == NULL || own_path == NULL) {
        mem_free(own_path);
        mem_free(w);
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    *w = (struct archive_writer){ .path = own_path };
    digest_init(&w->digest);
    begin_manifest(w, created_s);
    w->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    if (w->fd < 0) {
        const enum shoal_err rc = err_errno(why, errno, "cannot create %s", path);
        archive_writer_free(w);
        return rc;
    }
    *out = w;
    return SHOAL_OK;
}

enum shoal_err archive_put_collection(struct archive_writer *w, struct slice name,
                                      struct slice settings, const struct schema *schema,
                                      struct errbuf *why)
{
    end_collection(w);
    w->in_collection = true;
    w->collections++;
    w->shards = 0;
    json_begin_object(&w->json);
    JSON_ADD(&w->json, KV("name", name), KV_RAW("settings", settings));
    json_key(&w->json, "schema");
    schema_print(&w->json, schema);
    json_open_array(&w->json, "shards");
    return check_manifest(w, why);
}

enum shoal_err archive_put_shard(struct archive_writer *w, const struct archive_shard *shard,
                                 struct errbuf *why)
{
    assert(w->in_collection);
    end_shard(w);
    w->in_shard = true;
    w->shards++;
    assert(!shard->is_alone ||
           (w->collections == 1 && w->shards == 1 && shard->slots_begin < shard->slots_end));
    json_begin_object(&w->json);
    JSON_ADD(&w->json, KV_IF(shard->key != NULL, KV_RAW("key", slice_from_str(shard->key))),
             KV_IF(shard->slots_end != 0, KV("slots_end", shard->slots_end)),
             KV_IF(shard->is_alone, KV("slots_begin", shard->slots_begin)),
             KV("applied", shard->applied), KV("points", shard->points));
    json_open_array(&w->json, "members");
    return check_manifest(w, why);
}

enum shoal_err archive_put_member(struct archive_writer *w, const struct snapshot_member *m,
                                  struct errbuf *why)
{
    assert(w->in_shard && w->left == 0);
    archive_member_name(w->collections - 1, w->shards - 1, m->segment, w->name);
    w->member_bytes = m->bytes;
    w->left = m->bytes;
    hash64_init(&w->checksum);
    if (m->bytes == 0) {
        return err_set(why, SHOAL_EINVAL, "a member of a snapshot without a byte");
    }
    return put_header(w, w->name, m->bytes, why);
}

enum shoal_err archive_put(struct archive_writer *w, const void *data, size_t len,
                           struct errbuf *why)
{
    assert(len <= w->left);
    hash64_update(&w->checksum, data, len);
    TRY(write_all(w, data, len, why));
    w->left -= len;
    if (w->left > 0) {
        return SHOAL_OK;
    }
    list_member(w, hash64_value(&w->checksum));
    return put_padding(w, w->member_bytes, why);
}

enum shoal_err archive_skip(struct archive_writer *w, uint64_t checksum, struct errbuf *why)
{
    w->bytes += w->left + tar_padding(w->left);
    w->left = 0;
    list_member(w, checksum);
    return lseek(w->fd, (off_t)w->bytes, SEEK_SET) >= 0
               ? SHOAL_OK
               : err_errno(why, errno, "cannot write %s", w->path);
}

static enum shoal_err put_manifest(struct archive_writer *w, struct errbuf *why)
{
    static const uint8_t end[2 * TAR_BLOCK] = { 0 };
    end_collection(w);
    json_end_array(&w->json);
    JSON_ADD(&w->json, KV_IF(w->origin.taken_us != 0, KV("taken_us", w->origin.taken_us)),
             KV_IF(w->origin.cluster != 0, KV("cluster", w->origin.cluster)));
    json_member_u64(&w->json, "version", ARCHIVE_VERSION);
    json_end_object(&w->json);
    TRY(check_manifest(w, why));
    TRY(put_header(w, ARCHIVE_MANIFEST, w->manifest.len, why));
    TRY(write_all(w, w->manifest.data, w->manifest.len, why));
    TRY(put_padding(w, w->manifest.len, why));
    return write_all(w, end, sizeof(end), why);
}

enum shoal_err archive_finish(struct archive_writer *w, uint64_t *bytes,
                              char sha256[DIGEST_HEX_LEN + 1], struct errbuf *why)
{
    assert(!w->finished);
    TRY(put_manifest(w, why));
    if (fsync(w->fd) != 0) {
        return err_errno(why, errno, "cannot sync %s", w->path);
    }
    w->finished = true;
    *bytes = w->bytes;
    digest_end(&w->digest, sha256);
    return SHOAL_OK;
}

void archive_put_origin(struct archive_writer *w, struct archive_origin origin)
{
    w->origin = origin;
}

void archive_writer_free(struct archive_writer *w)
{
    if (w == NULL) {
        return;
    }
    if (w->fd >= 0) {
        close(w->fd);
        if (!w->finished) {
            (void)unlink(w->path);
        }
    }
    digest_release(&w->digest);
    buf_release(&w->manifest);
    mem_free(w->path);
    mem_free(w);
}
