/* Reader: where in a text the answer to a question stands, by a BERT that was trained to find it.
 *
 * The model says of every token how well an answer would begin and how well it would end there; the
 * best pair is the answer. So it says nothing that the text does not. The score is above 0 if the
 * text is likelier to have the answer than not, and can be held against those of other texts for
 * the same question. Models that were trained on questions without an answer (SQuAD 2.0) know best.
 *
 * Its file is a BERT without pooling whose metadata has the last step, written by
 * slm/hub/convert.c. A longer text than such models are trained on is read in windows that
 * overlap, as far as READER_TOKENS_MAX.
 *
 * Threads: any; calls take turns. */
#ifndef SHOAL_SLM_READER_H
#define SHOAL_SLM_READER_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <stddef.h>
#include <stdint.h>

/* Passages are shorter, and this takes about as long as an answer of a small language model. */
#define READER_TOKENS_MAX 1024
/* Such models are trained on windows of this length, and read badly behind it. */
#define READER_WINDOW_TOKENS 384

struct reader;

struct reader_config {
    struct model_file model;
    const struct clock *clock; /* of all deadlines */
    uint32_t threads;          /* 1..MODEL_THREADS_MAX; 0: as many as the machine has cores */
};

/* Bytes of the text, from the beginning of a word to the end of one; none when it has no words. */
struct reader_answer {
    size_t begin;
    size_t end;
    float score;
};

/* Loads the model (blocks). On failure *out is NULL. Errors as embedder_open's. */
SHOAL_MUST_CHECK enum shoal_err reader_open(const struct reader_config *config, struct reader **out,
                                            struct errbuf *why);
void reader_close(struct reader *r); /* no call under way; NULL is fine */

/* Valid until close. */
const struct model_info *reader_info(const struct reader *r);

/* Blocks until the text is read or until deadline_ns. Of a long question its
 * beginning counts. SHOAL_ETIMEOUT; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err reader_find(struct reader *r, struct slice question,
                                            struct slice text, uint64_t deadline_ns,
                                            struct reader_answer *out, struct errbuf *why);

#endif
