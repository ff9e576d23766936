/* The inference call "embed", and the check that an embedder is still the one that a collection was
 * made with. The check embeds fixed probes on the same route, so it sees the model that makes the
 * vectors. A provider gets them behind the texts, in the same request. Each place's fingerprint is
 * remembered for a while. */
#include "base/mem.h"
#include "models/routing/model_router_private.h"

#include <stdio.h>

#define PROBE_ARENA_MAX (16u << 20)
/* The dimension of a provider's embedder is asked for so long, which lets the provider load it. */
#define PROBE_WAIT_S 120

static enum shoal_err embed_at_worker(struct model_route *route, const struct embed_request *r,
                                      struct arena *arena, struct embed_result *out,
                                      struct errbuf *why)
{
    const struct wire_meta meta = model_route__meta(route);
    const struct wire_embed request = { .model = slice_from_str(route->name),
                                        .texts_len = (uint32_t)r->len,
                                        .texts = r->texts,
                                        .flow = r->wait.flow,
                                        .zones = route->zones,
                                        .long_texts = r->long_texts,
                                        .prefix_len = r->prefix_len };
    struct wire_embed_reply got;
    struct slice reply = { 0 };
    TRY(model_route__send(route, wire_encode_embed(&route->request, WIRE_EMBED, &meta, &request),
                          &reply, why));
    TRY(wire_read_embed_reply(reply, arena, &got, why));
    if (got.texts_len != request.texts_len || got.dim == 0 ||
        (got.truncated.len > 0 && got.truncated.len != got.texts_len)) {
        return err_set(why, SHOAL_EPROTO, "the generator answered %u vectors for %u texts",
                       got.texts_len, request.texts_len);
    }
    const size_t floats = (size_t)got.texts_len * got.dim;
    float *copy = arena_array(arena, floats, sizeof(*copy));
    char *truncated = arena_alloc(arena, got.truncated.len + 1);
    if (copy == NULL || truncated == NULL) {
        return SHOAL_ENOMEM;
    }
    out->truncated = slice_make(truncated,
                                slice_put(truncated, got.truncated.len + 1, 0, got.truncated));
    out->vectors = memcpy(copy, got.vectors, floats * sizeof(*copy));
    out->dim = got.dim;
    out->tokens += got.tokens;
    return SHOAL_OK;
}

static enum shoal_err embed_images(struct model_route *route, const struct embed_request *r,
                                   struct arena *arena, struct embed_result *out,
                                   struct errbuf *why)
{
    if (route->model.provider[0] == '\0') {
        return err_set(why, SHOAL_EUNSUPPORTED,
                       "%s reads only text; images need a model such as CLIP at a provider "
                       "(--provider)",
                       route->model.name);
    }
    const struct inference_request request = { slice_from_str(route->name), .texts = r->texts,
                                               .len = r->len, .has_fallback = route->has_fallback };
    struct inference_reply got = { .len = 0 };
    struct rpc_call call = { &embed_images_rpc, &request, &got, arena, .flow = r->wait.flow };
    TRY(model_route__call(route, &call, why));
    out->tokens += got.tokens;
    if (got.len == 0 || r->len == 0 || got.len % r->len != 0) {
        return err_set(why, SHOAL_EPROTO, "%s: the reply does not fit", embed_images_rpc.name);
    }
    out->vectors = got.floats;
    out->dim = (uint32_t)(got.len / r->len);
    return SHOAL_OK;
}

/* Takes a client's request to a provider, and hands back its reply. */
static enum shoal_err embed_verbatim(struct model_route *route, const struct embed_request *r,
                                     struct arena *arena, struct embed_result *out,
                                     struct errbuf *why)
{
    if (route->model.provider[0] == '\0') {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "the provider of %s has failed, and %s does not take a request with "
                       "dimensions or other members for it",
                       route->model.name, route->worker);
    }
    if (route->provider != NULL) {
        const enum shoal_err rc = provider_embed_verbatim(route->provider, r, arena, out, why);
        out->tokens += route->provider->tokens;
        route->probe_tokens += route->provider->probe_tokens;
        return rc;
    }
    const struct inference_request request = { slice_from_str(route->name), .text = r->body,
                                               .has_fallback = route->has_fallback,
                                               .bounds.parts_max = r->long_texts ==
                                                                   LONG_TEXTS_CUT };
    struct inference_reply got = { .len = 0 };
    struct rpc_call call = { &embed_verbatim_rpc, &request, &got, arena, .flow = r->wait.flow };
    TRY(model_route__call(route, &call, why));
    out->tokens += got.tokens;
    out->reply = got.json;
    return SHOAL_OK;
}

