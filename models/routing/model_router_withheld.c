/* Why a call has found no worker although its model is known: the model lacks a trusted signature,
 * or a pin keeps it from the workers that have it. */
#include "base/err_cause.h"
#include "models/routing/model_router_registry.h"

#include <string.h>

/* Prints the model's pins as they were given. Returns false if it has none. */
static bool print_pins(const char *pins, const char *model, char out[ERRBUF_TEXT_MAX])
{
    size_t len = 0;
    out[0] = '\0';
    for (const char *at = pins == NULL ? "" : pins; *at != '\0'; at += strspn(at, " ")) {
        const struct slice pin = slice_make(at, strcspn(at, " "));
        if (pin.len > 0 && scheduler_is_named(slice_make(at, strcspn(at, "=")), model)) {
            len = slice_put(out, ERRBUF_TEXT_MAX, len,
                            len == 0 ? SLICE_LIT("--pin ") : SLICE_LIT(" --pin "));
            len = slice_put(out, ERRBUF_TEXT_MAX, len, pin);
        }
        at += pin.len;
    }
    return len > 0;
}

/* A worker that the pin names may have failed to fetch the model. */
static const struct worker_entry *find_failed_order(const struct worker_registry *r,
                                                    uint64_t usable, const char *model)
{
    for (size_t i = 0; i < r->len; i++) {
        const char *failed = r->workers[i]->facts.failed_model;
        if ((usable >> i & 1) != 0 && failed[0] != '\0' &&
            scheduler_is_named(slice_from_str(model), failed)) {
            return r->workers[i];
        }
    }
    return NULL;
}

static bool blame_pins(const struct model_router *router, uint64_t usable, const char *model,
                       struct errbuf *why)
{
    char pins[ERRBUF_TEXT_MAX];
    if (!print_pins(router->registry->pins, model, pins)) {
        return false;
    }
    const struct worker_entry *failed = find_failed_order(router->registry, usable, model);
    const bool has_zones = router->zones.is_limited;
    (void)err_set(why, SHOAL_EUNAVAILABLE,
                  "%s is pinned by %s, and no worker with such a label or name has it%s%s%s", model,
                  pins, has_zones ? " in the zones [" : "", router->zones.list,
                  has_zones ? "]" : "");
    if (failed != NULL) {
        (void)err_set(why, SHOAL_EUNAVAILABLE, "%s; worker %s could not take %s",
                      err_why(why, SHOAL_EUNAVAILABLE), failed->name, failed->facts.order_trouble);
        (void)err_because(why, failed->facts.order_cause, SHOAL_EUNAVAILABLE);
    }
    return true;
}

/* The caller holds the mutex. */
static bool blame(const struct model_router *router, enum model_kind kind, struct slice name,
                  struct errbuf *why)
{
    const struct worker_registry *r = router->registry;
    const uint64_t usable = model_router__usable(router, clock_mono_ns(r->clock));
    const char *pinned = NULL;
    bool is_known = false;
    for (size_t i = 0; i < r->len; i++) {
        const struct worker_entry *worker = r->workers[i];
        const size_t len = (usable >> i & 1) != 0 ? worker->models_len + worker->refused_len : 0;
        for (size_t k = 0; k < len; k++) {
            const struct served_model *m = &worker->models[k];
            const bool is_named = name.len == 0 || scheduler_is_named(name, m->name);
            is_known = is_known || is_named;
            if (!is_named || m->kind != kind || !zone_set_allows_any(&router->zones, m->zones)) {
                continue;
            }
            if (m->is_refused) {
                (void)err_set(why, SHOAL_EUNAVAILABLE, "%s of %s %s is refused: %s", m->name,
                              worker->is_remote ? "gateway" : "worker", worker->name, m->trouble);
                return true;
            }
            if (pinned == NULL &&
                !scheduler_allows(r->scheduler, (struct scheduler_choice){ i, k })) {
                pinned = m->name;
            }
        }
    }
    /* Another gateway does not list a model that the same pins keep from all its workers. */
    char asked[MODEL_NAME_MAX + 1];
    if (!is_known && name.len > 0) {
        (void)slice_put(asked, sizeof(asked), 0, name);
        pinned = asked;
    }
    return pinned != NULL && blame_pins(router, usable, pinned, why);
}

bool model_router_withholds(struct model_router *router, enum model_kind kind, struct slice name,
                            struct errbuf *why)
{
    mutex_lock(&router->registry->mutex);
    const bool is_withheld = blame(router, kind, name, why);
    mutex_unlock(&router->registry->mutex);
    return is_withheld;
}
