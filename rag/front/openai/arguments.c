#include "rag/front/openai/arguments.h"

#include "wire/message.h"

#include <float.h>

#define LOGIT_BIAS_MAX 100
#define REPEAT_PENALTY_MAX 10

const struct json_type openai_unused_type = { .schema = "{\"description\":\"It has no effect.\"}" };
const struct json_type openai_empty_type = {
    .schema = "{\"anyOf\":[" OPENAI_EMPTY_SCHEMAS "]}",
    .description = "Not supported: only an empty value is accepted."
};
const struct json_type openai_false_type = { .schema = "{\"type\":\"boolean\",\"enum\":[false]}",
                                             .description =
                                                 "Not supported: only `false` is accepted." };
const struct json_type openai_texts_type = {
    .schema = "{\"type\":[\"string\",\"array\"],\"items\":{\"type\":\"string\"}}"
};
const struct json_type openai_logit_bias_type = {
    .schema = "{\"type\":\"object\",\"additionalProperties\":"
              "{\"type\":\"number\",\"minimum\":-100,\"maximum\":100}}"
};
/* clang-format off */
const struct json_type openai_format_type = {
    .description = "The format of the text, which a grammar enforces; free text by default.",
    .schema = "{" JSON_IS("object") ",\"required\":[\"type\"],\"additionalProperties\":true,"
        "\"properties\":{"
        JSON_PROPERTY("type", "\"enum\":[\"text\",\"json_object\",\"json_schema\"]",
                      "Free text, any JSON object, or JSON that fits a schema.") ","
        JSON_PROPERTY("json_schema", JSON_IS("object"), "An object that has the `schema`.") ","
        JSON_PROPERTY("schema", JSON_IS("object"), "The JSON Schema, if it is given here.") "}}"
};
const struct json_type openai_stream_options_type = {
    .description = "Options of a stream. Those that are not listed have no effect.",
    .schema = "{" JSON_IS("object") ",\"properties\":{"
        JSON_PROPERTY("include_usage", JSON_IS("boolean"), "Adds an event with the usage.") "}}"
};
/* clang-format on */

enum shoal_err openai_read_body(struct json_reader *r, struct json_value body,
                                const struct json_type *type, void *out)
{
    return json_kind(body) == JSON_OBJECT
               ? json_read(r, body, type->keys, type->keys_len - 1, out)
               : err_set(r->why, SHOAL_EINVAL, "the body must be an object");
}

/* --- requests that only a provider takes ------------------------------------------------------ */

/* Its address is the context of a reader in the second pass. */
static const char second_pass = 0;

bool openai_is_for_provider(const struct json_reader *r)
{
    return r->context == &second_pass;
}

enum shoal_err openai_read_twice(struct json_reader *r, struct json_value body, json_take_fn *take,
                                 json_take_fn *take_for_provider, void *out,
                                 const struct errbuf **refusal)
{
    struct errbuf unheard = { .code = SHOAL_OK };
    struct json_reader again = *r;
    const enum shoal_err rc = take(r, body, out);
    again.why = &unheard;
    again.context = &second_pass;
    if (rc == SHOAL_OK || rc == SHOAL_ENOMEM || take_for_provider(&again, body, out) != SHOAL_OK) {
        return rc;
    }
    struct errbuf *kept = arena_alloc(r->arena, sizeof(*kept));
    TRY_ALLOC(kept);
    *kept = *r->why;
    kept->code = rc;
    *refusal = kept;
    err_clear(r->why);
    return SHOAL_OK;
}

static enum shoal_err note_sent(struct json_reader *r, struct json_value body,
                                struct chat_request *out)
{
    struct json_value *sent = arena_alloc(r->arena, sizeof(*sent));
    TRY_ALLOC(sent);
    *sent = body;
    out->sent = sent;
    return SHOAL_OK;
}

enum shoal_err openai_read_translated(struct json_reader *r, struct json_value body,
                                      json_take_fn *take, void *out)
{
    struct chat_request *chat = out;
    TRY(openai_read_twice(r, body, take, take, out, &chat->terms.worker_refusal));
    return note_sent(r, body, chat);
}

/* Each of several prompts has its own answers, while a list of numbers is one prompt. */
static enum shoal_err take_for_routing(struct json_reader *r, struct json_value body, void *out)
{
    static const struct json_key keys[] = {
        { JSON_FIELD_OPT("model", struct chat_request, model) },
        { JSON_BY("max_tokens", openai_take_max_tokens) },
        { JSON_BY("max_completion_tokens", openai_take_max_tokens) },
        { JSON_BY("n_predict", openai_take_max_tokens) },
        { JSON_FIELD_OPT("n", struct chat_request, n), .min = 1, .max = CHAT_CHOICES_MAX },
        { JSON_FIELD_OPT("stream", struct openai_request, stream) },
        { JSON_BY("stream_options", openai_take_stream_options) },
    };
    struct chat_request *chat = out;
    struct json_value v;
    *chat = (struct chat_request){ .max_tokens = chat->max_tokens, .terms = chat->terms, .n = 1 };
    if (!json_given(body, chat->terms.is_completion ? "prompt" : "messages", &v)) {
        return SHOAL_EINVAL;
    }
    const size_t len = json_len(v);
    struct json_iter it = json_iter(v);
    const enum shoal_err rc = JSON_READ(r, body, keys, out);
    if (chat->terms.is_completion && json_next(&it, NULL, &v) && json_kind(v) != JSON_U64) {
        chat->n *= (uint32_t)(len <= CHAT_CHOICES_MAX ? len : CHAT_CHOICES_MAX + 1);
    }
    return chat->n <= CHAT_CHOICES_MAX ? rc : SHOAL_EINVAL;
}

