#include "rag/service/inference/chat_relay.h"

#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "limit/money.h"
#include "models/chat_merge.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#define REPLY_BYTES_MAX (64U << 20)

void chat_relay_init(struct chat_relay *relay)
{
    buf_init(&relay->held, REPLY_BYTES_MAX);
    buf_init(&relay->printed, REPLY_BYTES_MAX);
}

void chat_relay_release(struct chat_relay *relay)
{
    buf_release(&relay->held);
    buf_release(&relay->printed);
}

/* --- printing --------------------------------------------------------------------------------- */

static void copy(struct json_writer *w, struct slice key, struct json_value v)
{
    json_key_slice(w, key);
    json_put_value(w, v);
}

/* Returns the member, unless the provider has one of that name. */
static struct json_kv unless_told(const struct json_value *told, const char *key, uint64_t number)
{
    struct json_value v;
    return KV_IF(told == NULL || !json_get(*told, key, &v), KV(key, number));
}

void chat_relay_put_usage(struct json_writer *w, const struct json_value *told,
                          const struct chat_usage *charged)
{
    struct json_value v;
    struct slice key;
    json_open_object(w, "usage");
    if (told != NULL && json_kind(*told) == JSON_OBJECT) {
        for (struct json_iter it = json_iter(*told); json_next(&it, &key, &v);) {
            if (charged->cost == 0 || !slice_is(key, "cost")) {
                copy(w, key, v);
            }
        }
    }
    JSON_ADD(w, unless_told(told, "prompt_tokens", charged->prompt_tokens),
             KV_IF(charged->completion_tokens > 0,
                   unless_told(told, "completion_tokens", charged->completion_tokens)),
             unless_told(told, "total_tokens", charged->total_tokens),
             KV_IF(charged->cost > 0, KV_AS("cost", &charged->cost, money_type)));
    json_end_object(w);
}

void chat_relay_put_model(struct json_writer *w, struct json_value reply, const char *model)
{
    const struct slice told = json_string_or(reply, "model", "");
    JSON_ADD(w, KV("model", slice_from_str(model)),
             KV_IF(told.len > 0 && !slice_is(told, model), KV("provider_model", told)));
}

/* Gives a whole call the id and the arguments that it lacks, and in a stream its index. */
static void put_call(struct json_writer *w, const struct chat_relay *relay, struct json_value call,
                     uint64_t index)
{
    struct json_value v;
    struct slice key;
    char id[48];
    (void)snprintf(id, sizeof(id), "call_%" PRIx64 "%02" PRIx64, relay->completion->id, index);
    const struct slice told = json_string_or(call, "id", "");
    json_begin_object(w);
    JSON_ADD(w, KV("id", told.len > 0 ? told : slice_from_str(id)),
             KV_IF(relay->streams, unless_told(&call, "index", index)));
    for (struct json_iter it = json_iter(call); json_next(&it, &key, &v);) {
        struct json_value arguments;
        if (slice_is(key, "function") && (!json_given(v, "arguments", &arguments) ||
                                          json_string_or(v, "arguments", "?").len == 0)) {
            JSON_ADD(w, KV_OBJECT("function", KV("name", json_string_or(v, "name", "")),
                                  KV("arguments", "{}")));
        } else if (!slice_is(key, "id")) {
            copy(w, key, v);
        }
    }
    json_end_object(w);
}

static void put_message(struct json_writer *w, const struct chat_relay *relay,
                        struct json_value message)
{
    struct json_value v;
    struct slice key;
    json_open_object(w, relay->streams ? "delta" : "message");
    for (struct json_iter it = json_iter(message); json_next(&it, &key, &v);) {
        if (!slice_is(key, "tool_calls") || json_kind(v) != JSON_ARRAY) {
            copy(w, key, v);
            continue;
        }
        uint64_t index = 0;
        json_open_array(w, "tool_calls");
        for (struct json_iter calls = json_iter(v); json_next(&calls, NULL, &v); index++) {
            put_call(w, relay, v, index);
        }
        json_end_array(w);
    }
    json_end_object(w);
}

