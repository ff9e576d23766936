#include "server/backup/store_keys.h"

#include <string.h>
#include <sys/stat.h>

/* An object is the magic and a wrapped key. */
#define MAGIC "SHOALKY1"
#define MAGIC_LEN (sizeof(MAGIC) - 1)
#define PURPOSE "store"
#define FLAG_CONVERTING 1U

static const char *const names[2] = { STORE_KEYS, STORE_KEYS_COPY };

/* --- what the process knows ------------------------------------------------------------------- */

void store_key_wipe(struct store_key *key)
{
    explicit_bzero(key, sizeof(*key));
}

static enum shoal_err load_masters(struct store_keys *k, struct errbuf *why)
{
    SCOPED(master_keys_wipe) struct master_keys loaded = {};
    TRY(master_keys_load(&k->source, &loaded, why));
    SCOPED_LOCK(&k->mutex);
    k->masters = loaded;
    return SHOAL_OK;
}

static struct master_keys copy_masters(struct store_keys *k)
{
    SCOPED_LOCK(&k->mutex);
    return k->masters;
}

enum shoal_err store_keys_init(struct store_keys *k, struct key_source source, struct errbuf *why)
{
    *k = (struct store_keys){ .source = source };
    mutex_init(&k->mutex);
    return load_masters(k, why);
}

void store_keys_release(struct store_keys *k)
{
    master_keys_wipe(&k->masters);
    store_key_wipe(&k->known);
    mutex_release(&k->mutex);
}

bool store_keys_have_master(const struct store_keys *k)
{
    return key_source_is_given(&k->source);
}

struct store_key store_keys_known(struct store_keys *k)
{
    SCOPED_LOCK(&k->mutex);
    return k->known;
}

bool store_keys_are_pending(struct store_keys *k)
{
    SCOPED_LOCK(&k->mutex);
    return store_keys_have_master(k) && (!k->known.is_stored_twice || k->known.is_converting);
}

/* A conversion that has ended does not begin again when an older object is put back. */
static void remember(struct store_keys *k, const struct data_key *found, bool is_stored_twice)
{
    SCOPED_LOCK(&k->mutex);
    k->known.is_stored_twice = is_stored_twice;
    if (found != NULL) {
        const bool is_new = memcmp(&found->key, &k->known.key, sizeof(found->key)) != 0;
        k->known.is_converting = (found->flags & FLAG_CONVERTING) != 0 &&
                                 (is_new || k->known.is_converting);
        k->known.key = found->key;
    }
}

/* --- reading ---------------------------------------------------------------------------------- */

struct key_object {
    uint8_t bytes[MAGIC_LEN + WRAPPED_KEY_BYTES];
    struct data_key key;
    struct errbuf state; /* SHOAL_OK, SHOAL_ENOTFOUND, SHOAL_ECORRUPT or SHOAL_EDENIED */
};

struct key_objects {
    struct key_object list[2];
};

static void key_objects_wipe(struct key_objects *o)
{
    explicit_bzero(o, sizeof(*o));
}
SCOPE_VALUE(struct key_objects, key_objects_wipe);

static enum shoal_err read_object(struct store_keys *k, struct backup_store *store, size_t i,
                                  struct key_object *out, struct errbuf *why)
{
    SCOPED(buf_release) struct buf stored = buf_make(BACKUP_OBJECT_MAX);
    const enum shoal_err rc = store->ops->get(store, names[i], &stored, why);
    if (rc == SHOAL_ENOTFOUND || backup_store_blame(store, names[i], rc, why) == SHOAL_ECORRUPT) {
        err_clear(why);
        out->state.code = rc == SHOAL_ENOTFOUND ? rc : SHOAL_ECORRUPT;
        return SHOAL_OK;
    }
    TRY(rc);
    if (stored.len != sizeof(out->bytes) || memcmp(stored.data, MAGIC, MAGIC_LEN) != 0) {
        out->state.code = SHOAL_ECORRUPT;
        return SHOAL_OK;
    }
    SCOPED(master_keys_wipe) struct master_keys masters = copy_masters(k);
    memcpy(out->bytes, stored.data, stored.len);
    const enum shoal_err opened = master_keys_unwrap(
        &masters, PURPOSE, buf_part(&stored, MAGIC_LEN, WRAPPED_KEY_BYTES), &out->key, &out->state);
    return opened == SHOAL_ECORRUPT || opened == SHOAL_EDENIED ? SHOAL_OK : opened;
}

