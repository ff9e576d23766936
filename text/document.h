/* Document: typed blocks over a text. Every reader builds one, and all else is an index of it.
 *
 *     text                          blocks
 *     Mooring                       heading, level 1
 *     1. Call the office.           list > item 1 > paragraph
 *     2. Pay the fee.                      item 2 > paragraph
 *                                   table > head row, which has no text of its own
 *     Boat: Tern | Fee: $1,200              data row; its cell "$1,200" is the number 1200 in "$"
 *
 * The text is written for models and for the word index, and is never parsed: the blocks say what
 * each of its bytes is. They are a flat array in reading order, and a block comes before those that
 * lie in it. As in pandoc, a heading holds nothing; document_section() finds what stands under it.
 *
 * Readers decide the structure once, in the sandbox (parse/block_writer.h). chunk/ cuts a document
 * into passages, and fragment.h stores each with its blocks. A document that is put together from
 * some of them is an excerpt, whose outermost blocks may be cut.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_DOCUMENT_H
#define SHOAL_TEXT_DOCUMENT_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/place.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The numbers of the enums below are stored, so new ones go at the end and raise the version. */
#define DOCUMENT_VERSION 1

#define DOCUMENT_BYTES_MAX (64u << 20)
#define DOCUMENT_DEPTH_MAX 400 /* of nested elements */
#define DOCUMENT_LEVELS 6      /* of headings */
#define DOCUMENT_COLUMNS_MAX 16384
#define DOCUMENT_TITLE_BYTES_MAX 1024
#define DOCUMENT_HEADING_BYTES_MAX 512 /* of a path of headings, and of a block's name */
#define BLOCK_NONE UINT32_MAX

enum block_kind {
    BLOCK_PARAGRAPH,  /* With a `name` it is a labelled value, or a term and its definition. */
    BLOCK_HEADING,    /* `number` is its level, from 1. */
    BLOCK_LIST,       /* It holds items. */
    BLOCK_ITEM,       /* It holds any blocks. `number` counts if `is_numbered`. */
    BLOCK_CODE,       /* Its lines stand as they were written. `name` may be their language. */
    BLOCK_DEFINITION, /* A function or a class, called `name`, in code or in another definition. */
    BLOCK_TABLE,      /* It holds captions and rows, and has columns. It may have a `name`.
                       * For `number` see table_key(). */
    BLOCK_CAPTION,
    BLOCK_ROW, /* It has cells. `number` is its enum table_row_kind. */
    BLOCK_KINDS
};

enum table_row_kind {
    ROW_DATA,
    ROW_HEAD,  /* It names the columns. */
    ROW_GROUP, /* It names the rows below, each of which has that as its `name`. */
    ROW_TOTAL, /* It sums up other rows. */
    ROW_KINDS
};

/* What a paragraph or a heading looks like, where its source declares no more (block_look.h). */
enum block_look { LOOK_PROSE, LOOK_LABEL, LOOK_ITEM, LOOK_CODE };

struct block {
    enum block_kind kind;
    enum block_look look;
    uint32_t parent;     /* BLOCK_NONE: it lies in no other */
    uint32_t begin, end; /* in the text. Only a row may be empty, if later rows repeat its words. */
    uint32_t body;       /* Its words begin here, behind its indent and an item's marker. */
    uint32_t number;
    struct slice name;
    struct slice layout;      /* in an unconfirmed table: a row's lines, aligned as on the page.
                               * The table has table_mismatch() and table_head_layout() here. */
    uint32_t first, len;      /* a table's among `columns`, or a row's among `cells` */
    uint32_t page, last_page; /* of the file, from 1; 0: not known */
    uint32_t line, last_line;
    struct page_box box; /* around it on its first page; empty for lists, items and tables */
    bool is_numbered;
    bool is_ocr;
    bool is_guessed;    /* The reader is not sure of a table's head, or of a row's kind. */
    bool is_repeated;   /* It stands earlier in the document, and is said again as context. */
    bool is_cut_before; /* It begins before this excerpt, and has that one's page and line. */
    bool is_cut_after;
};

enum cell_type {
    CELL_TEXT,
    CELL_NUMBER,   /* a decimal of any length, without exponent: "-1200.5". 12 % is "12" in "%". */
    CELL_DATE,     /* as much as is known of "2025-03-04T10:30:00", from the month on */
    CELL_DURATION, /* a decimal number of hours */
    CELL_BOOLEAN,  /* "1" or "0" */
    CELL_NIL,      /* A dash or "n/a" stands in the place of a value. */
    CELL_TYPES
};

/* Empty cells are left out. One that spans several rows is in each. */
struct document_cell {
    uint32_t column; /* from 0; ascends within a row */
    enum cell_type type;
    struct slice text;  /* as it is shown. It lies in the row's text, if that says it. */
    struct slice label; /* the column's name where the row's text has it before the cell */
    struct slice value; /* exact; empty for CELL_TEXT and CELL_NIL */
    struct slice unit;  /* a currency, "%" or another unit; may be empty */
    bool is_guessed;    /* It may mean something else, as 03/04/2025 or 1,234 may. */
};

