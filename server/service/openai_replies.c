/* The handlers of the operations on models, and their replies in the JSON of OpenAI's API. The work
 * is done by models.h, embeddings.h and chat.h, which know nothing of that JSON: a front with
 * another dialect calls them with the same structs. */
#include "base/base64.h"
#include "server/service/openai_requests.h"

/* Defines the type of a member that always has this JSON text. */
#define CONSTANT_TYPE(name, json)                                       \
    static void write_##name(struct json_writer *w, const void *unused) \
    {                                                                   \
        (void)unused;                                                   \
        json_put_raw(w, SLICE_LIT(json));                               \
    }                                                                   \
    static const struct json_type name = { .schema = "{\"const\":" json "}", .write = write_##name }

CONSTANT_TYPE(const_zero, "0");
CONSTANT_TYPE(const_null, "null");
CONSTANT_TYPE(const_list, "\"list\"");
CONSTANT_TYPE(const_model, "\"model\"");
CONSTANT_TYPE(const_shoal, "\"shoal\"");
CONSTANT_TYPE(const_embedding, "\"embedding\"");
CONSTANT_TYPE(const_completion, "\"chat.completion\"");
CONSTANT_TYPE(const_chunk, "\"chat.completion.chunk\"");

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
    .request = &openai_embeddings_type,
    .reply = &embeddings_type,
    .run = run_embeddings,
};

/* --- chats ------------------------------------------------------------------------------------ */

static const struct json_key chat_usage_keys[] = {
    { JSON_OUT("prompt_tokens", struct chat_usage, prompt_tokens) },
    { JSON_OUT("completion_tokens", struct chat_usage, completion_tokens) },
    { JSON_OUT("total_tokens", struct chat_usage, total_tokens) },
};
static const struct json_type chat_usage_type = { JSON_OBJECT_TYPE(struct chat_usage,
                                                                   chat_usage_keys) };

static const struct json_key said_keys[] = {
    { JSON_OUT("role", struct chat_choice, role) },
    { JSON_OUT("content", struct chat_choice, text) },
    { JSON_OUT_BY("refusal", const_null) },
};
static const struct json_type said_type = { JSON_OBJECT_TYPE(struct chat_choice, said_keys) };

static const struct json_key choice_keys[] = {
    { JSON_OUT_BY("index", const_zero) },
    { JSON_OUT_BY("message", said_type) },
    { JSON_OUT_BY("logprobs", const_null) },
    { JSON_OUT("finish_reason", struct chat_choice, finish) },
};
static const struct json_type choice_type = { JSON_OBJECT_TYPE(struct chat_choice, choice_keys) };

static bool chat_has_ignored(const void *completion)
{
    return ((const struct chat_completion *)completion)->ignored.data != NULL;
}

/* The reply and an event differ in their "object", their choices and their key for the usage. */
#define COMPLETION_KEYS(object, of_choice, ...)                                                \
    { JSON_OUT("id", struct chat_completion, id) }, { JSON_OUT_BY("object", object) },         \
        { JSON_OUT("created", struct chat_completion, created_s) },                            \
        { JSON_OUT("model", struct chat_completion, model) },                                  \
        { JSON_OUT_BY("system_fingerprint", const_null) },                                     \
        { JSON_OUT_ARRAY("choices", struct chat_completion, choice, choices_len, of_choice) }, \
        { __VA_ARGS__ },                                                                       \
        { JSON_OUT_LIST("citations", struct chat_completion, citations, citations_len,         \
                        passage_citation_type),                                                \
          .if_empty = JSON_LEFT_OUT },                                                         \
    {                                                                                          \
        JSON_OUT("ignored", struct chat_completion, ignored), .if_empty = JSON_LEFT_OUT,       \
                                                              .is_there = chat_has_ignored     \
    }
#define USAGE_KEY JSON_OUT_POINTER("usage", struct chat_completion, usage, chat_usage_type)

static const struct json_key completion_keys[] = {
    COMPLETION_KEYS(const_completion, choice_type, USAGE_KEY),
};
static const struct json_type completion_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                                   completion_keys) };

static bool has_text(const void *choice)
{
    return ((const struct chat_choice *)choice)->text.data != NULL;
}

static const struct json_key delta_keys[] = {
    { JSON_OUT("role", struct chat_choice, role), .if_empty = JSON_LEFT_OUT },
    { JSON_OUT("content", struct chat_choice, text), .if_empty = JSON_LEFT_OUT,
      .is_there = has_text },
};
static const struct json_type delta_type = { JSON_OBJECT_TYPE(struct chat_choice, delta_keys) };

static const struct json_key chunk_choice_keys[] = {
    { JSON_OUT_BY("index", const_zero) },
    { JSON_OUT_BY("delta", delta_type) },
    { JSON_OUT_BY("logprobs", const_null) },
    { JSON_OUT("finish_reason", struct chat_choice, finish), .if_empty = JSON_AS_NULL },
};
static const struct json_type chunk_choice_type = { JSON_OBJECT_TYPE(struct chat_choice,
                                                                     chunk_choice_keys) };

/* An event has "usage" only if it was asked for, and it is null in all but the last. */
static const struct json_key chunk_usage_keys[] = { { USAGE_KEY, .if_empty = JSON_AS_NULL } };
static const struct json_type chunk_usage_type = { JSON_OBJECT_TYPE(struct chat_completion,
                                                                    chunk_usage_keys) };

static bool includes_usage(const void *completion)
{
    return ((const struct chat_completion *)completion)->include_usage;
}

static const struct json_key chunk_keys[] = {
    COMPLETION_KEYS(const_chunk, chunk_choice_type, JSON_OUT_BY(NULL, chunk_usage_type),
                    .if_empty = JSON_LEFT_OUT, .is_there = includes_usage),
};
static const struct json_type chunk_type = { JSON_OBJECT_TYPE(struct chat_completion, chunk_keys) };

static enum shoal_err run_chat(struct call *call, const void *request, void *reply)
{
    return chat_complete(call, &((const struct openai_chat *)request)->request, reply);
}

const struct handler chat_handler = {
    .summary = "Continues a chat by a language model, or from the collection named as the model. "
               "Over HTTP a stream ends with the text [DONE], or with an error as in a refusal.",
    .request = &openai_chat_type,
    .reply = &completion_type,
    .event = &chunk_type,
    .run = run_chat,
};
