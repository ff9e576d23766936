/* Unit: what chunks are made of, and what must be said again when one of them begins a chunk.
 *
 * A unit is a sentence, an item, a row, or a block of code, whole if it fits the budget. A longer
 * one is cut into pieces: between lines, cells or words, or where Chinese and Japanese allow it
 * between any two characters.
 *
 * Private to the room. Threads: a cutter belongs to one thread. */
#ifndef SHOAL_TEXT_CHUNK_UNIT_H
#define SHOAL_TEXT_CHUNK_UNIT_H

#include "base/buf.h"
#include "base/slice.h"
#include "text/chunk/section.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONTEXT_LINES_MAX 4

/* By the budget's measure: words between blanks, or bytes where these are few. */
struct measure {
    uint32_t words;
    size_t weight; /* bytes; an ideograph counts double */
};

struct unit {
    size_t begin; /* in document.text */
    size_t end;
    struct measure gap; /* of what stands between the unit before and this one */
    struct measure size;
    size_t indent;  /* blanks before an item or code, which a chunk keeps; the budget has room */
    uint32_t block; /* that it is, or is a part of */
    uint32_t group; /* the innermost list, table or code that it lies in; BLOCK_NONE: none */
    bool is_piece;  /* of something that was too long */
    bool opens;     /* a paragraph */
    bool on_line;   /* begins on the line where the unit before ends */
    bool leads;     /* introduces the next unit */
};

/* Lines from before a unit without which it means little: what introduces the list, table or code
 * it lies in, and the first cell of its row. */
struct context {
    struct slice lines[CONTEXT_LINES_MAX];
    size_t len;
    uint32_t words; /* with the line ends behind them */
};

struct unit_cutter {
    const struct document *document;
    uint32_t words_max;
    struct buf units; /* of the section under way: array of struct unit */
    /* The context of the group that was last asked for. */
    const struct section *section;
    uint32_t group;
    struct slice introduction;
    struct context context;
};

void unit__init(struct unit_cutter *c, const struct document *document, uint32_t words_max);
void unit__release(struct unit_cutter *c);

struct measure unit__measure(struct slice text);
struct measure unit__sum(struct measure a, struct measure b);
uint32_t unit__words(struct measure m);

/* Replaces c->units by those of the section. Errors stay in c->units.failed. */
void unit__cut(struct unit_cutter *c, const struct section *section);

/* What is to be said before the unit when it begins a chunk. At most a quarter of the budget. */
struct context unit__context(struct unit_cutter *c, const struct section *section,
                             const struct unit *unit);

#endif
