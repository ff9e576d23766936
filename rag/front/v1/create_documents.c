/* The route that creates a collection for documents, whose settings are in Qdrant's dialect. */
#include "rag/front/v1/create_documents.h"

#include "base/log.h"
#include "base/scope.h"
#include "models/routing/document_embedder.h"
#include "rag/front/routes.h"
#include "rag/front/v1/stored_settings.h"
#include "rag/given_vectors.h"
#include "rag/ingest/documents.h"
#include "rag/parts.h"
#include "rag/service/inference/models.h"
#include "server/catalog/zones_json.h"
#include "server/directory/directory_version.h"
#include "server/front/http/call.h"
#include "server/front/qdrant/collections.h"
#include "server/front/qdrant/schemas.h"
#include "server/front/qdrant/settings.h"
#include "server/gateway/gateway_config.h"
#include "server/gateway/gateway_fence.h"
#include "server/service/call_zones.h"
#include "server/service/request.h"

#include <inttypes.h>

/* Returns whether the model's fingerprint is known without asking it. */
static bool recall_fingerprint(const struct served_model *model, struct embedder_fingerprint *out)
{
    const char *known = document_embedder_fingerprint(model->name);
    (void)slice_put(out->text, sizeof(out->text), 0, slice_from_str(known));
    return known != NULL;
}

static bool is_known_and_missing(struct model_router *router, struct slice name,
                                 struct served_model *model, struct embedder_fingerprint *out)
{
    (void)slice_put(model->name, sizeof(model->name), 0, name);
    return recall_fingerprint(model, out) &&
           model_router_find(router, MODEL_EMBEDDER, name, model, NULL) == SHOAL_OK &&
           !served_model_has_file(model);
}

static enum shoal_err warn_of_stand_in(struct call *call, const char *obstacle)
{
    log_warn("a new collection gets the fast embedder, since the large one is lacking",
             LOG_STR("model", LARGE_EMBEDDER), LOG_STR("it", obstacle));
    return call_warn(call, "the embedder is " DOCUMENT_EMBEDDER ", since " LARGE_EMBEDDER " %s",
                     obstacle);
}

