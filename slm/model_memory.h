/* Model memory: an estimate of what a model takes when it is loaded, from the head of its file.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_MODEL_MEMORY_H
#define SHOAL_SLM_MODEL_MEMORY_H

#include <stdint.h>

struct model_memory {
    uint64_t bytes;          /* the weights, the vocabulary, and the room to compute in */
    uint64_t token_bytes;    /* what a language model keeps for each token of its context */
    uint32_t context_tokens; /* that it was trained with */
};

/* All is zero for a file that is no whole GGUF file. */
struct model_memory model_memory_of(const char *path);

#endif
