/* PowerPoint 97 to 2003 (.ppt), after [MS-PPT] and [MS-ODRAW]: a tree of records.
 *
 * Each save may append to the stream, so it can hold old versions of a slide. A chain of edits,
 * newest first, says where the present one lies. The text of a placeholder may stand in the
 * document's outline in place of its shape. A table is a group of shapes with a flag. */
#include "base/mem.h"
#include "extract/attachment.h"
#include "extract/letter.h"
#include "extract/office/binary.h"
#include "extract/office/compound.h"
#include "extract/office/edge_table.h"
#include "extract/office/ppt_text.h"
#include "extract/office/run.h"
#include "extract/office/slide.h"
#include "text/styled.h"

#include <math.h>

#define TEXT_BYTES_MAX (16u << 20)
#define OBJECTS_MAX (1u << 20) /* their numbers have 20 bits */
#define GROUPS_MAX 32          /* in one another */
#define OUTLINE_TEXTS_MAX 16   /* of a slide */
#define ENCRYPTED_TOKEN 0xF3D1C4DFu
#define SLIDE_HIDDEN 0x04u

enum ppt_type {
    PPT_DOCUMENT = 1000,
    PPT_SLIDE = 1006,
    PPT_SLIDE_ATOM = 1007,
    PPT_NOTES = 1008,
    PPT_ENVIRONMENT = 1010,
    PPT_SLIDE_PERSIST = 1011,
    PPT_SHOW_INFO = 1017,
    PPT_OBJECT_LIST = 1033,
    PPT_DRAWING = 1036,
    PPT_FONTS = 2005,
    PPT_PLACEHOLDER = 3011,
    PPT_OUTLINE_TEXT = 3998,
    PPT_FONT = 4023,
    PPT_STRING = 4026,
    PPT_EMBEDDED = 4044,
    PPT_FOOTERS = 4057,
    PPT_SLIDE_LIST = 4080,
    PPT_EDIT = 4085,
    PPT_DIRECTORY = 6002,
    ART_DRAWING = 0xF002,
    ART_GROUP = 0xF003,
    ART_SHAPE = 0xF004,
    ART_GROUP_BOX = 0xF009,
    ART_OPTIONS = 0xF00B,
    ART_TEXT = 0xF00D,
    ART_CHILD_ANCHOR = 0xF00F,
    ART_ANCHOR = 0xF010,
    ART_CLIENT_DATA = 0xF011,
    ART_MORE_OPTIONS = 0xF122,
};

enum ppt_list { LIST_SLIDES = 0, LIST_NOTES = 2 };
enum ppt_placeholder { PLACE_DATE = 7, PLACE_NUMBER = 8, PLACE_FOOTER = 9, PLACE_HEADER = 10 };
enum art_option { OPTION_TABLE = 0x39F, OPTION_GROUP_FLAGS = 0x3BF };

/* How the measures of a group's shapes become those of the slide. */
struct ppt_group {
    const struct ppt_group *outer; /* NULL: it is the slide */
    struct slide_box own;
    struct slide_box shown;
    unsigned depth;
};

struct ppt {
    struct slice stream;
    uint32_t *offsets; /* by the number of an object; 0: none */
    size_t bytes_left; /* of objects to read, since a damaged file may list one many times */
    struct buf fonts;
    struct slide slide;
    struct slice outline[OUTLINE_TEXTS_MAX];
    struct buf *lines; /* takes the paragraphs; NULL: the slide does */
    struct buf cell;
    struct edge_table table;
    enum shoal_err rc;
};

static void keep_error(struct ppt *p, enum shoal_err rc)
{
    p->rc = p->rc == SHOAL_OK ? rc : p->rc;
}

/* --- objects ---------------------------------------------------------------------------------- */

static struct slice record_at(const struct ppt *p, size_t offset, enum ppt_type type)
{
    struct ppt_record r = { .rest = binary__from(p->stream, offset) };
    return ppt_record__next(&r) && r.type == type ? r.data : slice_make("", 0);
}

/* Offsets are kept with 1 added, as an object may stand at 0. */
static struct slice find_object(struct ppt *p, uint32_t number, enum ppt_type type)
{
    if (number >= OBJECTS_MAX || p->offsets[number] == 0) {
        return slice_make("", 0);
    }
    const struct slice object = record_at(p, p->offsets[number] - 1, type);
    if (object.len > p->bytes_left) {
        return slice_make("", 0);
    }
    p->bytes_left -= object.len;
    return object;
}

