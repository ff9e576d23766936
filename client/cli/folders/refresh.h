/* Refresh: what a command does before it asks a collection or a folder.
 *
 * Threads: the main one. */
#ifndef SHOAL_CLIENT_CLI_REFRESH_H
#define SHOAL_CLIENT_CLI_REFRESH_H

#include "client/cli/folders/folder_wait.h"

/* Runs a command on the folder of these paths. Its first word gives way to the collection's name,
 * which is empty until cli_refresh. These three give the exit code. */
int cli_run_on_paths(const struct cli *cli, const char *const *paths, size_t len,
                     int (*run)(struct cli *cli));
/* If the command was given a folder, connects to its index and waits for it. `wait` may be NULL. */
int cli_refresh(struct cli *cli, const struct folder_wait *wait);
/* Does that for a question, which also waits for its models. The last two may be NULL. */
int cli_refresh_to_ask(struct cli *cli, const char *question, bool (*is_canceled)(void *arg));

/* Waits for the models that the engine of a directory is fetching: that would end with the program.
 */
void cli_finish_fetch(const struct cli *cli);
/* Waits until the models that answer in a folder's session have come or have failed, and sets
 * *has_waited if some were being fetched. `question` and `is_canceled` may be NULL. Gives the exit
 * code. */
int cli_await_models(const struct cli *cli, const char *question, bool (*is_canceled)(void *arg),
                     bool *has_waited);
/* Does that for the language model, whose download a question has begun. */
int cli_await_writer(const struct cli *cli, bool (*is_canceled)(void *arg));

#endif
