/* shoal limits: who has used most of what the rate limits hold. */
#include "client/cli/cli.h"
#include "client/cli/table.h"

#include <stdio.h>
#include <string.h>

#define LIST_BYTES_MAX (4u << 20)

static const struct table_column columns[] = {
    { "who", TABLE_WHOLE }, { "limit", TABLE_WHOLE }, { "used", TABLE_WHOLE },
    { "of", TABLE_WHOLE },  { "unit", TABLE_WHOLE },  { "full in", TABLE_WHOLE }
};

static uint64_t number_of(struct json_value v, const char *key)
{
    struct json_value member;
    uint64_t n = 0;
    return json_get(v, key, &member) && json_u64(member, &n) ? n : 0;
}

static void put_use(struct cli_table *t, struct json_value use)
{
    struct json_value limit = { { 0 } };
    (void)json_get(use, "limit", &limit);
    const uint64_t holds = number_of(limit, "burst");
    const uint64_t left = number_of(use, "remaining");
    const uint64_t full_ms = number_of(use, "reset_after_ms");
    table_put(t, cli_text(use, "who", "?"));
    table_put(t, cli_text(limit, "name", "?"));
    table_printf(t, "%llu", (unsigned long long)(holds > left ? holds - left : 0));
    table_printf(t, "%llu", (unsigned long long)holds);
    table_put(t, cli_text(limit, "unit", "?"));
    if (full_ms > 0) {
        table_printf(t, "%llu s", (unsigned long long)((full_ms + 999) / 1000));
    } else {
        table_put(t, SLICE_LIT("-"));
    }
}

int cli_limits(struct cli *cli)
{
    struct json_doc *doc = NULL;
    struct json_value result;
    struct json_value use;
    char path[CLI_PATH_MAX] = "/v1/limits";
    if (cli->words_len > 1) {
        return cli_usage("limits [TENANT]");
    }
    if (cli->words_len == 1 &&
        !cli_tenant_path(path, cli->words[0], strlen(cli->words[0]), "/limits")) {
        return cli_refuse_tenant_name();
    }
    int code = cli_call(cli, "GET", path, NULL, &doc, &result);
    if (code == CLI_OK && config_bool(cli->options, "json")) {
        code = cli_print_json(result, LIST_BYTES_MAX);
    } else if (code == CLI_OK && json_len(result) == 0) {
        printf("Nobody has used anything that has a limit.\n");
    } else if (code == CLI_OK) {
        struct cli_table t;
        table_init(&t, columns, sizeof(columns) / sizeof(columns[0]));
        for (struct json_iter it = json_iter(result); json_next(&it, NULL, &use);) {
            put_use(&t, use);
        }
        code = table_print(&t);
    }
    json_free(doc);
    return code;
}
