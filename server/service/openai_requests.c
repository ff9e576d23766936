#include "server/service/openai_requests.h"

#include "wire/message.h"

#include <float.h>

#define CHAT_TOKENS_MAX 1000000u

static const struct json_type unused_type = { .schema = "{\"description\":\"It has no effect.\"}" };
#define UNUSED(key) JSON_BY(key, json_take_seen), .type = &unused_type

/* The type's last key only tells the schema which member is required. It is not read, because the
 * operation itself refuses a request without that member. */
static enum shoal_err read_body(struct json_reader *r, struct json_value body,
                                const struct json_type *type, void *out)
{
    return json_kind(body) == JSON_OBJECT
               ? json_read(r, body, type->keys, type->keys_len - 1, out)
               : err_set(r->why, SHOAL_EINVAL, "the body must be an object");
}

/* --- embeddings ------------------------------------------------------------------------------- */

/* Tokens are numbers of the client's own vocabulary, which it does not name. */
static enum shoal_err take_text(struct json_reader *r, struct json_value v, size_t i,
                                struct slice *out)
{
    if (json_kind(v) == JSON_U64 || json_kind(v) == JSON_ARRAY) {
        return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED,
                             "input as numbers of tokens; send texts. LangChain's "
                             "OpenAIEmbeddings does with check_embedding_ctx_length=False");
    }
    if (!json_string(v, out)) {
        return json_wrong(r, v, "a string");
    }
    if (out->len > WIRE_PAYLOAD_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "input[%zu]: %zu bytes; at most %u", i, out->len,
                       WIRE_PAYLOAD_MAX);
    }
    return out->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "must not be empty");
}

static enum shoal_err take_input(struct json_reader *r, struct json_value v, void *out)
{
    struct embeddings_request *request = out;
    const size_t len = json_kind(v) == JSON_ARRAY ? json_len(v) : 1;
    if (request->inputs_len > 0) {
        return err_set(r->why, SHOAL_EINVAL, "given twice");
    }
    if (len == 0 || len > EMBEDDINGS_INPUTS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "from 1 to %d texts", EMBEDDINGS_INPUTS_MAX);
    }
    struct slice *texts = arena_array(r->arena, len, sizeof(*texts));
    if (texts == NULL) {
        return SHOAL_ENOMEM;
    }
    request->inputs = texts;
    request->inputs_len = len;
    if (json_kind(v) != JSON_ARRAY) {
        return json_at_index(r, take_text(r, v, 0, texts), 0);
    }
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        const enum shoal_err rc = take_text(r, item, i, &texts[i]);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_encoding(struct json_reader *r, struct json_value v, void *bool_out)
{
    struct slice word;
    if (!json_string(v, &word) || !(slice_is(word, "float") || slice_is(word, "base64"))) {
        return json_wrong(r, v, "float or base64");
    }
    *(bool *)bool_out = slice_is(word, "base64");
    return SHOAL_OK;
}

static enum shoal_err take_dimensions(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    return json_u64(v, out) && *out > 0 ? SHOAL_OK : json_wrong(r, v, "a whole number");
}

static const struct json_type texts_type = {
    .schema = "{\"type\":[\"string\",\"array\"],\"items\":{\"type\":\"string\"}}"
};
static const struct json_type encoding_type = { .schema = "{\"enum\":[\"float\",\"base64\"]}" };

static const struct json_key embeddings_keys[] = {
    { JSON_BY("input", take_input), .type = &texts_type },
    { JSON_TO_TEXT("model", struct embeddings_request, model) },
    { JSON_TO(bool, "encoding_format", struct embeddings_request, as_base64, take_encoding),
      .type = &encoding_type },
    { JSON_TO(uint64_t, "dimensions", struct embeddings_request, dimensions, take_dimensions),
      .type = &json_u64_type },
    { UNUSED("user") },
    { .name = "input", .required = true },
};

