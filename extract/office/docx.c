/* Word (.docx). The text is one long part of paragraphs and tables; its styles, lists, footnotes
 * and links are parts beside it, which are read before.
 *
 * Paragraphs may lie in one another (a text box hangs in one), and so may tables. What was deleted
 * but is still there for review, hidden text and tables of contents are left out. */
#include "base/mem.h"
#include "base/scan.h"
#include "extract/about.h"
#include "extract/attachment.h"
#include "extract/encoding.h"
#include "extract/kind.h"
#include "extract/office/docx_run.h"
#include "extract/office/margins.h"
#include "extract/office/office.h"
#include "extract/office/office_drawing.h"
#include "extract/office/pasted.h"
#include "extract/office/word_flow.h"
#include "extract/prose.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define PARAGRAPHS_MAX 8 /* in one another */
#define NOTES_MAX 100000
#define TITLE_BYTES_MAX 150
#define TITLE_HALF_POINTS_MIN 32

struct note {
    long id;
    struct slice text;
};

struct notes {
    struct note *notes; /* by id */
    size_t len;
};

struct docx_paragraph {
    struct word_paragraph content;
    size_t link_begin;
    const char *link; /* NULL: in none */
    bool stands_out;  /* It is centred, or in large type. */
};

struct docx {
    struct word_flow flow;
    struct zip *drawings; /* the archive again: the text is open while they are read */
    struct arena arena;
    struct docx_styles styles;
    struct office_links links;
    struct notes footnotes;
    struct notes endnotes;
    struct docx_paragraph paragraphs[PARAGRAPHS_MAX];
    size_t depth; /* of paragraphs */
    struct docx_run run;
    size_t rows;    /* of the outermost table, so far */
    size_t columns; /* that it declares */
    enum grid_cell cell_kind;
    long cell_span;
    uint32_t page;    /* 0: not known */
    bool is_page_due; /* it began within the block under way */
    bool has_text;
    double drawing_cm2; /* of the last drawing */
    struct drawing_state drawing;
    const struct office_link *picture; /* under way; may be NULL */
    struct pasted_pictures pictures;
};

/* What was deleted, how things were before they were changed, a second version of a drawing for old
 * programs, and measures of the page. */
static bool is_left_out(const char *name)
{
    return line_is_one_of(slice_from_str(name),
                          "w:del w:moveFrom w:pPrChange w:rPrChange w:tblPrChange w:trPrChange "
                          "w:tcPrChange w:sectPr w:tabs mc:Fallback w:rubyPr w:rt");
}

/* --- notes, headers and footers --------------------------------------------------------------- */

struct note_reading {
    struct markup *out;
    struct arena *arena;
    struct docx_run run;
    struct buf text;
    size_t begin;     /* of the paragraph in the text */
    char end;         /* of a paragraph */
    struct buf notes; /* of struct note */
    long id;
};

static void open_in_notes(void *arg, struct xml *xml, const char *name)
{
    struct note_reading *r = arg;
    if (strcmp(name, "w:footnote") == 0 || strcmp(name, "w:endnote") == 0) {
        r->id = xml__number(xml, "w:id", -1);
        r->begin = 0;
        buf_reset(&r->text);
    } else if (is_left_out(name)) {
        xml__skip(xml);
    } else if (strcmp(name, "w:r") == 0) {
        docx_run__begin(&r->run, (struct run_style){ .mask = 0 });
    } else {
        docx_run__open(&r->run, xml, name, &r->text);
    }
}

static void read_in_notes(void *arg, struct slice text)
{
    struct note_reading *r = arg;
    docx_run__text(&r->run, text, &r->text, r->out);
}

