/* `shoal erase`: deletes documents or a tenant, erases them from the disks, and prints the receipt.
 * Documents are named as for `shoal documents`. Without any it gives a new receipt. */
#include "base/mem.h"
#include "client/cli/admin/erasure.h"
#include "client/cli/documents/documents.h"

#define BODY_MAX (1U << 20)

/* A document that is not found costs no other. */
static int erase_documents(struct cli *cli)
{
    static const char route[] = CLI_POST("/documents/erase{owner}");
    SCOPED(buf_release) struct buf ids = buf_make(BODY_MAX);
    struct json_writer w;
    int worst = CLI_OK;
    if (cli_path(cli, route, (char[CLI_PATH_MAX]){ "" }, NULL) != SHOAL_OK) {
        return cli_fail("the name of the collection or the tenant is too long");
    }
    json_writer_init(&w, &ids);
    json_begin_array(&w);
    for (size_t i = 1; i < cli->words_len; i++) {
        char *id = NULL;
        worst |= documents_find_id(cli, cli->words[i], &id);
        JSON_ADD(&w, KV_IF(id != NULL, KV(NULL, id)));
        mem_free(id);
    }
    json_end_array(&w);
    CLI_TRY(cli_report(ids.failed, NULL));
    CLI_TRY(erasure_request(cli, route,
                            JSON_KVS(KV_RAW("documents", buf_slice(&ids)), cli_shard_key(cli))));
    return worst;
}

static int run_erase(struct cli *cli)
{
    const char *tenant = config_string(cli->options, "tenant");
    if (cli->words_len > 0 && folder_is_path(cli->words[0])) {
        return cli_fail("a folder's index has what the folder has: delete the file, and run any "
                        "command on the folder; `shoal forget` erases the whole index");
    }
    if (config_is_set(cli->options, "points")) {
        return erasure_of_points(cli);
    }
    if (cli->words_len > (tenant == NULL ? 0U : 1U)) {
        return erase_documents(cli);
    }
    if (cli->words_len > 0 || tenant == NULL) {
        return cli_usage("erase NAME ID... [--tenant TENANT], or shoal erase --tenant TENANT");
    }
    return erasure_of_tenant(cli);
}

static const struct cli_form forms[] = {
    { "erase NAME ID...", .help = "deletes documents from all disks, and prints a receipt" },
    { ERASURE_POINTS_FORM },
    { ERASURE_AGAIN_FORM },
    { ERASURE_FORM },
    { 0 },
};

const struct cli_command cli_erase_command = {
    .name = "erase",
    .run = run_erase,
    .forms = { forms },
    .timeout_ms = ERASURE_TIMEOUT_MS,
    .name_at = 1,
};
