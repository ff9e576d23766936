/* POST /v1/responses. The output of a response is a list of items: each run of text is a message,
 * and each call of a tool is an item of its own. One item is open at a time. The events of the chat
 * open and close them, whether the response is streamed or not. */
#include "limit/money.h"
#include "server/front/http/routes.h"
#include "server/front/openai/reply.h"
#include "server/front/openai/responses_request.h"

/* There may be text before, between and after the calls. */
#define ITEMS_MAX (2 * CHAT_TOOL_CALLS_MAX + 1)

enum response_status { RESPONSE_RUNS, RESPONSE_COMPLETED, RESPONSE_INCOMPLETE, RESPONSE_FAILED };
enum response_item_kind { ITEM_MESSAGE, ITEM_CALL };

struct response_text {
    struct slice text;
    const struct token_logprobs *logprobs;
    size_t logprobs_len;
};

/* An item gets its text or its arguments when it is closed. */
struct response_item {
    enum response_item_kind kind;
    enum response_status status;
    uint64_t id;
    struct response_text part;
    size_t parts_len;
    struct tool_call call;
};

struct response {
    struct chat_completion completion;
    const struct responses_request *request;
    enum response_status status;
    struct response_item *items;
    size_t items_len;
    const struct errbuf *error;
};

enum response_event_kind {
    EVENT_CREATED,
    EVENT_IN_PROGRESS,
    EVENT_ITEM_ADDED,
    EVENT_PART_ADDED,
    EVENT_TEXT_DELTA,
    EVENT_TEXT_DONE,
    EVENT_PART_DONE,
    EVENT_ARGUMENTS_DELTA,
    EVENT_ARGUMENTS_DONE,
    EVENT_ITEM_DONE,
    EVENT_COMPLETED,
    EVENT_INCOMPLETE,
    EVENT_FAILED,
};

struct response_event {
    enum response_event_kind kind;
    uint64_t sequence;
    const struct response *response;
    uint64_t index; /* of the item */
    struct response_item item;
    struct response_text delta;
};

/* --- items ------------------------------------------------------------------------------------ */

CONSTANT_TYPE(const_zero, "0");
NULL_TYPE(const_null);
CONSTANT_TYPE(const_false, "false");
EMPTY_LIST_TYPE(const_empty);
CONSTANT_TYPE(const_assistant, "\"assistant\"");
CONSTANT_TYPE(const_output_text, "\"output_text\"");
CONSTANT_TYPE(const_response, "\"response\"");
CONSTANT_TYPE(const_disabled, "\"disabled\"");
CONSTANT_TYPE(const_server_error, "\"server_error\"");
ID_TYPE(response_id_type, "resp_");
ID_TYPE(message_id_type, "msg_");
ID_TYPE(call_id_type, "fc_");

static const char *const status_words[] = { "in_progress", "completed", "incomplete", "failed",
                                            NULL };
static const struct json_type status_type = {
    JSON_WORD_TYPE(status_words),
    .description = "`incomplete`: it was cut by the bound on tokens, the budget or the context."
};

static const struct json_key part_keys[] = {
    { JSON_OUT_BY("type", const_output_text) },
    { JSON_OUT("text", struct response_text, text), .description = "The text." },
    { JSON_OUT_BY("annotations", const_empty) },
    { JSON_OUT_LIST("logprobs", struct response_text, logprobs, logprobs_len, openai_logprobs_type),
      .description = "The probabilities of its tokens, if they were asked for." },
};
static const struct json_type part_type = { JSON_OBJECT_TYPE(struct response_text, part_keys) };

static const struct json_key message_keys[] = {
    { JSON_OUT_AS("id", struct response_item, id, message_id_type) },
    { JSON_OUT_AS("status", struct response_item, status, status_type) },
    { JSON_OUT_BY("role", const_assistant) },
    { JSON_OUT_ARRAY("content", struct response_item, part, parts_len, part_type),
      .description = "One part with the text, once the item is done." },
};
static const struct json_type message_type = { JSON_OBJECT_TYPE(struct response_item,
                                                                message_keys) };

static const struct json_key call_keys[] = {
    { JSON_OUT_AS("id", struct response_item, id, call_id_type) },
    { JSON_OUT_AS("status", struct response_item, status, status_type) },
    { JSON_OUT("call_id", struct response_item, call.id),
      .description = "The id that the tool's result must name." },
    { JSON_OUT("name", struct response_item, call.name), .description = "The function's name." },
    { JSON_OUT("arguments", struct response_item, call.arguments),
      .description = "Its arguments, as JSON text." },
};
static const struct json_type call_type = { JSON_OBJECT_TYPE(struct response_item, call_keys) };

