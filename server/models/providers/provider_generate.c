/* Generating at a provider. The answer comes as server-sent events, each with one chunk of JSON, or
 * as one whole reply from a server that does not stream. To cancel it, the connection is closed. */
#include "base/base64.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "server/models/providers/provider_private.h"
#include "server/models/providers/provider_thoughts.h"

#include <inttypes.h>
#include <stdio.h>

#define EVENT_BYTES_MAX (8u << 20)
#define ANSWER_BYTES_MAX (8u << 20)
#define CALL_ID_MAX 127
#define SIGNATURE_BYTES_MAX (256u << 10)
/* Hidden thoughts cost money, and only the end of a stream tells of them. So the answer to an own
 * request is read for so long after its text is no longer wanted. */
#define DRAIN_NS UINT64_C(2000000000)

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
    struct provider_terms terms;
    const struct generate_listener *listener;
    struct generate_stats *stats;
    struct buf line;  /* as far as it has come; all of a reply that is not streamed */
    struct buf event; /* the data of the event's lines so far */
    bool has_begun;
    bool is_whole_reply;
    struct incoming_call incoming;
    struct buf signature; /* of the incoming call, as JSON; may be empty */
    uint32_t calls_len;   /* with the incoming one */
    /* The first chunks of a verbatim reply often have no word. They are held back, each with a NUL
     * behind it, so that another model can still take over. */
    struct buf held;
    bool has_word;
    struct thought_filter filter;
    bool has_thought;
    uint64_t chunks;      /* that have carried something generated */
    uint64_t text_chunks; /* those of them that have carried text */
    uint64_t bytes;
    uint64_t told_prompt_tokens, told_generated_tokens;
    bool is_done;            /* [DONE] has come. */
    bool is_left;            /* The stream was ended from this side, and stats->finish says why. */
    uint64_t drain_until_ns; /* 0: it is not read on after that */
};

