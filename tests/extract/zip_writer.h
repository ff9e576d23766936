/* Writes zip archives for tests: files stored as they are. */
#ifndef SHOAL_TESTS_EXTRACT_ZIP_WRITER_H
#define SHOAL_TESTS_EXTRACT_ZIP_WRITER_H

#include "base/buf.h"
#include "base/slice.h"

#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct zip_file {
    const char *name;
    const char *text; /* NULL ends a list of files */
};

static inline uint32_t zip_crc(struct slice bytes)
{
    uint32_t crc = ~0u;
    for (size_t i = 0; i < bytes.len; i++) {
        crc ^= (unsigned char)bytes.data[i];
        for (int bit = 0; bit < 8; bit++) {
            crc = crc >> 1 ^ (0xEDB88320u & -(crc & 1));
        }
    }
    return ~crc;
}

static inline void zip_number(struct buf *out, uint32_t value, size_t bytes)
{
    buf_append(out, &value, bytes);
}

/* What both the file's own head and its entry in the directory say. */
static inline void zip_facts(struct buf *out, const char *name, struct slice text, uint32_t flags)
{
    zip_number(out, 20, 2); /* version to unpack */
    zip_number(out, flags, 2);
    zip_number(out, 0, 2); /* stored */
    zip_number(out, 0, 4); /* time */
    zip_number(out, zip_crc(text), 4);
    zip_number(out, (uint32_t)text.len, 4);
    zip_number(out, (uint32_t)text.len, 4);
    zip_number(out, (uint32_t)strlen(name), 2);
    zip_number(out, 0, 2); /* extra */
}

/* `bytes`, unless it is NULL, has the content of each file whose text is empty. */
static inline void zip_write_bytes(struct buf *out, const struct zip_file *files,
                                   const struct buf *bytes, uint32_t flags)
{
    struct buf directory;
    uint32_t len = 0;
    buf_init(out, 1u << 28);
    buf_init(&directory, 1u << 20);
    for (; files[len].text != NULL; len++) {
        uint32_t place = (uint32_t)out->len;
        const struct slice text = bytes != NULL && files[len].text[0] == '\0'
                                      ? buf_slice(bytes++)
                                      : slice_from_str(files[len].text);
        buf_append(out, "PK\3\4", 4);
        zip_facts(out, files[len].name, text, flags);
        buf_append_str(out, files[len].name);
        buf_append_slice(out, text);
        buf_append(&directory, "PK\1\2\24\0", 6);
        zip_facts(&directory, files[len].name, text, flags);
        zip_number(&directory, 0, 4); /* comment, disk */
        zip_number(&directory, 0, 2);
        zip_number(&directory, 0, 4);
        zip_number(&directory, place, 4);
        buf_append_str(&directory, files[len].name);
    }
    uint32_t place = (uint32_t)out->len;
    buf_append_slice(out, buf_slice(&directory));
    buf_append(out, "PK\5\6\0\0\0\0", 8);
    zip_number(out, len, 2);
    zip_number(out, len, 2);
    zip_number(out, (uint32_t)directory.len, 4);
    zip_number(out, place, 4);
    zip_number(out, 0, 2);
    buf_release(&directory);
}

/* flags: 1 for files with a password. *out ends with buf_release(). */
static inline void zip_write(struct buf *out, const struct zip_file *files, uint32_t flags)
{
    zip_write_bytes(out, files, NULL, flags);
}

#endif
