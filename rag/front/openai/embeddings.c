/* POST /v1/embeddings. */
#include "rag/service/inference/embeddings.h"

#include "base/base64.h"
#include "limit/money.h"
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"

/* --- the request ------------------------------------------------------------------------------ */

static enum shoal_err take_input(struct json_reader *r, struct json_value v, void *out)
{
    struct embeddings_request *request = out;
    return openai_read_texts(r, v, EMBEDDINGS_INPUTS_MAX, &request->inputs, &request->inputs_len);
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

static const struct json_type encoding_type = { .schema = "{\"enum\":[\"float\",\"base64\"]}" };

static const struct json_key request_keys[] = {
    { JSON_BY("input", take_input), .type = &openai_texts_type,
      .description = "A text, or up to 2,048 of them. Only a provider accepts token ids." },
    { JSON_FIELD_OPT("model", struct embeddings_request, model),
      .description = "The embedder; by default the server's first." },
    { JSON_FIELD_AS("encoding_format", struct embeddings_request, as_base64, encoding_type),
      .take = take_encoding, .description = "How vectors are written; `float` by default." },
    { JSON_FIELD("dimensions", struct embeddings_request, dimensions), .take = take_dimensions,
      .description = "A worker accepts only its model's dimension." },
    { OPENAI_UNUSED("user") },
    { .name = "input", .required = true },
};

static const struct json_type request_type;

static enum shoal_err take_for_worker(struct json_reader *r, struct json_value body, void *out)
{
    struct embeddings_request *request = out;
    r->ignored = &request->ignored;
    return openai_read_body(r, body, &request_type, out);
}

static enum shoal_err take_for_routing(struct json_reader *r, struct json_value body, void *out)
{
    static const struct json_key keys[] = {
        { JSON_FIELD_OPT("model", struct embeddings_request, model) },
        { JSON_BY("input", json_take_seen), .required = true },
    };
    return JSON_READ(r, body, keys, out);
}

/* A plain request gets the vectors that a collection would store, in batches that the provider
 * takes. Any further member may change their form, so then the provider's reply is handed on. */
static enum shoal_err take_embeddings(struct json_reader *r, struct json_value body, void *out)
{
    struct embeddings_request *request = out;
    struct json_value v;
    const enum shoal_err rc = openai_read_twice(r, body, take_for_worker, take_for_routing, out,
                                                &request->worker_refusal);
    if (rc != SHOAL_OK || (request->worker_refusal == NULL && request->ignored.data == NULL &&
                           request->dimensions == 0 && !json_given(body, "user", &v))) {
        return rc;
    }
    struct json_value *sent = arena_alloc(r->arena, sizeof(*sent));
    if (sent == NULL) {
        return SHOAL_ENOMEM;
    }
    *sent = body;
    request->sent = sent;
    return SHOAL_OK;
}

static const struct json_type request_type = {
    JSON_OBJECT_TYPE(struct embeddings_request, request_keys), .manner = JSON_OF_SETTINGS,
    .take = take_embeddings
};

/* --- the reply -------------------------------------------------------------------------------- */

CONSTANT_TYPE(const_list, "\"list\"");
CONSTANT_TYPE(const_embedding, "\"embedding\"");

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
              "\"description\":\"A string holds little-endian floats in base64.\"}",
    .write = write_vector
};

static const struct json_key embedding_keys[] = {
    { JSON_FIELD_BY("object", const_embedding) },
    { JSON_FIELD("index", struct text_embedding, index),
      .description = "The text's position in the request, from 0." },
    { JSON_FIELD_BY("embedding", vector_type) },
    { JSON_FIELD("truncated", struct text_embedding, truncated), .if_empty = JSON_LEFT_OUT,
      .description = "The model read only the text's beginning." },
};
static const struct json_type embedding_type = { JSON_OBJECT_TYPE(struct text_embedding,
                                                                  embedding_keys) };

static const struct json_key embeddings_usage_keys[] = {
    { JSON_FIELD("prompt_tokens", struct embeddings_reply, tokens),
      .description = "How many tokens the model read." },
    { JSON_FIELD("total_tokens", struct embeddings_reply, tokens),
      .description = "The same as `prompt_tokens`." },
    { JSON_FIELD_AS("cost", struct embeddings_reply, cost, money_type), .if_empty = JSON_LEFT_OUT,
      .description = "The cost of the tokens, if the model has a price." },
};
static const struct json_type embeddings_usage_type = { JSON_OBJECT_TYPE(struct embeddings_reply,
                                                                         embeddings_usage_keys) };

/* An argument may have the empty name. */
static bool embeddings_has_ignored(const void *reply)
{
    return ((const struct embeddings_reply *)reply)->ignored.data != NULL;
}

static const struct json_key embeddings_keys[] = {
    { JSON_FIELD_BY("object", const_list) },
    { JSON_FIELD_LIST("data", struct embeddings_reply, list, len, embedding_type),
      .description = "The vector of each text, in their order." },
    { JSON_FIELD("model", struct embeddings_reply, model.name), .description = "The embedder." },
    { JSON_FIELD_BY("usage", embeddings_usage_type), .description = "The usage that was charged." },
    { JSON_FIELD("ignored", struct embeddings_reply, ignored), .if_empty = JSON_LEFT_OUT,
      .is_there = embeddings_has_ignored, .description = "The first argument that had no effect." },
};
RELAYED_TYPE(embeddings_type, struct embeddings_reply, embeddings_keys, relayed);

static enum shoal_err run_embeddings(struct call *call, const void *request, void *reply)
{
    return embeddings_create(call, request, reply);
}

const struct handler openai_embeddings_handler = {
    .summary = "Embeds texts as vectors.",
    .request = &request_type,
    .reply = &embeddings_type,
    .run = run_embeddings,
    .example = "{\"input\": \"The harbour opens at six.\"}",
};
