/* People write what no parser of YAML accepts ("title: Larch: a manual"), so this reads entries and
 * not the language. An entry is a line with a key or a dash, and the lines indented below it. Its
 * value is a scalar, a list or an object in brackets, or entries again. A keyless line is text.
 *
 * Each property is written twice in one pass: as JSON with its types, and as words. */
#include "text/parse/front_matter.h"

#include "base/json/json.h"
#include "base/scan.h"
#include "text/clean.h"

#define FRONT_MATTER_BYTES_MAX (64u << 10)
#define WRITTEN_BYTES_MAX (16 * (size_t)FRONT_MATTER_BYTES_MAX)
#define DEPTH_MAX 8 /* A deeper value is a string. */

struct front_matter_reader {
    struct block_writer *out;
    bool has_body; /* Without one, the properties make the only passage. */
    bool is_toml;
    struct slice counted; /* the source up to the last property */
    uint32_t line;        /* of that property */
    struct slice name;    /* under which scalars go to metadata__put(); may be empty */
    struct buf json, words, scalar;
    struct json_writer w;
};

/* --- entries ---------------------------------------------------------------------------------- */

static bool is_long_quote(struct slice s)
{
    return line_begins(s, "\"\"\"") || line_begins(s, "'''");
}

/* Returns where the quoted text ends that `s` begins with, or 0. */
static size_t quoted_len(struct slice s)
{
    if (is_long_quote(s)) {
        const char *end = memmem(s.data + 3, s.len - 3, s.data, 3);
        return end == NULL ? 0 : (size_t)(end - s.data) + 3;
    }
    for (size_t at = 1; at < s.len && (s.data[0] == '"' || s.data[0] == '\''); at++) {
        if (line_begins(line_from(s, at), s.data[0] == '"' ? "\\" : "''")) {
            at++;
        } else if (s.data[at] == s.data[0]) {
            return at + 1;
        }
    }
    return 0;
}

/* Returns where the first comma or closing bracket stands outside quotes and brackets. */
static size_t element_len(struct slice s)
{
    size_t open = 0;
    for (size_t at = 0; at < s.len; at++) {
        const char c = s.data[at];
        if (open == 0 && (c == ',' || c == ']' || c == '}')) {
            return at;
        }
        open += (size_t)((c == '[' || c == '{') - (c == ']' || c == '}'));
        if (at == 0 || strchr(" \t\n[{,=", s.data[at - 1]) != NULL) {
            const size_t quoted = quoted_len(line_from(s, at));
            at += quoted - (quoted > 0);
        }
    }
    return s.len;
}

static bool is_item(struct slice s)
{
    return line_begins(s, "-") && (s.len == 1 || line_has_blank(s, 1));
}

/* Skips white space and comments. */
static struct slice skip_blanks(struct slice s)
{
    for (s = line_from(s, line_indent(s)); line_begins(s, "#"); s = line_from(s, line_indent(s))) {
        s = line_from(s, line_end(s, 0));
    }
    return s;
}

/* Splits "key: value", "key = value", or a table of TOML. False leaves the results as they are. */
static bool split_key(bool is_toml, struct slice entry, struct slice *key, struct slice *value)
{
    const size_t end = line_end(entry, 0);
    size_t at = is_toml && line_begins(entry, "[") ? end : quoted_len(entry);
    while (at < end && !line_begins(line_from(entry, at), is_toml ? "=" : " = ") &&
           !(entry.data[at] == ':' && (at + 1 == end || line_has_blank(entry, at + 1)))) {
        at++;
    }
    const bool is_bracket = line_begins(entry, "[") || line_begins(entry, "{");
    if (at == 0 || is_item(entry) || (is_bracket ? !is_toml : at >= end)) {
        return false;
    }
    *key = line_strip(slice_make(entry.data, at), " \t\r\"'[]");
    *value = line_from(entry, at >= end ? at : at + 1 + (entry.data[at] == ' '));
    return true;
}

/* Takes an entry off *rest, which begins with one and lies behind a newline of the source. */
static struct slice take_entry(bool is_toml, struct slice *rest)
{
    const struct slice all = *rest;
    const bool is_table = is_toml && all.data[0] == '[';
    struct slice key;
    struct slice value;
    size_t column = 0;
    size_t end = 0;
    while (*(all.data - column - 1) != '\n') {
        column++;
    }
    if (!is_table && split_key(is_toml, all, &key, &value) && is_long_quote(line_trim(value))) {
        end = (size_t)(line_trim(value).data - all.data) + quoted_len(line_trim(value));
    }
    for (end = line_end(all, end); end < all.len; end = line_end(all, end + 1)) {
        const struct slice line = line_from(slice_make(all.data, line_end(all, end + 1)), end + 1);
        const struct slice words = skip_blanks(line);
        const bool is_below = line_indent(line) > column || words.len == 0 ||
                              strchr(is_toml ? "]}\"'" : "]}", words.data[0]) != NULL ||
                              (is_item(words) && !is_item(all));
        if (is_table ? line_begins(line, "[") : !is_below) {
            break;
        }
    }
    *rest = skip_blanks(line_from(all, end));
    return slice_make(all.data, end);
}

