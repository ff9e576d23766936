/* AsciiDoc. Lines up to an empty one are a paragraph; a line of four signs ("----") opens a block
 * that the same line ends. Blocks of code keep their lines, the text in others is read like any
 * other. */
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/markup/paragraph.h"
#include "text/styled.h"

#include <ctype.h>
#include <stdio.h>
#include <utf8proc.h>

#define COLUMNS_MAX 64
#define LEVELS 6
#define CELLS_BYTES_MAX (4u << 20)
#define MARKED_BYTES_MAX 2000 /* between two signs */
#define MARKED_DEPTH_MAX 4
#define NAMES_MAX 256

struct asciidoc {
    struct paragraph paragraph;
    struct text_lines lines;
    struct slice attributes;       /* the line "[source,c]" above */
    struct slice names[NAMES_MAX]; /* ":name: value" */
    struct slice values[NAMES_MAX];
    size_t names_len;
    struct buf expanded;
    unsigned numbers[LEVELS + 1]; /* of the last item at each depth */
    bool is_attached;             /* "+" said that the next block belongs to the item above */
};

/* --- inline ----------------------------------------------------------------------------------- */

/* "https://a.b[text]", "link:a[text]", "<<id,text>>": shows the text, and the target if that is an
 * address. Returns the bytes of it; 0 when there is none. */
static size_t append_link(struct slice text, struct buf *out)
{
    static const char *const macros[] = { "link:",  "xref:",   "mailto:",
                                          "image:", "http://", "https://" };
    if (line_begins(text, "<<")) {
        const char *end = memmem(text.data, text.len, ">>", 2);
        size_t len = end == NULL ? 0 : (size_t)(end - text.data);
        const char *comma = memchr(text.data, ',', len);
        size_t begin = comma == NULL ? 2 : (size_t)(comma - text.data) + 1;
        buf_append(out, text.data + (len == 0 ? 0 : begin), len == 0 ? 0 : len - begin);
        return len == 0 ? 0 : len + 2;
    }
    size_t i = 0;
    while (i < 6 && !line_begins(text, macros[i])) {
        i++;
    }
    size_t target = i == 6 ? text.len : strlen(macros[i]);
    while (target < text.len && !line_has_blank(text, target) && text.data[target] != '[') {
        target++;
    }
    const char *end = target < text.len && text.data[target] == '['
                          ? memchr(text.data + target, ']', text.len - target)
                          : NULL;
    if (end == NULL) {
        return 0;
    }
    size_t len = (size_t)(end - text.data);
    struct slice shown = slice_make(text.data + target + 1, len - target - 1);
    const char *comma = i == 3 ? memchr(shown.data, ',', shown.len) : NULL;
    shown.len = comma == NULL ? shown.len : (size_t)(comma - shown.data); /* its size and link */
    size_t name = i < 4 ? strlen(macros[i]) : 0;
    struct slice address = slice_make(text.data + name, target - name);
    bool has_address = memmem(address.data, address.len, "://", 3) != NULL;
    buf_append_slice(out, shown.len > 0 ? shown : address);
    if (has_address && shown.len > 0) {
        buf_append_str(out, " (");
        buf_append_slice(out, address);
        buf_append_char(out, ')');
    }
    return len + 1;
}

static bool is_word_char(struct slice text, size_t at)
{
    if (at >= text.len || (text.data[at] & 0x80) == 0) {
        return at < text.len && isalnum((unsigned char)text.data[at]);
    }
    while (at > 0 && (text.data[at] & 0xC0) == 0x80) {
        at--;
    }
    const utf8proc_category_t category = utf8proc_category(
        (utf8proc_int32_t)letter__take(&(struct slice){ text.data + at, text.len - at }));
    return category <= UTF8PROC_CATEGORY_NO; /* letters, marks and numbers */
}

/* Bytes of a text between two signs, "*bold*" or "``code``"; 0 when there is none. A single sign
 * stands at the edge of a word. */
static size_t marked_len(struct slice text, size_t at, size_t *sign_len)
{
    char sign = text.data[at];
    if (sign == '\0' || strchr("*_`+#", sign) == NULL) {
        return 0;
    }
    size_t len = at + 1 < text.len && text.data[at + 1] == sign ? 2 : 1;
    size_t end = at + len;
    size_t limit = text.len - at > MARKED_BYTES_MAX ? at + MARKED_BYTES_MAX : text.len;
    if ((len == 1 && at > 0 && is_word_char(text, at - 1)) || end >= limit ||
        line_has_blank(text, end)) {
        return 0;
    }
    for (end++; end + len <= limit; end++) {
        bool is_sign = text.data[end] == sign && text.data[end + len - 1] == sign;
        if (is_sign && !line_has_blank(text, end - 1) &&
            (len == 2 || !is_word_char(text, end + 1))) {
            *sign_len = len;
            return end + len - at;
        }
    }
    return 0;
}

