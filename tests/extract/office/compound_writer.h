/* Writes compound files for tests ([MS-CFB]), whose streams are all short. */
#ifndef SHOAL_TESTS_EXTRACT_OFFICE_COMPOUND_WRITER_H
#define SHOAL_TESTS_EXTRACT_OFFICE_COMPOUND_WRITER_H

#include "base/buf.h"

#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#define COMPOUND_SHORT_MAX 4095 /* bytes of a stream */
#define COMPOUND_ENTRIES_MAX 15
#define COMPOUND_END 0xFFFFFFFEu
#define COMPOUND_NONE 0xFFFFFFFFu

/* Appends a field for each letter: b, h and i are an int in 1, 2 and 4 bytes, d a double, z so many
 * zeros, s a string, and w the same as UTF-16. */
static inline void pack(struct buf *out, const char *fields, ...)
{
    va_list args;
    va_start(args, fields);
    for (; *fields != '\0'; fields++) {
        if (*fields == 's' || *fields == 'w') {
            for (const char *c = va_arg(args, const char *); *c != '\0'; c++) {
                const uint16_t unit = (unsigned char)*c;
                buf_append(out, &unit, *fields == 's' ? 1 : 2);
            }
        } else if (*fields == 'd') {
            const double value = va_arg(args, double);
            buf_append(out, &value, sizeof(value));
        } else if (*fields == 'z') {
            for (int i = va_arg(args, int); i > 0; i--) {
                buf_append_char(out, '\0');
            }
        } else {
            const unsigned value = va_arg(args, unsigned);
            buf_append(out, &value, *fields == 'b' ? 1 : *fields == 'h' ? 2 : 4);
        }
    }
    va_end(args);
}

static inline void pad(struct buf *out, size_t multiple)
{
    pack(out, "z", (int)((multiple - out->len % multiple) % multiple));
}

/* The entries of a storage come by the length of their names, and then by the names. */
struct compound_entry {
    const char *name; /* NULL ends a list */
    uint32_t parent;  /* from 1; 0: the root */
    bool is_storage;
};

static inline uint32_t compound_child(const struct compound_entry *entries, uint32_t parent,
                                      uint32_t after)
{
    for (uint32_t i = after; entries[i].name != NULL; i++) {
        if (entries[i].parent == parent) {
            return i + 1;
        }
    }
    return COMPOUND_NONE;
}

static inline void compound_name(struct buf *out, const char *name, int type)
{
    const int len = 2 * (int)strlen(name);
    pack(out, "wzhbbi", name, 64 - len, len + 2, type, 1, COMPOUND_NONE);
}

/* Appends a chain of sectors to a table, and returns its first one. */
static inline uint32_t compound_chain(struct buf *table, size_t bytes, size_t sector_bytes)
{
    const uint32_t first = (uint32_t)table->len / 4;
    for (size_t at = 0; at < bytes; at += sector_bytes) {
        pack(table, "i", at + sector_bytes < bytes ? (uint32_t)table->len / 4 + 1 : COMPOUND_END);
    }
    return bytes == 0 ? COMPOUND_END : first;
}

static inline void compound_fill(struct buf *table)
{
    while (table->len == 0 || table->len % 512 != 0) {
        pack(table, "i", COMPOUND_NONE);
    }
}

/* `streams` has one for each entry that is no storage. *out ends with buf_release(). */
static inline void compound_write(struct buf *out, const struct compound_entry *entries,
                                  const struct buf *streams)
{
    enum { FAT, ROOT, DIRECTORY, MINI_FAT, MINI, PARTS };
    struct buf parts[PARTS];
    buf_init(out, 1u << 20);
    for (size_t i = 0; i < PARTS; i++) {
        buf_init(&parts[i], 1u << 20);
    }
    for (uint32_t i = 0; entries[i].name != NULL; i++) {
        const struct slice bytes = entries[i].is_storage ? slice_make("", 0) : buf_slice(streams++);
        compound_name(&parts[DIRECTORY], entries[i].name, entries[i].is_storage ? 1 : 2);
        pack(&parts[DIRECTORY], "iiziii", compound_child(entries, entries[i].parent, i + 1),
             compound_child(entries, i + 1, 0), 36, compound_chain(&parts[MINI_FAT], bytes.len, 64),
             (uint32_t)bytes.len, 0);
        buf_append_slice(&parts[MINI], bytes);
        pad(&parts[MINI], 64);
    }
    while (parts[DIRECTORY].len < 128 * COMPOUND_ENTRIES_MAX) {
        pack(&parts[DIRECTORY], "ziiiz", 68, COMPOUND_NONE, COMPOUND_NONE, COMPOUND_NONE, 48);
    }
    compound_fill(&parts[MINI_FAT]);
    pack(&parts[FAT], "i", 0xFFFFFFFDu);
    const uint32_t directory = compound_chain(&parts[FAT], 128 + parts[DIRECTORY].len, 512);
    const uint32_t mini_fat = compound_chain(&parts[FAT], parts[MINI_FAT].len, 512);
    compound_name(&parts[ROOT], "Root Entry", 5);
    pack(&parts[ROOT], "iiziii", COMPOUND_NONE, compound_child(entries, 0, 0), 36,
         compound_chain(&parts[FAT], parts[MINI].len, 512), (uint32_t)parts[MINI].len, 0);
    compound_fill(&parts[FAT]);
    pack(out, "szhhhhhziiiiiiiii", "\xD0\xCF\x11\xE0\xA1\xB1\x1A\xE1", 16, 0x3E, 3, 0xFFFE, 9, 6,
         10, 1, directory, 0, 4096, mini_fat, (uint32_t)parts[MINI_FAT].len / 512, COMPOUND_END, 0,
         0);
    compound_fill(out);
    for (size_t i = 0; i < PARTS; i++) {
        buf_append_slice(out, buf_slice(&parts[i]));
        buf_release(&parts[i]);
    }
    pad(out, 512);
}

#endif
