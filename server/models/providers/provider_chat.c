/* A request to generate, in the form of OpenAI's API. */
#include "server/models/providers/provider_private.h"

#include <inttypes.h>
#include <stdio.h>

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
    const struct slice given = open->message->tool_calls[at].id;
    char made[48];
    (void)snprintf(made, sizeof(made), "call_%zu_%zu", open->number, at);
    json_member_string(w, key, given.len > 0 ? given : slice_from_str(made));
}

static void put_calls(struct json_writer *w, const struct open_calls *open)
{
    json_key(w, "tool_calls");
    json_begin_array(w);
    for (size_t i = 0; i < open->message->tool_calls_len; i++) {
        const struct tool_call *call = &open->message->tool_calls[i];
        json_begin_object(w);
        put_call_id(w, "id", open, i);
        json_member_str(w, "type", "function");
        json_key(w, "function");
        json_begin_object(w);
        json_member_string(w, "name", call->name);
        json_member_string(w, "arguments",
                           call->arguments.len > 0 ? call->arguments : SLICE_LIT("{}"));
        json_end_object(w);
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

static void put_messages(struct json_writer *w, const struct generator_request *r)
{
    struct open_calls open = { .message = NULL };
    json_key(w, "messages");
    json_begin_array(w);
    for (size_t i = 0; i < r->messages_len; i++) {
        const struct chat_message *m = &r->messages[i];
        json_begin_object(w);
        json_member_string(w, "role", m->role);
        json_member_string(w, "content", m->content);
        if (m->tool_calls_len > 0) {
            open = (struct open_calls){ .message = m, .number = i };
            put_calls(w, &open);
        } else if (slice_is(m->role, "tool")) {
            put_result_id(w, m, &open);
        }
        json_end_object(w);
    }
    json_end_array(w);
}

/* --- tools and formats ------------------------------------------------------------------------ */

static void begin_function(struct json_writer *w, struct slice name)
{
    json_begin_object(w);
    json_member_str(w, "type", "function");
    json_key(w, "function");
    json_begin_object(w);
    json_member_string(w, "name", name);
}

static void end_function(struct json_writer *w)
{
    json_end_object(w);
    json_end_object(w);
}

static void put_tools(struct json_writer *w, const struct chat_tools *tools)
{
    json_key(w, "tools");
    json_begin_array(w);
    for (const struct chat_tool *t = tools->list; t < tools->list + tools->len; t++) {
        begin_function(w, t->name);
        if (t->description.len > 0) {
            json_member_string(w, "description", t->description);
        }
        json_member_raw(w, "parameters",
                        t->parameters.len > 0
                            ? t->parameters
                            : SLICE_LIT("{\"type\":\"object\",\"properties\":{}}"));
        if (t->is_strict) {
            json_member_bool(w, "strict", true);
        }
        end_function(w);
    }
    json_end_array(w);
    if (tools->choice == TOOL_CHOICE_NAMED) {
        json_key(w, "tool_choice");
        begin_function(w, tools->chosen);
        end_function(w);
    } else if (tools->choice != TOOL_CHOICE_AUTO) {
        json_member_str(w, "tool_choice", tools->choice == TOOL_CHOICE_NONE ? "none" : "required");
    }
    if (!tools->allows_parallel) {
        json_member_bool(w, "parallel_tool_calls", false);
    }
}

/* Shoal promises output that fits the schema, which OpenAI gives only to a strict one. */
static void put_format(struct json_writer *w, const struct generator_request *r)
{
    json_key(w, "response_format");
    json_begin_object(w);
    json_member_str(w, "type", r->format == OUTPUT_JSON_SCHEMA ? "json_schema" : "json_object");
    if (r->format == OUTPUT_JSON_SCHEMA) {
        json_key(w, "json_schema");
        json_begin_object(w);
        json_member_str(w, "name", "response");
        json_member_bool(w, "strict", true);
        json_member_raw(w, "schema", r->schema);
        json_end_object(w);
    }
    json_end_object(w);
}

/* --- sampling --------------------------------------------------------------------------------- */

static void put_unless_zero(struct json_writer *w, const char *key, float value)
{
    if (value != 0) {
        json_member_f32(w, key, value);
    }
}

static void put_sampling(struct json_writer *w, const struct provider_model *model,
                         const struct generator_request *r)
{
    const struct sampling_options *s = &r->sampling;
    if (r->temperature >= 0) {
        json_member_f32(w, "temperature", r->temperature);
    }
    put_unless_zero(w, "top_p", r->top_p);
    put_unless_zero(w, "min_p", s->min_p);
    put_unless_zero(w, "presence_penalty", s->presence_penalty);
    put_unless_zero(w, "frequency_penalty", s->frequency_penalty);
    put_unless_zero(w, model->dialect == DIALECT_VLLM ? "repetition_penalty" : "repeat_penalty",
                    s->repeat_penalty);
    if (r->top_k > 0) {
        json_member_u64(w, "top_k", r->top_k);
    }
    if (s->repeat_last_n > 0) {
        json_member_u64(w, "repeat_last_n", s->repeat_last_n);
    }
    if ((model->refused_members & REFUSES_SEED) == 0) {
        json_member_u64(w, "seed", r->seed);
    }
    if (s->biases_len > 0) {
        json_key(w, "logit_bias");
        json_begin_object(w);
        for (size_t i = 0; i < s->biases_len; i++) {
            char digits[SLICE_DECIMAL_MAX];
            json_key_slice(w, slice_decimal(s->biases[i].token, digits));
            json_put_f32(w, s->biases[i].bias);
        }
        json_end_object(w);
    }
}

/* --- the whole -------------------------------------------------------------------------------- */

/* Thinking is switched off as at a worker, where the server has a way to say so. */
static void put_chat(struct json_writer *w, const struct provider_model *model,
                     const struct generator_request *r)
{
    put_messages(w, r);
    if (r->tools.len > 0) {
        put_tools(w, &r->tools);
    }
    if (r->wants_logprobs) {
        json_member_bool(w, "logprobs", true);
        json_member_u64(w, "top_logprobs", r->top_logprobs);
    }
    if (model->dialect == DIALECT_LLAMA_CPP || model->dialect == DIALECT_VLLM) {
        json_member_raw(w, "chat_template_kwargs", SLICE_LIT("{\"enable_thinking\":false}"));
    } else if (model->thinks) {
        json_member_str(w, "reasoning_effort", "none");
    }
}

void provider__print_request(const struct provider_model *model,
                             const struct generator_request *request, struct buf *out)
{
    struct json_writer w;
    json_writer_init(&w, out);
    json_begin_object(&w);
    json_member_str(&w, "model", model->served.name);
    if (request->messages_len > 0) {
        put_chat(&w, model, request);
    } else {
        json_member_string(&w, "prompt", request->prompt);
        if (request->wants_logprobs) { /* llama-server takes 0 for none at all. */
            json_member_u64(&w, "logprobs", request->top_logprobs > 0 ? request->top_logprobs : 1);
        }
    }
    if (request->format != OUTPUT_TEXT) {
        put_format(&w, request);
    }
    if (request->stops_len > 0) {
        json_key(&w, "stop");
        json_begin_array(&w);
        for (size_t i = 0; i < request->stops_len; i++) {
            json_put_string(&w, request->stops[i]);
        }
        json_end_array(&w);
    }
    json_member_u64(
        &w, model->refused_members & REFUSES_MAX_TOKENS ? "max_completion_tokens" : "max_tokens",
        request->max_tokens > 0 ? request->max_tokens : GENERATOR_TOKENS_DEFAULT);
    put_sampling(&w, model, request);
    json_member_bool(&w, "stream", true);
    if ((model->refused_members & REFUSES_STREAM_OPTIONS) == 0) {
        json_member_raw(&w, "stream_options", SLICE_LIT("{\"include_usage\":true}"));
    }
    json_end_object(&w);
}
