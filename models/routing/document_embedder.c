#include "models/routing/document_embedder.h"

#include "base/log.h"
#include "models/best_embedder.h"
#include "models/routing/model_router_registry.h"

#define DOCUMENT_EMBEDDER_DIM 384

/* Shoal's own embedders, from the best. */
enum rank { RANK_LARGE, RANK_FAST, RANK_SMALL, RANKS };
static const char *const ranked[RANKS] = { LARGE_EMBEDDER, DOCUMENT_EMBEDDER, SMALL_EMBEDDER };

void document_embedder_set(struct model_router *router, const char *name)
{
    struct worker_registry *r = router->registry;
    const struct slice named = slice_from_str(best_embedder_resolve(name));
    r->wants_fast_embedder = slice_is(named, FAST_EMBEDDER_WORD);
    (void)slice_put(r->document_embedder, sizeof(r->document_embedder), 0,
                    r->wants_fast_embedder ? SLICE_LIT("") : named);
}

void document_embedder_set_absent(struct model_router *router, const char *cause)
{
    router->registry->embedder_absence = cause;
}

/* Returns the embedder that the collection or the operator names. It may be empty. */
static struct slice find_named(const struct worker_registry *r, struct slice asked)
{
    return asked.len > 0 && !slice_is(asked, FAST_EMBEDDER_WORD)
               ? asked
               : slice_from_str(r->document_embedder);
}

static enum rank wanted_rank(const struct worker_registry *r, struct slice asked)
{
    return r->wants_fast_embedder || slice_is(asked, FAST_EMBEDDER_WORD) ? RANK_FAST : RANK_LARGE;
}

bool document_embedder_describe_absent(const struct model_router *router, struct slice asked,
                                       struct served_model *out)
{
    const struct worker_registry *r = router->registry;
    if (r->embedder_absence == NULL || find_named(r, asked).len > 0) {
        return false;
    }
    const char *name = ranked[wanted_rank(r, asked)];
    const struct best_embedder *best = best_embedder_of_name(name);
    *out = (struct served_model){ .kind = MODEL_EMBEDDER,
                                  .dim = best != NULL ? best->dim : DOCUMENT_EMBEDDER_DIM };
    (void)slice_put(out->name, sizeof(out->name), 0, slice_from_str(name));
    return true;
}

const char *document_embedder_fingerprint(const char *name)
{
    const struct best_embedder *best = best_embedder_of_name(name);
    if (best != NULL) {
        return best->fingerprint;
    }
    return strcmp(name, DOCUMENT_EMBEDDER) == 0 ? DOCUMENT_EMBEDDER_FINGERPRINT : NULL;
}

/* --- what the workers have -------------------------------------------------------------------- */

static bool is_at_workers(struct model_router *router, const char *name)
{
    struct model_load load;
    model_router_load(router, MODEL_EMBEDDER, slice_from_str(name), &load);
    return load.workers > 0;
}

/* --- choices ---------------------------------------------------------------------------------- */

enum shoal_err document_embedder_choose(struct model_router *router, struct slice asked,
                                        struct embedder_choice *out, struct errbuf *why)
{
    struct served_model first;
    *out = (struct embedder_choice){ .name = find_named(router->registry, asked) };
    if (out->name.len > 0) {
        return SHOAL_OK;
    }
    TRY(model_router_find(router, MODEL_EMBEDDER, out->name, &first, why));
    if (first.provider[0] != '\0' || strcmp(first.name, SMALL_EMBEDDER) != 0) {
        return SHOAL_OK;
    }
    /* Neither a failed download nor a damaged file passes a model over, since the collection would
     * keep the lesser one for good. */
    const enum rank wanted = wanted_rank(router->registry, asked);
    for (enum rank rank = wanted; rank < RANK_SMALL; rank++) {
        if (is_at_workers(router, ranked[rank])) {
            *out = (struct embedder_choice){ slice_from_str(ranked[rank]),
                                             rank == wanted
                                                 ? NULL
                                                 : "is not installed, or has too little memory" };
            return SHOAL_OK;
        }
    }
    log_info("a new collection gets the small embedder", LOG_STR("missing", DOCUMENT_EMBEDDER));
    return SHOAL_OK;
}

struct slice document_embedder_for_words(struct model_router *router, const char *own)
{
    return slice_from_str(embedder_is_for_documents(own) && is_at_workers(router, SMALL_EMBEDDER)
                              ? SMALL_EMBEDDER
                              : own);
}
