#include "extract/office/pptx_place.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_known(struct slide_box box)
{
    return box.size[0] > 0 || box.size[1] > 0;
}

static void read_pair(struct xml *xml, const char *first, const char *second, double out[2])
{
    const char *values[] = { xml__get(xml, first), xml__get(xml, second) };
    if (values[0] != NULL && values[1] != NULL) {
        out[0] = (double)strtoll(values[0], NULL, 10);
        out[1] = (double)strtoll(values[1], NULL, 10);
    }
}

static void open_in_transform(struct pptx_places *p, struct xml *xml, const char *name)
{
    struct slide_box unused;
    const bool is_kept = p->in_group_properties && p->depth > 0 && p->depth <= PPTX_GROUPS_MAX;
    struct slide_box *outer = is_kept ? &p->groups[p->depth - 1].outer : &p->shape.box;
    struct slide_box *inner = is_kept ? &p->groups[p->depth - 1].inner : &unused;
    if (strcmp(name, "a:off") == 0 || strcmp(name, "a:chOff") == 0) {
        read_pair(xml, "x", "y", name[2] == 'o' ? outer->begin : inner->begin);
    } else if (strcmp(name, "a:ext") == 0 || strcmp(name, "a:chExt") == 0) {
        read_pair(xml, "cx", "cy", name[2] == 'e' ? outer->size : inner->size);
    }
}

void pptx_places__open(struct pptx_places *p, struct xml *xml, const char *name)
{
    if (strcmp(name, "p:sp") == 0 || strcmp(name, "p:pic") == 0 ||
        strcmp(name, "p:graphicFrame") == 0) {
        p->shape = (struct pptx_placeholder){ .index = -1 };
    } else if (strcmp(name, "p:ph") == 0) {
        const char *type = xml__get(xml, "type");
        (void)snprintf(p->shape.type, sizeof(p->shape.type), "%s", type == NULL ? "body" : type);
        p->shape.index = xml__number(xml, "idx", 0);
    } else if (strcmp(name, "p:grpSp") == 0) {
        if (p->depth++ < PPTX_GROUPS_MAX) {
            memset(&p->groups[p->depth - 1], 0, sizeof(p->groups[0]));
        }
    } else if (strcmp(name, "p:grpSpPr") == 0) {
        p->in_group_properties = true;
    } else {
        open_in_transform(p, xml, name);
    }
}

void pptx_places__close(struct pptx_places *p, const char *name)
{
    p->depth -= p->depth > 0 && strcmp(name, "p:grpSp") == 0;
    p->in_group_properties = p->in_group_properties && strcmp(name, "p:grpSpPr") != 0;
}

/* The layout's placeholders are told by their index, and the master's by their type. */
static struct slide_box inherited_box(const struct pptx_places *p)
{
    const char *type = strcmp(p->shape.type, "subTitle") == 0 ? "body" : p->shape.type;
    for (size_t i = 0; i < p->inherited_len && p->shape.index >= 0; i++) {
        if (i < p->layout_len ? p->inherited[i].index == p->shape.index
                              : strcmp(p->inherited[i].type, type) == 0) {
            return p->inherited[i].box;
        }
    }
    return p->shape.box;
}

struct slide_box pptx_places__box(const struct pptx_places *p)
{
    if (!is_known(p->shape.box)) {
        return inherited_box(p);
    }
    struct slide_box box = p->shape.box;
    for (size_t i = p->depth < PPTX_GROUPS_MAX ? p->depth : PPTX_GROUPS_MAX; i-- > 0;) {
        box = slide_box__from_group(box, p->groups[i].inner, p->groups[i].outer);
    }
    return box;
}

/* --- layouts ---------------------------------------------------------------------------------- */

static void open_in_layout(void *arg, struct xml *xml, const char *name)
{
    pptx_places__open(arg, xml, name);
}

static void close_in_layout(void *arg, const char *name)
{
    struct pptx_places *p = arg;
    pptx_places__close(p, name);
    if (strcmp(name, "p:sp") == 0 && p->shape.index >= 0 && is_known(p->shape.box) &&
        p->inherited_len < PPTX_PLACEHOLDERS_MAX) {
        p->inherited[p->inherited_len++] = p->shape;
    }
}

static void read_layout(struct pptx_places *p, struct zip *zip, struct arena *arena)
{
    const struct xml_reader reader = { .open = open_in_layout, .close = close_in_layout, .arg = p };
    struct office_links links;
    const enum shoal_err rc = xml__read(zip, p->layout, &reader, NULL);
    p->layout_len = p->inherited_len;
    if (rc != SHOAL_OK || office__links(zip, p->layout, arena, &links, NULL) != SHOAL_OK) {
        return;
    }
    const struct office_link *master = office__link_of_type(&links, "slideMaster");
    if (master != NULL && xml__read(zip, master->target, &reader, NULL) != SHOAL_OK) {
        p->inherited_len = p->layout_len;
    }
}

void pptx_places__begin(struct pptx_places *p, struct zip *zip, struct arena *arena,
                        const struct office_links *links)
{
    const struct office_link *layout = office__link_of_type(links, "slideLayout");
    if (layout == NULL || p->layout == NULL || strcmp(layout->target, p->layout) != 0) {
        p->layout = layout == NULL ? NULL : layout->target;
        p->inherited_len = 0;
        if (layout != NULL) {
            read_layout(p, zip, arena);
        }
    }
    p->depth = 0;
    p->in_group_properties = false;
}
