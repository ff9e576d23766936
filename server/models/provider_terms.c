#include "server/models/provider_terms.h"

#include "base/json/json_members.h"

#include <string.h>

/* A picture costs about a thousand tokens, whatever the size of its file. */
#define FILE_BYTES 4096
/* No text has so many bytes without a blank, but a file in base64 does. */
#define WORD_BYTES_MAX 16384

struct provider_terms provider_terms_of(const struct generator_request *request)
{
    return request->terms != NULL ? *request->terms
                                  : (struct provider_terms){ .is_clients = false };
}

uint32_t provider_terms_tokens_wanted(const struct generator_request *request)
{
    const struct provider_terms terms = provider_terms_of(request);
    const uint32_t text = request->max_tokens > 0 ? request->max_tokens : GENERATOR_TOKENS_DEFAULT;
    if (!terms.is_clients) {
        return text + PROVIDER_THOUGHT_TOKENS;
    }
    return (terms.has_max_tokens ? text : PROVIDER_OPEN_TOKENS) *
           (terms.answers > 0 ? terms.answers : 1);
}

static bool is_file(struct slice text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] <= ' ' || text.data[i] > '~') {
            return false;
        }
    }
    return text.len > WORD_BYTES_MAX;
}

uint64_t provider_terms_prompt_bytes(struct json_value request)
{
    struct slice text;
    struct json_value member;
    if (json_string(request, &text)) {
        return is_file(text) ? FILE_BYTES : text.len;
    }
    uint64_t bytes = 4; /* A number may be a token. */
    for (struct json_iter it = json_iter(request); json_next(&it, &text, &member);) {
        bytes += text.len + provider_terms_prompt_bytes(member);
    }
    return bytes;
}

void provider_terms_put(struct json_writer *w, const struct provider_terms *terms)
{
    json_key(w, "provider");
    json_begin_object(w);
    json_member_bool(w, "clients", terms->is_clients);
    json_member_bool(w, "has_max_tokens", terms->has_max_tokens);
    json_member_bool(w, "has_top_p", terms->has_top_p);
    json_member_bool(w, "has_seed", terms->has_seed);
    json_member_u64(w, "answers", terms->answers);
    json_member_u64(w, "tokens_max", terms->tokens_max);
    json_member_u64(w, "prompt_bytes", terms->prompt_bytes);
    json_member_string(w, "body", terms->body);
    json_member_bool(w, "completion", terms->is_completion);
    json_member_bool(w, "needs_stream", terms->needs_stream);
    json_member_bool(w, "drops_empty", terms->drops_empty);
    json_member_bool(w, "strict", terms->is_strict);
    json_member_bool(w, "shows_thoughts", terms->shows_thoughts);
    json_member_string(w, "effort", terms->effort);
    json_end_object(w);
}

const struct provider_terms *provider_terms_parse(struct json_value request, struct arena *arena)
{
    static const struct provider_terms earlier = { .is_clients = true,
                                                   .has_max_tokens = true,
                                                   .has_top_p = true,
                                                   .has_seed = true,
                                                   .is_strict = true };
    struct json_value v;
    if (!json_get(request, "provider", &v)) {
        return &earlier;
    }
    struct provider_terms *out = arena_alloc(arena, sizeof(*out));
    if (out != NULL) {
        *out = (struct provider_terms){ .is_clients = json_is_true(v, "clients"),
                                        .has_max_tokens = json_is_true(v, "has_max_tokens"),
                                        .has_top_p = json_is_true(v, "has_top_p"),
                                        .has_seed = json_is_true(v, "has_seed"),
                                        .answers = json_u32_or(v, "answers", 0),
                                        .tokens_max = json_u32_or(v, "tokens_max", 0),
                                        .prompt_bytes = json_u64_or(v, "prompt_bytes", 0),
                                        .body = json_string_or(v, "body", ""),
                                        .is_completion = json_is_true(v, "completion"),
                                        .needs_stream = json_is_true(v, "needs_stream"),
                                        .drops_empty = json_is_true(v, "drops_empty"),
                                        .is_strict = json_is_true(v, "strict"),
                                        .shows_thoughts = json_is_true(v, "shows_thoughts"),
                                        .effort = json_string_or(v, "effort", "") };
    }
    return out;
}
