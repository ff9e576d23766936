/* Binary: fields of a record that nobody has checked. Numbers are little-endian.
 *
 * What lies beyond the end is 0 or empty, so no offset from a file leads out of it.
 * Private to the room. Pure. */
#ifndef SHOAL_EXTRACT_OFFICE_BINARY_H
#define SHOAL_EXTRACT_OFFICE_BINARY_H

#include "base/bytes.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>

/* Returns as much of the part as there is. */
static inline struct slice binary__part(struct slice s, size_t at, size_t len)
{
    return at >= s.len ? slice_make("", 0)
                       : slice_make(s.data + at, len < s.len - at ? len : s.len - at);
}

static inline struct slice binary__from(struct slice s, size_t at)
{
    return binary__part(s, at, s.len);
}

static inline uint32_t binary__u8(struct slice s, size_t at)
{
    return at < s.len ? (unsigned char)s.data[at] : 0;
}

static inline uint32_t binary__u16(struct slice s, size_t at)
{
    return binary__part(s, at, 2).len == 2 ? bytes_get_le16(s.data + at) : 0;
}

static inline uint32_t binary__u32(struct slice s, size_t at)
{
    return binary__part(s, at, 4).len == 4 ? bytes_get_le32(s.data + at) : 0;
}

static inline uint64_t binary__u64(struct slice s, size_t at)
{
    return binary__part(s, at, 8).len == 8 ? bytes_get_le64(s.data + at) : 0;
}

static inline double binary__double(struct slice s, size_t at)
{
    const uint64_t bits = binary__u64(s, at);
    double value;
    memcpy(&value, &bits, sizeof(value));
    return value;
}

#endif
