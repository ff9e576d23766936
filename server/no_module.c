/* The module (server/module.h) of the database alone. It has no state and no jobs, and refuses what
 * only the whole product can do.
 *
 * The RAG half guards the collections that have an embedder or sources, and its internal ones: it
 * brings a folder's deletions in before a read, keeps the vectors of two embedders apart, and
 * erases the copies that it has made. So their points and settings are closed here. They are still
 * listed, described, moved, backed up and restored, which needs no knowledge of their contents. */
#include "base/scope.h"
#include "server/auth/internal_collection.h"
#include "server/catalog/settings.h"
#include "server/catalog/source_records.h"
#include "server/front/nng/front_calls.h"
#include "server/module.h"
#include "server/process/module_options.h"
#include "server/process/options.h"
#include "server/service/admin/erasure.h"
#include "server/service/call.h"

#include <string.h>

/* --- options ---------------------------------------------------------------------------------- */

/* One configuration file serves both builds, unless it switches on what is absent. */
static enum shoal_err check_options(struct options *o, struct errbuf *why)
{
    for (const char *const *key = module_switches; *key != NULL; key++) {
        const char *value = config_string(o->config, *key);
        if (value != NULL && strcmp(value, "off") != 0) {
            return err_set(why, SHOAL_EINVAL,
                           "--%s needs the whole product; this build is the database alone", *key);
        }
    }
    if (o->roles == MODEL_WORKER) {
        return err_set(
            why, SHOAL_EINVAL,
            "--roles: generator needs the whole product; this build is the database alone");
    }
    o->roles &= ~(unsigned)MODEL_WORKER;
    return SHOAL_OK;
}

/* --- collections ------------------------------------------------------------------------------ */

static enum shoal_err check_collection(struct call *call, struct slice name, struct slice embedder,
                                       struct errbuf *why)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    struct collection_settings settings = { .embedder = embedder };
    size_t sources_len = 0;
    /* Most collections need not be parsed. */
    if (c != NULL && embedder.len == 0 && strstr(c->settings, "\"embedder\"") != NULL) {
        TRY(settings_parse(slice_from_str(c->settings), &arena, &settings, why));
    }
    if (c != NULL && source_records(m, c->name, &sources_len) != NULL) {
        return module_refuse(why, "collections with sources");
    }
    if (collection_is_internal(c != NULL ? slice_from_str(c->name) : name)) {
        return module_refuse(why, "uploads and stored responses");
    }
    return settings.embedder.len > 0 ? module_refuse(why, "collections with an embedder")
                                     : SHOAL_OK;
}

/* An empty tenant stands for any. */
static bool has_source(struct call *call, struct slice tenant)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; i < len; i++) {
        if (tenant.len == 0 || slice_is(tenant, source_tenant(records[i]).text)) {
            return true;
        }
    }
    return false;
}

static enum shoal_err before_work(struct call *call)
{
    const struct operation *op = call->operation;
    const struct slice name = call_collection_name(call);
    if (name.len == 0) {
        const bool drops_tenant = strcmp(op->name, "delete_tenant") == 0 ||
                                  strcmp(op->name, "erase_tenant") == 0;
        return drops_tenant && has_source(call, call->names[0])
                   ? module_refuse(&call->why, "the deletion of a tenant that has sources")
                   : SHOAL_OK;
    }
    const bool only_wakes = strcmp(op->name, "wake_collection") == 0;
    const bool only_describes = (op->flags & OPERATION_READS) != 0 && !operation_reads_points(op);
    return only_describes || only_wakes || op->right == NEEDS_OPERATOR
               ? SHOAL_OK
               : check_collection(call, name, SLICE_LIT(""), &call->why);
}

/* The whole product may have left a source's vectors in this data directory. */
static enum shoal_err erase(struct call *call, struct slice collection)
{
    return collection.len == 0 && has_source(call, SLICE_LIT(""))
               ? module_refuse(&call->why, "`from_disks` where there are sources")
               : SHOAL_OK;
}

struct erase_request {
    struct slice *documents;
    size_t len;
};

static const struct json_key erase_keys[] = {
    { JSON_FIELD_LIST("documents", struct erase_request, documents, len, json_slice_type),
      .description = "Must be empty in this build." },
};

/* The whole product's route, without documents, gives a receipt for deleted points. */
static enum shoal_err erase_deleted(struct call *call, const void *request, void *reply)
{
    const struct slice name = slice_from_str(call->part->name);
    TRY(((const struct erase_request *)request)->len > 0
            ? module_refuse(&call->why, "documents")
            : check_collection(call, name, SLICE_LIT(""), &call->why));
    return erasure_run(call, name, &((struct documents_erased *)reply)->receipt);
}

static const struct handler erase_handler = {
    .summary = "Erases deleted points from the disks of all nodes, and returns a receipt.",
    .request = &(const struct json_type){ JSON_OBJECT_TYPE(struct erase_request, erase_keys),
                                          .manner = JSON_OF_SETTINGS },
    .reply = &documents_erased_type,
    .in_collection = true,
    .run = erase_deleted,
    .example = "{\"documents\": []}",
};
static const struct operation erase_rows[] = {
    { "erase_documents", "POST", "/v1/collections/{c}/documents/erase", NEEDS_OPERATOR,
      OPTION_TIMEOUT, OPERATION_SLOW, .handler = &erase_handler },
};
static const struct module_rows operations[] = { { "wake_collection", MODULE_ROWS(erase_rows) },
                                                 { .rows = NULL } };

/* --- models ----------------------------------------------------------------------------------- */

static enum shoal_err embed(struct call *call, const struct text_vector *list)
{
    (void)list;
    return module_refuse(&call->why, "embeddings");
}

static enum shoal_err rerank(struct call *call, const struct rerank *by, struct query_answer *found)
{
    (void)by;
    (void)found;
    return module_refuse(&call->why, "reranking");
}

static enum shoal_err refuse_worker(void *owner, struct rpc_call *call, struct errbuf *why)
{
    (void)owner;
    (void)call;
    return module_refuse(why, "model workers");
}

static const struct rpc register_rpc = { .name = "generator.register", .handler = refuse_worker };
static const struct front_call calls[] = { { &register_rpc, OWNER_DIRECTORY, QUEUE_QUICK, NULL },
                                           { .rpc = NULL } };

struct no_models {
    const char **list;
    size_t len;
};

static const struct json_key status_keys[] = {
    { JSON_FIELD_LIST("models", struct no_models, list, len, json_str_type),
      .description = "Empty in this build." },
    { JSON_FIELD_LIST("providers", struct no_models, list, len, json_str_type),
      .description = "Empty in this build." },
};

const struct server_module server_module = {
    .operations = operations,
    .calls = calls,
    .is_absent = true,
    .check_options = check_options,
    .before_work = before_work,
    .check_collection = check_collection,
    .embed = embed,
    .rerank = rerank,
    .erase = erase,
    .status = { JSON_OBJECT_TYPE(struct no_models, status_keys) },
};
