/* POST /v1/chat/completions. */
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/conversation.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"

/* --- the request ------------------------------------------------------------------------------ */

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
            return openai_refuse(r, " other than text");
        }
    }
    return SHOAL_OK;
}

static const struct json_type modalities_type = {
    .schema = "{\"type\":\"array\",\"items\":{\"const\":\"text\"}}"
};
static const struct json_type functions_type = {
    .schema = "{\"description\":\"Refused unless it is empty or no call is wanted; send tools.\"}"
};

static const struct json_type relayed_type = {
    .schema = "{\"description\":\"Only a provider heeds it.\"}"
};

static const struct json_key request_keys[] = {
    OPENAI_REQUEST_KEYS,
    { OPENAI_MESSAGES(openai_take_messages) },
    { OPENAI_INTEGER("max_completion_tokens", openai_take_max_tokens),
      .description = "Another name for `max_tokens`." },
    { JSON_FIELD_OPT("logprobs", struct chat_request, wants_logprobs),
      .description = "With `true`, the reply has the probability of each token." },
    { OPENAI_TOP_LOGPROBS },
    { OPENAI_TOOLS },
    { OPENAI_TOOL_CHOICE },
    { OPENAI_PARALLEL_CALLS },
    { JSON_BY("functions", json_take_seen), .type = &functions_type },
    { JSON_BY("function_call", json_take_seen), .type = &functions_type },
    { JSON_BY("modalities", take_modalities), .type = &modalities_type,
      .description = "Only text is supported." },
    { OPENAI_ONLY_EMPTY("web_search_options") },
    OPENAI_COLLECTION_KEYS,
    OPENAI_BILLING_KEYS,
    { JSON_BY("reasoning_effort", openai_take_ignored), .type = &relayed_type },
    { JSON_BY("verbosity", openai_take_ignored), .type = &relayed_type },
    { JSON_BY("prediction", openai_take_ignored), .type = &relayed_type },
    { OPENAI_UNUSED("metadata") },
    { OPENAI_UNUSED("store") },
    { .name = "messages", .required = true },
};

/* Tools have replaced "functions", whose calls would need a reply of another form. */
static enum shoal_err check_functions(struct json_reader *r, struct json_value body,
                                      struct chat_tools *tools)
{
    struct json_value v;
    struct slice word = { NULL, 0 };
    (void)json_get_string(body, "function_call", &word);
    tools->choice = slice_is(word, "none") ? TOOL_CHOICE_NONE : tools->choice;
    const bool is_forced = json_given(body, "function_call", &v) && !openai_is_empty(v) &&
                           !slice_is(word, "none") && !slice_is(word, "auto");
    const bool is_offered = json_given(body, "functions", &v) && !openai_is_empty(v);
    return is_forced || (is_offered && tools->choice != TOOL_CHOICE_NONE)
               ? err_set(r->why, SHOAL_EUNSUPPORTED,
                         "functions and function_call; send tools and tool_choice")
               : SHOAL_OK;
}

static const struct json_type request_type;

static enum shoal_err take_for_worker(struct json_reader *r, struct json_value body, void *out)
{
    struct chat_request *chat = out;
    r->ignored = &chat->ignored;
    chat->tools.allows_parallel = true;
    TRY(openai_read_body(r, body, &request_type, out));
    openai_note_unknown(body, &request_type, chat);
    TRY(check_functions(r, body, &chat->tools));
    return openai_read_tools(r, body, &chat->tools);
}

static enum shoal_err take_request(struct json_reader *r, struct json_value body, void *out)
{
    return openai_read_verbatim(r, body, take_for_worker, out);
}

static const struct json_type request_type = { JSON_OBJECT_TYPE(struct openai_request,
                                                                request_keys),
                                               .manner = JSON_OF_SETTINGS, .take = take_request };

/* --- the reply -------------------------------------------------------------------------------- */

NULL_TYPE(const_null);
CONSTANT_TYPE(const_assistant, "\"assistant\"");
CONSTANT_TYPE(const_function, "\"function\"");
CONSTANT_TYPE(const_completion, "\"chat.completion\"");
CONSTANT_TYPE(const_chunk, "\"chat.completion.chunk\"");
ID_TYPE(id_type, "chatcmpl-");

static const struct json_key function_keys[] = {
    { JSON_FIELD("name", struct tool_call, name), .description = "The function's name." },
    { JSON_FIELD("arguments", struct tool_call, arguments),
      .description = "Its arguments, as JSON text." },
};
static const struct json_type function_type = { JSON_OBJECT_TYPE(struct tool_call, function_keys) };

static const struct json_key call_keys[] = {
    { JSON_FIELD("id", struct tool_call, id),
      .description = "The id that the tool's result must name." },
    { JSON_FIELD_BY("type", const_function) },
    { JSON_FIELD_BY("function", function_type), .description = "The function that is called." },
};
static const struct json_type call_type = { JSON_OBJECT_TYPE(struct tool_call, call_keys) };

