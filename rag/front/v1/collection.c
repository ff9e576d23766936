/* The operations that describe, change and delete a collection under /v1. */
#include "base/scope.h"
#include "query/own.h"
#include "rag/backlog.h"
#include "rag/front/v1/stored_settings.h"
#include "rag/ingest/documents.h"
#include "rag/retrieve/word_index.h"
#include "server/catalog/refusals.h"
#include "server/documents/embedder_kind.h"
#include "server/documents/layout.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/settings.h"
#include "server/front/qdrant/settings_tables.h"
#include "server/module.h"
#include "server/service/call_publication.h"

struct collection_description {
    const char *name;
    uint32_t dim;
    uint64_t documents, passages;
    struct backlog_status backlog;
    struct collection_settings settings;
};

static void write_settings(struct json_writer *w, const void *settings)
{
    json_put_record(w, &rest_settings_table, settings);
}

static const struct json_type settings_type = {
    .name = "CollectionSettings",
    JSON_MEMBERS({ JSON_FIELD_BY(NULL, qdrant_settings_type) }),
    .write = write_settings,
};

static const struct json_key description_keys[] = {
    { JSON_FIELD("name", struct collection_description, name),
      .description = "Its own name, also if an alias was given." },
    { JSON_FIELD_OPT("embedder", struct collection_description, settings.embedder),
      .description = "A model of the server, `caller:NAME`, or `none` for words alone. A "
                     "collection that was made for points may lack one." },
    { JSON_FIELD_OPT("dimensions", struct collection_description, dim),
      .description = "The dimension of that embedder's vectors." },
    { JSON_FIELD("documents", struct collection_description, documents),
      .description = "How many documents the caller may read." },
    { JSON_FIELD("passages", struct collection_description, passages),
      .description = "How many passages and other points it may read." },
    { JSON_FIELD("pending", struct collection_description, backlog.pending),
      .description = "How many passages still wait for their vectors." },
    { JSON_FIELD_AS("created_at", struct collection_description, settings.created_s,
                    json_time_type),
      .if_empty = JSON_LEFT_OUT, .description = "When it was created, if that is known." },
    { JSON_FIELD_AS("settings", struct collection_description, settings, settings_type),
      .description = "What it was given, and the defaults that concern documents." },
};
static const struct json_type description_type = { .name = "CollectionDescription",
                                                   JSON_OBJECT_TYPE(struct collection_description,
                                                                    description_keys) };

/* A collection of points gets the word index with its first documents. Without it, a count of
 * documents would read all payloads for nothing. */
static enum shoal_err may_have_documents(struct call *call, bool *out)
{
    struct query_info info;
    *out = call->collection->embedder[0] != '\0';
    if (*out) {
        return SHOAL_OK;
    }
    TRY(query_info(collection_whole(call->collection), &call->ctx, &info, &call->why));
    for (size_t i = 0; i < info.fields_len; i++) {
        *out |= slice_equal(info.fields[i].name, word_index_fields[0]);
    }
    return SHOAL_OK;
}

static enum shoal_err describe(struct call *call, const void *request, void *reply)
{
    struct collection_description *out = reply;
    const struct collection *c = call->collection;
    const struct catalog_collection *stored = NULL;
    bool has_documents = false;
    uint32_t space = 0;
    (void)request;
    TRY(call_stored_collection(call, slice_from_str(c->name), &stored));
    out->name = c->name;
    TRY(stored_settings_read(call, stored, &out->settings));
    rest_settings_reset_invalid(&out->settings);
    if (c->embedder[0] != '\0' && collection_embedder_kind(c) != EMBEDDER_NONE &&
        passages_space(c, &space, NULL) == SHOAL_OK) {
        out->dim = c->schema.spaces[space].dim;
    }
    TRY(may_have_documents(call, &has_documents));
    TRY(has_documents ? documents_count(call_strict(call), NULL, &out->documents) : SHOAL_OK);
    TRY(query_count(c, &call->ctx, NULL, &out->passages, &call->why));
    return backlog_status(call->gateway, c, &call->ctx, &out->backlog);
}

const struct handler describe_collection_handler = {
    .summary = "Describes a collection: its embedder, its counts and its settings.",
    .reply = &description_type,
    .in_collection = true,
    .run = describe,
};

/* Its route is that of Qdrant's API. */
const struct handler change_collection_handler = {
    .summary = "Changes a collection's settings.",
    .request = &qdrant_settings_change_type,
    .reply = &json_bool_type,
    .body_is_optional = true,
    .example = "{\"chunk_words\": 100}",
};

static enum shoal_err drop(struct call *call, const void *request, void *reply)
{
    (void)request;
    *(bool *)reply = true;
    TRY(MODULE_HOOK(drop, call, call->names[0], SLICE_LIT("")));
    return gateway_delete_collection(call->gateway, call->names[0], call->ctx.deadline_ns,
                                     &call->why);
}

const struct handler drop_collection_handler = {
    .summary = "Deletes a collection with all that it has. A missing one is an error.",
    .reply = &json_bool_type,
    .run = drop,
};