static const struct json_key item_variants[] = {
    [ITEM_MESSAGE] = { JSON_OUT_BY("message", message_type), .description = "A run of text." },
    [ITEM_CALL] = { JSON_OUT_BY("function_call", call_type), .description = "A call of a tool." },
};
static const struct json_type item_type = {
    .name = "ResponseItem", JSON_VARIANT_TYPE(struct response_item, item_variants)
};

/* --- the response ----------------------------------------------------------------------------- */

/* Writing to the cache has no price of its own, and thoughts are not told apart from the text. */
static const struct json_key input_details_keys[] = {
    { JSON_OUT("cached_tokens", struct chat_usage, cached_tokens),
      .description = "Those that did not have to be read again." },
    { JSON_OUT_BY("cache_write_tokens", const_zero) },
};
static const struct json_type input_details_type = { JSON_OBJECT_TYPE(struct chat_usage,
                                                                      input_details_keys) };
CONSTANT_OBJECT_TYPE(output_details_type, "reasoning_tokens", "0");

static const struct json_key usage_keys[] = {
    { JSON_OUT("input_tokens", struct chat_usage, prompt_tokens),
      .description = "The tokens of the prompt." },
    { JSON_OUT_BY("input_tokens_details", input_details_type), .description = "More about them." },
    { JSON_OUT("output_tokens", struct chat_usage, completion_tokens),
      .description = "The tokens that were written." },
    { JSON_OUT_BY("output_tokens_details", output_details_type),
      .description = "Thoughts are not counted apart." },
    { JSON_OUT("total_tokens", struct chat_usage, total_tokens),
      .description = "The sum of input and output." },
    { JSON_OUT_AS("cost", struct chat_usage, cost, money_type), .if_empty = JSON_LEFT_OUT,
      .description = "What all models cost, if they have prices." },
};
static const struct json_type usage_type = { JSON_OBJECT_TYPE(struct chat_usage, usage_keys) };

static const struct json_key error_keys[] = {
    { JSON_OUT_BY("code", const_server_error) },
    { JSON_OUT("message", struct errbuf, text), .description = "What went wrong." },
};
static const struct json_type error_type = { JSON_OBJECT_TYPE(struct errbuf, error_keys) };

static bool has_temperature(const void *request)
{
    return ((const struct responses_request *)request)->chat.has_temperature;
}

