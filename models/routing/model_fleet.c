#include "models/routing/model_fleet.h"

#include "models/routing/alias_plan.h"
#include "models/routing/model_router_registry.h"
#include "server/catalog/catalog_group.h"
#include "wire/rpc.h"

#include <string.h>

#define ASK_NS UINT64_C(1000000000)
#define PRINT_BYTES_MAX (16U << 20)

/* --- orders ----------------------------------------------------------------------------------- */

static struct slice keep_text(struct arena *arena, const char *text)
{
    return slice_make(arena_strndup(arena, text, strlen(text)), strlen(text));
}

static enum shoal_err list_gateways(const struct model_router *router, struct arena *arena,
                                    struct worker_instructions *out)
{
    SCOPED(catalog_map_unref) struct catalog_map *m = alias_plan_map(router);
    const size_t len = m == NULL ? 0 : m->nodes_len;
    out->gateways = arena_array(arena, len, sizeof(*out->gateways));
    TRY_ALLOC(out->gateways);
    for (size_t i = 0; i < len; i++) {
        const struct catalog_node *n = &m->nodes[i];
        if (!n->is_lost && catalog_url_is_open(n->url)) {
            struct gateway_address *a = &out->gateways[out->gateways_len++];
            *a = (struct gateway_address){ keep_text(arena, n->url), keep_text(arena, n->zone) };
            TRY_ALLOC(a->url.data);
            TRY_ALLOC(a->zone.data);
        }
    }
    return SHOAL_OK;
}

enum shoal_err model_fleet_instruct(struct model_router *router, struct slice url,
                                    struct arena *arena, struct worker_instructions *out)
{
    struct worker_registry *r = router->registry;
    const uint64_t now_ns = clock_mono_ns(r->clock);
    TRY(list_gateways(router, arena, out));
    SCOPED_LOCK(&r->mutex);
    const uint64_t live = model_router__usable(&r->views[REACH_WORKERS], now_ns);
    scheduler_step(r->scheduler, live, now_ns);
    for (size_t i = 0; i < r->len && !out->is_live; i++) {
        const struct worker_entry *worker = r->workers[i];
        if ((live >> i & 1) == 0 || !slice_is(url, worker->url)) {
            continue;
        }
        out->is_live = true;
        out->order = *scheduler_order(r->scheduler, i);
        for (size_t k = 0; k < worker->models_len; k++) {
            if (scheduler_keeps(r->scheduler, (struct scheduler_choice){ i, k })) {
                memcpy(out->keep[out->keep_len++], worker->models[k].name, sizeof(*out->keep));
            }
        }
    }
    return SHOAL_OK;
}

/* --- the load of one model -------------------------------------------------------------------- */

void model_router_load(struct model_router *router, enum model_kind kind, struct slice name,
                       struct model_load *out)
{
    struct worker_registry *r = router->registry;
    const struct placement_request wanted = { .kind = kind,
                                              .model = name,
                                              .zones = &router->zones };
    const uint64_t now_ns = clock_mono_ns(r->clock);
    *out = (struct model_load){ .workers = 0 };
    mutex_lock(&r->mutex);
    const uint64_t usable = model_router__usable(router, now_ns);
    for (size_t i = 0; i < r->len; i++) {
        struct scheduler_choice at;
        if (scheduler_choose(r->scheduler, &wanted, usable & UINT64_C(1) << i, now_ns, &at)) {
            const struct served_model model = scheduler_describe(r->scheduler, at, now_ns);
            const uint64_t wait_ns = model.wait_ms * UINT64_C(1000000);
            out->wait_ns = out->workers++ == 0 || wait_ns < out->wait_ns ? wait_ns : out->wait_ns;
            out->waiting += model.waiting;
        }
    }
    mutex_unlock(&r->mutex);
}

/* --- lists of workers ------------------------------------------------------------------------- */

