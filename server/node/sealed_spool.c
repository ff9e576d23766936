#include "server/node/sealed_spool.h"

#include "base/array.h"
#include "base/disk.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/thread.h"
#include "shard/blocks/block_cipher.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* --- lists ------------------------------------------------------------------------------------ */

int spooled_object_order(const void *a, const void *b)
{
    return strcmp(a, b); /* The name comes first. */
}

/* Sorts a list, and keeps each name once. */
static void sort_list(struct buf *list)
{
    struct spooled_object *objects = (void *)list->data;
    const size_t had = list->len / sizeof(*objects);
    size_t len = 0;
    if (had > 0) {
        qsort(objects, had, sizeof(*objects), spooled_object_order);
    }
    for (size_t i = 0; i < had; i++) {
        if (len == 0 || spooled_object_order(&objects[len - 1], &objects[i]) != 0) {
            objects[len++] = objects[i];
        }
    }
    list->len = len * sizeof(*objects);
}

enum shoal_err sealed_spool_check(struct slice list, struct errbuf *why)
{
    const struct spooled_object *objects = (const void *)list.data;
    bool fits = list.len % sizeof(*objects) == 0;
    for (size_t i = 0; fits && i < list.len / sizeof(*objects); i++) {
        const struct spooled_object *o = &objects[i];
        fits = o->name[BLOCK_NAME_HEX_LEN] == '\0' && o->sha256[DIGEST_HEX_LEN] == '\0' &&
               digest_is_hex(o->name) && o->offset <= INT64_MAX &&
               o->bytes <= block_stored_len(BLOCK_OBJECT_DATA_MAX);
    }
    return fits ? SHOAL_OK : err_set(why, SHOAL_EPROTO, "the list of a shard's objects is damaged");
}

enum shoal_err sealed_spool_list(struct slice head, struct buf *list, struct errbuf *why)
{
    struct sealed_info info;
    SCOPED(block_pack_release) struct block_pack pack = { .objects = NULL };
    TRY(sealed_describe(head, &info, why));
    TRY(block_pack_decode(info.objects, &pack, why));
    for (size_t i = 0; i < pack.len; i++) {
        struct spooled_object object = { .bytes = block_stored_len(pack.objects[i].data_len) };
        block_name_hex(&pack.objects[i].name, object.name);
        TRY(buf_append(list, &object, sizeof(object)));
    }
    sort_list(list);
    struct spooled_object *objects = (void *)list->data;
    for (size_t i = 0; i < list->len / sizeof(*objects); i++) {
        objects[i].offset = i == 0 ? 0 : objects[i - 1].offset + objects[i - 1].bytes;
    }
    return SHOAL_OK;
}

/* --- from a node ------------------------------------------------------------------------------ */

struct sealed_spool {
    int fd;
    struct buf head;
    struct buf list;
    struct sealed_info info;
    struct snapshot_member members[SPOOL_MEMBERS_LEN];
};

static enum shoal_err spool_object(void *spool, const char *name, struct slice bytes,
                                   struct errbuf *why)
{
    struct sealed_spool *s = spool;
    struct spooled_object object = { .offset = s->members[SPOOL_OBJECTS].bytes,
                                     .bytes = bytes.len };
    (void)snprintf(object.name, sizeof(object.name), "%s", name);
    digest_of(bytes.data, bytes.len, object.sha256);
    const int error = disk_write_all(s->fd, bytes, object.offset);
    if (error != 0) {
        return err_errno(why, error, "cannot write a sealed shard");
    }
    s->members[SPOOL_OBJECTS].bytes += bytes.len;
    return buf_append(&s->list, &object, sizeof(object));
}

enum shoal_err sealed_spool_new(struct shard *shard, const struct seal_config *config,
                                const char *scratch, struct sealed_spool **out, struct errbuf *why)
{
    SCOPED(sealed_spool_free) struct sealed_spool *s = mem_calloc(1, sizeof(*s));
    TRY_ALLOC(s);
    s->head = buf_make(SEALED_HEAD_BYTES_MAX);
    s->list = buf_make(SPOOL_LIST_BYTES_MAX);
    s->fd = open(scratch, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, DISK_FILE_MODE);
    if (s->fd < 0 || unlink(scratch) != 0) {
        return err_errno(why, errno, "cannot make %s", scratch);
    }
    struct seal_config own = *config;
    own.sink = (struct block_sink){ .put = spool_object, .arg = s };
    TRY(shard_seal(shard, &own, &s->head, why));
    TRY(sealed_describe(buf_slice(&s->head), &s->info, why));
    sort_list(&s->list);
    s->members[SPOOL_HEAD].bytes = s->head.len;
    s->members[SPOOL_LIST].bytes = s->list.len;
    *out = TAKE(s);
    return SHOAL_OK;
}

