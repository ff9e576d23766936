/* shoal status: the server, its nodes, its models, its collections and its problems. */
#include "client/cli/core/command.h"

#include <stdio.h>

static const char model_remarks[] =
    "{kind|?}[ at {provider}][{relayed}, relayed to another host][, on {device}]"
    "[{asleep}, asleep][{on_demand}, fetched at its first use][, not here: {fetch}]"
    "[{provider:if}[{default}, the default]]";

/* Every row begins with what it tells of, so that scripts find it. */
static void put_rows(struct cli_table *t, struct json_value status)
{
    CLI_EACH (v, status, "nodes") {
        const bool is_up = slice_is(cli_text(v, "state", "up"), "up"); /* It was not always told. */
        TABLE_PUT(t, v, "node", "{name|?}", "{shards:n} shard{shards:s}",
                  is_up ? "{url}" : "{state}: {url}");
    }
    CLI_EACH (v, status, "collections") {
        TABLE_PUT(t, v, "collection", "{name|?}", "{points:n} point{points:s}");
        TABLE_PUT(t, v,
                  json_is_true(v, "asleep")
                      ? "asleep[{trouble:if}, red: its snapshot is lost or damaged]"
                      : "{status|?} {shards_answered:n} of {shards_asked:n} shard{shards_asked:s}"
                        "[, {shards_short_of_copies:n} short of copies][: {trouble}]");
    }
    CLI_EACH (v, status, "sources") {
        TABLE_PUT(
            t, v, "source", "{name|?}", "{state|?}",
            "[of {collection}], {failed:n} failed[, last success {last_success}][; {problem}]");
    }
    CLI_EACH (v, status, "backups") {
        TABLE_PUT(t, v, "backups", "{store}[at {gateway}]", "{state|?}",
                  ("[last {last_backup}[, oldest check {oldest_check}][; {trouble}]|"
                   "[oldest check {oldest_check}[; {trouble}]|{trouble}]]"));
    }
    struct json_value cache;
    if (json_get(status, "store_cache", &cache)) {
        TABLE_PUT(t, cache, "cache", "{limit_bytes:size}", "{block_bytes:size} in blocks",
                  ("{copy_bytes:size} in copies; fetched "
                   "{fetched_bytes:size} by {requests:n} "
                   "request{requests:s}"));
    }
    CLI_EACH (v, status, "providers") {
        TABLE_PUT(t, v, "provider", "{name|?}", "[{up}up|down]",
                  "[{trouble}|{url}][, through {gateway}]");
    }
    CLI_EACH (v, status, "issuers") {
        TABLE_PUT(t, v, "issuer", "{url|?}", "{state|?}", "{trouble}");
    }
    CLI_EACH (v, status, "models") {
        TABLE_PUT(t, v, "model", "{name|?}",
                  "[{context:n} token{context:s}|[{provider:if}?|0] tokens]", model_remarks);
    }
}

static int print_status(struct json_value status)
{
    static const struct table_column columns[4] = {
        [1].cut = TABLE_CUT_END, [3].cut = TABLE_CUT_END
    };
    cli_print(status, "shoald {version|?}, {name:raw|?} ({roles}): [{ready}ready|not ready yet]\n");
    struct cli_table t = TABLE_OF(columns);
    put_rows(&t, status);
    CLI_TRY(table_print(&t));
    if (cli_len(status, "models") == 0) {
        puts("no generator: texts are neither embedded nor generated");
    }
    /* The problems stand outside the table, which would cut them. */
    cli_print_each(status, "problems",
                   "[\nproblem {kind}][ {subject}][ in {collection}][: {severity}][ since {since}]"
                   "[\n  {cause}][\n  {remedy}]\n");
    return CLI_OK;
}

static const struct cli_form forms[] = {
    { "status", "shows the server's status", .route = "GET /v1/status", .print = print_status },
    { 0 },
};

const struct cli_command cli_status_command = {
    .name = "status",
    .forms = { forms },
    .usage = "status",
};
