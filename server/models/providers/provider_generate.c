/* Generating at a provider. The answer comes as server-sent events, each with one chunk of JSON, or
 * as one whole reply from a server that does not stream. To cancel it, the connection is closed. */
#include "base/json/json_members.h"
#include "server/models/providers/provider_private.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

#define EVENT_BYTES_MAX (8u << 20)
#define ANSWER_BYTES_MAX (8u << 20)
#define CALL_ID_MAX 127
#define TOKEN_BYTES_MAX 256
/* OpenAI gives this logprob to a token that is very unlikely. */
#define LOGPROB_MIN (-9999.0)

/* The tool call that is being received. Its id and its name may come in parts, and are handed on
 * with its first arguments. */
struct incoming_call {
    uint64_t index; /* the provider's */
    char id[CALL_ID_MAX + 1];
    char name[CHAT_TOOL_NAME_MAX + 1];
    bool is_announced;
};

struct provider_stream {
    struct provider_call *call;
    const struct generator_request *request;
    const struct generate_listener *listener;
    struct generate_stats *stats;
    struct buf line;  /* as far as it has come; all of a reply that is not streamed */
    struct buf event; /* the data of the event's lines so far */
    bool has_begun;
    bool is_whole_reply;
    struct incoming_call incoming;
    uint32_t calls_len; /* with the incoming one */
    uint64_t chunks;    /* that have carried something generated */
    uint64_t bytes;
    uint64_t told_prompt_tokens, told_generated_tokens;
    bool is_done; /* [DONE] has come. */
    bool is_left; /* The stream was ended from this side, and stats->finish says why. */
};

static enum shoal_err leave(struct provider_stream *s, const char *finish)
{
    s->is_left = true;
    (void)snprintf(s->stats->finish, sizeof(s->stats->finish), "%s", finish);
    return SHOAL_ECANCELED;
}

static enum shoal_err go_on_if(struct provider_stream *s, bool is_wanted)
{
    return is_wanted ? SHOAL_OK : leave(s, "canceled");
}

/* --- tool calls ------------------------------------------------------------------------------- */

static enum shoal_err hand_on_call(struct provider_stream *s, struct slice arguments,
                                   struct errbuf *why)
{
    struct incoming_call *c = &s->incoming;
    struct tool_call_delta delta = { .index = s->calls_len - 1, .arguments = arguments };
    if (c->name[0] == '\0' || s->listener->call == NULL || s->request->tools.len == 0) {
        return provider__broken(s->call->provider, "a call of no tool that it was offered", why);
    }
    if (!c->is_announced) {
        if (c->id[0] == '\0') {
            (void)snprintf(c->id, sizeof(c->id), "call_%" PRIx64 "%02" PRIx32,
                           clock_wall_ns(provider__clock(s->call->provider)), delta.index);
        }
        delta.id = slice_from_str(c->id);
        delta.name = slice_from_str(c->name);
        c->is_announced = true;
    }
    return go_on_if(s, s->listener->call(s->listener->arg, &delta));
}

static enum shoal_err end_call(struct provider_stream *s, struct errbuf *why)
{
    return s->calls_len == 0 || s->incoming.is_announced ? SHOAL_OK
                                                         : hand_on_call(s, SLICE_LIT("{}"), why);
}

/* Some servers give every call the index 0, or none. Then a new id begins the next call. */
static enum shoal_err take_call(struct provider_stream *s, struct json_value part,
                                struct errbuf *why)
{
    struct incoming_call *c = &s->incoming;
    struct json_value function = part;
    (void)json_get(part, "function", &function);
    const struct slice id = json_string_or(part, "id", "");
    const struct slice name = json_string_or(function, "name", "");
    const struct slice arguments = json_string_or(function, "arguments", "");
    const uint64_t index = json_u64_or(part, "index", c->index);
    if (index < c->index || id.len > CALL_ID_MAX) {
        return provider__broken(s->call->provider, "tool calls out of order", why);
    }
    if (s->calls_len == 0 || index > c->index || (id.len > 0 && !slice_is(id, c->id))) {
        const enum shoal_err rc = end_call(s, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        *c = (struct incoming_call){ .index = index };
        (void)slice_put(c->id, sizeof(c->id), 0, id);
        s->calls_len++;
    }
    const bool adds_name = !c->is_announced && !slice_is(name, c->name);
    if (s->calls_len > CHAT_TOOL_CALLS_MAX ||
        (adds_name && strlen(c->name) + name.len > CHAT_TOOL_NAME_MAX)) {
        return provider__broken(s->call->provider, "too many tool calls, or too long a name", why);
    }
    if (adds_name) {
        (void)slice_put(c->name, sizeof(c->name), strlen(c->name), name);
    }
    s->bytes += name.len + arguments.len;
    return arguments.len > 0 ? hand_on_call(s, arguments, why) : SHOAL_OK;
}

/* --- logprobs --------------------------------------------------------------------------------- */

static float logprob_of(struct json_value v)
{
    double logprob = LOGPROB_MIN;
    (void)json_f64(v, &logprob);
    return (float)fmax(LOGPROB_MIN, fmin(logprob, 0));
}

/* The bytes are preferred to the text, since a token may be a part of a character. */
static struct token_logprob token_of(struct json_value entry, char room[TOKEN_BYTES_MAX])
{
    struct token_logprob out = { json_string_or(entry, "token", ""), (float)LOGPROB_MIN };
    struct json_value v;
    if (json_get(entry, "logprob", &v)) {
        out.logprob = logprob_of(v);
    }
    if (json_get(entry, "bytes", &v) && json_len(v) > 0 && json_len(v) <= TOKEN_BYTES_MAX) {
        out.bytes = slice_make(room, 0);
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            uint64_t byte = 0;
            (void)json_u64(v, &byte);
            room[out.bytes.len++] = (char)byte;
        }
    }
    return out;
}

