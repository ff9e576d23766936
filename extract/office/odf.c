/* OpenDocument (.odt, .ods, .odp): all text is in content.xml.
 *
 * Paragraphs may lie in one another: text boxes and notes hang in a line of text. A note is kept
 * until its paragraph is written. Tables within tables become text of their cell. */
#include "extract/office/odf.h"

#include "base/mem.h"
#include "base/scan.h"
#include "extract/attachment.h"
#include "extract/kind.h"
#include "extract/office/odf_text.h"
#include "extract/office/office.h"
#include "extract/office/pasted.h"
#include "extract/office/slide.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define TEXT_BYTES_MAX (64u << 20)
#define PARAGRAPHS_MAX 8 /* in one another */
#define LISTS_MAX 10

struct odf_paragraph {
    struct odf_text text;
    unsigned heading; /* level; 0: none */
    bool is_code;
    bool is_title;
};

struct odf_list {
    struct odf_style style;
    unsigned number; /* of the last item */
    bool is_new;     /* no paragraph of the item was written */
};

struct odf {
    struct markup *out;
    struct arena arena;
    struct odf_styles styles;
    struct odf_paragraph paragraphs[PARAGRAPHS_MAX];
    size_t depth;
    struct odf_list lists[LISTS_MAX];
    size_t lists_len;
    struct buf notes; /* those of the paragraph, each a line */
    unsigned notes_len;
    size_t in_notes; /* depth of paragraphs where the open note began; 0: none is open */
    struct buf code;
    size_t tables;
    struct grid grid;
    size_t header_rows;
    bool in_header;
    long covered; /* cells that the last one covers on its right */
    struct buf cell;
    long repeated; /* times that the cell stands */
    size_t embedded;
    struct zip *files; /* the archive again: the text is open while its pictures are read */
    struct pasted_pictures pictures;
    struct margins margins;
    bool in_margin;
    bool has_sheets;
    bool has_slides;
    struct slide slide;
    struct buf *shape_text; /* takes the paragraphs of a slide's title or footer; else NULL */
    uint32_t page;          /* 0: not known */
    enum shoal_err rc;
};

/* --- paragraphs ------------------------------------------------------------------------------- */

static void end_code(struct odf *o)
{
    if (o->code.len > 0) {
        markup_lines(o->out, buf_slice(&o->code));
        buf_reset(&o->code);
    }
}

static void write_item(struct odf *o, struct slice text)
{
    assert(o->lists_len > 0);
    struct odf_list *list = &o->lists[o->lists_len - 1];
    char marker[16] = "";
    const bool is_numbered = (list->style.numbered & 1u << o->lists_len) != 0;
    if (o->has_slides) {
        slide__paragraph(&o->slide, list->is_new ? (unsigned)o->lists_len : 0,
                         is_numbered ? list->number : 0, text);
        list->is_new = false;
        return;
    }
    if (!list->is_new) { /* the second paragraph of an item */
        markup_paragraph(o->out, text);
        return;
    }
    if (is_numbered) {
        snprintf(marker, sizeof(marker), "%u.", list->number);
    }
    markup_item(o->out, (unsigned)o->lists_len, slice_from_str(marker), text);
    list->is_new = false;
}

static void write_paragraph(struct odf *o, const struct odf_paragraph *p)
{
    struct slice text = buf_slice(&p->text.text);
    if (o->has_slides && o->lists_len == 0) {
        slide__paragraph(&o->slide, 0, 0, text);
        return;
    }
    if (p->is_code && !o->has_slides) {
        buf_append_slice(&o->code, text);
        buf_append_char(&o->code, '\n');
        return;
    }
    if (text.len == 0) {
        return;
    }
    end_code(o);
    if (!o->has_slides && (o->lists_len == 0 || p->heading > 0)) {
        pasted__write(&o->pictures, o->files, o->out);
    }
    if (p->is_title) {
        markup_title(o->out, text);
    }
    if (p->heading > 0 && !o->has_slides) {
        markup_heading(o->out, p->heading < 6 ? p->heading : 6, text);
    } else if (o->lists_len > 0) {
        write_item(o, text);
    } else {
        markup_paragraph(o->out, text);
    }
}

static void append_line(struct buf *to, struct slice text, char between)
{
    if (to->len > 0 && strchr(" \n", to->data[to->len - 1]) == NULL && text.len > 0) {
        buf_append_char(to, between);
    }
    buf_append_slice(to, text);
}

