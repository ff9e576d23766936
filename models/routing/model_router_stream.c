/* The inference call "generate": the router opens a stream at a worker and asks for its pieces
 * until the text ends. If the worker is lost, the next one is told what has been said so far. */
#include "base/err_json.h"
#include "base/json/json_codec.h"
#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "models/generate_json.h"
#include "models/providers/provider_private.h"
#include "models/routing/model_router_private.h"
#include "models/routing/model_router_registry.h"

#include <stdio.h>

/* The longest wait for pieces. After each wait the listener is asked whether it is still there. */
#define NEXT_WAIT_MS 1000
#define CANCEL_WAIT_MS 1000
/* This bounds the scratch of one reply, and the text that can go on at another worker. */
#define STREAM_BYTES_MAX (8u << 20)

struct generation_stream {
    const struct generate_request *request;
    const struct generate_listener *listener;
    struct generate_stats *stats;
    uint64_t begun_ns;
    struct arena scratch;
    struct buf said;  /* the text of all workers so far */
    uint32_t earlier; /* how many pieces came from workers that were lost */
    bool is_canceled;
    /* The rest describes the present worker's stream. */
    struct model_route *route;
    uint64_t id;
    uint32_t pieces; /* how many were handed out */
    uint32_t extras; /* how many of them were no tokens (enum generate_extra) */
    bool is_open;
    bool has_ended;
};

/* Returns how many tokens the text may still have after a lost worker has generated some. */
static uint32_t tokens_left(uint32_t max, uint32_t generated)
{
    if (max == 0) {
        return 0;
    }
    return max > generated ? max - generated : 1;
}

static enum shoal_err open_stream(struct generation_stream *s, struct model_route *route,
                                  struct errbuf *why)
{
    const uint64_t flow = s->request->flow;
    SCOPED(buf_release) struct buf json = buf_make(WIRE_MESSAGE_MAX);
    struct generator_request rest = *s->request->chat;
    rest.begun = buf_slice(&s->said);
    rest.max_tokens = tokens_left(rest.max_tokens, s->earlier);
    TRY(JSON_BUILD(&json, KV_IF(!route->is_default, KV("model", route->name)),
                   KV_IF(flow != 0, KV("flow", flow)),
                   KV_IF(route->has_fallback, KV_BOOL("has_fallback", true)),
                   KV_BY(NULL, generate_json_put, &rest)));
    const struct wire_meta meta = model_route__meta(route);
    const struct wire_call call = {
        .op = SLICE_LIT("generate"), .json = buf_slice(&json), .flow = flow, .zones = route->zones
    };
    struct slice reply = { 0 };
    TRY(model_route__send(route, wire_encode_call(&route->request, WIRE_STREAM_OPEN, &meta, &call),
                          &reply, why));
    return wire_read_stream_id(reply, &s->scratch, &s->id, why);
}

/* Notes the time of a first piece, and returns who gets the piece. */
static const struct generate_listener *begin_piece(struct generation_stream *s)
{
    model_meter_piece(&s->route->meter);
    s->route->has_begun = true;
    if (s->pieces == 0) {
        model_route__first_token(s->route);
    }
    if (s->stats->first_token_ns == 0) {
        s->stats->first_token_ns = clock_mono_ns(s->route->clock) - s->begun_ns;
    }
    return s->listener;
}

static bool hand_on_extra(struct generation_stream *s, enum generate_extra kind, struct slice text)
{
    s->extras++;
    return s->listener->extra == NULL || s->listener->extra(s->listener->arg, kind, text);
}

