/* Verify: does a passage bear out a sentence that a language model has written?
 *
 * Each name of the sentence must stand in the passages or the question, and each number too unless
 * it can be recalculated (arithmetic.h). Then the entailment model judges it against the best piece
 * of its premise (premise.h), against the whole premise with the calculations, and against the
 * passage. Other languages than English have a model of their own. Without a model's word a
 * sentence is entailed only as a copy. It is plausible if the premise has most of its words, or if
 * it cites and translates them into the language of the question. The model finds contradictions in
 * right sentences too, so a sentence counts as contradicted only if both premises contradict it. It
 * also misses near copies, so a sentence whose words the premise has is entailed unless the model
 * objects.
 *
 * Threads: any; blocks. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_ANSWER_VERIFY_H
#define SHOAL_RAG_ANSWER_VERIFY_H

#include "models/routing/model_router.h"
#include "rag/answer/premise.h"

/* A sentence is a refusal if it entails so likely that there is no answer. */
#define VERIFY_REFUSAL_MIN 0.9F

enum finding {
    FINDING_INVENTED, /* It has a number or a name that no passage has, or few of their words. */
    FINDING_CONTRADICTED, /* Its passage or its formula says otherwise. */
    FINDING_PLAUSIBLE,
    FINDING_ENTAILED,
};

/* What the sentences of one reply share. It begins zeroed, and all must use the same arena. */
struct verify_memory {
    struct premise_index index;
    struct arithmetic known;
};

struct verify_request {
    struct model_router *models;
    const struct query_context *ctx;
    struct slice question;
    const struct passage *passages; /* as the sentence numbers them; at least one */
    size_t passages_len;
    struct slice sentence;        /* It may cite, as in "It opens at six [2]." */
    struct verify_memory *memory; /* NULL: the sentence stands alone */
};

struct verification {
    enum finding finding;
    bool is_judged;           /* The entailment model has read it. */
    bool is_unchecked;        /* Nothing could confirm it or fault it. */
    float support;            /* 0..1; below a half unless it is entailed */
    size_t passage;           /* index of the one that it rests on */
    struct slice quote;       /* of that passage */
    struct slice calculation; /* such as "450 / 3,000 = 15%"; may be empty */
    bool lacks_number;        /* A later sentence may yet calculate it. */
};

/* Errors as model_router_entail's, but a model that is missing is none. */
SHOAL_MUST_CHECK enum shoal_err verify_sentence(const struct verify_request *r,
                                                struct verification *out, struct errbuf *why);

/* Only adds the sentence's numbers and formulas to the memory, so that one before it can rest on
 * them. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err verify_look_ahead(const struct verify_request *r);
/* Tells whether the sentence says that the passages have no answer. Errors as verify_sentence's. */
SHOAL_MUST_CHECK enum shoal_err verify_refusal(const struct verify_request *r, bool *out,
                                               struct errbuf *why);

/* Has the model that checks the language downloaded, if it is missing. It waits and fails as a call
 * of that model does. */
SHOAL_MUST_CHECK enum shoal_err verify_await_checker(struct model_router *models,
                                                     const struct query_context *ctx,
                                                     bool is_english, struct errbuf *why);

/* Tells whether `text` has each content word and number of `part`. Pure. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err verify_has_words(struct slice text, struct slice part,
                                                 struct arena *arena, bool *out);

/* Judges a statement against a part of a passage, which is read under its heading. Errors as
 * model_router_entail's. */
SHOAL_MUST_CHECK enum shoal_err verify_entails(struct model_router *models,
                                               const struct query_context *ctx,
                                               const struct passage *p, struct slice part,
                                               struct slice statement,
                                               struct entailment_verdict *out, struct errbuf *why);

/* Returns a bit for each passage that the text cites; brackets in code cite nothing. `plain` gets
 * the text without its citations, and may be NULL. */
uint64_t verify_read_marks(struct slice text, size_t passages_len, struct buf *plain);

#endif
