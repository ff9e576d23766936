/* LaTeX: sections become headings, lists and tables what they are, listings and formulas stay as
 * they are written. What stands before the document is for the program that sets it, except for
 * title, author and date. */
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/markup/paragraph.h"
#include "extract/markup/tex_text.h"

#include <stdio.h>

#define LISTS_MAX 8
#define COLUMNS_MAX 64
#define ROW_BYTES_MAX (1u << 20)
#define BULLETS UINT32_MAX

struct latex {
    struct paragraph paragraph;
    struct slice rest;
    uint32_t line;
    unsigned lists;              /* that are open */
    unsigned numbers[LISTS_MAX]; /* of the last item, or BULLETS */
};

/* Goes on by some bytes and counts the lines. */
static void advance(struct latex *t, size_t len)
{
    t->line += (uint32_t)lines_count_ends(slice_make(t->rest.data, len));
    t->rest = line_from(t->rest, len);
}

/* Adds some bytes to the paragraph under way, and goes behind them. */
static void append(struct latex *t, size_t len)
{
    struct buf *text = &t->paragraph.text;
    struct slice piece = slice_make(t->rest.data, len);
    if (text->len == 0) { /* it begins with a word */
        piece = line_from(piece, line_indent(piece));
    }
    paragraph__append(&t->paragraph, piece, t->line);
    advance(t, len);
}

/* Takes a group off the rest: the argument of a command. */
static struct slice take_group(struct latex *t)
{
    while (t->rest.len > 0 && t->rest.data[0] == '[') {
        advance(t, tex__group_len(t->rest));
    }
    struct slice group = tex__group(t->rest);
    advance(t, tex__group_len(t->rest));
    return group;
}

/* --- environments ----------------------------------------------------------------------------- */

/* "align*" is an "align" without numbers. */
static bool is_one_of(struct slice name, const char *list)
{
    name.len -= name.len > 0 && name.data[name.len - 1] == '*';
    return line_is_one_of(name, list);
}

/* Goes behind "\end{name}" and returns what stands before it. */
static struct slice take_environment(struct latex *t, struct slice name)
{
    struct slice text = t->rest;
    const char *end = text.data + text.len;
    const char *at = text.data;
    while ((at = memmem(at, (size_t)(end - at), "\\end{", 5)) != NULL) {
        if ((size_t)(end - at) > name.len + 5 && memcmp(at + 5, name.data, name.len) == 0 &&
            at[5 + name.len] == '}') {
            advance(t, (size_t)(at - text.data) + 6 + name.len);
            return slice_make(text.data, (size_t)(at - text.data));
        }
        at++;
    }
    advance(t, text.len);
    return text;
}

/* Goes behind the rules between two rows: "\hline", "\cline{1-2}". */
static struct slice skip_rules(struct slice row)
{
    for (;;) {
        struct slice at = line_from(row, line_indent(row));
        size_t name = line_begins(at, "\\") ? tex__name_len(line_from(at, 1)) : 0;
        if (name == 0 || !is_one_of(slice_make(at.data + 1, name),
                                    "hline toprule midrule bottomrule cline cmidrule endhead")) {
            return at;
        }
        row = line_from(at, 1 + name);
        row = line_from(row, tex__group_len(row));
    }
}

/* Cleans the cells of a row, which "&" parts, into *room. */
static size_t read_cells(struct slice row, struct buf *room, struct slice *cells)
{
    size_t ends[COLUMNS_MAX];
    size_t len = 0;
    size_t begin = 0;
    room->len = 0;
    for (size_t i = 0; i <= row.len && len < COLUMNS_MAX; i++) {
        if (i == row.len || (row.data[i] == '&' && (i == 0 || row.data[i - 1] != '\\'))) {
            tex__clean(line_trim(slice_make(row.data + begin, i - begin)), room, NULL);
            ends[len++] = room->len;
            begin = i + 1;
        }
    }
    for (size_t i = 0; i < len; i++) {
        size_t first = i == 0 ? 0 : ends[i - 1];
        cells[i] = slice_make(room->data + first, ends[i] - first);
    }
    return room->len == 0 ? 0 : len;
}