enum shoal_err openai_read_verbatim(struct json_reader *r, struct json_value body,
                                    json_take_fn *take, void *out)
{
    struct chat_request *chat = out;
    TRY(openai_read_twice(r, body, take, take_for_routing, out, &chat->terms.worker_refusal));
    chat->is_verbatim = true;
    return note_sent(r, body, chat);
}

/* --- arguments that ask for what does not exist ----------------------------------------------- */

enum shoal_err openai_refuse(struct json_reader *r, const char *what)
{
    return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED, "%s%s", r->key->name, what);
}

void openai_ignore(struct json_reader *r, const char *argument)
{
    if (r->ignored->data == NULL) {
        *r->ignored = slice_from_str(argument);
    }
}

enum shoal_err openai_take_ignored(struct json_reader *r, struct json_value v, void *out)
{
    (void)v;
    (void)out;
    openai_ignore(r, r->key->name);
    return SHOAL_OK;
}

void openai_note_unknown(struct json_value body, const struct json_type *type,
                         struct chat_request *out)
{
    struct json_value v;
    struct slice name;
    for (struct json_iter it = json_iter(body);
         out->unknown.len == 0 && json_next(&it, &name, &v);) {
        if (json_kind(v) != JSON_NULL && json_find_key(type->keys, type->keys_len, name) == NULL) {
            out->unknown = name;
        }
    }
}

bool openai_is_empty(struct json_value v)
{
    struct slice text;
    const enum json_kind kind = json_kind(v);
    return json_string(v, &text) ? text.len == 0
                                 : (kind == JSON_ARRAY || kind == JSON_OBJECT) && json_len(v) == 0;
}

enum shoal_err openai_take_nothing(struct json_reader *r, struct json_value v, void *out)
{
    (void)out;
    return openai_is_empty(v) ? SHOAL_OK : openai_refuse(r, "");
}

enum shoal_err openai_take_false(struct json_reader *r, struct json_value v, void *out)
{
    bool flag = false;
    (void)out;
    const enum shoal_err rc = json_take_bool(r, v, &flag);
    return flag ? openai_refuse(r, "") : rc;
}

/* --- texts ------------------------------------------------------------------------------------ */

/* Tokens are numbers of the client's own vocabulary, which it does not name. */
static enum shoal_err take_text(struct json_reader *r, struct json_value v, size_t i,
                                struct slice *out)
{
    if (json_kind(v) == JSON_U64 || json_kind(v) == JSON_ARRAY) {
        return openai_refuse(r,
                             strcmp(r->key->name, "input") != 0
                                 ? " as numbers of tokens; send texts"
                                 : " as numbers of tokens; send texts. LangChain's "
                                   "OpenAIEmbeddings does with check_embedding_ctx_length=False");
    }
    if (!json_string(v, out)) {
        return json_wrong(r, v, "a string");
    }
    if (out->len > WIRE_PAYLOAD_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "%s[%zu]: %zu bytes; at most %u", r->key->name, i,
                       out->len, WIRE_PAYLOAD_MAX);
    }
    return out->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "must not be empty");
}

enum shoal_err openai_read_texts(struct json_reader *r, struct json_value v, size_t max,
                                 const struct slice **out, size_t *len)
{
    if (*len > 0) {
        return err_set(r->why, SHOAL_EINVAL, "given twice");
    }
    const size_t given = json_kind(v) == JSON_ARRAY ? json_len(v) : 1;
    if (given == 0 || given > max) {
        return err_set(r->why, SHOAL_EVALIDATION, "from 1 to %zu texts", max);
    }
    struct slice *texts = arena_array(r->arena, given, sizeof(*texts));
    TRY_ALLOC(texts);
    *out = texts;
    *len = given;
    if (json_kind(v) != JSON_ARRAY) {
        return json_at_index(r, take_text(r, v, 0, texts), 0);
    }
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        TRY(json_at_index(r, take_text(r, item, i, &texts[i]), i));
    }
    return SHOAL_OK;
}

/* --- the length of an answer and the draw of its tokens --------------------------------------- */

/* Clients of LM Studio and llama.cpp send -1 for "no bound". */
enum shoal_err openai_take_max_tokens(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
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
    c->max_tokens = (uint32_t)n;
    return SHOAL_OK;
}

