/* Answer list: all things of a kind that the documents name.
 *
 * Mostly they stand in a list, a table or a run of headings, which may go on over many passages
 * (listing.h). A regression tells which one is meant. All of it is the answer, or the items that
 * have what was asked for. Where there is none, the answer is the sentences of several passages
 * that speak of the subject. The newest edition's list is preferred.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_LIST_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_LIST_H

#include "server/rag/answer/answer_points.h"

/* No points: the documents name fewer than two. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_list(const struct answer_search *s, struct passages *found,
                                            struct answer_points *out, struct errbuf *why);

#endif
