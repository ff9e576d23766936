/* Section: answers that quote a section or a list as it stands, also across passages. They are the
 * step "points", for questions that want more than a fact (rag/question/question.h).
 *
 * One part of a document is the anchor: the title, heading or sentence that best matches a subject
 * of the question, or the reader's quote. The answer is what stands under or around that part.
 *
 * Private to the directory. Threads: that of the answer; blocks. Errors as neighbours_find's. */
#ifndef SHOAL_RAG_ANSWER_SECTION_H
#define SHOAL_RAG_ANSWER_SECTION_H

#include "rag/answer/draft.h"
#include "rag/answer/neighbours.h"

/* Fills an empty draft with a section for each subject, if the documents of `found` have them all.
 * *is_final tells whether the question names them so clearly that no reader is needed. */
SHOAL_MUST_CHECK enum shoal_err section_find(const struct answer_search *s,
                                             const struct passages *found, struct answer_draft *d,
                                             bool *is_final, struct errbuf *why);
/* Gives a draft that quotes a piece of some steps, a list or a listing the rest of that. */
SHOAL_MUST_CHECK enum shoal_err section_complete(const struct answer_search *s,
                                                 struct answer_draft *d, struct errbuf *why);

#endif
