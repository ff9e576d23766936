/* Arguments: which words of a command are paths and which are its text, and which flags it takes.
 * Threads: one. */
#ifndef SHOAL_CLIENT_CLI_ARGUMENTS_H
#define SHOAL_CLIENT_CLI_ARGUMENTS_H

#include "client/cli/core/command.h"

/* Refuses a flag of the command line that the command does not use. Variables of the environment
 * are defaults for all commands, and may stay unused. This call and the next two give the exit
 * code.
 */
int arguments_check(const struct cli *cli);
/* Refuses this option if it is unused, also if it comes from the environment. */
int arguments_check_option(const struct cli *cli, const char *name);
/* Runs the command with its paths as one word, and its text as one. */
int arguments_run(struct cli *cli, const struct cli_command *command, bool has_paths);

/* Returns whether the text comes first and paths follow, as for grep(1). That is also how a
 * collection is searched for a path. */
bool arguments_have_paths_last(const struct cli *cli, const struct cli_command *command);
/* Says why that has failed, and what to type instead. Gives CLI_FAILED. */
int arguments_refuse_order(const struct cli *cli, const struct cli_command *command,
                           const char *cause);

/* The list ends with NULL. */
bool arguments_is_one_of(const char *word, const char *const *list);
#define IS_ONE_OF(word, ...) arguments_is_one_of(word, (const char *const[]){ __VA_ARGS__, NULL })

#endif
