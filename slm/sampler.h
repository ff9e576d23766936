/* Sampler: which token comes next. Private to the room.
 *
 * Biases and penalties change the logits first. Then, at temperature 0, the likeliest token comes,
 * the first of equals. Above it there is a draw: temperature, then the top_k likeliest, then those
 * that make up top_p, then those above min_p, by a generator of its own seeded by the request.
 *
 * With a grammar only that token is checked. If it may not come, the choice is made again among
 * those that may, which are looked for from the likeliest on.
 *
 * Threads: one at a time. */
#ifndef SHOAL_SLM_SAMPLER_H
#define SHOAL_SLM_SAMPLER_H

#include "base/buf.h"
#include "slm/chat/control_tokens.h"
#include "slm/chat/grammar.h"
#include "slm/chat_types.h"

#include <llama.h>
#include <stdint.h>

struct sampler_params {
    float temperature; /* 0..SAMPLER_TEMPERATURE_MAX */
    uint32_t top_k;    /* 0: all */
    float top_p;       /* (0, 1]; 0 means 1 */
    uint32_t seed;
    struct sampling_options options;
};

#define SAMPLER_TEMPERATURE_MAX 5.0f

struct sampler {
    struct sampler_params params; /* It owns the biases. */
    const struct llama_vocab *vocab;
    struct llama_sampler *chain;  /* NULL: the likeliest */
    struct grammar *grammar;      /* borrowed; may be NULL */
    llama_token_data *candidates; /* one for each token, from the first pick on */
    struct buf history;           /* tokens: the recent ones of the prompt, and the answer's */
    size_t prompt_len;            /* how many of them are the prompt's */
};

/* The caller releases *s, also after a failure. SHOAL_EINVAL says what is out of range;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sampler__init(struct sampler *s,
                                              const struct sampler_params *params,
                                              const struct llama_vocab *vocab,
                                              const struct chat_tokens *prompt,
                                              struct grammar *grammar, struct errbuf *why);
/* A zeroed one is fine. */
void sampler__release(struct sampler *s);
/* Chooses the next token of the answer by the logits of all tokens. SHOAL_EIO: there is none to
 * choose; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err sampler__pick(struct sampler *s, const float *logits,
                                              llama_token *out, struct errbuf *why);

#endif