/* Returns the bytes of a role that strikes the marked text behind it, or 0. */
static size_t strike_len(struct slice text)
{
    const size_t dot = line_begins(line_from(text, 1), ".");
    return text.data[0] == '[' && line_begins(line_from(text, 1 + dot), "line-through]")
               ? dot + strlen("[line-through]")
               : 0;
}

static void clean_marked(struct slice text, struct buf *out, unsigned depth)
{
    for (size_t at = 0; at < text.len;) {
        size_t sign;
        bool begins_word = at == 0 || !is_word_char(text, at - 1);
        size_t len = begins_word ? append_link(line_from(text, at), out) : 0;
        const size_t role = strike_len(line_from(text, at));
        if (len == 0 && depth < MARKED_DEPTH_MAX && at + role < text.len &&
            (len = marked_len(text, at + role, &sign)) > 0) {
            const size_t begin = out->len;
            at += role;
            clean_marked(slice_make(text.data + at + sign, len - 2 * sign), out, depth + 1);
            if (role > 0) {
                styled_strike(out, begin);
            }
        }
        if (len == 0) {
            buf_append_char(out, text.data[at]);
            len = 1;
        }
        at += len;
    }
}

static void clean(struct slice text, struct buf *out, void *arg)
{
    (void)arg;
    const size_t begin = out->len;
    clean_marked(text, out, 0);
    styled_resolve(out, begin);
}

/* --- names for texts -------------------------------------------------------------------------- */

/* ":name: value" gives a text a name, ":!name:" takes it away. */
static void define(struct asciidoc *a, struct slice line, size_t name_len)
{
    struct slice name = slice_make(line.data + 1, name_len);
    if (a->names_len < NAMES_MAX) {
        a->names[a->names_len] = name;
        a->values[a->names_len++] = line_trim(line_from(line, name_len + 2));
    }
}

/* Puts the texts in place of their names. A name that is not known stands. */
static struct slice expand(struct asciidoc *a, struct slice text)
{
    size_t begin = 0;
    if (memchr(text.data, '{', text.len) == NULL) {
        return text;
    }
    a->expanded.len = 0;
    for (size_t at = 0; at < text.len; at++) {
        const char *end = text.data[at] == '{' ? memchr(text.data + at, '}', text.len - at) : NULL;
        size_t len = end == NULL ? 0 : (size_t)(end - text.data) - at - 1;
        for (size_t i = a->names_len; i > 0 && end != NULL; i--) { /* the last one holds */
            if (slice_equal(a->names[i - 1], slice_make(text.data + at + 1, len))) {
                buf_append(&a->expanded, text.data + begin, at - begin);
                buf_append_slice(&a->expanded, a->values[i - 1]);
                begin = at + len + 2;
                at += len + 1;
                break;
            }
        }
    }
    buf_append_slice(&a->expanded, line_from(text, begin));
    return a->expanded.failed == SHOAL_OK ? buf_slice(&a->expanded) : text;
}

/* --- tables ----------------------------------------------------------------------------------- */

struct asciidoc_table {
    struct buf cells; /* of the row under way, cleaned, one behind the other */
    size_t ends[COLUMNS_MAX];
    size_t len;
    size_t columns; /* 0: as many as the first line has */
    uint32_t line;
    bool has_names;
    bool has_begun;
};

/* [cols="1,3"] and [cols="2*"] say how many there are. */
static size_t count_columns(struct slice attributes)
{
    const char *cols = memmem(attributes.data, attributes.len, "cols=", 5);
    if (cols == NULL) {
        return 0;
    }
    struct slice value = line_from(attributes, (size_t)(cols - attributes.data) + 5);
    char end = value.len > 0 && value.data[0] == '"' ? '"' : ',';
    size_t columns = 1;
    size_t number = 0;
    for (size_t i = end == '"'; i < value.len && value.data[i] != end; i++) {
        if (value.data[i] == '*' && number > 0) {
            columns += number - 1;
        }
        columns += value.data[i] == ',';
        number = isdigit((unsigned char)value.data[i]) && number < COLUMNS_MAX
                     ? 10 * number + (size_t)(value.data[i] - '0')
                     : 0;
    }
    return columns < COLUMNS_MAX ? columns : COLUMNS_MAX;
}

static void end_row(struct asciidoc_table *t, struct markup *out)
{
    struct slice cells[COLUMNS_MAX];
    size_t begin = 0;
    for (size_t i = 0; i < t->len; i++) {
        cells[i] = slice_make(t->cells.data + begin, t->ends[i] - begin);
        begin = t->ends[i];
    }
    if (t->len == 0) {
        return;
    }
    paragraph__warn_if_cut(out, &t->cells);
    markup_line(out, t->line);
    if (!t->has_begun) {
        markup_table_begin(out, slice_make("", 0), cells, t->has_names ? t->len : 0);
    }
    if (t->has_begun || !t->has_names) {
        markup_row(out, cells, t->len);
    }
    t->has_begun = true;
    t->len = 0;
    t->cells.len = 0;
}