static void close_in_notes(void *arg, const char *name)
{
    struct note_reading *r = arg;
    docx_run__close(&r->run, name, &r->text);
    if (strcmp(name, "w:p") == 0) {
        styled_resolve(&r->text, r->begin);
        buf_append_char(&r->text, r->end);
        r->begin = r->text.len;
    } else if (strcmp(name, "w:footnote") == 0 || strcmp(name, "w:endnote") == 0) {
        const struct slice said = line_trim(buf_slice(&r->text));
        char *text = said.len == 0 ? NULL : arena_strndup(r->arena, said.data, said.len);
        const struct note note = { .id = r->id, .text = slice_make(text, said.len) };
        if (text != NULL) {
            buf_append(&r->notes, &note, sizeof(note));
        }
    }
}

/* The caller releases r->text and r->notes. */
static enum shoal_err read_side_part(struct docx *d, struct zip *zip, const char *part,
                                     struct note_reading *r, struct errbuf *why)
{
    const struct xml_reader reader = {
        .open = open_in_notes, .text = read_in_notes, .close = close_in_notes, .arg = r
    };
    r->out = d->flow.out;
    r->arena = &d->arena;
    r->run.styles = &d->styles;
    buf_init(&r->text, WORD_TEXT_BYTES_MAX);
    buf_init(&r->notes, NOTES_MAX * sizeof(struct note));
    return xml__read(zip, part, &reader, why);
}

