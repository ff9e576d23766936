/* GET /openapi.json: the table of operations as an OpenAPI 3.1 document. A row needs nothing here:
 * its handler has its summary and its types. scripts/api_reference.py reads the document. */
#include "server/front/http/call.h"
#include "server/front/http/routes.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/v1/openapi_errors.h"
#include "server/front/v1/openapi_parameters.h"
#include "server/front/v1/typed.h"
#include "server/rag/retrieve/passages.h"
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
    char path[OPENAPI_PATH_MAX];
};

/* --- tags ------------------------------------------------------------------------------------- */

/* A tag holds for the rows of the table from `first` up to that of another tag. */
static const struct openapi_tag {
    const char *first;
    const char *name;
    const char *description;
} tags[] = {
    { "create_documents", "Documents", "Store documents, search them and ask them questions." },
    { "list_sources", "Sources", "Keep collections in step with folders, buckets and drives." },
    { "list_collections", "Collections", "Collections, their indexes and their aliases." },
    { "upsert_points", "Points", "Write and read vectors and payloads." },
    { "query_points", "Search", "Search points." },
    { "chat", "OpenAI", "Chats, completions and embeddings in the form of OpenAI's API." },
    { "create_upload", "Vector stores", "Files and vector stores in the form of OpenAI's API." },
    { "rerank", "Cohere", "Reranking in the form of Cohere's and Jina's APIs." },
    { "ollama_chat", "Ollama", "Chats and embeddings in the form of Ollama's API." },
    { "mcp", "MCP", "Tools for assistants, by the Model Context Protocol." },
    { "list_tenants", "Tenants", "Tenants and their keys." },
    { "list_model_aliases", "Costs", "Aliases and prices of models, and what tenants have cost." },
    { "list_limits", "Limits", "The use of rate limits, and the limiter for other programs." },
    { "list_backups", "Backups", "Backups in the backup store." },
    { "list_full_snapshots", "Snapshots", "Snapshot files." },
    { "get_cluster", "Cluster", "Nodes, shards and shard keys." },
    { "stream_snapshot", "Shard snapshots", "Snapshot files of a collection that has one shard." },
    { "get_optimizations", "Maintenance", "Segments, and checks of what is stored." },
    { "get_root", "Server", "Health, metrics, and descriptions of the API." },
};
#define TAGS_END (tags + sizeof(tags) / sizeof(tags[0]))

static void fill_entries(const struct route *routes, struct entry *out)
{
    static const struct handler undescribed = { .summary = NULL };
    const char *tag = TAGS_END[-1].name;
    for (size_t i = 0; i < operation_table_len; i++) {
        const struct operation *op = &operation_table[i];
        const struct handler *types = qdrant_describe(op);
        types = types != NULL ? types : routes[i].handler;
        for (const struct openapi_tag *t = tags; t < TAGS_END; t++) {
            tag = strcmp(t->first, op->name) == 0 ? t->name : tag;
        }
        out[i] = (struct entry){ op, types != NULL ? types : &undescribed, routes[i].form, tag,
                                 "" };
        openapi_print_path(op, out[i].path);
    }
}

/* --- bodies ----------------------------------------------------------------------------------- */

static const struct json_type bytes_type = { .schema =
                                                 "{\"type\":\"string\",\"format\":\"binary\"}" };

