/* The C face of llama.cpp's library "common": Jinja templates, the formats of tool calls, and
 * grammars. No exception passes through it. Private to the room.
 *
 * Messages and tools are JSON in the form of OpenAI's API. Unless a call says otherwise, it returns
 * SHOAL_EINVAL with the library's reason, or SHOAL_ENOMEM.
 *
 * Threads: a template may be applied from any. All else belongs to one at a time. */
#ifndef SHOAL_SLM_CHAT_LLAMA_COMMON_H
#define SHOAL_SLM_CHAT_LLAMA_COMMON_H

#include "base/buf.h"
#include "slm/chat_types.h"

#include <llama.h>

struct jinja_template;
/* A prompt, and how the answer to it is constrained and parsed. */
struct chat_layout;

/* Takes the template of the model, or the source if that is not empty. One of both may be none. */
SHOAL_MUST_CHECK enum shoal_err llama_common__open(const struct llama_model *model,
                                                   struct slice source, struct jinja_template **out,
                                                   struct errbuf *why);
void llama_common__close(struct jinja_template *t); /* NULL is fine */
/* Returns whether it shows both the tools and their calls. */
bool llama_common__shows_tools(const struct jinja_template *t);

struct layout_request {
    struct slice messages;
    struct slice shown_tools;    /* for the prompt; empty: none */
    struct slice narrowed_tools; /* the same for the grammar (slm/schema/schema.h) */
    struct slice documents;      /* a list of {"doc_id", "text"}; empty: none */
    bool wants_short_answer;
    bool requires_call;
    bool allows_parallel;
    bool continues; /* The prompt ends within the last message, which is the assistant's. */
};

/* Thinking is switched off where the template allows it. */
SHOAL_MUST_CHECK enum shoal_err llama_common__apply(const struct jinja_template *t,
                                                    const struct layout_request *request,
                                                    struct chat_layout **out, struct errbuf *why);

#define GENERIC_CALL_BEGIN "<tool_call>"
#define GENERIC_CALL_END "</tool_call>"

/* Makes a layout without a prompt, for calls of the narrowed tools between these two marks. */
SHOAL_MUST_CHECK enum shoal_err llama_common__generic(const struct layout_request *request,
                                                      struct chat_layout **out, struct errbuf *why);
void llama_common__free(struct chat_layout *layout); /* NULL is fine */

struct text_list {
    const struct slice *list;
    size_t len;
};

/* All is borrowed from the layout. */
struct layout_facts {
    struct slice prompt;
    struct slice grammar;      /* GBNF; empty: none */
    bool is_lazy;              /* Its root is the calls alone, which a trigger begins. */
    struct text_list triggers; /* those that are plain words */
    struct text_list marks;    /* The parser needs to see these, also if they are control tokens. */
    struct text_list stops;
    struct slice thought_end; /* empty: the model does not think */
};

const struct layout_facts *llama_common__facts(const struct chat_layout *layout);

/* It is borrowed from the layout until the next parse. */
struct parsed_answer {
    struct slice content;
    bool has_thought;
    const struct tool_call *calls;
    size_t calls_len;
};

/* Parses all of the answer so far, which is UTF-8. */
SHOAL_MUST_CHECK enum shoal_err llama_common__parse(struct chat_layout *layout, struct slice text,
                                                    bool is_partial, struct parsed_answer *out,
                                                    struct errbuf *why);

/* Appends the rules for a narrowed schema, of which the one named here is the whole value. */
#define FORMAT_RULE "format-root"
SHOAL_MUST_CHECK enum shoal_err llama_common__schema_rules(struct slice schema, struct buf *out,
                                                           struct errbuf *why);

/* Makes libllama's sampler of a grammar, which llama_sampler_free frees. With a layout it waits for
 * one of its triggers, or, if it has none, for an answer that begins like a call in bare JSON. */
SHOAL_MUST_CHECK enum shoal_err llama_common__grammar(const struct llama_vocab *vocab,
                                                      const char *rules,
                                                      const struct chat_layout *lazy,
                                                      struct llama_sampler **out,
                                                      struct errbuf *why);
/* These are llama_sampler_apply and llama_sampler_accept. They return false on a failure. */
bool llama_common__filter(struct llama_sampler *sampler, llama_token_data_array *candidates);
bool llama_common__accept(struct llama_sampler *sampler, llama_token token);

#endif
