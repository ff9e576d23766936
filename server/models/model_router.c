#include "server/models/model_router.h"

#include "base/mem.h"
#include "base/thread.h"
#include "server/models/model_router_private.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct worker_entry {
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char url[256];
    struct channel_peer peer;
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    size_t models_len;
    uint64_t seen_ns;
    bool elsewhere; /* it is another gateway, which has the models */
    bool lost;      /* a call found it gone; until it registers again */
    unsigned busy;  /* requests under way: keeps it from being replaced */
};

struct model_router {
    struct model_router *own; /* model_router_local(): holds nothing but `all` */
    struct model_router *all; /* of such a one; else NULL */
    struct peers *peers;
    const struct clock *clock;
    enum shoal_err (*start)(void *arg,
                            struct errbuf *why); /* model_router_on_need(); may be NULL */
    void *start_arg;
    struct mutex mutex;
    struct cond changed; /* one has registered, or the waits end */
    /* under mutex */
    struct worker_entry *list[MODEL_ROUTER_WORKERS_MAX];
    size_t len;
    char expected[MODEL_ROUTER_NAME_MAX + 1]; /* "": none */
};

static struct model_router *whole(struct model_router *g)
{
    return g->all == NULL ? g : g->all;
}

struct model_router *model_router_local(struct model_router *g)
{
    return g->own;
}

const struct clock *model_router__clock(const struct model_router *g)
{
    return g->all == NULL ? g->clock : g->all->clock;
}

enum shoal_err model_router_new(struct peers *peers, const struct clock *clock,
                                struct model_router **out)
{
    *out = mem_calloc(1, sizeof(**out));
    if (*out == NULL) {
        return SHOAL_ENOMEM;
    }
    (*out)->own = mem_calloc(1, sizeof(**out));
    if ((*out)->own == NULL) {
        mem_free(*out);
        *out = NULL;
        return SHOAL_ENOMEM;
    }
    (*out)->own->all = *out;
    (*out)->peers = peers;
    (*out)->clock = clock;
    mutex_init(&(*out)->mutex);
    cond_init(&(*out)->changed);
    return SHOAL_OK;
}

static void generator_free(struct worker_entry *gen)
{
    if (gen->peer.release != NULL) {
        gen->peer.release(gen->peer.arg);
    }
    mem_free(gen);
}

void model_router_free(struct model_router *g)
{
    if (g == NULL) {
        return;
    }
    for (size_t i = 0; i < g->len; i++) {
        assert(g->list[i]->busy == 0);
        generator_free(g->list[i]);
    }
    cond_release(&g->changed);
    mutex_release(&g->mutex);
    mem_free(g->own);
    mem_free(g);
}

/* --- registration --------------------------------------------------------------------------- */

bool model_router__text(struct json_value v, const char *key, char *out, size_t out_len)
{
    struct json_value member;
    struct slice s;
    if (!json_get(v, key, &member) || !json_string(member, &s) || s.len == 0 || s.len >= out_len) {
        return false;
    }
    memcpy(out, s.data, s.len);
    out[s.len] = '\0';
    return true;
}

uint64_t model_router__u64(struct json_value v, const char *key)
{
    struct json_value member;
    uint64_t n = 0;
    return json_get(v, key, &member) && json_u64(member, &n) ? n : 0;
}

static bool parse_model(struct json_value v, struct served_model *out)
{
    char kind[16];
    if (!model_router__text(v, "name", out->name, sizeof(out->name)) ||
        !model_router__text(v, "kind", kind, sizeof(kind))) {
        return false;
    }
    out->dim = (uint32_t)model_router__u64(v, "dim");
    out->context = (uint32_t)model_router__u64(v, "context");
    out->parameters = model_router__u64(v, "parameters");
    out->read_tokens_per_s = (uint32_t)model_router__u64(v, "read_tokens_per_s");
    (void)model_router__text(v, "fetch", out->fetch, sizeof(out->fetch));
    struct json_value asleep;
    out->asleep = json_get(v, "asleep", &asleep) && json_bool(asleep, &out->asleep) && out->asleep;
    return model_kind_of(slice_from_str(kind), &out->kind) &&
           (out->kind != MODEL_EMBEDDER || out->dim > 0);
}

