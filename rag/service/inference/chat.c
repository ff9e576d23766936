#include "rag/service/inference/chat.h"

#include "base/scan.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "models/routing/alias_chat.h"
#include "models/tool_calls.h"
#include "rag/parts.h"
#include "rag/service/inference/chat_relay.h"
#include "rag/service/inference/chat_target.h"
#include "rag/service/inference/models.h"
#include "rag/service/inference/questions.h"
#include "server/service/request.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#define SHOWN_NAME_MAX 64 /* bytes of an argument in a message */
#define AMENDED_TRIES_MAX 8
#define ANSWER_BYTES_MAX (16U << 20)
/* This applies where only a temperature is given. OpenAI's default is 1, at which a small model
 * draws so many unlikely words that it talks nonsense. */
#define TOP_P_DEFAULT 0.9F

struct chat_run {
    struct call *call;
    struct model_router *models; /* the view in which the model was found */
    const struct chat_request *request;
    chat_event_fn *on_event;
    void *arg;
    struct chat_completion *out;
    enum shoal_err rc; /* of keeping a piece and passing it on */
    bool is_unheard;   /* The client has stopped listening to the stream. */
    struct provider_terms terms;
    struct errbuf refusal; /* The terms may point to it. */
    struct chat_relay relay;

    /* The choice that is being written points into these until it ends. */
    struct chat_choice *choice;
    bool has_begun;
    struct buf text;
    struct buf thought;
    struct buf logprobs; /* an array of struct token_logprobs */
    size_t logprobs_told;
    struct tool_calls calls;
};

static void release_run(struct chat_run *run)
{
    chat_relay_release(&run->relay);
    buf_release(&run->thought);
    buf_release(&run->text);
    buf_release(&run->logprobs);
}
SCOPE_VALUE(struct chat_run, release_run);

static bool demands_form(const struct chat_request *r)
{
    return r->format != OUTPUT_TEXT || r->tools.choice > TOOL_CHOICE_NONE;
}

/* --- collecting an answer --------------------------------------------------------------------- */

/* Like the other functions of this part, it returns false if the answer is to stop. */
static bool check(struct chat_run *run, enum shoal_err rc)
{
    run->rc = run->rc == SHOAL_OK ? rc : run->rc;
    return run->rc == SHOAL_OK;
}

static bool keep(struct chat_run *run, struct slice *text)
{
    text->data = arena_strndup(run->call->arena, text->len > 0 ? text->data : "", text->len);
    return check(run, text->data == NULL ? SHOAL_ENOMEM : SHOAL_OK);
}

static bool tell(struct chat_run *run, struct chat_event event)
{
    if (run->on_event == NULL || run->rc != SHOAL_OK) {
        return run->rc == SHOAL_OK;
    }
    if (!run->has_begun && !run->relay.has_begun) {
        run->has_begun = true;
        if (!tell(run, (struct chat_event){ .kind = CHAT_CHOICE_BEGINS })) {
            return false;
        }
    }
    event.completion = run->out;
    event.choice = run->choice;
    if (event.kind != CHAT_CHOICE_BEGINS && run->logprobs_told < run->choice->logprobs_len) {
        event.logprobs = run->choice->logprobs + run->logprobs_told;
        event.logprobs_len = run->choice->logprobs_len - run->logprobs_told;
        run->logprobs_told = run->choice->logprobs_len;
    }
    run->rc = run->on_event(run->call, &event, run->arg);
    run->is_unheard = run->rc == SHOAL_ECANCELED && run->call->is_streaming;
    return run->rc == SHOAL_OK;
}

static bool add_text(void *arg, struct slice text)
{
    struct chat_run *run = arg;
    if (text.len == 0 || run->relay.has_begun || !check(run, buf_append_slice(&run->text, text))) {
        return run->rc == SHOAL_OK;
    }
    run->choice->text = buf_slice(&run->text);
    return tell(run, (struct chat_event){ .kind = CHAT_TEXT, .text = text });
}

