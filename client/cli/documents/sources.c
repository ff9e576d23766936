/* `shoal source`: adds, lists, synchronises and removes the sources that a server follows. */
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/progress.h"
#include "client/cli/core/readers.h"
#include "client/ingest/collection_store.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS 300000U
/* Another gateway takes a source over in less time. */
#define TAKEOVER_SECONDS 30
#define ROUTE_MAX (2 * (size_t)CLI_PATH_MAX)

static int make_route(const struct cli *cli, const char *method, const char *name,
                      const char *action, char out[ROUTE_MAX])
{
    char collection[CLI_PATH_MAX];
    char source[CLI_PATH_MAX / 2];
    const bool fits = cli_escape(collection, sizeof(collection), cli->subject) &&
                      cli_escape(source, sizeof(source), name) &&
                      (size_t)snprintf(out, ROUTE_MAX, "%s /v1/collections/%s/sources/%s%s", method,
                                       collection, source, action) <= strlen(method) + CLI_PATH_MAX;
    return fits ? CLI_OK
                : cli_fail("the name of the collection or the source is empty or too long");
}

/* --- list and sync ---------------------------------------------------------------------------- */

static void print_failures(struct json_value source)
{
    cli_print(source, "[{problem:if}{collection}: {name}: {problem}\n]"
                      "[{warning:if}{collection}: {name}: {warning}\n]");
    CLI_EACH (failure, source, "failures") {
        cli_print(source, "{collection}: ");
        cli_print(failure, "{path}: {text}\n");
    }
    struct json_value list;
    if (json_get(source, "failures", &list) &&
        cli_number(source, "failed") > (double)json_len(list)) {
        printf("and %.0f more\n", cli_number(source, "failed") - (double)json_len(list));
    }
}

static int print_sources(struct json_value result)
{
    static const struct cli_listing sources = {
        .list = "sources",
        .columns = { { "collection", .cell = "{collection}" },
                     { "name", .cell = "{name}" },
                     { "state", .cell = "{state}" },
                     { "documents", .cell = "{documents:n}" },
                     { "failed", .cell = "{failed:n}" },
                     { "last success", .cell = "{last_success|never}" },
                     { "address", TABLE_CUT_BEGINNING, .cell = "{settings.address}" } },
    };
    if (cli_len(result, "sources") == 0) {
        cli_note("there is no source; `shoal source add COLLECTION ADDRESS` adds one");
        return CLI_OK;
    }
    CLI_TRY(table_print_listing(&sources, result));
    CLI_EACH (source, result, "sources") {
        print_failures(source);
    }
    return CLI_OK;
}

static int print_outcome(const struct cli *cli, struct json_value source, struct json_value backlog)
{
    char problem[ERRBUF_TEXT_MAX];
    progress_erase();
    if (cli_wants_json(cli)) {
        CLI_TRY(cli_print_json(source));
    } else {
        cli_print(source, "{name}: {state}; documents: {documents:n}, failed: {failed:n}\n");
        print_failures(source);
    }
    if (json_copy_string(backlog, "problem", problem, sizeof(problem))) {
        return cli_fail(problem);
    }
    return json_has_string(source, "state", "failing") ||
                   json_has_string(source, "state", "waiting") || cli_number(source, "failed") > 0
               ? CLI_FAILED
               : CLI_OK;
}

static int await_source(struct cli *cli, const char *name)
{
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    char route[ROUTE_MAX];
    struct progress progress;
    double well_s = 0;
    CLI_TRY(make_route(cli, "POST", name, "/sync", route));
    progress_begin(&progress, cli->clock);
    for (bool is_first = true;; is_first = false) {
        const uint64_t next_ns = clock_mono_ns(cli->clock) + UINT64_C(500000000);
        CLI_TRY(cli_call(cli, route,
                         JSON_KVS(KV("until", "all"), KV_INT("wait_ms", 1000),
                                  KV_IF(is_first, KV_BOOL("rescan", true))),
                         &reply));
        struct json_value source = reply.result;
        struct json_value backlog = reply.result;
        (void)json_get(reply.result, "source", &source);
        (void)json_get(reply.result, "backlog", &backlog);
        if (json_has_string(source, "state", "syncing") ||
            (json_has_string(source, "state", "current") &&
             cli_text(backlog, "problem", "").len == 0)) {
            well_s = progress_seconds(&progress);
        }
        if (json_is_true(reply.result, "reached") ||
            progress_seconds(&progress) > well_s + TAKEOVER_SECONDS) {
            return print_outcome(cli, source, backlog);
        }
        progress_show(&progress, 0, 0, false, "files to read: %.0f, passages to embed: %.0f",
                      cli_number(source, "unread") + cli_number(source, "scans"),
                      cli_number(backlog, "pending"));
        clock_pause_until(cli->clock, next_ns);
    }
}

static int sync_source(struct cli *cli)
{
    return await_source(cli, cli->words[2]);
}

/* --- add -------------------------------------------------------------------------------------- */

static void put_lines(struct json_writer *w, const void *text)
{
    json_begin_array(w);
    for (struct text_lines l = lines_of(slice_from_str(text)); lines_next(&l);) {
        json_put_string(w, line_trim(l.line));
    }
    json_end_array(w);
}

