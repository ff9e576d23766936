/* The JSON of the operations on models, and their handlers. The members are named as in OpenAI's
 * API, so that its clients can call them. models.h, embeddings.h and chat.h do the work, and know
 * nothing of these names: a front with another dialect calls them with the same structs. */
#include "base/base64.h"
#include "server/service/embeddings.h"
#include "wire/message.h"

/* Defines the type of a member that always has this JSON text. */
#define CONSTANT_TYPE(name, json)                                       \
    static void write_##name(struct json_writer *w, const void *unused) \
    {                                                                   \
        (void)unused;                                                   \
        json_put_raw(w, SLICE_LIT(json));                               \
    }                                                                   \
    static const struct json_type name = { .schema = "{\"const\":" json "}", .write = write_##name }

CONSTANT_TYPE(const_zero, "0");
CONSTANT_TYPE(const_list, "\"list\"");
CONSTANT_TYPE(const_model, "\"model\"");
CONSTANT_TYPE(const_shoal, "\"shoal\"");
CONSTANT_TYPE(const_embedding, "\"embedding\"");

/* --- models ----------------------------------------------------------------------------------- */

static const struct json_key model_keys[] = {
    { JSON_OUT("id", struct model_entry, name) },   { JSON_OUT_BY("object", const_model) },
    { JSON_OUT_BY("created", const_zero) },         { JSON_OUT_BY("owned_by", const_shoal) },
    { JSON_OUT("kind", struct model_entry, kind) },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct model_entry, model_keys) };

static const struct json_key models_keys[] = {
    { JSON_OUT_BY("object", const_list) },
    { JSON_OUT_LIST("data", struct model_list, entries, len, model_type) },
};
static const struct json_type models_type = { JSON_OBJECT_TYPE(struct model_list, models_keys) };

static enum shoal_err run_get_models(struct call *call, const void *request, void *reply)
{
    (void)request;
    return models_list(call, reply);
}

const struct handler get_models_handler = {
    .summary = "Lists the served models, and the collections that answer chats.",
    .reply = &models_type,
    .run = run_get_models,
};

static enum shoal_err run_get_model(struct call *call, const void *request, void *reply)
{
    (void)request;
    return models_get(call, call->names[0], reply);
}

const struct handler get_model_handler = {
    .summary = "Shows a served model or a collection.",
    .reply = &model_type,
    .run = run_get_model,
};

/* --- embeddings ------------------------------------------------------------------------------- */

/* Tokens are numbers of the client's own vocabulary, which it does not name. */
static enum shoal_err take_text(struct json_reader *r, struct json_value v, size_t i,
                                struct slice *out)
{
    if (json_kind(v) == JSON_U64 || json_kind(v) == JSON_ARRAY) {
        return err_set_about(r->why, ERR_ABOUT_NAMED, SHOAL_EUNSUPPORTED,
                             "input as numbers of tokens; send texts. LangChain's "
                             "OpenAIEmbeddings does with check_embedding_ctx_length=False");
    }
    if (!json_string(v, out)) {
        return json_wrong(r, v, "a string");
    }
    if (out->len > WIRE_PAYLOAD_MAX) {
        return err_set(r->why, SHOAL_ETOOBIG, "input[%zu]: %zu bytes; at most %u", i, out->len,
                       WIRE_PAYLOAD_MAX);
    }
    return out->len > 0 ? SHOAL_OK : err_set(r->why, SHOAL_EINVAL, "must not be empty");
}

