/* Evidence: where in the passages that were found the answer to a question stands, and with how
 * much confidence (server/rag/calibration.h).
 *
 * The reranking model has chosen the piece of a passage that answers best (ranking.h). In it a
 * reading model finds the few words that are the answer, and tells whether there are any
 * (slm/reader.h). The passage that ranks first is read, and the second if the first leaves
 * doubt. The reading model knows English; in other languages the piece as a whole is the answer.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_SERVER_RAG_ANSWER_EVIDENCE_H
#define SHOAL_SERVER_RAG_ANSWER_EVIDENCE_H

#include "base/err.h"
#include "query/query.h"
#include "server/gateway/gateway.h"
#include "server/rag/retrieve/passages.h"

struct evidence {
    struct slice body;      /* of the passage: its headings, an empty line, its text */
    struct slice quote;     /* of the body: what answers the question, with what it belongs to */
    struct slice words;     /* the answer itself: a few words of the quote, or all of it */
    float score;            /* of the words, by the reading model; 0: not read */
    float confidence;       /* 0..1: how likely the passage answers the question */
    float words_confidence; /* 0..1: how likely the words do */
};

/* Moves the passage with the evidence to the front of the list and sets its quote. Without passages
 * *out is zeroed. Errors as model_router_read's, but a model that is not there is none. */
SHOAL_MUST_CHECK enum shoal_err evidence_find(struct gateway *g, const struct query_context *ctx,
                                              struct slice question, struct passages *found,
                                              struct evidence *out, struct errbuf *why);

#endif
