/* Static table: the weights of a static embedder. It has one vector for each token, and a text's
 * vector is the sum of those of its tokens, as in Model2Vec. shrink/distill.h makes such tables.
 * Private to the room.
 *
 * The file has the keys and the vocabulary of the teacher, and the table as its only tensor. It
 * stays mapped.
 *
 * Threads: any; it is immutable after static_table__open. */
#ifndef SHOAL_SLM_ENCODER_STATIC_TABLE_H
#define SHOAL_SLM_ENCODER_STATIC_TABLE_H

#include "slm/tensor_file.h"

#include <llama.h>

#define STATIC_TABLE_DIM_MAX 8192
/* A table has no positions, so this is only the embedder's own limit. */
#define STATIC_TABLE_CONTEXT_TOKENS 2048

struct static_table {
    struct tensor_file file;
    struct file_tensor vectors; /* It has a row for each token of the vocabulary. */
};

/* Reads the file, and leaves it at its beginning. *out is NULL, without an error, if the file is no
 * GGUF file with a table. `validates` looks through the table for NaN and infinity. SHOAL_EINVAL
 * the table is unfit; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err static_table__open(FILE *file, bool validates,
                                                   struct static_table **out, struct errbuf *why);
void static_table__close(struct static_table *t); /* NULL is fine */

/* Writes the sum of the tokens' vectors. */
void static_table__sum(const struct static_table *t, const llama_token *tokens, size_t len,
                       float *out);

#endif