/* Returns the document. */
static struct slice read_edits(struct ppt *p, size_t offset)
{
    const uint32_t document = binary__u32(record_at(p, offset, PPT_EDIT), 16);
    for (size_t bytes = 0; bytes < p->stream.len;) {
        const struct slice edit = record_at(p, offset, PPT_EDIT);
        const struct slice directory = record_at(p, binary__u32(edit, 12), PPT_DIRECTORY);
        for (size_t at = 0; at + 4 < directory.len;) {
            const uint32_t entry = binary__u32(directory, at);
            at += 4;
            for (uint32_t i = 0; i < entry >> 20 && at < directory.len; i++, at += 4) {
                uint32_t *known = &p->offsets[(entry + i) % OBJECTS_MAX];
                *known = *known != 0 ? *known : binary__u32(directory, at) + 1;
            }
        }
        bytes += edit.len + directory.len;
        offset = binary__u32(edit, 8);
        if (offset == 0) {
            break;
        }
    }
    return find_object(p, document, PPT_DOCUMENT);
}

/* --- shapes ----------------------------------------------------------------------------------- */

static uint32_t find_option(struct slice shape, enum ppt_type list, enum art_option option)
{
    for (struct ppt_record r = { .rest = shape }; ppt_record__next(&r);) {
        for (size_t i = 0; r.type == list && i < r.instance && 6 * i < r.data.len; i++) {
            if ((binary__u16(r.data, 6 * i) & 0x3FFF) == option) {
                return binary__u32(r.data, 6 * i + 2);
            }
        }
    }
    return 0;
}

static bool is_hidden(struct slice shape)
{
    static const uint32_t hidden = 0x00020002; /* the flag, and that it is set */
    return (find_option(shape, ART_OPTIONS, OPTION_GROUP_FLAGS) & hidden) == hidden;
}

/* Left, top, right and bottom in four bytes each; or top, left, right and bottom in two. */
static struct slide_box box_of(struct slice anchor)
{
    double edges[4];
    for (size_t i = 0; i < 4; i++) {
        edges[i] = anchor.len == 8 ? (int16_t)binary__u16(anchor, 2 * (i < 2 ? 1 - i : i))
                                   : (int32_t)binary__u32(anchor, 4 * i);
    }
    return (struct slide_box){ { edges[0], edges[1] },
                               { edges[2] - edges[0], edges[3] - edges[1] } };
}

static struct slide_box own_place(struct slice shape)
{
    const struct slice child = ppt_record__find(shape, ART_CHILD_ANCHOR);
    return box_of(child.len > 0 ? child : ppt_record__find(shape, ART_ANCHOR));
}

static struct slide_box place_on_slide(struct slice shape, const struct ppt_group *group)
{
    struct slide_box box = own_place(shape);
    for (; group->outer != NULL; group = group->outer) {
        box = slide_box__from_group(box, group->own, group->shown);
    }
    return box;
}

static void take_paragraph(void *arg, unsigned depth, struct slice text)
{
    struct ppt *p = arg;
    if (p->lines != &p->cell && slice_is(text, "*")) {
        return; /* it stands for a field, such as the date */
    }
    if (p->lines == NULL) {
        slide__paragraph(&p->slide, depth, 0, text);
    } else {
        buf_append_str(p->lines, p->lines->len > 0 ? "\n" : "");
        buf_append_slice(p->lines, text);
    }
}

/* Returns the records of the shape's text. One of the outline is given out only once. */
static struct slice take_text(struct ppt *p, struct slice shape)
{
    struct slice text = ppt_record__find(shape, ART_TEXT);
    const struct slice reference = ppt_record__find(text, PPT_OUTLINE_TEXT);
    if (reference.len > 0 && binary__u32(reference, 0) < OUTLINE_TEXTS_MAX) {
        text = p->outline[binary__u32(reference, 0)];
        p->outline[binary__u32(reference, 0)] = slice_make(NULL, 0);
    }
    return binary__u16(text, 2) == PPT_TEXT_HEADER ? text : slice_make("", 0);
}

static void read_shape(struct ppt *p, struct slice shape, const struct ppt_group *group)
{
    const struct slice text = take_text(p, shape);
    const uint32_t place = binary__u8(
        ppt_record__find(ppt_record__find(shape, ART_CLIENT_DATA), PPT_PLACEHOLDER), 4);
    if (text.len == 0 || place == PLACE_DATE || place == PLACE_NUMBER) {
        return;
    }
    if (is_hidden(shape)) {
        markup_warn(p->slide.out, STYLED_HIDDEN_WARNING);
        return;
    }
    p->lines = place == PLACE_FOOTER || place == PLACE_HEADER ? &p->slide.footer
               : ppt_text__is_title(text)                     ? &p->slide.title
                                                              : NULL;
    slide__shape(&p->slide, place_on_slide(shape, group));
    keep_error(p, ppt_text__read(text, &p->fonts, take_paragraph, p));
}

