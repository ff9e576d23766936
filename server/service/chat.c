#include "server/service/chat.h"

#include "server/models/metered.h"
#include "server/service/models.h"
#include "server/service/questions.h"

#include <inttypes.h>
#include <stdio.h>

#define ANSWER_BYTES_MAX (16u << 20)
/* This applies where only a temperature is given. OpenAI's default is 1, at which a small model
 * draws so many unlikely words that it talks nonsense. */
#define TOP_P_DEFAULT 0.9f

struct chat_run {
    struct call *call;
    const struct chat_request *request;
    bool streams;
    struct chat_completion head; /* what the reply and all events have */
    struct chat_usage *usage;
    struct chat_completion end; /* `head` with the finish and the citations */
    struct buf text;            /* of a reply that is not streamed */
    enum shoal_err rc;          /* of passing the text on */
};

/* --- the reply -------------------------------------------------------------------------------- */

/* Returns false if the answer is to stop. A client that no longer listens is no failure. */
static bool emit(struct chat_run *run, const struct chat_completion *event)
{
    const enum shoal_err rc = call_emit(run->call, event);
    run->rc = rc == SHOAL_ECANCELED && run->call->is_streaming ? SHOAL_OK : rc;
    return rc == SHOAL_OK;
}

static bool begin_stream(struct chat_run *run)
{
    struct chat_completion event = run->head;
    event.choice = (struct chat_choice){ .role = "assistant", .text = SLICE_LIT("") };
    event.ignored = run->request->ignored;
    return run->call->is_streaming || emit(run, &event);
}

static bool add_text(void *arg, struct slice text)
{
    struct chat_run *run = arg;
    if (!run->streams) {
        run->rc = buf_append_slice(&run->text, text);
        return run->rc == SHOAL_OK;
    }
    struct chat_completion event = run->head;
    event.choice.text = text.data != NULL ? text : SLICE_LIT("");
    return begin_stream(run) && emit(run, &event);
}

static enum shoal_err end_stream(struct chat_run *run)
{
    struct chat_completion event = run->head;
    event.choices_len = 0;
    event.usage = run->usage;
    if (begin_stream(run) && emit(run, &run->end) && run->request->include_usage) {
        (void)emit(run, &event);
    }
    return run->rc;
}

static void set_end(struct chat_run *run, bool is_cut, const struct generate_stats *stats)
{
    run->end.choice.finish = is_cut ? "length" : "stop";
    *run->usage = (struct chat_usage){ stats->prompt_tokens, stats->generated_tokens,
                                       stats->prompt_tokens + stats->generated_tokens };
}

/* --- by a language model ---------------------------------------------------------------------- */

static bool is_gone(void *arg)
{
    struct chat_run *run = arg;
    if (call_is_abandoned(run->call)) {
        run->rc = err_set(&run->call->why, SHOAL_ECANCELED, "the client has gone");
    }
    return run->rc != SHOAL_OK;
}

static enum shoal_err answer_by_model(struct chat_run *run)
{
    struct call *call = run->call;
    const struct chat_request *r = run->request;
    const struct generate_listener listener = { .piece = add_text, .is_gone = is_gone, .arg = run };
    struct generate_stats stats = { 0 };
    struct generator_request chat = {
        .messages = r->messages,
        .messages_len = r->messages_len,
        .stops = r->stops,
        .stops_len = r->stops_len,
        .temperature = r->has_temperature ? r->temperature : -1,
        .top_p = r->top_p == 0 && r->has_temperature ? TOP_P_DEFAULT : r->top_p,
        .top_k = r->top_k,
        .seed = r->has_seed ? r->seed
                            : (uint32_t)rand_below(gateway_rand(call->gateway), UINT32_MAX),
    };
    enum shoal_err rc = call_reserve_tokens(
        call, r->max_tokens > 0 ? r->max_tokens : GENERATOR_TOKENS_DEFAULT, &chat.max_tokens);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = metered_chat(gateway_model_router(call->gateway), &call->ctx,
                      slice_from_str(run->head.model), &chat, &listener, &stats, &call->why);
    call_settle_tokens(call, stats.generated_tokens);
    set_end(run, strcmp(stats.finish, "stop") != 0, &stats);
    return rc;
}

/* --- from documents --------------------------------------------------------------------------- */

/* Chat programs show only the text, so it ends with a line for each citation, such as "[1]
 * rules.pdf, page 3: Opening hours". */
