/* The list of all commands. Threads: constant. */
#ifndef SHOAL_CLIENT_CLI_COMMANDS_H
#define SHOAL_CLIENT_CLI_COMMANDS_H

#include "client/cli/core/command.h"

extern const struct cli_command cli_ask_command, cli_chat_command, cli_cluster_command,
    cli_collection_command, cli_config_command, cli_context_command, cli_documents_command,
    cli_embedder_command, cli_erase_command, cli_eval_command, cli_examples_command,
    cli_export_command, cli_folders_command, cli_forget_command, cli_grep_command,
    cli_import_command, cli_ingest_command, cli_key_command, cli_limits_command, cli_mcp_command,
    cli_model_command, cli_outline_command, cli_provider_command, cli_read_command,
    cli_search_command, cli_snapshot_command, cli_source_command, cli_sql_command,
    cli_status_command, cli_tables_command, cli_tenant_command, cli_ui_command;

/* They are in the order of `shoal help`. */
extern const struct cli_command *const cli_commands[];
extern const size_t cli_commands_len;

/* Returns NULL if there is none of this name. */
const struct cli_command *cli_find_command(const char *name);

#endif
