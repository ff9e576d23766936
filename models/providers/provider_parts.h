/* Provider parts: has a provider's embedder or reranker read all of each text. Shoal does not know
 * the model's tokens, so a text is sent whole, and halved if it proves too long: the provider
 * refuses it, marks it as cut, or has not read its end. The vector is then the mean of the halves',
 * and the score that of the better half. The halves of a question are averaged.
 *
 * A model that cuts in silence gives a text the same result with a further ending as without. That
 * test doubles the cost, so it is made only for a text that may be longer than the model is known
 * to read. Unless the provider lists that length, the same test finds it once, with fixed texts.
 *
 * Private to provider_*.c. Threads: one for each reader. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_PARTS_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_PARTS_H

#include "models/providers/provider.h"

struct provider_texts {
    struct slice question; /* It has no data when the texts are to be embedded. */
    const struct slice *list;
    size_t len;
};

/* What the model has made of some texts. It lies in the reader's arena. */
struct provider_rows {
    float *floats; /* for each text a vector of unit length, or one logit */
    uint32_t width;
    bool *is_cut;    /* for each text: the model has not read all of it */
    bool is_certain; /* The provider was told to refuse a text that it would cut. */
};

struct parts_reader {
    struct provider_call *call;
    struct arena *arena;
    /* Makes one request. Errors are those of provider.h. */
    enum shoal_err (*send)(const struct parts_reader *r, struct provider_texts texts,
                           struct provider_rows *out, struct errbuf *why);
    uint32_t prefix_len; /* Each part repeats so many of its text's first bytes. */
    uint32_t parts_max;  /* Only the first so many parts of a text are read; 0: all. */
    bool passes_refusals;
};

/* Makes zeroed rows. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err provider_rows_make(struct arena *arena, size_t len, uint32_t width,
                                                   struct provider_rows *out);

/* Reads one batch. A text that is short and still refused fails it with that refusal. One that is
 * short and still cut stays marked. */
SHOAL_MUST_CHECK enum shoal_err provider_parts_read(const struct parts_reader *r,
                                                    struct provider_texts texts,
                                                    struct provider_rows *out, struct errbuf *why);

/* Tells whether the embedder might cut this text without saying so, if it were sent by itself. That
 * takes requests only if the text is long. */
SHOAL_MUST_CHECK enum shoal_err provider_parts_would_cut(const struct parts_reader *r,
                                                         struct slice text, bool *out,
                                                         struct errbuf *why);

#endif