static enum shoal_err leave(struct provider_stream *s, const char *finish)
{
    s->is_left = true;
    (void)snprintf(s->stats->finish, sizeof(s->stats->finish), "%s", finish);
    if (s->terms.is_clients || s->call->model->dialect != DIALECT_OPENAI) {
        return SHOAL_ECANCELED;
    }
    s->drain_until_ns = clock_mono_ns(provider__clock(s->call->provider)) + DRAIN_NS;
    return SHOAL_OK;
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
    struct buf id;
    buf_init(&id, 2 * SIGNATURE_BYTES_MAX);
    if (!c->is_announced) {
        if (c->id[0] == '\0') {
            (void)snprintf(c->id, sizeof(c->id), "call_%" PRIx64 "%02" PRIx32,
                           clock_wall_ns(provider__clock(s->call->provider)), delta.index);
        }
        (void)buf_printf(&id, "%s%s", c->id, s->signature.len > 0 ? CALL_SIGNATURE_MARK : "");
        base64_encode(buf_slice(&s->signature), &id);
        delta.id = buf_slice(&id);
        delta.name = slice_from_str(c->name);
        c->is_announced = true;
    }
    const enum shoal_err rc = id.failed != SHOAL_OK
                                  ? id.failed
                                  : go_on_if(s, s->listener->call(s->listener->arg, &delta));
    buf_release(&id);
    return rc;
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
        buf_reset(&s->signature);
    }
    struct json_value signature;
    if (s->signature.len == 0 && json_get(part, "extra_content", &signature) &&
        json_kind(signature) == JSON_OBJECT && json_print(signature, &s->signature) != SHOAL_OK) {
        return provider__broken(s->call->provider, "a signature of more than 256 KiB", why);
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

/* --- choices ---------------------------------------------------------------------------------- */

/* What one chunk adds to one answer. */
struct choice_delta {
    struct json_value members;
    struct slice held; /* stands before the text (provider_thoughts.h) */
    struct slice text;
    struct slice thought;
};

/* Mistral sends a list of parts, of which one at most is text. */
static struct slice text_of(struct json_value delta)
{
    struct json_value v;
    struct slice text = json_string_or(delta, "text", "");
    if (json_get(delta, "content", &v) && !json_string(v, &text)) {
        for (struct json_iter it = json_iter(v); text.len == 0 && json_next(&it, NULL, &v);) {
            text = json_string_or(v, "text", "");
        }
    }
    return text.len > 0 ? text : json_string_or(delta, "refusal", "");
}

static struct choice_delta count_choice(struct provider_stream *s, struct json_value choice)
{
    struct choice_delta d = { .members = choice, .held = SLICE_LIT("") };
    if (!json_get(choice, "delta", &d.members)) {
        (void)json_get(choice, "message", &d.members);
    }
    d.text = text_of(d.members);
    d.thought = json_string_or(d.members, "reasoning_content", "");
    d.thought = d.thought.len > 0 ? d.thought : json_string_or(d.members, "reasoning", "");
    s->bytes += d.text.len + d.thought.len;
    s->chunks += d.text.len + d.thought.len > 0;
    if (!s->terms.is_clients) {
        d.held = thought_filter_take(&s->filter, &d.text);
    }
    s->text_chunks += d.text.len > 0;
    s->has_thought = s->has_thought || d.thought.len > 0 || s->filter.has_thoughts;
    return d;
}

/* A chunk is at least one token. */
static bool is_over_bound(const struct provider_stream *s)
{
    const struct provider_terms *t = &s->terms;
    const uint64_t wanted = provider_terms_tokens_wanted(s->request);
    if (t->tokens_max > 0 && s->chunks > t->tokens_max) {
        return true;
    }
    return t->is_clients ? t->has_max_tokens && s->text_chunks > wanted
                         : s->text_chunks > wanted - PROVIDER_THOUGHT_TOKENS || s->chunks > wanted;
}

static void note_finish(struct provider_stream *s, struct slice finish)
{
    const bool is_cut = slice_is(finish, "length") || slice_is(finish, "content_filter");
    if (is_cut || (finish.len > 0 && s->stats->finish[0] == '\0')) {
        (void)slice_put(s->stats->finish, sizeof(s->stats->finish), 0,
                        is_cut ? finish : SLICE_LIT("stop"));
    }
}

static enum shoal_err check_finish(const struct provider_stream *s, struct json_value choice,
                                   struct errbuf *why)
{
    const struct slice finish = json_string_or(choice, "finish_reason", "");
    return slice_is(finish, "error") || slice_is(finish, "abort")
               ? err_set(why, SHOAL_EUNAVAILABLE, "provider %s has ended the answer: %.*s",
                         provider__spec(s->call->provider)->name, (int)finish.len, finish.data)
               : SHOAL_OK;
}

static enum shoal_err hand_on_extra(struct provider_stream *s, enum generate_extra kind,
                                    struct slice text)
{
    return go_on_if(s,
                    s->listener->extra == NULL || s->listener->extra(s->listener->arg, kind, text));
}

static enum shoal_err hand_on_text(struct provider_stream *s, struct slice text)
{
    return text.len == 0 || s->is_left ? SHOAL_OK
                                       : go_on_if(s, s->listener->piece(s->listener->arg, text));
}

static enum shoal_err take_choice(struct provider_stream *s, struct json_value choice,
                                  struct errbuf *why)
{
    struct json_value v;
    enum shoal_err rc = SHOAL_OK;
    const struct choice_delta d = count_choice(s, choice);
    if (s->is_left) {
        return SHOAL_OK;
    }
    if (is_over_bound(s)) {
        s->chunks--;
        return leave(s, "length");
    }
    if (d.thought.len > 0 && s->terms.shows_thoughts) {
        rc = hand_on_extra(s, GENERATE_THOUGHT, d.thought);
    }
    if (rc == SHOAL_OK && s->request->wants_logprobs && s->listener->logprobs != NULL &&
        json_get(choice, "logprobs", &v)) {
        rc = go_on_if(s, provider__hand_on_logprobs(s->listener, s->request->top_logprobs, v));
    }
    rc = rc == SHOAL_OK ? hand_on_text(s, d.held) : rc;
    rc = rc == SHOAL_OK ? hand_on_text(s, d.text) : rc;
    if (json_get(d.members, "tool_calls", &v)) {
        for (struct json_iter it = json_iter(v); rc == SHOAL_OK && json_next(&it, NULL, &v);) {
            rc = take_call(s, v, why);
        }
    }
    if (rc != SHOAL_OK || s->is_left) {
        return rc;
    }
    rc = check_finish(s, choice, why);
    if (rc == SHOAL_OK) {
        note_finish(s, json_string_or(choice, "finish_reason", ""));
    }
    return rc;
}

/* --- verbatim replies ------------------------------------------------------------------------- */

static void count_calls(struct provider_stream *s, struct json_value delta)
{
    struct json_value v;
    if (!json_get(delta, "tool_calls", &v)) {
        return;
    }
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
        (void)json_get(v, "function", &v);
        s->bytes += json_string_or(v, "name", "").len + json_string_or(v, "arguments", "").len;
        s->calls_len = 1;
    }
}

