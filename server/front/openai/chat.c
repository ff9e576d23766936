#include "server/front/openai/chat.h"

#include "base/json/json_read.h"
#include "slm/generator.h"

#include <float.h>
#include <string.h>

/* What the arguments fill. */
struct chat {
    struct chat_request request;
    const char *tools;  /* the argument that offers tools; NULL: none */
    bool without_tools; /* the answer shall be text, whatever is offered */
};

/* Something that is not built: "<argument><what>". */
static enum shoal_err refuse(struct json_reader *r, const char *what)
{
    return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED, "%s%s", r->key->name, what);
}

/* --- values --------------------------------------------------------------------------------- */

/* LM Studio and llama.cpp have -1 for "no bound". */
static enum shoal_err take_max_tokens(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    uint64_t n = 0;
    int64_t unbounded = 0;
    if (json_i64(v, &unbounded) && unbounded == -1) {
        return SHOAL_OK;
    }
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    if (n == 0 || n > CHAT_TOKENS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be from 1 to %u", CHAT_TOKENS_MAX);
    }
    *out = (uint32_t)n;
    return SHOAL_OK;
}

static enum shoal_err take_number(struct json_reader *r, struct json_value v, double max,
                                  float *out)
{
    double d = 0;
    if (!json_f64(v, &d)) {
        return json_wrong(r, v, "a number");
    }
    if (!(d >= 0 && d <= max)) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be from 0 to %g", max);
    }
    *out = (float)d;
    return SHOAL_OK;
}

static enum shoal_err take_temperature(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    c->request.has_temperature = true;
    return take_number(r, v, 2, &c->request.temperature);
}

/* At 0 only the likeliest word is left. To the generator 0 means that there is no bound. */
static enum shoal_err take_top_p(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    const enum shoal_err rc = take_number(r, v, 1, &c->request.top_p);
    c->request.has_top_p = true;
    c->request.top_p = c->request.top_p > 0 ? c->request.top_p : FLT_EPSILON;
    return rc;
}

/* vLLM has -1 for "all". */
static enum shoal_err take_top_k(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    int64_t n = 0;
    if (!json_i64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    *out = n > 0 && n <= INT32_MAX ? (uint32_t)n : 0;
    return SHOAL_OK;
}

static enum shoal_err take_seed(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    uint64_t u = 0;
    int64_t i = 0;
    if (!json_u64(v, &u) && !json_i64(v, &i)) {
        return json_wrong(r, v, "a whole number");
    }
    c->request.has_seed = true;
    c->request.seed = (uint32_t)(u | (uint64_t)i);
    return SHOAL_OK;
}

/* Other options are about how the stream looks, and change nothing in what it says. */
static enum shoal_err take_stream_options(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    struct json_value usage;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    if (!json_given(v, "include_usage", &usage)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_take_bool(r, usage, &c->request.include_usage);
    return rc == SHOAL_OK ? rc : json_at(r, rc, SLICE_LIT(".include_usage"));
}

/* An empty string stops nothing. */
static void put_stop(struct json_writer *w, struct slice text)
{
    if (text.len > 0) {
        json_put_string(w, text);
    }
}

static enum shoal_err put_stops(struct json_reader *r, struct json_value v, struct json_writer *w)
{
    struct json_value element;
    struct slice text;
    if (json_string(v, &text)) {
        put_stop(w, text);
        return SHOAL_OK;
    }
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a string or a list of strings");
    }
    if (json_len(v) > GENERATOR_STOPS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "at most %d strings", GENERATOR_STOPS_MAX);
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &element);) {
        if (!json_string(element, &text)) {
            return json_wrong(r, v, "a string or a list of strings");
        }
        put_stop(w, text);
    }
    return SHOAL_OK;
}

static enum shoal_err take_stop(struct json_reader *r, struct json_value v, void *slice_out)
{
    struct json_writer w;
    struct buf list;
    buf_init(&list, GENERATOR_PROMPT_BYTES_MAX);
    json_writer_init(&w, &list);
    json_begin_array(&w);
    enum shoal_err rc = put_stops(r, v, &w);
    if (rc != SHOAL_OK) {
        buf_release(&list);
        return rc;
    }
    json_end_array(&w);
    return buf_keep(&list, r->arena, slice_out);
}

