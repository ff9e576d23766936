#include "extract/markup.h"

#include "base/mem.h"
#include "base/scan.h"
#include "base/utf8.h"
#include "extract/html_parts.h"
#include "extract/inner_text.h"
#include "extract/text_parts.h"
#include "extract/warnings.h"
#include "text/clean.h"
#include "text/encoded.h"
#include "text/parse/html.h"
#include "text/parse/table_writer.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define LISTS_MAX 8  /* deeper items stand in the innermost of these */
#define OCR_PAGES 64 /* that a reader may be ahead of its blocks */
#define SCRATCH_BYTES_MAX (512u << 20)

static const char blocks_type[] = DOCUMENT_BLOCKS_TYPE;

struct markup {
    const char *names[1 + MARKUP_INNER_MAX]; /* of the file and of the documents open within it */
    unsigned inner;                          /* how many these are */
    struct part_writer parts;
    struct parted_blocks blocks;
    struct text_parts lines; /* of plain text and Markdown */
    struct warnings warnings;

    struct buf inner_title; /* is written before the next block, unless that says the same */
    unsigned resumed_level; /* of a heading to write again before the next block; 0: none */

    /* The open lists, outermost first, as the numbers of their next items; 0: it has bullets. */
    uint32_t lists[LISTS_MAX];
    size_t lists_len;
    bool is_within_item; /* the next paragraph or listing */
    bool is_pasted;
    struct table_writer *table; /* NULL: none is open */
    struct buf long_rows;       /* of that table, whose cells follow it as paragraphs */
    uint32_t table_keys;

    uint32_t ocr_pages[OCR_PAGES];                   /* each at its number modulo OCR_PAGES */
    struct page_box boxes[DOCUMENT_BLOCK_BOXES_MAX]; /* the first ones of the next block */
    size_t boxes_len;

    /* Scratch. It is emptied by setting len, so that a failure stays known. */
    struct buf raw, text, array;
};

struct markup *markup_new(const char *name, markup_take *take, void *arg)
{
    struct markup *m = mem_calloc(1, sizeof(*m));
    if (m == NULL) {
        return NULL;
    }
    m->names[0] = name;
    part_writer__init(&m->parts, take, arg);
    block_parts__init(&m->blocks, &m->parts);
    text_parts__init(&m->lines);
    buf_init(&m->long_rows, SCRATCH_BYTES_MAX);
    buf_init(&m->inner_title, DOCUMENT_TITLE_BYTES_MAX);
    buf_init(&m->raw, SCRATCH_BYTES_MAX);
    buf_init(&m->text, SCRATCH_BYTES_MAX);
    buf_init(&m->array, SCRATCH_BYTES_MAX);
    return m;
}

void markup_free(struct markup *m)
{
    if (m == NULL) {
        return;
    }
    m->blocks.writer.failed = m->parts.failed = SHOAL_ECANCELED;
    table_writer_close(m->table);
    part_writer__release(&m->parts);
    block_parts__release(&m->blocks);
    text_parts__release(&m->lines);
    buf_release(&m->long_rows);
    buf_release(&m->inner_title);
    buf_release(&m->raw);
    buf_release(&m->text);
    buf_release(&m->array);
    mem_free(m);
}

enum shoal_err markup_end(struct markup *m, struct errbuf *why)
{
    assert(m->table == NULL && m->inner == 0);
    markup_fail(m, m->raw.failed);
    markup_fail(m, m->text.failed);
    warnings__print(&m->warnings, &m->parts.warnings);
    m->parts.type = m->parts.type == NULL ? blocks_type : m->parts.type;
    if (m->parts.type == blocks_type) {
        block_parts__cut(&m->blocks, true);
    } else {
        part_writer__cut(&m->parts, true);
    }
    enum shoal_err rc = m->parts.failed;
    return rc == SHOAL_OK ? rc : err_set(why, rc, "the text cannot be taken: %s", err_text(rc));
}

const char *markup_name(const struct markup *m)
{
    const char *name = m->names[m->inner];
    return name == NULL ? "" : name;
}

