/* shoal grep: the lines of documents that have a text or match a regular expression. */
#include "base/hash.h"
#include "client/cli/core/command.h"
#include "client/cli/core/display.h"
#include "client/cli/display/cite.h"
#include "client/cli/documents/search.h"
#include "client/cli/folders/refresh.h"

#include <inttypes.h>
#include <stdio.h>

#define PAGE_LINES 1000
#define MATCHES_MAX 1000 /* A line comes with no more bytes. */
#define LABEL_MAX 48

/* As ripgrep and MCP do, it names a file once, above its lines. *shown is a hash of the last one.
 */
static void show_line(struct json_value line, bool names_only, uint64_t *shown)
{
    const struct slice id = cli_text(line, "document", "");
    const struct slice tenant = cli_text(line, "tenant", "");
    const uint64_t file = hash64_seeded(id.data, id.len, hash64(tenant.data, tenant.len));
    if (file != *shown) {
        (void)fputs(*shown != 0 && !names_only ? "\n" : "", stdout);
        (void)cite_show(line, 0, 0);
        putchar('\n');
        *shown = file;
    }
    if (names_only) {
        return;
    }
    const uint64_t page = json_u64_or(line, "page", 0);
    const uint64_t number = json_u64_or(line, "line", 0);
    if (page + number > 0) {
        char label[LABEL_MAX];
        const char *before = json_is_true(line, "approximate") ? "~" : "";
        (void)snprintf(label, sizeof(label), "%s%" PRIu64, page > 0 ? "page " : before,
                       page > 0 ? page : number);
        cite_show_label(line, page, number, label);
        putchar(':');
    }
    struct display_range marks[MATCHES_MAX];
    struct display_text text = { .text = cli_text(line, "text", ""), .marks = marks };
    struct json_value v;
    for (struct json_iter it = cli_iter(line, "matches");
         text.marks_len < MATCHES_MAX && json_next(&it, NULL, &v);) {
        marks[text.marks_len++] = (struct display_range){ json_u64_or(v, "begin", 0),
                                                          json_u64_or(v, "end", 0) };
    }
    display_put_code(&text);
    puts(json_is_true(line, "truncated") ? " [truncated]" : "");
}

static int print_line(const struct cli *cli, struct json_value line, uint64_t *shown)
{
    if (cli_wants_json(cli)) {
        return cli_print_json(line);
    }
    if (terminal_is(stdout)) {
        show_line(line, config_bool(cli->options, "files"), shown);
        return CLI_OK;
    }
    cli_print(line, "{document}[ ({tenant:raw})]");
    if (!config_bool(cli->options, "files")) {
        cli_print(line, "[:page {page:n}|[{line:if}:[{approximate}~]{line:n}]]:");
        cli_put(cli_text(line, "text", ""));
        fputs(json_is_true(line, "truncated") ? " [truncated]" : "", stdout);
    }
    putchar('\n');
    return CLI_OK;
}

static int run_grep(struct cli *cli)
{
    SCOPED(cli_reply_release) struct cli_reply page = { 0 };
    struct search_call call = search_call_of(cli, CLI_POST("/grep{consistency}"));
    const uint64_t limit = config_is_set(cli->options, "limit") ? config_u64(cli->options, "limit")
                                                                : UINT64_MAX;
    struct slice offset = SLICE_LIT("");
    uint64_t found = 0;
    uint64_t shown = 0;
    CLI_TRY(cli_refresh(cli, &(struct folder_wait){ .needs_originals = true }));
    do {
        const struct json_kv *body = JSON_KVS(
            KV("pattern", cli->words[1]), cli_option_or_default(cli, "regex", "regex"),
            cli_option_or_default(cli, "ignore_case", "ignore-case"),
            cli_option_or_default(cli, "first_only", "files"),
            KV("limit", limit - found < PAGE_LINES ? limit - found : PAGE_LINES),
            KV("offset", offset), cli_shard_key(cli), cli_filter(cli));
        CLI_TRY(search_call_send(&call, body, &page));
        CLI_EACH (line, page.result, "lines") {
            CLI_TRY(print_line(cli, line, &shown));
            found++;
        }
        search_call_warn(&call, &page);
    } while (found < limit && json_get_string(page.result, "next_offset", &offset));
    return found == 0 ? CLI_FAILED : CLI_OK; /* as grep exits */
}

static const struct cli_form forms[] = {
    { "grep FOLDER PATTERN", "prints the lines of a folder's files that contain a text",
      .run = run_grep },
    { "grep NAME PATTERN", "prints the matching lines of a collection", .run = run_grep },
    { 0 },
};

const struct cli_command cli_grep_command = {
    .name = "grep",
    .forms = { forms },
    .usage = "grep NAME PATTERN, or shoal grep FOLDER PATTERN",
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
