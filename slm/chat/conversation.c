#include "slm/chat/conversation.h"

#include "base/json/json.h"
#include "slm/chat/llama_common.h"
#include "slm/schema/schema.h"

#include <stdio.h>

#define HIDDEN_BYTES_MAX ((size_t)8 * GENERATOR_PROMPT_BYTES_MAX)
#define NO_PARAMETERS "{\"type\":\"object\",\"properties\":{}}"

#define TOOLS_BEFORE "You can call these functions:\n"
#define TOOLS_AFTER                                                                              \
    "\nTo call a function, answer only with\n" GENERIC_CALL_BEGIN                                \
    "{\"name\": \"NAME\", \"arguments\": {...}}" GENERIC_CALL_END "\nWhen you have its result, " \
    "answer the user with it."
#define RESULT_BEFORE "Result of "
/* Without this a small model makes the same call again. */
#define RESULTS_AFTER "\n\nIf that is all you need, tell me the answer in plain words."
#define RESULTS_AFTER_FOR_JSON \
    "\n\nIf that is all you need, write the JSON of the answer, beginning with {."
#define SCHEMA_BEFORE "Answer with JSON that fits this schema:\n"

/* --- checking --------------------------------------------------------------------------------- */

static bool is_tool_name(struct slice name)
{
    for (size_t i = 0; i < name.len; i++) {
        const char c = name.data[i];
        if ((c < '0' || c > '9') && ((c | 0x20) < 'a' || (c | 0x20) > 'z') && c != '_' &&
            c != '-' && c != '.') {
            return false;
        }
    }
    return name.len > 0 && name.len <= CHAT_TOOL_NAME_MAX;
}

static enum shoal_err check_arguments(struct slice arguments, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    const enum shoal_err rc = arguments.len == 0 ? SHOAL_OK : json_parse(arguments, &doc, NULL);
    const bool is_object = doc != NULL && json_kind(json_root(doc)) == JSON_OBJECT &&
                           json_depth(json_root(doc)) <= SCHEMA_DEPTH_MAX;
    json_free(doc);
    if (rc == SHOAL_ENOMEM || arguments.len == 0 || is_object) {
        return rc;
    }
    return err_set(why, SHOAL_EINVAL,
                   "the arguments of a tool call are a JSON object of at most "
                   "%d levels",
                   SCHEMA_DEPTH_MAX);
}

static enum shoal_err check_message(const struct chat_message *m, struct errbuf *why)
{
    const bool is_assistant = slice_is(m->role, "assistant");
    if (!is_assistant && !slice_is(m->role, "system") && !slice_is(m->role, "user") &&
        !slice_is(m->role, "tool")) {
        return err_set(why, SHOAL_EINVAL, "the role is system, user, assistant or tool");
    }
    if (m->tool_calls_len > (is_assistant ? CHAT_TOOL_CALLS_MAX : 0)) {
        return err_set(why, SHOAL_EINVAL, "only the assistant has tool calls, and at most %d",
                       CHAT_TOOL_CALLS_MAX);
    }
    for (size_t i = 0; i < m->tool_calls_len; i++) {
        TRY(m->tool_calls[i].name.len == 0 || m->tool_calls[i].name.len > CHAT_TOOL_NAME_MAX
                ? err_set(why, SHOAL_EINVAL, "a tool call has a name of at most %d bytes",
                          CHAT_TOOL_NAME_MAX)
                : check_arguments(m->tool_calls[i].arguments, why));
    }
    return SHOAL_OK;
}

static enum shoal_err check_tools(struct conversation *c, struct errbuf *why)
{
    const struct chat_tools *tools = &c->request->tools;
    const bool is_named = tools->choice == TOOL_CHOICE_NAMED;
    c->tools = tools->list;
    c->tools_len = is_named || tools->choice == TOOL_CHOICE_NONE ? 0 : tools->len;
    for (size_t i = 0; i < tools->len; i++) {
        if (!is_tool_name(tools->list[i].name)) {
            return err_set(why, SHOAL_EINVAL,
                           "tools[%zu]: a name has 1 to %d letters, digits, "
                           "\"_\", \"-\" or \".\"",
                           i, CHAT_TOOL_NAME_MAX);
        }
        for (size_t k = 0; k < i; k++) {
            if (slice_equal(tools->list[k].name, tools->list[i].name)) {
                return err_set(why, SHOAL_EINVAL, "tools[%zu]: tools[%zu] has the same name", i, k);
            }
        }
        if (is_named && slice_equal(tools->list[i].name, tools->chosen)) {
            c->tools = &tools->list[i];
            c->tools_len = 1;
        }
    }
    if (tools->choice > TOOL_CHOICE_NONE && c->tools_len == 0) {
        return err_set(why, SHOAL_EINVAL, "tool_choice: it asks for a tool that is not in tools");
    }
    if (c->tools_len > 0 && c->request->messages_len == 0) {
        return err_set(why, SHOAL_EINVAL, "tools: they need messages, not a prompt");
    }
    return SHOAL_OK;
}

