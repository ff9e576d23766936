#include "text/render_markdown.h"

#include "base/scan.h"

#include <ctype.h>
#include <inttypes.h>

struct markdown_out {
    const struct document *d;
    struct buf *out;
    int indent; /* of the items that are open */
};

static void new_line(struct markdown_out *m)
{
    (void)buf_printf(m->out, "\n%*s", m->indent, "");
}

static void empty_line(struct markdown_out *m)
{
    (void)buf_append_char(m->out, '\n');
    new_line(m);
}

/* --- text (the rules are those of CommonMark 0.29 and its extensions by GitHub) --------------- */

static int byte_at(struct slice text, size_t at)
{
    return at < text.len ? (unsigned char)text.data[at] : '\n';
}

/* Returns the place of the byte by which a line would begin a block, or its length. */
static size_t block_mark_at(struct slice line)
{
    const size_t run = line_run(line);
    const int first = byte_at(line, 0);
    const int second = byte_at(line, 1);
    size_t digits = 0;
    while (isdigit(byte_at(line, digits))) {
        digits++;
    }
    if (digits > 0) {
        const int behind = byte_at(line, digits);
        return (behind == '.' || behind == ')') && isspace(byte_at(line, digits + 1)) ? digits
                                                                                      : line.len;
    }
    const bool begins_block = first == '>' || line_has_only(line, "-=*_:| \t") ||
                              (first == '#' && isspace(byte_at(line, run))) ||
                              (strchr("-+*", first) != NULL && isspace(second)) ||
                              (strchr("`~", first) != NULL && run >= 3) ||
                              (first == '<' && (isalpha(second) || strchr("/!?", second) != NULL));
    return begins_block ? 0 : line.len;
}

/* Our own reader also knows "[[Target|label]]", of which it keeps only the label. */
static bool opens_wiki_link(struct slice text, size_t at, size_t end)
{
    if (end != at + 2 || byte_at(text, end) <= ' ' || (at > 0 && isalnum(byte_at(text, at - 1)))) {
        return false;
    }
    while (end < text.len && text.data[end] != '[' && text.data[end] != ']') {
        end++;
    }
    return line_begins(line_from(text, end), "]]");
}

/* Returns whether the run [at, end) of one byte could open a span. `last` has the last place of
 * each byte in the text, so a span that nothing could close is left alone. */
static bool opens_span(struct slice text, size_t at, size_t end, const size_t last[256])
{
    const int c = byte_at(text, at);
    const int next = byte_at(text, end);
    switch (c) {
    case '\\': return end > at + 1 || ispunct(next) || (next == '\n' && end < text.len);
    case '`': return last[c] >= end;
    case '_':
        return last[c] >= end && !isspace(next) && (at == 0 || !isalnum(byte_at(text, at - 1)));
    case '*':
    case '~': return last[c] >= end && !isspace(next);
    case '<': return last['>'] >= end && !isspace(next);
    case '[':
        return ((at == 0 || isspace(byte_at(text, at - 1))) && last[']'] > at) ||
               opens_wiki_link(text, at, end);
    case ']': return next == '(';
    case '&':
        end += next == '#';
        while (isalnum(byte_at(text, end))) {
            end++;
        }
        return byte_at(text, end) == ';';
    default: return false;
    }
}

/* `kind` tells where the text stands: in a heading, in a row, or on lines of its own. */
static void put_text(struct markdown_out *m, struct slice text, enum block_kind kind)
{
    const bool is_one_line = kind == BLOCK_HEADING || kind == BLOCK_ROW;
    size_t last[256] = { 0 };
    text = line_trim(text);
    for (size_t i = 0; i < text.len; i++) {
        /* A bracket counts only where it could end the label of a link's definition. */
        if (text.data[i] != ']' || byte_at(text, i + 1) == ':') {
            last[byte_at(text, i)] = i;
        }
    }
    size_t mark = is_one_line ? text.len : block_mark_at(slice_make(text.data, line_end(text, 0)));
    for (size_t at = 0; at < text.len;) {
        const char c = text.data[at];
        const size_t end = at + line_run(line_from(text, at));
        if (c == '\n' || c == '\r') {
            at += line_indent(line_from(text, at));
            (void)buf_append_str(m->out, is_one_line ? " " : "  ");
            if (!is_one_line) {
                new_line(m);
                mark = at + block_mark_at(slice_make(text.data + at, line_end(text, at) - at));
            }
            continue;
        }
        const bool closes_heading = kind == BLOCK_HEADING && c == '#' && end == text.len &&
                                    (at == 0 || isspace(byte_at(text, at - 1)));
        const bool is_markup = at == mark || closes_heading || (kind == BLOCK_ROW && c == '|') ||
                               opens_span(text, at, end, last);
        for (; at < end; at++) {
            (void)buf_append(m->out, "\\", is_markup);
            (void)buf_append_char(m->out, c);
        }
    }
}