static enum shoal_err embed_on(struct model_route *route, const struct embed_request *r,
                               struct arena *arena, struct embed_result *out, struct errbuf *why)
{
    struct provider_call *call = route->provider;
    if (call != NULL) {
        call->tokens = call->probe_tokens = 0;
        call->deadline_ns = route->deadline_ns;
        const enum shoal_err rc = provider_embed(call, r, arena, out, why);
        out->tokens += call->tokens;
        route->probe_tokens += call->probe_tokens;
        TRY(rc);
    } else {
        TRY((r->are_images ? embed_images : embed_at_worker)(route, r, arena, out, why));
    }
    route->model.dim = out->dim;
    return SHOAL_OK;
}

/* --- fingerprints ----------------------------------------------------------------------------- */

/* Returns the route's entry, or else the oldest one. */
static struct seen_fingerprint *entry_of(struct fingerprint_cache *cache, const char *key)
{
    struct seen_fingerprint *oldest = cache->list;
    for (struct seen_fingerprint *e = cache->list; e < cache->list + FINGERPRINTS_SEEN_MAX; e++) {
        if (strcmp(e->key, key) == 0) {
            return e;
        }
        oldest = e->at_ns < oldest->at_ns ? e : oldest;
    }
    return oldest;
}

/* Returns how old a fingerprint may be. A provider's model can change at any moment, and a wrong
 * vector that is stored stays wrong. A worker's changes only when it is loaded again. */
static uint64_t age_max_ns(const struct model_route *route, bool is_stored)
{
    if (route->model.provider[0] != '\0') {
        return is_stored ? 0 : 5 * NS_PER_S;
    }
    return is_stored ? NS_PER_S : 60 * NS_PER_S;
}

static bool fits(const char *expected, const struct embedder_fingerprint *seen)
{
    return fingerprint_similarity(expected, seen->text) >= FINGERPRINT_SIMILARITY_MIN;
}

static void print_key(const struct model_route *route, struct seen_fingerprint *out)
{
    (void)snprintf(out->key, sizeof(out->key), "%s\n%s\n%u", route->worker, route->model.name,
                   route->model.dim);
}

/* Returns what is remembered of the route's model, or zeros. */
static struct seen_fingerprint recall(const struct model_route *route,
                                      struct fingerprint_cache *cache)
{
    struct seen_fingerprint wanted = { .at_ns = 0 };
    print_key(route, &wanted);
    SCOPED_LOCK(&cache->mutex);
    const struct seen_fingerprint *seen = entry_of(cache, wanted.key);
    return strcmp(seen->key, wanted.key) == 0 ? *seen : (struct seen_fingerprint){ .at_ns = 0 };
}

/* Completes *seen by the vectors of the probes. */
static void remember(const struct model_route *route, struct fingerprint_cache *cache,
                     const float *vectors, struct seen_fingerprint *seen)
{
    fingerprint_make(vectors, route->model.dim, &seen->fingerprint);
    print_key(route, seen);
    SCOPED_LOCK(&cache->mutex);
    *entry_of(cache, seen->key) = *seen;
}

static enum shoal_err probe_and_remember(struct model_route *route, struct fingerprint_cache *cache,
                                         uint64_t flow, struct seen_fingerprint *out,
                                         struct errbuf *why)
{
    const struct embed_request request = { .texts = fingerprint_probes,
                                           .len = FINGERPRINT_PROBES_LEN,
                                           .wait.flow = flow };
    SCOPED(arena_release) struct arena arena = arena_make(PROBE_ARENA_MAX);
    struct embed_result result = { .tokens = 0 };
    out->at_ns = clock_mono_ns(route->clock);
    const enum shoal_err rc = embed_on(route, &request, &arena, &result, why);
    route->probe_tokens += result.tokens;
    TRY(rc);
    out->tokens = result.tokens;
    remember(route, cache, result.vectors, out);
    return SHOAL_OK;
}

