#include "rag/front/openai/vector_stores.h"

#include "base/json/json_literal.h"
#include "base/json/json_members.h"
#include "rag/background/retention.h"
#include "rag/front/openai/store_files.h"
#include "rag/front/openai/subcall.h"
#include "rag/front/routes.h"
#include "server/auth/internal_collection.h"
#include "server/service/request.h"
#include "server/service/service.h"

#include <stdio.h>

#define STORE_TEXT_BYTES_MAX 2048
/* Noting a store's use changes the catalog, so it is done only so often. */
#define ACTIVITY_STEP_S 3600

struct vector_store {
    struct slice id;
    struct slice name, description, metadata; /* In a request, no data leaves them as they are. */
    unsigned anchor;
    uint32_t days; /* 0: it does not expire */

    /* Only a request has these. */
    bool changes_expiry;
    struct resource_names file_ids;
    struct store_file pattern;

    /* Only a reply has these. */
    uint64_t created_s; /* 0: the collection was made in another way */
    uint64_t active_s, expires_s;
    bool has_expired;
    const char *status;
    struct store_files files;
};

/* --- JSON ------------------------------------------------------------------------------------- */

static const struct json_type expiry_type = {
    .name = "StoreExpiry",
    .description = "The store expires when it has not been used for this long.",
    JSON_MEMBERS({ WORD_KEY("anchor", struct vector_store, anchor, "last_active_at"),
                   .required = true, .description = "The only supported anchor." },
                 { JSON_FIELD("days", struct vector_store, days), .min = 1, .max = 365,
                   .required = true, .description = "The number of days." }),
};

/* A change takes only the first UPDATE_KEYS_LEN of these. */
#define UPDATE_KEYS_LEN 4
static const struct json_key request_keys[] = {
    { JSON_FIELD_OPT("name", struct vector_store, name), .description = "Any text." },
    { JSON_FIELD_OPT("description", struct vector_store, description), .description = "Any text." },
    { MAP_KEY("metadata", struct vector_store, metadata) },
    { NESTED_KEY("expires_after", &expiry_type) },
    { NAMES_KEY("file_ids", struct vector_store, file_ids, 0, STORE_BATCH_MAX),
      .description = "The uploads to add at creation." },
    { CHUNKING_KEY(struct vector_store, pattern.chunking) },
};

/* A null clears what was set. */
static enum shoal_err take_update(struct json_reader *r, struct json_value body, void *out)
{
    struct vector_store *s = out;
    struct json_value v;
    s->changes_expiry = json_get(body, "expires_after", &v);
    s->name = json_get(body, "name", &v) ? SLICE_LIT("") : s->name;
    s->metadata = json_get(body, "metadata", &v) ? SLICE_LIT("{}") : s->metadata;
    return json_read_closed(r, body, request_keys, UPDATE_KEYS_LEN, s);
}

static bool expires(const void *store)
{
    return ((const struct vector_store *)store)->days > 0;
}

CONSTANT_TYPE(const_store, "\"vector_store\"");

#define OF_STORE(key, member) JSON_FIELD(key, struct vector_store, member)
#define IF_IT_EXPIRES .if_empty = JSON_AS_NULL, .is_there = expires
static const struct json_key store_keys[] = {
    { OF_STORE("id", id), .description = "The name of its collection." },
    { JSON_FIELD_BY("object", const_store) },
    { OF_STORE("name", name), .description = "The value that was given." },
    { OF_STORE("description", description), .if_empty = JSON_AS_NULL,
      .description = "The value that was given." },
    { JSON_FIELD_AS("metadata", struct vector_store, metadata, resource_map_type) },
    { OF_STORE("created_at", created_s), .description = "Seconds since 1970; 0 if unknown." },
    { OF_STORE("status", status), .description = "`completed`, `in_progress` or `expired`." },
    { JSON_FIELD_AS("file_counts", struct vector_store, files, store_counts_type) },
    { OF_STORE("usage_bytes", files.bytes), .description = "The size of those files." },
    { JSON_FIELD_BY("expires_after", expiry_type), IF_IT_EXPIRES },
    { OF_STORE("expires_at", expires_s), IF_IT_EXPIRES, .description = "Seconds since 1970." },
    { OF_STORE("last_active_at", active_s), IF_IT_EXPIRES,
      .description = "Its last use, accurate to an hour, if it expires." },
};
static const struct json_type store_type = { .name = "VectorStore",
                                             JSON_OBJECT_TYPE(struct vector_store, store_keys) };

/* --- settings --------------------------------------------------------------------------------- */

static bool is_made_as_store(const struct catalog_collection *c)
{
    return strncmp(c->name, STORE_PREFIX, strlen(STORE_PREFIX)) == 0 &&
           strstr(c->settings, STORE_ACTIVE_MEMBER) != NULL &&
           retention_id_time_s(slice_from_str(c->name)) > 0;
}

