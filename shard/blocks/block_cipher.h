/* Block cipher: the codec (block.h) that encrypts.
 *
 * An object's name is a keyed hash of its data, and its own key is derived from that name. A
 * block's nonce is its number, and its tag is that of AES-GCM. So a key and a nonce meet again only
 * for the same data, and equal data still give equal objects, which need not be sent twice.
 *
 * Threads: any. */
#ifndef SHOAL_SHARD_BLOCKS_BLOCK_CIPHER_H
#define SHOAL_SHARD_BLOCKS_BLOCK_CIPHER_H

#include "base/cipher.h"
#include "shard/blocks/block.h"

struct block_cipher {
    struct block_codec codec;
    struct cipher_key naming;
    struct cipher_key objects;
};

/* Returns the codec for a key, which lies in `room`. Without a key it works as block_checksums. */
const struct block_codec *block_cipher_init(struct block_cipher *room,
                                            const struct cipher_key *key);
void block_cipher_wipe(struct block_cipher *c);
SCOPE_VALUE(struct block_cipher, block_cipher_wipe);

#endif
