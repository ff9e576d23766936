#include "rag/ingest/standby.h"

#include "models/routing/model_router.h"
#include "rag/parts.h"
#include "rag/retrieve/passages.h"
#include "server/catalog/refusals.h"
#include "server/documents/payload.h"
#include "server/gateway/gateway_config.h"
#include "shard/filter/filter_term.h"

#include <inttypes.h>

#define ACTIVE WHERE_HAS_VECTOR("")
#define STANDBY WHERE_HAS_VECTOR(SPACE_STANDBY)
#define BOTH WHERE_ALL(ACTIVE, STANDBY)
#define NO_TEXT WHERE_ANY(WHERE_EMPTY(PAYLOAD_TEXT), WHERE_IS(PAYLOAD_TEXT, SLICE_LIT("")))
/* These two mean the same points before and after a switch. */
#define ONLY_ONE WHERE_ALL(WHERE_ANY(ACTIVE, STANDBY), WHERE_NONE(BOTH))
#define MISSING WHERE_ALL(ONLY_ONE, WHERE_NONE(NO_TEXT))
#define ONLY_ACTIVE WHERE_ALL(ACTIVE, WHERE_NONE(STANDBY))

/* --- reading ---------------------------------------------------------------------------------- */

enum shoal_err standby_filter_missing(struct arena *arena, const struct filter **out)
{
    return filter_build(MISSING, arena, out);
}

static enum shoal_err count(const struct collection *c, const struct query_context *ctx,
                            struct filter_term term, uint64_t *out, struct errbuf *why)
{
    const struct filter *filter = NULL;
    struct query_context latest = *ctx;
    latest.latest = true;
    TRY(filter_build(term, ctx->arena, &filter));
    return query_count(c, &latest, filter, out, why);
}

static enum shoal_err read_settings(struct gateway *g, struct slice name, struct arena *arena,
                                    struct collection_settings *out, struct errbuf *why)
{
    struct catalog_map *m = gateway_map(g);
    const struct catalog_collection *c = catalog_map_resolve(m, name);
    *out = (struct collection_settings){ .standby = NULL };
    const enum shoal_err rc = c == NULL
                                  ? refuse_no_collection(why, name)
                                  : settings_parse(slice_from_str(c->settings), arena, out, why);
    catalog_map_unref(m);
    return rc;
}

static struct named_vector *find_vector(const struct collection_settings *s, const char *name)
{
    for (size_t i = 0; i < s->vectors.len; i++) {
        if (slice_is(s->vectors.list[i].name, name)) {
            return &s->vectors.list[i];
        }
    }
    return NULL;
}

static uint32_t dim_of(const struct collection_settings *s, const char *name)
{
    const struct named_vector *vector = find_vector(s, name);
    return vector == NULL ? 0 : (uint32_t)vector->settings->dim;
}

static enum shoal_err count_progress(const struct collection *c, const struct query_context *ctx,
                                     struct standby_status *out, struct errbuf *why)
{
    TRY(count(c, ctx, BOTH, &out->done, why));
    TRY(count(c, ctx, WHERE_ALL(ONLY_ONE, NO_TEXT), &out->without_text, why));
    return count(c, ctx, MISSING, &out->missing, why);
}

/* Fails unless the embedder answers, and is still the model that made the collection's vectors. */
static enum shoal_err probe_embedder(struct gateway *g, const struct collection *c,
                                     const struct query_context *ctx, struct slice name,
                                     const struct embedder_settings *config, struct errbuf *why)
{
    struct served_model model;
    struct embedder_fingerprint found;
    char expected[FINGERPRINT_TEXT_LEN + 1] = "";
    const struct model_wait wait = { ctx->deadline_ns, ctx->flow };
    TRY_PREFIX(model_router_fingerprint(model_router_for(gateway_model_router(g), ctx, c), name,
                                        wait, &model, &found, why),
               why, "the embedder %.*s does not answer", (int)name.len, name.data);
    if (config != NULL) {
        (void)slice_put(expected, sizeof(expected), 0, config->fingerprint);
    }
    if (expected[0] != '\0' &&
        fingerprint_similarity(expected, found.text) < FINGERPRINT_SIMILARITY_MIN) {
        return err_set(why, SHOAL_EEXISTS,
                       "the embedder %s is no longer the model that made the collection's vectors",
                       model.name);
    }
    return SHOAL_OK;
}

