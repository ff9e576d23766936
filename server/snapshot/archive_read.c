/* Reading an archive. First the chain of tar headers is followed to its end, which gives a list of
 * names, lengths and places; then the manifest, the last of them, is read; and then the manifest
 * must list, in its own order and with names that follow from that order, exactly what the headers
 * say. So nothing is ever looked up by a name from the file. */
#include "base/array.h"
#include "base/bytes.h"
#include "base/disk.h"
#include "base/hash.h"
#include "base/json/json_members.h"
#include "base/mem.h"
#include "base/scan.h"
#include "query/collection.h"
#include "server/catalog/catalog.h"
#include "server/catalog/catalog_command.h"
#include "server/catalog/catalog_keys.h"
#include "server/catalog/settings_member.h"
#include "server/snapshot/archive.h"
#include "server/snapshot/archive_format.h"
#include "shard/field/datetime.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_BYTES (1u << 20)
/* Members of all shards together. */
#define MEMBERS_MAX (1u << 20)

struct archive_entry {
    char name[TAR_NAME_MAX];
    uint64_t offset, bytes;
};

struct archive {
    int fd;
    uint64_t bytes;
    struct archive_collection *collections;
    size_t collections_len;
    struct archive_origin origin;
    /* While it is opened: */
    struct archive_entry *entries;
    size_t entries_len, entries_cap;
    size_t taken; /* of entries, by the manifest */
};

void archive_member_name(size_t collection, size_t shard, uint64_t segment, char out[TAR_NAME_MAX])
{
    if (segment == 0) {
        (void)snprintf(out, TAR_NAME_MAX, "c%zu/s%zu/state", collection, shard);
    } else {
        (void)snprintf(out, TAR_NAME_MAX, "c%zu/s%zu/segment-%" PRIu64, collection, shard, segment);
    }
}

static enum shoal_err bad(struct errbuf *why, const char *what, uint64_t at)
{
    return err_set(why, SHOAL_ECORRUPT, "this is no whole snapshot: %s (at byte %" PRIu64 ")", what,
                   at);
}

/* --- bytes ------------------------------------------------------------------------------------ */

enum shoal_err archive_read(const struct archive *a, uint64_t offset, void *buf, size_t len,
                            struct errbuf *why)
{
    const int error = disk_read_all(a->fd, buf, len, &offset);
    if (error < 0) {
        return bad(why, "it ends too early", offset);
    }
    return error == 0 ? SHOAL_OK : err_errno(why, error, "cannot read the snapshot");
}

/* --- headers ---------------------------------------------------------------------------------- */

static enum shoal_err add_entry(struct archive *a, const struct archive_entry *e,
                                struct errbuf *why)
{
    if (a->entries_len == MEMBERS_MAX ||
        ARRAY_PUSH(NULL, a->entries, a->entries_len, &a->entries_cap, *e) != SHOAL_OK) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's members");
    }
    return SHOAL_OK;
}

/* The two empty blocks, and nothing after them. */
static enum shoal_err check_end(const struct archive *a, uint64_t at, struct errbuf *why)
{
    uint8_t block[TAR_BLOCK];
    if (a->bytes - at != 2 * TAR_BLOCK) {
        return bad(why, "its end is not where it should be", at);
    }
    enum shoal_err rc = archive_read(a, at + TAR_BLOCK, block, sizeof(block), why);
    return rc == SHOAL_OK && !bytes_are_all(block, sizeof(block), 0)
               ? bad(why, "its end is none", at)
               : rc;
}

static enum shoal_err walk_headers(struct archive *a, struct errbuf *why)
{
    uint64_t at = 0;
    for (;;) {
        uint8_t block[TAR_BLOCK];
        struct archive_entry e;
        if (a->bytes - at < TAR_BLOCK) {
            return bad(why, "it ends too early", at);
        }
        TRY(archive_read(a, at, block, sizeof(block), why));
        if (bytes_are_all(block, sizeof(block), 0)) {
            return check_end(a, at, why);
        }
        e.offset = at + TAR_BLOCK;
        if (!tar_header_read(block, e.name, &e.bytes)) {
            return bad(why, "not a header as snapshots have them", at);
        }
        const uint64_t left = a->bytes - e.offset;
        if (e.bytes == 0 || e.bytes > left || tar_padding(e.bytes) > left - e.bytes) {
            return bad(why, "a member's length is out of range", at);
        }
        TRY(add_entry(a, &e, why));
        at = e.offset + e.bytes + tar_padding(e.bytes);
    }
}

