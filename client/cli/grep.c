/* shoal grep: the lines of documents that have a text or match a regular expression. */
#include "client/cli/cli.h"
#include "client/cli/folder_wait.h"

#include <stdio.h>

#define BODY_MAX (4u << 20)
#define PAGE_LINES 1000

static void put_query(const struct cli *cli, uint64_t limit, struct slice offset, struct buf *body)
{
    struct json_writer w;
    buf_reset(body);
    json_writer_init(&w, body);
    json_begin_object(&w);
    json_member_str(&w, "pattern", cli->words[1]);
    json_member_bool(&w, "regex", config_bool(cli->options, "regex"));
    json_member_bool(&w, "ignore_case", config_bool(cli->options, "ignore-case"));
    json_member_bool(&w, "first_only", config_bool(cli->options, "files"));
    json_member_u64(&w, "limit", limit < PAGE_LINES ? limit : PAGE_LINES);
    json_member_string(&w, "offset", offset);
    cli_put_shard_key(&w, cli);
    cli_put_filter(&w, cli);
    json_end_object(&w);
}

static int print_line(const struct cli *cli, struct json_value line)
{
    const struct slice tenant = cli_text(line, "tenant", "");
    if (config_bool(cli->options, "json")) {
        return cli_print_json(line, BODY_MAX);
    }
    cli_put_line(cli_text(line, "document", ""));
    if (tenant.len > 0) {
        printf(" (%.*s)", (int)tenant.len, tenant.data);
    }
    if (!config_bool(cli->options, "files")) {
        if (cli_number(line, "page") > 0) {
            printf(":page %.0f", cli_number(line, "page"));
        } else if (cli_number(line, "line") > 0) {
            printf(":%s%.0f", json_is_true(line, "approximate") ? "~" : "",
                   cli_number(line, "line"));
        }
        putchar(':');
        cli_put(cli_text(line, "text", ""));
        fputs(json_is_true(line, "truncated") ? " [truncated]" : "", stdout);
    }
    putchar('\n');
    return CLI_OK;
}

static int run_grep(struct cli *cli)
{
    char path[CLI_PATH_MAX];
    if (cli->words_len != 2) {
        return cli_usage("grep NAME PATTERN, or shoal grep FOLDER PATTERN");
    }
    if (cli_refresh(cli, &(struct folder_wait){ .needs_originals = true }) != CLI_OK) {
        return CLI_FAILED;
    }
    if (!cli_path(path, sizeof(path), "/v1", cli->words[0],
                  cli->latest ? "/grep?consistency=majority" : "/grep")) {
        return cli_fail("the collection's name is too long");
    }
    const uint64_t limit = config_is_set(cli->options, "limit") ? config_u64(cli->options, "limit")
                                                                : UINT64_MAX;
    uint64_t found = 0;
    struct buf body;
    buf_init(&body, BODY_MAX);
    put_query(cli, limit, SLICE_LIT(""), &body);
    int code = CLI_OK;
    for (bool has_more = true; code == CLI_OK && has_more;) {
        struct json_doc *doc = NULL;
        struct json_value page, lines, line;
        struct slice next;
        const char *text = buf_cstr(&body);
        code = text == NULL ? cli_fail(err_text(body.failed))
                            : cli_call(cli, "POST", path, text, &doc, &page);
        if (code == CLI_OK && json_get(page, "lines", &lines)) {
            for (struct json_iter it = json_iter(lines);
                 code == CLI_OK && json_next(&it, NULL, &line); found++) {
                code = print_line(cli, line);
            }
        }
        has_more = code == CLI_OK && found < limit && json_get_string(page, "next_offset", &next);
        if (has_more) {
            put_query(cli, limit - found, next, &body);
        }
        json_free(doc);
    }
    buf_release(&body);
    return code == CLI_OK && found == 0 ? CLI_FAILED : code; /* as grep exits */
}

static const struct command_usage usages[] = {
    { "grep FOLDER PATTERN", "prints the lines of a folder's files that have a text" },
    { "grep NAME PATTERN", "prints those of a collection" },
};

const struct cli_command cli_grep_command = {
    .name = "grep",
    .run = run_grep,
    COMMAND_USAGES(usages),
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
