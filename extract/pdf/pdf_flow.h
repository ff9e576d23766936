/* The flow of a PDF file's text: lines in reading order become paragraphs, headings, items of lists
 * and listings of code.
 *
 * A page only shows lines. Those of a paragraph stand at the usual distance, in one font, and break
 * where the next word had no room; all else is the author's break.
 *
 * A term with an indented definition below it becomes one item, "term: definition", as in a web
 * page. The further blocks with that indent belong to the item.
 *
 * Private to kind_pdf*.c. */
#ifndef SHOAL_EXTRACT_PDF_PDF_FLOW_H
#define SHOAL_EXTRACT_PDF_PDF_FLOW_H

#include "base/buf.h"
#include "extract/markup.h"
#include "extract/pdf/pdf_font.h"
#include "extract/pdf/pdf_outline.h"
#include "extract/pdf/pdf_vocabulary.h"

#include <stdbool.h>
#include <stdint.h>

#define PDF_FLOW_DEPTH 6 /* of lists */
#define PDF_HEADING_BYTES_MAX 250

struct pdf_line {
    struct slice text;
    float x0;
    float x1;
    float y;
    float size;
    float advance;      /* see struct pdf_piece */
    float column_left;  /* where the lines around it begin */
    float column_right; /* and end at most */
    size_t label_len;   /* bytes of a label at its beginning, with the colon; 0: it has none */
    unsigned heading;   /* see struct pdf_piece */
    uint32_t font;
    bool is_caption;
    bool is_sum;     /* It is a label and an amount. */
    bool is_pasted;  /* see struct pdf_word */
    bool is_tabular; /* It stands like the head of a table. */
    bool is_bold;
    bool is_right_to_left;
};

/* What is known of the whole file. */
struct pdf_file {
    uint32_t pages;
    struct pdf_fonts fonts;
    struct pdf_outline outline;
    struct pdf_vocabulary vocabulary;
};

/* A block of short lines. It waits for the next block, which shows whether they are terms. */
struct pdf_term {
    struct buf text; /* empty: none waits */
    struct buf boxes;
    uint32_t page; /* on which it began */
    struct pdf_line last;
};

struct pdf_flow {
    struct markup *out;
    const struct pdf_file *file;
    const struct pdf_page *page; /* of the lines that come */
    unsigned turn;               /* and their frame */
    float text_size;             /* and the size of most of them */
    bool has_no_headings;
    /* The block under way. */
    struct buf text;
    struct buf boxes;   /* struct markup_box: one for each of its lines */
    uint32_t text_page; /* on which it began */
    size_t lines;       /* 0: there is none */
    bool is_bold;       /* all of them */
    bool is_larger;     /* than the text of its page */
    bool is_caption;
    bool is_attached;  /* It stands right under a label, as an address does. */
    size_t label_len;  /* of its first line, if that is a labelled value */
    bool may_be_terms; /* Its lines are short, and begin below one another. */
    bool may_define;   /* Its lines are indented below `term`. */
    struct pdf_line last;
    size_t marker_len; /* of an item: "1." and the blank behind it */
    float item_x;
    float depths[PDF_FLOW_DEPTH]; /* where the markers stand, of the lists that are open */
    size_t depths_len;
    struct pdf_term term;
    float definition_x; /* where the lines of the definition under way begin; INFINITY: none is */
    bool follows_heading;
};

void pdf_flow__init(struct pdf_flow *flow, struct markup *out, const struct pdf_file *file);
void pdf_flow__release(struct pdf_flow *flow);
void pdf_flow__line(struct pdf_flow *flow, const struct pdf_line *next);
/* Does the block under way break off in the middle of a sentence? */
bool pdf_flow__may_go_on(const struct pdf_flow *flow);
/* Would the line belong to the block under way? */
bool pdf_flow__takes(const struct pdf_flow *flow, const struct pdf_line *line);
/* Writes the block under way: at the end. */
void pdf_flow__end_block(struct pdf_flow *flow);
/* The same, and tells the page, for a block that the caller writes itself. */
void pdf_flow__begin_table(struct pdf_flow *flow);

/* Appends a line to the text that begins at the offset `begin`. `between` parts them, unless the
 * line break divided a word or the script has no blanks. */
void pdf_flow__append_line(struct buf *text, size_t begin, struct slice line, char between,
                           const struct pdf_vocabulary *vocabulary);
/* After the last line: resolves a hyphen at the end, and struck words. */
void pdf_flow__end_text(struct buf *text, size_t begin);

#endif