/* --- values ----------------------------------------------------------------------------------- */

static void put_words(struct front_matter_reader *r, struct slice text)
{
    if (r->words.len > 0 && !line_ends_with_any(buf_slice(&r->words), " ")) {
        buf_append_str(&r->words, ", ");
    }
    clean_line(line_begins(text, "[[") ? line_strip(text, "[]") : text, &r->words);
}

/* A scalar without quotes is a number or a boolean if it is one in JSON. So 007 stays a string, as
 * a date does, which filters compare as such. */
static void put_scalar(struct front_matter_reader *r, struct slice text, bool is_plain)
{
    static const char *const booleans[] = { "true", "false" };
    struct json_doc *doc = NULL;
    r->scalar.len = 0;
    clean_line(text, &r->scalar);
    text = buf_slice(&r->scalar);
    if (is_plain && (text.len == 0 || line_is_one_of(text, "null ~"))) {
        json_put_null(&r->w);
        return;
    }
    if (is_plain && WORD_IS_AMONG(text, booleans)) {
        json_put_bool(&r->w, line_begins(text, "t"));
    } else if (is_plain && text.len < SLICE_DECIMAL_MAX && line_has_only(text, "-.0123456789") &&
               json_parse(text, &doc, NULL) == SHOAL_OK) {
        json_put_raw(&r->w, text);
    } else {
        json_put_string(&r->w, text);
    }
    json_free(doc);
    metadata__put(&r->out->metadata, r->name, text);
    /* Sites list a page's addresses and pictures by the dozen, and they answer nothing. */
    const bool is_path = line_begins(text, "/") && memchr(text.data, ' ', text.len) == NULL;
    if (text.len > 0 && (!is_path || slice_is(r->name, "title"))) {
        put_words(r, text);
    }
}

/* Escapes between double quotes are those of JSON. Between single ones two stand for one. */
static void put_quoted(struct front_matter_reader *r, struct slice quoted)
{
    const size_t mark = is_long_quote(quoted) ? 3 : 1;
    struct json_doc *doc = NULL;
    struct slice value = slice_make(quoted.data + mark, quoted.len - 2 * mark);
    struct buf single;
    buf_init(&single, quoted.len);
    if (quoted.data[0] == '"' && json_parse(quoted, &doc, NULL) == SHOAL_OK) {
        json_string(json_root(doc), &value);
    } else if (quoted.data[0] == '\'') {
        for (size_t i = 0; i < value.len; i++) {
            buf_append_char(&single, value.data[i]);
            i += line_begins(line_from(value, i), "''");
        }
        value = buf_slice(&single);
    }
    put_scalar(r, value, false);
    r->json.failed = r->json.failed != SHOAL_OK ? r->json.failed : single.failed;
    buf_release(&single);
    json_free(doc);
}

static void put_value(struct front_matter_reader *r, struct slice value, bool may_nest);

/* Of an object only the member "name" is an author. */
static void put_member(struct front_matter_reader *r, struct slice entry)
{
    const struct slice name = r->name;
    struct slice value = SLICE_LIT("");
    (void)split_key(r->is_toml, entry, &entry, &value);
    json_key_slice(&r->w, entry);
    put_words(r, entry);
    buf_append_char(&r->words, ' ');
    r->name.len = slice_is(entry, "name") ? name.len : 0;
    put_value(r, value, false);
    r->name = name;
}

/* Writes entries, or what stands between two brackets. */
static void put_several(struct front_matter_reader *r, struct slice rest, bool is_list,
                        bool has_commas)
{
    (is_list ? json_begin_array : json_begin_object)(&r->w);
    while (rest.len > 0) {
        const struct slice one = has_commas ? slice_make(rest.data, element_len(rest))
                                            : take_entry(r->is_toml, &rest);
        rest = skip_blanks(line_from(rest, has_commas ? one.len + 1 : 0));
        if (is_list) {
            put_value(r, line_from(one, is_item(one)), !has_commas);
        } else {
            put_member(r, one);
        }
    }
    (is_list ? json_end_array : json_end_object)(&r->w);
}

static struct slice without_comment(struct slice text, size_t from)
{
    for (size_t at = from; at + 1 < text.len; at++) {
        if (line_has_blank(text, at) && text.data[at + 1] == '#') {
            return line_trim(slice_make(text.data, at));
        }
    }
    return text;
}

