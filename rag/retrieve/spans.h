/* Spans: on which page and line each part of a passage stands, so that a citation can name the
 * place of its quote and not that of its passage.
 *
 * A chunk's payload has its spans (text/document.h) as one text, which is read only for citations:
 *
 *     "spans": "87 3 1176 8905 8824 9050,170 4 1176 905 8824 1050"
 *
 * Each has the end of its text in the chunk's own text, its page, and its left, top, right and
 * bottom. A chunk with only one has no such member, since "page" and "boxes" say it all.
 *
 * Threads: pure functions. */
#ifndef SHOAL_RAG_RETRIEVE_SPANS_H
#define SHOAL_RAG_RETRIEVE_SPANS_H

#include "rag/retrieve/passages.h"
#include "text/document.h"

/* Writes the member of a payload. */
void spans_put(struct json_writer *w, const struct page_box *spans, size_t len);

/* Gives the passage the page on which the first quote begins, and the boxes of the lines that the
 * quotes stand in. A quote is one or more lines of its text. The passage stays as it is if none is
 * found, or if it has no spans. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err spans_narrow(struct passage *p, const struct slice *quotes,
                                             size_t len, struct arena *arena);
/* Changes *page to the page on which `piece` has the most of the keywords, unless that is no more
 * than on *page. The piece is a part of the passage's text. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err spans_find_best_page(const struct passage *p, struct slice piece,
                                                     struct slice keywords, struct arena *arena,
                                                     uint64_t *page);

#endif
