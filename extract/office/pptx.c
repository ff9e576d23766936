/* PowerPoint (.pptx): slides as pages, each under its title, with the speaker's notes.
 *
 * A slide is gathered whole and then written (slide.h). Charts and diagrams are parts of their own.
 */
#include "base/mem.h"
#include "extract/attachment.h"
#include "extract/kind.h"
#include "extract/letter.h"
#include "extract/office/office.h"
#include "extract/office/office_drawing.h"
#include "extract/office/pasted.h"
#include "extract/office/pptx_place.h"
#include "extract/office/run.h"
#include "extract/xml.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARENA_BYTES_MAX (256u << 20)
#define TEXT_BYTES_MAX (16u << 20)
#define LEVELS 9

/* What a shape is for, by the place that the layout of the slide has for it. */
enum slide_shape {
    SHAPE_BOX, /* none: text as it is */
    SHAPE_TITLE,
    SHAPE_BODY, /* its paragraphs are items unless they say otherwise */
    SHAPE_FOOTER,
    SHAPE_GROUP,
    SHAPE_OTHER, /* the date, the number, or a shape that is hidden */
};

struct pptx {
    struct markup *out;
    struct zip *zip;
    struct arena arena;
    struct office_links links; /* of the presentation */
    struct office_links slide_links;
    uint32_t number; /* of the last slide */
    enum slide_shape shape;
    bool is_hidden;
    bool is_notes;
    size_t hidden_group; /* depth of the outermost one; 0: none */
    size_t embedded;
    struct slide slide;
    struct pptx_places places;
    struct pasted_pictures pictures;
    const struct office_link *picture; /* of the shape under way; may be NULL */
    /* The paragraph under way. */
    struct buf text;
    unsigned level;
    bool is_item;
    bool is_counted;
    unsigned numbers[LEVELS];
    const char *link;
    struct buf run;
    unsigned format;
    unsigned symbol_font; /* of the run's signs in the private use area */
    /* The table under way. */
    struct grid grid;
    bool in_table;
    bool has_header;
    struct buf cell;
    enum grid_cell cell_kind;
};

/* --- shapes ----------------------------------------------------------------------------------- */

static enum slide_shape find_shape(const char *type, bool is_notes)
{
    static const struct {
        const char *type;
        enum slide_shape shape;
    } shapes[] = { { "title", SHAPE_TITLE },  { "ctrTitle", SHAPE_TITLE },
                   { "subTitle", SHAPE_BOX }, { "sldNum", SHAPE_OTHER },
                   { "dt", SHAPE_OTHER },     { "ftr", SHAPE_FOOTER },
                   { "hdr", SHAPE_FOOTER },   { "sldImg", SHAPE_OTHER } };
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]) && type != NULL; i++) {
        if (strcmp(type, shapes[i].type) == 0) {
            return shapes[i].shape;
        }
    }
    return is_notes ? SHAPE_BOX : SHAPE_BODY;
}

/* --- paragraphs ------------------------------------------------------------------------------- */

static void begin_paragraph(struct pptx *p)
{
    buf_reset(&p->text);
    p->level = 0;
    p->is_item = p->shape == SHAPE_BODY;
    p->is_counted = false;
    p->link = NULL;
}

static void end_paragraph(struct pptx *p)
{
    styled_resolve(&p->text, 0);
    struct slice text = buf_slice(&p->text);
    if (text.len == 0 || p->shape == SHAPE_OTHER || p->hidden_group > 0) {
        return;
    }
    struct buf *to = p->shape == SHAPE_TITLE    ? &p->slide.title
                     : p->shape == SHAPE_FOOTER ? &p->slide.footer
                     : p->in_table              ? &p->cell
                                                : NULL;
    if (to != NULL) {
        buf_append_str(to, to->len > 0 ? "\n" : "");
        buf_append_slice(to, text);
        return;
    }
    for (unsigned i = p->level + 1; i < LEVELS; i++) {
        p->numbers[i] = 0;
    }
    assert(p->level < LEVELS);
    p->numbers[p->level] = p->is_counted ? p->numbers[p->level] + 1 : 0;
    slide__paragraph(&p->slide, p->is_item ? p->level + 1 : 0, p->numbers[p->level], text);
}

