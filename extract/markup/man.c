/* Manual pages: the macros of man(7), and of mdoc(7) what tells text from form. A line that begins
 * with a dot is a macro: ".SH" makes a heading, ".TP" an item whose term is the next line, ".nf"
 * begins lines that stand. What macros of fonts and names are given is text. */
#include "base/scan.h"
#include "extract/kind.h"
#include "extract/markup/paragraph.h"

#include <ctype.h>

#define LINE_BYTES_MAX (64u << 10)
#define LINES_BYTES_MAX (4u << 20)
#define COLUMNS_MAX 32

struct man {
    struct paragraph paragraph;
    struct text_lines lines;
    struct buf line;     /* the text of a macro */
    struct buf standing; /* lines that stand, while they are gathered */
    uint32_t standing_line;
    bool is_standing;
    bool wants_term; /* the next line is the term of an item */
};

/* A page begins with comments and definitions of macros, and then with its title. */
bool kind__is_man(struct slice bytes)
{
    struct text_lines lines = lines_of(bytes);
    while (lines_next(&lines)) {
        struct slice line = lines.line;
        if (line_begins(line, ".TH ") || line_begins(line, ".Dd ") || line_begins(line, ".Dt ")) {
            return true;
        }
        if (line_begins(line, ".de ")) {
            while (lines_next(&lines) && !line_begins(lines.line, "..")) {
            }
        } else if (line.len > 0 && line.data[0] != '.' && line.data[0] != '\'') {
            return false;
        }
    }
    return false;
}

/* --- escapes ---------------------------------------------------------------------------------- */

/* \(em, \[em]: characters by their names. */
static const char *named_character(struct slice name)
{
    static const struct {
        const char *name;
        const char *character;
    } rows[] = { { "em", "—" },  { "en", "–" }, { "bu", "•" }, { "co", "©" }, { "rg", "®" },
                 { "lq", "“" },  { "rq", "”" }, { "oq", "‘" }, { "cq", "’" }, { "aq", "'" },
                 { "dq", "\"" }, { "ha", "^" }, { "ti", "~" }, { "ga", "`" }, { "rs", "\\" },
                 { "->", "→" },  { "<-", "←" }, { "<=", "≤" }, { ">=", "≥" }, { "!=", "≠" },
                 { "+-", "±" },  { "mu", "×" }, { "de", "°" }, { "ss", "ß" }, { "Fo", "«" },
                 { "Fc", "»" },  { ":a", "ä" }, { ":o", "ö" }, { ":u", "ü" }, { "'e", "é" },
                 { "`e", "è" },  { "sc", "§" }, { "or", "|" }, { "pl", "+" }, { "mi", "−" } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (slice_is(name, rows[i].name)) {
            return rows[i].character;
        }
    }
    return "";
}

/* Appends what the escape at the beginning of the text stands for, and returns its bytes. */
static size_t put_escape(struct slice text, struct buf *out)
{
    static const char unseen[] = "&/,%:|^{}!)";
    char c = text.len > 1 ? text.data[1] : '\\';
    if (c == '(' || c == '[') {
        const char *end = c == '[' ? memchr(text.data, ']', text.len) : NULL;
        size_t len = c == '(' ? 2 : end == NULL ? 0 : (size_t)(end - text.data) - 2;
        len = len + 2 > text.len ? text.len - 2 : len;
        buf_append_str(out, named_character(slice_make(text.data + 2, len)));
        return 2 + len + (end != NULL);
    }
    if (c == 'f' || c == '*' || c == 'n' || c == 's' || c == 'm' || c == 'F') {
        size_t len = 2;
        len += c == 's' && len < text.len && (text.data[len] == '+' || text.data[len] == '-');
        if (len < text.len && text.data[len] == '[') {
            const char *end = memchr(text.data, ']', text.len);
            return end == NULL ? text.len : (size_t)(end - text.data) + 1;
        }
        len += len < text.len && text.data[len] == '(' ? 3 : 1;
        return len < text.len ? len : text.len;
    }
    if (c == '"' || c == '#') { /* a comment, up to the end of the line */
        return text.len;
    }
    if ((unsigned char)c >= 0x80) { /* nothing is written like that */
        return 1;
    }
    if (strchr(unseen, c) == NULL) {
        buf_append_char(out, c == 'e' || c == 'E' ? '\\' : c == '~' || c == '0' ? ' ' : c);
    }
    return 2;
}

static void clean(struct slice text, struct buf *out, void *arg)
{
    (void)arg;
    for (size_t at = 0; at < text.len;) {
        if (text.data[at] == '\\') {
            at += put_escape(line_from(text, at), out);
            while (at < text.len && ((unsigned char)text.data[at] & 0xC0) == 0x80) {
                at++; /* the rest of a character that the escape has taken for a name */
            }
        } else {
            buf_append_char(out, text.data[at++]);
        }
    }
}

/* --- macros ----------------------------------------------------------------------------------- */

