#include "models/providers/provider_registry.h"

#include "base/job.h"
#include "base/json/json_body.h"
#include "base/json/json_codec.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "base/thread.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* A provider is asked for its models so often while it is up. While it is down, the pause grows
 * from the least to the longest. */
#define PAUSE_UP_MS 30000
#define PAUSE_MIN_MS 500
#define PAUSE_DOWN_MS_MAX 8000
/* A request for an unknown name waits so long for a newer list. */
#define NEWER_WAIT_MS 2000

struct provider_entry {
    struct provider_registry *registry;
    struct provider *provider; /* NULL: it is relayed */
    struct job job;            /* asks a direct provider for its models */
    /* guarded by the registry's mutex */
    struct provider_status status;
    struct provider_models models;
    char gateway_url[256];
    uint64_t asked_ns; /* when the request for its last list began, or its gateway last told it */
    uint64_t pause_ms; /* from then to the next request */
    bool is_starting;  /* Its first list is still to come. */
    bool is_wanted;    /* A newer list is wanted soon. */
    unsigned requests; /* While any are under way, the entry is not given to another. */
};

struct provider_registry {
    const struct clock *clock;
    struct mutex mutex;
    struct cond changed;
    /* guarded by mutex */
    struct provider_entry *entries[PROVIDERS_MAX]; /* the direct ones first */
    size_t len;
    bool is_stopping;
};

enum shoal_err provider_registry_new(const struct clock *clock, struct provider_registry **out)
{
    struct provider_registry *r = *out = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    r->clock = clock;
    mutex_init(&r->mutex);
    cond_init(&r->changed);
    return SHOAL_OK;
}

void provider_registry_stop(struct provider_registry *r)
{
    SCOPED_LOCK(&r->mutex);
    r->is_stopping = true;
    for (size_t i = 0; i < r->len && r->entries[i]->provider != NULL; i++) {
        job_cancel(&r->entries[i]->job);
        provider_stop(r->entries[i]->provider);
    }
    cond_broadcast(&r->changed);
}

static void entry_free(struct provider_entry *e)
{
    job_stop(&e->job);
    assert(e->requests == 0);
    provider_free(e->provider);
    mem_free(e->models.list);
    mem_free(e);
}
SCOPE_POINTER(struct provider_entry, entry_free);

void provider_registry_free(struct provider_registry *r)
{
    if (r == NULL) {
        return;
    }
    provider_registry_stop(r);
    for (size_t i = 0; i < r->len; i++) {
        entry_free(r->entries[i]);
    }
    cond_release(&r->changed);
    mutex_release(&r->mutex);
    mem_free(r);
}

/* --- direct providers ------------------------------------------------------------------------- */

/* A provider that was down may have come back with other models under the same names, so none of
 * its models counts as known. Without memory none does either. */
static struct provider_models copy_known(const struct provider_entry *e)
{
    struct provider_models copy = { .len = 0 };
    copy.list = e->status.is_up ? mem_calloc(e->models.len + 1, sizeof(*copy.list)) : NULL;
    if (copy.list != NULL) {
        copy.len = e->models.len;
        memcpy(copy.list, e->models.list, copy.len * sizeof(*copy.list));
    }
    return copy;
}

/* The mutex is released while the provider is asked. */
static void refresh(struct provider_entry *e)
{
    struct provider_registry *r = e->registry;
    const struct provider_models known = copy_known(e);
    const uint64_t begun_ns = clock_mono_ns(r->clock);
    struct provider_models fresh;
    struct errbuf why = { .code = SHOAL_OK };
    e->is_wanted = false;
    mutex_unlock(&r->mutex);
    const enum shoal_err rc = provider_list_models(e->provider, &known, &fresh, &why);
    mem_free(known.list);
    mutex_lock(&r->mutex);
    const char *trouble = rc == SHOAL_OK ? fresh.remark : err_why(&why, rc);
    if (trouble[0] != '\0' && strcmp(trouble, e->status.trouble) != 0 && !r->is_stopping) {
        log_warn("trouble with a provider", LOG_STR("provider", e->status.name),
                 LOG_STR("trouble", trouble));
    }
    if (rc == SHOAL_OK && (!e->status.is_up || fresh.len != e->models.len)) {
        log_info("a provider has told its models", LOG_STR("provider", e->status.name),
                 LOG_U64("models", fresh.len));
    }
    (void)snprintf(e->status.trouble, sizeof(e->status.trouble), "%s", trouble);
    if (rc == SHOAL_OK) {
        mem_free(e->models.list);
        e->models = fresh;
    }
    const bool was_down = !e->status.is_up && !e->is_starting;
    const uint64_t longer_ms = e->pause_ms < PAUSE_DOWN_MS_MAX ? 2 * e->pause_ms : e->pause_ms;
    const uint64_t down_ms = was_down ? longer_ms : PAUSE_MIN_MS;
    e->pause_ms = rc == SHOAL_OK ? PAUSE_UP_MS : down_ms;
    e->status.is_up = rc == SHOAL_OK;
    e->is_starting = false;
    e->asked_ns = begun_ns;
    cond_broadcast(&r->changed);
}