static bool add_places(struct chat_run *run, const struct answer *a)
{
    struct buf places;
    buf_init(&places, ANSWER_BYTES_MAX);
    for (const struct passage *p = a->citations; p < a->citations + a->citations_len; p++) {
        (void)buf_printf(&places, "\n\n[%" PRIu64 "] ", p->number);
        (void)buf_append_slice(&places, p->document);
        if (p->page > 0) {
            (void)buf_printf(&places, ", page %" PRIu64, p->page);
        }
        if (p->section.len > 0) {
            (void)buf_append_str(&places, ": ");
            (void)buf_append_slice(&places, p->section);
        }
    }
    run->rc = places.failed;
    const bool goes_on = run->rc == SHOAL_OK && add_text(run, buf_slice(&places));
    buf_release(&places);
    return goes_on;
}

/* A chat does not show the passages, and an error is also the result of service_ask. */
static bool on_answer_event(void *run, const struct answer_event *event)
{
    if (event->kind == ANSWER_CITATIONS && event->answer->citations_len > 0) {
        return add_places(run, event->answer);
    }
    return event->kind != ANSWER_TOKEN || add_text(run, event->token);
}

/* The user's last message is the question. A bound on tokens counts only where it is below the
 * default of a chat; otherwise the prompt decides. */
static enum shoal_err answer_from_documents(struct chat_run *run)
{
    const struct chat_request *r = run->request;
    struct ask_request question = {
        .limit = PASSAGES_DEFAULT,
        .max_tokens = r->max_tokens < GENERATOR_TOKENS_DEFAULT ? r->max_tokens : 0,
        .temperature = r->temperature,
        .seed = r->seed,
    };
    for (size_t i = 0; i < r->messages_len; i++) {
        if (slice_is(r->messages[i].role, "user")) {
            question.earlier = question.question;
            question.question = r->messages[i].content;
        }
    }
    struct answer *a = arena_alloc(run->call->arena, sizeof(*a));
    const enum shoal_err rc = a == NULL
                                  ? SHOAL_ENOMEM
                                  : service_ask(run->call, &question, on_answer_event, run, a);
    if (rc == SHOAL_OK) {
        set_end(run, strcmp(a->finish, "length") == 0, &a->generation);
        run->end.citations = a->citations;
        run->end.citations_len = a->citations_len;
    }
    return rc;
}

/* --- the operation ---------------------------------------------------------------------------- */

/* A name that no language model has may be that of a collection, which the call then holds. */
static enum shoal_err choose(struct call *call, struct slice name, const char **out)
{
    struct served_model *model = arena_alloc(call->arena, sizeof(*model));
    if (model == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = models_choose(call, MODEL_GENERATOR, name, model);
    *out = model->name;
    if (rc == SHOAL_OK || name.len == 0 ||
        caller_collection(call->caller, call->gateway, name, &call->collection, NULL) != SHOAL_OK) {
        return rc;
    }
    *out = call->collection->name;
    return SHOAL_OK;
}

enum shoal_err chat_complete(struct call *call, const struct chat_request *request,
                             struct chat_completion *out)
{
    struct chat_run run = { .call = call,
                            .request = request,
                            .streams = request->stream || call->wants_events,
                            .head = { .include_usage = request->include_usage, .choices_len = 1 },
                            .usage = arena_alloc(call->arena, sizeof(*run.usage)) };
    if (request->messages_len == 0) {
        return err_set(&call->why, SHOAL_EINVAL, "messages: missing");
    }
    enum shoal_err rc = run.usage == NULL ? SHOAL_ENOMEM
                                          : choose(call, request->model, &run.head.model);
    if (rc != SHOAL_OK) {
        return rc;
    }
    (void)snprintf(run.head.id, sizeof(run.head.id), "chatcmpl-%016" PRIx64,
                   rand_u64(gateway_rand(call->gateway)));
    run.head.created_s = clock_wall_ns(call->ctx.clock) / UINT64_C(1000000000);
    run.end = run.head;
    buf_init(&run.text, ANSWER_BYTES_MAX);
    rc = call->collection != NULL ? answer_from_documents(&run) : answer_by_model(&run);
    rc = rc == SHOAL_OK ? run.rc : rc;
    if (rc != SHOAL_OK || run.streams) {
        buf_release(&run.text);
        return rc == SHOAL_OK ? end_stream(&run) : rc;
    }
    *out = run.end;
    out->choice.role = "assistant";
    out->usage = run.usage;
    out->ignored = request->ignored;
    return buf_keep(&run.text, call->arena, &out->choice.text);
}
