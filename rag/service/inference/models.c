#include "rag/service/inference/models.h"

#include "base/err_cause.h"
#include "base/scope.h"
#include "models/providers/provider.h"
#include "models/routing/alias_plan.h"
#include "models/routing/model_fleet.h"
#include "models/routing/model_price.h"
#include "rag/parts.h"
#include "server/publication/publication_records.h"

/* An error's text repeats at most so many bytes of a name. */
#define QUOTE_MAX 200

/* The list shows the kinds in this order. */
static const enum model_kind kinds[] = { MODEL_GENERATOR, MODEL_EMBEDDER, MODEL_READER,
                                         MODEL_RERANKER, MODEL_ENTAILMENT };
#define KINDS_LEN (sizeof(kinds) / sizeof(kinds[0]))

static const char *const abilities[] = { [MODEL_GENERATOR] = "chats",
                                         [MODEL_EMBEDDER] = "makes embeddings",
                                         [MODEL_READER] = "finds words in a text",
                                         [MODEL_RERANKER] = "ranks texts",
                                         [MODEL_ENTAILMENT] =
                                             "judges whether a text follows from another" };

static int quoted(struct slice name)
{
    return (int)(name.len < QUOTE_MAX ? name.len : QUOTE_MAX);
}

struct model_router *models_router(struct call *call)
{
    return model_router_for(gateway_model_router(call->gateway), &call->ctx, call->collection);
}

enum shoal_err models_choose(struct call *call, enum model_kind kind, struct slice name,
                             struct served_model *out)
{
    struct model_router *router = models_router(call);
    const struct slice any = { NULL, 0 };
    struct served_model other;
    name = slice_is(name, "default") ? any : name;
    const enum shoal_err rc = kind == MODEL_GENERATOR
                                  ? alias_plan_find(router, name, out, &call->why)
                                  : model_router_find(router, kind, name, out, &call->why);
    if (rc != SHOAL_EUNAVAILABLE || name.len == 0 || alias_plan_exists(router, kind, name) ||
        model_router_provider_may_have(router, kind, name) ||
        model_router_withholds(router, kind, name, NULL) ||
        model_router_find(router, kind, any, &other, NULL) != SHOAL_OK) {
        return rc;
    }
    struct served_model outside; /* The refusal has named the zones that keep the call from it. */
    if (model_router_find(gateway_model_router(call->gateway), kind, name, &outside, NULL) ==
        SHOAL_OK) {
        return rc;
    }
    for (size_t i = 0; i < KINDS_LEN; i++) {
        if (model_router_find(router, kinds[i], name, out, NULL) == SHOAL_OK) {
            return err_set(&call->why, SHOAL_ENOTFOUND,
                           "The model `%.*s` %s and does nothing else; `%s` %s", quoted(name),
                           name.data, abilities[kinds[i]], other.name, abilities[kind]);
        }
    }
    return err_because(
        &call->why, ERR_CAUSE_MODEL_UNKNOWN,
        err_set(&call->why, SHOAL_ENOTFOUND,
                "The model `%.*s` does not exist here; `%s` does, and GET /v1/models lists all",
                quoted(name), name.data, other.name));
}

/* Lists the served models, and leaves room for `more` entries behind them. */
static enum shoal_err list_served(struct call *call, size_t more, struct model_list *out)
{
    const size_t max = model_router_list_max(models_router(call));
    struct served_model *served = arena_array(call->arena, max, sizeof(*served));
    *out = (struct model_list){ .entries = arena_array(call->arena, max + more,
                                                       sizeof(*out->entries)) };
    if (served == NULL || out->entries == NULL) {
        return SHOAL_ENOMEM;
    }
    const size_t len = model_router_list(models_router(call), served, max);
    for (size_t k = 0; k < KINDS_LEN; k++) {
        for (size_t i = 0; i < len; i++) {
            if (served[i].kind == kinds[k]) {
                out->entries[out->len++] = (struct model_entry){
                    served[i].name,     model_kind_word(kinds[k]), &served[i],
                    served[i].provider, served[i].context,         served[i].parameters
                };
            }
        }
    }
    return SHOAL_OK;
}

static const struct model_entry *find_entry(const struct model_list *list, struct slice name)
{
    for (size_t i = 0; i < list->len; i++) {
        if (slice_is(name, list->entries[i].name)) {
            return &list->entries[i];
        }
    }
    return NULL;
}

enum shoal_err models_list_served(struct call *call, struct model_list *out)
{
    return list_served(call, 0, out);
}

const struct model_entry *models_find_target(const struct model_list *served, const char *target)
{
    const char *at = strchr(target, '@');
    for (size_t i = 0; i < served->len; i++) {
        const struct model_entry *e = &served->entries[i];
        if (model_names_match(e->name, target) &&
            (at == NULL || strcmp(at + 1, e->provider) == 0)) {
            return e;
        }
    }
    return NULL;
}

/* An alias is shown as its first target that is served. Returns false if none is. */
static bool show_alias(const struct model_list *served, const struct catalog_record *record,
                       struct model_entry *out)
{
    struct model_alias alias;
    if (record == NULL || model_alias_parse(record, &alias, NULL) != SHOAL_OK) {
        return false;
    }
    for (size_t i = 0; i < alias.len; i++) {
        const struct model_entry *e = models_find_target(served, alias.targets[i].model);
        if (e != NULL && e->served->kind == alias.kind) {
            *out = *e;
            out->name = record->name;
            return true;
        }
    }
    return false;
}

