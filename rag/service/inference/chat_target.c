#include "rag/service/inference/chat_target.h"

#include "base/scope.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_price.h"
#include "rag/parts.h"
#include "rag/service/documents/source_reads.h"
#include "rag/service/inference/models.h"
#include "server/gateway/gateway_fence.h"
#include "server/gateway/gateway_sleep.h"
#include "server/publication/publication_records.h"

/* Returns a reference to the caller's collection that the name may mean, or NULL. A tag must not
 * lead a question past a collection that is local_only or has zones. */
static struct collection *collection_named(struct call *call, struct slice name)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    if (name.len == 0 ||
        caller_collection(call->caller, call->gateway, name, &c, NULL) == SHOAL_OK) {
        return TAKE(c);
    }
    if (model_name_untagged(name).len < name.len &&
        caller_collection(call->caller, call->gateway, model_name_untagged(name), &c, NULL) ==
            SHOAL_OK &&
        (c->local_only || c->zones.is_limited)) {
        return TAKE(c);
    }
    return NULL;
}

/* A collection that zones keep from the call, or a publication that cannot be read, must not be
 * taken for a model of that name. */
static enum shoal_err check_zones(struct call *call, struct slice name)
{
    if (name.len == 0 || !caller_covers(call->caller, name)) {
        return SHOAL_OK;
    }
    SCOPED(catalog_map_unref) struct catalog_map *m = gateway_map(call->gateway);
    SCOPED(collection_unref) struct collection *c = NULL;
    const struct catalog_collection *found = catalog_map_resolve(m, name);
    const bool has_zones = found != NULL && (found->zones.is_limited || call->ctx.zones != NULL);
    return has_zones || attachment_find(m, name) != NULL
               ? caller_collection(call->caller, call->gateway, name, &c, &call->why)
               : SHOAL_OK;
}

/* A source may bring the collection's first readers, so the collection is looked up again. The
 * former one is held, since the call borrows its name. */
static enum shoal_err catch_up(struct call *call)
{
    struct collection *c = call->collection;
    call->collection = NULL;
    if (call_hold(call, c) != SHOAL_OK) {
        call->names[0] = SLICE_LIT("");
        return SHOAL_ENOMEM;
    }
    TRY(gateway_await_copy(call->gateway, call->names[0], call->ctx.deadline_ns, &call->why));
    TRY(source_reads_prepare(call, call->names[0]));
    return call_collection(call, &c);
}

/* A model that is down, or that zones keep from the call, is not unknown. Neither is one of
 * another kind, which models_choose refuses after it has found it. */
static bool is_unknown(struct call *call, struct slice name)
{
    struct served_model found = { .name = "" };
    const enum shoal_err rc = models_choose(call, MODEL_GENERATOR, name, &found);
    err_clear(&call->why);
    return rc == SHOAL_ENOTFOUND && found.name[0] == '\0';
}

enum shoal_err chat_target_find(struct call *call, const struct chat_request *request,
                                struct chat_target *out)
{
    struct slice name = request->model;
    struct served_model *model = arena_alloc(call->arena, sizeof(*model));
    TRY_ALLOC(model);
    out->model = model;
    TRY(check_zones(call, model_name_untagged(name)));
    /* A collection that cannot wake must not be taken for a provider's model of its name. */
    if (caller_covers(call->caller, name)) {
        TRY(gateway_wake(gateway_parts(call->gateway), name, GATEWAY_READS, call->ctx.deadline_ns,
                         &call->why));
    }
    SCOPED(collection_unref) struct collection *c = collection_named(call, name);
    if (c == NULL && request->takes_default && is_unknown(call, name)) {
        name = SLICE_LIT("default");
    }
    const bool is_default = slice_is(name, "default");
    const bool stays_local = request->is_local_only ||
                             (c != NULL && (c->local_only || c->zones.is_limited || !is_default));
    out->models = models_router(call);
    if (stays_local) {
        const struct collection local = {
            .local_only = true, .zones = zone_set_intersect(c == NULL ? NULL : &c->zones, NULL)
        };
        out->models = model_router_for(gateway_model_router(call->gateway), &call->ctx, &local);
    }
    const enum shoal_err rc = stays_local
                                  ? alias_plan_find(out->models, is_default ? SLICE_LIT("") : name,
                                                    model, &call->why)
                                  : models_choose(call, MODEL_GENERATOR, name, model);
    out->name = model->name;
    if (rc == SHOAL_OK || c == NULL) {
        return rc;
    }
    err_clear(&call->why);
    const struct collection *held = call->collection = TAKE(c);
    /* Tools ask for it by name, and a key may have been given only its alias. */
    call->names[0] = slice_from_str(held->name);
    call->names[0] = caller_covers(call->caller, call->names[0]) ? call->names[0] : name;
    out->name = held->name;
    return request->is_local_only && !held->local_only
               ? err_set(&call->why, SHOAL_EDENIED,
                         "the conversation is local_only, and the collection `%s` is not",
                         held->name)
               : catch_up(call);
}
