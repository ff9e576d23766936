/* reStructuredText. A region is the lines with at least some indent; what stands in a list, a note
 * or a definition is a region of its own, read by the same function. A title is a line that is
 * underlined (perhaps overlined, too); the order in which the styles appear gives their levels. */
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/markup/paragraph.h"
#include "extract/markup/rst_inline.h"
#include "extract/markup/rst_table.h"
#include "extract/markup/rst_table_directive.h"
#include "extract/markup/rst_targets.h"
#include "extract/markup/rst_title.h"
#include "text/admonition.h"

#include <ctype.h>

#define STYLES_MAX 16
#define DEPTH_MAX 24

/* A box of sphinx-design, which may be a link as a whole. */
struct rst_card {
    struct slice address; /* that is yet to be written; may be empty */
    uint32_t line;        /* of its directive; 0: there is no card */
};

struct rst {
    struct paragraph paragraph;
    struct text_lines lines;
    char styles[STYLES_MAX][2]; /* of titles, in order: the sign, and 'o' if it is above, too */
    unsigned styles_len;
    struct rst_heading heading; /* under which the present line stands */
    struct rst_card card;       /* in which the present line stands */
    unsigned depth;             /* of regions */
};

/* --- titles ----------------------------------------------------------------------------------- */

static unsigned level_of(struct rst *r, char sign, bool has_overline)
{
    char over = has_overline ? 'o' : ' ';
    unsigned i = 0;
    while (i < r->styles_len && (r->styles[i][0] != sign || r->styles[i][1] != over)) {
        i++;
    }
    if (i == r->styles_len && i < STYLES_MAX) {
        r->styles[i][0] = sign;
        r->styles[i][1] = over;
        r->styles_len++;
    }
    return i + 1 < RST_LEVELS ? i + 1 : RST_LEVELS;
}

/* Reads a title that begins with the line just read. */
static bool read_title(struct rst *r)
{
    struct rst_title title;
    if (!rst_title__read(&r->lines, &title)) {
        return false;
    }
    r->heading = (struct rst_heading){ title.text, level_of(r, title.sign, title.has_overline) };
    paragraph__heading(&r->paragraph, r->heading.level, title.text, title.line);
    return true;
}

/* --- regions ---------------------------------------------------------------------------------- */

/* Reads on to the end of the lines with at least this indent and returns them as they stand. */
static struct slice read_region(struct rst *r, size_t indent)
{
    const char *begin = r->lines.rest.data;
    const char *end = begin;
    for (struct text_lines next = r->lines; lines_next(&next);) {
        bool is_blank = line_is_blank(next.line);
        if (!is_blank && line_indent(next.line) < indent) {
            break;
        }
        if (!is_blank) {
            end = next.rest.data;
            r->lines = next;
        }
    }
    return slice_make(begin, (size_t)(end - begin));
}

static void put_literal(struct rst *r, size_t indent)
{
    struct text_lines before = r->lines;
    while (line_is_blank(lines_peek(&before)) && lines_next(&before)) {
        r->lines = before;
    }
    uint32_t number = r->lines.number + 1;
    struct slice text = read_region(r, indent + 1);
    markup_line(r->paragraph.out, number);
    markup_lines(r->paragraph.out, text);
}

static void put_region(struct rst *r, size_t indent, unsigned lists);

static void put_cell(void *arg, struct text_lines cell)
{
    struct rst *r = arg;
    const struct text_lines outer = r->lines;
    r->lines = cell;
    put_region(r, 0, 0);
    r->lines = outer;
}

static struct rst_writer writer_of(struct rst *r)
{
    return (struct rst_writer){
        .paragraph = &r->paragraph, .heading = &r->heading, .put_blocks = put_cell, .arg = r
    };
}

/* Returns the next line that is not blank, or an empty one. */
static struct slice next_text(struct text_lines lines)
{
    while (lines_next(&lines)) {
        if (!line_is_blank(lines.line)) {
            return lines.line;
        }
    }
    return SLICE_LIT("");
}

