/* The words of a PDF file, to tell a hyphen that only broke a word at the end of its line
 * ("infor-mation") from one that belongs to it ("well-known"), and so stands elsewhere, too.
 *
 * A Bloom filter: what was added is found, and about one word in a hundred that was not.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_VOCABULARY_H
#define SHOAL_EXTRACT_PDF_PDF_VOCABULARY_H

#include "base/slice.h"
#include "extract/pdf/pdf_page.h"

#include <stdbool.h>
#include <stdint.h>

#define PDF_VOCABULARY_BITS (1u << 20)

struct pdf_vocabulary {
    uint64_t bits[PDF_VOCABULARY_BITS / 64];
};

/* Begins zeroed. */
void pdf_vocabulary__add(struct pdf_vocabulary *words, const struct pdf_page *page);
/* The text before the hyphen and the line behind it. */
bool pdf_vocabulary__keeps_hyphen(const struct pdf_vocabulary *words, struct slice before,
                                  struct slice behind);

#endif
