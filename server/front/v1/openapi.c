/* GET /openapi.json: the table of operations as an OpenAPI 3.1 document. A row needs nothing here:
 * its handler has its summary and its types. scripts/api_reference.py reads the document. */
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/v1/openapi_errors.h"
#include "server/front/v1/openapi_parameters.h"
#include "server/front/v1/openapi_schema.h"
#include "server/front/v1/typed.h"
#include "server/service/search_timings.h"
#include "wire/session.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* An operation with what describes it. */
struct entry {
    const struct operation *op;
    const struct handler *types;
    enum route_form form;
    const char *tag;
    struct json_components *components; /* of the whole document */
    char path[OPENAPI_PATH_MAX];
};

/* --- tags ------------------------------------------------------------------------------------- */

static const struct openapi_tag {
    const char *name;
    const char *description;
} tags[] = {
    { "Documents", "Store documents, search them and ask them questions." },
    { "Sources", "Sync collections with folders, buckets and drives." },
    { "Collections", "Collections, their indexes and their aliases." },
    { "Points", "Write and read vectors and payloads." },
    { "Search", "Search points." },
    { "OpenAI", "Chats, completions and embeddings in the format of OpenAI's API." },
    { "Vector stores", "Files and vector stores in the format of OpenAI's API." },
    { "Cohere", "Reranking in the format of Cohere's and Jina's APIs." },
    { "Ollama", "Chats and embeddings in the format of Ollama's API." },
    { "MCP", "Tools for assistants, through the Model Context Protocol." },
    { "Tenants", "Tenants and their keys." },
    { "Costs", "Model aliases and prices, and the costs of tenants." },
    { "Limits", "Rate limit usage, and the limiter for other programs." },
    { "Backups", "Backups in the backup store." },
    { "Snapshots", "Snapshot files." },
    { "Publications", "Read-only copies of collections in a directory or a bucket." },
    { "Cluster", "Nodes, shards and shard keys." },
    { "Shard snapshots", "Snapshot files of a collection that has one shard." },
    { "Maintenance", "Segment maintenance and integrity checks." },
    { "Server", "Health, metrics, and descriptions of the API." },
};

static void fill_entries(struct json_components *c, struct entry *out)
{
    static const struct handler undescribed = { .summary = NULL };
    const struct operation_list all = operation_all();
    const char *tag = NULL;
    for (size_t i = 0; i < all.len; i++) {
        const struct operation *op = &all.list[i];
        const struct handler *types = op->described != NULL ? op->described : op->handler;
        tag = op->tag != NULL ? op->tag : tag;
        out[i] = (struct entry){ op, types != NULL ? types : &undescribed, op->form, tag, c, "" };
        openapi_print_path(op, out[i].path);
    }
}

/* Writes those that have an operation in this build. */
static void put_tags(struct json_writer *w, const void *all)
{
    const struct entry *end = (const struct entry *)all + operation_all().len;
    for (size_t i = 0; i < sizeof(tags) / sizeof(tags[0]); i++) {
        const struct entry *e = all;
        while (e < end && strcmp(e->tag, tags[i].name) != 0) {
            e++;
        }
        if (e < end) {
            JSON_PUT(w, KV("name", tags[i].name), KV("description", tags[i].description));
        }
    }
}

/* --- bodies ----------------------------------------------------------------------------------- */

static const struct json_type bytes_type = { .schema =
                                                 "{\"type\":\"string\",\"format\":\"binary\"}" };