/* ".. py:data:: DEBUG" and ".. option:: --force" describe a thing under its name. */
static bool is_description(struct slice name)
{
    const char *colon = memrchr(name.data, ':', name.len);
    return line_is_one_of(line_from(name, colon == NULL ? 0 : (size_t)(colon - name.data) + 1),
                          "attribute class classmethod confval data decorator envvar exception "
                          "function macro member method option property setting staticmethod type");
}

/* The name is the heading of what is indented below it, and of nothing behind that. */
static void put_description(struct rst *r, struct slice name, uint32_t line, size_t indent,
                            unsigned lists)
{
    const struct rst_heading outer = r->heading;
    r->heading = (struct rst_heading){ name, RST_LEVELS };
    paragraph__heading(&r->paragraph, RST_LEVELS, name, line);
    put_region(r, indent + 1, lists);
    rst_rows__resume_heading(writer_of(r), outer);
}

/* The address of a card stands behind its title, or else behind its first paragraph. */
static void add_card_address(struct rst *r)
{
    struct buf *text = &r->paragraph.text;
    if (r->card.address.len > 0) {
        paragraph__add(&r->paragraph, SLICE_LIT("("), r->card.line);
        buf_append_slice(text, r->card.address);
        buf_append_char(text, ')');
        r->card.address.len = 0;
    }
}

/* "^^^" ends the header of a card, and "+++" begins its footer. */
static bool is_card_separator(const struct rst *r, struct slice line)
{
    return r->card.line > 0 && rst_title__is_rule(line) && line_has_only(line_trim(line), "^+");
}

/* Like every link, that of a card is shown only if it leads to another site. */
static void put_card(struct rst *r, struct slice title, struct rst_card card, size_t indent,
                     unsigned lists)
{
    add_card_address(r); /* The card around this one may have had no text yet. */
    paragraph__end(&r->paragraph);
    const struct rst_card outer = r->card;
    if (memmem(card.address.data, card.address.len, "://", 3) == NULL) {
        card.address.len = 0;
    }
    r->card = card;
    if (title.len > 0) {
        paragraph__add(&r->paragraph, title, card.line);
        add_card_address(r);
        paragraph__end(&r->paragraph);
    }
    put_region(r, indent + 1, lists);
    add_card_address(r);
    paragraph__end(&r->paragraph);
    r->card = outer;
}

/* ".. note:: text", ".. code-block:: c", ".. _label:", ".. [1] footnote", and comments. */
static void put_explicit(struct rst *r, size_t indent, unsigned lists)
{
    static const char codes[] = "code code-block sourcecode literalinclude parsed-literal math "
                                "doctest productionlist prompt";
    static const char unseen[] = "toctree include contents index raw meta only highlight "
                                 "currentmodule default-role image";
    struct slice text = line_from(line_trim(r->lines.line), 2);
    uint32_t number = r->lines.number;
    text = line_trim(text);
    const char *colons = memmem(text.data, text.len, "::", 2);
    size_t name_len = colons == NULL ? 0 : (size_t)(colons - text.data);
    struct slice name = slice_make(text.data, name_len);
    paragraph__end(&r->paragraph);
    if (text.len > 0 && text.data[0] == '[') { /* a footnote */
        paragraph__add(&r->paragraph, text, number);
        put_region(r, indent + 1, lists);
        return;
    }
    if (colons == NULL || memchr(name.data, ' ', name.len) != NULL ||
        line_is_one_of(name, unseen)) {
        (void)read_region(r, indent + 1);
        return;
    }
    struct slice argument = line_trim(line_from(text, name_len + 2));
    if (line_is_one_of(name, "list-table csv-table")) {
        const struct text_lines body = { .rest = read_region(r, indent + 1), .number = number };
        rst_table_directive__put(name, argument, body, writer_of(r));
        return;
    }
    struct slice link = SLICE_LIT("");
    for (struct slice option, value;
         rst_inline__take_option(&r->lines, indent + 1, &option, &value);) {
        link = slice_is(option, "link") ? value : link;
    }
    if (line_is_one_of(name, "card grid-item-card")) {
        put_card(r, argument, (struct rst_card){ link, number }, indent, lists);
        return;
    }
    if (line_is_one_of(name, codes)) {
        put_literal(r, indent);
        return;
    }
    if (admonition_put_title(name, argument, &r->paragraph.text)) {
        r->paragraph.line = number;
        r->paragraph.text.len = line_trim(buf_slice(&r->paragraph.text)).len;
    } else if (is_description(name) && argument.len > 0 &&
               line_indent(next_text(r->lines)) > indent) {
        put_description(r, argument, number, indent, lists);
        return;
    } else if (!line_is_one_of(name, "figure grid")) {
        paragraph__add(&r->paragraph, argument, number);
    }
    put_region(r, indent + 1, lists);
}