static enum shoal_err take_embeddings(struct json_reader *r, struct json_value body, void *out)
{
    struct embeddings_request *request = out;
    r->ignored = &request->ignored;
    return read_body(r, body, &openai_embeddings_type, out);
}

const struct json_type openai_embeddings_type = {
    JSON_OBJECT_TYPE(struct embeddings_request, embeddings_keys), .manner = JSON_OF_SETTINGS,
    .take = take_embeddings
};

/* --- the arguments of a chat ------------------------------------------------------------------ */

/* Clients of LM Studio and llama.cpp send -1 for "no bound". */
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
    struct chat_request *c = out;
    c->has_temperature = true;
    return take_number(r, v, 2, &c->temperature);
}

/* A client means by 0 that only the likeliest token is left, while in the struct 0 is not given. */
static enum shoal_err take_top_p(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    const enum shoal_err rc = take_number(r, v, 1, &c->top_p);
    c->top_p = c->top_p > 0 ? c->top_p : FLT_EPSILON;
    return rc;
}

/* Clients of vLLM send -1 for "all". */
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
    struct chat_request *c = out;
    uint64_t u = 0;
    int64_t i = 0;
    if (!json_u64(v, &u) && !json_i64(v, &i)) {
        return json_wrong(r, v, "a whole number");
    }
    c->has_seed = true;
    c->seed = (uint32_t)(u | (uint64_t)i);
    return SHOAL_OK;
}

/* Other options are about how the stream looks, and change nothing in what it says. */
static enum shoal_err take_stream_options(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct json_value usage;
    if (json_kind(v) != JSON_OBJECT) {
        return json_wrong(r, v, "an object");
    }
    if (!json_given(v, "include_usage", &usage)) {
        return SHOAL_OK;
    }
    enum shoal_err rc = json_take_bool(r, usage, &c->include_usage);
    return rc == SHOAL_OK ? rc : json_at(r, rc, SLICE_LIT(".include_usage"));
}

/* An empty string stops nothing, and is left out. */
static enum shoal_err take_stops(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct slice *stops = arena_array(r->arena, GENERATOR_STOPS_MAX, sizeof(*stops));
    struct json_value item;
    if (stops == NULL) {
        return SHOAL_ENOMEM;
    }
    if (!json_string(v, stops) && json_kind(v) != JSON_ARRAY) {
        return json_wrong(r, v, "a string or a list of strings");
    }
    if (json_len(v) > GENERATOR_STOPS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "at most %d strings", GENERATOR_STOPS_MAX);
    }
    size_t bytes = stops[0].len;
    c->stops = stops;
    c->stops_len = bytes > 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item);) {
        struct slice *stop = &stops[c->stops_len];
        if (!json_string(item, stop)) {
            return json_wrong(r, v, "a string or a list of strings");
        }
        bytes += stop->len;
        c->stops_len += stop->len > 0;
    }
    return bytes <= GENERATOR_PROMPT_BYTES_MAX ? SHOAL_OK : SHOAL_ETOOBIG;
}

/* Returns the role that models know in the place of the API's, or NULL if there is none. A tool's
 * result is something that the model is told, so it becomes a user's message. */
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

