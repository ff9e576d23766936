/* The head of a GGUF file: keys with their values, and the shape of each tensor. Reading it takes
 * milliseconds, where loading the model takes seconds. */
#include "slm/gguf_head.h"
#include "slm/inference.h"
#include "slm/model.h"
#include "slm/model_keys.h"
#include "slm/model_memory.h"
#include "slm/pair_scorer.h"
#include "slm/reader.h"

#include <gguf.h>

#include <stdio.h>
#include <string.h>

/* libllama keeps each entry of a vocabulary in several tables. */
#define VOCABULARY_ENTRY_BYTES 300
#define COMPUTE_BYTES (UINT64_C(16) << 20)

/* A whole number under "ARCH.name"; 0 when there is none. */
static uint64_t number(const struct gguf_context *head, const char *name)
{
    const int64_t narrow = gguf_head__own_key(head, name, GGUF_TYPE_UINT32);
    const int64_t wide = gguf_head__own_key(head, name, GGUF_TYPE_UINT64);
    return narrow >= 0 ? gguf_get_val_u32(head, narrow)
           : wide >= 0 ? gguf_get_val_u64(head, wide)
                       : 0;
}

static uint64_t count_parameters(const struct gguf_context *head)
{
    uint64_t sum = 0;
    for (int64_t i = 0; i < gguf_get_n_tensors(head); i++) {
        const int64_t *ne = gguf_get_tensor_ne(head, i);
        sum += (uint64_t)(ne[0] * ne[1] * ne[2] * ne[3]);
    }
    return sum;
}

/* An encoder reads fewer tokens here than its file may allow. */
static uint32_t context_max(const struct gguf_context *head)
{
    if (gguf_find_key(head, MODEL_KEY_READER_HEAD) >= 0) {
        return READER_WINDOW_TOKENS;
    }
    const uint64_t pooling = number(head, "pooling_type");
    if (pooling == LLAMA_POOLING_TYPE_NONE || gguf_find_tensor(head, MODEL_TENSOR_STATIC) >= 0) {
        return UINT32_MAX;
    }
    return pooling == LLAMA_POOLING_TYPE_RANK ? PAIR_SCORER_TOKENS_MAX : MODEL_EMBEDDER_TOKENS_MAX;
}

static uint32_t context_of(const struct gguf_context *head)
{
    const uint32_t trained = (uint32_t)number(head, "context_length");
    const uint32_t max = context_max(head);
    return trained < max ? trained : max;
}

enum shoal_err model_peek(const char *path, struct model_info *out, struct errbuf *why)
{
    *out = (struct model_info){ .dim = 0 };
    struct gguf_context *head = gguf_head__read(path, NULL);
    if (head == NULL) {
        return err_set(why, SHOAL_EINVAL, "%s is no whole GGUF file", path);
    }
    snprintf(out->arch, sizeof(out->arch), "%s", gguf_head__string(head, "general.architecture"));
    out->dim = (uint32_t)number(head, "embedding_length_out");
    if (out->dim == 0) {
        out->dim = (uint32_t)number(head, "embedding_length");
    }
    out->context_tokens = context_of(head);
    out->parameters = count_parameters(head);
    gguf_free(head);
    return SHOAL_OK;
}

/* Each layer keeps a key and a value of half floats for each of its heads of keys. */
static uint64_t token_bytes(const struct gguf_context *head)
{
    const uint64_t heads = number(head, "attention.head_count");
    const uint64_t key_heads = number(head, "attention.head_count_kv");
    uint64_t key_len = number(head, "attention.key_length");
    if (key_len == 0 && heads > 0) {
        key_len = number(head, "embedding_length") / heads;
    }
    return number(head, "block_count") * (key_heads > 0 ? key_heads : heads) * key_len * 2 *
           sizeof(uint16_t);
}

struct model_memory model_memory_of(const char *path)
{
    struct model_memory memory = { .bytes = 0 };
    uint64_t vocabulary_len = 0;
    struct gguf_context *head = gguf_head__read(path, &vocabulary_len);
    if (head == NULL) {
        return memory;
    }
    memory.bytes = COMPUTE_BYTES + vocabulary_len * VOCABULARY_ENTRY_BYTES;
    for (int64_t i = 0; i < gguf_get_n_tensors(head); i++) {
        memory.bytes += gguf_get_tensor_size(head, i);
    }
    const char *name = gguf_head__string(head, "general.architecture");
    memory.token_bytes = token_bytes(head);
    memory.context_tokens = context_of(head);
    /* An encoder's table of tokens stays in the mapped file, and few of its rows are read. */
    const int64_t table = gguf_find_tensor(head, "token_embd.weight");
    if (table >= 0 && strstr(name, "bert") != NULL) {
        memory.bytes -= gguf_get_tensor_size(head, table) / 2;
    }
    gguf_free(head);
    return memory;
}

bool model__has_classifier(const char *path)
{
    struct gguf_context *head = gguf_head__read(path, NULL);
    if (head == NULL) {
        return false;
    }
    const bool has = gguf_find_tensor(head, "cls.weight") >= 0 ||
                     gguf_find_tensor(head, "cls.output.weight") >= 0;
    gguf_free(head);
    return has;
}
