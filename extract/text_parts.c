#include "extract/text_parts.h"

#include "base/scan.h"
#include "extract/extract.h"

#include <assert.h>
#include <string.h>

/* Without an empty line a part ends between any two lines behind so many bytes. */
#define PATIENCE_BYTES (4u << 20)
#define SETTINGS_BYTES_MAX (64u << 10)

void text_parts__init(struct text_parts *t)
{
    *t = (struct text_parts){ .line = 1 };
    buf_init(&t->before, MARKUP_HEADING_BYTES_MAX);
    buf_init(&t->settings, SETTINGS_BYTES_MAX);
    buf_init(&t->fence, MARKUP_HEADING_BYTES_MAX);
    buf_init(&t->columns, MARKUP_COLUMNS_BYTES_MAX);
    for (size_t i = 0; i < TEXT_LEVELS; i++) {
        buf_init(&t->headings[i], MARKUP_HEADING_BYTES_MAX);
    }
}

void text_parts__release(struct text_parts *t)
{
    buf_release(&t->before);
    buf_release(&t->settings);
    buf_release(&t->fence);
    buf_release(&t->columns);
    for (size_t i = 0; i < TEXT_LEVELS; i++) {
        buf_release(&t->headings[i]);
    }
}

/* --- lines of Markdown ------------------------------------------------------------------------ */

static size_t run_of(struct slice line, char c)
{
    return line.len > 0 && line.data[0] == c ? line_run(line) : 0;
}

/* A line that is too long to be repeated is forgotten. */
static void keep(struct buf *b, const char *before, struct slice line)
{
    buf_reset(b);
    buf_append_str(b, before);
    buf_append_slice(b, line);
    if (buf_append_char(b, '\n') != SHOAL_OK) {
        buf_reset(b);
    }
}

static void set_heading(struct text_parts *t, size_t level, struct slice text)
{
    static const char marks[] = "######";
    for (size_t i = level - 1; i < TEXT_LEVELS; i++) {
        buf_reset(&t->headings[i]);
    }
    char before[TEXT_LEVELS + 2];
    memcpy(before, marks, level);
    before[level] = ' ';
    before[level + 1] = '\0';
    keep(&t->headings[level - 1], before, text);
}

/* Settings stand between two rules, the first of which is the first line of the file. True while
 * the line belongs to them. */
static bool is_setting(struct text_parts *t, struct slice line)
{
    bool is_rule = line.len == 3 && (line_has_only(line, "-") || line_has_only(line, "+"));
    if (t->line == 1 && is_rule) {
        t->settings_rule = line.data[0];
        keep(&t->settings, "", line);
        return true;
    }
    if (t->settings_rule == '\0') {
        return false;
    }
    buf_append_slice(&t->settings, line);
    if (buf_append_char(&t->settings, '\n') != SHOAL_OK) { /* too long: it was a mere rule */
        buf_reset(&t->settings);
        t->settings_rule = '\0';
    } else if (is_rule && line.data[0] == t->settings_rule) {
        t->settings_rule = '\0';
    }
    return true;
}

/* True while the line belongs to a block of code. */
static bool is_code(struct text_parts *t, struct slice line)
{
    char c = line.len > 0 && (line.data[0] == '`' || line.data[0] == '~') ? line.data[0] : '\0';
    size_t len = c == '\0' ? 0 : run_of(line, c);
    if (t->fence.len == 0) {
        bool opens = len >= 3 && (c == '~' || memchr(line.data + len, '`', line.len - len) == NULL);
        if (opens) {
            keep(&t->fence, "", line);
        }
        return opens;
    }
    if (len == line.len && len >= 3 && c == t->fence.data[0] &&
        len >= run_of(buf_slice(&t->fence), c)) {
        buf_reset(&t->fence);
    }
    return true;
}

/* Looks at a line that is about to be written: what will hold behind it? */
static void look_at(struct text_parts *t, struct slice whole_line)
{
    struct slice line = line_trim(whole_line);
    struct slice before = line_trim(buf_slice(&t->before));
    bool is_indented = whole_line.len > 4 && memcmp(whole_line.data, "    ", 4) == 0;
    if (is_setting(t, line) || is_code(t, line) || is_indented) {
        buf_reset(&t->before);
        return;
    }
    bool in_table = t->columns.len > 0;
    size_t marks = run_of(line, '#');
    bool has_bar = memchr(line.data, '|', line.len) != NULL;
    bool is_heading = marks > 0 && marks <= TEXT_LEVELS &&
                      (marks == line.len || line.data[marks] == ' ');
    bool is_underline = before.len > 0 && !in_table &&
                        (line_has_only(line, "=") || line_has_only(line, "-"));
    if (is_heading) {
        set_heading(t, marks, line_trim(slice_make(line.data + marks, line.len - marks)));
    } else if (is_underline) {
        set_heading(t, line.data[0] == '=' ? 1 : 2, before);
    } else if (before.len > 0 && !in_table && has_bar && line_has_only(line, "|-: \t")) {
        keep(&t->columns, "", before);
        buf_append_slice(&t->columns, line);
        buf_append_char(&t->columns, '\n');
    }
    if (is_heading || is_underline || !has_bar) {
        buf_reset(&t->columns);
    }
    keep(&t->before, "", is_heading || is_underline ? slice_make(NULL, 0) : line);
}

/* --- parts ------------------------------------------------------------------------------------ */

/* Lines from before. */
static void repeat(struct part_writer *p, const struct buf *lines)
{
    for (size_t i = 0; i < lines->len; i++) {
        assert(p->line > 1 || lines->data[i] != '\n'); /* the file has as many lines above */
        p->line -= lines->data[i] == '\n';
    }
    buf_append_slice(&p->text, buf_slice(lines));
}

static void cut(struct text_parts *t, struct part_writer *p)
{
    if (t->fence.len > 0) {
        struct slice fence = buf_slice(&t->fence);
        buf_append(&p->text, fence.data, run_of(fence, fence.data[0]));
        buf_append_char(&p->text, '\n');
    }
    part_writer__cut(p, false);
    p->line = t->line;
    for (struct text_lines l = lines_of(buf_slice(&t->settings)); lines_next(&l);) {
        if (l.number == 1 || l.rest.len == 0 || line_begins(l.line, "title")) {
            buf_append(&p->text, l.line.data, l.line.len + 1);
            p->line--;
        }
    }
    for (size_t i = 0; i < TEXT_LEVELS; i++) {
        repeat(p, &t->headings[i]);
    }
    repeat(p, &t->fence);
    repeat(p, &t->columns);
}

static void put_line(struct text_parts *t, struct part_writer *p, struct slice line)
{
    bool is_between = t->after_blank && t->fence.len == 0 && t->settings_rule == '\0';
    if ((part_writer__is_full(p) && is_between) || p->text.len >= PATIENCE_BYTES) {
        cut(t, p);
    }
    if (t->is_markdown) {
        look_at(t, line);
    }
    t->after_blank = line_trim(line).len == 0;
    buf_append_slice(&p->text, line);
}

void text_parts__put(struct text_parts *t, struct part_writer *p, struct slice text)
{
    while (text.len > 0 && p->failed == SHOAL_OK) {
        const char *newline = memchr(text.data, '\n', text.len);
        size_t len = newline == NULL ? text.len : (size_t)(newline - text.data) + 1;
        struct slice line = slice_make(text.data, len);
        text = slice_make(text.data + len, text.len - len);
        while (line.len > 0) { /* once, unless it is very long */
            put_line(t, p, part_writer__piece(&line, PARTS_PIECE_BYTES));
        }
        t->line++;
    }
}