static void end_paragraph(struct odf *o)
{
    assert(o->depth > 0);
    struct odf_paragraph *p = &o->paragraphs[--o->depth];
    styled_resolve(&p->text.text, 0);
    if (o->in_margin) {
        margins__write(&o->margins, o->out, buf_slice(&p->text.text));
    } else if (o->shape_text != NULL) {
        append_line(o->shape_text, buf_slice(&p->text.text), '\n');
    } else if (o->in_notes > 0) {
        append_line(&o->notes, buf_slice(&p->text.text), ' ');
    } else if (o->tables > 0) {
        append_line(&o->cell, buf_slice(&p->text.text), '\n');
    } else {
        write_paragraph(o, p);
        if (o->depth == 0) {
            markup_paragraphs(o->out, &o->notes);
        }
    }
}

static void begin_paragraph(struct odf *o, struct xml *xml, bool is_heading)
{
    if (o->depth == PARAGRAPHS_MAX) {
        xml__skip(xml);
        return;
    }
    struct odf_paragraph *p = &o->paragraphs[o->depth++];
    struct odf_style style = odf_styles__find(&o->styles, xml__get(xml, "text:style-name"));
    const long n = xml__number(xml, "text:outline-level", 1);
    odf_text__reset(&p->text, style.run);
    p->heading = is_heading ? (unsigned)(n > 0 && n < 100 ? n : 1) : style.is_title;
    p->is_code = style.is_code;
    p->is_title = style.is_title;
}

/* The number stands in the text, the note behind the paragraph. */
static void begin_note(struct odf *o, struct xml *xml)
{
    if (o->depth == 0 || o->in_notes > 0) {
        xml__skip(xml);
        return;
    }
    o->notes_len++;
    buf_printf(&o->paragraphs[o->depth - 1].text.text, "[%u]", o->notes_len);
    buf_printf(&o->notes, "[%u] ", o->notes_len);
    o->in_notes = o->depth;
}

/* --- lists ------------------------------------------------------------------------------------ */

static void begin_list(struct odf *o, struct xml *xml)
{
    const char *name = xml__get(xml, "text:style-name");
    if (o->lists_len == LISTS_MAX) {
        xml__skip(xml);
        return;
    }
    struct odf_list *list = &o->lists[o->lists_len++];
    *list = (struct odf_list){ .number = 0 };
    list->style = name == NULL && o->lists_len > 1 ? list[-1].style
                                                   : odf_styles__find(&o->styles, name);
}

static void open_in_list(struct odf *o, struct xml *xml, const char *name)
{
    if (strcmp(name, "text:list") == 0) {
        begin_list(o, xml);
    } else if (strcmp(name, "text:list-item") == 0 && o->lists_len > 0) {
        o->lists[o->lists_len - 1].number++;
        o->lists[o->lists_len - 1].is_new = true;
    }
}

/* --- tables ----------------------------------------------------------------------------------- */

static long times_repeated(struct xml *xml)
{
    const long n = xml__number(xml, "table:number-columns-repeated", 1);
    return n < 1 ? 1 : n < GRID_COLUMNS_MAX ? n : GRID_COLUMNS_MAX;
}

static void open_in_table(struct odf *o, struct xml *xml, const char *name)
{
    if (strcmp(name, "table:table") == 0) {
        o->tables++;
        o->header_rows = o->tables == 1 ? 0 : o->header_rows;
        end_code(o);
    } else if (o->tables != 1) {
        return;
    } else if (strcmp(name, "table:table-header-rows") == 0) {
        o->in_header = true;
    } else if (strcmp(name, "table:table-row") == 0) {
        grid__row(&o->grid);
        o->header_rows += o->in_header;
    } else if (strcmp(name, "table:table-cell") == 0) {
        o->covered = xml__number(xml, "table:number-columns-spanned", 1) - 1;
        o->repeated = times_repeated(xml);
        buf_reset(&o->cell);
    } else if (strcmp(name, "table:covered-table-cell") == 0) {
        for (long i = times_repeated(xml); i > 0; i--) {
            grid__cell(&o->grid, o->covered > 0 ? GRID_LEFT : GRID_ABOVE, slice_make(NULL, 0));
            o->covered -= o->covered > 0;
        }
        xml__skip(xml);
    }
}

static void close_in_table(struct odf *o, const char *name)
{
    if (strcmp(name, "table:table") == 0 && o->tables > 0) {
        o->tables--;
        const size_t header_rows = o->header_rows > 0 ? o->header_rows : GRID_LOOK;
        if (o->tables == 0 && o->has_slides) {
            slide__table(&o->slide, &o->grid, header_rows);
        } else if (o->tables == 0 && o->rc == SHOAL_OK) {
            o->rc = grid__write(&o->grid, o->out, slice_make(NULL, 0), header_rows);
            markup_paragraphs(o->out, &o->notes);
        }
    } else if (strcmp(name, "table:table-header-rows") == 0) {
        o->in_header = false;
    } else if (strcmp(name, "table:table-cell") == 0) {
        if (o->tables > 1) {
            buf_append_str(&o->cell, " | ");
        }
        for (long i = 0; o->tables == 1 && i < o->repeated; i++) {
            grid__cell(&o->grid, GRID_TEXT, buf_slice(&o->cell));
        }
    } else if (strcmp(name, "table:table-row") == 0 && o->tables > 1) {
        buf_append_char(&o->cell, '\n');
    }
}

