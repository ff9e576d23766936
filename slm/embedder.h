/* Embedder: texts to vectors of unit length, by a BERT-like model with pooling, or by the table of
 * a static embedder.
 *
 * Threads of its own compute. Callers hand them their texts and wait; texts of several callers
 * share a batch, taken in turns one text from each, so that a question does not wait for the end of
 * an ingest. A text that is longer than the model's context is read in parts of equal length, and
 * gets the mean of their vectors.
 *
 * The same text gives the same vector up to rounding (cosine above 0.9999) whatever it was batched
 * with, and bit for bit the same when it is alone.
 *
 * Threads: any, but for embedder_close. */
#ifndef SHOAL_SLM_EMBEDDER_H
#define SHOAL_SLM_EMBEDDER_H

#include "base/clock.h"
#include "base/err.h"
#include "base/slice.h"
#include "slm/inference.h"

#include <stddef.h>
#include <stdint.h>

#define EMBEDDER_TEXTS_MAX 4096           /* in one call */
#define EMBEDDER_TEXT_BYTES_MAX (1 << 20) /* of one text; more is SHOAL_ETOOBIG */
#define EMBEDDER_QUEUE_TEXTS_DEFAULT 8192

struct embedder;

struct embedder_config {
    struct model_file model;
    const struct clock *clock; /* of all deadlines */
    uint32_t threads;          /* 1..MODEL_THREADS_MAX; 0: as many as the machine has cores */
    uint32_t queue_texts_max;  /* waiting texts of all callers; 0: the default */
};

/* Loads the model (blocks: reads and checks the file) and starts the threads. On failure *out is
 * NULL. SHOAL_ENOTFOUND, SHOAL_EIO the file; SHOAL_ECORRUPT another SHA-256 than expected;
 * SHOAL_EINVAL no GGUF, not an embedding model, or the config; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedder_open(const struct embedder_config *config,
                                              struct embedder **out, struct errbuf *why);
/* Waits for the calls under way to end (they fail with SHOAL_ECANCELED) and frees. NULL is fine. */
void embedder_close(struct embedder *e);

/* Valid until close. */
const struct model_info *embedder_info(const struct embedder *e);

/* Embeds texts[0..len) into vectors, len rows of info->dim floats, each of unit length; each_out
 * (may be NULL) gets len entries. An empty text has a vector too: that of the model's marks alone.
 * Blocks until done or until deadline_ns; on failure vectors is unspecified
 * and nothing of the call remains queued. SHOAL_EINVAL len of 0; SHOAL_ETOOBIG more than
 * EMBEDDER_TEXTS_MAX texts or a text over its limit; SHOAL_EBUSY queue full; SHOAL_ETIMEOUT;
 * SHOAL_ECANCELED closing; SHOAL_EIO the model failed; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedder_embed(struct embedder *e, const struct slice *texts,
                                               size_t len, uint64_t deadline_ns, float *vectors,
                                               struct model_input *each_out, struct errbuf *why);

struct embedder_texts {
    const struct slice *list;
    size_t len;
    uint64_t deadline_ns;
    uint32_t prefix_len; /* Each part of a long text repeats so many of its first bytes. */
    bool truncates;      /* A long text loses its end instead, and each_out tells that. */
    bool is_background;  /* The call gives way to the machine's other threads. */
};

/* Is embedder_embed with options. */
SHOAL_MUST_CHECK enum shoal_err embedder_embed_texts(struct embedder *e,
                                                     const struct embedder_texts *texts,
                                                     float *vectors, struct model_input *each_out,
                                                     struct errbuf *why);

/* Counts the tokens that each text has as a whole, the model's own marks included. It does
 * not wait for the model. SHOAL_ETOOBIG a text over its limit; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err embedder_count(const struct embedder *e, const struct slice *texts,
                                               size_t len, uint32_t *tokens, struct errbuf *why);

/* Scales to unit length. False for what has none: a failed computation. `to` may be `from`. */
bool embedder_normalize(const float *from, float *to, size_t dim);

#endif
