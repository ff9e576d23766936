/* Nearest: `shoal search --vector`, the part of that command that needs no documents.
 *
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_NEAREST_H
#define SHOAL_CLIENT_CLI_NEAREST_H

#include "client/cli/core/command.h"

#define NEAREST_FORM "search NAME --vector JSON", .help = "finds the points nearest to a vector"

/* Returns the member "limit" of a search. */
struct json_kv nearest_limit(const struct cli *cli);
/* Prints the points of the subject that are nearest to --vector. Gives the exit code. */
int nearest_search(struct cli *cli);

#endif
