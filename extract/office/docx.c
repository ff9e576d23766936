/* Word (.docx). The text is one long part of paragraphs and tables; its styles, lists, footnotes
 * and links are parts beside it, which are read before.
 *
 * Paragraphs may lie in one another (a text box hangs in one), and so may tables: an outermost one
 * becomes a table, those within it text of their cell. What was deleted but is still there for
 * review, hidden text and tables of contents are left out. */
#include "base/mem.h"
#include "base/scan.h"
#include "extract/grid.h"
#include "extract/kind.h"
#include "extract/office/docx_list.h"
#include "extract/office/docx_style.h"
#include "extract/office/office.h"
#include "extract/office/office_drawing.h"
#include "extract/office/old_office.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define TEXT_BYTES_MAX (64u << 20)
#define PARAGRAPHS_MAX 8 /* in one another */
#define NOTES_MAX 100000
#define BOLD_HEADING_BYTES_MAX 100
#define BOLD_HEADING_LEVEL 6

struct note {
    long id;
    struct slice text;
};

struct notes {
    struct note *notes; /* by id */
    size_t len;
};

struct docx_paragraph {
    struct buf text;
    struct docx_style style;
    size_t bold; /* bytes */
    size_t link_begin;
    const char *link; /* NULL: in none */
};

struct docx {
    struct markup *out;
    struct zip *drawings; /* the archive again: the text is open while they are read */
    struct arena arena;
    struct docx_styles styles;
    struct docx_lists lists;
    struct office_links links;
    struct notes footnotes;
    struct notes endnotes;
    struct docx_paragraph paragraphs[PARAGRAPHS_MAX];
    size_t depth; /* of paragraphs */
    bool in_run;
    bool in_text;
    bool is_hidden;
    bool is_bold;
    struct buf code;       /* paragraphs of code that came one after the other */
    struct buf said_notes; /* those of the last paragraph, each a paragraph */
    unsigned notes_len;
    size_t tables; /* depth */
    struct grid grid;
    size_t header_rows;
    struct buf cell;
    enum grid_cell cell_kind;
    long cell_span;
    uint32_t page;    /* 0: not known */
    bool is_page_due; /* it began within the block under way */
    enum shoal_err rc;
};

/* --- notes ------------------------------------------------------------------------------------ */

struct note_reading {
    struct arena *arena;
    struct buf text;
    struct buf notes; /* of struct note */
    long id;
};

static void open_in_notes(void *arg, struct xml *xml, const char *name)
{
    struct note_reading *r = arg;
    if (strcmp(name, "w:footnote") == 0 || strcmp(name, "w:endnote") == 0) {
        const char *id = xml__get(xml, "w:id");
        r->id = id == NULL ? -1 : strtol(id, NULL, 10);
        buf_reset(&r->text);
    } else if (strcmp(name, "w:del") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "w:p") == 0 && r->text.len > 0) {
        buf_append_char(&r->text, ' ');
    } else if (strcmp(name, "w:t") == 0) {
        xml__gather(xml, &r->text);
    }
}

static void close_in_notes(void *arg, const char *name)
{
    struct note_reading *r = arg;
    if ((strcmp(name, "w:footnote") == 0 || strcmp(name, "w:endnote") == 0) && r->text.len > 0) {
        char *text = arena_strndup(r->arena, r->text.data, r->text.len);
        const struct note note = { .id = r->id, .text = slice_make(text, r->text.len) };
        if (text != NULL) {
            buf_append(&r->notes, &note, sizeof(note));
        }
    }
}

static int compare_notes(const void *a, const void *b)
{
    const struct note *p = a;
    const struct note *q = b;
    return (p->id > q->id) - (p->id < q->id);
}

