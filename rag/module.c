/* The RAG half as the database's module. server/module.h explains each member. */
#include "server/module.h"

#include "base/scope.h"
#include "rag/background/rag_health.h"
#include "rag/front/nng/front_models.h"
#include "rag/front/routes.h"
#include "rag/process/rag_process.h"
#include "rag/service/default_vectors.h"
#include "rag/service/documents/point_writes.h"
#include "rag/service/documents/source_reads.h"
#include "rag/service/inference/embeddings.h"
#include "rag/service/inference/rerank.h"
#include "rag/service/tenant_index.h"

/* If the collection cannot be had, the work says why. */
static enum shoal_err warn_of_backlog(struct call *call)
{
    struct collection *c = NULL;
    struct backlog_status status;
    char note[BACKLOG_NOTE_MAX];
    if ((call->operation->flags & OPERATION_COMPARES) == 0 || !backlog_is_used(call->gateway) ||
        call_collection(call, &c) != SHOAL_OK) {
        err_clear(&call->why);
        return SHOAL_OK;
    }
    const enum shoal_err rc = backlog_status(call->gateway, c, &call->ctx, &status);
    return rc == SHOAL_OK && backlog_note(&status, note) ? call_warn(call, "%s", note) : rc;
}

static enum shoal_err before_work(struct call *call)
{
    if (operation_reads_points(call->operation)) {
        call->warning = NULL; /* of an earlier run */
        TRY(source_reads_prepare(call, call_collection_name(call)));
        TRY(tenant_index_ensure(call));
    }
    return warn_of_backlog(call);
}

/* Only the collection that has signed the tickets of a backlog embeds its passages. */
static enum shoal_err check_copy(struct call *call, const struct collection *from,
                                 const struct query_context *ctx, struct errbuf *why)
{
    struct backlog_status backlog;
    char note[BACKLOG_NOTE_MAX];
    TRY(backlog_status(call->gateway, from, ctx, &backlog));
    return backlog_note(&backlog, note)
               ? err_set(why, SHOAL_ECONFLICT, "`%s` can be copied when its backlog is done. %s",
                         from->name, note)
               : SHOAL_OK;
}

static enum shoal_err erase(struct call *call, struct slice collection)
{
    table_cache_clear(rag_parts(call->gateway)->tables);
    return sources_erase_vectors(call, collection);
}

static bool has_model_in(struct call *call, struct slice zone)
{
    const struct collection there = { .zones = zone_set_parse(zone) };
    struct model_router *router = model_router_for(gateway_model_router(call->gateway), &call->ctx,
                                                   &there);
    struct served_model model;
    return model_router_list(router, &model, 1) > 0;
}

const struct server_module server_module = {
    .operations = rag_operations,
    .calls = front_models_calls,
    .check_options = rag_options_check,

    .open = rag_process_open,
    .start = rag_process_start,
    .serve = process_start_generator,
    .is_busy = rag_process_is_busy,
    .stop = rag_process_stop,
    .close = rag_process_close,

    .before_work = before_work,
    .embed = embeddings_fill,
    .rerank = rerank_hits,
    .check_vectors = default_vectors_check,
    .write_points = point_writes_run,
    .check_copy = check_copy,
    .drop = sources_delete_all,
    .erase = erase,
    .check_health = rag_check_health,
    .get_status = rag_get_status,
    .status = { JSON_OBJECT_TYPE(struct rag_status, rag_status_keys) },
    .has_model_in = has_model_in,
    .answer_frame = front_models_answer,
};
