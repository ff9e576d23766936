/* Routes about the process itself: what it is, how it is, and what it counts. */
#include "server/cluster/cluster_view.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/handlers.h"
#include "server/front/qdrant/status.h"
#include "server/models/model_router.h"

/* The version of the API that clients of it ask for, and hold against their own: they warn of one
 * that is more than a minor version away. */
#define API_VERSION "1.19.0"
/* How long the status waits for the shards of one collection. */
#define STATUS_WAIT_MS 500
/* Models told of by the status. */
#define MODELS_MAX_TOLD 64

enum shoal_err rest_get_root(struct rest_call *call)
{
    json_begin_object(&call->w);
    json_member_str(&call->w, "title", "shoal - vector search engine");
    json_member_str(&call->w, "version", API_VERSION);
    json_member_str(&call->w, "shoal", call->base.service->config.version);
    json_end_object(&call->w);
    return SHOAL_OK;
}

/* --- health --------------------------------------------------------------------------------- */

static enum shoal_err answer_text(struct rest_call *call, unsigned status, const char *text)
{
    struct buf *out = NULL;
    const enum shoal_err rc = rest_text(call, "text/plain; charset=utf-8", &out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rest_status(call, status);
    return buf_append_str(out, text);
}

enum shoal_err rest_get_health(struct rest_call *call)
{
    return answer_text(call, 200, "healthz check passed");
}

enum shoal_err rest_get_ready(struct rest_call *call)
{
    if (service_is_ready(call->base.service)) {
        return answer_text(call, 200, "all shards are ready");
    }
    const char *reason = gateway_unready(call->base.gateway);
    return answer_text(call, 503,
                       reason != NULL ? reason
                                      : "some shards are not ready, or this process is stopping");
}

enum shoal_err rest_get_metrics(struct rest_call *call)
{
    struct buf *out = NULL;
    enum shoal_err rc = rest_text(call, "text/plain; version=0.0.4; charset=utf-8", &out);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (call->base.service->config.observe != NULL) {
        call->base.service->config.observe(call->base.service->config.arg);
    }
    rc = metrics_print(gateway_metrics(call->base.gateway), out);
    return rc == SHOAL_OK ? rest_print_known_metrics(call, out) : rc;
}

/* --- status --------------------------------------------------------------------------------- */

static void put_nodes(struct json_writer *w, const struct cluster_view *v)
{
    const struct catalog_map *m = v->map;
    json_key(w, "nodes");
    json_begin_array(w);
    for (size_t i = 0; i < m->nodes_len; i++) {
        json_begin_object(w);
        json_member_str(w, "name", m->nodes[i].name);
        json_member_str(w, "url", m->nodes[i].url);
        json_member_str(w, "state", cluster_view_state(v, i));
        json_member_u64(w, "shards", catalog_map_held(m, m->nodes[i].id));
        json_end_object(w);
    }
    json_end_array(w);
}

static void put_models(struct json_writer *w, struct model_router *g)
{
    struct served_model models[MODELS_MAX_TOLD];
    size_t len = model_router_list(g, models, MODELS_MAX_TOLD);
    json_key(w, "models");
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_begin_object(w);
        json_member_str(w, "name", models[i].name);
        json_member_str(w, "kind", model_kind_word(models[i].kind));
        json_member_u64(w, "context", models[i].context);
        if (models[i].kind == MODEL_EMBEDDER) {
            json_member_u64(w, "dim", models[i].dim);
        }
        json_member_bool(w, "asleep", models[i].asleep);
        if (models[i].fetch[0] != '\0') {
            json_member_str(w, "fetch", models[i].fetch);
        }
        json_end_object(w);
    }
    json_end_array(w);
}

/* A collection whose shards do not answer is told of as red: the status is for just that time. */
static void put_collection(struct rest_call *call, const struct cluster_view *v,
                           const struct catalog_collection *c)
{
    struct json_writer *w = &call->w;
    const char *name = c->name;
    struct query_info info;
    struct errbuf why = { 0 };
    uint64_t until_ns = clock_mono_ns(call->base.ctx.clock) + STATUS_WAIT_MS * UINT64_C(1000000);
    enum shoal_err rc = gateway_collection_info(
        call->base.gateway, slice_from_str(name),
        until_ns < call->base.ctx.deadline_ns ? until_ns : call->base.ctx.deadline_ns,
        call->base.arena, &info, &why);
    json_begin_object(w);
    json_member_str(w, "name", name);
    json_member_str(w, "status", rc == SHOAL_OK ? rest_status_name(info.sum.status) : "red");
    json_member_u64(w, "points", info.sum.points);
    json_member_u64(w, "shards_asked", info.coverage.asked);
    json_member_u64(w, "shards_answered", info.coverage.answered);
    json_member_u64(w, "shards_short_of_copies", cluster_view_short(v, c));
    if (rc != SHOAL_OK || info.sum.trouble[0] != '\0') {
        json_member_str(w, "trouble", rc == SHOAL_OK ? info.sum.trouble : err_why(&why, rc));
    }
    json_end_object(w);
}

enum shoal_err rest_get_status(struct rest_call *call)
{
    struct json_writer *w = &call->w;
    struct cluster_view view;
    cluster_view_take(&view, call->base.gateway);
    const struct catalog_map *m = view.map;
    json_begin_object(w);
    json_member_str(w, "version", call->base.service->config.version);
    json_member_str(w, "name", call->base.service->config.name);
    json_member_str(w, "roles", call->base.service->config.roles);
    json_member_bool(w, "ready", service_is_ready(call->base.service));
    put_nodes(w, &view);
    put_models(w, gateway_model_router(call->base.gateway));
    json_key(w, "collections");
    json_begin_array(w);
    for (size_t i = 0; i < m->collections_len; i++) {
        if (!catalog_is_pending(m->collections[i])) {
            put_collection(call, &view, m->collections[i]);
        }
    }
    json_end_array(w);
    json_end_object(w);
    cluster_view_release(&view);
    return SHOAL_OK;
}
