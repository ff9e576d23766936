/* Plain text is read a paragraph at a time, up to an empty line. Within it each list item is a
 * block; of other lines those are joined that go on with one another (lines.h), and the rest stand
 * as they are. Code is told by its signs, or by an indent behind a colon, and keeps its lines.
 * Lines with bars are a table.
 *
 * Two kinds of lines are headings. One is underlined from end to end, as in reStructuredText; which
 * level it has is told by the order in which the kinds of underlines appear. The other stands alone
 * to the left of what follows. A first line that stands alone is the title. */
#include "text/parse/plain.h"

#include "base/scan.h"
#include "base/scope.h"
#include "text/block_look.h"
#include "text/clean.h"
#include "text/code_block.h"
#include "text/legacy_blocks.h"
#include "text/lines.h"

#include <ctype.h>

#define LISTS_MAX 8
#define WRAPPED_COLUMNS_MIN 60
#define ROWS_SCRATCH_BYTES_MAX (1u << 30)
#define RULE_COLUMNS_MIN 3
#define TITLE_COLUMNS_MAX 120
#define ALONE_COLUMNS_MAX 80 /* of a heading without a line below it */

struct line {
    struct slice text; /* without its end */
    uint32_t number;   /* from 1 */
};

struct plain_reader {
    struct block_writer *writer;
    struct slice source;
    size_t at;
    uint32_t number;                 /* of the line at `at` */
    struct buf paragraph;            /* array of struct line */
    struct buf block;                /* the text of the one under way */
    size_t indents[DOCUMENT_LEVELS]; /* of the headings above, by standing to the left */
    unsigned depth;
    char rules[DOCUMENT_LEVELS + 1]; /* kinds of underlines, by level */
    size_t lists[LISTS_MAX];         /* the indents of those that are open */
    size_t lists_len;
    size_t words_indent; /* where the last block's words begin, behind a marker */
    size_t code_indent;  /* that is taken off the lines of the open code */
    bool in_code;
    bool after_colon; /* the last block ends with one */
};

static bool is_blank(struct slice line)
{
    for (size_t i = 0; i < line.len; i++) {
        if (line.data[i] != ' ' && (line.data[i] < '\t' || line.data[i] > '\r')) {
            return false;
        }
    }
    return true;
}

static bool is_item(struct slice line)
{
    uint32_t number = 0;
    return block_marker(line, &number) > 0;
}

/* Does the line belong to the item that began with `item`? */
static bool is_of_item(struct slice item, struct slice line)
{
    return !is_item(line) &&
           (text_lines_indent(line) > text_lines_indent(item) || text_lines_begins_lower(line));
}

/* Reads the lines up to an empty one. False at the end. */
static bool read_paragraph(struct plain_reader *r)
{
    r->paragraph.len = 0;
    while (r->at < r->source.len) {
        size_t end = line_end(r->source, r->at);
        struct line line = { .text = slice_make(r->source.data + r->at, end - r->at),
                             .number = r->number };
        if (is_blank(line.text) && r->paragraph.len > 0) {
            return true;
        }
        r->at = end < r->source.len ? end + 1 : end;
        r->number++;
        if (!is_blank(line.text)) {
            buf_append(&r->paragraph, &line, sizeof(line));
        }
    }
    return r->paragraph.len > 0;
}

/* --- headings ------------------------------------------------------------------------------- */

/* The character that the line repeats from end to end; 0: it does not. */
static char rule_of(struct slice line)
{
    size_t len = line.len;
    while (len > 0 && (unsigned char)line.data[len - 1] <= ' ') {
        len--;
    }
    for (size_t i = 1; i < len; i++) {
        if (line.data[i] != line.data[0]) {
            return 0;
        }
    }
    return len >= RULE_COLUMNS_MIN && strchr("=-~^\"'`#*+_:.", line.data[0]) != NULL ? line.data[0]
                                                                                     : 0;
}

/* Leaves the clean line in r->block. */
static bool is_title(struct plain_reader *r, struct slice line, struct slice rule)
{
    r->block.len = 0;
    clean_line(line, &r->block);
    size_t columns = text_lines_columns(buf_slice(&r->block));
    char last = r->block.len == 0 ? '.' : r->block.data[r->block.len - 1];
    return columns <= TITLE_COLUMNS_MAX && columns <= text_lines_columns(rule) + 1 && last != '.' &&
           last != ',' && rule_of(line) == 0 && !text_lines_has_columns(line) && !is_item(line);
}

