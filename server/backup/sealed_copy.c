#include "server/backup/sealed_copy.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/mem.h"
#include "base/order.h"
#include "server/backup/sleep_store.h"
#include "shard/blocks/block_cipher.h"

#include <stdio.h>
#include <stdlib.h>

#define MAGIC "SHOALSC1"
#define MAGIC_LEN 8U
#define FLAGS_AT MAGIC_LEN
#define COUNT_AT (FLAGS_AT + sizeof(uint32_t))
#define SUMS_AT (COUNT_AT + sizeof(uint32_t))
#define FLAG_ENCRYPTED 1U
#define PIECE_BYTES ((size_t)32 << 20)
#define PIECES_MAX 128U

/* --- sending ---------------------------------------------------------------------------------- */

struct copy_sending {
    struct backup_target *target;
    const struct sleep_order *order;
    struct sleep_store store;
    struct backup_parts parts; /* all that may be in the store */
    size_t cap;
    uint64_t sent;
    struct collection_key key;
};

static void sending_release(struct copy_sending *s)
{
    backup_parts_release(&s->parts);
    collection_key_wipe(&s->key);
}
SCOPE_VALUE(struct copy_sending, sending_release);

/* A batch as a store from which parts are copied. */
struct batch_store {
    struct backup_store base;
    const struct sealed_batch *batch;
};

static enum shoal_err get_from_batch(struct backup_store *base, const char *name, struct buf *out,
                                     struct errbuf *why)
{
    const struct sealed_batch *batch = ((struct batch_store *)base)->batch;
    const struct spooled_object *object = bsearch(
        strrchr(name, '/') + 1, batch->objects, batch->len, sizeof(*object), spooled_object_order);
    return object == NULL ? SHOAL_ENOTFOUND : batch->read(batch->arg, object, out, why);
}

static enum shoal_err check_closed(const struct copy_sending *s, struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = directory_map(s->target->config->directory);
    const struct catalog_collection *c = catalog_map_find(m, s->order->collection);
    return c != NULL && c->revision == s->order->revision
               ? SHOAL_OK
               : err_set(why, SHOAL_ECONFLICT,
                         "the collection was written to or changed meanwhile, and stays awake");
}

static enum shoal_err store_batch(void *sending, const struct sealed_batch *batch,
                                  struct errbuf *why)
{
    static const struct backup_store_ops ops = { .get = get_from_batch };
    struct copy_sending *s = sending;
    struct batch_store from = { .base.ops = &ops, .batch = batch };
    const size_t first = s->parts.len;
    TRY(check_closed(s, why));
    for (size_t i = 0; i < batch->len; i++) {
        struct backup_part part = { .bytes = batch->objects[i].bytes };
        memcpy(part.sha256, batch->objects[i].name, DIGEST_HEX_LEN);
        memcpy(part.sum, batch->objects[i].sha256, DIGEST_HEX_LEN);
        TRY(ARRAY_PUSH(NULL, s->parts.list, s->parts.len, &s->cap, part));
        s->parts.bytes += part.bytes;
    }
    return sleep_store_add(&s->store, s->order->earlier, &s->parts, first, &from.base,
                           &s->target->all->stopping, &s->sent, why);
}

/* Removes the parts that an attempt has left which was begun anew, and lists each other once. */
static enum shoal_err drop_unused(struct copy_sending *s, struct slice used, struct errbuf *why)
{
    struct backup_parts *parts = &s->parts;
    const size_t had = parts->len;
    if (had > 0) {
        qsort(parts->list, had, sizeof(*parts->list), backup_part_order);
    }
    parts->len = 0;
    parts->bytes = 0;
    for (size_t i = 0; i < had; i++) {
        struct backup_part part = parts->list[i];
        if (used.len == 0 ||
            bsearch(part.sha256, used.data, used.len / sizeof(struct spooled_object),
                    sizeof(struct spooled_object), spooled_object_order) == NULL) {
            const struct backup_parts unused = { .list = &part, .len = 1 };
            TRY(backup_parts_remove(&unused, &s->store.base, why));
        } else if (parts->len == 0 || backup_part_order(&parts->list[parts->len - 1], &part) != 0) {
            parts->list[parts->len++] = part;
            parts->bytes += part.bytes;
        }
    }
    return parts->len == used.len / sizeof(struct spooled_object)
               ? SHOAL_OK
               : err_set(why, SHOAL_ECORRUPT, "a node has not given all objects of its shard");
}