static bool has_word(const struct choice_delta *d)
{
    struct json_value v;
    struct slice key;
    for (struct json_iter it = json_iter(d->members); json_next(&it, &key, &v);) {
        struct slice text = SLICE_LIT("");
        (void)json_string(v, &text);
        if (text.len + json_len(v) > 0 && !slice_is(key, "role")) {
            return true;
        }
    }
    return false;
}

static enum shoal_err hand_on_held(struct provider_stream *s)
{
    enum shoal_err rc = SHOAL_OK;
    for (size_t at = 0; rc == SHOAL_OK && at < s->held.len; at += strlen(s->held.data + at) + 1) {
        rc = hand_on_extra(s, GENERATE_REPLY, slice_from_str(s->held.data + at));
    }
    buf_reset(&s->held);
    return rc;
}

/* Ends an answer that goes on beyond its bound, with the chunk that the provider owes. */
static enum shoal_err cut_verbatim(struct provider_stream *s, uint64_t index)
{
    char chunk[96];
    (void)snprintf(chunk, sizeof(chunk),
                   "{\"choices\":[{\"index\":%" PRIu64 ",%s,\"finish_reason\":\"length\"}]}", index,
                   s->terms.is_completion ? "\"text\":\"\"" : "\"delta\":{}");
    s->chunks--;
    const enum shoal_err rc = hand_on_extra(s, GENERATE_REPLY, slice_from_str(chunk));
    return rc == SHOAL_OK ? leave(s, "length") : rc;
}

/* Those who watch what models write get the first answer's text too, and hear once of a call. */
static enum shoal_err take_verbatim(struct provider_stream *s, struct json_value reply,
                                    struct slice json, struct errbuf *why)
{
    struct json_value choices = reply;
    struct json_value choice;
    struct slice text = SLICE_LIT("");
    const bool had_calls = s->calls_len > 0;
    const bool has_choices = json_get(reply, "choices", &choices) && json_len(choices) > 0;
    if (json_kind(reply) != JSON_OBJECT || (s->is_whole_reply && !has_choices)) {
        return provider__broken(s->call->provider, "a reply without an answer", why);
    }
    for (struct json_iter it = json_iter(choices); has_choices && json_next(&it, NULL, &choice);) {
        const struct choice_delta d = count_choice(s, choice);
        const uint64_t index = json_u64_or(choice, "index", 0);
        if (!s->is_whole_reply && is_over_bound(s)) {
            return cut_verbatim(s, index);
        }
        text = index == 0 ? d.text : text;
        s->has_word = s->has_word || has_word(&d);
        const bool may_go_on = s->call->is_tried_once && !s->has_word;
        const enum shoal_err rc = may_go_on ? check_finish(s, choice, why) : SHOAL_OK;
        if (rc != SHOAL_OK) {
            return rc;
        }
        count_calls(s, d.members);
        note_finish(s, json_string_or(choice, "finish_reason", ""));
    }
    s->is_done = s->is_whole_reply;
    if (!s->has_word) {
        (void)buf_append_slice(&s->held, json);
        return buf_append_char(&s->held, '\0') == SHOAL_OK
                   ? SHOAL_OK
                   : provider__broken(s->call->provider, "over 8 MiB without a word", why);
    }
    enum shoal_err rc = hand_on_held(s);
    rc = rc == SHOAL_OK ? hand_on_extra(s, GENERATE_REPLY, json) : rc;
    if (rc == SHOAL_OK && s->calls_len > 0 && !had_calls && s->listener->call != NULL) {
        const struct tool_call_delta call = { .index = 0 };
        rc = go_on_if(s, s->listener->call(s->listener->arg, &call));
    }
    return rc == SHOAL_OK ? hand_on_text(s, text) : rc;
}

/* --- chunks ----------------------------------------------------------------------------------- */

