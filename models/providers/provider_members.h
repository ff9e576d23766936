/* Provider members: what Shoal adds to a request of its own accord, and how it learns that a model
 * refuses one of them. A client's members are not left out here. Private to provider_*.c.
 *
 * Threads: pure functions. */
#ifndef SHOAL_MODELS_PROVIDERS_PROVIDER_MEMBERS_H
#define SHOAL_MODELS_PROVIDERS_PROVIDER_MEMBERS_H

#include "base/buf.h"

enum provider_member {
    MEMBER_FORMER_BOUND_NAME = 1, /* Without it "max_tokens" is "max_completion_tokens". */
    MEMBER_BOUND = 2,             /* Without it Shoal still ends the text at its bound. */
    MEMBER_STREAM = 4,
    MEMBER_STREAM_OPTIONS = 8,
    MEMBER_SEED = 16,
    MEMBER_TEMPERATURE = 32,
    MEMBER_TEMPLATE_ARGUMENTS = 64,
    MEMBER_NO_EFFORT = 128, /* Without it a model that thinks is asked for a low effort. */
    MEMBER_LOW_EFFORT = 256,
    MEMBER_SCHEMA = 512,     /* Without it the schema stands in the prompt. */
    MEMBER_DOCUMENTS = 1024, /* Without it texts are reranked in the way of TEI. */
    MEMBER_TURN = 2048,      /* the model's own reasoning, which goes back with its tool calls */
    /* Without these a chat goes to /responses: one without tools, and one with them. */
    MEMBER_CHAT_ROUTE = 4096,
    MEMBER_TOOLS_ROUTE = 8192,
};
#define MEMBER_ROUTES ((unsigned)(MEMBER_CHAT_ROUTE | MEMBER_TOOLS_ROUTE))

struct provider_refusal {
    struct slice body; /* of the provider's reply */
    enum shoal_err rc;
    unsigned added; /* the members of ours that the request had */
    bool may_guess; /* Members may be left out although the refusal names none. */
};

/* Returns the members to leave out of the next try, or 0 if that cannot help. */
unsigned provider_members_blame(const struct provider_refusal *refusal);
/* Appends the names of the members, with commas between them. */
void provider_members_print(unsigned members, struct buf *out);

#endif
