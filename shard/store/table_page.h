/* The bytes of sealed tables (docs/internals/sealed-format.md). Private to sealed tables.
 *
 * A table is a tree of three levels. Its leaves have the entries. A branch has the first key of
 * each of some leaves, with a reference to it, and the root has the same for all branches. Each of
 * these is a page, which lies in the table's stream or is resident: in the head.
 *
 *     page        entries, zeros, u32 offset of each entry and of their end, u32 number of entries
 *     entry       u16 length of the key + 4096 * padding, key, padding, value
 *     reference   u64 offset + TABLE_RESIDENT if it is, u32 length
 *
 * Pages begin at multiples of 8 and have such lengths. Values are aligned as store.h says. */
#ifndef SHOAL_SHARD_STORE_TABLE_PAGE_H
#define SHOAL_SHARD_STORE_TABLE_PAGE_H

#include "base/bytes.h"
#include "shard/store/store.h"

#define TABLE_ALIGN 8U
#define TABLE_PAD_SHIFT 12U
#define TABLE_RESIDENT (UINT64_C(1) << 63)
#define TABLE_REF_LEN 12U
#define TABLE_PAGE_BYTES_MAX (80U << 20)

/* The tables' section of the head: u64 their number, a description of each, the resident pages. */
#define TABLE_NAME_LEN 32U
enum {
    TABLE_AT_ENTRIES = TABLE_NAME_LEN,
    TABLE_AT_BYTES = 40,
    TABLE_AT_STREAM = 48,
    TABLE_AT_ROOT = 64,
    TABLE_DESCRIPTION_LEN = 80
};

struct table_ref {
    uint64_t offset;
    uint32_t len;
    bool is_resident;
};

static inline void table_ref_encode(struct table_ref ref, void *out)
{
    bytes_put_le64(out, ref.offset | (ref.is_resident ? TABLE_RESIDENT : 0));
    bytes_put_le32((char *)out + sizeof(uint64_t), ref.len);
}

static inline struct table_ref table_ref_decode(const char *bytes)
{
    const uint64_t offset = bytes_get_le64(bytes);
    return (struct table_ref){ .offset = offset & ~TABLE_RESIDENT,
                               .len = bytes_get_le32(bytes + sizeof(uint64_t)),
                               .is_resident = (offset & TABLE_RESIDENT) != 0 };
}

struct table_page {
    const char *bytes;
    uint32_t len;     /* of entries, 1.. */
    uint32_t offsets; /* where they are listed */
};

/* `bytes` has TABLE_ALIGN at least. This and the following return false for what is malformed. */
static inline bool table_page_open(struct slice bytes, struct table_page *out)
{
    const uint64_t len = bytes_get_le32(bytes.data + bytes.len - sizeof(uint32_t));
    const uint64_t trailer = (len + 2) * sizeof(uint32_t);
    *out = (struct table_page){ bytes.data, (uint32_t)len, (uint32_t)(bytes.len - trailer) };
    return len > 0 && trailer <= bytes.len;
}

static inline bool table_page_entry(const struct table_page *p, uint32_t i, struct slice *key,
                                    struct slice *value)
{
    const char *listed = p->bytes + p->offsets + ((size_t)i * sizeof(uint32_t));
    const size_t begin = bytes_get_le32(listed);
    const size_t end = bytes_get_le32(listed + sizeof(uint32_t));
    if (end > p->offsets || begin + sizeof(uint16_t) > end) {
        return false;
    }
    const size_t head = bytes_get_le16(p->bytes + begin);
    const size_t key_len = head % (1U << TABLE_PAD_SHIFT);
    const size_t value_at = begin + sizeof(uint16_t) + key_len + (head >> TABLE_PAD_SHIFT);
    if (key_len == 0 || key_len > STORE_KEY_MAX || value_at > end || value_at % 2 != 0) {
        return false;
    }
    *key = slice_make(p->bytes + begin + sizeof(uint16_t), key_len);
    *value = slice_make(p->bytes + value_at, end - value_at);
    return true;
}

/* Counts the entries whose keys are less than `key`, and with `or_equal` the equal one too. */
static inline bool table_page_rank(const struct table_page *p, struct slice key, bool or_equal,
                                   uint32_t *out)
{
    uint32_t low = 0;
    for (uint32_t high = key.len == 0 ? 0 : p->len; low < high;) {
        const uint32_t middle = low + ((high - low) / 2);
        struct slice own;
        struct slice value;
        if (!table_page_entry(p, middle, &own, &value)) {
            return false;
        }
        const bool is_before = slice_compare(own, key) < (int)or_equal;
        low = is_before ? middle + 1 : low;
        high = is_before ? high : middle;
    }
    *out = low;
    return true;
}

#endif
