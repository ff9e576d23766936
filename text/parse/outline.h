/* Outline: a document while it is being put together from headings and blocks.
 *
 * A heading belongs to what follows. When nothing does, because a heading of its own or a higher
 * level comes next, or the end, it is itself text of the section above it: lists and glossaries
 * are written so.
 *
 * Errors stay in it and are returned by outline__finish(). Private to the room. Threads: one. */
#ifndef SHOAL_TEXT_PARSE_OUTLINE_H
#define SHOAL_TEXT_PARSE_OUTLINE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "text/document.h"
#include "text/parse/metadata.h"

#include <stdbool.h>
#include <stddef.h>

#define OUTLINE_LEVELS 6

struct outline {
    struct buf text;
    struct buf paths;    /* of all sections, one behind the other */
    struct buf sections; /* array of struct outline_section */
    struct buf title;
    struct buf path;                     /* of the present section */
    size_t path_len[OUTLINE_LEVELS + 1]; /* of path, down to this level's heading */
    unsigned title_level; /* of the heading that is the title; 0: a title was given */
    struct metadata metadata;

    size_t head;         /* of the heading lines behind the last section; SIZE_MAX: none */
    size_t bare;         /* begin of the last heading line, while no text follows it */
    unsigned bare_level; /* its level; 0: text follows */
    size_t begin;        /* of the present section's text */
    bool is_open;        /* the present section has text */
    bool was_tight;      /* the last block may have the next one on the next line */

    uint32_t lines_before; /* the source that outline__place() speaks of; front matter */
    struct buf boxes;      /* array of struct page_box */
    struct buf places;     /* array of struct place_mark */
    struct buf coming;     /* the same for the next block, from its begin on */
    struct place last;     /* given for the last block */
    uint32_t line;         /* at the end of the text, as document_place() would count it */

    struct buf groups; /* array of struct group */
    size_t group;      /* the innermost open one; SIZE_MAX: none */
    size_t lead;       /* begin of the last block, if a group may follow it; SIZE_MAX: none */

    enum shoal_err failed;
};

void outline__init(struct outline *o, size_t text_max);
void outline__release(struct outline *o);

/* The title, over any heading. The first one that is not empty counts. */
void outline__title(struct outline *o, struct slice text);
/* Where the byte at `offset` of the next heading or block stands in the source, and what follows.
 * Offsets ascend. Without a call the next block stands where the last one did. */
void outline__place(struct outline *o, size_t offset, struct place place);
/* Adds a rectangle to a place. It has none yet, or got the last one. */
void outline__box(struct outline *o, struct page_box box, struct place *place);
/* level: 1..OUTLINE_LEVELS. Empty ones are left out. The text is clean and one line. */
void outline__heading(struct outline *o, unsigned level, struct slice text);
/* A paragraph, an item, a row, or preformatted lines; clean. Between two tight ones there is no
 * empty line. */
void outline__block(struct outline *o, struct slice text, bool tight);
/* The next block stands behind an empty line, tight or not: a list or a table begins or ends. */
void outline__break(struct outline *o);

/* What comes until the end is a list, a table or code, which the sentence before introduces. Groups
 * may lie in one another. No empty line parts a tight one from what it lies in. */
void outline__group_begin(struct outline *o, enum group_kind kind, bool tight);
/* What the group has so far (a caption) introduces the rest of it. */
void outline__group_intro(struct outline *o);
void outline__group_end(struct outline *o, bool tight);

/* Copies all to the arena. */
SHOAL_MUST_CHECK enum shoal_err outline__finish(struct outline *o, struct arena *arena,
                                                struct document *out, struct errbuf *why);

#endif
