#include "client/cli/core/hints.h"

#include <stdio.h>

static enum shoal_err hint_if_empty(const struct cli *cli, struct errbuf *why)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const bool has_vectors = config_is_set(cli->options, "vector");
    TRY(cli_fetch(cli, "GET /collections/{collection}", NULL, &reply, why));
    if (!json_has_string(reply.result, "status", "green") ||
        json_u64_or(reply.result, "points_count", 1) > 0) {
        return SHOAL_OK;
    }
    if (cli->folder != NULL) {
        cli_note("no file with text that can be read is among those named");
    } else {
        cli_notef("%s is empty; `shoal %s %s %s` fills it", cli->subject,
                  has_vectors ? "import" : "ingest", cli->subject,
                  has_vectors ? "FILE" : "PATH...");
    }
    return SHOAL_OK;
}

int cli_check_collection(struct cli *cli)
{
    struct errbuf why = { 0 };
    return cli_report(hint_if_empty(cli, &why), &why);
}

void cli_hint_if_empty(const struct cli *cli)
{
    (void)fflush(stdout);
    (void)hint_if_empty(cli, NULL);
}

void cli_hint_missing_shards(struct json_value answer)
{
    const double asked = cli_number(answer, "coverage.shards_asked");
    const double missing = asked - cli_number(answer, "coverage.shards_answered");
    if (missing > 0) {
        fprintf(stderr, "shoal: %.0f of %.0f shards did not answer: what they have is not in it\n",
                missing, asked);
    }
}
