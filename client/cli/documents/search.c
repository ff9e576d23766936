/* shoal search: passages of documents by a text, or points by a vector.
 * shoal context: such passages as the text of a prompt. */
#include "client/cli/documents/search.h"

#include "base/hash.h"
#include "client/cli/admin/nearest.h"
#include "client/cli/core/command.h"
#include "client/cli/core/hints.h"
#include "client/cli/display/cite.h"
#include "client/cli/display/hit_display.h"
#include "client/cli/folders/refresh.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HITS_ALWAYS_SHOWN 3
#define ANSWER_BYTES_MAX (64u << 20)

/* A weight that is no number is sent as a text, so the server's refusal names it. The text is
 * followed by a comma, or by its terminator. */
static void put_weight(struct json_writer *w, struct slice text)
{
    char *end = NULL;
    const double number = strtod(text.data, &end);
    if (end == text.data + text.len && text.len > 0 && isfinite(number)) {
        json_put_f64(w, number);
    } else {
        json_put_string(w, text);
    }
}

static void put_recency(struct json_writer *w, const struct cli *cli)
{
    const char *weight = config_string(cli->options, "recency-weight");
    if (!config_is_set(cli->options, "recency") && !config_is_set(cli->options, "recency-field") &&
        weight == NULL) {
        return;
    }
    json_open_object(w, "recency");
    JSON_ADD(w, cli_option(cli, "half_life", "recency"), cli_option(cli, "field", "recency-field"));
    if (weight != NULL) {
        json_key(w, "weight");
        put_weight(w, slice_from_str(weight));
    }
    json_end_object(w);
}

static void put_tuning(struct json_writer *w, const void *arg)
{
    const struct cli *cli = arg;
    /* These are a list with commas, as zones are. */
    const char *fields = config_string(cli->options, "show-metadata");
    JSON_ADD(w, cli_option(cli, "rerank_depth", "rerank-depth"),
             cli_option(cli, "per_document", "per-document"),
             KV_IF(fields != NULL, KV_BY("show_metadata", cli_put_zones, fields)));
    put_recency(w, cli);
    const char *at = config_string(cli->options, "weights");
    if (at == NULL) {
        return;
    }
    json_open_object(w, "weights");
    for (; *at != '\0'; at += strspn(at, ", ")) {
        const size_t name_len = strcspn(at, "=,");
        const char *value = at + name_len + (at[name_len] == '=');
        json_key_slice(w, slice_make(at, name_len));
        at = value + strcspn(value, ",");
        put_weight(w, slice_make(value, (size_t)(at - value)));
    }
    json_end_object(w);
}

struct json_kv search_tuning(const struct cli *cli)
{
    return KV_BY(NULL, put_tuning, cli);
}

struct search_call search_call_of(struct cli *cli, const char *route)
{
    return (struct search_call){ .cli = cli,
                                 .route = route,
                                 .highlights = terminal_is(stdout) && !cli_wants_json(cli) };
}

int search_call_send(struct search_call *call, const struct json_kv *body, struct cli_reply *reply)
{
    /* The body may borrow from the last reply. */
    SCOPED(cli_reply_release) struct cli_reply last = { .doc = TAKE(reply->doc) };
    struct errbuf why = { 0 };
    const enum shoal_err rc = cli_fetch(
        call->cli, call->route,
        JSON_KVS(KV_IF(call->highlights, KV_BOOL("highlight", true)), cli_members(body)), reply,
        &why);
    return cli_report(rc, &why);
}

void search_call_warn(struct search_call *call, const struct cli_reply *reply)
{
    const struct slice warning = cli_text(json_root(reply->doc), "warning", "");
    const uint64_t hash = hash64(warning.data, warning.len);
    if (warning.len > 0 && hash != call->warned) {
        call->warned = hash;
        (void)fflush(stdout);
        cli_notef("%.*s", (int)warning.len, warning.data);
    }
}

/* Scripts read this table. */
static int print_passages(struct json_value list)
{
    static const struct table_column columns[] = { { .heading = "FITS" },
                                                   { .heading = "DOCUMENT" },
                                                   { .heading = "SECTION" },
                                                   { .heading = "TEXT" } };
    struct cli_table t = TABLE_OF(columns);
    CLI_EACH (v, list, "") {
        SCOPED(buf_release) struct buf cited = buf_make(ANSWER_BYTES_MAX);
        /* How likely it answers, in the place of a score that means something to experts. */
        table_printf(&t, "%3.0f %%", 100 * cli_number(v, "relevance"));
        cite_append_place(v, json_u64_or(v, "line", 0), &cited);
        table_put(&t, buf_slice(&cited));
        table_put(&t, cli_text(v, "section", ""));
        buf_reset(&cited);
        cite_append_address(v, json_u64_or(v, "line", 0), &cited);
        table_put_with(&t, cli_text(v, "text", ""), buf_slice(&cited));
    }
    return table_print(&t);
}

