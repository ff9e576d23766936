/* o200k: the byte-level BPE of Granite's multilingual embedder, which has OpenAI's rules of that
 * name. Private to the room.
 *
 * libllama has it too, but splits a text with std::regex, which overflows the stack on a long word
 * and knows only the capitals of ASCII. Its tables of 400,000 merges are also slow to build. None
 * are needed here, since a token's id is the rank of its merge. Text never becomes an added token.
 *
 * Threads: any; it is immutable after o200k__new. */
#ifndef SHOAL_SLM_ENCODER_O200K_H
#define SHOAL_SLM_ENCODER_O200K_H

#include "base/buf.h"

#include <gguf.h>
#include <llama.h>

#define O200K_RULE "granite-embed-multi-97m" /* libllama's name in tokenizer.ggml.pre */
/* A longer word is merged in pieces, since the time grows with the square of the length. */
#define O200K_WORD_BYTES_MAX 1024

struct o200k {
    size_t len;           /* tokens */
    llama_token marks[2]; /* before and behind a text */
    struct buf bytes;     /* of all tokens */
    uint32_t *begins;     /* Token i has the bytes from begins[i] to before begins[i + 1]. */
    uint32_t *slots;      /* a hash table of 2 * len ids */
};

/* *out is NULL, without an error, if the file has another tokenizer. SHOAL_ENOMEM, SHOAL_ETOOBIG.
 */
SHOAL_MUST_CHECK enum shoal_err o200k__new(const struct gguf_context *head, struct o200k **out);
void o200k__free(struct o200k *t); /* NULL is fine */

/* Appends the tokens of any bytes as llama_tokens. A failure stays in out->failed. */
void o200k__tokenize(const struct o200k *t, struct slice text, bool marks, struct buf *out);

#endif
