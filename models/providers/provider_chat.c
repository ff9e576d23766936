/* A request to generate, in the form of OpenAI's API. provider_terms.h says what each kind of
 * request may have in it. */
#include "base/json/json_body.h"
#include "base/json/json_literal.h"
#include "base/scope.h"
#include "models/providers/provider_private.h"
#include "models/providers/provider_responses.h"
#include "models/providers/provider_turn.h"

#include <inttypes.h>
#include <stdio.h>

/* Few texts have fewer bytes for each token. */
#define BYTES_PER_TOKEN_MIN 3
/* A tool, its call and its choice all have this form. */
#define FUNCTION_MEMBERS(name, ...) \
    KV("type", "function"), KV_OBJECT("function", KV("name", name), __VA_ARGS__)
#define NO_PARAMETERS SLICE_LIT("{\"type\":\"object\",\"properties\":{}}")

/* Returns whether a member of ours is to be printed, and notes that it is. */
static bool adds(struct provider_printing *p, enum provider_member member)
{
    p->added |= (unsigned)member & ~p->left_out;
    return (p->left_out & (unsigned)member) == 0;
}

/* The text is a client's, so it is parsed before it becomes a part of the request. Returns false
 * if it is no JSON. */
static bool put_json(struct json_writer *w, const char *key, struct slice text)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (json_parse(text, &doc, NULL) != SHOAL_OK) {
        return false;
    }
    json_member_value(w, key, json_root(doc));
    return true;
}

/* --- messages --------------------------------------------------------------------------------- */

/* The calls of the assistant's last message. OpenAI's API needs an id in each call and in each
 * result, which a client of Ollama's API does not give. */
struct open_calls {
    const struct chat_message *message;
    size_t number; /* of that message */
    bool has_result[CHAT_TOOL_CALLS_MAX];
};

static void put_call_id(struct json_writer *w, const char *key, const struct open_calls *open,
                        size_t at)
{
    const struct slice given = provider_turn_bare_id(open->message->tool_calls[at].id);
    char made[48];
    (void)snprintf(made, sizeof(made), "call_%zu_%zu", open->number, at);
    json_member_string(w, key, given.len > 0 ? given : slice_from_str(made));
}

static void put_calls(struct json_writer *w, const struct open_calls *open)
{
    json_open_array(w, "tool_calls");
    for (size_t i = 0; i < open->message->tool_calls_len; i++) {
        const struct tool_call *call = &open->message->tool_calls[i];
        const struct slice arguments = call->arguments.len > 0 ? call->arguments : SLICE_LIT("{}");
        json_begin_object(w);
        put_call_id(w, "id", open, i);
        provider_turn_put_signature(w, call->id);
        JSON_ADD(w, FUNCTION_MEMBERS(call->name, KV("arguments", arguments)));
        json_end_object(w);
    }
    json_end_array(w);
}

static bool answers(const struct chat_message *result, const struct tool_call *call)
{
    if (result->tool_call_id.len > 0) {
        return slice_equal(result->tool_call_id, call->id);
    }
    return result->tool_name.len == 0 || slice_equal(result->tool_name, call->name);
}

static void put_result_id(struct json_writer *w, const struct chat_message *result,
                          struct open_calls *open)
{
    const size_t len = open->message == NULL ? 0 : open->message->tool_calls_len;
    for (size_t i = 0; i < len && i < CHAT_TOOL_CALLS_MAX; i++) {
        if (!open->has_result[i] && answers(result, &open->message->tool_calls[i])) {
            open->has_result[i] = true;
            put_call_id(w, "tool_call_id", open, i);
            return;
        }
    }
    json_member_string(w, "tool_call_id", result->tool_call_id);
}

/* A model that takes no schema is told it at the end of the first message. */
static void put_content_and_schema(struct json_writer *w, const struct generator_request *r)
{
    SCOPED(buf_release) struct buf text = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    (void)buf_append_slice(&text, r->messages[0].content);
    (void)buf_append_str(&text, "\n\nAnswer with nothing but JSON that fits this schema: ");
    (void)buf_append_slice(&text, r->schema);
    json_member_string(w, "content", buf_slice(&text));
    w->out->failed = w->out->failed != SHOAL_OK ? w->out->failed : text.failed;
}