/* `likeliest` is an array of entries, or for /completions an object of logprobs by token. It
 * may be NULL. */
static enum shoal_err hand_on_token(struct provider_stream *s, struct token_logprob chosen,
                                    const struct json_value *likeliest)
{
    struct token_logprob top[CHAT_TOP_LOGPROBS_MAX + 1];
    char rooms[CHAT_TOP_LOGPROBS_MAX + 1][TOKEN_BYTES_MAX];
    struct json_value v;
    struct slice key;
    size_t len = 0;
    struct json_iter it = likeliest != NULL ? json_iter(*likeliest) : (struct json_iter){ { 0 } };
    for (; likeliest != NULL && len <= CHAT_TOP_LOGPROBS_MAX && json_next(&it, &key, &v); len++) {
        const struct token_logprob next = json_kind(v) == JSON_OBJECT
                                              ? token_of(v, rooms[len])
                                              : (struct token_logprob){ key, logprob_of(v) };
        size_t at = len;
        for (; at > 0 && top[at - 1].logprob < next.logprob; at--) {
            top[at] = top[at - 1];
        }
        top[at] = next;
    }
    const size_t wanted = s->request->top_logprobs;
    const struct token_logprobs token = { chosen, top, len < wanted ? len : wanted };
    return go_on_if(s, s->listener->logprobs(s->listener->arg, &token));
}

static enum shoal_err take_entries(struct provider_stream *s, struct json_value entries)
{
    struct json_value entry;
    struct json_value top;
    enum shoal_err rc = SHOAL_OK;
    for (struct json_iter it = json_iter(entries);
         rc == SHOAL_OK && json_next(&it, NULL, &entry);) {
        char room[TOKEN_BYTES_MAX];
        rc = hand_on_token(s, token_of(entry, room),
                           json_get(entry, "top_logprobs", &top) ? &top : NULL);
    }
    return rc;
}

/* A chat has an entry for each token, and /completions has three lists side by side. */
static enum shoal_err take_logprobs(struct provider_stream *s, struct json_value logprobs)
{
    struct json_value token;
    struct json_value value;
    struct json_value top;
    struct slice text;
    if (json_get(logprobs, "content", &value)) {
        return take_entries(s, value);
    }
    if (!json_get(logprobs, "tokens", &token) || !json_get(logprobs, "token_logprobs", &value)) {
        return SHOAL_OK;
    }
    const bool has_tops = json_get(logprobs, "top_logprobs", &top);
    struct json_iter tokens = json_iter(token);
    struct json_iter values = json_iter(value);
    struct json_iter tops = json_iter(has_tops ? top : value);
    enum shoal_err rc = SHOAL_OK;
    while (rc == SHOAL_OK && json_next(&tokens, NULL, &token) && json_string(token, &text) &&
           json_next(&values, NULL, &value)) {
        rc = hand_on_token(s, (struct token_logprob){ text, logprob_of(value) },
                           has_tops && json_next(&tops, NULL, &top) ? &top : NULL);
    }
    return rc;
}

/* --- chunks ----------------------------------------------------------------------------------- */

