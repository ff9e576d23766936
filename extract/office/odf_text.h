/* The text within a paragraph of an OpenDocument file: blanks, breaks, links and notes are
 * elements.
 *
 * Private to kind_odf*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_ODF_TEXT_H
#define SHOAL_EXTRACT_OFFICE_ODF_TEXT_H

#include "base/buf.h"
#include "extract/xml.h"

#include <stdbool.h>
#include <stddef.h>

struct odf_text {
    struct buf text;
    struct buf link; /* where the open one leads; empty: none is open */
    size_t link_begin;
};

void odf_text__init(struct odf_text *t);
void odf_text__release(struct odf_text *t);
void odf_text__reset(struct odf_text *t);
/* False when the element is nothing within a line. */
bool odf_text__open(struct odf_text *t, struct xml *xml, const char *name);
void odf_text__close(struct odf_text *t, const char *name);
/* White space is one blank, as in HTML. */
void odf_text__append(struct odf_text *t, struct slice text);

#endif
