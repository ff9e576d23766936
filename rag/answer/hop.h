/* Hop: proposes an answer from two documents, of which the first leads to the second.
 *
 * "Where is the maker of Bisquick?" finds the page of Bisquick, which names General Mills. So the
 * names of the best passage are searched for, together with the words of the question that this
 * passage lacks. Two passages are linked if one has the other's title, or if both have a name that
 * the question has not. Of the linked pairs, the one that has most of the question is read as one
 * text. The answer has the sentence with the link, and that with the reader's words.
 *
 * It needs the reader and the reranker, and so English.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ANSWER_HOP_H
#define SHOAL_RAG_ANSWER_HOP_H

#include "rag/answer/candidate.h"

/* *link is the name that was followed, or empty. Errors as passages_find's and read_passages'. */
SHOAL_MUST_CHECK enum shoal_err hop_follow(struct candidates *all, struct slice *link,
                                           struct errbuf *why);

#endif