/* --- the manifest ----------------------------------------------------------------------------- */

static enum shoal_err misfit(struct errbuf *why, const char *what)
{
    return err_set(why, SHOAL_ECORRUPT, "this is no whole snapshot: its manifest: %s", what);
}

static bool get_list(struct json_value v, const char *key, size_t max, struct json_value *out,
                     size_t *len)
{
    if (!json_get(v, key, out) || json_kind(*out) != JSON_ARRAY) {
        return false;
    }
    *len = json_len(*out);
    return *len >= 1 && *len <= max;
}

/* The number at the end of "c0/s1/segment-7"; 0: the state. */
static uint64_t segment_of(const char *name)
{
    static const char mark[] = "/segment-";
    const char *at = strstr(name, mark);
    uint64_t n = 0;
    for (at = at == NULL ? "" : at + sizeof(mark) - 1; *at >= '0' && *at <= '9'; at++) {
        n = n * 10 + (uint64_t)(*at - '0');
    }
    return n;
}

struct shard_arrays {
    struct snapshot_member *members;
    uint64_t *offsets;
    uint64_t *checksums;
};

static enum shoal_err take_member(struct archive *a, struct json_value v, size_t collection,
                                  size_t shard, const struct shard_arrays *to, size_t i,
                                  struct errbuf *why)
{
    struct slice checksum;
    uint64_t bytes = 0;
    char expected[TAR_NAME_MAX];
    /* The last entry is the manifest. */
    if (a->taken + 1 >= a->entries_len) {
        return misfit(why, "it lists more members than there are");
    }
    const struct archive_entry *e = &a->entries[a->taken++];
    const uint64_t segment = segment_of(e->name);
    archive_member_name(collection, shard, segment, expected);
    if (strcmp(e->name, expected) != 0 || (i == 0) != (segment == 0)) {
        return misfit(why, "a member is not where it should be");
    }
    if (!json_has_string(v, "name", e->name) || !json_get_u64(v, "bytes", &bytes) ||
        bytes != e->bytes) {
        return misfit(why, "a member has another name or length");
    }
    if (!json_get_string(v, "xxh3", &checksum) || !hex_read_u64(checksum, &to->checksums[i])) {
        return misfit(why, "a member's checksum is none");
    }
    to->members[i] = (struct snapshot_member){ .segment = segment, .bytes = bytes };
    to->offsets[i] = e->offset;
    return SHOAL_OK;
}

static enum shoal_err take_shard(struct archive *a, struct json_value v, size_t collection,
                                 size_t shard, struct archive_shard *out, struct errbuf *why)
{
    struct json_value list;
    struct json_value member;
    size_t len = 0;
    char *key = NULL;
    enum shoal_err rc = json_get(v, "key", &list) ? catalog_key_read(list, &key, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc == SHOAL_ENOMEM ? rc : misfit(why, "a shard's key is none");
    }
    out->key = key; /* freed with the archive, whatever comes */
    uint64_t slots_end = 0;
    uint64_t slots_begin = 0;
    (void)json_get_u64(v, "slots_end", &slots_end);
    out->is_alone = json_get_u64(v, "slots_begin", &slots_begin);
    if (slots_end > COLLECTION_SLOTS || (out->is_alone && slots_begin >= slots_end)) {
        return misfit(why, "a shard has slots that there are not");
    }
    out->slots_begin = (uint32_t)slots_begin;
    out->slots_end = (uint32_t)slots_end;
    if (!json_get_u64(v, "applied", &out->applied) || !json_get_u64(v, "points", &out->points) ||
        !get_list(v, "members", SNAPSHOT_MEMBERS_MAX, &list, &len)) {
        return misfit(why, "a shard lacks what it is of, or its members");
    }
    struct shard_arrays to = { .members = mem_calloc(len, sizeof(*to.members)),
                               .offsets = mem_calloc(len, sizeof(*to.offsets)),
                               .checksums = mem_calloc(len, sizeof(*to.checksums)) };
    out->members = to.members; /* freed with the archive, whatever comes */
    out->offsets = to.offsets;
    out->checksums = to.checksums;
    out->members_len = len;
    if (to.members == NULL || to.offsets == NULL || to.checksums == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's members");
    }
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &member); i++) {
        TRY(take_member(a, member, collection, shard, &to, i, why));
    }
    assert(i == len);
    return SHOAL_OK;
}

