/* GET /api/tags, /api/ps and /api/version, and POST /api/show. */
#include "rag/front/ollama/models.h"

#include "base/digest.h"
#include "rag/front/openai/arguments.h"
#include "rag/front/openai/reply.h"
#include "rag/front/routes.h"
#include "rag/service/inference/models.h"
#include "server/service/service.h"

#include <stdio.h>

#define DEFAULT_TAG ":latest"
/* Clients compare this with the release of Ollama that brought a feature. It is the first one with
 * all that is served here. */
#define OLLAMA_VERSION "\"0.12.11\""

struct slice ollama_model_name(struct call *call, struct slice name)
{
    const size_t tag_len = strlen(DEFAULT_TAG);
    if (name.len <= tag_len || memcmp(name.data + name.len - tag_len, DEFAULT_TAG, tag_len) != 0 ||
        models_is_served(call, name)) {
        return name;
    }
    return slice_make(name.data, name.len - tag_len);
}

/* --- one model -------------------------------------------------------------------------------- */

/* Ollama tells about a model's file, which a gateway does not have. Clients need the members all
 * the same, so the size is 0, the digest is that of the name, and the time is the server's start.
 */
struct ollama_model {
    char name[CATALOG_NAME_MAX + MODEL_NAME_MAX + sizeof(DEFAULT_TAG)];
    char digest[DIGEST_HEX_LEN + 1];
    char parameter_size[24];
    uint64_t modified_s;
    const char *kind;
    struct slice capabilities; /* JSON */
    uint64_t parameters;
    uint32_t context, dim;
};

static void describe(const struct call *call, const struct model_entry *entry,
                     struct ollama_model *out)
{
    const struct served_model *m = entry->served;
    struct digest digest;
    *out = (struct ollama_model){ .modified_s = call->service->started_s,
                                  .kind = entry->kind,
                                  .capabilities = SLICE_LIT("[\"completion\"]") };
    (void)snprintf(out->name, sizeof(out->name), "%s%s", entry->name,
                   strchr(entry->name, ':') == NULL ? DEFAULT_TAG : "");
    digest_init(&digest);
    digest_update(&digest, entry->name, strlen(entry->name));
    digest_end(&digest, out->digest);
    if (m == NULL) {
        return;
    }
    out->capabilities = slice_from_str(m->kind == MODEL_GENERATOR  ? "[\"completion\",\"tools\"]"
                                       : m->kind == MODEL_EMBEDDER ? "[\"embedding\"]"
                                                                   : "[]");
    out->parameters = m->parameters;
    out->context = m->context;
    out->dim = m->kind == MODEL_EMBEDDER ? m->dim : 0;
    if (m->parameters > 0) {
        const bool is_large = m->parameters >= 1000000000;
        (void)snprintf(out->parameter_size, sizeof(out->parameter_size), "%.1f%c",
                       (double)m->parameters / (is_large ? 1e9 : 1e6), is_large ? 'B' : 'M');
    }
}

CONSTANT_TYPE(const_zero, "0");
CONSTANT_TYPE(const_unknown, "\"\"");
EMPTY_LIST_TYPE(const_none);
CONSTANT_TYPE(const_shoal, "\"shoal\"");
CONSTANT_TYPE(const_version, OLLAMA_VERSION);

static const struct json_key details_keys[] = {
    { JSON_FIELD_BY("parent_model", const_unknown) },
    { JSON_FIELD_BY("format", const_unknown) },
    { JSON_FIELD("family", struct ollama_model, kind),
      .description = "The model's kind, or `collection`." },
    { JSON_FIELD_BY("families", const_none) },
    { JSON_FIELD("parameter_size", struct ollama_model, parameter_size),
      .description = "The number of its parameters, as `360.0M`; empty if it is not known." },
    { JSON_FIELD_BY("quantization_level", const_unknown) },
};
static const struct json_type details_type = { JSON_OBJECT_TYPE(struct ollama_model,
                                                                details_keys) };

static const struct json_key model_keys[] = {
    { JSON_FIELD("name", struct ollama_model, name),
      .description = "Its name, with `:latest` unless it has a tag." },
    { JSON_FIELD("model", struct ollama_model, name), .description = "The same as `name`." },
    { JSON_FIELD_AS("modified_at", struct ollama_model, modified_s, json_time_type),
      .description = "When the server started." },
    { JSON_FIELD_BY("size", const_zero) },
    { JSON_FIELD("digest", struct ollama_model, digest),
      .description = "The SHA-256 of its name, not of a file." },
    { JSON_FIELD_BY("details", details_type), .description = "What is known of the model." },
    { JSON_FIELD("context_length", struct ollama_model, context), .if_empty = JSON_LEFT_OUT,
      .description = "Its context length in tokens." },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct ollama_model, model_keys) };

/* --- lists ------------------------------------------------------------------------------------ */

struct ollama_models {
    struct ollama_model *list;
    size_t len;
};

static const struct json_key models_keys[] = {
    { JSON_FIELD_LIST("models", struct ollama_models, list, len, model_type),
      .description = "The models." },
};
static const struct json_type models_type = { JSON_OBJECT_TYPE(struct ollama_models, models_keys) };

