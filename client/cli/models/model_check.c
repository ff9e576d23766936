/* shoal model check, checks and uncheck: examine a language model, and keep its way of answering.
 */
#include "client/cli/models/model.h"

#include "base/err_cause.h"
#include "base/err_json.h"
#include "client/cli/core/progress.h"
#include "client/cli/folders/folder_checks.h"
#include "client/cli/folders/refresh.h"
#include "client/download_wait.h"
#include "client/handle.h"

#include <stdio.h>
#include <string.h>

#define ROUTE "/v1/model-checks/{model}"
#define USAGE "model check NAME [--way WAY] | checks | uncheck NAME"
#define EXAM_TIMEOUT_MS 3600000

const struct cli_listing model_checks = {
    .columns = { { "checked", .cell = "{model|?}" },
                 { "way", .cell = "{way|?}" },
                 { "by",
                   .cell =
                       "[{asked:if}exam: {passed:n} of {asked:n} in {seconds:n} s|an operator]" },
                 { "state", .cell = "{state|?}" } },
    .empty = "No model has been checked.",
};

static int print_way(struct json_value check)
{
    cli_print(check, "{model|?} gets the way `{way|?}`.\n");
    return CLI_OK;
}

/* --- the exam --------------------------------------------------------------------------------- */

struct exam_watch {
    struct progress progress;
    struct json_doc *last; /* Each event has the whole report so far. */
};

static bool on_report(void *arg, struct slice json)
{
    struct exam_watch *w = arg;
    struct json_value items;
    if (json.len == 0) {
        return true;
    }
    json_free(w->last);
    w->last = NULL;
    if (json_parse(json, &w->last, NULL) == SHOAL_OK &&
        json_get(json_root(w->last), "items", &items)) {
        const uint32_t total = json_u32_or(json_root(w->last), "total", 0);
        progress_show(&w->progress, json_len(items), total, false, "%zu of %u items",
                      json_len(items), total);
    }
    return true;
}

static int print_report(struct json_value items, struct json_value check)
{
    CLI_EACH (item, items, "") {
        const bool is_failed = cli_text(item, "fault", "").len > 0;
        printf("%s %5.1f s  ", is_failed ? "FAILED" : "passed", cli_number(item, "ms") / 1000);
        cli_print(item, "{part}: {question}\n");
        if (is_failed) {
            cli_print(item, "[                calls: {calls}\n]"
                            "                reply: {reply}\n"
                            "                fault: {fault}\n");
        }
    }
    cli_print(check, "\n{passed:n} of {asked:n} passed in {seconds:n} s. ");
    return print_way(check);
}

/* Over NNG, a refusal comes as the last event. */
static enum shoal_err run_exam(const struct cli *cli, const char *path, uint32_t timeout_ms,
                               struct exam_watch *w, struct errbuf *why)
{
    struct backend *b = cli->db->backend;
    json_free(TAKE(w->last));
    TRY(b->ops->stream(b, "POST", path, SLICE_LIT("{}"), handle__terms(cli->db, timeout_ms),
                       on_report, w, why));
    if (w->last == NULL || !json_has_string(json_root(w->last), "type", "error")) {
        return SHOAL_OK;
    }
    const struct json_value error = json_root(w->last);
    return err_receive(why, SHOAL_EUNAVAILABLE, cli_text(error, "message", ""),
                       err_detail_of(error));
}

static int examine(struct cli *cli)
{
    struct exam_watch w = { .last = NULL };
    struct download_wait download = { .db = cli->db };
    struct errbuf why = { 0 };
    char path[CLI_PATH_MAX];
    const uint32_t ms = config_is_set(cli->options, "timeout") ? cli->timeout_ms : EXAM_TIMEOUT_MS;
    CLI_TRY(cli_report(cli_path(cli, ROUTE, path, &why), &why));
    progress_begin(&w.progress, cli->clock);
    w.progress.shown_ns = 0; /* The first item may take a minute, so its line is shown at once. */
    enum shoal_err rc;
    do {
        rc = run_exam(cli, path, ms, &w, &why);
    } while (download_wait_again(&download, &rc, &why));
    SCOPED(json_free) struct json_doc *last = w.last;
    progress_erase();
    if (last == NULL) {
        if (cli->folder == NULL && rc == SHOAL_EUNAVAILABLE) {
            cli_note("to check a model for `shoal ask FOLDER`, without a server, add --folders");
        }
        return cli_fail(err_why(&why, rc == SHOAL_OK ? SHOAL_EPROTO : rc));
    }
    const struct json_value report = json_root(last);
    struct json_value items;
    struct json_value check;
    char error[ERRBUF_TEXT_MAX + 16];
    if (json_copy_string(report, "error", error, sizeof(error)) ||
        json_copy_string(report, "message", error, sizeof(error))) {
        return cli_fail(error);
    }
    if (!json_get(report, "items", &items) || !json_get(report, "check", &check)) {
        return cli_fail(rc == SHOAL_OK ? "the exam has broken off" : err_why(&why, rc));
    }
    return cli_wants_json(cli) ? cli_print_json(report) : print_report(items, check);
}

/* --- the commands ----------------------------------------------------------------------------- */

static int check_model(struct cli *cli)
{
    return config_is_set(cli->options, "way") ? cli_perform(cli, cli->form) : examine(cli);
}

const struct cli_form model_check_forms[] = {
    { "model check NAME", "tests a language model, and stores its answer mode", USAGE,
      .run = check_model, .route = "PUT " ROUTE, .body = CLI_BODY({ "way", .option = "way" }),
      .print = print_way },
    { "model checks", "lists the stored answer modes", USAGE, .route = "GET /v1/model-checks",
      .listing = &model_checks },
    { "model uncheck NAME", "deletes a stored mode, so that the model's size decides again", USAGE,
      .route = "DELETE " ROUTE },
    { 0 },
};

static int run_in_session(struct cli *cli)
{
    struct errbuf why = { 0 };
    CLI_TRY(cli_report(folder_checks_prepare(&why), &why));
    CLI_TRY(cli_report(folder_begin(cli->folder, cli->session, &why), &why));
    cli->db = cli->session->db;
    CLI_TRY(cli_dispatch(cli));
    return cli_report(folder_checks_save(cli->db, &why), &why);
}

int model_check_for_folders(struct cli *cli)
{
    return cli_run_on_paths(cli, NULL, 0, run_in_session);
}
