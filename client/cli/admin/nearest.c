#include "client/cli/admin/nearest.h"

#include "client/cli/core/hints.h"

#include <inttypes.h>
#include <stdio.h>

#define HITS_DEFAULT 5

/* "[0.2, 0.8]", or the same without brackets. */
static enum shoal_err parse_vector(const char *text, struct json_doc **doc, struct errbuf *why)
{
    SCOPED(buf_release) struct buf json = buf_make(CLI_BODY_MAX);
    TRY(buf_printf(&json, strchr(text, '[') == NULL && strchr(text, ',') != NULL ? "[%s]" : "%s",
                   text));
    TRY(json_parse(buf_slice(&json), doc, why));
    return json_kind(json_root(*doc)) == JSON_ARRAY
               ? SHOAL_OK
               : err_set(why, SHOAL_EPARSE, "it is not a JSON array of numbers");
}

static void put_id(struct cli_table *t, struct json_value point)
{
    uint64_t number;
    if (json_get_u64(point, "id", &number)) {
        table_printf(t, "%" PRIu64, number);
    } else {
        table_put(t, cli_text(point, "id", "?"));
    }
}

static void put_payload(struct cli_table *t, struct json_value point)
{
    SCOPED(buf_release) struct buf text = buf_make(CLI_BODY_MAX);
    struct json_value payload;
    if (json_get(point, "payload", &payload) && json_kind(payload) == JSON_OBJECT) {
        (void)json_print(payload, &text);
    }
    table_put(t, buf_slice(&text));
}

static const struct cli_listing points = {
    .columns = { { "SCORE", .cell = "{score:.4f}" },
                 { "ID", .put = put_id },
                 { "PAYLOAD", TABLE_CUT_END, .put = put_payload } },
};

static int print_points(const struct cli *cli, struct json_value result)
{
    struct json_value list;
    if (cli_wants_json(cli)) {
        return cli_print_json(result);
    }
    if (!json_get(result, "points", &list)) {
        return cli_fail("the server's answer has no points");
    }
    if (json_len(list) > 0) {
        return table_print_listing(&points, list);
    }
    puts("Nothing found.");
    cli_hint_if_empty(cli);
    return CLI_OK;
}

struct json_kv nearest_limit(const struct cli *cli)
{
    return config_is_set(cli->options, "limit") ? cli_option(cli, "limit", "limit")
                                                : KV_INT("limit", HITS_DEFAULT);
}

int nearest_search(struct cli *cli)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct errbuf why = { 0 };
    const enum shoal_err rc = parse_vector(config_string(cli->options, "vector"), &doc, &why);
    if (rc != SHOAL_OK) {
        (void)cli_report(err_prefix(&why, rc, "--vector"), &why);
        return CLI_USAGE;
    }
    CLI_TRY(cli_call(cli, "POST /collections/{collection}/points/query{consistency}{partial}",
                     JSON_KVS(KV("query", json_root(doc)), nearest_limit(cli),
                              KV_BOOL("with_payload", true), cli_shard_key(cli), cli_filter(cli)),
                     &reply));
    const int code = print_points(cli, reply.result);
    cli_hint_missing_shards(json_root(reply.doc));
    return code;
}