static unsigned level_of(struct plain_reader *r, char rule)
{
    const char *known = strchr(r->rules, rule);
    size_t len = strlen(r->rules);
    if (known != NULL) {
        return (unsigned)(known - r->rules) + 1;
    }
    if (len < DOCUMENT_LEVELS) {
        r->rules[len++] = rule;
    }
    return (unsigned)len;
}

/* Ends the innermost list, with its last item. */
static void end_list(struct plain_reader *r)
{
    block_writer_close(r->writer);
    block_writer_close(r->writer);
    r->lists_len--;
}

static void end_groups(struct plain_reader *r)
{
    while (r->lists_len > 0) {
        end_list(r);
    }
    r->in_code = false;
}

/* The next line that says something; empty at the end. */
static struct slice peek(const struct plain_reader *r)
{
    for (size_t at = r->at; at < r->source.len;) {
        size_t end = line_end(r->source, at);
        struct slice line = slice_make(r->source.data + at, end - at);
        if (!is_blank(line)) {
            return line;
        }
        at = end + 1;
    }
    return slice_make(NULL, 0);
}

/* Headings that stand further to the left are above this one. */
static unsigned depth_of(struct plain_reader *r, size_t indent)
{
    while (r->depth > 0 && r->indents[r->depth - 1] >= indent) {
        r->depth--;
    }
    r->depth = r->depth < DOCUMENT_LEVELS ? r->depth + 1 : DOCUMENT_LEVELS;
    r->indents[r->depth - 1] = indent;
    return r->depth;
}

/* A line that stands alone is a heading by standing to the left of what follows. */
static bool take_alone(struct plain_reader *r, struct line line)
{
    size_t indent = text_lines_indent(line.text);
    r->block.len = 0;
    clean_line(line.text, &r->block);
    if (peek(r).len == 0 || r->block.len == 0 || text_lines_has_columns(line.text) ||
        is_item(line.text) || text_lines_columns(buf_slice(&r->block)) > ALONE_COLUMNS_MAX ||
        line_ends_with_any(buf_slice(&r->block), ".,;:!")) {
        return false;
    }
    if (r->writer->text.len == 0 && !isdigit((unsigned char)r->block.data[0])) {
        block_writer_title(r->writer, buf_slice(&r->block));
    }
    if (text_lines_indent(peek(r)) <= indent) {
        return false;
    }
    size_t level = strlen(r->rules) + depth_of(r, indent);
    end_groups(r);
    block_writer_place(r->writer, 0, (struct place){ .line = line.number });
    block_writer_heading(r->writer, level < DOCUMENT_LEVELS ? (unsigned)level : DOCUMENT_LEVELS,
                         buf_slice(&r->block));
    block_writer_guessed(r->writer, true);
    return true;
}

/* Takes the heading that the lines begin with, if they do, and returns how many it has. */
static size_t take_heading(struct plain_reader *r, const struct line *lines, size_t len)
{
    size_t over = len > 2 && rule_of(lines[0].text) != 0 &&
                  rule_of(lines[0].text) == rule_of(lines[2].text);
    if (len < over + 2 || rule_of(lines[over + 1].text) == 0 ||
        !is_title(r, lines[over].text, lines[over + 1].text)) {
        return 0;
    }
    end_groups(r);
    block_writer_place(r->writer, 0, (struct place){ .line = lines[over].number });
    block_writer_heading(r->writer, level_of(r, rule_of(lines[over + 1].text)),
                         buf_slice(&r->block));
    return over + 2;
}

/* --- blocks --------------------------------------------------------------------------------- */

/* Appends a line of its own: with its columns, and indented as far as it is beyond the others. */
static void put_line(struct plain_reader *r, struct slice line, size_t indent)
{
    size_t own = text_lines_indent(line);
    buf_append_str(&r->block, r->block.len > 0 ? "\n" : "");
    if (text_lines_has_columns(line)) {
        clean_lines(slice_make(line.data + indent, line.len - indent), &r->block);
        return;
    }
    buf_append(&r->block, line.data + indent, own - indent);
    clean_line(line, &r->block);
}