static enum shoal_err read_piece(void *bytes, const struct spooled_object *piece, struct buf *out,
                                 struct errbuf *why)
{
    (void)why;
    return buf_append_slice(out, buf_part(bytes, piece->offset, piece->bytes));
}

static struct spooled_object describe_piece(const struct buf *bytes, size_t offset, size_t len)
{
    struct spooled_object piece = { .offset = offset, .bytes = len };
    digest_of(bytes->data + offset, len, piece.name);
    memcpy(piece.sha256, piece.name, DIGEST_HEX_LEN);
    return piece;
}

static enum shoal_err store_head(struct copy_sending *s, struct slice head, struct errbuf *why)
{
    SCOPED(buf_release) struct buf stored = buf_make(PIECES_MAX * PIECE_BYTES);
    SCOPED(buf_release) struct buf bytes = buf_make((PIECES_MAX + 1) * PIECE_BYTES);
    struct spooled_object pieces[PIECES_MAX];
    char prefix[SUMS_AT] = MAGIC;
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    const size_t id_len = cipher_key_is_set(&s->key.key) ? sizeof(s->key.id) : 0;
    TRY(block_head_encode(block_cipher_init(&cipher, &s->key.key), head, &stored, NULL));
    const size_t len = (stored.len + PIECE_BYTES - 1) / PIECE_BYTES;
    const size_t start = SUMS_AT + ((len - 1) * DIGEST_HEX_LEN) + id_len;
    bytes_put_le32(prefix + FLAGS_AT, id_len > 0 ? FLAG_ENCRYPTED : 0);
    bytes_put_le32(prefix + COUNT_AT, (uint32_t)len - 1);
    TRY(buf_append(&bytes, prefix, sizeof(prefix)));
    for (size_t i = 1; i < len; i++) {
        pieces[i] = describe_piece(&stored, i * PIECE_BYTES,
                                   min_u64(PIECE_BYTES, stored.len - (i * PIECE_BYTES)));
        pieces[i].offset += start;
        TRY(buf_append(&bytes, pieces[i].name, DIGEST_HEX_LEN));
    }
    TRY(buf_append(&bytes, &s->key.id, id_len));
    TRY(buf_append_slice(&bytes, buf_slice(&stored)));
    pieces[0] = describe_piece(&bytes, 0, start + min_u64(PIECE_BYTES, stored.len));
    memcpy(s->parts.sha256, pieces[0].name, DIGEST_HEX_LEN);
    qsort(pieces, len, sizeof(*pieces), spooled_object_order);
    return store_batch(s, &(struct sealed_batch){ pieces, len, read_piece, &bytes }, why);
}

