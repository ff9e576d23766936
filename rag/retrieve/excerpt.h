/* Excerpt: the piece of a passage that is shown as a hit, and what a client needs to print it with
 * text/hit_text.h.
 *
 * Threads: pure functions. Results lie in the arena. */
#ifndef SHOAL_RAG_RETRIEVE_EXCERPT_H
#define SHOAL_RAG_RETRIEVE_EXCERPT_H

#include "rag/retrieve/passages.h"

struct passage_excerpt {
    uint64_t begin, end; /* in the passage's text */
    uint64_t page;       /* that has the most of the keywords; 0: not known */
    struct slice keywords;
    struct slice blocks; /* of the passage */
};
extern const struct json_type passage_excerpt_type;

/* Sets p->parts, and p->excerpt to whole blocks, which become p->quote. `match` is a piece of the
 * text that they must have, or is empty. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err excerpt_quote_blocks(struct slice question, struct slice match,
                                                     struct passage *p, struct arena *arena);
/* Makes p->page the page of the hit's match, where the passage has several. Its blocks count their
 * pages from the first, so they cannot be read afterwards. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err excerpt_name_page(struct slice question, struct passage *p,
                                                  struct arena *arena);
/* Sets p->excerpt and p->parts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err excerpt_choose(struct slice question, struct passage *p,
                                               struct arena *arena);
/* Sets `excerpt` and `parts` of each passage that has no excerpt yet. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err excerpt_choose_all(struct slice question, struct passages *found,
                                                   struct arena *arena);

#endif
