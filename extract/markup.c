#include "extract/markup.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/scan.h"
#include "extract/html_parts.h"
#include "extract/part_writer.h"
#include "extract/prose.h"
#include "extract/text_parts.h"
#include "extract/warnings.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define LEVELS 6
#define LISTS_MAX 8                 /* deeper items stand in the innermost of these */
#define OCR_PAGES 64                /* that a reader may be ahead of its blocks */
#define BOXES_BYTES_MAX (64u << 10) /* about 2,000; a longer block names its first ones */
#define HEAD_BYTES_MAX (64u << 10)

static const char html_type[] = "text/html";

struct markup_list {
    bool is_ordered;
    uint32_t next; /* number of the next item, if it is */
};

struct markup {
    const char *names[1 + MARKUP_INNER_MAX]; /* of the file and of the documents open within it */
    unsigned inner;                          /* how many these are */
    struct part_writer parts;
    struct text_parts lines; /* of plain text and Markdown */
    struct warnings warnings;

    /* What every part begins with. */
    struct buf head;             /* <title> and <meta> */
    struct buf headings[LEVELS]; /* escaped; empty: none holds */
    struct buf columns;          /* of the table under way: its name and columns */

    unsigned resumed_level; /* of a heading to write again before the next block; 0: none */

    struct markup_list lists[LISTS_MAX]; /* that are open, outermost first */
    size_t lists_len;
    bool is_within_item; /* the next paragraph or listing */
    bool is_in_table;

    uint32_t page;                 /* 0: not known */
    uint32_t ocr_pages[OCR_PAGES]; /* each at its number modulo OCR_PAGES */
    uint32_t line;
    bool is_place_new; /* the next element says page and line... */
    bool had_page;     /* ...even that they are not known, if they were */
    bool had_line;
    struct buf boxes; /* of the next block, as its attribute has them */
};

struct markup *markup_new(const char *name, markup_take *take, void *arg)
{
    struct markup *m = mem_calloc(1, sizeof(*m));
    if (m == NULL) {
        return NULL;
    }
    m->names[0] = name;
    part_writer__init(&m->parts, take, arg);
    text_parts__init(&m->lines);
    buf_init(&m->head, HEAD_BYTES_MAX);
    buf_init(&m->boxes, 2 * BOXES_BYTES_MAX);
    buf_init(&m->columns, MARKUP_COLUMNS_BYTES_MAX);
    for (size_t i = 0; i < LEVELS; i++) {
        buf_init(&m->headings[i], 5 * MARKUP_HEADING_BYTES_MAX);
    }
    return m;
}

void markup_free(struct markup *m)
{
    if (m == NULL) {
        return;
    }
    part_writer__release(&m->parts);
    text_parts__release(&m->lines);
    buf_release(&m->head);
    buf_release(&m->boxes);
    buf_release(&m->columns);
    for (size_t i = 0; i < LEVELS; i++) {
        buf_release(&m->headings[i]);
    }
    mem_free(m);
}

const char *markup_name(const struct markup *m)
{
    const char *name = m->names[m->inner];
    return name == NULL ? "" : name;
}

void markup_fail(struct markup *m, enum shoal_err rc)
{
    if (m->parts.failed == SHOAL_OK) {
        m->parts.failed = rc;
    }
}

bool markup_is_wanted(const struct markup *m)
{
    return m->parts.failed == SHOAL_OK;
}

void markup_warn_page(struct markup *m, uint32_t page, const char *text)
{
    const char *name = markup_name(m);
    warnings__add(&m->warnings,
                  m->inner == 0     ? ""
                  : name[0] != '\0' ? name
                                    : "an attachment",
                  page, text);
}

