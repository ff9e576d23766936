/* shoal ask */
#include "client/cli/ask.h"

#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/cite.h"
#include "client/cli/search.h"
#include "client/cli/terminal.h"

#include <stdio.h>
#include <string.h>

#define BODY_MAX (1u << 20)
/* Less would show as 0 %. Such a passage is cited for another reason, as the rows of a sum are. */
#define FIT_SHOWN_ABOVE 0.005
#define QUOTE_LEAD "\n\nThe documents say: \"" /* The evidence behind an answer is not bold. */

enum shoal_err ask_send(const struct cli *cli, struct json_writer *request,
                        bool (*event)(void *arg, const char *json), void *arg, struct errbuf *why)
{
    if (config_is_set(cli->options, "limit")) {
        json_member_u64(request, "limit", config_u64(cli->options, "limit"));
    }
    if (config_is_set(cli->options, "instructions")) {
        json_member_str(request, "instructions", config_string(cli->options, "instructions"));
    }
    if (config_is_set(cli->options, "effort")) { /* An earlier server would refuse it. */
        json_member_str(request, "effort", config_string(cli->options, "effort"));
    }
    search_put_tuning(request, cli);
    cli_put_shard_key(request, cli);
    cli_put_filter(request, cli);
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

static void set_style(enum terminal_style style)
{
    fputs(terminal_style(stdout, style), stdout);
}

/* People get the link first, and the measure of fit that `shoal search` has. */
static void print_head(struct json_value v)
{
    struct slice title = cli_text(v, "title", "");
    const struct slice section = cli_text(v, "section", "");
    if (!terminal_is(stdout)) {
        print_place(title, section);
        printf("  (score %.3f)\n    ", cli_number(v, "score"));
        cite_put(v);
        return;
    }
    cite_put(v);
    set_style(STYLE_DIM);
    if (cli_number(v, "relevance") > FIT_SHOWN_ABOVE) {
        printf("  (fits %.0f %%)", 100 * cli_number(v, "relevance"));
    }
    /* The link has the file's name already. */
    const struct slice id = cli_text(v, "document", "");
    title.len = title.len <= id.len && slice_equal(line_from(id, id.len - title.len), title)
                    ? 0
                    : title.len;
    if (title.len + section.len > 0) {
        printf("\n    ");
        print_place(title, section);
    }
    set_style(STYLE_PLAIN);
}

/* As a citation: the number is what the answer's text refers to. */
static void print_passage(struct json_value v)
{
    const struct slice quote = cli_text(v, "quote", "");
    printf("[%.0f] ", cli_number(v, "number"));
    print_head(v);
    printf("\n");
    if (quote.len > 0) {
        printf("    \"");
        cli_put_line(quote);
        printf("\"\n");
    }
}

struct printed_answer {
    struct ask_outcome *outcome;
    bool json;
    bool is_verbose; /* as for scripts: with timings and confidence */
    bool has_passages;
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
            if (!json_is_true(c, "uncited")) {
                print_passage(c);
            }
        }
    }
}

/* A verified answer needs no remark. */
static void print_verdict(struct json_value v, bool is_verbose)
{
    struct json_value nearest;
    const char *warning = terminal_style(stdout, STYLE_WARNING);
    const char *plain = terminal_style(stdout, STYLE_PLAIN);
    if (json_has_string(v, "verdict", "unverified")) {
        printf("    %snot verified", warning);
        if (is_verbose) {
            printf(" (confidence %.2f)", cli_number(v, "confidence"));
        }
        printf(": check it against the documents%s\n", plain);
    } else if (json_has_string(v, "verdict", "conflicting")) {
        printf("    %sthe documents disagree%s\n", warning, plain);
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
    if (cli_number(v, "cost") > 0) {
        printf(", for %.6f", cli_number(v, "cost"));
    }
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
        printf(", %.0f token%s at %.1f/s", cli_number(t, "tokens"),
               terminal_plural(cli_number(t, "tokens")), cli_number(t, "tokens_per_second"));
    }
    printf("\n");
}

