/* POST /v1/responses. The output of a response is a list of items: each run of text is a message,
 * and each call of a tool is an item of its own. One item is open at a time. The events of the chat
 * open and close them, whether the response is streamed or not. With file_search there may be
 * several chats, and each search is an item between theirs. */
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "limit/money.h"
#include "rag/front/openai/file_search.h"
#include "rag/front/routes.h"

/* There may be text before, between and after the calls. */
#define ITEMS_MAX (2 * CHAT_TOOL_CALLS_MAX + 1)

enum response_status { RESPONSE_RUNS, RESPONSE_COMPLETED, RESPONSE_INCOMPLETE, RESPONSE_FAILED };
enum response_item_kind { ITEM_MESSAGE, ITEM_CALL, ITEM_SEARCH };
enum response_part_kind { PART_TEXT, PART_REFUSAL };

struct response_text {
    enum response_part_kind kind;
    struct slice text;
    const struct token_logprobs *logprobs;
    size_t logprobs_len;
    struct file_citation *citations;
    size_t citations_len;
};

/* An item gets its text or its arguments when it is closed. */
struct response_item {
    enum response_item_kind kind;
    enum response_status status;
    struct slice id;
    struct response_text part;
    size_t parts_len;
    struct tool_call call;
    struct store_hits search;
    const bool *shows_results;
};

struct response {
    struct slice id;
    uint64_t created_s;
    struct chat_usage usage; /* of all its chats */
    bool is_stored, shows_results;
    const char *warning;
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
    EVENT_REFUSAL_DELTA,
    EVENT_REFUSAL_DONE,
    EVENT_PART_DONE,
    EVENT_ARGUMENTS_DELTA,
    EVENT_ARGUMENTS_DONE,
    EVENT_SEARCH_BEGUN,
    EVENT_SEARCHING,
    EVENT_SEARCHED,
    EVENT_CITATION,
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
    uint64_t citation;
    struct response_item item;
    struct response_text delta;
};

/* --- items ------------------------------------------------------------------------------------ */

CONSTANT_TYPE(const_zero, "0");
CONSTANT_TYPE(const_assistant, "\"assistant\"");
CONSTANT_TYPE(const_response, "\"response\"");
CONSTANT_TYPE(const_disabled, "\"disabled\"");
CONSTANT_TYPE(const_server_error, "\"server_error\"");

static const char *const status_words[] = { "in_progress", "completed", "incomplete", "failed",
                                            NULL };
static const struct json_type status_type = {
    JSON_WORD_TYPE(status_words),
    .description = "`incomplete`: it reached the token limit, the budget or the context length."
};

static const struct json_key text_keys[] = {
    { JSON_FIELD("text", struct response_text, text), .description = "The text." },
    { JSON_FIELD_LIST("annotations", struct response_text, citations, citations_len,
                      file_citation_type),
      .description = "The files that support its sentences." },
    { JSON_FIELD_LIST("logprobs", struct response_text, logprobs, logprobs_len,
                      openai_logprobs_type),
      .description = "The probabilities of its tokens, if they were asked for." },
};
static const struct json_type text_type = { JSON_OBJECT_TYPE(struct response_text, text_keys) };

static const struct json_key refusal_keys[] = {
    { JSON_FIELD("refusal", struct response_text, text), .description = "Its text." },
};
static const struct json_type refusal_type = { JSON_OBJECT_TYPE(struct response_text,
                                                                refusal_keys) };

static const struct json_key part_variants[] = {
    [PART_TEXT] = { JSON_FIELD_BY("output_text", text_type), .description = "A text." },
    [PART_REFUSAL] = { JSON_FIELD_BY("refusal", refusal_type),
                       .description = "The documents have no answer, and JSON or a call was "
                                      "demanded." },
};
static const struct json_type part_type = {
    .name = "ResponsePart", JSON_VARIANT_TYPE(struct response_text, part_variants)
};

