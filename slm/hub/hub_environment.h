/* Hub environment: the variables that Hugging Face's own client reads.
 *
 * Private to the directory. Threads: any, while nobody changes the environment. */
#ifndef SHOAL_SLM_HUB_HUB_ENVIRONMENT_H
#define SHOAL_SLM_HUB_HUB_ENVIRONMENT_H

#include "base/disk.h"

#include <stdbool.h>

#define HUB_TOKEN_MAX 512

/* Returns NULL for a variable that is not set or is empty. */
const char *hub_environment_get(const char *name);
bool hub_environment_is_on(const char *name);
/* Finds the token in a variable, or in the file that a login leaves. It is empty if there is none.
 * `origin` gets the name of that variable or file. */
void hub_environment_token(char out[HUB_TOKEN_MAX], char origin[DISK_PATH_MAX]);

#endif