static enum shoal_err read_notes(struct docx *d, struct zip *zip, const char *type,
                                 struct notes *out, struct errbuf *why)
{
    const struct office_link *part = office__link_of_type(&d->links, type);
    struct note_reading r = { .arena = &d->arena };
    const struct xml_reader reader = { .open = open_in_notes, .close = close_in_notes, .arg = &r };
    struct slice notes;
    if (part == NULL || !zip__has(zip, part->target)) {
        return SHOAL_OK;
    }
    buf_init(&r.text, TEXT_BYTES_MAX);
    buf_init(&r.notes, NOTES_MAX * sizeof(struct note));
    enum shoal_err rc = xml__read(zip, part->target, &reader, why);
    rc = rc == SHOAL_OK ? buf_keep(&r.notes, &d->arena, &notes) : rc;
    buf_release(&r.text);
    buf_release(&r.notes);
    if (rc != SHOAL_OK) {
        return rc;
    }
    out->notes = (void *)notes.data;
    out->len = notes.len / sizeof(*out->notes);
    qsort(out->notes, out->len, sizeof(*out->notes), compare_notes);
    return SHOAL_OK;
}

/* Puts the number of the note into the text and the note behind the paragraph. */
static void say_note(struct docx *d, struct docx_paragraph *p, const struct notes *notes,
                     const char *id)
{
    const struct note wanted = { .id = id == NULL ? -1 : strtol(id, NULL, 10) };
    const struct note *note = notes->len == 0 ? NULL
                                              : bsearch(&wanted, notes->notes, notes->len,
                                                        sizeof(wanted), compare_notes);
    if (note != NULL) {
        d->notes_len++;
        buf_printf(&p->text, "[%u]", d->notes_len);
        buf_printf(&d->said_notes, "[%u] %.*s\n", d->notes_len, (int)note->text.len,
                   note->text.data);
    }
}

/* --- paragraphs ------------------------------------------------------------------------------- */

static void tell_page(struct docx *d)
{
    if (d->is_page_due) {
        markup_page(d->out, d->page);
        d->is_page_due = false;
    }
}

static void end_code(struct docx *d)
{
    if (d->code.len > 0) {
        markup_lines(d->out, buf_slice(&d->code));
        buf_reset(&d->code);
    }
}

/* People who know no styles write their headings in bold. */
static bool is_bold_heading(const struct docx_paragraph *p)
{
    return p->bold == p->text.len && p->text.len <= BOLD_HEADING_BYTES_MAX && p->style.list == 0 &&
           strchr(".,;:!?", p->text.data[p->text.len - 1]) == NULL &&
           memchr(p->text.data, '\n', p->text.len) == NULL;
}

static void write_outside(struct docx *d, struct docx_paragraph *p, const char *marker,
                          bool is_item)
{
    struct slice text = buf_slice(&p->text);
    if (p->style.role == DOCX_CODE) {
        buf_append_slice(&d->code, text);
        buf_append_char(&d->code, '\n');
        return;
    }
    end_code(d);
    if (p->style.heading == 0 && is_bold_heading(p)) {
        p->style.heading = BOLD_HEADING_LEVEL;
    }
    if (p->style.heading > 0) {
        struct buf heading;
        buf_init(&heading, TEXT_BYTES_MAX);
        buf_printf(&heading, "%s%s%.*s", marker, marker[0] == '\0' ? "" : " ", (int)text.len,
                   text.data);
        markup_heading(d->out, p->style.heading < 6 ? (unsigned)p->style.heading : 6,
                       buf_slice(&heading));
        buf_release(&heading);
    } else if (is_item) {
        markup_item(d->out, (unsigned)p->style.level + 1, slice_from_str(marker), text);
    } else {
        markup_paragraph(d->out, text);
    }
}

static void write_in_cell(struct docx *d, const struct docx_paragraph *p, const char *marker)
{
    if (d->cell.len > 0 && d->cell.data[d->cell.len - 1] != '\n') {
        buf_append_char(&d->cell, '\n');
    }
    if (marker[0] != '\0') {
        buf_printf(&d->cell, "%s ", marker);
    }
    buf_append_slice(&d->cell, buf_slice(&p->text));
}