/* Only a fresh fingerprint can refuse a call. */
static bool is_check_due(const struct model_route *route, const struct seen_fingerprint *seen,
                         const struct embed_request *r)
{
    return seen->key[0] == '\0' || !fits(r->fingerprint, &seen->fingerprint) ||
           clock_mono_ns(route->clock) >= seen->at_ns + age_max_ns(route, r->is_stored);
}

static enum shoal_err compare(const struct model_route *route, const struct embed_request *r,
                              const struct seen_fingerprint *now, struct errbuf *why)
{
    if (fits(r->fingerprint, &now->fingerprint)) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_ECONFLICT,
                   "the embedder %s at %s is not the model that this collection was made with "
                   "(similarity %.2f), so their vectors cannot be compared: serve the former model "
                   "under this name again, or change to the new one with `shoal embedder start`",
                   route->model.name, route->worker,
                   fingerprint_similarity(r->fingerprint, now->fingerprint.text));
}

/* --- calls ------------------------------------------------------------------------------------ */

struct embedding {
    const struct embed_request *request;
    struct fingerprint_cache *cache;
    struct arena *arena;
    struct embed_result *out;
};

/* Returns the probes' share of the tokens of a request that has them at its end. */
static uint64_t guess_probe_tokens(const struct embed_request *r, uint64_t tokens)
{
    uint64_t bytes = 0;
    uint64_t probe_bytes = 0;
    for (size_t i = 0; i < r->len; i++) {
        bytes += r->texts[i].len;
        probe_bytes += i + FINGERPRINT_PROBES_LEN >= r->len ? r->texts[i].len : 0;
    }
    return bytes == 0 ? 0 : tokens * probe_bytes / bytes;
}

/* Embeds the texts and the probes at once. The caller does not pay for the probes. *seen is what
 * was remembered, and becomes the present fingerprint. */
static enum shoal_err embed_with_probes(struct model_route *route, const struct embedding *e,
                                        struct seen_fingerprint *seen, struct errbuf *why)
{
    const size_t len = e->request->len;
    struct embed_request both = *e->request;
    struct embed_result *out = e->out;
    both.len += FINGERPRINT_PROBES_LEN;
    struct slice *texts = arena_array(e->arena, both.len, sizeof(*texts));
    TRY_ALLOC(texts);
    memcpy(texts, e->request->texts, len * sizeof(*texts));
    memcpy(texts + len, fingerprint_probes, sizeof(fingerprint_probes));
    both.texts = texts;
    const uint64_t before = out->tokens;
    seen->at_ns = clock_mono_ns(route->clock);
    TRY(embed_on(route, &both, e->arena, out, why));
    const uint64_t tokens = out->tokens - before;
    const uint64_t of_probes = seen->tokens > 0 && seen->tokens < tokens
                                   ? seen->tokens
                                   : guess_probe_tokens(&both, tokens);
    out->tokens -= of_probes;
    route->probe_tokens += of_probes;
    out->truncated.len = out->truncated.len > 0 ? len : 0;
    remember(route, e->cache, out->vectors + (len * out->dim), seen);
    return SHOAL_OK;
}

/* A call of their own costs little at a worker, and in the background, whose requests are whole
 * batches that nobody waits for. */
static bool takes_probes_along(const struct model_route *route, const struct embed_request *r)
{
    return route->model.provider[0] != '\0' && !r->are_images &&
           r->wait.flow != EMBED_FLOW_BACKGROUND &&
           r->len + FINGERPRINT_PROBES_LEN <= WIRE_TEXTS_MAX;
}

