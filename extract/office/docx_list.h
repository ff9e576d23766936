/* The numbers of a Word file's lists and headings: the text has only the name of a list and a
 * level; "2.1" and "b)" are counted here, as Word does when it shows the page.
 *
 * Private to kind_docx*.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_DOCX_LIST_H
#define SHOAL_EXTRACT_OFFICE_DOCX_LIST_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/zip.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DOCX_LEVELS 9
#define DOCX_MARKER_MAX 64

struct docx_level {
    long start;
    char format;                /* '1', 'a', 'A', 'i', 'I', '0' for "01"; '\0' for a bullet */
    bool is_legal;              /* It writes the numbers of all levels in digits. */
    uint16_t survives;          /* a bit for each level above it that does not restart it */
    char text[DOCX_MARKER_MAX]; /* "%1.%2": the numbers of the levels up to its own */
};

/* How a list looks. Several lists of one look go on counting, unless one begins anew. */
struct docx_look {
    long id;
    struct docx_level levels[DOCX_LEVELS];
    long numbers[DOCX_LEVELS]; /* of the last item */
    bool has_begun[DOCX_LEVELS];
};

struct docx_list {
    long id;
    struct docx_look *look;
    long restart[DOCX_LEVELS];          /* the next number of a level; -1: it goes on */
    struct docx_level own[DOCX_LEVELS]; /* Those with a text replace the look's. */
};

struct docx_lists {
    struct docx_look *looks;
    size_t looks_len;
    struct docx_list *lists;
    size_t lists_len;
};

/* A file without lists has no such part (NULL). All lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err docx_lists__read(struct zip *zip, const char *part,
                                                 struct arena *arena, struct docx_lists *out,
                                                 struct errbuf *why);
/* Counts an item. Writes what stands before it, "" for a bullet. False when the file has no such
 * list. */
bool docx_lists__next(struct docx_lists *lists, long id, unsigned level, char out[DOCX_MARKER_MAX]);

#endif
