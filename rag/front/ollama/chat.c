/* POST /api/chat and /api/generate. They differ only in where a reply has its text. The lines of a
 * stream have the form of a whole reply, and the last one is "done". */
#include "limit/money.h"
#include "rag/front/ollama/chat_request.h"
#include "rag/front/ollama/models.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"
#include "rag/service/inference/models.h"

struct ollama_reply {
    const struct chat_completion *completion;
    struct slice text;
    struct slice thought;
    struct tool_call *calls; /* Their arguments are JSON objects on one line. */
    size_t calls_len;
    const struct token_logprobs *logprobs;
    size_t logprobs_len;
    bool is_done;
    const char *done_reason;
    uint64_t total_ns;
};

/* --- the form --------------------------------------------------------------------------------- */

FIXED_TYPE(const_zero, "0", "{\"type\":\"integer\",\"enum\":[0]}");
CONSTANT_TYPE(const_assistant, "\"assistant\"");

static const struct json_key function_keys[] = {
    { JSON_FIELD("name", struct tool_call, name), .description = "The function's name." },
    { JSON_FIELD_AS("arguments", struct tool_call, arguments, json_raw_type),
      .description = "Its arguments, as an object." },
};
static const struct json_type function_type = { JSON_OBJECT_TYPE(struct tool_call, function_keys) };

static const struct json_key call_keys[] = {
    { JSON_FIELD("id", struct tool_call, id), .description = "The call's id." },
    { JSON_FIELD_BY("function", function_type), .description = "The function that is called." },
};
static const struct json_type call_type = { JSON_OBJECT_TYPE(struct tool_call, call_keys) };

static const struct json_key message_keys[] = {
    { JSON_FIELD_BY("role", const_assistant) },
    { JSON_FIELD("content", struct ollama_reply, text),
      .description = "The text, or in a stream its next fragment." },
    { JSON_FIELD("thinking", struct ollama_reply, thought), .if_empty = JSON_LEFT_OUT,
      .description = "With `think`: the model's reasoning, or its next fragment." },
    { JSON_FIELD_LIST("tool_calls", struct ollama_reply, calls, calls_len, call_type),
      .if_empty = JSON_LEFT_OUT, .description = "The model's tool calls, each complete." },
};
static const struct json_type message_type = { JSON_OBJECT_TYPE(struct ollama_reply,
                                                                message_keys) };

static const struct json_key head_keys[] = {
    { JSON_FIELD_BY(NULL, openai_origin_type) },
    { JSON_FIELD_AS("created_at", struct chat_completion, created_s, json_time_type),
      .description = "When the request began." },
};
static const struct json_type head_type = { JSON_OBJECT_TYPE(struct chat_completion, head_keys) };

/* The time of loading is a part of that of the prompt. */
static const struct json_key counts_keys[] = {
    { JSON_FIELD_BY("load_duration", const_zero),
      .description = "Loading time is included in `prompt_eval_duration`." },
    { JSON_FIELD("prompt_eval_count", struct chat_completion, usage.prompt_tokens),
      .description = "The tokens of the prompt." },
    { JSON_FIELD("prompt_eval_duration", struct chat_completion, prompt_ns),
      .description = "Nanoseconds until the first token, with waiting and loading." },
    { JSON_FIELD("eval_count", struct chat_completion, usage.completion_tokens),
      .description = "The tokens that were generated." },
    { JSON_FIELD("eval_duration", struct chat_completion, generation_ns),
      .description = "Nanoseconds after the first token." },
    { JSON_FIELD_AS("cost", struct chat_completion, usage.cost, money_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The total cost of the models, if they have prices." },
    { JSON_FIELD_BY(NULL, openai_citations_type) },
    { JSON_FIELD_BY(NULL, openai_ignored_type) },
};
static const struct json_type counts_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                               counts_keys) };