/* Other kinds of models are left out, because no route of Ollama's can use them. */
static enum shoal_err list_models(struct call *call, bool only_loaded, struct ollama_models *out)
{
    struct model_list all;
    TRY(models_list(call, &all));
    out->list = arena_array(call->arena, all.len, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (size_t i = 0; i < all.len; i++) {
        const struct served_model *m = all.entries[i].served;
        const bool is_usable = m == NULL || m->kind == MODEL_GENERATOR || m->kind == MODEL_EMBEDDER;
        if (is_usable && (!only_loaded || (m != NULL && !m->asleep && m->fetch[0] == '\0'))) {
            describe(call, &all.entries[i], &out->list[out->len++]);
        }
    }
    return SHOAL_OK;
}

static enum shoal_err run_tags(struct call *call, const void *request, void *reply)
{
    (void)request;
    return list_models(call, false, reply);
}

const struct handler ollama_tags_handler = {
    .summary = "Lists the language models, the embedders and the collections that answer chats.",
    .reply = &models_type,
    .run = run_tags,
};

static enum shoal_err run_ps(struct call *call, const void *request, void *reply)
{
    (void)request;
    return list_models(call, true, reply);
}

const struct handler ollama_ps_handler = {
    .summary = "Lists the language models and the embedders that are in memory.",
    .reply = &models_type,
    .run = run_ps,
};

/* --- show ------------------------------------------------------------------------------------- */

struct ollama_show {
    struct slice model;
};

static const struct json_key show_request_keys[] = {
    { JSON_FIELD("model", struct ollama_show, model), .required = true,
      .description = "The name of a model or a collection." },
    { JSON_FIELD_OPT("name", struct ollama_show, model), .alias = true },
    { OPENAI_UNUSED("verbose") },
};

/* Ollama's own client also sends empty members that it has no use for. */
static enum shoal_err take_show(struct json_reader *r, struct json_value body, void *out)
{
    struct ollama_show *request = out;
    const enum shoal_err rc = JSON_READ(r, body, show_request_keys, out);
    if (request->model.len == 0) {
        (void)json_get_string(body, "model", &request->model);
    }
    return rc;
}

static const struct json_type show_request_type = { JSON_OBJECT_TYPE(struct ollama_show,
                                                                     show_request_keys),
                                                    .manner = JSON_OF_SETTINGS, .take = take_show };

/* Clients look for the lengths under the name of the architecture. */
static const struct json_key info_keys[] = {
    { JSON_FIELD_BY("general.architecture", const_shoal) },
    { JSON_FIELD("general.parameter_count", struct ollama_model, parameters),
      .if_empty = JSON_LEFT_OUT, .description = "The number of its parameters." },
    { JSON_FIELD("shoal.context_length", struct ollama_model, context), .if_empty = JSON_LEFT_OUT,
      .description = "Its context length in tokens." },
    { JSON_FIELD("shoal.embedding_length", struct ollama_model, dim), .if_empty = JSON_LEFT_OUT,
      .description = "The dimension of an embedder's vectors." },
};
static const struct json_type info_type = { JSON_OBJECT_TYPE(struct ollama_model, info_keys) };

static const struct json_key shown_keys[] = {
    { JSON_FIELD_BY("modelfile", const_unknown) },
    { JSON_FIELD_BY("parameters", const_unknown) },
    { JSON_FIELD_BY("template", const_unknown) },
    { JSON_FIELD_BY("details", details_type), .description = "What is known of the model." },
    { JSON_FIELD_BY("model_info", info_type),
      .description = "Its sizes, as far as they are known." },
    { JSON_FIELD_AS("capabilities", struct ollama_model, capabilities, json_raw_type),
      .description = "A list of `completion`, `tools` and `embedding`, as they apply." },
    { JSON_FIELD_AS("modified_at", struct ollama_model, modified_s, json_time_type),
      .description = "When the server started." },
};
static const struct json_type shown_type = { JSON_OBJECT_TYPE(struct ollama_model, shown_keys) };

static enum shoal_err run_show(struct call *call, const void *request, void *reply)
{
    const struct ollama_show *r = request;
    struct model_entry entry;
    TRY(models_get(call, ollama_model_name(call, r->model), &entry));
    describe(call, &entry, reply);
    return SHOAL_OK;
}

const struct handler ollama_show_handler = {
    .summary = "Shows what a model can do, and the lengths of its context and its vectors.",
    .request = &show_request_type,
    .reply = &shown_type,
    .run = run_show,
};

/* --- version ---------------------------------------------------------------------------------- */

struct ollama_version {
    const char *shoal;
};

static const struct json_key version_keys[] = {
    { JSON_FIELD_BY("version", const_version),
      .description = "The release of Ollama whose API is served." },
    { JSON_FIELD("shoal", struct ollama_version, shoal), .description = "Shoal's own version." },
};
static const struct json_type version_type = { JSON_OBJECT_TYPE(struct ollama_version,
                                                                version_keys) };

static enum shoal_err run_version(struct call *call, const void *request, void *reply)
{
    (void)request;
    ((struct ollama_version *)reply)->shoal = call->service->config.version;
    return SHOAL_OK;
}

const struct handler ollama_version_handler = {
    .summary = "Returns the version of Ollama whose API is served, and Shoal's version.",
    .reply = &version_type,
    .run = run_version,
};
