#include "extract/html_parts.h"

#include "base/scan.h"
#include "base/scope.h"
#include "extract/extract.h"
#include "extract/html_scan.h"

#include <ctype.h>

#define OPEN_MAX 128 /* elements that are opened again; those within are not */
#define LEVELS 6
#define METAS_MAX 16
#define NAME_BYTES_MAX 16
#define VALUE_BYTES_MAX 2000 /* of an attribute; a longer one is a picture */
#define REPEATED_BYTES_MAX (16u << 10)
/* Without a block that begins, a part ends anywhere behind so many bytes. */
#define PATIENCE_BYTES (4u << 20)

struct tag {
    struct slice source; /* from "<" to ">" */
    char name[NAME_BYTES_MAX];
    bool is_end;
};

struct html_page {
    struct part_writer *parts;
    struct slice rest;
    struct tag open[OPEN_MAX]; /* outermost first */
    size_t open_len;
    struct slice styles;
    struct slice title; /* elements as they stand in the page */
    struct slice metas[METAS_MAX];
    size_t metas_len;
    struct slice headings[LEVELS];
    struct slice names;   /* the first row of the table under way, if it has names */
    const char *searched; /* up to here an end tag was looked for in vain */
};

static bool is_one_of(const char *name, const char *list)
{
    return line_is_one_of(slice_from_str(name), list);
}

/* Begins a block of text? A page can be cut before it. */
#define BLOCKS                                                                                \
    "p h1 h2 h3 h4 h5 h6 ul ol dl li dt dd table tr pre div section article main blockquote " \
    "figure details header footer nav aside"
/* Holds blocks, and so is opened again. */
#define HOLDERS                                                                               \
    "html body ul ol dl li dd table thead tbody tfoot tr td th pre div section article main " \
    "blockquote figure details header footer nav aside form"
/* What stands in them is no text. */
#define RAW "script style template svg"

/* --- reading ---------------------------------------------------------------------------------- */

/* Reads the tag that the rest begins with, and goes behind it. False when "<" begins none. */
static bool read_tag(struct html_page *page, struct tag *out)
{
    struct slice text = page->rest;
    size_t at = 1;
    *out = (struct tag){ .is_end = text.len > 1 && text.data[1] == '/' };
    at += out->is_end;
    for (size_t i = 0; at < text.len && i + 1 < NAME_BYTES_MAX; i++, at++) {
        if (!isalnum((unsigned char)text.data[at])) {
            break;
        }
        out->name[i] = (char)tolower((unsigned char)text.data[at]);
    }
    if (!isalpha((unsigned char)out->name[0])) {
        return false;
    }
    char quote = '\0';
    while (at < text.len && (quote != '\0' || text.data[at] != '>')) {
        char c = text.data[at++];
        if (quote != '\0') {
            quote = c == quote ? '\0' : quote;
        } else if ((c == '"' || c == '\'') && text.data[at - 2] == '=') {
            quote = c;
        }
    }
    at += at < text.len;
    out->source = slice_make(text.data, at);
    page->rest = line_from(text, at);
    return true;
}

/* Goes behind the end tag of an element, and returns what stands before it. */
static struct slice skip_element(struct html_page *page, const char *name)
{
    struct slice text = page->rest;
    const char *end = text.data + text.len;
    for (const char *at = text.data; (at = memchr(at, '<', (size_t)(end - at))) != NULL; at++) {
        struct slice tag = slice_make(at, (size_t)(end - at));
        if (tag.len > 2 && tag.data[1] == '/' && line_begins(line_from(tag, 2), name)) {
            const char *close = memchr(at, '>', tag.len);
            close = close == NULL ? end : close + 1;
            page->rest = slice_make(close, (size_t)(end - close));
            return slice_make(text.data, (size_t)(at - text.data));
        }
    }
    page->rest = slice_make(end, 0);
    return text;
}

static void skip_comment(struct html_page *page)
{
    const char *end = memmem(page->rest.data, page->rest.len, "-->", 3);
    page->rest = line_from(page->rest,
                           end == NULL ? page->rest.len : (size_t)(end - page->rest.data) + 3);
}

/* --- open elements ---------------------------------------------------------------------------- */

static bool is_heading(const struct tag *tag)
{
    return is_one_of(tag->name, "h1 h2 h3 h4 h5 h6");
}

