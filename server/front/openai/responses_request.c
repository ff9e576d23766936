#include "server/front/openai/responses_request.h"

#include "server/front/openai/arguments.h"
#include "server/front/openai/conversation.h"

/* Several calls are one message, so there may be more items than a model is given messages. */
#define INPUT_ITEMS_MAX 1024
#define NOT_STORED "; no response is stored here, so send the whole conversation as input"

/* --- the input -------------------------------------------------------------------------------- */

/* Both lists have room for all items. */
struct input_items {
    struct chat_message *messages;
    size_t messages_len;
    struct tool_call *next_call;
};

/* A call belongs to the assistant's message before it, if there is one. */
static enum shoal_err take_call(struct json_reader *r, struct json_value v, struct input_items *in)
{
    static const struct json_key keys[] = {
        { JSON_TO_TEXT("call_id", struct tool_call, id), .required = true },
        { JSON_TO_TEXT("name", struct tool_call, name), .required = true },
        { JSON_TO_TEXT("arguments", struct tool_call, arguments) },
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
        { JSON_TO_TEXT("call_id", struct chat_message, tool_call_id), .required = true },
        { JSON_TO(struct slice, "output", struct chat_message, content, openai_take_content),
          .required = true },
        { JSON_BY("type", json_take_seen) },
        { JSON_BY("id", json_take_seen) },
        { JSON_BY("status", json_take_seen) },
    };
    struct chat_message *m = &in->messages[in->messages_len++];
    *m = (struct chat_message){ .role = SLICE_LIT("tool") };
    return JSON_READ(r, v, keys, m);
}

static enum shoal_err take_item(struct json_reader *r, struct json_value v, struct input_items *in)
{
    struct slice type = SLICE_LIT("message");
    (void)json_get_string(v, "type", &type);
    if (slice_is(type, "message")) {
        struct chat_message *m = &in->messages[in->messages_len];
        const enum shoal_err rc = openai_take_message(r, v, m);
        in->messages_len += m->role.len > 0;
        return rc;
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
    return err_set(r->why, SHOAL_EUNSUPPORTED, "items of type %.*s%s",
                   (int)(type.len < JSON_QUOTE_MAX ? type.len : JSON_QUOTE_MAX), type.data,
                   slice_is(type, "item_reference") ? NOT_STORED : "");
}

/* The instructions are the first message. */
static enum shoal_err read_input(struct json_reader *r, struct json_value v,
                                 struct responses_request *out)
{
    struct json_value item;
    struct slice text;
    size_t i = 0;
    if (json_kind(v) != JSON_STRING && json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a string or a list of items");
    }
    if (json_len(v) > (openai_is_for_provider(r) ? PROVIDER_MESSAGES_MAX - 2 : INPUT_ITEMS_MAX)) {
        return err_set(r->why, SHOAL_ETOOBIG, "input: %zu items; at most %d", json_len(v),
                       INPUT_ITEMS_MAX);
    }
    struct input_items in = {
        .messages = arena_array(r->arena, json_len(v) + 2, sizeof(*in.messages)),
        .next_call = arena_array(r->arena, json_len(v), sizeof(*in.next_call)),
    };
    if (in.messages == NULL || in.next_call == NULL) {
        return SHOAL_ENOMEM;
    }
    if (out->instructions.len > 0) {
        in.messages[in.messages_len++] = (struct chat_message){ .role = SLICE_LIT("system"),
                                                                .content = out->instructions };
    }
    if (json_string(v, &text)) {
        in.messages[in.messages_len++] = (struct chat_message){ .role = SLICE_LIT("user"),
                                                                .content = text };
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        const enum shoal_err rc = take_item(r, item, &in);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    out->chat.messages = in.messages;
    out->chat.messages_len = in.messages_len;
    return in.messages_len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "says nothing");
}

/* --- the other arguments ---------------------------------------------------------------------- */

static enum shoal_err take_stored(struct json_reader *r, struct json_value v, void *unused)
{
    bool is_wanted = true;
    (void)unused;
    (void)json_bool(v, &is_wanted);
    return is_wanted && !openai_is_empty(v) ? openai_refuse(r, NOT_STORED) : SHOAL_OK;
}

static const struct json_type stored_type = {
    .schema = "{\"anyOf\":[{\"type\":\"boolean\",\"enum\":[false]}," OPENAI_EMPTY_SCHEMAS "]}",
    .description =
        "Not supported, since no response is stored: only `false` or an empty value is accepted."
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
    struct chat_request *c = out;
    struct json_value item;
    struct slice word;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        c->wants_logprobs = c->wants_logprobs || (json_string(item, &word) &&
                                                  slice_is(word, "message.output_text.logprobs"));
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
            "\"enum\":[\"message\",\"function_call\",\"function_call_output\",\"reasoning\"]",
            "A `message`, the default, has `role` and `content`. A call has `call_id`, `name` and "
            "`arguments`, and its result `call_id` and `output`. Reasoning is skipped.") "}}}"
    /* clang-format on */
};

