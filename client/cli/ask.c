/* shoal ask */
#include "client/cli/ask.h"

#include "client/cli/cite.h"

#include <stdio.h>
#include <string.h>

#define BODY_MAX (1u << 20)

enum shoal_err ask_send(const struct cli *cli, struct json_writer *request,
                        bool (*event)(void *arg, const char *json), void *arg, struct errbuf *why)
{
    json_member_u64(request, "limit", config_u64(cli->options, "limit"));
    if (config_is_set(cli->options, "effort")) { /* An earlier server would refuse it. */
        json_member_str(request, "effort", config_string(cli->options, "effort"));
    }
    cli_put_shard_key(request, cli);
    json_end_object(request);
    const char *body = buf_cstr(request->out);
    if (body == NULL) {
        return request->out->failed;
    }
    char text[SHOAL_WHY_MAX];
    const int status = config_bool(cli->options, "trace")
                           ? shoal_ask_traced(cli->db, cli->words[0], body, event, arg, text)
                           : shoal_ask(cli->db, cli->words[0], body, event, arg, text);
    return status == SHOAL_E_OK ? SHOAL_OK : err_set(why, (enum shoal_err)status, "%s", text);
}

/* The title once: where it is also the first heading, the section's path begins with it. */
static void print_place(struct slice title, struct slice section)
{
    const bool said = section.len >= title.len &&
                      slice_equal(title, slice_make(section.data, title.len));
    if (!said) {
        cli_put_line(title);
        printf("%s", section.len > 0 ? ", " : "");
    }
    cli_put_line(section);
}

/* As a citation: the number is what the answer's text refers to. */
static void print_passage(struct json_value v)
{
    const struct slice quote = cli_text(v, "quote", "");
    printf("[%.0f] ", cli_number(v, "number"));
    print_place(cli_text(v, "title", ""), cli_text(v, "section", ""));
    printf("  (score %.3f)\n    ", cli_number(v, "score"));
    cite_put(v);
    printf("\n");
    if (quote.len > 0) {
        printf("    \"");
        cli_put_line(quote);
        printf("\"\n");
    }
}

struct printed_answer {
    bool json;
    bool in_line; /* the answer's text has not ended its line */
};

static void end_line(struct printed_answer *a)
{
    if (a->in_line) {
        printf("\n");
        a->in_line = false;
    }
}

static void print_citations(struct json_value v)
{
    struct json_value list;
    struct json_value c;
    if (json_get(v, "citations", &list) && json_len(list) > 0) {
        printf("\n");
        for (struct json_iter it = json_iter(list); json_next(&it, NULL, &c);) {
            print_passage(c);
        }
    }
}

/* A verified answer needs no remark. */
static void print_verdict(struct json_value v)
{
    struct json_value nearest;
    if (json_has_string(v, "verdict", "unverified")) {
        printf("    not verified (confidence %.2f): check it against the documents\n",
               cli_number(v, "confidence"));
    } else if (json_has_string(v, "verdict", "conflicting")) {
        printf("    the documents disagree\n");
    } else if (json_get(v, "nearest", &nearest)) {
        printf("\nThe nearest passage:\n");
        print_passage(nearest);
    }
}

static void print_trace(struct json_value v)
{
    struct json_value steps;
    struct json_value step;
    if (!json_get(v, "trace", &steps)) {
        return;
    }
    printf("\n");
    for (struct json_iter it = json_iter(steps); json_next(&it, NULL, &step);) {
        printf("%8.1f ms  ", cli_number(step, "ms"));
        cli_put_line(cli_text(step, "step", ""));
        printf(": ");
        cli_put_line(cli_text(step, "detail", ""));
        printf("\n");
    }
    cli_put_line(cli_text(v, "verdict", ""));
    printf(" after the step ");
    cli_put_line(cli_text(v, "step", ""));
    printf(", confidence %.2f\n", cli_number(v, "confidence"));
}

static void print_writer(struct json_value v)
{
    if (cli_text(v, "model", "").len == 0) {
        return;
    }
    printf(json_is_true(v, "generated") ? "    written by "
                                        : "    from the documents, after asking ");
    cli_put_line(cli_text(v, "model", ""));
    printf(" at ");
    cli_put_line(cli_text(v, "place", "?"));
    printf("\n");
}

static void print_timings(struct json_value v)
{
    struct json_value t;
    struct json_value shards;
    struct json_value s;
    if (!json_get(v, "timings", &t)) {
        return;
    }
    printf("    embed %.1f ms, search %.1f ms", cli_number(t, "embed_ms"),
           cli_number(t, "search_ms"));
    if (json_get(t, "shards", &shards) && json_len(shards) > 0) {
        const char *before = " (shards";
        for (struct json_iter it = json_iter(shards); json_next(&it, NULL, &s);) {
            printf("%s %.0f: %.1f ms", before, cli_number(s, "shard"), cli_number(s, "ms"));
            before = ",";
        }
        printf(")");
    }
    printf(", merge %.2f ms, prompt %.1f ms, first token %.0f ms", cli_number(t, "merge_ms"),
           cli_number(t, "prompt_ms"), cli_number(t, "first_token_ms"));
    if (cli_number(t, "tokens") > 0) { /* a model wrote it */
        printf(", %.0f tokens at %.1f/s", cli_number(t, "tokens"),
               cli_number(t, "tokens_per_second"));
    }
    printf("\n");
}

static bool on_event(void *arg, const char *json)
{
    struct printed_answer *a = arg;
    struct json_doc *doc = NULL;
    if (a->json) {
        printf("%s\n", json);
        fflush(stdout);
    }
    if (json_parse(slice_from_str(json), &doc, NULL) != SHOAL_OK) {
        return true;
    }
    struct json_value v = json_root(doc);
    struct slice type = cli_text(v, "type", "");
    if (!a->json && slice_is(type, "token")) {
        cli_put(cli_text(v, "text", ""));
        fflush(stdout);
        a->in_line = true;
    } else if (!a->json && slice_is(type, "citations")) {
        end_line(a);
        print_citations(v);
    } else if (!a->json && slice_is(type, "done")) {
        end_line(a);
        print_verdict(v);
        print_writer(v);
        print_timings(v);
        print_trace(v);
    }
    json_free(doc);
    return true;
}

static int run_ask(struct cli *cli)
{
    if (cli->words_len != 2) {
        return cli_usage("ask NAME QUESTION");
    }
    struct errbuf why = { 0 };
    struct json_writer w;
    struct buf body;
    struct printed_answer a = { .json = config_bool(cli->options, "json") };
    json_begin_body(&w, &body, BODY_MAX);
    json_member_str(&w, "question", cli->words[1]);
    const enum shoal_err rc = ask_send(cli, &w, on_event, &a, &why);
    buf_release(&body);
    end_line(&a);
    return rc == SHOAL_OK ? CLI_OK : cli_fail(err_why(&why, rc));
}

static const struct command_usage usages[] = {
    { "ask NAME QUESTION", "answers from the documents, with citations" },
};

const struct cli_command cli_ask_command = {
    .name = "ask",
    .run = run_ask,
    COMMAND_USAGES(usages),
    .name_at = 1,
    .takes_text = true,
};
