/* What the commands that ask a collection or a folder do before they ask, and when they find
 * nothing. */
#include "client/cli/cli.h"
#include "client/cli/folder.h"

#include <stdio.h>

int cli_refresh(struct cli *cli, const struct folder_listener *listener)
{
    static const struct folder_listener nobody = { 0 };
    struct errbuf why = { 0 };
    if (cli->folder == NULL) {
        return CLI_OK;
    }
    shoal_close(cli->db);
    cli->db = NULL;
    listener = listener != NULL ? listener : &nobody;
    enum shoal_err rc = folder_sync(cli->folder, listener, &why);
    rc = rc == SHOAL_OK ? folder_await(cli->folder, listener, false, &why) : rc;
    rc = rc == SHOAL_OK ? folder_connect(cli->folder, cli->timeout_ms, &cli->db, NULL, &why) : rc;
    return rc == SHOAL_OK ? CLI_OK : cli_fail(err_why(&why, rc));
}

/* Returns the status of the request. */
static int hint_if_empty(const struct cli *cli, char *why)
{
    char *json = NULL;
    char hint[2 * CLI_PATH_MAX];
    struct json_doc *doc = NULL;
    struct json_value result;
    const char *name = cli->words[0];
    const int status = shoal_collection_info(cli->db, name, &json, why);
    if (status == SHOAL_E_OK && json_parse(slice_from_str(json), &doc, NULL) == SHOAL_OK &&
        json_get(json_root(doc), "result", &result) && json_has_string(result, "status", "green") &&
        json_u64_or(result, "points_count", 1) == 0) {
        (void)snprintf(hint, sizeof(hint), "%s is empty; `shoal %s %s %s` fills it", name,
                       config_is_set(cli->options, "vector") ? "import" : "ingest", name,
                       config_is_set(cli->options, "vector") ? "FILE" : "PATH...");
        cli_note(cli->folder != NULL ? "the folder has no file with text that can be read" : hint);
    }
    json_free(doc);
    shoal_text_free(json);
    return status;
}

int cli_check_collection(struct cli *cli)
{
    char why[SHOAL_WHY_MAX];
    return hint_if_empty(cli, why) == SHOAL_E_OK ? CLI_OK : cli_fail(why);
}

void cli_hint_if_empty(const struct cli *cli)
{
    (void)fflush(stdout);
    (void)hint_if_empty(cli, NULL);
}
