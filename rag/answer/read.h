/* Read: proposes the sentences of the best passages as answers.
 *
 * Two models give their opinions apart. The reader reads each of the two or three best passages
 * whole, with its path, title and headings, and finds the few words that answer. The reranker
 * scores their sentences. Each sentence is a candidate, together with what it needs to be
 * understood (focus.h), and with its heading or its file if the answer stands there.
 *
 * If an open question asks for a heading (rag/retrieve/heading_match.h), only the beginning
 * of that section is proposed.
 *
 * The reader knows only English, and in other languages locate.h takes its place. A model that is
 * missing leaves the others to judge.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ANSWER_READ_H
#define SHOAL_RAG_ANSWER_READ_H

#include "rag/answer/candidate.h"

/* What a document has struck out begins so (text/styled.h). */
#define READ_STRUCK_MARK "[struck out:"

/* Errors as model_router_read's and metered_rank's. */
SHOAL_MUST_CHECK enum shoal_err read_passages(struct candidates *all, struct errbuf *why);

/* Tells whether the sentence is what a document has struck out, and so no longer holds. */
bool read_is_struck(struct slice sentence);
/* What the reader is asked: of a question that is too long for it, the sentence that asks. */
struct slice read_question(const struct candidates *all);
/* Scales a score of the reader to a feature. */
float read_score_feature(float score);

#endif
