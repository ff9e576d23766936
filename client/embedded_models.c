#include "client/embedded_models.h"

#include "base/disk.h"
#include "base/mem.h"
#include "base/scope.h"
#include "base/sibling.h"
#include "base/thread.h"
#include "models/providers/provider_registry.h"
#include "models/routing/document_embedder.h"
#include "models/workers/models.h"
#include "rag/calibration_file.h"
#include "rag/process/rag_engine.h"
#include "server/process/child.h"
#include "server/process/options.h"
#include "wire/peer_proof.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The generator's registrations, and the caller's questions. */
#define FRONT_THREADS 2
#define FRONT_QUEUE_MAX 64
#define GENERATOR_NAME "generator"

static const struct sibling shoald = { .name = "shoald",
                                       .does = "runs the models",
                                       .variable = "SHOAL_SHOALD" };

struct embedded_models {
    struct rag_engine rag; /* It comes first, as the module's state. */
    struct embedded_models_config config;
    char dir[DISK_PATH_MAX];
    char model_option[DISK_PATH_MAX]; /* empty: none */
    bool has_generator;
    struct peer_secrets secrets; /* by which the engine and its generator know each other */
    struct mutex mutex;          /* held while they start; guards all below */
    struct streams *streams;
    struct front_nng *front;
    struct backend *self;
    struct child *child;
    bool is_running;
};

static enum shoal_err open_front(struct embedded_models *m, struct errbuf *why)
{
    char url[CHILD_URL_MAX];
    child_url(m->dir, "engine.sock", url);
    const struct front_nng_config config = { .transport = m->config.transport,
                                             .url = url,
                                             .threads_len = FRONT_THREADS,
                                             .queue_len_max = FRONT_QUEUE_MAX,
                                             .clock = m->config.clock };
    TRY(backend_claim_nng(why));
    (void)transport_nng_set_secrets(m->config.transport, &m->secrets); /* They never change. */
    TRY(streams_new(m->config.clock, rand_system(), &m->streams, why));
    TRY(front_nng_open(&config, &m->front, why));
    front_nng_serve(m->front, &(struct front_nng_parts){ .engine = m->config.engine,
                                                         .module = m,
                                                         .name = "",
                                                         .url = "",
                                                         .streams = m->streams,
                                                         .routes = m->config.routes });
    return backend_remote_dial(front_nng_url(m->front), NULL, m->config.clock, &m->self, why);
}

static enum shoal_err start_generator(struct embedded_models *m, struct errbuf *why)
{
    char program[DISK_PATH_MAX];
    char url[CHILD_URL_MAX];
    TRY(sibling_find(&shoald, program, sizeof(program), why));
    child_url(m->dir, "generator.sock", url);
    const char *model = m->model_option[0] != '\0' ? m->model_option : NULL;
    const char *const argv[] = {
        program,
        "--roles",
        "generator",
        "--join",
        front_nng_url(m->front),
        "--nng",
        url,
        "--http",
        "off",
        "--name",
        GENERATOR_NAME,
        "--advertise",
        "off",
        "--log-level",
        "warn",
        "--provider=off",
        "--prefetch=none",
        model,
        NULL,
    };
    /* The process would end over a wrong variable, and requests would wait for it in vain. */
    struct options options;
    const enum shoal_err rc = options_read((int)(sizeof(argv) / sizeof(*argv)) - 1 -
                                               (model == NULL),
                                           (char *const *)argv, environ, &options, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, SHOAL_EINVAL, "the SHOALD_ variables keep the models from starting");
    }
    options_release(&options);
    model_router_expect(m->rag.parts.router, GENERATOR_NAME);
    return child_start("generator", program, argv, peer_secrets_bytes(&m->secrets), m->config.clock,
                       &m->child, why);
}

static void stop(struct embedded_models *m)
{
    child_stop(m->child);
    if (m->self != NULL) {
        m->self->ops->close(m->self);
    }
    front_nng_close(m->front);
    streams_free(m->streams);
    m->child = NULL;
    m->self = NULL;
    m->front = NULL;
    m->streams = NULL;
}

/* Once; what failed is tried again by the next request. */
static enum shoal_err start(void *arg, struct errbuf *why)
{
    struct embedded_models *m = arg;
    enum shoal_err rc = SHOAL_OK;
    mutex_lock(&m->mutex);
    if (!m->is_running) {
        rc = open_front(m, why);
        rc = rc == SHOAL_OK && m->has_generator ? start_generator(m, why) : rc;
        m->is_running = rc == SHOAL_OK;
        if (!m->is_running) {
            stop(m);
        }
    }
    mutex_unlock(&m->mutex);
    return rc;
}

static bool is_off_by_environment(void)
{
    return slice_is(slice_from_str(getenv("SHOALD_MODELS")), "off") &&
           getenv("SHOALD_MODEL") == NULL;
}

/* The process would end over a wrong name, and requests would wait for it in vain. */
static enum shoal_err name_generator(struct embedded_models *m, const char *name,
                                     struct errbuf *why)
{
    if (!m->has_generator) {
        return err_set(why, SHOAL_EINVAL, "a language model is named, but local models are off");
    }
    SCOPED(mem_free) struct models *list = mem_calloc(1, sizeof(*list));
    TRY_ALLOC(list);
    (void)snprintf(m->model_option, sizeof(m->model_option), "--model=%s", name);
    return models_load(getenv("SHOALD_MODELS"), name, list, why);
}

enum shoal_err embedded_models_new(struct peers *peers, const struct clock *clock,
                                   struct metrics *metrics, struct embedded_models **out)
{
    struct embedded_models *m = *out = mem_calloc(1, sizeof(*m));
    TRY_ALLOC(m);
    mutex_init(&m->mutex);
    peer_secrets_draw(&m->secrets);
    return rag_engine_open(&m->rag, peers, clock, metrics);
}

enum shoal_err embedded_models_start(struct embedded_models *m,
                                     const struct embedded_models_config *config,
                                     struct errbuf *why)
{
    m->config = *config;
    (void)snprintf(m->dir, sizeof(m->dir), "%s", config->dir);
    const struct shoal_options given = *config->options;
    m->has_generator = !given.no_local_models && !is_off_by_environment();
    if (given.model != NULL) {
        TRY(name_generator(m, given.model, why));
    }
    if (m->has_generator) {
        model_router_on_need(m->rag.parts.router, start, m);
    }
    TRY(calibration_load(getenv("SHOALD_MODELS"), why));
    document_embedder_set(m->rag.parts.router, getenv("SHOALD_DOCUMENT_EMBEDDER"));
    TRY(provider_registry_add(model_router_providers(m->rag.parts.router),
                              given.providers != NULL ? given.providers : getenv("SHOALD_PROVIDER"),
                              why));
    return rag_engine_start(&m->rag, config->engine);
}

enum shoal_err embedded_models_backend(struct embedded_models *m, struct backend **out,
                                       struct errbuf *why)
{
    const enum shoal_err rc = start(m, why);
    *out = rc == SHOAL_OK ? m->self : NULL;
    return rc;
}

void embedded_models_stop(struct embedded_models *m)
{
    if (m != NULL) {
        rag_engine_stop(&m->rag);
    }
}

void embedded_models_end_generator(struct embedded_models *m)
{
    if (m != NULL) {
        stop(m);
    }
}

void embedded_models_free(struct embedded_models *m)
{
    if (m == NULL) {
        return;
    }
    rag_engine_close(&m->rag);
    stop(m); /* A job may have started it again. */
    mutex_release(&m->mutex);
    mem_free(m);
}
