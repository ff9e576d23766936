/* shoal model sign, bundle and install. Each takes the command line, whose first word is its own
 * name, and returns the exit code. `dir` is the user's store, or the one that --models names. */
#ifndef SHOAL_CLIENT_CLI_MODEL_BUNDLE_H
#define SHOAL_CLIENT_CLI_MODEL_BUNDLE_H

#include "client/cli/cli.h"

int model_sign_run(const struct cli *cli, const char *dir);
int model_bundle_run(const struct cli *cli, const char *dir);
int model_install_run(const struct cli *cli, const char *dir);

#endif