static enum shoal_err take_settings(struct json_value v, struct archive_collection *out,
                                    struct errbuf *why)
{
    struct json_value schema;
    struct slice name;
    if (!json_get_string(v, "name", &name) || catalog_check_name(name, NULL) != SHOAL_OK) {
        return misfit(why, "a collection's name is none");
    }
    if (!json_get(v, "schema", &schema) || !schema_parse(schema, &out->schema)) {
        return misfit(why, "a collection's vectors have no numbers");
    }
    struct buf printed;
    buf_init(&printed, CATALOG_COMMAND_MAX);
    const enum shoal_err rc = settings_member_get(v, &printed, why);
    out->name = mem_strndup(name.data, name.len);
    out->settings = rc == SHOAL_OK ? mem_strndup(printed.data, printed.len) : NULL;
    buf_release(&printed);
    if (rc == SHOAL_EPROTO) {
        return misfit(why, "a collection has no settings");
    }
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "the snapshot's collection");
    }
    return out->name != NULL && out->settings != NULL
               ? SHOAL_OK
               : err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's settings");
}

static enum shoal_err take_collection(struct archive *a, struct json_value v, size_t at,
                                      struct errbuf *why)
{
    struct archive_collection *out = &a->collections[at];
    struct json_value list;
    struct json_value shard;
    size_t len = 0;
    TRY(take_settings(v, out, why));
    if (!get_list(v, "shards", COLLECTION_SHARDS_MAX, &list, &len)) {
        return misfit(why, "a collection has no shards, or too many");
    }
    struct archive_shard *shards = mem_calloc(len, sizeof(*shards));
    if (shards == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's shards");
    }
    out->shards = shards;
    out->shards_len = len;
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &shard); i++) {
        TRY(take_shard(a, shard, at, i, &shards[i], why));
        if (shards[i].is_alone && len > 1) {
            return misfit(why, "a single shard stands among others");
        }
    }
    assert(i == len);
    return SHOAL_OK;
}

static enum shoal_err check_version(struct json_value root, struct errbuf *why)
{
    uint64_t version = 0;
    if (!json_has_string(root, "format", ARCHIVE_FORMAT) ||
        !json_get_u64(root, "version", &version)) {
        return misfit(why, "it is none of ours");
    }
    return version >= ARCHIVE_VERSION_MIN && version <= ARCHIVE_VERSION
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNSUPPORTED,
                         "the snapshot has version %" PRIu64 "; this program reads version %u",
                         version, ARCHIVE_VERSION);
}

static struct archive_origin read_origin(struct json_value root)
{
    int64_t created_us = 0;
    (void)datetime_parse(json_string_or(root, "created", ""), &created_us);
    return (struct archive_origin){
        .taken_us = json_u64_or(root, "taken_us", created_us < 0 ? 0 : (uint64_t)created_us),
        .cluster = json_u64_or(root, "cluster", 0),
    };
}

struct archive_origin archive_origin(const struct archive *a)
{
    return a->origin;
}

static enum shoal_err take_manifest(struct archive *a, struct json_value root, struct errbuf *why)
{
    struct json_value list;
    struct json_value collection;
    TRY(check_version(root, why));
    a->origin = read_origin(root);
    if (!json_get(root, "collections", &list) || json_kind(list) != JSON_ARRAY ||
        json_len(list) > CATALOG_COLLECTIONS_MAX) {
        return misfit(why, "it lists no collections");
    }
    const size_t len = json_len(list);
    a->collections = mem_calloc(len + 1, sizeof(*a->collections));
    if (a->collections == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's collections");
    }
    a->collections_len = len;
    size_t i = 0;
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &collection); i++) {
        TRY(take_collection(a, collection, i, why));
    }
    assert(i == len);
    return a->taken + 1 == a->entries_len ? SHOAL_OK : misfit(why, "it does not list all members");
}

