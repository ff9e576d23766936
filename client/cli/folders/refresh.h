/* Refresh: what a command does before it asks a collection or a folder.
 *
 * Threads: the main one. */
#ifndef SHOAL_CLIENT_CLI_REFRESH_H
#define SHOAL_CLIENT_CLI_REFRESH_H

#include "client/cli/folders/folder_wait.h"

/* Runs a command on the folder of these paths. Its first word gives way to the collection's name,
 * which is empty until cli_refresh. Both give the exit code. */
int cli_run_on_paths(const struct cli *cli, const char *const *paths, size_t len,
                     int (*run)(struct cli *cli));
/* If the command was given a folder, connects to its index and waits for it. `wait` may be NULL. */
int cli_refresh(struct cli *cli, const struct folder_wait *wait);

#endif