static enum shoal_err take_choice(struct provider_stream *s, struct json_value choice,
                                  struct errbuf *why)
{
    struct json_value delta = choice;
    struct json_value v;
    enum shoal_err rc = SHOAL_OK;
    if (!json_get(choice, "delta", &delta)) {
        (void)json_get(choice, "message", &delta);
    }
    struct slice text = json_string_or(delta, s->request->messages_len > 0 ? "content" : "text",
                                       "");
    text = text.len > 0 ? text : json_string_or(delta, "refusal", "");
    const size_t thought = json_string_or(delta, "reasoning_content", "").len +
                           json_string_or(delta, "reasoning", "").len;
    const uint64_t most = s->request->max_tokens > 0 ? s->request->max_tokens
                                                     : GENERATOR_TOKENS_DEFAULT;
    if (text.len + thought > 0 && s->chunks++ == most) {
        s->chunks = most; /* A chunk is at least one token, so the provider ignores the bound. */
        return leave(s, "length");
    }
    s->bytes += text.len + thought;
    if (s->request->wants_logprobs && s->listener->logprobs != NULL &&
        json_get(choice, "logprobs", &v)) {
        rc = take_logprobs(s, v);
    }
    if (rc == SHOAL_OK && text.len > 0) {
        rc = go_on_if(s, s->listener->piece(s->listener->arg, text));
    }
    if (json_get(delta, "tool_calls", &v)) {
        for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
            rc = take_call(s, v, why);
        }
    }
    const struct slice finish = json_string_or(choice, "finish_reason", "");
    if (rc != SHOAL_OK || finish.len == 0) {
        return rc;
    }
    if (slice_is(finish, "error") || slice_is(finish, "abort") ||
        slice_is(finish, "content_filter")) {
        return err_set(why, SHOAL_EUNAVAILABLE, "provider %s has ended the answer: %.*s",
                       provider__spec(s->call->provider)->name, (int)finish.len, finish.data);
    }
    (void)snprintf(s->stats->finish, sizeof(s->stats->finish), "%s",
                   slice_is(finish, "length") ? "length" : "stop");
    return SHOAL_OK;
}

static void take_usage(struct provider_stream *s, struct json_value usage)
{
    struct json_value details;
    s->told_prompt_tokens = json_u32_or(usage, "prompt_tokens", 0);
    s->told_generated_tokens = json_u32_or(usage, "completion_tokens", 0);
    if (json_get(usage, "prompt_tokens_details", &details)) {
        const uint64_t cached = json_u32_or(details, "cached_tokens", 0);
        s->stats->cached_tokens = cached < s->told_prompt_tokens ? cached : s->told_prompt_tokens;
    }
}

static enum shoal_err take_chunk(struct provider_stream *s, struct slice json, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    if (slice_is(json, "[DONE]") || s->is_done) {
        s->is_done = true;
        return SHOAL_OK;
    }
    if (json_parse(json, &doc, NULL) != SHOAL_OK) {
        return provider__broken(s->call->provider, "a reply that is no JSON", why);
    }
    enum shoal_err rc = provider__check_reply(s->call->provider, json_root(doc), why);
    if (json_get(json_root(doc), "usage", &v) && json_kind(v) == JSON_OBJECT) {
        take_usage(s, v);
    }
    if (rc == SHOAL_OK && json_get(json_root(doc), "choices", &v)) {
        struct json_iter it = json_iter(v);
        rc = json_next(&it, NULL, &v) ? take_choice(s, v, why) : SHOAL_OK;
    }
    json_free(doc);
    return rc != SHOAL_OK || s->bytes <= ANSWER_BYTES_MAX
               ? rc
               : provider__broken(s->call->provider, "an answer of more than 8 MiB", why);
}

/* --- events ----------------------------------------------------------------------------------- */

static enum shoal_err append(struct provider_stream *s, struct buf *to, struct slice bytes,
                             struct errbuf *why)
{
    const enum shoal_err rc = buf_append_slice(to, bytes);
    return rc != SHOAL_ETOOBIG
               ? rc
               : provider__broken(s->call->provider, "an event of more than 8 MiB", why);
}

/* An empty line ends an event. Comments and fields other than "data" are passed over. */
static enum shoal_err take_line(struct provider_stream *s, struct errbuf *why)
{
    struct slice line = buf_slice(&s->line);
    enum shoal_err rc = SHOAL_OK;
    line.len -= line.len > 0 && line.data[line.len - 1] == '\r';
    if (line.len == 0 && s->event.len > 0) {
        rc = take_chunk(s, buf_slice(&s->event), why);
        buf_reset(&s->event);
    } else if (line.len > 5 && memcmp(line.data, "data:", 5) == 0) {
        const size_t before = line.data[5] == ' ' ? 6 : 5;
        rc = append(s, &s->event, slice_make(line.data + before, line.len - before), why);
    }
    buf_reset(&s->line);
    return rc;
}

static enum shoal_err take_bytes(void *arg, struct slice bytes, struct errbuf *why)
{
    struct provider_stream *s = arg;
    enum shoal_err rc = SHOAL_OK;
    for (size_t i = 0; !s->has_begun && i < bytes.len; i++) {
        s->has_begun = bytes.data[i] > ' ';
        s->is_whole_reply = bytes.data[i] == '{';
    }
    while (rc == SHOAL_OK && bytes.len > 0) {
        const char *end = s->is_whole_reply ? NULL : memchr(bytes.data, '\n', bytes.len);
        const size_t len = end == NULL ? bytes.len : (size_t)(end - bytes.data);
        rc = append(s, &s->line, slice_make(bytes.data, len), why);
        if (rc != SHOAL_OK || end == NULL) {
            return rc;
        }
        rc = take_line(s, why);
        bytes = slice_make(end + 1, bytes.len - len - 1);
    }
    return rc;
}