static bool add_written(void *arg, struct slice text)
{
    struct chat_run *run = arg;
    return add_text(run, run->request->abstention.len > 0 ? SLICE_LIT("") : text);
}

static bool add_extra(void *arg, enum generate_extra kind, struct slice text)
{
    struct chat_run *run = arg;
    struct slice chunk;
    if (kind == GENERATE_THOUGHT) {
        return check(run, buf_append_slice(&run->thought, text)) &&
               tell(run, (struct chat_event){ .kind = CHAT_THOUGHT, .thought = text });
    }
    return check(run, chat_relay_take(&run->relay, text, &chunk)) &&
           (chunk.len == 0 ||
            tell(run, (struct chat_event){ .kind = CHAT_RELAYED, .relayed = chunk }));
}

static bool add_call(void *arg, const struct tool_call_delta *delta)
{
    struct chat_run *run = arg;
    const size_t len = run->choice->calls_len;
    if (run->relay.has_begun) {
        return run->rc == SHOAL_OK;
    }
    const enum shoal_err rc = tool_calls_add(&run->calls, delta, run->call->arena);
    if (rc == SHOAL_EPROTO) {
        return check(run, err_set(&run->call->why, SHOAL_EPROTO,
                                  "the model went on with tool call %" PRIu32 " after %zu calls",
                                  delta->index, len));
    }
    run->choice->calls = run->calls.list;
    run->choice->calls_len = run->calls.len;
    return check(run, rc) && tell(run, (struct chat_event){ .kind = CHAT_CALL, .call = delta });
}

static bool add_logprobs(void *arg, const struct token_logprobs *token)
{
    struct chat_run *run = arg;
    struct token_logprob *top = arena_array(run->call->arena, token->top_len, sizeof(*top));
    struct token_logprobs kept = { .chosen = token->chosen, .top = top, .top_len = token->top_len };
    if (top == NULL) {
        return check(run, SHOAL_ENOMEM);
    }
    for (size_t i = 0; i < token->top_len; i++) {
        top[i] = token->top[i];
        (void)keep(run, &top[i].bytes);
    }
    if (!keep(run, &kept.chosen.bytes) ||
        !check(run, buf_append(&run->logprobs, &kept, sizeof(kept)))) {
        return false;
    }
    run->choice->logprobs = (const struct token_logprobs *)(const void *)run->logprobs.data;
    run->choice->logprobs_len++;
    return true;
}

static void begin_choice(struct chat_run *run)
{
    const uint32_t index = (uint32_t)run->out->choices_len++;
    run->choice = &run->out->choices[index];
    *run->choice = (struct chat_choice){ .index = index,
                                         .has_logprobs = run->request->wants_logprobs };
    run->has_begun = false;
    run->logprobs_told = run->calls.len = 0;
    buf_reset(&run->text);
    buf_reset(&run->thought);
    buf_reset(&run->logprobs);
}

static bool end_choice(struct chat_run *run, enum chat_finish finish)
{
    struct slice logprobs = buf_slice(&run->logprobs);
    run->choice->thought = buf_slice(&run->thought);
    if (!keep(run, &run->choice->text) || !keep(run, &run->choice->thought) ||
        !keep(run, &logprobs)) {
        return false;
    }
    run->choice->logprobs = (const struct token_logprobs *)(const void *)logprobs.data;
    run->choice->finish = finish;
    return tell(run, (struct chat_event){ .kind = CHAT_CHOICE_ENDS });
}

static void end_by_abstaining(struct chat_run *run)
{
    const struct chat_request *r = run->request;
    run->choice->is_refusal = demands_form(r);
    run->choice->logprobs_len = 0;
    (void)add_text(run, r->abstention);
    (void)end_choice(run, CHAT_STOPPED);
}

