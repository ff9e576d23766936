#include "server/models/generate_json.h"

#include "base/json/json_members.h"
#include "server/models/provider_terms.h"

/* These stand for the tokens that a chat template puts around a request, and around each part. */
#define REQUEST_BYTES 48
#define PART_BYTES 32

static bool has_options(const struct sampling_options *o)
{
    return o->min_p != 0 || o->presence_penalty != 0 || o->frequency_penalty != 0 ||
           (o->repeat_penalty != 0 && o->repeat_penalty != 1) || o->biases_len > 0;
}

uint32_t generate_json_version(const struct generator_request *request)
{
    bool is_later = request->messages_len == 0 || request->tools.len > 0 ||
                    request->tools.choice > TOOL_CHOICE_NONE || request->format != OUTPUT_TEXT ||
                    request->wants_logprobs || has_options(&request->sampling);
    for (size_t i = 0; i < request->messages_len; i++) {
        const struct chat_message *m = &request->messages[i];
        is_later = is_later || m->tool_calls_len > 0 || slice_is(m->role, "tool");
    }
    return is_later ? 2 : 1;
}

size_t generate_json_bytes(const struct generator_request *request)
{
    if (request->terms != NULL && request->terms->prompt_bytes > 0) {
        return request->terms->prompt_bytes;
    }
    size_t bytes = REQUEST_BYTES + request->prompt.len + request->schema.len;
    for (size_t i = 0; i < request->messages_len; i++) {
        const struct chat_message *m = &request->messages[i];
        bytes += PART_BYTES + m->content.len;
        for (size_t k = 0; k < m->tool_calls_len; k++) {
            bytes += PART_BYTES + m->tool_calls[k].name.len + m->tool_calls[k].arguments.len;
        }
    }
    for (size_t i = 0; i < request->tools.len; i++) {
        const struct chat_tool *t = &request->tools.list[i];
        bytes += PART_BYTES + t->name.len + t->description.len + t->parameters.len;
    }
    return bytes;
}

/* --- printing a request ----------------------------------------------------------------------- */

static void put_text(struct json_writer *w, const char *key, struct slice text)
{
    if (text.len > 0) {
        json_member_string(w, key, text);
    }
}

static void put_message(struct json_writer *w, const struct chat_message *m)
{
    json_begin_object(w);
    json_member_string(w, "role", m->role);
    json_member_string(w, "content", m->content);
    put_text(w, "tool_call_id", m->tool_call_id);
    put_text(w, "tool_name", m->tool_name);
    put_text(w, "parts", m->parts);
    if (m->tool_calls_len > 0) {
        json_key(w, "tool_calls");
        json_begin_array(w);
        for (size_t i = 0; i < m->tool_calls_len; i++) {
            json_begin_object(w);
            put_text(w, "id", m->tool_calls[i].id);
            put_text(w, "name", m->tool_calls[i].name);
            put_text(w, "arguments", m->tool_calls[i].arguments);
            json_end_object(w);
        }
        json_end_array(w);
    }
    json_end_object(w);
}

static void put_tools(struct json_writer *w, const struct chat_tools *tools)
{
    json_key(w, "tools");
    json_begin_array(w);
    for (size_t i = 0; i < tools->len; i++) {
        json_begin_object(w);
        put_text(w, "name", tools->list[i].name);
        put_text(w, "description", tools->list[i].description);
        put_text(w, "parameters", tools->list[i].parameters);
        json_member_bool(w, "strict", tools->list[i].is_strict);
        json_end_object(w);
    }
    json_end_array(w);
    json_member_u64(w, "tool_choice", tools->choice);
    put_text(w, "chosen_tool", tools->chosen);
    json_member_bool(w, "parallel_tool_calls", tools->allows_parallel);
}

static void put_options(struct json_writer *w, const struct sampling_options *o)
{
    json_member_f32(w, "min_p", o->min_p);
    json_member_f32(w, "presence_penalty", o->presence_penalty);
    json_member_f32(w, "frequency_penalty", o->frequency_penalty);
    json_member_f32(w, "repeat_penalty", o->repeat_penalty);
    json_member_u64(w, "repeat_last_n", o->repeat_last_n);
    json_key(w, "logit_bias");
    json_begin_array(w);
    for (size_t i = 0; i < o->biases_len; i++) {
        json_begin_object(w);
        json_member_u64(w, "token", o->biases[i].token);
        json_member_f32(w, "bias", o->biases[i].bias);
        json_end_object(w);
    }
    json_end_array(w);
}

