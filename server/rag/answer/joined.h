/* Joined: the text that a passage and its neighbours in one section were cut from. The blanks
 * between two passages are not stored, so they are guessed from their number.
 *
 * Private to the directory. Pure. Threads: any. */
#ifndef SHOAL_SERVER_RAG_ANSWER_JOINED_H
#define SHOAL_SERVER_RAG_ANSWER_JOINED_H

#include "server/rag/answer/neighbours.h"

struct joined_passages {
    const struct passage *list; /* in their order; they are those of the neighbours */
    size_t len;
    struct slice text; /* in the arena */
};

/* SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err joined_make(const struct neighbours *n, struct arena *arena,
                                            struct joined_passages *out);
/* Finds a quote of a passage in the text, without what it has of the passage's context. Returns an
 * empty slice if nothing else remains, or if the passage is not among them. */
struct slice joined_find(const struct joined_passages *j, const struct passage *p,
                         struct slice quote);
/* Takes off the front of *rest, which is a part of the text, what one passage has of it. Returns
 * that passage, and sets *quote to the piece in its text, without blanks at the ends. */
const struct passage *joined_take(const struct joined_passages *j, struct slice *rest,
                                  struct slice *quote);

#endif
