/* Encoder pass: the place in which an embedder, a reranker or a reader computes a batch of texts.
 * Private to the room.
 *
 * A BERT is computed by our own kernels (bert_pass.h), and any other model by libllama. Callers see
 * no difference.
 *
 * Threads: one caller at a time. */
#ifndef SHOAL_SLM_ENCODER_ENCODER_PASS_H
#define SHOAL_SLM_ENCODER_ENCODER_PASS_H

#include "slm/model.h"

struct encoder_pass_config {
    uint32_t tokens_max; /* of a batch */
    uint32_t texts_max;
    uint32_t threads;
    enum llama_pooling_type pooling; /* UNSPECIFIED: as the model's file says */
};

struct encoder_pass {
    struct model_context context; /* The caller fills its batch, text i as sequence i. */
    enum llama_pooling_type pooling;

    /* The rest is set only for a BERT. */
    size_t second_type_from; /* The caller may set it, as bert_pass__run takes it. */
    bool wants_all_states;   /* The caller sets it if it needs more than the pooling does. */
    const struct bert *bert;
    struct bert_pass *bert_pass;
    const float *states; /* of the last batch's tokens */
    float *outputs;      /* width_max floats for each text, and twice as many as scratch */
};

/* The model was opened by model__open_encoder and outlives the pass. The caller releases a zeroed
 * *p after a failure, too. SHOAL_EINVAL says what libllama does not like; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err encoder_pass__init(struct encoder_pass *p, const struct model *m,
                                                   const struct encoder_pass_config *config,
                                                   struct errbuf *why);
/* A zeroed pass is fine. */
void encoder_pass__release(struct encoder_pass *p);

/* Computes the batch. Returns false if the model fails. */
bool encoder_pass__run(struct encoder_pass *p);
/* Returns the pooled vector of text i, or a reranker's scores for it. Without pooling it returns
 * the state of token i. The floats are valid until the next run. NULL means that the model failed.
 */
const float *encoder_pass__output(const struct encoder_pass *p, size_t i);

#endif