/* Closes the innermost element with one of these names and all within it, unless one of `borders`
 * stands between. */
static void close_element(struct html_page *page, const char *names, const char *borders)
{
    for (size_t i = page->open_len; i > 0; i--) {
        if (is_one_of(page->open[i - 1].name, names)) {
            page->open_len = i - 1;
            return;
        }
        if (is_one_of(page->open[i - 1].name, borders)) {
            return;
        }
    }
}

/* Ends what a tag ends: its own element, or the item, cell or row before the one that begins. */
static void close_before(struct html_page *page, const struct tag *tag)
{
    if (tag->is_end) {
        bool is_table = strcmp(tag->name, "table") == 0;
        if (is_one_of(tag->name, HOLDERS)) {
            close_element(page, tag->name, is_table ? "" : "table");
        }
    } else if (strcmp(tag->name, "li") == 0) {
        close_element(page, "li", "ul ol table");
    } else if (is_one_of(tag->name, "td th")) {
        close_element(page, "td th", "tr table");
    } else if (strcmp(tag->name, "tr") == 0) {
        close_element(page, "tr", "table");
    } else if (is_one_of(tag->name, "thead tbody tfoot")) {
        close_element(page, "thead tbody tfoot", "table");
    } else if (is_heading(tag)) { /* as do the headings below it */
        for (size_t i = (size_t)(tag->name[1] - '1'); i < LEVELS; i++) {
            page->headings[i] = slice_make("", 0);
        }
    }
}

/* --- writing ---------------------------------------------------------------------------------- */

/* Without the values of attributes that are pictures. */
static void put_tag(struct buf *out, struct slice source)
{
    while (source.len > VALUE_BYTES_MAX) {
        const char *equals = memchr(source.data, '=', source.len);
        size_t at = equals == NULL ? source.len : (size_t)(equals - source.data) + 1;
        char quote = at < source.len ? source.data[at] : '\0';
        const char *end = quote == '"' || quote == '\''
                              ? memchr(source.data + at + 1, quote, source.len - at - 1)
                              : NULL;
        size_t len = end == NULL ? source.len - at : (size_t)(end - source.data) + 1 - at;
        bool is_picture = len > VALUE_BYTES_MAX;
        buf_append(out, source.data, is_picture ? at : at + len);
        buf_append_str(out, is_picture ? "\"\"" : "");
        buf_append_str(out, is_picture && end == NULL ? ">" : "");
        source = line_from(source, at + len);
    }
    buf_append_slice(out, source);
}

static void put_headings(struct html_page *page, struct buf *out)
{
    for (int i = 0; i < LEVELS; i++) {
        if (page->headings[i].len > 0) {
            buf_printf(out, "<h%d>", i + 1);
            buf_append_slice(out, page->headings[i]);
            buf_printf(out, "</h%d>\n", i + 1);
        }
    }
}

static void cut(struct html_page *page)
{
    struct buf *out = &page->parts->text;
    bool has_headings = false;
    const size_t lines = lines_count_ends(buf_slice(out));
    part_writer__cut(page->parts, false);
    page->parts->line += (uint32_t)lines;
    buf_append_slice(out, page->styles);
    buf_append_slice(out, page->title);
    for (size_t i = 0; i < page->metas_len; i++) {
        buf_append_slice(out, page->metas[i]);
    }
    for (size_t i = 0; i < page->open_len; i++) {
        const char *name = page->open[i].name;
        if (!has_headings && is_one_of(name, "ul ol dl table pre")) {
            put_headings(page, out);
            has_headings = true;
        }
        buf_append_slice(out, page->open[i].source);
        if (strcmp(name, "table") == 0) {
            buf_append_slice(out, page->names);
        }
    }
    if (!has_headings) {
        put_headings(page, out);
    }
    /* What is repeated stands before the line at which the part goes on with the page. */
    const size_t repeated = lines_count_ends(buf_slice(out));
    page->parts->line -= repeated < page->parts->line ? (uint32_t)repeated : 0;
}

/* A comment keeps the lines that were skipped since the rest was `before`, so that later ones keep
 * their numbers. */
