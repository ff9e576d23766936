#include "rag/service/inference/exam.h"

#include "base/json/json_members.h"
#include "models/routing/metered.h"
#include "models/tool_calls.h"
#include "rag/retrieve/passages.h"
#include "rag/service/tools/tools.h"
#include "rag/tables/sql_sandbox.h"

#include <ctype.h>
#include <stdlib.h>

#define ROUNDS_MAX 4 /* with calls, as under the effort `auto` */
#define ROUND_CALLS_MAX 8
#define ROWS_MAX 10
#define TEXT_BYTES_MAX (8U << 20)

/* The conversation about one item. */
struct exam_run {
    struct call *call;
    const char *model;
    const struct exam_item *item;
    struct generator_request chat;
    struct chat_message messages[2 + ((ROUNDS_MAX + 1) * (1 + ROUND_CALLS_MAX))];
    size_t passages_len;
    struct buf text;         /* of the message that is being made */
    struct buf log;          /* of all calls */
    struct tool_calls calls; /* of the last reply */
    enum shoal_err rc;       /* of the listener */
};

/* Gives the text a terminator and a place in the arena, and begins the next one. */
static enum shoal_err take_text(struct exam_run *r, struct slice *out)
{
    const char *text = buf_cstr(&r->text);
    text = text == NULL ? NULL : arena_strndup(r->call->arena, text, r->text.len);
    *out = slice_from_str(text);
    buf_reset(&r->text);
    return text == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static struct chat_message *append(struct exam_run *r, const char *role, const char *text)
{
    struct chat_message *m = &r->messages[r->chat.messages_len++];
    *m = (struct chat_message){ .role = slice_from_str(role), .content = slice_from_str(text) };
    return m;
}

/* --- the tools -------------------------------------------------------------------------------- */

static void put_source(struct exam_run *r, const char *title, struct slice text)
{
    const struct passage p = { .document = slice_from_str(r->item->document),
                               .title = slice_from_str(title) };
    prompt_put_source(&p, ++r->passages_len, text, &r->text);
}

static enum shoal_err run_query(struct exam_run *r, struct slice query, struct errbuf *why)
{
    const struct query_context *ctx = &r->call->ctx;
    struct sql_sandbox box = { ctx->clock, ctx->deadline_ns, .is_trusted = true };
    sqlite3_stmt *s = NULL;
    struct buf rows;
    buf_init(&rows, TEXT_BYTES_MAX);
    int code = SQLITE_NOMEM;
    if (sql_sandbox_open(&box) == SQLITE_OK &&
        sqlite3_exec(box.db, exam_table_sql, NULL, NULL, NULL) == SQLITE_OK) {
        box.is_trusted = false;
        code = sqlite3_prepare_v2(box.db, query.data, (int)query.len, &s, NULL);
    }
    for (int row = 0; s != NULL && row < ROWS_MAX && (code = sqlite3_step(s)) == SQLITE_ROW;
         row++) {
        for (int i = 0; i < sqlite3_column_count(s); i++) {
            const char *value = (const char *)sqlite3_column_text(s, i);
            (void)buf_printf(&rows, "%s%s: %.80s", i > 0 ? " | " : "\n", sqlite3_column_name(s, i),
                             value == NULL ? "null" : value);
        }
    }
    (void)buf_append_str(&rows, code == SQLITE_ROW ? "\nFurther rows are not shown." : "");
    const enum shoal_err rc = code == SQLITE_ROW || code == SQLITE_DONE
                                  ? rows.failed
                                  : sql_sandbox_error(&box, code, why);
    if (rc == SHOAL_OK && rows.len > 0) {
        put_source(r, "Result of an SQL query", buf_slice(&rows));
    }
    (void)sqlite3_finalize(s);
    sql_sandbox_close(&box);
    buf_release(&rows);
    return rc == SHOAL_EINVAL ? err_prefix(why, rc, "the one table is cargo(port, crates)") : rc;
}

static enum shoal_err run_tool(struct exam_run *r, struct slice name, struct json_value arguments,
                               struct errbuf *why)
{
    const struct exam_item *item = r->item;
    const struct tool *tool = NULL;
    char wanted[1024];
    if (tool_find(name, &(struct tool_scope){ .may_write = false }, &tool, NULL) != SHOAL_OK ||
        tool->evidence == EVIDENCE_NONE) {
        return err_set(why, SHOAL_ENOTFOUND, "there is no such tool");
    }
    if (slice_is(name, "tables")) {
        put_source(r, "tables", slice_from_str(exam_table_json));
        return SHOAL_OK;
    }
    if (!json_copy_string(arguments, tool->arguments->name, wanted, sizeof(wanted))) {
        return err_set(why, SHOAL_EINVAL, "%s: must be a short text", tool->arguments->name);
    }
    if (tool->evidence == EVIDENCE_SQL_RESULT) {
        return run_query(r, slice_from_str(wanted), why);
    }
    bool is_found = strcmp(wanted, item->document) == 0;
    for (size_t i = 0; i < sizeof(item->keywords) / sizeof(*item->keywords); i++) {
        is_found |= item->keywords[i] != NULL && strcasestr(wanted, item->keywords[i]) != NULL;
    }
    if (is_found) {
        put_source(r, "", slice_from_str(item->hidden != NULL ? item->hidden : item->shown));
    }
    return SHOAL_OK;
}

/* The model is told of its mistakes, and may mend them. */
static enum shoal_err answer_call(struct exam_run *r, struct tool_call *c, bool is_closed)
{
    struct json_doc *doc = NULL;
    struct errbuf why = { 0 };
    c->arguments = c->arguments.len > 0 ? c->arguments : SLICE_LIT("{}");
    (void)buf_printf(&r->log, "%s%.*s %.*s", r->log.len > 0 ? "; " : "", (int)c->name.len,
                     c->name.data, (int)c->arguments.len, c->arguments.data);
    enum shoal_err rc = json_parse(c->arguments, &doc, &why);
    if (rc != SHOAL_OK || json_kind(json_root(doc)) != JSON_OBJECT) {
        c->arguments = SLICE_LIT("{}"); /* Providers refuse a conversation with anything else. */
    }
    if (rc == SHOAL_OK && !is_closed) {
        rc = run_tool(r, c->name, json_root(doc), &why);
    }
    json_free(doc);
    if (rc != SHOAL_OK && !is_closed) {
        (void)buf_printf(&r->text, "Error: %s", err_why(&why, rc));
    } else if (r->text.len == 0) {
        (void)buf_append_str(&r->text, is_closed ? PROMPT_NO_MORE_CALLS : PROMPT_NOTHING_FOUND);
    }
    struct chat_message *m = append(r, "tool", "");
    m->tool_call_id = c->id;
    m->tool_name = c->name;
    return rc == SHOAL_ENOMEM ? rc : take_text(r, &m->content);
}

/* --- the conversation ------------------------------------------------------------------------- */

static bool on_piece(void *run, struct slice piece)
{
    return buf_append_slice(&((struct exam_run *)run)->text, piece) == SHOAL_OK;
}

static bool on_call(void *run, const struct tool_call_delta *delta)
{
    struct exam_run *r = run;
    r->rc = tool_calls_add(&r->calls, delta, r->call->arena);
    return r->rc == SHOAL_OK;
}

static bool is_gone(void *run)
{
    return call_is_abandoned(((struct exam_run *)run)->call);
}

static enum shoal_err generate(struct exam_run *r, struct slice *reply)
{
    struct call *call = r->call;
    const struct generate_listener listener = { on_piece, is_gone, r, .call = on_call };
    struct generate_stats stats = { .generated_tokens = 0 };
    uint32_t granted = 0;
    r->calls = (struct tool_calls){ .len = 0 };
    TRY(call_reserve_tokens(call, r->chat.max_tokens, &granted));
    const enum shoal_err rc =
        granted < r->chat.max_tokens
            ? err_set(&call->why, SHOAL_ELIMITED, "the limit of tokens would cut a reply short")
            : metered_chat(models_router(call), &call->ctx, slice_from_str(r->model), &r->chat,
                           &listener, &stats, &call->why);
    call_settle_tokens(call, stats.generated_tokens);
    if (rc != SHOAL_OK || r->rc != SHOAL_OK) {
        return r->rc != SHOAL_OK ? r->rc : rc;
    }
    if (stats.is_at_provider && strchr(r->model, '@') == NULL) {
        return err_set(&call->why, SHOAL_EUNAVAILABLE, "a provider has taken its worker's place");
    }
    if (tool_calls_take_bare(&r->calls, &r->text, &r->chat.tools, r->chat.messages_len,
                             call->arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return strcmp(stats.finish, "canceled") == 0 ? SHOAL_ECANCELED : take_text(r, reply);
}

static enum shoal_err ask_plainly(struct exam_run *r, struct slice *reply)
{
    (void)append(r, "system", prompt_instruction(false));
    for (size_t i = 0; i < EXAM_PASSAGES_LEN; i++) {
        prompt_put_source(&exam_passages[i], i + 1, exam_passages[i].text, &r->text);
    }
    prompt_put_question(slice_from_str(r->item->question), false, &r->text);
    (void)buf_append_str(&r->text, r->item->cited > 0 ? "\n" PROMPT_CITE : "");
    const enum shoal_err rc = take_text(r, &append(r, "user", "")->content);
    return rc == SHOAL_OK ? generate(r, reply) : rc;
}

/* The rounds are those of tool_loop.h: a model that refuses at once is sent to search, and one that
 * has used up its rounds is told so. */
static enum shoal_err ask_with_tools(struct exam_run *r, struct slice *reply)
{
    (void)append(r, "system", prompt_instruction(true));
    put_source(r, "", slice_from_str(r->item->shown));
    (void)buf_printf(&r->text, "Question: %s", r->item->question);
    if (take_text(r, &append(r, "user", "")->content) != SHOAL_OK ||
        tools_for_answers(r->call->arena, &r->chat.tools) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    for (size_t round = 0;; round++) {
        const enum shoal_err rc = generate(r, reply);
        const bool gives_up = rc == SHOAL_OK && round == 0 && r->calls.len == 0 &&
                              prompt_has_refusal(*reply);
        if (rc != SHOAL_OK || round > ROUNDS_MAX || (r->calls.len == 0 && !gives_up)) {
            return rc;
        }
        struct chat_message *m = append(r, "assistant", reply->data);
        m->tool_calls = r->calls.list;
        m->tool_calls_len = r->calls.len < ROUND_CALLS_MAX ? r->calls.len : ROUND_CALLS_MAX;
        for (size_t i = 0; i < m->tool_calls_len; i++) {
            if (answer_call(r, &r->calls.list[i], round == ROUNDS_MAX) != SHOAL_OK) {
                return SHOAL_ENOMEM;
            }
        }
        if (gives_up) {
            (void)append(r, "user", PROMPT_SEARCH_FIRST);
        }
        r->chat.tools.choice = gives_up && strchr(r->model, '@') == NULL ? TOOL_CHOICE_REQUIRED
                                                                         : TOOL_CHOICE_AUTO;
    }
}

/* --- grades ----------------------------------------------------------------------------------- */

static void grade(const struct exam_run *r, struct slice reply, struct errbuf *fault)
{
    const struct exam_item *item = r->item;
    bool is_in_mark = false;
    bool has_answer = false;
    bool has_number = false;
    uint64_t cited = 0; /* a bit for each passage */
    for (size_t at = 0, len = 0; at < reply.len; at += len + (len == 0)) {
        const char *word = reply.data + at;
        for (len = 0; isalnum((unsigned char)word[len]);) {
            len++;
        }
        const bool is_number = isdigit((unsigned char)*word);
        is_in_mark = *word == '[' || (is_in_mark && *word != ']');
        cited |= is_number && is_in_mark ? UINT64_C(1) << strtoul(word, NULL, 10) % 64 : 0;
        has_number |= is_number && !is_in_mark;
        has_answer |= item->answer != NULL && slice_is(slice_make(word, len), item->answer);
    }
    if (r->calls.len > 0) {
        (void)err_set(fault, SHOAL_EINVAL, "it does not stop calling tools");
    } else if (item->answer == NULL) {
        if (reply.len == 0 || (has_number && !prompt_has_refusal(reply))) {
            (void)err_set(fault, SHOAL_EINVAL, "it should have refused");
        }
    } else if (!has_answer || prompt_has_refusal(reply)) {
        (void)err_set(fault, SHOAL_EINVAL, "the answer is %s", item->answer);
    } else if (item->hidden == NULL && r->log.len > 0) {
        (void)err_set(fault, SHOAL_EINVAL, "it called a tool although its passage had the answer");
    } else if (item->cited > 0 && cited != UINT64_C(1) << item->cited) {
        (void)err_set(fault, SHOAL_EINVAL, "it should have cited [%u] alone", item->cited);
    }
}

enum shoal_err exam_ask(struct call *call, const char *model, const struct exam_item *item,
                        struct exam_result *out)
{
    const uint64_t begun_ms = clock_mono_ms(call->ctx.clock);
    const bool has_tools = item->part == EXAM_TOOLS;
    struct exam_run r = { .call = call, .model = model, .item = item };
    r.chat = (struct generator_request){ .messages = r.messages,
                                         .tenant = call_tenant_key(call),
                                         .max_tokens = has_tools || strchr(model, '@') != NULL
                                                           ? PROMPT_WRITER_TOKENS_DEFAULT
                                                           : PROMPT_ANSWER_TOKENS_DEFAULT };
    *out = (struct exam_result){ .part = item->part, .question = item->question };
    buf_init(&r.text, TEXT_BYTES_MAX);
    buf_init(&r.log, TEXT_BYTES_MAX);
    enum shoal_err rc = has_tools ? ask_with_tools(&r, &out->reply) : ask_plainly(&r, &out->reply);
    if (rc == SHOAL_OK) {
        grade(&r, out->reply, &out->fault);
    } else if (has_tools && (rc == SHOAL_EINVAL || rc == SHOAL_ETOOBIG)) {
        (void)err_set(&out->fault, rc, "it takes no tools: %s", err_why(&call->why, rc));
        err_clear(&call->why);
        rc = SHOAL_OK;
    }
    out->ms = clock_mono_ms(call->ctx.clock) - begun_ms;
    buf_release(&r.text);
    const enum shoal_err kept = buf_keep(&r.log, call->arena, &out->calls);
    return rc == SHOAL_OK ? kept : rc;
}

enum model_way exam_way(const struct exam_result *results, size_t len)
{
    unsigned faults[EXAM_PARTS_LEN] = { 0 };
    unsigned all = 0;
    for (size_t i = 0; i < len; i++) {
        faults[results[i].part] += results[i].fault.code != SHOAL_OK;
        all += results[i].fault.code != SHOAL_OK;
    }
    if (faults[EXAM_READING] > 1 || faults[EXAM_REFUSING] > 1) {
        return MODEL_WAY_NONE;
    }
    return faults[EXAM_TOOLS] > 0 || all > 1 ? MODEL_WAY_PASSAGES : MODEL_WAY_TOOLS;
}