#define MODELS(member) \
    JSON_FIELD_LIST(#member, struct fleet_worker, member, member##_len, served_model_type)
static const struct json_key worker_keys[] = {
    { JSON_FIELD("name", struct fleet_worker, name) },
    { JSON_FIELD("zone", struct fleet_worker, zone) },
    { JSON_FIELD("fetching", struct fleet_worker, fetching) },
    { JSON_FIELD_AS(NULL, struct fleet_worker, facts, worker_facts_type) },
    { MODELS(models) },
    { MODELS(pinned_elsewhere) },
};
static const struct json_type worker_type = { JSON_OBJECT_TYPE(struct fleet_worker, worker_keys) };

static const struct json_key fleet_keys[] = {
    { JSON_FIELD_LIST("workers", struct model_fleet, workers, workers_len, worker_type),
      .required = true },
};
static const struct json_type fleet_type = { JSON_OBJECT_TYPE(struct model_fleet, fleet_keys) };

/* The caller holds the mutex. */
static enum shoal_err describe(const struct worker_registry *r, size_t at, struct arena *arena,
                               struct fleet_worker *out)
{
    const struct worker_entry *worker = r->workers[at];
    const struct copy_order *order = scheduler_order(r->scheduler, at);
    *out = (struct fleet_worker){
        .is_gateway = worker->is_remote,
        .facts = worker->facts,
        .models = arena_array(arena, worker->models_len + worker->refused_len + 1,
                              sizeof(*out->models)),
    };
    TRY_ALLOC(out->models);
    memcpy(out->name, worker->name, sizeof(out->name));
    memcpy(out->zone, worker->zone, sizeof(out->zone));
    if (worker->is_remote) {
        memcpy(out->gateway, worker->name, sizeof(out->gateway));
    }
    if (order->is_fetch) {
        memcpy(out->fetching, order->model, sizeof(out->fetching));
    }
    for (size_t k = 0; k < worker->models_len; k++) {
        const struct scheduler_choice model = { at, k };
        if (scheduler_allows(r->scheduler, model)) {
            out->models[out->models_len++] = scheduler_describe(r->scheduler, model,
                                                                clock_mono_ns(r->clock));
        }
    }
    for (size_t k = 0; k < worker->refused_len; k++) {
        out->models[out->models_len++] = worker->models[worker->models_len + k];
    }
    out->pinned_elsewhere = out->models + out->models_len;
    for (size_t k = 0; k < worker->models_len; k++) {
        if (!scheduler_allows(r->scheduler, (struct scheduler_choice){ at, k })) {
            out->pinned_elsewhere[out->pinned_elsewhere_len++] = worker->models[k];
        }
    }
    return SHOAL_OK;
}

/* Lists the view's entries. `entries` may be NULL; otherwise each one that it gets is counted as in
 * use, also after a failure. */
static enum shoal_err list_entries(struct model_router *router, struct arena *arena,
                                   struct model_fleet *out, struct worker_entry **entries)
{
    struct worker_registry *r = router->registry;
    SCOPED_LOCK(&r->mutex);
    const uint64_t usable = model_router__usable(router, clock_mono_ns(r->clock));
    *out = (struct model_fleet){ .policy = scheduler_policy(r->scheduler)->name,
                                 .held = r->held,
                                 .is_starting = r->len == 0 && r->expected[0] != '\0',
                                 .workers = arena_array(arena, r->len + 1, sizeof(*out->workers)) };
    TRY_ALLOC(out->workers);
    for (size_t i = 0; i < r->len; i++) {
        if ((usable >> i & 1) != 0) {
            if (entries != NULL) {
                entries[out->workers_len] = r->workers[i];
                r->workers[i]->requests++;
            }
            TRY(describe(r, i, arena, &out->workers[out->workers_len++]));
        }
    }
    return SHOAL_OK;
}

enum shoal_err model_fleet_print(struct model_router *local, struct json_writer *w)
{
    SCOPED(arena_release) struct arena arena = arena_make(PRINT_BYTES_MAX);
    struct model_fleet fleet;
    TRY(list_entries(local, &arena, &fleet, NULL));
    json_type_write(w, &fleet_type, &fleet);
    return SHOAL_OK;
}

/* Drops the models that were not understood, and returns how many are left. */
static size_t keep_understood(struct served_model *models, size_t len)
{
    size_t kept = 0;
    for (size_t i = 0; i < len; i++) {
        if (models[i].name[0] != '\0') {
            models[kept++] = models[i];
        }
    }
    return kept;
}

/* Appends the workers of a gateway, or the entry itself if it is a worker or tells none. */
static enum shoal_err expand(const struct fleet_worker *entry, struct transport_peer *peer,
                             uint32_t wait_ms, struct arena *arena, struct buf *out)
{
    static const struct rpc workers_rpc = { .name = MODEL_FLEET_CALL,
                                            .request = &rpc_verbatim_type,
                                            .reply = &fleet_type };
    const struct slice question = SLICE_LIT(MODEL_FLEET_QUESTION);
    struct model_fleet told;
    struct rpc_call call = { &workers_rpc, &question, &told, .arena = arena };
    if (!entry->is_gateway || wait_ms == 0 || rpc_wait(&call, peer, wait_ms, NULL) != SHOAL_OK) {
        return buf_append(out, entry, sizeof(*entry));
    }
    for (struct fleet_worker *w = told.workers; w < told.workers + told.workers_len; w++) {
        memcpy(w->gateway, entry->name, sizeof(w->gateway));
        w->models_len = keep_understood(w->models, w->models_len);
        w->pinned_elsewhere_len = keep_understood(w->pinned_elsewhere, w->pinned_elsewhere_len);
    }
    return buf_append(out, told.workers, told.workers_len * sizeof(*told.workers));
}

/* Adds what only this gateway knows: what its keys refuse, and which names the cluster has twice.
 */
static void review(const struct worker_registry *r, struct model_fleet *fleet)
{
    for (size_t i = 0; i < fleet->workers_len; i++) {
        struct fleet_worker *worker = &fleet->workers[i];
        for (size_t k = 0; k < worker->models_len; k++) {
            served_model_check_signers(&worker->models[k], r->keys);
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(fleet->workers[k].name, worker->name) == 0) {
                worker->is_name_shared = fleet->workers[k].is_name_shared = true;
            }
        }
    }
}