void sealed_spool_free(struct sealed_spool *s)
{
    if (s == NULL) {
        return;
    }
    if (s->fd >= 0) {
        (void)close(s->fd); /* It has no name. */
    }
    buf_release(&s->head);
    buf_release(&s->list);
    mem_free(s);
}

void sealed_spool_info(const struct sealed_spool *s, struct snapshot_info *out)
{
    *out = (struct snapshot_info){ .applied = s->info.applied,
                                   .points = s->info.points,
                                   .members = s->members,
                                   .members_len = SPOOL_MEMBERS_LEN };
}

enum shoal_err sealed_spool_read(const struct sealed_spool *s, size_t member, uint64_t offset,
                                 void *buf, size_t len, struct errbuf *why)
{
    if (member >= SPOOL_MEMBERS_LEN || offset > s->members[member].bytes ||
        len > s->members[member].bytes - offset) {
        return err_set(why, SHOAL_EINVAL, "a sealed shard has no such bytes");
    }
    if (member != SPOOL_OBJECTS) {
        if (len > 0) {
            memcpy(buf, (member == SPOOL_HEAD ? s->head.data : s->list.data) + offset, len);
        }
        return SHOAL_OK;
    }
    const int error = disk_read_all(s->fd, buf, len, &offset);
    return error == 0 ? SHOAL_OK
                      : err_errno(why, error < 0 ? EIO : error, "cannot read a sealed shard");
}

/* --- to a node -------------------------------------------------------------------------------- */

struct spool_source {
    struct range_source base;
    const struct snapshot_source *members;
    struct slice list;
    struct mutex mutex; /* The members are read by one thread at a time. */
};

static enum shoal_err append_member(const struct snapshot_source *from, size_t member,
                                    uint64_t offset, size_t len, struct buf *out,
                                    struct errbuf *why)
{
    if (len == 0) {
        return SHOAL_OK;
    }
    TRY(buf_reserve(out, len));
    TRY(from->read(from->arg, member, offset, out->data + out->len, len, why));
    out->len += len;
    return SHOAL_OK;
}

static enum shoal_err read_ranges(struct range_source *base, struct range_get *gets, size_t len,
                                  struct errbuf *why)
{
    struct spool_source *s = (struct spool_source *)base;
    SCOPED_LOCK(&s->mutex);
    for (struct range_get *get = gets; get < gets + len; get++) {
        const struct spooled_object *o = bsearch(get->name, s->list.data, s->list.len / sizeof(*o),
                                                 sizeof(*o), spooled_object_order);
        if (o == NULL) {
            return err_set(why, SHOAL_ENOTFOUND, "the object %s has not come", get->name);
        }
        const uint64_t begin = min_u64(get->offset, o->bytes);
        const uint64_t rest = o->bytes - begin;
        TRY(append_member(s->members, SPOOL_OBJECTS, o->offset + begin,
                          get->len == 0 ? rest : min_u64(get->len, rest), &get->bytes, why));
    }
    return SHOAL_OK;
}

enum shoal_err sealed_spool_install(const struct shard_config *config,
                                    const struct snapshot_source *members,
                                    const struct cipher_key *key, const atomic_bool *cancel,
                                    struct snapshot_info *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf head = buf_make(SEALED_HEAD_BYTES_MAX);
    SCOPED(buf_release) struct buf list = buf_make(SPOOL_LIST_BYTES_MAX);
    TRY(append_member(members, SPOOL_HEAD, 0, members->members[SPOOL_HEAD].bytes, &head, why));
    TRY(sealed_spool_list(buf_slice(&head), &list, why));
    struct spool_source objects = { .base.read = read_ranges,
                                    .members = members,
                                    .list = buf_slice(&list) };
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    const struct sealed_source source = {
        .head = buf_slice(&head),
        .place = { .source = &objects.base, .codec = block_cipher_init(&cipher, key) },
    };
    mutex_init(&objects.mutex);
    const enum shoal_err rc = sealed_install(config, &source, true, cancel, out, why);
    mutex_release(&objects.mutex);
    return rc;
}