/* Gemini and xAI count thoughts only in the total. */
static void take_usage(struct provider_stream *s, struct json_value usage)
{
    struct json_value details;
    const uint64_t prompt = json_u32_or(usage, "prompt_tokens", 0);
    const uint64_t written = json_u32_or(usage, "completion_tokens", 0);
    const uint64_t total = json_u32_or(usage, "total_tokens", 0);
    const bool hides_some = prompt > 0 && total > prompt + written;
    s->told_prompt_tokens = prompt;
    s->told_generated_tokens = hides_some ? total - prompt : written;
    s->has_thought = s->has_thought || hides_some ||
                     (json_get(usage, "completion_tokens_details", &details) &&
                      json_u32_or(details, "reasoning_tokens", 0) > 0);
    if (json_get(usage, "prompt_tokens_details", &details)) {
        const uint64_t cached = json_u32_or(details, "cached_tokens", 0);
        s->stats->cached_tokens = cached < prompt ? cached : prompt;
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
    if (rc == SHOAL_OK && s->terms.body.len > 0) {
        rc = take_verbatim(s, json_root(doc), json, why);
    } else if (rc == SHOAL_OK && json_get(json_root(doc), "choices", &v)) {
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
    if (s->is_left) {
        return clock_mono_ns(provider__clock(s->call->provider)) >= s->drain_until_ns;
    }
    if (s->listener->is_gone(s->listener->arg)) {
        (void)leave(s, "canceled");
        s->drain_until_ns = 0;
    }
    return s->is_left;
}

/* A stream that ends without a finish or [DONE] was cut, and must not pass for a whole answer. */
static enum shoal_err take_end(struct provider_stream *s, struct errbuf *why)
{
    enum shoal_err rc = s->is_whole_reply ? take_chunk(s, buf_slice(&s->line), why)
                                          : take_bytes(s, SLICE_LIT("\n\n"), why);
    if (rc != SHOAL_OK || s->is_left) {
        return rc;
    }
    if (s->stats->finish[0] == '\0' && !s->is_done) {
        return provider__broken(s->call->provider, "an answer without its end", why);
    }
    if (s->stats->finish[0] == '\0' || strcmp(s->stats->finish, "stop") == 0) {
        (void)snprintf(s->stats->finish, sizeof(s->stats->finish), "%s",
                       s->calls_len > 0 ? "tool_calls" : "stop");
    }
    if (s->terms.body.len == 0) {
        return end_call(s, why);
    }
    return s->terms.drops_empty ? SHOAL_OK : hand_on_held(s);
}

/* --- the call --------------------------------------------------------------------------------- */

/* The request's JSON stands in for the prompt, as it does when the budget reserves tokens. */
static void count_tokens(const struct provider_stream *s, size_t request_bytes)
{
    const uint64_t by_bytes = provider__estimate_tokens(s->bytes);
    const uint64_t estimate = s->chunks > by_bytes ? s->chunks : by_bytes;
    const uint64_t prompt_bytes = s->terms.prompt_bytes > 0 ? s->terms.prompt_bytes : request_bytes;
    s->stats->prompt_tokens = s->told_prompt_tokens > 0 ? s->told_prompt_tokens
                                                        : provider__estimate_tokens(prompt_bytes);
    s->stats->generated_tokens = s->told_generated_tokens > 0 ? s->told_generated_tokens : estimate;
    s->call->tokens += s->stats->prompt_tokens;
}

/* Notes in the model what a request that has succeeded went without. A model that thinks although
 * it was asked not to is asked for a low effort from now on. */
static void learn(const struct provider_stream *s, const struct provider_printing *p)
{
    struct provider_model *model = s->call->model;
    struct buf names;
    buf_init(&names, ERRBUF_TEXT_MAX);
    provider_members_print(p->left_out & ~model->refused_members, &names);
    if (names.len > 0 && buf_cstr(&names) != NULL) {
        log_info("a provider's model refuses members that Shoal adds, which are left out now",
                 LOG_STR("provider", model->served.provider), LOG_STR("model", model->served.name),
                 LOG_STR("members", buf_cstr(&names)));
    }
    buf_release(&names);
    model->refused_members |= p->left_out | (s->has_thought ? p->added & MEMBER_NO_EFFORT : 0);
    model->thinks = model->thinks || (s->has_thought && !s->terms.is_clients);
}

/* Sends the request until it has no member of ours that the provider refuses. */
static enum shoal_err send_request(struct provider_stream *s, struct provider_printing *p,
                                   struct provider_exchange *x, struct errbuf *why)
{
    struct buf body;
    struct buf refusal;
    enum shoal_err rc = SHOAL_OK;
    unsigned blamed = 0;
    buf_init(&body, PROVIDER_REQUEST_BYTES_MAX);
    buf_init(&refusal, EVENT_BYTES_MAX);
    x->refusal = &refusal;
    do {
        p->left_out |= blamed;
        err_clear(why);
        buf_reset(&body);
        rc = provider__print_request(p, &body);
        x->body = buf_slice(&body);
        x->is_silent_long = !p->streams;
        x->status = 0;
        rc = rc == SHOAL_OK ? provider__exchange(s->call->provider, x, why) : rc;
        const struct provider_refusal told = { .body = buf_slice(&refusal),
                                               .rc = rc,
                                               .added = p->added,
                                               .may_guess = !s->terms.is_clients };
        blamed = x->status >= 400 ? provider_members_blame(&told) : 0;
    } while (blamed != 0);
    rc = rc == SHOAL_OK ? take_end(s, why) : rc;
    if (x->status == 200 || (x->status == 0 && (s->is_left || rc == SHOAL_ETIMEOUT))) {
        count_tokens(s, body.len);
    }
    x->refusal = NULL;
    buf_release(&refusal);
    buf_release(&body);
    return rc;
}

static enum shoal_err generate(struct provider_call *call, const struct generator_request *request,
                               const struct generate_listener *listener,
                               struct generate_stats *stats, struct errbuf *why)
{
    const struct provider_terms terms = provider_terms_of(request);
    struct provider_stream s = {
        .call = call, .request = request, .terms = terms, .listener = listener, .stats = stats
    };
    /* A bound that was too high once says nothing about that of a budget. */
    const unsigned tried_anew = terms.tokens_max > 0 ? MEMBER_BOUND : 0;
    struct provider_printing printing = { .model = call->model,
                                          .request = request,
                                          .terms = terms,
                                          .left_out = call->model->refused_members & ~tried_anew };
    const bool is_chat = terms.body.len > 0 ? !terms.is_completion : request->messages_len > 0;
    struct provider_exchange x = {
        .route = is_chat ? "/chat/completions" : "/completions",
        .deadline_ns = call->deadline_ns,
        .is_tried_once = call->is_tried_once,
        .is_impatient = !terms.is_clients,
        .take = take_bytes,
        .is_gone = is_gone,
        .arg = &s,
    };
    struct errbuf failure = { .code = SHOAL_OK };
    stats->finish[0] = '\0';
    buf_init(&s.line, EVENT_BYTES_MAX);
    buf_init(&s.event, EVENT_BYTES_MAX);
    buf_init(&s.held, EVENT_BYTES_MAX);
    buf_init(&s.signature, SIGNATURE_BYTES_MAX);
    const enum shoal_err rc = send_request(&s, &printing, &x, &failure);
    if (x.status == 200) { /* Otherwise a refusal may only have quoted the client's own text. */
        learn(&s, &printing);
    }
    buf_release(&s.signature);
    buf_release(&s.held);
    buf_release(&s.event);
    buf_release(&s.line);
    return rc == SHOAL_OK || s.is_left ? SHOAL_OK : err_set(why, rc, "%s", err_why(&failure, rc));
}

static bool take_no_piece(void *arg, struct slice text)
{
    (void)arg;
    (void)text;
    return false;
}

static bool is_never_gone(void *arg)
{
    (void)arg;
    return false;
}

static bool refuses_a_greeting(struct provider_call *call)
{
    const struct chat_message hello = { .role = SLICE_LIT("user"), .content = SLICE_LIT("Hello") };
    const struct generator_request request = { .messages = &hello,
                                               .messages_len = 1,
                                               .max_tokens = 1 };
    const struct generate_listener listener = { .piece = take_no_piece, .is_gone = is_never_gone };
    struct generate_stats stats = { .prompt_tokens = 0 };
    struct provider_call probe = *call;
    const enum shoal_err rc = generate(&probe, &request, &listener, &stats, NULL);
    call->probe_tokens += stats.prompt_tokens + stats.generated_tokens;
    return rc == SHOAL_EINVAL;
}

/* Some providers answer 400 also to a dead key or an empty account. A greeting tells that from a
 * bad request, which no other model is asked with. */
enum shoal_err provider_generate(struct provider_call *call,
                                 const struct generator_request *request,
                                 const struct generate_listener *listener,
                                 struct generate_stats *stats, struct errbuf *why)
{
    const enum shoal_err rc = generate(call, request, listener, stats, why);
    return rc == SHOAL_EINVAL && call->is_tried_once && refuses_a_greeting(call)
               ? err_prefix(why, SHOAL_EUNAVAILABLE, "every request is refused")
               : rc;
}
