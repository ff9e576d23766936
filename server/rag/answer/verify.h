/* Verify: does a passage bear out a sentence that a language model has written?
 *
 * Each number and each name of the sentence must stand in the passages or the question. Then the
 * entailment model judges it against the passage that has most of its words, and against the best
 * two together. That model knows only English. Without its word a sentence can be plausible at
 * best, which it is if the passages have most of its words, or if it cites and translates them
 * into the language of the question. It finds contradictions in right sentences too, so a trusted
 * sentence counts as contradicted only if it is so by each of these premises.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_SERVER_RAG_ANSWER_VERIFY_H
#define SHOAL_SERVER_RAG_ANSWER_VERIFY_H

#include "server/models/routing/model_router.h"
#include "server/rag/retrieve/passages.h"

enum finding {
    FINDING_INVENTED, /* It has a number or a name that no passage has, or few of their words. */
    FINDING_CONTRADICTED, /* Its passage says otherwise. */
    FINDING_PLAUSIBLE,
    FINDING_ENTAILED,
};

struct verify_request {
    struct model_router *models;
    const struct query_context *ctx;
    struct slice question;
    const struct passage *passages; /* as the sentence numbers them; at least one */
    size_t passages_len;
    struct slice sentence; /* It may cite, as in "It opens at six [2]." */
    bool is_trusted;       /* Its model is assumed to err less than the entailment model. */
};

struct verification {
    enum finding finding;
    bool is_judged;     /* The entailment model has read it. */
    float support;      /* 0..1; below a half unless it is entailed */
    size_t passage;     /* index of the one that it rests on */
    struct slice quote; /* of that passage */
};

/* Errors as model_router_entail's, but a model that is missing is none. */
SHOAL_MUST_CHECK enum shoal_err verify_sentence(const struct verify_request *r,
                                                struct verification *out, struct errbuf *why);

/* Tells whether each number of the sentence stands in the texts, and with `names` each name too.
 * Pure. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err verify_exactly(struct slice sentence, const struct slice *texts,
                                               size_t len, bool names, struct arena *arena,
                                               bool *out);

/* Judges a statement against a part of a passage, which is read under its heading. Errors as
 * model_router_entail's. */
SHOAL_MUST_CHECK enum shoal_err verify_entails(struct model_router *models,
                                               const struct query_context *ctx,
                                               const struct passage *p, struct slice part,
                                               struct slice statement,
                                               struct entailment_verdict *out, struct errbuf *why);

#endif