static void end_paragraph(struct docx *d)
{
    assert(d->depth > 0); /* expat closes only what was open */
    struct docx_paragraph *p = &d->paragraphs[--d->depth];
    d->in_run = d->depth > 0; /* of a text box: back in the run that it hangs in */
    d->is_hidden = false;
    char marker[DOCX_MARKER_MAX] = "";
    if (p->style.role == DOCX_CONTENTS ||
        (line_is_blank(buf_slice(&p->text)) && p->style.role != DOCX_CODE)) {
        return;
    }
    unsigned level = p->style.level < 0 ? 0 : (unsigned)p->style.level;
    bool is_item = p->style.list > 0 && docx_lists__next(&d->lists, p->style.list, level, marker);
    if (d->tables > 0) {
        write_in_cell(d, p, marker);
        return;
    }
    write_outside(d, p, marker, is_item);
    if (d->depth == 0) {
        markup_paragraphs(d->out, &d->said_notes);
        tell_page(d);
    }
}

static void begin_paragraph(struct docx *d, struct xml *xml)
{
    if (d->depth == PARAGRAPHS_MAX) {
        xml__skip(xml);
        return;
    }
    struct docx_paragraph *p = &d->paragraphs[d->depth++];
    buf_reset(&p->text);
    p->style = docx_styles__find(&d->styles, NULL);
    p->bold = 0;
    p->link_begin = 0;
    p->link = NULL;
    d->in_run = false;
}

/* Where a link leads, unless its text says that already. */
static void end_link(struct docx_paragraph *p)
{
    assert(p->link_begin <= p->text.len);
    const char *address = p->link == NULL ? "" : p->link;
    address += strncmp(address, "mailto:", 7) == 0 ? 7 : 0;
    size_t len = strlen(address);
    struct slice text = buf_part(&p->text, p->link_begin, p->text.len - p->link_begin);
    if (len > 0 && text.len > 0 && memmem(text.data, text.len, address, len) == NULL) {
        buf_printf(&p->text, " (%s)", address);
    }
    p->link = NULL;
}

/* --- tables ----------------------------------------------------------------------------------- */

static void begin_table(struct docx *d)
{
    d->tables++;
    if (d->tables == 1) {
        end_code(d);
        d->header_rows = 0;
    }
}

static void end_table(struct docx *d)
{
    assert(d->tables > 0);
    d->tables--;
    if (d->tables == 0 && d->rc == SHOAL_OK) {
        d->rc = grid__write(&d->grid, d->out, slice_make(NULL, 0),
                            d->header_rows > 0 ? d->header_rows : GRID_LOOK);
        markup_paragraphs(d->out, &d->said_notes);
        tell_page(d);
    }
}

static void end_cell(struct docx *d)
{
    if (d->tables > 1) {
        buf_append_str(&d->cell, " | ");
        return;
    }
    grid__cell(&d->grid, d->cell_kind, buf_slice(&d->cell));
    for (long i = 1; i < d->cell_span && i < GRID_COLUMNS_MAX; i++) {
        grid__cell(&d->grid, GRID_LEFT, slice_make(NULL, 0));
    }
}

/* False for what belongs to no table. */
static bool open_in_table(struct docx *d, struct xml *xml, const char *name)
{
    static const char *const names[] = { "w:tr", "w:tc", "w:tblHeader", "w:gridSpan", "w:vMerge" };
    const char *value = xml__get(xml, "w:val");
    size_t at = 0;
    while (at < sizeof(names) / sizeof(names[0]) && strcmp(names[at], name) != 0) {
        at++;
    }
    if (at == sizeof(names) / sizeof(names[0])) {
        return false;
    }
    if (d->tables != 1) {
        return true; /* within a cell, or astray */
    }
    if (strcmp(name, "w:tr") == 0) {
        grid__row(&d->grid);
    } else if (strcmp(name, "w:tblHeader") == 0) {
        d->header_rows++;
    } else if (strcmp(name, "w:tc") == 0) {
        buf_reset(&d->cell);
        d->cell_kind = GRID_TEXT;
        d->cell_span = 1;
    } else if (strcmp(name, "w:gridSpan") == 0 && value != NULL) {
        d->cell_span = strtol(value, NULL, 10);
    } else if (strcmp(name, "w:vMerge") == 0) {
        d->cell_kind = value != NULL && strcmp(value, "restart") == 0 ? GRID_TEXT : GRID_ABOVE;
    }
    return true;
}

