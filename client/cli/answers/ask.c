/* shoal ask */
#include "client/cli/answers/ask.h"

#include "base/mem.h"
#include "base/scan.h"
#include "client/cli/core/command.h"
#include "client/cli/core/hints.h"
#include "client/cli/display/answer_display.h"
#include "client/cli/display/cite.h"
#include "client/cli/display/hit_display.h"
#include "client/cli/documents/search.h"
#include "client/cli/folders/refresh.h"
#include "text/clean.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define BODY_MAX (1u << 20)
#define SOURCES_MAX 3
#define LABEL_MAX 32
#define VERDICT_MAX 128
/* The process of the folders has this one worker, whose name tells a user nothing. */
#define FOLDER_WORKER "folder-generator"

enum shoal_err ask_send(const struct cli *cli, const struct json_kv *question,
                        bool (*event)(void *arg, const char *json), void *arg, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(CLI_BODY_MAX);
    char text[SHOAL_WHY_MAX];
    TRY(JSON_BUILD(&body, cli_members(question), cli_option(cli, "limit", "limit"),
                   cli_option(cli, "instructions", "instructions"),
                   cli_option(cli, "effort", "effort"), search_tuning(cli), cli_shard_key(cli),
                   cli_filter(cli)));
    TRY_ALLOC(buf_cstr(&body));
    const uint32_t flags = (config_bool(cli->options, "trace") ? SHOAL_ASK_TRACE : 0U) |
                           (config_is_set(cli->options, "timeout") ? SHOAL_ASK_DEADLINE : 0U);
    const int status = shoal_ask(cli->db, cli->words[0], body.data, flags, event, arg, text);
    return status == SHOAL_E_OK ? SHOAL_OK : err_set(why, (enum shoal_err)status, "%s", text);
}

/* --- citations -------------------------------------------------------------------------------- */

struct printed_answer {
    struct ask_outcome *outcome;
    bool json;
    bool is_terminal;
    bool is_verbose; /* as for scripts: with the confidence and all sources */
    bool has_timings;
    bool is_unsure; /* The text is an unverified quote or refers to the sources. */
    bool is_folder;
    bool has_passages;
    bool is_held;              /* The text waits for the verdict, which decides on the layout. */
    bool in_line;              /* In a pipe, the answer's text has not ended its line. */
    bool is_done[SOURCES_MAX]; /* The source has been shown, or is left out. */
    bool is_cited[SOURCES_MAX];
    struct arena arena;
    struct json_doc *found[2]; /* the events that have brought passages */
    struct json_doc *cited;    /* that of the citations, while they wait for the verdict */
    struct shown_hits passages, sources;
    struct answer_display screen;
    struct buf said;  /* the answer's text */
    struct buf shown; /* all text on the terminal, as hit_display_omit needs it */
    enum shoal_err rc;
};

static void keep_error(struct printed_answer *a, enum shoal_err rc)
{
    a->rc = a->rc == SHOAL_OK ? rc : a->rc;
}

/* Scripts read this form. The title stands once: the section's path may begin with it. */
static void print_for_pipe(struct printed_answer *a, const struct shown_hit *hit, const char *label)
{
    const struct json_value v = hit->place;
    const uint64_t line = hit_text_first_line(&hit->text);
    const struct slice title = cli_text(v, "title", "");
    const struct slice section = cli_text(v, "section", "");
    SCOPED(buf_release) struct buf place = buf_make(BODY_MAX);
    (void)fputs(label, stdout);
    if (section.len < title.len || !slice_equal(title, slice_make(section.data, title.len))) {
        cli_print(v, "{title}[{section:if}, ]");
    }
    cli_put_line(section);
    cite_append_place(v, line, &place);
    cite_append_address(v, line, &place);
    printf("  (score %.3f)\n    %s\n", cli_number(v, "score"),
           buf_cstr(&place) != NULL ? place.data : "");
    keep_error(a, place.failed);
    cli_print(v, "[    \"{quote}\"\n]");
}

/* A terminal gets only what it does not show yet. If that is nothing, the hit is left out with the
 * text `before` it, or just named if that is NULL. Returns whether it was printed. */