static uint64_t due_ns(const struct provider_entry *e)
{
    return e->asked_ns + (e->is_wanted ? PAUSE_MIN_MS : e->pause_ms) * NS_PER_MS;
}

/* Needs the mutex. */
static void want_newer_list(struct provider_entry *e)
{
    e->is_wanted = true;
    job_wake_at(&e->job, e->registry->clock, due_ns(e));
}

/* A failure is a part of the provider's status, and none of the job. */
static enum shoal_err watch(void *arg, struct errbuf *why)
{
    struct provider_entry *e = arg;
    struct provider_registry *r = e->registry;
    (void)why;
    SCOPED_LOCK(&r->mutex);
    if (e->is_starting || clock_mono_ns(r->clock) >= due_ns(e)) {
        refresh(e);
    }
    job_wake_at(&e->job, r->clock, due_ns(e));
    return SHOAL_OK;
}

static enum shoal_err add_direct(struct provider_registry *r, const struct provider_spec *spec,
                                 struct errbuf *why)
{
    SCOPED(entry_free) struct provider_entry *e = mem_calloc(1, sizeof(*e));
    TRY_ALLOC(e);
    e->registry = r;
    e->job = (struct job){ .name = "provider", .run = watch, .arg = e };
    e->is_starting = true;
    memcpy(e->status.name, spec->name, sizeof(spec->name));
    memcpy(e->status.url, spec->url, sizeof(spec->url));
    memcpy(e->status.zone, spec->zone, sizeof(spec->zone));
    TRY(provider_new(spec, r->clock, &e->provider, why));
    TRY(provider_assume_models(e->provider, &e->models));
    TRY(job_start(&e->job, why));
    SCOPED_LOCK(&r->mutex);
    assert(r->len < PROVIDERS_MAX && (r->len == 0 || r->entries[r->len - 1]->provider != NULL));
    r->entries[r->len++] = TAKE(e);
    return SHOAL_OK;
}

enum shoal_err provider_registry_add(struct provider_registry *r, const char *specs,
                                     struct errbuf *why)
{
    size_t len = 0;
    SCOPED(mem_free) struct provider_spec *list = mem_calloc(PROVIDER_SPECS_MAX, sizeof(*list));
    TRY_ALLOC(list);
    TRY(provider_specs_parse(specs, list, &len, why));
    for (size_t i = 0; i < len; i++) {
        TRY(add_direct(r, &list[i], why));
    }
    return SHOAL_OK;
}

/* --- relayed providers ------------------------------------------------------------------------ */

static bool is_live(const struct provider_entry *e)
{
    return e->provider != NULL ||
           clock_mono_ns(e->registry->clock) <= e->asked_ns + MODEL_ROUTER_STALE_MS * NS_PER_MS;
}

/* A relayed call passes through the provider's gateway, which must be in the zones too. */
static bool is_usable(const struct provider_entry *e, const struct zone_set *zones)
{
    return is_live(e) && zone_set_allows(zones, e->status.zone) &&
           (e->provider != NULL || zone_set_allows(zones, e->status.gateway_zone));
}

static const struct json_key status_keys[] = {
    { JSON_FIELD("name", struct provider_status, name), .required = true, .min = 1 },
    { JSON_FIELD("url", struct provider_status, url) },
    { JSON_FIELD("zone", struct provider_status, zone) },
    { JSON_FIELD("up", struct provider_status, is_up) },
    { JSON_FIELD("trouble", struct provider_status, trouble) },
};
static const struct json_type status_type = { JSON_OBJECT_TYPE(struct provider_status,
                                                               status_keys) };

/* These stand in the reply around "providers". */
static const struct json_key gateway_keys[] = {
    { JSON_FIELD("name", struct provider_entry, status.gateway) },
    { JSON_FIELD("zone", struct provider_entry, status.gateway_zone) },
    { JSON_FIELD("url", struct provider_entry, gateway_url), .required = true, .min = 1 },
};
static const struct json_type gateway_type = { JSON_OBJECT_TYPE(struct provider_entry,
                                                                gateway_keys) };

