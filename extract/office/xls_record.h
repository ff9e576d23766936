/* The records of an .xls file, and the texts in them ([MS-XLS], 2.1.4 and 2.5.293).
 *
 * A record has at most 8,224 bytes, and goes on in records of the type CONTINUE. Where that parts a
 * text, a byte says again whether its characters have one byte or two.
 *
 * Private to xls.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_XLS_RECORD_H
#define SHOAL_EXTRACT_OFFICE_XLS_RECORD_H

#include "base/buf.h"
#include "extract/office/workbook.h"

#include <stdbool.h>
#include <stdint.h>

struct xls_record {
    uint32_t type;
    struct slice data; /* what is left of it */
    struct slice rest; /* of the stream, behind it */
};

/* How a file has its texts, and the last one that was read. */
struct xls_texts {
    const struct workbook *book;
    bool is_unicode; /* since Excel 97; before, texts are in the code page */
    uint32_t code_page;
    struct buf units; /* UTF-16 */
    struct buf plain;
    struct buf runs;
};

/* Goes on to the next record. False at the end of the stream. */
bool xls_record__next(struct xls_record *r);
/* Is nothing left of the record, nor of those that continue it? */
bool xls_record__is_spent(struct xls_record *r);

void xls_texts__init(struct xls_texts *t, const struct workbook *book);
void xls_texts__release(struct xls_texts *t);
/* Takes a text off the record, whose length has `width` bytes. With a width of 0 it has `len`
 * characters. The result is borrowed until the next call. */
struct cell_text xls_texts__take(struct xls_texts *t, struct xls_record *r, size_t width,
                                 size_t len);

#endif
