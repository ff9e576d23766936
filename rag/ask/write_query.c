/* Nothing checks that a query means what was asked. So it is shown with its result, and the answer
 * is not verified. */
#include "rag/ask/write_query.h"

#include "base/scan.h"
#include "base/scope.h"
#include "limit/budget.h"
#include "models/routing/alias_chat.h"
#include "rag/parts.h"
#include "rag/tables/sql.h"
#include "text/clean.h"

#define QUERY_TOKENS_MAX 160
#define ROWS_MAX 40
#define ROWS_TOKENS_MAX 4000
#define FENCE "```"
#define REFUSAL "NONE"
#define INSTRUCTION                                                                               \
    "Write one SQLite query that answers the question from the table. Use only its columns, and " \
    "spell values as the table does. Dates are ISO text. Reply with the query alone, or "         \
    "with " REFUSAL " if the table lacks what is asked."

struct query_writing {
    struct answer_run *run;
    struct buf reply;
};

/* Returns the first statement of a reply, which may be in a fence. *is_whole: it has ended. */
static struct slice statement_in(struct slice reply, bool *is_whole)
{
    struct slice text = line_trim(reply);
    char quote = 0;
    size_t len = 0;
    text = line_begins(text, FENCE) ? line_from(text, line_end(text, 0)) : text;
    if (line_begins(text, REFUSAL)) {
        *is_whole = true;
        return SLICE_LIT("");
    }
    for (; len < text.len && !line_begins(line_from(text, len), FENCE); len++) {
        const char c = text.data[len];
        if (quote == 0 && c == ';') {
            break;
        }
        if (c == '\'' || c == '"') {
            quote = (char)(quote == 0 ? c : quote == c ? 0 : quote);
        }
    }
    *is_whole = len < text.len;
    return line_trim(slice_make(text.data, len));
}

/* Models explain their query, so they are stopped behind it. */
static bool on_piece(void *arg, struct slice piece)
{
    struct query_writing *w = arg;
    bool is_whole = false;
    if (buf_append_slice(&w->reply, piece) != SHOAL_OK) {
        return false;
    }
    (void)statement_in(buf_slice(&w->reply), &is_whole);
    return !is_whole;
}

static bool is_gone(void *arg)
{
    return answer__is_gone(((struct query_writing *)arg)->run);
}

static enum shoal_err make_message(const struct answer_run *a, struct slice *out)
{
    struct buf text = buf_make(GENERATOR_PROMPT_BYTES_MAX);
    (void)buf_append_slice(&text, a->table.schema);
    (void)buf_append_str(&text, "\n\n");
    for (size_t i = 0; i < a->earlier.len; i++) {
        (void)buf_append_str(&text, "Earlier question: ");
        clean_line(a->earlier.list[i], &text);
        (void)buf_append_char(&text, '\n');
    }
    (void)buf_append_str(&text, "Question: ");
    (void)buf_append_slice(&text, a->question);
    return buf_keep(&text, a->ctx->arena, out);
}

/* *out is empty if the model has not written a statement to its end. */
static enum shoal_err ask_for_query(struct answer_run *a, const struct query_context *ctx,
                                    struct slice *out, struct errbuf *why)
{
    const struct ask_request *r = a->request;
    struct chat_message messages[] = { { SLICE_LIT("system"), .content = SLICE_LIT(INSTRUCTION) },
                                       { .role = SLICE_LIT("user") } };
    const struct generator_request chat = {
        .messages = messages,
        .messages_len = 2,
        .messages_constant = 1,
        .tenant = r->cache_key,
        .max_tokens = r->tokens_allowed < QUERY_TOKENS_MAX ? (uint32_t)r->tokens_allowed
                                                           : QUERY_TOKENS_MAX,
    };
    TRY(make_message(a, &messages[1].content));
    struct query_writing w = { a, buf_make(ANSWER_BYTES_MAX) };
    const struct generate_listener listener = { .piece = on_piece, .is_gone = is_gone, .arg = &w };
    struct generate_stats *g = &a->out->generation;
    const enum shoal_err rc = alias_chat(a->models, ctx, a->plan, &chat, &listener, g, why);
    bool is_whole = false;
    TRY(buf_keep(&w.reply, a->ctx->arena, out));
    *out = statement_in(*out, &is_whole);
    if (!is_whole) {
        out->len = strcmp(g->finish, "stop") == 0 ? out->len : 0;
        return rc;
    }
    memcpy(g->finish, "stop", sizeof("stop"));
    err_clear(why);
    return SHOAL_OK;
}

