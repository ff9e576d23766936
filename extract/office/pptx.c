/* PowerPoint (.pptx): slides as pages, each under its title, with the speaker's notes.
 *
 * A slide is read twice: its title may come behind the text that it stands over. Charts and
 * diagrams are parts of their own, read through a second handle of the archive while the slide is
 * open. */
#include "base/mem.h"
#include "extract/grid.h"
#include "extract/kind.h"
#include "extract/office/office.h"
#include "extract/office/office_drawing.h"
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
    SHAPE_BODY,  /* its paragraphs are items unless they say otherwise */
    SHAPE_OTHER, /* date, number, footer: the same on each slide */
};

struct pptx {
    struct markup *out;
    struct zip *zip;
    struct zip *drawings; /* the same archive again */
    struct arena arena;
    struct office_links links; /* of the presentation */
    struct office_links slide_links;
    uint32_t number; /* of the last slide */
    enum slide_shape shape;
    bool is_hidden;
    bool is_notes;
    bool has_text;
    struct buf title;
    /* The paragraph under way. */
    struct buf text;
    unsigned level;
    bool is_item;
    bool is_counted;
    unsigned numbers[LEVELS];
    const char *link;
    bool in_text;
    /* The table under way. */
    struct grid grid;
    bool in_table;
    bool has_header;
    struct buf cell;
    enum grid_cell cell_kind;
    enum shoal_err rc;
};

/* --- shapes ----------------------------------------------------------------------------------- */

static enum slide_shape find_shape(const char *type, bool is_notes)
{
    static const struct {
        const char *type;
        enum slide_shape shape;
    } shapes[] = { { "title", SHAPE_TITLE },  { "ctrTitle", SHAPE_TITLE },
                   { "subTitle", SHAPE_BOX }, { "sldNum", SHAPE_OTHER },
                   { "dt", SHAPE_OTHER },     { "ftr", SHAPE_OTHER },
                   { "hdr", SHAPE_OTHER },    { "sldImg", SHAPE_OTHER } };
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]) && type != NULL; i++) {
        if (strcmp(type, shapes[i].type) == 0) {
            return shapes[i].shape;
        }
    }
    return is_notes ? SHAPE_BOX : SHAPE_BODY;
}

static bool is_yes(const char *value)
{
    return value != NULL && (value[0] == '1' || value[0] == 't');
}

/* --- the title -------------------------------------------------------------------------------- */

static void open_for_title(void *arg, struct xml *xml, const char *name)
{
    struct pptx *p = arg;
    if (strcmp(name, "p:sld") == 0) {
        const char *show = xml__get(xml, "show");
        p->is_hidden = show != NULL && !is_yes(show);
    } else if (strcmp(name, "p:sp") == 0) {
        p->shape = SHAPE_BOX;
    } else if (strcmp(name, "p:ph") == 0) {
        p->shape = find_shape(xml__get(xml, "type"), false);
    } else if (strcmp(name, "p:graphicFrame") == 0) {
        p->has_text = true;
    } else if ((strcmp(name, "a:p") == 0 || strcmp(name, "a:br") == 0) && p->title.len > 0 &&
               p->shape == SHAPE_TITLE) {
        buf_append_char(&p->title, ' ');
    } else if (strcmp(name, "mc:Fallback") == 0) {
        xml__skip(xml);
    }
    p->in_text = strcmp(name, "a:t") == 0;
}

static void read_for_title(void *arg, struct slice text)
{
    struct pptx *p = arg;
    if (p->in_text && p->shape == SHAPE_TITLE) {
        buf_append_slice(&p->title, text);
    }
    p->has_text = p->has_text || (p->in_text && p->shape != SHAPE_OTHER);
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
    struct slice text = buf_slice(&p->text);
    char marker[16] = "";
    if (text.len == 0 || p->shape == SHAPE_TITLE || p->shape == SHAPE_OTHER) {
        return;
    }
    if (p->in_table) {
        buf_append_str(&p->cell, p->cell.len > 0 ? "\n" : "");
        buf_append_slice(&p->cell, text);
        return;
    }
    for (unsigned i = p->level + 1; i < LEVELS; i++) {
        p->numbers[i] = 0;
    }
    assert(p->level < LEVELS);
    p->numbers[p->level] = p->is_counted ? p->numbers[p->level] + 1 : 0;
    if (p->is_counted) {
        snprintf(marker, sizeof(marker), "%u.", p->numbers[p->level]);
    }
    if (p->is_item) {
        markup_item(p->out, p->level + 1, slice_from_str(marker), text);
    } else {
        markup_paragraph(p->out, text);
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
        p->has_header = is_yes(xml__get(xml, "firstRow"));
    } else if (strcmp(name, "a:tr") == 0) {
        grid__row(&p->grid);
    } else if (strcmp(name, "a:tc") == 0) {
        p->cell_kind = is_yes(xml__get(xml, "vMerge"))   ? GRID_ABOVE
                       : is_yes(xml__get(xml, "hMerge")) ? GRID_LEFT
                                                         : GRID_TEXT;
        buf_reset(&p->cell);
    } else if (strcmp(name, "c:chart") == 0) {
        link = office__link(&p->slide_links, xml__get(xml, "r:id"));
        p->rc = link == NULL ? p->rc : office_drawing__chart(p->drawings, link->target, p->out);
    } else if (strcmp(name, "dgm:relIds") == 0) {
        link = office__link(&p->slide_links, xml__get(xml, "r:dm"));
        p->rc = link == NULL ? p->rc : office_drawing__diagram(p->drawings, link->target, p->out);
    }
}

