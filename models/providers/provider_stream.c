#include "models/providers/provider_stream.h"

#include "base/json/json_members.h"
#include "base/scope.h"
#include "base/utf8.h"
#include "models/providers/provider_responses.h"
#include "models/providers/provider_turn.h"

#include <inttypes.h>
#include <stdio.h>

#define ANSWER_BYTES_MAX (8U << 20)
/* Hidden thoughts cost money, and only the end of a stream tells of them. So the answer to an own
 * request is read for so long after its text is no longer wanted. */
#define DRAIN_NS UINT64_C(2000000000)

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
    SCOPED(buf_release) struct buf id = buf_make(TURN_ID_BYTES_MAX);
    if (!c->is_announced) {
        if (c->id[0] == '\0') {
            (void)snprintf(c->id, sizeof(c->id), "call_%" PRIx64 "%02" PRIx32,
                           clock_wall_ns(provider__clock(s->call->provider)), delta.index);
        }
        (void)buf_append_str(&id, c->id);
        c->is_announced = true;
        const enum shoal_err rc = provider_turn_pack(buf_slice(&s->signature), &s->reasoning, &id);
        TRY(rc == SHOAL_ETOOBIG ? provider__broken(s->call->provider, "too much reasoning", why)
                                : rc);
        delta.id = buf_slice(&id);
        delta.name = slice_from_str(c->name);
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
        TRY(end_call(s, why));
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

/* The first call's id carries the reasoning, whose signature may follow the calls. So they wait for
 * the end, except for a client whose model has shown no reasoning. */
static enum shoal_err take_or_hold_call(struct provider_stream *s, struct json_value part,
                                        struct errbuf *why)
{
    if (s->terms.is_clients && s->reasoning.len == 0) {
        return take_call(s, part, why);
    }
    (void)buf_append_char(&s->held, s->held.len == 0 ? '[' : ',');
    return json_print(part, &s->held) == SHOAL_OK
               ? SHOAL_OK
               : provider__broken(s->call->provider, "tool calls of more than 8 MiB", why);
}

typedef enum shoal_err take_value_fn(struct provider_stream *s, struct json_value v,
                                     struct errbuf *why);

static enum shoal_err take_each(struct provider_stream *s, const struct buf *array,
                                take_value_fn *take, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    TRY(array->failed);
    TRY(json_parse(buf_slice(array), &doc, why));
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, NULL, &v);) {
        TRY(take(s, v, why));
    }
    return SHOAL_OK;
}

/* --- choices ---------------------------------------------------------------------------------- */

/* What one chunk adds to one answer. */
struct choice_delta {
    struct json_value members;
    struct slice text;
    struct slice thought;
};

/* Mistral sends a list of parts, of which one at most is text. Others are reasoning. */
static struct slice text_of(struct json_value delta)
{
    struct json_value v;
    struct slice text = json_string_or(delta, "text", "");
    if (json_get(delta, "content", &v) && !json_string(v, &text)) {
        for (struct json_iter it = json_iter(v); text.len == 0 && json_next(&it, NULL, &v);) {
            const bool is_text = slice_is(json_string_or(v, "type", "text"), "text");
            text = is_text ? json_string_or(v, "text", "") : text;
        }
    }
    return text.len > 0 ? text : json_string_or(delta, "refusal", "");
}

