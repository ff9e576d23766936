/* The logprobs of a provider's answer, in the forms that chats and completions give them. */
#include "base/json/json_members.h"
#include "models/providers/provider_private.h"

#include <math.h>

#define TOKEN_BYTES_MAX 256
/* OpenAI gives this logprob to a token that is very unlikely. */
#define LOGPROB_MIN (-9999.0)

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
static bool hand_on_token(const struct generate_listener *to, size_t wanted,
                          struct token_logprob chosen, const struct json_value *likeliest)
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
    const struct token_logprobs token = { chosen, top, len < wanted ? len : wanted };
    return to->logprobs(to->arg, &token);
}

static bool take_entries(const struct generate_listener *to, size_t wanted,
                         struct json_value entries)
{
    struct json_value entry;
    struct json_value top;
    bool goes_on = true;
    for (struct json_iter it = json_iter(entries); goes_on && json_next(&it, NULL, &entry);) {
        char room[TOKEN_BYTES_MAX];
        goes_on = hand_on_token(to, wanted, token_of(entry, room),
                                json_get(entry, "top_logprobs", &top) ? &top : NULL);
    }
    return goes_on;
}

/* A chat has an entry for each token, and /completions has three lists side by side. */
bool provider__hand_on_logprobs(const struct generate_listener *to, size_t wanted,
                                struct json_value logprobs)
{
    struct json_value token;
    struct json_value value;
    struct json_value top;
    struct slice text;
    if (json_get(logprobs, "content", &value)) {
        return take_entries(to, wanted, value);
    }
    if (!json_get(logprobs, "tokens", &token) || !json_get(logprobs, "token_logprobs", &value)) {
        return true;
    }
    const bool has_tops = json_get(logprobs, "top_logprobs", &top);
    struct json_iter tokens = json_iter(token);
    struct json_iter values = json_iter(value);
    struct json_iter tops = json_iter(has_tops ? top : value);
    bool goes_on = true;
    while (goes_on && json_next(&tokens, NULL, &token) && json_string(token, &text) &&
           json_next(&values, NULL, &value)) {
        goes_on = hand_on_token(to, wanted, (struct token_logprob){ text, logprob_of(value) },
                                has_tops && json_next(&tops, NULL, &top) ? &top : NULL);
    }
    return goes_on;
}
