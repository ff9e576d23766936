/* Hit list: the passages that a search returns, which may be more than one ranking gives, and at
 * most so many of each document.
 *
 * The list is filled in rounds. Each ranks the candidates that the earlier ones have left, and none
 * depends on the limit. So a shorter list is the beginning of a longer one. The text is embedded
 * once, and only the rounds that fill the first places are reranked.
 *
 * Threads: any; blocks. */
#ifndef SHOAL_RAG_RETRIEVE_HIT_LIST_H
#define SHOAL_RAG_RETRIEVE_HIT_LIST_H

#include "rag/retrieve/passages.h"

#define HIT_LIST_MAX 1000

/* As passages_find, with q->per_document and a limit of up to HIT_LIST_MAX. The hits are in
 * out->all, and out->list has the first of them. */
SHOAL_MUST_CHECK enum shoal_err hit_list_find(struct gateway *g, const struct collection *c,
                                              const struct query_context *ctx,
                                              const struct passages_query *q, struct passages *out,
                                              struct errbuf *why);

#endif