void provider_registry_print(struct provider_registry *r, struct json_writer *w)
{
    SCOPED_LOCK(&r->mutex);
    if (r->len == 0 || r->entries[0]->provider == NULL) {
        return;
    }
    json_open_array(w, "providers");
    for (size_t i = 0; i < r->len && r->entries[i]->provider != NULL; i++) {
        const struct provider_entry *e = r->entries[i];
        json_begin_object(w);
        json_type_write_members(w, &status_type, &e->status);
        json_open_array(w, "models");
        for (size_t k = 0; k < e->models.len; k++) {
            served_model_put(w, &e->models.list[k].served);
        }
        json_end_array(w);
        json_end_object(w);
    }
    json_end_array(w);
}

/* Returns the provider's own entry, else one that is no longer used, else a new one or NULL. */
static struct provider_entry *entry_for(struct provider_registry *r,
                                        const struct provider_entry *told)
{
    struct provider_entry *unused = NULL;
    for (size_t i = 0; i < r->len; i++) {
        struct provider_entry *e = r->entries[i];
        if (strcmp(e->gateway_url, told->gateway_url) == 0 &&
            strcmp(e->status.name, told->status.name) == 0) {
            return e;
        }
        unused = !is_live(e) && e->requests == 0 ? e : unused;
    }
    if (unused == NULL && r->len < PROVIDERS_MAX) {
        unused = r->entries[r->len] = mem_calloc(1, sizeof(*unused));
        r->len += unused != NULL;
    }
    return unused;
}

static enum shoal_err take_relayed(struct provider_registry *r, struct json_value gateway,
                                   struct json_value v)
{
    struct provider_entry told = { .registry = r, .asked_ns = clock_mono_ns(r->clock) };
    struct json_value list;
    TRY(json_decode(&gateway_type, gateway, NULL, &told, NULL));
    TRY(json_decode(&status_type, v, NULL, &told.status, NULL));
    if (!json_get(v, "models", &list) || json_len(list) > (size_t)2 * PROVIDER_MODELS_MAX) {
        return SHOAL_EPROTO;
    }
    told.models.list = mem_calloc(json_len(list) + 1, sizeof(*told.models.list));
    TRY_ALLOC(told.models.list);
    for (struct json_iter it = json_iter(list); json_next(&it, NULL, &v);) {
        struct served_model *m = &told.models.list[told.models.len].served;
        told.models.len += served_model_parse(v, m) && strcmp(m->provider, told.status.name) == 0;
    }
    SCOPED_LOCK(&r->mutex);
    struct provider_entry *e = entry_for(r, &told);
    if (e == NULL) {
        mem_free(told.models.list);
        return SHOAL_EFULL;
    }
    mem_free(e->models.list);
    told.requests = e->requests;
    *e = told;
    return SHOAL_OK;
}

enum shoal_err provider_registry_take(struct provider_registry *r, struct json_value reply)
{
    struct json_value v;
    if (json_get(reply, "providers", &v)) {
        for (struct json_iter it = json_iter(v); json_next(&it, NULL, &v);) {
            TRY(take_relayed(r, reply, v));
        }
    }
    return SHOAL_OK;
}

/* --- lists ------------------------------------------------------------------------------------ */

size_t provider_registry_statuses(struct provider_registry *r, struct provider_status *out)
{
    size_t len = 0;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        if (is_live(r->entries[i])) {
            out[len++] = r->entries[i]->status;
        }
    }
    mutex_unlock(&r->mutex);
    return len;
}

static struct provider_model *model_named(const struct provider_entry *e, const char *name)
{
    for (size_t k = 0; k < e->models.len; k++) {
        if (strcmp(e->models.list[k].served.name, name) == 0) {
            return &e->models.list[k];
        }
    }
    return NULL;
}

/* Gateways with the same options all tell the same provider. */
static bool is_listed_before(const struct provider_registry *r, const struct zone_set *zones,
                             size_t at, const char *model)
{
    for (size_t i = 0; i < at; i++) {
        const struct provider_entry *e = r->entries[i];
        if (strcmp(e->status.name, r->entries[at]->status.name) == 0 && is_usable(e, zones) &&
            model_named(e, model) != NULL) {
            return true;
        }
    }
    return false;
}