static bool parse_generator(struct json_value v, struct worker_entry *out)
{
    struct json_value models;
    struct json_value m;
    if (!model_router__text(v, "name", out->name, sizeof(out->name)) ||
        !model_router__text(v, "url", out->url, sizeof(out->url)) ||
        !json_get(v, "models", &models)) {
        return false;
    }
    for (struct json_iter it = json_iter(models); json_next(&it, NULL, &m);) {
        if (out->models_len == MODEL_WORKER_MODELS_MAX ||
            !parse_model(m, &out->models[out->models_len])) {
            return false;
        }
        out->models_len++;
    }
    if (!json_get(v, "more_models", &models)) {
        return true;
    }
    for (struct json_iter it = json_iter(models); json_next(&it, NULL, &m);) {
        if (out->models_len < MODEL_WORKER_MODELS_MAX) {
            out->models_len += parse_model(m, &out->models[out->models_len]);
        }
    }
    return true;
}

/* A free place: that of a generator long silent and idle, or a new one. */
static size_t find_place(struct model_router *g, uint64_t now)
{
    for (size_t i = 0; i < g->len; i++) {
        if (g->list[i]->busy == 0 &&
            now - g->list[i]->seen_ns > 2 * MODEL_ROUTER_STALE_MS * (uint64_t)1000000) {
            generator_free(g->list[i]);
            g->list[i] = NULL;
            return i;
        }
    }
    return g->len;
}

