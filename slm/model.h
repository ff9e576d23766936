/* Model: one opened GGUF file, and the one-time set-up of libllama. Private to the room.
 *
 * Threads: model__open from any; what it opened is immutable and may be read from any. */
#ifndef SHOAL_SLM_MODEL_H
#define SHOAL_SLM_MODEL_H

#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <llama.h>
#include <stdint.h>

/* Models with a longer context exist; a passage to embed is not that long, and the thread's
 * buffers grow with it. */
#define MODEL_EMBEDDER_TOKENS_MAX 2048

struct model {
    struct llama_model *llama; /* owned */
    const struct llama_vocab *vocab;
    struct model_info info;
    struct bert *bert;          /* owned; if it is set, libllama has loaded only the vocabulary */
    struct static_table *table; /* owned; a static embedder has this in the place of `bert` */
    struct layer_split *split;  /* the parts that hold its last layers; NULL: it is whole */
    struct o200k *o200k;        /* owned; if an embedder has it, `vocab` may be empty */
    bool is_on_strips;          /* Our backend multiplies by most of its weights. */
    bool is_nfc;                /* MODEL_KEY_NFC */
};

/* Sets libllama up, once for all who call. Opening does it, too. */
void model__set_up(void);

/* Checks and loads. On failure *out is zeroed. Errors as embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err model__open(const struct model_file *file, struct model *out,
                                            struct errbuf *why);
/* Loads the last layers onto the split's parts. It outlives the model, and may be NULL. */
SHOAL_MUST_CHECK enum shoal_err model__open_split(const struct model_file *file,
                                                  struct layer_split *split, struct model *out,
                                                  struct errbuf *why);
/* Opens a model that computes in an encoder pass (encoder/encoder_pass.h) and nowhere else. */
SHOAL_MUST_CHECK enum shoal_err model__open_encoder(const struct model_file *file,
                                                    struct model *out, struct errbuf *why);
/* Lets libllama check a file's keys and, unless `vocab_only`, the shapes of its tensors. It reads
 * none of their data, and only out->llama is set. SHOAL_EINVAL has libllama's reason. */
SHOAL_MUST_CHECK enum shoal_err model__open_head(const char *path, bool vocab_only,
                                                 struct model *out, struct errbuf *why);
/* A zeroed model is fine. */
void model__release(struct model *m);

/* Returns whether the file has the tensors of a classifier. */
bool model__has_classifier(const char *path);

/* Number of threads for a config's value: itself, or thread_cores() for 0. */
uint32_t model__threads(uint32_t configured);

/* The tokens of one step. Our own encoders read them too, and libllama's batch is opaque. */
struct model_batch {
    struct model_token {
        llama_token id;
        llama_pos pos;
        llama_seq_id seq;
        bool has_output;
    } * tokens; /* owned */
    int32_t n_tokens;
};

/* What a model computes in: libllama's context, and the batch of tokens that is given to it. */
struct model_context {
    struct llama_context *ctx;
    struct llama_batch_ext *given; /* the copy of the batch for `ctx` */
    struct model_batch batch; /* It has room for params->n_batch tokens. */
};
/* The caller releases *out after a failure, too. SHOAL_EINVAL says what libllama does not like;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model__context_init(const struct model *m,
                                                    const struct llama_context_params *params,
                                                    struct model_context *out, struct errbuf *why);
/* A zeroed context is fine. */
void model__context_release(struct model_context *c);
/* Has libllama compute the batch. Returns llama_process's code, which is 0 after success. */
int32_t model__decode(const struct model_context *c);

/* Appends a token at a position of a sequence. `has_output` asks for its logits or its vector. */
static inline void model__batch_put(struct model_batch *b, llama_token token, llama_pos pos,
                                    llama_seq_id seq, bool has_output)
{
    b->tokens[b->n_tokens++] = (struct model_token){ token, pos, seq, has_output };
}

/* Tokens of the text in a new array (mem_free), *len_out of them; `marks` adds the model's own
 * beginning and end, `control` lets text name control tokens. An empty text gives NULL and 0.
 * SHOAL_ETOOBIG over the INT32_MAX of libllama; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err model__tokenize(const struct model *m, struct slice text,
                                                bool marks, bool control, llama_token **out,
                                                size_t *len_out);

#endif
