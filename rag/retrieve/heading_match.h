/* Heading match: a question that asks for nothing but what a heading says.
 *
 * "How do I install larch?" is answered under "Installation" in the document "larch". To the
 * reranker, "To debug it, install larch-debug" is as good, or better. A heading matches if the
 * question has all its keywords, and has no other keyword that the headings above it, the title and
 * the path lack. None of those may undo what is asked, as "Uninstallation" does.
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_RETRIEVE_HEADING_MATCH_H
#define SHOAL_RAG_RETRIEVE_HEADING_MATCH_H

#include "rag/retrieve/passages.h"
#include "text/words.h"

/* `asked` are the keywords of the question (keywords.h), and `snippets` are the passage's. Sets
 * p->asked_heading to the first of their headings that matches. `may_begin` is false if the passage
 * is known not to begin its section. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err heading_match(struct slice question, const struct words *asked,
                                              const struct snippet *snippets, size_t len,
                                              bool may_begin, struct arena *arena,
                                              struct passage *p);
/* Tells whether `earlier` stands before `later` in the section of that, or in a part of it. */
bool heading_match_follows(const struct passage *earlier, const struct passage *later);
/* Tells whether `later` goes on with the matching section that `earlier` has. */
bool heading_match_goes_on(const struct passage *earlier, const struct passage *later);

#endif
