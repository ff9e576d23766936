/* Models as clients see them: which ones there are, and which one a request means. A collection of
 * documents counts as a model too, because it answers chats (chat.h).
 *
 * Threads: as call.h. */
#ifndef SHOAL_RAG_SERVICE_INFERENCE_MODELS_H
#define SHOAL_RAG_SERVICE_INFERENCE_MODELS_H

#include "models/routing/model_router.h"
#include "server/service/call.h"

struct model_entry {
    const char *name;
    const char *kind;                  /* a model_kind_word, or "collection" */
    const struct served_model *served; /* NULL for a collection */
    const char *provider;              /* empty: none runs it */
    uint32_t context;                  /* tokens; 0: not known */
    uint64_t parameters;               /* 0: not known */
};

struct model_list {
    struct model_entry *entries;
    size_t len;
};

/* Lists the served models, their aliases, and the caller's collections of documents. Chat models
 * come first, because many programs chat with the first entry. */
SHOAL_MUST_CHECK enum shoal_err models_list(struct call *call, struct model_list *out);
/* Lists the served models alone. */
SHOAL_MUST_CHECK enum shoal_err models_list_served(struct call *call, struct model_list *out);
/* Returns the entry of that list which an alias's target means, or NULL. */
const struct model_entry *models_find_target(const struct model_list *served, const char *target);
/* Finds the model or the collection that has exactly this name. Otherwise "default" means the
 * default language model, and case and ":latest" do not matter. It never waits. SHOAL_ENOTFOUND. */
SHOAL_MUST_CHECK enum shoal_err models_get(struct call *call, struct slice name,
                                           struct model_entry *out);
/* Returns whether a served model has exactly this name. */
bool models_is_served(struct call *call, struct slice name);
/* Returns the view of the router for the call's collection, or for texts of none. */
struct model_router *models_router(struct call *call);
/* Chooses the model that a request names. An empty name or "default" means the default of the kind.
 * SHOAL_ENOTFOUND: only other models of that kind are served, and the text names one.
 * SHOAL_EUNAVAILABLE: no model of that kind is served. */
SHOAL_MUST_CHECK enum shoal_err models_choose(struct call *call, enum model_kind kind,
                                              struct slice name, struct served_model *out);

/* Returns whether an alias of models with this name would take the chats of a collection. */
bool models_alias_hides(const struct catalog_map *m, struct slice name);
/* Warns that it does, if there is such an alias. SHOAL_ENOMEM. */
SHOAL_MUST_CHECK enum shoal_err models_warn_of_alias(struct call *call, struct slice name);

#endif