/* All texts are in memory, so their sum cannot overflow. */
static size_t count_bytes(const struct generator_request *r)
{
    size_t bytes = r->prompt.len + r->begun.len;
    for (const struct chat_message *m = r->messages; m < r->messages + r->messages_len; m++) {
        bytes += m->content.len + m->tool_name.len + m->tool_call_id.len;
        for (size_t i = 0; i < m->tool_calls_len; i++) {
            bytes += m->tool_calls[i].arguments.len + m->tool_calls[i].id.len;
        }
    }
    for (size_t i = 0; i < r->grounded.documents_len; i++) {
        bytes += r->grounded.documents[i].len;
    }
    for (size_t i = 0; i < r->tools.len; i++) {
        bytes += r->tools.list[i].description.len + r->tools.list[i].parameters.len;
    }
    return bytes;
}

enum shoal_err conversation__check(struct conversation *c, struct errbuf *why)
{
    const struct generator_request *r = c->request;
    if ((r->messages_len == 0) == (r->prompt.len == 0)) {
        return err_set(why, SHOAL_EINVAL, "either messages or a prompt, and not empty");
    }
    if (r->messages_len > GENERATOR_MESSAGES_MAX || r->tools.len > CHAT_TOOLS_MAX) {
        return err_set(why, SHOAL_EINVAL, "at most %d messages and %d tools",
                       GENERATOR_MESSAGES_MAX, CHAT_TOOLS_MAX);
    }
    if (count_bytes(r) > GENERATOR_PROMPT_BYTES_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "a prompt has at most %d bytes",
                       GENERATOR_PROMPT_BYTES_MAX);
    }
    for (size_t i = 0; i < r->messages_len; i++) {
        TRY_PREFIX(check_message(&r->messages[i], why), why, "message %zu", i);
    }
    return check_tools(c, why);
}

/* --- hidden JSON ------------------------------------------------------------------------------ */

static void put_hidden(const struct conversation *c, struct json_writer *w, struct slice text,
                       bool is_key)
{
    struct buf hidden;
    buf_init(&hidden, HIDDEN_BYTES_MAX);
    control_tokens__hide(c->control, text, &hidden);
    (is_key ? json_key_slice : json_put_string)(w, buf_slice(&hidden));
    w->out->failed = w->out->failed == SHOAL_OK ? hidden.failed : w->out->failed;
    buf_release(&hidden);
}

static void put_hidden_value(const struct conversation *c, struct json_writer *w,
                             struct json_value v)
{
    const bool is_object = json_kind(v) == JSON_OBJECT;
    struct slice text;
    if (json_string(v, &text)) {
        put_hidden(c, w, text, false);
    } else if (is_object || json_kind(v) == JSON_ARRAY) {
        (is_object ? json_begin_object : json_begin_array)(w);
        for (struct json_iter it = json_iter(v); json_next(&it, &text, &v);) {
            if (is_object) {
                put_hidden(c, w, text, true);
            }
            put_hidden_value(c, w, v);
        }
        (is_object ? json_end_object : json_end_array)(w);
    } else {
        json_put_value(w, v);
    }
}

/* Puts a user's JSON with all its strings hidden, and without blanks. */
static void put_hidden_json(const struct conversation *c, struct json_writer *w, struct slice json,
                            const char *if_empty)
{
    struct json_doc *doc = NULL;
    const enum shoal_err rc = json_parse(json.len > 0 ? json : slice_from_str(if_empty), &doc,
                                         NULL);
    if (rc == SHOAL_OK) {
        put_hidden_value(c, w, json_root(doc));
    } else {
        json_put_null(w);
        w->out->failed = rc;
    }
    json_free(doc);
}

static void put_function(const struct conversation *c, struct json_writer *w,
                         const struct chat_tool *tool)
{
    json_begin_object(w);
    json_key(w, "name");
    put_hidden(c, w, tool->name, false);
    json_key(w, "description");
    put_hidden(c, w, tool->description, false);
    json_key(w, "parameters");
    put_hidden_json(c, w, tool->parameters, NO_PARAMETERS);
    json_end_object(w);
}