static void put_block(struct plain_reader *r, const struct line *lines, size_t len,
                      bool is_item_block)
{
    struct slice last = lines[len - 1].text;
    struct slice all = slice_make(lines[0].text.data,
                                  (size_t)(last.data + last.len - lines[0].text.data));
    struct lines shape = text_lines_of(all);
    size_t indent = SIZE_MAX;
    for (size_t i = 0; i < len; i++) {
        size_t own = text_lines_indent(lines[i].text);
        indent = own < indent ? own : indent;
    }
    r->block.len = 0;
    for (size_t i = 0; i < len; i++) {
        struct slice line = lines[i].text;
        size_t begin = r->block.len;
        if (i > 0 && (is_item_block || text_lines_go_on(&shape, lines[i - 1].text, line))) {
            clean_next_line(line, &r->block);
        } else {
            put_line(r, line, indent);
            begin += i > 0;
        }
        block_writer_place(r->writer, begin, (struct place){ .line = lines[i].number });
    }
    r->after_colon = r->block.len > 0 && r->block.data[r->block.len - 1] == ':';
    uint32_t number = 0;
    r->in_code = false;
    r->words_indent = is_item_block ? block_marker(lines[0].text, &number) : indent;
    block_writer_text(r->writer, BLOCK_PARAGRAPH, buf_slice(&r->block),
                      is_item_block ? block_marker(buf_slice(&r->block), &number) : 0,
                      is_item_block);
}

/* Behind a colon, an indented line in lower case and without labels is a command despite its bars.
 */
static bool is_pipeline(const struct plain_reader *r, struct slice line)
{
    return r->after_colon && line_indent(line) > r->words_indent && !is_item(line) &&
           text_lines_begins_lower(line) && memmem(line.data, line.len, " | ", 3) != NULL &&
           memmem(line.data, line.len, ": ", 2) == NULL;
}

/* Writes the lines as code if they are. Indented code goes on as long as it is indented. */
static bool take_code(struct plain_reader *r, const struct line *lines, size_t len)
{
    const struct slice all = lines_between(lines[0].text, lines[len - 1].text);
    size_t indent = SIZE_MAX;
    for (size_t i = 0; i < len; i++) {
        indent = line_indent(lines[i].text) < indent ? line_indent(lines[i].text) : indent;
    }
    const bool is_wrapped = len > 1 && (lines[0].text.len >= WRAPPED_COLUMNS_MIN ||
                                        line_ends_with_any(line_trim(all), ".;"));
    const bool is_set_off = indent > r->words_indent;
    const enum code_likeness least = is_set_off && r->after_colon && !is_wrapped ? CODE_POSSIBLE
                                                                                 : CODE_CERTAIN;
    if (!(r->in_code && is_set_off && indent >= r->code_indent) && !is_pipeline(r, lines[0].text) &&
        (is_item(lines[0].text) || code_block_likeness(all) < least)) {
        return false;
    }
    r->code_indent = r->in_code && r->code_indent < indent ? r->code_indent : indent;
    if (indent == 0) {
        end_groups(r);
    }
    r->in_code = true;
    r->after_colon = false;
    r->block.len = 0;
    for (size_t i = 0; i < len; i++) {
        buf_append_str(&r->block, i > 0 ? "\n" : "");
        clean_lines(line_from(lines[i].text, r->code_indent), &r->block);
    }
    block_writer_place(r->writer, 0, (struct place){ .line = lines[0].number });
    block_writer_text(r->writer, BLOCK_CODE, buf_slice(&r->block), 0, false);
    return true;
}

/* Writes the lines as a table if they are rows, in the form that passages have them. */
static bool take_rows(struct plain_reader *r, const struct line *lines, size_t len)
{
    struct arena scratch;
    struct document d;
    r->block.len = 0;
    for (size_t i = 0; i < len; i++) {
        put_line(r, lines[i].text, text_lines_indent(lines[i].text));
    }
    arena_init(&scratch, ROWS_SCRATCH_BYTES_MAX);
    const enum shoal_err rc = legacy_blocks(buf_slice(&r->block), &scratch, &d);
    const bool is_table = rc == SHOAL_OK && d.blocks_len == len + 1 &&
                          d.blocks[0].kind == BLOCK_TABLE && d.blocks[len].parent == 0;
    if (is_table) {
        end_groups(r);
        r->after_colon = false;
        block_writer_table(r->writer, SLICE_LIT(""));
        block_writer_columns(r->writer, d.columns, d.columns_len, d.blocks[0].is_guessed);
        for (size_t i = 0; i < len; i++) {
            const struct block *b = &d.blocks[i + 1];
            const struct written_row row = { (enum table_row_kind)b->number,
                                             block_text(&d, b),
                                             b->name,
                                             d.cells + b->first,
                                             b->len,
                                             b->is_guessed,
                                             b->layout };
            block_writer_place(r->writer, 0, (struct place){ .line = lines[i].number });
            block_writer_row(r->writer, &row);
        }
        block_writer_close(r->writer);
    }
    arena_release(&scratch);
    r->block.failed = rc == SHOAL_OK ? r->block.failed : rc;
    return is_table;
}

