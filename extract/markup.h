/* Markup: what converters write. It becomes the blocks of a document (text/document.h), in parts.
 *
 * Texts are given as they are and cleaned here. A newline in one is a line break that the author
 * made; lines that only wrap are joined by the converter.
 *
 * A part begins with the title, the headings and the column names that hold at its beginning.
 *
 * Errors stay in it and are returned by markup_end(). Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_H
#define SHOAL_EXTRACT_MARKUP_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/extract.h"
#include "text/parse/block_writer.h"
#include "text/parse/table_input.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Each part repeats these. A longer heading goes on as a paragraph; longer names are refused. */
#define MARKUP_HEADING_BYTES_MAX 4096u
#define MARKUP_COLUMNS_BYTES_MAX (512u << 10)

struct markup;

/* What it returns other than SHOAL_OK ends the document, and markup_end() returns it. */
typedef enum shoal_err markup_take(void *arg, const struct extract_part *part);

/* Ends with markup_free(). `name` is the file's, for converters that have no better title; it may
 * be NULL, and stays the caller's. NULL when out of memory. */
struct markup *markup_new(const char *name, markup_take *take, void *arg);
void markup_free(struct markup *m);
/* Hands out the last part, unless there was an error. Once, after all else. What `take` returned;
 * SHOAL_ENOMEM; SHOAL_ETOOBIG over a bound. */
SHOAL_MUST_CHECK enum shoal_err markup_end(struct markup *m, struct errbuf *why);

/* The file's name, or that of the document within it; "" when it is not known. */
const char *markup_name(const struct markup *m);

/* --- about the document ----------------------------------------------------------------------- */

/* The first one counts. That of a document within the document becomes a paragraph. */
void markup_title(struct markup *m, struct slice text);
/* A title that is content too, as a mail's subject is. It also stands in the text. */
void markup_subject(struct markup *m, struct slice text);
/* The file's name and the two directories above it: for kinds that say no title. */
void markup_title_file(struct markup *m);
/* No heading becomes the title, as that of a sheet should not. */
void markup_untitled(struct markup *m);
/* name: "author", "date" (as ISO 8601 where it can be), "keywords" (with commas between them),
 * "description", "language". Empty ones are left out, and so are those behind the first block. */
void markup_meta(struct markup *m, const char *name, struct slice text);

/* --- where in the file the next block stands -------------------------------------------------- */

void markup_page(struct markup *m, uint32_t number); /* from 1: a page, a slide */
/* Says that OCR has read this page, a little before its blocks come. */
void markup_ocr_page(struct markup *m, uint32_t number);
void markup_line(struct markup *m, uint32_t number); /* from 1 */

/* A rectangle on a page as a viewer shows it, in parts of its width and height from the upper left
 * corner. */
struct markup_box {
    uint32_t page;
    float left;
    float top;
    float right;
    float bottom;
    uint32_t end; /* of its text, in bytes of the block's; 0 where the block has only this box */
};

/* Adds a rectangle that the next heading, paragraph, item, listing or row fills. */
void markup_box(struct markup *m, struct markup_box box);

/* --- blocks ----------------------------------------------------------------------------------- */

void markup_heading(struct markup *m, unsigned level, struct slice text); /* level: 1..6 */
/* Gives the last block its style (block_writer_style()). A heading is declared unless it
 * `is_guessed` from that. */
void markup_style(struct markup *m, uint32_t style, bool is_guessed);
/* Goes back under an earlier heading. It is written again, but only if a block comes before the
 * next heading. */
void markup_heading_resume(struct markup *m, unsigned level, struct slice text);
void markup_paragraph(struct markup *m, struct slice text);
/* Writes the paragraph "name: value". Either may be empty. */
void markup_labelled(struct markup *m, struct slice name, struct slice value);
/* Writes each line as a paragraph, and empties the buffer. */
void markup_paragraphs(struct markup *m, struct buf *lines);
/* depth: 1 for an item of an outermost list. `marker`: "1." or "" for a bullet. */
void markup_item(struct markup *m, unsigned depth, struct slice marker, struct slice text);
/* Lines that stand as they are: code, listings. */
void markup_lines(struct markup *m, struct slice text);
/* Source code in UTF-8, of any size. It is kept byte for byte. */
void markup_code(struct markup *m, struct slice text, struct slice language,
                 const struct code_definition *definitions, size_t len);
/* The next paragraph or listing continues the last item of depth 1, if its list is still open. */
void markup_within_item(struct markup *m);
/* A table lasts until markup_table_end(). A row gets its place and its box here. */
void markup_table_open(struct markup *m, const struct input_table *table);
void markup_table_row(struct markup *m, const struct input_row *row);
/* The same for cells that are mere texts. The caption `name` and the column names may be missing.
 */
void markup_table_begin(struct markup *m, struct slice name, const struct slice *columns,
                        size_t len);
void markup_row(struct markup *m, const struct slice *cells, size_t len);
void markup_table_end(struct markup *m);
/* Returns a key that no other table of the file has. */
uint32_t markup_table_key(struct markup *m);
/* Updates the ended tables with the proof's key, unless their part has been handed out. */
void markup_table_prove(struct markup *m, const struct table_proof *proof);
/* HTML of the file's own (a mail, a chapter of a book), between blocks. If there is a box, each of
 * its blocks gets the first one. */
void markup_html(struct markup *m, struct slice html);
/* The same for Markdown. */
void markup_markdown_blocks(struct markup *m, struct slice text);
/* Returns where the blocks go (block_parts.h), for a reader that looks at the tables of such texts.
 */
struct parted_blocks *markup_blocks(struct markup *m);
/* In place of all of the above: the file is a page of the web, and stays that. */
void markup_web_page(struct markup *m, struct slice html);
/* Or it is plain text or Markdown. May come many times, each with whole lines.
 * Behind a block, as within another document, these three become blocks too. */
void markup_plain(struct markup *m, struct slice text);
void markup_markdown(struct markup *m, struct slice text);

/* --- a document within the document ----------------------------------------------------------- */

#define MARKUP_INNER_MAX 8

/* An attachment: until markup_inner_end() all that is written, by a converter that knows nothing of
 * it, stands under a heading with this name (NULL: it has none), which lives as long. They may lie
 * in one another; false when that is too deep, and then it has not begun. */
SHOAL_MUST_CHECK bool markup_inner_begin(struct markup *m, const char *name);
void markup_inner_end(struct markup *m);
/* Between these two, OCR writes the text of a picture that stands in the document. It has no
 * headings, pages or boxes of its own. */
void markup_pasted_begin(struct markup *m);
void markup_pasted_end(struct markup *m);

/* --- what is not read ------------------------------------------------------------------------- */

/* Tells the user that something of the file is left out or may be wrong, at any time before
 * markup_end(). The text begins in lower case, has no full stop, and names a remedy if there is
 * one: "its XFA form is not read: print it to a new PDF file". It may quote any bytes of the file.
 * Within an inner document it gets that one's name before it. The same warning is told once. */
void markup_warn(struct markup *m, const char *format, ...) SHOAL_PRINTF(2, 3);
/* Warns of a page, from 1. Pages with the same text are told together: "pages 2-4, 9: damaged". */
void markup_warn_page(struct markup *m, uint32_t page, const char *text);

/* Ends the document with this error, which markup_end() returns, unless it has one already. */
void markup_fail(struct markup *m, enum shoal_err rc);
/* False once nothing more is wanted: a converter with much to go may then stop. */
bool markup_is_wanted(const struct markup *m);

#endif