static bool has_content(const void *value)
{
    const struct chat_choice *choice = value;
    return !choice->is_refusal && (choice->text.len > 0 || choice->calls_len == 0);
}

static bool is_refusal(const void *choice)
{
    return ((const struct chat_choice *)choice)->is_refusal;
}

static const struct json_key message_keys[] = {
    { JSON_FIELD_BY("role", const_assistant) },
    { JSON_FIELD("content", struct chat_choice, text), .if_empty = JSON_AS_NULL,
      .is_there = has_content,
      .description = "The text; null for a refusal, or if there are only calls." },
    { JSON_FIELD("refusal", struct chat_choice, text), .if_empty = JSON_AS_NULL,
      .is_there = is_refusal,
      .description = "Says that a collection has no answer, where JSON or a call was demanded." },
    { JSON_FIELD_LIST("tool_calls", struct chat_choice, calls, calls_len, call_type),
      .if_empty = JSON_LEFT_OUT, .description = "The calls that the model makes." },
};
static const struct json_type message_type = { JSON_OBJECT_TYPE(struct chat_choice, message_keys) };

static const struct json_key logprobs_keys[] = {
    { JSON_FIELD_LIST("content", struct chat_choice, logprobs, logprobs_len, openai_logprobs_type),
      .description = "An entry for each token." },
    { JSON_FIELD_BY("refusal", const_null) },
};
static const struct json_type logprobs_type = { JSON_OBJECT_TYPE(struct chat_choice,
                                                                 logprobs_keys) };

static bool has_logprobs(const void *choice)
{
    return ((const struct chat_choice *)choice)->has_logprobs;
}

static const struct json_key choice_keys[] = {
    { JSON_FIELD("index", struct chat_choice, index),
      .description = "The answer's number, from 0." },
    { JSON_FIELD_BY("message", message_type), .description = "The model's message." },
    { JSON_FIELD_BY("logprobs", logprobs_type), .if_empty = JSON_AS_NULL, .is_there = has_logprobs,
      .description = "The probabilities of the tokens, if they were asked for." },
    { JSON_FIELD_AS("finish_reason", struct chat_choice, finish, openai_finish_type) },
};
static const struct json_type choice_type = { JSON_OBJECT_TYPE(struct chat_choice, choice_keys) };

static const struct json_key completion_keys[] = {
    { JSON_FIELD_AS("id", struct chat_completion, id, id_type) },
    { JSON_FIELD_BY("object", const_completion) },
    { JSON_FIELD("created", struct chat_completion, created_s),
      .description = "When the request began, in seconds since 1970." },
    { JSON_FIELD_BY(NULL, openai_origin_type) },
    { JSON_FIELD_BY("system_fingerprint", const_null) },
    { JSON_FIELD_LIST("choices", struct chat_completion, choices, choices_len, choice_type),
      .description = "The answers." },
    { JSON_FIELD_AS("usage", struct chat_completion, usage, openai_usage_type) },
    { JSON_FIELD_BY(NULL, openai_citations_type) },
    { JSON_FIELD_BY(NULL, openai_ignored_type) },
};
RELAYED_TYPE(completion_type, struct chat_completion, completion_keys, relayed);

/* --- the stream ------------------------------------------------------------------------------- */

struct chat_delta {
    uint32_t index;
    const char *role;  /* only in the first one of a choice */
    struct slice text; /* has no data unless it is a piece of text or the first one */
    struct slice refusal;
    const struct tool_call_delta *call;
    size_t calls_len;
    struct chat_choice tokens; /* has only the logprobs of this delta */
    enum chat_finish finish;
};

struct chat_chunk {
    struct openai_chunk base;
    struct chat_delta delta;
};

static bool begins_call(const void *delta)
{
    return ((const struct tool_call_delta *)delta)->name.len > 0;
}

static const struct json_key function_delta_keys[] = {
    { JSON_FIELD("name", struct tool_call_delta, name), .if_empty = JSON_LEFT_OUT,
      .description = "The function's name, in a call's first fragment." },
    { JSON_FIELD("arguments", struct tool_call_delta, arguments),
      .description = "The next fragment of its arguments." },
};
static const struct json_type function_delta_type = { JSON_OBJECT_TYPE(struct tool_call_delta,
                                                                       function_delta_keys) };

static const struct json_key call_delta_keys[] = {
    { JSON_FIELD("index", struct tool_call_delta, index),
      .description = "The call's number, from 0." },
    { JSON_FIELD("id", struct tool_call_delta, id), .if_empty = JSON_LEFT_OUT,
      .description = "The call's id, in its first fragment." },
    { JSON_FIELD_BY("type", const_function), .if_empty = JSON_LEFT_OUT, .is_there = begins_call },
    { JSON_FIELD_BY("function", function_delta_type),
      .description = "The function that is called." },
};
static const struct json_type call_delta_type = { JSON_OBJECT_TYPE(struct tool_call_delta,
                                                                   call_delta_keys) };

