/* The runs of a Word file (w:r): their text, signs, ticks and chosen values, in their format.
 *
 * Private to docx.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_DOCX_RUN_H
#define SHOAL_EXTRACT_OFFICE_DOCX_RUN_H

#include "base/buf.h"
#include "extract/office/docx_style.h"
#include "extract/xml.h"

struct docx_run {
    const struct docx_styles *styles;
    unsigned format;
    bool is_open;
    bool in_text;
    long choice; /* of a form's field: 1 for a tick, or the entries of a list before the chosen */
};

/* `inherited` is what the style of the paragraph says. */
void docx_run__begin(struct docx_run *run, struct run_style inherited);
/* For the functions of an xml_reader. Each appends what the run says. */
void docx_run__open(struct docx_run *run, struct xml *xml, const char *name, struct buf *to);
void docx_run__text(const struct docx_run *run, struct slice text, struct buf *to,
                    struct markup *out);
void docx_run__close(struct docx_run *run, const char *name, struct buf *to);

#endif
