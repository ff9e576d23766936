#include "rag/background/rag_health.h"

#include "base/scope.h"
#include "models/routing/metered.h"
#include "rag/parts.h"
#include "server/directory/problems.h"

#include <string.h>

#define RETRY_WAIT_NS UINT64_C(3000000000)

/* --- status ----------------------------------------------------------------------------------- */

static const struct json_type kind_type = { .schema = "{\"type\":\"string\"}",
                                            .write = model_kind_write };

static bool is_embedder(const void *model)
{
    return ((const struct served_model *)model)->kind == MODEL_EMBEDDER;
}

static bool is_at_provider(const void *model)
{
    return ((const struct served_model *)model)->provider[0] != '\0';
}

static const struct json_key model_keys[] = {
    { JSON_FIELD("name", struct served_model, name), .description = "Its name." },
    { JSON_FIELD_AS("kind", struct served_model, kind, kind_type),
      .description = "What it does, such as `generator` or `embedder`." },
    { JSON_FIELD("context", struct served_model, context),
      .description = "Its context length in tokens; 0 if unknown." },
    { JSON_FIELD("dim", struct served_model, dim), .if_empty = JSON_LEFT_OUT,
      .is_there = is_embedder, .description = "The dimension of an embedder's vectors." },
    { JSON_FIELD("asleep", struct served_model, asleep),
      .description = "It is not in memory, so the next request loads it." },
    { JSON_FIELD("on_demand", struct served_model, is_on_demand), .if_empty = JSON_LEFT_OUT,
      .description = "It is not on the machine, and is downloaded at the first request for it." },
    { JSON_FIELD("fetch", struct served_model, fetch), .if_empty = JSON_LEFT_OUT,
      .description = "The progress of its download, or `failed`." },
    { JSON_FIELD("device", struct served_model, device), .if_empty = JSON_LEFT_OUT,
      .description = "The GPUs that it is on." },
    { JSON_FIELD("provider", struct served_model, provider), .if_empty = JSON_LEFT_OUT,
      .description = "The provider that runs it." },
    { JSON_FIELD("default", struct served_model, is_default), .if_empty = JSON_LEFT_OUT,
      .is_there = is_at_provider,
      .description = "Whether the provider's settings make it the default of its kind." },
    { JSON_FIELD("relayed", struct served_model, is_relayed), .if_empty = JSON_LEFT_OUT,
      .description = "The provider forwards its requests to another host, so it has no zone." },
};
static const struct json_type model_type = { JSON_OBJECT_TYPE(struct served_model, model_keys) };

static const struct json_key provider_keys[] = {
    { JSON_FIELD("name", struct provider_status, name), .description = "Its name." },
    { JSON_FIELD("url", struct provider_status, url), .description = "Its address." },
    { JSON_FIELD("up", struct provider_status, is_up),
      .description = "Whether it listed its models when it was last asked." },
    { JSON_FIELD("gateway", struct provider_status, gateway), .if_empty = JSON_LEFT_OUT,
      .description = "The gateway that relays it, if that is another one." },
    { JSON_FIELD("trouble", struct provider_status, trouble), .if_empty = JSON_LEFT_OUT,
      .description = "Why it is not up, or a remark." },
};
static const struct json_type provider_type = { JSON_OBJECT_TYPE(struct provider_status,
                                                                 provider_keys) };

const struct json_key rag_status_keys[] = {
    { JSON_FIELD_LIST("models", struct rag_status, models, models_len, model_type),
      .description = "The models that are served." },
    { JSON_FIELD_ARRAY("providers", struct rag_status, providers, providers_len, provider_type),
      .description = "The model providers." },
    { JSON_FIELD_LIST("sources", struct rag_status, sources, sources_len, source_status_type),
      .if_empty = JSON_LEFT_OUT, .description = "The sources, each with up to 16 failures." },
};

enum shoal_err rag_get_status(struct call *call, void *status)
{
    struct rag_status *out = status;
    struct model_router *router = model_router_for(gateway_model_router(call->gateway), &call->ctx,
                                                   NULL);
    const size_t models_max = model_router_list_max(router);
    out->models = arena_array(call->arena, models_max, sizeof(*out->models));
    TRY_ALLOC(out->models);
    out->models_len = model_router_list(router, out->models, models_max);
    out->providers_len = provider_registry_statuses(model_router_providers(router), out->providers);
    return sources_list(call, SOURCE_FAILURES_SHARED, &out->sources, &out->sources_len);
}