void chat_usage_add(struct chat_usage *usage, const struct generate_stats *stats)
{
    usage->prompt_tokens += stats->prompt_tokens;
    usage->cached_tokens += stats->cached_tokens;
    usage->completion_tokens += stats->generated_tokens;
    usage->total_tokens += stats->prompt_tokens + stats->generated_tokens;
}

static void count(struct chat_run *run, const struct generate_stats *stats)
{
    struct chat_completion *out = run->out;
    const uint64_t first_ns = stats->first_token_ns < stats->total_ns ? stats->first_token_ns
                                                                      : stats->total_ns;
    chat_usage_add(&out->usage, stats);
    out->usage.cost = run->call->ctx.used->money;
    out->prompt_ns += first_ns;
    out->generation_ns += stats->total_ns - first_ns;
}

/* --- by a language model ---------------------------------------------------------------------- */

static bool is_gone(void *arg)
{
    struct chat_run *run = arg;
    if (run->rc == SHOAL_OK && call_is_abandoned(run->call)) {
        run->rc = err_set(&run->call->why, SHOAL_ECANCELED, "the client has gone");
    }
    return run->rc != SHOAL_OK;
}

static uint32_t answers_each(const struct chat_request *r)
{
    return r->n > 0 ? r->n : 1;
}

static size_t answers_len(const struct chat_request *r)
{
    return answers_each(r) * (r->prompts_len > 0 ? r->prompts_len : 1);
}

static struct generator_request model_request(struct call *call, const struct chat_request *r)
{
    return (struct generator_request){
        .messages = r->messages,
        .messages_len = r->messages_len,
        .tools = r->tools,
        .format = r->format,
        .schema = r->schema,
        .tenant = call_tenant_key(call),
        .stops = r->stops,
        .stops_len = r->stops_len,
        .temperature = r->has_temperature ? r->temperature : -1,
        .top_p = r->top_p == 0 && r->has_temperature ? TOP_P_DEFAULT : r->top_p,
        .top_k = r->top_k,
        .seed = r->has_seed ? r->seed
                            : (uint32_t)rand_below(gateway_rand(call->gateway), UINT32_MAX),
        .sampling = r->sampling,
        .wants_logprobs = r->wants_logprobs,
        .top_logprobs = r->top_logprobs,
    };
}

static enum chat_finish finish_of(const struct generate_stats *stats)
{
    if (strcmp(stats->finish, "tool_calls") == 0) {
        return CHAT_CALLED_TOOLS;
    }
    if (strcmp(stats->finish, "content_filter") == 0) {
        return CHAT_FILTERED;
    }
    return strcmp(stats->finish, "stop") == 0 ? CHAT_STOPPED : CHAT_CUT;
}

/* The body is printed only where a provider could get it. */
static enum shoal_err complete_terms(struct chat_run *run)
{
    const struct chat_request *r = run->request;
    struct provider_terms *t = &run->terms;
    struct json_reader keeper = { .arena = run->call->arena };
    t->is_clients = true;
    t->has_max_tokens = r->max_tokens > 0;
    t->has_top_p = r->top_p > 0;
    t->has_seed = r->has_seed;
    if (r->sent == NULL || (!r->is_verbatim && t->worker_refusal == NULL) ||
        !model_router_provider_may_have(run->models, MODEL_GENERATOR, SLICE_LIT(""))) {
        return SHOAL_OK;
    }
    t->prompt_bytes = provider_terms_prompt_bytes(*r->sent);
    t->answers = r->is_verbatim ? (uint32_t)answers_len(r) : 1;
    return r->is_verbatim ? json_keep(&keeper, *r->sent, &t->body) : SHOAL_OK;
}

/* A request that only a provider can serve was written for it, and so gets its refusal. */
static bool amends(struct chat_run *run)
{
    return run->terms.body.len > 0 && run->terms.worker_refusal == NULL && !run->relay.has_begun &&
           chat_relay_amend(&run->relay, &run->call->why, run->call->arena, &run->terms.body) ==
               SHOAL_OK;
}

