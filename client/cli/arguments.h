/* Arguments: which words of a command are paths and which are its text, and which flags it takes.
 * Both functions give the exit code. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ARGUMENTS_H
#define SHOAL_CLIENT_CLI_ARGUMENTS_H

#include "client/cli/cli.h"

/* Refuses a flag that a command on folders would pass over, and a choice of files that one on a
 * collection would. Variables of the environment are defaults for all commands, and may stay
 * unused.
 */
int arguments_check(const struct config_option *table, size_t table_len, int argc, char **argv);
/* Runs the command with its paths as one word, and its text as one. */
int arguments_run(struct cli *cli, const struct cli_command *command, bool has_paths);

#endif
