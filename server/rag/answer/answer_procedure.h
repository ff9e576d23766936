/* Answer procedure: a draft that quotes a part of numbered steps is given the rest, also from the
 * passages before and behind.
 *
 * All steps are quoted if the quote opens them, or if the question asks for their heading rather
 * than for the quoted step. Otherwise a quote that tells how to do something gets the rest of its
 * step, which may have the command. A note says if a listing, or a list behind its introduction, is
 * quoted in part.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_PROCEDURE_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_PROCEDURE_H

#include "server/rag/answer/answer_points.h"

/* Any other draft stays as it is. Errors as neighbours_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_procedure(const struct answer_search *s,
                                                 struct answer_draft *d, struct errbuf *why);

#endif
