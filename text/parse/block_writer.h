/* Block writer: a document while a reader builds it. The writer makes the text as well, with the
 * markers and indents of items and the empty lines between blocks.
 *
 * Texts must be clean (text/clean.h), and are copied. Empty blocks are left out. Errors stay in the
 * writer and are returned by block_writer_finish(). Threads: one. */
#ifndef SHOAL_TEXT_PARSE_BLOCK_WRITER_H
#define SHOAL_TEXT_PARSE_BLOCK_WRITER_H

#include "base/buf.h"
#include "text/document.h"
#include "text/parse/metadata.h"
#include "text/parse/table_input.h"

struct block_writer {
    struct buf text, title;
    struct buf blocks, columns, cells;
    struct arena strings; /* names, values and units */
    struct metadata metadata;
    uint32_t lines_before; /* are added to the lines of places; those of front matter */
    bool repeats;          /* A reader sets it while it writes what an earlier part has said. */
    bool is_untitled;      /* A reader sets it if no heading is to become the title. */
    bool declares_lists;   /* A reader sets it if its lists are markup, and no guess (outline.c). */
    enum shoal_err failed;

    /* The rest is private. */
    uint32_t open;     /* the innermost list, item or table; BLOCK_NONE: none */
    uint32_t placed;   /* Blocks from this one on wait for the next text, where they begin. */
    uint32_t lists;    /* that are open */
    uint32_t line;     /* at the end of the text, as document_place() would count it */
    struct place last; /* that was given for the last block */
    struct buf marks, boxes;
    struct buf styles; /* struct styled_block */
    struct buf coming; /* the marks of the next block, counted from its beginning */
    struct buf scratch;
    char marker[16]; /* of the item whose first paragraph is to come; empty: none */
    bool was_tight;  /* The last block may have the next one on the next line. */
};

void block_writer_init(struct block_writer *w, size_t text_max);
void block_writer_release(struct block_writer *w);

/* The first title that is not empty counts. Without one, a heading above all else is the title. */
void block_writer_title(struct block_writer *w, struct slice text);
/* Adds to what the document says about itself (metadata.h). */
void block_writer_meta(struct block_writer *w, struct slice name, struct slice value);
/* Says where the byte at `offset` of the next block's text stands in the source, and what follows
 * it. Offsets ascend. Without a call the next block stands where the last one did. */
void block_writer_place(struct block_writer *w, size_t offset, struct place place);
/* Adds a rectangle to a place. It has none yet, or got the last one. */
void block_writer_box(struct block_writer *w, struct page_box box, struct place *place);

/* The text is one line, and the level is in 1..DOCUMENT_LEVELS. */
void block_writer_heading(struct block_writer *w, unsigned level, struct slice text);
/* Says whether the last heading is known only by its looks; then clauses end it (outline.c). */
void block_writer_guessed(struct block_writer *w, bool is_guessed);

/* A style tells how a block is set. Equal numbers look alike, and `look` has any further traits. */
#define STYLE(half_points, look) ((uint32_t)(half_points) << 20 | ((uint32_t)(look)&0x7FFFF) << 1)
#define STYLE_SIZE(style) ((style) >> 20)
#define STYLE_CAPITALS 1u    /* may be added to a style */
#define STYLE_SMALL 0xFFFFFu /* of all that is smaller than the text, as a chart's notes are */

struct styled_block {
    uint32_t index, style;
};

/* Gives the last block its style, if it stands out from the text. A guessed heading with a style
 * stays a heading only with evidence from the rest of the document (heading_style.c). */
void block_writer_style(struct block_writer *w, uint32_t style);
/* Tells whether a paragraph that is all bold has the form of a heading. */
bool heading_style_fits(struct slice text);
/* Says that the last paragraph is all bold. If it fits, it becomes a guessed heading. */
void block_writer_bold(struct block_writer *w, uint32_t style);

struct written_paragraph {
    struct slice text; /* Lines that were only wrapped are joined (text/lines.h). */
    struct slice name; /* stands before it, with a colon; may be empty */
    struct place place;
    bool counts_lines; /* Each of its lines is one of the source. */
};

/* Within a table it is a caption. */
void block_writer_paragraph(struct block_writer *w, const struct written_paragraph *p);

/* Writes a paragraph or code whose text has its own indent and marker, up to the byte `body`.
 * Code that follows such code goes on with it. Tight blocks have no empty line between them. */
void block_writer_text(struct block_writer *w, enum block_kind kind, struct slice text, size_t body,
                       bool is_tight);
/* The next block stands behind an empty line, even if it is an item or a row. */
void block_writer_break(struct block_writer *w);

/* A function or a class. Those that lie in it come behind it. */
struct code_definition {
    struct slice name;
    size_t begin, end; /* whole lines of the code, without the last newline */
};

/* The text is UTF-8 and is kept byte for byte, from its first line that is not blank to its
 * last character that is not. */
void block_writer_code(struct block_writer *w, struct slice text, struct slice language,
                       const struct code_definition *definitions, size_t len);

/* Each of these three lasts until its block_writer_close(), or until the end. */
void block_writer_list(struct block_writer *w);
#define ITEM_BULLET (-1)
#define ITEM_UNMARKED (-2)
/* Begins an item of the open list, with a number or one of the two above. */
void block_writer_item(struct block_writer *w, int number);
void block_writer_table(struct block_writer *w, struct slice name);
void block_writer_close(struct block_writer *w);

struct written_row {
    enum table_row_kind kind;
    struct slice text;  /* one line. It may be empty if a row with text follows in this table. */
    struct slice group; /* that the row belongs to */
    /* A text may lie in the row's, and its label must. They do so in the order of the cells. */
    const struct document_cell *cells;
    size_t len;
    bool is_guessed;
    struct slice layout; /* see struct block */
};

void block_writer_row(struct block_writer *w, const struct written_row *row);
/* Gives the open table its columns, once, at any time. Each cell must have one of them. */
void block_writer_columns(struct block_writer *w, const struct document_column *columns, size_t len,
                          bool is_guessed);

/* Sets the state of the tables with the proof's key. If `is_open`, the open one gets that key. */
void block_writer_prove(struct block_writer *w, const struct table_proof *proof, bool is_open);

/* Copies all to the arena. SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err block_writer_finish(struct block_writer *w, struct arena *arena,
                                                    struct document *out, struct errbuf *why);
/* For block_writer_finish(), when all blocks are closed. The errors are the same. */
SHOAL_MUST_CHECK enum shoal_err heading_styles__judge(struct block_writer *w);
SHOAL_MUST_CHECK enum shoal_err outline__find_clauses(struct block_writer *w);

#endif