/* What rest_form_end writes beside the result. */
static const struct json_key envelope_keys[] = {
    { JSON_HAS("status", JSON_ENUM("ok", "accepted")),
      .description = "`accepted` if the work goes on after the reply." },
    { JSON_HAS("time", &json_f64_type), .description = "The seconds that the request took." },
    { JSON_MAY_HAVE("coverage", &coverage_type),
      .description = "With `shards_missing`, a shard did not answer and the result is partial." },
    { JSON_MAY_HAVE("truncated", &json_u64_type),
      .description = "How many texts were too long for a model to read whole." },
    { JSON_MAY_HAVE("warning", &json_slice_type),
      .description = "What was done as asked, but is likely a mistake." },
    { JSON_MAY_HAVE("ignored", &json_slice_type),
      .description = "The first key of the body that had no effect." },
    { JSON_MAY_HAVE("trace", JSON_ARRAY_OF(&passages_timings_type)),
      .description = "With `?trace=true`, for each search the time of each step, and how each "
                     "shard filtered and which index it used." },
};
static const struct json_type envelope_type = {
    .name = "Envelope",
    .description = "What stands beside the `result` of a reply.",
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

static void put_media(struct json_writer *w, const char *media, const struct json_type *t,
                      const char *example, struct json_components *c)
{
    json_key(w, media);
    json_begin_object(w);
    json_key(w, "schema");
    json_schema_write(w, t, c);
    if (example != NULL) {
        json_member_raw(w, "example", slice_from_str(example));
    }
    json_end_object(w);
}

static void put_request(struct json_writer *w, const struct handler *h, struct json_components *c)
{
    if (h->request == NULL && h->request_media == NULL) {
        return;
    }
    json_key(w, "requestBody");
    json_begin_object(w);
    json_member_bool(w, "required", !h->body_is_optional);
    json_key(w, "content");
    json_begin_object(w);
    put_media(w, h->request_media != NULL ? h->request_media : "application/json",
              h->request != NULL ? h->request : &bytes_type, h->example, c);
    json_end_object(w);
    json_end_object(w);
}

/* `beside` may be NULL. */
static void put_result(struct json_writer *w, const struct json_type *result,
                       const struct json_type *beside, struct json_components *c)
{
    const struct json_key keys[] = { { JSON_HAS("result", result),
                                       .description = "What the operation returns." },
                                     { JSON_HAS(NULL, beside) } };
    const struct json_type own = { .keys = keys, .keys_len = beside != NULL ? 2 : 1 };
    json_key(w, "application/json");
    json_begin_object(w);
    json_key(w, "schema");
    json_begin_object(w);
    json_key(w, "allOf");
    json_begin_array(w);
    json_schema_write(w, &envelope_type, c);
    json_schema_write(w, &own, c);
    json_end_array(w);
    json_end_object(w);
    json_end_object(w);
}

/* OpenAPI 3.1 cannot describe a stream. As is usual, the schema is that of one line, or of one
 * server-sent event with its JSON in "data". */
static void put_stream(struct json_writer *w, const struct entry *e, struct json_components *c)
{
    const struct json_type *choices[] = { e->types->event, openapi_stream_error(e->form), NULL };
    const struct json_type either = { .any_of = choices };
    const struct json_type *event = choices[1] != NULL ? &either : choices[0];
    if (e->form == ROUTE_OLLAMA) {
        put_media(w, "application/x-ndjson", event, NULL, c);
        return;
    }
    json_key(w, "text/event-stream");
    json_begin_object(w);
    json_key(w, "schema");
    json_begin_object(w);
    json_member_str(w, "type", "object");
    json_key(w, "properties");
    json_begin_object(w);
    json_member_raw(
        w, "event",
        SLICE_LIT("{\"type\":\"string\",\"description\":\"Its name, if it has one.\"}"));
    json_key(w, "data");
    json_begin_object(w);
    json_member_str(w, "type", "string");
    json_member_str(w, "description", "The event.");
    json_member_str(w, "contentMediaType", "application/json");
    json_key(w, "contentSchema");
    json_schema_write(w, event, c);
    json_end_object(w);
    json_end_object(w);
    json_end_object(w);
    json_end_object(w);
}

static void put_success(struct json_writer *w, const struct entry *e, struct json_components *c)
{
    const struct handler *h = e->types;
    json_key(w, "200");
    json_begin_object(w);
    json_member_str(w, "description",
                    h->event != NULL ? "The reply, or a stream of events." : "The reply.");
    if (e->op->right == NEEDS_WRITE) {
        json_member_raw(w, "headers",
                        SLICE_LIT("{\"" SESSION_FIELD "\":{\"schema\":{\"type\":\"string\"}}}"));
    }
    json_key(w, "content");
    json_begin_object(w);
    if (h->reply_media != NULL) {
        const bool is_text = strncmp(h->reply_media, "text/", strlen("text/")) == 0;
        put_media(w, h->reply_media, is_text ? &json_slice_type : &bytes_type, NULL, c);
    } else if (h->reply != NULL && e->form == ROUTE_RESULT) {
        put_result(w, h->reply, h->beside, c);
    } else if (h->reply != NULL) {
        put_media(w, "application/json", h->reply, NULL, c);
    }
    if (h->event != NULL) {
        put_stream(w, e, c);
    }
    json_end_object(w);
    json_end_object(w);
}

static void put_responses(struct json_writer *w, const struct entry *e, struct json_components *c)
{
    json_key(w, "responses");
    json_begin_object(w);
    if (e->types->missing == NULL) {
        put_success(w, e, c);
    }
    if (strcmp(e->op->path, "/") == 0) {
        json_member_raw(w, "302",
                        SLICE_LIT("{\"description\":\"A browser is led to /dashboard.\"}"));
    }
    /* Only the work on snapshots can be told not to wait, and has no order. */
    if ((e->op->options & (OPTION_WAIT | OPTION_ORDERING)) == OPTION_WAIT) {
        json_key(w, "202");
        json_begin_object(w);
        json_member_str(w, "description", "With `wait=false`, the work goes on after the reply.");
        json_key(w, "content");
        json_begin_object(w);
        put_result(w, &json_null_type, NULL, c);
        json_end_object(w);
        json_end_object(w);
    }
    if (strcmp(e->op->name, "mcp") == 0) {
        json_member_raw(w, "202", SLICE_LIT("{\"description\":\"A notification has no reply.\"}"));
    }
    openapi_put_errors(w, e->op, e->form);
    json_end_object(w);
}

/* --- the document ----------------------------------------------------------------------------- */

/* The first sentence of a handler's summary is OpenAPI's summary, and the rest its description. */
static void put_summary(struct json_writer *w, const struct handler *h)
{
    if (h->missing != NULL) {
        char text[160];
        (void)snprintf(text, sizeof(text), "Not supported: %s.", h->missing);
        json_member_str(w, "summary", text);
        json_member_bool(w, "deprecated", true);
    } else if (h->summary != NULL) {
        const char *end = strstr(h->summary, ". ");
        const size_t len = end != NULL ? (size_t)(end - h->summary) + 1 : strlen(h->summary);
        json_member_string(w, "summary", slice_make(h->summary, len));
        if (end != NULL) {
            json_member_str(w, "description", end + 2);
        }
    }
}

static void put_operation(struct json_writer *w, const struct entry *e, struct json_components *c)
{
    char method[sizeof("OPTIONS")] = "";
    for (size_t i = 0; e->op->method[i] != '\0' && i + 1 < sizeof(method); i++) {
        method[i] = (char)tolower((unsigned char)e->op->method[i]);
    }
    json_key(w, method);
    json_begin_object(w);
    json_member_str(w, "operationId", e->op->name);
    put_summary(w, e->types);
    json_key(w, "tags");
    json_begin_array(w);
    json_put_str(w, e->tag);
    json_end_array(w);
    json_key(w, "x-right");
    json_type_write(w, &rest_right_type, &e->op->right);
    if (e->op->right == NEEDS_NOTHING) {
        json_member_raw(w, "security", SLICE_LIT("[]"));
    }
    json_key(w, "parameters");
    const bool reads_query = route_reads_query(e->op, e->types);
    openapi_put_parameters(w, e->op, reads_query ? e->types->request : NULL, c);
    if (!reads_query) {
        put_request(w, e->types, c);
    }
    put_responses(w, e, c);
    json_end_object(w);
}

static void put_paths(struct json_writer *w, const struct entry *entries, struct json_components *c)
{
    const struct entry *end = entries + operation_table_len;
    json_key(w, "paths");
    json_begin_object(w);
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
                put_operation(w, same, c);
            }
        }
        json_end_object(w);
    }
    json_end_object(w);
}

