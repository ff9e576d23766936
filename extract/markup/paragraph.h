/* Paragraph: one, or an item of a list while its lines are gathered, for markup languages
 * whose lines only wrap. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_MARKUP_PARAGRAPH_H
#define SHOAL_EXTRACT_MARKUP_PARAGRAPH_H

#include "base/buf.h"
#include "base/scan.h"
#include "base/slice.h"
#include "extract/markup.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PARAGRAPH_BYTES_MAX (16u << 20)
#define PARAGRAPH_MARKER_BYTES 16

/* Appends what a reader sees of a text with its signs for emphasis, links and the like. */
typedef void paragraph_clean(struct slice text, struct buf *out, void *arg);

struct paragraph {
    struct markup *out;
    paragraph_clean *clean;
    void *clean_arg;
    struct buf text;
    struct buf shown;
    uint32_t line;                       /* with which it began */
    unsigned depth;                      /* of the list whose item it is; 0: a paragraph */
    char marker[PARAGRAPH_MARKER_BYTES]; /* of the item */
};

void paragraph__init(struct paragraph *p, struct markup *out, paragraph_clean *clean, void *arg);
void paragraph__release(struct paragraph *p);

/* The next paragraph is an item. After paragraph__end(). */
void paragraph__item(struct paragraph *p, unsigned depth, struct slice marker);
void paragraph__add(struct paragraph *p, struct slice line, uint32_t number);
/* Adds text as it is, with no blank before it. A very long one becomes several paragraphs. */
void paragraph__append(struct paragraph *p, struct slice text, uint32_t number);
/* The next line that is added stays a line of its own. */
void paragraph__break(struct paragraph *p);
/* Writes it, if it has text, and begins a paragraph. */
void paragraph__end(struct paragraph *p);
/* Returns the cleaned text, which lives until the next call with `p`. */
struct slice paragraph__shown(struct paragraph *p, struct slice text);
/* Writes a heading. Its text is cleaned as well. */
void paragraph__heading(struct paragraph *p, unsigned level, struct slice text, uint32_t line);
/* Writes the lines from the present one up to an empty one as they are. */
void paragraph__listing(struct paragraph *p, struct text_lines *lines);

/* Warns if a reader's buffer had no room for all of its text, and lets it take text again. A
 * lack of memory ends the document instead. */
void paragraph__warn_if_cut(struct markup *out, struct buf *text);

#endif
