#include "models/providers/provider_responses.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/json/json_read.h"
#include "base/scope.h"
#include "models/providers/provider_private.h"

/* Returns the object's member `from` under the key `to`, unless it is missing or null. */
static struct json_kv copy_as(const char *to, struct json_value object, const char *from)
{
    struct json_value v;
    return KV_IF(json_given(object, from, &v), KV(to, v));
}

static bool has_type(struct json_value object, const char *type)
{
    return json_has_string(object, "type", type);
}

/* --- the request ------------------------------------------------------------------------------ */

/* Turns {"type": T, T: {members}} into {"type": T, members}. Unlike in a chat, a schema is strict
 * by default. */
static void put_flat(struct json_writer *w, struct json_value object, const char *type)
{
    struct json_value inner;
    struct json_value v;
    struct slice key;
    if (!json_get(object, type, &inner)) {
        json_put_value(w, object);
        return;
    }
    json_begin_object(w);
    json_member_str(w, "type", type);
    for (struct json_iter it = json_iter(inner); json_next(&it, &key, &v);) {
        provider__copy_member(w, key, v);
    }
    if ((json_get(inner, "parameters", &v) || json_get(inner, "schema", &v)) &&
        !json_get(inner, "strict", &v)) {
        json_member_bool(w, "strict", false);
    }
    json_end_object(w);
}

static void put_content(struct json_writer *w, const void *value)
{
    const struct json_value content = *(const struct json_value *)value;
    struct json_value part;
    struct json_value image;
    if (json_kind(content) != JSON_ARRAY) {
        json_put_value(w, content);
        return;
    }
    json_begin_array(w);
    for (struct json_iter it = json_iter(content); json_next(&it, NULL, &part);) {
        if (json_get(part, "image_url", &image)) {
            JSON_PUT(w, KV("type", "input_image"), copy_as("image_url", image, "url"),
                     copy_as("detail", image, "detail"));
        } else {
            JSON_PUT(w, KV("type", "input_text"), copy_as("text", part, "text"));
        }
    }
    json_end_array(w);
}

static void put_items(struct json_writer *w, struct json_value message)
{
    struct json_value v;
    struct json_value calls = message;
    const bool has_calls = json_get(message, "tool_calls", &calls);
    const bool is_result = json_get(message, "tool_call_id", &v);
    if (json_get(message, RESPONSES_REASONING, &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            json_put_value(w, v);
        }
    }
    const bool has_content = json_get(message, "content", &v) &&
                             (!has_calls || json_string_or(message, "content", "parts").len > 0);
    if (has_content && is_result) {
        JSON_PUT(w, KV("type", "function_call_output"), copy_as("call_id", message, "tool_call_id"),
                 KV_BY("output", put_content, &v));
    } else if (has_content) {
        JSON_PUT(w, KV("type", "message"), copy_as("role", message, "role"),
                 KV_BY("content", put_content, &v));
    }
    for (struct json_iter it = json_iter(calls); has_calls && json_next(&it, NULL, &v);) {
        struct json_value function = v;
        (void)json_get(v, "function", &function);
        JSON_PUT(w, KV("type", "function_call"), copy_as("call_id", v, "id"),
                 copy_as("name", function, "name"), copy_as("arguments", function, "arguments"));
    }
}

static void put_member(struct json_writer *w, struct slice key, struct json_value v)
{
    if (slice_is(key, "messages")) {
        json_open_array(w, "input");
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            put_items(w, v);
        }
        json_end_array(w);
    } else if (slice_is(key, "tools")) {
        json_open_array(w, "tools");
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            put_flat(w, v, "function");
        }
        json_end_array(w);
    } else if (slice_is(key, "response_format")) {
        json_open_object(w, "text");
        json_key(w, "format");
        put_flat(w, v, "json_schema");
        json_end_object(w);
    } else if (slice_is(key, "reasoning_effort")) {
        JSON_ADD(w, KV_OBJECT("reasoning", KV("effort", v)));
    } else if (slice_is(key, "max_tokens") || slice_is(key, "max_completion_tokens")) {
        json_member_value(w, "max_output_tokens", v);
    } else if (!slice_is(key, "stream_options")) { /* The usage comes unasked. */
        json_key_slice(w, key);
        put_flat(w, v, "function"); /* as tool_choice needs it */
    }
}