static enum shoal_err attempt_embed(struct model_route *route, void *arg, struct errbuf *why)
{
    const struct embedding *e = arg;
    const struct embed_request *r = e->request;
    const bool is_verbatim = r->body.len > 0;
    const bool is_checked = !is_verbatim && r->fingerprint != NULL && r->fingerprint[0] != '\0';
    struct seen_fingerprint seen = recall(route, e->cache);
    const bool has_probes = is_checked && takes_probes_along(route, r) &&
                            is_check_due(route, &seen, r);
    const uint64_t before = e->out->tokens;
    const enum shoal_err rc = has_probes    ? embed_with_probes(route, e, &seen, why)
                              : is_verbatim ? embed_verbatim(route, r, e->arena, e->out, why)
                                            : embed_on(route, r, e->arena, e->out, why);
    route->usage.input = e->out->tokens - before;
    TRY(rc);
    model_meter_texts(&route->meter, r->len, route->usage.input);
    if (!is_checked) {
        return SHOAL_OK;
    }
    if (!has_probes) {
        seen = recall(route, e->cache); /* The call may have taken long, or told a new dimension. */
        if (is_check_due(route, &seen, r)) {
            TRY(probe_and_remember(route, e->cache, r->wait.flow, &seen, why));
        }
    }
    return compare(route, r, &seen, why);
}

enum shoal_err model_router_embed(struct model_router *router, const struct embed_request *request,
                                  struct arena *arena, struct embed_result *out, struct errbuf *why)
{
    struct embedding e = { request, router->fingerprints, arena, out };
    const struct model_call call = { .wanted = { .kind = MODEL_EMBEDDER, .model = request->model },
                                     .deadline_ns = request->wait.deadline_ns,
                                     .is_reported = request->fingerprint != NULL,
                                     .attempt = attempt_embed,
                                     .arg = &e };
    *out = (struct embed_result){ .tokens = 0 };
    if (request->len == 0 || request->len > WIRE_TEXTS_MAX) {
        return err_set(why, SHOAL_EINVAL, "%zu texts to embed; from 1 to %d at a time",
                       request->len, WIRE_TEXTS_MAX);
    }
    return model_router__run(router, &call, why);
}

struct model_lookup {
    struct fingerprint_cache *cache;
    bool wants_fingerprint;
    uint64_t flow;
    struct seen_fingerprint seen;
    struct served_model *out;
};

/* A name that has said at which provider keeps that, so that the caller's next call goes there. */
static enum shoal_err attempt_find(struct model_route *route, void *arg, struct errbuf *why)
{
    struct model_lookup *l = arg;
    enum shoal_err rc = SHOAL_OK;
    if (route->model.kind == MODEL_EMBEDDER && (route->model.dim == 0 || l->wants_fingerprint)) {
        const uint64_t until_ns = clock_mono_ns(route->clock) + PROBE_WAIT_S * NS_PER_S;
        route->deadline_ns = route->deadline_ns < until_ns ? route->deadline_ns : until_ns;
        rc = probe_and_remember(route, l->cache, l->flow, &l->seen, why);
    }
    *l->out = route->model;
    if (route->is_pinned) {
        (void)snprintf(l->out->name, sizeof(l->out->name), "%s", route->name);
    }
    return rc;
}

enum shoal_err model_router_find(struct model_router *router, enum model_kind kind,
                                 struct slice name, struct served_model *out, struct errbuf *why)
{
    struct model_lookup l = { .cache = router->fingerprints, .out = out };
    const struct model_call call = { .wanted = { .kind = kind, .model = name },
                                     .deadline_ns = UINT64_MAX,
                                     .is_lookup = true,
                                     .is_query = true,
                                     .attempt = attempt_find,
                                     .arg = &l };
    const enum shoal_err rc = model_router__run(router, &call, why);
    if (rc == SHOAL_OK && kind == MODEL_GENERATOR) {
        model_router__add_checks(router, out, 1);
    }
    return rc;
}

enum shoal_err model_router_fingerprint(struct model_router *router, struct slice name,
                                        struct model_wait wait, struct served_model *model,
                                        struct embedder_fingerprint *out, struct errbuf *why)
{
    struct model_lookup l = {
        .cache = router->fingerprints, .wants_fingerprint = true, .flow = wait.flow, .out = model
    };
    const struct model_call call = { .wanted = { .kind = MODEL_EMBEDDER, .model = name },
                                     .deadline_ns = wait.deadline_ns,
                                     .is_lookup = true,
                                     .is_query = true,
                                     .attempt = attempt_find,
                                     .arg = &l };
    model->name[0] = '\0';
    const enum shoal_err rc = model_router__run(router, &call, why);
    *out = l.seen.fingerprint;
    return rc;
}
