/* Spelling: mends the typing errors of a question from the words of the collection.
 *
 * A word is suspect if the passages that were found lack it and the embedder does not know it as
 * one token. The index of words is searched for it and for all words that one slip would turn into
 * it. If the word itself is not there, the nearest one that is takes its place. A name, or a word
 * that is not English, is mended only where letters were swapped, doubled or lost: Hansen is not
 * Hanson.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_RETRIEVE_SPELLING_H
#define SHOAL_RAG_RETRIEVE_SPELLING_H

#include "rag/retrieve/passages.h"

/* `found` are the passages that the query has found. *out is its text, in which only words of
 * `part` are mended. Errors as passages_find's. */
SHOAL_MUST_CHECK enum shoal_err spelling_mend(struct gateway *g, const struct collection *c,
                                              const struct query_context *ctx,
                                              const struct passages_query *q, struct slice part,
                                              const struct passages *found, struct slice *out,
                                              struct errbuf *why);

/* Returns how many slips turn `meant` into `typed`, or SIZE_MAX if they are too many for a word of
 * that length. Both are in lower case. Pure. */
size_t spelling_slips(struct slice typed, struct slice meant, bool is_name);

#endif