static const struct json_key end_keys[] = {
    { JSON_FIELD("done_reason", struct ollama_reply, done_reason),
      .description =
          "`stop`, `length`, a provider's `content_filter`, or `load` without a prompt." },
    { JSON_FIELD("total_duration", struct ollama_reply, total_ns),
      .description = "Nanoseconds of the whole request." },
    { JSON_FIELD_POINTER(NULL, struct ollama_reply, completion, counts_type) },
};
static const struct json_type end_type = { JSON_OBJECT_TYPE(struct ollama_reply, end_keys) };

static bool is_done(const void *reply)
{
    return ((const struct ollama_reply *)reply)->is_done;
}

static const struct json_key tail_keys[] = {
    { JSON_FIELD_LIST("logprobs", struct ollama_reply, logprobs, logprobs_len,
                      openai_logprobs_type),
      .if_empty = JSON_LEFT_OUT,
      .description = "The probabilities of the tokens, if they were asked for." },
    { JSON_FIELD("done", struct ollama_reply, is_done),
      .description = "Whether this is the last line, which has the counts and times." },
    { JSON_FIELD_BY(NULL, end_type), .if_empty = JSON_LEFT_OUT, .is_there = is_done },
};
static const struct json_type tail_type = { JSON_OBJECT_TYPE(struct ollama_reply, tail_keys) };

static const struct json_key chat_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct ollama_reply, completion, head_type) },
    { JSON_FIELD_BY("message", message_type), .description = "The model's message." },
    { JSON_FIELD_BY(NULL, tail_type) },
};
static const struct json_type chat_type = { JSON_OBJECT_TYPE(struct ollama_reply, chat_keys) };

static const struct json_key generate_keys[] = {
    { JSON_FIELD_POINTER(NULL, struct ollama_reply, completion, head_type) },
    { JSON_FIELD("response", struct ollama_reply, text),
      .description = "The text, or in a stream its next fragment." },
    { JSON_FIELD("thinking", struct ollama_reply, thought), .if_empty = JSON_LEFT_OUT,
      .description = "With `think`: the model's reasoning, or its next fragment." },
    { JSON_FIELD_BY(NULL, tail_type) },
};
static const struct json_type generate_type = { JSON_OBJECT_TYPE(struct ollama_reply,
                                                                 generate_keys) };

/* --- the answer ------------------------------------------------------------------------------- */

/* SHOAL_EPARSE: the text is no JSON object. */
static enum shoal_err compact(struct arena *arena, struct slice *arguments)
{
    struct json_reader r = { .arena = arena };
    SCOPED(json_free) struct json_doc *doc = NULL;
    TRY(json_parse(arguments->len > 0 ? *arguments : SLICE_LIT("{}"), &doc, NULL));
    return json_kind(json_root(doc)) == JSON_OBJECT ? json_keep(&r, json_root(doc), arguments)
                                                    : SHOAL_EPARSE;
}

/* Arguments are objects here, so a call that was cut cannot be shown. The reason "length" tells
 * that something is missing. */
static enum shoal_err set_calls(struct call *call, const struct chat_choice *choice,
                                struct ollama_reply *out)
{
    out->calls = arena_array(call->arena, choice->calls_len, sizeof(*out->calls));
    TRY_ALLOC(out->calls);
    for (size_t i = 0; i < choice->calls_len; i++) {
        const bool may_be_cut = choice->finish == CHAT_CUT && i + 1 == choice->calls_len;
        out->calls[i] = choice->calls[i];
        const enum shoal_err rc = may_be_cut && out->calls[i].arguments.len == 0
                                      ? SHOAL_EPARSE
                                      : compact(call->arena, &out->calls[i].arguments);
        if (rc == SHOAL_EPARSE) {
            return may_be_cut ? SHOAL_OK
                              : err_set(&call->why, SHOAL_EPROTO,
                                        "the model's arguments for a tool are no JSON object");
        }
        TRY(rc);
        out->calls_len++;
    }
    return SHOAL_OK;
}

static void set_done(const struct call *call, const char *reason, struct ollama_reply *out)
{
    out->is_done = true;
    out->done_reason = reason;
    out->total_ns = clock_mono_ns(call->ctx.clock) - call->start_ns;
}