/* --- messages ------------------------------------------------------------------------------- */

/* What models were taught in the place of the API's role; NULL: there is no such role. The result
 * of a tool is something that the model is told, so it comes as a user's message. */
static const char *known_role(struct slice role)
{
    static const char *const roles[][2] = {
        { "system", "system" }, { "developer", "system" }, { "user", "user" },
        { "tool", "user" },     { "function", "user" },    { "assistant", "assistant" },
    };
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++) {
        if (slice_is(role, roles[i][0])) {
            return roles[i][1];
        }
    }
    return NULL;
}

/* Texts may come as any of these parts: what was written, or the model's refusal to answer. */
static bool text_of_part(struct json_value part, struct slice type, struct slice *out)
{
    struct json_value v;
    const char *key = slice_is(type, "refusal") ? "refusal" : "text";
    return json_get(part, key, &v) && json_string(v, out);
}

/* Joins the text parts of a content that comes in parts. */
static enum shoal_err join_parts(struct json_reader *r, struct json_value parts, struct buf *out)
{
    struct json_value part;
    struct json_value v;
    struct slice type;
    struct slice text;
    for (struct json_iter it = json_iter(parts); json_next(&it, NULL, &part);) {
        if (!json_get(part, "type", &v) || !json_string(v, &type)) {
            return err_set(r->why, SHOAL_EINVAL, "a part wants a type");
        }
        if (!slice_is(type, "text") && !slice_is(type, "refusal")) {
            return err_set(r->why, SHOAL_EUNSUPPORTED, "parts of type %.*s; send text",
                           (int)type.len, type.data);
        }
        if (!text_of_part(part, type, &text)) {
            return err_set(r->why, SHOAL_EINVAL, "a part wants a text");
        }
        (void)buf_append_slice(out, text);
    }
    return out->failed;
}

static enum shoal_err take_content(struct json_reader *r, struct json_value content,
                                   struct slice *out)
{
    struct buf joined;
    if (json_string(content, out)) {
        return SHOAL_OK;
    }
    if (json_kind(content) != JSON_ARRAY) {
        return json_wrong(r, content, "a string or a list of text parts");
    }
    buf_init(&joined, GENERATOR_PROMPT_BYTES_MAX);
    enum shoal_err rc = join_parts(r, content, &joined);
    rc = rc == SHOAL_OK ? buf_keep(&joined, r->arena, out) : rc;
    buf_release(&joined);
    return rc;
}

/* A message may say nothing, as an assistant's does that only called a tool. It is left out: a
 * model that reads an empty answer of its own gives another one. */
static enum shoal_err put_message(struct json_reader *r, struct json_value message,
                                  struct json_writer *w, struct chat_request *out)
{
    struct json_value v;
    struct slice word;
    if (json_kind(message) != JSON_OBJECT) {
        return json_wrong(r, message, "an object");
    }
    if (!json_get(message, "role", &v) || !json_string(v, &word)) {
        return json_at(r, err_set(r->why, SHOAL_EINVAL, "must be a string"), SLICE_LIT(".role"));
    }
    const char *role = known_role(word);
    if (role == NULL) {
        return json_at(r, json_wrong(r, v, "system, developer, user, assistant or tool"),
                       SLICE_LIT(".role"));
    }
    const bool silent = !json_given(message, "content", &v);
    if (silent && slice_is(word, "user")) {
        return json_at(r, err_set(r->why, SHOAL_EINVAL, "missing"), SLICE_LIT(".content"));
    }
    if (silent) {
        return SHOAL_OK;
    }
    struct slice text;
    const enum shoal_err rc = take_content(r, v, &text);
    if (rc != SHOAL_OK) {
        return json_at(r, rc, SLICE_LIT(".content"));
    }
    if (strcmp(role, "user") == 0) {
        out->earlier = out->question;
        out->question = text;
    }
    json_begin_object(w);
    json_member_str(w, "role", role);
    json_member_string(w, "content", text);
    json_end_object(w);
    return SHOAL_OK;
}

