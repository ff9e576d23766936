/* The lists of a Word 97 file ([MS-DOC], 2.4.6.3), in the form that docx_list.h counts with. */
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/doc_file.h"

#define LIST_BYTES 28
#define LEVEL_BYTES 28
#define OVERRIDE_BYTES 16
#define LISTS_MAX 4096 /* Word takes half as many */

/* Takes a level off *rest. In its text the characters 0 to 8 stand for the numbers of levels. */
static struct docx_level take_level(struct slice *rest)
{
    enum { UPPER_ROMAN = 1, LOWER_LETTER = 4, BULLET = 23, NONE = 255 };
    const uint32_t format = binary__u8(*rest, 4);
    const size_t at = LEVEL_BYTES + binary__u8(*rest, 24) + binary__u8(*rest, 25);
    const size_t units = binary__u16(*rest, at);
    struct docx_level level = { .start = binary__u16(*rest, 0), .format = '1' };
    if (format >= UPPER_ROMAN && format <= LOWER_LETTER) {
        level.format = "IiAa"[format - UPPER_ROMAN];
    } else if (format == BULLET || format == NONE) {
        level.format = '\0';
    }
    size_t len = 0;
    for (size_t i = 0; i < units && len + LETTER_BYTES_MAX < sizeof(level.text); i++) {
        const uint32_t unit = binary__u16(*rest, at + 2 + 2 * i);
        if (unit < DOCX_LEVELS) {
            level.text[len++] = '%';
        }
        len += letter__put(level.text + len, unit < DOCX_LEVELS ? '1' + unit : unit);
    }
    *rest = binary__from(*rest, at + 2 + 2 * units);
    return level;
}

/* The levels of all lists follow the table, and are not counted in its length. */
static void read_looks(const struct doc_file *f, struct slice table, struct docx_lists *out)
{
    struct slice rest = binary__from(buf_slice(&f->tables), (size_t)(table.data - f->tables.data) +
                                                                2 + LIST_BYTES * out->looks_len);
    for (size_t i = 0; i < out->looks_len; i++) {
        const bool has_one_level = (binary__u8(table, 2 + LIST_BYTES * i + 26) & 1) != 0;
        out->looks[i].id = binary__u32(table, 2 + LIST_BYTES * i);
        for (size_t k = 0; k < (has_one_level ? 1 : DOCX_LEVELS); k++) {
            out->looks[i].levels[k] = take_level(&rest);
        }
    }
}

/* Takes the levels that a list overrides off *rest. Only where they begin counts. */
static void take_overrides(struct slice *rest, size_t count, struct docx_list *list)
{
    enum { LEVEL = 0x0F, HAS_START = 0x10, HAS_FORMAT = 0x20 };
    *rest = binary__from(*rest, 4);
    for (size_t i = 0; i < DOCX_LEVELS; i++) {
        list->restart[i] = -1;
    }
    for (size_t i = 0; i < count; i++) {
        const uint32_t flags = binary__u8(*rest, 4);
        long start = binary__u16(*rest, 0);
        *rest = binary__from(*rest, 8);
        start = (flags & HAS_FORMAT) != 0 ? take_level(rest).start : start;
        if ((flags & HAS_START) != 0 && (flags & LEVEL) < DOCX_LEVELS) {
            list->restart[flags & LEVEL] = start;
        }
    }
}

enum shoal_err doc_list__read(struct doc_file *f, struct docx_lists *out)
{
    const struct slice looks = doc_file__table(f, DOC_LISTS);
    const struct slice lists = doc_file__table(f, DOC_LIST_OVERRIDES);
    const size_t looks_len = binary__u16(looks, 0);
    const size_t lists_len = binary__u32(lists, 0);
    if (looks_len == 0 || looks_len > LISTS_MAX || lists_len > LISTS_MAX) {
        return SHOAL_OK;
    }
    out->looks = arena_array(&f->arena, looks_len, sizeof(*out->looks));
    out->lists = arena_array(&f->arena, lists_len, sizeof(*out->lists));
    if (out->looks == NULL || out->lists == NULL) {
        return SHOAL_ENOMEM;
    }
    out->looks_len = looks_len;
    out->lists_len = lists_len;
    read_looks(f, looks, out);
    struct slice rest = binary__from(lists, 4 + OVERRIDE_BYTES * lists_len);
    for (size_t i = 0; i < lists_len; i++) {
        const struct slice entry = binary__from(lists, 4 + OVERRIDE_BYTES * i);
        struct docx_list *list = &out->lists[i];
        list->id = (long)i + 1;
        for (size_t k = 0; k < looks_len && list->look == NULL; k++) {
            list->look = out->looks[k].id == binary__u32(entry, 0) ? &out->looks[k] : NULL;
        }
        take_overrides(&rest, binary__u8(entry, 12), list);
    }
    return SHOAL_OK;
}