enum shoal_err sealed_copy_send(struct backup_target *t, const struct sleep_order *order,
                                struct sent_copy *out, struct errbuf *why)
{
    SCOPED(sending_release)
    struct copy_sending s = {
        .target = t,
        .order = order,
        .store = sleep_store_make(backup_target_store(t, CHANNEL_SLEEP), order->object),
        .parts.is_sealed = true,
        .key = store_keys_collection(&t->keys, order->collection),
    };
    s.parts.key = s.key.key;
    const struct seal_order seal = { .collection = order->collection,
                                     .key = s.key.key,
                                     .store = store_batch,
                                     .arg = &s,
                                     .deadline_ns = order->deadline_ns };
    SCOPED(buf_release) struct buf bytes = buf_make(COLLECTION_HEAD_BYTES_MAX);
    SCOPED(buf_release) struct buf used = buf_make(SPOOL_LIST_BYTES_MAX);
    SCOPED(arena_release) struct arena arena = arena_make(COLLECTION_HEAD_ARENA_MAX);
    struct collection_head head;
    *out = (struct sent_copy){ .sleep = { .object = order->object, .is_sealed = true } };
    memset(s.parts.sha256, '0', DIGEST_HEX_LEN); /* until there is a root */
    TRY(snapshots_seal(t->config->snapshots, &seal, &bytes, why));
    TRY(collection_head_decode(buf_slice(&bytes), &arena, &head, why));
    for (size_t i = 0; i < head.shards_len; i++) {
        struct sealed_info info;
        TRY(sealed_describe(head.shards[i].head, &info, why));
        TRY(sealed_spool_list(head.shards[i].head, &used, why));
        out->sleep.points += info.points;
    }
    TRY(drop_unused(&s, buf_slice(&used), why));
    TRY(store_head(&s, buf_slice(&bytes), why));
    TRY(sleep_store_check(&s.store, s.parts.sha256, NULL, why));
    memcpy(out->sleep.sha256, s.parts.sha256, sizeof(out->sleep.sha256));
    out->bytes = s.parts.bytes;
    out->sent = s.sent;
    return SHOAL_OK;
}

/* --- reading ---------------------------------------------------------------------------------- */

struct sealed_copy {
    struct range_source base;
    struct backup_target *target;
    uint64_t object;
    bool serves_requests;
    atomic_bool prefers_twins;
    char prefix[SLEEP_OBJECT_NAME_MAX];
    struct collection_key key; /* Reading the head sets it, and the next. */
    struct block_cipher cipher;
};

struct twin_name {
    const char *own;
    char text[BACKUP_PART_NAME_MAX];
};

static enum shoal_err read_store(const struct sealed_copy *c, struct range_get *gets, size_t len,
                                 struct errbuf *why)
{
    return store_channel_read(&c->target->channels[CHANNEL_WAKE], c->serves_requests, gets, len,
                              why);
}

static enum shoal_err read_twins(const struct sealed_copy *c, struct range_get *gets, size_t len,
                                 struct errbuf *why)
{
    SCOPED(mem_free) struct twin_name *names = mem_array(len + 1, sizeof(*names));
    TRY_ALLOC(names);
    for (size_t i = 0; i < len; i++) {
        names[i].own = gets[i].name;
        backup_part_name(gets[i].name + strlen(c->prefix), names[i].text);
        gets[i].name = names[i].text;
    }
    const enum shoal_err rc = read_store(c, gets, len, why);
    for (size_t i = 0; i < len; i++) {
        gets[i].name = names[i].own;
    }
    return rc;
}

static enum shoal_err read_ranges(struct range_source *base, struct range_get *gets, size_t len,
                                  struct errbuf *why)
{
    struct sealed_copy *c = (struct sealed_copy *)base;
    if (c->object == 0) {
        return read_twins(c, gets, len, why);
    }
    if (atomic_load(&c->prefers_twins)) {
        if (read_twins(c, gets, len, NULL) == SHOAL_OK) {
            return SHOAL_OK;
        }
        atomic_store(&c->prefers_twins, false);
        for (size_t i = 0; i < len; i++) {
            buf_reset(&gets[i].bytes);
        }
    }
    return read_store(c, gets, len, why);
}

enum shoal_err sealed_copy_new(struct backup_target *t, uint64_t object, bool serves_requests,
                               struct sealed_copy **out)
{
    struct sealed_copy *c = mem_calloc(1, sizeof(*c));
    TRY_ALLOC(c);
    c->base.read = read_ranges;
    c->target = t;
    c->object = object;
    c->serves_requests = serves_requests;
    if (object != 0) {
        sleep_store_name(object, "", c->prefix);
    }
    *out = c;
    return SHOAL_OK;
}

void sealed_copy_free(struct sealed_copy *c)
{
    if (c != NULL) {
        collection_key_wipe(&c->key);
        block_cipher_wipe(&c->cipher);
    }
    mem_free(c);
}