/* An embedder whose fingerprint is known is not downloaded for this, and any other is. One that
 * cannot be fetched or loaded keeps no collection from being made, which then has no fingerprint.
 */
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
    TRY(document_embedder_choose(router, name, &choice, &call->why));
    TRY(choice.obstacle != NULL ? warn_of_stand_in(call, choice.obstacle) : SHOAL_OK);
    if (choice.name.len > 0 && is_known_and_missing(router, choice.name, model, out)) {
        return SHOAL_OK;
    }
    const enum shoal_err rc = model_router_fingerprint(router, choice.name, wait, model, out,
                                                       &call->why);
    if (rc == SHOAL_OK || model->name[0] == '\0' || model->provider[0] != '\0' ||
        err_has_cause(&call->why, ERR_CAUSE_MODEL_COMING)) {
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

enum shoal_err create_documents_read(struct call *call, struct json_value body,
                                     struct collection_settings *out)
{
    struct errbuf *why = &call->why;
    struct json_value v;
    struct slice name = { NULL, 0 }; /* the default embedder */
    struct served_model model;
    struct embedder_fingerprint fingerprint;
    if (json_given(body, "embedder", &v) && !json_string(v, &name)) {
        return err_set(why, SHOAL_EINVAL, "embedder: must be the name of a model");
    }
    TRY(find_embedder(call, body, name, &model, &fingerprint));
    if (json_get(body, "vectors", &v)) {
        return err_set(why, SHOAL_EINVAL,
                       "vectors: a collection of documents takes those of its embedder");
    }
    if (embedder_kind_of(name) != EMBEDDER_OF_SERVER) {
        TRY(directory_require(call_directory(call), CLUSTER_0_7,
                              "a collection without an embedder of the server", why));
    }
    /* The collection keeps the embedder's name, since another may become the default. */
    const char *kept = arena_strndup(call->arena, model.name, strlen(model.name));
    TRY_ALLOC(kept);
    TRY(rest_settings_read_for_embedder(body, kept, model.dim, call->arena, out, why));
    TRY(call_zones_settle_new(call, out));
    TRY(models_warn_of_alias(call, call_collection_name(call)));
    TRY(rest_settings_tell(call, out, call->arena));
    TRY(keep_prefixes(call, &model, out));
    return settings_default_embedder_text(out, offsetof(struct embedder_settings, fingerprint),
                                          slice_from_str(fingerprint.text), call->arena);
}

static enum shoal_err create(struct call *call, struct json_value body)
{
    struct json_value v;
    struct collection_settings settings;
    const bool is_for_points = json_given(body, "vectors", &v) && !json_given(body, "embedder", &v);
    if (is_for_points || json_given(body, "init_from", &v)) {
        return rest_create_as_given(call, body); /* A copy's embedder need not run. */
    }
    TRY(create_documents_read(call, body, &settings));
    return documents_create(call->gateway, call->names[0], &settings, &call->ctx, &call->why);
}

/* --- if it is missing ------------------------------------------------------------------------- */

static enum shoal_err find_filled(struct call *call, const struct catalog_collection **out)
{
    TRY(gateway_await_copy(call->gateway, call->names[0], call->ctx.deadline_ns, &call->why));
    const struct catalog_map *m = call_map(call);
    TRY_ALLOC(m);
    *out = catalog_map_resolve(m, call->names[0]);
    return SHOAL_OK;
}

/* Another gateway may have made it a moment ago. One that is made while it is looked for is not
 * filled yet. */
enum shoal_err create_documents_find(struct call *call, const struct catalog_collection **out)
{
    TRY(find_filled(call, out));
    if (*out == NULL) {
        TRY(directory_confirm(call_directory(call), call->ctx.deadline_ns, &call->why));
        TRY(find_filled(call, out));
    }
    while (*out != NULL && gateway_await_copy(call->gateway, call->names[0], 0, NULL) != SHOAL_OK) {
        TRY(find_filled(call, out));
    }
    return SHOAL_OK;
}

static enum shoal_err omit(struct call *call, const char *name, struct json_value *object)
{
    SCOPED(buf_release) struct buf text = buf_make(call->arena->max);
    struct json_writer w;
    struct json_value v;
    struct slice key;
    if (!json_get(*object, name, &v)) {
        return SHOAL_OK;
    }
    json_writer_init(&w, &text);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(*object); json_next(&it, &key, &v);) {
        if (!slice_is(key, name)) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_end_object(&w);
    TRY(text.failed);
    return request_parse(call, buf_slice(&text), object);
}

/* No model is asked, unless the body has another name for one. */
static enum shoal_err check_existing(struct call *call, const struct catalog_collection *c,
                                     struct json_value body)
{
    struct collection_settings stored;
    struct collection_settings asked;
    struct served_model model;
    struct json_value named = body;
    struct json_value dimensions;
    uint64_t dim = 0;
    TRY(omit(call, "dimensions", &named));
    TRY(rest_settings_read(named, call->arena, &asked, &call->why));
    TRY(stored_settings_read(call, c, &stored));
    if (asked.embedder.len > 0 && embedder_kind_of(asked.embedder) == EMBEDDER_OF_SERVER &&
        !slice_equal(asked.embedder, stored.embedder) &&
        find_embedder(call, named, asked.embedder, &model, &(struct embedder_fingerprint){ 0 }) ==
            SHOAL_OK) {
        asked.embedder = slice_from_str(model.name);
    }
    err_clear(&call->why); /* A name that means no model differs as well. */
    TRY(stored_settings_check(call, c, &asked));
    const uint64_t has = stored.vectors.len > 0 ? stored.vectors.list[0].settings->dim : 0;
    return !json_given(body, "dimensions", &dimensions) ||
                   (json_u64(dimensions, &dim) && dim == has)
               ? SHOAL_OK
               : err_set(&call->why, SHOAL_EEXISTS,
                         "the collection `%s` exists with other settings: it has %" PRIu64
                         " dimensions",
                         c->name, has);
}

static enum shoal_err create_if_missing(struct call *call, struct json_value body, bool *is_made)
{
    for (;;) {
        const struct catalog_collection *found = NULL;
        TRY(create_documents_find(call, &found));
        if (found != NULL) {
            *is_made = false;
            return check_existing(call, found, body);
        }
        const enum shoal_err rc = create(call, body);
        if (rc != SHOAL_EEXISTS) {
            return rc;
        }
        err_clear(&call->why);
    }
}

/* --- the route -------------------------------------------------------------------------------- */

static const struct json_type body_type = {
    JSON_MEMBERS({ JSON_FIELD_BY(NULL, qdrant_documents_settings_type) },
                 { JSON_FIELD_BY_OPT("vectors", qdrant_vectors_config_type),
                   .description = "Makes it a collection of points, without an embedder." },
                 { JSON_FIELD_BY_OPT("if_missing", json_bool_type),
                   .description = "With `true`, an existing collection is no error if it has the "
                                  "settings that are named. The result is then `false`." }),
};

const struct handler create_documents_handler = {
    .summary = "Creates a collection for documents, with the vectors of an embedder.",
    .request = &body_type,
    .reply = &json_bool_type,
    .body_is_optional = true,
    .example = "{}",
};

enum shoal_err rest_create_documents(struct rest_call *call)
{
    struct call *base = &call->base;
    struct json_value body;
    struct json_value v;
    bool if_missing = false;
    bool is_made = true;
    TRY(rest_body_or_empty(call, &body));
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(&base->why, SHOAL_EINVAL, "the body must be an object");
    }
    if (json_given(body, "if_missing", &v) && !json_bool(v, &if_missing)) {
        return err_set(&base->why, SHOAL_EINVAL, "if_missing: must be true or false");
    }
    TRY(omit(base, "if_missing", &body));
    TRY(if_missing ? create_if_missing(base, body, &is_made) : create(base, body));
    json_put_bool(&call->w, is_made);
    return SHOAL_OK;
}