/* A part holds either text, or a model's refusal to answer. Its type names the member. */
static enum shoal_err join_parts(struct json_reader *r, struct json_value parts, struct buf *out)
{
    struct json_value part;
    struct slice type;
    struct slice text;
    for (struct json_iter it = json_iter(parts); json_next(&it, NULL, &part);) {
        if (!json_get_string(part, "type", &type)) {
            return err_set(r->why, SHOAL_EINVAL, "a part wants a type");
        }
        if (!slice_is(type, "text") && !slice_is(type, "refusal")) {
            return err_set(r->why, SHOAL_EUNSUPPORTED, "parts of type %.*s; send text",
                           (int)type.len, type.data);
        }
        if (!json_get_string(part, slice_is(type, "text") ? "text" : "refusal", &text)) {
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

/* A message may have no content, as when an assistant only called a tool. Its role is then left
 * empty. */
static enum shoal_err take_message(struct json_reader *r, struct json_value message,
                                   struct chat_message *out)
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
    enum shoal_err rc = SHOAL_OK;
    if (json_given(message, "content", &v)) {
        out->role = slice_from_str(role);
        rc = take_content(r, v, &out->content);
    } else if (slice_is(word, "user")) {
        rc = err_set(r->why, SHOAL_EINVAL, "missing");
    }
    return json_at(r, rc, SLICE_LIT(".content"));
}

/* Messages without content are left out: a model that reads an empty answer of its own gives
 * another one. */
static enum shoal_err take_messages(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct json_value item;
    size_t bytes = 0;
    size_t i = 0;
    if (json_kind(v) != JSON_ARRAY || json_len(v) == 0) {
        return json_wrong(r, v, "a list of at least one message");
    }
    if (json_len(v) > GENERATOR_MESSAGES_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "messages: %zu of them; a model is given %d at most",
                       json_len(v), GENERATOR_MESSAGES_MAX);
    }
    struct chat_message *list = arena_array(r->arena, json_len(v), sizeof(*list));
    if (list == NULL) {
        return SHOAL_ENOMEM;
    }
    c->messages = list;
    c->messages_len = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        struct chat_message *message = &list[c->messages_len];
        const enum shoal_err rc = take_message(r, item, message);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
        bytes += message->content.len;
        c->messages_len += message->role.len > 0;
    }
    if (c->messages_len == 0) {
        return err_set(r->why, SHOAL_EINVAL, "none of them says anything");
    }
    return bytes <= (size_t)2 * GENERATOR_PROMPT_BYTES_MAX ? SHOAL_OK : SHOAL_ETOOBIG;
}

/* --- arguments that are taken only with a value that asks for plain text ---------------------- */

/* Refuses the argument that is being read, as "<argument><what>". */
static enum shoal_err refuse(struct json_reader *r, const char *what)
{
    return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED, "%s%s", r->key->name, what);
}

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
    struct openai_chat *c = out;
    c->tools = is_empty(v) ? c->tools : r->key->name;
    return SHOAL_OK;
}

/* "auto" decides nothing, since its meaning depends on whether there are tools. */
static enum shoal_err take_tool_choice(struct json_reader *r, struct json_value v, void *out)
{
    struct openai_chat *c = out;
    struct slice word;
    const bool is_word = json_string(v, &word);
    c->without_tools = c->without_tools || (is_word && slice_is(word, "none"));
    return is_word && (slice_is(word, "none") || slice_is(word, "auto")) ? SHOAL_OK
                                                                         : take_nothing(r, v, out);
}

/* --- the body of a chat ----------------------------------------------------------------------- */

static const struct json_type message_type = {
    .schema =
        "{\"type\":\"object\",\"required\":[\"role\"],\"properties\":{\"role\":{\"enum\":"
        "[\"system\",\"developer\",\"user\",\"assistant\",\"tool\",\"function\"]},"
        "\"content\":{\"type\":[\"string\",\"array\",\"null\"],\"items\":{\"type\":\"object\","
        "\"required\":[\"type\"],\"properties\":{\"type\":{\"enum\":[\"text\",\"refusal\"]},"
        "\"text\":{\"type\":\"string\"},\"refusal\":{\"type\":\"string\"}}}}}}"
};
static const struct json_type stream_options_type = {
    .schema = "{\"type\":\"object\",\"properties\":{\"include_usage\":{\"type\":\"boolean\"}}}"
};

