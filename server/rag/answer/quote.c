#include "server/rag/answer/quote.h"

#include "base/scan.h"
#include "text/clean.h"
#include "text/code_block.h"
#include "text/parts.h"

#include <string.h>

#define PARTS_MAX 256

/* Is the block that begins with part i a command or a listing? Prose and lists are told by their
 * ends and beginnings; what a colon introduces and is neither, is meant to be typed or copied. */
static bool is_code(const struct parts *p, size_t i)
{
    if (p->list[i].is_code || i == 0 || !parts_announces(p, i - 1)) {
        return p->list[i].is_code;
    }
    for (size_t k = i; k < parts_block_end(p, i); k++) {
        if (line_ends_with_any(parts_text(p, k), ".!?")) {
            return false;
        }
    }
    return !p->list[i].is_separate && !parts_announces(p, i);
}

static struct slice block_at(const struct parts *p, size_t first)
{
    return slice_make(parts_text(p, first).data,
                      parts_bytes(p, first, parts_block_end(p, first) - 1));
}

static bool is_prose(struct slice block)
{
    return quote_ends_sentence(block) || block.data[block.len - 1] == ':';
}

static size_t count_items(const struct parts *p, size_t first, size_t end)
{
    size_t items = 0;
    for (size_t i = first; i < end; i++) {
        items += p->list[i].is_separate;
    }
    return items;
}

enum shoal_err quote_has_lines(struct slice part, struct arena *arena, bool *out)
{
    struct parts p;
    *out = false;
    const enum shoal_err rc = parts_of(part, PARTS_MAX, arena, &p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < p.len && !*out; i = parts_block_end(&p, i)) {
        const struct slice block = block_at(&p, i);
        *out = is_code(&p, i) || (!is_prose(block) && memchr(block.data, '\n', block.len) != NULL);
    }
    *out = *out || count_items(&p, 0, p.len) > 1;
    return SHOAL_OK;
}

enum shoal_err quote_has_code(struct slice part, struct arena *arena, bool *out)
{
    struct parts p;
    *out = false;
    const enum shoal_err rc = parts_of(part, PARTS_MAX, arena, &p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < p.len && !*out; i = parts_block_end(&p, i)) {
        *out = is_code(&p, i);
    }
    return SHOAL_OK;
}

bool quote_ends_sentence(struct slice text)
{
    static const char *const stops[] = { ".",
                                         "!",
                                         "?",
                                         ".\"",
                                         "\xe3\x80\x82",
                                         "\xef\xbc\x81",
                                         "\xef\xbc\x9f",
                                         "\xe0\xa5\xa4",
                                         "\xd8\x9f",
                                         ".\xe2\x80\x9d" };
    for (size_t i = 0; i < sizeof(stops) / sizeof(stops[0]); i++) {
        const size_t len = strlen(stops[i]);
        if (text.len >= len && memcmp(text.data + text.len - len, stops[i], len) == 0) {
            return !code_block_has_prompt(text); /* The stop of "$ pip install ." is an argument. */
        }
    }
    return false;
}

/* An item without its bullet. */
static struct slice without_bullet(struct slice text)
{
    const bool has = text.len > 2 && strchr("-*+", text.data[0]) != NULL && text.data[1] == ' ';
    return has ? slice_make(text.data + 2, text.len - 2) : text;
}

enum shoal_err quote_is_prose(struct slice part, struct arena *arena, bool *out)
{
    struct parts p;
    *out = false;
    const enum shoal_err rc = parts_of(part, PARTS_MAX, arena, &p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = p.len > 0;
    for (size_t i = 0; i < p.len && *out; i++) {
        const bool stands_alone = !p.list[i].is_separate || (i == 0 && !parts_is_row(part));
        *out = stands_alone && !p.list[i].is_code && quote_ends_sentence(parts_text(&p, i));
    }
    return SHOAL_OK;
}

/* Takes off the indent that all lines share, for Python and YAML would not run with it. */
static void put_code(struct slice code, struct buf *out)
{
    size_t shared = SIZE_MAX;
    for (struct text_lines l = lines_of(code); lines_next(&l);) {
        const size_t indent = line_indent(l.line);
        shared = indent < l.line.len && indent < shared ? indent : shared;
    }
    (void)buf_append_str(out, "```\n");
    for (struct text_lines l = lines_of(code); lines_next(&l);) {
        clean_lines(line_from(l.line, shared), out);
        (void)buf_append_char(out, '\n');
    }
    (void)buf_append_str(out, "```");
}

static void put_block(const struct parts *p, size_t first, struct buf *out)
{
    const size_t end = parts_block_end(p, first);
    const struct slice block = block_at(p, first);
    if (is_code(p, first)) {
        const size_t indent = parts_indent(p, first);
        put_code(slice_make(block.data - indent, block.len + indent), out);
    } else if (count_items(p, first, end) > 0 || !is_prose(block)) {
        clean_lines(block, out);
    } else {
        clean_line(block, out);
    }
}

void quote_put_line(struct slice part, struct buf *out)
{
    clean_line(without_bullet(part), out);
}

enum shoal_err quote_put_lines(struct slice part, struct arena *arena, struct buf *out)
{
    struct parts p;
    const enum shoal_err rc = parts_of(part, PARTS_MAX, arena, &p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < p.len; i = parts_block_end(&p, i)) {
        (void)buf_append_str(out, i > 0 ? "\n\n" : "");
        put_block(&p, i, out);
    }
    return out->failed;
}

enum shoal_err quote_put(struct slice part, struct arena *arena, struct buf *out)
{
    bool has_lines = false;
    const enum shoal_err rc = quote_has_lines(part, arena, &has_lines);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (has_lines) {
        (void)buf_append_str(out, "The documents say:\n\n");
        return quote_put_lines(part, arena, out);
    }
    (void)buf_append_str(out, "The documents say: \"");
    quote_put_line(part, out);
    (void)buf_append_char(out, '"');
    return out->failed;
}