void markup_fail(struct markup *m, enum shoal_err rc)
{
    part_writer__fail(&m->parts, rc);
}

bool markup_is_wanted(const struct markup *m)
{
    return m->parts.failed == SHOAL_OK && m->blocks.writer.failed == SHOAL_OK;
}

void markup_warn_page(struct markup *m, uint32_t page, const char *text)
{
    const char *name = markup_name(m);
    char of_picture[EXTRACT_WARNING_BYTES_MAX];
    if (m->is_pasted) {
        (void)snprintf(of_picture, sizeof(of_picture), "a picture: %s", text);
        text = of_picture;
        page = m->blocks.place.page;
    }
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

/* The result is m->text. */
static struct slice as_line(struct markup *m, struct slice text)
{
    m->text.len = 0;
    clean_line(clean_colours(text, &m->raw), &m->text);
    return buf_slice(&m->text);
}

/* --- about the document ----------------------------------------------------------------------- */

/* A document within the document has its name. */
static bool takes_about(const struct markup *m)
{
    return m->inner == 0 && !m->is_pasted;
}

static void drop_title_if_said(struct markup *m, struct slice text)
{
    if (slice_equal(buf_slice(&m->inner_title), line_trim(text))) {
        m->inner_title.len = 0;
    }
}

void markup_title(struct markup *m, struct slice text)
{
    struct buf *title = m->inner > 0 ? &m->inner_title : &m->blocks.writer.title;
    if (m->is_pasted || title->len > 0) {
        return;
    }
    text = as_line(m, text);
    markup_fail(m, buf_append(title, text.data, utf8_cut(text, DOCUMENT_TITLE_BYTES_MAX)));
    drop_title_if_said(m, slice_from_str(markup_name(m)));
    if (text.len > DOCUMENT_TITLE_BYTES_MAX) {
        markup_warn(m, "its title is cut after %d bytes", DOCUMENT_TITLE_BYTES_MAX);
    }
}

void markup_subject(struct markup *m, struct slice text)
{
    markup_title(m, text);
    if (takes_about(m) && !line_is_blank(text)) {
        markup_labelled(m, SLICE_LIT("Subject"), text);
    }
}

void markup_title_file(struct markup *m)
{
    const char *name = markup_name(m);
    const char *begin = name + strlen(name);
    for (int slashes = 0; begin > name && (begin[-1] != '/' || ++slashes <= 2);) {
        begin--;
    }
    if (m->inner == 0) {
        markup_title(m, slice_from_str(begin));
    }
}

void markup_untitled(struct markup *m)
{
    m->blocks.writer.is_untitled = m->blocks.writer.is_untitled || takes_about(m);
}

void markup_meta(struct markup *m, const char *name, struct slice text)
{
    if (takes_about(m) && m->parts.type == NULL) {
        block_writer_meta(&m->blocks.writer, slice_from_str(name), as_line(m, text));
    }
}

void markup_page(struct markup *m, uint32_t number)
{
    if (m->is_pasted) {
        return;
    }
    m->blocks.place.page = number;
    m->blocks.place.is_ocr = number != 0 && m->ocr_pages[number % OCR_PAGES] == number;
    if (m->inner == 0 && number > m->parts.pages) {
        m->parts.pages = number;
    }
}

void markup_ocr_page(struct markup *m, uint32_t number)
{
    if (!m->is_pasted) {
        m->ocr_pages[number % OCR_PAGES] = number;
        markup_page(m, m->blocks.place.page);
    }
}

void markup_line(struct markup *m, uint32_t number)
{
    m->blocks.place.line = number;
}

static uint16_t box_units(float part)
{
    return part > 1 ? PAGE_BOX_UNITS : part > 0 ? (uint16_t)lroundf(PAGE_BOX_UNITS * part) : 0;
}

void markup_box(struct markup *m, struct markup_box box)
{
    const uint32_t before = m->boxes_len == 0 ? 0 : m->boxes[m->boxes_len - 1].end;
    const struct page_box made = { box.page,
                                   box_units(box.left),
                                   box_units(box.top),
                                   box_units(box.right),
                                   box_units(box.bottom),
                                   box.end > before ? box.end : before + 1 };
    if (m->boxes_len < DOCUMENT_BLOCK_BOXES_MAX && !m->is_pasted && made.page > 0 &&
        page_box_is_valid(made)) {
        m->boxes[m->boxes_len++] = made;
    }
}

/* Returns the place of the block that has begun, which takes the boxes. */
static struct place take_place(struct markup *m)
{
    struct place place = m->blocks.place;
    for (size_t i = 0; i < m->boxes_len; i++) {
        block_writer_box(&m->blocks.writer, m->boxes[i], &place);
    }
    m->boxes_len = 0;
    return place;
}

/* --- blocks ----------------------------------------------------------------------------------- */

/* An open list always has an open item. */
static void open_list(struct markup *m)
{
    block_writer_list(&m->blocks.writer);
    block_writer_item(&m->blocks.writer, ITEM_UNMARKED);
}

static void close_lists(struct markup *m, size_t left_open)
{
    for (; m->lists_len > left_open; m->lists_len--) {
        block_writer_close(&m->blocks.writer);
        block_writer_close(&m->blocks.writer);
    }
}

static void put_heading(struct markup *m, unsigned level, struct place place)
{
    block_writer_place(&m->blocks.writer, 0, place);
    block_writer_heading(&m->blocks.writer, level, buf_slice(&m->blocks.headings[level - 1]));
}

/* Every block but a row begins here, within so many lists at most. A part ends here. */
static void begin_block(struct markup *m, size_t lists)
{
    assert(m->parts.type == NULL || m->parts.type == blocks_type);
    m->parts.type = blocks_type;
    if (m->table != NULL) {
        markup_table_end(m);
    }
    close_lists(m, m->resumed_level > 0 ? 0 : lists);
    if (m->resumed_level > 0) {
        put_heading(m, m->resumed_level, m->blocks.place);
        m->resumed_level = 0;
    } else if (block_parts__is_full(&m->blocks)) {
        block_parts__cut(&m->blocks, false);
        m->blocks.writer.repeats = true;
        for (size_t i = 0; i < m->lists_len; i++) {
            open_list(m);
        }
        m->blocks.writer.repeats = false;
    }
    block_writer_paragraph(&m->blocks.writer,
                           &(struct written_paragraph){ .text = buf_slice(&m->inner_title),
                                                        .place = m->blocks.place });
    m->inner_title.len = 0;
}

/* Returns the level that a heading has within the outermost document. */
static unsigned outer_level(const struct markup *m, unsigned level)
{
    assert(level >= 1 && level <= DOCUMENT_LEVELS);
    return level + m->inner < DOCUMENT_LEVELS ? level + m->inner : DOCUMENT_LEVELS;
}

void markup_heading(struct markup *m, unsigned level, struct slice text)
{
    text = line_trim(text);
    if (text.len > 0 && !m->is_pasted) {
        drop_title_if_said(m, text);
        level = outer_level(m, level);
        m->resumed_level = 0;
        begin_block(m, 0);
        block_parts__set_heading(&m->blocks, level,
                                 as_line(m, part_writer__piece(&text, MARKUP_HEADING_BYTES_MAX)));
        put_heading(m, level, take_place(m));
    }
    markup_paragraph(m, text);
}

void markup_style(struct markup *m, uint32_t style, bool is_guessed)
{
    if (is_guessed) {
        block_writer_guessed(&m->blocks.writer, true);
    }
    block_writer_style(&m->blocks.writer, style);
}

void markup_heading_resume(struct markup *m, unsigned level, struct slice text)
{
    if (!line_is_blank(text)) {
        m->resumed_level = outer_level(m, level);
        block_parts__set_heading(&m->blocks, m->resumed_level, as_line(m, text));
    }
}

/* Writes paragraphs. m->text has what the first one begins with: so many bytes of its name, and a
 * marker. */
static void put_words(struct markup *m, size_t name_len, struct slice text)
{
    struct written_paragraph p = { .place = take_place(m) };
    for (struct text_lines l = lines_of(line_trim(clean_colours(text, &m->raw))); l.rest.len > 0;) {
        clean_paragraph(&l, &m->text);
        p.name = buf_part(&m->text, 0, name_len);
        p.text = line_trim(line_from(buf_slice(&m->text), name_len));
        if (p.text.len == 0) {
            p.text = p.name;
            p.name.len = 0;
        }
        if (clean_says_something(buf_slice(&m->text))) {
            block_writer_paragraph(&m->blocks.writer, &p);
        }
        m->text.len = name_len = 0;
    }
}

static void put_listing(struct markup *m, struct slice text)
{
    struct place place = take_place(m);
    text = clean_colours(text, &m->raw);
    if (place.line > 0) {
        place.line += (uint32_t)lines_count_ends(slice_make(text.data, line_indent(text)));
    }
    clean_lines(text, &m->text);
    block_writer_place(&m->blocks.writer, 0, place);
    block_writer_code(&m->blocks.writer, buf_slice(&m->text), SLICE_LIT(""), NULL, 0);
}

static void pass_lines(struct markup *m, struct slice piece, struct slice rest)
{
    if (m->blocks.place.line > 0 && rest.len > 0) {
        m->blocks.place.line += (uint32_t)lines_count_ends(piece);
    }
}

/* Writes a paragraph or a listing of any length. */
static void put_pieces(struct markup *m, enum block_kind kind, struct slice name, struct slice text)
{
    struct buf room;
    drop_title_if_said(m, text);
    buf_init(&room, text.len);
    text = m->boxes_len == 0 ? encoded_omit(text, &room) : text;
    markup_fail(m, room.failed);
    for (text = kind == BLOCK_CODE ? text : line_trim(text); !line_is_blank(text); name.len = 0) {
        const struct slice piece = part_writer__piece(&text, PARTS_PIECE_BYTES);
        begin_block(m, m->is_within_item);
        const size_t name_len = as_line(m, name).len;
        if (kind == BLOCK_CODE) {
            put_listing(m, piece);
            pass_lines(m, piece, text);
        } else {
            put_words(m, name_len, piece);
        }
    }
    m->is_within_item = false;
    buf_release(&room);
}

void markup_paragraph(struct markup *m, struct slice text)
{
    put_pieces(m, BLOCK_PARAGRAPH, SLICE_LIT(""), text);
}

void markup_labelled(struct markup *m, struct slice name, struct slice value)
{
    if (line_is_blank(value) || name.len > MARKUP_HEADING_BYTES_MAX) {
        markup_paragraph(m, name);
        name.len = 0;
    }
    put_pieces(m, BLOCK_PARAGRAPH, name, value);
}

void markup_paragraphs(struct markup *m, struct buf *lines)
{
    for (struct text_lines l = lines_of(buf_slice(lines)); lines_next(&l);) {
        markup_paragraph(m, l.line);
    }
    buf_reset(lines);
}

/* "12." or "12)" gives 12, all else 0. */
static uint32_t item_number(struct slice marker)
{
    const struct slice digits = slice_make(marker.data, marker.len - (marker.len > 0));
    const bool is_number = marker.len <= 7 && line_ends_with_any(marker, ".)") &&
                           line_has_only(digits, "0123456789");
    return is_number ? (uint32_t)strtoul(marker.data, NULL, 10) : 0;
}

void markup_item(struct markup *m, unsigned depth, struct slice marker, struct slice text)
{
    const uint32_t number = item_number(marker);
    assert(depth > 0);
    text = line_trim(text);
    if (text.len == 0) {
        return;
    }
    depth = depth < LISTS_MAX ? depth : LISTS_MAX;
    begin_block(m, m->lists[depth - 1] == number ? depth : depth - 1);
    while (m->lists_len < depth) {
        m->lists[m->lists_len++] = 0;
        open_list(m);
    }
    m->lists[depth - 1] = number == 0 ? 0 : number + 1;
    block_writer_close(&m->blocks.writer);
    block_writer_item(&m->blocks.writer, number == 0 ? ITEM_BULLET : (int)number);
    (void)as_line(m, number == 0 ? marker : SLICE_LIT("")); /* "a)" and "2.1" are words. */
    buf_append_char(&m->text, ' ');
    put_words(m, 0, part_writer__piece(&text, PARTS_PIECE_BYTES));
    markup_paragraph(m, text); /* what is left of a very long one */
}

void markup_lines(struct markup *m, struct slice text)
{
    put_pieces(m, BLOCK_CODE, SLICE_LIT(""), text);
}

void markup_code(struct markup *m, struct slice text, struct slice language,
                 const struct code_definition *definitions, size_t len)
{
    for (size_t at = 0; text.len > 0;) {
        const struct slice piece = part_writer__piece(&text, PARTS_PIECE_BYTES);
        begin_block(m, m->is_within_item);
        m->array.len = 0;
        for (size_t i = 0; i < len && definitions[i].begin < at + piece.len; i++) {
            const struct code_definition d = definitions[i];
            if (d.end > at) {
                const struct code_definition cut = { d.name, d.begin > at ? d.begin - at : 0,
                                                     d.end - at };
                markup_fail(m, buf_append(&m->array, &cut, sizeof(cut)));
            }
        }
        block_writer_place(&m->blocks.writer, 0, take_place(m));
        block_writer_code(&m->blocks.writer, piece, language, (const void *)m->array.data,
                          m->array.len / sizeof(*definitions));
        pass_lines(m, piece, text);
        at += piece.len;
    }
    m->is_within_item = false;
}

void markup_within_item(struct markup *m)
{
    m->is_within_item = true;
}

/* --- tables ----------------------------------------------------------------------------------- */

static bool is_full(void *blocks)
{
    return block_parts__is_full(blocks);
}

static void cut_table(void *blocks)
{
    block_parts__cut(blocks, false);
}

void markup_table_open(struct markup *m, const struct input_table *table)
{
    const struct table_parts parts = { is_full, cut_table, &m->blocks };
    struct input_table bounded = *table;
    if (table->caption.len > MARKUP_HEADING_BYTES_MAX) {
        markup_paragraph(m, table->caption);
        bounded.caption.len = 0;
    }
    begin_block(m, 0);
    m->table = table_writer_open(&m->blocks.writer, &bounded, &parts);
}

void markup_table_row(struct markup *m, const struct input_row *row)
{
    struct input_row placed = *row;
    size_t bytes = 0;
    if (m->table == NULL) { /* Another block has ended it. */
        markup_table_open(m, &(struct input_table){ .prior = HEAD_RARE });
    }
    placed.place = m->blocks.place;
    for (size_t i = 0; i < m->boxes_len && m->boxes[i].page == m->boxes[0].page; i++) {
        placed.box = i == 0 ? m->boxes[0] : placed.box;
        page_box_add(&placed.box, m->boxes[i]);
    }
    m->boxes_len = 0;
    for (size_t i = 0; i < row->len; i++) {
        bytes += row->cells[i].text.len;
    }
    markup_fail(m, row->is_head && bytes > MARKUP_COLUMNS_BYTES_MAX ? SHOAL_ETOOBIG : SHOAL_OK);
    if (bytes <= PARTS_PIECE_BYTES) {
        table_writer_row(m->table, &placed);
        return;
    }
    table_writer_row(m->table, &(struct input_row){ .precedes_loss = true, .place = placed.place });
    markup_warn(m, "a row of more than %u MiB follows its table as text, and is in no calculation",
                PARTS_PIECE_BYTES >> 20);
    for (size_t i = 0; i < row->len; i++) {
        buf_append_slice(&m->long_rows, row->cells[i].text);
        markup_fail(m, buf_append_str(&m->long_rows, "\n\n"));
    }
}

static void put_texts(struct markup *m, const struct slice *texts, size_t len, bool is_head)
{
    m->array.len = 0;
    for (size_t i = 0; i < len; i++) {
        const struct input_cell cell = { .text = texts[i], .is_heading = is_head };
        markup_fail(m, buf_append(&m->array, &cell, sizeof(cell)));
    }
    if (len > 0 && m->array.failed == SHOAL_OK) {
        const void *cells = m->array.data;
        markup_table_row(m, &(struct input_row){ .cells = cells, .len = len, .is_head = is_head });
    }
}

void markup_table_begin(struct markup *m, struct slice name, const struct slice *columns,
                        size_t len)
{
    markup_table_open(m, &(struct input_table){ .caption = name });
    put_texts(m, columns, len, true);
}

void markup_row(struct markup *m, const struct slice *cells, size_t len)
{
    put_texts(m, cells, len, false);
}

void markup_table_end(struct markup *m)
{
    if (table_writer_close(m->table)) {
        markup_warn(m, TABLE_WARNING);
    }
    m->table = NULL;
    markup_paragraph(m, buf_slice(&m->long_rows));
    m->long_rows.len = 0;
}

uint32_t markup_table_key(struct markup *m)
{
    return ++m->table_keys;
}

void markup_table_prove(struct markup *m, const struct table_proof *proof)
{
    block_writer_prove(&m->blocks.writer, proof, false);
}

/* --- HTML, Markdown and plain text ------------------------------------------------------------ */

static void put_inner_text(struct markup *m, enum document_format format, struct slice text)
{
    struct errbuf why = { .code = SHOAL_OK };
    if (line_is_blank(text)) {
        return;
    }
    begin_block(m, 0);
    m->blocks.box = m->boxes_len > 0 ? m->boxes[0] : (struct page_box){ .page = 0 };
    m->boxes_len = 0;
    const enum shoal_err rc = inner_text__put(&m->blocks, text, format, m->inner, &why);
    if (rc == SHOAL_ETOOBIG) {
        markup_warn(m, "some text is not read: %s", err_why(&why, rc));
    } else if (rc == SHOAL_OK && why.text[0] != '\0') {
        markup_warn(m, "%s", why.text);
    } else {
        markup_fail(m, rc);
    }
}

static void put_text(struct markup *m, enum document_format format, const char *type,
                     struct slice text)
{
    if (m->parts.type == blocks_type || m->inner > 0) {
        put_inner_text(m, format, text);
        return;
    }
    assert(m->parts.type == NULL || strcmp(m->parts.type, type) == 0);
    m->parts.type = type;
    m->lines.is_markdown = format == DOCUMENT_MARKDOWN;
    if (format == DOCUMENT_HTML) {
        if (!html_parts__put(&m->parts, text)) {
            markup_warn(m, HTML_STYLES_WARNING);
        }
        buf_append_char(&m->parts.text, '\n');
    } else {
        text_parts__put(&m->lines, &m->parts, text);
    }
}

void markup_html(struct markup *m, struct slice html)
{
    put_inner_text(m, DOCUMENT_HTML, html);
}

void markup_markdown_blocks(struct markup *m, struct slice text)
{
    put_inner_text(m, DOCUMENT_MARKDOWN, text);
}

struct parted_blocks *markup_blocks(struct markup *m)
{
    return &m->blocks;
}

void markup_web_page(struct markup *m, struct slice html)
{
    put_text(m, DOCUMENT_HTML, "text/html", html);
}

void markup_plain(struct markup *m, struct slice text)
{
    put_text(m, DOCUMENT_TEXT, "text/plain", text);
}

void markup_markdown(struct markup *m, struct slice text)
{
    put_text(m, DOCUMENT_MARKDOWN, "text/markdown", text);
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
    markup_table_end(m); /* Its converter may have failed there. */
    if (m->inner_title.len > 0) {
        begin_block(m, 0);
    }
    m->inner--;
    memset(m->ocr_pages, 0, sizeof(m->ocr_pages));
    markup_page(m, 0);
    markup_line(m, 0);
}

void markup_pasted_begin(struct markup *m)
{
    m->is_pasted = m->blocks.place.is_ocr = true;
}

void markup_pasted_end(struct markup *m)
{
    markup_table_end(m);
    m->is_pasted = false;
    markup_page(m, m->blocks.place.page);
}
