/* The generator role: as this whole process, or as a child of a server. */
#include "base/log.h"
#include "base/rand.h"
#include "models/workers/model_ladder.h"
#include "models/workers/model_worker.h"
#include "rag/process/rag_process.h"
#include "rag/process/worker_child.h"
#include "server/front/nng/front_nng.h"
#include "server/process/exposure.h"
#include "slm/gpu.h"
#include "slm/hub/pull.h"
#include "wire/activation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Follows the setting larger-model of a user's folders. Until the model has been fetched, the
 * default one goes on answering. */
static enum shoal_err take_larger_model(struct process *p, const struct ladder_machine *machine,
                                        const char *mode, struct model_advice *advice,
                                        struct errbuf *why)
{
    struct rag_process *r = p->module;
    const bool is_on = strcmp(mode, "on") == 0;
    if (!is_on && strcmp(mode, "ask") != 0) {
        log_warn("SHOAL_LARGER_MODEL must be off, ask or on, and counts as off",
                 LOG_STR("value", mode));
        return SHOAL_OK;
    }
    struct listed_model larger = { .kind = MODEL_GENERATOR, .source = MODEL_LADDER_HIGHEST };
    (void)pull_name(larger.source, larger.name);
    const bool is_listed = store_find(&r->models, MODEL_GENERATOR, slice_from_str(larger.name)) !=
                           NULL;
    bool runs = false;
    const enum shoal_err rc = model_ladder_offer(machine, is_on, &runs, advice, why);
    if (rc != SHOAL_OK || !runs || (!is_on && !is_listed)) {
        return rc;
    }
    *advice = (struct model_advice){ .text = "" };
    if (is_listed) {
        return models_load(NULL, larger.name, &r->models, why);
    }
    if (r->models.len == MODELS_MAX) {
        return err_set(why, SHOAL_EFULL, "larger-model: over %d models", MODELS_MAX);
    }
    r->models.files[r->models.len++] = larger;
    memcpy(r->fit.successor, larger.name, sizeof(larger.name));
    return SHOAL_OK;
}

/* Puts the choice of `--model best` into *model and the list. An operator who has chosen no models
 * may get a hint.
 */
static enum shoal_err choose_generator(struct process *p, const char **model,
                                       struct model_advice *advice, struct errbuf *why)
{
    const struct options *o = p->options;
    struct rag_process *r = p->module;
    const char *dir = config_string(o->config, "models");
    const uint64_t memory_bytes = config_u64(o->config, "model-memory");
    const struct ladder_machine machine = {
        .memory_bytes = memory_bytes > 0 ? memory_bytes : model_fit_budget(),
        .threads = (uint32_t)config_u64(o->config, "model-threads"),
        .has_gpu = gpu_in_use(),
        .clock = p->clock,
    };
    if (*model == NULL && dir == NULL && config_string(o->config, "model-keys") == NULL) {
        const char *mode = getenv("SHOAL_LARGER_MODEL");
        if (mode != NULL && mode[0] != '\0' && strcmp(mode, "off") != 0) {
            return take_larger_model(p, &machine, mode, advice, why);
        }
        model_ladder_hint(&machine, advice);
    }
    if (!models_wants_best(*model)) {
        return SHOAL_OK;
    }
    TRY(model_ladder_choose(&machine, model, advice, why));
    log_info("--model best has chosen", LOG_STR("reason", advice->text));
    return models_load(dir, *model, &r->models, why);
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
    const char *model = config_string(o->config, "model");
    TRY(gpu_choose(config_string(o->config, "gpu"), why));
    TRY(choose_generator(p, &model, &config.advice, why));
    TRY(models_add_embedder(config_string(o->config, "document-embedder"), &r->models, why));
    if (memory_bytes == 0 && !gpu_in_use()) {
        const struct model_fit_config fit = { .budget_bytes = model_fit_budget(),
                                              .is_generator_named = model != NULL,
                                              .memory_of = model_memory_of };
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