struct block_place sealed_copy_place(struct sealed_copy *c)
{
    return (
        struct block_place){ .source = &c->base, .prefix = c->prefix, .codec = &c->cipher.codec };
}

void sealed_copy_note_damage(struct sealed_copy *c)
{
    if (c->object != 0) {
        (void)backup_target_suspect(c->target, c->object); /* The weekly scrub finds it too. */
        atomic_store(&c->prefers_twins, !atomic_load(&c->prefers_twins));
    }
}

struct head_pieces {
    struct range_get gets[PIECES_MAX];
    char names[PIECES_MAX][SLEEP_OBJECT_NAME_MAX];
    size_t len;
};

static void pieces_release(struct head_pieces *p)
{
    while (p->len > 0) {
        buf_release(&p->gets[--p->len].bytes);
    }
}
SCOPE_VALUE(struct head_pieces, pieces_release);

/* Fetches and checks further pieces, whose sums stand one behind the other. */
static enum shoal_err fetch_pieces(struct sealed_copy *c, const char *sums, size_t len,
                                   struct head_pieces *p, struct errbuf *why)
{
    const size_t first = p->len;
    for (size_t i = 0; i < len; i++, p->len++) {
        (void)snprintf(p->names[p->len], sizeof(*p->names), "%.32s%.*s", c->prefix, DIGEST_HEX_LEN,
                       sums + (i * DIGEST_HEX_LEN));
        p->gets[p->len] = (struct range_get){ .name = p->names[p->len],
                                              .bytes = buf_make(BACKUP_OBJECT_MAX) };
    }
    const enum shoal_err rc = len == 0 ? SHOAL_OK
                                       : read_ranges(&c->base, &p->gets[first], len, why);
    if (rc == SHOAL_ENOTFOUND || rc == SHOAL_ETOOBIG) {
        return err_prefix(why, SHOAL_ECORRUPT,
                          "the store has lost a part, or --backup-to names another store");
    }
    TRY(rc);
    for (size_t i = first; i < p->len; i++) {
        char sum[DIGEST_HEX_LEN + 1];
        digest_of(p->gets[i].bytes.data, p->gets[i].bytes.len, sum);
        if (strcmp(sum, p->names[i] + strlen(c->prefix)) != 0) {
            return backup_store_refuse_damaged(p->names[i], why);
        }
    }
    return SHOAL_OK;
}

/* The sums have vouched for the bytes, so only a wrong key keeps an encrypted head shut. */
static enum shoal_err open_head(struct sealed_copy *c, struct slice id, struct slice stored,
                                struct buf *out, struct errbuf *why)
{
    struct backup_target *t = c->target;
    if (id.len > 0) {
        memcpy(&c->key.id, id.data, sizeof(c->key.id));
        TRY(store_keys_find(&t->keys, &t->channels[CHANNEL_WAKE].base, &c->key, why));
    }
    const enum shoal_err rc = block_head_decode(block_cipher_init(&c->cipher, &c->key.key), stored,
                                                out, NULL, why);
    return rc == SHOAL_ECORRUPT && id.len > 0
               ? err_set(why, SHOAL_EDENIED,
                         "it is encrypted, and " STORE_KEYS " is that of another store")
               : rc;
}

