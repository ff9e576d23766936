/* A table of contents tells nothing that the headings do not, and searches would find it in their
 * place. But a list of prices looks the same, so the numbers must fit the file's pages.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_CONTENTS_H
#define SHOAL_EXTRACT_PDF_PDF_CONTENTS_H

#include "extract/pdf/pdf_flow.h"

/* Takes the entries of a table of contents out of the rows of the flow's page, and returns how many
 * rows are left. It warns unless the file's outline has the same entries. */
size_t pdf_contents__drop(const struct pdf_flow *flow, struct pdf_row *rows, size_t len);

#endif