/* --- the text --------------------------------------------------------------------------------- */

static bool is_on(const char *value) /* of a property; without a value it holds */
{
    return value == NULL ||
           !(strcmp(value, "0") == 0 || strcmp(value, "false") == 0 || strcmp(value, "off") == 0);
}

/* What was deleted, how things were before they were changed, a second version of a drawing for old
 * programs, and measures of the page. */
static bool is_left_out(const char *name)
{
    return line_is_one_of(slice_from_str(name),
                          "w:del w:moveFrom w:pPrChange w:rPrChange w:tblPrChange w:trPrChange "
                          "w:tcPrChange w:sectPr w:tabs mc:Fallback w:rubyPr w:rt");
}

static void open_in_run(struct docx *d, struct docx_paragraph *p, struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, "w:val");
    const char *id = xml__get(xml, "w:id");
    if (strcmp(name, "w:vanish") == 0) {
        d->is_hidden = is_on(value);
    } else if (strcmp(name, "w:b") == 0) {
        d->is_bold = is_on(value);
    } else if (strcmp(name, "w:tab") == 0) {
        buf_append_char(&p->text, '\t');
    } else if (strcmp(name, "w:br") == 0 || strcmp(name, "w:cr") == 0) {
        const char *type = xml__get(xml, "w:type");
        buf_append_char(&p->text, type == NULL || strcmp(type, "textWrapping") == 0 ? '\n' : ' ');
    } else if (strcmp(name, "w:noBreakHyphen") == 0) {
        buf_append_char(&p->text, '-');
    } else if (strcmp(name, "w:footnoteReference") == 0) {
        say_note(d, p, &d->footnotes, id);
    } else if (strcmp(name, "w:endnoteReference") == 0) {
        say_note(d, p, &d->endnotes, id);
    } else if (strcmp(name, "w:lastRenderedPageBreak") == 0 && d->page > 0) {
        d->page++;
        d->is_page_due = true;
        if (p->text.len == 0 && d->tables == 0) {
            tell_page(d);
        }
    }
}

static void open_in_paragraph(struct docx *d, struct docx_paragraph *p, struct xml *xml,
                              const char *name)
{
    const char *value = xml__get(xml, "w:val");
    if (strcmp(name, "w:pStyle") == 0) {
        p->style = docx_styles__find(&d->styles, value);
    } else if (strcmp(name, "w:outlineLvl") == 0 && value != NULL) {
        p->style.heading = value[0] >= '0' && value[0] < '9' ? value[0] - '0' + 1 : 0;
    } else if (strcmp(name, "w:numId") == 0 && value != NULL) {
        p->style.list = strtol(value, NULL, 10);
    } else if (strcmp(name, "w:ilvl") == 0 && value != NULL) {
        p->style.level = value[0] >= '0' && value[0] < '9' ? value[0] - '0' : 0;
    } else if (strcmp(name, "w:hyperlink") == 0) {
        const struct office_link *link = office__link(&d->links, xml__get(xml, "r:id"));
        p->link = link != NULL && link->is_outside ? link->target : NULL;
        p->link_begin = p->text.len;
    } else if (strcmp(name, "w:r") == 0) {
        d->in_run = true;
        d->is_hidden = false;
        d->is_bold = false;
    }
}