static void write_margins(struct docx *d, struct zip *zip, const char *type)
{
    struct margins margins;
    margins__init(&margins);
    for (size_t i = 0; i < d->links.len; i++) {
        struct note_reading r = { .end = '\n' };
        struct errbuf why = { .code = SHOAL_OK };
        if (strcmp(d->links.links[i].type, type) != 0) {
            continue;
        }
        const enum shoal_err rc = read_side_part(d, zip, d->links.links[i].target, &r, &why);
        if (rc == SHOAL_OK) {
            margins__write(&margins, d->flow.out, buf_slice(&r.text));
        } else {
            markup_warn(d->flow.out, "a %s is not read: %s", type, err_why(&why, rc));
        }
        buf_release(&r.text);
        buf_release(&r.notes);
    }
    margins__release(&margins);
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
    struct note_reading r = { .end = ' ' };
    struct slice notes;
    if (part == NULL || !zip__has(zip, part->target)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = read_side_part(d, zip, part->target, &r, why);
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
    if (note != NULL && (d->run.format & RUN_HIDDEN) == 0) {
        word_flow__note(&d->flow, &p->content, note->text);
    }
}

/* --- paragraphs ------------------------------------------------------------------------------- */

static void write_pictures(struct docx *d)
{
    if (d->pictures.written < d->pictures.len) {
        word_flow__end_code(&d->flow);
    }
    pasted__write(&d->pictures, d->drawings, d->flow.out);
}

/* People who know no styles set their first line apart. */
static bool is_title(const struct docx *d, const struct docx_paragraph *p)
{
    const struct slice text = line_trim(buf_slice(&p->content.text));
    return p->content.style.role == DOCX_TITLE ||
           (!d->has_text && p->stands_out && d->depth == 0 && d->flow.tables == 0 &&
            p->content.style.list == 0 && p->content.style.heading == 0 &&
            text.len <= TITLE_BYTES_MAX && !line_ends_with_any(text, ".,;:"));
}

static void tell_page(struct docx *d)
{
    if (d->is_page_due) {
        write_pictures(d);
        markup_page(d->flow.out, d->page);
        d->is_page_due = false;
    }
}

static void end_paragraph(struct docx *d)
{
    assert(d->depth > 0); /* expat closes only what was open */
    struct docx_paragraph *p = &d->paragraphs[--d->depth];
    d->run.is_open = d->depth > 0; /* of a text box: back in the run that it hangs in */
    const bool names_file = is_title(d, p);
    if (!line_is_blank(buf_slice(&p->content.text))) {
        if (!d->has_text && p->content.style.heading == 0) { /* Later headings name sections. */
            markup_untitled(d->flow.out);
        }
        d->has_text = true;
        /* The pictures of a list wait for its end, so that its steps stay together. */
        if (p->content.style.list == 0 || p->content.style.heading > 0) {
            write_pictures(d);
        }
    }
    if (word_flow__paragraph(&d->flow, &p->content) && d->flow.tables == 0 && d->depth == 0) {
        markup_paragraphs(d->flow.out, &d->flow.notes);
        tell_page(d);
    }
    if (names_file) {
        about__title(d->flow.out, buf_slice(&p->content.text));
    }
}

static void begin_paragraph(struct docx *d, struct xml *xml)
{
    if (d->depth == PARAGRAPHS_MAX) {
        xml__skip(xml);
        return;
    }
    struct docx_paragraph *p = &d->paragraphs[d->depth++];
    buf_reset(&p->content.text);
    p->content.style = docx_styles__find(&d->styles, NULL);
    p->content.bold = p->content.look = p->content.half_points = 0;
    p->content.counts_if_empty = true;
    p->link_begin = 0;
    p->stands_out = false;
    p->link = NULL;
    d->run = (struct docx_run){ .styles = &d->styles };
}

static void end_link(struct docx_paragraph *p)
{
    word_flow__link(&p->content, p->link_begin, slice_from_str(p->link == NULL ? "" : p->link));
    p->link = NULL;
}

/* --- tables ----------------------------------------------------------------------------------- */

static void end_table(struct docx *d)
{
    if (d->flow.tables > 0 && --d->flow.tables == 0) {
        d->rows = d->columns = 0;
        word_flow__table(&d->flow);
        tell_page(d);
    }
}

static void end_cell(struct docx *d)
{
    if (d->flow.tables > 1) {
        buf_append_str(&d->flow.cell, " | ");
        return;
    }
    grid__cell(&d->flow.grid, d->cell_kind, buf_slice(&d->flow.cell));
    for (long i = 1; i < d->cell_span && i < GRID_COLUMNS_MAX; i++) {
        grid__cell(&d->flow.grid, GRID_LEFT, slice_make(NULL, 0));
    }
}

/* False for what belongs to no table. */
static bool open_in_table(struct docx *d, struct xml *xml, const char *name)
{
    const char *value = xml__get(xml, "w:val");
    if (!line_is_one_of(slice_from_str(name),
                        "w:tr w:tc w:tblHeader w:gridSpan w:vMerge w:hMerge w:gridBefore")) {
        return false;
    }
    if (d->flow.tables != 1) {
        return true; /* within a cell, or astray */
    }
    if (strcmp(name, "w:tr") == 0) {
        grid__row(&d->flow.grid);
        d->rows++;
    } else if (strcmp(name, "w:gridBefore") == 0 && value != NULL) {
        for (long i = 0; i < strtol(value, NULL, 10) && i < GRID_COLUMNS_MAX; i++) {
            grid__cell(&d->flow.grid, GRID_TEXT, slice_make(NULL, 0));
        }
    } else if (strcmp(name, "w:tblHeader") == 0) {
        d->flow.header_rows += docx_style__is_on(value) && d->flow.header_rows + 1 == d->rows;
    } else if (strcmp(name, "w:tc") == 0) {
        buf_reset(&d->flow.cell);
        d->cell_kind = GRID_TEXT;
        d->cell_span = 1;
    } else if (strcmp(name, "w:gridSpan") == 0 && value != NULL) {
        d->cell_span = strtol(value, NULL, 10);
    } else if (value == NULL || strcmp(value, "restart") != 0) {
        d->cell_kind = strcmp(name, "w:vMerge") == 0   ? GRID_ABOVE
                       : strcmp(name, "w:hMerge") == 0 ? GRID_LEFT
                                                       : d->cell_kind;
    }
    return true;
}

/* --- the text --------------------------------------------------------------------------------- */

static void open_in_run(struct docx *d, struct docx_paragraph *p, struct xml *xml, const char *name)
{
    const char *id = xml__get(xml, "w:id");
    docx_run__open(&d->run, xml, name, &p->content.text);
    if (strcmp(name, "w:footnoteReference") == 0) {
        say_note(d, p, &d->footnotes, id);
    } else if (strcmp(name, "w:endnoteReference") == 0) {
        say_note(d, p, &d->endnotes, id);
    } else if (strcmp(name, "w:sz") == 0 && xml__get(xml, "w:val") != NULL) {
        p->content.half_points = (uint8_t)strtol(xml__get(xml, "w:val"), NULL, 10);
        p->stands_out |= p->content.half_points >= TITLE_HALF_POINTS_MIN;
    } else if (strcmp(name, "w:lastRenderedPageBreak") == 0 && d->page > 0) {
        d->page++;
        d->is_page_due = true;
        if (p->content.text.len == 0 && d->flow.tables == 0) {
            tell_page(d);
        }
    }
}

static void open_in_paragraph(struct docx *d, struct docx_paragraph *p, struct xml *xml,
                              const char *name)
{
    const char *value = xml__get(xml, "w:val");
    if (strcmp(name, "w:pStyle") == 0) {
        p->content.style = docx_styles__find(&d->styles, value);
    } else if (strcmp(name, "w:outlineLvl") == 0 && value != NULL) {
        p->content.style.heading = value[0] >= '0' && value[0] < '9' ? value[0] - '0' + 1 : 0;
    } else if (strcmp(name, "w:jc") == 0 && value != NULL) {
        p->stands_out = strcmp(value, "center") == 0;
        p->content.look |= p->stands_out;
    } else if (strcmp(name, "w:numId") == 0 && value != NULL) {
        p->content.style.list = strtol(value, NULL, 10);
    } else if (strcmp(name, "w:ilvl") == 0 && value != NULL) {
        p->content.style.level = value[0] >= '0' && value[0] < '9' ? value[0] - '0' : 0;
    } else if (strcmp(name, "w:hyperlink") == 0) {
        const struct office_link *link = office__link(&d->links, xml__get(xml, "r:id"));
        p->link = link != NULL && link->is_outside ? link->target : NULL;
        p->link_begin = p->content.text.len;
    } else if (strcmp(name, "w:r") == 0) {
        docx_run__begin(&d->run, p->content.style.run);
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
            buf_append_str(&p->content.text, is_open ? signs[i].open : signs[i].close);
        }
    }
}