/* Rows end with "\\". The first one has the names of the columns if there is a rule below it. */
static void put_table(struct latex *t, struct slice text)
{
    struct slice cells[COLUMNS_MAX];
    struct buf room;
    bool has_begun = false;
    buf_init(&room, ROW_BYTES_MAX);
    while (text.len > 0) {
        const char *end = memmem(text.data, text.len, "\\\\", 2);
        struct slice row = slice_make(text.data,
                                      end == NULL ? text.len : (size_t)(end - text.data));
        text = line_from(text, row.len + 2);
        size_t len = read_cells(skip_rules(row), &room, cells);
        paragraph__warn_if_cut(t->paragraph.out, &room);
        if (len == 0) {
            continue;
        }
        bool are_names = !has_begun &&
                         skip_rules(text).data != line_from(text, line_indent(text)).data;
        if (!has_begun) {
            markup_table_begin(t->paragraph.out, slice_make("", 0), cells, are_names ? len : 0);
        }
        if (!are_names) {
            markup_row(t->paragraph.out, cells, len);
        }
        has_begun = true;
    }
    if (has_begun) {
        markup_table_end(t->paragraph.out);
    }
    buf_release(&room);
}

static void begin_environment(struct latex *t)
{
    struct slice name = take_group(t);
    uint32_t line = t->line;
    paragraph__end(&t->paragraph);
    markup_line(t->paragraph.out, line);
    if (is_one_of(name, "itemize enumerate description")) {
        t->lists += t->lists < LISTS_MAX;
        t->numbers[t->lists - 1] = is_one_of(name, "enumerate") ? 0 : BULLETS;
    } else if (is_one_of(name, "verbatim Verbatim lstlisting minted alltt")) {
        while (t->rest.len > 0 && (t->rest.data[0] == '[' || t->rest.data[0] == '{')) {
            advance(t, tex__group_len(t->rest)); /* its options */
        }
        struct slice text = take_environment(t, name);
        markup_lines(t->paragraph.out, line_begins(text, "\n") ? line_from(text, 1) : text);
    } else if (is_one_of(name,
                         "equation align gather multline eqnarray displaymath math alignat")) {
        markup_lines(t->paragraph.out, line_trim(take_environment(t, name)));
    } else if (is_one_of(name, "tabular tabularx longtable tabulary array")) {
        while (t->rest.len > 0 && (t->rest.data[0] == '[' || t->rest.data[0] == '{')) {
            advance(t, tex__group_len(t->rest)); /* width and form of the columns */
        }
        put_table(t, take_environment(t, name));
    } else if (is_one_of(name, "comment tikzpicture pgfpicture picture filecontents")) {
        (void)take_environment(t, name);
    } else if (t->rest.len > 0 && t->rest.data[0] == '[') {
        advance(t, tex__group_len(t->rest)); /* where a figure may stand */
    }
}

/* --- commands --------------------------------------------------------------------------------- */

static void begin_item(struct latex *t)
{
    char number[16] = "";
    paragraph__end(&t->paragraph);
    if (t->lists > 0 && t->numbers[t->lists - 1] != BULLETS) {
        snprintf(number, sizeof(number), "%u.", ++t->numbers[t->lists - 1]);
    }
    paragraph__item(&t->paragraph, t->lists > 0 ? t->lists : 1, slice_from_str(number));
    if (t->rest.len > 0 && t->rest.data[0] == '[') { /* the term it describes */
        paragraph__add(&t->paragraph, tex__group(t->rest), t->line);
        buf_append_char(&t->paragraph.text, ':');
        advance(t, tex__group_len(t->rest));
    }
}

