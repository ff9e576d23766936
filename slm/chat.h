/* Chat: makes a plan of a request: the tokens of its prompt, the grammar of its answer, and the
 * parser that finds the text and the tool calls in that. Private to the room.
 *
 *     chat/template.h          the model's template, and what it can do
 *     chat/conversation.h      what the template is given
 *     chat/control_tokens.h    its result as tokens
 *     schema/schema.h          schemas that a grammar can keep
 *     chat/grammar.h           which tokens may come
 *     chat/answer_parser.h     what they mean
 *     chat/llama_common.h      llama.cpp's library, which does most of the work
 *
 * Tools are laid out in the template's own way. Where it has none, or cannot enforce what the
 * request asks for, they are described in the system's message and called in a generic format.
 *
 * Threads: a chat model may be used from any; a plan belongs to one at a time. */
#ifndef SHOAL_SLM_CHAT_H
#define SHOAL_SLM_CHAT_H

#include "slm/chat/answer_parser.h"
#include "slm/chat/control_tokens.h"
#include "slm/chat/grammar.h"
#include "slm/chat/template.h"
#include "slm/generator.h"

struct chat_model {
    const struct model *model;
    struct control_tokens control;
    struct token_table table;
    struct chat_template template;
    struct errbuf refusal; /* why it cannot chat, if it has no template that works */
};

/* The model outlives *out. Its own template is used if the source is empty. Without one that works
 * it still takes prompts. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat__open(const struct model *model, struct slice source,
                                           struct chat_model *out);
void chat__close(struct chat_model *chat); /* A zeroed one is fine. */

struct chat_plan {
    struct chat_layout *layout;   /* of the parser */
    struct answer_parser *parser; /* NULL: all that the model writes is text */
    struct grammar *grammar;      /* NULL: any token may come */
    bool must_call;
};

/* The caller frees the tokens and releases the plan, also after a failure. SHOAL_EINVAL: the
 * request; SHOAL_EUNSUPPORTED: the template; SHOAL_ETOOBIG; SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat__plan(const struct chat_model *chat,
                                           const struct generator_request *request,
                                           struct chat_tokens *prompt, struct chat_plan *out,
                                           struct errbuf *why);
void chat__release(struct chat_plan *plan);

#endif