static void put_version_2(struct json_writer *w, const struct generator_request *request)
{
    json_member_u64(w, "version", 2);
    if (request->prompt.len > 0) {
        json_member_string(w, "prompt", request->prompt);
        json_member_bool(w, "prompt_is_plain", request->prompt_is_plain);
    }
    if (request->tools.len > 0 || request->tools.choice != TOOL_CHOICE_AUTO) {
        put_tools(w, &request->tools);
    }
    json_member_u64(w, "format", request->format);
    put_text(w, "schema", request->schema);
    if (request->wants_logprobs) {
        json_member_u64(w, "top_logprobs", request->top_logprobs);
    }
    if (has_options(&request->sampling)) {
        put_options(w, &request->sampling);
    }
}

void generate_json_put(struct json_writer *w, const struct generator_request *request)
{
    const bool is_first = generate_json_version(request) == 1;
    json_key(w, is_first ? "messages" : "chat");
    json_begin_array(w);
    for (size_t i = 0; i < request->messages_len; i++) {
        put_message(w, &request->messages[i]);
    }
    json_end_array(w);
    if (request->messages_constant > 0) {
        json_member_u64(w, "messages_constant", request->messages_constant);
    }
    put_text(w, "tenant", request->tenant);
    put_text(w, "begun", request->begun);
    if (request->stops != NULL) {
        json_key(w, "stop");
        json_begin_array(w);
        for (size_t i = 0; i < request->stops_len; i++) {
            json_put_string(w, request->stops[i]);
        }
        json_end_array(w);
    }
    json_member_u64(w, "max_tokens", request->max_tokens);
    if (request->temperature >= 0) {
        json_member_f32(w, "temperature", request->temperature);
    }
    if (request->top_p > 0) {
        json_member_f32(w, "top_p", request->top_p);
    }
    if (request->top_k > 0) {
        json_member_u64(w, "top_k", request->top_k);
    }
    json_member_u64(w, "seed", request->seed);
    if (!is_first) {
        put_version_2(w, request);
    }
    if (request->terms != NULL) {
        provider_terms_put(w, request->terms);
    }
}

/* --- parsing a request ------------------------------------------------------------------------ */

/* The first failure stays, and what follows it does nothing. */
struct request_reader {
    struct arena *arena;
    struct errbuf *why;
    enum shoal_err rc;
};

/* How the elements of a list are read. `parse` returns false for one that is malformed. */
struct list_form {
    size_t len_max;
    size_t element_bytes;
    bool (*parse)(struct request_reader *r, struct json_value v, void *out);
};

/* A list that is missing or null is empty. */
static const void *parse_list(struct request_reader *r, struct json_value v, const char *key,
                              const struct list_form *form, size_t *len)
{
    struct json_value list;
    struct json_value element;
    *len = 0;
    if (r->rc != SHOAL_OK || !json_get(v, key, &list) || json_kind(list) == JSON_NULL) {
        return NULL;
    }
    if (json_kind(list) != JSON_ARRAY || json_len(list) > form->len_max) {
        r->rc = err_set(r->why, SHOAL_EINVAL, "%s: a list of at most %zu", key, form->len_max);
        return NULL;
    }
    char *all = arena_array(r->arena, json_len(list), form->element_bytes);
    r->rc = all == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    for (struct json_iter it = json_iter(list); r->rc == SHOAL_OK && json_next(&it, NULL, &element);
         (*len)++) {
        if (!form->parse(r, element, all + *len * form->element_bytes) && r->rc == SHOAL_OK) {
            r->rc = err_set(r->why, SHOAL_EINVAL, "%s[%zu] is malformed", key, *len);
        }
    }
    return all;
}

static bool parse_call(struct request_reader *r, struct json_value v, void *out)
{
    (void)r;
    *(struct tool_call *)out = (struct tool_call){ .id = json_string_or(v, "id", ""),
                                                   .name = json_string_or(v, "name", ""),
                                                   .arguments = json_string_or(v, "arguments",
                                                                               "") };
    return json_kind(v) == JSON_OBJECT;
}

