/* Claim: does a sentence of a language model state something about the documents? Small talk, the
 * frame of a letter, fiction and the user's own words do not, and so get no mark and no citation.
 *
 * A sentence that cites is a claim. For any other, two linear probes tell how much it reads like a
 * statement of fact, and how much the user's message asks for one. They read the text's hashed
 * words and its vector by the default embedder, or without that model the words alone. Evidence
 * adds to that: words that the sentence shares with a passage, and a number that nobody has given.
 *
 * Private to the directory. Threads: that of the answer; blocks. Errors as model_router_embed's,
 * but a model that is missing is none. */
#ifndef SHOAL_RAG_ASK_CLAIM_H
#define SHOAL_RAG_ASK_CLAIM_H

#include "rag/answer/verify.h"
#include "rag/ask/answer_run.h"

/* A logistic regression. bench/fit_claims.py writes them into claim_weights.c. */
struct claim_probe {
    float bias, scale;
    const char *weights; /* a character for each bucket of words, and then for each dimension */
};
/* The first of each pair reads only words. */
extern const struct claim_probe claim_probes_of_sentences[2], claim_probes_of_messages[2];

/* Sets a->message, unless that is done. */
SHOAL_MUST_CHECK enum shoal_err claim_read_message(struct answer_run *a, struct errbuf *why);
/* Decides on r->sentence, of which the check has found `v`. */
SHOAL_MUST_CHECK enum shoal_err claim_decide(struct answer_run *a, const struct verify_request *r,
                                             const struct verification *v, bool *is_claim,
                                             struct errbuf *why);

#endif
