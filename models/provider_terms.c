#include "models/provider_terms.h"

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

#define FIELD(key, member) JSON_FIELD(key, struct provider_terms, member)
static const struct json_key terms_keys[] = {
    { FIELD("clients", is_clients) },
    { FIELD("has_max_tokens", has_max_tokens) },
    { FIELD("has_top_p", has_top_p) },
    { FIELD("has_seed", has_seed) },
    { FIELD("answers", answers) },
    { FIELD("tokens_max", tokens_max) },
    { FIELD("prompt_bytes", prompt_bytes) },
    { FIELD("body", body) },
    { FIELD("completion", is_completion) },
    { FIELD("needs_stream", needs_stream) },
    { FIELD("drops_empty", drops_empty) },
    { FIELD("strict", is_strict) },
    { FIELD("shows_thoughts", shows_thoughts) },
    { FIELD("effort", effort) },
};
const struct json_type provider_terms_type = { JSON_OBJECT_TYPE(struct provider_terms,
                                                                terms_keys) };
