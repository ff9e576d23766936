/* shoal model: what its files share. Each has the forms of its own subcommands. Threads: one. */
#ifndef SHOAL_CLIENT_CLI_MODEL_H
#define SHOAL_CLIENT_CLI_MODEL_H

#include "client/cli/core/command.h"
#include "slm/hub/store.h"

extern const struct cli_form model_status_forms[], model_check_forms[], model_shrink_forms[],
    model_rollout_forms[], model_alias_forms[], model_bundle_forms[];
extern const struct cli_listing model_checks, model_aliases, model_rollouts;

/* Returns whether the subcommand needs a server. */
bool cli_model_asks_server(const struct cli *cli);
/* Gives the user's store, or the one that --models names. */
SHOAL_MUST_CHECK enum shoal_err model_store_dir(const struct cli *cli, char out[DISK_PATH_MAX],
                                                struct errbuf *why);
/* Waits until a running server has learnt of a change in the store. */
void model_await_server(const struct cli *cli);
/* Puts a cell that says who has signed the model, or what is wrong with its signature. */
void model_signer_put(struct cli_table *t, const struct listed_model *model);

/* Runs `check`, `checks` or `uncheck` on the server of the folders, and saves its checks
 * (folders/folder_checks.h). Gives the exit code. */
int model_check_for_folders(struct cli *cli);

#endif
