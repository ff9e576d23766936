#include "base/point/name_id.h"

#include <gnutls/crypto.h>

#define SHA1_LEN 20

enum shoal_err name_id_make(struct slice name, uint8_t uuid[16])
{
    static const uint8_t url_namespace[16] = { 0x6b, 0xa7, 0xb8, 0x11, 0x9d, 0xad, 0x11, 0xd1,
                                               0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8 };
    uint8_t digest[SHA1_LEN];
    gnutls_hash_hd_t hash = NULL;
    if (gnutls_hash_init(&hash, GNUTLS_DIG_SHA1) < 0) {
        return SHOAL_EUNSUPPORTED;
    }
    const bool is_hashed = gnutls_hash(hash, url_namespace, sizeof(url_namespace)) >= 0 &&
                           gnutls_hash(hash, name.data, name.len) >= 0;
    gnutls_hash_deinit(hash, digest);
    memcpy(uuid, digest, 16);
    uuid[6] = (uint8_t)((uuid[6] & 0x0fU) | 0x50U); /* the version */
    uuid[8] = (uint8_t)((uuid[8] & 0x3fU) | 0x80U); /* the variant */
    return is_hashed ? SHOAL_OK : SHOAL_EUNSUPPORTED;
}
