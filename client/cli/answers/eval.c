/* shoal eval: measures searches, contexts and answers by what is known to be right, and compares
 * two collections or settings. */
#include "client/cli/answers/eval.h"

#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/folders/refresh.h"
#include "client/eval/report.h"

#include <errno.h>
#include <stdio.h>

#define TIMEOUT_MS 600000

struct eval_command {
    const struct cli *cli;
    const char *collections[EVAL_SIDES_MAX];
    FILE *saved; /* may be NULL */
    struct progress progress;
};

static enum shoal_err send_request(void *arg, size_t side, const char *route,
                                   const struct json_kv *body, struct eval_reply *out,
                                   struct errbuf *why)
{
    const struct eval_command *c = arg;
    if (strcmp(route, "ask") == 0) {
        return eval_ask(c->cli, c->collections[side], body, out, why);
    }
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct cli own = *c->cli;
    char path[CLI_PATH_MAX];
    own.subject = c->collections[side];
    (void)snprintf(path, sizeof(path), CLI_POST("/%s{consistency}%s"), route,
                   strcmp(route, "documents/list") == 0 ? "{owner}" : "{partial}");
    TRY(cli_fetch(&own, path, body, &reply, why));
    out->result = reply.result;
    out->warning = cli_text(json_root(reply.doc), "warning", "");
    out->doc = TAKE(reply.doc);
    return SHOAL_OK;
}

static enum shoal_err save_step(void *arg, const struct eval_step *step, struct errbuf *why)
{
    const struct eval_command *c = arg;
    SCOPED(buf_release) struct buf line = buf_make(2 * (size_t)EVAL_BODY_BYTES_MAX);
    TRY(JSON_BUILD(&line, KV_BY(NULL, eval_put_step, step), KV("response", step->result)));
    TRY(buf_append_char(&line, '\n'));
    return fwrite(line.data, 1, line.len, c->saved) == line.len && fflush(c->saved) == 0
               ? SHOAL_OK
               : err_errno(why, errno, "saving the response");
}

static void show_progress(void *arg, size_t done, size_t total)
{
    struct eval_command *c = arg;
    progress_show(&c->progress, done, total, done == total, "%zu of %zu questions", done, total);
}

/* The answers of a single side have tables of their own. */
static int print_report(const struct cli *cli, const struct eval_run *run)
{
    SCOPED(buf_release) struct buf text = buf_make(EVAL_REPORT_BYTES_MAX);
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_report(eval_report_json(run, &text), NULL));
        (void)fwrite(text.data, 1, text.len, stdout);
        (void)putchar('\n');
        return CLI_OK;
    }
    struct eval_run shown = *run;
    const bool has_tables = run->sides_len == 1 && eval_measures(run, MEASURE_ANSWERS);
    shown.measures &= has_tables ? ~(1U << MEASURE_ANSWERS) : ~0U;
    if (shown.measures != 0) {
        CLI_TRY(cli_report(eval_report_text(&shown, &text), NULL));
        cli_put(buf_slice(&text));
        (void)fputs(has_tables ? "\n" : "", stdout);
    }
    return has_tables ? eval_print_answers(run) : CLI_OK;
}

static int evaluate(const struct cli *cli, const char *folder, struct eval_run *run)
{
    struct errbuf why = { 0 };
    const char *path = config_string(cli->options, "save");
    struct eval_command c = { .cli = cli, .saved = path == NULL ? NULL : fopen(path, "abe") };
    if (path != NULL && c.saved == NULL) {
        return cli_fail(err_why(&why, err_errno(&why, errno, "opening %s", path)));
    }
    for (size_t i = 0; i < run->sides_len; i++) {
        c.collections[i] = run->sides[i].name;
        run->sides[i].name = folder != NULL ? folder : run->sides[i].name;
    }
    run->send = send_request;
    run->on_step = c.saved != NULL ? save_step : NULL;
    run->on_question = show_progress;
    run->arg = &c;
    progress_begin(&c.progress, cli->clock);
    int code = cli_report(eval_perform(run, &why), &why);
    run->arg = NULL;
    if (c.saved != NULL && fclose(c.saved) != 0 && code == CLI_OK) {
        code = cli_fail(err_why(&why, err_errno(&why, errno, "closing %s", path)));
    }
    if (run->done == 0) {
        return code;
    }
    const int printed = print_report(cli, run);
    (void)fflush(stdout);
    eval_print_notes(&run->notes);
    return code != CLI_OK ? code : printed;
}

static int run_eval(struct cli *cli)
{
    const struct folder_wait whole = { .needs_all = true }; /* so that a run can be repeated */
    const char *measures = config_string(cli->options, "measure");
    SCOPED(eval_questions_release) struct eval_questions qs = eval_questions_make();
    SCOPED(eval_run_release)
    struct eval_run run = {
        .questions = &qs,
        .cutoff = (uint32_t)config_u64(cli->options, "cutoff"),
        .clock = cli->clock,
    };
    struct errbuf why = { 0 };
    if (measures != NULL &&
        cli_report(eval_parse_measures(slice_from_str(measures), &run.measures, &why), &why) !=
            CLI_OK) {
        return CLI_USAGE;
    }
    CLI_TRY(eval_read_files(&qs, cli->words[1], config_string(cli->options, "qrels")));
    CLI_TRY(cli_report(eval_plan(&run, &why), &why));
    CLI_TRY(eval_take_sides(cli, &run));
    CLI_TRY(cli_refresh(cli, &whole));
    return evaluate(cli, cli->folder != NULL ? folder_named(cli->folder)->paths[0] : NULL, &run);
}

static const struct cli_form forms[] = {
    { "eval NAME FILE",
      "measures searches, contexts or answers, and compares two collections or settings; each line "
      "of the file is like {\"question\": \"..\", \"documents\": [\"..\"]}, or has \"answers\"",
      .run = run_eval },
    { "eval FOLDER FILE", "does so for a folder", .run = run_eval },
    { 0 },
};

const struct cli_command cli_eval_command = {
    .name = "eval",
    .forms = { forms },
    .usage = "eval NAME FILE",
    .timeout_ms = TIMEOUT_MS,
    .name_at = 1,
    .takes_folder = true,
};