/* --- slides ----------------------------------------------------------------------------------- */

/* "2.5cm" in centimetres; 0 when there is no such attribute. */
static double length_of(struct xml *xml, const char *name)
{
    return pasted__length(xml__get(xml, name));
}

static void open_shape(struct odf *o, struct xml *xml)
{
    const struct slice kind = slice_from_str(xml__get(xml, "presentation:class"));
    if (line_is_one_of(kind, "page-number date-time")) {
        xml__skip(xml);
    }
    o->shape_text = slice_is(kind, "title")                 ? &o->slide.title
                    : line_is_one_of(kind, "header footer") ? &o->slide.footer
                                                            : NULL;
    slide__shape(&o->slide, (struct slide_box){
                                { length_of(xml, "svg:x"), length_of(xml, "svg:y") },
                                { length_of(xml, "svg:width"), length_of(xml, "svg:height") } });
}

static void open_in_slide(struct odf *o, struct xml *xml, const char *name)
{
    if (strcmp(name, "draw:page") == 0) {
        o->page++;
        if (odf_styles__find(&o->styles, xml__get(xml, "draw:style-name")).is_hidden) {
            markup_warn_page(o->out, o->page, STYLED_HIDDEN_WARNING);
            xml__skip(xml);
        }
    } else if (strcmp(name, "presentation:notes") == 0) {
        slide__begin_notes(&o->slide);
    } else if (strcmp(name, "presentation:footer-decl") == 0) {
        buf_append_char(&o->slide.footer, '\n');
        xml__gather(xml, &o->slide.footer);
    } else if (strncmp(name, "draw:", 5) == 0 && o->depth == 0 &&
               (strcmp(name, "draw:frame") == 0 || xml__get(xml, "svg:width") != NULL)) {
        open_shape(o, xml);
    }
}

/* --- the text --------------------------------------------------------------------------------- */

static bool is_left_out(const char *name)
{
    return line_is_one_of(
        slice_from_str(name),
        "text:tracked-changes office:annotation text:table-of-content text:note-citation "
        "text:alphabetical-index text:illustration-index text:table-index text:ruby-text "
        "presentation:date-time text:sequence-decls presentation:date-time-decl svg:title svg:desc "
        "presentation:header-decl");
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct odf *o = arg;
    if (odf_styles__skip_hidden(&o->styles, xml, name)) {
        return;
    }
    if (!o->in_margin) {
        pasted__open_odf(&o->pictures, &o->styles, xml, name);
    }
    o->embedded += strcmp(name, "draw:object") == 0 || strcmp(name, "draw:object-ole") == 0;
    if (is_left_out(name)) {
        xml__skip(xml);
    } else if (o->rc != SHOAL_OK || !markup_is_wanted(o->out)) {
        xml__stop(xml, o->rc);
    } else if (strcmp(name, "text:p") == 0 || strcmp(name, "text:h") == 0) {
        begin_paragraph(o, xml, name[5] == 'h');
    } else if (strcmp(name, "text:note") == 0) {
        begin_note(o, xml);
    } else if (o->depth > 0 && odf_text__open(&o->paragraphs[o->depth - 1].text, xml, name)) {
        return;
    } else {
        open_in_list(o, xml, name);
        open_in_table(o, xml, name);
        if (o->has_slides) {
            open_in_slide(o, xml, name);
        }
        odf_styles__open(&o->styles, xml, name);
    }
}

static void read_text(void *arg, struct slice text)
{
    struct odf *o = arg;
    if (o->depth > 0) {
        odf_text__append(&o->paragraphs[o->depth - 1].text, text);
    }
}

static void close_element(void *arg, const char *name)
{
    struct odf *o = arg;
    if (o->depth > 0) {
        odf_text__close(&o->paragraphs[o->depth - 1].text, name);
    }
    if ((strcmp(name, "text:p") == 0 || strcmp(name, "text:h") == 0) && o->depth > 0) {
        end_paragraph(o);
    } else if (strcmp(name, "text:note") == 0 && o->in_notes > 0) {
        buf_append_char(&o->notes, '\n');
        o->in_notes = 0;
    } else if (strcmp(name, "text:list") == 0 && o->lists_len > 0) {
        o->lists_len--;
    } else if (strcmp(name, "draw:frame") == 0) {
        o->shape_text = NULL;
    } else if (strcmp(name, "draw:page") == 0 && o->has_slides && o->rc == SHOAL_OK) {
        o->rc = slide__write(&o->slide, o->page);
        pasted__write(&o->pictures, o->files, o->out);
    }
    close_in_table(o, name);
}