void conversation__print_tools(const struct conversation *c, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (size_t i = 0; i < c->tools_len; i++) {
        json_begin_object(&w);
        json_member_str(&w, "type", "function");
        json_key(&w, "function");
        put_function(c, &w, &c->tools[i]);
        json_end_object(&w);
    }
    json_end_array(&w);
}

void conversation__print_documents(const struct conversation *c, struct buf *out)
{
    const struct grounded_chat *g = &c->request->grounded;
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_array(&w);
    for (size_t i = 0; i < g->documents_len; i++) {
        json_begin_object(&w);
        json_key(&w, "doc_id");
        json_put_u64(&w, i + 1);
        json_key(&w, "text");
        put_hidden(c, &w, g->documents[i], false);
        json_end_object(&w);
    }
    json_end_array(&w);
}

/* --- messages --------------------------------------------------------------------------------- */

/* A message is open until the next one begins, since that may be joined to it. */
struct turn_writer {
    const struct conversation *conversation;
    struct json_writer json;
    struct slice role; /* of the open message; empty: none */
    struct buf content;
    const struct chat_message *caller; /* the last message with calls */
    size_t calls_before;               /* those of the messages before that one */
    bool is_answered[CHAT_TOOL_CALLS_MAX];
};

static void end_message(struct turn_writer *m)
{
    if (m->role.len > 0) {
        json_member_string(&m->json, "content", buf_slice(&m->content));
        json_end_object(&m->json);
    }
    if (m->content.failed != SHOAL_OK) {
        m->json.out->failed = m->content.failed;
    }
    buf_reset(&m->content);
}

static void begin_message(struct turn_writer *m, struct slice role, bool may_join)
{
    if (m->conversation->style == STYLE_ALTERNATING) {
        const bool has_turns = m->role.len > 0 && !slice_is(m->role, "system");
        role = has_turns && slice_is(role, "system") ? SLICE_LIT("user") : role;
        may_join = true;
        if (!has_turns && slice_is(role, "assistant")) {
            begin_message(m, SLICE_LIT("user"), true);
        }
    }
    if (may_join && slice_equal(role, m->role)) {
        (void)buf_append_str(&m->content, m->content.len > 0 ? "\n\n" : "");
        return;
    }
    end_message(m);
    m->role = role;
    json_begin_object(&m->json);
    json_member_string(&m->json, "role", role);
}

/* Some templates take only ids of nine letters or digits, so calls are numbered anew. */
static void put_call_id(struct turn_writer *m, const char *key, size_t index)
{
    char id[32];
    (void)snprintf(id, sizeof(id), "call%05zu", m->calls_before + index);
    json_member_str(&m->json, key, id);
}

static void put_native_calls(struct turn_writer *m)
{
    struct json_writer *w = &m->json;
    json_key(w, "tool_calls");
    json_begin_array(w);
    for (size_t i = 0; i < m->caller->tool_calls_len; i++) {
        json_begin_object(w);
        json_member_str(w, "type", "function");
        put_call_id(m, "id", i);
        json_key(w, "function");
        json_begin_object(w);
        json_key(w, "name");
        put_hidden(m->conversation, w, m->caller->tool_calls[i].name, false);
        json_key(w, "arguments");
        put_hidden_json(m->conversation, w, m->caller->tool_calls[i].arguments, "{}");
        json_end_object(w);
        json_end_object(w);
    }
    json_end_array(w);
}

static void put_generic_calls(struct turn_writer *m)
{
    struct json_writer w;
    for (size_t i = 0; i < m->caller->tool_calls_len; i++) {
        (void)buf_append_str(&m->content, GENERIC_CALL_BEGIN "{\"name\": ");
        json_writer_init(&w, &m->content);
        put_hidden(m->conversation, &w, m->caller->tool_calls[i].name, false);
        (void)buf_append_str(&m->content, ", \"arguments\": ");
        /* They stay as the model wrote them, so that the state of its last turn can be kept. */
        const struct slice arguments = m->caller->tool_calls[i].arguments;
        control_tokens__hide(m->conversation->control,
                             arguments.len > 0 ? arguments : SLICE_LIT("{}"), &m->content);
        (void)buf_append_str(&m->content, "}" GENERIC_CALL_END);
    }
}

