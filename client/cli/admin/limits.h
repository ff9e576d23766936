/* What `shoal limits` shares with `shoal model costs`. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_LIMITS_H
#define SHOAL_CLIENT_CLI_LIMITS_H

#include "client/cli/core/command.h"

/* Prints the costs of the subject, or of all tenants. Gives the exit code. */
int limits_show_costs(struct cli *cli);

#endif