/* The background reports problems only while it has points to embed, but documents still need both
 * embedders after that. */
static enum shoal_err find_problem(struct gateway *g, const struct collection *c,
                                   const struct query_context *ctx,
                                   const struct collection_settings *s, struct slice *out)
{
    struct errbuf *why = arena_alloc(ctx->arena, sizeof(*why));
    if (why == NULL) {
        return SHOAL_ENOMEM;
    }
    err_clear(why);
    enum shoal_err rc = probe_embedder(g, c, ctx, s->embedder, s->embedder_config, why);
    if (rc == SHOAL_OK) {
        rc = probe_embedder(g, c, ctx, s->standby->embedder, s->standby->config, why);
    }
    *out = slice_from_str(rc == SHOAL_OK ? "" : err_why(why, rc));
    return SHOAL_OK;
}

enum shoal_err standby_status(struct gateway *g, struct slice name, const struct query_context *ctx,
                              struct standby_status *out, struct errbuf *why)
{
    struct collection_settings s;
    SCOPED(collection_unref) struct collection *c = NULL;
    TRY(read_settings(g, name, ctx->arena, &s, why));
    *out = (struct standby_status){ .embedder = s.embedder, .dim = dim_of(&s, "") };
    if (s.standby == NULL && s.backlog_key.len == 0) {
        return SHOAL_OK;
    }
    TRY(gateway_collection(g, name, &c, why));
    TRY(backlog_status(g, c, ctx, &out->backlog));
    if (s.standby == NULL) {
        return SHOAL_OK;
    }
    out->problem = s.standby->problem;
    TRY(count_progress(c, ctx, out, why));
    if (out->missing == 0) {
        TRY(find_problem(g, c, ctx, &s, &out->problem));
    }
    out->standby = s.standby->embedder;
    out->standby_dim = dim_of(&s, SPACE_STANDBY);
    out->truncated = s.standby->truncated;
    out->state = out->missing > 0 ? STANDBY_FILLING : STANDBY_READY;
    out->state = s.standby->is_former ? STANDBY_SWITCHED : out->state;
    return SHOAL_OK;
}

enum shoal_err standby_choose(const struct collection *c, const struct query_context *ctx,
                              struct slice embedder, const struct collection **out,
                              struct errbuf *why)
{
    struct collection *view = arena_array(ctx->arena, 1, sizeof(*view));
    uint64_t lacking = 0;
    TRY_ALLOC(view);
    const bool has_standby = collection_view_standby(c, view);
    const bool is_active = slice_is(embedder, c->embedder);
    const bool is_standby = has_standby &&
                            (slice_is(embedder, view->embedder) || slice_is(embedder, "standby"));
    if (is_active && is_standby) {
        return err_set(why, SHOAL_EINVAL,
                       "embedder: both embedders of the collection are %s; name none, or "
                       "\"standby\"",
                       c->embedder);
    }
    if (!is_active && !is_standby && slice_is(embedder, "none") && c->embedder[0] != '\0') {
        (void)err_set(why, SHOAL_EINVAL,
                      "embedder: the request is for a collection of words alone, but this one has "
                      "the embedder %s; name that, or give the weight 0 to `vectors`",
                      c->embedder);
        return err_because(why, ERR_CAUSE_EMBEDDER, SHOAL_EINVAL);
    }
    if (!is_active && !is_standby) {
        (void)err_set(why, SHOAL_EINVAL,
                      "embedder: the collection has no vectors of %.*s; its embedder is %s, and "
                      "its standby is %s",
                      (int)embedder.len, embedder.data,
                      c->embedder[0] != '\0' ? c->embedder : "none",
                      has_standby ? view->embedder : "none");
        return err_because(why, ERR_CAUSE_EMBEDDER, SHOAL_EINVAL);
    }
    TRY(is_active ? SHOAL_OK
                  : count(c, ctx, WHERE_ALL(ONLY_ACTIVE, WHERE_NONE(NO_TEXT)), &lacking, why));
    if (lacking > 0) {
        return err_set(why, SHOAL_EEXISTS,
                       "embedder: %" PRIu64 " passage%s no vector of %s yet; `shoal embedder wait` "
                       "waits for them",
                       lacking, lacking == 1 ? " has" : "s have", view->embedder);
    }
    *out = is_active ? c : view;
    return SHOAL_OK;
}