static bool print_hit(struct printed_answer *a, struct shown_hit hit, const char *before,
                      const char *label)
{
    hit.hides_fit = !a->is_verbose;
    keep_error(a, a->is_terminal ? hit_display_omit(&hit, &a->shown, &a->arena) : SHOAL_OK);
    if (hit.is_repeat && before != NULL) {
        return false;
    }
    (void)fputs(before == NULL ? "" : before, stdout);
    if (a->is_terminal) {
        keep_error(a, hit_display_print(&hit, label, &a->arena));
    } else {
        print_for_pipe(a, &hit, label);
    }
    return true;
}

/* Prints a citation under the number that the answer's text refers to. */
static void print_citation(struct printed_answer *a, struct json_value v)
{
    const uint64_t number = json_u64_or(v, "number", 0);
    const bool is_known = number > 0 && number <= a->passages.len;
    struct shown_hit hit = is_known ? a->passages.list[number - 1] : (struct shown_hit){ 0 };
    char label[LABEL_MAX];
    (void)snprintf(label, sizeof(label), "[%" PRIu64 "] ", number);
    hit.text.piece = cli_text(v, "quote", "");
    hit.text.line = json_u64_or(v, "line", 0);
    hit.text.said = buf_slice(&a->said);
    hit.page = json_u64_or(v, "page", 0);
    hit.place = v;
    for (size_t i = 0; i < a->sources.len && i < SOURCES_MAX; i++) {
        if (slice_equal(cli_text(a->sources.list[i].place, "id", ""), cli_text(v, "id", ""))) {
            a->is_cited[i] = true;
            /* A pipe gets each source once. The text around an unsure quote may have the answer. */
            a->is_done[i] |= !a->is_terminal;
            hit = !a->is_terminal && a->is_unsure ? a->sources.list[i] : hit;
        }
    }
    (void)print_hit(a, hit, NULL, label);
}

static void print_citations(struct printed_answer *a, struct json_value v)
{
    cli_print(v, "[{citations:if}\n]");
    CLI_EACH (citation, v, "citations") {
        if (!json_is_true(citation, "uncited")) {
            print_citation(a, citation);
        }
    }
}

/* Sources have no number, so that neither people nor scripts take them for citations. */
static void print_sources(struct printed_answer *a, const char *heading)
{
    for (size_t i = 0; i < a->sources.len && i < SOURCES_MAX; i++) {
        if (!a->is_done[i] &&
            print_hit(a, a->sources.list[i], heading, a->is_terminal ? "" : "- ")) {
            heading = a->is_terminal ? "\n" : "";
        }
        a->is_done[i] = true;
    }
}

/* Without the model's answer, the rest of the context is shown. */
static void print_context(struct printed_answer *a)
{
    const char *before = "\nFurther passages:\n";
    for (size_t i = 0; i < a->passages.len; i++) {
        bool is_source = false;
        for (size_t k = 0; k < a->sources.len; k++) {
            is_source |= slice_equal(cli_text(a->sources.list[k].place, "id", ""),
                                     cli_text(a->passages.list[i].place, "id", ""));
        }
        if (is_source) {
            continue;
        }
        if (a->is_terminal) {
            before = print_hit(a, a->passages.list[i], before, "") ? "\n" : before;
        } else {
            (void)print_hit(a, a->passages.list[i], "", "- ");
            cli_print(a->passages.list[i].place, "[{quote}|    \"{text}\"\n]");
        }
    }
}

/* Beside an answer, people get only the sources that add to it, as in chats and MCP. */
static void skip_needless_sources(struct printed_answer *a, bool is_verified)
{
    for (size_t i = 0; i < a->sources.len && i < SOURCES_MAX; i++) {
        a->is_done[i] |= (is_verified && a->is_cited[i]) ||
                         hit_text_is_weak(cli_number(a->sources.list[i].place, "relevance"),
                                          cli_number(a->sources.list[0].place, "relevance"));
    }
}

/* --- the end of an answer --------------------------------------------------------------------- */

static void print_remark(const char *text)
{
    printf("    ");
    (void)display_wrap(
        &(struct display_text){ .text = slice_from_str(text), .style = STYLE_WARNING }, 4, 4);
    printf("\n");
}

