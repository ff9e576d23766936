/* What `shoal ask` and `shoal chat` share. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ASK_H
#define SHOAL_CLIENT_CLI_ASK_H

#include "client/cli/core/cli.h"

/* Sends the members of `question`, and the command line's options, to the command's collection.
 * `event` is as for shoal_ask. */
SHOAL_MUST_CHECK enum shoal_err ask_send(const struct cli *cli, const struct json_kv *question,
                                         bool (*event)(void *arg, const char *json), void *arg,
                                         struct errbuf *why);

struct ask_outcome {
    bool (*is_canceled)(void *arg); /* is asked at each event; may be NULL */
    char *answer;                   /* its whole text, for mem_free; NULL: it did not end */
};

/* Sends the request as ask_send does, and prints the answer as it comes. Gives the exit code. */
int ask_print(struct cli *cli, struct json_kv question, struct ask_outcome *outcome);

#endif