static void put_words(struct markdown_out *m, const struct block *b)
{
    put_text(m, slice_make(m->d->text.data + b->body, b->end - b->body), b->kind);
}

/* --- code ------------------------------------------------------------------------------------- */

static void put_run(struct markdown_out *m, char c, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        (void)buf_append_char(m->out, c);
    }
}

static void put_fenced(struct markdown_out *m, struct slice code, struct slice language)
{
    size_t fence = 3;
    code.len -= line_ends_with_any(code, "\n");
    for (size_t i = 0, run = 0; i < code.len; i++) {
        run = code.data[i] == '`' ? run + 1 : 0;
        fence = run < fence ? fence : run + 1;
    }
    put_run(m, '`', fence);
    for (size_t i = 0; byte_at(language, i) > ' ' && language.data[i] != '`'; i++) {
        (void)buf_append_char(m->out, language.data[i]);
    }
    new_line(m);
    for (size_t i = 0; i < code.len; i++) {
        (void)buf_append_char(m->out, code.data[i]);
        if (code.data[i] == '\n' || (code.data[i] == '\r' && byte_at(code, i + 1) != '\n')) {
            put_run(m, ' ', (size_t)m->indent);
        }
    }
    new_line(m);
    put_run(m, '`', fence);
}

static void put_code(struct markdown_out *m, const struct block *b)
{
    put_fenced(m, slice_make(m->d->text.data + b->body, b->end - b->body), b->name);
}

/* --- tables ----------------------------------------------------------------------------------- */

static void put_cell(struct markdown_out *m, struct slice text)
{
    (void)buf_append_str(m->out, "| ");
    put_text(m, text, BLOCK_ROW);
    (void)buf_append(m->out, " ", text.len > 0);
}

static void put_head(struct markdown_out *m, const struct block *table)
{
    for (uint32_t i = 0; i < table->len; i++) {
        put_cell(m, m->d->columns[table->first + i].name);
    }
    (void)buf_append_char(m->out, '|');
    new_line(m);
    for (uint32_t i = 0; i < table->len; i++) {
        (void)buf_append_str(m->out, "|---");
    }
    (void)buf_append_char(m->out, '|');
}

static void put_row(struct markdown_out *m, const struct document_cell *cells, size_t len,
                    uint32_t columns)
{
    new_line(m);
    for (uint32_t column = 0, i = 0; column < columns; column++) {
        put_cell(m, i < len && cells[i].column == column ? cells[i++].text : SLICE_LIT(""));
    }
    (void)buf_append_char(m->out, '|');
}

/* Returns whether the names of the columns say all that the row does. */
static bool is_in_head(const struct document *d, const struct block *table, const struct block *row)
{
    for (uint32_t i = 0; row->number == ROW_HEAD && i < row->len; i++) {
        const struct document_cell *cell = &d->cells[row->first + i];
        const struct slice name = d->columns[table->first + cell->column].name;
        if (name.len == 0 || memmem(name.data, name.len, cell->text.data, cell->text.len) == NULL) {
            return false;
        }
    }
    return row->number == ROW_HEAD;
}

