/* Vocabulary: a model's tokenizer.json as the keys of a GGUF file.
 *
 * libllama has its own tokenizers, and the file says which one: WordPiece (BERT), Unigram
 * (multilingual embedders), SentencePiece's BPE (Llama 2 and its kind) or byte-level BPE (most
 * language models). For the last it also wants the name of the rule by which text is split first; a
 * rule that is not known here is refused, since a model that gets other tokens than it learned
 * talks nonsense.
 *
 * Threads: any. */
#ifndef SHOAL_SLM_HUB_VOCABULARY_H
#define SHOAL_SLM_HUB_VOCABULARY_H

#include "base/err.h"
#include "base/json/json.h"

#include <gguf.h>
#include <stdbool.h>
#include <stddef.h>

#define VOCABULARY_MAX (4u << 20) /* tokens */

struct vocabulary_source {
    struct json_value tokenizer; /* tokenizer.json */
    struct json_value config;    /* tokenizer_config.json, or any object when there is none */
    size_t len;                  /* how many tokens the model has vectors for */
    /* Each token is listed once more, under a name that no text can spell, for a model that has two
     * vectors a word. */
    bool twice;
    bool has_marks;  /* A special token goes before each text, and another behind it. */
    bool lowercases; /* Texts must be read in small letters. */
    bool is_modernbert;
};

/* SHOAL_EUNSUPPORTED says what is not known; SHOAL_ECORRUPT, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err vocabulary_put(const struct vocabulary_source *source,
                                               struct gguf_context *out, struct errbuf *why);

#endif
