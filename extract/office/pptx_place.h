/* Where the shapes of a PowerPoint file stand. A shape in a group has its place in the group's own
 * measures, and a placeholder without a place has that of its layout, or of the layout's master.
 *
 * Private to pptx.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_PPTX_PLACE_H
#define SHOAL_EXTRACT_OFFICE_PPTX_PLACE_H

#include "base/arena.h"
#include "extract/office/office.h"
#include "extract/office/slide.h"
#include "extract/xml.h"

#define PPTX_GROUPS_MAX 32       /* in one another; deeper ones move nothing */
#define PPTX_PLACEHOLDERS_MAX 64 /* of a layout and its master */

struct pptx_placeholder {
    char type[16];
    long index; /* -1: the shape is no placeholder */
    struct slide_box box;
};

struct pptx_places {
    struct {
        struct slide_box outer;
        struct slide_box inner;
    } groups[PPTX_GROUPS_MAX];
    size_t depth;
    bool in_group_properties;
    struct pptx_placeholder shape; /* under way */
    struct pptx_placeholder inherited[PPTX_PLACEHOLDERS_MAX];
    size_t inherited_len;
    size_t layout_len;  /* of these are the layout's */
    const char *layout; /* the part that they are from; NULL: none */
};

/* Makes ready for a slide with these links. The arena outlives `places`. A layout that cannot be
 * read leaves its placeholders without a place. */
void pptx_places__begin(struct pptx_places *places, struct zip *zip, struct arena *arena,
                        const struct office_links *links);
/* For the functions of an xml_reader. */
void pptx_places__open(struct pptx_places *places, struct xml *xml, const char *name);
void pptx_places__close(struct pptx_places *places, const char *name);
/* Returns the box of the shape under way, in the measures of the slide. */
struct slide_box pptx_places__box(const struct pptx_places *places);

#endif
