#include "models/generate_json.h"

#include "base/json/json_codec.h"
#include "base/json/json_members.h"
#include "base/scan.h"
#include "models/model_call.h"
#include "models/provider_terms.h"

/* These stand for the tokens that a chat template puts around a request, and around each part. */
#define REQUEST_BYTES 48
#define PART_BYTES 32

static bool has_options(const struct sampling_options *o)
{
    return o->min_p != 0 || o->presence_penalty != 0 || o->frequency_penalty != 0 ||
           (o->repeat_penalty != 0 && o->repeat_penalty != 1) || o->biases_len > 0;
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

/* --- requests --------------------------------------------------------------------------------- */

#define OPTIONAL(key, s, member) JSON_FIELD(key, s, member), .if_empty = JSON_LEFT_OUT

static const struct json_key call_keys[] = {
    { OPTIONAL("id", struct tool_call, id) },
    { OPTIONAL("name", struct tool_call, name) },
    { OPTIONAL("arguments", struct tool_call, arguments) },
};
static const struct json_type call_type = { JSON_OBJECT_TYPE(struct tool_call, call_keys) };

static const struct json_key message_keys[] = {
    { JSON_FIELD("role", struct chat_message, role), .required = true },
    { JSON_FIELD("content", struct chat_message, content), .required = true },
    { OPTIONAL("tool_call_id", struct chat_message, tool_call_id) },
    { OPTIONAL("tool_name", struct chat_message, tool_name) },
    { OPTIONAL("parts", struct chat_message, parts) },
    { JSON_FIELD_LIST("tool_calls", struct chat_message, tool_calls, tool_calls_len, call_type),
      .if_empty = JSON_LEFT_OUT, .is_checked = true, .max = CHAT_TOOL_CALLS_MAX },
};
static const struct json_type message_type = { JSON_OBJECT_TYPE(struct chat_message,
                                                                message_keys) };

static const struct json_key grounded_keys[] = {
    { JSON_FIELD_LIST("documents", struct grounded_chat, documents, documents_len, json_slice_type),
      .is_checked = true, .max = GENERATOR_MESSAGES_MAX },
    { JSON_FIELD_LIST("messages", struct grounded_chat, messages, messages_len, message_type),
      .is_checked = true, .max = GENERATOR_MESSAGES_MAX },
    { JSON_FIELD("short", struct grounded_chat, is_short) },
};
static const struct json_type grounded_type = { JSON_OBJECT_TYPE(struct grounded_chat,
                                                                 grounded_keys) };

static const struct json_key tool_keys[] = {
    { OPTIONAL("name", struct chat_tool, name) },
    { OPTIONAL("description", struct chat_tool, description) },
    { OPTIONAL("parameters", struct chat_tool, parameters) },
    { JSON_FIELD("strict", struct chat_tool, is_strict) },
};
static const struct json_type tool_type = { JSON_OBJECT_TYPE(struct chat_tool, tool_keys) };

static const struct json_key tools_keys[] = {
    { JSON_FIELD_LIST("tools", struct chat_tools, list, len, tool_type), .is_checked = true,
      .max = CHAT_TOOLS_MAX },
    { JSON_FIELD_AS("tool_choice", struct chat_tools, choice, json_u32_type) },
    { OPTIONAL("chosen_tool", struct chat_tools, chosen) },
    { JSON_FIELD("parallel_tool_calls", struct chat_tools, allows_parallel) },
};
static const struct json_type tools_type = { JSON_OBJECT_TYPE(struct chat_tools, tools_keys) };

static const struct json_key bias_keys[] = {
    { JSON_FIELD("token", struct logit_bias, token), .required = true },
    { JSON_FIELD("bias", struct logit_bias, bias) },
};
static const struct json_type bias_type = { JSON_OBJECT_TYPE(struct logit_bias, bias_keys) };

static const struct json_key sampling_keys[] = {
    { JSON_FIELD("min_p", struct sampling_options, min_p) },
    { JSON_FIELD("presence_penalty", struct sampling_options, presence_penalty) },
    { JSON_FIELD("frequency_penalty", struct sampling_options, frequency_penalty) },
    { JSON_FIELD("repeat_penalty", struct sampling_options, repeat_penalty) },
    { JSON_FIELD("repeat_last_n", struct sampling_options, repeat_last_n) },
    { JSON_FIELD_LIST("logit_bias", struct sampling_options, biases, biases_len, bias_type),
      .is_checked = true, .max = CHAT_LOGIT_BIASES_MAX },
};
static const struct json_type sampling_type = { JSON_OBJECT_TYPE(struct sampling_options,
                                                                 sampling_keys) };

/* Defines a key's `is_there` by a condition on the request `r`. */
#define CONDITION(name, holds)                       \
    static bool name(const void *request)            \
    {                                                \
        const struct generator_request *r = request; \
        return holds;                                \
    }                                                \
    struct generator_request
CONDITION(has_stops, r->stops != NULL);
CONDITION(has_temperature, r->temperature >= 0);
CONDITION(has_prompt, r->prompt.len > 0);
CONDITION(has_tools, r->tools.len > 0 || r->tools.choice != TOOL_CHOICE_AUTO);
CONDITION(has_documents, r->grounded.documents_len > 0);
CONDITION(has_logprobs, r->wants_logprobs);
CONDITION(has_sampling, has_options(&r->sampling));

#define REQUEST struct generator_request
static const struct json_key common_keys[] = {
    { OPTIONAL("messages_constant", REQUEST, messages_constant) },
    { OPTIONAL("tenant", REQUEST, tenant) },
    { OPTIONAL("begun", REQUEST, begun), .is_checked = true },
    { JSON_FIELD_LIST("stop", REQUEST, stops, stops_len, json_slice_type),
      .if_empty = JSON_LEFT_OUT, .is_there = has_stops, .max = GENERATOR_STOPS_MAX },
    { JSON_FIELD_AS("grounded", REQUEST, grounded, grounded_type), .if_empty = JSON_LEFT_OUT,
      .is_there = has_documents },
    { JSON_FIELD("max_tokens", REQUEST, max_tokens) },
    { OPTIONAL("temperature", REQUEST, temperature), .is_there = has_temperature },
    { OPTIONAL("top_p", REQUEST, top_p) },
    { OPTIONAL("top_k", REQUEST, top_k) },
    { JSON_FIELD("seed", REQUEST, seed) },
};
static const struct json_type common_type = { JSON_OBJECT_TYPE(REQUEST, common_keys) };

static void write_version(struct json_writer *w, const void *request)
{
    (void)request;
    json_put_u64(w, GENERATE_VERSION);
}

static const struct json_type version_type = { .write = write_version };

#define MESSAGES(key)                                                    \
    JSON_FIELD_LIST(key, REQUEST, messages, messages_len, message_type), \
        .is_checked = true, .max = PROVIDER_MESSAGES_MAX
#define TERMS \
    JSON_FIELD_POINTER("provider", REQUEST, terms, provider_terms_type), .if_empty = JSON_LEFT_OUT
static const struct json_key first_keys[] = {
    { MESSAGES("messages") },
    { JSON_FIELD_BY(NULL, common_type) },
    { TERMS },
};
static const struct json_key second_keys[] = {
    { MESSAGES("chat") },
    { JSON_FIELD_BY(NULL, common_type) },
    { JSON_FIELD_BY("version", version_type) },
    { OPTIONAL("prompt", REQUEST, prompt) },
    { OPTIONAL("prompt_is_plain", REQUEST, prompt_is_plain), .is_there = has_prompt },
    { JSON_FIELD_AS(NULL, REQUEST, tools, tools_type), .if_empty = JSON_LEFT_OUT,
      .is_there = has_tools },
    { JSON_FIELD_AS("format", REQUEST, format, json_u32_type) },
    { OPTIONAL("schema", REQUEST, schema) },
    { OPTIONAL("top_logprobs", REQUEST, top_logprobs), .is_there = has_logprobs },
    { JSON_FIELD_AS(NULL, REQUEST, sampling, sampling_type), .if_empty = JSON_LEFT_OUT,
      .is_there = has_sampling },
    { TERMS },
};
static const struct json_type first_type = { JSON_OBJECT_TYPE(REQUEST, first_keys) };
static const struct json_type second_type = { JSON_OBJECT_TYPE(REQUEST, second_keys) };

void generate_json_put(struct json_writer *w, const void *request)
{
    json_type_write_members(w, &second_type, request);
}

enum shoal_err generate_json_parse(struct json_value v, struct arena *arena,
                                   struct generator_request *out, struct errbuf *why)
{
    struct json_value stops;
    const uint32_t version = json_u32_or(v, "version", 1);
    if (version > GENERATE_VERSION) {
        return err_set(why, SHOAL_EUNSUPPORTED, "the request needs a generator of a later release");
    }
    out->temperature = -1;
    out->terms = NULL;
    const enum shoal_err rc = json_decode(version < 2 ? &first_type : &second_type, v, arena, out,
                                          why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EPROTO ? err_set(why, SHOAL_EINVAL, "%s", err_why(why, rc)) : rc;
    }
    if (out->stops == NULL && json_given(v, "stop", &stops)) {
        return err_set(why, SHOAL_EINVAL, "stop: a list of at most %d", GENERATOR_STOPS_MAX);
    }
    if (out->tools.choice > TOOL_CHOICE_NAMED || out->format > OUTPUT_JSON_SCHEMA) {
        return err_set(why, SHOAL_EINVAL, "tool_choice or format is unknown");
    }
    if (out->messages_constant > out->messages_len) {
        out->messages_constant = 0;
    }
    out->wants_logprobs = version >= 2 && json_get_u32(v, "top_logprobs", &out->top_logprobs);
    out->flow = json_u64_or(v, "flow", 0);
    return SHOAL_OK;
}

bool generate_json_can_resume(const struct generator_request *request)
{
    const bool may_call = request->tools.len > 0 && request->tools.choice != TOOL_CHOICE_NONE;
    return !may_call && request->format == OUTPUT_TEXT && !request->wants_logprobs;
}

/* --- pieces ----------------------------------------------------------------------------------- */

static const struct json_key delta_keys[] = {
    { JSON_FIELD("call", struct tool_call_delta, index), .required = true },
    { OPTIONAL("id", struct tool_call_delta, id) },
    { OPTIONAL("name", struct tool_call_delta, name) },
    { OPTIONAL("arguments", struct tool_call_delta, arguments) },
};
const struct json_type generate_call_type = { JSON_OBJECT_TYPE(struct tool_call_delta,
                                                               delta_keys) };

static const struct json_key end_keys[] = {
    { JSON_FIELD("finish", struct generate_stats, finish), .min = 1 },
    { JSON_FIELD("prompt_tokens", struct generate_stats, prompt_tokens) },
    { JSON_FIELD("cached_tokens", struct generate_stats, cached_tokens) },
    { JSON_FIELD("generated_tokens", struct generate_stats, generated_tokens) },
    { JSON_FIELD("accepted_tokens", struct generate_stats, accepted_tokens) },
    { JSON_FIELD("queued_ns", struct generate_stats, queued_ns) },
};
const struct json_type generate_end_type = { JSON_OBJECT_TYPE(struct generate_stats, end_keys) };

static void put_logprob(struct json_writer *w, const struct token_logprob *token)
{
    json_put_raw(w, SLICE_LIT("\""));
    for (size_t i = 0; i < token->bytes.len; i++) {
        (void)buf_printf(w->out, "%02x", (unsigned char)token->bytes.data[i]);
    }
    (void)buf_append_str(w->out, "\"");
    json_put_f32(w, token->logprob);
}

void generate_json_put_logprobs(struct json_writer *w, const void *logprobs)
{
    const struct token_logprobs *token = logprobs;
    json_begin_array(w);
    put_logprob(w, &token->chosen);
    for (size_t i = 0; i < token->top_len; i++) {
        put_logprob(w, &token->top[i]);
    }
    json_end_array(w);
}

enum shoal_err generate_json_parse_logprobs(struct json_value list, struct arena *arena,
                                            struct token_logprobs *out)
{
    const size_t len = json_len(list) / 2;
    if (len == 0 || len > CHAT_TOP_LOGPROBS_MAX + 1) {
        return SHOAL_EPROTO;
    }
    struct token_logprob *all = arena_array(arena, len, sizeof(*all));
    TRY_ALLOC(all);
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
        TRY_ALLOC(bytes);
        for (size_t k = 0; k < hex.len / 2; k++) {
            bytes[k] = (char)(hex_value(hex.data[2 * k]) * 16 + hex_value(hex.data[2 * k + 1]));
        }
        all[i] = (struct token_logprob){ slice_make(bytes, hex.len / 2), (float)logprob };
    }
    *out = (struct token_logprobs){ .chosen = all[0], .top = all + 1, .top_len = len - 1 };
    return SHOAL_OK;
}