static enum shoal_err add_generator(struct model_router *g, const struct worker_entry *seen,
                                    struct errbuf *why)
{
    size_t at = find_place(g, seen->seen_ns);
    struct worker_entry *gen = at < MODEL_ROUTER_WORKERS_MAX ? mem_calloc(1, sizeof(*gen)) : NULL;
    enum shoal_err rc = gen == NULL ? SHOAL_EFULL : SHOAL_OK;
    if (rc != SHOAL_OK) {
        goto fail;
    }
    *gen = *seen;
    rc = peers_get(g->peers, gen->url, &gen->peer, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    g->list[at] = gen;
    g->len += at == g->len;
    return SHOAL_OK;
fail:
    mem_free(gen);
    if (at < g->len) { /* the place was emptied: close the gap */
        g->list[at] = g->list[--g->len];
    }
    return rc;
}

static enum shoal_err take_registration(struct model_router *g, struct json_value arg,
                                        bool elsewhere, struct errbuf *why)
{
    struct worker_entry seen = { .seen_ns = clock_mono_ns(g->clock), .elsewhere = elsewhere };
    if (!parse_generator(arg, &seen)) {
        return err_set(why, SHOAL_EPROTO, "generator.register: name, url or models are malformed");
    }
    enum shoal_err rc = SHOAL_OK;
    struct worker_entry *known = NULL;
    mutex_lock(&g->mutex);
    for (size_t i = 0; i < g->len; i++) {
        if (strcmp(g->list[i]->url, seen.url) == 0) {
            known = g->list[i];
        }
    }
    if (known != NULL) {
        known->seen_ns = seen.seen_ns;
        known->lost = false;
        known->models_len = seen.models_len;
        memcpy(known->models, seen.models, sizeof(seen.models));
    } else if (!elsewhere || seen.models_len > 0) {
        rc = add_generator(g, &seen, why);
    }
    cond_broadcast(&g->changed);
    mutex_unlock(&g->mutex);
    return rc;
}

enum shoal_err model_router_register(struct model_router *g, struct json_value arg,
                                     struct errbuf *why)
{
    return take_registration(g, arg, false, why);
}

enum shoal_err model_router_register_remote(struct model_router *g, struct json_value arg,
                                            struct errbuf *why)
{
    return take_registration(g, arg, true, why);
}

void model_router_print(struct model_router *own, const char *name, const char *url,
                        struct json_writer *w)
{
    struct served_model models[MODEL_WORKER_MODELS_MAX];
    const size_t len = model_router_list(own, models, MODEL_WORKER_MODELS_MAX);
    json_begin_object(w);
    json_member_str(w, "name", name);
    json_member_str(w, "url", url);
    json_key(w, "models");
    json_begin_array(w);
    for (size_t i = 0; i < len; i++) {
        json_begin_object(w);
        json_member_str(w, "name", models[i].name);
        json_member_str(w, "kind", model_kind_word(models[i].kind));
        json_member_u64(w, "dim", models[i].dim);
        json_member_u64(w, "context", models[i].context);
        json_member_u64(w, "parameters", models[i].parameters);
        json_member_u64(w, "read_tokens_per_s", models[i].read_tokens_per_s);
        json_member_bool(w, "asleep", models[i].asleep);
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

void model_router_expect(struct model_router *g, const char *name)
{
    mutex_lock(&g->mutex);
    snprintf(g->expected, sizeof(g->expected), "%s", name);
    mutex_unlock(&g->mutex);
}

void model_router_on_need(struct model_router *g,
                          enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg)
{
    g->start = start;
    g->start_arg = arg;
}

void model_router_stop(struct model_router *g)
{
    mutex_lock(&g->mutex);
    g->expected[0] = '\0';
    cond_broadcast(&g->changed);
    mutex_unlock(&g->mutex);
}

/* --- choosing ------------------------------------------------------------------------------- */

/* "all-minilm-l6-v2" is also found as "sentence-transformers/all-MiniLM-L6-v2", as hubs and those
 * who take models from them write it. */
static bool is_named(struct slice name, const char *model)
{
    const char *slash = name.len == 0 ? NULL : memrchr(name.data, '/', name.len);
    const size_t before = slash == NULL ? 0 : (size_t)(slash + 1 - name.data);
    return name.len - before == strlen(model) &&
           strncasecmp(name.data + before, model, name.len - before) == 0;
}

static const struct served_model *has_model(const struct worker_entry *gen, enum model_kind kind,
                                            struct slice name)
{
    for (size_t i = 0; i < gen->models_len; i++) {
        const struct served_model *m = &gen->models[i];
        if (m->kind == kind && (name.len == 0 || is_named(name, m->name))) {
            return m;
        }
    }
    return NULL;
}

static bool is_live(const struct worker_entry *gen, uint64_t now)
{
    return !gen->lost && now - gen->seen_ns <= MODEL_ROUTER_STALE_MS * (uint64_t)1000000;
}

static enum shoal_err refuse_without_model(enum model_kind kind, struct slice name,
                                           struct errbuf *why)
{
    static const char *const wanted[] = {
        [MODEL_EMBEDDER] = "an embedding model",
        [MODEL_GENERATOR] = "a language model",
        [MODEL_READER] = "a reading model",
        [MODEL_RERANKER] = "a reranking model",
    };
    return err_set(why, SHOAL_EUNAVAILABLE,
                   "no generator with %s%s%.*s is running; start one with "
                   "`shoald --roles generator --join URL`, or give shoald a model directory "
                   "(--models)",
                   wanted[kind], name.len > 0 ? " " : "", (int)name.len,
                   name.data == NULL ? "" : name.data);
}

/* Of two generators with the model: whether the first is likely to answer sooner. */
static bool is_sooner(const struct worker_entry *a, const struct served_model *a_model,
                      const struct worker_entry *b, const struct served_model *b_model)
{
    if (a->busy != b->busy) {
        return a->busy < b->busy;
    }
    return a_model->asleep != b_model->asleep ? b_model->asleep : b->elsewhere && !a->elsewhere;
}

/* The live generator with the model that is likely to answer first; NULL when there is none. Under
 * the mutex. */
static struct worker_entry *choose_generator(struct model_router *g, bool own_only,
                                             enum model_kind kind, struct slice name,
                                             struct served_model *model)
{
    uint64_t now = clock_mono_ns(g->clock);
    struct worker_entry *best = NULL;
    for (size_t i = 0; i < g->len; i++) {
        struct worker_entry *gen = g->list[i];
        const struct served_model *m = has_model(gen, kind, name);
        if (m == NULL || !is_live(gen, now) || (own_only && gen->elsewhere)) {
            continue;
        }
        if (best == NULL || is_sooner(gen, m, best, model)) {
            best = gen;
            *model = *m;
        }
    }
    return best;
}

/* Whether a generator is to come and has not. Under the mutex. */
static bool is_awaited(const struct model_router *g)
{
    uint64_t now = clock_mono_ns(g->clock);
    for (size_t i = 0; i < g->len; i++) {
        if (strcmp(g->list[i]->name, g->expected) == 0 && is_live(g->list[i], now)) {
            return false;
        }
    }
    return g->expected[0] != '\0';
}

enum shoal_err model_router__pick(struct model_router *g, enum model_kind kind, struct slice name,
                                  uint64_t deadline_ns, struct model_route *out, struct errbuf *why)
{
    const bool own_only = g->all != NULL;
    g = whole(g);
    const enum shoal_err rc = g->start == NULL ? SHOAL_OK : g->start(g->start_arg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice any = { NULL, 0 };
    const uint64_t start_until_ns = clock_mono_ns(g->clock) +
                                    MODEL_ROUTER_START_MS * UINT64_C(1000000);
    const uint64_t until_ns = deadline_ns < start_until_ns ? deadline_ns : start_until_ns;
    bool in_time = true;
    mutex_lock(&g->mutex);
    struct worker_entry *gen = choose_generator(g, own_only, kind, name, &out->model);
    while (gen == NULL && in_time && is_awaited(g)) {
        in_time = clock_wait_until(g->clock, &g->changed, &g->mutex, until_ns);
        gen = choose_generator(g, own_only, kind, name, &out->model);
    }
    if (gen != NULL) {
        gen->busy++;
        out->clock = g->clock;
        out->from = gen;
        out->name = gen->name;
        out->peer = gen->peer.peer;
        out->is_default = strcmp(has_model(gen, kind, any)->name, out->model.name) == 0;
    }
    mutex_unlock(&g->mutex);
    if (gen != NULL) {
        return SHOAL_OK;
    }
    return in_time ? refuse_without_model(kind, name, why)
                   : err_set(why, SHOAL_EUNAVAILABLE,
                             "the models are still starting: try again in a moment; the log says "
                             "what keeps them");
}

void model_router__release(struct model_router *g, const struct model_route *pick)
{
    g = whole(g);
    mutex_lock(&g->mutex);
    assert(pick->from->busy > 0);
    pick->from->busy--;
    mutex_unlock(&g->mutex);
}

bool model_router__gives_up(struct model_router *g, const struct model_route *pick,
                            enum model_kind kind, enum shoal_err rc)
{
    const bool own_only = g->all != NULL;
    struct served_model model;
    if (rc != SHOAL_EUNAVAILABLE) {
        return false;
    }
    g = whole(g);
    mutex_lock(&g->mutex);
    pick->from->lost = true;
    const bool has_other = choose_generator(g, own_only, kind, slice_from_str(pick->model.name),
                                            &model) != NULL;
    pick->from->lost = has_other;
    mutex_unlock(&g->mutex);
    return has_other;
}

enum shoal_err model_router_find(struct model_router *g, enum model_kind kind, struct slice name,
                                 struct served_model *out, struct errbuf *why)
{
    struct model_route pick;
    const enum shoal_err rc = model_router__pick(g, kind, name, UINT64_MAX, &pick, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = pick.model;
    model_router__release(g, &pick);
    return SHOAL_OK;
}

size_t model_router_list(struct model_router *g, struct served_model *out, size_t max)
{
    const bool own_only = g->all != NULL;
    g = whole(g);
    uint64_t now = clock_mono_ns(g->clock);
    size_t n = 0;
    mutex_lock(&g->mutex);
    for (size_t i = 0; i < g->len; i++) {
        const struct worker_entry *gen = g->list[i];
        const bool counts = is_live(gen, now) && !(own_only && gen->elsewhere);
        for (size_t k = 0; counts && k < gen->models_len; k++) {
            size_t seen = 0;
            while (seen < n && strcmp(out[seen].name, gen->models[k].name) != 0) {
                seen++;
            }
            if (seen < n) {
                out[seen].asleep = out[seen].asleep && gen->models[k].asleep;
            } else if (n < max) {
                out[n++] = gen->models[k];
            }
        }
    }
    mutex_unlock(&g->mutex);
    return n;
}
