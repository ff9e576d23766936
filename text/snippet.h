/* Snippets: the short pieces of a passage that could answer a question.
 *
 * A page of a manual says twenty things. A model that judges it as a whole overlooks the one row
 * that answers, so it is shown pieces: a sentence with the one before it, an item, a row or a
 * command. Each comes with what it belongs to, without which it means little.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_TEXT_SNIPPET_H
#define SHOAL_TEXT_SNIPPET_H

#include "text/parts.h"

/* Sentences are put together up to this length. One that is longer is a snippet by itself. */
#define SNIPPET_BYTES_MAX 400

/* All but the place are parts of the passage. */
struct snippet {
    struct slice place;   /* the path and title of its document, for the caller to set */
    struct slice outer;   /* the heading above its heading: the "2.0" of "Added"; empty: none */
    struct slice heading; /* that it stands under; empty: none */
    struct slice lead;    /* the sentence that introduces its list, table or command; empty: none */
    struct slice text;
};

/* Returns the snippet that is made for part i. */
struct snippet snippet_of(const struct parts *p, size_t i);
/* In the order of the passage. A text without sentences has none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err snippet_list(const struct parts *parts, struct arena *arena,
                                             struct snippet **out, size_t *len);

/* Place, headings, lead and text on lines of their own, as a model reads them. The text stands at
 * the end. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err snippet_join(const struct snippet *s, struct arena *arena,
                                             struct slice *out);

#endif
