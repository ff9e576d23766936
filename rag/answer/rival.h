/* Rival: makes the draft of the best candidate, and minds the documents that disagree with it.
 *
 * A rival is the best candidate of another document that is likely to answer too, and has other
 * numbers or other words of the reader, as another edition has. The answer shows both if they
 * answer the same question, and is else only not verified. The same section of a later edition
 * (edition.h) is a rival whatever the models make of it, unless it has the same answer. With
 * recency, the clearly newer of the best candidate and its rival is the answer.
 *
 * Private to the directory. Pure. */
#ifndef SHOAL_RAG_ANSWER_RIVAL_H
#define SHOAL_RAG_ANSWER_RIVAL_H

#include "rag/answer/candidate.h"

/* There is a candidate. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err rival_draft(const struct candidates *all, struct answer_draft *out);

#endif