/* Does what a command between paragraphs says. False when it is part of a text. */
static bool do_command(struct latex *t, struct slice name)
{
    static const char *const levels[] = { "part chapter",  "section",   "subsection",
                                          "subsubsection", "paragraph", "subparagraph" };
    size_t behind = 1 + name.len;
    behind += behind < t->rest.len && t->rest.data[behind] == '*';
    for (unsigned i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
        if (is_one_of(name, levels[i])) {
            uint32_t line = t->line;
            advance(t, behind);
            paragraph__heading(&t->paragraph, i + 1, take_group(t), line);
            return true;
        }
    }
    if (!is_one_of(name, "begin end item par caption title author date maketitle")) {
        return false;
    }
    advance(t, behind);
    if (slice_is(name, "begin")) {
        begin_environment(t);
    } else if (slice_is(name, "item")) {
        begin_item(t);
    } else if (slice_is(name, "caption")) {
        paragraph__end(&t->paragraph);
        paragraph__add(&t->paragraph, take_group(t), t->line);
        paragraph__end(&t->paragraph);
    } else {
        paragraph__end(&t->paragraph);
        if (slice_is(name, "end")) {
            bool is_list = is_one_of(take_group(t), "itemize enumerate description");
            t->lists -= is_list && t->lists > 0;
        } else if (is_one_of(name, "title author date")) {
            (void)take_group(t);
        }
    }
    return true;
}

/* --- all -------------------------------------------------------------------------------------- */

/* What "\title{...}" says, before the document or in it. */
static void put_about(struct latex *t, struct slice text, const char *command)
{
    struct buf shown;
    const char *at = memmem(text.data, text.len, command, strlen(command));
    struct slice rest = line_from(text, at == NULL ? text.len
                                                   : (size_t)(at - text.data) + strlen(command));
    buf_init(&shown, DOCUMENT_BYTES_MAX);
    tex__clean(tex__group(rest), &shown, NULL);
    if (strcmp(command, "\\title") == 0) {
        markup_title(t->paragraph.out, buf_slice(&shown));
    } else {
        markup_meta(t->paragraph.out, command + 1, buf_slice(&shown));
    }
    buf_release(&shown);
}

/* Adds text up to the next command, comment or line end, and does what comes there. */
static void put_next(struct latex *t)
{
    size_t len = 0;
    while (len < t->rest.len && strchr("\\%\n", t->rest.data[len]) == NULL) {
        len++;
    }
    if (len < t->rest.len && t->rest.data[len] == '\\') {
        size_t name = tex__name_len(line_from(t->rest, len + 1));
        if (len > 0 || !do_command(t, slice_make(t->rest.data + 1, name))) {
            len += len > 0 ? 0 : 1 + name;
            append(t, len);
        }
        return;
    }
    append(t, len);
    const char *newline = memchr(t->rest.data, '\n', t->rest.len);
    bool is_comment = t->rest.len > 0 && t->rest.data[0] == '%';
    advance(t, newline == NULL ? t->rest.len : (size_t)(newline - t->rest.data) + 1);
    if (!is_comment) {
        buf_append_str(&t->paragraph.text, t->paragraph.text.len > 0 ? " " : "");
        if (line_is_blank(lines_peek(&(struct text_lines){ .rest = t->rest }))) {
            paragraph__end(&t->paragraph);
        }
    }
}

enum shoal_err kind__latex(struct slice bytes, struct markup *out, struct errbuf *why)
{
    static const char begin[] = "\\begin{document}";
    static const char end[] = "\\end{document}";
    (void)why;
    struct latex t = { .rest = bytes, .line = 1 };
    const char *body = memmem(bytes.data, bytes.len, begin, strlen(begin));
    const char *last = memmem(bytes.data, bytes.len, end, strlen(end));
    paragraph__init(&t.paragraph, out, tex__clean, NULL);
    put_about(&t, bytes, "\\title");
    put_about(&t, bytes, "\\author");
    put_about(&t, bytes, "\\date");
    if (body != NULL) {
        advance(&t, (size_t)(body - bytes.data) + strlen(begin));
    }
    if (last != NULL && last > t.rest.data) {
        t.rest.len = (size_t)(last - t.rest.data);
    }
    while (t.rest.len > 0) {
        put_next(&t);
    }
    paragraph__end(&t.paragraph);
    paragraph__release(&t.paragraph);
    return SHOAL_OK;
}