/* Bytes of "- ", "12. ", "#. " or "(a) " with the blanks behind; 0 when no item begins. */
static size_t marker_len(struct slice line, struct slice *marker)
{
    size_t len = 0;
    *marker = slice_make("", 0);
    if (line.len > 1 && strchr("-*+", line.data[0]) != NULL && line_has_blank(line, 1)) {
        len = 1;
    } else {
        size_t begin = line.len > 0 && line.data[0] == '(';
        len = begin;
        while (len < line.len && len < 5 && isdigit((unsigned char)line.data[len])) {
            len++;
        }
        len += len == begin && len < line.len &&
               (line.data[len] == '#' || isalpha((unsigned char)line.data[len]));
        if (len == begin || len + 1 >= line.len || line.data[len] == '\0' ||
            strchr(begin > 0 ? ")" : ".)", line.data[len]) == NULL ||
            !line_has_blank(line, len + 1)) {
            return 0;
        }
        len++;
        *marker = line.data[begin] == '#' ? *marker : slice_make(line.data, len);
    }
    while (len < line.len && line_has_blank(line, len)) {
        len++;
    }
    return len;
}

/* Bytes of ":name:", which begins a field; else 0. */
static size_t field_len(struct slice line)
{
    const char *end = line.len > 2 ? memchr(line.data + 1, ':', line.len - 1) : NULL;
    size_t len = end == NULL ? 0 : (size_t)(end - line.data) + 1;
    bool is_field = line.data[0] == ':' && len > 2 &&
                    (len == line.len || line_has_blank(line, len)) && !line_has_blank(line, 1);
    return is_field ? len : 0;
}

/* Tells whether the item that has just ended a sentence has a further paragraph. That often says
 * nothing without the first one, so they stay together. */
static bool item_goes_on(const struct rst *r, struct slice last, size_t indent)
{
    const struct slice next = next_text(r->lines);
    return r->paragraph.depth > 0 && line_ends_with_any(last, ".!?") && next.len > 0 &&
           line_indent(next) >= indent && isupper((unsigned char)next.data[line_indent(next)]);
}

/* Writes a line block, whose first line has lost its bar. A line without a bar only wraps. */
static void put_line_block(struct rst *r, struct slice first, size_t indent)
{
    paragraph__add(&r->paragraph, first, r->lines.number);
    for (struct text_lines next = r->lines;
         lines_next(&next) && !line_is_blank(next.line) && line_indent(next.line) >= indent &&
         !is_card_separator(r, next.line);
         r->lines = next) {
        struct slice line = line_trim(next.line);
        if (rst_inline__take_bar(&line)) {
            paragraph__break(&r->paragraph);
        }
        paragraph__add(&r->paragraph, line, next.number);
    }
    add_card_address(r);
    paragraph__end(&r->paragraph);
}

/* Adds the lines of a paragraph. "::" at its end announces lines that stand as they are; an indent
 * right below a line, the definition of a term. */