/* Takes the last piece, in which the worker tells how the generation has ended. */
static enum shoal_err take_end(struct generation_stream *s, struct json_value v, struct errbuf *why)
{
    struct slice error;
    s->has_ended = true;
    s->stats->accepted_tokens = s->stats->queued_ns = 0;
    TRY(json_decode(&generate_end_type, v, NULL, s->stats, why));
    if (!json_get_string(v, "error", &error)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = err_receive(why, err_from_number(json_u32_or(v, "code", 0)), error,
                                          err_detail_of(v));
    return s->stats->is_at_provider ? rc : err_prefix(why, rc, "generator %s", s->route->worker);
}

static enum shoal_err take_piece(struct generation_stream *s, struct slice json, struct errbuf *why)
{
    const struct generate_listener *to = s->listener;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice text;
    struct tool_call_delta delta = { .index = 0 };
    struct json_value logprobs;
    TRY(json_parse(json, &doc, why));
    const struct json_value piece = json_root(doc);
    if (json_get_string(piece, "reply", &text)) {
        s->is_canceled = !hand_on_extra(s, GENERATE_REPLY, text);
        return SHOAL_OK;
    }
    if (!json_get_string(piece, "finish", &text)) {
        (void)begin_piece(s);
    }
    if (json_get_string(piece, "thought", &text)) {
        s->is_canceled = !hand_on_extra(s, GENERATE_THOUGHT, text);
    } else if (json_get_string(piece, "text", &text)) {
        (void)buf_append_slice(&s->said, text); /* A failure only rules out failing over. */
        s->is_canceled = !to->piece(to->arg, text);
    } else if (json_decode(&generate_call_type, piece, NULL, &delta, NULL) == SHOAL_OK) {
        s->is_canceled = to->call != NULL && !to->call(to->arg, &delta);
    } else if (json_get(piece, "logprobs", &logprobs)) {
        struct token_logprobs token;
        TRY(generate_json_parse_logprobs(logprobs, &s->scratch, &token));
        s->is_canceled = to->logprobs != NULL && !to->logprobs(to->arg, &token);
    } else {
        return take_end(s, piece, why);
    }
    return SHOAL_OK;
}

static enum shoal_err fetch_pieces(struct generation_stream *s, struct model_route *route,
                                   struct errbuf *why)
{
    struct wire_stream_pieces got;
    struct slice reply = { 0 };
    const struct wire_meta meta = model_route__meta(route);
    const uint32_t half_ms = meta.timeout_ms / 2;
    const struct wire_stream_ref ref = {
        .stream = s->id,
        .from = s->pieces,
        .wait_ms = half_ms < NEXT_WAIT_MS ? half_ms : NEXT_WAIT_MS,
    };
    TRY(model_route__send(route,
                          wire_encode_stream_ref(&route->request, WIRE_STREAM_NEXT, &meta, &ref),
                          &reply, why));
    arena_reset(&s->scratch);
    TRY(wire_read_stream_pieces(reply, &s->scratch, &got, why));
    for (uint32_t i = 0; i < got.pieces_len && !s->is_canceled; i++) {
        const enum shoal_err rc = take_piece(s, got.pieces[i], why);
        s->pieces++;
        TRY(rc);
    }
    if (got.done && !s->has_ended && !s->is_canceled) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "generator %s gave the answer up: it is stopping, or the answer was read "
                       "too slowly",
                       route->worker);
    }
    return SHOAL_OK;
}

/* --- at a provider ---------------------------------------------------------------------------- */

static bool note_piece(struct generation_stream *s, bool is_wanted)
{
    s->pieces++;
    s->is_canceled = !is_wanted;
    return is_wanted;
}

static bool pass_text(void *s, struct slice text)
{
    const struct generate_listener *to = begin_piece(s);
    return note_piece(s, to->piece(to->arg, text));
}

static bool pass_call(void *s, const struct tool_call_delta *delta)
{
    const struct generate_listener *to = begin_piece(s);
    return note_piece(s, to->call == NULL || to->call(to->arg, delta));
}

static bool pass_logprobs(void *s, const struct token_logprobs *token)
{
    const struct generate_listener *to = begin_piece(s);
    return note_piece(s, to->logprobs == NULL || to->logprobs(to->arg, token));
}

static bool pass_extra(void *s, enum generate_extra kind, struct slice text)
{
    return note_piece(s, hand_on_extra(s, kind, text));
}

static bool pass_is_gone(void *arg)
{
    struct generation_stream *s = arg;
    s->is_canceled = s->is_canceled || s->listener->is_gone(s->listener->arg);
    return s->is_canceled;
}

static enum shoal_err generate_at_provider(struct generation_stream *s, struct provider_call *call,
                                           struct errbuf *why)
{
    const struct generate_listener listener = { .piece = pass_text,
                                                .call = pass_call,
                                                .logprobs = pass_logprobs,
                                                .extra = pass_extra,
                                                .is_gone = pass_is_gone,
                                                .arg = s };
    s->has_ended = true;
    return provider_generate(call, s->request->chat, &listener, s->stats, why);
}

/* --- the call --------------------------------------------------------------------------------- */

/* A place that has told no counts is paid all the same. Each piece is at least one token, and a
 * provider reads a prompt also for a caller that leaves. */
static void count_usage(struct generation_stream *s, struct model_route *route)
{
    struct generate_stats *stats = s->stats;
    const bool has_read = s->pieces > 0 || (s->is_open && !s->has_ended && stats->is_at_provider);
    if (!s->has_ended) {
        stats->generated_tokens = s->pieces - s->extras;
    }
    if (has_read && stats->prompt_tokens == 0) {
        stats->prompt_tokens = provider__estimate_tokens(generate_json_bytes(s->request->chat));
    }
    route->usage = (struct model_usage){ .input = stats->prompt_tokens,
                                         .cached = stats->cached_tokens,
                                         .output = stats->generated_tokens };
}