/* A rule is PATTERN=READERS, or only the readers of everything, whose names may have '='. */
static void put_rules(struct json_writer *w, const void *rules)
{
    json_begin_array(w);
    for (struct text_lines l = lines_of(slice_from_str(rules)); lines_next(&l);) {
        const char *sign = memchr(l.line.data, '=', l.line.len);
        const size_t len = sign == NULL ? 0 : (size_t)(sign - l.line.data);
        const struct slice behind = line_from(l.line, len + 1);
        const bool has_path = sign != NULL && (!readers_begin(l.line) || readers_begin(behind));
        struct slice readers = has_path ? behind : l.line;
        readers = slice_is(readers, "nobody") ? SLICE_LIT("") : readers;
        JSON_PUT(w, KV("path", has_path ? slice_make(l.line.data, len) : SLICE_LIT("/")),
                 KV_BY("readers", readers_put, &readers));
    }
    json_end_array(w);
}

/* The server checks the address before it looks for the collection, so a refusal makes none. */
static enum shoal_err ensure_collection(struct cli *cli, const char *route,
                                        const struct json_kv *body, struct errbuf *why)
{
    const struct collection_store to = collection_store_of(
        cli->db, cli->subject, NULL, (uint32_t)config_u64(cli->options, "shards"));
    bool is_there = false;
    TRY(to.store.find(&to.store, &is_there, why));
    enum shoal_err rc = is_there ? SHOAL_OK : cli_fetch(cli, route, body, NULL, why);
    rc = rc == SHOAL_ENOTFOUND ? to.store.create(&to.store, why) : rc;
    return rc == SHOAL_EEXISTS ? SHOAL_OK : rc;
}

static int put_source(struct cli *cli, const char *name, const char *address,
                      struct cli_reply *reply)
{
    const char *include = config_string(cli->options, "include");
    const char *exclude = config_string(cli->options, "exclude");
    const char *readers = config_string(cli->options, "readers");
    const struct json_kv *body = JSON_KVS(
        KV("address", address), KV_IF(include != NULL, KV_BY("include", put_lines, include)),
        cli_option(cli, "ocr", "ocr"), KV_IF(exclude != NULL, KV_BY("exclude", put_lines, exclude)),
        cli_option(cli, "tenant", "tenant"), cli_option(cli, "encoding", "encoding"),
        KV_IF(readers != NULL, KV_BY("readers", put_rules, readers)),
        cli_option(cli, "interval_seconds", "every"),
        cli_option_or_default(cli, "originals", "keep-originals"));
    char route[ROUTE_MAX];
    struct errbuf why = { 0 };
    CLI_TRY(make_route(cli, "PUT", name, "", route));
    CLI_TRY(cli_report(ensure_collection(cli, route, body, &why), &why));
    return cli_call(cli, route, body, reply);
}

static int add_source(struct cli *cli)
{
    char absolute[PATH_MAX];
    char last_part[PATH_MAX];
    const char *address = cli->words[2];
    if (address[0] != '/' && realpath(address, absolute) != NULL) {
        address = absolute;
    }
    /* The name goes into logs, so it ends before anything that may be an option or a password. */
    const struct slice plain = line_strip(slice_make(address, strcspn(address, ",?=")), "/:");
    size_t at = plain.len;
    while (at > 0 && strchr("/:@", plain.data[at - 1]) == NULL) {
        at--;
    }
    (void)slice_put(last_part, sizeof(last_part), 0, line_from(plain, at));
    const char *name = config_is_set(cli->options, "name") ? config_string(cli->options, "name")
                                                           : last_part;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    CLI_TRY(put_source(cli, name, address, &reply));
    if (config_bool(cli->options, "wait")) {
        return await_source(cli, name);
    }
    if (cli_wants_json(cli)) {
        return cli_print_json(reply.result);
    }
    cli_print(reply.result,
              "the server follows the source {name}; `shoal source list` shows how far it is\n");
    return CLI_OK;
}

/* --- remove ----------------------------------------------------------------------------------- */

static int remove_source(struct cli *cli)
{
    char route[ROUTE_MAX];
    const bool with_data = config_bool(cli->options, "with-data");
    CLI_TRY(make_route(cli, "DELETE", cli->words[2], with_data ? "?with=documents" : "", route));
    CLI_TRY(cli_call(cli, route, NULL, NULL));
    cli_note(with_data ? "removed with its documents" : "removed; its documents stay");
    return CLI_OK;
}

static int run_source(struct cli *cli)
{
    const bool adds = cli->words_len == 3 && strcmp(cli->words[0], "add") == 0;
    if (config_is_set(cli->options, "shard-key")) {
        return cli_fail("a source has no shard key");
    }
    if (!adds &&
        (config_is_set(cli->options, "readers") || config_is_set(cli->options, "tenant"))) {
        return cli_usage("source add COLLECTION ADDRESS [--readers RULE] [--tenant NAME]");
    }
    return cli_dispatch(cli);
}

static const struct cli_form forms[] = {
    { "source add COLLECTION ADDRESS", "makes the server sync a folder, bucket or drive",
      .run = add_source },
    { "source list", "lists the sources, with their last success and failures",
      .route = "GET /v1/sources", .print = print_sources },
    { "source sync COLLECTION NAME", "syncs a source now, and waits until everything is stored",
      .run = sync_source },
    { "source remove COLLECTION NAME", "stops syncing a source", .run = remove_source },
    { 0 },
};

const struct cli_command cli_source_command = {
    .name = "source",
    .forms = { forms },
    .usage = "source add COLLECTION ADDRESS | list | sync|remove COLLECTION NAME",
    .run = run_source,
    .timeout_ms = TIMEOUT_MS,
    .name_at = 2,
};