static enum shoal_err take_number(struct json_reader *r, struct json_value v, double min,
                                  double max, float *out)
{
    double d = 0;
    if (!json_f64(v, &d)) {
        return json_wrong(r, v, "a number");
    }
    if (!(d >= min && d <= max)) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be from %g to %g", min, max);
    }
    *out = (float)d;
    return SHOAL_OK;
}

enum shoal_err openai_take_temperature(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    c->has_temperature = true;
    return take_number(r, v, 0, 2, &c->temperature);
}

/* A client means by 0 that only the likeliest token is left, while in the struct 0 is not given. */
enum shoal_err openai_take_top_p(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    const enum shoal_err rc = take_number(r, v, 0, 1, &c->top_p);
    c->top_p = c->top_p > 0 ? c->top_p : FLT_EPSILON;
    return rc;
}

/* Clients of vLLM send -1 for "all". */
enum shoal_err openai_take_top_k(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    int64_t n = 0;
    if (!json_i64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    c->top_k = n > 0 && n <= INT32_MAX ? (uint32_t)n : 0;
    return SHOAL_OK;
}

enum shoal_err openai_take_min_p(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    return take_number(r, v, 0, 1, &c->sampling.min_p);
}

enum shoal_err openai_take_penalty(struct json_reader *r, struct json_value v, void *out)
{
    return take_number(r, v, -2, 2, out);
}

enum shoal_err openai_take_repeat_penalty(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    return take_number(r, v, 0, REPEAT_PENALTY_MAX, &c->sampling.repeat_penalty);
}

enum shoal_err openai_take_seed(struct json_reader *r, struct json_value v, void *out)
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

/* An empty string stops nothing, and is left out. */
enum shoal_err openai_take_stops(struct json_reader *r, struct json_value v, void *out)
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

static bool parse_token(struct slice digits, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.data[i] < '0' || digits.data[i] > '9') {
            return false;
        }
        *out = *out * 10 + (uint32_t)(digits.data[i] - '0');
    }
    return digits.len > 0 && digits.len <= 9;
}

enum shoal_err openai_take_logit_bias(struct json_reader *r, struct json_value v, void *out)
{
    struct sampling_options *sampling = &((struct chat_request *)out)->sampling;
    struct slice token;
    struct json_value bias;
    if (json_kind(v) != JSON_OBJECT && !openai_is_empty(v)) {
        return json_wrong(r, v, "an object from numbers of tokens to biases");
    }
    if (json_len(v) > CHAT_LOGIT_BIASES_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "at most %d tokens", CHAT_LOGIT_BIASES_MAX);
    }
    struct logit_bias *next = arena_array(r->arena, json_len(v), sizeof(*next));
    if (next == NULL) {
        return SHOAL_ENOMEM;
    }
    sampling->biases = next;
    sampling->biases_len = json_len(v);
    for (struct json_iter it = json_iter(v); json_next(&it, &token, &bias); next++) {
        const enum shoal_err rc = parse_token(token, &next->token)
                                      ? take_number(r, bias, -LOGIT_BIAS_MAX, LOGIT_BIAS_MAX,
                                                    &next->bias)
                                      : err_set(r->why, SHOAL_EINVAL, "is no number of a token");
        if (rc != SHOAL_OK) {
            return json_at(r, rc, token);
        }
    }
    return SHOAL_OK;
}

/* --- the form of an answer -------------------------------------------------------------------- */

/* A chat has the schema within "json_schema". A response has it beside the type, and so have
 * clients of llama.cpp with the type "json_object". */
enum shoal_err openai_take_format(struct json_reader *r, struct json_value v, void *out)
{
    struct chat_request *c = out;
    struct slice type;
    struct json_value inner;
    if (!json_get_string(v, "type", &type)) {
        return json_wrong(r, v, "an object with a type");
    }
    if (slice_is(type, "text")) {
        c->format = OUTPUT_TEXT;
        return SHOAL_OK;
    }
    if (!slice_is(type, "json_object") && !slice_is(type, "json_schema")) {
        return openai_refuse(r, " other than text, json_object and json_schema");
    }
    v = json_given(v, "json_schema", &inner) ? inner : v;
    if (json_given(v, "description", &inner)) {
        openai_ignore(r, "description");
    }
    const bool has_schema = json_given(v, "schema", &inner);
    if (!has_schema && slice_is(type, "json_object")) {
        c->format = OUTPUT_JSON_OBJECT;
        return SHOAL_OK;
    }
    if (!has_schema || json_kind(inner) != JSON_OBJECT) {
        return err_set(r->why, SHOAL_EINVAL, "wants a \"schema\" that is an object");
    }
    c->format = OUTPUT_JSON_SCHEMA;
    c->terms.is_strict = json_is_true(v, "strict");
    return json_keep(r, inner, &c->schema);
}

/* Other options are about how the stream looks, and change nothing in what it says. */
enum shoal_err openai_take_stream_options(struct json_reader *r, struct json_value v, void *out)
{
    struct openai_request *c = out;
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