/* What rest_form_end writes beside the result. */
static const struct json_key envelope_keys[] = {
    { JSON_FIELD_BY("status", *JSON_ENUM("ok", "accepted")),
      .description = "`accepted` if the work continues after the reply." },
    { JSON_FIELD_BY("time", json_f64_type), .description = "The seconds that the request took." },
    { JSON_FIELD_BY_OPT("coverage", coverage_type),
      .description = "A search has `shards_missing` only if `partial` was asked for." },
    { JSON_FIELD_BY_OPT("truncated", json_u64_type),
      .description = "How many texts were too long for a model to read whole." },
    { JSON_FIELD_BY_OPT("warning", json_slice_type),
      .description = "Something that was done as requested, but is probably a mistake." },
    { JSON_FIELD_BY_OPT("ignored", json_slice_type),
      .description = "The first key of the body that had no effect." },
    { JSON_FIELD_BY_OPT("trace", *JSON_ARRAY_OF(&search_timings_type)),
      .description = "With `?trace=true`, for each search the time of each step, and how each "
                     "shard filtered and which index it used." },
};
static const struct json_type envelope_type = {
    .name = "Envelope",
    .description = "The fields beside the `result` of a reply.",
    JSON_KEYS(envelope_keys),
};

/* Makes a component of an object or a union: the request of "put_documents" becomes
 * "PutDocumentsRequest". Operations that share a type share the first one's name. */
static void name_type(struct json_components *c, const struct operation *op,
                      const struct json_type *t, const char *suffix)
{
    if (t != NULL && (t->keys != NULL || t->variants != NULL)) {
        json_components_add(c, t, op->name, suffix);
    }
}

#define KV_MEDIA(media, type, components) KV_OBJECT(media, KV_SCHEMA("schema", type, components))

static void put_request(struct json_writer *w, const void *entry)
{
    const struct entry *e = entry;
    const struct handler *h = e->types;
    const char *media = h->request_media != NULL ? h->request_media : "application/json";
    const struct json_type *type = h->request != NULL ? h->request : &bytes_type;
    JSON_PUT(w, KV_BOOL("required", !h->body_is_optional),
             KV_OBJECT("content", KV_OBJECT(media, KV_SCHEMA("schema", type, e->components),
                                            KV_IF(h->example != NULL,
                                                  KV_RAW("example", slice_from_str(h->example))))));
}

/* `beside` may be NULL. */
static void put_result(struct json_writer *w, const struct json_type *result,
                       const struct json_type *beside, struct json_components *c)
{
    const struct json_key keys[] = { { JSON_FIELD_BY("result", *result),
                                       .description = "What the operation returns." },
                                     { JSON_FIELD_BY(NULL, *beside) } };
    const struct json_type own = { .keys = keys, .keys_len = beside != NULL ? 2 : 1 };
    JSON_ADD(w, KV_OBJECT("application/json",
                          KV_OBJECT("schema", KV_ARRAY("allOf", KV_SCHEMA(NULL, &envelope_type, c),
                                                       KV_SCHEMA(NULL, &own, c)))));
}

/* OpenAPI 3.1 cannot describe a stream. As is usual, the schema is that of one line, or of one
 * server-sent event with its JSON in "data". */
static void put_stream(struct json_writer *w, const struct entry *e)
{
    const struct json_type *choices[] = { e->types->event, openapi_stream_error(e->form), NULL };
    const struct json_type either = { .any_of = choices };
    const struct json_type *event = choices[1] != NULL ? &either : choices[0];
    if (e->form == ROUTE_OLLAMA) {
        JSON_ADD(w, KV_MEDIA("application/x-ndjson", event, e->components));
        return;
    }
    const struct json_kv properties = KV_OBJECT(
        "properties",
        KV_OBJECT("event", KV("type", "string"), KV("description", "Its name, if it has one.")),
        KV_OBJECT("data", KV("type", "string"), KV("description", "The event."),
                  KV("contentMediaType", "application/json"),
                  KV_SCHEMA("contentSchema", event, e->components)));
    JSON_ADD(w, KV_OBJECT("text/event-stream", KV_OBJECT("schema", KV("type", "object"), properties,
                                                         KV_ARRAY("required", KV(NULL, "data")))));
}

