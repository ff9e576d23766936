/* Locate: has the reranker read passages whole, and tell which of their parts have the answer
 * (slm/probe.h). Unlike a score of one sentence, that knows what "it" is and what the neighbours
 * say. Unlike the reader, it works in all languages of the multilingual reranker.
 *
 * Private to the directory. Threads: that of the answer; blocks. */
#ifndef SHOAL_RAG_ANSWER_LOCATE_H
#define SHOAL_RAG_ANSWER_LOCATE_H

#include "rag/answer/candidate.h"
#include "text/parts.h"

struct located {
    struct slice above; /* the place and the headings of the passage */
    const struct parts *parts;
    /* These are the results. */
    float *odds;      /* that each part has the answer; in the arena */
    size_t likeliest; /* the part with the greatest odds */
};

/* Reads at most RERANKER_LOCATE_TEXTS_MAX passages. Errors as model_router_locate's. */
SHOAL_MUST_CHECK enum shoal_err locate_answer(const struct candidates *all, struct located *list,
                                              size_t len, struct errbuf *why);
/* Sets the probe's features for a quote of passage `own`. */
void locate_describe(const struct located *list, size_t len, size_t own, struct slice quote,
                     float features[FEATURES_LEN]);

#endif
