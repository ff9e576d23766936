/* The generator role: as this whole process, or as a child of a server. */
#include "base/log.h"
#include "base/rand.h"
#include "models/best_embedder.h"
#include "models/default_writer.h"
#include "models/embedder_names.h"
#include "models/workers/model_worker.h"
#include "rag/process/rag_process.h"
#include "rag/process/worker_child.h"
#include "server/front/nng/front_nng.h"
#include "server/process/exposure.h"
#include "slm/gpu.h"
#include "wire/activation.h"

#include <stdio.h>
#include <string.h>

/* An operator who has chosen the models or their signers gets no other. */
static bool wants_default_writer(const struct config *c)
{
    const uint64_t given_bytes = config_u64(c, "model-memory");
    return strcmp(config_string(c, "writer"), "on") == 0 && config_string(c, "model") == NULL &&
           config_string(c, "models") == NULL && config_string(c, "model-keys") == NULL &&
           (given_bytes > 0 ? given_bytes : model_fit_budget()) >= DEFAULT_WRITER_MEMORY_MIN;
}

static bool names_large_embedder(const struct config *c)
{
    const char *name = best_embedder_resolve(config_string(c, "document-embedder"));
    return slice_is(slice_from_str(name), LARGE_EMBEDDER);
}

enum shoal_err process_open_generator(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    struct rag_process *r = p->module;
    const char *dir = config_string(o->config, "models");
    const uint64_t memory_bytes = config_u64(o->config, "model-memory");
    char store[DISK_PATH_MAX];
    const bool follows = (dir == NULL || strcmp(dir, "off") != 0) &&
                         store_own_dir(store, NULL) == SHOAL_OK;
    snprintf(p->name, sizeof(p->name), "%s", o->name == NULL ? "generator" : o->name);
    struct model_worker_config config = {
        .transport = p->transport,
        .url = o->nng,
        .advertise = o->advertise,
        .join = o->join,
        .has_authenticated_links = exposure_has_authenticated_links(o),
        .name = p->name,
        .models = &r->models,
        .keys = &r->model_keys,
        .fit = &r->fit,
        .store = follows ? store : NULL,
        .threads = (uint32_t)config_u64(o->config, "model-threads"),
        .idle_ms = config_u64(o->config, "model-idle"),
        .labels = config_string(o->config, "labels"),
        .memory_bytes = memory_bytes,
        .generator = { .sequences_max = (uint32_t)config_u64(o->config, "model-slots"),
                       .context_tokens = (uint32_t)config_u64(o->config, "model-context"),
                       .draft_tokens = (uint32_t)config_u64(o->config, "model-draft"),
                       .cache_bytes = config_u64(o->config, "prompt-cache") },
        .clock = p->clock,
        .rand = rand_system(),
    };
    const bool has_writer = wants_default_writer(o->config);
    TRY(gpu_choose(config_string(o->config, "gpu"), why));
    TRY(has_writer ? models_add_writer(&r->models, why) : SHOAL_OK);
    if (strcmp(config_string(o->config, "writer"), "off") == 0 &&
        config_string(o->config, "model") == NULL) {
        model_fit_exclude(DEFAULT_WRITER_NAME, &r->models, &r->fit);
    }
    TRY(models_add_embedder(config_string(o->config, "document-embedder"), &r->models, why));
    TRY(models_set_prefetch(config_string(o->config, "prefetch"), &r->models, why));
    if (memory_bytes == 0 && !gpu_in_use()) {
        const struct model_fit_config fit = {
            .budget_bytes = model_fit_budget(),
            .is_generator_named = config_string(o->config, "model") != NULL,
            .of_missing_generator = has_writer ? DEFAULT_WRITER_MEMORY : (struct model_memory){ 0 },
            .is_large_embedder_named = names_large_embedder(o->config),
            .memory_of = model_memory_of
        };
        model_fit_choose(&fit, &r->models, &config.generator, &r->fit);
    }
    TRY(model_worker_open(&config, &r->worker, why));
    p->worker_url = model_worker_url(r->worker);
    return SHOAL_OK;
}

enum shoal_err process_start_generator(struct process *p, const char *program, struct errbuf *why)
{
    const struct options *o = p->options;
    struct rag_process *r = p->module;
    char name[MODEL_ROUTER_NAME_MAX + 1];
    if ((o->roles & MODEL_WORKER) == 0) {
        return SHOAL_OK;
    }
    if (r->models.len == 0) {
        log_info(rag_options_providers(o) != NULL
                     ? "no models found: only providers embed and generate here"
                     : "no models found: no texts are embedded or generated here");
        return SHOAL_OK;
    }
    snprintf(name, sizeof(name), "%.100s-generator", p->name);
    struct worker_child_config config = {
        .options = o,
        .program = program,
        .name = name,
        /* Over TLS by the name that the certificate has. */
        .join = o->tls_ca != NULL && o->advertise != NULL ? o->advertise : front_nng_url(p->front),
        .secrets = &p->secrets,
        .clock = p->clock,
    };
    /* At the lent socket the child's connection would count as a client's, for ever. */
    if (activation_socket(p->activation, ACTIVATION_NNG) != NULL && o->exit_after_ms > 0) {
        char url[CHILD_URL_MAX];
        child_url(o->data, "gateway.sock", url);
        TRY(front_nng_listen_also(p->front, url, &config.join, why));
    }
    model_router_expect(r->engine.parts.router, name);
    return worker_child_start(&config, &p->child, why);
}