/* --- changes of the settings ------------------------------------------------------------------ */

/* Has the record printed with the members that it has now. */
static enum shoal_err list_members(struct standby_settings *s, struct arena *arena)
{
    static const size_t members[] = { offsetof(struct standby_settings, embedder),
                                      offsetof(struct standby_settings, is_former),
                                      offsetof(struct standby_settings, truncated),
                                      offsetof(struct standby_settings, problem),
                                      offsetof(struct standby_settings, config) };
    const size_t len = sizeof(members) / sizeof(members[0]) - (s->config == NULL);
    s->given = (struct json_record){ .len = 0 };
    for (size_t i = 0; i < len; i++) {
        TRY(json_record_add(s, members[i], arena));
    }
    return SHOAL_OK;
}

struct standby_start {
    struct served_model model;
    struct embedder_fingerprint fingerprint;
    struct collection_settings prepared; /* only its embedder_config is set */
};

static bool is_same_embedder(struct slice name, const struct embedder_settings *config,
                             const struct standby_start *start)
{
    const struct embedder_settings *wanted = start->prepared.embedder_config;
    char fingerprint[FINGERPRINT_TEXT_LEN + 1];
    if (config == NULL || !slice_is(name, start->model.name)) {
        return false;
    }
    (void)slice_put(fingerprint, sizeof(fingerprint), 0, config->fingerprint);
    return slice_equal(config->query_prefix, wanted->query_prefix) &&
           slice_equal(config->passage_prefix, wanted->passage_prefix) &&
           fingerprint_similarity(fingerprint, start->fingerprint.text) >=
               FINGERPRINT_SIMILARITY_MIN;
}

/* The new vectors get the settings of the present ones, and their own dimension. */
static enum shoal_err add_standby(void *arg, struct collection_settings *s, struct arena *arena,
                                  struct errbuf *why)
{
    const struct standby_start *start = arg;
    const struct named_vector *active = find_vector(s, "");
    if (s->standby != NULL && !s->standby->is_former &&
        is_same_embedder(s->standby->embedder, s->standby->config, start)) {
        return SHOAL_OK;
    }
    if (active == NULL || find_vector(s, SPACE_STANDBY) != NULL) {
        return err_set(why, SHOAL_EEXISTS,
                       "another change of the embedder is under way; finish or cancel it first");
    }
    if (is_same_embedder(s->embedder, s->embedder_config, start)) {
        return err_set(why, SHOAL_EEXISTS, "the collection has the embedder %s already",
                       start->model.name);
    }
    const struct named_vector vector = { .name = SLICE_LIT(SPACE_STANDBY),
                                         .settings = arena_alloc(arena, sizeof(*vector.settings)) };
    s->standby = arena_alloc(arena, sizeof(*s->standby));
    if (vector.settings == NULL || s->standby == NULL) {
        return SHOAL_ENOMEM;
    }
    *vector.settings = *active->settings;
    vector.settings->dim = start->model.dim;
    *s->standby = (struct standby_settings){ .embedder = slice_from_str(start->model.name),
                                             .config = start->prepared.embedder_config,
                                             .problem = SLICE_LIT("") };
    if (list_members(s->standby, arena) != SHOAL_OK ||
        json_record_add(s, offsetof(struct collection_settings, standby), arena) != SHOAL_OK) {
        return SHOAL_ENOMEM;
    }
    return settings_add_vector(s, false, &vector, arena);
}

struct standby_swap {
    bool makes_former;   /* It is a switch, and no rollback. */
    const char *checked; /* the embedder whose vectors were counted */
};