/* Formulas: a fraction is "(a)/(b)", a power "r^2". */
static void write_sign(struct docx_paragraph *p, const char *name, bool is_open)
{
    static const struct {
        const char *name;
        const char *open;
        const char *close;
    } signs[] = { { "m:num", "(", ")" },
                  { "m:den", "/(", ")" },
                  { "m:sup", "^", "" },
                  { "m:sub", "_", "" },
                  { "m:rad", "\xE2\x88\x9A(", ")" } };
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++) {
        if (strcmp(name, signs[i].name) == 0) {
            buf_append_str(&p->text, is_open ? signs[i].open : signs[i].close);
        }
    }
}

/* Stands before the paragraph that it hangs in. False for what is no drawing. */
static bool open_drawing(struct docx *d, struct xml *xml, const char *name)
{
    bool is_chart = strcmp(name, "c:chart") == 0;
    if (!is_chart && strcmp(name, "dgm:relIds") != 0) {
        return false;
    }
    const struct office_link *link = office__link(&d->links,
                                                  xml__get(xml, is_chart ? "r:id" : "r:dm"));
    if (link != NULL && d->tables == 0) {
        end_code(d);
        d->rc = is_chart ? office_drawing__chart(d->drawings, link->target, d->out)
                         : office_drawing__diagram(d->drawings, link->target, d->out);
    }
    return true;
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct docx *d = arg;
    struct docx_paragraph *p = d->depth == 0 ? NULL : &d->paragraphs[d->depth - 1];
    if (is_left_out(name)) {
        xml__skip(xml);
    } else if (d->rc != SHOAL_OK || !markup_is_wanted(d->out)) {
        xml__stop(xml, d->rc);
    } else if (strcmp(name, "w:p") == 0) {
        begin_paragraph(d, xml);
    } else if (strcmp(name, "w:tbl") == 0) {
        begin_table(d);
    } else if (strcmp(name, "w:t") == 0 || strcmp(name, "m:t") == 0) {
        d->in_text = true;
    } else if (open_in_table(d, xml, name) || open_drawing(d, xml, name) || p == NULL) {
        return;
    } else if (strncmp(name, "m:", 2) == 0) {
        write_sign(p, name, true);
    } else if (d->in_run) {
        open_in_run(d, p, xml, name);
    } else {
        open_in_paragraph(d, p, xml, name);
    }
}

static void read_text(void *arg, struct slice text)
{
    struct docx *d = arg;
    if (d->in_text && d->depth > 0 && !d->is_hidden) {
        struct docx_paragraph *p = &d->paragraphs[d->depth - 1];
        buf_append_slice(&p->text, text);
        p->bold += d->is_bold ? text.len : 0;
    }
}

static void close_element(void *arg, const char *name)
{
    struct docx *d = arg;
    struct docx_paragraph *p = d->depth == 0 ? NULL : &d->paragraphs[d->depth - 1];
    d->in_text = false;
    if (strcmp(name, "w:p") == 0) {
        end_paragraph(d);
    } else if (strcmp(name, "w:r") == 0) {
        d->in_run = false;
    } else if (strcmp(name, "w:hyperlink") == 0 && p != NULL) {
        end_link(p);
    } else if (strcmp(name, "w:tbl") == 0) {
        end_table(d);
    } else if (strcmp(name, "w:tc") == 0 && d->tables > 0) {
        end_cell(d);
    } else if (strcmp(name, "w:tr") == 0 && d->tables > 1) {
        buf_append_char(&d->cell, '\n');
    } else if (p != NULL && strncmp(name, "m:", 2) == 0) {
        write_sign(p, name, false);
    }
}

/* --- pages ------------------------------------------------------------------------------------ */

struct page_count {
    long breaks;
    long pages;
    bool in_pages;
};

static void count_break(void *arg, struct xml *xml, const char *name)
{
    struct page_count *c = arg;
    (void)xml;
    c->breaks += strcmp(name, "w:lastRenderedPageBreak") == 0;
    c->in_pages = strcmp(name, "?:Pages") == 0;
}