#define ARGUMENT(key, member) JSON_OUT(key, struct responses_request, member)
#define ARGUMENT_AS_GIVEN(member) \
    JSON_OUT_AS(#member, struct responses_request, member, json_raw_type)

static const struct json_key argument_keys[] = {
    { ARGUMENT("instructions", instructions), .if_empty = JSON_AS_NULL,
      .description = "As in the request." },
    { ARGUMENT("max_output_tokens", chat.max_tokens), .if_empty = JSON_AS_NULL,
      .description = "As in the request." },
    { ARGUMENT("temperature", chat.temperature), .if_empty = JSON_AS_NULL,
      .is_there = has_temperature, .description = "As in the request." },
    { ARGUMENT("top_p", chat.top_p), .if_empty = JSON_AS_NULL,
      .description = "As in the request." },
    { ARGUMENT("parallel_tool_calls", chat.tools.allows_parallel),
      .description = "As in the request." },
    { ARGUMENT_AS_GIVEN(tools), .description = "As in the request." },
    { ARGUMENT_AS_GIVEN(tool_choice), .description = "As in the request." },
    { ARGUMENT_AS_GIVEN(text), .description = "As in the request." },
    { ARGUMENT_AS_GIVEN(metadata), .description = "As in the request." },
    { JSON_OUT_BY("truncation", const_disabled) },
    { JSON_OUT_BY("store", const_false) },
    { JSON_OUT_BY("previous_response_id", const_null) },
};
static const struct json_type arguments_type = { JSON_OBJECT_TYPE(struct responses_request,
                                                                  argument_keys) };

static bool has_ended(const void *response)
{
    return ((const struct response *)response)->status != RESPONSE_RUNS;
}

static bool is_incomplete(const void *response)
{
    return ((const struct response *)response)->status == RESPONSE_INCOMPLETE;
}

static void write_cut(struct json_writer *w, const void *response)
{
    const struct chat_completion *c = &((const struct response *)response)->completion;
    json_begin_object(w);
    json_member_str(w, "reason",
                    c->choices[0].finish == CHAT_FILTERED ? "content_filter" : "max_output_tokens");
    json_end_object(w);
}

static const struct json_type cut_type = {
    .schema = "{\"type\":\"object\",\"required\":[\"reason\"],\"properties\":{" JSON_PROPERTY(
        "reason", "\"enum\":[\"max_output_tokens\",\"content_filter\"]",
        "Only a provider filters content.") "}}",
    .write = write_cut
};

static const struct json_key response_keys[] = {
    { JSON_OUT_AS("id", struct response, completion.id, response_id_type) },
    { JSON_OUT_BY("object", const_response) },
    { JSON_OUT("created_at", struct response, completion.created_s),
      .description = "When the request began, in seconds since 1970." },
    { JSON_OUT_AS(NULL, struct response, completion, openai_origin_type) },
    { JSON_OUT_AS("status", struct response, status, status_type) },
    { JSON_OUT_POINTER("error", struct response, error, error_type), .if_empty = JSON_AS_NULL,
      .description = "Why it failed, or null." },
    { JSON_OUT_BY("incomplete_details", cut_type), .if_empty = JSON_AS_NULL,
      .is_there = is_incomplete, .description = "It is null unless the response was cut." },
    { JSON_OUT_LIST("output", struct response, items, items_len, item_type),
      .description = "Each run of text and each call, in their order." },
    { JSON_OUT_POINTER(NULL, struct response, request, arguments_type) },
    { JSON_OUT_AS("usage", struct response, completion.usage, usage_type), .if_empty = JSON_AS_NULL,
      .is_there = has_ended, .description = "The tokens that were charged; null until the end." },
    { JSON_OUT_AS(NULL, struct response, completion, openai_citations_type) },
    { JSON_OUT_AS(NULL, struct response, completion, openai_ignored_type) },
};
static const struct json_type response_type = { .name = "ModelResponse",
                                                JSON_OBJECT_TYPE(struct response, response_keys) };

/* --- events ----------------------------------------------------------------------------------- */

/* clang-format off */
#define MEMBER(key, member, text) \
    { JSON_OUT(key, struct response_event, member), .description = (text) }
#define MEMBER_AS(key, member, of, text) \
    { JSON_OUT_AS(key, struct response_event, member, of), .description = (text) }
#define LOGPROBS(list, len)                                                                \
    { JSON_OUT_LIST("logprobs", struct response_event, list, len, openai_logprobs_type),   \
      .description = "The probabilities of its tokens, if they were asked for." }
#define EVENT_TYPE(name, ...)                                                              \
    static const struct json_key name##_keys[] = {                                         \
        MEMBER("sequence_number", sequence, "The event's number, from 0."), __VA_ARGS__ }; \
    static const struct json_type name = { JSON_OBJECT_TYPE(struct response_event, name##_keys) }
#define INDEX MEMBER("output_index", index, "The item's place in `output`, from 0.")
#define OF_ITEM(id_type) INDEX, MEMBER_AS("item_id", item.id, id_type, "The item's id.")
#define OF_PART OF_ITEM(message_id_type), { JSON_OUT_BY("content_index", const_zero) }

EVENT_TYPE(of_response,
           { JSON_OUT_POINTER("response", struct response_event, response, response_type),
             .description = "The response, as far as it has come." });
EVENT_TYPE(of_item, INDEX, MEMBER_AS("item", item, item_type, "The item, as far as it has come."));
EVENT_TYPE(of_part, OF_PART, MEMBER_AS("part", item.part, part_type, "The message's only part."));
EVENT_TYPE(of_text_delta, OF_PART, MEMBER("delta", delta.text, "The next piece of the text."),
           LOGPROBS(delta.logprobs, delta.logprobs_len));
EVENT_TYPE(of_text, OF_PART, MEMBER("text", item.part.text, "The whole text."),
           LOGPROBS(item.part.logprobs, item.part.logprobs_len));
EVENT_TYPE(of_arguments_delta, OF_ITEM(call_id_type),
           MEMBER("delta", delta.text, "The next piece of the arguments."));
EVENT_TYPE(of_arguments, OF_ITEM(call_id_type),
           MEMBER("name", item.call.name, "The function's name."),
           MEMBER("arguments", item.call.arguments, "Its arguments, as JSON text."));
/* clang-format on */

static const struct json_key event_variants[] = {
    [EVENT_CREATED] = { JSON_OUT_BY("response.created", of_response),
                        .description = "The first event." },
    [EVENT_IN_PROGRESS] = { JSON_OUT_BY("response.in_progress", of_response),
                            .description = "The second event." },
    [EVENT_ITEM_ADDED] = { JSON_OUT_BY("response.output_item.added", of_item),
                           .description = "An item begins." },
    [EVENT_PART_ADDED] = { JSON_OUT_BY("response.content_part.added", of_part),
                           .description = "The text of a message begins." },
    [EVENT_TEXT_DELTA] = { JSON_OUT_BY("response.output_text.delta", of_text_delta),
                           .description = "The text goes on." },
    [EVENT_TEXT_DONE] = { JSON_OUT_BY("response.output_text.done", of_text),
                          .description = "The text is complete." },
    [EVENT_PART_DONE] = { JSON_OUT_BY("response.content_part.done", of_part),
                          .description = "The part with the text is complete." },
    [EVENT_ARGUMENTS_DELTA] = { JSON_OUT_BY("response.function_call_arguments.delta",
                                            of_arguments_delta),
                                .description = "The arguments of a call go on." },
    [EVENT_ARGUMENTS_DONE] = { JSON_OUT_BY("response.function_call_arguments.done", of_arguments),
                               .description = "The arguments are complete." },
    [EVENT_ITEM_DONE] = { JSON_OUT_BY("response.output_item.done", of_item),
                          .description = "The item is complete." },
    [EVENT_COMPLETED] = { JSON_OUT_BY("response.completed", of_response),
                          .description = "The last event of a whole response." },
    [EVENT_INCOMPLETE] = { JSON_OUT_BY("response.incomplete", of_response),
                           .description = "The last event of one that was cut." },
    [EVENT_FAILED] = { JSON_OUT_BY("response.failed", of_response),
                       .description = "The last event of one that failed." },
};
static const struct json_type event_type = { JSON_VARIANT_TYPE(struct response_event,
                                                               event_variants) };

/* --- from the chat's events to items ---------------------------------------------------------- */

/* The first failure stays in `rc`, and nothing is sent after it. */
struct response_run {
    struct call *call;
    struct response *response;
    bool streams;
    enum shoal_err rc;
    uint64_t sequence;
    struct response_item *open; /* the last item, or NULL */
    /* So much of the choice belongs to the items that were closed. */
    size_t text_len, logprobs_len, calls_len;
};

static void send_event(struct response_run *run, enum response_event_kind kind,
                       struct response_text delta)
{
    if (!run->streams || run->rc != SHOAL_OK) {
        return;
    }
    struct response_event event = {
        .kind = kind, .sequence = run->sequence++, .response = run->response, .delta = delta
    };
    if (run->open != NULL) {
        event.index = run->response->items_len - 1;
        event.item = *run->open;
    }
    run->rc = call_emit(run->call, &event);
}

static void announce(struct response_run *run, enum response_event_kind kind)
{
    send_event(run, kind, (struct response_text){ 0 });
}

/* Copies a part of the bytes, which the chat lends only for one event. */
static struct slice keep(struct response_run *run, const void *bytes, size_t from, size_t to)
{
    const char *copy = arena_strndup(run->call->arena, to > from ? (const char *)bytes + from : "",
                                     to - from);
    run->rc = copy == NULL && run->rc == SHOAL_OK ? SHOAL_ENOMEM : run->rc;
    return slice_make(copy, copy == NULL ? 0 : to - from);
}

static void close_message(struct response_run *run, const struct chat_event *event)
{
    const struct chat_choice *choice = event->choice;
    const size_t size = sizeof(*choice->logprobs);
    const size_t end = choice->logprobs_len - (event->kind == CHAT_CALL ? event->logprobs_len : 0);
    const struct slice logprobs = keep(run, choice->logprobs, run->logprobs_len * size, end * size);
    run->open->part = (struct response_text){
        .text = keep(run, choice->text.data, run->text_len, choice->text.len),
        .logprobs = (const struct token_logprobs *)(const void *)logprobs.data,
        .logprobs_len = logprobs.len / size,
    };
    run->open->parts_len = 1;
    run->text_len = choice->text.len;
    announce(run, EVENT_TEXT_DONE);
    announce(run, EVENT_PART_DONE);
}

static bool is_cut(const struct chat_choice *choice)
{
    return choice->finish == CHAT_CUT || choice->finish == CHAT_FILTERED;
}

static void close_item(struct response_run *run, const struct chat_event *event)
{
    struct response_item *item = run->open;
    if (item == NULL) {
        return;
    }
    item->status = is_cut(event->choice) ? RESPONSE_INCOMPLETE : RESPONSE_COMPLETED;
    if (item->kind == ITEM_MESSAGE) {
        close_message(run, event);
    } else {
        const struct slice arguments = event->choice->calls[run->calls_len++].arguments;
        item->call.arguments = keep(run, arguments.data, 0, arguments.len);
        announce(run, EVENT_ARGUMENTS_DONE);
    }
    announce(run, EVENT_ITEM_DONE);
    run->open = NULL;
}

static void open_item(struct response_run *run, const struct chat_event *event)
{
    struct response *response = run->response;
    close_item(run, event);
    assert(response->items_len < ITEMS_MAX);
    run->open = &response->items[response->items_len++];
    run->open->id = response->completion.id + response->items_len;
    if (event->kind == CHAT_CALL) {
        const struct tool_call *call = &event->choice->calls[event->call->index];
        run->open->kind = ITEM_CALL;
        run->open->call = (struct tool_call){ .id = call->id, .name = call->name };
        announce(run, EVENT_ITEM_ADDED);
        return;
    }
    run->logprobs_len = event->choice->logprobs_len - event->logprobs_len;
    announce(run, EVENT_ITEM_ADDED);
    announce(run, EVENT_PART_ADDED);
}

static void add_call(struct response_run *run, const struct chat_event *event)
{
    const bool is_open = run->open != NULL && run->open->kind == ITEM_CALL;
    if (event->call->index < run->calls_len) {
        run->rc = err_set(&run->call->why, SHOAL_EPROTO, "the model wrote text within a tool call");
        return;
    }
    if (!is_open || event->call->index > run->calls_len) {
        open_item(run, event);
    }
    if (event->call->arguments.len > 0) {
        send_event(run, EVENT_ARGUMENTS_DELTA,
                   (struct response_text){ .text = event->call->arguments });
    }
}

static enum shoal_err on_event(struct call *call, const struct chat_event *event, void *arg)
{
    struct response_run *run = arg;
    (void)call;
    switch (event->kind) {
    case CHAT_CHOICE_BEGINS:
        announce(run, EVENT_CREATED);
        announce(run, EVENT_IN_PROGRESS);
        break;
    case CHAT_TEXT:
        if (run->open == NULL || run->open->kind != ITEM_MESSAGE) {
            open_item(run, event);
        }
        send_event(run, EVENT_TEXT_DELTA,
                   (struct response_text){ event->text, event->logprobs, event->logprobs_len });
        break;
    case CHAT_CALL: add_call(run, event); break;
    case CHAT_CHOICE_ENDS:
        if (run->open == NULL) { /* An answer without a word is an empty message. */
            open_item(run, event);
        }
        close_item(run, event);
        break;
    case CHAT_ENDS:
        run->response->status = is_cut(event->choice) ? RESPONSE_INCOMPLETE : RESPONSE_COMPLETED;
        announce(run, is_cut(event->choice) ? EVENT_INCOMPLETE : EVENT_COMPLETED);
        break;
    case CHAT_THOUGHT:
    case CHAT_RELAYED: break; /* The terms of a response ask for neither. */
    }
    return run->rc;
}

static enum shoal_err run_response(struct call *call, const void *request, void *reply)
{
    const struct responses_request *r = request;
    struct response *response = reply;
    struct response_run run = { .call = call,
                                .response = response,
                                .streams = r->stream || call->wants_events };
    response->request = r;
    response->items = arena_array(call->arena, ITEMS_MAX, sizeof(*response->items));
    if (response->items == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = chat_complete(call, &r->chat, on_event, &run, &response->completion);
    if (rc != SHOAL_OK && call->is_streaming) {
        response->status = RESPONSE_FAILED;
        response->error = &call->why;
        announce(&run, EVENT_FAILED);
    }
    return rc;
}

const struct handler openai_responses_handler = {
    .summary = "Continues a chat in the form of OpenAI's Responses API. No response is stored.",
    .request = &responses_request_type,
    .reply = &response_type,
    .event = &event_type,
    .run = run_response,
    .example = "{\"input\": \"Name a colour.\", \"max_output_tokens\": 16}",
};
