/* What `shoal search` shares with `shoal grep` and with questions. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_SEARCH_H
#define SHOAL_CLIENT_CLI_SEARCH_H

#include "client/cli/core/request.h"

/* Returns the members for --rerank-depth, --weights and --recency, as far as they are given. */
struct json_kv search_tuning(const struct cli *cli);

/* A command's requests to one route, which on a terminal also ask for the matches. */
struct search_call {
    struct cli *cli;
    const char *route;
    bool highlights;
    uint64_t warned; /* a hash of the last warning */
};

struct search_call search_call_of(struct cli *cli, const char *route);
/* Does as cli_call(), but leaves the warning to the next function. */
int search_call_send(struct search_call *call, const struct json_kv *body, struct cli_reply *reply);
/* Prints the reply's warning behind the output so far, unless the last reply had it too. */
void search_call_warn(struct search_call *call, const struct cli_reply *reply);

#endif
