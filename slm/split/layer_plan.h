/* Layer plan: how much memory the layers of a language model need, and who holds which.
 *
 * The *head* keeps the vocabulary, the embeddings and the output layer, and as many of the first
 * layers as it has room for. *Parts* take the rest in order. Every part costs a round trip for each
 * token, so the plan uses as few as it can.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_SPLIT_LAYER_PLAN_H
#define SHOAL_SLM_SPLIT_LAYER_PLAN_H

#include "base/err.h"

#include <stdint.h>

#define LAYER_PLAN_LAYERS_MAX 512
#define LAYER_PLAN_PARTS_MAX 14 /* ggml schedules over 16 backends, of which the head has two. */

/* All in bytes. */
struct layer_sizes {
    uint64_t head; /* what only the head needs */
    uint64_t work; /* what the head and each part need to compute in */
    uint32_t len;
    uint64_t layers[LAYER_PLAN_LAYERS_MAX]; /* the weights, with the keys and values of a context */
};

struct layer_share {
    size_t room; /* of a part: its index among the rooms */
    uint32_t layers;
    uint64_t bytes;
};

struct layer_plan {
    struct layer_share head;
    struct layer_share parts[LAYER_PLAN_PARTS_MAX];
    size_t parts_len;
};

/* Reads the head of a GGUF file. SHOAL_EINVAL: it is none, or has no layers or too many. */
SHOAL_MUST_CHECK enum shoal_err layer_sizes_read(const char *path, uint32_t context_tokens,
                                                 struct layer_sizes *out, struct errbuf *why);

/* `rooms` are the free bytes of the other workers. SHOAL_EFULL says what is missing. */
SHOAL_MUST_CHECK enum shoal_err layer_plan_make(const struct layer_sizes *sizes, uint64_t own_room,
                                                const uint64_t *rooms, size_t rooms_len,
                                                struct layer_plan *out, struct errbuf *why);

#endif
