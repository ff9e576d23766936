/* Candidate: a possible answer that is made of the passages' own sentences, with what is known of
 * it and the confidence that follows from that (rag/calibration.h).
 *
 * read.h and hop.h propose candidates, combine.h joins the likeliest ones, and rival.h
 * compares the best with its rivals.
 *
 * Private to the directory. Threads: that of the answer. Everything lies in ctx->arena. */
#ifndef SHOAL_RAG_ANSWER_CANDIDATE_H
#define SHOAL_RAG_ANSWER_CANDIDATE_H

#include "models/routing/model_router.h"
#include "rag/answer/draft.h"
#include "rag/calibration.h"
#include "rag/question/answer_kind.h"

#define CANDIDATES_MAX_LEN 48
#define CANDIDATE_QUOTES_MAX 4

struct candidate_quote {
    const struct passage *passage;
    struct slice heading; /* is said before the text, since the answer stands in it; may be empty */
    struct slice text;
    struct slice above; /* the headings that it stands under in its passage, which are not said */
};

struct answer_candidate {
    enum answer_step step;
    enum regression regression;
    struct candidate_quote quotes[CANDIDATE_QUOTES_MAX];
    size_t quotes_len;
    struct slice words; /* The reader takes these for the answer; empty: it found none in it. */
    float score;        /* of the words, by the reader */
    float features[FEATURES_LEN];
    float confidence; /* 0..1: how likely it is right */
};

/* A question, its passages, and the candidates so far. */
struct candidates {
    struct gateway *gateway;
    struct model_router *models; /* the view for the collection */
    const struct collection *collection;
    const struct query_context *ctx;
    const struct filter *filter; /* NULL: none */
    struct slice question;
    struct slice asking; /* the part of the question that asks */
    struct words asked;  /* the words of the question */
    enum answer_kind kind;
    bool follows_up; /* It is one of a conversation. */
    const struct passages *found;
    struct answer_candidate list[CANDIDATES_MAX_LEN];
    size_t len;
};

static inline struct model_wait candidates_wait(const struct candidates *all)
{
    return (struct model_wait){ all->ctx->deadline_ns, all->ctx->flow };
}

/* Sets the features of a candidate that follow from the question and its quotes alone, and its
 * confidence, and adds it. With a full list it is dropped. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err candidates_add(struct candidates *all, struct answer_candidate c);
/* Returns the probability that the regression gives to the features. */
float candidate_weigh(enum regression regression, const float features[FEATURES_LEN]);
/* Sets the confidence from the features alone. */
void candidate_set_confidence(const struct candidates *all, struct answer_candidate *c);
/* Returns the final one, or else the one with most confidence, or NULL. */
const struct answer_candidate *candidates_best(const struct candidates *all);

/* Has the entailment model judge whether the candidate says what the question does with the
 * reader's words put in, and sets that feature. Errors as model_router_entail's, but a missing
 * model is none. */
SHOAL_MUST_CHECK enum shoal_err candidate_check_words(const struct candidates *all,
                                                      struct answer_candidate *c,
                                                      struct errbuf *why);
float candidate_logit_feature(float probability);
/* Tells whether the reader's words may be an answer: they are of the kind that is wanted or, if
 * that cannot be seen, they add to the question's. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err candidates_words_fit(const struct candidates *all,
                                                     struct slice words, bool is_heading,
                                                     bool *out);

/* Tells whether a model is missing, busy or late, so that an answer goes on without it. Then the
 * cause is cleared. */
bool candidates_can_do_without(const struct query_context *ctx, enum shoal_err rc,
                               struct errbuf *why);

/* Makes the answer that a candidate stands for. Its passages are a copy of `found` in which the
 * cited ones come first. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err candidate_draft(const struct answer_candidate *c,
                                                const struct passages *found, struct arena *arena,
                                                struct answer_draft *out);
/* Describes all candidates for a trace. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err candidates_trace(const struct candidates *all,
                                                 struct trace_step *out);

#endif