static const struct json_key message_keys[] = {
    { JSON_FIELD("id", struct response_item, id), .description = "An id that begins with `msg_`." },
    { JSON_FIELD_AS("status", struct response_item, status, status_type) },
    { JSON_FIELD_BY("role", const_assistant) },
    { JSON_FIELD_ARRAY("content", struct response_item, part, parts_len, part_type),
      .description = "One part with the text, once the item is done." },
};
static const struct json_type message_type = { JSON_OBJECT_TYPE(struct response_item,
                                                                message_keys) };

static const struct json_key call_keys[] = {
    { JSON_FIELD("id", struct response_item, id), .description = "An id that begins with `fc_`." },
    { JSON_FIELD_AS("status", struct response_item, status, status_type) },
    { JSON_FIELD("call_id", struct response_item, call.id),
      .description = "The id that the tool's result must name." },
    { JSON_FIELD("name", struct response_item, call.name), .description = "The function's name." },
    { JSON_FIELD("arguments", struct response_item, call.arguments),
      .description = "Its arguments, as JSON text." },
};
static const struct json_type call_type = { JSON_OBJECT_TYPE(struct response_item, call_keys) };

static bool has_results(const void *value)
{
    const struct response_item *item = value;
    return *item->shows_results && item->status == RESPONSE_COMPLETED;
}

static const struct json_key search_keys[] = {
    { JSON_FIELD("id", struct response_item, id), .description = "An id that begins with `fs_`." },
    { JSON_FIELD_AS("status", struct response_item, status, status_type) },
    { JSON_FIELD_LIST("queries", struct response_item, search.texts.list, search.texts.len,
                      json_slice_type),
      .description = "The search queries." },
    { JSON_FIELD_LIST("results", struct response_item, search.list, search.len,
                      file_search_result_type),
      .if_empty = JSON_AS_NULL, .is_there = has_results,
      .description = "The passages that the model has read, if `include` names them." },
};
static const struct json_type search_type = { JSON_OBJECT_TYPE(struct response_item, search_keys) };

static const struct json_key item_variants[] = {
    [ITEM_MESSAGE] = { JSON_FIELD_BY("message", message_type), .description = "A run of text." },
    [ITEM_CALL] = { JSON_FIELD_BY("function_call", call_type), .description = "A tool call." },
    [ITEM_SEARCH] = { JSON_FIELD_BY("file_search_call", search_type), .description = "A search." },
};
static const struct json_type item_type = {
    .name = "ResponseItem", JSON_VARIANT_TYPE(struct response_item, item_variants)
};

/* --- the response ----------------------------------------------------------------------------- */

/* Writing to the cache has no price of its own, and thoughts are not told apart from the text. */
static const struct json_key input_details_keys[] = {
    { JSON_FIELD("cached_tokens", struct chat_usage, cached_tokens),
      .description = "The tokens that were served from the prompt cache." },
    { JSON_FIELD_BY("cache_write_tokens", const_zero) },
};
static const struct json_type input_details_type = { JSON_OBJECT_TYPE(struct chat_usage,
                                                                      input_details_keys) };
CONSTANT_OBJECT_TYPE(output_details_type, "reasoning_tokens", "0");

static const struct json_key usage_keys[] = {
    { JSON_FIELD("input_tokens", struct chat_usage, prompt_tokens),
      .description = "The tokens of the prompt." },
    { JSON_FIELD_BY("input_tokens_details", input_details_type),
      .description = "Details of the input tokens." },
    { JSON_FIELD("output_tokens", struct chat_usage, completion_tokens),
      .description = "The tokens that were generated." },
    { JSON_FIELD_BY("output_tokens_details", output_details_type),
      .description = "Reasoning tokens are not counted separately." },
    { JSON_FIELD("total_tokens", struct chat_usage, total_tokens),
      .description = "The sum of input and output." },
    { JSON_FIELD_AS("cost", struct chat_usage, cost, money_type), .if_empty = JSON_LEFT_OUT,
      .description = "The total cost of the models, if they have prices." },
};
static const struct json_type usage_type = { JSON_OBJECT_TYPE(struct chat_usage, usage_keys) };

