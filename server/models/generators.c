#include "server/models/generators.h"

#include "base/mem.h"
#include "base/thread.h"
#include "server/models/generator_pick.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct generator_entry {
    char name[GENERATOR_NAME_MAX + 1];
    char url[256];
    struct channel_peer peer;
    struct generator_model models[GENERATOR_MODELS_MAX];
    size_t models_len;
    uint64_t seen_ns;
    bool elsewhere; /* it is another gateway, which has the models */
    bool lost;      /* a call found it gone; until it registers again */
    unsigned busy;  /* requests under way: keeps it from being replaced */
};

struct generators {
    struct generators *own; /* generators_own(): holds nothing but `all` */
    struct generators *all; /* of such a one; else NULL */
    struct peers *peers;
    const struct clock *clock;
    enum shoal_err (*start)(void *arg, struct errbuf *why); /* generators_on_need(); may be NULL */
    void *start_arg;
    struct mutex mutex;
    struct cond changed; /* one has registered, or the waits end */
    /* under mutex */
    struct generator_entry *list[GENERATORS_MAX];
    size_t len;
    char expected[GENERATOR_NAME_MAX + 1]; /* "": none */
};

static struct generators *whole(struct generators *g)
{
    return g->all == NULL ? g : g->all;
}

struct generators *generators_own(struct generators *g)
{
    return g->own;
}

const struct clock *generators__clock(const struct generators *g)
{
    return g->all == NULL ? g->clock : g->all->clock;
}

enum shoal_err generators_new(struct peers *peers, const struct clock *clock,
                              struct generators **out)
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

static void generator_free(struct generator_entry *gen)
{
    if (gen->peer.release != NULL) {
        gen->peer.release(gen->peer.arg);
    }
    mem_free(gen);
}

void generators_free(struct generators *g)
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

bool generators__text(struct json_value v, const char *key, char *out, size_t out_len)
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

uint64_t generators__u64(struct json_value v, const char *key)
{
    struct json_value member;
    uint64_t n = 0;
    return json_get(v, key, &member) && json_u64(member, &n) ? n : 0;
}

static bool parse_model(struct json_value v, struct generator_model *out)
{
    char kind[16];
    if (!generators__text(v, "name", out->name, sizeof(out->name)) ||
        !generators__text(v, "kind", kind, sizeof(kind))) {
        return false;
    }
    out->dim = (uint32_t)generators__u64(v, "dim");
    out->context = (uint32_t)generators__u64(v, "context");
    out->parameters = generators__u64(v, "parameters");
    out->read_tokens_per_s = (uint32_t)generators__u64(v, "read_tokens_per_s");
    (void)generators__text(v, "fetch", out->fetch, sizeof(out->fetch));
    struct json_value asleep;
    out->asleep = json_get(v, "asleep", &asleep) && json_bool(asleep, &out->asleep) && out->asleep;
    return model_kind_of(slice_from_str(kind), &out->kind) &&
           (out->kind != MODEL_EMBEDDER || out->dim > 0);
}

static bool parse_generator(struct json_value v, struct generator_entry *out)
{
    struct json_value models;
    struct json_value m;
    if (!generators__text(v, "name", out->name, sizeof(out->name)) ||
        !generators__text(v, "url", out->url, sizeof(out->url)) ||
        !json_get(v, "models", &models)) {
        return false;
    }
    for (struct json_iter it = json_iter(models); json_next(&it, NULL, &m);) {
        if (out->models_len == GENERATOR_MODELS_MAX ||
            !parse_model(m, &out->models[out->models_len])) {
            return false;
        }
        out->models_len++;
    }
    if (!json_get(v, "more_models", &models)) {
        return true;
    }
    for (struct json_iter it = json_iter(models); json_next(&it, NULL, &m);) {
        if (out->models_len < GENERATOR_MODELS_MAX) {
            out->models_len += parse_model(m, &out->models[out->models_len]);
        }
    }
    return true;
}

/* A free place: that of a generator long silent and idle, or a new one. */
static size_t find_place(struct generators *g, uint64_t now)
{
    for (size_t i = 0; i < g->len; i++) {
        if (g->list[i]->busy == 0 &&
            now - g->list[i]->seen_ns > 2 * GENERATORS_STALE_MS * (uint64_t)1000000) {
            generator_free(g->list[i]);
            g->list[i] = NULL;
            return i;
        }
    }
    return g->len;
}

