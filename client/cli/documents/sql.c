/* shoal tables and shoal sql: the tables in documents, and queries on them. */
#include "base/mem.h"
#include "client/cli/core/command.h"
#include "client/cli/core/terminal.h"
#include "client/cli/folders/refresh.h"

#include <stdio.h>

#define ROWS_DEFAULT 100000
#define SOURCES_SHOWN 3

/* Sends one member and the options, and prints the reply's warnings. */
static int post(struct cli *cli, const char *route, struct json_kv first,
                struct json_kv default_limit, struct cli_reply *reply)
{
    const struct json_kv limit = config_is_set(cli->options, "limit")
                                     ? cli_option(cli, "limit", "limit")
                                     : default_limit;
    CLI_TRY(
        cli_call(cli, route, JSON_KVS(first, limit, cli_shard_key(cli), cli_filter(cli)), reply));
    CLI_EACH (warning, reply->result, "warnings") {
        fputs("shoal: ", stderr);
        cli_put_error(cli_text(warning, "", ""));
        fputc('\n', stderr);
    }
    return CLI_OK;
}

/* Puts an array's values into as many cells, with empty ones where it has too few. */
static void put_values(struct cli_table *t, struct json_value array, size_t len)
{
    struct json_iter it = json_iter(array);
    for (size_t i = 0; i < len; i++) {
        struct json_value v;
        struct slice text = SLICE_LIT("");
        int64_t integer;
        double real;
        if (i >= json_len(array) || !json_next(&it, NULL, &v) || json_string(v, &text) ||
            !json_f64(v, &real)) {
            table_put(t, text);
        } else if (json_i64(v, &integer)) {
            table_printf(t, "%lld", (long long)integer);
        } else {
            table_printf(t, "%.15g", real);
        }
    }
}

static void put_column(struct cli_table *t, struct json_value column)
{
    struct json_value examples = column;
    TABLE_PUT(t, column, "", "{name}", "{type}", "{unit}");
    (void)json_get(column, "examples", &examples);
    put_values(t, examples, t->columns_len - 4);
}

static int print_table(struct json_value table)
{
    static const struct table_column columns[7] = {
        [0].cut = TABLE_CUT_END, [2].cut = TABLE_CUT_END, [3].cut = TABLE_CUT_END,
        [4].cut = TABLE_CUT_END, [5].cut = TABLE_CUT_END, [6].cut = TABLE_CUT_END
    };
    const double more = cli_number(table, "source_count") - SOURCES_SHOWN;
    const double rows = cli_number(table, "rows");
    struct json_value v;
    cli_put_line(cli_text(table, "name", ""));
    printf(": %.0f row%s", rows, plural(rows));
    struct json_iter it = cli_iter(table, "sources");
    for (size_t i = 0; i < SOURCES_SHOWN && json_next(&it, NULL, &v); i++) {
        fputs(i == 0 ? " from " : ", ", stdout);
        cli_print(v, "{document}[ > {sheet}]");
        if (cli_number(table, "source_count") > 1) {
            cli_print(v, " as {table}");
        }
    }
    if (more > 0) {
        printf(" and %.0f more", more);
    }
    cli_print(table, "[{may_overlap}, which may overlap][{unconfirmed}, unconfirmed]"
                     "[, a copy of {copy_of}][, of tenant {tenant}]\n");
    struct cli_table t = TABLE_OF(columns);
    table_put_each(&t, table, "columns", put_column);
    return table_print(&t);
}

static int run_tables(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply page = { 0 };
    struct slice offset = SLICE_LIT("");
    size_t found = 0;
    CLI_TRY(cli_refresh(cli, NULL));
    do {
        CLI_TRY(post(cli, CLI_POST("/tables{consistency}"), KV("offset", offset), KV_NONE, &page));
        CLI_EACH (table, page.result, "tables") {
            CLI_TRY(cli_wants_json(cli) ? cli_print_json(table) : print_table(table));
            found++;
        }
    } while (json_get_string(page.result, "next_offset", &offset));
    if (found == 0) {
        cli_note("no tables were found");
    }
    return CLI_OK;
}

static void put_row(struct cli_table *t, struct json_value row)
{
    put_values(t, row, t->columns_len);
}

static int print_rows(struct json_value result)
{
    struct json_value names;
    if (!json_get(result, "columns", &names) || json_len(names) == 0) {
        return cli_report(SHOAL_EPROTO, NULL);
    }
    struct table_column *columns = mem_calloc(json_len(names), sizeof(*columns));
    if (columns == NULL) {
        return cli_report(SHOAL_ENOMEM, NULL);
    }
    struct cli_table t = table_make(columns, json_len(names));
    put_row(&t, names);
    table_put_each(&t, result, "rows", put_row);
    const int code = table_print(&t);
    mem_free(columns);
    return code;
}

static int run_sql(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(cli_refresh(cli, NULL));
    CLI_TRY(post(cli, CLI_POST("/sql{consistency}"), KV("query", cli->words[1]),
                 KV_INT("limit", ROWS_DEFAULT), &reply));
    CLI_TRY(cli_wants_json(cli) ? cli_print_json(reply.result) : print_rows(reply.result));
    if (json_is_true(reply.result, "truncated")) {
        cli_note("the query has more rows; LIMIT and OFFSET get them");
    }
    return CLI_OK;
}

static const struct cli_form tables_forms[] = {
    { "tables FOLDER", "lists the tables in a folder's files, with their columns",
      .run = run_tables },
    { "tables NAME", "lists the tables of a collection", .run = run_tables },
    { 0 },
};

const struct cli_command cli_tables_command = {
    .name = "tables",
    .forms = { tables_forms },
    .usage = "tables NAME, or shoal tables FOLDER",
    .name_at = 1,
    .takes_folder = true,
};

static const struct cli_form sql_forms[] = {
    { "sql FOLDER QUERY", "runs a SELECT on the tables in a folder's files", .run = run_sql },
    { "sql NAME QUERY", "runs a SELECT on the tables of a collection", .run = run_sql },
    { 0 },
};

const struct cli_command cli_sql_command = {
    .name = "sql",
    .forms = { sql_forms },
    .usage = "sql NAME QUERY, or shoal sql FOLDER QUERY",
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