/* Entries begin on a line of their own, or with `may_nest` at once, as they do behind a dash. */
static void put_value(struct front_matter_reader *r, struct slice value, bool may_nest)
{
    struct slice key;
    const struct slice text = line_trim(skip_blanks(value));
    const struct slice plain = without_comment(text, quoted_len(text));
    const bool has_room = text.len > 0 && r->w.depth < DEPTH_MAX;
    const bool is_link = line_begins(text, "[[") && !r->is_toml;
    const struct slice whole = line_ends_with_any(text, "]}") ? text : plain;
    may_nest = has_room && (may_nest || text.data > value.data + line_end(value, 0));
    if (has_room && (text.data[0] == '[' || text.data[0] == '{') && !is_link &&
        !line_begins(text, "{{") && line_ends_with_any(whole, "]}")) {
        put_several(r, skip_blanks(slice_make(whole.data + 1, whole.len - 2)), text.data[0] == '[',
                    true);
    } else if (may_nest && (is_item(text) || split_key(r->is_toml, text, &key, &value))) {
        put_several(r, text, is_item(text), false);
    } else if (line_is_one_of(line_trim(slice_make(plain.data, line_end(plain, 0))),
                              "| |- |+ |2 > >- >+ >2")) {
        put_scalar(r, line_from(text, line_end(text, 0)), false);
    } else if (plain.len > 0 && quoted_len(plain) == plain.len) {
        put_quoted(r, plain);
    } else {
        put_scalar(r, plain, true);
    }
}

/* --- properties ------------------------------------------------------------------------------- */

static void put_property(struct front_matter_reader *r, struct slice key, struct slice value)
{
    r->name = key;
    r->json.len = 0;
    r->words.len = 0;
    json_writer_init(&r->w, &r->json);
    (key.len > 0 ? put_value : put_scalar)(r, value, false);
    const struct slice words = line_trim(buf_slice(&r->words));
    if (slice_is(key, "title") && r->out->title.len == 0) {
        block_writer_title(r->out, words);
        return;
    }
    r->scalar.len = 0;
    clean_line(key, &r->scalar);
    metadata__property(&r->out->metadata, buf_slice(&r->scalar), buf_slice(&r->json));
    /* A flag or a number is for filters, and is text only if the metadata may lack it. */
    const bool is_setting = r->has_body && key.len > 0 && r->json.len > 0 &&
                            r->out->metadata.properties_left_out == 0 &&
                            strchr("\"[{", r->json.data[0]) == NULL;
    if (words.len > 0 && !is_setting) {
        const struct written_paragraph p = { .name = buf_slice(&r->scalar),
                                             .text = words,
                                             .place = { .line = r->line } };
        block_writer_paragraph(r->out, &p);
    }
}

static void put_properties(struct front_matter_reader *r, struct slice rest)
{
    while (rest.len > 0) {
        if (line_begins(rest, "[taxonomies]")) { /* Zola's tags are in a table of their own. */
            rest = skip_blanks(line_from(rest, line_end(rest, 0)));
            continue;
        }
        struct slice key = SLICE_LIT("");
        struct slice value = take_entry(r->is_toml, &rest);
        for (; r->counted.data + r->counted.len < value.data; r->counted.len++) {
            r->line += r->counted.data[r->counted.len] == '\n';
        }
        (void)split_key(r->is_toml, value, &key, &value);
        put_property(r, key, value);
    }
}

/* Moves to the line that ends the front matter. */
static bool find_end(struct text_lines *lines, struct slice mark)
{
    while (lines_next(lines) && (size_t)(lines->line.data - mark.data) <= FRONT_MATTER_BYTES_MAX) {
        const struct slice line = line_trim(lines->line);
        if (slice_equal(line, mark) || (mark.data[0] == '-' && slice_is(line, "..."))) {
            return true;
        }
    }
    return false;
}

struct slice front_matter__take(struct slice source, struct block_writer *o)
{
    struct text_lines lines = lines_of(source);
    struct slice key;
    struct slice value;
    (void)lines_next(&lines);
    const struct slice mark = line_trim(lines.line);
    const char *begin = lines.rest.data;
    if (!line_is_one_of(mark, "--- +++") || !find_end(&lines, mark)) {
        return source;
    }
    struct front_matter_reader r = {
        .out = o, .is_toml = mark.data[0] == '+', .counted = { source.data, 0 }, .line = 1
    };
    const struct slice text = skip_blanks(slice_make(begin, (size_t)(lines.line.data - begin)));
    /* Behind an empty line or a heading, words before a colon are prose between two rules. */
    if (lines.number > 2 && (!split_key(r.is_toml, text, &key, &value) ||
                             (text.data != begin && memchr(key.data, ' ', key.len) != NULL))) {
        return source;
    }
    struct buf *const bufs[] = { &r.json, &r.words, &r.scalar };
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        buf_init(bufs[i], WRITTEN_BYTES_MAX);
    }
    r.has_body = !line_is_blank(lines.rest);
    put_properties(&r, text);
    for (size_t i = 0; i < sizeof(bufs) / sizeof(bufs[0]); i++) {
        o->failed = o->failed != SHOAL_OK ? o->failed : bufs[i]->failed;
        buf_release(bufs[i]);
    }
    if (o->text.len == 0 && line_is_blank(lines.rest)) { /* or no passage would have the title */
        block_writer_paragraph(o, &(struct written_paragraph){ .text = buf_slice(&o->title) });
    }
    o->lines_before = lines.number - 1; /* The rest begins with the end of the last one. */
    return line_from(source, (size_t)(lines.line.data - source.data) + lines.line.len);
}
