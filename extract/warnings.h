/* Warnings: what the reader of a file has left out, gathered as lines for a person.
 *
 * A warning that comes again is kept once. Those that differ only in their page become one line:
 * "pages 2-4, 9: no text". Their number is bounded, and the last line counts those beyond it.
 *
 * For markup.c. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_WARNINGS_H
#define SHOAL_EXTRACT_WARNINGS_H

#include "base/buf.h"
#include "extract/extract.h"

#include <stddef.h>
#include <stdint.h>

#define WARNINGS_WHERE_BYTES 160
#define WARNINGS_TEXT_BYTES 320
#define WARNINGS_RUNS_MAX 12

/* Pages that follow one another. */
struct page_run {
    uint32_t first;
    uint32_t last;
};

struct reader_warning {
    char where[WARNINGS_WHERE_BYTES]; /* the document within the file; empty: the file itself */
    char text[WARNINGS_TEXT_BYTES];
    struct page_run runs[WARNINGS_RUNS_MAX];
    size_t runs_len;
    uint32_t last_page;
    uint32_t further_pages; /* behind the runs */
};

/* All zeros is an empty list. */
struct warnings {
    struct reader_warning list[EXTRACT_WARNINGS_MAX - 1];
    size_t len;
    size_t further; /* for which there was no room */
};

/* `where` and `text` may be any bytes; long ones are cut and end in "...". Pages come in their
 * order, and 0 means none. */
void warnings__add(struct warnings *w, const char *where, uint32_t page, const char *text);
/* Appends them in the form of struct extract_part. */
void warnings__print(const struct warnings *w, struct buf *out);

#endif