static void put_messages(struct json_writer *w, struct provider_printing *p)
{
    const struct generator_request *r = p->request;
    const bool tells_schema = !p->terms.is_clients && r->format == OUTPUT_JSON_SCHEMA &&
                              (p->left_out & MEMBER_SCHEMA) != 0;
    struct open_calls open = { .message = NULL };
    json_open_array(w, "messages");
    for (size_t i = 0; i < r->messages_len; i++) {
        const struct chat_message *m = &r->messages[i];
        json_begin_object(w);
        json_member_string(w, "role", m->role);
        if (i == 0 && tells_schema) {
            put_content_and_schema(w, r);
        } else if (m->parts.len == 0) {
            json_member_string(w, "content", m->content);
        } else if (!put_json(w, "content", m->parts)) {
            w->out->failed = SHOAL_EPARSE;
        }
        if (m->tool_calls_len > 0) {
            open = (struct open_calls){ .message = m, .number = i };
            put_calls(w, &open);
            if ((p->left_out & MEMBER_TURN) == 0 &&
                provider_turn_put_reasoning(w, m->tool_calls[0].id, p->uses_responses)) {
                p->added |= MEMBER_TURN;
            }
        } else if (slice_is(m->role, "tool")) {
            put_result_id(w, m, &open);
        }
        json_end_object(w);
    }
    json_end_array(w);
}

/* --- tools and formats ------------------------------------------------------------------------ */

static void put_tools(struct json_writer *w, const struct chat_tools *tools)
{
    json_open_array(w, "tools");
    for (const struct chat_tool *t = tools->list; t < tools->list + tools->len; t++) {
        const struct slice parameters = t->parameters.len > 0 ? t->parameters : NO_PARAMETERS;
        JSON_PUT(w, FUNCTION_MEMBERS(
                        t->name, KV_IF(t->description.len > 0, KV("description", t->description)),
                        KV_RAW("parameters", parameters),
                        KV_IF(t->is_strict, KV_BOOL("strict", true))));
    }
    json_end_array(w);
    if (tools->choice == TOOL_CHOICE_NAMED) {
        JSON_ADD(w, KV_OBJECT("tool_choice", FUNCTION_MEMBERS(tools->chosen, KV_NONE)));
    } else if (tools->choice != TOOL_CHOICE_AUTO) {
        json_member_str(w, "tool_choice", tools->choice == TOOL_CHOICE_NONE ? "none" : "required");
    }
    JSON_ADD(w, KV_IF(!tools->allows_parallel, KV_BOOL("parallel_tool_calls", false)));
}

/* OpenAI keeps only to a strict schema, and refuses many as strict that it takes otherwise. */
static void put_format(struct json_writer *w, const struct provider_printing *p)
{
    const bool has_schema = p->request->format == OUTPUT_JSON_SCHEMA;
    const bool is_strict = p->terms.is_strict || !p->terms.is_clients;
    JSON_ADD(w, KV_OBJECT("response_format", KV("type", has_schema ? "json_schema" : "json_object"),
                          KV_IF(has_schema, KV_OBJECT("json_schema", KV("name", "response"),
                                                      KV_IF(is_strict, KV_BOOL("strict", true)),
                                                      KV_RAW("schema", p->request->schema)))));
}

/* --- sampling --------------------------------------------------------------------------------- */

static struct json_kv unless_zero(const char *key, float value)
{
    return KV_IF(value != 0, KV(key, value));
}

static void put_biases(struct json_writer *w, const void *sampling)
{
    const struct sampling_options *s = sampling;
    json_begin_object(w);
    for (size_t i = 0; i < s->biases_len; i++) {
        char digits[SLICE_DECIMAL_MAX];
        json_key_slice(w, slice_decimal(s->biases[i].token, digits));
        json_put_f32(w, s->biases[i].bias);
    }
    json_end_object(w);
}

static void put_sampling(struct json_writer *w, struct provider_printing *p)
{
    const struct generator_request *r = p->request;
    const struct sampling_options *s = &r->sampling;
    const bool is_clients = p->terms.is_clients;
    const bool has_temperature = r->temperature >= 0 && (is_clients || adds(p, MEMBER_TEMPERATURE));
    const bool has_seed = is_clients ? p->terms.has_seed : r->seed != 0 && adds(p, MEMBER_SEED);
    const char *repeat = p->model->dialect == DIALECT_VLLM ? "repetition_penalty"
                                                           : "repeat_penalty";
    JSON_ADD(w, KV_IF(has_temperature, KV("temperature", r->temperature)),
             unless_zero("top_p", p->terms.has_top_p ? r->top_p : 0),
             unless_zero("min_p", s->min_p), unless_zero("presence_penalty", s->presence_penalty),
             unless_zero("frequency_penalty", s->frequency_penalty),
             unless_zero(repeat, s->repeat_penalty), KV_IF(r->top_k > 0, KV("top_k", r->top_k)),
             KV_IF(s->repeat_last_n > 0, KV("repeat_last_n", s->repeat_last_n)),
             KV_IF(has_seed, KV("seed", r->seed)),
             KV_IF(s->biases_len > 0, KV_BY("logit_bias", put_biases, s)));
}

