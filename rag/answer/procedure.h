/* Procedure: whether the quote that answers "How do I ..?" may be only some of the steps.
 *
 * It may if its section goes on behind it, or if that is a subsection of the one that the question
 * names, as "Step 1" is of "Resetting the router".
 *
 * Pure. Threads: any. */
#ifndef SHOAL_RAG_ANSWER_PROCEDURE_H
#define SHOAL_RAG_ANSWER_PROCEDURE_H

#include "rag/answer/draft.h"

/* The draft has at least one sentence. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err procedure_may_go_on(struct slice question,
                                                    const struct answer_draft *d,
                                                    struct arena *arena, bool *out);

#endif
