/* Master keys: the operator's keys, which wrap the keys of data.
 *
 * A file or a command gives a line of 64 hexadecimal digits for each. The first key wraps, and all
 * unwrap, so the next key can stand above the last one while it takes its place. Empty lines, and
 * those that begin with '#', do not count. No error quotes a line.
 *
 * Threads: any, for all that is const. */
#ifndef SHOAL_BASE_MASTER_KEYS_H
#define SHOAL_BASE_MASTER_KEYS_H

#include "base/cipher.h"

#define MASTER_KEYS_MAX 16U
#define MASTER_KEYS_TEXT_MAX ((MASTER_KEYS_MAX * (CIPHER_KEY_HEX_LEN + 1)) + 1)
#define MASTER_KEY_ID_LEN 16U
#define WRAPPED_KEY_BYTES 97U

/* At most one is not NULL. */
struct key_source {
    const char *file;
    const char *command; /* for /bin/sh; it has half a minute */
    const char *text;    /* what one of those has given to another process or module */
};
bool key_source_is_given(const struct key_source *source);

/* A zeroed one has none. */
struct master_keys {
    struct cipher_key list[MASTER_KEYS_MAX];
    size_t len;
};

/* Gives no keys if the source names nothing. Blocks. SHOAL_EINVAL. */
SHOAL_MUST_CHECK enum shoal_err master_keys_load(const struct key_source *source,
                                                 struct master_keys *out, struct errbuf *why);
void master_keys_wipe(struct master_keys *keys);
SCOPE_VALUE(struct master_keys, master_keys_wipe);
/* Writes them as the text of a source. */
void master_keys_print(const struct master_keys *keys, char out[MASTER_KEYS_TEXT_MAX]);
/* Gives the public name of the first key, as errors tell it. */
void master_keys_id(const struct master_keys *keys, char out[MASTER_KEY_ID_LEN + 1]);

/* What is wrapped. */
struct data_key {
    struct cipher_key key;
    uint8_t flags; /* are the caller's, and are protected with the key */
};

/* `keys` is not empty. What is wrapped for one purpose serves no other. */
SHOAL_MUST_CHECK enum shoal_err master_keys_wrap(const struct master_keys *keys,
                                                 const char *purpose, const struct data_key *key,
                                                 uint8_t out[WRAPPED_KEY_BYTES],
                                                 struct errbuf *why);
/* The bytes may be foreign. SHOAL_EDENIED: they are sound, but need another master key, which the
 * text names; it fits behind "X is encrypted: ". SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err master_keys_unwrap(const struct master_keys *keys,
                                                   const char *purpose, struct slice wrapped,
                                                   struct data_key *out, struct errbuf *why);

#endif