/* The lines between the cells are shapes too, without a width or a height. */
static void read_table(struct ppt *p, struct slice shapes)
{
    struct grid grid;
    for (struct ppt_record r = { .rest = shapes }; ppt_record__next(&r);) {
        const struct slide_box box = own_place(r.data);
        if (r.type != ART_SHAPE || box.size[0] <= 0 || box.size[1] <= 0) {
            continue;
        }
        buf_reset(&p->cell);
        p->lines = &p->cell;
        keep_error(p, ppt_text__read(take_text(p, r.data), &p->fonts, take_paragraph, p));
        edge_table__add(&p->table,
                        (struct edge_cell){ .row = llround(box.begin[1]),
                                            .left = llround(box.begin[0]),
                                            .right = llround(box.begin[0] + box.size[0]) },
                        buf_slice(&p->cell));
    }
    grid__init(&grid);
    keep_error(p, edge_table__move(&p->table, GRID_ABOVE, &grid));
    slide__table(&p->slide, &grid, GRID_LOOK);
}

/* The first shape of a group stands for the group itself. */
static void read_group(struct ppt *p, struct slice shapes, const struct ppt_group *outer)
{
    struct ppt_record r = { .rest = shapes };
    if (!ppt_record__next(&r)) {
        return;
    }
    if (is_hidden(r.data)) {
        markup_warn(p->slide.out, STYLED_HIDDEN_WARNING);
        return;
    }
    const struct ppt_group group = { outer, box_of(ppt_record__find(r.data, ART_GROUP_BOX)),
                                     own_place(r.data), outer == NULL ? 0 : outer->depth + 1 };
    if (outer != NULL && (find_option(r.data, ART_MORE_OPTIONS, OPTION_TABLE) & 1) != 0) {
        slide__shape(&p->slide, place_on_slide(r.data, outer));
        read_table(p, r.rest);
        return;
    }
    while (ppt_record__next(&r)) {
        if (r.type == ART_SHAPE) {
            read_shape(p, r.data, &group);
        } else if (r.type == ART_GROUP && group.depth < GROUPS_MAX) {
            read_group(p, r.data, &group);
        } else if (r.type == ART_GROUP) {
            markup_warn(p->slide.out, "shapes in more than %d groups are not read", GROUPS_MAX);
        }
    }
}

/* --- slides ----------------------------------------------------------------------------------- */

/* Of a slide or of the document: its header and its footer are the strings 1 and 2. */
static void read_footers(struct ppt *p, struct slice container)
{
    struct ppt_record r = { .rest = ppt_record__find(container, PPT_FOOTERS) };
    while (ppt_record__next(&r)) {
        if (r.type == PPT_STRING && r.instance > 0) {
            buf_append_char(&p->slide.footer, '\n');
            letter__append_utf16(&p->slide.footer, r.data);
        }
    }
}

/* `texts` are the records of the outline behind the entry of this slide, or of these notes. */
static void read_page(struct ppt *p, struct slice page, struct slice texts)
{
    size_t len = 0;
    memset(p->outline, 0, sizeof(p->outline));
    for (struct ppt_record r = { .rest = texts };
         len < OUTLINE_TEXTS_MAX && ppt_record__next(&r) && r.type != PPT_SLIDE_PERSIST;
         texts = r.rest) {
        if (r.type == PPT_TEXT_HEADER) {
            p->outline[len++] = texts;
        }
    }
    const struct slice drawing = ppt_record__find(ppt_record__find(page, PPT_DRAWING), ART_DRAWING);
    read_group(p, ppt_record__find(drawing, ART_GROUP), NULL);
    read_footers(p, page);
}

static struct slice find_list(struct slice document, enum ppt_list list)
{
    for (struct ppt_record r = { .rest = document }; ppt_record__next(&r);) {
        if (r.type == PPT_SLIDE_LIST && r.instance == list) {
            return r.data;
        }
    }
    return slice_make("", 0);
}