/* Takes the next argument off *rest; quotes hold several words together. */
static bool next_argument(struct slice *rest, struct slice *out)
{
    struct slice at = line_from(*rest, line_indent(*rest));
    bool is_quoted = at.len > 0 && at.data[0] == '"';
    size_t len = is_quoted;
    while (len < at.len && (is_quoted ? at.data[len] != '"' : !line_has_blank(at, len))) {
        len += at.data[len] == '\\' && len + 1 < at.len ? 2 : 1;
    }
    len = len < at.len ? len : at.len;
    *out = slice_make(at.data + is_quoted, len - is_quoted);
    *rest = line_from(at, len + is_quoted);
    return at.len > 0;
}

/* "Ar", "Fl": a macro of mdoc among the words of another. */
static bool is_inner_macro(struct slice word)
{
    return word.len == 2 && isupper((unsigned char)word.data[0]) &&
           islower((unsigned char)word.data[1]);
}

/* The text of a macro. Of two fonts in turn, as in ".BR ls (1)", nothing parts the words. */
static struct slice join_arguments(struct man *m, struct slice macro, struct slice arguments)
{
    static const char alternating[] = "BR RB BI IB IR RI ";
    bool has_gaps = macro.len != 2 ||
                    memmem(alternating, sizeof(alternating), macro.data, 2) == NULL;
    bool is_mdoc = is_inner_macro(macro);
    bool is_option = slice_is(macro, "Fl");
    struct slice word;
    m->line.len = 0;
    while (next_argument(&arguments, &word)) {
        if (is_mdoc && is_inner_macro(word)) {
            is_option = slice_is(word, "Fl");
            continue;
        }
        buf_append_str(&m->line, has_gaps && m->line.len > 0 ? " " : "");
        buf_append_str(&m->line, is_option ? "-" : "");
        buf_append_slice(&m->line, word);
        is_option = false;
    }
    paragraph__warn_if_cut(m->paragraph.out, &m->line);
    return buf_slice(&m->line);
}

static void end_standing(struct man *m)
{
    if (m->is_standing) {
        markup_line(m->paragraph.out, m->standing_line);
        markup_lines(m->paragraph.out, buf_slice(&m->standing));
        paragraph__warn_if_cut(m->paragraph.out, &m->standing);
        m->standing.len = 0;
    }
    m->is_standing = false;
}

static void put_text(struct man *m, struct slice text)
{
    if (m->is_standing) {
        clean(text, &m->standing, NULL);
        buf_append_char(&m->standing, '\n');
        return;
    }
    paragraph__add(&m->paragraph, text, m->lines.number);
    if (m->wants_term) {
        buf_append_char(&m->paragraph.text, ':');
        m->wants_term = false;
    }
}

static void put_title(struct man *m, struct slice arguments)
{
    struct slice name;
    struct slice section;
    if (next_argument(&arguments, &name) && next_argument(&arguments, &section)) {
        m->line.len = 0;
        clean(name, &m->line, NULL);
        buf_append_char(&m->line, '(');
        buf_append_slice(&m->line, section);
        buf_append_char(&m->line, ')');
        paragraph__warn_if_cut(m->paragraph.out, &m->line);
        markup_title(m->paragraph.out, buf_slice(&m->line));
    }
}

/* Adds the cells of a line. "T{" begins one of several lines, which "T}" ends. */
static void read_cells(struct man *m, char tab, struct slice *cells, size_t *len)
{
    struct slice rest = m->lines.line;
    size_t ends[COLUMNS_MAX];
    m->line.len = 0;
    for (*len = 0; *len < COLUMNS_MAX;) {
        const char *end = memchr(rest.data, tab, rest.len);
        struct slice cell = slice_make(rest.data,
                                       end == NULL ? rest.len : (size_t)(end - rest.data));
        rest = line_from(rest, cell.len + 1);
        if (slice_is(line_trim(cell), "T{")) {
            while (lines_next(&m->lines) && !line_begins(m->lines.line, "T}")) {
                clean(m->lines.line, &m->line, NULL);
                buf_append_char(&m->line, ' ');
            }
            rest = line_begins(m->lines.line, "T}") ? line_from(m->lines.line, 2)
                                                    : slice_make("", 0);
            end = rest.len > 0 && rest.data[0] == tab ? rest.data : NULL;
            rest = line_from(rest, 1);
        } else {
            clean(cell, &m->line, NULL);
        }
        ends[(*len)++] = m->line.len;
        if (end == NULL) {
            break;
        }
    }
    paragraph__warn_if_cut(m->paragraph.out, &m->line);
    for (size_t i = 0; i < *len; i++) {
        size_t begin = i == 0 ? 0 : ends[i - 1];
        cells[i] = slice_make(m->line.data + begin, ends[i] - begin);
    }
}

/* Between ".TS" and ".TE" stand options that end with ";", the columns' forms up to a dot, and
 * rows. */
