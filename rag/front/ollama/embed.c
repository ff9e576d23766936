/* POST /api/embed, and the older /api/embeddings for one text. */
#include "rag/front/ollama/models.h"
#include "rag/front/openai/arguments.h"
#include "rag/front/routes.h"
#include "rag/service/inference/embeddings.h"

/* --- requests --------------------------------------------------------------------------------- */

static enum shoal_err take_input(struct json_reader *r, struct json_value v, void *out)
{
    struct embeddings_request *request = out;
    return openai_read_texts(r, v, EMBEDDINGS_INPUTS_MAX, &request->inputs, &request->inputs_len);
}

static enum shoal_err take_prompt(struct json_reader *r, struct json_value v, void *out)
{
    return json_kind(v) == JSON_STRING ? take_input(r, v, out) : json_wrong(r, v, "a string");
}

/* No option of Ollama's changes a vector. */
static enum shoal_err take_options(struct json_reader *r, struct json_value v, void *unused)
{
    (void)unused;
    return json_read(r, v, NULL, 0, NULL);
}

static enum shoal_err take_truncate(struct json_reader *r, struct json_value v, void *out)
{
    bool truncates = true;
    if (!json_bool(v, &truncates)) {
        return json_wrong(r, v, "true or false");
    }
    ((struct embeddings_request *)out)->truncates = truncates;
    ((struct embeddings_request *)out)->refuses_cuts = !truncates;
    return SHOAL_OK;
}

static const struct json_type options_type = { .schema = "{\"type\":\"object\"}",
                                               .description = "It has no effect." };

static const struct json_key embed_keys[] = {
    { JSON_FIELD_OPT("model", struct embeddings_request, model), .description = "The embedder." },
    { JSON_BY("input", take_input), .type = &openai_texts_type,
      .description = "A text, or up to 2,048 of them." },
    { JSON_FIELD_OPT("dimensions", struct embeddings_request, dimensions), .max = UINT32_MAX,
      .description =
          "A worker accepts only its model's dimension, or 0; a provider may shorten vectors." },
    { JSON_BY("options", take_options), .type = &options_type },
    { JSON_BY("truncate", take_truncate), .type = &json_bool_type,
      .description = "A text that is too long loses its end with `true`, and is refused with "
                     "`false`. By default it is read in parts." },
    { .name = "input", .required = true },
};

static const struct json_key embeddings_keys[] = {
    { JSON_FIELD_OPT("model", struct embeddings_request, model), .description = "The embedder." },
    { JSON_BY("prompt", take_prompt), .type = &json_slice_type, .required = true,
      .description = "The text." },
    { JSON_BY("options", take_options), .type = &options_type },
};

static const struct json_type embed_type;

static enum shoal_err take_embed(struct json_reader *r, struct json_value body, void *out)
{
    r->ignored = &((struct embeddings_request *)out)->ignored;
    return openai_read_body(r, body, &embed_type, out);
}

static enum shoal_err take_embeddings(struct json_reader *r, struct json_value body, void *out)
{
    r->ignored = &((struct embeddings_request *)out)->ignored;
    return JSON_READ(r, body, embeddings_keys, out);
}

static const struct json_type embed_type = { JSON_OBJECT_TYPE(struct embeddings_request,
                                                              embed_keys),
                                             .manner = JSON_OF_SETTINGS, .take = take_embed };
static const struct json_type embeddings_type = {
    JSON_OBJECT_TYPE(struct embeddings_request, embeddings_keys), .manner = JSON_OF_SETTINGS,
    .take = take_embeddings
};

/* --- replies ---------------------------------------------------------------------------------- */

struct ollama_vectors {
    struct embeddings_reply base;
    uint64_t total_ns;
};

static void write_vector(struct json_writer *w, const void *value)
{
    const struct text_embedding *e = value;
    json_put_floats(w, e->vector, e->dim);
}

static const struct json_type vector_type = {
    .size = sizeof(struct text_embedding),
    .schema = "{\"type\":\"array\",\"items\":{\"type\":\"number\"}}",
    .write = write_vector
};

#define TRUNCATED                                                   \
    JSON_FIELD("truncated", struct ollama_vectors, base.truncated), \
        .if_empty = JSON_LEFT_OUT, .description = "How many texts were too long to be read whole."
#define IGNORED                                                 \
    JSON_FIELD("ignored", struct ollama_vectors, base.ignored), \
        .if_empty = JSON_LEFT_OUT, .description = "The first argument that had no effect."

static const struct json_key vectors_keys[] = {
    { JSON_FIELD("model", struct ollama_vectors, base.model.name), .description = "The embedder." },
    { JSON_FIELD_LIST("embeddings", struct ollama_vectors, base.list, base.len, vector_type),
      .description = "The vector of each text, in their order." },
    { JSON_FIELD("total_duration", struct ollama_vectors, total_ns),
      .description = "Nanoseconds of the whole request." },
    { JSON_FIELD("prompt_eval_count", struct ollama_vectors, base.tokens),
      .description = "How many tokens the model read." },
    { TRUNCATED },
    { IGNORED },
};
static const struct json_type vectors_type = { JSON_OBJECT_TYPE(struct ollama_vectors,
                                                                vectors_keys) };

static const struct json_key one_vector_keys[] = {
    { JSON_FIELD_POINTER("embedding", struct ollama_vectors, base.list, vector_type),
      .description = "The text's vector." },
    { TRUNCATED },
    { IGNORED },
};
static const struct json_type one_vector_type = { JSON_OBJECT_TYPE(struct ollama_vectors,
                                                                   one_vector_keys) };

static enum shoal_err run_embed(struct call *call, const void *request, void *reply)
{
    struct embeddings_request r = *(const struct embeddings_request *)request;
    struct ollama_vectors *out = reply;
    r.model = ollama_model_name(call, r.model);
    const enum shoal_err rc = embeddings_create(call, &r, &out->base);
    out->total_ns = clock_mono_ns(call->ctx.clock) - call->start_ns;
    return rc;
}

const struct handler ollama_embed_handler = {
    .summary = "Embeds texts as vectors.",
    .request = &embed_type,
    .reply = &vectors_type,
    .run = run_embed,
    .example = "{\"input\": \"The harbour opens at six.\"}",
};

const struct handler ollama_embeddings_handler = {
    .summary = "Embeds one text as a vector.",
    .request = &embeddings_type,
    .reply = &one_vector_type,
    .run = run_embed,
};
