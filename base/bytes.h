/* Integers of a fixed width as bytes: little-endian on the wire and in stored values, big-endian in
 * keys, so that these sort by number. */
#ifndef SHOAL_BASE_BYTES_H
#define SHOAL_BASE_BYTES_H

#include "base/slice.h"

#include <stdint.h>
#include <string.h>

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
               "float rows are stored and sent as they lie in memory: little-endian only");

static inline uint16_t bytes_get_le16(const void *p)
{
    uint16_t v;
    memcpy(&v, p, sizeof(v));
    return v;
}

static inline uint32_t bytes_get_le32(const void *p)
{
    uint32_t v;
    memcpy(&v, p, sizeof(v));
    return v;
}

static inline uint64_t bytes_get_le64(const void *p)
{
    uint64_t v;
    memcpy(&v, p, sizeof(v));
    return v;
}

static inline void bytes_put_le16(void *p, uint16_t v)
{
    memcpy(p, &v, sizeof(v));
}

static inline void bytes_put_le32(void *p, uint32_t v)
{
    memcpy(p, &v, sizeof(v));
}

static inline void bytes_put_le64(void *p, uint64_t v)
{
    memcpy(p, &v, sizeof(v));
}

static inline uint64_t bytes_get_be64(const void *p)
{
    return __builtin_bswap64(bytes_get_le64(p));
}

static inline void bytes_put_be64(void *p, uint64_t v)
{
    bytes_put_le64(p, __builtin_bswap64(v));
}

static inline bool bytes_are_all(const void *bytes, size_t len, uint8_t byte)
{
    const uint8_t *p = (const uint8_t *)bytes;
    return len == 0 || (p[0] == byte && memcmp(p, p + 1, len - 1) == 0);
}

#define VARINT_LEN_MAX 10u

/* Takes a number in the varint form of Protocol Buffers. Returns false if it does not end. */
static inline bool bytes_take_varint(struct slice *from, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < from->len && i < VARINT_LEN_MAX; i++) {
        const uint64_t byte = (unsigned char)from->data[i];
        *out |= (byte & 0x7f) << (7 * i);
        if (byte < 0x80) {
            *from = slice_make(from->data + i + 1, from->len - i - 1);
            return true;
        }
    }
    return false;
}

#endif