static const struct json_key error_keys[] = {
    { JSON_FIELD_BY("code", const_server_error) },
    { JSON_FIELD("message", struct errbuf, text), .description = "What went wrong." },
};
static const struct json_type error_type = { JSON_OBJECT_TYPE(struct errbuf, error_keys) };

static bool has_temperature(const void *request)
{
    return ((const struct responses_request *)request)->chat.has_temperature;
}

#define ARGUMENT(key, member) JSON_FIELD(key, struct responses_request, member)
#define ARGUMENT_AS_GIVEN(member) \
    JSON_FIELD_AS(#member, struct responses_request, member, json_raw_type)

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
    { JSON_FIELD_BY("truncation", const_disabled) },
    { ARGUMENT("previous_response_id", previous_id), .if_empty = JSON_AS_NULL,
      .description = "As in the request." },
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

static const char *const cut_words[] = { "max_output_tokens", "content_filter", NULL };

static void write_reason(struct json_writer *w, const void *response)
{
    const struct chat_completion *c = &((const struct response *)response)->completion;
    json_put_str(w, cut_words[c->choices[0].finish == CHAT_FILTERED]);
}

static const struct json_type reason_type = { .words = cut_words, .write = write_reason };
static const struct json_type cut_type = { JSON_MEMBERS(
    { JSON_FIELD_BY("reason", reason_type), .description = "Only a provider filters content." }) };

static const struct json_key response_keys[] = {
    { JSON_FIELD("id", struct response, id), .description = "An id that begins with `resp_`." },
    { JSON_FIELD_BY("object", const_response) },
    { JSON_FIELD("created_at", struct response, created_s),
      .description = "When the request began, in seconds since 1970." },
    { JSON_FIELD_AS(NULL, struct response, completion, openai_origin_type) },
    { JSON_FIELD_AS("status", struct response, status, status_type) },
    { JSON_FIELD_POINTER("error", struct response, error, error_type), .if_empty = JSON_AS_NULL,
      .description = "Why it failed, or null." },
    { JSON_FIELD_BY("incomplete_details", cut_type), .if_empty = JSON_AS_NULL,
      .is_there = is_incomplete, .description = "Null unless the response was truncated." },
    { JSON_FIELD_LIST("output", struct response, items, items_len, item_type),
      .description = "Each run of text and each call, in their order." },
    { JSON_FIELD_POINTER(NULL, struct response, request, arguments_type) },
    { JSON_FIELD("store", struct response, is_stored), .description = "Whether it is stored." },
    { JSON_FIELD("warning", struct response, warning), .if_empty = JSON_LEFT_OUT,
      .description = "Why it is not stored, or why its sources may be incomplete." },
    { JSON_FIELD_AS("usage", struct response, usage, usage_type), .if_empty = JSON_AS_NULL,
      .is_there = has_ended, .description = "The tokens that were charged; null until the end." },
    { JSON_FIELD_AS(NULL, struct response, completion, openai_citations_type) },
    { JSON_FIELD_AS(NULL, struct response, completion, openai_ignored_type) },
};
const struct json_type responses_reply_type = { .name = "ModelResponse",
                                                JSON_OBJECT_TYPE(struct response, response_keys) };

/* --- events ----------------------------------------------------------------------------------- */

/* clang-format off */
#define MEMBER(key, member, text) \
    { JSON_FIELD(key, struct response_event, member), .description = (text) }
#define MEMBER_AS(key, member, of, text) \
    { JSON_FIELD_AS(key, struct response_event, member, of), .description = (text) }
#define LOGPROBS(list, len)                                                                \
    { JSON_FIELD_LIST("logprobs", struct response_event, list, len, openai_logprobs_type),   \
      .description = "The probabilities of its tokens, if they were asked for." }
#define EVENT_TYPE(name, ...)                                                              \
    static const struct json_key name##_keys[] = {                                         \
        MEMBER("sequence_number", sequence, "The event's number, from 0."), __VA_ARGS__ }; \
    static const struct json_type name = { JSON_OBJECT_TYPE(struct response_event, name##_keys) }
#define INDEX MEMBER("output_index", index, "The item's position in `output`, from 0.")
#define OF_ITEM INDEX, MEMBER("item_id", item.id, "The item's id.")
#define OF_PART OF_ITEM, { JSON_FIELD_BY("content_index", const_zero) }

EVENT_TYPE(of_response,
           { JSON_FIELD_POINTER("response", struct response_event, response, responses_reply_type),
             .description = "The response so far." });
EVENT_TYPE(of_item, INDEX, MEMBER_AS("item", item, item_type, "The item so far."));
EVENT_TYPE(of_part, OF_PART, MEMBER_AS("part", item.part, part_type, "The message's only part."));
EVENT_TYPE(of_text_delta, OF_PART, MEMBER("delta", delta.text, "The next fragment of the text."),
           LOGPROBS(delta.logprobs, delta.logprobs_len));
EVENT_TYPE(of_text, OF_PART, MEMBER("text", item.part.text, "The whole text."),
           LOGPROBS(item.part.logprobs, item.part.logprobs_len));
EVENT_TYPE(of_refusal_delta, OF_PART, MEMBER("delta", delta.text, "The refusal's text."));
EVENT_TYPE(of_refusal, OF_PART, MEMBER("refusal", item.part.text, "The refusal's text."));
EVENT_TYPE(of_arguments_delta, OF_ITEM,
           MEMBER("delta", delta.text, "The next fragment of the arguments."));
EVENT_TYPE(of_arguments, OF_ITEM,
           MEMBER("name", item.call.name, "The function's name."),
           MEMBER("arguments", item.call.arguments, "Its arguments, as JSON text."));
EVENT_TYPE(of_search, OF_ITEM);
EVENT_TYPE(of_citation, OF_PART, MEMBER("annotation_index", citation, "Its position, from 0."),
           { JSON_FIELD_POINTER("annotation", struct response_event, delta.citations,
                              file_citation_type), .description = "The citation." });
/* clang-format on */

static const struct json_key event_variants[] = {
    [EVENT_CREATED] = { JSON_FIELD_BY("response.created", of_response),
                        .description = "The first event." },
    [EVENT_IN_PROGRESS] = { JSON_FIELD_BY("response.in_progress", of_response),
                            .description = "The second event." },
    [EVENT_ITEM_ADDED] = { JSON_FIELD_BY("response.output_item.added", of_item),
                           .description = "An item begins." },
    [EVENT_PART_ADDED] = { JSON_FIELD_BY("response.content_part.added", of_part),
                           .description = "The text of a message begins." },
    [EVENT_TEXT_DELTA] = { JSON_FIELD_BY("response.output_text.delta", of_text_delta),
                           .description = "The text continues." },
    [EVENT_TEXT_DONE] = { JSON_FIELD_BY("response.output_text.done", of_text),
                          .description = "The text is complete." },
    [EVENT_REFUSAL_DELTA] = { JSON_FIELD_BY("response.refusal.delta", of_refusal_delta),
                              .description = "A refusal stands in the place of the text." },
    [EVENT_REFUSAL_DONE] = { JSON_FIELD_BY("response.refusal.done", of_refusal),
                             .description = "The refusal is complete." },
    [EVENT_PART_DONE] = { JSON_FIELD_BY("response.content_part.done", of_part),
                          .description = "The part with the text is complete." },
    [EVENT_ARGUMENTS_DELTA] = { JSON_FIELD_BY("response.function_call_arguments.delta",
                                              of_arguments_delta),
                                .description = "The arguments of a call continue." },
    [EVENT_ARGUMENTS_DONE] = { JSON_FIELD_BY("response.function_call_arguments.done", of_arguments),
                               .description = "The arguments are complete." },
    [EVENT_SEARCH_BEGUN] = { JSON_FIELD_BY("response.file_search_call.in_progress", of_search),
                             .description = "A search begins." },
    [EVENT_SEARCHING] = { JSON_FIELD_BY("response.file_search_call.searching", of_search),
                          .description = "The search is running. This event follows at once." },
    [EVENT_SEARCHED] = { JSON_FIELD_BY("response.file_search_call.completed", of_search),
                         .description = "The search has ended." },
    [EVENT_CITATION] = { JSON_FIELD_BY("response.output_text.annotation.added", of_citation),
                         .description = "A sentence of the text cites a file." },
    [EVENT_ITEM_DONE] = { JSON_FIELD_BY("response.output_item.done", of_item),
                          .description = "The item is complete." },
    [EVENT_COMPLETED] = { JSON_FIELD_BY("response.completed", of_response),
                          .description = "The last event of a complete response." },
    [EVENT_INCOMPLETE] = { JSON_FIELD_BY("response.incomplete", of_response),
                           .description = "The last event of a truncated response." },
    [EVENT_FAILED] = { JSON_FIELD_BY("response.failed", of_response),
                       .description = "The last event of a failed response." },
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
    struct chat_request chat;   /* of this round */
    struct file_search *search; /* NULL: the response has none */
    size_t searches_len;        /* that have their items */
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
        event.citation = delta.citations == NULL
                             ? 0
                             : (uint64_t)(delta.citations - event.item.part.citations);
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

/* Makes the id of the last item. */
static struct slice new_id(struct response_run *run, const char *prefix)
{
    struct slice id = SLICE_LIT("");
    const enum shoal_err rc = stored_responses_item_id(run->call, prefix, run->response->id,
                                                       run->response->items_len, &id);
    run->rc = run->rc == SHOAL_OK ? rc : run->rc;
    return id;
}

static void close_message(struct response_run *run, const struct chat_event *event)
{
    const struct chat_choice *choice = event->choice;
    const size_t size = sizeof(*choice->logprobs);
    const size_t end = choice->logprobs_len - (event->kind == CHAT_CALL ? event->logprobs_len : 0);
    const struct slice logprobs = keep(run, choice->logprobs, run->logprobs_len * size, end * size);
    run->open->part = (struct response_text){
        .kind = run->open->part.kind,
        .text = keep(run, choice->text.data, run->text_len, choice->text.len),
        .logprobs = (const struct token_logprobs *)(const void *)logprobs.data,
        .logprobs_len = logprobs.len / size,
    };
    run->open->parts_len = 1;
    run->text_len = choice->text.len;
    struct response_text *part = &run->open->part;
    if (run->search != NULL && run->rc == SHOAL_OK) {
        run->rc = file_search_cite(run->search, part->text, &part->citations, &part->citations_len);
    } else if (event->completion->annotations_len > 0 && run->rc == SHOAL_OK) {
        run->rc = file_citations_of(run->call, event->completion, &part->citations,
                                    &part->citations_len);
    }
    for (size_t i = 0; i < part->citations_len; i++) {
        send_event(run, EVENT_CITATION, (struct response_text){ .citations = &part->citations[i] });
    }
    announce(run, choice->is_refusal ? EVENT_REFUSAL_DONE : EVENT_TEXT_DONE);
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
    run->open = &response->items[response->items_len++];
    run->open->id = new_id(run, event->kind == CHAT_CALL ? "fc_" : "msg_");
    if (event->kind == CHAT_CALL) {
        const struct tool_call *call = &event->choice->calls[event->call->index];
        run->open->kind = ITEM_CALL;
        run->open->call = (struct tool_call){ .id = call->id, .name = call->name };
        announce(run, EVENT_ITEM_ADDED);
        return;
    }
    run->open->part.kind = event->choice->is_refusal ? PART_REFUSAL : PART_TEXT;
    run->logprobs_len = event->choice->logprobs_len - event->logprobs_len;
    announce(run, EVENT_ITEM_ADDED);
    announce(run, EVENT_PART_ADDED);
}

static void add_searches(struct response_run *run)
{
    struct response *response = run->response;
    while (run->search != NULL && run->searches_len < run->search->searches_len) {
        run->open = &response->items[response->items_len++];
        *run->open = (struct response_item){ .kind = ITEM_SEARCH,
                                             .id = new_id(run, "fs_"),
                                             .search = run->search->searches[run->searches_len++],
                                             .shows_results = &response->shows_results };
        announce(run, EVENT_ITEM_ADDED);
        announce(run, EVENT_SEARCH_BEGUN);
        announce(run, EVENT_SEARCHING);
        announce(run, EVENT_SEARCHED);
        run->open->status = RESPONSE_COMPLETED;
        announce(run, EVENT_ITEM_DONE);
        run->open = NULL;
    }
}

static void add_call(struct response_run *run, const struct chat_event *event)
{
    const bool is_open = run->open != NULL && run->open->kind == ITEM_CALL;
    const struct slice name = event->choice->calls[event->call->index].name;
    if (run->search != NULL && slice_is(name, RESPONSES_FILE_SEARCH)) {
        if (event->call->index >= run->calls_len) { /* It gets its item when it has run. */
            close_item(run, event);
            run->calls_len = event->call->index + 1;
        }
        return;
    }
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
        if (run->sequence == 0) {
            announce(run, EVENT_CREATED);
            announce(run, EVENT_IN_PROGRESS);
        }
        run->text_len = run->logprobs_len = run->calls_len = 0;
        add_searches(run);
        break;
    case CHAT_TEXT:
        if (run->open == NULL || run->open->kind != ITEM_MESSAGE) {
            open_item(run, event);
        }
        send_event(run, event->choice->is_refusal ? EVENT_REFUSAL_DELTA : EVENT_TEXT_DELTA,
                   (struct response_text){ .text = event->text,
                                           .logprobs = event->logprobs,
                                           .logprobs_len = event->logprobs_len });
        break;
    case CHAT_CALL: add_call(run, event); break;
    case CHAT_CHOICE_ENDS:
        if (run->open == NULL && run->calls_len == 0) { /* It is an empty message. */
            open_item(run, event);
        }
        close_item(run, event);
        break;
    case CHAT_ENDS:
    case CHAT_THOUGHT:
    case CHAT_RELAYED: break;
    }
    return run->rc;
}

/* --- the operation ---------------------------------------------------------------------------- */

/* All rounds share the bound on tokens. */
static enum shoal_err run_chats(struct response_run *run)
{
    struct response *response = run->response;
    const struct chat_completion *c = &response->completion;
    if (run->search != NULL) {
        response->usage = run->search->usage;
    }
    for (bool goes_on = true; goes_on;) {
        enum shoal_err rc = chat_complete(run->call, &run->chat, on_event, run,
                                          &response->completion);
        response->usage.prompt_tokens += c->usage.prompt_tokens;
        response->usage.cached_tokens += c->usage.cached_tokens;
        response->usage.completion_tokens += c->usage.completion_tokens;
        response->usage.total_tokens += c->usage.total_tokens;
        response->usage.cost = c->usage.cost;
        if (rc != SHOAL_OK || run->rc != SHOAL_OK) {
            return rc;
        }
        response->status = is_cut(c->choices) ? RESPONSE_INCOMPLETE : RESPONSE_COMPLETED;
        if (run->search == NULL || is_cut(c->choices)) {
            return SHOAL_OK;
        }
        TRY(file_search_advance(run->search, c->choices, &goes_on));
        add_searches(run);
        if (goes_on && run->chat.max_tokens > 0) {
            goes_on = c->usage.completion_tokens < run->chat.max_tokens;
            run->chat.max_tokens -= goes_on ? (uint32_t)c->usage.completion_tokens : 0;
            response->status = RESPONSE_INCOMPLETE; /* A further round sets it anew. */
        }
    }
    return SHOAL_OK;
}

static enum shoal_err add_sources(struct call *call, const struct provenance *read,
                                  struct response_sources *sources)
{
    static const struct passage listing;
    TRY(response_sources_add(call, sources, call->names[0], read->covers_all ? &listing : NULL));
    for (const struct provenance_entry *e = read->first; e != NULL; e = e->next) {
        const struct passage p = { .id = e->id, .document = e->document, .tenant = e->tenant };
        TRY(response_sources_add(call, sources, call->names[0], &p));
    }
    return SHOAL_OK;
}

static enum shoal_err store(struct call *call, struct response *response)
{
    const struct responses_request *r = response->request;
    SCOPED(buf_release) struct buf plain = buf_make(call->arena->max);
    if (response->completion.provenance != NULL) {
        TRY(add_sources(call, response->completion.provenance, r->sources));
    }
    response->shows_results = false;
    const enum shoal_err rc = json_encode(&responses_reply_type, response, &plain);
    response->shows_results = true;
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    (void)JSON_BUILD(
        &text, KV("takes_default", r->chat.takes_default),
        KV_ARRAY("input", KV_BY(NULL, responses_request_put_input, r)),
        KV_RAW("response", buf_slice(&plain)),
        KV_IF(r->search.stores.len > 0, KV_AS("with_results", response, responses_reply_type)),
        KV_ARRAY("sources", KV_BY(NULL, response_sources_put, r->sources)));
    response->shows_results = r->shows_results;
    TRY(rc);
    TRY(text.failed);
    return stored_responses_put(call, response->id, r->sources, buf_slice(&text));
}

/* A response is stored before its last event, after which the client may continue it. */
static enum shoal_err finish(struct response_run *run)
{
    struct response *response = run->response;
    struct call *call = run->call;
    response->warning = call->warning;
    enum shoal_err rc = response->is_stored ? store(call, response) : SHOAL_OK;
    if (rc != SHOAL_OK && response->request->must_store) {
        return err_prefix(&call->why, rc, "the response could not be stored");
    }
    if (rc != SHOAL_OK) {
        rc = call_warn(call, "the response is not stored: %s", err_why(&call->why, rc));
        response->is_stored = false;
        response->warning = call->warning;
    }
    announce(run, response->status == RESPONSE_COMPLETED ? EVENT_COMPLETED : EVENT_INCOMPLETE);
    return rc;
}

static enum shoal_err run_to_end(struct response_run *run)
{
    TRY(run_chats(run));
    return run->rc == SHOAL_OK ? finish(run) : SHOAL_OK;
}

static enum shoal_err run_response(struct call *call, const void *request, void *reply)
{
    const struct responses_request *r = request;
    const bool searches = r->search.stores.len > 0;
    struct response *response = reply;
    struct response_run run = { .call = call,
                                .response = response,
                                .streams = r->stream || call->wants_events,
                                .chat = r->chat };
    struct file_search search = { .call = call, .request = r, .chat = &run.chat };
    const size_t chats = searches ? FILE_SEARCHES_MAX + 1 : 1;
    *response = (struct response){ .created_s = retention_now_s(call),
                                   .is_stored = r->stores,
                                   .shows_results = r->shows_results,
                                   .request = r };
    response->items = arena_array(call->arena, chats * ITEMS_MAX, sizeof(*response->items));
    TRY_ALLOC(response->items);
    TRY(retention_new_id(call, "resp_", &response->id));
    if (searches) {
        run.search = &search;
        TRY(file_search_begin(&search));
    }
    const enum shoal_err rc = run_to_end(&run);
    if (rc != SHOAL_OK && call->is_streaming) {
        response->status = RESPONSE_FAILED;
        response->is_stored = false;
        response->error = &call->why;
        announce(&run, EVENT_FAILED);
    }
    return rc == SHOAL_OK && run.rc != SHOAL_ECANCELED ? run.rc : rc;
}

const struct handler openai_responses_handler = {
    .summary =
        "Continues a chat in the format of OpenAI's Responses API. It can search vector stores.",
    .request = &responses_request_type,
    .reply = &responses_reply_type,
    .event = &event_type,
    .run = run_response,
    .example = "{\"input\": \"Name a colour.\", \"max_output_tokens\": 16}",
};
