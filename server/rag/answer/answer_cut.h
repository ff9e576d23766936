/* Answer cut: a draft that quotes only a part of a listing, or of a list with its
 * introduction, gets a note that says so.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_CUT_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_CUT_H

#include "server/rag/answer/answer_points.h"

/* Any other draft stays as it is. Errors as neighbours_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_cut_note(const struct answer_search *s,
                                                struct answer_draft *d, struct errbuf *why);

#endif
