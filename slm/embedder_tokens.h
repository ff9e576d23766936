/* Embedder tokens: an embedder for those who make the tokens themselves. Private to the room.
 *
 * Threads: as embedder.h. */
#ifndef SHOAL_SLM_EMBEDDER_TOKENS_H
#define SHOAL_SLM_EMBEDDER_TOKENS_H

#include "slm/embedder.h"
#include "slm/model.h"

/* Valid until close. */
const struct model *embedder__model(const struct embedder *e);

/* Text i has the tokens from ends[i - 1], or from 0, to before ends[i]. It has at least one and at
 * most the context's, and the model's marks are among them. */
struct embedder_tokens {
    const llama_token *tokens;
    const uint32_t *ends;
    size_t len; /* of texts */
    bool is_background;
};

/* Embeds as embedder_embed does. */
SHOAL_MUST_CHECK enum shoal_err embedder__embed_tokens(struct embedder *e,
                                                       const struct embedder_tokens *texts,
                                                       uint64_t deadline_ns, float *vectors,
                                                       struct errbuf *why);

#endif