/* The older kind of drawing, VML, has a style such as "width:415pt;height:2in". */
static double styled_centimetres(struct xml *xml, const char *property)
{
    const char *style = xml__get(xml, "style");
    const char *found = style == NULL ? NULL : strstr(style, property);
    return found == NULL ? 0 : pasted__length(found + strlen(property));
}

static void end_picture(struct docx *d)
{
    if (d->picture != NULL) {
        pasted__add(&d->pictures, d->picture->target, d->drawing_cm2);
        d->picture = NULL;
    }
}

/* A drawing tells its size before what it holds, and a picture its crop behind its name. */
static void note_picture(struct docx *d, struct xml *xml, const char *name)
{
    if (strcmp(name, "wp:extent") == 0) {
        end_picture(d);
        d->drawing_cm2 = pasted__extent(xml);
    } else if (strcmp(name, "?:shape") == 0) {
        end_picture(d);
        d->drawing_cm2 = styled_centimetres(xml, "width:") * styled_centimetres(xml, "height:");
    } else if (strcmp(name, "a:blip") == 0 || strcmp(name, "?:imagedata") == 0) {
        end_picture(d);
        d->picture = office__link(&d->links, xml__get(xml, name[0] == 'a' ? "r:embed" : "r:id"));
    }
    pasted__open_crop(&d->pictures, xml, name);
}

