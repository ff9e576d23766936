/* Block parts: the blocks of a file, handed out in parts of DOCUMENT_BLOCKS_TYPE.
 *
 * Each part has the title and the metadata, and repeats the headings that it begins under.
 *
 * Errors stay in the writer until the part ends. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_BLOCK_PARTS_H
#define SHOAL_EXTRACT_BLOCK_PARTS_H

#include "extract/part_writer.h"
#include "text/parse/block_writer.h"

struct parted_blocks {
    struct part_writer *out;
    struct block_writer writer;           /* of the part under way */
    struct place place;                   /* of the next block, without boxes */
    struct buf headings[DOCUMENT_LEVELS]; /* that it stands under; empty: none of this level */
    struct page_box box;                  /* of all blocks that are copied; page 0: none */
    /* Is called when the copy of a table has been opened. It may be NULL. */
    void (*on_table)(struct parted_blocks *p, const struct document *d, const struct block *table);
    void *on_table_arg;
    bool follows_cut; /* The block that is copied is the first of a document that goes on. */
};

void block_parts__init(struct parted_blocks *p, struct part_writer *out);
void block_parts__release(struct parted_blocks *p);

bool block_parts__is_full(const struct parted_blocks *p);
/* Hands out the part under way, and begins the next one. No list or table is open in that. */
void block_parts__cut(struct parted_blocks *p, bool is_last);

/* Makes this the heading that later parts repeat, and ends those below it. It writes nothing. */
void block_parts__set_heading(struct parted_blocks *p, unsigned level, struct slice text);

/* Adds the blocks of another document at p->place, with its headings so many levels lower. If it
 * `goes_on` with the one before, the headings that it repeats are left out. */
void block_parts__copy(struct parted_blocks *p, const struct document *d, unsigned levels,
                       bool goes_on);

#endif
