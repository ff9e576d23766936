/* Store cipher: a store that encrypts the JSON objects of another, if that has a key
 * (store_keys.h).
 *
 * Such an object is a magic and a head (shard/blocks/block.h). Its key is derived from its name, so
 * it passes in no other place. Parts are encrypted by those who cut them (backup_parts.h), and the
 * remaining objects tell nothing. All of these pass unchanged.
 *
 * Reading gives SHOAL_ECORRUPT for an object that is changed, or plain where it must not be, and
 * SHOAL_EDENIED without the key. Whoever writes has renewed the keys after taking the lock.
 *
 * Threads: as the store. */
#ifndef SHOAL_SERVER_BACKUP_STORE_CIPHER_H
#define SHOAL_SERVER_BACKUP_STORE_CIPHER_H

#include "server/backup/store_keys.h"

/* It needs no release. */
struct store_cipher {
    struct backup_store base;
    struct backup_store *inner;
    struct store_keys *keys;
};

struct store_cipher store_cipher_make(struct backup_store *inner, struct store_keys *keys);
/* Encrypts the object if it is there, readable and plain. The store has a key. */
SHOAL_MUST_CHECK enum shoal_err store_cipher_convert(struct store_cipher *s, const char *name,
                                                     struct errbuf *why);

#endif