static bool is_gone(void *arg)
{
    struct provider_stream *s = arg;
    return go_on_if(s, !s->listener->is_gone(s->listener->arg)) != SHOAL_OK;
}

/* A stream that ends without a finish or [DONE] was cut, and must not pass for a whole answer. */
static enum shoal_err take_end(struct provider_stream *s, struct errbuf *why)
{
    enum shoal_err rc = s->is_whole_reply ? take_chunk(s, buf_slice(&s->line), why)
                                          : take_bytes(s, SLICE_LIT("\n\n"), why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (s->stats->finish[0] == '\0' && !s->is_done) {
        return provider__broken(s->call->provider, "an answer without its end", why);
    }
    if (strcmp(s->stats->finish, "length") != 0) {
        (void)snprintf(s->stats->finish, sizeof(s->stats->finish), "%s",
                       s->calls_len > 0 ? "tool_calls" : "stop");
    }
    return end_call(s, why);
}

/* --- the call --------------------------------------------------------------------------------- */

/* Returns whether the refusal names a member that Shoal has added, which is left out from now on.
 */
static bool learn_refusal(struct provider_model *model, const char *text)
{
    const unsigned before = model->refused_members;
    model->refused_members |= strstr(text, "max_completion_tokens") != NULL &&
                                      strstr(text, "not supported") != NULL
                                  ? REFUSES_MAX_TOKENS
                                  : 0;
    model->refused_members |= strstr(text, "stream_options") != NULL ? REFUSES_STREAM_OPTIONS : 0;
    model->refused_members |= strstr(text, "\"seed\"") != NULL || strstr(text, "'seed'") != NULL
                                  ? REFUSES_SEED
                                  : 0;
    return model->refused_members != before;
}

/* The request's JSON stands in for the prompt, as it does when the budget reserves tokens. */
static void count_tokens(const struct provider_stream *s, size_t request_bytes)
{
    const uint64_t by_bytes = provider__estimate_tokens(s->bytes);
    const uint64_t estimate = s->chunks > by_bytes ? s->chunks : by_bytes;
    s->stats->prompt_tokens = s->told_prompt_tokens > 0 ? s->told_prompt_tokens
                                                        : provider__estimate_tokens(request_bytes);
    s->stats->generated_tokens = s->told_generated_tokens > 0 ? s->told_generated_tokens : estimate;
    s->call->tokens += s->stats->prompt_tokens;
}

enum shoal_err provider_generate(struct provider_call *call,
                                 const struct generator_request *request,
                                 const struct generate_listener *listener,
                                 struct generate_stats *stats, struct errbuf *why)
{
    struct provider_stream s = {
        .call = call, .request = request, .listener = listener, .stats = stats
    };
    struct provider_exchange x = {
        .route = request->messages_len > 0 ? "/chat/completions" : "/completions",
        .deadline_ns = call->deadline_ns,
        .is_tried_once = call->is_tried_once,
        .take = take_bytes,
        .is_gone = is_gone,
        .arg = &s,
    };
    const unsigned refused_before = call->model->refused_members;
    struct errbuf failure = { .code = SHOAL_OK };
    struct buf body;
    enum shoal_err rc = SHOAL_OK;
    stats->finish[0] = '\0';
    buf_init(&body, PROVIDER_REQUEST_BYTES_MAX);
    buf_init(&s.line, EVENT_BYTES_MAX);
    buf_init(&s.event, EVENT_BYTES_MAX);
    do {
        buf_reset(&body);
        provider__print_request(call->model, request, &body);
        x.body = buf_slice(&body);
        rc = body.failed != SHOAL_OK ? body.failed
                                     : provider__exchange(call->provider, &x, &failure);
    } while (rc == SHOAL_EINVAL && learn_refusal(call->model, failure.text));
    if (x.status != 200) { /* The refusal may only have quoted the client's own text. */
        call->model->refused_members = refused_before;
    }
    rc = rc == SHOAL_OK ? take_end(&s, &failure) : rc;
    if (x.status == 200 || (x.status == 0 && (s.is_left || rc == SHOAL_ETIMEOUT))) {
        count_tokens(&s, body.len);
    }
    buf_release(&s.event);
    buf_release(&s.line);
    buf_release(&body);
    return rc == SHOAL_OK || s.is_left ? SHOAL_OK : err_set(why, rc, "%s", err_why(&failure, rc));
}