/* Returns the index of the call that a result answers, or one behind the calls. */
static size_t find_call(struct turn_writer *m, const struct chat_message *result)
{
    const size_t len = m->caller == NULL ? 0 : m->caller->tool_calls_len;
    for (size_t i = 0; i < len; i++) {
        const struct tool_call *call = &m->caller->tool_calls[i];
        const bool fits = result->tool_call_id.len > 0 && call->id.len > 0
                              ? slice_equal(call->id, result->tool_call_id)
                              : result->tool_name.len == 0 ||
                                    slice_equal(call->name, result->tool_name);
        if (fits && !m->is_answered[i]) {
            m->is_answered[i] = true;
            return i;
        }
    }
    return len;
}

static void begin_result(struct turn_writer *m, const struct chat_message *result)
{
    const size_t index = find_call(m, result);
    struct slice name = result->tool_name.len > 0 ? result->tool_name : SLICE_LIT("tool");
    if (m->caller != NULL && index < m->caller->tool_calls_len) {
        name = m->caller->tool_calls[index].name;
    }
    if (m->conversation->style == STYLE_NATIVE) {
        begin_message(m, result->role, false);
        put_call_id(m, "tool_call_id", index);
        json_key(&m->json, "name");
        put_hidden(m->conversation, &m->json, name, false);
    } else {
        begin_message(m, SLICE_LIT("user"), true);
        (void)buf_append_str(&m->content, RESULT_BEFORE);
        control_tokens__hide(m->conversation->control, name, &m->content);
        (void)buf_append_str(&m->content, ": ");
    }
}

static void put_message(struct turn_writer *m, const struct chat_message *message, bool varies)
{
    if (slice_is(message->role, "tool")) {
        begin_result(m, message);
    } else {
        begin_message(m, message->role, false);
    }
    (void)buf_append_str(&m->content, varies ? VARYING_MARK : "");
    control_tokens__hide(m->conversation->control, message->content, &m->content);
    const struct generator_request *r = m->conversation->request;
    if (m->conversation->style != STYLE_NATIVE && slice_is(message->role, "tool") &&
        (message + 1 == r->messages + r->messages_len || !slice_is(message[1].role, "tool"))) {
        (void)buf_append_str(&m->content,
                             r->format == OUTPUT_TEXT ? RESULTS_AFTER : RESULTS_AFTER_FOR_JSON);
    }
    if (message->tool_calls_len > 0) {
        m->calls_before += m->caller == NULL ? 0 : m->caller->tool_calls_len + 1;
        m->caller = message;
        memset(m->is_answered, 0, sizeof(m->is_answered));
        (m->conversation->style == STYLE_NATIVE ? put_native_calls : put_generic_calls)(m);
    }
}

/* Adds to the system's message what the template does not tell: the tools, and the schema. */
static void put_instructions(struct turn_writer *m)
{
    const struct conversation *c = m->conversation;
    struct json_writer w;
    if (c->style != STYLE_NATIVE && c->tools_len > 0) {
        begin_message(m, SLICE_LIT("system"), true);
        (void)buf_append_str(&m->content, TOOLS_BEFORE);
        for (size_t i = 0; i < c->tools_len; i++) {
            json_writer_init(&w, &m->content);
            put_function(c, &w, &c->tools[i]);
            (void)buf_append_char(&m->content, '\n');
        }
        (void)buf_append_str(&m->content, TOOLS_AFTER);
    }
    if (c->request->format == OUTPUT_JSON_SCHEMA &&
        c->request->schema.len <= SHOWN_SCHEMA_BYTES_MAX) {
        begin_message(m, SLICE_LIT("system"), true);
        (void)buf_append_str(&m->content, SCHEMA_BEFORE);
        json_writer_init(&w, &m->content);
        put_hidden_json(c, &w, c->request->schema, "{}");
    }
}

void conversation__print_messages(const struct conversation *c, struct buf *out)
{
    const struct generator_request *r = c->request;
    const bool shares = r->messages_constant > 0 && r->tools.len == 0 && r->format == OUTPUT_TEXT;
    const size_t first = slice_is(r->messages[0].role, "system");
    struct turn_writer m = { .conversation = c };
    buf_init(&m.content, HIDDEN_BYTES_MAX);
    json_writer_init(&m.json, out);
    json_begin_array(&m.json);
    for (size_t i = 0; i <= r->messages_len; i++) {
        if (i == first) {
            put_instructions(&m);
        }
        if (i < r->messages_len) {
            put_message(&m, &r->messages[i], shares && i >= r->messages_constant);
        }
    }
    if (c->ends_in_answer) {
        begin_message(&m, SLICE_LIT("assistant"), false);
        (void)buf_append_str(&m.content, VARYING_MARK);
    }
    end_message(&m);
    json_end_array(&m.json);
    buf_release(&m.content);
}