static const char *reason_of(const struct chat_choice *choice)
{
    return choice->finish == CHAT_CUT        ? "length"
           : choice->finish == CHAT_FILTERED ? "content_filter"
                                             : "stop";
}

/* Calls are not sent in pieces: they come whole, when the answer has ended. */
static enum shoal_err send_line(struct call *call, const struct chat_event *event, void *unused)
{
    struct ollama_reply line = { .completion = event->completion,
                                 .text = event->text,
                                 .thought = event->thought,
                                 .logprobs = event->logprobs,
                                 .logprobs_len = event->logprobs_len };
    (void)unused;
    if (event->kind == CHAT_ENDS) {
        set_done(call, reason_of(event->choice), &line);
    }
    const enum shoal_err rc = event->kind == CHAT_CHOICE_ENDS
                                  ? set_calls(call, event->choice, &line)
                                  : SHOAL_OK;
    const bool is_empty = line.text.len + line.thought.len + line.calls_len + line.logprobs_len ==
                              0 &&
                          !line.is_done;
    return rc != SHOAL_OK || is_empty ? rc : call_emit(call, &line);
}

/* Only a request loads a model, so one that is asleep is asked for a token. */
static enum shoal_err load(struct call *call, struct slice name, struct chat_completion *out)
{
    const struct chat_message hello = { .role = SLICE_LIT("user"), .content = SLICE_LIT("Hi") };
    const struct chat_request request = {
        .model = name, .messages = &hello, .messages_len = 1, .max_tokens = 1
    };
    struct model_entry entry;
    if (models_get(call, name, &entry) != SHOAL_OK ||
        (entry.served != NULL && entry.served->asleep)) {
        err_clear(&call->why);
        return chat_complete(call, &request, NULL, NULL, out);
    }
    *out = (struct chat_completion){
        .model = entry.name, .created_s = clock_wall_ns(call->ctx.clock) / UINT64_C(1000000000)
    };
    return SHOAL_OK;
}

static enum shoal_err run_chat(struct call *call, const void *request, void *reply)
{
    const struct ollama_request *r = request;
    const bool streams = r->stream || call->wants_events;
    struct ollama_reply *out = reply;
    struct chat_request chat = r->chat;
    struct chat_completion *completion = arena_alloc(call->arena, sizeof(*completion));
    TRY_ALLOC(completion);
    out->completion = completion;
    chat.model = ollama_model_name(call, chat.model);
    if (chat.messages_len == 0 && chat.prompts_len == 0 && chat.terms.worker_refusal == NULL) {
        const enum shoal_err rc = load(call, chat.model, completion);
        completion->ignored = chat.ignored;
        set_done(call, "load", out);
        return rc == SHOAL_OK && streams ? call_emit(call, out) : rc;
    }
    TRY(chat_complete(call, &chat, streams ? send_line : NULL, NULL, completion));
    if (streams) {
        return SHOAL_OK;
    }
    const struct chat_choice *choice = &completion->choices[0];
    out->text = choice->text;
    out->thought = choice->thought;
    out->logprobs = choice->logprobs;
    out->logprobs_len = choice->logprobs_len;
    set_done(call, reason_of(choice), out);
    return set_calls(call, choice, out);
}

const struct handler ollama_chat_handler = {
    .summary = "Continues a chat with a language model, or answers from the collection named as "
               "the model. The reply is streamed as lines of JSON, unless `stream` is false.",
    .request = &ollama_chat_request_type,
    .reply = &chat_type,
    .event = &chat_type,
    .run = run_chat,
    .example = "{\"messages\": [{\"role\": \"user\", \"content\": \"Name a colour.\"}], "
               "\"stream\": false}",
};

const struct handler ollama_generate_handler = {
    .summary = "Answers one prompt, or continues it without a template if it is `raw`. The reply "
               "is streamed as lines of JSON, unless `stream` is false.",
    .request = &ollama_generate_request_type,
    .reply = &generate_type,
    .event = &generate_type,
    .run = run_chat,
    .example = "{\"prompt\": \"Name a colour.\", \"stream\": false}",
};
