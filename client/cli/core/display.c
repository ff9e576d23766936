#include "client/cli/core/display.h"

#include "base/scan.h"
#include "base/utf8.h"

#include <wchar.h>

/* --- characters and lines --------------------------------------------------------------------- */

struct shown_char {
    struct slice shown;
    size_t len; /* in the text */
    size_t width;
    bool is_blank, is_ideograph;
};

/* C0, DEL and C1; the separators of lines and the embeddings and overrides; the isolates. */
static bool is_control(uint32_t code)
{
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

static struct shown_char char_at(struct slice text, size_t at)
{
    const struct utf8_step s = utf8_step(text.data + at, text.len - at);
    if (s.kind != UTF8_CHAR) {
        return (
            struct shown_char){ .shown = SLICE_LIT(UTF8_REPLACEMENT), .len = s.len, .width = 1 };
    }
    if (s.code == ' ' || is_control(s.code)) {
        return (struct shown_char){
            .shown = SLICE_LIT(" "), .len = s.len, .width = 1, .is_blank = true
        };
    }
    const int width = wcwidth((wchar_t)s.code);
    return (struct shown_char){ .shown = slice_make(text.data + at, s.len),
                                .len = s.len,
                                .width = width < 0 ? 1 : (size_t)width,
                                .is_ideograph = utf8_is_ideograph(s.code) };
}

size_t display_width(struct slice text)
{
    size_t width = 0;
    for (size_t at = 0; at < text.len;) {
        const struct shown_char g = char_at(text, at);
        width += g.width;
        at += g.len;
    }
    return width;
}

size_t display_break(struct slice text, size_t from, size_t room, bool may_split)
{
    size_t end = from;
    size_t width = 0;
    struct shown_char before = { .is_blank = true };
    for (size_t at = from; at < text.len; at += before.len) {
        const struct shown_char g = char_at(text, at);
        if (!before.is_blank && (g.is_blank || g.is_ideograph || before.is_ideograph)) {
            end = at;
        }
        width += g.width;
        if (width > room && (end > from || !may_split)) {
            return end;
        }
        if (width > room) {
            return at > from ? at : at + g.len;
        }
        before = g;
    }
    return text.len;
}

size_t display_skip_blanks(struct slice text, size_t at)
{
    while (at < text.len && char_at(text, at).is_blank) {
        at += char_at(text, at).len;
    }
    return at;
}

/* --- printing --------------------------------------------------------------------------------- */

void display_style(enum terminal_style style)
{
    (void)fputs(terminal_style(stdout, style), stdout);
}

static void change_style(enum terminal_style *now, enum terminal_style wanted)
{
    if (*now != wanted && *now != STYLE_PLAIN) {
        display_style(STYLE_PLAIN);
    }
    if (*now != wanted && wanted != STYLE_PLAIN) {
        display_style(wanted);
    }
    *now = wanted;
}

static size_t put(const struct display_text *t, size_t from, size_t to, bool keeps_tabs)
{
    enum terminal_style now = STYLE_PLAIN;
    size_t width = 0;
    for (size_t at = from, mark = 0; at < to;) {
        const struct shown_char g = char_at(t->text, at);
        while (mark < t->marks_len && t->marks[mark].end <= at) {
            mark++;
        }
        const bool is_marked = mark < t->marks_len && t->marks[mark].begin <= at;
        change_style(&now, is_marked ? STYLE_MATCH : t->style);
        const bool is_tab = keeps_tabs && t->text.data[at] == '\t';
        (void)fwrite(is_tab ? "\t" : g.shown.data, 1, g.shown.len, stdout);
        width += g.width;
        at += g.len;
    }
    change_style(&now, STYLE_PLAIN);
    return width;
}

size_t display_put(const struct display_text *t, size_t from, size_t to)
{
    return put(t, from, to, false);
}

void display_put_code(const struct display_text *t)
{
    (void)put(t, 0, t->text.len, true);
}

size_t display_wrap(const struct display_text *t, size_t column, size_t indent)
{
    const size_t columns = terminal_columns(stdout);
    indent = indent < columns / 2 ? indent : columns / 2;
    for (size_t at = 0; at < t->text.len;) {
        const size_t room = column < columns ? columns - column : 0;
        const size_t end = display_break(t->text, at, room, column <= indent);
        column += display_put(t, at, end);
        at = display_skip_blanks(t->text, end);
        if (at < t->text.len) {
            printf("\n%*s", (int)indent, "");
            column = indent;
        } else if (end < at) {
            column = columns; /* The blank that did not fit must still part two words. */
        }
    }
    return column;
}
