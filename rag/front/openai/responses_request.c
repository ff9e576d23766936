#include "rag/front/openai/responses_request.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/conversation.h"

/* Several calls are one message, so there may be more items than a model is given messages. */
#define INPUT_ITEMS_MAX 1024

/* --- the input -------------------------------------------------------------------------------- */

/* Both lists have room for all items. */
struct input_items {
    struct chat_message *messages;
    size_t messages_len;
    struct tool_call *next_call;
    struct responses_request *request;
};

/* A call belongs to the assistant's message before it, if there is one. */
static enum shoal_err take_call(struct json_reader *r, struct json_value v, struct input_items *in)
{
    static const struct json_key keys[] = {
        { JSON_FIELD("call_id", struct tool_call, id), .required = true },
        { JSON_FIELD("name", struct tool_call, name), .required = true },
        { JSON_FIELD_OPT("arguments", struct tool_call, arguments) },
        { JSON_BY("type", json_take_seen) },
        { JSON_BY("id", json_take_seen) },
        { JSON_BY("status", json_take_seen) },
    };
    struct chat_message *last = &in->messages[in->messages_len > 0 ? in->messages_len - 1 : 0];
    if (in->messages_len == 0 || !slice_is(last->role, "assistant") ||
        (last->tool_calls_len > 0 && last->tool_calls + last->tool_calls_len != in->next_call)) {
        last = &in->messages[in->messages_len++];
        *last = (struct chat_message){ .role = SLICE_LIT("assistant") };
    }
    if (last->tool_calls_len++ == 0) {
        last->tool_calls = in->next_call;
    }
    return JSON_READ(r, v, keys, in->next_call++);
}

static enum shoal_err take_result(struct json_reader *r, struct json_value v,
                                  struct input_items *in)
{
    static const struct json_key keys[] = {
        { JSON_FIELD("call_id", struct chat_message, tool_call_id), .required = true },
        { JSON_FIELD("output", struct chat_message, content), .take = openai_take_content,
          .required = true },
        { JSON_BY("type", json_take_seen) },
        { JSON_BY("id", json_take_seen) },
        { JSON_BY("status", json_take_seen) },
    };
    struct chat_message *m = &in->messages[in->messages_len++];
    *m = (struct chat_message){ .role = SLICE_LIT("tool") };
    return JSON_READ(r, v, keys, m);
}

/* Earlier results are not shown to the model again. Their queries are, if need be, made anew. */
static void take_search(struct json_value v, struct responses_request *out)
{
    struct slice query;
    out->chat.takes_default = true;
    if (!json_get(v, "queries", &v)) {
        return;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v) && json_string(v, &query);) {
        size_t i = 0;
        while (i < out->queries_len && !slice_equal(out->queries[i], query)) {
            i++;
        }
        if (i == out->queries_len && i < STORE_QUERIES_MAX - 1 && query.len > 0) {
            out->queries[out->queries_len++] = query;
        }
    }
}

static enum shoal_err take_item(struct json_reader *r, struct json_value v, struct input_items *in)
{
    struct slice type = SLICE_LIT("message");
    (void)json_get_string(v, "type", &type);
    if (slice_is(type, "message")) {
        struct chat_message *m = &in->messages[in->messages_len];
        const enum shoal_err rc = openai_take_message(r, v, m);
        in->messages_len += m->role.len > 0;
        in->request->queries_len = slice_is(m->role, "user") ? 0 : in->request->queries_len;
        return rc;
    }
    if (slice_is(type, "file_search_call")) {
        take_search(v, in->request);
        return SHOAL_OK;
    }
    if (slice_is(type, "function_call")) {
        return take_call(r, v, in);
    }
    if (slice_is(type, "function_call_output")) {
        return take_result(r, v, in);
    }
    if (slice_is(type, "reasoning")) { /* Another server's model has thought this. */
        openai_ignore(r, "reasoning");
        return SHOAL_OK;
    }
    return err_set(r->why, SHOAL_EUNSUPPORTED, "items of type %.*s",
                   (int)(type.len < JSON_QUOTE_MAX ? type.len : JSON_QUOTE_MAX), type.data);
}