static void put_reply(struct json_writer *w, const void *entry)
{
    const struct entry *e = entry;
    const struct handler *h = e->types;
    if (h->reply_media != NULL) {
        const bool is_text = strncmp(h->reply_media, "text/", strlen("text/")) == 0;
        JSON_ADD(w,
                 KV_MEDIA(h->reply_media, is_text ? &json_slice_type : &bytes_type, e->components));
    } else if (h->reply != NULL && e->form == ROUTE_RESULT) {
        put_result(w, h->reply, h->beside, e->components);
    } else if (h->reply != NULL) {
        JSON_ADD(w, KV_MEDIA("application/json", h->reply, e->components));
    }
    if (h->event != NULL) {
        put_stream(w, e);
    }
}

static void put_accepted(struct json_writer *w, const void *entry)
{
    put_result(w, &json_null_type, NULL, ((const struct entry *)entry)->components);
}

static void put_responses(struct json_writer *w, const void *entry)
{
    const struct entry *e = entry;
    const char *reply = e->types->event != NULL ? "The reply, or a stream of events."
                                                : "The reply.";
    if (e->types->missing == NULL) {
        const struct json_kv session = KV_MEDIA(SESSION_FIELD, &json_slice_type, NULL);
        JSON_ADD(w, KV_OBJECT("200", KV("description", reply),
                              KV_IF(e->op->right == NEEDS_WRITE, KV_OBJECT("headers", session)),
                              KV_OBJECT("content", KV_BY(NULL, put_reply, e))));
    }
    if (strcmp(e->op->path, "/") == 0) {
        JSON_ADD(w, KV_OBJECT("302", KV("description", "A browser is led to /dashboard.")));
    }
    /* Only the work on snapshots can be told not to wait, and has no order. */
    if ((e->op->options & (OPTION_WAIT | OPTION_ORDERING)) == OPTION_WAIT) {
        JSON_ADD(
            w, KV_OBJECT("202",
                         KV("description", "With `wait=false`, the work goes on after the reply."),
                         KV_OBJECT("content", KV_BY(NULL, put_accepted, e))));
    }
    if (strcmp(e->op->name, "mcp") == 0) {
        JSON_ADD(w, KV_OBJECT("202", KV("description", "A notification has no reply.")));
    }
    openapi_put_errors(w, e->op, e->form);
}

/* --- the document ----------------------------------------------------------------------------- */

/* The first sentence of a handler's summary is OpenAPI's summary, and the rest its description. */
static void put_summary(struct json_writer *w, const void *handler)
{
    const struct handler *h = handler;
    if (h->missing != NULL) {
        char text[160];
        (void)snprintf(text, sizeof(text), "Not supported: %s.", h->missing);
        JSON_ADD(w, KV("summary", text), KV_BOOL("deprecated", true));
    } else if (h->summary != NULL) {
        const char *end = strstr(h->summary, ". ");
        const size_t len = end != NULL ? (size_t)(end - h->summary) + 1 : strlen(h->summary);
        JSON_ADD(w, KV("summary", slice_make(h->summary, len)),
                 KV_IF(end != NULL, KV("description", end + 2)));
    }
}

static void put_parameters(struct json_writer *w, const void *entry)
{
    const struct entry *e = entry;
    const bool reads_query = route_reads_query(e->op, e->types);
    openapi_put_parameters(w, e->op, reads_query ? e->types->request : NULL, e->components);
}

/* A write counts as destructive unless its row says otherwise, so an oversight loses no data. */
static bool is_destructive(const struct operation *op)
{
    return (op->flags & OPERATION_DELEGATES) != 0 ||
           (op->flags & (OPERATION_READS | OPERATION_PRESERVES)) == 0;
}

