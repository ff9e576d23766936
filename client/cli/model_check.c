#include "client/cli/model_check.h"

#include "client/cli/table.h"

#include <stdio.h>

#define ROUTE "/v1/model-checks"
#define BODY_MAX (1U << 20)

static bool make_path(char path[CLI_PATH_MAX], const char *model)
{
    memcpy(path, ROUTE "/", sizeof(ROUTE) + 1);
    return model[0] != '\0' &&
           cli_escape(path + sizeof(ROUTE), CLI_PATH_MAX - sizeof(ROUTE), model);
}

int model_check_print(struct json_value checks)
{
    static const struct table_column columns[] = { { "checked", TABLE_WHOLE },
                                                   { "way", TABLE_WHOLE },
                                                   { "by", TABLE_WHOLE },
                                                   { "state", TABLE_WHOLE } };
    struct cli_table t;
    struct json_value v;
    if (json_len(checks) == 0) {
        printf("No model has been checked.\n");
        return CLI_OK;
    }
    table_init(&t, columns, sizeof(columns) / sizeof(*columns));
    for (struct json_iter it = json_iter(checks); json_next(&it, NULL, &v);) {
        table_put(&t, cli_text(v, "model", "?"));
        table_put(&t, cli_text(v, "way", "?"));
        if (cli_number(v, "asked") == 0) {
            table_put(&t, SLICE_LIT("an operator"));
        } else {
            table_printf(&t, "exam: %.0f of %.0f in %.0f s", cli_number(v, "passed"),
                         cli_number(v, "asked"), cli_number(v, "seconds"));
        }
        table_put(&t, cli_text(v, "state", "?"));
    }
    return table_print(&t);
}

static void print_way(struct json_value check)
{
    cli_put_line(cli_text(check, "model", "?"));
    printf(" gets the way `");
    cli_put_line(cli_text(check, "way", "?"));
    printf("`.\n");
}

/* Sets the way, or with NULL forgets it. */
static int set_way(struct cli *cli, const char *path, const char *way)
{
    struct json_writer w;
    struct buf body;
    struct json_doc *doc = NULL;
    struct json_value result;
    json_begin_body(&w, &body, BODY_MAX);
    json_member_string(&w, "way", slice_from_str(way));
    json_end_object(&w);
    int code = way == NULL ? cli_call(cli, "DELETE", path, NULL, &doc, &result)
                           : cli_call(cli, "PUT", path, buf_cstr(&body), &doc, &result);
    if (code == CLI_OK && config_bool(cli->options, "json")) {
        code = cli_print_json(result, BODY_MAX);
    } else if (code == CLI_OK && way != NULL) {
        print_way(result);
    }
    json_free(doc);
    buf_release(&body);
    return code;
}

int model_check_run(struct cli *cli)
{
    char path[CLI_PATH_MAX];
    const char *way = config_string(cli->options, "way");
    const bool is_list = strcmp(cli->words[0], "checks") == 0;
    const bool is_check = strcmp(cli->words[0], "check") == 0;
    if (cli->words_len != (is_list ? 1 : 2) || (way != NULL) != is_check) {
        return cli_usage("model check NAME [--way WAY] | checks | uncheck NAME");
    }
    if (is_list) {
        return cli_show(cli, ROUTE, model_check_print);
    }
    if (!make_path(path, cli->words[1])) {
        return cli_fail("a name is empty or too long");
    }
    return set_way(cli, path, way);
}
