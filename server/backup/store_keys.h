/* Store keys: the key of an encrypted store, from which those of its collections are derived.
 *
 * It is drawn once, and lies wrapped by the operator's master key in store.key and store-copy.key.
 * Either will do. Another master key changes only these two objects.
 *
 * A process that has seen the key never takes the store for a plain one again.
 *
 * Threads: any. Calls with a store block; they take one that does not encrypt. */
#ifndef SHOAL_SERVER_BACKUP_STORE_KEYS_H
#define SHOAL_SERVER_BACKUP_STORE_KEYS_H

#include "base/master_keys.h"
#include "base/thread.h"
#include "server/backup/backup_store.h"

#define STORE_KEYS "store.key"
#define STORE_KEYS_COPY "store-copy.key"
#define STORE_KEY_OPTIONS "--master-key-file or --master-key-command"

/* What a process last read. */
struct store_key {
    struct cipher_key key; /* zeroed: the store has none */
    bool is_converting;    /* Some JSON objects may still be plain. */
    bool is_stored_twice;
};
void store_key_wipe(struct store_key *key);
SCOPE_VALUE(struct store_key, store_key_wipe);

struct store_keys {
    struct key_source source; /* borrowed */
    struct mutex mutex;
    struct master_keys masters; /* guarded by mutex, as are the next */
    struct store_key known;
    uint8_t wrapped[WRAPPED_KEY_BYTES]; /* that key, as the store was last seen to have it */
};

/* `k` is released also after a failure. Errors are those of master_keys_load. */
SHOAL_MUST_CHECK enum shoal_err store_keys_init(struct store_keys *k, struct key_source source,
                                                struct errbuf *why);
void store_keys_release(struct store_keys *k);
bool store_keys_have_master(const struct store_keys *k);
struct store_key store_keys_known(struct store_keys *k);
/* Tells whether there is a master key, and the store was not seen to be wholly under it. */
bool store_keys_are_pending(struct store_keys *k);

/* Finds out whether the store has a key, and which. SHOAL_EDENIED: it has one, but the master key
 * is wrong or missing, or both objects are damaged. That is never SHOAL_ECORRUPT, upon which
 * callers replace things. */
SHOAL_MUST_CHECK enum shoal_err store_keys_read(struct store_keys *k, struct backup_store *store,
                                                struct errbuf *why);
/* Does the same, and loads the master keys again if the store needs another one. */
SHOAL_MUST_CHECK enum shoal_err store_keys_renew(struct store_keys *k, struct backup_store *store,
                                                 struct errbuf *why);
/* SHOAL_EDENIED: the key file has changed, and lacks the key that the store was last seen to need.
 * It reads no store, and runs no command. */
SHOAL_MUST_CHECK enum shoal_err store_keys_check_file(struct store_keys *k, struct errbuf *why);
/* Refuses an encrypted object for which no key was found. Returns SHOAL_EDENIED. */
enum shoal_err store_keys_refuse(const struct store_keys *k, struct errbuf *why);

struct collection_key {
    struct cipher_key id; /* is no secret, and does not tell the collection's name */
    struct cipher_key key;
};
void collection_key_wipe(struct collection_key *key);
SCOPE_VALUE(struct collection_key, collection_key_wipe);

/* Returns the key with which a collection is written. It is zeroed if the store has none. */
struct collection_key store_keys_collection(struct store_keys *k, struct slice name);
/* SHOAL_EUNAVAILABLE: there is a master key, and data would still be written plain. */
SHOAL_MUST_CHECK enum shoal_err store_keys_check_ready(struct store_keys *k, struct errbuf *why);
/* Fills in the key for key->id. It reads the store only if the key of that is not known, and then
 * fails as store_keys_read does. */
SHOAL_MUST_CHECK enum shoal_err store_keys_find(struct store_keys *k, struct backup_store *store,
                                                struct collection_key *key, struct errbuf *why);

/* The next three need the turn of the backups. */

/* Loads the master keys again, wraps the key by the first, and reads it back. `id` gets the name of
 * that master key, and may be NULL. */
SHOAL_MUST_CHECK enum shoal_err store_keys_save(struct store_keys *k, struct backup_store *store,
                                                const struct store_key *key,
                                                char id[MASTER_KEY_ID_LEN + 1], struct errbuf *why);
/* Saves the known key so. *has_changed: an object did not open with the first master key before.
 * *masters_len gets the number of master keys. */
SHOAL_MUST_CHECK enum shoal_err store_keys_rotate(struct store_keys *k, struct backup_store *store,
                                                  char id[MASTER_KEY_ID_LEN + 1], bool *has_changed,
                                                  uint64_t *masters_len, struct errbuf *why);
/* Replaces the object that is lost or damaged by the other, and both by what the process knows. */
SHOAL_MUST_CHECK enum shoal_err store_keys_mend(struct store_keys *k, struct backup_store *store,
                                                struct errbuf *why);

#endif
