/* The tables of a Word 97 file ([MS-DOC]): its characters, and what is known of each.
 *
 * All text has one numbering of characters, in which the notes, the headers and the text boxes
 * follow the main text. It lies in pieces anywhere in the stream. Properties are lists of changes,
 * "sprms", and are looked up by the offset of a character in the stream.
 *
 * Private to doc*.c. Threads: one. */
#ifndef SHOAL_EXTRACT_OFFICE_DOC_FILE_H
#define SHOAL_EXTRACT_OFFICE_DOC_FILE_H

#include "base/arena.h"
#include "base/buf.h"
#include "extract/office/compound.h"
#include "extract/office/docx_list.h"
#include "extract/office/docx_style.h"

#include <stdint.h>

/* The numbers of the tables in the file's head. */
enum doc_table {
    DOC_STYLES = 1,
    DOC_FOOTNOTE_MARKS = 2,
    DOC_FOOTNOTE_TEXTS = 3,
    DOC_CHARACTER_PAGES = 12,
    DOC_PARAGRAPH_PAGES = 13,
    DOC_FONTS = 15,
    DOC_PIECES = 33,
    DOC_ENDNOTE_MARKS = 46,
    DOC_ENDNOTE_TEXTS = 47,
    DOC_LISTS = 73,
    DOC_LIST_OVERRIDES = 74,
};

/* In the order of their characters. */
enum doc_story {
    DOC_MAIN,
    DOC_FOOTNOTES,
    DOC_HEADERS,
    DOC_MACROS,
    DOC_COMMENTS,
    DOC_ENDNOTES,
    DOC_BOXES,
    DOC_HEADER_BOXES,
    DOC_STORIES,
};

struct doc_file {
    struct buf main;
    struct buf tables;
    struct buf data;
    struct slice pieces;
    struct buf text;                   /* all characters, as UTF-16 */
    uint32_t stories[DOC_STORIES + 1]; /* where each begins; all lie within the text */
    struct buf fonts;                  /* of unsigned: what run__font() says of each */
    struct buf styles;                 /* of struct doc_style */
    struct arena arena;
};

struct doc_paragraph_format {
    struct docx_style style;
    uint32_t tables; /* that it lies in */
    bool ends_row;
    bool ends_inner_cell;
    bool is_header_row;
    struct slice row; /* of one that ends a row: the number of cells, their edges, their flags */
};

struct doc_run {
    uint32_t end; /* the character behind it */
    unsigned format;
    uint32_t symbol;    /* that its characters stand for; 0: none */
    struct slice field; /* the data of a form's field */
};

/* Ends with doc_file__release() in any case. A file of Word 6 or 95 has only `main`. The errors of
 * a compound_reader. */
SHOAL_MUST_CHECK enum shoal_err doc_file__open(struct doc_file *f, struct compound *c,
                                               struct errbuf *why);
void doc_file__release(struct doc_file *f);
bool doc_file__is_word_95(const struct doc_file *f);
/* Appends the characters of such a file, in UTF-8 or in a code page that it does not name. The
 * errors of a compound_reader. */
SHOAL_MUST_CHECK enum shoal_err doc_file__text_95(const struct doc_file *f, struct buf *out);
/* Returns an empty one if the file has none. */
struct slice doc_file__table(const struct doc_file *f, enum doc_table table);
/* Returns the range that holds the position, or `count`. The list has count + 1 ascending numbers
 * of four bytes. */
size_t doc_file__find(struct slice list, size_t count, uint32_t position);
/* Returns the offset of a character in the stream, and in *width_out its bytes. *end_out is the
 * character behind its piece. */
uint32_t doc_file__offset(const struct doc_file *f, uint32_t character, uint32_t *width_out,
                          uint32_t *end_out);

/* doc_format.c. Fonts and styles are read before the other two are called. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err doc_format__read_styles(struct doc_file *f);
/* `mark` is the character that ends the paragraph. */
struct doc_paragraph_format doc_format__paragraph(const struct doc_file *f, uint32_t mark);
struct doc_run doc_format__run(const struct doc_file *f, uint32_t character,
                               struct run_style inherited);

/* doc_list.c. All lies in the file's arena. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err doc_list__read(struct doc_file *f, struct docx_lists *out);

#endif
