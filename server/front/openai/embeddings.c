/* POST /v1/embeddings: texts to vectors, as OpenAI's API has it. */
#include "base/json/json_read.h"
#include "server/front/openai/handlers.h"
#include "server/front/openai/openai.h"
#include "wire/message.h"

#include "server/models/metered.h"
#include <inttypes.h>

/* Texts of one request, as OpenAI has it, and of one call to a generator. */
#define INPUTS_MAX 2048
#define INPUTS_BATCH 128

struct embeddings_request {
    struct slice model;
    struct slice *inputs;
    size_t inputs_len;
    uint64_t dimensions; /* 0: the model's */
    bool base64;
    struct slice ignored; /* the first argument without effect; data is NULL: none */
};

/* --- parsing -------------------------------------------------------------------------------- */

/* Tokens are numbers of the client's own vocabulary, which it does not name. */
static enum shoal_err refuse_input(struct json_reader *r, struct json_value v)
{
    return json_kind(v) != JSON_U64 && json_kind(v) != JSON_ARRAY
               ? json_wrong(r, v, "a string")
               : err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED,
                               "input as numbers of tokens; send texts. LangChain's "
                               "OpenAIEmbeddings does with check_embedding_ctx_length=False");
}

static enum shoal_err take_text(struct json_reader *r, struct json_value v, size_t i,
                                struct slice *out)
{
    if (!json_string(v, out)) {
        return json_at_index(r, refuse_input(r, v), i);
    }
    if (out->len == 0) {
        return json_at_index(r, err_set(r->why, SHOAL_EINVAL, "must not be empty"), i);
    }
    return out->len <= WIRE_PAYLOAD_MAX
               ? SHOAL_OK
               : err_set(r->why, SHOAL_ETOOBIG, "input[%zu]: %zu bytes; at most %u", i, out->len,
                         WIRE_PAYLOAD_MAX);
}

/* One text, or a list of them. */
static enum shoal_err take_input(struct json_reader *r, struct json_value v, void *out)
{
    struct embeddings_request *request = out;
    const bool list = json_kind(v) == JSON_ARRAY;
    const size_t len = list ? json_len(v) : 1;
    struct json_value item;
    if (request->inputs_len > 0) {
        return err_set(r->why, SHOAL_EINVAL, "given twice");
    }
    if (len == 0 || len > INPUTS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "from 1 to %d texts", INPUTS_MAX);
    }
    request->inputs = arena_array(r->arena, len, sizeof(*request->inputs));
    if (request->inputs == NULL) {
        return SHOAL_ENOMEM;
    }
    request->inputs_len = len;
    if (!list) {
        return take_text(r, v, 0, &request->inputs[0]);
    }
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        enum shoal_err rc = take_text(r, item, i, &request->inputs[i]);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_format(struct json_reader *r, struct json_value v, void *bool_out)
{
    bool *base64 = bool_out;
    struct slice word;
    if (!json_string(v, &word) || !(slice_is(word, "float") || slice_is(word, "base64"))) {
        return json_wrong(r, v, "float or base64");
    }
    *base64 = slice_is(word, "base64");
    return SHOAL_OK;
}

static enum shoal_err take_dimensions(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    return json_u64(v, out) && *out > 0 ? SHOAL_OK : json_wrong(r, v, "a whole number");
}