/* Returns the first line with a bar, if a later one has one too, and else `len`. */
static size_t find_rows(const struct line *lines, size_t at, size_t len)
{
    size_t first = len;
    for (; at < len; at++) {
        if (!is_item(lines[at].text) &&
            memmem(lines[at].text.data, lines[at].text.len, " | ", 3) != NULL) {
            if (first < len) {
                return first;
            }
            first = at;
        }
    }
    return len;
}

static void begin_item(struct plain_reader *r, struct slice line)
{
    const size_t indent = text_lines_indent(line);
    uint32_t number = 0;
    (void)block_marker(line, &number);
    while (r->lists_len > 1 && indent <= r->lists[r->lists_len - 2]) {
        end_list(r);
    }
    if (r->lists_len == 0 || (r->lists_len < LISTS_MAX && indent > r->lists[r->lists_len - 1])) {
        r->lists[r->lists_len++] = indent;
        block_writer_list(r->writer);
    } else {
        block_writer_close(r->writer);
    }
    block_writer_item(r->writer, number > 0 ? (int)number : ITEM_BULLET);
}

/* Opens and closes the groups around a block. */
static void put_around(struct plain_reader *r, struct slice first, bool item)
{
    bool indented = text_lines_indent(first) > 1;
    if (item) {
        begin_item(r, first);
    } else if (!indented) {
        end_groups(r);
    }
}

static void put_paragraph(struct plain_reader *r, const struct line *lines, size_t len)
{
    size_t at = take_heading(r, lines, len);
    const size_t rows = is_pipeline(r, lines[0].text) ? len : find_rows(lines, at, len);
    if (at == len || (len == 1 && !r->in_code && take_alone(r, lines[0])) ||
        (at == rows && take_rows(r, lines + at, len - at)) || take_code(r, lines + at, len - at) ||
        (len == 1 && r->in_code && take_alone(r, lines[0]))) {
        return;
    }
    while (at < len && !(at == rows && take_rows(r, lines + at, len - at))) {
        bool item = is_item(lines[at].text);
        size_t end = at + 1;
        while (end < len && end != rows &&
               (item ? is_of_item(lines[at].text, lines[end].text) : !is_item(lines[end].text))) {
            end++;
        }
        put_around(r, lines[at].text, item);
        put_block(r, lines + at, end - at, item);
        at = end;
    }
    block_writer_break(r->writer);
}

enum shoal_err plain__put(struct slice source, struct block_writer *o)
{
    struct plain_reader r = { .writer = o, .source = source, .number = 1 };
    buf_init(&r.paragraph, SIZE_MAX / 2);
    buf_init(&r.block, o->text.max);
    while (read_paragraph(&r) && r.paragraph.failed == SHOAL_OK && r.block.failed == SHOAL_OK) {
        put_paragraph(&r, (const void *)r.paragraph.data, r.paragraph.len / sizeof(struct line));
    }
    end_groups(&r);
    enum shoal_err rc = r.paragraph.failed != SHOAL_OK ? r.paragraph.failed : r.block.failed;
    buf_release(&r.paragraph);
    buf_release(&r.block);
    return rc;
}

enum shoal_err plain__put_passages(struct slice source, struct block_writer *o)
{
    struct plain_reader r = { .source = source, .number = 1 };
    SCOPED(buf_release) struct buf text = buf_make(o->text.max);
    buf_init(&r.paragraph, SIZE_MAX / 2);
    while (read_paragraph(&r) && r.paragraph.failed == SHOAL_OK && text.failed == SHOAL_OK) {
        const struct line *first = (const void *)r.paragraph.data;
        const size_t begin = (size_t)(first->text.data - source.data);
        text.len = 0;
        clean_lines(slice_make(first->text.data, r.at - begin), &text);
        block_writer_place(o, 0, (struct place){ .line = first->number });
        block_writer_text(o, BLOCK_PARAGRAPH, buf_slice(&text), 0, false);
    }
    const enum shoal_err rc = r.paragraph.failed != SHOAL_OK ? r.paragraph.failed : text.failed;
    buf_release(&r.paragraph);
    return rc;
}
