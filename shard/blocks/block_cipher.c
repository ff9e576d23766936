#include "shard/blocks/block_cipher.h"

#include "base/digest.h"

#include <string.h>

static_assert(BLOCK_TAG_BYTES == CIPHER_TAG_BYTES, "the tag takes the place of the checksum");

static void name_by_key(const struct block_codec *codec, struct slice data, struct block_name *out)
{
    const struct block_cipher *c = (const struct block_cipher *)codec;
    digest_keyed(slice_make(c->naming.bytes, CIPHER_KEY_BYTES), data, out->bytes);
}

static struct cipher_key object_key(const struct block_codec *codec,
                                    const struct block_name *object)
{
    const struct block_cipher *c = (const struct block_cipher *)codec;
    struct cipher_key key;
    digest_keyed(slice_make(c->objects.bytes, CIPHER_KEY_BYTES),
                 slice_make(object->bytes, BLOCK_NAME_BYTES), key.bytes);
    return key;
}

static enum shoal_err encrypt_block(const struct block_codec *codec,
                                    const struct block_name *object, uint32_t number, char *block,
                                    size_t len)
{
    SCOPED(cipher_key_wipe) struct cipher_key key = object_key(codec, object);
    return cipher_encrypt(&key, number, block, len);
}

static enum shoal_err decrypt_block(const struct block_codec *codec,
                                    const struct block_name *object, uint32_t number, char *block,
                                    size_t len)
{
    SCOPED(cipher_key_wipe) struct cipher_key key = object_key(codec, object);
    return cipher_decrypt(&key, number, block, len);
}

const struct block_codec *block_cipher_init(struct block_cipher *room, const struct cipher_key *key)
{
    if (!cipher_key_is_set(key)) {
        *room = (struct block_cipher){ .codec = block_checksums };
        return &room->codec;
    }
    *room = (struct block_cipher){
        .codec = { .name = name_by_key, .seal = encrypt_block, .open = decrypt_block },
        .naming = cipher_key_derive(key, "names", SLICE_LIT("")),
        .objects = cipher_key_derive(key, "objects", SLICE_LIT("")),
    };
    return &room->codec;
}

void block_cipher_wipe(struct block_cipher *c)
{
    explicit_bzero(c, sizeof(*c));
}