/* The sending side of the same: a sealed source as the members of a spool. */
struct spool_sender {
    const struct sealed_source *source;
    const struct spooled_object *objects;
    size_t len;
};

/* A round asks for so many objects. */
#define ROUND_OBJECTS_MAX 32U

struct spool_round {
    struct range_get gets[ROUND_OBJECTS_MAX];
    char names[ROUND_OBJECTS_MAX][RANGE_NAME_MAX];
    size_t len;
};

static void round_release(struct spool_round *r)
{
    while (r->len > 0) {
        buf_release(&r->gets[--r->len].bytes);
    }
}
SCOPE_VALUE(struct spool_round, round_release);

/* Reads the beginning of the range in one round, and advances *offset. */
static enum shoal_err fetch_round(const struct spool_sender *s, uint64_t *offset, uint64_t end,
                                  char *out, struct errbuf *why)
{
    const struct block_place *place = &s->source->place;
    SCOPED(round_release) struct spool_round r = { .len = 0 };
    size_t at = 0;
    LOWER_BOUND(at, s->len, s->objects[at].offset + s->objects[at].bytes <= *offset);
    for (; *offset < end && r.len < ROUND_OBJECTS_MAX; at++, r.len++) {
        const struct spooled_object *o = &s->objects[at];
        const uint64_t len = min_u64(o->offset + o->bytes, end) - *offset;
        (void)snprintf(r.names[r.len], RANGE_NAME_MAX, "%s%s",
                       place->prefix == NULL ? "" : place->prefix, o->name);
        r.gets[r.len] = (struct range_get){ .name = r.names[r.len],
                                            .offset = *offset - o->offset,
                                            .len = len,
                                            .bytes = buf_make(len) };
        *offset += len;
    }
    const enum shoal_err rc = range_source_read(place->source, r.gets, r.len, why);
    TRY(rc == SHOAL_ENOTFOUND ? err_prefix(why, SHOAL_ECORRUPT, "an object is lost") : rc);
    for (size_t i = 0; i < r.len; i++) {
        if (r.gets[i].bytes.len != r.gets[i].len) {
            return err_set(why, SHOAL_ECORRUPT, "%s is damaged", r.names[i]);
        }
        memcpy(out, r.gets[i].bytes.data, r.gets[i].len);
        out += r.gets[i].len;
    }
    return SHOAL_OK;
}

static enum shoal_err read_to_send(void *sender, size_t member, uint64_t offset, void *buf,
                                   size_t len, struct errbuf *why)
{
    const struct spool_sender *s = sender;
    if (member == SPOOL_HEAD) {
        memcpy(buf, s->source->head.data + offset, len);
        return SHOAL_OK;
    }
    for (uint64_t at = offset; at < offset + len;) {
        TRY(fetch_round(s, &at, offset + len, (char *)buf + (at - offset), why));
    }
    return SHOAL_OK;
}

enum shoal_err sealed_spool_send(const struct sealed_source *source, spool_send_fn *send, void *arg,
                                 struct errbuf *why)
{
    SCOPED(buf_release) struct buf list = buf_make(SPOOL_LIST_BYTES_MAX);
    TRY(sealed_spool_list(source->head, &list, why));
    struct spool_sender sender = { .source = source,
                                   .objects = (const void *)list.data,
                                   .len = list.len / sizeof(*sender.objects) };
    struct snapshot_member members[SPOOL_MEMBERS_LEN] = { [SPOOL_HEAD].bytes = source->head.len };
    for (size_t i = 0; i < sender.len; i++) {
        members[SPOOL_OBJECTS].bytes += sender.objects[i].bytes;
    }
    const struct snapshot_source spool = {
        .read = read_to_send, .arg = &sender, .members = members, .members_len = SPOOL_MEMBERS_LEN
    };
    return send(arg, &spool, why);
}