static enum shoal_err swap_embedders(void *arg, struct collection_settings *s, struct arena *arena,
                                     struct errbuf *why)
{
    const struct standby_swap *swap = arg;
    struct named_vector *active = find_vector(s, "");
    struct named_vector *standby = find_vector(s, SPACE_STANDBY);
    if (s->standby != NULL && s->standby->is_former == swap->makes_former) {
        return SHOAL_OK;
    }
    if (s->standby == NULL || active == NULL || standby == NULL ||
        !slice_is(s->standby->embedder, swap->checked)) {
        return err_set(why, SHOAL_EEXISTS, "the collection's embedders were changed meanwhile");
    }
    struct vector_settings *settings = active->settings;
    active->settings = standby->settings;
    standby->settings = settings;
    const struct standby_settings next = *s->standby;
    s->standby->embedder = s->embedder;
    s->standby->config = s->embedder_config;
    s->standby->is_former = swap->makes_former;
    const enum shoal_err rc = list_members(s->standby, arena);
    return rc == SHOAL_OK ? settings_set_embedder(s, next.embedder, next.config, arena) : rc;
}

static enum shoal_err drop_standby(void *arg, struct collection_settings *s, struct arena *arena,
                                   struct errbuf *why)
{
    const bool finishes = *(const bool *)arg;
    (void)arena;
    if (s->standby != NULL && s->standby->is_former != finishes) {
        return err_set(why, SHOAL_EEXISTS, "%s",
                       finishes ? "the collection is not switched yet; switch it, or cancel"
                                : "the collection is switched; roll it back first, or finish");
    }
    settings_drop_standby(s);
    return SHOAL_OK;
}

static enum shoal_err add_report(void *arg, struct collection_settings *s, struct arena *arena,
                                 struct errbuf *why)
{
    const struct standby_settings *report = arg;
    (void)why;
    if (s->standby == NULL) {
        return SHOAL_OK;
    }
    s->standby->truncated += report->truncated;
    s->standby->problem = report->problem;
    return list_members(s->standby, arena);
}

enum shoal_err standby_report(struct gateway *g, struct slice name, const struct query_context *ctx,
                              uint64_t truncated, const char *problem, struct errbuf *why)
{
    struct collection_settings s;
    struct standby_settings report = { .truncated = truncated, .problem = slice_from_str(problem) };
    TRY(read_settings(g, name, ctx->arena, &s, why));
    if (s.standby == NULL || (truncated == 0 && slice_equal(s.standby->problem, report.problem))) {
        return SHOAL_OK;
    }
    return gateway_change_collection(g, name, add_report, &report, ctx->deadline_ns, why);
}

/* --- steps ------------------------------------------------------------------------------------ */

static enum shoal_err set_texts(const struct standby_request *request, struct standby_start *start,
                                struct arena *arena)
{
    struct embedder_prefixes *own = &start->model.prefixes;
    embedder_prefixes_default(start->model.name, own);
    const struct {
        size_t at;
        struct slice given;
        const char *otherwise;
    } texts[] = {
        { offsetof(struct embedder_settings, query_prefix), request->query_prefix, own->query },
        { offsetof(struct embedder_settings, passage_prefix), request->passage_prefix,
          own->passage },
        { offsetof(struct embedder_settings, fingerprint), { NULL, 0 }, start->fingerprint.text },
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const struct slice text = texts[i].given.data != NULL ? texts[i].given
                                                              : slice_from_str(texts[i].otherwise);
        TRY(settings_default_embedder_text(&start->prepared, texts[i].at, text, arena));
    }
    return SHOAL_OK;
}

static bool is_prefix(struct slice text)
{
    return text.len == 0 ||
           (text.len <= SETTINGS_EMBEDDER_TEXT_MAX && memchr(text.data, '\0', text.len) == NULL);
}

/* A shard that has not heard of the new space would count the vectors of the last change as its
 * progress. */
static enum shoal_err tell_shards_of_start(struct gateway *g, struct slice name,
                                           const struct query_context *ctx, struct errbuf *why)
{
    struct collection *changed = NULL;
    struct query_written written;
    TRY(gateway_collection(g, name, &changed, why));
    const enum shoal_err rc = query_write_schema(changed, ctx, NULL, SHARD_VISIBLE, &written, why);
    collection_unref(changed);
    return rc == SHOAL_OK
               ? rc
               : err_prefix(why, rc, "the change has begun, but not all shards know of it yet");
}

