/* Download line: the progress line of a command that waits for a model's download.
 *
 * Threads: any; each has a line of its own. */
#ifndef SHOAL_CLIENT_CLI_DOWNLOAD_LINE_H
#define SHOAL_CLIENT_CLI_DOWNLOAD_LINE_H

#include <stdbool.h>

/* Shows the state, or ends the line with NULL. It is the callback of shoal_on_download. */
bool download_line_show(void *arg, const char *state);
/* From now on this thread's waits end when the function, which gets NULL, returns true. */
void download_line_cancel_by(bool (*is_canceled)(void *arg));

#endif