static enum shoal_err find(struct call *call, struct slice id, struct vector_store *out)
{
    struct json_reader keeper = { .arena = call->arena };
    struct json_value v;
    const struct catalog_map *m = call_map(call);
    *out = (struct vector_store){ .id = id, .name = id };
    TRY_ALLOC(m);
    TRY(caller_check(call->caller, NEEDS_READ, id, &call->why));
    const struct catalog_collection *c = catalog_map_resolve(m, id);
    if (c == NULL || !is_made_as_store(c)) {
        return c == NULL ? request_not_found(call, "vector store", id) : SHOAL_OK;
    }
    TRY(request_parse(call, slice_from_str(c->settings), &v));
    if (!json_get(v, "given", &v) || !json_get(v, "metadata", &v)) {
        return SHOAL_OK;
    }
    out->name = json_string_or(v, "openai_name", "");
    out->description = json_string_or(v, "openai_description", "");
    out->days = json_u32_or(v, STORE_DAYS_MEMBER, 0);
    out->created_s = retention_id_time_s(id);
    out->active_s = json_u64_or(v, STORE_ACTIVE_MEMBER, 0);
    out->expires_s = out->active_s + ACTIVITY_STEP_S + (out->days * RETENTION_DAY_S);
    out->has_expired = out->days > 0 && out->expires_s <= retention_now_s(call);
    return json_get(v, "openai_metadata", &v) ? json_keep(&keeper, v, &out->metadata) : SHOAL_OK;
}

/* Creates or changes the collection with those settings that are given. */
static enum shoal_err write_settings(struct call *call, const char *operation, struct slice id,
                                     const struct vector_store *s)
{
    struct slice body;
    if (s->name.len > STORE_TEXT_BYTES_MAX || s->description.len > STORE_TEXT_BYTES_MAX) {
        return err_set(&call->why, SHOAL_EINVAL, "name and description have at most %d bytes",
                       STORE_TEXT_BYTES_MAX);
    }
    TRY(JSON_BUILD_IN(
        call->arena, &body,
        KV_OBJECT("metadata", KV(STORE_ACTIVE_MEMBER, retention_now_s(call)),
                  KV_IF(s->name.data != NULL, KV("openai_name", s->name)),
                  KV_IF(s->description.data != NULL, KV("openai_description", s->description)),
                  KV_IF(s->metadata.data != NULL, KV_RAW("openai_metadata", s->metadata)),
                  KV_IF(s->changes_expiry || s->days > 0, KV(STORE_DAYS_MEMBER, s->days)))));
    return subcall_json(call, operation, id, body);
}

enum shoal_err vector_store_use(struct call *call, struct slice id)
{
    struct vector_store s;
    enum shoal_err rc = find(call, id, &s);
    if (rc != SHOAL_OK || s.days == 0 || s.active_s + ACTIVITY_STEP_S > retention_now_s(call)) {
        return rc;
    }
    if (s.has_expired) {
        return err_set(&call->why, SHOAL_EINVAL, "the vector store `%.*s` has expired", (int)id.len,
                       id.data);
    }
    /* A reader's use counts too, so the note is made with the operator's right. */
    const struct caller *caller = call->caller;
    struct caller trusted = *caller;
    trusted.kind = CALLER_OPERATOR;
    call->caller = &trusted;
    rc = write_settings(call, "update_collection", id, &(struct vector_store){ .days = 0 });
    call->caller = caller;
    return rc == SHOAL_OK
               ? rc
               : call_warn(call, "the store's expiry was not put off: %s", err_why(&call->why, rc));
}

/* --- operations ------------------------------------------------------------------------------- */

static enum shoal_err describe(struct call *call, struct slice id, struct vector_store *out)
{
    TRY(find(call, id, out));
    const enum shoal_err rc = store_files_read(call, id, STORE_ALL_FILES, SLICE_LIT(""),
                                               &out->files);
    out->status = out->files.counts[STORE_RUNS] > 0 ? "in_progress" : "completed";
    out->status = out->has_expired ? "expired" : out->status;
    return rc;
}

/* A tenant's stores begin with its label, so that its erasure finds them, and the pattern of a key
 * can keep it to them. A person who has a grant for private stores makes those instead. */