/* A verified answer needs no remark. */
static void print_verdict(struct printed_answer *a, struct json_value v)
{
    char text[VERDICT_MAX] = "";
    if (json_has_string(v, "verdict", "unverified")) {
        (void)snprintf(text, sizeof(text),
                       a->is_verbose
                           ? "not verified (confidence %.2f): check it against the documents"
                           : "not verified: check it against the documents",
                       cli_number(v, "confidence"));
    } else if (json_has_string(v, "verdict", "conflicting")) {
        (void)snprintf(text, sizeof(text), "the documents disagree");
    }
    if (text[0] != '\0') {
        print_remark(text);
    }
}

static void print_trace(struct json_value v)
{
    struct json_value steps;
    if (!json_get(v, "trace", &steps)) {
        return;
    }
    printf("\n");
    CLI_EACH (step, steps, "") {
        printf("%8.1f ms  ", cli_number(step, "ms"));
        cli_print(step, "{step}: {detail}\n");
    }
    cli_print(v, "{verdict} after the step {step}, confidence {confidence:.2f}\n");
}

/* People are told of a model that has not written the answer only if it has cost something. */
static void print_writer(const struct printed_answer *a, struct json_value v)
{
    if (cli_text(v, "model", "").len == 0 ||
        (!a->is_verbose && !json_is_true(v, "generated") && cli_number(v, "cost") == 0)) {
        return;
    }
    display_style(STYLE_DIM);
    cli_print(v, "    [{generated}written by|from the documents, after asking] {model}");
    if (!a->is_terminal || !a->is_folder || !json_has_string(v, "place", FOLDER_WORKER)) {
        cli_print(v, " at {place|?}");
    }
    cli_print(v, "[, for {cost:.6f}]");
    display_style(STYLE_PLAIN);
    printf("\n");
}

static void print_timings(struct json_value v)
{
    struct json_value t;
    if (!json_get(v, "timings", &t)) {
        return;
    }
    display_style(STYLE_DIM);
    cli_print(t, "    embed {embed_ms:.1f} ms, search {search_ms:.1f} ms");
    const char *before = " (shards";
    CLI_EACH (shard, t, "shards") {
        printf("%s %.0f: %.1f ms", before, cli_number(shard, "shard"), cli_number(shard, "ms"));
        before = ",";
    }
    cli_print(t,
              "[{shards:if})], merge {merge_ms:.2f} ms, prompt {prompt_ms:.1f} ms, first token "
              "{first_token_ms:n} ms[, {tokens:n} token{tokens:s} at {tokens_per_second:.1f}/s]");
    display_style(STYLE_PLAIN);
    printf("\n");
}

static void print_note(struct json_value v, const char *template)
{
    SCOPED(buf_release) struct buf line = buf_make(BODY_MAX);
    cli_format(&line, v, template);
    fflush(stdout);
    cli_note(buf_cstr(&line) != NULL ? line.data : err_text(line.failed));
}

/* --- events ----------------------------------------------------------------------------------- */

static void end_text(struct printed_answer *a)
{
    keep_error(a, answer_display_end(&a->screen));
    (void)fputs(a->in_line ? "\n" : "", stdout);
    a->in_line = false;
}

static void print_cited(struct printed_answer *a, struct json_value citations)
{
    end_text(a);
    clean_next_line(buf_slice(&a->said), &a->shown);
    print_citations(a, citations);
}

static void print_held(struct printed_answer *a)
{
    if (a->is_held) {
        a->is_held = false;
        answer_display_put(&a->screen, buf_slice(&a->said));
        if (a->cited != NULL) {
            print_cited(a, json_root(a->cited));
        }
    }
    end_text(a);
}

/* Returns the end of the answer's text, which has its notes. */
static struct slice notes_of(const struct printed_answer *a, struct json_value done)
{
    size_t len = 0;
    CLI_EACH (note, done, "notes") {
        len += strlen("\n\n") + cli_text(note, "", "").len;
    }
    return line_from(buf_slice(&a->said), len < a->said.len ? a->said.len - len : 0);
}