static const struct json_type zero_type = { .schema = "{\"const\":0}" };
static const struct json_type one_type = { .schema = "{\"const\":1}" };
static const struct json_type false_type = { .schema = "{\"const\":false}" };
static const struct json_type format_type = {
    .schema = "{\"type\":\"object\",\"required\":[\"type\"],"
              "\"properties\":{\"type\":{\"const\":\"text\"}}}"
};
static const struct json_type modalities_type = {
    .schema = "{\"type\":\"array\",\"items\":{\"const\":\"text\"}}"
};
static const struct json_type tools_type = {
    .schema = "{\"description\":\"Refused unless it is empty or the choice of tools is none.\"}"
};
static const struct json_type tool_choice_type = {
    .schema = "{\"enum\":[\"none\",\"auto\",\"\",[],{}]}"
};
static const struct json_type empty_type = { .schema = "{\"enum\":[\"\",[],{}]}" };

#define ONLY_EMPTY(key) JSON_BY(key, take_nothing), .type = &empty_type
#define TO_INTEGER(key, member, taker) \
    JSON_TO(uint32_t, key, struct chat_request, member, taker), .type = &json_u64_type

static const struct json_key chat_keys[] = {
    { JSON_TO_TEXT("model", struct chat_request, model) },
    { JSON_BY("messages", take_messages), .type = &message_type, .form = JSON_LIST },
    { TO_INTEGER("max_tokens", max_tokens, take_max_tokens) },
    { TO_INTEGER("max_completion_tokens", max_tokens, take_max_tokens) },
    { TO_INTEGER("n_predict", max_tokens, take_max_tokens) }, /* llama.cpp's name */
    { JSON_BY("temperature", take_temperature), .type = &json_f32_type },
    { JSON_BY("top_p", take_top_p), .type = &json_f32_type },
    { TO_INTEGER("top_k", top_k, take_top_k) },
    { JSON_BY("seed", take_seed), .type = &json_u64_type },
    { JSON_BY("stop", take_stops), .type = &texts_type },
    { JSON_TO_BOOL("stream", struct chat_request, stream) },
    { JSON_BY("stream_options", take_stream_options), .type = &stream_options_type },
    { JSON_BY("n", take_one), .type = &one_type },
    { JSON_BY("top_logprobs", take_zero), .type = &zero_type },
    { JSON_BY("logprobs", take_false), .type = &false_type },
    { JSON_BY("response_format", take_format), .type = &format_type },
    { JSON_BY("modalities", take_modalities), .type = &modalities_type },
    { JSON_BY("tools", take_tools), .type = &tools_type },
    { JSON_BY("tool_choice", take_tool_choice), .type = &tool_choice_type },
    { JSON_BY("functions", take_tools), .type = &tools_type },
    { JSON_BY("function_call", take_tool_choice), .type = &tool_choice_type },
    { ONLY_EMPTY("web_search_options") },
    /* These constrain the form of the answer in llama.cpp and vLLM. */
    { ONLY_EMPTY("grammar") },
    { ONLY_EMPTY("json_schema") },
    { ONLY_EMPTY("structured_outputs") },
    { ONLY_EMPTY("guided_json") },
    { ONLY_EMPTY("guided_regex") },
    { ONLY_EMPTY("guided_choice") },
    { ONLY_EMPTY("guided_grammar") },
    /* Billing and storage fields change nothing in an answer, and are accepted in silence. */
    { UNUSED("user") },
    { UNUSED("metadata") },
    { UNUSED("store") },
    { UNUSED("service_tier") },
    { UNUSED("safety_identifier") },
    { UNUSED("prompt_cache_key") },
    { UNUSED("prompt_cache_retention") },
    { UNUSED("parallel_tool_calls") },
    { .name = "messages", .required = true },
};

static enum shoal_err take_chat(struct json_reader *r, struct json_value body, void *out)
{
    struct openai_chat *c = out;
    r->ignored = &c->request.ignored;
    const enum shoal_err rc = read_body(r, body, &openai_chat_type, out);
    return rc == SHOAL_OK && c->tools != NULL && !c->without_tools
               ? err_set(r->why, SHOAL_EUNSUPPORTED, "%s", c->tools)
               : rc;
}

const struct json_type openai_chat_type = { JSON_OBJECT_TYPE(struct openai_chat, chat_keys),
                                            .manner = JSON_OF_SETTINGS, .take = take_chat };
