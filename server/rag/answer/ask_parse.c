#include "base/json/json_read.h"
#include "server/rag/answer/ask.h"
#include "server/rag/retrieve/passages.h"

#define ASK_TOKENS_MAX 100000u

static enum shoal_err take_question(struct json_reader *r, struct json_value v, void *slice_out)
{
    return json_string(v, slice_out) ? SHOAL_OK : json_wrong(r, v, "a text");
}

/* Of a conversation the last thing asked is the question. What was asked before it may tell what
 * "it" is. */
static enum shoal_err take_messages(struct json_reader *r, struct json_value list, void *out)
{
    struct ask_request *request = out;
    struct json_value message;
    struct json_value v;
    size_t i = 0;
    if (json_kind(list) != JSON_ARRAY) {
        return json_wrong(r, list, "an array");
    }
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &message); i++) {
        struct slice role;
        struct slice content;
        if (!json_get(message, "role", &v) || !json_string(v, &role) ||
            !json_get(message, "content", &v) || !json_string(v, &content)) {
            return json_at_index(r, err_set(r->why, SHOAL_EINVAL, "wants a role and a content"), i);
        }
        if (slice_is(role, "user")) {
            request->earlier = request->question;
            request->question = content;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_number(struct json_reader *r, struct json_value v, void *u32_out)
{
    uint32_t *out = u32_out;
    uint64_t n = 0;
    if (!json_u64(v, &n)) {
        return json_wrong(r, v, "a whole number");
    }
    if (n > r->key->max) {
        return err_set(r->why, SHOAL_EVALIDATION, "must be at most %u", (unsigned)r->key->max);
    }
    *out = (uint32_t)n;
    return SHOAL_OK;
}

static enum shoal_err take_temperature(struct json_reader *r, struct json_value v, void *float_out)
{
    float *out = float_out;
    double number = 0;
    if (!json_f64(v, &number) || number < 0 || number > 2) {
        return json_wrong(r, v, "a number from 0 to 2");
    }
    *out = (float)number;
    return SHOAL_OK;
}

static enum shoal_err take_filter(struct json_reader *r, struct json_value v, void *filter_out)
{
    return filter_parse(v, r->arena, filter_out, r->why);
}

#define TO_NUMBER(key, member, most) \
    JSON_TO(uint32_t, key, struct ask_request, member, take_number), .max = (most)

enum shoal_err ask_parse(struct json_value body, struct arena *arena, struct ask_request *out,
                         struct errbuf *why)
{
    static const struct json_key keys[] = {
        { JSON_TO(struct slice, "question", struct ask_request, question, take_question) },
        { JSON_BY("messages", take_messages) },
        { TO_NUMBER("limit", limit, PASSAGES_MAX) },
        { TO_NUMBER("max_tokens", max_tokens, ASK_TOKENS_MAX) },
        { TO_NUMBER("seed", seed, UINT32_MAX) },
        { JSON_TO_BOOL("stream", struct ask_request, stream) },
        { JSON_TO(const struct filter *, "filter", struct ask_request, filter, take_filter) },
        { JSON_TO(float, "temperature", struct ask_request, temperature, take_temperature) },
        { JSON_BY("shard_key", json_take_seen) },
    };
    struct json_reader r = { .arena = arena, .why = why, .manner = JSON_OF_SETTINGS };
    *out = (struct ask_request){ .limit = ASK_PASSAGES_DEFAULT };
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "the body must be an object with a \"question\"");
    }
    enum shoal_err rc = JSON_READ_CLOSED(&r, body, keys, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return out->question.len > 0 && out->question.len <= ASK_QUESTION_MAX
               ? SHOAL_OK
               : err_set(why, SHOAL_EVALIDATION, "question: must have 1 to %d bytes",
                         ASK_QUESTION_MAX);
}
