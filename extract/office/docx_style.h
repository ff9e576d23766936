/* The styles of a Word file, as far as they say what a paragraph is.
 *
 * Private to kind_docx*.c. */
#ifndef SHOAL_EXTRACT_OFFICE_DOCX_STYLE_H
#define SHOAL_EXTRACT_OFFICE_DOCX_STYLE_H

#include "base/arena.h"
#include "base/err.h"
#include "extract/office/run.h"
#include "extract/xml.h"
#include "extract/zip.h"

#include <stddef.h>

enum docx_role {
    DOCX_TEXT,
    DOCX_CODE,     /* its lines stand as they are */
    DOCX_CONTENTS, /* an entry of a table of contents */
    DOCX_TITLE,
};

struct docx_style {
    const char *id;
    const char *parent; /* NULL: none */
    enum docx_role role;
    int heading;      /* level from 1; 0: none; -1: as the parent */
    long list;        /* 0: none; -1: as the parent */
    int level;        /* in the list, from 0; -1: as the parent */
    char entry_level; /* in a table of contents, as a digit */
    struct run_style run;
};

struct docx_styles {
    struct docx_style *styles; /* by id */
    size_t len;
};

/* The value of an on/off property; without one the property holds. */
bool docx_style__is_on(const char *value);
/* Notes what an element within w:rPr says. False when it says nothing that counts. */
bool docx_style__read_run(struct run_style *style, struct xml *xml, const char *name);
/* Notes what the English name of a style says. */
void docx_style__read_name(struct docx_style *style, const char *name);
/* Fills in what the style leaves to its parent. */
void docx_style__inherit(struct docx_style *style, const struct docx_style *parent);

/* part: NULL when the file has none. All lies in the arena. */
SHOAL_MUST_CHECK enum shoal_err docx_styles__read(struct zip *zip, const char *part,
                                                  struct arena *arena, struct docx_styles *out,
                                                  struct errbuf *why);
/* With what it has from its parents. An unknown one, or NULL, is plain text. */
struct docx_style docx_styles__find(const struct docx_styles *styles, const char *id);

#endif
