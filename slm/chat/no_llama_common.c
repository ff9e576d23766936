/* Stands for llama_common.cpp in the quick build, which lacks llama.cpp's chat library. No template
 * can be opened, so no language model is loaded, and the reason says what to do. */
#include "slm/chat/llama_common.h"

#include <stdlib.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"

static enum shoal_err refuse(struct errbuf *why)
{
    return err_set(why, SHOAL_EUNSUPPORTED, "this build has no language models: `make` adds them");
}

enum shoal_err llama_common__open(const struct llama_model *model, struct slice source,
                                  struct jinja_template **out, struct errbuf *why)
{
    *out = NULL;
    return refuse(why);
}

void llama_common__close(struct jinja_template *t)
{
}

bool llama_common__shows_tools(const struct jinja_template *t)
{
    return false;
}

enum shoal_err llama_common__apply(const struct jinja_template *t,
                                   const struct layout_request *request, struct chat_layout **out,
                                   struct errbuf *why)
{
    *out = NULL;
    return refuse(why);
}

enum shoal_err llama_common__generic(const struct layout_request *request, struct chat_layout **out,
                                     struct errbuf *why)
{
    *out = NULL;
    return refuse(why);
}

void llama_common__free(struct chat_layout *layout)
{
}

const struct layout_facts *llama_common__facts(const struct chat_layout *layout)
{
    abort(); /* Nobody can have a layout. */
}

enum shoal_err llama_common__parse(struct chat_layout *layout, struct slice text, bool is_partial,
                                   struct parsed_answer *out, struct errbuf *why)
{
    return refuse(why);
}

enum shoal_err llama_common__schema_rules(struct slice schema, struct buf *out, struct errbuf *why)
{
    return refuse(why);
}

enum shoal_err llama_common__grammar(const struct llama_vocab *vocab, const char *rules,
                                     const struct chat_layout *lazy, struct llama_sampler **out,
                                     struct errbuf *why)
{
    *out = NULL;
    return refuse(why);
}

bool llama_common__filter(struct llama_sampler *sampler, llama_token_data_array *candidates)
{
    return false;
}

bool llama_common__accept(struct llama_sampler *sampler, llama_token token)
{
    return false;
}
