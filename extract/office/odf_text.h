/* The text within a paragraph of an OpenDocument file: blanks, breaks, links and notes are
 * elements.
 *
 * Private to kind_odf*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_ODF_TEXT_H
#define SHOAL_EXTRACT_OFFICE_ODF_TEXT_H

#include "base/buf.h"
#include "extract/office/odf_style.h"
#include "extract/xml.h"

#include <stdbool.h>
#include <stddef.h>

#define ODF_SPANS_MAX 16 /* in one another; deeper ones have the format of the last */

struct odf_text {
    struct odf_styles *styles;
    unsigned formats[1 + ODF_SPANS_MAX]; /* of the paragraph, and of the open spans (run.h) */
    size_t spans;
    bool is_hidden;  /* by a field */
    struct buf text; /* not yet resolved (styled.h) */
    struct buf link; /* where the open one leads; empty: none is open */
    size_t link_begin;
};

void odf_text__init(struct odf_text *t, struct odf_styles *styles);
void odf_text__release(struct odf_text *t);
/* Begins a paragraph or a cell with this style. */
void odf_text__reset(struct odf_text *t, struct run_style style);
/* False when the element is nothing within a line. */
bool odf_text__open(struct odf_text *t, struct xml *xml, const char *name);
void odf_text__close(struct odf_text *t, const char *name);
/* White space is one blank, as in HTML. */
void odf_text__append(struct odf_text *t, struct slice text);

#endif