/* Skips a drawing in a hidden run, and a shape that is hidden itself. */
static bool skip_hidden(struct docx *d, struct xml *xml, const char *name)
{
    const struct slice style = slice_from_str(name[0] == '?' ? xml__get(xml, "style") : NULL);
    const bool is_in_hidden_run = (d->run.format & RUN_HIDDEN) != 0 &&
                                  line_is_one_of(slice_from_str(name),
                                                 "w:drawing w:pict a:blip ?:imagedata");
    if (is_in_hidden_run || slice_contains(style, "visibility:hidden")) {
        xml__skip(xml);
        markup_warn(d->flow.out, STYLED_HIDDEN_WARNING);
        return true;
    }
    return office_drawing__skip_hidden(&d->drawing, xml, name, d->flow.out);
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
    if (link != NULL && d->flow.tables == 0) {
        word_flow__end_code(&d->flow);
        d->flow.rc = is_chart ? office_drawing__chart(d->drawings, link->target, d->flow.out)
                              : office_drawing__diagram(d->drawings, link->target, d->flow.out);
    }
    return true;
}

static enum shoal_err convert_chunk(struct markup *out, const char *part, struct slice bytes,
                                    struct errbuf *why)
{
    if (kind__is_docx(bytes)) {
        (void)attachment__write(out, "Inserted document", NULL, bytes); /* it warns itself */
        return SHOAL_OK;
    }
    if (kind__is_rtf(bytes) || kind__is_mail(bytes)) {
        return (kind__is_rtf(bytes) ? kind__rtf : kind__mail)(bytes, out, why);
    }
    struct buf room;
    struct slice text;
    buf_init(&room, ENCODING_TEXT_BYTES_MAX);
    const enum shoal_err rc = encoding_read(out, bytes, slice_make(NULL, 0), &room, &text, why);
    if (rc == SHOAL_OK && (strcasestr(part, "htm") != NULL || kind__is_html(text))) {
        markup_html(out, text);
    } else if (rc == SHOAL_OK) {
        prose__put(out, text, "");
    }
    buf_release(&room);
    return rc;
}

/* w:altChunk stands for a part in another format, which Word converts when it opens the file. */
static void write_chunk(struct docx *d, const struct office_link *link)
{
    struct buf bytes;
    struct errbuf why = { .code = SHOAL_OK };
    buf_init(&bytes, WORD_TEXT_BYTES_MAX);
    word_flow__end_code(&d->flow);
    enum shoal_err rc = link == NULL ? SHOAL_ENOTFOUND
                                     : zip__read(d->drawings, link->target, &bytes, &why);
    if (rc == SHOAL_OK && bytes.len > 0) {
        rc = convert_chunk(d->flow.out, link->target, buf_slice(&bytes), &why);
    }
    if (rc != SHOAL_OK) {
        markup_warn(d->flow.out, "an inserted part is not read: %s", err_why(&why, rc));
    }
    buf_release(&bytes);
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct docx *d = arg;
    struct docx_paragraph *p = d->depth == 0 ? NULL : &d->paragraphs[d->depth - 1];
    if (p != NULL && line_is_one_of(slice_from_str(name), "w:del w:moveFrom w:sectPr w:vanish")) {
        p->content.counts_if_empty = false;
    }
    if (is_left_out(name)) {
        xml__skip(xml);
    } else if (d->flow.rc != SHOAL_OK || !markup_is_wanted(d->flow.out)) {
        xml__stop(xml, d->flow.rc);
    } else if (strcmp(name, "w:p") == 0) {
        begin_paragraph(d, xml);
    } else if (strcmp(name, "w:tbl") == 0) {
        if (d->flow.tables == 1 && d->columns == 1) { /* The outer one is only a frame. */
            end_cell(d);
            end_table(d);
        }
        d->flow.tables++;
    } else if (strcmp(name, "w:gridCol") == 0) {
        d->columns += d->flow.tables == 1;
    } else if (strcmp(name, "w:altChunk") == 0) {
        write_chunk(d, office__link(&d->links, xml__get(xml, "r:id")));
    } else if (strcmp(name, "w:t") == 0 || strcmp(name, "m:t") == 0) {
        d->run.in_text = true;
    } else if (skip_hidden(d, xml, name) || open_in_table(d, xml, name) ||
               open_drawing(d, xml, name) || p == NULL) {
        return;
    } else if (strncmp(name, "m:", 2) == 0) {
        write_sign(p, name, true);
    } else if (d->run.is_open) {
        note_picture(d, xml, name);
        open_in_run(d, p, xml, name);
    } else {
        open_in_paragraph(d, p, xml, name);
    }
}

