/* The parts of an .xlsx file beside its sheets: the list of these, the shared texts, the styles.
 *
 * Private to xlsx.c. */
#ifndef SHOAL_EXTRACT_OFFICE_XLSX_BOOK_H
#define SHOAL_EXTRACT_OFFICE_XLSX_BOOK_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "extract/office/workbook.h"
#include "extract/xml.h"

struct xlsx_sheet {
    const char *name;
    const char *part;
    bool is_hidden;
};

/* A text that is being read, shared or within its cell. */
struct xlsx_text {
    struct buf plain;
    struct buf runs;
    struct buf piece;
    bool has_font; /* the run under way has its own */
    unsigned font;
};

/* Fills the workbook, and appends its worksheets to `sheets`, in order. Their names
 * lie in the workbook's arena. */
SHOAL_MUST_CHECK enum shoal_err xlsx_book__read(struct zip *zip, struct workbook *book,
                                                struct buf *sheets, struct errbuf *why);

void xlsx_text__init(struct xlsx_text *text);
void xlsx_text__release(struct xlsx_text *text);
/* For the functions of an xml_reader. The content of s:v counts as text too. */
void xlsx_text__open(struct xlsx_text *text, struct xml *xml, const char *name);
void xlsx_text__close(struct xlsx_text *text, const char *name);
/* Returns what was read, which is borrowed until the next element, and begins anew. */
struct cell_text xlsx_text__take(struct xlsx_text *text);

#endif
