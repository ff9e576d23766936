/* Settings. A line means something only with the section it stands in, so sections become headings:
 * "[server]" of INI and TOML, and in YAML the keys above longer blocks. The lines stand as they
 * are.
 */
#include "base/scan.h"
#include "extract/kind.h"

#define HEADINGS_MAX 6
#define LONG_VALUE_LINES 12 /* from here on a key of YAML is a heading */

/* Writes the lines from `begin` on that stand before `end`. */
static void put_lines(struct markup *out, const struct text_lines *begin, const char *end)
{
    markup_line(out, begin->number + 1);
    markup_lines(out, slice_make(begin->rest.data, (size_t)(end - begin->rest.data)));
}

/* --- INI, TOML -------------------------------------------------------------------------------- */

/* What stands between the brackets of "[server]" or "[[server]]"; empty when the line is another.
 */
static struct slice section_name(struct slice line)
{
    size_t end = line.len;
    while (end > 0 && line.data[end - 1] != ']') { /* a comment may follow */
        end--;
    }
    if (end < 3 || line.data[0] != '[' || memchr(line.data, '=', end) != NULL ||
        memchr(line.data, ',', end) != NULL ||
        (end < line.len && strchr("#; \t", line.data[end]) == NULL)) {
        return slice_make("", 0);
    }
    line = slice_make(line.data + 1, end - 2);
    bool is_double = line.len > 2 && line.data[0] == '[' && line.data[line.len - 1] == ']';
    return is_double ? slice_make(line.data + 1, line.len - 2) : line;
}

static bool is_comment(struct slice line)
{
    line = line_trim(line);
    return line.len > 0 && (line.data[0] == '#' || line.data[0] == ';');
}

enum shoal_err kind__ini(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct text_lines lines = lines_of(bytes);
    struct text_lines section = lines;  /* stands before the section under way */
    struct text_lines comments = lines; /* and here before the comments right above the line */
    markup_title_file(out);
    while (lines_next(&lines)) {
        if (is_comment(lines.line)) {
            continue;
        }
        struct slice name = section_name(lines.line);
        if (name.len > 0) {
            put_lines(out, &section, comments.rest.data);
            markup_line(out, comments.number + 1);
            markup_heading(out, 1, name);
            section = comments;
        }
        comments = lines;
    }
    put_lines(out, &section, bytes.data + bytes.len);
    return SHOAL_OK;
}

/* --- YAML ------------------------------------------------------------------------------------- */

/* "services" of "services:", a key whose value stands below it; empty when the line is another. */
static struct slice key_name(struct slice line)
{
    line = line_trim(line);
    const char *comment = memmem(line.data, line.len, " #", 2);
    line.len = comment == NULL ? line.len : (size_t)(comment - line.data);
    line = line_trim(line);
    bool is_key = line.len > 1 && line.data[line.len - 1] == ':' && line.data[0] != '#';
    line = is_key ? slice_make(line.data, line.len - 1) : slice_make("", 0);
    if (line.len > 2 && (line.data[0] == '"' || line.data[0] == '\'')) {
        line = slice_make(line.data + 1, line.len - 2);
    }
    return line;
}

/* Goes on to the end of what belongs to a key with this indent, and returns how many lines it has.
 * The items of a list may stand below their key without an indent. */
static size_t skip_value(struct text_lines *lines, size_t indent)
{
    size_t len = 0;
    for (struct text_lines next = *lines; lines_next(&next); len++) {
        struct slice line = next.line;
        size_t own = line_indent(line);
        bool is_inside = own > indent || line_is_blank(line) || line.data[own] == '#' ||
                         (own == indent && line.data[own] == '-');
        if (!is_inside) {
            break;
        }
        *lines = next;
    }
    return len;
}

/* Goes behind the next key of this depth with its value, or behind one line that is none. Gives the
 * key if its value is long; else an empty name. */
static struct slice next_key(struct text_lines *lines, struct text_lines *value)
{
    (void)lines_next(lines);
    *value = *lines;
    struct slice key = key_name(lines->line);
    if (key.len == 0) {
        return key;
    }
    struct text_lines end = *lines;
    bool is_long = skip_value(&end, line_indent(lines->line)) >= LONG_VALUE_LINES;
    *lines = end;
    return is_long ? key : slice_make("", 0);
}

/* Keys with long values become headings. The others come first, or they would stand under one. */
static void put_yaml(struct markup *out, struct text_lines lines, const char *end, unsigned level)
{
    struct text_lines begin = lines; /* of what is not written yet */
    struct text_lines value;
    for (struct text_lines at = lines; at.rest.data < end;) {
        struct text_lines before = at;
        if (next_key(&at, &value).len > 0) {
            put_lines(out, &begin, before.rest.data);
            begin = at;
        }
    }
    put_lines(out, &begin, end);
    while (lines.rest.data < end) {
        struct slice key = next_key(&lines, &value);
        if (key.len == 0) {
            continue;
        }
        markup_line(out, value.number);
        markup_heading(out, level, key);
        if (level < HEADINGS_MAX) {
            put_yaml(out, value, lines.rest.data, level + 1);
        } else {
            put_lines(out, &value, lines.rest.data);
        }
    }
}

enum shoal_err kind__yaml(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    markup_title_file(out);
    put_yaml(out, lines_of(bytes), bytes.data + bytes.len, 1);
    return SHOAL_OK;
}