static enum shoal_err parse(struct rest_call *call, struct embeddings_request *out)
{
    static const struct json_key keys[] = {
        { JSON_BY("input", take_input) },
        { JSON_TO(bool, "encoding_format", struct embeddings_request, base64, take_format) },
        { JSON_TO_TEXT("model", struct embeddings_request, model) },
        { JSON_TO(uint64_t, "dimensions", struct embeddings_request, dimensions, take_dimensions) },
        { JSON_BY("user", json_take_seen) },
    };
    struct json_value body;
    struct json_reader r = { .arena = call->base.arena,
                             .why = &call->base.why,
                             .manner = JSON_OF_SETTINGS,
                             .ignored = &out->ignored };
    *out = (struct embeddings_request){ 0 };
    enum shoal_err rc = rest_body(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(&call->base.why, SHOAL_EINVAL, "the body must be an object");
    }
    rc = JSON_READ(&r, body, keys, out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return out->inputs_len > 0 ? SHOAL_OK
                               : err_set(&call->base.why, SHOAL_EINVAL, "input: missing");
}

/* --- answering ------------------------------------------------------------------------------ */

/* RFC 4648, section 4; little-endian floats, as the clients of the API decode them. */
static enum shoal_err put_base64(struct rest_call *call, const float *vector, uint32_t dim)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    const unsigned char *in = (const unsigned char *)vector;
    size_t len = (size_t)dim * sizeof(*vector);
    char *text = arena_alloc(call->base.arena, (len + 2) / 3 * 4);
    size_t n = 0;
    if (text == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < len; i += 3) {
        size_t left = len - i;
        uint32_t group = (uint32_t)in[i] << 16 | (left > 1 ? (uint32_t)in[i + 1] << 8 : 0) |
                         (left > 2 ? (uint32_t)in[i + 2] : 0);
        text[n++] = digits[group >> 18];
        text[n++] = digits[group >> 12 & 63];
        text[n++] = left > 1 ? digits[group >> 6 & 63] : '=';
        text[n++] = left > 2 ? digits[group & 63] : '=';
    }
    json_put_string(&call->w, slice_make(text, n));
    return SHOAL_OK;
}

static enum shoal_err put_vector(struct rest_call *call, const struct embeddings_request *request,
                                 const float *vector, uint32_t dim, size_t index)
{
    struct json_writer *w = &call->w;
    json_begin_object(w);
    json_member_str(w, "object", "embedding");
    json_member_u64(w, "index", index);
    json_key(w, "embedding");
    if (!request->base64) {
        json_put_floats(w, vector, dim);
    } else if (put_base64(call, vector, dim) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    json_end_object(w);
    return SHOAL_OK;
}

/* Embeds and prints batch by batch, so that the vectors of all need not be kept. */
static enum shoal_err put_vectors(struct rest_call *call, const struct embeddings_request *request,
                                  const struct served_model *model, uint64_t *tokens)
{
    for (size_t at = 0; at < request->inputs_len; at += INPUTS_BATCH) {
        size_t left = request->inputs_len - at;
        size_t len = left < INPUTS_BATCH ? left : INPUTS_BATCH;
        const float *vectors = NULL;
        uint32_t dim = 0;
        uint64_t used = 0;
        enum shoal_err rc = metered_embed(gateway_model_router(call->base.gateway), &call->base.ctx,
                                          slice_from_str(model->name), request->inputs + at, len,
                                          &vectors, &dim, &used, &call->base.why);
        if (rc != SHOAL_OK) {
            return rc;
        }
        *tokens += used;
        for (size_t i = 0; i < len; i++) {
            rc = put_vector(call, request, vectors + i * dim, dim, at + i);
            if (rc != SHOAL_OK) {
                return rc;
            }
        }
    }
    return SHOAL_OK;
}

enum shoal_err rest_embeddings(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct embeddings_request request;
    struct served_model model;
    uint64_t tokens = 0;
    enum shoal_err rc = parse(call, &request);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = openai_find_model(call, MODEL_EMBEDDER, request.model, &model);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (request.dimensions != 0 && request.dimensions != model.dim) {
        return err_set(&call->base.why, SHOAL_EUNSUPPORTED,
                       "dimensions other than the model's own %" PRIu32, model.dim);
    }
    json_begin_object(w);
    json_member_str(w, "object", "list");
    json_key(w, "data");
    json_begin_array(w);
    rc = put_vectors(call, &request, &model, &tokens);
    if (rc != SHOAL_OK) {
        return rc;
    }
    json_end_array(w);
    json_member_str(w, "model", model.name);
    json_key(w, "usage");
    json_begin_object(w);
    json_member_u64(w, "prompt_tokens", tokens);
    json_member_u64(w, "total_tokens", tokens);
    json_end_object(w);
    openai_put_ignored(w, request.ignored);
    json_end_object(w);
    return SHOAL_OK;
}