static void end_table(struct pptx *p)
{
    p->in_table = false;
    p->rc = grid__write(&p->grid, p->out, slice_make(NULL, 0), p->has_header ? 1 : GRID_LOOK);
}

/* --- a slide ---------------------------------------------------------------------------------- */

static void open_element(void *arg, struct xml *xml, const char *name)
{
    struct pptx *p = arg;
    if (strcmp(name, "a:t") == 0) {
        xml__gather(xml, &p->text);
    }
    if (strcmp(name, "mc:Fallback") == 0) {
        xml__skip(xml);
    } else if (p->rc != SHOAL_OK) {
        xml__stop(xml, p->rc);
    } else if (strcmp(name, "p:sp") == 0 || strcmp(name, "p:graphicFrame") == 0) {
        p->shape = SHAPE_BOX;
        memset(p->numbers, 0, sizeof(p->numbers));
    } else if (strcmp(name, "p:ph") == 0) {
        p->shape = find_shape(xml__get(xml, "type"), p->is_notes);
    } else if (strcmp(name, "a:p") == 0) {
        begin_paragraph(p);
    } else {
        open_in_paragraph(p, xml, name);
        open_frame(p, xml, name);
    }
}

static void close_element(void *arg, const char *name)
{
    struct pptx *p = arg;
    if (strcmp(name, "a:r") == 0) {
        end_run(p);
    } else if (strcmp(name, "a:p") == 0) {
        end_paragraph(p);
    } else if (strcmp(name, "a:tc") == 0) {
        grid__cell(&p->grid, p->cell_kind, buf_slice(&p->cell));
    } else if (strcmp(name, "a:tbl") == 0 && p->rc == SHOAL_OK) {
        end_table(p);
    }
}

static enum shoal_err read_body(struct pptx *p, const char *part, struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_element, .close = close_element, .arg = p };
    p->in_table = false;
    p->shape = SHAPE_BOX;
    enum shoal_err rc = xml__read(p->zip, part, &reader, why);
    return rc != SHOAL_OK ? rc : p->rc;
}

/* A slide without a title gets its number, or its text would stand under the title before. */
static void write_title(struct pptx *p)
{
    if (p->title.len == 0) {
        buf_printf(&p->title, "Slide %u", p->number);
    }
    markup_page(p->out, p->number);
    markup_heading(p->out, 1, buf_slice(&p->title));
}

static enum shoal_err read_slide(struct pptx *p, const char *part, struct errbuf *why)
{
    const struct xml_reader reader = { .open = open_for_title, .text = read_for_title, .arg = p };
    p->has_text = false;
    p->is_notes = false;
    p->shape = SHAPE_BOX;
    buf_reset(&p->title);
    enum shoal_err rc = xml__read(p->zip, part, &reader, why);
    if (rc != SHOAL_OK || p->is_hidden || !p->has_text) {
        return rc;
    }
    rc = office__links(p->zip, part, &p->arena, &p->slide_links, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    write_title(p);
    rc = read_body(p, part, why);
    const struct office_link *notes = office__link_of_type(&p->slide_links, "notesSlide");
    if (rc != SHOAL_OK || notes == NULL) {
        return rc;
    }
    p->is_notes = true;
    return read_body(p, notes->target, why);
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
    }
    buf_release(&slides.parts);
    return rc;
}

bool kind__is_pptx(struct slice bytes)
{
    return zip__holds(bytes, "ppt/");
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
    buf_init(&p->title, TEXT_BYTES_MAX);
    buf_init(&p->text, TEXT_BYTES_MAX);
    buf_init(&p->cell, TEXT_BYTES_MAX);
    enum shoal_err rc = zip__open(bytes, &p->zip, why);
    rc = rc == SHOAL_OK ? zip__open(bytes, &p->drawings, why) : rc;
    rc = rc == SHOAL_OK ? read_slides(p, why) : rc;
    zip__close(p->drawings);
    zip__close(p->zip);
    buf_release(&p->title);
    buf_release(&p->text);
    buf_release(&p->cell);
    grid__release(&p->grid);
    arena_release(&p->arena);
    mem_free(p);
    return rc;
}