static enum shoal_err put_messages(struct json_reader *r, struct json_value list,
                                   struct json_writer *w, struct chat_request *out)
{
    struct json_value message;
    size_t i = 0;
    json_begin_array(w);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &message); i++) {
        const enum shoal_err rc = put_message(r, message, w, out);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    json_end_array(w);
    return SHOAL_OK;
}

static enum shoal_err take_messages(struct json_reader *r, struct json_value v, void *chat)
{
    struct chat_request *request = &((struct chat *)chat)->request;
    struct slice *out = &request->messages;
    struct json_writer w;
    struct buf list;
    if (json_kind(v) != JSON_ARRAY || json_len(v) == 0) {
        return json_wrong(r, v, "a list of at least one message");
    }
    if (json_len(v) > GENERATOR_MESSAGES_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "%s: %zu of them; a model is given %d at most",
                       r->key->name, json_len(v), GENERATOR_MESSAGES_MAX);
    }
    buf_init(&list, 2 * GENERATOR_PROMPT_BYTES_MAX);
    json_writer_init(&w, &list);
    request->question = request->earlier = (struct slice){ 0 };
    enum shoal_err rc = put_messages(r, v, &w, request);
    if (rc != SHOAL_OK) {
        buf_release(&list);
        return rc;
    }
    rc = buf_keep(&list, r->arena, out);
    return rc == SHOAL_OK && slice_is(*out, "[]")
               ? err_set(r->why, SHOAL_EINVAL, "none of them says anything")
               : rc;
}

/* --- arguments that are taken only with a value that asks for plain text ---------------------- */

static enum shoal_err take_zero(struct json_reader *r, struct json_value v, void *unused)
{
    double d = 0;
    (void)unused;
    if (!json_f64(v, &d)) {
        return json_wrong(r, v, "a number");
    }
    return d == 0 ? SHOAL_OK : refuse(r, " other than 0");
}

static enum shoal_err take_one(struct json_reader *r, struct json_value v, void *unused)
{
    uint64_t n = 0;
    (void)unused;
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    return n == 1 ? SHOAL_OK : refuse(r, " other than 1");
}

static enum shoal_err take_false(struct json_reader *r, struct json_value v, void *unused)
{
    bool flag = false;
    (void)unused;
    enum shoal_err rc = json_take_bool(r, v, &flag);
    return flag ? refuse(r, "") : rc;
}

static enum shoal_err take_format(struct json_reader *r, struct json_value v, void *unused)
{
    struct json_value type;
    struct slice word;
    (void)unused;
    if (!json_get(v, "type", &type) || !json_string(type, &word)) {
        return json_wrong(r, v, "an object with a type");
    }
    return slice_is(word, "text") ? SHOAL_OK : refuse(r, " other than text");
}

static enum shoal_err take_modalities(struct json_reader *r, struct json_value v, void *unused)
{
    struct json_value element;
    struct slice word;
    (void)unused;
    if (json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a list");
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &element);) {
        if (!json_string(element, &word) || !slice_is(word, "text")) {
            return refuse(r, " other than text");
        }
    }
    return SHOAL_OK;
}

static bool is_empty(struct json_value v)
{
    struct slice text;
    const enum json_kind kind = json_kind(v);
    return json_string(v, &text) ? text.len == 0
                                 : (kind == JSON_ARRAY || kind == JSON_OBJECT) && json_len(v) == 0;
}

static enum shoal_err take_nothing(struct json_reader *r, struct json_value v, void *unused)
{
    (void)unused;
    return is_empty(v) ? SHOAL_OK : refuse(r, "");
}

static enum shoal_err take_tools(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    c->tools = is_empty(v) ? c->tools : r->key->name;
    return SHOAL_OK;
}