/* The best passages are those that the reader has quoted, or else the first hit. */
static void print_best_passages(struct printed_answer *a, struct json_value done)
{
    const char *before = "";
    CLI_EACH (sentence, json_root(a->cited), "sentences") {
        const uint64_t number = json_u64_or(sentence, "passage", 0);
        if (number == 0 || number > a->passages.len) {
            continue;
        }
        struct shown_hit quoted = a->passages.list[number - 1];
        char label[LABEL_MAX];
        (void)snprintf(label, sizeof(label), "[%" PRIu64 "] ", number);
        for (const struct shown_hit *s = a->sources.list; s < a->sources.list + a->sources.len;
             s++) {
            if (slice_equal(cli_text(s->place, "id", ""), cli_text(quoted.place, "id", "")) &&
                print_hit(a, *s, before, label)) {
                before = "\n";
            }
        }
        quoted.text.piece = cli_text(sentence, "quote", "");
        before = print_hit(a, quoted, before, label) ? "\n" : before;
    }
    if (json_is_true(done, "abstained")) {
        (void)print_hit(a, a->sources.list[0], "", "");
    }
}

/* Of the text there remain the reason for a failure, and the notes. */
static void print_unsure(struct printed_answer *a, struct json_value done)
{
    const struct slice text = buf_slice(&a->said);
    const bool has_reason = json_is_true(done, "abstained") && !json_is_true(done, "unsure");
    const struct slice rest = line_strip(has_reason ? text : notes_of(a, done), "\n");
    char remark[VERDICT_MAX];
    (void)snprintf(remark, sizeof(remark),
                   a->is_verbose ? "(best match, not a verified answer; confidence %.2f)"
                                 : "(best match, not a verified answer)",
                   cli_number(done, "confidence"));
    a->is_held = false;
    if (a->is_done[0]) { /* The sources were shown while a model worked. */
        print_remark("(no answer was confirmed; the sources above may have one)");
    } else {
        print_best_passages(a, done);
        print_remark(remark);
    }
    if (rest.len > 0) {
        a->screen.is_past_lead = true;
        putchar('\n');
        answer_display_put(&a->screen, rest);
        end_text(a);
    }
}

static void print_end(struct printed_answer *a, struct json_value v)
{
    const struct slice warning = cli_text(v, "warning", "");
    const bool leads_with_passage = a->is_held && a->cited != NULL &&
                                    (json_is_true(v, "abstained") || json_is_true(v, "unsure"));
    a->is_unsure = json_is_true(v, "unsure");
    if (!a->is_terminal && a->cited != NULL) {
        print_cited(a, json_root(a->cited));
    }
    if (leads_with_passage) {
        print_unsure(a, v);
    } else {
        print_held(a);
        print_verdict(a, v);
    }
    print_writer(a, v);
    if (!a->is_verbose && !leads_with_passage && !json_is_true(v, "abstained")) {
        skip_needless_sources(a, json_has_string(v, "verdict", "verified"));
    }
    print_sources(a, leads_with_passage ? "\nOther sources:\n" : "\nSources:\n");
    if (a->found[1] != NULL && json_is_true(v, "abstained")) {
        print_context(a);
    }
    if (a->has_timings) {
        print_timings(v);
    }
    print_trace(v);
    if (warning.len > 0) {
        (void)fflush(stdout);
        cli_notef("%.*s", (int)warning.len, warning.data);
    }
}

static void print_event(struct printed_answer *a, struct json_value v)
{
    const struct slice type = cli_text(v, "type", "");
    if (slice_is(type, "token") && a->is_terminal) {
        const struct slice text = cli_text(v, "text", "");
        a->is_held |= a->said.len == 0 && a->sources.len > 0 && json_is_true(v, "unsure");
        keep_error(a, buf_append_slice(&a->said, text));
        answer_display_put(&a->screen, a->is_held ? SLICE_LIT("") : text);
    } else if (slice_is(type, "token")) {
        cli_put(cli_text(v, "text", ""));
        a->in_line = true;
    } else if (slice_is(type, "step")) {
        print_note(v, "{tool}: {detail}");
    } else if (slice_is(type, "citations") && !a->is_held && a->is_terminal) {
        print_cited(a, v);
    } else if (slice_is(type, "done")) {
        print_end(a, v);
        cli_hint_missing_shards(v);
    }
}

