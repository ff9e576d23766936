/* Fragment codec: the stored form of blocks. It is UTF-8, so that it fits into a JSON string.
 *
 * A number is written as in source maps: five bits in each character, the lowest first, and the
 * sixth bit says that more follow. A step is a number with its sign in the lowest bit. A string is
 * its length and its bytes. A field in brackets is there only if a flag says so.
 *
 *     fragment  version, checksum of the passage's own text, blocks
 *     document  version, title, metadata, text, boxes, marks, blocks
 *     block     kind, flags, step to its beginning, length, [body], [number], [name],
 *               [step to its line, further lines], [page, further pages], [box],
 *               and for a table: number of columns, [columns]; for a row: cells, 0
 *     column    name, type, role, unit
 *     cell      1 + type and flags, [columns skipped], then its text as a string, or the step to
 *               its label, that one's length, the step to its text and that one's length;
 *               [value], [unit]
 *
 * A block's layout follows it as an empty table with BLOCK_IS_LAYOUT, in the name of its only
 * column. A fragment has a row's layout only
 * if it has the whole row.
 *
 * A fragment has each block and cell that touches its text or the gap before it, with the whole
 * range. Columns stand only where their table begins. The first steps are from the passage's own
 * beginning and line, and parents follow from the ranges.
 *
 * Private to the room. Pure. Threads: any. */
#ifndef SHOAL_TEXT_FRAGMENT_CODEC_H
#define SHOAL_TEXT_FRAGMENT_CODEC_H

#include "base/hash.h"
#include "text/fragment.h"

/* The digits are "0" to "O", and "]" to "|" if more follow. JSON escapes none of them. */
#define DIGIT_BITS 5
#define DIGIT_MASK 31u
#define DIGIT_LAST '0'
#define DIGIT_MORE ']'

#define BLOCK_LOOK_SHIFT 12 /* Its two bits stand above the flags. */

enum block_flag {
    BLOCK_HAS_LINE = 1 << 0,
    BLOCK_HAS_PAGE = 1 << 1,
    BLOCK_HAS_BOX = 1 << 2,
    BLOCK_HAS_BODY = 1 << 3,
    BLOCK_HAS_NUMBER = 1 << 4,
    BLOCK_HAS_NAME = 1 << 5,
    BLOCK_HAS_LAST_NAME = 1 << 6, /* It has the name of the block before. */
    BLOCK_HAS_COLUMNS = 1 << 7,
    BLOCK_IS_NUMBERED = 1 << 8,
    BLOCK_IS_OCR = 1 << 9,
    BLOCK_IS_GUESSED = 1 << 10,
    BLOCK_IS_REPEATED = 1 << 11,
    BLOCK_IS_LAYOUT = 1 << 14,
};

enum cell_flag {
    CELL_TYPE_MASK = 7,
    CELL_HAS_VALUE = 1 << 3, /* Without it the value is the text. */
    CELL_HAS_UNIT = 1 << 4,
    CELL_SKIPS = 1 << 5,
    CELL_IS_APART = 1 << 6, /* The row's text does not say it. */
    CELL_IS_GUESSED = 1 << 7,
};

static inline bool fragment__has_value(enum cell_type type)
{
    return type != CELL_TEXT && type != CELL_NIL;
}

static inline uint32_t fragment__checksum(struct slice own)
{
    return (uint32_t)(hash64(own.data, own.len) >> 34);
}

/* A document while its blocks are decoded. */
struct block_decoder {
    struct slice text;
    struct buf blocks, columns, cells;
    /* Fragments that follow each other make a run, and their blocks are cut to text[from, to). */
    size_t from, to;
    size_t covered; /* The run's fragments so far end here; 0: there was none. */
    uint32_t depth; /* of the last block */
    bool is_bad;
};

void fragment__decoder_init(struct block_decoder *d, struct slice text);
void fragment__decoder_release(struct block_decoder *d);
/* Tells whether it has blocks of this version, and the text that they were made for. */
bool fragment__is_intact(const struct fragment *f);
/* Adds the blocks of an intact fragment that begins at f->at. Invalid input sets d->is_bad. */
void fragment__decode(struct block_decoder *d, const struct fragment *f);
/* Releases the decoder. SHOAL_EPARSE if it is bad; SHOAL_ENOMEM, SHOAL_ETOOBIG. */
SHOAL_MUST_CHECK enum shoal_err fragment__decoder_finish(struct block_decoder *d,
                                                         struct arena *arena, struct document *out);

/* Tells whether a passage begins with the last sentence of the one before. */
bool fragment__overlaps(const struct fragment *before, const struct fragment *f);
/* As fragments_join(), for passages without blocks. */
SHOAL_MUST_CHECK enum shoal_err fragment__join_legacy(struct fragment *list, size_t len,
                                                      struct arena *arena, struct document *out);

#endif