/* --- problems --------------------------------------------------------------------------------- */

static enum shoal_err check_sources(struct call *call, const struct catalog_map *m)
{
    const uint64_t began_ns = clock_mono_ns(call->ctx.clock);
    size_t len = 0;
    struct catalog_record *const *records = catalog_records_list(m, SOURCE_KIND, &len);
    for (size_t i = 0; i < len && rag_parts(call->gateway)->sources != NULL; i++) {
        struct source_status s;
        char collection[CATALOG_NAME_MAX + 1];
        TRY(sources_status(call, m, records[i], 1, &s));
        (void)slice_put(collection, sizeof(collection), 0, s.collection);
        if (s.warning[0] != '\0') {
            problem_report(call_directory(call), PROBLEM_RULE, collection, s.name.data, "%s",
                           s.warning);
        }
        if (s.state == SOURCE_FAILING || (s.state == SOURCE_WAITING && !s.is_on_demand)) {
            problem_report(call_directory(call), PROBLEM_SOURCE, collection, s.name.data, "%s",
                           s.of.problem[0] != '\0' ? s.of.problem : "no gateway runs it");
        }
    }
    problems_sweep(call_directory(call), PROBLEM_SOURCE, began_ns);
    problems_sweep(call_directory(call), PROBLEM_RULE, began_ns);
    return SHOAL_OK;
}

static void check_providers(struct call *call)
{
    struct directory *d = call_directory(call);
    const uint64_t began_ns = clock_mono_ns(call->ctx.clock);
    struct provider_status list[PROVIDERS_MAX];
    const size_t len = provider_registry_statuses(
        model_router_providers(gateway_model_router(call->gateway)), list);
    for (const struct provider_status *p = list; p < list + len; p++) {
        if (!p->is_up && p->trouble[0] != '\0' && p->gateway[0] == '\0') {
            problem_report(d, PROBLEM_PROVIDER, "", p->name, "%s", p->trouble);
        }
    }
    problems_sweep(d, PROBLEM_PROVIDER, began_ns);
}

static void retry_embedder(struct call *call, const struct query_context *ctx,
                           const struct problem *p)
{
    SCOPED(collection_unref) struct collection *c = NULL;
    struct errbuf why = { 0 };
    struct embed_result result;
    if (gateway_collection_if_awake(call->gateway, slice_from_str(p->collection), &c, &why) !=
            SHOAL_OK ||
        strcmp(c->embedder, p->subject) != 0) {
        problem_clear(call_directory(call), p->kind, p->collection, p->subject);
    } else {
        const struct slice text = SLICE_LIT("health check");
        const struct metered_texts texts = { .collection = c, .list = &text, .len = 1 };
        if (metered_embed(gateway_model_router(call->gateway), ctx, &texts, &result, &why) !=
            SHOAL_OK) { /* Whatever the failure, the next retry waits. */
            problem_report(call_directory(call), p->kind, p->collection, p->subject, "%s",
                           p->cause);
        }
    }
}

static enum shoal_err retry_embedders(struct call *call, uint64_t after_ns)
{
    struct problem_list all;
    const uint64_t now_ns = clock_mono_ns(call->ctx.clock);
    const struct query_context ctx = { .clock = call->ctx.clock,
                                       .deadline_ns = now_ns + RETRY_WAIT_NS,
                                       .arena = call->arena };
    const enum shoal_err rc = problems_list(call_directory(call), call->arena, &all);
    for (size_t i = 0; i < all.len && clock_mono_ns(ctx.clock) < ctx.deadline_ns; i++) {
        const struct problem *p = &all.items[i];
        if (p->kind == PROBLEM_EMBEDDER && p->reported_ns != 0 &&
            p->reported_ns + after_ns < now_ns) {
            retry_embedder(call, &ctx, p);
        }
    }
    return rc;
}

enum shoal_err rag_check_health(struct call *call, const struct catalog_map *m, uint64_t retry_ns)
{
    TRY(retry_ns > 0 ? retry_embedders(call, retry_ns) : SHOAL_OK);
    check_providers(call);
    return check_sources(call, m);
}
