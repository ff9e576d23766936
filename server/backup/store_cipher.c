#include "server/backup/store_cipher.h"

#include "shard/blocks/block_cipher.h"

#include <string.h>

#define MAGIC "SHOALEN1"
#define MAGIC_LEN (sizeof(MAGIC) - 1)
#define SUFFIX ".json"

static bool is_json(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot != NULL && strcmp(dot, SUFFIX) == 0;
}

static bool is_encrypted(const struct buf *stored)
{
    return stored->len >= MAGIC_LEN && memcmp(stored->data, MAGIC, MAGIC_LEN) == 0;
}

static const struct block_codec *codec_of(const struct store_key *store, const char *name,
                                          struct block_cipher *room)
{
    SCOPED(cipher_key_wipe)
    struct cipher_key key = cipher_key_derive(&store->key, "object", slice_from_str(name));
    return block_cipher_init(room, &key);
}

static enum shoal_err put_object(struct backup_store *base, const char *name, struct slice bytes,
                                 struct errbuf *why)
{
    const struct store_cipher *s = (const struct store_cipher *)base;
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(s->keys);
    if (!is_json(name) || !cipher_key_is_set(&known.key)) {
        return s->inner->ops->put(s->inner, name, bytes, why);
    }
    SCOPED(buf_release) struct buf stored = buf_make(BACKUP_OBJECT_MAX);
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    TRY(buf_append_str(&stored, MAGIC));
    TRY(block_head_encode(codec_of(&known, name, &cipher), bytes, &stored, NULL));
    return s->inner->ops->put(s->inner, name, buf_slice(&stored), why);
}

/* Opens an object by the key that the process knows. */
static enum shoal_err open_object(const struct store_cipher *s, const char *name,
                                  const struct buf *stored, struct buf *out, struct errbuf *why)
{
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(s->keys);
    SCOPED(block_cipher_wipe) struct block_cipher cipher = {};
    const bool has_key = cipher_key_is_set(&known.key);
    if (!is_encrypted(stored)) {
        return !has_key || known.is_converting
                   ? buf_append_slice(out, buf_slice(stored))
                   : err_set(why, SHOAL_ECORRUPT,
                             "%s in the store of the backups is not encrypted as it must be, so it "
                             "is damaged or was replaced",
                             name);
    }
    if (!has_key) {
        return store_keys_refuse(s->keys, why);
    }
    const enum shoal_err rc = block_head_decode(
        codec_of(&known, name, &cipher), buf_part(stored, MAGIC_LEN, stored->len - MAGIC_LEN), out,
        NULL, NULL);
    return rc == SHOAL_ECORRUPT ? backup_store_refuse_damaged(name, why) : rc;
}

/* The store's key is read after the object, which may have been written with it just now. That is
 * spared when a key that is known to be final opens the object. */
static enum shoal_err get_object(struct backup_store *base, const char *name, struct buf *out,
                                 struct errbuf *why)
{
    const struct store_cipher *s = (const struct store_cipher *)base;
    SCOPED(buf_release) struct buf stored = buf_make(BACKUP_OBJECT_MAX);
    if (!is_json(name)) {
        return s->inner->ops->get(s->inner, name, out, why);
    }
    TRY(s->inner->ops->get(s->inner, name, &stored, why));
    if (is_encrypted(&stored)) {
        if (open_object(s, name, &stored, out, NULL) == SHOAL_OK) {
            return SHOAL_OK;
        }
    } else if (!store_keys_have_master(s->keys)) {
        return buf_append_slice(out, buf_slice(&stored));
    }
    TRY(store_keys_read(s->keys, s->inner, why));
    if (!is_encrypted(&stored) && !store_keys_are_pending(s->keys)) {
        /* A conversion may have ended between the two reads. */
        buf_reset(&stored);
        TRY(s->inner->ops->get(s->inner, name, &stored, why));
    }
    return open_object(s, name, &stored, out, why);
}

static enum shoal_err look_for_object(struct backup_store *base, const char *name,
                                      struct stored_object *out, struct errbuf *why)
{
    struct backup_store *inner = ((struct store_cipher *)base)->inner;
    return inner->ops->look(inner, name, out, why);
}

static enum shoal_err copy_object(struct backup_store *base, const char *from, const char *to,
                                  bool may_share, struct errbuf *why)
{
    struct backup_store *inner = ((struct store_cipher *)base)->inner;
    return inner->ops->copy(inner, from, to, may_share, why);
}

static enum shoal_err remove_object(struct backup_store *base, const char *name, struct errbuf *why)
{
    struct backup_store *inner = ((struct store_cipher *)base)->inner;
    return inner->ops->remove(inner, name, why);
}

struct store_cipher store_cipher_make(struct backup_store *inner, struct store_keys *keys)
{
    static const struct backup_store_ops ops = { .put = put_object,
                                                 .get = get_object,
                                                 .look = look_for_object,
                                                 .copy = copy_object,
                                                 .remove = remove_object };
    return (struct store_cipher){ .base = { .ops = &ops, .ranges = inner->ranges },
                                  .inner = inner,
                                  .keys = keys };
}

enum shoal_err store_cipher_convert(struct store_cipher *s, const char *name, struct errbuf *why)
{
    SCOPED(buf_release) struct buf stored = buf_make(BACKUP_OBJECT_MAX);
    const enum shoal_err rc = s->inner->ops->get(s->inner, name, &stored, why);
    if (backup_store_blame(s->inner, name, rc, why) == SHOAL_ECORRUPT) {
        err_clear(why);
        return SHOAL_OK;
    }
    TRY(rc);
    return is_encrypted(&stored) ? SHOAL_OK : put_object(&s->base, name, buf_slice(&stored), why);
}