/* Text that goes on in the cell under way; before the first one there is none. */
static void add_text(struct asciidoc_table *t, struct slice text)
{
    if (t->len > 0 && !line_is_blank(text)) {
        buf_append_str(&t->cells, t->cells.len > 0 ? " " : "");
        clean(line_trim(text), &t->cells, NULL);
        t->ends[t->len - 1] = t->cells.len;
    }
}

static void add_line(struct asciidoc_table *t, struct slice line, uint32_t number,
                     struct markup *out)
{
    const char *bar = memchr(line.data, '|', line.len);
    add_text(t, slice_make(line.data, bar == NULL ? line.len : (size_t)(bar - line.data)));
    while (bar != NULL) {
        struct slice rest = line_from(line, (size_t)(bar - line.data) + 1);
        bar = memchr(rest.data, '|', rest.len);
        size_t len = bar == NULL ? rest.len : (size_t)(bar - rest.data);
        if (t->columns > 0 && t->len == t->columns) {
            end_row(t, out);
        }
        if (t->len == COLUMNS_MAX) {
            return;
        }
        t->line = t->len == 0 ? number : t->line;
        t->ends[t->len++] = t->cells.len;
        add_text(t, slice_make(rest.data, len));
        line = rest;
    }
    t->columns = t->columns == 0 ? t->len : t->columns;
}

static void put_table(struct asciidoc *a)
{
    struct asciidoc_table t = { .columns = count_columns(a->attributes) };
    struct text_lines first = a->lines;
    buf_init(&t.cells, CELLS_BYTES_MAX);
    t.has_names = memmem(a->attributes.data, a->attributes.len, "header", 6) != NULL ||
                  (lines_next(&first) && !line_is_blank(first.line) &&
                   line_is_blank(lines_peek(&first)));
    while (lines_next(&a->lines) && !line_begins(a->lines.line, "|===")) {
        if (!line_is_blank(a->lines.line)) {
            add_line(&t, a->lines.line, a->lines.number, a->paragraph.out);
        }
    }
    end_row(&t, a->paragraph.out);
    if (t.has_begun) {
        markup_table_end(a->paragraph.out);
    }
    buf_release(&t.cells);
}

/* --- blocks ----------------------------------------------------------------------------------- */

static bool is_fence(struct slice line, const char *signs)
{
    line = line_trim(line);
    return line.len >= 4 && strchr(signs, line.data[0]) != NULL && line_run(line) == line.len;
}

/* Code stands up to a line like the one just read. */
static void put_code(struct asciidoc *a)
{
    struct slice fence = line_trim(a->lines.line);
    fence.len = fence.data[0] == '`' ? 3 : fence.len; /* "```c" */
    uint32_t number = a->lines.number + 1;
    const char *begin = a->lines.rest.data;
    const char *end = begin;
    while (lines_next(&a->lines) && !slice_equal(line_trim(a->lines.line), fence)) {
        end = a->lines.rest.data;
    }
    if (fence.data[0] != '/') { /* "////" is a comment */
        markup_line(a->paragraph.out, number);
        markup_lines(a->paragraph.out, slice_make(begin, (size_t)(end - begin)));
    }
}

/* "== Title", or a line that is underlined. */
static bool read_title(struct asciidoc *a)
{
    static const char signs[] = "=-~^+"; /* in the order of their levels */
    struct slice line = a->lines.line;
    size_t run = line.data[0] == '=' || line.data[0] == '#' ? line_run(line) : 0;
    if (run > 0 && run <= LEVELS && run < line.len && line_has_blank(line, run)) {
        paragraph__heading(&a->paragraph, (unsigned)run, line_from(line, run), a->lines.number);
        return true;
    }
    struct slice under = lines_peek(&a->lines);
    const char *sign = under.len > 2 ? strchr(signs, under.data[0]) : NULL;
    size_t characters = 0;
    for (size_t i = 0; i < line.len; i++) {
        characters += ((unsigned char)line.data[i] & 0xC0) != 0x80;
    }
    if (sign == NULL || line_run(under) != under.len || under.len + 2 < characters ||
        characters + 2 < under.len || !is_word_char(line, 0)) {
        return false;
    }
    uint32_t number = a->lines.number;
    (void)lines_next(&a->lines);
    paragraph__heading(&a->paragraph, (unsigned)(sign - signs) + 1, line, number);
    return true;
}

/* Lines for the program that renders the page: ":name: value", "[attributes]", "// comment",
 * "include::file[]". */
