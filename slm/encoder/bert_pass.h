/* BERT pass: takes the tokens of some texts through all layers of a BERT. Private to the room.
 *
 * Texts lie one behind the other without padding, and each attends to itself alone. So a batch
 * costs the sum of its texts, and a text's result is the same bit for bit in any batch.
 *
 * Threads: one caller at a time. */
#ifndef SHOAL_SLM_ENCODER_BERT_PASS_H
#define SHOAL_SLM_ENCODER_BERT_PASS_H

#include "base/err.h"
#include "slm/encoder/bert.h"
#include "slm/model.h"

struct bert_pass;

/* The model outlives the pass. With more than one thread, the pass starts the others itself.
 * SHOAL_ENOMEM; SHOAL_EBUSY: the system gives no thread. */
SHOAL_MUST_CHECK enum shoal_err bert_pass__new(const struct bert *bert, size_t tokens_max,
                                               unsigned threads, struct bert_pass **out,
                                               struct errbuf *why);
void bert_pass__free(struct bert_pass *p); /* NULL is fine */

/* Computes the batch, in which position 0 begins a text. Returns the final states of its first
 * `wanted` tokens, as rows of dim floats that are valid until the next call. Unless
 * `second_type_from` is 0, the tokens from there on get the second row of the model's types. */
const float *bert_pass__run(struct bert_pass *p, const struct model_batch *batch, size_t wanted,
                            size_t second_type_from);

#endif
