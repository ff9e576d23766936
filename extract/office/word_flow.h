/* Word flow: the paragraphs of a Word file, .docx or .doc, as headings, items, code and cells.
 *
 * An outermost table becomes a table, and those within it text of their cell, unless it is a frame.
 * Notes are written behind the paragraph or the table that refers to them.
 *
 * Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_WORD_FLOW_H
#define SHOAL_EXTRACT_OFFICE_WORD_FLOW_H

#include "base/buf.h"
#include "extract/grid.h"
#include "extract/markup.h"
#include "extract/office/docx_list.h"
#include "extract/office/docx_style.h"

#define WORD_TEXT_BYTES_MAX (64u << 20)

struct word_paragraph {
    struct buf text; /* not yet resolved (styled.h) */
    struct docx_style style;
    size_t bold;          /* bytes of the text that are bold or underlined */
    unsigned look;        /* its emphasis, and 1 if it is centred */
    uint8_t half_points;  /* 0: as its style says */
    bool counts_if_empty; /* in its list. A deleted or hidden one does not, nor a section break. */
};

struct word_flow {
    struct markup *out;
    struct docx_lists lists;
    struct buf code;    /* paragraphs of code that came one after the other */
    struct buf notes;   /* that are not written yet, each a line */
    struct buf entries; /* of the table of contents: each "\ttitle\n" and its level */
    unsigned notes_len;
    size_t tables;    /* depth; the reader counts it */
    struct grid grid; /* the reader fills it... */
    struct buf cell;  /* ...with this text of the paragraphs in a table */
    size_t header_rows;
    enum shoal_err rc;
};

/* Allocates nothing. */
void word_flow__init(struct word_flow *f, struct markup *out);
void word_flow__release(struct word_flow *f);

/* Puts the number of a note into the paragraph. */
void word_flow__note(struct word_flow *f, struct word_paragraph *p, struct slice note);
/* Says where the link leads whose text is the paragraph's from `begin` on, unless that says it. */
void word_flow__link(struct word_paragraph *p, size_t begin, struct slice address);
/* Writes the paragraph, or appends it to `cell`. False: it has nothing to write. */
bool word_flow__paragraph(struct word_flow *f, struct word_paragraph *p);
/* Writes the code that was held back. Before any other block, and at the end. */
void word_flow__end_code(struct word_flow *f);
/* Writes the grid, and the notes of its cells. */
void word_flow__table(struct word_flow *f);

#endif