static void end_text(struct pptx *p)
{
    for (struct slice rest = buf_slice(&p->run); rest.len > 0;) {
        const bool is_sign = (letter__take(&(struct slice){ rest.data, rest.len }) >> 8) == 0xF0;
        const char *begin = rest.data;
        struct slice next = rest;
        while (rest.len > 0 && ((letter__take(&next) >> 8) == 0xF0) == is_sign) {
            rest = next;
        }
        const unsigned font = is_sign && p->symbol_font != 0 ? p->symbol_font
                                                             : p->format & RUN_FONT;
        run__append(&p->text, (p->format & ~RUN_FONT) | font,
                    slice_make(begin, (size_t)(rest.data - begin)));
    }
    buf_reset(&p->run);
}

static void open_in_run(struct pptx *p, struct xml *xml, const char *name)
{
    if (strcmp(name, "a:r") == 0 || strcmp(name, "a:fld") == 0) {
        p->format = 0;
        p->symbol_font = 0;
    } else if (strcmp(name, "a:rPr") == 0) {
        const long height = xml__number(xml, "baseline", 0);
        p->format = height > 0 ? STYLED_RAISED : height < 0 ? STYLED_LOWERED : 0;
        p->format |= office_drawing__is_struck(xml) ? STYLED_STRUCK : 0;
    } else if (strcmp(name, "a:latin") == 0 || strcmp(name, "a:sym") == 0) {
        const char *font = xml__get(xml, "typeface");
        *(name[2] == 'l' ? &p->format
                         : &p->symbol_font) |= run__font(slice_from_str(font == NULL ? "" : font));
    } else if (strcmp(name, "a:t") == 0) {
        xml__gather(xml, &p->run);
    }
}

static void end_run(struct pptx *p)
{
    if (p->link != NULL && p->text.len > 0 &&
        memmem(p->text.data, p->text.len, p->link, strlen(p->link)) == NULL) {
        buf_printf(&p->text, " (%s)", p->link);
    }
    p->link = NULL;
}

static void open_in_paragraph(struct pptx *p, struct xml *xml, const char *name)
{
    if (strcmp(name, "a:pPr") == 0) {
        const char *level = xml__get(xml, "lvl");
        p->level = level != NULL && level[0] > '0' && level[0] < '9' ? (unsigned)(level[0] - '0')
                                                                     : 0;
    } else if (strcmp(name, "a:buNone") == 0) {
        p->is_item = false;
    } else if (strcmp(name, "a:buChar") == 0 || strcmp(name, "a:buAutoNum") == 0) {
        p->is_item = true;
        p->is_counted = strcmp(name, "a:buAutoNum") == 0;
    } else if (strcmp(name, "a:br") == 0) {
        buf_append_char(&p->text, '\n');
    } else if (strcmp(name, "a:hlinkClick") == 0) {
        const struct office_link *link = office__link(&p->slide_links, xml__get(xml, "r:id"));
        p->link = link != NULL && link->is_outside ? link->target : NULL;
    }
}

/* --- tables and drawings ---------------------------------------------------------------------- */

static void open_frame(struct pptx *p, struct xml *xml, const char *name)
{
    const struct office_link *link = NULL;
    if (strcmp(name, "a:tbl") == 0) {
        p->in_table = true;
        p->has_header = false;
    } else if (strcmp(name, "a:tblPr") == 0) {
        p->has_header = xml__is_true(xml, "firstRow");
    } else if (strcmp(name, "a:tr") == 0) {
        grid__row(&p->grid);
    } else if (strcmp(name, "a:tc") == 0) {
        p->cell_kind = xml__is_true(xml, "vMerge")   ? GRID_ABOVE
                       : xml__is_true(xml, "hMerge") ? GRID_LEFT
                                                     : GRID_TEXT;
        buf_reset(&p->cell);
    } else if (strcmp(name, "c:chart") == 0 || strcmp(name, "dgm:relIds") == 0) {
        const bool is_chart = name[0] == 'c';
        link = office__link(&p->slide_links, xml__get(xml, is_chart ? "r:id" : "r:dm"));
        if (link != NULL) {
            slide__drawing(&p->slide, is_chart ? office_drawing__chart : office_drawing__diagram,
                           p->zip, link->target);
        }
    }
}