/* Lets one worker or provider generate the rest of the text. */
static enum shoal_err attempt_generate(struct model_route *route, void *arg, struct errbuf *why)
{
    struct generation_stream *s = arg;
    if (s->request->worker_refusal != NULL && route->model.provider[0] == '\0') {
        return err_pass(why, s->request->worker_refusal);
    }
    s->route = route;
    s->earlier += s->pieces;
    s->pieces = s->extras = 0;
    s->has_ended = false;
    s->stats->prompt_tokens = s->stats->cached_tokens = s->stats->generated_tokens = 0;
    (void)snprintf(s->stats->model, sizeof(s->stats->model), "%s", route->model.name);
    (void)snprintf(s->stats->place, sizeof(s->stats->place), "%s", route->worker);
    s->stats->is_at_provider = route->model.provider[0] != '\0';
    enum shoal_err rc = route->provider != NULL ? generate_at_provider(s, route->provider, why)
                                                : open_stream(s, route, why);
    s->is_open = rc == SHOAL_OK && route->provider == NULL;
    while (rc == SHOAL_OK && !s->has_ended && !s->is_canceled) {
        rc = fetch_pieces(s, route, why);
        s->is_canceled = s->is_canceled ||
                         (!s->has_ended && s->listener->is_gone(s->listener->arg));
    }
    const struct generate_stats so_far = { .generated_tokens = s->pieces - s->extras };
    model_meter_answer(&route->meter, s->has_ended ? s->stats : &so_far);
    count_usage(s, route);
    route->probe_tokens = route->provider == NULL ? 0 : route->provider->probe_tokens;
    route->is_abandoned = s->is_canceled && !route->has_begun;
    route->written_tokens = rc == SHOAL_OK && s->has_ended ? s->stats->generated_tokens : 0;
    route->is_last = s->is_canceled || s->said.failed != SHOAL_OK;
    /* OpenAI's API has no way to go on with a text, and a provider's is not that of a worker. */
    route->needs_worker = s->earlier + s->pieces > 0;
    if (rc == SHOAL_EUNAVAILABLE && s->pieces > 0 && s->stats->is_at_provider) {
        route->is_last = true;
    } else if (rc == SHOAL_EUNAVAILABLE && s->pieces > 0 &&
               !generate_json_can_resume(s->request->chat)) {
        route->is_last = true;
        (void)err_prefix(why, rc,
                         "an answer with tools, JSON or logprobs has broken off, and cannot "
                         "go on elsewhere; repeat the request");
        return err_because(why, ERR_CAUSE_TOOLS, rc);
    }
    return rc;
}

/* Cancels a stream that has not ended, also after the request's deadline. A worker that does not
 * hear this gives up by itself when nobody asks for pieces. */
static void cancel_stream(struct model_route *route, void *arg)
{
    const struct generation_stream *s = arg;
    const struct wire_meta meta = { .timeout_ms = CANCEL_WAIT_MS };
    const struct wire_stream_ref ref = { .stream = s->id };
    struct transport_reply *reply = NULL;
    buf_reset(&route->request);
    if (s->is_open && !s->has_ended &&
        wire_encode_stream_ref(&route->request, WIRE_STREAM_CANCEL, &meta, &ref) == SHOAL_OK &&
        transport_call_wait(route->peer, buf_slice(&route->request), CANCEL_WAIT_MS, &reply,
                            NULL) == SHOAL_OK) {
        transport_reply_free(reply);
    }
}

static void digest_prompt(uint64_t secret, const struct generator_request *chat,
                          struct prompt_digest *out)
{
    prompt_digest_init(out, secret, chat->tenant);
    for (size_t i = 0; i < chat->tools.len; i++) {
        prompt_digest_add(out, chat->tools.list[i].description);
        prompt_digest_add(out, chat->tools.list[i].parameters);
    }
    for (size_t i = 0; i < chat->messages_len; i++) {
        const struct chat_message *m = &chat->messages[i];
        (slice_is(m->role, "assistant") ? prompt_digest_add_answer : prompt_digest_add)(out,
                                                                                        m->content);
    }
    prompt_digest_add(out, chat->prompt);
}

enum shoal_err model_router_generate(struct model_router *router,
                                     const struct generate_request *request,
                                     const struct generate_listener *listener,
                                     struct generate_stats *stats, struct errbuf *why)
{
    const struct clock *clock = router->registry->clock;
    struct generation_stream s = {
        .request = request, .listener = listener, .stats = stats, .begun_ns = clock_mono_ns(clock)
    };
    struct prompt_digest prompt;
    digest_prompt(router->registry->secret, request->chat, &prompt);
    const struct model_call call = { .wanted = { .kind = MODEL_GENERATOR,
                                                 .prompt = &prompt,
                                                 .max_tokens = request->chat->max_tokens,
                                                 .model = request->model },
                                     .deadline_ns = request->deadline_ns,
                                     .attempt = attempt_generate,
                                     .finish = cancel_stream,
                                     .arg = &s };
    /* The gateway that forwards a call keeps the pauses itself. */
    struct model_fallback forwarded = { .exists = true, .ignores_pauses = true };
    struct model_router view = *router;
    view.fallback = request->has_fallback ? &forwarded : view.fallback;
    *stats = (struct generate_stats){ 0 };
    arena_init(&s.scratch, STREAM_BYTES_MAX);
    buf_init(&s.said, STREAM_BYTES_MAX);
    enum shoal_err rc = buf_append_slice(&s.said, request->chat->begun);
    rc = rc == SHOAL_OK ? model_router__run(&view, &call, why) : rc;
    if (s.is_canceled) {
        (void)snprintf(stats->finish, sizeof(stats->finish), "canceled");
    }
    stats->generated_tokens += s.earlier;
    stats->total_ns = clock_mono_ns(clock) - s.begun_ns;
    buf_release(&s.said);
    arena_release(&s.scratch);
    return rc;
}