static enum shoal_err try_head(struct sealed_copy *c, const char *sha256, struct buf *out,
                               struct errbuf *why)
{
    SCOPED(pieces_release) struct head_pieces p = { .len = 0 };
    SCOPED(buf_release) struct buf stored = buf_make(PIECES_MAX * PIECE_BYTES);
    TRY(fetch_pieces(c, sha256, 1, &p, why));
    const struct slice root = buf_slice(&p.gets[0].bytes);
    if (root.len < SUMS_AT || memcmp(root.data, MAGIC, MAGIC_LEN) != 0 ||
        (bytes_get_le32(root.data + FLAGS_AT) & ~FLAG_ENCRYPTED) != 0) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s was written by a later version", p.names[0]);
    }
    const size_t more = bytes_get_le32(root.data + COUNT_AT);
    const size_t id_len = bytes_get_le32(root.data + FLAGS_AT) != 0 ? sizeof(c->key.id) : 0;
    const size_t start = SUMS_AT + (more * DIGEST_HEX_LEN) + id_len;
    if (more >= PIECES_MAX || start > root.len) {
        return backup_store_refuse_damaged(p.names[0], why);
    }
    TRY(fetch_pieces(c, root.data + SUMS_AT, more, &p, why));
    TRY(buf_append(&stored, root.data + start, root.len - start));
    for (size_t i = 1; i < p.len; i++) {
        TRY(buf_append_slice(&stored, buf_slice(&p.gets[i].bytes)));
    }
    return open_head(c, slice_make(root.data + start - id_len, id_len), buf_slice(&stored), out,
                     why);
}

enum shoal_err sealed_copy_read_head(struct sealed_copy *c, const char *sha256, struct buf *out,
                                     struct errbuf *why)
{
    const enum shoal_err rc = try_head(c, sha256, out, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    sealed_copy_note_damage(c);
    buf_reset(out);
    err_clear(why);
    return try_head(c, sha256, out, why);
}

/* A copy with its head. It starts zeroed. */
struct open_copy {
    struct sealed_copy *copy;
    struct buf bytes;
    struct arena arena;
    struct collection_head head;
    struct sealed_image image;
};

static void open_copy_release(struct open_copy *o)
{
    sealed_copy_free(o->copy);
    buf_release(&o->bytes);
    arena_release(&o->arena);
}
SCOPE_VALUE(struct open_copy, open_copy_release);

static enum shoal_err open_whole(struct backup_target *t, uint64_t object, const char *sha256,
                                 struct open_copy *out, struct errbuf *why)
{
    out->bytes = buf_make(COLLECTION_HEAD_BYTES_MAX);
    out->arena = arena_make(COLLECTION_HEAD_ARENA_MAX);
    TRY(sealed_copy_new(t, object, false, &out->copy));
    TRY(sealed_copy_read_head(out->copy, sha256, &out->bytes, why));
    out->image = (struct sealed_image){ &out->head, sealed_copy_place(out->copy),
                                        &out->copy->key.key };
    return collection_head_decode(buf_slice(&out->bytes), &out->arena, &out->head, why);
}

enum shoal_err sealed_copy_wake(struct backup_target *t, const struct catalog_collection *asleep,
                                uint64_t deadline_ns, struct errbuf *why)
{
    struct snapshots *snapshots = t->config->snapshots;
    SCOPED(open_copy_release) struct open_copy o = { .copy = NULL };
    TRY(open_whole(t, asleep->sleep.object, asleep->sleep.sha256, &o, why));
    const enum shoal_err rc = snapshots_wake_sealed(snapshots, asleep, &o.image, deadline_ns, why);
    if (rc != SHOAL_ECORRUPT) {
        return rc;
    }
    sealed_copy_note_damage(o.copy);
    err_clear(why);
    return snapshots_wake_sealed(snapshots, asleep, &o.image, deadline_ns, why);
}

enum shoal_err sealed_copy_write_file(struct backup_target *t, uint64_t object, const char *sha256,
                                      const char *path, struct errbuf *why)
{
    SCOPED(open_copy_release) struct open_copy o = { .copy = NULL };
    TRY(open_whole(t, object, sha256, &o, why));
    return snapshots_write_sealed(t->config->snapshots, &o.image, path, why);
}

enum shoal_err sealed_copy_lend(void *lender, const struct catalog_collection *asleep,
                                image_use_fn *use, void *arg, struct errbuf *why)
{
    SCOPED(open_copy_release) struct open_copy o = { .copy = NULL };
    TRY(open_whole(backup_targets_locate(lender, asleep), asleep->sleep.object,
                   asleep->sleep.sha256, &o, why));
    return use(arg, &o.image, why);
}
