#include "rag/process/rag_process.h"

#include "base/log.h"
#include "base/mem.h"
#include "extract/extract.h"
#include "models/providers/provider_registry.h"
#include "models/routing/document_embedder.h"
#include "models/routing/model_discovery.h"
#include "models/workers/model_worker.h"
#include "rag/background/sources.h"
#include "rag/calibration_file.h"
#include "rag/source/source_roots.h"
#include "rag/tables/sql_sandbox.h"
#include "server/process/supervisor.h"
#include "slm/hub/pull.h"

/* SQL queries that are running at the stop get so long to finish. */
#define SQL_GRACE_NS UINT64_C(1000000000)

static enum shoal_err list_models(const struct options *o, struct rag_process *r,
                                  struct errbuf *why)
{
    const char *keys = config_string(o->config, "model-keys");
    const char *dir = config_string(o->config, "models");
    const char *model = config_string(o->config, "model");
    TRY_PREFIX(keys == NULL ? SHOAL_OK : trusted_keys_read(keys, &r->model_keys, why), why,
               "--model-keys");
    const char *writer = config_string(o->config, "writer");
    if (strcmp(writer, "on") != 0 && strcmp(writer, "off") != 0) {
        return err_set(why, SHOAL_EINVAL, "--writer: must be on or off");
    }
    TRY(models_set_prefetch(config_string(o->config, "prefetch"), &r->models, why)); /* a check */
    TRY(calibration_load(dir, why));
    const enum shoal_err rc = (o->roles & MODEL_WORKER) != 0
                                  ? models_load(dir, model, &r->models, why)
                                  : SHOAL_OK;
    return rc == SHOAL_ENOTFOUND && model != NULL && rag_options_providers(o) != NULL
               ? err_set(why, rc, "%s; for a provider's model give --provider URL,generator=NAME",
                         err_why(why, rc))
               : rc;
}

static enum shoal_err set_up_router(const struct options *o, struct rag_process *r,
                                    struct errbuf *why)
{
    const struct config *c = o->config;
    struct model_router *router = r->engine.parts.router;
    const char *embedder = config_string(c, "document-embedder");
    /* No worker joins the process of a user's folders, so it has only what it starts with. */
    if (supervisor_has_users_lock() && rag_options_providers(o) == NULL &&
        store_find(&r->models, MODEL_EMBEDDER, SLICE_LIT("")) == NULL) {
        document_embedder_set_absent(router,
                                     config_string(c, "models") != NULL
                                         ? "SHOALD_MODELS names no embedding model"
                                         : "no embedding model is installed; `make` or the package "
                                           "shoal-models adds one, then run `shoal folders stop`");
        /* The worker that comes later would leave the large embedder out. */
        if (embedder == NULL && model_fit_budget() < LARGE_EMBEDDER_MEMORY_MIN) {
            embedder = FAST_EMBEDDER_WORD;
        }
    }
    document_embedder_set(router, embedder);
    const struct model_scheduling scheduling = { config_string(c, "scheduler"),
                                                 config_string(c, "pin"),
                                                 config_u64(c, "worker-wait"), &r->model_keys };
    TRY(model_router_schedule(router, &scheduling, why));
    TRY_PREFIX(provider_registry_add(model_router_providers(router), rag_options_providers(o), why),
               why, "--provider");
    return SHOAL_OK;
}

enum shoal_err rag_process_open(struct process *p, struct errbuf *why)
{
    struct rag_process *r = p->module = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    sql_sandbox_count_memory();
    TRY(list_models(p->options, r, why));
    if (p->options->roles == MODEL_WORKER) {
        return process_open_generator(p, why);
    }
    TRY(rag_engine_open(&r->engine, p->peers, p->clock, p->metrics));
    return set_up_router(p->options, r, why);
}

/* The registry is among the parts before any job looks there. */
static enum shoal_err open_documents(struct process *p, struct rag_process *r, struct errbuf *why)
{
    const struct options *o = p->options;
    struct rag_parts *parts = &r->engine.parts;
    struct errbuf missing = { 0 };
    if (extract_check(&missing) != SHOAL_OK) {
        log_warn("no documents can be stored", LOG_ERR(SHOAL_EUNAVAILABLE, &missing));
    }
    parts->source_roots = config_string(o->config, "source-roots");
    parts->retention = &r->retention;
    r->retention.gateway = engine_gateway(p->engine);
    r->retention.keep_s[RETAINED_FILE] = config_u64(o->config, "keep-uploads") / 1000;
    r->retention.keep_s[RETAINED_RESPONSE] = config_u64(o->config, "keep-responses") / 1000;
    r->retention.bytes_max = config_u64(o->config, "keep-bytes");
    parts->converters = &r->converters;
    parts->conversions = &r->conversions;
    TRY_PREFIX(converters_init(&r->converters, config_string(o->config, "converter"), o->data, why),
               why, "--converter");
    TRY(source_roots_check(parts->source_roots, why));
    return sources_new(o->data, o->erase_within_ms, &parts->sources);
}

enum shoal_err rag_process_start(struct process *p, struct errbuf *why)
{
    struct rag_process *r = p->module;
    struct model_router *router = r->engine.parts.router;
    model_router_set_costs(router, p->costs);
    TRY(p->service == NULL ? SHOAL_OK : open_documents(p, r, why));
    r->engine.backups = p->backups;
    TRY(rag_engine_start(&r->engine, p->engine));
    TRY(model_discovery_new(router, engine_directory(p->engine), p->peers, &r->finder, why));
    if (p->service == NULL) {
        return SHOAL_OK;
    }
    TRY(conversion_job_start(&r->conversions, p->service, why));
    TRY(retention_start(&r->retention, why));
    return sources_start(r->engine.parts.sources, p->service, why);
}

static bool fetches_model(struct model_router *router)
{
    const size_t max = model_router_list_max(router);
    struct served_model *models = mem_array(max + 1, sizeof(*models));
    if (models == NULL) {
        return true;
    }
    bool fetches = false;
    for (size_t i = model_router_list(router, models, max); i > 0 && !fetches; i--) {
        const char *state = models[i - 1].fetch;
        fetches = state[0] != '\0' && strcmp(state, PULL_GIVEN_UP) != 0;
    }
    mem_free(models);
    return fetches;
}

bool rag_process_is_busy(struct process *p)
{
    const struct rag_parts *parts = p->module;
    return sources_are_busy(parts->sources) || fetches_model(parts->router);
}

void rag_process_stop(struct process *p)
{
    struct rag_process *r = p->module;
    r->converters.is_stopping = true;
    sql_sandbox_stop_all(clock_mono_ns(p->clock) + SQL_GRACE_NS);
    sources_stop(r->engine.parts.sources);
    rag_engine_stop(&r->engine);
}

void rag_process_close(struct process *p)
{
    struct rag_process *r = p->module;
    sources_free(r->engine.parts.sources);
    conversion_job_stop(&r->conversions);
    retention_stop(&r->retention);
    model_discovery_free(r->finder);
    model_worker_close(r->worker);
    rag_engine_close(&r->engine);
    mem_free(r);
}