static void read_notes(struct ppt *p, struct slice list, uint32_t id)
{
    for (struct ppt_record r = { .rest = list }; id != 0 && ppt_record__next(&r);) {
        if (r.type == PPT_SLIDE_PERSIST && binary__u32(r.data, 12) == id) {
            slide__begin_notes(&p->slide);
            read_page(p, find_object(p, binary__u32(r.data, 0), PPT_NOTES), r.rest);
            return;
        }
    }
}

static void read_slides(struct ppt *p, struct slice document)
{
    const struct slice notes = find_list(document, LIST_NOTES);
    struct ppt_record r = { .rest = find_list(document, LIST_SLIDES) };
    uint32_t number = 0;
    read_footers(p, document);
    while (p->rc == SHOAL_OK && markup_is_wanted(p->slide.out) && ppt_record__next(&r)) {
        if (r.type != PPT_SLIDE_PERSIST) {
            continue;
        }
        const struct slice slide = find_object(p, binary__u32(r.data, 0), PPT_SLIDE);
        number++;
        if (slide.len == 0) {
            markup_warn_page(p->slide.out, number, "damaged, and not read");
        } else if ((binary__u16(ppt_record__find(slide, PPT_SHOW_INFO), 10) & SLIDE_HIDDEN) == 0) {
            read_page(p, slide, r.rest);
            read_notes(p, notes, binary__u32(ppt_record__find(slide, PPT_SLIDE_ATOM), 16));
            keep_error(p, slide__write(&p->slide, number));
        } else {
            markup_warn_page(p->slide.out, number, STYLED_HIDDEN_WARNING);
        }
    }
}

/* --- the file --------------------------------------------------------------------------------- */

static void read_document(struct ppt *p, struct slice document)
{
    struct ppt_record r = { .rest = ppt_record__find(ppt_record__find(document, PPT_ENVIRONMENT),
                                                     PPT_FONTS) };
    while (ppt_record__next(&r)) {
        if (r.type == PPT_FONT) {
            buf_reset(&p->cell);
            letter__append_utf16(&p->cell, r.data);
            const unsigned font = run__font(buf_slice(&p->cell));
            keep_error(p, buf_append(&p->fonts, &font, sizeof(font)));
        }
    }
    size_t embedded = 0;
    for (r.rest = ppt_record__find(document, PPT_OBJECT_LIST); ppt_record__next(&r);) {
        embedded += r.type == PPT_EMBEDDED;
    }
    attachment__warn_embedded(p->slide.out, embedded);
    read_slides(p, document);
}

static enum shoal_err read_streams(struct ppt *p, struct compound *c, struct buf *stream,
                                   struct errbuf *why)
{
    enum shoal_err rc = compound__read(c, "Current User", stream, why);
    const size_t edit = binary__u32(buf_slice(stream), 16);
    if (binary__u32(buf_slice(stream), 12) == ENCRYPTED_TOKEN ||
        compound__has(c, "EncryptedSummary")) {
        return compound__refuse_password(why);
    }
    rc = rc == SHOAL_OK ? compound__read(c, "PowerPoint Document", stream, why) : rc;
    if (rc != SHOAL_OK) {
        return rc;
    }
    p->stream = buf_slice(stream);
    p->bytes_left = 2 * stream->len;
    const struct slice document = read_edits(p, edit);
    if (document.len == 0) {
        return err_set(why, SHOAL_EPARSE,
                       "this PowerPoint file is damaged or older than 1997: save it as .pptx");
    }
    compound__about(c, p->slide.out);
    read_document(p, document);
    if (compound__has(c, "Pictures")) {
        const bool is_read = compound__read(c, "Pictures", stream, NULL) == SHOAL_OK;
        attachment__warn_picture(p->slide.out, is_read ? stream->len : SIZE_MAX);
    }
    return p->rc;
}

enum shoal_err compound__ppt(struct compound *c, struct markup *out, struct errbuf *why)
{
    struct ppt p = { .offsets = mem_calloc(OBJECTS_MAX, sizeof(*p.offsets)) };
    struct buf stream;
    buf_init(&stream, COMPOUND_STREAM_BYTES_MAX);
    buf_init(&p.fonts, TEXT_BYTES_MAX);
    buf_init(&p.cell, TEXT_BYTES_MAX);
    slide__init(&p.slide, out);
    edge_table__init(&p.table);
    const enum shoal_err rc = p.offsets == NULL ? SHOAL_ENOMEM : read_streams(&p, c, &stream, why);
    edge_table__release(&p.table);
    slide__release(&p.slide);
    buf_release(&p.cell);
    buf_release(&p.fonts);
    buf_release(&stream);
    mem_free(p.offsets);
    return rc;
}