size_t provider_registry_models(struct provider_registry *r, const struct zone_set *zones,
                                bool defaults, struct served_model *out, size_t max)
{
    size_t len = 0;
    mutex_lock(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct provider_models *models = &r->entries[i]->models;
        const size_t models_len = is_usable(r->entries[i], zones) ? models->len : 0;
        for (size_t k = 0; k < models_len && len < max; k++) {
            const struct served_model *m = &models->list[k].served;
            if (m->is_default != defaults || is_listed_before(r, zones, i, m->name)) {
                continue;
            }
            if (out != NULL) {
                out[len] = *m;
            }
            len++;
        }
    }
    mutex_unlock(&r->mutex);
    return len;
}

/* --- routes ----------------------------------------------------------------------------------- */

/* Takes "@PROVIDER" off the end of the name, and returns whether it was there. */
static bool unpin(struct slice *name, const char *provider)
{
    const size_t len = strlen(provider);
    const bool is_pinned = name->len > len + 1 && name->data[name->len - len - 1] == '@' &&
                           memcmp(name->data + name->len - len, provider, len) == 0;
    name->len -= is_pinned ? len + 1 : 0;
    return is_pinned;
}

/* An empty name fits every model of the kind. */
static const struct provider_model *find_model(const struct provider_entry *e,
                                               const struct provider_search *s, struct slice name)
{
    const bool is_pinned = unpin(&name, e->status.name);
    if (!is_usable(e, s->zones) || (s->is_forwarded && (!is_pinned || e->provider == NULL))) {
        return NULL;
    }
    for (size_t k = 0; k < e->models.len; k++) {
        const struct served_model *m = &e->models.list[k].served;
        if (m->kind == s->wanted.kind && (m->is_default || !s->only_defaults) &&
            (name.len == 0 || provider_model_is_named(m->name, name))) {
            return &e->models.list[k];
        }
    }
    return NULL;
}

/* Returns the name that a search means, or an empty one. Shoal does not pick among a provider's
 * models, since they differ in price and in where they run. */
static struct slice name_meant(const struct provider_registry *r, const struct provider_search *s)
{
    struct slice name = s->wanted.model;
    for (size_t i = 0; name.len == 0 && i < r->len; i++) {
        const struct provider_model *m = find_model(r->entries[i], s, name);
        name = m != NULL ? slice_from_str(m->served.name) : name;
    }
    for (size_t i = 0; s->wanted.model.len == 0 && !s->only_defaults && i < r->len; i++) {
        const struct provider_models *models = &r->entries[i]->models;
        const size_t len = is_usable(r->entries[i], s->zones) ? models->len : 0;
        for (size_t k = 0; k < len; k++) {
            const struct served_model *m = &models->list[k].served;
            if (m->kind == s->wanted.kind && !slice_is(name, m->name)) {
                return SLICE_LIT("");
            }
        }
    }
    return name;
}

/* Providers that are up come before the others, and then direct ones before relayed ones. The
 * policy chooses among equals. Returns r->len if none has the model. */
static size_t choose(const struct provider_registry *r, const struct provider_search *s,
                     const struct provider_model **out)
{
    struct placement_candidate candidates[PROVIDERS_MAX];
    const struct provider_model *models[PROVIDERS_MAX];
    size_t places[PROVIDERS_MAX];
    const struct slice name = name_meant(r, s);
    int best = -1;
    size_t len = 0;
    for (size_t i = 0; name.len > 0 && i < r->len; i++) {
        const struct provider_entry *e = r->entries[i];
        const struct provider_model *m = s->tried >> i & 1 ? NULL : find_model(e, s, name);
        const int rank = 2 * e->status.is_up + (e->provider != NULL);
        if (m == NULL || rank < best) {
            continue;
        }
        len = rank > best ? 0 : len;
        best = rank;
        places[len] = i;
        models[len] = m;
        candidates[len++] = (struct placement_candidate){ .name = e->status.name,
                                                          .model = &m->served,
                                                          .requests = e->requests,
                                                          .is_remote = e->provider == NULL };
    }
    if (len == 0) {
        return r->len;
    }
    const size_t chosen = s->policy->choose(&s->wanted, candidates, len);
    *out = models[chosen];
    return places[chosen];
}

/* Returns whether a list is on its way that could change the choice `at`. For a name that nobody
 * has, it asks the providers that are up again: the model may just have been pulled. */
