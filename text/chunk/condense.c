#include "text/chunk/condense.h"

#include "base/scan.h"
#include "text/parts.h"

#include <ctype.h>
#include <string.h>

#define BAR " | "

static bool has_letter(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (isalpha((unsigned char)text.data[i]) || (unsigned char)text.data[i] >= 0x80) {
            return true;
        }
    }
    return false;
}

/* Tells whether a cell of the text before it ends with this one. */
static bool is_repeated(struct slice text, struct slice cell)
{
    const char *at = text.data;
    while ((at = memmem(at, (size_t)(cell.data - at), cell.data, cell.len)) != NULL) {
        at += cell.len;
        if (*at == '\n' || (at[0] == ' ' && at[1] == '|')) {
            return true;
        }
    }
    return false;
}

static void put_new_values(struct slice text, struct slice row, struct buf *out)
{
    while (row.len > 0) {
        const char *bar = memmem(row.data, row.len, BAR, strlen(BAR));
        const struct slice cell = slice_make(row.data,
                                             bar == NULL ? row.len : (size_t)(bar - row.data));
        const char *colon = memmem(cell.data, cell.len, ": ", 2);
        const struct slice value = line_from(cell,
                                             colon == NULL ? 0 : (size_t)(colon - cell.data) + 2);
        if (has_letter(value) && !is_repeated(text, cell)) {
            (void)buf_append_str(out, ", ");
            (void)buf_append_slice(out, value);
        }
        row = line_from(row, bar == NULL ? row.len : cell.len + strlen(BAR));
    }
}

enum shoal_err chunk_condense(struct text_chunk *chunk, struct arena *arena)
{
    const struct slice text = chunk->text;
    bool follows_row = false;
    bool is_shorter = false;
    struct buf out;
    buf_init(&out, 2 * text.len + 1);
    for (size_t at = 0; at < text.len; at = line_end(text, at) + 1) {
        const struct slice line = slice_make(text.data + at, line_end(text, at) - at);
        if (follows_row && parts_is_row(line)) {
            put_new_values(text, line, &out);
            is_shorter = true;
        } else {
            (void)buf_append_str(&out, at > 0 ? "\n" : "");
            (void)buf_append_slice(&out, line);
        }
        follows_row = parts_is_row(line);
    }
    if (!is_shorter) {
        buf_release(&out);
        return SHOAL_OK;
    }
    chunk->end = chunk->begin + out.len;
    return buf_keep(&out, arena, &chunk->text);
}
