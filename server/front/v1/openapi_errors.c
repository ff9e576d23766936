#include "server/front/v1/openapi_errors.h"

#include "base/err_json.h"
#include "server/front/v1/openapi_schema.h"

#include <stdio.h>
#include <string.h>

/* --- forms ------------------------------------------------------------------------------------ */

#define WORD(code, value, word, text) word,
static const char *const code_words[] = { SHOAL_ERR_LIST(WORD) NULL };
static const struct json_type code_type = { .words = code_words + 1 }; /* The first is "ok". */

static const struct json_key status_keys[] = {
    { JSON_FIELD_BY("error", json_slice_type), .description = "What went wrong." },
    { JSON_FIELD_BY("code", code_type), .description = "The kind of error, for programs." },
    { JSON_FIELD_BY(NULL, err_public_type) },
    { JSON_FIELD_BY_OPT("at", json_slice_type),
      .description = "The location in the request, if the text does not name it." },
};
static const struct json_type error_type = {
    .name = "Error",
    JSON_MEMBERS({ JSON_FIELD_BY("status", *JSON_TYPE(JSON_KEYS(status_keys))),
                   .description = "The error." },
                 { JSON_FIELD_BY("time", json_f64_type),
                   .description = "The seconds that the request took." }),
};

static const struct json_key openai_keys[] = {
    { JSON_FIELD_BY("message", json_slice_type), .description = "What went wrong." },
    { JSON_FIELD_BY("type", json_slice_type), .description = "OpenAI's class of the error." },
    { JSON_FIELD_BY("param", json_null_type) },
    { JSON_FIELD_BY("code", json_slice_type), .description = "The kind of error, for programs." },
};
static const struct json_type openai_type = {
    .name = "OpenAiError",
    JSON_MEMBERS({ JSON_FIELD_BY("error", *JSON_TYPE(JSON_KEYS(openai_keys))),
                   .description = "The error." }),
};
static const struct json_type ollama_type = {
    .name = "OllamaError",
    JSON_MEMBERS({ JSON_FIELD_BY("error", json_slice_type), .description = "What went wrong." }),
};
static const struct json_type either_type = { JSON_CHOICES(&error_type, &openai_type) };
static const struct json_type rpc_type = {
    .name = "JsonRpcError",
    JSON_MEMBERS({ JSON_FIELD_BY("jsonrpc", json_slice_type), .description = "Always `2.0`." },
                 { JSON_FIELD_BY_OPT("id", json_raw_type),
                   .description = "The request's id, if it could be read." },
                 { JSON_FIELD_BY("error", json_object_type),
                   .description = "The error, with its `code` and `message`." }),
};
static const struct json_type mcp_type = { JSON_CHOICES(&error_type, &rpc_type) };

/* Until a request is authorised, its form is guessed from its path (server/front/http/rest.c). So
 * some errors of Shoal's own operations under /v1 come in OpenAI's form. */
enum error_dialect { FORM_OWN, FORM_OPENAI, FORM_OLLAMA, FORM_EITHER, FORM_MCP, FORMS_LEN };

static const struct {
    const char *prefix;
    const struct json_type *type;
} forms[FORMS_LEN] = { { "", &error_type },
                       { "OpenAi", &openai_type },
                       { "Ollama", &ollama_type },
                       { "Either", &either_type },
                       { "Mcp", &mcp_type } };

const struct json_type *openapi_stream_error(enum route_form form)
{
    if (form == ROUTE_OPENAI) {
        return &openai_type;
    }
    return form == ROUTE_OLLAMA ? &ollama_type : NULL;
}

/* --- statuses --------------------------------------------------------------------------------- */

enum status_scope { OF_ALL, OF_KEYED, OF_BLOCKING, OF_BODIES, OF_WRITES, OF_CLUSTERS };