/* --- a slide ---------------------------------------------------------------------------------- */

static void open_shape(struct pptx *p, struct xml *xml, const char *name)
{
    if (strcmp(name, "p:sp") == 0 || strcmp(name, "p:pic") == 0 ||
        strcmp(name, "p:graphicFrame") == 0) {
        p->shape = SHAPE_BOX;
        memset(p->numbers, 0, sizeof(p->numbers));
        p->picture = NULL;
    } else if (strcmp(name, "a:blip") == 0 && p->shape != SHAPE_OTHER && p->hidden_group == 0 &&
               !p->is_notes) {
        p->picture = office__link(&p->slide_links, xml__get(xml, "r:embed"));
    } else if (strcmp(name, "p:nvGrpSpPr") == 0) {
        p->shape = SHAPE_GROUP;
    } else if (strcmp(name, "p:cNvPr") == 0 && xml__is_true(xml, "hidden")) {
        markup_warn_page(p->out, p->number, STYLED_HIDDEN_WARNING);
        if (p->shape == SHAPE_GROUP && p->hidden_group == 0) {
            p->hidden_group = p->places.depth;
        }
        p->shape = SHAPE_OTHER;
    } else if (strcmp(name, "p:ph") == 0 && p->shape != SHAPE_OTHER) {
        p->shape = find_shape(xml__get(xml, "type"), p->is_notes);
    } else if (strcmp(name, "p:txBody") == 0 || strcmp(name, "a:graphic") == 0) {
        slide__shape(&p->slide, pptx_places__box(&p->places));
        if (p->shape == SHAPE_OTHER || p->hidden_group > 0) {
            xml__skip(xml);
        }
    }
}

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct pptx *p = arg;
    pptx_places__open(&p->places, xml, name);
    pasted__open_crop(&p->pictures, xml, name);
    if (strcmp(name, "p:sld") == 0) {
        p->is_hidden = xml__get(xml, "show") != NULL && !xml__is_true(xml, "show");
    }
    if (p->is_hidden || strcmp(name, "mc:Fallback") == 0) {
        xml__skip(xml);
    } else if (strcmp(name, "a:p") == 0) {
        begin_paragraph(p);
    } else {
        open_shape(p, xml, name);
        open_in_paragraph(p, xml, name);
        open_in_run(p, xml, name);
        open_frame(p, xml, name);
    }
}

static void close_element(void *arg, const char *name)
{
    struct pptx *p = arg;
    pptx_places__close(&p->places, name);
    if (strcmp(name, "a:t") == 0) {
        end_text(p);
    } else if (strcmp(name, "a:r") == 0) {
        end_run(p);
    } else if (strcmp(name, "a:p") == 0) {
        end_paragraph(p);
    } else if (strcmp(name, "a:tc") == 0) {
        grid__cell(&p->grid, p->cell_kind, buf_slice(&p->cell));
    } else if (strcmp(name, "a:tbl") == 0) {
        p->in_table = false;
        slide__table(&p->slide, &p->grid, p->has_header ? 1 : GRID_LOOK);
    } else if (strcmp(name, "p:pic") == 0 && p->picture != NULL) {
        const struct slide_box box = pptx_places__box(&p->places);
        pasted__add(&p->pictures, p->picture->target,
                    box.size[0] / PASTED_EMU_PER_CM * box.size[1] / PASTED_EMU_PER_CM);
    } else if (strcmp(name, "p:grpSp") == 0) {
        p->shape = SHAPE_BOX;
        p->hidden_group = p->places.depth < p->hidden_group ? 0 : p->hidden_group;
    } else if (strcmp(name, "p:nvGrpSpPr") == 0) {
        p->shape = SHAPE_BOX;
    }
}