void markup_warn(struct markup *m, const char *format, ...)
{
    char text[EXTRACT_WARNING_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    markup_warn_page(m, 0, text);
}

/* --- text within elements --------------------------------------------------------------------- */

/* Bytes of what tells a terminal the colour of the text behind it; it begins with an escape. */
static size_t colour_len(struct slice text)
{
    size_t len = text.len > 1 && text.data[1] == '[' ? 2 : 1;
    while (len > 1 && len < text.len && (unsigned char)text.data[len] < '@') {
        len++;
    }
    return len > 1 && len < text.len && isascii(text.data[len]) ? len + 1 : 1;
}

/* newline: what stands for one. Control characters become blanks. */
static void put_escaped(struct buf *out, struct slice text, const char *newline)
{
    size_t begin = 0; /* of what is not written yet */
    for (size_t i = 0; i < text.len; i++) {
        const char *instead = NULL;
        switch (text.data[i]) {
        case '&': instead = "&amp;"; break;
        case '<': instead = "&lt;"; break;
        case '>': instead = "&gt;"; break;
        case '"': instead = "&quot;"; break;
        case '\n': instead = newline; break;
        case '\r': instead = ""; break;
        case '\t': break;
        case '\x1B': {
            buf_append(out, text.data + begin, i - begin);
            begin = i + colour_len(slice_make(text.data + i, text.len - i));
            i = begin - 1;
            break;
        }
        default: instead = (unsigned char)text.data[i] < ' ' ? " " : NULL;
        }
        if (instead != NULL) {
            buf_append(out, text.data + begin, i - begin);
            buf_append_str(out, instead);
            begin = i + 1;
        }
    }
    buf_append(out, text.data + begin, text.len - begin);
}

/* The text, or as much of it as a heading may have. */
static struct slice as_heading(struct slice text)
{
    text = line_trim(text);
    return part_writer__piece(&text, MARKUP_HEADING_BYTES_MAX);
}

/* --- elements --------------------------------------------------------------------------------- */

/* Without attributes: <tag>. The first element behind a new place says it. */
static void open_tag(struct markup *m, const char *tag)
{
    struct buf *out = &m->parts.text;
    buf_append_char(out, '<');
    buf_append_str(out, tag);
    if (m->is_place_new && (m->page != 0 || m->had_page)) {
        buf_printf(out, " data-page=\"%" PRIu32 "\"", m->page);
        m->had_page = m->page != 0;
        if (m->page != 0 && m->ocr_pages[m->page % OCR_PAGES] == m->page) {
            buf_append_str(out, " data-ocr=\"1\"");
        }
    }
    if (m->is_place_new && (m->line != 0 || m->had_line)) {
        buf_printf(out, " data-line=\"%" PRIu32 "\"", m->line);
        m->had_line = m->line != 0;
    }
    m->is_place_new = false;
    buf_append_char(out, '>');
}

static void open_block(struct markup *m, const char *tag)
{
    struct buf *out = &m->parts.text;
    open_tag(m, tag);
    if (m->boxes.len > 0 && out->failed == SHOAL_OK) {
        out->len--;
        buf_printf(out, " data-boxes=\"%.*s\">", (int)m->boxes.len, m->boxes.data);
    }
    buf_reset(&m->boxes);
}

static void put_element(struct markup *m, const char *tag, struct slice text, const char *end)
{
    open_block(m, tag);
    put_escaped(&m->parts.text, line_trim(text), "<br>");
    buf_append_str(&m->parts.text, end);
}

static void close_lists(struct markup *m, size_t left_open)
{
    while (m->lists_len > left_open) {
        m->lists_len--;
        buf_append_str(&m->parts.text, m->lists[m->lists_len].is_ordered ? "</ol>\n" : "</ul>\n");
    }
}

static void put_heading(struct markup *m, unsigned level)
{
    const char tag[] = { 'h', (char)('0' + level), '\0' };
    open_block(m, tag);
    buf_append_slice(&m->parts.text, buf_slice(&m->headings[level - 1]));
    buf_printf(&m->parts.text, "</%s>\n", tag);
}

/* Puts what holds at this place at the beginning of a part. */
static void begin_part(struct markup *m)
{
    assert(m->lists_len == 0); /* a list ends with its part */
    struct buf *out = &m->parts.text;
    m->is_place_new = true;
    m->had_line = m->had_line || m->page == 0; /* so that it is said, even if it is 0 */
    buf_append_slice(out, buf_slice(&m->head));
    for (unsigned i = 0; i < LEVELS; i++) {
        if (m->headings[i].len > 0) {
            const char tag[] = { 'h', (char)('1' + i), '\0' };
            open_tag(m, tag);
            buf_append_slice(out, buf_slice(&m->headings[i]));
            buf_printf(out, "</%s>\n", tag);
        }
    }
    if (m->is_in_table) {
        open_tag(m, "table");
        buf_append_slice(out, buf_slice(&m->columns));
    }
}

/* Every block but a row begins here, and a part ends here. */
static void begin_block(struct markup *m)
{
    assert(m->parts.type == NULL || m->parts.type == html_type);
    if (m->parts.type == NULL) {
        m->parts.type = html_type;
        begin_part(m);
    } else if (part_writer__is_full(&m->parts)) {
        close_lists(m, 0);
        part_writer__cut(&m->parts, false);
        begin_part(m);
    } else if (m->resumed_level > 0) {
        close_lists(m, 0);
        put_heading(m, m->resumed_level);
    }
    m->resumed_level = 0;
}

enum shoal_err markup_end(struct markup *m, struct errbuf *why)
{
    assert(!m->is_in_table && m->inner == 0);
    if (m->parts.type == NULL) {
        begin_block(m);
    }
    if (m->parts.type == html_type) {
        close_lists(m, 0);
    }
    warnings__print(&m->warnings, &m->parts.warnings);
    part_writer__cut(&m->parts, true);
    enum shoal_err rc = m->parts.failed;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the text cannot be taken: %s", err_text(rc));
}

/* --- about the document ----------------------------------------------------------------------- */

/* A document within the document has its name; and what has been written cannot be changed. */
static bool takes_about(const struct markup *m)
{
    return m->inner == 0 && m->parts.type == NULL;
}

void markup_title(struct markup *m, struct slice text)
{
    if (!takes_about(m) || line_is_blank(text)) {
        return;
    }
    buf_append_str(&m->head, "<title>");
    put_escaped(&m->head, as_heading(text), " ");
    buf_append_str(&m->head, "</title>\n");
}

void markup_title_file(struct markup *m)
{
    const char *name = markup_name(m);
    const char *begin = name + strlen(name);
    for (int slashes = 0; begin > name; begin--) {
        slashes += begin[-1] == '/';
        if (slashes > 2) {
            break;
        }
    }
    markup_title(m, slice_from_str(begin));
}

void markup_meta(struct markup *m, const char *name, struct slice text)
{
    if (!takes_about(m) || line_is_blank(text)) {
        return;
    }
    buf_printf(&m->head, "<meta name=\"%s\" content=\"", name);
    put_escaped(&m->head, as_heading(text), " ");
    buf_append_str(&m->head, "\">\n");
}

void markup_page(struct markup *m, uint32_t number)
{
    m->is_place_new = m->is_place_new || m->page != number;
    m->page = number;
    if (m->inner == 0 && number > m->parts.pages) {
        m->parts.pages = number;
    }
}

void markup_ocr_page(struct markup *m, uint32_t number)
{
    m->ocr_pages[number % OCR_PAGES] = number;
}

void markup_line(struct markup *m, uint32_t number)
{
    m->is_place_new = m->is_place_new || m->line != number;
    m->line = number;
}

static unsigned ten_thousandths(float part)
{
    return part > 1 ? 10000 : part > 0 ? (unsigned)(10000 * part + 0.5f) : 0;
}

void markup_box(struct markup *m, struct markup_box box)
{
    if (m->boxes.len < BOXES_BYTES_MAX) {
        buf_printf(&m->boxes, "%s%" PRIu32 " %u %u %u %u", m->boxes.len > 0 ? "," : "", box.page,
                   ten_thousandths(box.left), ten_thousandths(box.top), ten_thousandths(box.right),
                   ten_thousandths(box.bottom));
        if (box.end > 0) {
            buf_printf(&m->boxes, " %" PRIu32, box.end);
        }
    }
}

/* --- blocks ----------------------------------------------------------------------------------- */

/* Ends the headings from this level down, in this part and the next. Returns the level that it has
 * within the outermost document. */
static unsigned end_headings(struct markup *m, unsigned level)
{
    assert(level >= 1 && level <= LEVELS);
    level = level + m->inner < LEVELS ? level + m->inner : LEVELS;
    for (unsigned i = level - 1; i < LEVELS; i++) {
        buf_reset(&m->headings[i]);
    }
    m->resumed_level = 0;
    return level;
}

void markup_heading(struct markup *m, unsigned level, struct slice text)
{
    if (line_is_blank(text)) {
        return;
    }
    level = end_headings(m, level);
    begin_block(m);
    close_lists(m, 0);
    put_escaped(&m->headings[level - 1], as_heading(text), " ");
    put_heading(m, level);
}

void markup_heading_resume(struct markup *m, unsigned level, struct slice text)
{
    if (!line_is_blank(text)) {
        m->resumed_level = end_headings(m, level);
        put_escaped(&m->headings[m->resumed_level - 1], as_heading(text), " ");
    }
}

void markup_paragraph(struct markup *m, struct slice text)
{
    while (!line_is_blank(text)) {
        struct slice piece = part_writer__piece(&text, PARTS_PIECE_BYTES);
        begin_block(m);
        close_lists(m, m->is_within_item ? 1 : 0);
        put_element(m, "p", piece, "</p>\n");
    }
    m->is_within_item = false;
}

/* "12." or "12)" gives 12, all else 0. */
static uint32_t item_number(struct slice marker)
{
    uint32_t number = 0;
    size_t at = 0;
    while (at < marker.len && at < 6 && marker.data[at] >= '0' && marker.data[at] <= '9') {
        number = 10 * number + (uint32_t)(marker.data[at++] - '0');
    }
    bool is_end = at + 1 == marker.len && (marker.data[at] == '.' || marker.data[at] == ')');
    return is_end ? number : 0;
}

/* Opens and closes lists until the innermost is the one for the item. */
static void find_list(struct markup *m, size_t depth, uint32_t number)
{
    assert(depth > 0 && depth <= LISTS_MAX);
    close_lists(m, depth);
    if (m->lists_len == depth) {
        const struct markup_list *list = &m->lists[depth - 1];
        if (list->is_ordered != (number != 0) || (number != 0 && list->next != number)) {
            close_lists(m, depth - 1);
        }
    }
    while (m->lists_len < depth) {
        bool is_ordered = number != 0 && m->lists_len == depth - 1;
        m->lists[m->lists_len++] = (struct markup_list){ .is_ordered = is_ordered, .next = number };
        if (is_ordered && number > 1) {
            buf_printf(&m->parts.text, "<ol start=\"%" PRIu32 "\">", number);
        } else {
            buf_append_str(&m->parts.text, is_ordered ? "<ol>" : "<ul>");
        }
    }
    assert(m->lists_len == depth);
}

void markup_paragraphs(struct markup *m, struct buf *lines)
{
    for (struct text_lines l = lines_of(buf_slice(lines)); lines_next(&l);) {
        markup_paragraph(m, l.line);
    }
    buf_reset(lines);
}

void markup_item(struct markup *m, unsigned depth, struct slice marker, struct slice text)
{
    uint32_t number = item_number(marker);
    struct slice piece = part_writer__piece(&text, PARTS_PIECE_BYTES);
    assert(depth > 0);
    if (line_is_blank(piece)) {
        return;
    }
    begin_block(m);
    find_list(m, depth < LISTS_MAX ? depth : LISTS_MAX, number);
    m->lists[m->lists_len - 1].next++;
    open_block(m, "li");
    if (number == 0 && marker.len > 0) { /* "a)", "2.1": no list of HTML counts like that */
        put_escaped(&m->parts.text, as_heading(marker), " ");
        buf_append_char(&m->parts.text, ' ');
    }
    put_escaped(&m->parts.text, line_trim(piece), "<br>");
    buf_append_str(&m->parts.text, "</li>\n");
    markup_paragraph(m, text); /* what is left of a very long one */
}

void markup_lines(struct markup *m, struct slice text)
{
    while (text.len > 0 && (unsigned char)text.data[text.len - 1] <= ' ') {
        text.len--;
    }
    while (!line_is_blank(text)) {
        struct slice piece = part_writer__piece(&text, PARTS_PIECE_BYTES);
        begin_block(m);
        close_lists(m, m->is_within_item ? 1 : 0);
        open_block(m, "pre");
        buf_append_char(&m->parts.text, '\n'); /* the first one within <pre> does not count */
        put_escaped(&m->parts.text, piece, "\n");
        buf_append_str(&m->parts.text, "</pre>\n");
        if (m->line != 0 && text.len > 0) {
            uint32_t line = m->line;
            for (size_t i = 0; i < piece.len; i++) {
                line += piece.data[i] == '\n';
            }
            markup_line(m, line);
        }
    }
    m->is_within_item = false;
}

void markup_within_item(struct markup *m)
{
    m->is_within_item = true;
}

/* Says the place where there is no element of ours to say it. */
static void put_place(struct markup *m)
{
    if (m->is_place_new) {
        open_tag(m, "div");
        buf_append_str(&m->parts.text, "</div>");
    }
}

/* Each ends a part within HTML of the file's own. */
static void cut_html(void *arg)
{
    struct markup *m = arg;
    part_writer__cut(&m->parts, false);
    begin_part(m);
    put_place(m);
}

static void cut_web_page(void *arg)
{
    struct markup *m = arg;
    const size_t lines = lines_count_ends(buf_slice(&m->parts.text));
    part_writer__cut(&m->parts, false);
    m->parts.line += (uint32_t)lines;
}

static void put_html(struct markup *m, struct slice html, void (*cut)(void *arg))
{
    if (html.len > PARTS_PIECE_BYTES) {
        html_parts__put(&m->parts, html, cut, m);
    } else {
        buf_append_slice(&m->parts.text, html);
    }
    buf_append_char(&m->parts.text, '\n');
}

void markup_html(struct markup *m, struct slice html)
{
    begin_block(m);
    close_lists(m, 0);
    put_place(m);
    put_html(m, html, cut_html);
}

void markup_web_page(struct markup *m, struct slice html)
{
    if (m->inner > 0) {
        markup_html(m, html);
        return;
    }
    assert(m->parts.type == NULL);
    m->parts.type = html_type;
    put_html(m, html, cut_web_page);
}

/* --- tables ----------------------------------------------------------------------------------- */

void markup_table_begin(struct markup *m, struct slice name, const struct slice *columns,
                        size_t len)
{
    assert(!m->is_in_table);
    begin_block(m);
    close_lists(m, 0);
    buf_reset(&m->columns);
    if (!line_is_blank(name)) {
        buf_append_str(&m->columns, "<caption>");
        put_escaped(&m->columns, as_heading(name), " ");
        buf_append_str(&m->columns, "</caption>");
    }
    if (len > 0) {
        buf_append_str(&m->columns, "<thead><tr>");
        for (size_t i = 0; i < len; i++) {
            buf_append_str(&m->columns, "<th>");
            put_escaped(&m->columns, line_trim(columns[i]), " ");
        }
        buf_append_str(&m->columns, "</thead>");
    }
    buf_append_char(&m->columns, '\n');
    markup_fail(m, m->columns.failed);
    m->is_in_table = true;
    open_tag(m, "table");
    buf_append_slice(&m->parts.text, buf_slice(&m->columns));
}

/* A row longer than a piece: its cells become paragraphs between two tables. */
static void put_long_row(struct markup *m, const struct slice *cells, size_t len)
{
    m->is_in_table = false;
    buf_append_str(&m->parts.text, "</table>\n");
    for (size_t i = 0; i < len; i++) {
        markup_paragraph(m, cells[i]);
    }
    m->is_in_table = true;
    open_tag(m, "table");
    buf_append_slice(&m->parts.text, buf_slice(&m->columns));
}

void markup_row(struct markup *m, const struct slice *cells, size_t len)
{
    size_t bytes = 0;
    bool is_empty = true;
    assert(m->is_in_table);
    for (size_t i = 0; i < len; i++) {
        bytes += cells[i].len + strlen("<td>");
        is_empty = is_empty && line_is_blank(cells[i]);
    }
    if (is_empty) {
        return;
    }
    if (bytes > PARTS_PIECE_BYTES) {
        put_long_row(m, cells, len);
        return;
    }
    if (part_writer__is_full(&m->parts)) {
        buf_append_str(&m->parts.text, "</table>\n");
        part_writer__cut(&m->parts, false);
        begin_part(m);
    }
    open_block(m, "tr");
    for (size_t i = 0; i < len; i++) {
        buf_append_str(&m->parts.text, "<td>");
        put_escaped(&m->parts.text, line_trim(cells[i]), "<br>");
    }
    buf_append_char(&m->parts.text, '\n');
}

void markup_table_end(struct markup *m)
{
    assert(m->is_in_table);
    m->is_in_table = false;
    buf_append_str(&m->parts.text, "</table>\n");
}

/* --- plain text and Markdown ------------------------------------------------------------------ */

static void put_text(struct markup *m, const char *type, struct slice text)
{
    if (m->inner > 0) { /* within HTML */
        prose__put(m, text, "");
        return;
    }
    assert(m->parts.type == NULL || strcmp(m->parts.type, type) == 0);
    m->parts.type = type;
    text_parts__put(&m->lines, &m->parts, text);
}

void markup_plain(struct markup *m, struct slice text)
{
    put_text(m, "text/plain", text);
}

void markup_markdown(struct markup *m, struct slice text)
{
    m->lines.is_markdown = true;
    put_text(m, "text/markdown", text);
}

/* --- a document within the document ----------------------------------------------------------- */

bool markup_inner_begin(struct markup *m, const char *name)
{
    bool has_name = name != NULL && !line_is_blank(slice_from_str(name));
    if (m->inner == MARKUP_INNER_MAX) {
        return false;
    }
    markup_heading(m, 1, has_name ? slice_from_str(name) : SLICE_LIT("Attachment"));
    m->names[++m->inner] = name;
    memset(m->ocr_pages, 0, sizeof(m->ocr_pages));
    return true;
}

void markup_inner_end(struct markup *m)
{
    assert(m->inner > 0);
    if (m->is_in_table) { /* its converter failed there */
        markup_table_end(m);
    }
    m->inner--;
    memset(m->ocr_pages, 0, sizeof(m->ocr_pages));
    markup_page(m, 0);
    markup_line(m, 0);
}