static const struct status {
    const char *number;
    const char *name;
    enum status_scope scope;
    bool is_early; /* It can come before the request is authorised. */
    const char *description;
} statuses[] = {
    { "400", "BadRequest", OF_ALL, true, "The request is wrong." },
    { "401", "Unauthorized", OF_KEYED, true, "A valid key is needed." },
    { "403", "Forbidden", OF_ALL, true,
      "The key does not allow this, or the request came from a foreign web page." },
    { "404", "NotFound", OF_BLOCKING, false, "The request names something that does not exist." },
    { "405", "OnlyOneNode", OF_CLUSTERS, false, "There is only one node." },
    { "408", "Timeout", OF_BLOCKING, true, "The time was up. A write may still be applied." },
    { "409", "Conflict", OF_BLOCKING, false,
      "The name is taken, another change came first, or the session is unknown." },
    { "413", "TooBig", OF_BODIES, true, "The request is over a size limit." },
    { "415", "UnknownEncoding", OF_BODIES, true, "The body's Content-Encoding is unknown." },
    { "422", "OutOfRange", OF_BLOCKING, false, "A value is out of its range." },
    { "429", "RateLimited", OF_KEYED, false, "The request is over a rate limit; see Retry-After." },
    { "500", "ServerFault", OF_BLOCKING, false, "The server has failed." },
    { "501", "NotSupported", OF_BLOCKING, false, "The feature does not exist here." },
    { "503", "Unavailable", OF_ALL, true,
      "The server is overloaded or stopping, or a shard is away; see Retry-After." },
    { "507", "StorageFull", OF_WRITES, false, "There is no disk space." },
};
#define STATUSES_END (statuses + sizeof(statuses) / sizeof(statuses[0]))

static bool is_in_scope(const struct operation *op, enum status_scope scope)
{
    switch (scope) {
    case OF_KEYED: return op->right != NEEDS_NOTHING;
    case OF_BLOCKING: return (op->flags & OPERATION_INLINE) == 0;
    case OF_BODIES: return op->method[0] == 'P'; /* POST, PUT and PATCH */
    case OF_WRITES: return (op->flags & OPERATION_READS) == 0;
    case OF_CLUSTERS: return (op->flags & OPERATION_CLUSTER) != 0;
    case OF_ALL: break;
    }
    return true;
}

static bool is(const struct status *s, const char *number)
{
    return strcmp(s->number, number) == 0;
}

static bool is_of_rpc(const struct status *s)
{
    return is(s, "400") || is(s, "404");
}

static enum error_dialect form_of(const struct operation *op, enum route_form form,
                                  const struct status *s)
{
    if (form == ROUTE_OPENAI || form == ROUTE_OLLAMA) {
        return form == ROUTE_OPENAI ? FORM_OPENAI : FORM_OLLAMA;
    }
    if (strcmp(op->name, "mcp") == 0 && is_of_rpc(s)) {
        return FORM_MCP;
    }
    if (!s->is_early || strstr(op->path, "/v1/") != op->path ||
        strstr(op->path, "/collections") != NULL) {
        return FORM_OWN;
    }
    return is(s, "401") ? FORM_OPENAI : FORM_EITHER;
}

/* --- writing ---------------------------------------------------------------------------------- */

void openapi_put_errors(struct json_writer *w, const struct operation *operation,
                        enum route_form form)
{
    for (const struct status *s = statuses; s < STATUSES_END; s++) {
        if (!is_in_scope(operation, s->scope)) {
            continue;
        }
        char reference[80];
        const bool is_probe = is(s, "503") && strcmp(operation->name, "get_ready") == 0;
        (void)snprintf(reference, sizeof(reference), "#/components/responses/%s%s",
                       forms[form_of(operation, form, s)].prefix, is_probe ? "NotReady" : s->name);
        JSON_ADD(w, KV_OBJECT(s->number, KV("$ref", reference)));
    }
}

/* The body is JSON of that type, or text, or either. */
static void put_response(struct json_writer *w, const char *name, const char *description,
                         const struct json_type *json, bool has_text,
                         struct json_components *components)
{
    JSON_ADD(
        w,
        KV_OBJECT(
            name, KV("description", description),
            KV_OBJECT("content",
                      KV_IF(json != NULL,
                            KV_OBJECT("application/json", KV_SCHEMA("schema", json, components))),
                      KV_IF(has_text, KV_OBJECT("text/plain", KV_SCHEMA("schema", &json_slice_type,
                                                                        components))))));
}

void openapi_put_error_components(struct json_writer *w, struct json_components *components)
{
    for (size_t form = 0; form < FORMS_LEN; form++) {
        for (const struct status *s = statuses; s < STATUSES_END; s++) {
            if ((form == FORM_EITHER && (!s->is_early || is(s, "401"))) ||
                (form == FORM_MCP && !is_of_rpc(s))) {
                continue;
            }
            char name[48];
            const bool is_text = form == FORM_OWN && is(s, "401");
            (void)snprintf(name, sizeof(name), "%s%s", forms[form].prefix, s->name);
            put_response(w, name, s->description, is_text ? NULL : forms[form].type, is_text,
                         components);
        }
    }
    put_response(w, "NotReady", "The process is not ready.", &error_type, true, components);
}
