/* Blocks: the paragraphs that a PDF file's own order shows. That is the order of its tags, or else
 * of its drawing. Lines that follow one another in it, and stand one below the other, are a block.
 *
 * A block is read whole where its first line stands, whatever stands beside it. Only prose with
 * other text beside it is marked, and no text that may be a cell of a table.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_BLOCK_H
#define SHOAL_EXTRACT_PDF_PDF_BLOCK_H

#include "extract/pdf/pdf_row.h"

#define PDF_PROSE_BYTES 22 /* in a line, on average */

struct pdf_drawn {
    struct pdf_piece *piece;
    const struct pdf_row *row;
};

/* Returns the *count pieces of the rows in the file's own order, or NULL when out of memory. */
struct pdf_drawn *pdf_blocks__order(const struct pdf_row *rows, size_t len, struct arena *arena,
                                    size_t *count);
/* Sets `block` of the pieces. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_blocks__mark(const struct pdf_rows *rows, struct arena *arena);
/* Tells whether the piece begins in lower case, or in a script without cases. */
bool pdf_piece__runs_on(const struct pdf_piece *piece);

#endif