/* A provider writes all answers to a verbatim request at once, and a worker one after the other. */
static enum shoal_err write_answers(struct chat_run *run, struct alias_plan *plan,
                                    struct generator_request *chat, struct generate_stats *stats)
{
    struct call *call = run->call;
    const struct chat_request *r = run->request;
    const struct generate_listener listener = { .piece = add_written,
                                                .call = add_call,
                                                .logprobs = add_logprobs,
                                                .extra = add_extra,
                                                .is_gone = is_gone,
                                                .arg = run };
    for (uint32_t i = 0; i < answers_len(r) && run->rc == SHOAL_OK; i++, chat->seed++) {
        begin_choice(run);
        if (r->prompts_len > 0) {
            chat->prompt = r->prompts[i / answers_each(r)];
            run->choice->prompt = chat->prompt;
        }
        enum shoal_err rc = SHOAL_OK;
        unsigned tries = 0;
        do {
            err_clear(&call->why);
            rc = alias_chat(run->models, &call->ctx, plan, chat, &listener, stats, &call->why);
        } while (rc == SHOAL_EINVAL && ++tries < AMENDED_TRIES_MAX && amends(run));
        plan->len = plan->at + 1; /* The reply names one model, so that one writes all answers. */
        count(run, stats);
        if (rc != SHOAL_OK || run->relay.has_begun) {
            return rc;
        }
        if (stats->is_at_provider && slice_is(run->out->ignored, "reasoning") &&
            run->terms.effort.len > 0) {
            run->out->ignored = (struct slice){ NULL, 0 };
        }
        if (r->abstention.len > 0 && run->choice->calls_len == 0) {
            end_by_abstaining(run);
        } else {
            (void)end_choice(run, finish_of(stats));
        }
        run->terms.body = SLICE_LIT(""); /* A provider that takes over writes one answer too. */
        run->terms.answers = 1;
    }
    return SHOAL_OK;
}

/* The tokens of all answers are reserved at once, so that no limit refuses the second answer after
 * the first was paid. A budget that has fewer is shared evenly. */
static enum shoal_err answer_by_model(struct chat_run *run, const char **model)
{
    struct call *call = run->call;
    const struct chat_request *r = run->request;
    const uint32_t len = (uint32_t)answers_len(r);
    const uint32_t wanted = r->max_tokens > 0 ? r->max_tokens : GENERATOR_TOKENS_DEFAULT;
    struct generator_request chat = model_request(call, r);
    struct generate_stats *stats = arena_array(call->arena, 1, sizeof(*stats));
    uint32_t granted = 0;
    struct alias_plan plan;
    TRY_ALLOC(stats);
    if (r->abstention.len > 0 && r->tools.len == 0) {
        begin_choice(run);
        end_by_abstaining(run);
        return SHOAL_OK;
    }
    TRY(alias_plan_make(run->models, MODEL_GENERATOR, slice_from_str(*model), &plan, &call->why));
    if (run->terms.worker_refusal != NULL && plan.len == 1 &&
        !model_router_provider_may_have(run->models, MODEL_GENERATOR,
                                        slice_from_str(plan.targets[0].model))) {
        return err_pass(&call->why, run->terms.worker_refusal);
    }
    TRY(complete_terms(run));
    TRY(call_reserve_tokens(call, wanted * len, &granted));
    chat.max_tokens = granted >= len ? granted / len : 1;
    chat.terms = &run->terms;
    run->out->place = stats->place;
    if (plan.alias[0] != '\0' || plan.len > 1 || (*model)[0] == '\0') {
        *model = stats->model;
    }
    const enum shoal_err rc = write_answers(run, &plan, &chat, stats);
    call_settle_tokens(call, run->out->usage.completion_tokens);
    return rc;
}

