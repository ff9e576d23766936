/* Sequence: one request on its way through the model. Private to the room.
 *
 * A request is made by the thread that submits it and belongs to the generator from then on. Until
 * it is admitted it is data; after that the generator's thread drives it: its slot (slot.h) feeds
 * the model, and the sequence turns logits into text, until it ends and its on_end is called.
 *
 * Threads: the generator's. */
#ifndef SHOAL_SLM_SEQUENCE_H
#define SHOAL_SLM_SEQUENCE_H

#include "base/err.h"
#include "base/flows.h"
#include "slm/chat.h"
#include "slm/generator.h"
#include "slm/logprobs.h"
#include "slm/model.h"
#include "slm/sampler.h"
#include "slm/text_stream.h"
#include "slm/think.h"

#include <stdbool.h>
#include <stdint.h>

struct sequence {
    struct flow_item turn; /* in the generator's queue */
    /* immutable once submitted */
    struct chat_tokens prompt;
    uint32_t tokens_max;                     /* to generate */
    struct slice stops[GENERATOR_STOPS_MAX]; /* into stop_bytes */
    size_t stops_len;
    char *stop_bytes;
    char tenant[GENERATOR_TENANT_MAX];
    size_t tenant_len;
    uint64_t deadline_ns; /* UINT64_MAX: none */
    uint64_t submitted_ns;
    bool (*on_piece)(void *arg, struct slice text);
    bool (*on_call)(void *arg, const struct tool_call_delta *delta);
    bool (*is_unwanted)(void *arg); /* may be NULL */
    void (*on_end)(void *arg, const struct generation_end *end);
    void *arg;

    struct sequence *next; /* of those that ended while they waited */

    /* the generator's thread, from admission on */
    const struct model *model;
    llama_token token; /* the last one that was sampled */
    struct chat_plan plan;
    struct sampler sampler;
    struct logprobs logprobs;
    bool has_calls;
    bool has_text;
    struct think think;
    struct buf answer; /* of the last token, without thoughts */
    struct text_stream text;
    struct buf piece;
    struct generation_end end;
    bool ended;
    struct errbuf why;
};

/* Copies the request and tokenizes it. On failure *out is NULL. Errors as generator_submit's. */
SHOAL_MUST_CHECK enum shoal_err sequence__new(const struct chat_model *chat,
                                              uint32_t context_tokens,
                                              const struct generator_request *request,
                                              struct sequence **out, struct errbuf *why);
void sequence__free(struct sequence *s); /* NULL is fine */

/* Notes that its wait has ended. */
void sequence__admit(struct sequence *s, const struct model *model, uint64_t now_ns);
/* Ends it when the generator is closing, nobody wants it any more or its deadline passed. */
void sequence__check(struct sequence *s, bool closing, uint64_t now_ns);
/* Samples the next token from the logits of all tokens, hands out text, and may end. */
void sequence__sample(struct sequence *s, const float *logits, uint64_t now_ns);
void sequence__fail(struct sequence *s, enum shoal_err rc, const char *why);
/* Calls on_end with how it ended; it must have. The last call before sequence__free. */
void sequence__report(struct sequence *s, uint64_t now_ns);

#endif