static enum shoal_err add_generator(struct generators *g, const struct generator_entry *seen,
                                    struct errbuf *why)
{
    size_t at = find_place(g, seen->seen_ns);
    struct generator_entry *gen = at < GENERATORS_MAX ? mem_calloc(1, sizeof(*gen)) : NULL;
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

static enum shoal_err take_registration(struct generators *g, struct json_value arg, bool elsewhere,
                                        struct errbuf *why)
{
    struct generator_entry seen = { .seen_ns = clock_mono_ns(g->clock), .elsewhere = elsewhere };
    if (!parse_generator(arg, &seen)) {
        return err_set(why, SHOAL_EPROTO, "generator.register: name, url or models are malformed");
    }
    enum shoal_err rc = SHOAL_OK;
    struct generator_entry *known = NULL;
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

enum shoal_err generators_register(struct generators *g, struct json_value arg, struct errbuf *why)
{
    return take_registration(g, arg, false, why);
}

enum shoal_err generators_register_elsewhere(struct generators *g, struct json_value arg,
                                             struct errbuf *why)
{
    return take_registration(g, arg, true, why);
}

void generators_print(struct generators *own, const char *name, const char *url,
                      struct json_writer *w)
{
    struct generator_model models[GENERATOR_MODELS_MAX];
    const size_t len = generators_models(own, models, GENERATOR_MODELS_MAX);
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

void generators_expect(struct generators *g, const char *name)
{
    mutex_lock(&g->mutex);
    snprintf(g->expected, sizeof(g->expected), "%s", name);
    mutex_unlock(&g->mutex);
}

void generators_on_need(struct generators *g,
                        enum shoal_err (*start)(void *arg, struct errbuf *why), void *arg)
{
    g->start = start;
    g->start_arg = arg;
}

void generators_stop(struct generators *g)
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

static const struct generator_model *has_model(const struct generator_entry *gen,
                                               enum model_kind kind, struct slice name)
{
    for (size_t i = 0; i < gen->models_len; i++) {
        const struct generator_model *m = &gen->models[i];
        if (m->kind == kind && (name.len == 0 || is_named(name, m->name))) {
            return m;
        }
    }
    return NULL;
}

static bool is_live(const struct generator_entry *gen, uint64_t now)
{
    return !gen->lost && now - gen->seen_ns <= GENERATORS_STALE_MS * (uint64_t)1000000;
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
static bool is_sooner(const struct generator_entry *a, const struct generator_model *a_model,
                      const struct generator_entry *b, const struct generator_model *b_model)
{
    if (a->busy != b->busy) {
        return a->busy < b->busy;
    }
    return a_model->asleep != b_model->asleep ? b_model->asleep : b->elsewhere && !a->elsewhere;
}

/* The live generator with the model that is likely to answer first; NULL when there is none. Under
 * the mutex. */
static struct generator_entry *choose_generator(struct generators *g, bool own_only,
                                                enum model_kind kind, struct slice name,
                                                struct generator_model *model)
{
    uint64_t now = clock_mono_ns(g->clock);
    struct generator_entry *best = NULL;
    for (size_t i = 0; i < g->len; i++) {
        struct generator_entry *gen = g->list[i];
        const struct generator_model *m = has_model(gen, kind, name);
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
static bool is_awaited(const struct generators *g)
{
    uint64_t now = clock_mono_ns(g->clock);
    for (size_t i = 0; i < g->len; i++) {
        if (strcmp(g->list[i]->name, g->expected) == 0 && is_live(g->list[i], now)) {
            return false;
        }
    }
    return g->expected[0] != '\0';
}

enum shoal_err generators__pick(struct generators *g, enum model_kind kind, struct slice name,
                                uint64_t deadline_ns, struct generator_pick *out,
                                struct errbuf *why)
{
    const bool own_only = g->all != NULL;
    g = whole(g);
    const enum shoal_err rc = g->start == NULL ? SHOAL_OK : g->start(g->start_arg, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct slice any = { NULL, 0 };
    const uint64_t start_until_ns = clock_mono_ns(g->clock) +
                                    GENERATORS_START_MS * UINT64_C(1000000);
    const uint64_t until_ns = deadline_ns < start_until_ns ? deadline_ns : start_until_ns;
    bool in_time = true;
    mutex_lock(&g->mutex);
    struct generator_entry *gen = choose_generator(g, own_only, kind, name, &out->model);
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

void generators__release(struct generators *g, const struct generator_pick *pick)
{
    g = whole(g);
    mutex_lock(&g->mutex);
    assert(pick->from->busy > 0);
    pick->from->busy--;
    mutex_unlock(&g->mutex);
}

bool generators__gives_up(struct generators *g, const struct generator_pick *pick,
                          enum model_kind kind, enum shoal_err rc)
{
    const bool own_only = g->all != NULL;
    struct generator_model model;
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

enum shoal_err generators_model(struct generators *g, enum model_kind kind, struct slice name,
                                struct generator_model *out, struct errbuf *why)
{
    struct generator_pick pick;
    const enum shoal_err rc = generators__pick(g, kind, name, UINT64_MAX, &pick, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    *out = pick.model;
    generators__release(g, &pick);
    return SHOAL_OK;
}

size_t generators_models(struct generators *g, struct generator_model *out, size_t max)
{
    const bool own_only = g->all != NULL;
    g = whole(g);
    uint64_t now = clock_mono_ns(g->clock);
    size_t n = 0;
    mutex_lock(&g->mutex);
    for (size_t i = 0; i < g->len; i++) {
        const struct generator_entry *gen = g->list[i];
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
