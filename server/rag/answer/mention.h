/* Mention: where a text speaks of a thing by its name.
 *
 * Every word of the name has to be there, whatever its ending. A name with small words or letters
 * in it ("plan A", "point of sale") has to be there as a whole, since these stand in any text.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_MENTION_H
#define SHOAL_SERVER_RAG_ANSWER_MENTION_H

#include "text/parts.h"

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mention_find(struct slice name, struct slice text,
                                             struct arena *arena, bool *out);

/* Tells whether the name is among the first words of the text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mention_begins(struct slice name, struct slice text,
                                               struct arena *arena, bool *out);

struct mention {
    struct slice text;  /* a sentence, an item or a row */
    struct slice above; /* the heading or the sentence that it stands under; empty: none */
    bool is_begin;      /* it begins with the name, and so tells of the thing itself */
    const struct part *part;
};

/* The first `max` parts of the text that mention the thing, by themselves or by what they stand
 * under; all parts when `section`, the headings above the text, does. Not lines of code, which say
 * nothing by themselves. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err mention_list(struct slice name, struct slice section,
                                             const struct parts *parts, size_t max,
                                             struct arena *arena, struct mention *out, size_t *len);

#endif
