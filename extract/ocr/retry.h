/* Retry: a second reading of what the first one has missed or doubts.
 *
 * Tesseract looks for columns of prose. So it overlooks a lone digit in a table, and takes cells
 * that stand at different heights for one line. With the sure words erased, little is left, and
 * that is read as scattered text.
 *
 * Private to extract/ocr/. Threads: one. */
#ifndef SHOAL_EXTRACT_OCR_RETRY_H
#define SHOAL_EXTRACT_OCR_RETRY_H

#include "extract/ocr/ocr.h"

/* `gray` is the upright picture that the page was read from; it is changed. Words that replace
 * none come behind the others. The errors are those of engine__read(). */
SHOAL_MUST_CHECK enum shoal_err retry__run(const char *language, PIX *gray, int dpi,
                                           struct arena *arena, struct ocr_page *page,
                                           struct errbuf *why);

#endif