static bool parse_message(struct request_reader *r, struct json_value v, void *out)
{
    static const struct list_form calls = { CHAT_TOOL_CALLS_MAX, sizeof(struct tool_call),
                                            parse_call };
    struct chat_message *m = out;
    *m = (struct chat_message){ .tool_call_id = json_string_or(v, "tool_call_id", ""),
                                .tool_name = json_string_or(v, "tool_name", ""),
                                .parts = json_string_or(v, "parts", "") };
    m->tool_calls = parse_list(r, v, "tool_calls", &calls, &m->tool_calls_len);
    return json_get_string(v, "role", &m->role) && json_get_string(v, "content", &m->content);
}

static bool parse_stop(struct request_reader *r, struct json_value v, void *out)
{
    (void)r;
    return json_string(v, out);
}

static bool parse_tool(struct request_reader *r, struct json_value v, void *out)
{
    (void)r;
    *(struct chat_tool *)out = (struct chat_tool){
        .name = json_string_or(v, "name", ""),
        .description = json_string_or(v, "description", ""),
        .parameters = json_string_or(v, "parameters", ""),
        .is_strict = json_is_true(v, "strict"),
    };
    return json_kind(v) == JSON_OBJECT;
}

static bool parse_bias(struct request_reader *r, struct json_value v, void *out)
{
    (void)r;
    struct logit_bias *b = out;
    b->bias = (float)json_f64_or(v, "bias", 0);
    return json_get_u32(v, "token", &b->token);
}

static void parse_version_2(struct request_reader *r, struct json_value v,
                            struct generator_request *out)
{
    static const struct list_form tools = { CHAT_TOOLS_MAX, sizeof(struct chat_tool), parse_tool };
    static const struct list_form biases = { CHAT_LOGIT_BIASES_MAX, sizeof(struct logit_bias),
                                             parse_bias };
    const uint32_t choice = json_u32_or(v, "tool_choice", TOOL_CHOICE_AUTO);
    const uint32_t format = json_u32_or(v, "format", OUTPUT_TEXT);
    if (choice > TOOL_CHOICE_NAMED || format > OUTPUT_JSON_SCHEMA) {
        r->rc = err_set(r->why, SHOAL_EINVAL, "tool_choice or format is unknown");
        return;
    }
    out->prompt = json_string_or(v, "prompt", "");
    out->prompt_is_plain = json_is_true(v, "prompt_is_plain");
    out->tools.list = parse_list(r, v, "tools", &tools, &out->tools.len);
    out->tools.choice = (enum tool_choice)choice;
    out->tools.chosen = json_string_or(v, "chosen_tool", "");
    out->tools.allows_parallel = json_is_true(v, "parallel_tool_calls");
    out->format = (enum output_format)format;
    out->schema = json_string_or(v, "schema", "");
    out->wants_logprobs = json_get_u32(v, "top_logprobs", &out->top_logprobs);
    out->sampling = (struct sampling_options){
        .min_p = (float)json_f64_or(v, "min_p", 0),
        .presence_penalty = (float)json_f64_or(v, "presence_penalty", 0),
        .frequency_penalty = (float)json_f64_or(v, "frequency_penalty", 0),
        .repeat_penalty = (float)json_f64_or(v, "repeat_penalty", 0),
        .repeat_last_n = json_u32_or(v, "repeat_last_n", 0),
    };
    out->sampling.biases = parse_list(r, v, "logit_bias", &biases, &out->sampling.biases_len);
}