static enum shoal_err read_body(struct pptx *p, const char *part, struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = p };
    p->in_table = false;
    p->is_hidden = false;
    p->shape = SHAPE_BOX;
    return xml__read(p->zip, part, &reader, why);
}

static enum shoal_err read_slide(struct pptx *p, const char *part, struct errbuf *why)
{
    enum shoal_err rc = office__links(p->zip, part, &p->arena, &p->slide_links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    pptx_places__begin(&p->places, p->zip, &p->arena, &p->slide_links);
    p->is_notes = false;
    rc = read_body(p, part, why);
    if (p->is_hidden) {
        markup_warn_page(p->out, p->number, STYLED_HIDDEN_WARNING);
    }
    if (rc != SHOAL_OK || p->is_hidden) {
        return rc;
    }
    p->embedded += office__count_embedded(&p->slide_links);
    const struct office_link *notes = office__link_of_type(&p->slide_links, "notesSlide");
    if (notes != NULL) {
        p->is_notes = true;
        slide__begin_notes(&p->slide);
        rc = read_body(p, notes->target, why);
    }
    return rc != SHOAL_OK ? rc : slide__write(&p->slide, p->number);
}

/* --- the presentation ------------------------------------------------------------------------- */

struct slides {
    struct pptx *pptx;
    struct buf parts; /* of const char * */
};

static void open_in_presentation(void *arg, struct xml *xml, const char *name)
{
    struct slides *s = arg;
    const struct office_link *link = strcmp(name, "p:sldId") == 0
                                         ? office__link(&s->pptx->links, xml__get(xml, "r:id"))
                                         : NULL;
    if (link != NULL) {
        buf_append(&s->parts, &link->target, sizeof(link->target));
    }
}

static enum shoal_err read_slides(struct pptx *p, struct errbuf *why)
{
    const char *part;
    struct slides slides = { .pptx = p };
    const struct xml_reader reader = { .open = open_in_presentation, .arg = &slides };
    enum shoal_err rc = office__main_part(p->zip, &p->arena, &part, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__links(p->zip, part, &p->arena, &p->links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = office__about(p->zip, p->out, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&slides.parts, ZIP_FILES_MAX * sizeof(char *));
    rc = xml__read(p->zip, part, &reader, why);
    const char *const *parts = (const void *)slides.parts.data;
    size_t len = slides.parts.len / sizeof(*parts);
    for (size_t i = 0; i < len && rc == SHOAL_OK && markup_is_wanted(p->out); i++) {
        p->number++;
        rc = read_slide(p, parts[i], why);
        pasted__write(&p->pictures, p->zip, p->out);
    }
    buf_release(&slides.parts);
    attachment__warn_embedded(p->out, p->embedded);
    return rc;
}

bool kind__is_pptx(struct slice bytes)
{
    return office__holds(bytes, "ppt/");
}

enum shoal_err kind__pptx(struct slice bytes, struct markup *out, struct errbuf *why)
{
    struct pptx *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    p->out = out;
    arena_init(&p->arena, ARENA_BYTES_MAX);
    grid__init(&p->grid);
    slide__init(&p->slide, out);
    buf_init(&p->run, TEXT_BYTES_MAX);
    buf_init(&p->text, TEXT_BYTES_MAX);
    buf_init(&p->cell, TEXT_BYTES_MAX);
    enum shoal_err rc = zip__open(bytes, &p->zip, why);
    rc = rc == SHOAL_OK ? read_slides(p, why) : rc;
    zip__close(p->zip);
    slide__release(&p->slide);
    buf_release(&p->run);
    buf_release(&p->text);
    buf_release(&p->cell);
    grid__release(&p->grid);
    arena_release(&p->arena);
    mem_free(p);
    return rc;
}