/* The first event has passages, and that of the citations may have others in their place. */
static void take_passages(struct printed_answer *a, struct json_value v, struct json_value passages)
{
    struct json_value sources;
    keep_error(a, hit_display_read(passages, &a->arena, &a->passages));
    for (size_t i = 0; i < a->passages.len; i++) {
        answer_display_learn(&a->screen, &a->passages.list[i].text.blocks);
    }
    if (json_get(v, "sources", &sources)) {
        keep_error(a, hit_display_read(sources, &a->arena, &a->sources));
        a->is_held = a->is_terminal && a->sources.len > 0 && !json_is_true(v, "writing");
    }
    if (a->is_terminal && json_is_true(v, "writing")) { /* People read them while they wait. */
        print_sources(a, "Sources:\n");
        (void)fputs("\n", stdout);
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
    keep_error(a, json_parse(slice_from_str(json), &doc, NULL));
    if (doc == NULL) {
        return false;
    }
    const struct json_value v = json_root(doc);
    const bool has_passages = json_get(v, "passages", &passages) && json_len(passages) > 0;
    const bool is_kept = has_passages && !a->json && a->found[1] == NULL;
    a->has_passages |= has_passages;
    if (is_kept) {
        a->found[a->found[0] != NULL] = doc;
        take_passages(a, v, passages);
    }
    if (json_has_string(v, "type", "done") && a->outcome->answer == NULL) {
        const struct slice text = cli_text(v, "answer", "");
        a->outcome->answer = mem_strndup(text.data, text.len);
    }
    if (!a->json) {
        print_event(a, v);
    } else if (!a->is_terminal) {
        printf("%s\n", json);
    } else if (cli_print_json(v) != CLI_OK) {
        keep_error(a, SHOAL_ENOMEM);
    }
    fflush(stdout);
    if ((a->is_held || !a->is_terminal) && a->cited == NULL &&
        json_has_string(v, "type", "citations")) {
        a->cited = doc;
    } else if (!is_kept) {
        json_free(doc);
    }
    return true;
}

int ask_print(struct cli *cli, struct json_kv question, struct ask_outcome *outcome)
{
    struct errbuf why = { 0 };
    struct printed_answer a = {
        .outcome = outcome,
        .json = cli_wants_json(cli),
        .is_terminal = terminal_is(stdout),
        .is_verbose = config_bool(cli->options, "verbose") || !terminal_is(stdout),
        .has_timings = config_bool(cli->options, "verbose"),
        .is_folder = cli->folder != NULL,
    };
    arena_init(&a.arena, HIT_DISPLAY_BYTES_MAX);
    buf_init(&a.said, HIT_DISPLAY_BYTES_MAX);
    buf_init(&a.shown, HIT_DISPLAY_BYTES_MAX);
    answer_display_init(&a.screen, &a.arena);
    enum shoal_err rc = ask_send(
        cli, JSON_KVS(KV_IF(!a.json, KV_BOOL("highlight", true)), question), on_event, &a, &why);
    print_held(&a);
    if (a.rc != SHOAL_OK) {
        rc = err_set(&why, a.rc, "the answer cannot be printed: %s", err_text(a.rc));
    }
    if (rc == SHOAL_OK && !a.has_passages) {
        cli_hint_if_empty(cli);
    }
    answer_display_release(&a.screen);
    buf_release(&a.said);
    buf_release(&a.shown);
    arena_release(&a.arena);
    json_free(a.cited == a.found[0] || a.cited == a.found[1] ? NULL : a.cited);
    json_free(a.found[0]);
    json_free(a.found[1]);
    return cli_report(rc, &why);
}

static int run_ask(struct cli *cli)
{
    struct ask_outcome outcome = { .answer = NULL };
    CLI_TRY(cli_refresh(cli, &(struct folder_wait){ .wants_vectors = true }));
    const int code = ask_print(cli, KV("question", cli->words[1]), &outcome);
    mem_free(outcome.answer);
    return code;
}

static const struct cli_form forms[] = {
    { "ask FOLDER QUESTION", "answers from a folder, such as ./notes, with citations",
      .run = run_ask },
    { "ask NAME QUESTION", "answers from the documents of a collection", .run = run_ask },
    { 0 },
};

const struct cli_command cli_ask_command = {
    .name = "ask",
    .forms = { forms },
    .usage = "ask NAME QUESTION, or shoal ask FOLDER QUESTION",
    .name_at = 1,
    .takes_text = true,
    .takes_folder = true,
};