static enum shoal_err read_manifest(struct archive *a, struct errbuf *why)
{
    const struct archive_entry *e = a->entries_len == 0 ? NULL : &a->entries[a->entries_len - 1];
    if (e == NULL || strcmp(e->name, ARCHIVE_MANIFEST) != 0 || e->bytes > ARCHIVE_MANIFEST_MAX) {
        return misfit(why, "it is not the last member");
    }
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(mem_free) char *text = mem_alloc((size_t)e->bytes);
    if (text == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot's manifest");
    }
    TRY(archive_read(a, e->offset, text, (size_t)e->bytes, why));
    const enum shoal_err rc = json_parse(slice_make(text, (size_t)e->bytes), &doc, why);
    TRY(rc == SHOAL_EPARSE ? misfit(why, "it is no JSON") : rc);
    return take_manifest(a, json_root(doc), why);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err open_file(struct archive *a, const char *path, struct errbuf *why)
{
    struct stat st;
    a->fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (a->fd < 0) {
        return err_errno(why, errno, "cannot open the snapshot");
    }
    if (fstat(a->fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        return err_set(why, SHOAL_EINVAL, "the snapshot is not a plain file");
    }
    a->bytes = (uint64_t)st.st_size;
    return SHOAL_OK;
}

enum shoal_err archive_open(const char *path, struct archive **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(archive_close) struct archive *a = mem_calloc(1, sizeof(*a));
    if (a == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory for a snapshot");
    }
    TRY(open_file(a, path, why));
    TRY(walk_headers(a, why));
    TRY(read_manifest(a, why));
    mem_free(TAKE(a->entries)); /* the manifest has them all */
    *out = TAKE(a);
    return SHOAL_OK;
}

void archive_close(struct archive *a)
{
    if (a == NULL) {
        return;
    }
    for (size_t i = 0; i < a->collections_len; i++) {
        struct archive_collection *c = &a->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            mem_free((void *)(uintptr_t)c->shards[s].key);
            mem_free((void *)(uintptr_t)c->shards[s].members);
            mem_free((void *)(uintptr_t)c->shards[s].offsets);
            mem_free((void *)(uintptr_t)c->shards[s].checksums);
        }
        mem_free((void *)(uintptr_t)c->shards);
        mem_free((void *)(uintptr_t)c->name);
        mem_free((void *)(uintptr_t)c->settings);
    }
    if (a->fd >= 0) {
        close(a->fd);
    }
    mem_free(a->entries);
    mem_free(a->collections);
    mem_free(a);
}

const struct archive_collection *archive_collections(const struct archive *a, size_t *len)
{
    *len = a->collections_len;
    return a->collections;
}

/* --- checking --------------------------------------------------------------------------------- */

struct verifying {
    const struct archive *a;
    const atomic_bool *cancel;
    struct digest *digest;
    uint8_t *piece;
    uint64_t at;
};

/* The file up to `to`, into the digest and, when it is a member's, into its checksum. */
static enum shoal_err pass(struct verifying *v, uint64_t to, struct hash64_stream *checksum,
                           struct errbuf *why)
{
    while (v->at < to) {
        const size_t n = to - v->at < READ_BYTES ? (size_t)(to - v->at) : READ_BYTES;
        if (v->cancel != NULL && atomic_load(v->cancel)) {
            return err_set(why, SHOAL_ECANCELED, "the recovery was cancelled");
        }
        TRY(archive_read(v->a, v->at, v->piece, n, why));
        digest_update(v->digest, v->piece, n);
        if (checksum != NULL) {
            hash64_update(checksum, v->piece, n);
        }
        v->at += n;
    }
    return SHOAL_OK;
}

static enum shoal_err verify_shard(struct verifying *v, const struct archive_shard *s,
                                   struct errbuf *why)
{
    for (size_t i = 0; i < s->members_len; i++) {
        struct hash64_stream checksum;
        hash64_init(&checksum);
        TRY(pass(v, s->offsets[i], NULL, why));
        TRY(pass(v, s->offsets[i] + s->members[i].bytes, &checksum, why));
        if (hash64_value(&checksum) != s->checksums[i]) {
            return bad(why, "a member's checksum does not fit", s->offsets[i]);
        }
    }
    return SHOAL_OK;
}

enum shoal_err archive_verify(const struct archive *a, const atomic_bool *cancel,
                              char sha256[DIGEST_HEX_LEN + 1], struct errbuf *why)
{
    SCOPED(mem_free) uint8_t *piece = mem_alloc(READ_BYTES);
    SCOPED(digest_release) struct digest digest = { 0 };
    struct verifying v = { .a = a, .cancel = cancel, .piece = piece, .digest = &digest };
    if (piece == NULL) {
        return err_set(why, SHOAL_ENOMEM, "out of memory to check a snapshot");
    }
    digest_init(&digest);
    for (size_t i = 0; i < a->collections_len; i++) {
        const struct archive_collection *c = &a->collections[i];
        for (size_t s = 0; s < c->shards_len; s++) {
            TRY(verify_shard(&v, &c->shards[s], why));
        }
    }
    TRY(pass(&v, a->bytes, NULL, why));
    digest_end(&digest, sha256);
    return SHOAL_OK;
}
