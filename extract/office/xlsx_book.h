/* What an Excel file's sheets refer to: the texts that cells share, and how cells show numbers.
 *
 * Private to kind_xlsx*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_XLSX_BOOK_H
#define SHOAL_EXTRACT_OFFICE_XLSX_BOOK_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "extract/office/office.h"
#include "extract/zip.h"

#include <stdbool.h>
#include <stddef.h>

struct xlsx_sheet {
    const char *name;
    const char *part;
};

struct xlsx_look {
    const char *format; /* see xlsx_format.h */
    bool is_bold;
};

struct xlsx_book {
    struct xlsx_sheet *sheets; /* those that can be seen, in order */
    size_t sheets_len;
    struct xlsx_look *looks; /* by the number that a cell names */
    size_t looks_len;
    struct buf texts;     /* one behind the other */
    struct buf text_ends; /* of size_t: where each of them ends */
    bool from_1904;
};

/* Ends with xlsx_book__release(), also after a failure. The rest lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err xlsx_book__read(struct zip *zip, struct arena *arena,
                                                struct xlsx_book *out, struct errbuf *why);
void xlsx_book__release(struct xlsx_book *book);

/* Both take the number as it stands in the cell. An unknown one gives nothing. */
struct slice xlsx_book__text(const struct xlsx_book *book, struct slice number);
struct xlsx_look xlsx_book__look(const struct xlsx_book *book, const char *number);

#endif