enum shoal_err provider_responses_from_chat(struct buf *body)
{
    SCOPED(json_free) struct json_doc *chat = NULL;
    struct json_writer w;
    struct json_value v;
    struct slice key;
    TRY(json_parse(buf_slice(body), &chat, NULL));
    buf_reset(body);
    json_writer_init(&w, body);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(json_root(chat)); json_next(&it, &key, &v);) {
        put_member(&w, key, v);
    }
    JSON_ADD(&w, KV_BOOL("store", false),
             KV_ARRAY("include", KV(NULL, "reasoning.encrypted_content")));
    json_end_object(&w);
    return body->failed;
}

/* --- the reply -------------------------------------------------------------------------------- */

/* The reader of chats takes a choice without "delta" for its own delta. */
#define ONE_CHOICE(...) KV_ARRAY("choices", KV_OBJECT(NULL, __VA_ARGS__))

static void put_text(struct json_writer *w, struct json_value object, const char *key)
{
    JSON_PUT(w, ONE_CHOICE(copy_as("content", object, key)));
}

/* Reasoning that is not encrypted could only be sent back if the provider had stored it. */
static void put_finished_item(struct json_writer *w, struct json_value item)
{
    struct json_value v;
    if (has_type(item, "function_call")) {
        JSON_PUT(w,
                 ONE_CHOICE(KV_ARRAY("tool_calls", KV_OBJECT(NULL, copy_as("id", item, "call_id"),
                                                             KV("function", item)))));
        return;
    }
    const bool is_encrypted = json_given(item, "encrypted_content", &v);
    JSON_PUT(w, ONE_CHOICE(KV_IF(is_encrypted, KV_ARRAY(RESPONSES_REASONING, KV(NULL, item)))));
}

/* Returns NULL while the response is under way. */
static const char *finish_of(struct json_value response)
{
    struct json_value v;
    if (!json_has_string(response, "status", "incomplete")) {
        return json_has_string(response, "status", "completed") ? "stop" : NULL;
    }
    const bool is_filtered = json_get(response, "incomplete_details", &v) &&
                             json_has_string(v, "reason", "content_filter");
    return is_filtered ? "content_filter" : "length";
}

static void put_status(struct json_writer *w, struct json_value response)
{
    struct json_value v;
    const bool has_usage = json_given(response, "usage", &v);
    const char *finish = finish_of(response);
    JSON_PUT(w, copy_as("error", response, "error"),
             KV_IF(has_usage,
                   KV_OBJECT("usage", copy_as("prompt_tokens", v, "input_tokens"),
                             copy_as("prompt_tokens_details", v, "input_tokens_details"),
                             copy_as("completion_tokens", v, "output_tokens"),
                             copy_as("completion_tokens_details", v, "output_tokens_details"))),
             ONE_CHOICE(KV_IF(finish != NULL, KV("finish_reason", finish))));
}

static void put_output(struct json_writer *w, struct json_value items)
{
    struct json_value item;
    struct json_value v;
    for (struct json_iter it = json_iter(items); json_next(&it, NULL, &item);) {
        if (!has_type(item, "message") || !json_get(item, "content", &v)) {
            put_finished_item(w, item);
            continue;
        }
        for (struct json_iter parts = json_iter(v); json_next(&parts, NULL, &v);) {
            put_text(w, v, has_type(v, "refusal") ? "refusal" : "text");
        }
    }
}

void provider_responses_to_chunks(struct json_value event, struct json_writer *w)
{
    struct json_value v;
    json_begin_array(w);
    if (has_type(event, "response.output_text.delta") ||
        has_type(event, "response.refusal.delta")) {
        put_text(w, event, "delta");
    } else if (has_type(event, "response.output_item.done") && json_get(event, "item", &v)) {
        put_finished_item(w, v);
    } else if (json_get(event, "response", &v)) {
        put_status(w, v);
    } else if (json_get(event, "output", &v)) {
        put_output(w, v);
        put_status(w, event);
    } else if (json_given(event, "error", &v)) {
        json_put_value(w, event);
    } else if (has_type(event, "error")) {
        JSON_PUT(w, KV("error", event));
    }
    json_end_array(w);
}
