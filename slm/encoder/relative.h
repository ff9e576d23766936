/* Relative attention, as DeBERTa has it (He et al. 2020, "DeBERTa: Decoding-enhanced BERT with
 * Disentangled Attention"). Private to the room.
 *
 * The model has a vector for each bucket of distances between two tokens. Near distances have a
 * bucket each, and far ones share buckets on a logarithmic scale. A layer projects these vectors to
 * keys and queries as it does tokens. With d for the bucket of i - j, the score of query i for key
 * j is then
 *
 *     query[i] . key[j]  +  query[i] . distance_key[d]  +  key[j] . distance_query[d]
 *
 * The projected distances do not depend on the text, so they are made when the model is opened.
 *
 * Threads: a struct relative is immutable. A pass is used as bert_pass.c uses its tiles. */
#ifndef SHOAL_SLM_ENCODER_RELATIVE_H
#define SHOAL_SLM_ENCODER_RELATIVE_H

#include "slm/encoder/bert.h"

/* The score is a sum of so many products, and is scaled accordingly. */
#define RELATIVE_TERMS 3

struct relative_config {
    struct bert_table distances; /* Its rows are a multiple of TILE_BLOCK, as a head's size is. */
    struct tile_norm norm;
    size_t distance_max; /* It is over a quarter of the rows. */
};

/* The BERT has its layers. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err relative__new(const struct bert *b,
                                              const struct relative_config *config,
                                              struct relative **out);
void relative__free(struct relative *r); /* NULL is fine */

/* The floats that the products of so many tokens take. The number is a multiple of the lanes. */
size_t relative__products_len(const struct bert *b, size_t tokens);

/* The queries and keys of some tiles of a batch. */
struct relative_tiles {
    size_t layer;
    size_t tokens; /* of the whole batch */
    size_t first;  /* tile */
    size_t len;
    const float *queries; /* of all tiles, which are b->dim features apart */
    const float *keys;
    size_t keys_stride;
    char *codes; /* scratch, as for these tiles' states */
    void *panel;
};

/* Multiplies the tiles' queries and keys with the distances that they have in the batch. */
void relative__multiply(const struct bert *b, const struct relative_tiles *tiles, float *products);
/* Sums the last two terms for the queries and keys of `a`, as its `bias` wants them. */
void relative__bias(const struct bert *b, const float *products, size_t head,
                    const struct tile_attention *a, float *bias);

#endif
