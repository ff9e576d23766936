/* Part writer: bytes of a document gathered until they are enough, then handed out. For markup.c
 * and what it stands on. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_PART_WRITER_H
#define SHOAL_EXTRACT_PART_WRITER_H

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Of a text that is written at once. An invalid byte becomes three, and a full part with one more
 * piece stays below EXTRACT_PART_BYTES_MAX. */
#define PARTS_PIECE_BYTES (1u << 20)

struct part_writer {
    markup_take *take;
    void *arg;
    struct buf text;       /* of the part under way */
    struct buf warnings;   /* for the last part */
    const char *type;      /* NULL until it is known */
    uint32_t number;       /* of the part under way */
    uint32_t line;         /* see struct extract_part */
    uint32_t pages;        /* likewise, so far */
    enum shoal_err failed; /* what ended the document */
};

void part_writer__init(struct part_writer *p, markup_take *take, void *arg);
void part_writer__release(struct part_writer *p);

/* The first error ends the document. */
static inline void part_writer__fail(struct part_writer *p, enum shoal_err rc)
{
    p->failed = p->failed == SHOAL_OK ? rc : p->failed;
}

/* Is the part under way long enough to end before the next block? */
bool part_writer__is_full(const struct part_writer *p);
/* Hands out the part under way and begins an empty one. */
void part_writer__cut(struct part_writer *p, bool is_last);

/* Takes up to `max` bytes from the front of *rest: all, or up to the end of a line, a blank, or at
 * least a character. */
struct slice part_writer__piece(struct slice *rest, size_t max);

#endif