/* --- from documents --------------------------------------------------------------------------- */

#define GROUND_TOKENS_MAX 4000
#define NOT_CHECKED "(This was not checked against the documents.)"
#define SOURCES_HEADING "\n\nSources:\n\n"

static void put_place(const struct passage *p, struct buf *out)
{
    (void)buf_append_slice(out, p->document.len > 0 ? p->document : p->title);
    if (p->page > 0) {
        (void)buf_printf(out, ", page %" PRIu64 "%s", p->page, p->is_ocr ? " (OCR)" : "");
    }
    (void)buf_append_str(out, p->section.len > 0 ? ": " : "");
    (void)buf_append_slice(out, p->section);
}

/* Chat programs show only the text, so it ends with a line for each citation, such as "[1]
 * rules.pdf, page 3: Opening hours", and with the sources. */
static bool add_places(struct chat_run *run, const struct answer *a)
{
    const char *gap = SOURCES_HEADING;
    SCOPED(buf_release) struct buf places = buf_make(ANSWER_BYTES_MAX);
    for (const struct passage *p = a->citations; p < a->citations + a->citations_len; p++) {
        if (!p->is_uncited) {
            (void)buf_printf(&places, "\n\n[%" PRIu64 "] ", p->number);
            put_place(p, &places);
        }
    }
    for (const struct passage *p = a->sources; p < a->sources + a->sources_len; p++) {
        if (answer_source_adds(a, p)) {
            (void)buf_append_str(&places, gap);
            gap = "\n\n";
            put_place(p, &places);
            for (struct text_lines l = lines_of(p->quote); lines_next(&l);) {
                (void)buf_printf(&places, "\n> %.*s", (int)l.line.len, l.line.data);
            }
        }
    }
    return check(run, places.failed) && (places.len == 0 || add_text(run, buf_slice(&places)));
}

/* Copies a conversation without the sources of its answers, which are no part of its topic.
 * Returns NULL if there is no memory. */
static struct chat_message *without_sources(const struct chat_request *r, struct arena *arena)
{
    struct chat_message *all = arena_array(arena, r->messages_len + 1, sizeof(*all));
    for (size_t i = 0; all != NULL && i < r->messages_len; i++) {
        const struct slice text = r->messages[i].content;
        const char *at = text.len > 0 && slice_is(r->messages[i].role, "assistant")
                             ? memmem(text.data, text.len, SOURCES_HEADING, strlen(SOURCES_HEADING))
                             : NULL;
        all[i] = r->messages[i];
        all[i].content.len = at == NULL ? text.len : (size_t)(at - text.data);
    }
    return all;
}

/* A chat does not show the passages, and an error is also the result of service_ask. */
static bool on_answer_event(void *run, const struct answer_event *event)
{
    if (event->kind == ANSWER_CITATIONS) {
        return event->answer->is_bare || add_places(run, event->answer);
    }
    return event->kind != ANSWER_TOKEN || add_text(run, event->token);
}

/* Returns the argument that asks for an answer of another form than documents give, or NULL. */
static const char *beyond_documents(const struct chat_request *r)
{
    return r->prompts_len > 0  ? "a prompt without a chat"
           : r->wants_logprobs ? "logprobs"
           : r->n > 1          ? "n other than 1"
                               : NULL;
}

/* Returns an argument that an answer from documents may go without, or NULL. Chat programs offer
 * their tools to every model, and leave it to the model whether it calls one. */
static const char *unused_by_documents(const struct chat_request *r)
{
    return r->tools.len > 0                     ? "tools"
           : r->stops_len > 0                   ? "stop"
           : r->sampling.biases_len > 0         ? "logit_bias"
           : r->sampling.frequency_penalty != 0 ? "frequency_penalty"
           : r->sampling.presence_penalty != 0  ? "presence_penalty"
           : r->sampling.repeat_penalty != 0    ? "repeat_penalty"
           : r->sampling.min_p != 0             ? "min_p"
                                                : NULL;
}