/* --- the bound and the stream ----------------------------------------------------------------- */

/* Some servers refuse a bound that the context has no room for. */
static uint32_t own_bound(const struct provider_printing *p)
{
    const struct generator_request *r = p->request;
    const uint32_t wanted = provider_terms_tokens_wanted(r);
    const uint32_t text = wanted - PROVIDER_THOUGHT_TOKENS;
    const uint64_t context = p->model->served.context;
    uint64_t prompt = 0;
    for (size_t i = 0; i < r->messages_len; i++) {
        prompt += r->messages[i].content.len / BYTES_PER_TOKEN_MIN;
    }
    if (context == 0 || prompt + wanted <= context) {
        return wanted;
    }
    return prompt + text < context ? (uint32_t)(context - prompt) : text;
}

/* Returns the most tokens that each answer may have with its thoughts, or 0 if none is sent. */
static uint32_t bound_of(struct provider_printing *p)
{
    const struct provider_terms *t = &p->terms;
    const uint32_t wanted = !t->is_clients      ? own_bound(p)
                            : t->has_max_tokens ? p->request->max_tokens
                                                : 0;
    const uint32_t share = t->tokens_max / (t->answers > 0 ? t->answers : 1);
    const uint32_t allowed = t->tokens_max > 0 && share == 0 ? 1 : share;
    const uint32_t bound = allowed > 0 && (wanted == 0 || allowed < wanted) ? allowed : wanted;
    return bound == 0 || (t->is_clients && t->has_max_tokens) || adds(p, MEMBER_BOUND) ? bound : 0;
}

static const char *bound_name(struct provider_printing *p)
{
    return adds(p, MEMBER_FORMER_BOUND_NAME) ? "max_tokens" : "max_completion_tokens";
}

/* A stream tells its tokens only on request. `options` are the client's, and may be NULL. */
static void put_stream_options(struct json_writer *w, struct provider_printing *p,
                               const struct json_value *options)
{
    struct json_value v;
    struct slice key;
    const bool is_ours = p->streams &&
                         (options == NULL || !json_is_true(*options, "include_usage")) &&
                         adds(p, MEMBER_STREAM_OPTIONS);
    if (!is_ours) {
        if (options != NULL) {
            json_member_value(w, "stream_options", *options);
        }
        return;
    }
    json_open_object(w, "stream_options");
    if (options != NULL) {
        for (struct json_iter it = json_iter(*options); json_next(&it, &key, &v);) {
            if (!slice_is(key, "include_usage")) {
                provider__copy_member(w, key, v);
            }
        }
    }
    json_member_bool(w, "include_usage", true);
    json_end_object(w);
}

/* --- a verbatim request ----------------------------------------------------------------------- */

/* Puts a client's bound, which is lowered if the budgets allow less. */
static void put_given_bound(struct json_writer *w, struct provider_printing *p, struct slice key,
                            struct json_value v, uint32_t bound)
{
    uint64_t given = UINT64_MAX;
    (void)json_u64(v, &given);
    json_key_slice(w, slice_is(key, "max_tokens") ? slice_from_str(bound_name(p)) : key);
    if (bound > 0 && given > bound) {
        json_put_u64(w, bound);
    } else {
        json_put_value(w, v);
    }
}

