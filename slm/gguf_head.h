/* GGUF head: the single values of a GGUF file, and the names and shapes of its tensors.
 *
 * Nearly all of a head is the vocabulary, and ggml makes a string of each of its entries. That
 * takes 0.1 s for a multilingual model, so this reader steps over all arrays. Private to slm/.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_GGUF_HEAD_H
#define SHOAL_SLM_GGUF_HEAD_H

#include <gguf.h>
#include <stdio.h>

/* Returns NULL if the file has no whole head or cannot be read. The caller frees the result with
 * gguf_free. Neither its arrays nor its data offset may be used. If the file has a vocabulary,
 * `vocabulary_len` gets the number of its tokens; it may be NULL. */
struct gguf_context *gguf_head__read(const char *path, uint64_t *vocabulary_len);

/* Returns the key's number, or -1 if it is missing or has another type. */
static inline int64_t gguf_head__key(const struct gguf_context *head, const char *name,
                                     enum gguf_type type)
{
    const int64_t id = gguf_find_key(head, name);
    return id >= 0 && gguf_get_kv_type(head, id) == type ? id : -1;
}

/* Returns "" if the key is missing or has another type. */
static inline const char *gguf_head__string(const struct gguf_context *head, const char *name)
{
    const int64_t id = gguf_head__key(head, name, GGUF_TYPE_STRING);
    return id < 0 ? "" : gguf_get_val_str(head, id);
}

#define GGUF_HEAD_KEY_MAX 128

/* Prints "ARCHITECTURE.name". */
static inline const char *gguf_head__own_name(const struct gguf_context *head, const char *name,
                                              char out[GGUF_HEAD_KEY_MAX])
{
    (void)snprintf(out, GGUF_HEAD_KEY_MAX, "%.64s.%s",
                   gguf_head__string(head, "general.architecture"), name);
    return out;
}

/* As gguf_head__key, for "ARCHITECTURE.name". */
static inline int64_t gguf_head__own_key(const struct gguf_context *head, const char *name,
                                         enum gguf_type type)
{
    char key[GGUF_HEAD_KEY_MAX];
    return gguf_head__key(head, gguf_head__own_name(head, name, key), type);
}

#endif
