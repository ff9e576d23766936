/* Models, as OpenAI's API lists them. Those that chat come first, because many programs take the
 * first one for that. Behind the models stand collections of documents, which answer chats too. */
#include "server/front/openai/handlers.h"
#include "server/front/openai/openai.h"

#define MODELS_MAX_TOLD 64

static const enum model_kind kinds[] = { MODEL_GENERATOR, MODEL_EMBEDDER, MODEL_READER,
                                         MODEL_RERANKER };
#define KINDS_LEN (sizeof(kinds) / sizeof(kinds[0]))

/* --- finding one ---------------------------------------------------------------------------- */

static const char *can_do(enum model_kind kind)
{
    return kind == MODEL_GENERATOR  ? "chats"
           : kind == MODEL_EMBEDDER ? "makes embeddings"
           : kind == MODEL_READER   ? "finds words in a text"
                                    : "ranks texts";
}

/* Why there is no model of that kind and name, while `other` is one of that kind. */
static enum shoal_err refuse_model(struct rest_call *call, enum model_kind kind, struct slice name,
                                   const struct served_model *other)
{
    struct served_model found;
    const int len = (int)(name.len < 200 ? name.len : 200);
    for (size_t i = 0; i < KINDS_LEN; i++) {
        if (model_router_find(gateway_model_router(call->base.gateway), kinds[i], name, &found,
                              NULL) == SHOAL_OK) {
            return err_set(&call->base.why, SHOAL_ENOTFOUND,
                           "The model `%.*s` %s and does nothing else; `%s` %s", len, name.data,
                           can_do(kinds[i]), other->name, can_do(kind));
        }
    }
    return err_set(&call->base.why, SHOAL_ENOTFOUND,
                   "The model `%.*s` does not exist here; `%s` does, and GET /v1/models lists all",
                   len, name.data, other->name);
}

enum shoal_err openai_find_model(struct rest_call *call, enum model_kind kind, struct slice name,
                                 struct served_model *out)
{
    struct model_router *g = gateway_model_router(call->base.gateway);
    const struct slice any = { NULL, 0 };
    struct served_model other;
    if (slice_is(name, "default")) {
        name = any;
    }
    const enum shoal_err rc = model_router_find(g, kind, name, out, &call->base.why);
    if (rc == SHOAL_EUNAVAILABLE && name.len > 0 &&
        model_router_find(g, kind, any, &other, NULL) == SHOAL_OK) {
        return refuse_model(call, kind, name, &other);
    }
    return rc;
}

/* --- what answers share --------------------------------------------------------------------- */

uint64_t openai_created(const struct rest_call *call)
{
    return clock_wall_ns(gateway_clock(call->base.gateway)) / 1000000000u;
}

void openai_put_ignored(struct json_writer *w, struct slice argument)
{
    if (argument.data != NULL) {
        json_member_string(w, "ignored", argument);
    }
}

/* --- telling -------------------------------------------------------------------------------- */

static void put_entry(struct json_writer *w, const char *name, const char *kind)
{
    json_begin_object(w);
    json_member_str(w, "id", name);
    json_member_str(w, "object", "model");
    json_member_u64(w, "created", 0);
    json_member_str(w, "owned_by", "shoal");
    json_member_str(w, "kind", kind);
    json_end_object(w);
}

/* A collection of documents names the model that makes its vectors. */
static bool has_documents(struct rest_call *call, const char *name)
{
    struct collection *c = NULL;
    if (caller_collection(call->base.caller, call->base.gateway, slice_from_str(name), &c, NULL) !=
        SHOAL_OK) {
        return false;
    }
    const bool named = c->embedder[0] != '\0';
    collection_unref(c);
    return named;
}

static void put_collections(struct rest_call *call)
{
    struct catalog_map *map = gateway_map(call->base.gateway);
    for (size_t i = 0; i < map->collections_len; i++) {
        const struct catalog_collection *c = map->collections[i];
        if (!catalog_is_pending(c) && has_documents(call, c->name)) {
            put_entry(&call->w, c->name, "collection");
        }
    }
    catalog_map_unref(map);
}

enum shoal_err rest_get_models(struct rest_call *call)
{
    struct served_model models[MODELS_MAX_TOLD];
    struct json_writer *w = &call->w;
    const size_t len = model_router_list(gateway_model_router(call->base.gateway), models,
                                         MODELS_MAX_TOLD);
    json_begin_object(w);
    json_member_str(w, "object", "list");
    json_key(w, "data");
    json_begin_array(w);
    for (size_t k = 0; k < KINDS_LEN; k++) {
        for (size_t i = 0; i < len; i++) {
            if (models[i].kind == kinds[k]) {
                put_entry(w, models[i].name, model_kind_word(models[i].kind));
            }
        }
    }
    put_collections(call);
    json_end_array(w);
    json_end_object(w);
    return SHOAL_OK;
}

enum shoal_err rest_get_model(struct rest_call *call)
{
    struct served_model models[MODELS_MAX_TOLD];
    struct slice name = call->base.names[0];
    const size_t len = model_router_list(gateway_model_router(call->base.gateway), models,
                                         MODELS_MAX_TOLD);
    for (size_t i = 0; i < len; i++) {
        if (slice_is(name, models[i].name)) {
            put_entry(&call->w, models[i].name, model_kind_word(models[i].kind));
            return SHOAL_OK;
        }
    }
    if (caller_collection(call->base.caller, call->base.gateway, name, &call->base.collection,
                          NULL) == SHOAL_OK) {
        put_entry(&call->w, call->base.collection->name, "collection");
        return SHOAL_OK;
    }
    return err_set(&call->base.why, SHOAL_ENOTFOUND, "The model `%.*s` does not exist here",
                   (int)(name.len < 200 ? name.len : 200), name.data);
}
