/* Conversation: the messages and tools of a request as the JSON that a template takes, with the
 * users' text hidden (control_tokens.h). Private to the room. */
#ifndef SHOAL_SLM_CHAT_CONVERSATION_H
#define SHOAL_SLM_CHAT_CONVERSATION_H

#include "slm/chat/control_tokens.h"
#include "slm/generator.h"

/* A longer schema of the answer is enforced without being shown to the model. */
#define SHOWN_SCHEMA_BYTES_MAX 4096

/* Each style asks less of the template than the one before. */
enum conversation_style {
    STYLE_NATIVE,  /* The template lays out tools, calls and results. */
    STYLE_GENERIC, /* They are text in the messages of the system, the assistant and the user. */
    /* The same, and after the system's message only the user and the assistant speak, in turns. */
    STYLE_ALTERNATING,
};

struct conversation {
    const struct control_tokens *control;
    const struct generator_request *request;
    const struct chat_tool *tools; /* those that may be called now */
    size_t tools_len;
    enum conversation_style style;
    bool ends_in_answer; /* A last message of the assistant has only VARYING_MARK. */
};

/* Checks the roles, names, arguments and sizes of a request, and sets the tools of *c.
 * SHOAL_EINVAL, SHOAL_ETOOBIG, SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err conversation__check(struct conversation *c, struct errbuf *why);
/* These append a list, for a request whose schemas are known to be JSON. Check out->failed. */
void conversation__print_messages(const struct conversation *c, struct buf *out);
void conversation__print_tools(const struct conversation *c, struct buf *out);
void conversation__print_documents(const struct conversation *c, struct buf *out);

#endif
