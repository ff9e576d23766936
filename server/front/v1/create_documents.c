/* The route that creates a collection for documents, whose settings are in Qdrant's dialect. */
#include "server/front/http/routes.h"
#include "server/front/qdrant/settings.h"
#include "server/front/v1/typed.h"
#include "server/models/model_router.h"

enum shoal_err rest_create_documents(struct rest_call *call)
{
    struct errbuf *why = &call->base.why;
    struct json_value body;
    struct json_value v;
    struct slice name = { NULL, 0 }; /* the default embedder */
    struct served_model model;
    struct collection_settings settings;
    enum shoal_err rc = rest_body_or_empty(call, &body);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_kind(body) != JSON_OBJECT) {
        return err_set(why, SHOAL_EINVAL, "the body must be an object");
    }
    if (json_given(body, "embedder", &v) && !json_string(v, &name)) {
        return err_set(why, SHOAL_EINVAL, "embedder: must be the name of a model");
    }
    rc = model_router_find(gateway_model_router(call->base.gateway), MODEL_EMBEDDER, name, &model,
                           why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (json_get(body, "vectors", &v)) {
        return err_set(why, SHOAL_EINVAL,
                       "vectors: a collection of documents takes those of its embedder");
    }
    /* The collection keeps the embedder's name, since another may become the default. */
    rc = rest_settings_read_for_embedder(body, model.name, model.dim, call->base.arena, &settings,
                                         why);
    return rc == SHOAL_OK ? rest_reply(call, &settings) : rc;
}
