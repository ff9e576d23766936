#include "client/cli/folders/refresh.h"

#include "base/mem.h"
#include "client/cli/core/request.h"

#include <stdio.h>
#include <string.h>
#include <wchar.h>

/* The server ends with its container, which may be that of another command. Then the command is
 * repeated, unless it has printed something: that gives the stream an orientation. */
static int run_again_if_cut_off(const struct cli *cli, int (*run)(struct cli *cli))
{
    struct cli first = *cli;
    struct cli second = *cli;
    const int code = run(&first);
    if (code != CLI_FAILED || cli->session->db == NULL || fwide(stdout, 0) != 0 ||
        !folder_recover(cli->folder, cli->session)) {
        return code;
    }
    cli_note("the background process has ended, so the command runs again with a new one");
    return run(&second);
}

int cli_run_on_paths(const struct cli *cli, const char *const *paths, size_t len,
                     int (*run)(struct cli *cli))
{
    struct folder_session session = { .db = NULL };
    struct errbuf why = { 0 };
    struct cli own = *cli;
    const char **words = mem_array(cli->words_len, sizeof(*words));
    if (words == NULL) {
        return cli_fail(err_text(SHOAL_ENOMEM));
    }
    memcpy((void *)words, cli->words, cli->words_len * sizeof(*words));
    words[0] = len > 0 ? session.collection : words[0];
    own.words = words;
    own.session = &session;
    const enum shoal_err rc = folder_new(cli, paths, len, &own.folder, &why);
    const int code = rc == SHOAL_OK ? run_again_if_cut_off(&own, run) : cli_fail(err_why(&why, rc));
    (void)fflush(stdout);
    folder_end(own.folder, &session);
    folder_free(own.folder);
    mem_free((void *)words);
    return code;
}

/* A failure is told here, and again by the command's own request. */
static bool is_empty(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    return cli_call(cli, CLI_POST("/documents/list{owner}"),
                    JSON_KVS(KV_INT("limit", 1), cli_shard_key(cli)), &reply) == CLI_OK &&
           cli_len(reply.result, "documents") == 0;
}

int cli_refresh(struct cli *cli, const struct folder_wait *wait)
{
    static const struct folder_wait words = { 0 };
    struct errbuf why = { 0 };
    if (cli->folder == NULL) {
        return CLI_OK;
    }
    const bool is_first = cli->db == NULL;
    enum shoal_err rc = folder_await(cli, cli->session, wait != NULL ? wait : &words, &why);
    const char *file = folder_file(cli->folder, NULL, (char[DISK_PATH_MAX]){ "" });
    cli->db = cli->session->db;
    if (rc == SHOAL_OK && is_first && (cli->session->is_new || file != NULL) &&
        !cli->session->has_scans_left && is_empty(cli)) {
        rc = err_set(&why, SHOAL_ENOTFOUND, "%s has no %stext that can be read",
                     folder_named(cli->folder)->paths[0], file == NULL ? "file with " : "");
    }
    return cli_report(rc, &why);
}
