/* Providers word their refusals in many ways, and wrap them in many forms. But nearly all name the
 * member that they refuse, so the whole reply is searched for the names of ours. */
#include "models/providers/provider_members.h"

#include "base/json/json.h"
#include "base/scope.h"

#include <ctype.h>
#include <strings.h>

#define SPELLINGS_MAX 3
#define RESPONSES_ROUTE "v1/responses"
#define EFFORTS (MEMBER_NO_EFFORT | MEMBER_LOW_EFFORT)

static const struct {
    unsigned members;
    const char *spellings[SPELLINGS_MAX]; /* The first is printed; the others may be NULL. */
} names[] = {
    { MEMBER_BOUND, { "max_tokens", "max_completion_tokens", "max_output_tokens" } },
    { MEMBER_STREAM, { "stream" } },
    { MEMBER_STREAM_OPTIONS, { "stream_options", "include_usage" } },
    { MEMBER_SEED, { "seed" } },
    { MEMBER_TEMPERATURE, { "temperature" } },
    { MEMBER_TEMPLATE_ARGUMENTS, { "chat_template_kwargs", "enable_thinking" } },
    { EFFORTS, { "reasoning_effort", "effort" } },
    { MEMBER_SCHEMA, { "response_format", "json_schema" } },
    { MEMBER_TURN, { "reasoning", "reasoning_content", "reasoning_details" } },
};
#define NAMES_LEN (sizeof(names) / sizeof(names[0]))

static bool is_of_name(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static bool has_name(struct slice text, const char *name)
{
    for (size_t at = 0, end = 0; name != NULL && at < text.len; at = end + 1) {
        for (end = at; end < text.len && is_of_name(text.data[end]);) {
            end++;
        }
        if (end - at == strlen(name) && strncasecmp(text.data + at, name, end - at) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns whether the reply is the API's own error, and not a proxy's, and has no code in words
 * such as "content_filter". */
static bool is_unexplained(struct slice body)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice code = SLICE_LIT("");
    if (json_parse(body, &doc, NULL) != SHOAL_OK) {
        return false;
    }
    struct json_value v = json_root(doc);
    struct json_iter it = json_iter(v);
    const bool is_error = (json_kind(v) != JSON_ARRAY || json_next(&it, NULL, &v)) &&
                          json_get(v, "error", &v);
    (void)json_get_string(v, "code", &code);
    const bool has_cause = code.len > 0 && isalpha((unsigned char)code.data[0]);
    return is_error && !has_cause;
}

unsigned provider_members_blame(const struct provider_refusal *refusal)
{
    const unsigned added = refusal->added;
    if ((added & MEMBER_ROUTES) != 0 && refusal->body.len > 0 &&
        memmem(refusal->body.data, refusal->body.len, RESPONSES_ROUTE, strlen(RESPONSES_ROUTE)) !=
            NULL) {
        return added & MEMBER_ROUTES;
    }
    if (refusal->rc != SHOAL_EINVAL && refusal->rc != SHOAL_ETOOBIG) {
        return 0;
    }
    if (refusal->rc == SHOAL_ETOOBIG) { /* Some count the bound into the prompt's length. */
        return added & MEMBER_BOUND;
    }
    if ((added & MEMBER_FORMER_BOUND_NAME) != 0 &&
        has_name(refusal->body, "max_completion_tokens")) {
        return MEMBER_FORMER_BOUND_NAME;
    }
    unsigned named = 0;
    for (size_t i = 0; i < NAMES_LEN; i++) {
        for (size_t k = 0; k < SPELLINGS_MAX; k++) {
            named |= has_name(refusal->body, names[i].spellings[k]) ? names[i].members & added : 0;
        }
    }
    if (named != MEMBER_TURN) { /* Refusals of other members speak of reasoning, too. */
        named &= ~(unsigned)MEMBER_TURN;
    }
    if (named != 0 || !refusal->may_guess || !is_unexplained(refusal->body)) {
        return named;
    }
    /* An effort is sent only to a model that has answered without one, so it is suspected first. */
    return (added & EFFORTS) != 0
               ? added & EFFORTS
               : added & ~(unsigned)(MEMBER_FORMER_BOUND_NAME | MEMBER_STREAM | MEMBER_ROUTES);
}

void provider_members_print(unsigned members, struct buf *out)
{
    const char *comma = "";
    for (size_t i = 0; i < NAMES_LEN; i++) {
        if ((members & names[i].members) == names[i].members) {
            (void)buf_printf(out, "%s%s", comma, names[i].spellings[0]);
            comma = ", ";
        }
    }
}