static void put_table(struct markdown_out *m, const struct block *table, const struct block *end)
{
    bool has_head = false;
    for (const struct block *b = table + 1; b < end && m->out->failed == SHOAL_OK; b++) {
        const bool is_row = b->kind == BLOCK_ROW && table->len > 0;
        if (b > table + 1 && (!is_row || !has_head)) {
            empty_line(m);
        }
        if (!is_row) {
            put_text(m, line_from(block_text(m->d, b), b->body - b->begin), BLOCK_CAPTION);
        } else if (!has_head) {
            put_head(m, table);
        }
        if (is_row && !has_head && b->number != ROW_GROUP && b->name.len > 0) {
            put_row(m, &(struct document_cell){ .text = b->name }, 1, table->len);
        }
        if (is_row && b->len > 0 && !is_in_head(m->d, table, b)) {
            put_row(m, &m->d->cells[b->first], b->len, table->len);
        }
        has_head = is_row;
    }
}

/* Bars would present a guess as a fact, so the lines stand as they do on the page. */
static void put_unconfirmed(struct markdown_out *m, const struct block *table,
                            const struct block *end)
{
    const struct slice head = table_head_layout(table);
    const struct slice mismatch = table_mismatch(table);
    if (table_key(table->number) == 0) { /* It has no layout. */
        (void)buf_printf(m->out, "(Unconfirmed table; %.*s.)", (int)mismatch.len, mismatch.data);
        empty_line(m);
        put_table(m, table, end);
        return;
    }
    struct buf lines;
    buf_init(&lines, m->out->max);
    (void)buf_append_slice(&lines, head);
    for (const struct block *b = table + 1; b < end; b++) {
        const struct slice text = b->layout.len > 0 ? b->layout : block_text(m->d, b);
        if (b->kind == BLOCK_CAPTION) {
            put_words(m, b);
            empty_line(m);
        } else if (text.len > 0 && (b->number != ROW_HEAD || head.len == 0)) {
            (void)buf_append(&lines, "\n", lines.len > 0);
            (void)buf_append_slice(&lines, text);
        }
    }
    (void)buf_append_str(m->out, "(Unconfirmed table, shown as on the page");
    (void)buf_append_str(m->out, mismatch.len > 0 ? "; " : "");
    put_text(m, mismatch, BLOCK_ROW);
    (void)buf_append_str(m->out, ".)");
    empty_line(m);
    put_fenced(m, buf_slice(&lines), SLICE_LIT(""));
    m->out->failed = m->out->failed == SHOAL_OK ? lines.failed : m->out->failed;
    buf_release(&lines);
}

/* --- blocks ----------------------------------------------------------------------------------- */

static void put_blocks(struct markdown_out *m, uint32_t first, uint32_t end)
{
    for (uint32_t i = first, next = 0; i < end; i = next) {
        const struct block *b = &m->d->blocks[i];
        next = document_skip(m->d, i);
        /* A numbered list can follow a line of text directly only if it begins with 1. */
        const bool is_tight = b->kind == BLOCK_ITEM ||
                              (b->kind == BLOCK_LIST && m->indent > 0 && next > i + 1 &&
                               (!b[1].is_numbered || b[1].number == 1));
        if (i > first) {
            (is_tight ? new_line : empty_line)(m);
        }
        struct markdown_out inner = *m;
        const size_t before = m->out->len;
        switch (b->kind) {
        case BLOCK_HEADING:
            (void)buf_printf(m->out, "%.*s ", (int)b->number, "######");
            put_words(m, b);
            break;
        case BLOCK_ITEM:
            (void)(b->is_numbered ? buf_printf(m->out, "%" PRIu32 ". ", b->number)
                                  : buf_append_str(m->out, "- "));
            inner.indent += (int)(m->out->len - before);
            put_blocks(&inner, i + 1, next);
            break;
        case BLOCK_LIST: put_blocks(m, i + 1, next); break;
        case BLOCK_CODE: put_code(m, b); break;
        case BLOCK_TABLE:
            (block_is_unconfirmed(m->d, b) ? put_unconfirmed : put_table)(m, b,
                                                                          m->d->blocks + next);
            break;
        default: /* Plain text does not declare its listings. */
            (b->look == LOOK_CODE && line_end(m->d->text, b->body) < b->end ? put_code
                                                                            : put_words)(m, b);
        }
    }
}

void render_markdown(const struct document *d, struct buf *out)
{
    put_blocks(&(struct markdown_out){ .d = d, .out = out }, 0, d->blocks_len);
    (void)buf_append(out, "\n", d->blocks_len > 0);
}
