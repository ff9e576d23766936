/* Floats: tables, figures and footnotes that stand in the middle of a sentence, mostly where a
 * column or a page ends. They are written before that sentence's paragraph, which stays whole.
 *
 * Only the text behind a float shows that the sentence goes on. So the parts of a page are first
 * listed in the order of reading, and then written.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FLOAT_H
#define SHOAL_EXTRACT_PDF_PDF_FLOAT_H

#include "extract/pdf/table/writer.h"

/* A table, or else a line. */
struct pdf_part {
    const struct pdf_table *table;
    struct pdf_line line;
    bool begins_block; /* see pdf_block.h */
    float block_right; /* where the lines of that block end */
};

/* SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err pdf_parts__write(const struct pdf_part *parts, size_t len,
                                                 struct pdf_flow *flow,
                                                 struct pdf_table_writer *tables, bool is_aside);

#endif