static void remember_wrapped(struct store_keys *k, const struct key_object *o)
{
    SCOPED_LOCK(&k->mutex);
    memcpy(k->wrapped, o->bytes + MAGIC_LEN, sizeof(k->wrapped));
}

static enum shoal_err try_masters(const struct master_keys *masters, const uint8_t *wrapped,
                                  struct errbuf *why)
{
    struct data_key key;
    const enum shoal_err rc = master_keys_unwrap(masters, PURPOSE,
                                                 slice_make(wrapped, WRAPPED_KEY_BYTES), &key, why);
    explicit_bzero(&key, sizeof(key));
    return rc;
}

static bool is_bad(const struct key_object *o)
{
    return o->state.code == SHOAL_ENOTFOUND || o->state.code == SHOAL_ECORRUPT;
}

/* A process without a master key only has to learn that it must keep out, so it reads one object.
 * If that is lost, the store's other objects tell it. */
static enum shoal_err read_objects(struct store_keys *k, struct backup_store *store,
                                   struct key_objects *out, struct errbuf *why)
{
    TRY(read_object(k, store, 0, &out->list[0], why));
    if (out->list[0].state.code == SHOAL_ENOTFOUND && !store_keys_have_master(k)) {
        out->list[1].state.code = SHOAL_ENOTFOUND;
        return SHOAL_OK;
    }
    return read_object(k, store, 1, &out->list[1], why);
}

enum shoal_err store_keys_refuse(const struct store_keys *k, struct errbuf *why)
{
    return err_set(why, SHOAL_EDENIED, "the store of the backups is encrypted, %s",
                   store_keys_have_master(k)
                       ? "but " STORE_KEYS " and " STORE_KEYS_COPY " are lost or unreadable, and "
                         "nothing opens without them; put one of them back"
                       : "and this process has no master key; give it by " STORE_KEY_OPTIONS);
}

enum shoal_err store_keys_read(struct store_keys *k, struct backup_store *store, struct errbuf *why)
{
    SCOPED(key_objects_wipe) struct key_objects o = {};
    TRY(read_objects(k, store, &o, why));
    /* The first object is written first, so it is the later one if they differ. */
    const struct key_object *first = &o.list[0];
    const struct key_object *copy = &o.list[1];
    const struct key_object *used = first->state.code == SHOAL_OK || is_bad(copy) ? first : copy;
    if (used->state.code == SHOAL_OK) {
        remember(k, &used->key, !is_bad(first) && !is_bad(copy));
        remember_wrapped(k, used);
        return SHOAL_OK;
    }
    if (used->state.code == SHOAL_EDENIED) {
        return err_set(why, SHOAL_EDENIED,
                       "the store of the backups is encrypted: %s; see " STORE_KEY_OPTIONS,
                       used->state.text);
    }
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    remember(k, NULL, false);
    const bool has_none = first->state.code == SHOAL_ENOTFOUND &&
                          copy->state.code == SHOAL_ENOTFOUND;
    return has_none || cipher_key_is_set(&known.key) ? SHOAL_OK : store_keys_refuse(k, why);
}

enum shoal_err store_keys_renew(struct store_keys *k, struct backup_store *store,
                                struct errbuf *why)
{
    const enum shoal_err rc = store_keys_read(k, store, why);
    if (rc != SHOAL_EDENIED || !store_keys_have_master(k)) {
        return rc;
    }
    err_clear(why);
    TRY(load_masters(k, why));
    return store_keys_read(k, store, why);
}

/* A pipe cannot be read twice, and a file may be taken away on purpose or be half written. */
enum shoal_err store_keys_check_file(struct store_keys *k, struct errbuf *why)
{
    SCOPED(master_keys_wipe) struct master_keys masters = {};
    uint8_t wrapped[WRAPPED_KEY_BYTES];
    struct errbuf cause = {};
    struct stat file;
    if (k->source.file == NULL || stat(k->source.file, &file) != 0 || !S_ISREG(file.st_mode) ||
        master_keys_load(&k->source, &masters, &cause) != SHOAL_OK) {
        return SHOAL_OK;
    }
    mutex_lock(&k->mutex);
    memcpy(wrapped, k->wrapped, sizeof(wrapped));
    mutex_unlock(&k->mutex);
    return try_masters(&masters, wrapped, &cause) != SHOAL_EDENIED
               ? SHOAL_OK
               : err_set(why, SHOAL_EDENIED,
                         "--master-key-file would not open the store after a restart: %s; run "
                         "`shoal snapshot rotate-key` now, or put that key back",
                         cause.text);
}

/* --- collections ------------------------------------------------------------------------------ */

