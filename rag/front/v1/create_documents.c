/* The route that creates a collection for documents, whose settings are in Qdrant's dialect. */
#include "base/log.h"
#include "base/scope.h"
#include "models/routing/document_embedder.h"
#include "rag/front/routes.h"
#include "rag/given_vectors.h"
#include "rag/parts.h"
#include "rag/service/inference/models.h"
#include "server/catalog/zones_json.h"
#include "server/front/qdrant/settings.h"
#include "server/front/v1/typed.h"
#include "server/gateway/gateway_config.h"
#include "server/service/call_zones.h"
#include "server/service/points/collection_copy.h"

/* Returns whether the model's fingerprint is known without asking it. */
static bool recall_fingerprint(const struct served_model *model, struct embedder_fingerprint *out)
{
    const char *known = document_embedder_fingerprint(model->name);
    (void)slice_put(out->text, sizeof(out->text), 0, slice_from_str(known));
    return known != NULL;
}

static enum shoal_err warn_of_stand_in(struct call *call, const char *obstacle)
{
    log_warn("a new collection gets the fast embedder, since the large one is lacking",
             LOG_STR("model", LARGE_EMBEDDER), LOG_STR("it", obstacle));
    return call_warn(call, "the embedder is " DOCUMENT_EMBEDDER ", since " LARGE_EMBEDDER " %s",
                     obstacle);
}

/* A worker may still be fetching or unable to load its embedder. That has never kept a collection
 * from being made, so such a one goes without a fingerprint, unless that is known. */
static enum shoal_err find_embedder(struct call *call, struct json_value body, struct slice name,
                                    struct served_model *model, struct embedder_fingerprint *out)
{
    *model = (struct served_model){ .dim = 0 };
    out->text[0] = '\0';
    TRY(given_embedder_of_creation(body, name, &model->dim, &call->why));
    if (model->dim > 0) {
        (void)slice_put(model->name, sizeof(model->name), 0, name);
        return SHOAL_OK;
    }
    struct collection future = { .local_only = json_is_true(body, "local_only") };
    struct json_value zones;
    if (json_given(body, "zones", &zones) &&
        zones_json_read(zones, &future.zones, &call->why) != SHOAL_OK) {
        (void)err_at(&call->why, SHOAL_EVALIDATION, "zones");
        return SHOAL_EVALIDATION;
    }
    struct model_router *router = model_router_for(gateway_model_router(call->gateway), &call->ctx,
                                                   &future);
    if (document_embedder_describe_absent(router, name, model)) {
        (void)recall_fingerprint(model, out);
        return SHOAL_OK;
    }
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const uint64_t left_ns = now_ns < call->ctx.deadline_ns ? call->ctx.deadline_ns - now_ns : 0;
    const struct model_wait wait = { now_ns + left_ns / 2, call->ctx.flow };
    struct embedder_choice choice;
    TRY(document_embedder_choose(router, name, wait, &choice, &call->why));
    TRY(choice.obstacle != NULL ? warn_of_stand_in(call, choice.obstacle) : SHOAL_OK);
    const enum shoal_err rc = model_router_fingerprint(router, choice.name, wait, model, out,
                                                       &call->why);
    if (rc == SHOAL_OK || model->name[0] == '\0' || model->provider[0] != '\0') {
        return rc;
    }
    if (!recall_fingerprint(model, out)) {
        log_warn("a new collection gets no fingerprint of its embedder", LOG_ERR(rc, &call->why));
    }
    err_clear(&call->why);
    return SHOAL_OK;
}

static enum shoal_err keep_prefixes(struct call *call, struct served_model *model,
                                    struct collection_settings *settings)
{
    struct embedder_prefixes *p = &model->prefixes;
    if (embedder_kind_of(slice_from_str(model->name)) != EMBEDDER_OF_SERVER) {
        return SHOAL_OK;
    }
    embedder_prefixes_default(model->name, p);
    TRY(settings_default_embedder_text(settings, offsetof(struct embedder_settings, query_prefix),
                                       slice_from_str(p->query), call->arena));
    return settings_default_embedder_text(settings,
                                          offsetof(struct embedder_settings, passage_prefix),
                                          slice_from_str(p->passage), call->arena);
}

enum shoal_err rest_create_documents(struct rest_call *call)
{
    struct errbuf *why = &call->base.why;
    struct json_value body;
    struct json_value v;
    struct slice name = { NULL, 0 }; /* the default embedder */
    struct served_model model;
    struct embedder_fingerprint fingerprint;
    struct collection_settings settings;
    TRY(rest_body_or_empty(call, &body));
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "the body must be an object");
    }
    if (json_given(body, "embedder", &v) && !json_string(v, &name)) {
        return err_set(why, SHOAL_EINVAL, "embedder: must be the name of a model");
    }
    if (json_given(body, "init_from", &v)) {
        return rest_create_collection(call); /* The embedder is the source's, and need not run. */
    }
    TRY(find_embedder(&call->base, body, name, &model, &fingerprint));
    if (json_get(body, "vectors", &v)) {
        return err_set(why, SHOAL_EINVAL,
                       "vectors: a collection of documents takes those of its embedder");
    }
    /* The collection keeps the embedder's name, since another may become the default. */
    TRY(rest_settings_read_for_embedder(body, model.name, model.dim, call->base.arena, &settings,
                                        why));
    TRY(call_zones_settle_new(&call->base, &settings));
    TRY(models_warn_of_alias(&call->base, call_collection_name(&call->base)));
    TRY(rest_settings_tell(&call->base, &settings, call->base.arena));
    TRY(keep_prefixes(&call->base, &model, &settings));
    TRY(settings_default_embedder_text(&settings, offsetof(struct embedder_settings, fingerprint),
                                       slice_from_str(fingerprint.text), call->base.arena));
    return rest_reply(call, &settings);
}
