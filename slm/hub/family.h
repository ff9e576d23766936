/* Family: what libllama calls the parts of a model that its publisher names otherwise. Private to
 * the directory.
 *
 * Threads: immutable tables. */
#ifndef SHOAL_SLM_HUB_FAMILY_H
#define SHOAL_SLM_HUB_FAMILY_H

#include "base/err.h"
#include "base/json/json.h"
#include "slm/inference.h"

#include <gguf.h>
#include <llama.h>
#include <stdbool.h>
#include <stdint.h>

/* How the rows of a matrix come to stand in the new file. */
enum order {
    ORDER_SAME,
    ORDER_QUERY, /* Llama's halves of each head, woven together; of the query's heads */
    ORDER_KEY,   /* .. of the heads of keys */
};

#define FAMILY_LAYERS_MAX 1024
#define FAMILY_PARTS_MAX 16 /* of a layer, and of the rest */

struct family_part {
    const char *theirs; /* "*" stands for the layer; without .weight and .bias */
    const char *ours;
    enum order order;
    bool optional; /* the weight may be missing; a bias always may */
    bool exact;    /* added and not multiplied: stays float32 */
};

enum family_type {
    FAMILY_LLAMA,
    FAMILY_SMOLLM3,
    FAMILY_GRANITE, /* Llama with four multipliers */
    FAMILY_BERT,
    FAMILY_ROBERTA, /* XLM-RoBERTa differs only in its tokenizer. */
    FAMILY_DISTILBERT,
    FAMILY_DEBERTA,
    FAMILY_MODERNBERT,
};

struct family {
    enum family_type type;
    const char *word;            /* model_type of config.json */
    const char *architecture;    /* of the GGUF file */
    const char *const *prefixes; /* that the names may have, "" among them; ends in NULL */
    const struct family_part *once;
    const struct family_part *each_layer; /* both end in a part without names */
    const struct family_part *classifier; /* the last steps of one that judges; NULL: it has none */
};

/* What config.json says, whatever the family calls it. */
struct model_shape {
    const struct family *family;
    enum model_kind kind;
    uint32_t vocabulary;
    uint32_t dim;
    uint32_t layers;
    uint32_t heads;
    uint32_t key_heads;
    uint32_t inner;   /* of the feed-forward part */
    uint32_t context; /* tokens that it reads */
    uint32_t unread;  /* rows before the first position's: RoBERTa counts positions from 2 */
    uint32_t token_types;
    uint32_t period; /* The first of so many layers of a ModernBERT has global attention. */
};

/* `has_modules` says that sentence-transformers uses the model, whatever it was trained for first.
 * SHOAL_EUNSUPPORTED, SHOAL_ECORRUPT. */
SHOAL_MUST_CHECK enum shoal_err family_find(struct json_value config, bool has_modules,
                                            struct model_shape *out, struct errbuf *why);
/* Puts the shape and what the family computes with. `pooling` counts only for an embedder. */
void family_put(const struct model_shape *shape, struct json_value config,
                enum llama_pooling_type pooling, struct gguf_context *out);

#endif