void collection_key_wipe(struct collection_key *key)
{
    explicit_bzero(key, sizeof(*key));
}

static struct cipher_key derive_by_id(const struct store_key *store, const struct cipher_key *id)
{
    return cipher_key_derive(&store->key, "collection", slice_make(id->bytes, sizeof(id->bytes)));
}

struct collection_key store_keys_collection(struct store_keys *k, struct slice name)
{
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    struct collection_key out = {};
    if (cipher_key_is_set(&known.key)) {
        out.id = cipher_key_derive(&known.key, "collection id", name);
        out.key = derive_by_id(&known, &out.id);
    }
    return out;
}

enum shoal_err store_keys_find(struct store_keys *k, struct backup_store *store,
                               struct collection_key *key, struct errbuf *why)
{
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    if (!cipher_key_is_set(&known.key)) {
        TRY(store_keys_read(k, store, why));
        known = store_keys_known(k);
    }
    TRY(cipher_key_is_set(&known.key) ? SHOAL_OK : store_keys_refuse(k, why));
    key->key = derive_by_id(&known, &key->id);
    return SHOAL_OK;
}

enum shoal_err store_keys_check_ready(struct store_keys *k, struct errbuf *why)
{
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    return !store_keys_have_master(k) || cipher_key_is_set(&known.key)
               ? SHOAL_OK
               : err_set(why, SHOAL_EUNAVAILABLE, "the store is not encrypted yet");
}

/* --- writing ---------------------------------------------------------------------------------- */

/* The second object is not touched until the first is known to open. */
enum shoal_err store_keys_save(struct store_keys *k, struct backup_store *store,
                               const struct store_key *key, char id[MASTER_KEY_ID_LEN + 1],
                               struct errbuf *why)
{
    SCOPED(key_objects_wipe) struct key_objects o = {};
    uint8_t bytes[MAGIC_LEN + WRAPPED_KEY_BYTES] = MAGIC;
    TRY(load_masters(k, why));
    SCOPED(master_keys_wipe) struct master_keys masters = copy_masters(k);
    o.list[0].key = (struct data_key){ key->key, key->is_converting ? FLAG_CONVERTING : 0 };
    TRY(master_keys_wrap(&masters, PURPOSE, &o.list[0].key, bytes + MAGIC_LEN, why));
    for (size_t i = 0; i < 2; i++) {
        TRY(store->ops->put(store, names[i], slice_make(bytes, sizeof(bytes)), why));
        TRY(read_object(k, store, i, &o.list[i], why));
        if (memcmp(o.list[i].bytes, bytes, sizeof(bytes)) != 0) {
            return err_set(why, SHOAL_EIO, "the store has not kept %s as it was sent", names[i]);
        }
    }
    remember(k, &o.list[0].key, true);
    remember_wrapped(k, &o.list[0]);
    if (id != NULL) {
        master_keys_id(&masters, id);
    }
    return SHOAL_OK;
}

enum shoal_err store_keys_rotate(struct store_keys *k, struct backup_store *store,
                                 char id[MASTER_KEY_ID_LEN + 1], bool *has_changed,
                                 uint64_t *masters_len, struct errbuf *why)
{
    SCOPED(key_objects_wipe) struct key_objects former = {};
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    TRY(read_objects(k, store, &former, why));
    TRY(store_keys_save(k, store, &known, id, why));
    SCOPED(master_keys_wipe) struct master_keys masters = copy_masters(k);
    *masters_len = masters.len;
    masters.len = 1;
    *has_changed = try_masters(&masters, former.list[0].bytes + MAGIC_LEN, NULL) != SHOAL_OK ||
                   try_masters(&masters, former.list[1].bytes + MAGIC_LEN, NULL) != SHOAL_OK;
    return SHOAL_OK;
}

enum shoal_err store_keys_mend(struct store_keys *k, struct backup_store *store, struct errbuf *why)
{
    SCOPED(key_objects_wipe) struct key_objects o = {};
    SCOPED(store_key_wipe) struct store_key known = store_keys_known(k);
    TRY(read_objects(k, store, &o, why));
    if (is_bad(&o.list[0]) && is_bad(&o.list[1])) {
        return store_keys_save(k, store, &known, NULL, why);
    }
    for (size_t i = 0; i < 2; i++) {
        const struct slice other = slice_make(o.list[1 - i].bytes, sizeof(o.list[i].bytes));
        TRY(is_bad(&o.list[i]) ? store->ops->put(store, names[i], other, why) : SHOAL_OK);
    }
    return store_keys_read(k, store, why);
}