static enum shoal_err note_query(struct answer_run *a, struct slice query,
                                 const struct sql_result *result, bool is_cut)
{
    SCOPED(buf_release) struct buf note = buf_make(ANSWER_BYTES_MAX);
    SCOPED(json_free) struct json_doc *warnings = NULL;
    struct json_value v;
    struct slice text;
    TRY(json_parse(result->warnings, &warnings, NULL));
    (void)buf_append_str(&note, "(The language model wrote this query, which may not mean what you "
                                "asked: `");
    clean_line(query, &note);
    (void)buf_append_str(&note, "`");
    /* A follow-up has rightly dropped some words of the question before it. */
    const struct slice asked = a->request->question;
    if (a->table.word.len > 0 &&
        memmem(asked.data, asked.len, a->table.word.data, a->table.word.len) != NULL) {
        (void)buf_printf(&note, ". Check that it accounts for \"%.*s\"", (int)a->table.word.len,
                         a->table.word.data);
    }
    if (result->is_truncated || is_cut) {
        (void)buf_append_str(&note, ". This is only a part of its result");
    }
    for (struct json_iter it = json_iter(json_root(warnings)); json_next(&it, NULL, &v);) {
        if (json_string(v, &text)) {
            (void)buf_append_str(&note, ". Warning for ");
            clean_line(text, &note);
        }
    }
    (void)buf_append_str(&note, ".)");
    return buf_keep(&note, a->ctx->arena, &a->check_note);
}

/* Says the rows, which are the only one of the sources. */
static enum shoal_err say_rows(struct answer_run *a, const struct sources *s)
{
    struct answer *out = a->out;
    const struct slice rows = s->context.passages.list[0].text;
    TRY(answer__say(a, rows));
    out->sentences[out->sentences_len++] = (struct answer_sentence){
        .end = a->text.len, .cited = 1, .quote = rows, .mark = MARK_CALCULATED
    };
    out->is_generated = true;
    out->confidence = calibration.fitted.answer_min;
    return answer__say_between(a, SLICE_LIT(" [1]"), 1);
}

static enum shoal_err run_query(struct answer_run *a, struct slice query, struct sources *s,
                                struct errbuf *why)
{
    const struct table_scope scope = { a->collection, a->ctx, a->request->filter,
                                       rag_parts(a->gateway)->tables };
    SCOPED(buf_release) struct buf unread = buf_make(a->ctx->arena->max);
    struct sql_result result;
    const enum shoal_err rc = sql_run_on(&scope, a->table.series, query, ROWS_MAX, &result, why);
    (void)answer__trace(a, ANSWER_STEP_WRITE, "%s wrote the query: %.*s%s%s", a->writer.name,
                        (int)query.len, query.data, rc == SHOAL_OK ? "" : "; ",
                        rc == SHOAL_OK ? "" : err_why(why, rc));
    TRY(rc);
    sources_init(s, a, why);
    s->context.passages = *a->draft.passages;
    s->context.passages.len = 0;
    s->context.out = &unread;
    s->context.tokens_max = ROWS_TOKENS_MAX;
    const enum shoal_err added = sources_add_rows(s, &result, a->table.basis);
    s->context.out = NULL;
    TRY(added);
    if (s->context.passages.len == 0) {
        return SHOAL_OK;
    }
    TRY(note_query(a, query, &result, s->context.has_cut));
    return say_rows(a, s);
}

enum shoal_err write_query(struct answer_run *a, const struct query_context *ctx, struct sources *s,
                           struct errbuf *why)
{
    struct slice query = { NULL, 0 };
    enum shoal_err rc = ask_for_query(a, ctx, &query, why);
    if (rc == SHOAL_OK && query.len > 0) {
        rc = run_query(a, query, s, why);
    }
    if (rc == SHOAL_OK || rc == SHOAL_ENOMEM || query_forbids_fallback(a->ctx, rc, why)) {
        return rc;
    }
    budget_forget_refusal(a->ctx->budget);
    err_clear(why);
    return SHOAL_OK;
}