static bool has_text(const void *delta)
{
    return ((const struct chat_delta *)delta)->text.data != NULL;
}

static const struct json_key delta_keys[] = {
    { JSON_FIELD("role", struct chat_delta, role), .if_empty = JSON_LEFT_OUT,
      .description = "`assistant`, in an answer's first event." },
    { JSON_FIELD("content", struct chat_delta, text), .if_empty = JSON_LEFT_OUT,
      .is_there = has_text, .description = "The next fragment of the text." },
    { JSON_FIELD_OPT("refusal", struct chat_delta, refusal),
      .description = "Says that a collection has no answer, where JSON or a call was demanded." },
    { JSON_FIELD_LIST("tool_calls", struct chat_delta, call, calls_len, call_delta_type),
      .if_empty = JSON_LEFT_OUT, .description = "The next fragment of a call." },
};
static const struct json_type delta_type = { JSON_OBJECT_TYPE(struct chat_delta, delta_keys) };

static bool has_tokens(const void *delta)
{
    return ((const struct chat_delta *)delta)->tokens.logprobs_len > 0;
}

static const struct json_key chunk_choice_keys[] = {
    { JSON_FIELD("index", struct chat_delta, index),
      .description = "The answer's number, from 0." },
    { JSON_FIELD_BY("delta", delta_type), .description = "What this event adds to the answer." },
    { JSON_FIELD_AS("logprobs", struct chat_delta, tokens, logprobs_type), .if_empty = JSON_AS_NULL,
      .is_there = has_tokens,
      .description = "The probabilities of the tokens, if they were asked for." },
    { JSON_FIELD_AS("finish_reason", struct chat_delta, finish, openai_finish_type) },
};
static const struct json_type chunk_choice_type = { JSON_OBJECT_TYPE(struct chat_delta,
                                                                     chunk_choice_keys) };

static const struct json_key chunk_head_keys[] = {
    { JSON_FIELD_AS("id", struct chat_completion, id, id_type) },
    { JSON_FIELD_BY("object", const_chunk) },
    { JSON_FIELD("created", struct chat_completion, created_s),
      .description = "When the request began, in seconds since 1970." },
    { JSON_FIELD_BY(NULL, openai_origin_type) },
    { JSON_FIELD_BY("system_fingerprint", const_null) },
};
static const struct json_type chunk_head_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                                   chunk_head_keys) };

static const struct json_key chunk_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct chat_chunk, base.completion, chunk_head_type) },
    { JSON_FIELD_ARRAY("choices", struct chat_chunk, delta, base.choices_len, chunk_choice_type),
      .description = "A fragment of one answer; empty in the event that has the usage." },
    { JSON_FIELD_AS(NULL, struct chat_chunk, base, openai_chunk_tail_type) },
};
RELAYED_TYPE(chunk_type, struct chat_chunk, chunk_keys, base.relayed);

static enum shoal_err send_chunk(struct call *call, const struct chat_event *event, void *arg)
{
    const bool *include_usage = arg;
    const bool begins = event->kind == CHAT_CHOICE_BEGINS;
    struct chat_chunk chunk = {
        .delta = { .index = event->choice->index,
                   .role = begins ? "assistant" : NULL,
                   .text = begins ? SLICE_LIT("") : event->text,
                   .call = event->call,
                   .calls_len = event->call != NULL,
                   .tokens = { .logprobs = event->logprobs, .logprobs_len = event->logprobs_len },
                   .finish = begins ? CHAT_UNFINISHED : event->choice->finish },
    };
    if (event->choice->is_refusal) {
        chunk.delta.refusal = event->text;
        chunk.delta.text = (struct slice){ NULL, 0 };
    }
    return openai_chunk_of(event, *include_usage, &chunk.base) ? call_emit(call, &chunk) : SHOAL_OK;
}

static enum shoal_err run_chat(struct call *call, const void *request, void *reply)
{
    const struct openai_request *r = request;
    bool include_usage = r->include_usage;
    return chat_complete(call, &r->chat, r->stream || call->wants_events ? send_chunk : NULL,
                         &include_usage, reply);
}

const struct handler openai_chat_handler = {
    .summary = "Continues a chat with a language model, or answers from the collection named as "
               "the model. A provider gets the body unchanged, and its reply keeps all its "
               "members. Over HTTP a stream ends with the text [DONE], or with an error object.",
    .request = &request_type,
    .reply = &completion_type,
    .event = &chunk_type,
    .run = run_chat,
    .example = "{\"messages\": [{\"role\": \"user\", \"content\": \"Name a colour.\"}], "
               "\"max_tokens\": 16}",
};
