#include "client/cli/commands.h"

#include <string.h>

const struct cli_command *const cli_commands[] = {
    &cli_ask_command,      &cli_chat_command,       &cli_ui_command,        &cli_mcp_command,
    &cli_search_command,   &cli_context_command,    &cli_grep_command,      &cli_outline_command,
    &cli_read_command,     &cli_tables_command,     &cli_sql_command,       &cli_folders_command,
    &cli_forget_command,   &cli_ingest_command,     &cli_documents_command, &cli_eval_command,
    &cli_examples_command, &cli_collection_command, &cli_export_command,    &cli_import_command,
    &cli_snapshot_command, &cli_model_command,      &cli_status_command,    &cli_cluster_command,
    &cli_limits_command,   &cli_tenant_command,     &cli_key_command,       &cli_embedder_command,
    &cli_provider_command, &cli_erase_command,      &cli_source_command,    &cli_config_command,
};
const size_t cli_commands_len = sizeof(cli_commands) / sizeof(cli_commands[0]);

const struct cli_command *cli_find_command(const char *name)
{
    for (size_t i = 0; i < cli_commands_len; i++) {
        if (strcmp(name, cli_commands[i]->name) == 0) {
            return cli_commands[i];
        }
    }
    return NULL;
}
