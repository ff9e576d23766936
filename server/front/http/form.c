#include "server/front/http/form.h"

#include "base/err_json.h"
#include "base/json/json_literal.h"
#include "server/front/http/error.h"
#include "server/front/http/trace.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* Values of the limits' fields. */
#define FIELD_MAX 4096

static double seconds_taken(const struct rest_call *call)
{
    return (double)(clock_mono_ns(call->base.ctx.clock) - call->base.start_ns) / 1e9;
}

/* --- answers -------------------------------------------------------------------------------- */

void rest_form_begin(struct rest_call *call)
{
    json_writer_init(&call->w, call->body);
    if (call->form == ROUTE_RESULT) {
        json_begin_object(&call->w);
        json_key(&call->w, "result");
    }
}

void rest_form_end(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    if (call->form == ROUTE_RESULT) {
        assert(!w->after_key && "the handler wrote its value");
        const struct call *base = &call->base;
        JSON_ADD(w,
                 KV_IF(base->coverage.asked > 0, KV_AS("coverage", &base->coverage, coverage_type)),
                 KV_IF(base->truncated > 0, KV("truncated", base->truncated)),
                 KV_IF(base->warning != NULL, KV("warning", base->warning)),
                 KV_IF(call->ignored.data != NULL, KV("ignored", call->ignored)));
        rest_trace_put(call);
        JSON_ADD(w, KV("status", call->accepted ? "accepted" : "ok"),
                 KV("time", seconds_taken(call)));
        json_end_object(w);
    }
    assert(w->depth == 0);
}

/* --- errors --------------------------------------------------------------------------------- */

bool rest_form_is_of_models(enum route_form form)
{
    return form == ROUTE_OPENAI || form == ROUTE_OLLAMA;
}

unsigned rest_form_status(enum route_form form, enum shoal_err code)
{
    const bool is_of_request = code == SHOAL_EVALIDATION || code == SHOAL_ETOOBIG;
    return rest_form_is_of_models(form) && is_of_request ? 400 : service_status(code);
}

/* The `type` that OpenAI's clients know for a status. */
static const char *openai_type(unsigned status)
{
    switch (status) {
    case 429: return "rate_limit_error";
    case 401: return "authentication_error";
    case 403: return "permission_error";
    default: return status < 500 ? "invalid_request_error" : "server_error";
    }
}

/* Clients that shorten a chat when it has become too long for its model look for the second. */
static const char *openai_code(enum shoal_err code, const struct errbuf *why)
{
    switch (code) {
    case SHOAL_ENOKEY: return "invalid_api_key";
    case SHOAL_ETOOBIG: return "context_length_exceeded";
    case SHOAL_ENOTFOUND:
        return why->about == ERR_ABOUT_REQUEST ? err_word(code) : "model_not_found";
    case SHOAL_ELIMITED: return "rate_limit_exceeded";
    default: return err_word(code);
    }
}

enum shoal_err rest_form_error(const struct rest_call *call, struct buf *out, enum shoal_err code)
{
    return rest_form_is_of_models(call->form)
               ? rest_form_event(call->form, out, code, &call->base.why)
               : rest_error_print(out, code, &call->base.why, seconds_taken(call));
}

enum shoal_err rest_form_event(enum route_form form, struct buf *out, enum shoal_err code,
                               const struct errbuf *why)
{
    char text[ERRBUF_TEXT_MAX + 16]; /* The text of an unsupported feature is its name. */
    (void)snprintf(text, sizeof(text), "%s%s", code == SHOAL_EUNSUPPORTED ? "Not supported: " : "",
                   err_why(why, code));
    if (form == ROUTE_OLLAMA) {
        return JSON_BUILD(out, KV("error", text));
    }
    if (form != ROUTE_OPENAI) {
        return JSON_BUILD(out, KV("type", "error"), KV("code", err_word(code)), KV("message", text),
                          err_public_members(&why->detail));
    }
    const struct slice param = slice_from_str(why->detail.param);
    const struct slice told = slice_from_str(why->detail.code);
    const bool is_told = told.len > 0 && code != SHOAL_ETOOBIG;
    return JSON_BUILD(out,
                      KV_OBJECT("error", KV("message", text),
                                KV("type", openai_type(rest_form_status(ROUTE_OPENAI, code))),
                                param.len > 0 ? KV("param", param) : KV_NULL("param"),
                                is_told ? KV("code", told) : KV("code", openai_code(code, why)),
                                err_public_members(&why->detail)));
}

/* --- limits --------------------------------------------------------------------------------- */