/* What the numbers of a column are, and so whether a sum of them means anything. */
enum column_role { COLUMN_AMOUNT, COLUMN_IDENTIFIER, COLUMN_RATE, COLUMN_PERIOD, COLUMN_ROLES };

/* A table that is cut before knows of its columns only what its cells say. */
struct document_column {
    struct slice name;   /* may be empty */
    enum cell_type type; /* of most of its cells. A CELL_TEXT among numbers is an unread cell. */
    enum column_role role;
    struct slice unit; /* that its name gives or all its cells share; may be empty */
};

struct document {
    struct slice title;    /* its own; may be empty */
    struct slice metadata; /* a JSON object of what it says about itself; empty: nothing */
    struct slice text;     /* UTF-8 */
    struct block *blocks;
    struct document_column *columns;
    struct document_cell *cells;
    uint32_t blocks_len, columns_len, cells_len;
    bool is_cut;          /* Its sender has made each paragraph a passage. This is not stored. */
    struct places places; /* of single lines; an excerpt has none */
};

/* The blocks from `first` up to but without `end`. */
struct block_range {
    uint32_t first, end;
};

static inline struct slice block_text(const struct document *d, const struct block *b)
{
    return slice_make(d->text.data + b->begin, b->end - b->begin);
}

/* Tells whether all its text is that of the blocks in it. */
static inline bool block_is_container(const struct block *b)
{
    return b->kind == BLOCK_LIST || b->kind == BLOCK_ITEM || b->kind == BLOCK_TABLE;
}

/* A table that was inferred from positions on a page has a key, from 1; others have 0. Blocks with
 * the same key are one table, whatever stands between them. */
static inline uint32_t table_key(uint64_t number)
{
    return (uint32_t)(number >> 1);
}

/* Set in the `number` of such a table if nothing in the file confirms how it was read. */
#define TABLE_UNCONFIRMED 1u
#define TABLE_UNCONFIRMED_TEXT "nothing in the file confirms the rows and columns of the table"

/* Tells whether the block is an unconfirmed table, or a row of one. */
static inline bool block_is_unconfirmed(const struct document *d, const struct block *b)
{
    const struct block *table = b->kind == BLOCK_ROW && b->parent != BLOCK_NONE
                                    ? &d->blocks[b->parent]
                                    : b;
    return table->kind == BLOCK_TABLE && (table->number & TABLE_UNCONFIRMED) != 0;
}

/* Tells whether a cell's text or label lies in `text`. */
static inline bool text_holds(struct slice text, struct slice part)
{
    const uintptr_t at = (uintptr_t)part.data - (uintptr_t)text.data;
    return part.len > 0 && at < text.len && part.len <= text.len - at;
}

/* Returns the first block that begins at this byte or later, or d->blocks_len. O(log n). */
uint32_t document_first_from(const struct document *d, size_t offset);
/* Returns the innermost block with this byte of the text, or BLOCK_NONE. O(log n). */
uint32_t document_block_at(const struct document *d, size_t offset);
/* Returns the nearest block of this kind among `block` and those that it lies in. Both may be
 * BLOCK_NONE. */
uint32_t document_enclosing(const struct document *d, uint32_t block, enum block_kind kind);
/* Returns the index behind the last block that lies in this one, which is that of its sibling. */
uint32_t document_skip(const struct document *d, uint32_t block);
/* Returns the last heading up to this block, with all that follows before the next one of its own
 * or a higher level. Without such a heading it returns the blocks before the first one. */
struct block_range document_section(const struct document *d, uint32_t block);
/* Returns the last sentence before a list, a table or code, and the captions above a table's rows.
 * It lies in the text, and is empty if nothing introduces the block. */
struct slice document_introduction(const struct document *d, uint32_t block);

/* Returns the clause that sets a printed total beside the differing sum of the rows, if any. */
struct slice table_mismatch(const struct block *table);
/* Returns the names of an unconfirmed table's columns, aligned with the `layout` of its rows. */
struct slice table_head_layout(const struct block *table);

/* --- the texts that documents are read from --------------------------------------------------- */

/* The media type of what document_encode() writes (fragment.h). */
#define DOCUMENT_BLOCKS_TYPE "text/vnd.shoal.blocks"

enum document_format {
    DOCUMENT_TEXT,
    DOCUMENT_MARKDOWN,
    DOCUMENT_HTML,
    DOCUMENT_PASSAGES,
    DOCUMENT_BLOCKS
};

/* "md", "markdown" and "text/markdown"; "htm", "html", "xhtml" and "text/html"; "txt", "text" and
 * "text/plain"; "text/vnd.shoal.passages"; DOCUMENT_BLOCKS_TYPE. Parameters after
 * ';' are ignored. SHOAL_EUNSUPPORTED for another word. */
SHOAL_MUST_CHECK enum shoal_err document_format_parse(struct slice word, enum document_format *out,
                                                      struct errbuf *why);

#endif
