/* The styles of a Word file, as far as they say what a paragraph is.
 *
 * Private to kind_docx*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_DOCX_STYLE_H
#define SHOAL_EXTRACT_OFFICE_DOCX_STYLE_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/zip.h"

#include <stddef.h>

enum docx_role {
    DOCX_TEXT,
    DOCX_CODE,     /* its lines stand as they are */
    DOCX_CONTENTS, /* an entry of a table of contents */
};

struct docx_style {
    const char *id;
    const char *parent; /* NULL: none */
    enum docx_role role;
    int heading; /* level from 1; 0: none; -1: as the parent */
    long list;   /* 0: none; -1: as the parent */
    int level;   /* in the list, from 0; -1: as the parent */
};

struct docx_styles {
    struct docx_style *styles; /* by id */
    size_t len;
};

/* part: NULL when the file has none. All lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err docx_styles__read(struct zip *zip, const char *part,
                                                  struct arena *arena, struct docx_styles *out,
                                                  struct errbuf *why);
/* With what it has from its parents. An unknown one, or NULL, is plain text. */
struct docx_style docx_styles__find(const struct docx_styles *styles, const char *id);

#endif
