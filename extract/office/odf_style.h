/* The styles of an OpenDocument file, as far as they say what a paragraph, a list, a cell or a
 * sheet is. The controls of a form are kept with them, since the text names these in the same way.
 *
 * Private to kind_odf*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_ODF_STYLE_H
#define SHOAL_EXTRACT_OFFICE_ODF_STYLE_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/office/run.h"
#include "extract/xml.h"

#include <stdbool.h>

struct odf_style {
    const char *name;
    const char *parent; /* NULL: none */
    const char *value;  /* of a control: its tick and label, or what was typed; NULL: none */
    const char *clip;   /* of a picture, as fo:clip has it; NULL: none */
    struct run_style run;
    unsigned numbered; /* of a list: a bit for each level that has numbers, not bullets */
    bool is_code;
    bool is_title;
    bool is_bold;
    bool is_hidden;
};

struct odf_styles {
    struct arena *arena;
    struct buf styles; /* of struct odf_style; by name once they are looked up */
    bool is_sorted;
    bool is_open; /* a style: what follows belongs to the last one */
    bool has_hidden_text; /* Some has been left out. */
};

void odf_styles__init(struct odf_styles *styles, struct arena *arena);
void odf_styles__release(struct odf_styles *styles);
/* For open() of an xml_reader: notes what the element says about a style. */
void odf_styles__open(struct odf_styles *styles, struct xml *xml, const char *name);
/* Of one that is not known, or NULL, nothing holds. */
struct odf_style odf_styles__find(struct odf_styles *styles, const char *name);
/* Skips the element if it is a section, a field or a shape that is hidden, and returns true. */
bool odf_styles__skip_hidden(struct odf_styles *styles, struct xml *xml, const char *name);

#endif
