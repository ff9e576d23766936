/* Yes or no: proposes both answers to such a question, each with the sentence that decides it.
 *
 * The entailment model judges the question as a statement (statement.h): against the sentence that
 * was read best, and against its whole passage. The two candidates take the place of those that
 * were read, which do not say yes or no. Without that model those stay.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ANSWER_YES_NO_H
#define SHOAL_RAG_ANSWER_YES_NO_H

#include "rag/answer/candidate.h"

/* *statement is what was judged, or empty if nothing was. Errors as model_router_entail's. */
SHOAL_MUST_CHECK enum shoal_err yes_no_decide(struct candidates *all, struct slice *statement,
                                              struct errbuf *why);

#endif
