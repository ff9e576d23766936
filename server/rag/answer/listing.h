/* Listing: the lists of a text, each with what introduces it.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_LISTING_H
#define SHOAL_SERVER_RAG_ANSWER_LISTING_H

#include "base/arena.h"
#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stddef.h>

/* What a list consists of. An item of several sentences is told by its first one. */
enum listing_kind {
    LISTING_ITEMS,
    LISTING_ROWS,
    LISTING_HEADINGS,
    LISTING_PARAGRAPHS,
    LISTING_KINDS
};

/* Everything is a slice of the text. */
struct listing {
    struct slice above; /* the sentence or the heading that it stands under; empty: none */
    struct slice *items;
    size_t items_len;
};

/* At most `max` of them, in order. A single item is one too: the others may be in the text before
 * or behind. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_find(struct slice text, enum listing_kind kind, size_t max,
                                             struct arena *arena, struct listing *out, size_t *len);

/* Tells whether two items have numbers, of which the second is the next. Such items are of one
 * list, whatever stands between them. */
bool listing_counts_on(struct slice item, struct slice next);

/* How much of the subject a text has, 0 to 1. Of "file types" it is "file" alone, since a list of
 * them may as well say "kinds of files". SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_share(struct slice subject, struct slice text,
                                              struct arena *arena, float *out);

/* Which items of a list are wanted: of "countries in Oceania", under the heading "Countries", those
 * with "Oceania". A word that no item has tells none apart. Of "plugins that are not
 * deprecated" they are the others, and under the heading "Deprecated" none. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_narrow(struct slice subject, struct slice heading,
                                               const struct slice *items, size_t len,
                                               struct arena *arena, bool *is_wanted);

#endif
