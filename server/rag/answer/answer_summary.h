/* Answer summary: the main points of a document, in its own sentences and its order; of "these
 * documents" a sentence of each.
 *
 * The document is the one with the name that the question says (documents_named.h), else the only
 * one there is, else the one whose beginning is likeliest to be about it. At most PASSAGES_MAX of
 * its passages are read, so that a book takes as long as a chapter, and the sentences that say most
 * of the whole are chosen (server/rag/answer/summary.h).
 *
 * Threads: any; blocks. */
#ifndef SHOAL_SERVER_RAG_ANSWER_ANSWER_SUMMARY_H
#define SHOAL_SERVER_RAG_ANSWER_ANSWER_SUMMARY_H

#include "server/rag/answer/answer_points.h"

/* No points: no document is meant for certain. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err answer_summary(const struct answer_search *s,
                                               struct passages *found, struct answer_points *out,
                                               struct errbuf *why);

#endif
