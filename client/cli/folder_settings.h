/* Folder settings: what a command's environment means for the server of the folders.
 *
 * Threads: any, while the environment stays as it is. */
#ifndef SHOAL_CLIENT_CLI_FOLDER_SETTINGS_H
#define SHOAL_CLIENT_CLI_FOLDER_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#define FOLDER_SETTINGS_MAX 512

/* Writes a hash of the settings, and then their names, each behind a blank. Commands with the same
 * hash would start the same server. */
void folder_settings_print(char out[FOLDER_SETTINGS_MAX]);
/* Returns a hash of the settings that may name providers, or 0 if there are none. */
uint64_t folder_settings_providers(void);
/* Returns the server's environment, for mem_free, or NULL. `own` ends with NULL, and is a part of
 * it. A bare server gets none of the user's SHOALD_ variables. */
char **folder_settings_environment(char *const *own, bool is_bare);
/* Returns whether SHOALD_EXIT_AFTER is so short that the server ends with its last command. */
bool folder_settings_end_with_command(void);

#endif