static enum shoal_err create(struct call *call, const void *request, void *reply)
{
    const struct vector_store *s = request;
    const struct slice person = service_payer(call);
    char prefix[2 * sizeof(struct tenant_text)];
    struct store_files files;
    struct slice id;
    if (call->caller->owners_len > 0) {
        (void)snprintf(prefix, sizeof(prefix), STORE_PREFIX "%s",
                       owner_store_label(call->caller->owners[0]).text);
    } else {
        (void)snprintf(prefix, sizeof(prefix), STORE_PREFIX "%.*s%s", (int)person.len, person.data,
                       person.len > 0 ? "~" : "");
    }
    for (size_t i = 0; !call->caller->has_tenant_key && i < call->caller->grants_len; i++) {
        const struct caller_grant *g = &call->caller->grants[i];
        if (g->right == ACCESS_MANAGE && collection_is_private(slice_from_str(g->pattern))) {
            (void)snprintf(prefix, sizeof(prefix), "%.*s", (int)strcspn(g->pattern, "*"),
                           g->pattern);
        }
    }
    if (retention_new_id(call, prefix, &id) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    TRY(store_files_of(call, s->file_ids, &s->pattern, &files));
    TRY(store_files_check(call, &files));
    TRY(write_settings(call, "create_documents", id, s));
    const enum shoal_err rc = store_files_add(call, id, &files);
    if (rc == SHOAL_OK) {
        return describe(call, id, reply);
    }
    /* The client never learns the id, and would make a further store with each try. */
    return gateway_delete_collection(call->gateway, id, call->ctx.deadline_ns, NULL) == SHOAL_OK
               ? rc
               : err_prefix(&call->why, rc, "the store %s was left unfinished", id.data);
}

const struct handler create_store_handler = {
    .summary = "Creates a vector store, which is a collection of documents.",
    .request = JSON_TYPE(JSON_OBJECT_TYPE(struct vector_store, request_keys)),
    .reply = &store_type,
    .body_is_optional = true,
    .run = create,
};

static enum shoal_err list(struct call *call, const void *request, void *reply)
{
    struct resource_page *page = reply;
    const struct catalog_map *m = call_map(call);
    struct vector_store *stores =
        m == NULL ? NULL : arena_array(call->arena, m->collections_len, sizeof(*stores));
    if (stores == NULL) {
        return SHOAL_ENOMEM;
    }
    for (size_t i = 0; i < m->collections_len; i++) {
        const struct catalog_collection *c = m->collections[i];
        if (is_made_as_store(c) && caller_covers(call->caller, slice_from_str(c->name)) &&
            zone_set_is_within(&c->zones, call->caller->zones) &&
            gateway_check_zones(call->gateway, &c->zones, NULL) == SHOAL_OK) {
            stores[page->len++].id = slice_from_str(c->name);
        }
    }
    page->items = stores;
    enum shoal_err rc = resource_page_cut(request, sizeof(*stores), page, &call->why);
    const size_t len = page->len;
    stores = page->items;
    page->len = 0;
    for (size_t i = 0; rc == SHOAL_OK && i < len; i++) {
        rc = describe(call, stores[i].id, &stores[page->len]);
        page->len += rc == SHOAL_OK;
        rc = rc == SHOAL_ENOTFOUND ? SHOAL_OK : rc; /* It was deleted meanwhile. */
    }
    return rc;
}

const struct handler list_stores_handler = {
    .summary = "Lists the vector stores that the key may use.",
    .request = JSON_TYPE(.size = sizeof(struct resource_query), JSON_MEMBERS(PAGE_KEYS(100))),
    .reply = JSON_TYPE(PAGE_OF(store_type)),
    .run = list,
};

static enum shoal_err get(struct call *call, const void *request, void *reply)
{
    (void)request;
    return describe(call, call->names[0], reply);
}

const struct handler get_store_handler = { .summary = "Describes a vector store.",
                                           .reply = &store_type,
                                           .run = get };

/* A program that cleans up its stores must not drop a collection that it was only lent. */
static enum shoal_err check_made_as_store(struct call *call)
{
    struct vector_store s;
    const enum shoal_err rc = find(call, call->names[0], &s);
    return rc != SHOAL_OK || s.created_s > 0
               ? rc
               : err_set(&call->why, SHOAL_EINVAL,
                         "this collection was not made as a vector store; change or delete it "
                         "at /collections");
}

static enum shoal_err update(struct call *call, const void *request, void *reply)
{
    TRY(check_made_as_store(call));
    TRY(write_settings(call, "update_collection", call->names[0], request));
    return describe(call, call->names[0], reply);
}

const struct handler update_store_handler = {
    .summary = "Changes the name, the metadata or the expiry of a vector store.",
    .request = JSON_TYPE(.size = sizeof(struct vector_store), .keys = request_keys,
                         .keys_len = UPDATE_KEYS_LEN, .take = take_update),
    .reply = &store_type,
    .run = update,
};

static enum shoal_err delete_store(struct call *call, const void *request, void *reply)
{
    struct resource_deleted *out = reply;
    const enum shoal_err rc = check_made_as_store(call);
    (void)request;
    *out = (struct resource_deleted){ call->names[0], "vector_store.deleted" };
    return rc == SHOAL_OK ? subcall_json(call, "delete_collection", out->id, SLICE_LIT("")) : rc;
}

const struct handler delete_store_handler = {
    .summary = "Deletes a vector store. Its uploads stay.",
    .reply = &resource_deleted_type,
    .run = delete_store,
};
