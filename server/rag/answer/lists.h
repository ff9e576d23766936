/* Lists: the lists of some passages, each put together from the pieces that the passages have of
 * it. Headings that stand side by side under one heading are a list too.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_LISTS_H
#define SHOAL_SERVER_RAG_ANSWER_LISTS_H

#include "server/rag/answer/listing.h"
#include "server/rag/retrieve/passages.h"

struct list_item {
    struct slice text;
    const struct passage *passage;
    bool is_section; /* It is the heading of the passage, whose text does not have it. */
};

struct found_list {
    enum listing_kind kind;
    struct slice headings;   /* the path and title of its document, its section, and `nearest` */
    struct slice nearest;    /* its introduction, or else the last heading above it */
    struct list_item *items; /* in the order of the document; at least one */
    size_t len;
    size_t unwanted_len; /* So many further ones have been taken out. */
};

/* Sorts the passages by their places. The lists lie in the arena, and point into the passages.
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err lists_find(struct passages *all, struct arena *arena,
                                           struct found_list **out, size_t *len);

#endif
