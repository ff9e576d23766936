/* The outline of a PDF file: its bookmarks, or the entries of its printed table of contents.
 *
 * Private to extract/pdf. */
#ifndef SHOAL_EXTRACT_PDF_PDF_OUTLINE_H
#define SHOAL_EXTRACT_PDF_PDF_OUTLINE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/pdf/pdfium.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PDF_OUTLINE_MAX 20000 /* entries beyond are not looked at */
#define PDF_OUTLINE_LEVELS 6
#define PDF_OUTLINE_NUMBER_BYTES 12 /* that a page may have before a title: "Chapter 3." */
#define PDF_FRONT_PAGES_MAX 40      /* before the page that has the number 1 */

struct pdf_outline_entry {
    uint32_t page;
    uint32_t order;     /* in the outline */
    unsigned level;     /* from 1 */
    struct slice title; /* its letters and digits alone, in lower case */
};

struct pdf_outline {
    struct pdf_outline_entry *entries; /* bookmarks by page, and then by order */
    size_t len;
};

SHOAL_MUST_CHECK enum shoal_err pdf_outline__read(FPDF_DOCUMENT document, struct arena *arena,
                                                  struct pdf_outline *out);
/* Begins zeroed. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err pdf_outline__add(struct pdf_outline *outline, uint32_t page,
                                                 unsigned level, struct slice title,
                                                 struct arena *arena);
/* Returns the index of the first bookmark on this page or a later one. */
size_t pdf_outline__first(const struct pdf_outline *outline, uint32_t page);
bool pdf_outline__has(const struct pdf_outline *outline, uint32_t page, struct slice text);
/* Writes letters and digits alone: blanks, dots, hyphens and quotes differ between an outline and
 * its page. Returns the length, or `size` when there are more. */
size_t pdf_outline__squeeze(struct slice text, char *out, size_t size);

#endif
