#include "server/front/v1/openapi_parameters.h"

#include "server/front/v1/openapi_schema.h"
#include "server/service/request.h"
#include "wire/session.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

struct parameter {
    const char *name;
    const struct json_type *type;
    const char *description;
    const char *example; /* as JSON; may be NULL */
};

static const struct json_type name_type = { .schema = "{\"type\":\"string\",\"minLength\":1}" };
static const struct json_type from_0_type = { .schema = "{\"type\":\"integer\",\"minimum\":0}" };
static const struct json_type from_1_type = { .schema = "{\"type\":\"integer\",\"minimum\":1}" };

static void put_parameter(struct json_writer *w, const char *place, const char *name,
                          const struct parameter *p, struct json_components *components)
{
    JSON_PUT(w, KV("name", name), KV("in", place),
             KV_IF(strcmp(place, "path") == 0, KV_BOOL("required", true)),
             KV_IF(p->description != NULL, KV("description", p->description)),
             KV_SCHEMA("schema", p->type, components),
             KV_IF(p->example != NULL, KV_RAW("example", slice_from_str(p->example))));
}

/* --- the path --------------------------------------------------------------------------------- */

/* The segment before a part in braces says what that part is. */
static const struct {
    const char *after;
    struct parameter parameter;
} parts[] = {
    { "collections",
      { "collection", &name_type, "The collection's name, or an alias.", "\"books\"" } },
    { "points", { "id", &request_id_type, "The point's id.", "1" } },
    { "index", { "field", &name_type, "The path of a payload field.", "\"year\"" } },
    { "vectors", { "name", &name_type, "The vector's name.", "\"title\"" } },
    { "snapshots",
      { "snapshot", &name_type, "The name of the snapshot file or the backup.", NULL } },
    { "shards", { "shard", &from_0_type, "The shard's number in its collection.", "0" } },
    { "peer", { "peer", &from_1_type, "The node's id.", NULL } },
    { "tenants", { "tenant", &name_type, "The tenant's name.", "\"ada\"" } },
    { "model-aliases",
      { "alias", &name_type, "The alias. It has no `@` and no `:`.", "\"chat\"" } },
    { "prices", { "model", &name_type, "MODEL, or MODEL@PROVIDER.", "\"large\"" } },
    { "model-checks", { "model", &name_type, "MODEL, or MODEL@PROVIDER.", "\"large\"" } },
    { "keys", { "key", &name_type, "The key's id.", NULL } },
    { "documents",
      { "id", &name_type, "The document's id, with its slashes as `%2F`.", "\"harbour.md\"" } },
    { "files",
      { "id", &name_type, "The file's id, with its slashes as `%2F`.", "\"harbour.md\"" } },
    { "vector_stores", { "store", &name_type, "A vector store's id, or a collection.", NULL } },
    { "file_batches", { "batch", &name_type, "The batch's id.", NULL } },
    { "responses", { "response", &name_type, "The response's id.", NULL } },
    { "sources", { "name", &name_type, "The source's name.", NULL } },
    { "publications", { "name", &name_type, "The name under which it is attached.", NULL } },
    { "pages", { "page", &from_1_type, "The page's number.", "1" } },
    { "models", { "model", &name_type, "The name of a model or a collection.", NULL } },
    { "dashboard", { "name", &name_type, "The file's name.", NULL } },
};

struct path_reader {
    const char *rest;
    struct slice segment;
    bool is_parameter;
    struct parameter parameter; /* if the segment is one; it may point to `own_name` */
    char own_name[32];
};

/* A part in braces that the table above lacks keeps its name, and is any text. */
static bool next_segment(struct path_reader *r)
{
    const struct slice before = r->segment;
    if (*r->rest == '\0') {
        return false;
    }
    r->segment = slice_make(r->rest + 1, strcspn(r->rest + 1, "/"));
    r->rest += 1 + r->segment.len;
    r->is_parameter = r->segment.len > 0 && r->segment.data[0] == '{';
    if (!r->is_parameter) {
        return true;
    }
    (void)snprintf(r->own_name, sizeof(r->own_name), "%.*s", (int)r->segment.len - 2,
                   r->segment.data + 1);
    r->parameter = (struct parameter){ .name = r->own_name, .type = &name_type };
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (slice_is(before, parts[i].after)) {
            r->parameter = parts[i].parameter;
        }
    }
    return true;
}

void openapi_print_path(const struct operation *operation, char out[OPENAPI_PATH_MAX])
{
    size_t len = 0;
    for (struct path_reader r = { .rest = operation->path }; next_segment(&r);) {
        const size_t room = OPENAPI_PATH_MAX - len;
        const int n = r.is_parameter
                          ? snprintf(out + len, room, "/{%s}", r.parameter.name)
                          : snprintf(out + len, room, "/%.*s", (int)r.segment.len, r.segment.data);
        assert(n > 0 && (size_t)n < room);
        len += (size_t)n;
    }
}

