/* A table of contents tells nothing that the headings do not, and searches would find it in their
 * place. But a list of prices looks the same, so the numbers must fit the file's pages.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_CONTENTS_H
#define SHOAL_EXTRACT_PDF_PDF_CONTENTS_H

#include "extract/pdf/pdf_flow.h"

struct pdf_contents {
    struct pdf_outline outline; /* with the printed numbers of pages */
    struct arena arena;
    float indents[PDF_OUTLINE_LEVELS];
    unsigned depth;
};

/* Takes the entries of a table of contents out of the *count rows of the flow's page. Unless the
 * bookmarks have the same entries, it keeps them and warns. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_contents__take(struct pdf_contents *contents,
                                                   const struct pdf_flow *flow,
                                                   struct pdf_row *rows, size_t *count);

#endif
