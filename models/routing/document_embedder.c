#include "models/routing/document_embedder.h"

#include "base/log.h"
#include "models/best_embedder.h"
#include "models/routing/model_router_registry.h"
#include "slm/hub/pull.h"

#define HUB_WAIT_NS UINT64_C(10000000000)
#define LOOK_NS UINT64_C(100000000)
#define DOCUMENT_EMBEDDER_DIM 384

void document_embedder_set(struct model_router *router, const char *name)
{
    struct worker_registry *r = router->registry;
    const struct best_embedder *best = best_embedder_of_word(name);
    (void)slice_put(r->document_embedder, sizeof(r->document_embedder), 0,
                    slice_from_str(best != NULL ? best->name : name));
}

void document_embedder_set_absent(struct model_router *router, const char *cause)
{
    router->registry->embedder_absence = cause;
}

bool document_embedder_describe_absent(const struct model_router *router, struct served_model *out)
{
    const struct worker_registry *r = router->registry;
    if (r->embedder_absence == NULL || r->document_embedder[0] != '\0') {
        return false;
    }
    *out = (struct served_model){ .name = DOCUMENT_EMBEDDER,
                                  .kind = MODEL_EMBEDDER,
                                  .dim = DOCUMENT_EMBEDDER_DIM };
    return true;
}

static bool is_at_workers(struct model_router *router, struct slice name)
{
    struct model_load load;
    model_router_load(router, MODEL_EMBEDDER, name, &load);
    return load.workers > 0;
}

static bool is_usable(struct model_router *router, struct slice name, uint64_t deadline_ns)
{
    const uint64_t until_ns = clock_mono_ns(router->clock) + HUB_WAIT_NS;
    struct served_model model;
    while (is_at_workers(router, name) &&
           model_router_find(router, MODEL_EMBEDDER, name, &model, NULL) == SHOAL_OK) {
        if (!pull_awaits_hub(model.fetch)) {
            return strcmp(model.fetch, PULL_GIVEN_UP) != 0 && model.trouble[0] == '\0';
        }
        const uint64_t next_ns = clock_mono_ns(router->clock) + LOOK_NS;
        if (next_ns > until_ns || next_ns > deadline_ns) {
            return false;
        }
        clock_pause_until(router->clock, next_ns);
    }
    return false;
}

enum shoal_err document_embedder_choose(struct model_router *router, uint64_t deadline_ns,
                                        struct slice *out, struct errbuf *why)
{
    *out = slice_from_str(router->registry->document_embedder);
    if (out->len > 0) {
        return SHOAL_OK;
    }
    struct served_model first;
    const enum shoal_err rc = model_router_find(router, MODEL_EMBEDDER, *out, &first, why);
    if (rc != SHOAL_OK || first.provider[0] != '\0' || strcmp(first.name, SMALL_EMBEDDER) != 0) {
        return rc;
    }
    /* While both are still to be fetched, waiting for the hub would decide nothing. */
    const struct slice better = SLICE_LIT(DOCUMENT_EMBEDDER);
    if (served_model_has_file(&first) ? is_usable(router, better, deadline_ns)
                                      : is_at_workers(router, better)) {
        *out = better;
    } else {
        log_info("a new collection gets the small embedder", LOG_STR("missing", DOCUMENT_EMBEDDER));
    }
    return SHOAL_OK;
}

struct slice document_embedder_for_words(struct model_router *router, const char *own)
{
    const struct slice small = SLICE_LIT(SMALL_EMBEDDER);
    return strcmp(own, DOCUMENT_EMBEDDER) == 0 && is_at_workers(router, small)
               ? small
               : slice_from_str(own);
}
