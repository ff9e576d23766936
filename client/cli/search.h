/* These options of `shoal search` also hold for questions. */
#ifndef SHOAL_CLIENT_CLI_SEARCH_H
#define SHOAL_CLIENT_CLI_SEARCH_H

#include "client/cli/cli.h"

/* Writes the members for --weights and --rerank-depth, if they are given. */
void search_put_tuning(struct json_writer *w, const struct cli *cli);

#endif
