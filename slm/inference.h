/* Inference: slm/ runs small language models on llama.cpp, and slm/hub/ downloads and converts
 * them. It knows nothing of documents or answers; those are in text/ and rag/.
 *
 *     embedder.h    turns texts into vectors
 *     reranker.h    scores how well a text answers a question
 *     entailment.h  judges whether one text follows from another
 *     reader.h      finds the words of a text that answer a question
 *     generator.h   writes text
 *
 * This header has what they share. Other processes reach them through models/.
 *
 * A model is one GGUF file. It is checked against a SHA-256 when the caller has one, since a model
 * is code in all but name; a file that is no GGUF, or that libllama refuses, gives SHOAL_EINVAL
 * with libllama's own reason. libllama can still abort() on a model made to hurt, which is why
 * models run in a process of their own.
 *
 * Threads: any. libllama is set up once, by the first model that is opened; its log lines go to our
 * log at debug, from whatever thread they come. */
#ifndef SHOAL_SLM_INFERENCE_H
#define SHOAL_SLM_INFERENCE_H

#include "base/err.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>

/* By the words "embedder", "generator", "reader", "reranker" and "entailment" in lists of
 * models. */
enum model_kind {
    MODEL_EMBEDDER,   /* embedder.h */
    MODEL_GENERATOR,  /* generator.h */
    MODEL_READER,     /* reader.h */
    MODEL_RERANKER,   /* reranker.h */
    MODEL_ENTAILMENT, /* entailment.h */
};

struct json_writer;

const char *model_kind_word(enum model_kind kind);
/* Writes that word. It is the `write` of a json_type for an enum model_kind. */
void model_kind_write(struct json_writer *w, const void *kind);
/* False for another word. */
bool model_kind_of(struct slice word, enum model_kind *out);

#define MODEL_NAME_MAX 127
#define MODEL_DEVICE_MAX 127
#define MODEL_THREADS_MAX 256

/* A file that was checked, by what the system changes with each write to it. Starts zeroed. */
struct model_seal {
    uint64_t device;
    uint64_t inode;
    uint64_t bytes;
    int64_t changed_s;
    int64_t changed_ns;
};

/* Which file, and what it must be. Borrowed during the call that takes it. */
struct model_file {
    const char *path;
    const char *sha256; /* 64 hex digits in either case; NULL: not checked, but then every tensor is
                           looked through for NaN and infinity */
    struct model_seal *seal; /* of the last time that it was opened, and is written anew: a file
                                that has not changed since is not checked again. NULL: always */
};

/* What a model has read of one input. */
struct model_input {
    uint32_t tokens; /* the model's own marks included */
    bool truncated;  /* The input had more. */
};

/* What a model says of itself. */
struct model_info {
    char name[MODEL_NAME_MAX + 1]; /* general.name of the file, or its file name without .gguf */
    char arch[32];                 /* "bert", "llama" */
    char device[MODEL_DEVICE_MAX + 1]; /* the GPUs that it is on (gpu.h); empty for the CPU */
    uint64_t parameters;
    uint32_t dim;            /* of an embedding, or of the hidden state */
    uint32_t context_tokens; /* what one request may use here: trained length or our limit */
    /* How its publisher draws words from it (general.sampling.* in the file). */
    float temperature;
    float top_p;
    uint32_t top_k; /* 0: all */
};

/* For files that say nothing. At a temperature of 1 small models draw so many unlikely words that
 * they talk nonsense: SmolLM2-135M got 19 of 36 simple questions right, and 33 at 0.2. */
#define MODEL_TEMPERATURE_DEFAULT 0.2f
#define MODEL_TOP_P_DEFAULT 0.9f

/* Architecture, dim, context and parameters from the head of the file alone, in milliseconds; the
 * other fields are zero. SHOAL_EINVAL: no GGUF, or not a whole head. */
SHOAL_MUST_CHECK enum shoal_err model_peek(const char *path, struct model_info *out,
                                           struct errbuf *why);

#endif