static void put_paragraph(struct rst *r, struct slice first, size_t indent, unsigned lists)
{
    if (rst_inline__take_bar(&first)) {
        put_line_block(r, first, indent);
        return;
    }
    struct slice last = first;
    paragraph__add(&r->paragraph, first, r->lines.number);
    struct slice below = lines_peek(&r->lines);
    if (!line_is_blank(below) && line_indent(below) > indent && r->depth < DEPTH_MAX) {
        bool has_colon = memmem(first.data, first.len, ": ", 2) != NULL ||
                         (first.len > 0 && first.data[first.len - 1] == ':');
        buf_append_str(&r->paragraph.text, has_colon ? "" : ":");
        put_region(r, indent + 1, lists);
        return;
    }
    while (!line_is_blank(lines_peek(&r->lines)) && line_indent(lines_peek(&r->lines)) == indent &&
           field_len(line_trim(lines_peek(&r->lines))) == 0 &&
           !is_card_separator(r, lines_peek(&r->lines))) {
        (void)lines_next(&r->lines);
        last = line_trim(r->lines.line);
        paragraph__add(&r->paragraph, last, r->lines.number);
    }
    bool is_literal = last.len >= 2 && memcmp(last.data + last.len - 2, "::", 2) == 0;
    if (is_literal) {
        r->paragraph.text.len -= slice_is(last, "::") ? 2 : 1;
    }
    add_card_address(r);
    if (!item_goes_on(r, last, indent)) {
        paragraph__end(&r->paragraph);
    }
    if (is_literal) {
        put_literal(r, indent);
    }
}

/* A block that begins with the line just read. */
static void put_block(struct rst *r, size_t indent, unsigned lists)
{
    struct slice line = line_trim(r->lines.line);
    struct slice marker;
    if (rst_table__begins(line) && !is_card_separator(r, line)) {
        paragraph__end(&r->paragraph);
        rst_table__put(&r->lines, writer_of(r));
    } else if ((r->depth == 1 && indent == 0 && read_title(r)) || rst_title__is_rule(line)) {
        return;
    } else if (line_begins(line, ".. ") || slice_is(line, "..")) {
        put_explicit(r, indent, lists);
    } else if (line_begins(line, ">>> ")) {
        paragraph__end(&r->paragraph);
        paragraph__listing(&r->paragraph, &r->lines);
    } else if (marker_len(line, &marker) > 0) {
        size_t len = marker_len(line, &marker);
        paragraph__end(&r->paragraph);
        paragraph__item(&r->paragraph, lists + 1, marker);
        put_paragraph(r, line_from(line, len), indent + len, lists + 1);
        put_region(r, indent + 1, lists + 1);
    } else {
        size_t name = field_len(line);
        put_paragraph(r, name > 0 ? line_from(line, 1) : line, indent, lists);
    }
}

static void put_region(struct rst *r, size_t indent, unsigned lists)
{
    if (++r->depth > DEPTH_MAX) {
        paragraph__end(&r->paragraph);
        markup_lines(r->paragraph.out, read_region(r, indent));
    }
    for (struct text_lines next = r->lines; lines_next(&next); next = r->lines) {
        size_t own = line_indent(next.line);
        if (own < next.line.len && own < indent) {
            break;
        }
        r->lines = next;
        if (own < next.line.len) {
            put_block(r, own, lists);
        }
    }
    paragraph__end(&r->paragraph);
    r->depth--;
}

enum shoal_err kind__rst(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct rst r = { .lines = lines_of(bytes) };
    struct rst_targets targets;
    const enum shoal_err rc = rst_targets__read(&targets, bytes, out);
    if (rc == SHOAL_OK) {
        paragraph__init(&r.paragraph, out, rst_inline__clean, &targets);
        put_region(&r, 0, 0);
        paragraph__release(&r.paragraph);
    }
    rst_targets__release(&targets);
    return rc;
}