static enum shoal_err start_change(struct gateway *g, const struct collection *c,
                                   const struct query_context *ctx,
                                   const struct standby_request *request, struct errbuf *why)
{
    struct standby_start start = { .prepared.standby = NULL };
    uint32_t space = 0;
    if (request->model.len == 0) {
        return err_set(why, SHOAL_EINVAL, "model: must be the name of an embedder");
    }
    if (!is_prefix(request->query_prefix) || !is_prefix(request->passage_prefix)) {
        return err_set(why, SHOAL_EINVAL, "a prefix must be a text of up to %d bytes",
                       SETTINGS_EMBEDDER_TEXT_MAX);
    }
    if (c->embedder[0] == '\0') {
        return err_set(why, SHOAL_EINVAL,
                       "the collection names no embedder, so its vectors may be anybody's");
    }
    if (collection_lacks_model(c) || embedder_kind_of(request->model) != EMBEDDER_OF_SERVER) {
        return err_set(why, SHOAL_EINVAL,
                       "the embedder cannot change from %s to %.*s, since both must be models of "
                       "the server; store the documents in a new collection, and move an alias",
                       c->embedder, json_quote_len(request->model), request->model.data);
    }
    TRY(passages_space(c, &space, why));
    struct model_router *router = model_router_for(gateway_model_router(g), ctx, c);
    const struct model_wait wait = { ctx->deadline_ns, ctx->flow };
    TRY(model_router_fingerprint(router, request->model, wait, &start.model, &start.fingerprint,
                                 why));
    TRY(set_texts(request, &start, ctx->arena));
    const struct slice name = slice_from_str(c->name);
    TRY(gateway_change_collection(g, name, add_standby, &start, ctx->deadline_ns, why));
    return tell_shards_of_start(g, name, ctx, why);
}

static enum shoal_err check_filled(const struct collection *c, const struct query_context *ctx,
                                   struct errbuf *why)
{
    uint64_t lacking = 0;
    struct query_written written;
    /* After this write, every shard refuses documents that have only one vector. */
    TRY(query_write_schema(c, ctx, NULL, SHARD_VISIBLE, &written, why));
    TRY(count(c, ctx, ONLY_ACTIVE, &lacking, why));
    return lacking == 0
               ? SHOAL_OK
               : err_set(why, SHOAL_EEXISTS,
                         "searches would miss %" PRIu64 " point%s without a vector of %s; `shoal "
                         "embedder status` tells whether to wait, and --force goes on without them",
                         lacking, lacking == 1 ? "" : "s", c->standby.embedder);
}

static enum shoal_err switch_over(struct gateway *g, const struct collection *c,
                                  const struct query_context *ctx,
                                  const struct standby_request *request, struct errbuf *why)
{
    struct collection_settings s;
    struct standby_swap swap = { request->action == STANDBY_SWITCH, c->standby.embedder };
    const struct slice name = slice_from_str(c->name);
    TRY(read_settings(g, name, ctx->arena, &s, why));
    if (s.standby == NULL) {
        return err_set(why, SHOAL_EEXISTS,
                       "the collection has one embedder; `shoal embedder start` begins a change");
    }
    if (s.standby->is_former != swap.makes_former) {
        TRY(probe_embedder(g, c, ctx, s.standby->embedder, s.standby->config, why));
        TRY(request->force ? SHOAL_OK : check_filled(c, ctx, why));
    }
    return gateway_change_collection(g, name, swap_embedders, &swap, ctx->deadline_ns, why);
}

enum shoal_err standby_change(struct gateway *g, const struct collection *c,
                              const struct query_context *ctx,
                              const struct standby_request *request, struct errbuf *why)
{
    bool finishes = request->action == STANDBY_FINISH;
    switch (request->action) {
    case STANDBY_START: return start_change(g, c, ctx, request, why);
    case STANDBY_SWITCH:
    case STANDBY_ROLLBACK: return switch_over(g, c, ctx, request, why);
    default:
        return gateway_change_collection(g, slice_from_str(c->name), drop_standby, &finishes,
                                         ctx->deadline_ns, why);
    }
}