static void put_verbatim(struct json_writer *w, struct provider_printing *p, struct json_value body)
{
    struct json_value v;
    struct slice key;
    const uint32_t bound = bound_of(p);
    const bool turns_to_stream = !json_is_true(body, "stream") && p->terms.needs_stream &&
                                 adds(p, MEMBER_STREAM);
    bool has_bound = false;
    p->streams = turns_to_stream || json_is_true(body, "stream");
    for (struct json_iter it = json_iter(body); json_next(&it, &key, &v);) {
        const bool is_bound = slice_is(key, "max_tokens") || slice_is(key, "max_completion_tokens");
        if (slice_is(key, "model") || slice_is(key, "stream_options") ||
            (slice_is(key, "stream") && turns_to_stream) ||
            (is_bound && bound > 0 && json_kind(v) == JSON_NULL)) {
            continue;
        }
        has_bound = has_bound || is_bound;
        if (is_bound || slice_is(key, "n_predict")) {
            put_given_bound(w, p, key, v, bound);
        } else {
            provider__copy_member(w, key, v);
        }
    }
    JSON_ADD(w, KV_IF(bound > 0 && !has_bound, KV(bound_name(p), bound)),
             KV_IF(turns_to_stream, KV_BOOL("stream", true)));
    put_stream_options(w, p, json_get(body, "stream_options", &v) ? &v : NULL);
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Thoughts that nobody sees are switched off or kept short. A model gets an effort only if it is
 * known to think, since one would make some others begin. */
static void put_effort(struct json_writer *w, struct provider_printing *p)
{
    const enum provider_dialect dialect = p->model->dialect;
    if (p->terms.effort.len > 0) {
        json_member_string(w, "reasoning_effort", p->terms.effort);
        return;
    }
    if (p->terms.shows_thoughts) {
        return;
    }
    if ((dialect == DIALECT_LLAMA_CPP || dialect == DIALECT_VLLM) &&
        adds(p, MEMBER_TEMPLATE_ARGUMENTS)) {
        JSON_ADD(w, KV_OBJECT("chat_template_kwargs", KV_BOOL("enable_thinking", false)));
    }
    if (!p->model->thinks || (p->terms.is_clients && dialect != DIALECT_OLLAMA)) {
        return;
    }
    if (adds(p, MEMBER_NO_EFFORT)) {
        json_member_str(w, "reasoning_effort", "none");
    } else if (adds(p, MEMBER_LOW_EFFORT)) {
        json_member_str(w, "reasoning_effort", "low");
    }
}

static void put_chat(struct json_writer *w, struct provider_printing *p)
{
    const struct generator_request *r = p->request;
    p->uses_responses = !adds(p, r->tools.len > 0 ? MEMBER_TOOLS_ROUTE : MEMBER_CHAT_ROUTE);
    put_messages(w, p);
    if (r->tools.len > 0) {
        put_tools(w, &r->tools);
    }
    if (r->wants_logprobs) {
        JSON_ADD(w, KV_BOOL("logprobs", true), KV("top_logprobs", r->top_logprobs));
    }
    put_effort(w, p);
}

static void put_typed(struct json_writer *w, struct provider_printing *p)
{
    const struct generator_request *r = p->request;
    if (r->messages_len > 0) {
        put_chat(w, p);
    } else {
        const uint32_t top = r->top_logprobs > 0 ? r->top_logprobs : 1; /* llama-server: 0 is off */
        JSON_ADD(w, KV("prompt", r->prompt), KV_IF(r->wants_logprobs, KV("logprobs", top)));
    }
    if (r->format != OUTPUT_TEXT && (p->terms.is_clients || adds(p, MEMBER_SCHEMA))) {
        put_format(w, p);
    }
    const bool has_stops = r->stops_len > 0 && p->terms.is_clients;
    const uint32_t bound = bound_of(p);
    JSON_ADD(w, KV_IF(has_stops, KV_LIST("stop", r->stops, r->stops_len, json_slice_type)),
             KV_IF(bound > 0, KV(bound_name(p), bound)));
    put_sampling(w, p);
    p->streams = adds(p, MEMBER_STREAM);
    JSON_ADD(w, KV_IF(p->streams, KV_BOOL("stream", true)));
    put_stream_options(w, p, NULL);
}

enum shoal_err provider__print_request(struct provider_printing *p, struct buf *out)
{
    struct json_writer w;
    SCOPED(json_free) struct json_doc *body = NULL;
    if (p->terms.body.len > 0) {
        TRY(json_parse(p->terms.body, &body, NULL));
    }
    p->added = 0;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "model", p->model->served.name);
    if (body != NULL) {
        put_verbatim(&w, p, json_root(body));
    } else {
        put_typed(&w, p);
    }
    json_end_object(&w);
    TRY(out->failed);
    return p->uses_responses ? provider_responses_from_chat(out) : SHOAL_OK;
}
