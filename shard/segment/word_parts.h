/* Word parts: the word indexes of a generation. Each row with a text in an indexed field is in
 * exactly one part of that field. A part has a word segment, in memory or in a file, or else its
 * rows are *pending*: searches read their payloads, until they are indexed.
 *
 * A row leaves its part when its point dies or its text changes, and a new text enters a new
 * pending part. A published part never gains rows. So a segment that was made from some parts is
 * right for all rows that these still have, whatever was written meanwhile.
 *
 * Threads: as the generation. */
#ifndef SHOAL_SHARD_WORD_PARTS_H
#define SHOAL_SHARD_WORD_PARTS_H

#include "shard/segment/word_segment.h"
#include "shard/store/bits.h"

struct word_part {
    uint32_t field;
    uint32_t live; /* rows that it has */
    uint64_t block;
    uint64_t serial;              /* its identity; later parts have greater ones */
    uint64_t file;                /* under which state.mdb lists its rows; 0: they are not listed */
    struct word_segment *segment; /* NULL: pending. With a `file`, that one could not be opened */
    struct bits *rows;            /* ROWS_BLOCK bits */
    uint64_t texts, tokens;       /* as word_segment_count gives them for these rows */
    bool is_dirty;                /* Its rows are no longer as they are listed. */
    bool is_outdated;             /* Its file lacks the positions that its index asks for. */
};

/* Zeroed: there are none. */
struct word_parts {
    struct word_part *items; /* ascending by field, block and serial */
    size_t len;
    uint64_t serial;  /* of the last part that was made */
    uint64_t dropped; /* parts with a file that have gone so far */
};

static inline struct rows_block word_part_rows(const struct word_part *p)
{
    return (struct rows_block){
        .number = p->block, .len = p->live, .dense = true, .data = p->rows->bytes
    };
}

/* The rows of a damaged segment count as pending from the moment it is found. */
static inline bool word_part_is_pending(const struct word_part *p)
{
    return p->segment == NULL || atomic_load(&p->segment->is_damaged);
}

static inline bool word_part_has_dead(const struct word_part *p)
{
    return p->segment != NULL ? p->live < p->segment->head.rows : p->file != 0;
}

/* The functions that return bool return false when out of memory. */
bool word_parts_copy(const struct word_parts *p, struct word_parts *out);
void word_parts_release(struct word_parts *p);

/* The index of the first part that does not come before this block of this field. */
size_t word_parts_find(const struct word_parts *p, uint32_t field, uint64_t block);
/* The bytes of the segments in files, or of those in memory. */
uint64_t word_parts_bytes(const struct word_parts *p, bool in_files);

/* Adds a part with the field, block, file, segment and rows of `part`, and references of its own.
 */
bool word_parts_add(struct word_parts *p, struct word_part part);
/* Takes a row out of its part, if it has one. */
bool word_parts_remove_row(struct word_parts *p, uint32_t field, uint64_t row);
/* Makes a row pending, unless it has a part. Parts up to the serial number `published` get no rows.
 */
bool word_parts_add_row(struct word_parts *p, uint32_t field, uint64_t row, uint64_t published);
/* Adds a part for a segment that was made from `sources`, which may be of an earlier generation,
 * and moves those rows into it that the sources still have, up to the segment's last row. */
bool word_parts_replace(struct word_parts *p, const struct word_part *sources, size_t len,
                        struct word_segment *segment);
/* Removes the parts without rows. */
void word_parts_prune(struct word_parts *p);

#endif
