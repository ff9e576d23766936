/* Generating at a provider: sends the request until its form is accepted, and remembers that form.
 * To cancel it, the connection is closed. */
#include "base/err_cause.h"
#include "base/log.h"
#include "base/scope.h"
#include "models/providers/provider_stream.h"
#include "models/providers/provider_turn.h"

/* Models reason about a greeting in a few hundred tokens. */
#define GREETING_TOKENS_MAX 1024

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

/* Returns the model's note on how its text begins for such a request. */
static enum provider_opening *opening_of(struct provider_model *m, const struct provider_terms *t)
{
    return &m->openings[t->shows_thoughts || t->effort.len > 0];
}

/* Notes in the model what a request that has succeeded went without. A model that thinks although
 * it was asked not to is asked for a low effort from now on. */
static void learn(const struct provider_stream *s, const struct provider_printing *p)
{
    struct provider_model *model = s->call->model;
    SCOPED(buf_release) struct buf names = buf_make(ERRBUF_TEXT_MAX);
    provider_members_print(p->left_out & ~model->refused_members, &names);
    if (names.len > 0 && buf_cstr(&names) != NULL) {
        log_info("a provider's model refuses members that Shoal adds, which are left out now",
                 LOG_STR("provider", model->served.provider), LOG_STR("model", model->served.name),
                 LOG_STR("members", buf_cstr(&names)));
    }
    model->refused_members |= p->left_out | (s->has_thought ? p->added & MEMBER_NO_EFFORT : 0);
    model->thinks = model->thinks || (s->has_thought && !s->terms.is_clients);
    if (s->filter.has_lone_mark && s->filter.rules.watches_answer) {
        *opening_of(model, &s->terms) = OPENING_THOUGHTS;
    }
}

static bool quotes_mark(const struct generator_request *r)
{
    for (size_t i = 0; i < r->messages_len; i++) {
        if (thought_filter_finds_mark(r->messages[i].content)) {
            return true;
        }
    }
    return thought_filter_finds_mark(r->prompt);
}

/* A client gets a raw completion as it is, and also marks that its own prompt speaks of. */
static void begin_filter(struct provider_stream *s)
{
    const struct generator_request *r = s->request;
    const bool is_own = !s->terms.is_clients;
    const bool is_chat = s->terms.body.len == 0 && r->messages_len > 0;
    const bool is_quoted = quotes_mark(r);
    const struct thought_rules rules = {
        .presumes_thoughts = is_chat && *opening_of(s->call->model, &s->terms) != OPENING_PLAIN,
        .expects_json = r->format != OUTPUT_TEXT,
        .trims = is_own,
        .watches_answer = is_own && !is_quoted,
    };
    s->is_filtered = is_own || rules.presumes_thoughts || (is_chat && !is_quoted);
    thought_filter_init(&s->filter, rules, EVENT_BYTES_MAX);
}

/* Sends the request until it has no member of ours that the provider refuses. */
static enum shoal_err send_until_taken(struct provider_stream *s, struct provider_printing *p,
                                       struct provider_exchange *x, struct buf *body,
                                       struct errbuf *why)
{
    enum shoal_err rc = SHOAL_OK;
    const char *route = x->route;
    unsigned blamed = 0;
    unsigned kept = 0; /* A proxy may pass on the demand for a route that it lacks. */
    do {
        p->left_out = (p->left_out | blamed) & ~kept;
        err_clear(why);
        buf_reset(body);
        x->status = 0;
        TRY(provider__print_request(p, body));
        s->uses_responses = p->uses_responses;
        x->route = p->uses_responses ? "/responses" : route;
        x->body = buf_slice(body);
        x->is_silent_long = !p->streams;
        rc = provider__exchange(s->call->provider, x, why);
        const struct provider_refusal told = { .body = buf_slice(x->refusal),
                                               .rc = rc,
                                               .added = p->added & ~kept,
                                               .may_guess = !s->terms.is_clients };
        blamed = x->status >= 400 ? provider_members_blame(&told) : 0;
        if (p->uses_responses && x->status == 404) {
            blamed = kept = MEMBER_ROUTES;
        }
    } while (blamed != 0);
    TRY(rc);
    return provider_stream_end(s, why);
}

static enum shoal_err send_request(struct provider_stream *s, struct provider_printing *p,
                                   struct provider_exchange *x, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(PROVIDER_REQUEST_BYTES_MAX);
    SCOPED(buf_release) struct buf refusal = buf_make(EVENT_BYTES_MAX);
    x->refusal = &refusal;
    const enum shoal_err rc = send_until_taken(s, p, x, &body, why);
    if (x->status == 200 || (x->status == 0 && (s->is_left || rc == SHOAL_ETIMEOUT))) {
        count_tokens(s, body.len);
    }
    x->refusal = NULL;
    return rc;
}

/* Providers have no common code for a refusal of tools: Ollama answers 400, OpenRouter 404 and
 * llama-server 500, and a call that cannot be parsed ends a stream with an error. So the tools are
 * suspected unless the failure speaks of the key, the load or the way to the provider. */