static void put_operation(struct json_writer *w, const struct entry *e)
{
    char method[sizeof("OPTIONS")] = "";
    for (size_t i = 0; e->op->method[i] != '\0' && i + 1 < sizeof(method); i++) {
        method[i] = (char)tolower((unsigned char)e->op->method[i]);
    }
    const bool has_body = (e->types->request != NULL || e->types->request_media != NULL) &&
                          !route_reads_query(e->op, e->types);
    JSON_ADD(w, KV_OBJECT(method, KV("operationId", e->op->name),
                          KV_BY(NULL, put_summary, e->types), KV_ARRAY("tags", KV(NULL, e->tag)),
                          KV_AS("x-right", &e->op->right, rest_right_type),
                          KV_BOOL("x-destructive", is_destructive(e->op)),
                          KV_IF(e->op->right == NEEDS_NOTHING, KV_ARRAY("security", KV_NONE)),
                          KV_BY("parameters", put_parameters, e),
                          KV_IF(has_body, KV_BY("requestBody", put_request, e)),
                          KV_OBJECT("responses", KV_BY(NULL, put_responses, e))));
}

static void put_paths(struct json_writer *w, const void *all)
{
    const struct entry *entries = all;
    const struct entry *end = entries + operation_all().len;
    for (const struct entry *e = entries; e < end; e++) {
        const struct entry *first = entries;
        while (strcmp(first->path, e->path) != 0) {
            first++;
        }
        if (first != e) {
            continue;
        }
        json_key(w, e->path);
        json_begin_object(w);
        for (const struct entry *same = e; same < end; same++) {
            if (strcmp(same->path, e->path) == 0) {
                put_operation(w, same);
            }
        }
        json_end_object(w);
    }
}

/* The schemas come last, since all else adds to them. */
static void put_components(struct json_writer *w, const void *entry)
{
    static const struct {
        const char *key;
        void (*put)(struct json_writer *w, struct json_components *c);
    } parts[] = { { "parameters", openapi_put_parameter_components },
                  { "responses", openapi_put_error_components },
                  { "schemas", json_components_write } };
    JSON_ADD(w, KV_OBJECT("securitySchemes",
                          KV_OBJECT("bearer", KV("type", "http"), KV("scheme", "bearer")),
                          KV_OBJECT("api-key", KV("type", "apiKey"), KV("in", "header"),
                                    KV("name", "api-key"))));
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        json_key(w, parts[i].key);
        json_begin_object(w);
        parts[i].put(w, ((const struct entry *)entry)->components);
        json_end_object(w);
    }
}

enum shoal_err rest_get_openapi(struct rest_call *call)
{
    struct entry *entries = arena_array(call->base.arena, operation_all().len, sizeof(*entries));
    struct json_components *c = arena_array(call->base.arena, 1, sizeof(*c));
    if (entries == NULL || c == NULL) {
        return SHOAL_ENOMEM;
    }
    fill_entries(c, entries);
    for (const struct entry *e = entries; e < entries + operation_all().len; e++) {
        if (!route_reads_query(e->op, e->types)) {
            name_type(c, e->op, e->types->request, "Request");
        }
        name_type(c, e->op, e->types->reply, "Result");
        name_type(c, e->op, e->types->event, "Event");
    }
    static const char about[] =
        "A vector search engine for RAG. It serves its own API for documents and questions, "
        "Qdrant's REST API, and the APIs of OpenAI, Ollama and Cohere. In a request, a null counts "
        "as not given. A server without keys asks for none.";
    JSON_PUT(&call->w, KV("openapi", "3.1.0"),
             KV_OBJECT("info", KV("title", "Shoal"),
                       KV("version", call->base.service->config.version), KV("description", about)),
             KV_RAW("servers", SLICE_LIT("[{\"url\":\"/\"}]")),
             KV_RAW("security", SLICE_LIT("[{\"bearer\":[]},{\"api-key\":[]}]")),
             KV_ARRAY("tags", KV_BY(NULL, put_tags, entries)),
             KV_OBJECT("paths", KV_BY(NULL, put_paths, entries)),
             KV_OBJECT("components", KV_BY(NULL, put_components, entries)));
    return SHOAL_OK;
}

const struct handler openapi_handler = {
    .summary = "Describes all operations in OpenAPI 3.1.",
    .reply = &json_object_type,
};