/* --- the file --------------------------------------------------------------------------------- */

static bool is_margin(const char *name)
{
    return line_is_one_of(slice_from_str(name),
                          "style:header style:header-left style:header-first "
                          "style:footer style:footer-left style:footer-first");
}

/* The headers and footers of a text stand with its styles. */
static void open_styles(void *arg, struct xml *xml, const char *name)
{
    struct odf *o = arg;
    if (is_margin(name)) {
        const char *display = xml__get(xml, "style:display");
        o->in_margin = !o->has_sheets && !o->has_slides && (display == NULL || display[0] == 't');
    } else if (!o->in_margin) {
        odf_styles__open(&o->styles, xml, name);
    } else if (strncmp(name, "table:", 6) != 0) {
        open_element(o, xml, name);
    }
}

static void close_styles(void *arg, const char *name)
{
    struct odf *o = arg;
    o->in_margin = o->in_margin && (o->depth > 0 || !is_margin(name));
    if (o->in_margin) {
        close_element(o, name);
    }
}

/* What the archive says it is: "application/vnd.oasis.opendocument.text". */
static enum shoal_err find_type(struct zip *zip, bool *has_sheets, bool *has_slides,
                                struct errbuf *why)
{
    struct buf type;
    buf_init(&type, 4096);
    enum shoal_err rc = zip__read(zip, "mimetype", &type, why);
    const char *text = rc == SHOAL_OK ? buf_cstr(&type) : NULL;
    *has_sheets = text != NULL && strstr(text, "spreadsheet") != NULL;
    *has_slides = text != NULL && strstr(text, "presentation") != NULL;
    buf_release(&type);
    return rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc;
}

static enum shoal_err read_content(struct odf *o, struct zip *zip, struct errbuf *why)
{
    const struct xml_reader reader = {
        .open = open_element, .text = read_text, .close = close_element, .arg = o
    };
    const enum shoal_err rc = xml__read(zip, "content.xml", &reader, why);
    attachment__warn_embedded(o->out, o->embedded);
    end_code(o);
    pasted__write(&o->pictures, o->files, o->out);
    return rc != SHOAL_OK ? rc : o->rc;
}

static enum shoal_err read_parts(struct odf *o, struct zip *zip, struct errbuf *why)
{
    const struct xml_reader styles = {
        .open = open_styles, .text = read_text, .close = close_styles, .arg = o
    };
    enum shoal_err rc = find_type(zip, &o->has_sheets, &o->has_slides, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__about(zip, o->out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = zip__has(zip, "styles.xml") ? xml__read(zip, "styles.xml", &styles, why) : SHOAL_OK;
    if (rc != SHOAL_OK) {
        return rc;
    }
    return o->has_sheets ? odf_sheets__read(zip, o->files, &o->styles, o->out, why)
                         : read_content(o, zip, why);
}

bool kind__is_odf(struct slice bytes)
{
    static const char mark[] = "mimetypeapplication/vnd.oasis.opendocument.";
    return bytes.len > 100 && memmem(bytes.data, 100, mark, sizeof(mark) - 1) != NULL;
}

enum shoal_err kind__odf(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct zip *zip = NULL;
    struct odf *o = mem_calloc(1, sizeof(*o));
    if (o == NULL) {
        return SHOAL_ENOMEM;
    }
    o->out = out;
    arena_init(&o->arena, ARENA_BYTES_MAX);
    odf_styles__init(&o->styles, &o->arena);
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        odf_text__init(&o->paragraphs[i].text, &o->styles);
    }
    buf_init(&o->notes, TEXT_BYTES_MAX);
    buf_init(&o->code, TEXT_BYTES_MAX);
    buf_init(&o->cell, TEXT_BYTES_MAX);
    slide__init(&o->slide, out);
    margins__init(&o->margins);
    grid__init(&o->grid);
    enum shoal_err rc = zip__open(bytes, &zip, why);
    rc = rc == SHOAL_OK ? zip__open(bytes, &o->files, why) : rc;
    rc = rc == SHOAL_OK ? read_parts(o, zip, why) : rc;
    if (o->styles.has_hidden_text) {
        markup_warn(out, STYLED_HIDDEN_WARNING);
    }
    zip__close(o->files);
    zip__close(zip);
    for (size_t i = 0; i < PARAGRAPHS_MAX; i++) {
        odf_text__release(&o->paragraphs[i].text);
    }
    buf_release(&o->notes);
    buf_release(&o->code);
    buf_release(&o->cell);
    slide__release(&o->slide);
    margins__release(&o->margins);
    grid__release(&o->grid);
    odf_styles__release(&o->styles);
    arena_release(&o->arena);
    mem_free(o);
    return rc;
}