static void put_skipped_lines(struct html_page *page, struct slice before)
{
    size_t lines = lines_count_ends(slice_make(before.data, before.len - page->rest.len));
    while (lines > 0 && page->parts->failed == SHOAL_OK) {
        if (page->parts->text.len >= PATIENCE_BYTES) {
            cut(page);
        }
        buf_append_str(&page->parts->text, "<!--");
        for (size_t i = 0; i < VALUE_BYTES_MAX && lines > 0; i++, lines--) {
            buf_append_char(&page->parts->text, '\n');
        }
        buf_append_str(&page->parts->text, "-->");
    }
}

static void put_text(struct html_page *page, struct slice text)
{
    while (text.len > 0 && page->parts->failed == SHOAL_OK) {
        if (page->parts->text.len >= PATIENCE_BYTES) {
            cut(page);
        }
        buf_append_slice(&page->parts->text, part_writer__piece(&text, PARTS_PIECE_BYTES));
    }
}

/* Keeps what later parts repeat of an element that begins with the tag just read. */
static void remember(struct html_page *page, const struct tag *tag)
{
    struct html_page ahead = *page;
    if (strcmp(tag->name, "table") == 0) {
        page->names = slice_make("", 0);
    } else if (strcmp(tag->name, "meta") == 0 && page->metas_len < METAS_MAX &&
               tag->source.len <= VALUE_BYTES_MAX) {
        page->metas[page->metas_len++] = tag->source;
    }
    if ((!is_heading(tag) && !is_one_of(tag->name, "title tr")) ||
        tag->source.data < page->searched) {
        return;
    }
    ahead.rest.len = ahead.rest.len < REPEATED_BYTES_MAX ? ahead.rest.len : REPEATED_BYTES_MAX;
    struct slice inner = skip_element(&ahead, tag->name);
    if (ahead.rest.len == 0) { /* too long, or without an end */
        page->searched = ahead.rest.data;
        return;
    }
    struct slice whole = lines_between(tag->source, slice_make(ahead.rest.data, 0));
    if (is_heading(tag)) {
        page->headings[tag->name[1] - '1'] = inner;
    } else if (strcmp(tag->name, "title") == 0) {
        page->title = page->title.len == 0 ? whole : page->title;
    } else if (memmem(inner.data, inner.len, "<th", 3) != NULL &&
               memmem(inner.data, inner.len, "<td", 3) == NULL) {
        page->names = whole;
    }
}

static void put_element(struct html_page *page, const struct tag *tag)
{
    if (!tag->is_end && is_one_of(tag->name, RAW)) {
        const struct slice before = { tag->source.data, tag->source.len + page->rest.len };
        (void)skip_element(page, tag->name);
        put_skipped_lines(page, before);
        return;
    }
    close_before(page, tag);
    if (!tag->is_end) {
        if (part_writer__is_full(page->parts) && is_one_of(tag->name, BLOCKS)) {
            cut(page);
        }
        if (page->open_len < OPEN_MAX && tag->source.len <= VALUE_BYTES_MAX &&
            is_one_of(tag->name, HOLDERS)) {
            page->open[page->open_len++] = *tag;
        }
        remember(page, tag);
    }
    put_tag(&page->parts->text, tag->source);
}

bool html_parts__put(struct part_writer *p, struct slice html)
{
    struct html_page page = { .parts = p, .rest = html };
    struct tag tag;
    if (html.len <= PARTS_PIECE_BYTES) {
        buf_append_slice(&p->text, html);
        return true;
    }
    SCOPED(buf_release) struct buf styles = buf_make(HTML_SCAN_STYLES_BYTES_MAX);
    html_scan__styles(html, NULL, NULL, &styles);
    page.styles = styles.failed == SHOAL_OK ? buf_slice(&styles) : SLICE_LIT("");
    buf_append_slice(&p->text, page.styles);
    while (page.rest.len > 0 && p->failed == SHOAL_OK) {
        const char *angle = memchr(page.rest.data, '<', page.rest.len);
        size_t len = angle == NULL ? page.rest.len : (size_t)(angle - page.rest.data);
        put_text(&page, slice_make(page.rest.data, len));
        page.rest = line_from(page.rest, len);
        if (angle == NULL) {
            break;
        }
        if (line_begins(page.rest, "<!--")) {
            const struct slice before = page.rest;
            skip_comment(&page);
            put_skipped_lines(&page, before);
        } else if (read_tag(&page, &tag)) {
            put_element(&page, &tag);
        } else {
            put_text(&page, slice_make(angle, 1));
            page.rest = line_from(page.rest, 1);
        }
    }
    return styles.failed == SHOAL_OK;
}