/* --- the query and the header ----------------------------------------------------------------- */

static_assert(CALL_TIMEOUT_S_MAX == 3600, "timeout_type has this number");
static const struct json_type timeout_type = {
    .schema = "{\"type\":\"integer\",\"minimum\":1,\"maximum\":3600}"
};

static const struct json_type ordering_type = { .name = "Ordering",
                                                .words = JSON_NAMES("weak", "medium", "strong") };
static const struct json_type consistency_type = {
    .name = "Consistency", .words = JSON_NAMES("one", "majority", "leader", "quorum", "all")
};

/* These stand in the order of option_names, which has their names. */
static const struct parameter options[] = {
    { .type = &json_bool_type,
      .description = "With `true`, a write returns when searches see it. Otherwise it returns when "
                     "it is durable, and also visible unless that takes over a second. With "
                     "`false`, work on a snapshot continues after the reply." },
    { .type = &ordering_type,
      .description = "Each shard orders its writes totally, so all three guarantees always hold." },
    { .type = &timeout_type,
      .description = "Seconds until the request fails. The default is 60, and 300 or 3,600 for "
                     "operations that can take long." },
    { .type = JSON_ANY_OF(&consistency_type, &from_1_type),
      .description = "With `one` or 1, the default, a read sees what the answering replica has. "
                     "Otherwise it sees every write that was acknowledged before it began." },
    { .type = JSON_ENUM("no_sync", "snapshot", "replica"), .description = "It has no effect." },
    { .type = &json_slice_type, .description = "The file's SHA-256." },
    { .type = &json_bool_type,
      .description = "Adds the time of each step and each shard's plan to the reply." },
    { .type = &json_slice_type,
      .description =
          "Additional lists, separated by commas: `queued`, `completed`, `idle_segments`." },
    { .type = &from_0_type,
      .description = "0 gives totals. Higher levels add detail, up to the contents of each shard "
                     "of this node at 3." },
    { .type = &json_bool_type, .description = "Splits the counts of requests by collection." },
    { .type = &from_1_type, .description = "The page size; 100 by default, 1,000 at most." },
    { .type = &json_slice_type, .description = "The `next_offset` of the previous page." },
    { .type = &json_bool_type, .description = "Removes the node even if it still has shards." },
    { .type = &json_slice_type,
      .description = "Restricts the request to the documents of this tenant, as its key would." },
    { .type = &json_bool_type,
      .description = "With `true`, a search goes on without the shards that do not answer, and "
                     "`coverage` names them. Otherwise it fails with 503. The header "
                     "`Shoal-Partial` does the same." },
};
static_assert(sizeof(options) / sizeof(options[0]) == OPTIONS_LEN, "each option is described");

static const struct parameter session = {
    SESSION_FIELD, &json_slice_type,
    "The value of this header in a write's reply. The request then sees that write.", NULL
};
static const struct parameter write_id = {
    "Idempotency-Key", &json_slice_type,
    "Makes the write safe to retry: it is applied once for each key, method and path.", NULL
};

static void put_reference(struct json_writer *w, const char *name)
{
    char reference[64];
    (void)snprintf(reference, sizeof(reference), "#/components/parameters/%s", name);
    JSON_PUT(w, KV("$ref", reference));
}

void openapi_put_parameters(struct json_writer *w, const struct operation *operation,
                            const struct json_type *query, struct json_components *components)
{
    json_begin_array(w);
    for (struct path_reader r = { .rest = operation->path }; next_segment(&r);) {
        if (r.is_parameter) {
            put_parameter(w, "path", r.parameter.name, &r.parameter, components);
        }
    }
    for (size_t i = 0; query != NULL && i < query->keys_len; i++) {
        const struct json_key *key = &query->keys[i];
        const struct parameter p = { .type = key->type, .description = key->description };
        put_parameter(w, "query", key->name, &p, components);
    }
    for (unsigned i = 0; i < OPTIONS_LEN; i++) {
        if ((operation->options >> i & 1) != 0) {
            put_reference(w, option_names[i]);
        }
    }
    const bool writes = operation->right == NEEDS_WRITE && strstr(operation->path, "{c}") != NULL;
    if (writes || (operation->options & OPTION_CONSISTENCY) != 0) {
        put_reference(w, session.name);
    }
    if (writes) {
        put_reference(w, write_id.name);
    }
    json_end_array(w);
}

void openapi_put_parameter_components(struct json_writer *w, struct json_components *components)
{
    for (size_t i = 0; i < OPTIONS_LEN; i++) {
        json_key(w, option_names[i]);
        put_parameter(w, "query", option_names[i], &options[i], components);
    }
    json_key(w, session.name);
    put_parameter(w, "header", session.name, &session, components);
    json_key(w, write_id.name);
    put_parameter(w, "header", write_id.name, &write_id, components);
}
