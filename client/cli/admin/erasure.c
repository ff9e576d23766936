#include "client/cli/admin/erasure.h"
#include "base/point/point_id.h"

#include <stdio.h>

#define IDS_BYTES_MAX (1U << 20)

static void print_receipt(struct json_value receipt)
{
    struct json_value list;
    cli_print(receipt, "[receipt of {time}]");
    cli_print_each(
        receipt, "nodes",
        "[\n  node {name}][: {state}][, {reason}][{will_erase}; it erases as soon as it can]");
    if (json_get(receipt, "may_hold", &list)) {
        printf(json_len(list) > 0 ? "\nthese may still hold it:"
                                  : "\nno backup or snapshot is known that may hold it");
        cli_print_each(list, "", "[\n  {kind}][ {name}][ at {where}]");
    }
    printf("\n");
}

int erasure_request(const struct cli *cli, const char *route, const struct json_kv *body)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    struct json_value receipt;
    struct json_value nodes;
    CLI_TRY(cli_call(cli, route, body, &reply));
    if (!json_get(reply.result, "receipt", &receipt) || !json_get(receipt, "nodes", &nodes)) {
        return cli_fail("the server's answer has no receipt");
    }
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_print_json(reply.result));
    } else {
        const char *counted = config_is_set(cli->options, "points")
                                  ? "points deleted now: {deleted:n}\n"
                                  : "documents deleted now: {deleted:n}\n";
        cli_print(reply.result, cli->words_len == 0 ? "points deleted now: {points:n}\n" : counted);
        print_receipt(receipt);
    }
    CLI_EACH (node, nodes, "") {
        if (!json_has_string(node, "state", "clean")) {
            return cli_fail("not all nodes are clean yet; ask for a new receipt later");
        }
    }
    return CLI_OK;
}

int erasure_of_points(struct cli *cli)
{
    SCOPED(buf_release) struct buf ids = buf_make(IDS_BYTES_MAX);
    struct json_writer w;
    if (cli->words_len != 1 || config_is_set(cli->options, "tenant")) {
        return cli_usage("erase NAME --points LIST");
    }
    json_writer_init(&w, &ids);
    json_begin_array(&w);
    for (const char *at = config_string(cli->options, "points"); at != NULL;) {
        const struct slice text = slice_make(at, strcspn(at, ","));
        struct point_id id;
        if (point_id_parse(text, &id) != SHOAL_OK) {
            return cli_fail("--points: give whole numbers or UUIDs, with commas between them");
        }
        point_id_put(&w, &id);
        at = at[text.len] == ',' ? at + text.len + 1 : NULL;
    }
    json_end_array(&w);
    CLI_TRY(cli_report(ids.failed, NULL));
    return erasure_request(cli, CLI_POST("/points/erase"),
                           JSON_KVS(KV_RAW("points", buf_slice(&ids)), cli_shard_key(cli)));
}

int erasure_of_tenant(struct cli *cli)
{
    cli->subject = config_string(cli->options, "tenant");
    return erasure_request(cli, "POST /v1/tenants/{tenant}/erase",
                           JSON_KVS(KV_BOOL("from_disks", true)));
}
