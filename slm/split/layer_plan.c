#include "slm/split/layer_plan.h"

#include "base/order.h"
#include "slm/backend/backend.h"
#include "slm/gguf_head.h"
#include "slm/model.h"

#include <gguf.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MB UINT64_C(1000000)
/* The generator computes at most so many tokens in a step, and wants so many rows of logits. */
#define STEP_TOKENS 320
#define STEP_OUTPUTS 16
#define CONTEXT_PADDING 256        /* libllama rounds a context up to a multiple of this. */
#define VOCABULARY_TOKEN_BYTES 512 /* for its text, its merges and their hash tables */
#define PROCESS_BYTES (32 * MB)    /* for code, graphs and messages */

/* --- sizes ------------------------------------------------------------------------------------ */

/* Returns the number under "ARCH.name", which may be given for each layer. */
static uint64_t setting(const struct gguf_context *file, const char *name, uint32_t layer,
                        uint64_t fallback)
{
    const int64_t single = gguf_head__own_key(file, name, GGUF_TYPE_UINT32);
    const int64_t id = gguf_head__own_key(file, name, GGUF_TYPE_ARRAY);
    if (single >= 0) {
        return gguf_get_val_u32(file, single);
    }
    if (id >= 0 &&
        (gguf_get_arr_type(file, id) == GGUF_TYPE_UINT32 ||
         gguf_get_arr_type(file, id) == GGUF_TYPE_INT32) &&
        layer < gguf_get_arr_n(file, id)) {
        return ((const uint32_t *)gguf_get_arr_data(file, id))[layer];
    }
    return fallback;
}

/* Returns the bytes of one token's keys and values in a layer. They are float16. */
static uint64_t cell_bytes(const struct gguf_context *file, uint32_t layer)
{
    const uint64_t heads = max_u64(setting(file, "attention.head_count", layer, 1), 1);
    const uint64_t usual = setting(file, "embedding_length", layer, 0) / heads;
    return 2 * setting(file, "attention.head_count_kv", layer, heads) *
           (setting(file, "attention.key_length", layer, usual) +
            setting(file, "attention.value_length", layer, usual));
}

/* Where the embeddings are the output layer too, ggml may keep a repacked copy of them. It keeps
 * none of the weights that the tile kernels take. */
static uint64_t output_bytes(const struct gguf_context *file, int64_t embeddings)
{
    const bool has_copy = gguf_find_tensor(file, "output.weight") < 0 &&
                          (gguf_get_tensor_type(file, embeddings) != GGML_TYPE_Q8_0 ||
                           backend__reg() == NULL);
    const uint64_t words = (uint64_t)gguf_get_tensor_ne(file, embeddings)[1];
    return (has_copy ? gguf_get_tensor_size(file, embeddings) : 0) +
           words * (VOCABULARY_TOKEN_BYTES + 2 * sizeof(float) * STEP_OUTPUTS);
}

static void measure(const struct gguf_context *file, uint64_t cells, struct layer_sizes *out)
{
    uint64_t largest = 0;
    uint64_t widest = 0;
    for (int64_t i = 0; i < gguf_get_n_tensors(file); i++) {
        const char *name = gguf_get_tensor_name(file, i);
        const uint64_t bytes = gguf_get_tensor_size(file, i);
        const uint64_t layer = strncmp(name, "blk.", 4) == 0 ? strtoull(name + 4, NULL, 10)
                                                             : out->len;
        if (layer < out->len) {
            out->layers[layer] += bytes;
            largest = max_u64(largest, bytes);
            widest = max_u64(widest, (uint64_t)gguf_get_tensor_ne(file, i)[1]);
        } else {
            out->head += bytes +
                         (strcmp(name, "token_embd.weight") == 0 ? output_bytes(file, i) : 0);
        }
    }
    for (uint32_t layer = 0; layer < out->len; layer++) {
        out->layers[layer] += cells * cell_bytes(file, layer);
    }
    /* A step holds a few activations at once, and the mask of its attention. A tensor is copied
     * while it is sent or repacked. */
    const uint64_t experts = max_u64(setting(file, "expert_used_count", 0, 1), 1);
    out->work = PROCESS_BYTES + largest +
                STEP_TOKENS * sizeof(float) * (5 * widest * experts + cells);
}