static bool expects_list(struct provider_registry *r, const struct provider_search *s, size_t at,
                         uint64_t begun_ns)
{
    if (r->is_stopping || s->tried != 0 || (at == r->len && s->only_defaults)) {
        return false;
    }
    if (at < r->len && (s->wanted.model.len > 0 || s->only_defaults)) {
        return r->entries[at]->is_starting;
    }
    const bool wants_newer = s->wanted.model.len > 0 &&
                             clock_mono_ns(r->clock) < begun_ns + NEWER_WAIT_MS * NS_PER_MS;
    bool is_expected = false;
    for (size_t i = 0; i < r->len && r->entries[i]->provider != NULL; i++) {
        struct provider_entry *e = r->entries[i];
        if (!is_usable(e, s->zones)) {
            continue;
        }
        const bool is_old = wants_newer && e->asked_ns + PAUSE_MIN_MS * NS_PER_MS < begun_ns;
        if (is_old && !e->is_wanted) {
            want_newer_list(e);
        }
        is_expected = is_expected || e->is_starting || (is_old && e->status.is_up);
    }
    return is_expected;
}

bool provider_registry_open(struct provider_registry *r, struct provider_search *search,
                            struct provider_route *out)
{
    const uint64_t begun_ns = clock_mono_ns(r->clock);
    const uint64_t started_ns = begun_ns + MODEL_ROUTER_START_MS * NS_PER_MS;
    const uint64_t until_ns = search->deadline_ns < started_ns ? search->deadline_ns : started_ns;
    const struct provider_model *model = NULL;
    mutex_lock(&r->mutex);
    size_t at = choose(r, search, &model);
    while (expects_list(r, search, at, begun_ns) && clock_mono_ns(r->clock) < until_ns) {
        const uint64_t soon_ns = clock_mono_ns(r->clock) + PAUSE_MIN_MS * NS_PER_MS;
        (void)clock_wait_until(r->clock, &r->changed, &r->mutex,
                               soon_ns < until_ns ? soon_ns : until_ns);
        at = choose(r, search, &model);
    }
    const bool is_found = at < r->len && model != NULL;
    if (is_found) {
        struct provider_entry *e = r->entries[at];
        struct slice name = search->wanted.model;
        *out = (struct provider_route){ .at = at,
                                        .provider = e->provider,
                                        .status = e->status,
                                        .model = *model,
                                        .is_pinned = unpin(&name, e->status.name) };
        memcpy(out->gateway_url, e->gateway_url, sizeof(e->gateway_url));
        search->tried |= UINT64_C(1) << at;
        e->requests++;
    }
    mutex_unlock(&r->mutex);
    return is_found;
}

void provider_registry_close(struct provider_registry *r, const struct provider_route *route,
                             bool has_failed)
{
    const struct provider_model *learned = &route->model;
    mutex_lock(&r->mutex);
    struct provider_entry *e = r->entries[route->at];
    struct provider_model *m = model_named(e, learned->served.name);
    if (m != NULL && m->created == learned->created) {
        m->served.dim = learned->served.dim > 0 ? learned->served.dim : m->served.dim;
        m->scores = learned->scores != SCORES_UNKNOWN ? learned->scores : m->scores;
        m->cuts = learned->cuts != CUTS_UNKNOWN ? learned->cuts : m->cuts;
        m->tokens_read = learned->tokens_read > m->tokens_read ? learned->tokens_read
                                                               : m->tokens_read;
        for (size_t i = 0; i < 2; i++) {
            m->openings[i] = learned->openings[i] > m->openings[i] ? learned->openings[i]
                                                                   : m->openings[i];
        }
        m->thinks = m->thinks || learned->thinks;
        m->refused_members |= learned->refused_members;
    }
    assert(e->requests > 0);
    e->requests--;
    if (has_failed && e->provider != NULL) {
        want_newer_list(e);
    }
    mutex_unlock(&r->mutex);
}

bool provider_registry_has(struct provider_registry *r, const struct placement_request *wanted,
                           struct served_model *out)
{
    const struct provider_search s = { .wanted = *wanted };
    SCOPED_LOCK(&r->mutex);
    for (size_t i = 0; i < r->len; i++) {
        const struct provider_model *m = find_model(r->entries[i], &s, wanted->model);
        if (m != NULL) {
            *out = m->served;
            return true;
        }
    }
    return false;
}

bool provider_registry_has_trouble(struct provider_registry *r, struct errbuf *why)
{
    bool has_trouble = false;
    mutex_lock(&r->mutex);
    for (size_t i = 0; !has_trouble && i < r->len; i++) {
        const struct provider_status *status = &r->entries[i]->status;
        has_trouble = is_live(r->entries[i]) && !status->is_up;
        if (has_trouble && status->trouble[0] != '\0') {
            (void)err_set(why, SHOAL_EUNAVAILABLE, "%s", status->trouble);
        } else if (has_trouble) {
            (void)err_set(why, SHOAL_EUNAVAILABLE, "provider %s has not answered yet",
                          status->name);
        }
    }
    mutex_unlock(&r->mutex);
    return has_trouble;
}