/* The instructions are the first message. */
static enum shoal_err read_input(struct json_reader *r, struct json_value v,
                                 struct responses_request *out)
{
    struct json_value item;
    struct slice text;
    size_t len = 0;
    if (json_kind(v) != JSON_STRING && json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a string or a list of items");
    }
    for (size_t k = 0; k < out->inputs_len; k++) {
        len += json_len(out->inputs[k]);
    }
    if (len > (openai_is_for_provider(r) ? PROVIDER_MESSAGES_MAX - 2 : INPUT_ITEMS_MAX)) {
        return err_set(r->why, SHOAL_ETOOBIG, "input: %zu items; at most %d", len, INPUT_ITEMS_MAX);
    }
    struct input_items in = {
        .messages = arena_array(r->arena, len + 2, sizeof(*in.messages)),
        .next_call = arena_array(r->arena, len, sizeof(*in.next_call)),
        .request = out,
    };
    if (in.messages == NULL || in.next_call == NULL) {
        return SHOAL_ENOMEM;
    }
    if (out->instructions.len > 0) {
        in.messages[in.messages_len++] = (struct chat_message){ .role = SLICE_LIT("system"),
                                                                .content = out->instructions };
    }
    for (size_t k = 0; k < out->inputs_len; k++) {
        size_t i = 0;
        for (struct json_iter it = json_iter(out->inputs[k]); json_next(&it, NULL, &item); i++) {
            TRY(json_at_index(r, take_item(r, item, &in), i));
        }
    }
    if (json_string(v, &text)) {
        in.messages[in.messages_len++] = (struct chat_message){ .role = SLICE_LIT("user"),
                                                                .content = text };
        out->queries_len = 0;
    }
    out->chat.messages = in.messages;
    out->chat.messages_len = in.messages_len;
    return in.messages_len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "says nothing");
}

void responses_request_put_input(struct json_writer *w, const void *request)
{
    const struct responses_request *r = request;
    struct json_value item;
    for (const struct json_value *v = r->inputs; v < r->inputs + r->inputs_len; v++) {
        if (json_kind(*v) == JSON_STRING) {
            JSON_PUT(w, KV("role", "user"), KV("content", *v));
        }
        for (struct json_iter it = json_iter(*v); json_next(&it, NULL, &item);) {
            json_put_value(w, item);
        }
    }
}

/* --- tools ------------------------------------------------------------------------------------ */

static const struct json_type search_choice_type = { JSON_MEMBERS(
    { JSON_FIELD_BY("type", *JSON_ENUM(RESPONSES_FILE_SEARCH)),
      .description = "The model must search." }) };

static enum shoal_err take_tool_choice(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    if (!json_has_string(v, "type", RESPONSES_FILE_SEARCH)) {
        return openai_take_tool_choice(r, v, c);
    }
    c->tools.choice = TOOL_CHOICE_NAMED;
    c->tools.chosen = SLICE_LIT(RESPONSES_FILE_SEARCH);
    return SHOAL_OK;
}

