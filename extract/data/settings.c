/* Settings. A file is one block of code, byte for byte. A line means something only with the
 * section it stands in, so sections are its definitions: "[server]" of INI and TOML, and in YAML
 * the keys above longer blocks. */
#include "base/scan.h"
#include "extract/kind.h"

#define SECTIONS_BYTES_MAX (256u << 20)
#define LEVELS_MAX 6
#define LONG_VALUE_LINES 12 /* from here on a key of YAML is a section */

static void add_section(struct buf *sections, struct slice file, struct slice name,
                        const char *begin, const char *end)
{
    while (end > begin && (unsigned char)end[-1] <= ' ') {
        end--;
    }
    const struct code_definition d = { name, (size_t)(begin - file.data),
                                       (size_t)(end - file.data) };
    if (name.len > 0) {
        buf_append(sections, &d, sizeof(d));
    }
}

/* Releases the sections. */
static enum shoal_err put_file(struct markup *out, struct slice file, const char *language,
                               struct buf *sections)
{
    const enum shoal_err rc = sections->failed;
    markup_title_file(out);
    markup_line(out, 1);
    markup_code(out, file, slice_from_str(language), (const void *)sections->data,
                sections->len / sizeof(struct code_definition));
    buf_release(sections);
    return rc;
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
    struct buf sections;
    struct slice name = SLICE_LIT(""); /* of the section under way */
    const char *begin = bytes.data;
    const char *comments = bytes.data; /* those right above the line */
    buf_init(&sections, SECTIONS_BYTES_MAX);
    for (struct text_lines lines = lines_of(bytes); lines_next(&lines);) {
        const struct slice next = section_name(lines.line);
        if (next.len > 0) {
            add_section(&sections, bytes, name, begin, comments);
            name = next;
            begin = comments;
        }
        comments = is_comment(lines.line) ? comments : lines.rest.data;
    }
    add_section(&sections, bytes, name, begin, bytes.data + bytes.len);
    const bool is_toml = slice_is(slice_from_str(strrchr(markup_name(out), '.')), ".toml");
    return put_file(out, bytes, is_toml ? "toml" : "ini", &sections);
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

static void find_keys(struct buf *sections, struct slice file, struct text_lines lines,
                      const char *end, unsigned level)
{
    while (level <= LEVELS_MAX && lines.rest.data < end) {
        struct text_lines value;
        const struct slice key = next_key(&lines, &value);
        if (key.len > 0) {
            add_section(sections, file, key, value.line.data, lines.rest.data);
            find_keys(sections, file, value, lines.rest.data, level + 1);
        }
    }
}

enum shoal_err kind__yaml(struct slice bytes, struct markup *out, struct errbuf *why)
{
    (void)why;
    struct buf sections;
    buf_init(&sections, SECTIONS_BYTES_MAX);
    find_keys(&sections, bytes, lines_of(bytes), bytes.data + bytes.len, 1);
    return put_file(out, bytes, "yaml", &sections);
}
