/* The streams of .doc, .xls, .ppt, .msg and .xlsb files. They are put into a sound container, so
 * that a change reaches the reader and does not end at a checksum or a table of sectors; damaged
 * containers are for fuzz_extract.c. The input is a byte for the format, and then each stream
 * behind its length in two bytes. */
#include "base/utf8.h"
#include "extract/kind.h"
#include "extract/office/binary.h"
#include "tests/extract/office/binary_files.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static enum shoal_err take(void *arg, const struct extract_part *part)
{
    (void)arg;
    if (part->text.len > EXTRACT_PART_BYTES_MAX || !utf8_valid(part->text)) {
        abort();
    }
    return SHOAL_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const struct slice input = slice_make(data, len);
    struct slice rest = binary__from(input, 1);
    struct buf streams[BINARY_STREAMS];
    struct buf file;
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        const struct slice bytes = binary__part(rest, 2, binary__u16(rest, 0) & COMPOUND_SHORT_MAX);
        buf_init(&streams[i], COMPOUND_SHORT_MAX);
        buf_append_slice(&streams[i], bytes);
        rest = binary__from(rest, 2 + bytes.len);
    }
    binary_write(&file, (enum binary_format)(binary__u8(input, 0) % BINARY_FORMATS), streams);
    struct markup *markup = markup_new("fuzz", take, NULL);
    if (markup == NULL || (kind_convert(buf_slice(&file), NULL, markup, NULL) == SHOAL_OK &&
                           markup_end(markup, NULL) != SHOAL_OK)) {
        abort();
    }
    markup_free(markup);
    buf_release(&file);
    for (size_t i = 0; i < BINARY_STREAMS; i++) {
        buf_release(&streams[i]);
    }
    return 0;
}