/* Some providers end an answer with "stop" although it calls tools. */
static void put_choice(struct json_writer *w, struct chat_relay *relay, struct json_value choice)
{
    struct json_value v;
    struct slice key;
    const bool is_whole = !json_get(choice, "delta", &v);
    bool has_calls = (!is_whole || json_get(choice, "message", &v)) &&
                     json_get(v, "tool_calls", &v) && json_len(v) > 0;
    if (!is_whole && json_u64_or(choice, "index", 0) == 0) {
        has_calls = relay->has_calls = relay->has_calls || has_calls;
    }
    json_begin_object(w);
    for (struct json_iter it = json_iter(choice); json_next(&it, &key, &v);) {
        if (is_whole && slice_is(key, "message")) {
            put_message(w, relay, v);
        } else if (has_calls && slice_is(key, "finish_reason") &&
                   slice_is(json_string_or(choice, "finish_reason", ""), "stop")) {
            json_member_str(w, "finish_reason", "tool_calls");
        } else {
            copy(w, key, v);
        }
    }
    json_end_object(w);
}

static void put_head(struct json_writer *w, const struct chat_relay *relay, struct json_value reply)
{
    const struct chat_completion *c = relay->completion;
    const char *chat = relay->streams ? "chat.completion.chunk" : "chat.completion";
    struct json_value v;
    char id[32];
    if (!json_get(reply, "id", &v)) {
        (void)snprintf(id, sizeof(id), "%s-%016" PRIx64, relay->is_completion ? "cmpl" : "chatcmpl",
                       c->id);
        JSON_ADD(w, KV("id", id));
    }
    JSON_ADD(w, KV("object", relay->is_completion ? "text_completion" : chat),
             unless_told(&reply, "created", c->created_s));
    chat_relay_put_model(w, reply, c->model);
    JSON_ADD(w, KV("place", slice_from_str(c->place)),
             KV_IF(relay->ignored.len > 0, KV("ignored", relay->ignored)));
}

static enum shoal_err print(struct chat_relay *relay, struct json_value reply, bool is_last)
{
    struct json_writer w;
    struct json_value v;
    struct slice key;
    buf_reset(&relay->printed);
    json_writer_init(&w, &relay->printed);
    json_begin_object(&w);
    put_head(&w, relay, reply);
    for (struct json_iter it = json_iter(reply); json_next(&it, &key, &v);) {
        const bool is_ours = slice_is(key, "object") || slice_is(key, "model") ||
                             slice_is(key, "place") || (is_last && slice_is(key, "usage"));
        if (slice_is(key, "choices")) {
            json_open_array(&w, "choices");
            for (struct json_iter choices = json_iter(v); json_next(&choices, NULL, &v);) {
                put_choice(&w, relay, v);
            }
            json_end_array(&w);
        } else if (!is_ours) {
            copy(&w, key, v);
        }
    }
    if (is_last) {
        chat_relay_put_usage(&w, json_get(reply, "usage", &v) ? &v : NULL,
                             &relay->completion->usage);
    }
    json_end_object(&w);
    return relay->printed.failed;
}

/* --- refused members -------------------------------------------------------------------------- */

/* The members that decide an answer of Shoal's own models too. Their refusal reaches the client. */
#define NEEDED_MEMBERS                                                                          \
    "model messages prompt n stream stream_options tools tool_choice parallel_tool_calls "      \
    "response_format stop max_tokens max_completion_tokens temperature top_p top_k min_p seed " \
    "presence_penalty frequency_penalty repeat_penalty repetition_penalty logit_bias logprobs " \
    "top_logprobs"

static bool has_name(const char *text, struct slice name)
{
    for (size_t len = 0; *text != '\0'; text += len > 0 ? len : 1) {
        for (len = 0; isalnum((unsigned char)text[len]) || text[len] == '_';) {
            len++;
        }
        if (len > 0 && slice_equal(slice_make(text, len), name)) {
            return true;
        }
    }
    return false;
}