static void put_head(struct json_writer *w, const char *version)
{
    json_member_str(w, "openapi", "3.1.0");
    json_key(w, "info");
    json_begin_object(w);
    json_member_str(w, "title", "Shoal");
    json_member_str(w, "version", version);
    json_member_str(w, "description",
                    "A vector search engine for RAG. It serves its own API for documents and "
                    "questions, Qdrant's REST API, and the APIs of OpenAI, Ollama and Cohere. In a "
                    "request, a null counts as not given. A server without keys asks for none.");
    json_end_object(w);
    json_member_raw(w, "servers", SLICE_LIT("[{\"url\":\"/\"}]"));
    json_member_raw(w, "security", SLICE_LIT("[{\"bearer\":[]},{\"api-key\":[]}]"));
    json_key(w, "tags");
    json_begin_array(w);
    for (const struct openapi_tag *t = tags; t < TAGS_END; t++) {
        json_begin_object(w);
        json_member_str(w, "name", t->name);
        json_member_str(w, "description", t->description);
        json_end_object(w);
    }
    json_end_array(w);
}

/* The schemas come last, since all else adds to them. */
static void put_components(struct json_writer *w, struct json_components *c)
{
    json_key(w, "components");
    json_begin_object(w);
    json_member_raw(
        w, "securitySchemes",
        SLICE_LIT("{\"bearer\":{\"type\":\"http\",\"scheme\":\"bearer\"},"
                  "\"api-key\":{\"type\":\"apiKey\",\"in\":\"header\",\"name\":\"api-key\"}}"));
    json_key(w, "parameters");
    json_begin_object(w);
    openapi_put_parameter_components(w, c);
    json_end_object(w);
    json_key(w, "responses");
    json_begin_object(w);
    openapi_put_error_components(w, c);
    json_end_object(w);
    json_key(w, "schemas");
    json_begin_object(w);
    json_components_write(w, c);
    json_end_object(w);
    json_end_object(w);
}

enum shoal_err rest_get_openapi(struct rest_call *call)
{
    struct entry *entries = arena_array(call->base.arena, operation_table_len, sizeof(*entries));
    struct json_components *c = arena_array(call->base.arena, 1, sizeof(*c));
    if (entries == NULL || c == NULL) {
        return SHOAL_ENOMEM;
    }
    fill_entries(call->routes, entries);
    for (const struct entry *e = entries; e < entries + operation_table_len; e++) {
        if (!route_reads_query(e->op, e->types)) {
            name_type(c, e->op, e->types->request, "Request");
        }
        name_type(c, e->op, e->types->reply, "Result");
        name_type(c, e->op, e->types->event, "Event");
    }
    json_begin_object(&call->w);
    put_head(&call->w, call->base.service->config.version);
    put_paths(&call->w, entries, c);
    put_components(&call->w, c);
    json_end_object(&call->w);
    return SHOAL_OK;
}

const struct handler openapi_handler = {
    .summary = "Describes all operations in OpenAPI 3.1.",
    .reply = &json_object_type,
};