enum shoal_err layer_sizes_read(const char *path, uint32_t context_tokens, struct layer_sizes *out,
                                struct errbuf *why)
{
    model__set_up();
    struct gguf_context *file = gguf_init_from_file(path,
                                                    (struct gguf_init_params){ .no_alloc = true });
    if (file == NULL) {
        return err_set(why, SHOAL_EINVAL, "%s is no whole GGUF file", path);
    }
    const uint64_t len = setting(file, "block_count", 0, 0);
    const bool fits = len > 0 && len <= LAYER_PLAN_LAYERS_MAX;
    if (fits) {
        *out = (struct layer_sizes){ .len = (uint32_t)len };
        measure(file, GGML_PAD((uint64_t)context_tokens, (uint64_t)CONTEXT_PADDING), out);
    }
    gguf_free(file);
    return fits ? SHOAL_OK
                : err_set(why, SHOAL_EINVAL, "only a model of 1 to %d layers can be split",
                          LAYER_PLAN_LAYERS_MAX);
}

/* --- the plan --------------------------------------------------------------------------------- */

/* Adds layers from `first` on to the share, for as long as they fit. */
static void fill(const struct layer_sizes *sizes, uint32_t first, uint64_t room,
                 struct layer_share *share)
{
    for (uint32_t i = first; i < sizes->len && share->bytes + sizes->layers[i] <= room; i++) {
        share->bytes += sizes->layers[i];
        share->layers++;
    }
}

/* Returns the largest room that the plan does not use yet, or `len`. */
static size_t largest_unused(const struct layer_plan *plan, const uint64_t *rooms, size_t len)
{
    size_t best = len;
    for (size_t i = 0; i < len; i++) {
        bool is_used = false;
        for (size_t k = 0; k < plan->parts_len; k++) {
            is_used = is_used || plan->parts[k].room == i;
        }
        best = !is_used && (best == len || rooms[i] > rooms[best]) ? i : best;
    }
    return best;
}

enum shoal_err layer_plan_make(const struct layer_sizes *sizes, uint64_t own_room,
                               const uint64_t *rooms, size_t rooms_len, struct layer_plan *out,
                               struct errbuf *why)
{
    *out = (struct layer_plan){ .head.bytes = sizes->head + sizes->work };
    if (out->head.bytes > own_room) {
        return err_set(why, SHOAL_EFULL,
                       "the worker with its file needs %" PRIu64 " MB for the vocabulary alone, "
                       "and has %" PRIu64 " MB free",
                       out->head.bytes / MB, own_room / MB);
    }
    fill(sizes, 0, own_room, &out->head);
    uint32_t placed = out->head.layers;
    while (placed < sizes->len && out->parts_len < LAYER_PLAN_PARTS_MAX) {
        struct layer_share part = { .room = largest_unused(out, rooms, rooms_len),
                                    .bytes = sizes->work };
        if (part.room < rooms_len) {
            fill(sizes, placed, rooms[part.room], &part);
        }
        if (part.layers == 0) {
            break;
        }
        placed += part.layers;
        out->parts[out->parts_len++] = part;
    }
    if (placed == sizes->len) {
        return SHOAL_OK;
    }
    struct layer_share rest = { .bytes = sizes->work };
    fill(sizes, placed, UINT64_MAX, &rest);
    return err_set(why, SHOAL_EFULL,
                   "the workers have room for %" PRIu32 " of its %" PRIu32 " layers, and the rest "
                   "needs %" PRIu64 " MB%s",
                   placed, sizes->len, rest.bytes / MB + 1,
                   out->parts_len == LAYER_PLAN_PARTS_MAX ? " on the same workers" : "");
}
