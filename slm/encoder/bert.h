/* BERT: the weights of an encoder of that architecture, laid out for the tile kernels. RoBERTa and
 * DistilBERT have the same architecture in their files, and DeBERTa adds relative.h to it.
 * ModernBERT (Warner and others, 2024) normalizes before each half of a layer instead of behind it,
 * and has rotary positions, local attention and a gate. Private to the room.
 *
 * The file stays mapped. Matrices in Q8_0 are used where they lie, and others are quantized to
 * Q8_0 when the model is opened. bert_pass.h computes with them.
 *
 * Threads: any; it is immutable after bert__open. */
#ifndef SHOAL_SLM_ENCODER_BERT_H
#define SHOAL_SLM_ENCODER_BERT_H

#include "base/err.h"
#include "slm/kernel/tile.h"
#include "slm/model_keys.h"

#include <gguf.h>
#include <llama.h>
#include <stdbool.h>
#include <stdio.h>

/* A matrix that is read row by row, in the type that the file has it in. */
struct bert_table {
    const char *rows; /* NULL: the model has none */
    size_t len;
    size_t cols;
    enum ggml_type type;
    const float *bias; /* one for each row, or NULL */
};

/* Norms and matrices that an architecture does not have have no weights. */
struct bert_layer {
    bool is_local;
    struct tile_norm attention_input_norm;
    struct tile_matrix query;
    struct tile_matrix key;
    struct tile_matrix value;
    struct tile_matrix attention_output;
    struct tile_norm attention_norm;
    struct tile_norm up_input_norm;
    struct tile_matrix up;
    struct tile_matrix gate; /* Its outputs multiply the activated ones of `up`. */
    struct tile_matrix down;
    struct tile_norm output_norm;
};

#define BERT_LABELS_MAX 3

/* A layer that an embedder applies to its pooled vector. */
struct bert_dense {
    struct bert_table weights;
    bool has_tanh;
};

struct bert {
    const struct tile_kernels *kernels;
    size_t dim;
    size_t inner; /* the width of the feed-forward part */
    size_t heads;
    size_t context;    /* in tokens */
    size_t output_dim; /* of an embedder's vector */
    size_t width_max;  /* of a vector from the pooling on */
    uint64_t parameters;
    enum llama_pooling_type pooling;
    bool is_modern;
    bool has_silu;       /* in the place of GELU, in the feed-forward part */
    size_t reach;        /* of a local layer's attention, in tokens to each side */
    float rope_bases[2]; /* of global and of local layers */

    struct bert_table words;
    struct bert_table positions; /* one row for each token of the context */
    struct relative *relative;   /* DeBERTa has this in their place; otherwise it is NULL. */
    struct bert_table types;     /* Its first row is added to the tokens of a first text. */
    struct tile_norm embedding_norm;
    struct bert_layer *layers;
    size_t layers_len;
    /* A reranker's score is classifier(tanh(pooler(the first token's state))). DeBERTa has GELU
     * for tanh. ModernBERT has GELU and a norm, and may take the mean of all states. */
    bool classifies_mean;
    struct bert_table pooler;
    struct tile_norm pooler_norm;
    struct bert_table classifier;
    char labels[BERT_LABELS_MAX][16]; /* of its first outputs; empty if the file names none */
    struct bert_dense dense[MODEL_DENSE_LAYERS_MAX];
    size_t dense_len;

    char *map;
    size_t map_bytes;
    struct tile_weights *quantized; /* the matrices that the file has in another type */
};

/* Maps the file whose whole head is given. *out is NULL, without an error, if the file is
 * anything but a whole BERT whose sizes suit the kernels: libllama then runs it, or says what is
 * wrong with it. `validates` looks through all tensors for NaN and infinity. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err bert__open(FILE *file, const struct gguf_context *head,
                                           bool validates, struct bert **out);
void bert__close(struct bert *b); /* NULL is fine */

/* Writes row i as table->cols floats. */
void bert__table_row(const struct bert_table *table, size_t i, float *out);

#endif
