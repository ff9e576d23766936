/* Text parts: plain text and Markdown as they are, cut into parts between two paragraphs.
 *
 * A part of Markdown begins with the title of its front matter, the headings it stands under,
 * and the head of a table or the fence that it was cut in. Private to the room. Threads: one. */
#ifndef SHOAL_EXTRACT_TEXT_PARTS_H
#define SHOAL_EXTRACT_TEXT_PARTS_H

#include "base/buf.h"
#include "base/slice.h"
#include "extract/part_writer.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define TEXT_LEVELS 6

struct text_parts {
    bool is_markdown;
    uint32_t line;     /* of the file: the next one to come */
    bool after_blank;  /* the last line was empty */
    struct buf before; /* the last line, when it may be a heading or the names of columns */
    /* Markdown only: what holds for the next line. */
    struct buf settings;              /* front matter with its rules */
    char settings_rule;               /* '-' or '+' within them, else '\0' */
    struct buf headings[TEXT_LEVELS]; /* as "## text" */
    struct buf fence;   /* the line that opened a block of code; empty: none is open */
    struct buf columns; /* the first two lines of a table; empty: in none */
};

/* Set is_markdown before the first text. */
void text_parts__init(struct text_parts *t);
void text_parts__release(struct text_parts *t);
/* text: whole lines. */
void text_parts__put(struct text_parts *t, struct part_writer *p, struct slice text);

#endif