static enum shoal_err take_input(struct json_reader *r, struct json_value v, void *out)
{
    struct embeddings_request *request = out;
    const size_t len = json_kind(v) == JSON_ARRAY ? json_len(v) : 1;
    if (request->inputs_len > 0) {
        return err_set(r->why, SHOAL_EINVAL, "given twice");
    }
    if (len == 0 || len > EMBEDDINGS_INPUTS_MAX) {
        return err_set(r->why, SHOAL_EVALIDATION, "from 1 to %d texts", EMBEDDINGS_INPUTS_MAX);
    }
    struct slice *texts = arena_array(r->arena, len, sizeof(*texts));
    if (texts == NULL) {
        return SHOAL_ENOMEM;
    }
    request->inputs = texts;
    request->inputs_len = len;
    if (json_kind(v) != JSON_ARRAY) {
        return json_at_index(r, take_text(r, v, 0, texts), 0);
    }
    struct json_value item;
    size_t i = 0;
    for (struct json_iter it = json_iter(v); json_next(&it, NULL, &item); i++) {
        const enum shoal_err rc = take_text(r, item, i, &texts[i]);
        if (rc != SHOAL_OK) {
            return json_at_index(r, rc, i);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err take_encoding(struct json_reader *r, struct json_value v, void *bool_out)
{
    struct slice word;
    if (!json_string(v, &word) || !(slice_is(word, "float") || slice_is(word, "base64"))) {
        return json_wrong(r, v, "float or base64");
    }
    *(bool *)bool_out = slice_is(word, "base64");
    return SHOAL_OK;
}

static enum shoal_err take_dimensions(struct json_reader *r, struct json_value v, void *u64_out)
{
    uint64_t *out = u64_out;
    return json_u64(v, out) && *out > 0 ? SHOAL_OK : json_wrong(r, v, "a whole number");
}

static const struct json_type texts_type = {
    .schema = "{\"type\":[\"string\",\"array\"],\"items\":{\"type\":\"string\"}}"
};
static const struct json_type encoding_type = { .schema = "{\"enum\":[\"float\",\"base64\"]}" };

static const struct json_key embeddings_request_keys[] = {
    { JSON_BY("input", take_input), .type = &texts_type, .required = true },
    { JSON_TO_TEXT("model", struct embeddings_request, model) },
    { JSON_TO(bool, "encoding_format", struct embeddings_request, as_base64, take_encoding),
      .type = &encoding_type },
    { JSON_TO(uint64_t, "dimensions", struct embeddings_request, dimensions, take_dimensions),
      .type = &json_u64_type },
};
static const struct json_type embeddings_request_type = {
    JSON_OBJECT_TYPE(struct embeddings_request, embeddings_request_keys), .manner = JSON_OF_SETTINGS
};

/* Clients decode base64 as little-endian floats. */
static void write_vector(struct json_writer *w, const void *value)
{
    const struct text_embedding *e = value;
    if (!e->as_base64) {
        json_put_floats(w, e->vector, e->dim);
        return;
    }
    json_put_raw(w, SLICE_LIT("\""));
    base64_encode(slice_make(e->vector, e->dim * sizeof(*e->vector)), w->out);
    (void)buf_append_char(w->out, '"');
}

static const struct json_type vector_type = {
    .schema = "{\"type\":[\"array\",\"string\"],\"items\":{\"type\":\"number\"},"
              "\"contentEncoding\":\"base64\"}",
    .write = write_vector
};

static const struct json_key embedding_keys[] = {
    { JSON_OUT_BY("object", const_embedding) },
    { JSON_OUT("index", struct text_embedding, index) },
    { JSON_OUT_BY("embedding", vector_type) },
};
static const struct json_type embedding_type = { JSON_OBJECT_TYPE(struct text_embedding,
                                                                  embedding_keys) };

static const struct json_key embeddings_usage_keys[] = {
    { JSON_OUT("prompt_tokens", struct embeddings_reply, tokens) },
    { JSON_OUT("total_tokens", struct embeddings_reply, tokens) },
};
static const struct json_type embeddings_usage_type = { JSON_OBJECT_TYPE(struct embeddings_reply,
                                                                         embeddings_usage_keys) };

/* An argument may have the empty name. */
static bool embeddings_has_ignored(const void *reply)
{
    return ((const struct embeddings_reply *)reply)->ignored.data != NULL;
}

static const struct json_key embeddings_keys[] = {
    { JSON_OUT_BY("object", const_list) },
    { JSON_OUT_LIST("data", struct embeddings_reply, list, len, embedding_type) },
    { JSON_OUT("model", struct embeddings_reply, model.name) },
    { JSON_OUT_BY("usage", embeddings_usage_type) },
    { JSON_OUT("ignored", struct embeddings_reply, ignored), .if_empty = JSON_LEFT_OUT,
      .is_there = embeddings_has_ignored },
};
static const struct json_type embeddings_type = { JSON_OBJECT_TYPE(struct embeddings_reply,
                                                                   embeddings_keys) };

static enum shoal_err run_embeddings(struct call *call, const void *request, void *reply)
{
    return embeddings_create(call, request, reply);
}

const struct handler embeddings_handler = {
    .summary = "Turns texts into vectors.",
    .request = &embeddings_request_type,
    .reply = &embeddings_type,
    .run = run_embeddings,
};