static void read_pages(void *arg, struct slice text)
{
    struct page_count *c = arg;
    for (size_t i = 0; c->in_pages && i < text.len && text.data[i] >= '0' && text.data[i] <= '9' &&
                       c->pages < 1000000;
         i++) {
        c->pages = 10 * c->pages + (text.data[i] - '0');
    }
}

/* Word leaves marks where it last broke a page, but not in all places. They tell the page of a text
 * only if they are as many as there were pages. */
static enum shoal_err find_pages(struct docx *d, struct zip *zip, const char *part,
                                 struct errbuf *why)
{
    struct page_count count = { .breaks = 0 };
    const struct xml_reader reader = { .open = count_break, .text = read_pages, .arg = &count };
    if (!zip__has(zip, "docProps/app.xml") ||
        xml__read(zip, "docProps/app.xml", &reader, why) != SHOAL_OK || count.pages < 2) {
        return SHOAL_OK;
    }
    const struct xml_reader breaks = { .open = count_break, .arg = &count };
    enum shoal_err rc = xml__read(zip, part, &breaks, why);
    if (rc != SHOAL_OK || count.breaks + 1 != count.pages) {
        return rc;
    }
    d->page = 1;
    markup_page(d->out, 1);
    return SHOAL_OK;
}

/* --- the file --------------------------------------------------------------------------------- */

static enum shoal_err read_parts(struct docx *d, struct zip *zip, struct errbuf *why)
{
    const char *part;
    enum shoal_err rc = office__main_part(zip, &d->arena, &part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__links(zip, part, &d->arena, &d->links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct office_link *styles = office__link_of_type(&d->links, "styles");
    rc = docx_styles__read(zip, styles == NULL ? NULL : styles->target, &d->arena, &d->styles, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct office_link *lists = office__link_of_type(&d->links, "numbering");
    rc = docx_lists__read(zip, lists == NULL ? NULL : lists->target, &d->arena, &d->lists, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_notes(d, zip, "footnotes", &d->footnotes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = read_notes(d, zip, "endnotes", &d->endnotes, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__about(zip, d->out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_pages(d, zip, part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct xml_reader reader = {
        .open = open_element, .text = read_text, .close = close_element, .arg = d
    };
    rc = xml__read(zip, part, &reader, why);
    end_code(d);
    return rc != SHOAL_OK ? rc : d->rc;
}

bool kind__is_docx(struct slice bytes)
{
    return zip__holds(bytes, "word/") || old_office__is(bytes);
}

enum shoal_err kind__docx(struct slice bytes, struct markup *out, struct errbuf *why)
{
    if (old_office__is(bytes)) {
        return old_office__refuse(bytes, why);
    }
    struct zip *zip = NULL;
    struct docx *d = mem_calloc(1, sizeof(*d));
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    d->out = out;
    arena_init(&d->arena, ARENA_BYTES_MAX);
    grid__init(&d->grid);
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        buf_init(&d->paragraphs[i].text, TEXT_BYTES_MAX);
    }
    buf_init(&d->code, TEXT_BYTES_MAX);
    buf_init(&d->said_notes, TEXT_BYTES_MAX);
    buf_init(&d->cell, TEXT_BYTES_MAX);
    enum shoal_err rc = zip__open(bytes, &zip, why);
    rc = rc == SHOAL_OK ? zip__open(bytes, &d->drawings, why) : rc;
    rc = rc == SHOAL_OK ? read_parts(d, zip, why) : rc;
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        buf_release(&d->paragraphs[i].text);
    }
    buf_release(&d->code);
    buf_release(&d->said_notes);
    buf_release(&d->cell);
    grid__release(&d->grid);
    arena_release(&d->arena);
    zip__close(d->drawings);
    zip__close(zip);
    mem_free(d);
    return rc;
}