static bool offers_search(struct json_value body)
{
    struct json_value v;
    if (!json_given(body, "tools", &v)) {
        return false;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        if (json_has_string(v, "type", RESPONSES_FILE_SEARCH)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err read_tools(struct json_reader *r, struct json_value body,
                                 struct responses_request *out)
{
    struct chat_tools *tools = &out->chat.tools;
    struct json_value v;
    void *room = NULL;
    size_t namesakes = 0;
    size_t i = 0;
    if (tools->choice == TOOL_CHOICE_NONE || !json_given(body, "tools", &v) || openai_is_empty(v)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_room(r, v, "tools", CHAT_TOOLS_MAX, sizeof(*tools->list), &room,
                                  &tools->len);
    struct chat_tool *list = room;
    tools->list = list;
    tools->len = 0;
    for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v); i++) {
        const bool is_search = json_has_string(v, "type", RESPONSES_FILE_SEARCH);
        rc = is_search ? json_read_closed(r, v, store_tool_type.keys, store_tool_type.keys_len,
                                          &out->search)
                       : openai_take_tool(r, v, &list[tools->len++]);
        rc = json_at_index(r, rc, i);
        namesakes += is_search || slice_is(list[tools->len - 1].name, RESPONSES_FILE_SEARCH);
    }
    if (rc == SHOAL_OK && namesakes > 1 && out->search.stores.len > 0) {
        return err_set(r->why, SHOAL_EINVAL, "only one of them may be file_search");
    }
    if (tools->choice == TOOL_CHOICE_NAMED && !slice_is(tools->chosen, RESPONSES_FILE_SEARCH)) {
        out->search.stores.len = 0;
    }
    return rc;
}

/* --- the other arguments ---------------------------------------------------------------------- */

static enum shoal_err take_unwanted(struct json_reader *r, struct json_value v, void *unused)
{
    bool is_wanted = true;
    (void)unused;
    (void)json_bool(v, &is_wanted);
    return is_wanted && !openai_is_empty(v) ? openai_refuse(r, "") : SHOAL_OK;
}

static const struct json_type unwanted_type = {
    .schema = "{\"anyOf\":[{\"type\":\"boolean\",\"enum\":[false]}," OPENAI_EMPTY_SCHEMAS "]}",
    .description = "Not supported: only `false` or an empty value is accepted."
};

static const struct json_key text_keys[] = {
    { JSON_BY("format", openai_take_format), .type = &openai_format_type },
};
static const struct json_type text_type = { JSON_OBJECT_TYPE(struct chat_request, text_keys) };

static enum shoal_err take_text(struct json_reader *r, struct json_value v, void *out)
{
    return JSON_READ(r, v, text_keys, out);
}

/* All else that can be included belongs to kinds of items that no response has here. */
static enum shoal_err take_include(struct json_reader *r, struct json_value v, void *out)
{
    struct responses_request *request = out;
    struct json_value item;
    struct slice word;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        if (json_string(item, &word)) {
            request->chat.wants_logprobs |= slice_is(word, "message.output_text.logprobs");
            request->shows_results |= slice_is(word, RESPONSES_INCLUDE_RESULTS);
        }
    }
    return json_kind(v) == JSON_ARRAY ? SHOAL_OK : json_wrong(r, v, "a list");
}

/* A conversation that is too long is refused, and never shortened. */
static enum shoal_err take_truncation(struct json_reader *r, struct json_value v, void *unused)
{
    struct slice word;
    (void)unused;
    if (!json_string(v, &word) || !slice_is(word, "disabled")) {
        openai_ignore(r, "truncation");
    }
    return SHOAL_OK;
}

/* Only a provider heeds the effort, and then the reply does not call it ignored. */
static enum shoal_err take_reasoning(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    (void)json_get_string(v, "effort", &c->terms.effort);
    openai_ignore(r, "reasoning");
    return SHOAL_OK;
}

static const struct json_type object_type = { .schema = "{\"type\":\"object\"}" };
static const struct json_type input_type = {
    /* clang-format off */
    .schema = "{\"type\":[\"string\",\"array\"],\"items\":{\"type\":\"object\","
        "\"additionalProperties\":true,\"properties\":{"
        JSON_PROPERTY("type",
            "\"enum\":[\"message\",\"function_call\",\"function_call_output\","
            "\"file_search_call\",\"item_reference\",\"reasoning\"]",
            "A `message`, the default, has `role` and `content`. A call has `call_id`, `name` and "
            "`arguments`, and its result `call_id` and `output`. A reference has the `id` of a "
            "stored response's item. Reasoning is skipped.") "}}}"
    /* clang-format on */
};

static const struct json_key request_keys[] = {
    { JSON_FIELD_OPT("model", struct chat_request, model),
      .description = "A language model, an alias or a collection; by default `default`." },
    { JSON_BY("input", json_take_seen), .type = &input_type,
      .description = "The user's message, or the whole conversation as up to 1,024 items." },
    { JSON_FIELD_OPT("instructions", struct responses_request, instructions),
      .description = "The system message." },
    { OPENAI_INTEGER("max_output_tokens", openai_take_max_tokens),
      .description = "The maximum number of tokens to generate, up to 1,000,000. By default it is "
                     "512 at a worker and unlimited at a provider; a collection gets 512, or "
                     "2,048 from a capable model." },
    { JSON_BY("reasoning", take_reasoning), .type = &object_type,
      .description = "A provider gets its `effort`. Elsewhere it has no effect." },
    OPENAI_SAMPLING_KEYS,
    { OPENAI_INTEGER("seed", openai_take_seed),
      .description = "The sampling seed; random by default." },
    { JSON_BY("tools", json_take_seen), .type = JSON_ANY_OF(&openai_tool_type, &store_tool_type),
      .form = JSON_LIST, .description = "Up to 128 tools: functions, and one `file_search`." },
    { JSON_BY("tool_choice", take_tool_choice),
      .type = JSON_ANY_OF(&openai_tool_choice_type, &search_choice_type),
      .description = "Whether the model must call a tool, or which one; `auto` by default." },
    { JSON_FIELD_OPT("max_tool_calls", struct responses_request, searches_max), .min = 1,
      .max = UINT32_MAX,
      .description = "The maximum number of `file_search` calls. There are never more than four." },
    { OPENAI_PARALLEL_CALLS },
    { JSON_BY("text", take_text), .type = &text_type, .description = "Options of the text." },
    { JSON_BY("include", take_include), .type = &json_slice_type, .form = JSON_LIST,
      .description = "`message.output_text.logprobs` adds the probabilities, and "
                     "`file_search_call.results` the passages." },
    { OPENAI_TOP_LOGPROBS },
    { JSON_FIELD_OPT("stream", struct responses_request, stream),
      .description = "Sends the response as server-sent events." },
    { JSON_BY("metadata", json_take_object_hint), .type = &object_type,
      .description = "The response repeats it." },
    { JSON_BY("truncation", take_truncation), .type = &openai_unused_type },
    { JSON_FIELD_OPT("store", struct responses_request, stores),
      .description = "Whether the response is stored. By default it is, where that is possible." },
    { JSON_BY("background", take_unwanted), .type = &unwanted_type },
    { JSON_FIELD_OPT("previous_response_id", struct responses_request, previous_id),
      .description = "The stored response whose conversation this one continues." },
    { JSON_BY("conversation", take_unwanted), .type = &unwanted_type },
    { OPENAI_ONLY_EMPTY("prompt") },
    { OPENAI_UNUSED("stream_options") },
    OPENAI_COLLECTION_KEYS,
    OPENAI_BILLING_KEYS,
    { .name = "input", .required = true },
};

static enum shoal_err keep_repeated(struct json_reader *r, struct json_value body,
                                    struct responses_request *out)
{
    const struct {
        const char *key;
        const char *fallback;
        struct slice *to;
    } members[] = { { "tools", "[]", &out->tools },
                    { "tool_choice", "\"auto\"", &out->tool_choice },
                    { "text", "{\"format\":{\"type\":\"text\"}}", &out->text },
                    { "metadata", "{}", &out->metadata } };
    struct json_value v;
    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        *members[i].to = slice_from_str(members[i].fallback);
        if (json_given(body, members[i].key, &v) && !openai_is_empty(v) &&
            json_keep(r, v, members[i].to) != SHOAL_OK) {
            return SHOAL_ENOMEM;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_arguments(struct json_reader *r, struct json_value body, void *out)
{
    struct responses_request *request = out;
    struct chat_request *chat = &request->chat;
    struct json_value input;
    r->ignored = &chat->ignored;
    chat->tools.allows_parallel = true;
    TRY(openai_read_body(r, body, &responses_request_type, out));
    chat->takes_default |= offers_search(body);
    if (offers_search(body) && json_given(body, "filter", &input)) {
        return err_set(r->why, SHOAL_EINVAL, "filter: file_search takes `filters` in its tool");
    }
    openai_note_unknown(body, &responses_request_type, chat);
    TRY(offers_search(body) ? chat_refuse_unknown(chat, r->why) : SHOAL_OK);
    chat->wants_logprobs = chat->wants_logprobs || chat->top_logprobs > 0;
    if (!json_given(body, "input", &input)) {
        return json_at(r, err_set(r->why, SHOAL_EINVAL, "missing"), SLICE_LIT("input"));
    }
    TRY(json_at(r, read_input(r, input, request), SLICE_LIT("input")));
    TRY(json_at(r, read_tools(r, body, request), SLICE_LIT("tools")));
    return keep_repeated(r, body, request);
}

static bool has_references(struct json_value body)
{
    struct json_value v;
    bool has = false;
    if (json_given(body, "input", &v) && json_kind(v) == JSON_ARRAY &&
        json_len(v) <= PROVIDER_MESSAGES_MAX) {
        for (struct json_iter it = json_iter(v); !has && json_next(&it, NULL, &v);) {
            has = stored_responses_is_reference(v);
        }
    }
    return has;
}

/* This comes before the arguments, which may be read twice. */
static enum shoal_err read_stored(struct call *call, struct json_value body,
                                  struct responses_request *out)
{
    const struct slice previous = json_string_or(body, "previous_response_id", "");
    struct errbuf why = { 0 };
    struct json_value v;
    enum shoal_err rc = stored_responses_check(call, &why);
    out->stores = rc == SHOAL_OK;
    out->must_store = json_is_true(body, "store");
    if (rc != SHOAL_OK && (out->must_store || previous.len > 0 || has_references(body))) {
        const char *reading = previous.len > 0 ? "previous_response_id" : "item_reference";
        return err_set(&call->why, rc, "%s; %s, so send the whole conversation as input",
                       out->must_store ? "store" : reading, why.text);
    }
    out->sources = arena_array(call->arena, 1, sizeof(*out->sources));
    call->ctx.zones = call->caller->zones; /* An earlier run of the call may have narrowed them. */
    if (out->sources == NULL || previous.len == 0) {
        return out->sources == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    }
    TRY(stored_responses_get(call, previous, out->sources, &v));
    out->chat.is_local_only = out->sources->is_local_only;
    out->chat.takes_default = json_is_true(v, "takes_default");
    out->inputs_len = 2;
    const bool is_whole = json_get(v, "input", &out->inputs[0]) && json_get(v, "response", &v) &&
                          json_get(v, "output", &out->inputs[1]);
    return is_whole ? SHOAL_OK : SHOAL_ECORRUPT;
}

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    struct responses_request *request = out;
    struct call *call = (struct call *)r->context;
    TRY(call == NULL ? SHOAL_OK : read_stored(call, body, request));
    struct json_value *input = &request->inputs[request->inputs_len];
    request->inputs_len += json_given(body, "input", input);
    if (call != NULL && has_references(body)) {
        TRY(stored_responses_resolve(call, request->sources, input, &request->chat.takes_default));
        request->chat.is_local_only = request->sources->is_local_only;
    }
    return openai_read_translated(r, body, take_arguments, out);
}

const struct json_type responses_request_type = {
    JSON_OBJECT_TYPE(struct responses_request, request_keys), .manner = JSON_OF_SETTINGS,
    .take = take_request
};