enum shoal_err chat_relay_amend(struct chat_relay *relay, const struct errbuf *refusal,
                                struct arena *arena, struct slice *body)
{
    const size_t len = strlen(refusal->text);
    const size_t quote_len = refusal->detail.quote_len;
    const char *said = quote_len > 0 && quote_len <= len ? refusal->text + len - quote_len : NULL;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_writer w;
    struct json_value v;
    struct slice key;
    SCOPED(buf_release) struct buf rest = { 0 };
    SCOPED(buf_release) struct buf ignored = buf_make(REPLY_BYTES_MAX);
    bool has_dropped = false;
    TRY(said == NULL ? SHOAL_ENOTFOUND : json_parse(*body, &doc, NULL));
    json_begin_body(&w, &rest, REPLY_BYTES_MAX);
    (void)buf_append_slice(&ignored, relay->ignored);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (!has_name(said, key) || has_name(NEEDED_MEMBERS, key)) {
            copy(&w, key, v);
            continue;
        }
        has_dropped = true;
        if (!slice_is(key, "n_predict")) { /* That bound is sent as max_tokens too. */
            (void)buf_append_str(&ignored, ignored.len > 0 ? ", " : "");
            (void)buf_append_slice(&ignored, key);
        }
    }
    json_end_object(&w);
    TRY(has_dropped ? buf_keep(&rest, arena, body) : SHOAL_ENOTFOUND);
    return buf_keep(&ignored, arena, &relay->ignored);
}

/* --- the reply -------------------------------------------------------------------------------- */

/* The cost is known only at the end, so the chunk that has nothing but the usage waits for it. */
enum shoal_err chat_relay_take(struct chat_relay *relay, struct slice json, struct slice *out)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    *out = SLICE_LIT("");
    relay->has_begun = true;
    if (!relay->streams) {
        (void)buf_append_char(&relay->held, relay->held.len == 0 ? '[' : ',');
        return buf_append_slice(&relay->held, json);
    }
    TRY(json_parse(json, &doc, NULL));
    const bool has_usage = json_get(json_root(doc), "usage", &v) && json_kind(v) == JSON_OBJECT;
    if (has_usage && (!json_get(json_root(doc), "choices", &v) || json_len(v) == 0)) {
        buf_reset(&relay->held);
        return buf_append_slice(&relay->held, json);
    }
    relay->has_told_usage = relay->has_told_usage || has_usage;
    TRY(print(relay, json_root(doc), false));
    *out = buf_slice(&relay->printed);
    return SHOAL_OK;
}

static enum shoal_err print_last(struct chat_relay *relay, struct slice json)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(json, &doc, NULL));
    return print(relay, json_root(doc), true);
}

/* A whole reply is not merged, since a server may give all its tool calls one index and no id. */
static enum shoal_err print_whole(struct chat_relay *relay, struct arena *arena)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value first;
    struct json_value v;
    TRY(buf_append_char(&relay->held, ']'));
    TRY(json_parse(buf_slice(&relay->held), &doc, NULL));
    buf_reset(&relay->held);
    struct json_iter it = json_iter(json_root(doc));
    if (json_len(json_root(doc)) == 1 && json_next(&it, NULL, &first) &&
        json_get(first, "choices", &v)) {
        it = json_iter(v);
        if (json_next(&it, NULL, &v) && !json_get(v, "delta", &v)) {
            return print(relay, first, true);
        }
    }
    TRY(chat_merge(json_root(doc), arena, &relay->held));
    return print_last(relay, buf_slice(&relay->held));
}

enum shoal_err chat_relay_end(struct chat_relay *relay, struct arena *arena, struct slice *out)
{
    buf_reset(&relay->printed);
    if (!relay->streams) {
        TRY(print_whole(relay, arena));
    } else if (relay->held.len > 0) {
        TRY(print_last(relay, buf_slice(&relay->held)));
    } else if (!relay->has_told_usage || relay->completion->usage.cost > 0) {
        TRY(print_last(relay, SLICE_LIT("{\"choices\":[]}")));
    }
    return buf_keep(&relay->printed, arena, out);
}