/* Adds what `print` says as a field; one that does not fit is left out. */
static void add_field(struct http_response *res, struct arena *arena, const char *name,
                      const struct limit_decision *told,
                      enum shoal_err (*print)(const struct limit_decision *d, struct buf *out))
{
    struct buf value;
    buf_init(&value, FIELD_MAX);
    const char *text = print(told, &value) == SHOAL_OK && value.len > 0
                           ? arena_strndup(arena, value.data, value.len)
                           : NULL;
    if (text != NULL) {
        http_response_field(res, name, text);
    }
    buf_release(&value);
}

static void add_number(struct http_response *res, struct arena *arena, const char *name,
                       uint64_t value, const char *unit)
{
    char text[48];
    (void)snprintf(text, sizeof(text), "%" PRIu64 "%s", value, unit);
    const char *kept = arena_strndup(arena, text, strlen(text));
    if (kept != NULL) {
        http_response_field(res, name, kept);
    }
}

/* When a refused request may come again, or that it need not. */
static void add_retry(struct http_response *res, struct arena *arena, enum route_form form,
                      const struct limit_decision *d)
{
    if (d->retry_after_ms == LIMIT_NEVER) {
        if (form == ROUTE_OPENAI) { /* its clients repeat whatever fails with 429 */
            http_response_field(res, "X-Should-Retry", "false");
        }
        return;
    }
    add_number(res, arena, "Retry-After", limit_retry_after_s(d), "");
    if (form == ROUTE_OPENAI) {
        add_number(res, arena, "Retry-After-Ms", d->retry_after_ms, "");
    }
}

static bool is_of_tokens(const struct limit_rule *rule)
{
    return rule->unit == LIMIT_GENERATED_TOKENS || rule->unit == LIMIT_PROMPT_TOKENS ||
           rule->unit == LIMIT_EMBEDDED_TOKENS || rule->unit == LIMIT_TOKENS;
}

/* The enforced rule over requests, or over tokens, that has the least left. */
static const struct limit_status *find_nearest(const struct limit_decision *told, bool tokens)
{
    const struct limit_status *nearest = NULL;
    for (size_t i = 0; i < told->statuses_len; i++) {
        const struct limit_status *s = &told->statuses[i];
        const bool fits = tokens ? is_of_tokens(s->rule) : s->rule->unit == LIMIT_REQUESTS;
        if (fits && !s->rule->dry_run && (nearest == NULL || s->remaining < nearest->remaining)) {
            nearest = s;
        }
    }
    return nearest;
}

/* As OpenAI's server tells of a limit: what it holds, what is left, and when it is full again. */
static void add_openai_fields(struct http_response *res, struct arena *arena,
                              const struct limit_decision *told)
{
    static const char *const names[2][3] = {
        { "x-ratelimit-limit-requests", "x-ratelimit-remaining-requests",
          "x-ratelimit-reset-requests" },
        { "x-ratelimit-limit-tokens", "x-ratelimit-remaining-tokens", "x-ratelimit-reset-tokens" },
    };
    for (int i = 0; i < 2; i++) {
        const struct limit_status *s = find_nearest(told, i == 1);
        if (s != NULL) {
            add_number(res, arena, names[i][0], s->rule->burst, "");
            add_number(res, arena, names[i][1], s->remaining, "");
            add_number(res, arena, names[i][2], s->reset_after_ms, "ms");
        }
    }
}

static void add_decision(struct http_response *res, struct arena *arena, enum route_form form,
                         const struct limit_decision *told)
{
    if (told == NULL) {
        return;
    }
    add_field(res, arena, "RateLimit-Policy", told, limit_print_policy);
    add_field(res, arena, "RateLimit", told, limit_print_state);
    if (form == ROUTE_OPENAI) {
        add_openai_fields(res, arena, told);
    }
    if (!told->allowed) {
        add_retry(res, arena, form, told);
    }
}

void rest_add_limit_fields(struct rest_call *call)
{
    if (call->base.ctx.budget != NULL) {
        add_decision(call->res, call->base.arena, call->form, &call->base.ctx.budget->told);
    }
    add_decision(call->res, call->base.arena, call->form, call->base.told);
}

void rest_add_retry_field(struct rest_call *call, unsigned status)
{
    const unsigned told_s = call->base.why.detail.retry_after_s;
    for (size_t i = 0; i < call->res->fields_len; i++) {
        if (strcmp(call->res->fields[i].name, "Retry-After") == 0) {
            return;
        }
    }
    if (status == 503 || (status == 429 && told_s > 0)) {
        add_number(call->res, call->base.arena, "Retry-After", told_s > 0 ? told_s : 1, "");
    }
}