static bool has_label(const struct fleet_worker *worker, struct slice label)
{
    for (const char *at = worker->facts.labels; *at != '\0'; at += strspn(at, ", ")) {
        const struct slice each = slice_make(at, strcspn(at, ", "));
        if (slice_equal(each, label)) {
            return true;
        }
        at += each.len;
    }
    return slice_is(label, worker->name);
}

static bool has_model(const struct served_model *models, size_t len, struct slice name)
{
    for (size_t i = 0; i < len; i++) {
        if (scheduler_is_named(name, models[i].name)) {
            return true;
        }
    }
    return false;
}

/* The scheduler has accepted the pins, so each is MODEL=LABEL. */
static enum shoal_err list_pins(const char *pins, struct arena *arena, struct model_fleet *fleet)
{
    fleet->pins = arena_array(arena, SCHEDULER_PINS_MAX, sizeof(*fleet->pins));
    TRY_ALLOC(fleet->pins);
    for (const char *at = pins + strspn(pins, " "); *at != '\0'; at += strspn(at, " ")) {
        struct fleet_pin pin = { .model = slice_make(at, strcspn(at, "=")) };
        at += pin.model.len + 1;
        pin.label = slice_make(at, strcspn(at, " "));
        at += pin.label.len;
        for (size_t i = 0; i < fleet->workers_len; i++) {
            const struct fleet_worker *w = &fleet->workers[i];
            pin.workers += has_label(w, pin.label);
            pin.is_model_known = pin.is_model_known ||
                                 has_model(w->models, w->models_len, pin.model) ||
                                 has_model(w->pinned_elsewhere, w->pinned_elsewhere_len, pin.model);
        }
        fleet->pins[fleet->pins_len++] = pin;
    }
    return SHOAL_OK;
}

/* The caller releases the entries, also after a failure. */
static enum shoal_err expand_all(struct model_router *router, uint64_t deadline_ns,
                                 struct arena *arena, struct model_fleet *out,
                                 struct worker_entry **entries, struct buf *all)
{
    TRY(list_entries(router, arena, out, entries));
    for (size_t i = 0; i < out->workers_len && entries[i] != NULL; i++) {
        const uint64_t now_ns = clock_mono_ns(router->registry->clock);
        const uint64_t left_ns = deadline_ns > now_ns ? deadline_ns - now_ns : 0;
        TRY(expand(&out->workers[i], entries[i]->peer.peer,
                   (uint32_t)((left_ns < ASK_NS ? left_ns : ASK_NS) / 1000000), arena, all));
    }
    return SHOAL_OK;
}

enum shoal_err model_fleet_list(struct model_router *router, uint64_t deadline_ns,
                                struct arena *arena, struct model_fleet *out)
{
    struct worker_registry *r = router->registry;
    struct worker_entry *entries[MODEL_ROUTER_WORKERS_MAX] = { NULL };
    SCOPED(buf_release) struct buf all = buf_make(PRINT_BYTES_MAX);
    const enum shoal_err rc = expand_all(router, deadline_ns, arena, out, entries, &all);
    for (size_t i = 0; i < out->workers_len && entries[i] != NULL; i++) {
        SCOPED_LOCK(&r->mutex);
        entries[i]->requests--;
    }
    TRY(rc);
    out->workers_len = all.len / sizeof(*out->workers);
    out->workers = arena_array(arena, out->workers_len + 1, sizeof(*out->workers));
    TRY_ALLOC(out->workers);
    if (all.len > 0) {
        memcpy(out->workers, all.data, all.len);
        review(r, out);
    }
    return list_pins(r->pins == NULL ? "" : r->pins, arena, out);
}