/* A collection of documents names the model that makes its vectors. */
static bool has_documents(struct call *call, const char *name)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    return caller_collection(call->caller, call->gateway, slice_from_str(name), &c, NULL) ==
               SHOAL_OK &&
           c->embedder[0] != '\0';
}

static bool sleeps_with_documents(struct call *call, const struct catalog_collection *c)
{
    SCOPED(arena_release) struct arena arena = arena_make(SETTINGS_ARENA_MAX);
    struct collection_settings settings;
    return caller_covers(call->caller, slice_from_str(c->name)) &&
           settings_parse(slice_from_str(c->settings), &arena, &settings, NULL) == SHOAL_OK &&
           settings.embedder.len > 0;
}

enum shoal_err models_list(struct call *call, struct model_list *out)
{
    const struct catalog_map *map = call_map(call);
    if (map == NULL ||
        list_served(call, map->collections_len + map->records_len, out) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct model_list served = *out;
    size_t aliases_len = 0;
    struct catalog_record *const *aliases = catalog_records_list(map, MODEL_ALIAS_KIND,
                                                                 &aliases_len);
    for (size_t i = 0; i < aliases_len; i++) {
        if (find_entry(&served, slice_from_str(aliases[i]->name)) == NULL &&
            show_alias(&served, aliases[i], &out->entries[out->len])) {
            out->len++;
        }
    }
    for (size_t i = 0; i < map->collections_len; i++) {
        const struct catalog_collection *c = map->collections[i];
        if (!catalog_is_pending(c) && (catalog_is_asleep(c) ? sleeps_with_documents(call, c)
                                                            : has_documents(call, c->name))) {
            out->entries[out->len++] =
                (struct model_entry){ c->name, "collection", NULL, "", 0, 0 };
        }
    }
    size_t attached_len = 0;
    struct catalog_record *const *attached = catalog_records_list(map, ATTACHMENT_KIND,
                                                                  &attached_len);
    for (size_t i = 0; i < attached_len; i++) {
        const char *name = attached[i]->name;
        if (attachment_find(map, slice_from_str(name)) != NULL && has_documents(call, name)) {
            out->entries[out->len++] = (struct model_entry){ name, "collection", NULL, "", 0, 0 };
        }
    }
    return SHOAL_OK;
}

bool models_is_served(struct call *call, struct slice name)
{
    struct model_list served;
    return list_served(call, 0, &served) == SHOAL_OK && find_entry(&served, name) != NULL;
}

/* The order is the router's: a provider's default, a model of the cluster, the providers' only one.
 */
static const struct model_entry *find_default(const struct model_list *list)
{
    const struct model_entry *local = NULL;
    size_t len = 0;
    for (; len < list->len && list->entries[len].served->kind == MODEL_GENERATOR; len++) {
        const struct model_entry *e = &list->entries[len];
        if (e->provider[0] != '\0' && e->served->is_default) {
            return e;
        }
        local = local == NULL && e->provider[0] == '\0' ? e : local;
    }
    return local == NULL && len == 1 && !list->entries->served->is_relayed ? list->entries : local;
}

static const struct model_entry *find_by_other_name(const struct model_list *list,
                                                    struct slice name)
{
    if (slice_is(name, "default")) {
        return find_default(list);
    }
    for (size_t i = 0; i < list->len; i++) {
        if (provider_model_is_named(list->entries[i].name, name)) {
            return &list->entries[i];
        }
    }
    return NULL;
}

enum shoal_err models_get(struct call *call, struct slice name, struct model_entry *out)
{
    struct model_list served;
    if (list_served(call, 0, &served) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    const struct model_entry *found = find_entry(&served, name);
    if (found == NULL && show_alias(&served, model_alias_find(call_map(call), name), out)) {
        return SHOAL_OK;
    }
    if (found == NULL &&
        caller_collection(call->caller, call->gateway, name, &call->collection, NULL) == SHOAL_OK) {
        *out = (struct model_entry){ call->collection->name, "collection", NULL, "", 0, 0 };
        return SHOAL_OK;
    }
    found = found != NULL ? found : find_by_other_name(&served, name);
    if (found == NULL) {
        return err_because(&call->why, ERR_CAUSE_MODEL_UNKNOWN,
                           err_set(&call->why, SHOAL_ENOTFOUND,
                                   "The model `%.*s` does not exist here", quoted(name),
                                   name.data));
    }
    *out = *found;
    return SHOAL_OK;
}

/* The name "default" means the default generator, with an alias and without. */
bool models_alias_hides(const struct catalog_map *m, struct slice name)
{
    return !slice_is(name, MODEL_ALIAS_DEFAULT) && catalog_map_resolve(m, name) != NULL;
}

enum shoal_err models_warn_of_alias(struct call *call, struct slice name)
{
    const struct catalog_map *m = call_map(call);
    if (m == NULL) {
        return SHOAL_ENOMEM;
    }
    return slice_is(name, MODEL_ALIAS_DEFAULT) || model_alias_find(m, name) == NULL
               ? SHOAL_OK
               : call_warn(call,
                           "`%.*s` names a collection and an alias of models, which takes the "
                           "collection's chats: remove the alias",
                           quoted(name), name.data);
}
