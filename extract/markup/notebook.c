/* Jupyter notebooks as Markdown: its texts are that already; code and what it printed become blocks
 * of code. Pictures are left out. */
#include "base/buf.h"
#include "base/json/json.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "extract/kind.h"

#define TEXT_BYTES_MAX (256u << 20)
#define OUTPUT_BYTES_MAX (16u << 10) /* of one; a longer one is a log or a dump of data */

/* Texts are a string or a list of lines. */
static void append_text(struct json_value v, struct buf *out)
{
    struct slice text;
    struct json_value line;
    struct json_iter it = json_iter(v);
    if (json_string(v, &text)) {
        buf_append_slice(out, text);
    }
    while (json_next(&it, NULL, &line)) {
        if (json_string(line, &text)) {
            buf_append_slice(out, text);
        }
    }
}

/* The fence is longer than any in the text. */
static void append_code(struct slice text, const char *language, struct buf *out)
{
    size_t fence = 3;
    if (line_is_blank(text)) {
        return;
    }
    for (size_t i = 0; i < text.len; i++) {
        size_t run = text.data[i] == '`' ? line_run(line_from(text, i)) : 0;
        fence = run >= fence ? run + 1 : fence;
        i += run;
    }
    for (size_t i = 0; i < fence; i++) {
        buf_append_char(out, '`');
    }
    buf_printf(out, "%s\n", language);
    buf_append_slice(out, text);
    buf_append_str(out, text.data[text.len - 1] == '\n' ? "" : "\n");
    for (size_t i = 0; i < fence; i++) {
        buf_append_char(out, '`');
    }
    buf_append_str(out, "\n\n");
}

/* What a cell printed, or the value it ended with. Returns whether it is cut. */
static bool append_output(struct json_value output, struct buf *room, struct buf *out)
{
    struct json_value text;
    struct json_value data;
    room->len = 0;
    if (json_get(output, "text", &text) ||
        (json_get(output, "data", &data) && json_get(data, "text/plain", &text))) {
        append_text(text, room);
    }
    struct slice printed = buf_slice(room);
    if (printed.len > OUTPUT_BYTES_MAX) {
        const char *end = memrchr(printed.data, '\n', OUTPUT_BYTES_MAX);
        printed.len = end == NULL ? 0 : (size_t)(end - printed.data);
    }
    append_code(printed, "", out);
    return printed.len < room->len;
}

static void append_cell(struct markup *m, struct json_value cell, const char *language,
                        struct buf *room, struct buf *out)
{
    struct json_value source;
    struct json_value value;
    struct json_value output;
    room->len = 0;
    if (json_get(cell, "source", &source) || json_get(cell, "input", &source)) {
        append_text(source, room);
    }
    if (!json_has_string(cell, "cell_type", "code")) {
        buf_append_slice(out, buf_slice(room));
        buf_append_str(out, "\n\n");
        return;
    }
    append_code(buf_slice(room), language, out);
    if (json_get(cell, "outputs", &value)) {
        struct json_iter it = json_iter(value);
        while (json_next(&it, NULL, &output)) {
            if (append_output(output, room, out)) {
                markup_warn(m, "outputs of cells are cut after %u KiB", OUTPUT_BYTES_MAX >> 10);
            }
        }
    }
}

/* "python", for the blocks of code. */
static void find_language(struct json_value root, char *out, size_t size)
{
    struct json_value v;
    struct slice name;
    out[0] = '\0';
    if (json_get(root, "metadata", &v) && json_get(v, "kernelspec", &v) &&
        json_get(v, "language", &v) && json_string(v, &name) && name.len < size &&
        memchr(name.data, '\n', name.len) == NULL) {
        memcpy(out, name.data, name.len);
        out[name.len] = '\0';
    }
}

/* The cells; before 2015 they were in a list of worksheets. */
static bool find_cells(struct json_value root, struct json_value *out)
{
    struct json_value sheets;
    struct json_value first;
    if (json_get(root, "cells", out)) {
        return true;
    }
    struct json_iter it = json_iter(json_get(root, "worksheets", &sheets) ? sheets : root);
    return json_next(&it, NULL, &first) && json_get(first, "cells", out);
}

enum shoal_err kind__notebook(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct json_doc *doc;
    struct json_value cells;
    struct json_value cell;
    struct buf text;
    struct buf room;
    char language[32];
    enum shoal_err rc = json_parse(bytes, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (!find_cells(json_root(doc), &cells)) {
        json_free(doc);
        markup_warn(out, "it has no cells of a notebook, and is read as JSON");
        return kind__json(bytes, out, why);
    }
    buf_init(&text, TEXT_BYTES_MAX);
    buf_init(&room, TEXT_BYTES_MAX);
    find_language(json_root(doc), language, sizeof(language));
    struct json_iter it = json_iter(cells);
    while (json_next(&it, NULL, &cell)) {
        append_cell(out, cell, language, &room, &text);
        markup_markdown(out, buf_slice(&text));
        text.len = 0;
    }
    rc = text.failed != SHOAL_OK ? text.failed : room.failed;
    buf_release(&room);
    buf_release(&text);
    json_free(doc);
    return rc;
}