static void print_note(struct slice label, struct slice text)
{
    struct buf line;
    buf_init(&line, BODY_MAX);
    (void)buf_printf(&line, "%.*s: %.*s", (int)label.len, label.data, (int)text.len, text.data);
    fflush(stdout);
    cli_note(buf_cstr(&line) != NULL ? line.data : err_text(line.failed));
    buf_release(&line);
}

static void print_event(struct printed_answer *a, struct json_value v)
{
    const struct slice type = cli_text(v, "type", "");
    if (slice_is(type, "token")) {
        const struct slice text = cli_text(v, "text", "");
        const char *quote = memmem(text.data, text.len, QUOTE_LEAD, strlen(QUOTE_LEAD));
        const size_t own_len = quote == NULL ? text.len : (size_t)(quote - text.data);
        set_style(STYLE_BOLD);
        cli_put(slice_make(text.data, own_len));
        set_style(STYLE_PLAIN);
        cli_put(line_from(text, own_len));
        a->in_line = true;
    } else if (slice_is(type, "step")) {
        print_note(cli_text(v, "tool", ""), cli_text(v, "detail", ""));
    } else if (slice_is(type, "citations")) {
        end_line(a);
        print_citations(v);
    } else if (slice_is(type, "done")) {
        end_line(a);
        print_verdict(v, a->is_verbose);
        set_style(STYLE_DIM);
        print_writer(v);
        if (a->is_verbose) {
            print_timings(v);
        }
        set_style(STYLE_PLAIN);
        print_trace(v);
        if (cli_text(v, "hint", "").len > 0) {
            print_note(SLICE_LIT("hint"), cli_text(v, "hint", ""));
        }
    }
}

static bool on_event(void *arg, const char *json)
{
    struct printed_answer *a = arg;
    struct json_doc *doc = NULL;
    struct json_value passages;
    if (a->outcome->is_canceled != NULL && a->outcome->is_canceled(NULL)) {
        return false;
    }
    if (a->json) {
        printf("%s\n", json);
    }
    if (json_parse(slice_from_str(json), &doc, NULL) == SHOAL_OK) {
        const struct json_value v = json_root(doc);
        if (json_get(v, "passages", &passages) && json_len(passages) > 0) {
            a->has_passages = true;
        }
        if (json_has_string(v, "type", "done") && a->outcome->answer == NULL) {
            const struct slice text = cli_text(v, "answer", "");
            a->outcome->answer = mem_strndup(text.data, text.len);
        }
        if (!a->json) {
            print_event(a, v);
        }
    }
    fflush(stdout);
    json_free(doc);
    return true;
}

int ask_print(const struct cli *cli, struct json_writer *request, struct ask_outcome *outcome)
{
    struct errbuf why = { 0 };
    struct printed_answer a = {
        .outcome = outcome,
        .json = config_bool(cli->options, "json"),
        .is_verbose = config_bool(cli->options, "verbose") || !terminal_is(stdout),
    };
    const enum shoal_err rc = ask_send(cli, request, on_event, &a, &why);
    end_line(&a);
    if (rc == SHOAL_OK && !a.has_passages) {
        cli_hint_if_empty(cli);
    }
    return rc == SHOAL_OK ? CLI_OK : cli_fail(err_why(&why, rc));
}

static int run_ask(struct cli *cli)
{
    if (cli->words_len != 2) {
        return cli_usage("ask NAME QUESTION, or shoal ask FOLDER QUESTION");
    }
    struct json_writer w;
    struct buf body;
    struct ask_outcome outcome = { .answer = NULL };
    json_begin_body(&w, &body, BODY_MAX);
    json_member_str(&w, "question", cli->words[1]);
    int code = cli_refresh_to_ask(cli, cli->words[1], NULL);
    code = code == CLI_OK ? ask_print(cli, &w, &outcome) : code;
    mem_free(outcome.answer);
    buf_release(&body);
    return code;
}

static const struct command_usage usages[] = {
    { "ask FOLDER QUESTION", "answers from a folder, such as ./notes, with citations" },
    { "ask NAME QUESTION", "answers from the documents of a collection" },
};

const struct cli_command cli_ask_command = {
    .name = "ask",
    .run = run_ask,
    COMMAND_USAGES(usages),
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