static struct choice_delta count_choice(struct provider_stream *s, struct json_value choice)
{
    struct choice_delta d = { .members = choice };
    if (!json_get(choice, "delta", &d.members)) {
        (void)json_get(choice, "message", &d.members);
    }
    d.text = text_of(d.members);
    d.thought = json_string_or(d.members, "reasoning_content", "");
    d.thought = d.thought.len > 0 ? d.thought : json_string_or(d.members, "reasoning", "");
    s->bytes += d.text.len + d.thought.len;
    s->chunks += d.text.len + d.thought.len > 0;
    s->text_chunks += d.text.len > 0 && !s->is_filtered;
    s->has_thought = s->has_thought || d.thought.len > 0;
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

static enum shoal_err hand_on_thought(struct provider_stream *s, struct slice text)
{
    return text.len > 0 && s->terms.shows_thoughts && !s->is_left
               ? hand_on_extra(s, GENERATE_THOUGHT, text)
               : SHOAL_OK;
}

/* Leaves only the answer in the delta's text. A server that sends reasoning apart has a parser for
 * it. Text that was handed on cannot be called back, so its answer fails. */
static enum shoal_err filter_thoughts(struct provider_stream *s, struct choice_delta *d,
                                      struct errbuf *why)
{
    struct thought_filter *f = &s->filter;
    f->rules.presumes_thoughts = f->rules.presumes_thoughts && d->thought.len == 0;
    const enum shoal_err rc = thought_filter_take(f, d->text);
    TRY(rc == SHOAL_ETOOBIG
            ? provider__broken(s->call->provider, "an answer of more than 8 MiB", why)
            : rc);
    d->text = buf_slice(&f->text);
    s->text_chunks += d->text.len > 0;
    s->has_thought = s->has_thought || f->has_thoughts;
    return f->has_leaked && !s->is_left
               ? provider__broken(s->call->provider,
                                  "reasoning as if it were the answer, which Shoal holds back "
                                  "from now on",
                                  why)
               : SHOAL_OK;
}

/* Hands on what the filter still holds. A text that has waited has not met its bound yet. */
static enum shoal_err end_thoughts(struct provider_stream *s)
{
    const bool is_whole = s->calls_len == 0 && s->held.len == 0 &&
                          (s->stats->finish[0] == '\0' || strcmp(s->stats->finish, "stop") == 0);
    const bool has_waited = s->filter.place == THOUGHTS_PRESUMED;
    TRY(thought_filter_end(&s->filter, is_whole));
    struct slice text = buf_slice(&s->filter.text);
    const uint64_t bound = provider_terms_tokens_wanted(s->request) - PROVIDER_THOUGHT_TOKENS;
    if (has_waited && text.len > 0 && !s->terms.is_clients && s->chunks > bound) {
        text.len = utf8_cut(text, text.len * bound / s->chunks);
        note_finish(s, SLICE_LIT("length"));
    }
    TRY(hand_on_thought(s, buf_slice(&s->filter.thought)));
    return hand_on_text(s, text);
}

static enum shoal_err take_choice(struct provider_stream *s, struct json_value choice,
                                  struct errbuf *why)
{
    struct json_value v;
    struct choice_delta d = count_choice(s, choice);
    TRY(s->is_filtered ? filter_thoughts(s, &d, why) : SHOAL_OK);
    if (s->is_left) {
        return SHOAL_OK;
    }
    if (is_over_bound(s)) {
        s->chunks--;
        return leave(s, "length");
    }
    TRY(hand_on_thought(s, d.thought));
    TRY(hand_on_thought(s, buf_slice(&s->filter.thought)));
    if (s->request->wants_logprobs && s->listener->logprobs != NULL &&
        json_get(choice, "logprobs", &v)) {
        TRY(go_on_if(s, provider__hand_on_logprobs(s->listener, s->request->top_logprobs, v)));
    }
    TRY(hand_on_text(s, d.text));
    if (s->request->tools.len > 0) {
        provider_turn_add(&s->reasoning, d.members);
    }
    if (json_get(d.members, "tool_calls", &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            TRY(take_or_hold_call(s, v, why));
        }
    }
    if (!s->is_left) {
        TRY(check_finish(s, choice, why));
        note_finish(s, json_string_or(choice, "finish_reason", ""));
    }
    return SHOAL_OK;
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
    TRY(hand_on_extra(s, GENERATE_REPLY, slice_from_str(chunk)));
    return leave(s, "length");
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
        if (s->call->is_tried_once && !s->has_word) { /* The caller can still go elsewhere. */
            TRY(check_finish(s, choice, why));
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
    TRY(hand_on_held(s));
    TRY(hand_on_extra(s, GENERATE_REPLY, json));
    if (s->calls_len > 0 && !had_calls && s->listener->call != NULL) {
        const struct tool_call_delta call = { .index = 0 };
        TRY(go_on_if(s, s->listener->call(s->listener->arg, &call)));
    }
    return hand_on_text(s, text);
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

static enum shoal_err take_reply(struct provider_stream *s, struct json_value reply,
                                 struct errbuf *why)
{
    struct json_value v;
    const enum shoal_err rc = provider__check_reply(s->call->provider, reply, why);
    s->has_failed = rc != SHOAL_OK;
    if (json_get(reply, "usage", &v) && json_kind(v) == JSON_OBJECT) {
        take_usage(s, v);
    }
    if (rc != SHOAL_OK || s->terms.body.len > 0 || !json_get(reply, "choices", &v)) {
        return rc;
    }
    struct json_iter it = json_iter(v);
    return json_next(&it, NULL, &v) ? take_choice(s, v, why) : SHOAL_OK;
}

static enum shoal_err take_response(struct provider_stream *s, struct json_value event,
                                    struct errbuf *why)
{
    struct json_writer w;
    SCOPED(buf_release) struct buf chunks = buf_make(PROVIDER_REPLY_BYTES_MAX);
    json_writer_init(&w, &chunks);
    provider_responses_to_chunks(event, &w);
    return take_each(s, &chunks, take_reply, why);
}

static enum shoal_err take_chunk(struct provider_stream *s, struct slice json, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    if (slice_is(json, "[DONE]") || s->is_done) {
        s->is_done = true;
        return SHOAL_OK;
    }
    if (json_parse(json, &doc, NULL) != SHOAL_OK) {
        return provider__broken(s->call->provider, "a reply that is no JSON", why);
    }
    TRY((s->uses_responses ? take_response : take_reply)(s, json_root(doc), why));
    if (s->terms.body.len > 0) {
        TRY(take_verbatim(s, json_root(doc), json, why));
    }
    return s->bytes <= ANSWER_BYTES_MAX
               ? SHOAL_OK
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

enum shoal_err provider_stream_take(void *arg, struct slice bytes, struct errbuf *why)
{
    struct provider_stream *s = arg;
    for (size_t i = 0; !s->has_begun && i < bytes.len; i++) {
        s->has_begun = bytes.data[i] > ' ';
        s->is_whole_reply = bytes.data[i] == '{';
    }
    while (bytes.len > 0) {
        const char *end = s->is_whole_reply ? NULL : memchr(bytes.data, '\n', bytes.len);
        const size_t len = end == NULL ? bytes.len : (size_t)(end - bytes.data);
        TRY(append(s, &s->line, slice_make(bytes.data, len), why));
        if (end == NULL) {
            break;
        }
        TRY(take_line(s, why));
        bytes = slice_make(end + 1, bytes.len - len - 1);
    }
    return SHOAL_OK;
}

bool provider_stream_is_gone(void *arg)
{
    struct provider_stream *s = arg;
    if (s->is_left) {
        return clock_mono_ns(provider__clock(s->call->provider)) >= s->drain_until_ns;
    }
    if (s->listener->is_gone != NULL && s->listener->is_gone(s->listener->arg)) {
        (void)leave(s, "canceled");
        s->drain_until_ns = 0;
    }
    return s->is_left;
}

/* A stream that ends without a finish or [DONE] was cut, and must not pass for a whole answer. */
enum shoal_err provider_stream_end(struct provider_stream *s, struct errbuf *why)
{
    TRY(s->is_whole_reply ? take_chunk(s, buf_slice(&s->line), why)
                          : provider_stream_take(s, SLICE_LIT("\n\n"), why));
    if (!s->is_left && s->is_filtered && (s->stats->finish[0] != '\0' || s->is_done)) {
        TRY(end_thoughts(s));
    }
    if (!s->is_left && s->terms.body.len == 0 && s->held.len > 0) {
        (void)buf_append_char(&s->held, ']');
        TRY(take_each(s, &s->held, take_call, why));
    }
    if (s->is_left) {
        return SHOAL_OK;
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