enum shoal_err generate_json_parse(struct json_value v, struct arena *arena,
                                   struct generator_request *out, struct errbuf *why)
{
    static const struct list_form messages = { PROVIDER_MESSAGES_MAX, sizeof(struct chat_message),
                                               parse_message };
    static const struct list_form stops = { GENERATOR_STOPS_MAX, sizeof(struct slice), parse_stop };
    struct request_reader r = { .arena = arena, .why = why };
    struct json_value begun;
    const uint32_t version = json_u32_or(v, "version", 1);
    if (version > GENERATE_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the request needs a generator of a later release");
    }
    if (json_get(v, "begun", &begun) && !json_string(begun, &out->begun)) {
        return err_set(why, SHOAL_EINVAL, "begun: no string");
    }
    out->messages = parse_list(&r, v, version < 2 ? "messages" : "chat", &messages,
                               &out->messages_len);
    out->stops = parse_list(&r, v, "stop", &stops, &out->stops_len);
    const uint32_t constant = json_u32_or(v, "messages_constant", 0);
    out->messages_constant = constant <= out->messages_len ? constant : 0;
    out->tenant = json_string_or(v, "tenant", "");
    out->flow = json_u64_or(v, "flow", 0);
    out->max_tokens = json_u32_or(v, "max_tokens", 0);
    out->temperature = (float)json_f64_or(v, "temperature", -1);
    out->top_k = json_u32_or(v, "top_k", 0);
    out->top_p = (float)json_f64_or(v, "top_p", 0);
    out->seed = json_u32_or(v, "seed", 0);
    if (version >= 2) {
        parse_version_2(&r, v, out);
    }
    out->terms = provider_terms_parse(v, arena);
    return out->terms == NULL ? SHOAL_ENOMEM : r.rc;
}

bool generate_json_can_resume(const struct generator_request *request)
{
    const bool may_call = request->tools.len > 0 && request->tools.choice != TOOL_CHOICE_NONE;
    return !may_call && request->format == OUTPUT_TEXT && !request->wants_logprobs;
}

/* --- pieces ----------------------------------------------------------------------------------- */

void generate_json_put_call(struct json_writer *w, const struct tool_call_delta *delta)
{
    json_member_u64(w, "call", delta->index);
    put_text(w, "id", delta->id);
    put_text(w, "name", delta->name);
    put_text(w, "arguments", delta->arguments);
}

bool generate_json_parse_call(struct json_value piece, struct tool_call_delta *out)
{
    *out = (struct tool_call_delta){ .id = json_string_or(piece, "id", ""),
                                     .name = json_string_or(piece, "name", ""),
                                     .arguments = json_string_or(piece, "arguments", "") };
    return json_get_u32(piece, "call", &out->index);
}

static void put_logprob(struct json_writer *w, const struct token_logprob *token)
{
    json_put_raw(w, SLICE_LIT("\""));
    for (size_t i = 0; i < token->bytes.len; i++) {
        (void)buf_printf(w->out, "%02x", (unsigned char)token->bytes.data[i]);
    }
    (void)buf_append_str(w->out, "\"");
    json_put_f32(w, token->logprob);
}

void generate_json_put_logprobs(struct json_writer *w, const struct token_logprobs *token)
{
    json_key(w, "logprobs");
    json_begin_array(w);
    put_logprob(w, &token->chosen);
    for (size_t i = 0; i < token->top_len; i++) {
        put_logprob(w, &token->top[i]);
    }
    json_end_array(w);
}

static unsigned hex_value(char digit)
{
    return (unsigned)(digit <= '9' ? digit - '0' : digit - 'a' + 10) & 0xFU;
}

enum shoal_err generate_json_parse_logprobs(struct json_value list, struct arena *arena,
                                            struct token_logprobs *out)
{
    const size_t len = json_len(list) / 2;
    if (len == 0 || len > CHAT_TOP_LOGPROBS_MAX + 1) {
        return SHOAL_EPROTO;
    }
    struct token_logprob *all = arena_array(arena, len, sizeof(*all));
    if (all == NULL) {
        return SHOAL_ENOMEM;
    }
    struct json_iter it = json_iter(list);
    for (size_t i = 0; i < len; i++) {
        struct json_value v;
        struct slice hex;
        double logprob = 0;
        if (!json_next(&it, NULL, &v) || !json_string(v, &hex) || !json_next(&it, NULL, &v) ||
            !json_f64(v, &logprob)) {
            return SHOAL_EPROTO;
        }
        char *bytes = arena_alloc(arena, hex.len / 2 + 1);
        if (bytes == NULL) {
            return SHOAL_ENOMEM;
        }
        for (size_t k = 0; k < hex.len / 2; k++) {
            bytes[k] = (char)(hex_value(hex.data[2 * k]) << 4 | hex_value(hex.data[2 * k + 1]));
        }
        all[i] = (struct token_logprob){ slice_make(bytes, hex.len / 2), (float)logprob };
    }
    *out = (struct token_logprobs){ .chosen = all[0], .top = all + 1, .top_len = len - 1 };
    return SHOAL_OK;
}
