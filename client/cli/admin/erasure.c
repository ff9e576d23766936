#include "client/cli/admin/erasure.h"

#include <stdio.h>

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
        cli_print(reply.result, cli->words_len == 0 ? "points deleted now: {points:n}\n"
                                                    : "documents deleted now: {deleted:n}\n");
        print_receipt(receipt);
    }
    CLI_EACH (node, nodes, "") {
        if (!json_has_string(node, "state", "clean")) {
            return cli_fail("not all nodes are clean yet; ask for a new receipt later");
        }
    }
    return CLI_OK;
}

int erasure_of_tenant(struct cli *cli)
{
    cli->subject = config_string(cli->options, "tenant");
    return erasure_request(cli, "POST /v1/tenants/{tenant}/erase",
                           JSON_KVS(KV_BOOL("from_disks", true)));
}
