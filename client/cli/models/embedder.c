/* shoal embedder ...: changes the embedder of a collection while it serves. */
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"

#include <stdio.h>

#define POLL_NS UINT64_C(1000000000)

#define ROUTE "/v1/collections/{name}/embedder"

/* Returns the problem of the change or else that of the backlog; empty: there is none. */
static struct slice find_problem(struct json_value result)
{
    const struct slice problem = cli_text(result, "problem", "");
    return problem.len > 0 ? problem : cli_text(result, "backlog.problem", "");
}

static int print_status(struct json_value result)
{
    const double done = cli_number(result, "done");
    cli_print(result, "{state|?}: searches use {embedder|the default embedder}");
    if (!json_has_string(result, "state", "steady")) {
        cli_print(result, "; the standby is {standby|?}\n");
        printf("%.0f of %.0f points have both vectors", done,
               done + cli_number(result, "without_text") + cli_number(result, "missing"));
    }
    cli_print(result, "\n[without a vector yet: {backlog.pending:n} passage{backlog.pending:s}\n]"
                      "[without a text to embed: {without_text:n} point{without_text:s}\n]"
                      "[cut by the embedder: {truncated:n} passage{truncated:s}\n]"
                      "[problem: {problem}\n|[problem: {backlog.problem}\n]]");
    return CLI_OK;
}

static int show_status(struct cli *cli)
{
    return cli_perform(cli, &(struct cli_form){ .route = "GET " ROUTE, .print = print_status });
}

/* The background tries again after a problem, so a problem is shown and ends nothing. */
static int wait_filled(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct progress progress;
    double most = 0; /* that were missing, when the progress began */
    progress_begin(&progress, cli->clock);
    for (;;) {
        CLI_TRY(cli_call(cli, "GET " ROUTE, NULL, &reply));
        const double missing = cli_number(reply.result, "missing") +
                               cli_number(reply.result, "backlog.pending");
        if (missing == 0) {
            progress_erase();
            return show_status(cli);
        }
        char left[PROGRESS_LEFT_MAX] = "";
        most = missing > most ? missing : most;
        if (missing < most) {
            progress_print_left(left, progress_seconds(&progress) * missing / (most - missing));
        }
        progress_show(
            &progress, (uint64_t)(most - missing), (uint64_t)most, false,
            "%.0f points to embed%s%s", missing, left,
            find_problem(reply.result).len > 0 ? "; `shoal embedder status` names a problem" : "");
        clock_pause_until(cli->clock, clock_mono_ns(cli->clock) + POLL_NS);
    }
}

static const struct cli_member step_body[] = {
    { "action", .word = 1 },
    { "model", .word = 3 },
    { "force", .option = "force", .sends_default = true },
    { 0 },
};
#define STEP .route = "POST " ROUTE, .body = step_body, .ignores_json = true, .then = show_status

static const struct cli_form forms[] = {
    { "embedder start NAME MODEL", "starts migrating a collection to another embedder", STEP },
    { "embedder status NAME", "shows the progress of the migration", .run = show_status },
    { "embedder wait NAME", "waits until every point with a text has its vectors",
      .run = wait_filled },
    { "embedder switch NAME", "lets searches use the new embedder", STEP },
    { "embedder rollback NAME", "lets searches use the old embedder again", STEP },
    { "embedder finish NAME", "drops the old vectors after a switch", STEP },
    { "embedder cancel NAME", "drops the new vectors instead", STEP },
    { 0 },
};

const struct cli_command cli_embedder_command = {
    .name = "embedder",
    .forms = { forms },
    .usage = "embedder start NAME MODEL, or shoal embedder "
             "status|wait|switch|rollback|finish|cancel NAME",
    .timeout_ms = 600000,
    .name_at = 2,
};
