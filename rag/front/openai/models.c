/* GET /v1/models and /v1/models/{m}. */
#include "rag/service/inference/models.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"

CONSTANT_TYPE(const_zero, "0");
CONSTANT_TYPE(const_list, "\"list\"");
CONSTANT_TYPE(const_model, "\"model\"");
CONSTANT_TYPE(const_shoal, "\"shoal\"");

static const struct json_key model_keys[] = {
    { JSON_FIELD("id", struct model_entry, name),
      .description = "The name that requests give as `model`." },
    { JSON_FIELD_BY("object", const_model) },
    { JSON_FIELD_BY("created", const_zero) },
    { JSON_FIELD_BY("owned_by", const_shoal) },
    { JSON_FIELD("kind", struct model_entry, kind),
      .description = "What it does, such as `generator` or `embedder`, or `collection`." },
    { JSON_FIELD("provider", struct model_entry, provider), .if_empty = JSON_LEFT_OUT,
      .description = "The provider that runs it." },
    { JSON_FIELD("context_length", struct model_entry, context), .if_empty = JSON_LEFT_OUT,
      .description = "Its context length in tokens." },
    { JSON_FIELD("parameter_count", struct model_entry, parameters), .if_empty = JSON_LEFT_OUT,
      .description = "The number of its parameters." },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct model_entry, model_keys) };

static const struct json_key models_keys[] = {
    { JSON_FIELD_BY("object", const_list) },
    { JSON_FIELD_LIST("data", struct model_list, entries, len, model_type),
      .description = "The models, language models first." },
};
static const struct json_type models_type = { JSON_OBJECT_TYPE(struct model_list, models_keys) };

static enum shoal_err run_get_models(struct call *call, const void *request, void *reply)
{
    (void)request;
    return models_list(call, reply);
}

const struct handler openai_get_models_handler = {
    .summary = "Lists the served models, and the collections that answer chats.",
    .reply = &models_type,
    .run = run_get_models,
};

static enum shoal_err run_get_model(struct call *call, const void *request, void *reply)
{
    (void)request;
    return models_get(call, call->names[0], reply);
}

const struct handler openai_get_model_handler = {
    .summary = "Shows a served model or a collection.",
    .reply = &model_type,
    .run = run_get_model,
};