static const struct json_key request_keys[] = {
    { JSON_TO_TEXT("model", struct chat_request, model),
      .description = "A language model, an alias or a collection; by default `default`." },
    { JSON_BY("input", json_take_seen), .type = &input_type,
      .description = "The user's message, or the whole conversation as up to 1,024 items." },
    { JSON_TO_TEXT("instructions", struct responses_request, instructions),
      .description = "The system message." },
    { OPENAI_INTEGER("max_output_tokens", openai_take_max_tokens),
      .description = "The most tokens to write, up to 1,000,000. By default it is 512 at a worker "
                     "and unbounded at a provider; a collection has 96 from a worker and 512 from "
                     "a provider." },
    { JSON_BY("reasoning", take_reasoning), .type = &object_type,
      .description = "A provider gets its `effort`. Elsewhere it has no effect." },
    OPENAI_SAMPLING_KEYS,
    { OPENAI_INTEGER("seed", openai_take_seed),
      .description = "The seed of the sampling; random by default." },
    { OPENAI_TOOLS },
    { OPENAI_TOOL_CHOICE },
    { OPENAI_PARALLEL_CALLS },
    { JSON_BY("text", take_text), .type = &text_type, .description = "Options of the text." },
    { JSON_BY("include", take_include), .type = &json_slice_type, .form = JSON_LIST,
      .description =
          "Only `message.output_text.logprobs` has an effect: it adds the probabilities." },
    { OPENAI_TOP_LOGPROBS },
    { JSON_TO_BOOL("stream", struct responses_request, stream),
      .description = "Sends the response as server-sent events." },
    { JSON_BY("metadata", json_take_object_hint), .type = &object_type,
      .description = "The response repeats it." },
    { JSON_BY("truncation", take_truncation), .type = &openai_unused_type },
    { JSON_BY("store", take_stored), .type = &stored_type },
    { JSON_BY("background", take_stored), .type = &stored_type },
    { JSON_BY("previous_response_id", take_stored), .type = &stored_type },
    { JSON_BY("conversation", take_stored), .type = &stored_type },
    { OPENAI_ONLY_EMPTY("prompt") },
    { OPENAI_UNUSED("stream_options") },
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
    enum shoal_err rc = openai_read_body(r, body, &responses_request_type, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    chat->wants_logprobs = chat->wants_logprobs || chat->top_logprobs > 0;
    rc = json_given(body, "input", &input) ? read_input(r, input, request)
                                           : err_set(r->why, SHOAL_EINVAL, "missing");
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT("input"));
    }
    rc = openai_read_tools(r, body, &chat->tools);
    return rc == SHOAL_OK ? keep_repeated(r, body, request) : rc;
}

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    return openai_read_translated(r, body, take_arguments, out);
}

const struct json_type responses_request_type = {
    JSON_OBJECT_TYPE(struct responses_request, request_keys), .manner = JSON_OF_SETTINGS,
    .take = take_request
};
