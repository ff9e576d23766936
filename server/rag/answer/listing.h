/* Listing: the lists of some passages, and how well they and their items fit a question. Rows and
 * headings under one heading are lists too.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_LISTING_H
#define SHOAL_SERVER_RAG_ANSWER_LISTING_H

#include "server/rag/retrieve/passages.h"

enum listing_kind { LISTING_ITEMS, LISTING_ROWS, LISTING_HEADINGS, LISTING_KINDS };

struct list_item {
    struct slice text; /* its first sentence */
    const struct passage *passage;
    const struct part *part; /* NULL: it is the passage's heading, which its text does not have */
};

struct found_list {
    enum listing_kind kind;
    struct slice section;
    struct slice above;      /* the sentence or the heading that it stands under; empty: none */
    struct list_item *items; /* in the order of the document; at least one */
    size_t len;
    size_t unwanted_len; /* So many further ones have been taken out. */
};

/* Sorts the passages by their places. The lists lie in the arena, and point into the passages.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_find(struct passages *all, struct arena *arena,
                                             struct found_list **out, size_t *len);

/* How much of the subject a text has, 0 to 1. Of "file types" it is "file" alone, since a list of
 * them may as well say "kinds of files". SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_share(struct slice subject, struct slice text,
                                              struct arena *arena, float *out);

/* Keeps the items that have the subject's words beyond the heading, with the items below them: for
 * "countries in Oceania" under "Countries", those with "Oceania". A negated subject keeps the
 * others. A word that would leave no item is passed over. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err listing_narrow(struct slice subject, bool is_negated,
                                               struct slice heading, struct arena *arena,
                                               struct found_list *list);

#endif