static const struct json_key collection_keys[] = {
    { REQUEST_FILTER("filter", struct ask_request, filter) },
    { GIVEN_QUERY_KEY(struct ask_request, tuning.vector) },
    { ASK_TEXT_KEY(struct ask_request, text) },
};

static enum shoal_err read_collection_keys(const struct chat_run *run, struct ask_request *out)
{
    const struct json_value *sent = run->request->sent;
    struct json_reader r = { run->call->arena, &run->call->why, .manner = JSON_OF_SETTINGS };
    return sent == NULL ? SHOAL_OK : JSON_READ(&r, *sent, collection_keys, out);
}

enum shoal_err chat_refuse_unknown(const struct chat_request *r, struct errbuf *why)
{
    return r->unknown.len == 0
               ? SHOAL_OK
               : err_refuse(why,
                            "%.*s: unknown argument, so documents do not answer; a collection "
                            "takes `filter`, and file_search `filters` in its tool",
                            (int)utf8_cut(r->unknown, SHOWN_NAME_MAX), r->unknown.data);
}

/* A model has no use for those keys. */
static void ignore_collection_keys(const struct chat_request *r, struct slice *ignored)
{
    struct json_value v;
    for (size_t i = 0; i < sizeof(collection_keys) / sizeof(*collection_keys); i++) {
        const char *name = collection_keys[i].name;
        if (ignored->data == NULL && r->sent != NULL && json_given(*r->sent, name, &v)) {
            *ignored = slice_from_str(name);
        }
    }
}

/* A form leaves a model no way to say that it does not know. So the question is first asked for
 * prose, without the system's messages, which describe the form. */
static enum shoal_err find_abstention(struct chat_run *run, struct ask_request question,
                                      struct slice *out)
{
    struct answer *a = arena_alloc(run->call->arena, sizeof(*a));
    TRY_ALLOC(a);
    question.messages_len = 0;
    question.max_tokens = 0;
    question.text = ASK_TEXT_BARE;
    TRY(service_ask(run->call, &question, NULL, NULL, a));
    count(run, &a->generation);
    *out = a->abstained ? a->text : SLICE_LIT("");
    return SHOAL_OK;
}

/* JSON and calls of tools are for a program, and have no sentences to check. So the collection's
 * language model gets the request itself, with passages before the question. A capable model is
 * trusted to notice that they lack the answer, and a tool's result may have it instead. */
static enum shoal_err answer_in_form(struct chat_run *run, const struct ask_request *question,
                                     struct chat_message *messages)
{
    static const struct slice unchecked = { NOT_CHECKED, sizeof(NOT_CHECKED) - 1 };
    struct call *call = run->call;
    struct chat_completion *out = run->out;
    struct chat_request *r = arena_alloc(call->arena, sizeof(*r));
    struct provenance *provenance = arena_array(call->arena, 1, sizeof(*provenance));
    SCOPED(json_free) struct json_doc *doc = NULL;
    const struct passages *read = NULL;
    struct served_model model;
    TRY_ALLOC(r);
    TRY_ALLOC(provenance);
    run->models = model_router_for(gateway_model_router(call->gateway), &call->ctx,
                                   call->collection);
    TRY(alias_plan_find(run->models, SLICE_LIT(""), &model, &call->why));
    const bool is_short = model.context > 0 && model.context / 4 < GROUND_TOKENS_MAX;
    TRY(service_ground(call, question, is_short ? model.context / 4 : GROUND_TOKENS_MAX,
                       &messages[question->history_len].content, &read));
    provenance_add_passages(provenance, read->list, read->len, call->arena);
    *r = *run->request;
    r->messages = messages;
    r->is_verbatim = false;
    const bool rests_on_documents = question->history_len + 1 == r->messages_len;
    if (rests_on_documents && read->len == 0) {
        r->abstention = SLICE_LIT(ASK_ABSTAIN_TEXT);
    } else if (rests_on_documents && served_model_way(&model) != MODEL_WAY_TOOLS) {
        TRY(find_abstention(run, *question, &r->abstention));
    }
    r->tools.len = r->abstention.len > 0 ? 0 : r->tools.len;
    run->request = r;
    out->provenance = provenance;
    out->citations = read->list;
    out->citations_len = read->len;
    out->notes = &unchecked;
    out->notes_len = r->abstention.len == 0;
    out->cause = call->warning;
    out->generator = "";
    TRY(answer_by_model(run, &out->generator));
    const bool is_broken = run->rc == SHOAL_OK && r->format != OUTPUT_TEXT &&
                           !out->choices->is_refusal && out->choices->finish == CHAT_STOPPED &&
                           out->choices->calls_len == 0 &&
                           json_parse(out->choices->text, &doc, NULL) == SHOAL_EPARSE;
    return is_broken ? err_set(&call->why, SHOAL_EPROTO, "the language model has written no JSON")
                     : SHOAL_OK;
}

