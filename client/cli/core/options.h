/* Options: the one table of the options of all commands. The help of each begins with the commands
 * that use it, and all others refuse it (client/cli/option_use.h).
 *
 * Threads: constant. */
#ifndef SHOAL_CLIENT_CLI_OPTIONS_H
#define SHOAL_CLIENT_CLI_OPTIONS_H

#include "base/config.h"

extern const struct config_option cli_options[];
extern const size_t cli_options_len;

SCOPE_POINTER(struct config, config_free);

/* Reads the environment and the command line. Free *out also after a failure. */
SHOAL_MUST_CHECK enum shoal_err cli_read_options(int argc, char *const *argv, struct config **out,
                                                 struct errbuf *why);

/* Returns the option of this name, or NULL. */
const struct config_option *cli_find_option(const char *name);
/* Returns the access key for the server of --url, or NULL. */
const char *cli_api_key(const struct config *options);
/* Returns --distance as the server spells it. */
const char *cli_distance(const struct config *options);

#endif