static int show_passages(struct json_value list, bool shows_weak)
{
    SCOPED(arena_release) struct arena arena = arena_make(HIT_DISPLAY_BYTES_MAX);
    struct shown_hits hits;
    size_t weak = 0;
    CLI_TRY(cli_report(hit_display_read(list, &arena, &hits), NULL));
    for (size_t i = 0; i < hits.len; i++) {
        if (!shows_weak && i >= HITS_ALWAYS_SHOWN &&
            hit_text_is_weak(cli_number(hits.list[i].place, "relevance"),
                             cli_number(hits.list[0].place, "relevance"))) {
            weak++;
            continue;
        }
        (void)fputs(i > 0 ? "\n" : "", stdout);
        CLI_TRY(cli_report(hit_display_print(&hits.list[i], "", &arena), NULL));
    }
    if (weak > 0) {
        (void)fflush(stdout);
        cli_notef("%zu weak hit%s left out; --limit %zu shows all", weak,
                  weak == 1 ? " is" : "s are", hits.len);
    }
    return CLI_OK;
}

/* Nothing but the context goes into a pipe, which may lead to a prompt. */
static int print_context(struct cli *cli, struct slice text)
{
    (void)fwrite(text.data, 1, text.len, stdout);
    if (text.len == 0) {
        cli_note("the context is empty");
        cli_hint_if_empty(cli);
    }
    return CLI_OK;
}

static int print_answer(struct cli *cli, struct json_value result)
{
    struct json_value list;
    if (cli_wants_json(cli)) {
        return cli_print_json(result);
    }
    struct slice context;
    if (json_get_string(result, "text", &context)) {
        return print_context(cli, context);
    }
    if (!json_get(result, "passages", &list)) {
        return cli_fail("the server's answer has no passages");
    }
    if (json_len(list) == 0) {
        printf("Nothing found.\n");
        cli_hint_if_empty(cli);
        return CLI_OK;
    }
    if (terminal_is(stdout)) {
        return show_passages(list, config_is_set(cli->options, "limit"));
    }
    return print_passages(list);
}

/* Returns whether the words have found nothing, while some passages still lack their vectors. */
static bool needs_vectors(struct json_value result)
{
    struct json_value v;
    return json_get(result, "passages", &v) && json_len(v) == 0 &&
           cli_number(result, "backlog.pending") > 0;
}

static int search(struct search_call *call, const struct json_kv *query)
{
    struct cli *cli = call->cli;
    SCOPED(cli_reply_release) struct cli_reply reply = { 0 };
    const struct json_kv *body = JSON_KVS(cli_members(query), cli_shard_key(cli), cli_filter(cli));
    CLI_TRY(search_call_send(call, body, &reply));
    if (cli->folder != NULL && needs_vectors(reply.result)) {
        CLI_TRY(cli_refresh(cli, &(struct folder_wait){ .wants_vectors = true }));
        CLI_TRY(search_call_send(call, body, &reply));
    }
    const int code = print_answer(cli, reply.result);
    search_call_warn(call, &reply);
    cli_hint_missing_shards(json_root(reply.doc));
    if (json_is_true(reply.result, "truncated")) {
        fprintf(stderr, "shoal: the text is too long for the embedder, which has cut it\n");
    }
    return code;
}

static int run_search(struct cli *cli)
{
    const char *vector = config_string(cli->options, "vector");
    if (cli->words_len != (vector != NULL ? 1 : 2)) {
        return cli_usage("search NAME TEXT, or shoal search NAME --vector JSON");
    }
    CLI_TRY(cli_refresh(cli, NULL));
    if (vector != NULL) {
        return nearest_search(cli);
    }
    struct search_call call = search_call_of(cli, CLI_POST("/search{consistency}{partial}"));
    return search(&call, JSON_KVS(KV("text", cli->words[1]), nearest_limit(cli),
                                  cli_option(cli, "rerank", "rerank"), search_tuning(cli)));
}

static const struct cli_form forms[] = {
    { "search FOLDER TEXT", .help = "finds the most relevant passages of a folder" },
    { "search NAME TEXT", .help = "finds the most relevant passages of a collection" },
    { NEAREST_FORM },
    { 0 },
};

const struct cli_command cli_search_command = {
    .name = "search",
    .run = run_search,
    .forms = { forms },
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};

static int run_context(struct cli *cli)
{
    struct search_call call = { .cli = cli, .route = CLI_POST("/context{consistency}{partial}") };
    if (cli->words_len != 2) {
        return cli_usage("context NAME TEXT [--max-tokens N]");
    }
    CLI_TRY(cli_refresh(cli, NULL));
    return search(&call,
                  JSON_KVS(KV("text", cli->words[1]), cli_option(cli, "max_tokens", "max-tokens"),
                           cli_option(cli, "limit", "limit"), cli_option(cli, "rerank", "rerank"),
                           search_tuning(cli)));
}

static const struct cli_form context_forms[] = {
    { "context FOLDER TEXT", .help = "prints the best passages of a folder, for a prompt" },
    { "context NAME TEXT", .help = "prints those of a collection" },
    { 0 },
};

const struct cli_command cli_context_command = {
    .name = "context",
    .run = run_context,
    .forms = { context_forms },
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