static bool may_be_of_tools(const struct provider_stream *s, long status)
{
    return s->request->tools.len > 0 && (s->has_failed || status == 400 || status == 404 ||
                                         status == 422 || status == 500 || status == 501);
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
        .take = provider_stream_take,
        .is_gone = provider_stream_is_gone,
        .arg = &s,
    };
    struct errbuf failure = { .code = SHOAL_OK };
    stats->finish[0] = '\0';
    buf_init(&s.line, EVENT_BYTES_MAX);
    buf_init(&s.event, EVENT_BYTES_MAX);
    buf_init(&s.held, EVENT_BYTES_MAX);
    buf_init(&s.reasoning, TURN_DELTAS_BYTES_MAX);
    buf_init(&s.signature, SIGNATURE_BYTES_MAX);
    begin_filter(&s);
    const enum shoal_err rc = send_request(&s, &printing, &x, &failure);
    if (x.status == 200) { /* Otherwise a refusal may only have quoted the client's own text. */
        learn(&s, &printing);
    }
    thought_filter_release(&s.filter);
    buf_release(&s.reasoning);
    buf_release(&s.signature);
    buf_release(&s.held);
    buf_release(&s.event);
    buf_release(&s.line);
    if (rc == SHOAL_OK || s.is_left) {
        return SHOAL_OK;
    }
    if (rc != SHOAL_ETOOBIG && err_has_cause(&failure, ERR_CAUSE_NONE) &&
        may_be_of_tools(&s, x.status)) {
        (void)err_because(&failure, ERR_CAUSE_TOOLS, rc);
    }
    return err_repeat(why, rc, &failure);
}

static bool take_no_piece(void *arg, struct slice text)
{
    (void)arg;
    (void)text;
    return false;
}

static bool refuses_a_greeting(struct provider_call *call)
{
    const struct chat_message hello = { .role = SLICE_LIT("user"), .content = SLICE_LIT("Hello") };
    const struct generator_request request = { .messages = &hello,
                                               .messages_len = 1,
                                               .max_tokens = 1 };
    const struct generate_listener listener = { .piece = take_no_piece };
    struct generate_stats stats = { .prompt_tokens = 0 };
    struct provider_call probe = *call;
    const enum shoal_err rc = generate(&probe, &request, &listener, &stats, NULL);
    call->probe_tokens += stats.prompt_tokens + stats.generated_tokens;
    return rc == SHOAL_EINVAL;
}

/* --- how a model's text begins ---------------------------------------------------------------- */

static bool take_any_piece(void *, struct slice)
{
    return true;
}

/* Has the model answer a greeting, and notes whether a closing mark has come alone. If the greeting
 * is refused, nothing is known, and the caller's request presumes reasoning. */
static enum shoal_err learn_opening(struct provider_call *call, const struct provider_terms *asked,
                                    const struct generate_listener *caller, struct errbuf *why)
{
    const struct chat_message hello = { .role = SLICE_LIT("user"),
                                        .content = SLICE_LIT("Reply with the word OK.") };
    const struct provider_terms terms = { .tokens_max = GREETING_TOKENS_MAX,
                                          .shows_thoughts = asked->shows_thoughts,
                                          .effort = asked->effort };
    const struct generator_request request = {
        .messages = &hello, .messages_len = 1, .max_tokens = GREETING_TOKENS_MAX, .terms = &terms
    };
    const struct generate_listener listener = { take_any_piece, caller->is_gone,
                                                .arg = caller->arg };
    struct generate_stats stats = { .prompt_tokens = 0 };
    struct provider_model model = *call->model;
    struct provider_call probe = *call;
    struct errbuf failure = { .code = SHOAL_OK };
    probe.model = &model;
    const enum shoal_err rc = generate(&probe, &request, &listener, &stats, &failure);
    call->probe_tokens += stats.prompt_tokens + stats.generated_tokens;
    if (rc == SHOAL_OK && strcmp(stats.finish, "canceled") != 0) {
        const bool is_plain = *opening_of(&model, &terms) == OPENING_UNKNOWN;
        *opening_of(call->model, &terms) = is_plain ? OPENING_PLAIN : OPENING_THOUGHTS;
    }
    return rc == SHOAL_OK || model_is_refusal(rc) ? SHOAL_OK : err_repeat(why, rc, &failure);
}

/* Some providers answer 400 also to a dead key or an empty account. A greeting tells that from a
 * bad request, which no other model is asked with. */
enum shoal_err provider_generate(struct provider_call *call,
                                 const struct generator_request *request,
                                 const struct generate_listener *listener,
                                 struct generate_stats *stats, struct errbuf *why)
{
    const struct provider_terms terms = provider_terms_of(request);
    if (terms.body.len == 0 && request->messages_len > 0 &&
        *opening_of(call->model, &terms) == OPENING_UNKNOWN) {
        TRY(learn_opening(call, &terms, listener, why));
    }
    const enum shoal_err rc = generate(call, request, listener, stats, why);
    return rc == SHOAL_EINVAL && call->is_tried_once && refuses_a_greeting(call)
               ? err_prefix(why, SHOAL_EUNAVAILABLE, "every request is refused")
               : rc;
}