static bool is_unseen(struct asciidoc *a, struct slice line)
{
    static const char *const begins[] = { "//",      "include::", "ifdef::", "ifndef::", "ifeval::",
                                          "endif::", "toc::",     "'''",     "<<<",      "+++" };
    struct slice trimmed = line_trim(line);
    if (trimmed.data[0] == '[' && trimmed.data[trimmed.len - 1] == ']') {
        a->attributes = trimmed;
        return true;
    }
    for (size_t i = 0; i < sizeof(begins) / sizeof(begins[0]); i++) {
        if (line_begins(line, begins[i])) {
            return true;
        }
    }
    const char *colon = line.data[0] == ':' ? memchr(line.data + 1, ':', line.len - 1) : NULL;
    if (colon == NULL || memchr(line.data, ' ', (size_t)(colon - line.data)) != NULL) {
        return false;
    }
    define(a, line, (size_t)(colon - line.data) - 1);
    return true;
}

/* "** text", ". text", "3. text": an item with its depth. "term:: text" needs no list. */
static bool begin_item(struct asciidoc *a, struct slice line, struct slice *text)
{
    struct slice item = line_trim(line);
    size_t run = strchr("*-.", item.data[0]) == NULL ? 0 : line_run(item);
    struct slice marker = slice_make("", 0);
    if (run == 0) {
        while (run < item.len && run < 4 && isdigit((unsigned char)item.data[run])) {
            run++;
        }
        run = run > 0 && run < item.len && item.data[run] == '.' ? run + 1 : 0;
        marker = slice_make(item.data, run);
    }
    if (run == 0 || run >= item.len || !line_has_blank(item, run) || run > LEVELS) {
        return false;
    }
    char number[16];
    size_t depth = marker.len > 0 ? 1 : run;
    memset(a->numbers + depth + 1, 0, (LEVELS - depth) * sizeof(a->numbers[0]));
    if (item.data[0] == '.') { /* counted by the program that renders the page */
        marker = slice_make(number,
                            (size_t)snprintf(number, sizeof(number), "%u.", ++a->numbers[depth]));
    }
    paragraph__end(&a->paragraph);
    paragraph__item(&a->paragraph, (unsigned)depth, marker);
    *text = line_from(item, run);
    return true;
}

/* Is the paragraph below "[source]" code? */
static bool is_code(const struct asciidoc *a)
{
    return line_begins(a->attributes, "[source") || line_begins(a->attributes, "[listing") ||
           line_begins(a->attributes, "[literal") || line_begins(a->attributes, "[verse");
}

static void put_line(struct asciidoc *a)
{
    struct slice line = a->lines.line;
    struct slice text = line;
    bool is_first = a->paragraph.text.len == 0;
    if (line_is_blank(line) || slice_is(line, "+") || slice_is(line, "--")) {
        paragraph__end(&a->paragraph);
        a->is_attached = slice_is(line, "+");
        return; /* attributes hold for the next block */
    }
    if (is_unseen(a, line) && !is_fence(line, "/+")) {
        return;
    }
    if (is_first && read_title(a)) {
        return;
    }
    if (is_fence(line, "-./") || line_begins(line, "```")) {
        paragraph__end(&a->paragraph);
        put_code(a);
    } else if (line_begins(line, "|===")) {
        paragraph__end(&a->paragraph);
        put_table(a);
    } else if (is_fence(line, "=*_+")) {
        paragraph__end(&a->paragraph); /* the text in it is read like any other */
    } else if (begin_item(a, line, &text)) {
        paragraph__add(&a->paragraph, expand(a, text), a->lines.number);
    } else if (is_first && (line_has_blank(line, 0) || is_code(a))) {
        paragraph__listing(&a->paragraph, &a->lines);
    } else if (is_first && line.data[0] == '.' && line.len > 1 && line.data[1] != '.') {
        paragraph__add(&a->paragraph, expand(a, line_from(line, 1)), a->lines.number); /* a title */
        paragraph__end(&a->paragraph);
        return;
    } else {
        if (is_first && !a->is_attached) { /* the list is over */
            memset(a->numbers, 0, sizeof(a->numbers));
        }
        paragraph__add(&a->paragraph, expand(a, line), a->lines.number);
    }
    a->attributes = slice_make("", 0);
}

enum shoal_err kind__asciidoc(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct asciidoc a = { .lines = lines_of(bytes), .attributes = slice_make("", 0) };
    paragraph__init(&a.paragraph, out, clean, NULL);
    buf_init(&a.expanded, PARAGRAPH_BYTES_MAX);
    while (lines_next(&a.lines)) {
        put_line(&a);
    }
    paragraph__end(&a.paragraph);
    paragraph__release(&a.paragraph);
    buf_release(&a.expanded);
    return SHOAL_OK;
}