static void put_table(struct man *m)
{
    struct slice cells[COLUMNS_MAX];
    size_t len;
    char tab = '\t';
    paragraph__end(&m->paragraph);
    while (lines_next(&m->lines) && !line_begins(m->lines.line, ".TE")) {
        struct slice line = line_trim(m->lines.line);
        const char *option = memmem(line.data, line.len, "tab(", 4);
        bool has_sign = option != NULL && line.data + line.len > option + 4 && isascii(option[4]);
        tab = has_sign ? option[4] : tab;
        if (line.len > 0 && line.data[line.len - 1] == '.') {
            break;
        }
    }
    markup_table_begin(m->paragraph.out, slice_make("", 0), NULL, 0);
    while (!line_begins(m->lines.line, ".TE") && lines_next(&m->lines)) {
        struct slice line = m->lines.line;
        bool is_text = line.len > 0 && line.data[0] != '.' && line.data[0] != '_' &&
                       line.data[0] != '=';
        if (is_text) {
            markup_line(m->paragraph.out, m->lines.number);
            read_cells(m, tab, cells, &len);
            markup_row(m->paragraph.out, cells, len);
        }
    }
    markup_table_end(m->paragraph.out);
}

/* Definitions of macros end with "..". */
static void skip_definition(struct man *m)
{
    while (lines_next(&m->lines) && !line_begins(m->lines.line, "..")) {
    }
}

static void put_heading(struct man *m, struct slice macro, struct slice arguments)
{
    unsigned level = line_is_one_of(macro, "SH Sh") ? 1 : 2;
    struct slice text = join_arguments(m, macro, arguments);
    end_standing(m);
    if (text.len == 0 && lines_next(&m->lines)) { /* it stands on the next line */
        text = m->lines.line;
    }
    paragraph__heading(&m->paragraph, level, text, m->lines.number);
}

/* ".IP term 4" and ".It Fl a" have the term of the item in them, ".TP" on the next line. */
static void begin_item(struct man *m, struct slice macro, struct slice arguments)
{
    struct slice term = slice_make("", 0);
    paragraph__end(&m->paragraph);
    paragraph__item(&m->paragraph, 1, slice_make("", 0));
    m->wants_term = line_is_one_of(macro, "TP TQ");
    if (slice_is(macro, "IP")) {
        (void)next_argument(&arguments, &term);
    } else if (slice_is(macro, "It")) {
        term = join_arguments(m, macro, arguments);
    }
    if (term.len > 0 && !line_begins(term, "\\(bu") && !slice_is(term, "-")) {
        put_text(m, term);
        buf_append_char(&m->paragraph.text, ':');
    }
}

static void end_paragraph(struct man *m)
{
    if (m->is_standing) {
        put_text(m, slice_make("", 0));
    } else {
        paragraph__end(&m->paragraph);
    }
}

/* For the program that sets the page. */
static const char unseen_macros[] = "br ad hy nh in ti ta ne ft if ie el nr ds ll pl so tr PD DT "
                                    "UC AT de1 als mso na Dd Os TE UE ME "
                                    "ce lf ss cs bp fam hw";

static void put_macro(struct man *m, struct slice line)
{
    struct slice rest = line_from(line, 1);
    rest = line_from(rest, line_indent(rest));
    size_t len = 0;
    while (len < rest.len && !line_has_blank(rest, len)) {
        len++;
    }
    struct slice macro = slice_make(rest.data, len);
    struct slice arguments = line_trim(line_from(rest, len));
    if (macro.len == 0 || macro.data[0] == '\\' || line_is_one_of(macro, unseen_macros)) {
        return; /* the second is a comment */
    }
    if (line_is_one_of(macro, "TH Dt")) {
        put_title(m, arguments);
    } else if (line_is_one_of(macro, "SH SS Sh Ss")) {
        put_heading(m, macro, arguments);
    } else if (line_is_one_of(macro, "PP P LP Pp sp HP RS RE Bl El")) {
        end_paragraph(m);
    } else if (line_is_one_of(macro, "TP TQ IP It")) {
        begin_item(m, macro, arguments);
    } else if (line_is_one_of(macro, "nf EX Bd DS")) {
        paragraph__end(&m->paragraph);
        m->is_standing = true;
        m->standing_line = m->lines.number + 1;
    } else if (line_is_one_of(macro, "fi EE Ed DE")) {
        end_standing(m);
    } else if (slice_is(macro, "TS")) {
        put_table(m);
    } else if (line_is_one_of(macro, "de ig am")) {
        skip_definition(m);
    } else {
        struct slice text = join_arguments(m, macro, arguments);
        if (text.len > 0) {
            put_text(m, text);
        }
    }
}

enum shoal_err kind__man(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct man m = { .lines = lines_of(bytes) };
    paragraph__init(&m.paragraph, out, clean, NULL);
    buf_init(&m.line, LINE_BYTES_MAX);
    buf_init(&m.standing, LINES_BYTES_MAX);
    while (lines_next(&m.lines)) {
        struct slice line = m.lines.line;
        if (line.len > 0 && (line.data[0] == '.' || line.data[0] == '\'')) {
            put_macro(&m, line);
        } else if (line_is_blank(line) && !m.is_standing) {
            paragraph__end(&m.paragraph);
        } else {
            put_text(&m, line);
        }
    }
    end_standing(&m);
    paragraph__end(&m.paragraph);
    buf_release(&m.standing);
    buf_release(&m.line);
    paragraph__release(&m.paragraph);
    return SHOAL_OK;
}