static void read_text(void *arg, struct slice text)
{
    struct docx *d = arg;
    if (d->depth > 0) {
        struct word_paragraph *p = &d->paragraphs[d->depth - 1].content;
        const size_t before = p->text.len;
        docx_run__text(&d->run, text, &p->text, d->flow.out);
        p->bold += (d->run.format & RUN_EMPHASIS) != 0 ? p->text.len - before : 0;
        p->look |= d->run.format & RUN_EMPHASIS;
    }
}

static void close_element(void *arg, const char *name)
{
    struct docx *d = arg;
    struct docx_paragraph *p = d->depth == 0 ? NULL : &d->paragraphs[d->depth - 1];
    if (p != NULL) {
        docx_run__close(&d->run, name, &p->content.text);
    }
    if (d->picture != NULL && strcmp(name, "w:r") == 0) {
        end_picture(d);
    }
    if (strcmp(name, "w:p") == 0) {
        end_paragraph(d);
    } else if (strcmp(name, "w:hyperlink") == 0 && p != NULL) {
        end_link(p);
    } else if (strcmp(name, "w:tbl") == 0) {
        end_table(d);
    } else if (strcmp(name, "w:tc") == 0 && d->flow.tables > 0) {
        end_cell(d);
    } else if (strcmp(name, "w:tr") == 0 && d->flow.tables > 1) {
        buf_append_char(&d->flow.cell, '\n');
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
    markup_page(d->flow.out, 1);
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
    rc = docx_lists__read(zip, lists == NULL ? NULL : lists->target, &d->arena, &d->flow.lists,
                          why);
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
    rc = office__about(zip, d->flow.out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = find_pages(d, zip, part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    write_margins(d, zip, "header");
    write_margins(d, zip, "footer");
    attachment__warn_embedded(d->flow.out, office__count_embedded(&d->links));
    const struct xml_reader reader = {
        .open = open_element, .text = read_text, .close = close_element, .arg = d
    };
    rc = xml__read(zip, part, &reader, why);
    word_flow__end_code(&d->flow);
    write_pictures(d);
    return rc != SHOAL_OK ? rc : d->flow.rc;
}

bool kind__is_docx(struct slice bytes)
{
    return office__holds(bytes, "word/");
}

enum shoal_err kind__docx(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct zip *zip = NULL;
    struct docx *d = mem_calloc(1, sizeof(*d));
    if (d == NULL) {
        return SHOAL_ENOMEM;
    }
    word_flow__init(&d->flow, out);
    arena_init(&d->arena, ARENA_BYTES_MAX);
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        buf_init(&d->paragraphs[i].content.text, WORD_TEXT_BYTES_MAX);
    }
    enum shoal_err rc = zip__open(bytes, &zip, why);
    rc = rc == SHOAL_OK ? zip__open(bytes, &d->drawings, why) : rc;
    rc = rc == SHOAL_OK ? read_parts(d, zip, why) : rc;
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        buf_release(&d->paragraphs[i].content.text);
    }
    word_flow__release(&d->flow);
    arena_release(&d->arena);
    zip__close(d->drawings);
    zip__close(zip);
    mem_free(d);
    return rc;
}