/* The user's last message is the question. */
static enum shoal_err answer_from_documents(struct chat_run *run)
{
    const struct chat_request *r = run->request;
    struct chat_completion *out = run->out;
    struct chat_message *messages = without_sources(r, run->call->arena);
    struct ask_request question = {
        .history = messages,
        .is_for_users = true,
        .messages_len = r->messages_len,
        .limit = PASSAGES_DEFAULT,
        .max_tokens = r->max_tokens,
        .temperature = r->temperature,
        .seed = r->seed,
    };
    if (run->terms.worker_refusal != NULL) {
        return err_pass(&run->call->why, run->terms.worker_refusal);
    }
    if (beyond_documents(r) != NULL) {
        return err_set(&run->call->why, SHOAL_EUNSUPPORTED,
                       "%s with the collection `%s` as the model; name a language model",
                       beyond_documents(r), out->model);
    }
    TRY(chat_refuse_unknown(r, &run->call->why));
    TRY(read_collection_keys(run, &question));
    TRY_ALLOC(messages);
    for (size_t i = 0; i < r->messages_len; i++) {
        if (slice_is(r->messages[i].role, "user")) {
            question.history_len = i;
            question.question = r->messages[i].content;
        }
    }
    if (demands_form(r)) {
        return answer_in_form(run, &question, messages);
    }
    if (out->ignored.data == NULL && unused_by_documents(r) != NULL) {
        out->ignored = slice_from_str(unused_by_documents(r));
    }
    struct answer *a = arena_alloc(run->call->arena, sizeof(*a));
    begin_choice(run);
    TRY_ALLOC(a);
    TRY(service_ask(run->call, &question, on_answer_event, run, a));
    count(run, &a->generation);
    out->usage.cost = a->cost;
    if (out->ignored.data == NULL && a->step != ANSWER_STEP_WRITE && !a->abstained &&
        slice_is(r->messages[0].role, "system")) {
        out->ignored = SLICE_LIT("system");
    }
    out->generator = a->generation.model;
    out->place = a->generation.place;
    out->citations = a->citations;
    out->provenance = &a->provenance;
    out->citations_len = a->citations_len;
    out->sources = a->sources;
    out->sources_len = a->sources_len;
    out->annotations = a->annotations;
    out->annotations_len = a->annotations_len;
    out->notes = a->notes;
    out->notes_len = a->notes_len;
    out->cause = a->cause;
    (void)end_choice(run, strcmp(a->finish, "length") == 0 ? CHAT_CUT : CHAT_STOPPED);
    return SHOAL_OK;
}

/* --- the operation ---------------------------------------------------------------------------- */