/* "auto" decides nothing: it depends on whether there are tools. */
static enum shoal_err take_tool_choice(struct json_reader *r, struct json_value v, void *out)
{
    struct chat *c = out;
    struct slice word;
    const bool is_word = json_string(v, &word);
    c->without_tools = c->without_tools || (is_word && slice_is(word, "none"));
    return is_word && (slice_is(word, "none") || slice_is(word, "auto")) ? SHOAL_OK
                                                                         : take_nothing(r, v, out);
}

/* --- the body ------------------------------------------------------------------------------- */

static const struct json_key arguments[] = {
    { JSON_TO_TEXT("model", struct chat, request.model) },
    { JSON_BY("messages", take_messages) },
    { JSON_TO(uint32_t, "max_tokens", struct chat, request.max_tokens, take_max_tokens) },
    { JSON_TO(uint32_t, "max_completion_tokens", struct chat, request.max_tokens,
              take_max_tokens) },
    /* llama.cpp's name */
    { JSON_TO(uint32_t, "n_predict", struct chat, request.max_tokens, take_max_tokens) },
    { JSON_BY("temperature", take_temperature) },
    { JSON_BY("top_p", take_top_p) },
    { JSON_TO(uint32_t, "top_k", struct chat, request.top_k, take_top_k) },
    { JSON_BY("seed", take_seed) },
    { JSON_TO(struct slice, "stop", struct chat, request.stops, take_stop) },
    { JSON_TO_BOOL("stream", struct chat, request.stream) },
    { JSON_BY("stream_options", take_stream_options) },
    { JSON_BY("n", take_one) },
    { JSON_BY("top_logprobs", take_zero) },
    { JSON_BY("logprobs", take_false) },
    { JSON_BY("response_format", take_format) },
    { JSON_BY("modalities", take_modalities) },
    { JSON_BY("tools", take_tools) },
    { JSON_BY("tool_choice", take_tool_choice) },
    { JSON_BY("functions", take_tools) },
    { JSON_BY("function_call", take_tool_choice) },
    { JSON_BY("web_search_options", take_nothing) },
    /* A form of the answer, as llama.cpp and vLLM take it. */
    { JSON_BY("grammar", take_nothing) },
    { JSON_BY("json_schema", take_nothing) },
    { JSON_BY("structured_outputs", take_nothing) },
    { JSON_BY("guided_json", take_nothing) },
    { JSON_BY("guided_regex", take_nothing) },
    { JSON_BY("guided_choice", take_nothing) },
    { JSON_BY("guided_grammar", take_nothing) },
    /* Of who pays, who asks and what is kept: nothing of it shows in an answer. */
    { JSON_BY("user", json_take_seen) },
    { JSON_BY("metadata", json_take_seen) },
    { JSON_BY("store", json_take_seen) },
    { JSON_BY("service_tier", json_take_seen) },
    { JSON_BY("safety_identifier", json_take_seen) },
    { JSON_BY("prompt_cache_key", json_take_seen) },
    { JSON_BY("prompt_cache_retention", json_take_seen) },
    { JSON_BY("parallel_tool_calls", json_take_seen) },
};

enum shoal_err chat_parse(struct json_value body, struct arena *arena, struct chat_request *out,
                          struct errbuf *why)
{
    struct slice ignored = { NULL, 0 };
    struct json_reader r = {
        .arena = arena, .why = why, .manner = JSON_OF_SETTINGS, .ignored = &ignored
    };
    struct chat c = { .request = { .max_tokens = CHAT_TOKENS_DEFAULT,
                                   .top_p = CHAT_TOP_P_DEFAULT } };
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "the body must be an object");
    }
    enum shoal_err rc = JSON_READ(&r, body, arguments, &c);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (c.tools != NULL && !c.without_tools) {
        return err_set(why, SHOAL_EUNSUPPORTED, "%s", c.tools);
    }
    if (c.request.messages.len == 0) {
        return err_set(why, SHOAL_EINVAL, "messages: missing");
    }
    *out = c.request;
    out->ignored = ignored;
    return SHOAL_OK;
}
