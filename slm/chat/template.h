/* Chat template: the Jinja program in a model's file that lays out a conversation.
 *
 * Jinja has no bound on time, memory or recursion. So a template is first tried in a child process
 * that has such bounds, and is refused if it does not lay out a short chat there.
 *
 * Threads: any. The calls block for the trial, which takes tens of milliseconds. */
#ifndef SHOAL_SLM_CHAT_TEMPLATE_H
#define SHOAL_SLM_CHAT_TEMPLATE_H

#include "base/err.h"
#include "base/slice.h"

#define CHAT_TEMPLATE_BYTES_MAX (256u << 10)

struct jinja_template;
struct llama_model;

/* Tells whether a model with this template can chat. SHOAL_EUNSUPPORTED says why not;
 * SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err chat_template_check(struct slice source, struct errbuf *why);

enum call_format {
    CALLS_UNKNOWN, /* The template has no format of tool calls that llama.cpp can enforce. */
    CALLS_BARE,    /* JSON that no mark announces */
    CALLS_MARKED,
};

struct chat_template {
    struct jinja_template *jinja; /* llama_common__close frees it */
    enum call_format calls;
    bool
        has_tagged_arguments; /* Its calls are no JSON, and their grammar keeps less of a schema. */
    bool takes_documents;
};

/* Opens the source, or the model's own template if that is empty. Private to the room. Errors as
 * above, after which *out is zeroed. */
SHOAL_MUST_CHECK enum shoal_err chat_template__open(const struct llama_model *model,
                                                    struct slice source, struct chat_template *out,
                                                    struct errbuf *why);

#endif