static enum shoal_err check_arguments(const struct chat_request *r, struct errbuf *why)
{
    if (r->tools.choice > TOOL_CHOICE_NONE && r->tools.len == 0) {
        return err_set(why, SHOAL_EINVAL, "tool_choice: asks for a call, but there are no tools");
    }
    if (r->top_logprobs > 0 && !r->wants_logprobs) {
        return err_set(why, SHOAL_EINVAL, "top_logprobs: needs \"logprobs\": true");
    }
    return SHOAL_OK;
}

/* What only a worker refuses is noted in the terms, and is an error at once without providers. */
static enum shoal_err check_request(struct chat_run *run)
{
    const struct chat_request *r = run->request;
    struct errbuf *why = &run->call->why;
    if (r->messages_len == 0 && r->prompts_len == 0 && r->terms.worker_refusal == NULL) {
        return err_set(why, SHOAL_EINVAL, "messages: missing");
    }
    if (answers_len(r) > CHAT_CHOICES_MAX) {
        return err_set(why, SHOAL_EVALIDATION, "n: %zu answers in one request; ask for at most %d",
                       answers_len(r), CHAT_CHOICES_MAX);
    }
    if (check_arguments(r, &run->refusal) != SHOAL_OK && !r->is_verbatim) {
        return err_pass(why, &run->refusal);
    }
    if (r->messages_len > GENERATOR_MESSAGES_MAX) {
        (void)err_set(&run->refusal, SHOAL_ETOOBIG,
                      "messages: %zu of them; a model is given %d at most", r->messages_len,
                      GENERATOR_MESSAGES_MAX);
    }
    if (run->terms.worker_refusal == NULL && run->refusal.code != SHOAL_OK) {
        run->terms.worker_refusal = &run->refusal;
    }
    return run->terms.worker_refusal == NULL ||
                   model_router_provider_may_have(models_router(run->call), MODEL_GENERATOR,
                                                  SLICE_LIT(""))
               ? SHOAL_OK
               : err_pass(why, run->terms.worker_refusal);
}

static void end_chat(struct chat_run *run)
{
    struct chat_event end = { .kind = CHAT_ENDS };
    if (run->relay.has_begun && run->rc == SHOAL_OK) {
        (void)check(run, chat_relay_end(&run->relay, run->call->arena,
                                        run->relay.streams ? &end.relayed : &run->out->relayed));
        if (end.relayed.len == 0) {
            return;
        }
    }
    (void)tell(run, end);
}

enum shoal_err chat_complete(struct call *call, const struct chat_request *request,
                             chat_event_fn *on_event, void *arg, struct chat_completion *out)
{
    SCOPED(release_run)
    struct chat_run run = {
        .call = call,
        .request = request,
        .on_event = on_event,
        .arg = arg,
        .out = out,
        .terms = request->terms,
        .relay = { .completion = out,
                   .is_completion = request->terms.is_completion,
                   .streams = on_event != NULL },
        .text = buf_make(ANSWER_BYTES_MAX),
        .thought = buf_make(ANSWER_BYTES_MAX),
        .logprobs = buf_make(CHAT_TOKENS_MAX * sizeof(struct token_logprobs)),
    };
    struct chat_target target;
    chat_relay_init(&run.relay);
    *out = (struct chat_completion){ .id = rand_u64(gateway_rand(call->gateway)),
                                     .created_s = call_now_s(call),
                                     .ignored = request->ignored };
    TRY(check_request(&run));
    out->choices = arena_array(call->arena, answers_len(request), sizeof(*out->choices));
    TRY_ALLOC(out->choices);
    TRY(chat_target_find(call, request, &target));
    assert(target.name != NULL);
    out->model = target.name;
    run.models = target.models;
    if (call->collection == NULL) {
        ignore_collection_keys(request, &out->ignored);
    }
    TRY(call->collection != NULL ? answer_from_documents(&run)
                                 : answer_by_model(&run, &out->model));
    end_chat(&run);
    return run.is_unheard ? SHOAL_OK : run.rc;
}
