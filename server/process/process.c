/* What a process is made of, in the order in which it opens; it closes the other way round:
 *
 *     transport, peers, generators, limiter, streams, metrics      parts that the others stand on
 *     front (listening)                     its address is what a node tells the catalog
 *     engine                                data, catalog, gateway
 *     finder                                models of other gateways
 *     lease_client                               limits that gateways keep together
 *     backups                               of its collections, elsewhere
 *     rest                                  the HTTP API, over any carrier
 *     front (serving), HTTP server          now requests come in
 *     child                                 the generator, in a process of its own
 *
 * Draining comes first: health checks fail and everything is served, for as long as the operator
 * wishes. Stopping begins with what makes others wait: waits in the engine end, answers
 * in pieces end at the next piece, the generator's process goes, and whoever waited for it with it.
 * Then the servers have little left to wait for.
 *
 * A process with the generator role alone has a transport and the models, and nothing else. */
#include "server/process/process.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "extract/extract.h"
#include "limit/limit.h"
#include "server/backup/backups.h"
#include "server/cluster/cluster_view.h"
#include "server/engine.h"
#include "server/front/grpc/grpc.h"
#include "server/front/http/http.h"
#include "server/front/http/http_tls.h"
#include "server/front/http/rest.h"
#include "server/front/http/routes.h"
#include "server/front/nng/front_nng.h"
#include "server/limits/cost_tally.h"
#include "server/limits/lease_client.h"
#include "server/limits/quota_client.h"
#include "server/models/model_discovery.h"
#include "server/models/model_fit.h"
#include "server/models/model_worker.h"
#include "server/models/models.h"
#include "server/models/provider_registry.h"
#include "server/process/backups_setup.h"
#include "server/process/descriptors.h"
#include "server/process/exposure.h"
#include "server/process/idle.h"
#include "server/process/own_zone.h"
#include "server/process/worker_child.h"
#include "slm/gpu.h"
#include "slm/hub/signature.h"
#include "wire/activation.h"
#include "wire/breaker.h"
#include "wire/port_sharing.h"
#include "wire/streams.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NNG_QUEUE_MAX 1024
/* Tenants with buckets of their own. */
#define TENANTS_MAX 100000
/* From the beginning of the stop: how long answers under way are waited for. */
#define GRACE_MS 1500

struct process {
    const struct options *options;
    const struct clock *clock;
    struct activation *activation; /* NULL: no service manager has lent sockets */
    struct metrics *metrics;
    struct transport *transport;
    struct transport *breaker; /* over it: for calls to processes that may be silent */
    struct peers *peers;
    struct model_router *model_router;
    struct limiter *limiter;
    struct streams *streams;
    struct front_nng *front;
    struct engine *engine;
    struct model_discovery *finder;
    struct lease_client *lease_client;
    struct quota_client *quota_client;
    struct cost_tally *costs;
    struct backups *backups;
    struct service *service;
    struct rest *rest;
    struct request_log *request_log;
    struct http_server *_Atomic http; /* asked for by its own threads before it is returned */
    struct grpc_server *_Atomic grpc; /* the NNG port listens before it is there */
    struct child *child;
    struct model_worker *role; /* instead of all from `peers` on */
    struct trusted_keys model_keys;
    struct models models;
    struct model_fit fit;
    char name[MODEL_ROUTER_NAME_MAX + 1];
    char roles[64];
    char gateway_url[ADDRESS_MAX]; /* of a generator: the first one of --join */
};

/* --- parts that the others stand on ---------------------------------------------------------- */

static enum shoal_err open_limiter(struct process *p, struct errbuf *why)
{
    struct limit_rules rules; /* none unless given: tenants bring their own */
    enum shoal_err rc = limit_rules_parse(slice_from_str(p->options->limits), &rules, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc == SHOAL_ENOMEM ? rc : SHOAL_EINVAL, "--limits");
    }
    const struct limiter_config config = {
        .rules = &rules, .tenants_max = TENANTS_MAX, .rand = rand_system(), .metrics = p->metrics
    };
    return limiter_local_new(&config, &p->limiter, why);
}

/* For connections that come from now on. */
static enum shoal_err load_tls(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    const struct transport_tls files = { .cert = o->tls_cert, .key = o->tls_key, .ca = o->tls_ca };
    const enum shoal_err rc = o->tls_cert == NULL ? SHOAL_OK
                                                  : http_tls_load(o->tls_cert, o->tls_key, why);
    return rc != SHOAL_OK || o->tls_ca == NULL ? rc
                                               : transport_nng_set_tls(p->transport, &files, why);
}

static enum shoal_err open_common(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    enum shoal_err rc = metrics_new(&p->metrics);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = o->model_keys == NULL ? SHOAL_OK : trusted_keys_read(o->model_keys, &p->model_keys, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "--model-keys");
    }
    if ((o->roles & MODEL_WORKER) != 0) {
        rc = models_load(o->models, o->model, &p->models, why);
        if (rc == SHOAL_ENOTFOUND && o->model != NULL && o->providers != NULL) {
            return err_set(why, rc, "%s; for a provider's model give --provider URL,generator=NAME",
                           err_why(why, rc));
        }
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    rc = transport_nng_new((unsigned)o->threads / 2, p->clock, &p->transport, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    if (o->cluster_secret != NULL) {
        transport_nng_set_secret(p->transport, slice_from_str(o->cluster_secret));
    }
    rc = load_tls(p, why);
    return rc == SHOAL_OK ? own_zone_set(o, p->transport, why) : rc;
}

/* --- a process with the generator alone ------------------------------------------------------ */

static enum shoal_err open_generator(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    char store[DISK_PATH_MAX];
    const bool follows = (o->models == NULL || strcmp(o->models, "off") != 0) &&
                         store_own_dir(store, NULL) == SHOAL_OK;
    snprintf(p->name, sizeof(p->name), "%s", o->name == NULL ? "generator" : o->name);
    snprintf(p->gateway_url, sizeof(p->gateway_url), "%.*s", (int)strcspn(o->join, ","), o->join);
    struct model_worker_config config = {
        .transport = p->transport,
        .url = o->nng,
        .advertise = o->advertise,
        .join = p->gateway_url,
        .has_authenticated_links = exposure_has_authenticated_links(o),
        .name = p->name,
        .models = &p->models,
        .keys = &p->model_keys,
        .fit = &p->fit,
        .store = follows ? store : NULL,
        .threads = (uint32_t)o->model_threads,
        .idle_ms = o->model_idle_ms,
        .labels = o->labels,
        .memory_bytes = o->model_memory_bytes,
        .generator = { .sequences_max = (uint32_t)o->model_slots,
                       .context_tokens = (uint32_t)o->model_context,
                       .draft_tokens = (uint32_t)o->model_draft,
                       .cache_bytes = o->prompt_cache_bytes },
        .clock = p->clock,
        .rand = rand_system(),
    };
    const enum shoal_err rc = gpu_choose(o->gpu, why);
    if (rc == SHOAL_OK && o->model_memory_bytes == 0 && !gpu_in_use()) {
        const struct model_fit_config fit = { .budget_bytes = model_fit_budget(),
                                              .is_generator_named = o->model != NULL,
                                              .memory_of = model_memory_of };
        model_fit_choose(&fit, &p->models, &config.generator, &p->fit);
    }
    return rc != SHOAL_OK ? rc : model_worker_open(&config, &p->role, why);
}

/* --- a process with data, a gateway or both -------------------------------------------------- */

static bool serves_grpc(const struct options *o)
{
    return o->grpc && o->http != NULL && (o->roles & ROLE_GATEWAY) != 0;
}

static void take_http2(void *arg, int fd, bool is_tls)
{
    const struct process *p = arg;
    struct grpc_server *grpc = p->grpc;
    if (grpc != NULL) {
        grpc_server_take(grpc, fd, is_tls);
    } else {
        (void)close(fd);
    }
}

static enum shoal_err open_foundations(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    const struct activation_socket *lent = activation_socket(p->activation, ACTIVATION_NNG);
    char lent_url[ACTIVATION_ADDRESS_MAX + 8];
    (void)snprintf(lent_url, sizeof(lent_url), "tcp://%s", lent != NULL ? lent->address : "");
    transport_nng_use_socket(p->transport, lent);
    const struct front_nng_config front = { .transport = p->transport,
                                            .url = lent != NULL ? lent_url : o->nng,
                                            .threads_len = (unsigned)o->threads,
                                            .queue_len_max = NNG_QUEUE_MAX,
                                            .clock = p->clock };
    const struct breaker_config breaker = { .transport = p->transport,
                                            .clock = p->clock,
                                            .metrics = p->metrics };
    p->transport->shakes_hands = true;
    if (serves_grpc(o)) {
        transport_nng_share_ports(p->transport, take_http2, p);
    }
    enum shoal_err rc = breaker_new(&breaker, &p->breaker, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = peers_new(p->breaker, &p->peers);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_router_new(p->peers, p->clock, &p->model_router);
    if (rc != SHOAL_OK) {
        return rc;
    }
    model_router_set_metrics(p->model_router, p->metrics);
    const struct model_scheduling scheduling = { o->scheduler, o->pins, o->worker_wait_ms };
    rc = model_router_schedule(p->model_router, &scheduling, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = provider_registry_add(model_router_providers(p->model_router), p->options->providers, why);
    if (rc != SHOAL_OK) {
        return err_prefix(why, rc, "--provider");
    }
    rc = open_limiter(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = streams_new(p->clock, rand_system(), &p->streams, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return front_nng_open(&front, &p->front, why);
}

/* Where other processes reach this one. */
static const char *url_of(const struct process *p)
{
    return p->options->advertise != NULL ? p->options->advertise : front_nng_url(p->front);
}

static enum shoal_err open_engine(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    unsigned roles = 0;
    roles |= (o->roles & ROLE_GATEWAY) != 0 ? (unsigned)ENGINE_GATEWAY : 0;
    roles |= (o->roles & ROLE_NODE) != 0 ? (unsigned)ENGINE_NODE : 0;
    roles |= (o->roles & ROLE_CATALOG) != 0 ? (unsigned)ENGINE_CATALOG : 0;
    const struct engine_config config = {
        .data_dir = o->data,
        .roles = roles,
        .name = o->name,
        .url = url_of(p),
        .catalog_url = o->join,
        .transport = p->transport,
        .breaker = p->breaker,
        .peers = p->peers,
        .limiter = p->limiter,
        .model_router = p->model_router,
        .metrics = p->metrics,
        .clock = p->clock,
        .rand = rand_system(),
        .builder_threads = (unsigned)o->builders,
        .budget = { .memory_bytes_max = o->build_memory_bytes_max,
                    .disk_bytes_max = o->disk_bytes_max,
                    .disk_free_bytes_min = o->disk_free_bytes_min },
        .log_bytes_keep = o->log_bytes_keep,
        .copy_bytes_per_s = o->copy_bytes_per_s,
        .replace_after_ms = o->replace_after_ms,
        .scrub = { .bytes_per_s = o->scrub_bytes_per_s, .every_ms = o->scrub_every_ms },
    };
    const enum shoal_err rc = engine_open(&config, &p->engine, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    snprintf(p->name, sizeof(p->name), "%s", engine_name(p->engine));
    return SHOAL_OK;
}

/* Asked on a socket's thread. */
static bool is_ready(void *arg)
{
    struct process *p = arg;
    return p->http != NULL && !http_server_is_draining(p->http) &&
           gateway_ready(engine_gateway(p->engine));
}

static void observe(void *arg)
{
    struct process *p = arg;
    if (p->http != NULL) {
        http_server_observe(p->http);
    }
    cluster_view_observe(engine_gateway(p->engine));
}

static enum shoal_err open_rest(struct process *p, struct errbuf *why)
{
    if (engine_gateway(p->engine) == NULL) {
        return SHOAL_OK;
    }
    struct errbuf missing = { 0 };
    if (extract_check(&missing) != SHOAL_OK) {
        log_warn("no documents can be stored", LOG_ERR(SHOAL_EUNAVAILABLE, &missing));
    }
    options_print_roles(p->options->roles, p->roles, sizeof(p->roles));
    const struct request_log_config log = { .audit = p->options->audit_log,
                                            .requests = p->options->request_log,
                                            .every = p->options->request_log_every,
                                            .clock = p->clock,
                                            .rand = rand_system() };
    enum shoal_err rc = request_log_new(&log, &p->request_log, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct service_config config = {
        .gateway = engine_gateway(p->engine),
        .snapshots = engine_snapshots(p->engine),
        .backups = p->backups,
        .usage = lease_client_usage(p->lease_client),
        .costs = p->costs,
        .version = SHOAL_VERSION,
        .name = p->name,
        .roles = p->roles,
        .keys = { .full = p->options->api_key, .read_only = p->options->read_only_api_key },
        .log = p->request_log,
        .ready = is_ready,
        .observe = observe,
        .arg = p,
    };
    rc = service_new(&config, &p->service);
    return rc == SHOAL_OK ? rest_new(p->service, rest_route_of, &p->rest, why) : rc;
}

static enum shoal_err open_http(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    if (o->http == NULL || p->rest == NULL) {
        return SHOAL_OK;
    }
    const struct activation_socket *lent = activation_socket(p->activation, ACTIVATION_HTTP);
    const struct http_config config = {
        .address = lent != NULL ? lent->address : o->http,
        .lent = lent,
        .app = rest_http_app(p->rest),
        .metrics = p->metrics,
        .fast_threads = (unsigned)o->threads,
        .body_bytes_max = (size_t)o->body_bytes_max,
        .connections_max = descriptors_for_connections((unsigned)o->connections_max),
        .connections_per_address_max = (unsigned)o->connections_per_address_max,
        .cors_off = !o->cors,
        .allowed_hosts = o->allow_hosts,
        .tls = o->http_tls,
        .clock = p->clock,
        .rand = rand_system(),
    };
    struct http_server *http = NULL;
    enum shoal_err rc = http_server_new(&config, &http, why);
    p->http = http;
    if (rc != SHOAL_OK || !serves_grpc(o)) {
        return rc;
    }
    /* Its clients show no certificate, so they must not get past --tls-ca without a key. */
    const struct grpc_config over_grpc = { .http = http,
                                           .service = p->service,
                                           .has_certificate = o->tls_cert != NULL,
                                           .needs_tls = o->http_tls || o->tls_ca != NULL,
                                           .needs_key = o->tls_ca != NULL };
    struct grpc_server *grpc = NULL;
    rc = grpc_server_new(&over_grpc, &grpc);
    p->grpc = grpc;
    return rc;
}

/* --- the generator's process ----------------------------------------------------------------- */

static enum shoal_err start_generator(struct process *p, const char *program, struct errbuf *why)
{
    const struct options *o = p->options;
    char name[MODEL_ROUTER_NAME_MAX + 1];
    if ((o->roles & MODEL_WORKER) == 0) {
        return SHOAL_OK;
    }
    if (p->models.len == 0) {
        log_info(o->providers != NULL ? "no models found: only providers embed and generate here"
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
        .clock = p->clock,
    };
    /* At the lent socket the child's connection would count as a client's, for ever. */
    if (activation_socket(p->activation, ACTIVATION_NNG) != NULL && o->exit_after_ms > 0) {
        char url[CHILD_URL_MAX];
        child_url(o->data, "gateway.sock", url);
        const enum shoal_err rc = front_nng_listen_also(p->front, url, &config.join, why);
        if (rc != SHOAL_OK) {
            return rc;
        }
    }
    model_router_expect(p->model_router, name);
    return worker_child_start(&config, &p->child, why);
}

/* --- life ------------------------------------------------------------------------------------ */

static enum shoal_err open_lease_client(struct process *p, struct errbuf *why)
{
    const struct lease_client_config config = { .limiter = p->limiter,
                                                .directory = engine_directory(p->engine),
                                                .peers = p->peers,
                                                .redis = p->options->limits_store,
                                                .clock = p->clock,
                                                .rand = rand_system() };
    enum shoal_err rc = lease_client_new(&config, &p->lease_client, why);
    if (rc != SHOAL_OK) {
        return rc == SHOAL_EINVAL ? err_prefix(why, rc, "--limits-store") : rc;
    }
    struct directory *directory = engine_directory(p->engine);
    model_router_set_directory(p->model_router, directory);
    rc = cost_tally_new(directory, p->clock, &p->costs, why);
    return rc != SHOAL_OK
               ? rc
               : quota_client_new(p->limiter, directory, p->clock, &p->quota_client, why);
}

static enum shoal_err open_server(struct process *p, const char *program, struct errbuf *why)
{
    enum shoal_err rc = open_foundations(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = open_engine(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = model_discovery_new(p->model_router, engine_directory(p->engine), p->peers, p->clock,
                             &p->finder, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = open_lease_client(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = backups_setup(p->options, p->transport->zone, p->engine, p->clock, p->metrics, &p->backups,
                       why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = open_rest(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    const struct front_nng_parts parts = {
        .has_authenticated_links = exposure_has_authenticated_links(p->options),
        .engine = p->engine,
        .model_router = p->model_router,
        .name = p->name,
        .url = url_of(p),
        .streams = p->streams,
        .routes = p->rest == NULL ? NULL : rest_front_routes(p->rest),
        .lease_client = p->lease_client,
        .log = p->request_log,
    };
    front_nng_serve(p->front, &parts);
    rc = open_http(p, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    return start_generator(p, program, why);
}

enum shoal_err process_open(const struct options *options, const char *program,
                            const struct clock *clock, struct process **out, struct errbuf *why)
{
    *out = NULL;
    struct process *p = mem_calloc(1, sizeof(*p));
    if (p == NULL) {
        return SHOAL_ENOMEM;
    }
    p->options = options;
    p->clock = clock;
    enum shoal_err rc = idle_take_sockets(options, clock, &p->activation, why);
    rc = rc != SHOAL_OK ? rc : open_common(p, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    rc = options->roles == MODEL_WORKER ? open_generator(p, why) : open_server(p, program, why);
    if (rc != SHOAL_OK) {
        goto fail;
    }
    exposure_tell(options, process_http(p), process_nng(p));
    *out = p;
    return SHOAL_OK;
fail:
    process_close(p);
    return rc;
}

enum shoal_err process_wait_ready(struct process *p, uint64_t deadline_ns, struct errbuf *why)
{
    /* A catalog without a node is ready for nodes to come. */
    bool waits = p->engine != NULL && (p->options->roles & ROLE_NODE) != 0;
    waits = waits || (p->engine != NULL && (p->options->roles & ROLE_CATALOG) == 0);
    return waits ? engine_wait_ready(p->engine, deadline_ns, why) : SHOAL_OK;
}

void process_accept(struct process *p)
{
    activation_start(p->activation);
}

bool process_stop_if_idle(struct process *p)
{
    const uint64_t ms = p->options->exit_after_ms;
    return p->activation != NULL && ms > 0 && p->options->join == NULL &&
           !idle_has_work(p->engine, p->service, ms) && activation_stop_if_idle(p->activation, ms);
}

void process_reload(struct process *p, const struct options *options)
{
    if (p->rest != NULL) {
        service_set_keys(p->service,
                         (struct operator_keys){ .full = options->api_key,
                                                 .read_only = options->read_only_api_key });
        request_log_reopen(p->request_log);
    }
    struct errbuf why = { 0 };
    enum shoal_err rc = own_zone_check(p->options, p->transport, &why);
    rc = rc == SHOAL_OK ? load_tls(p, &why) : rc;
    if (rc != SHOAL_OK) {
        log_error("the files of TLS stay as they were read before", LOG_ERR(rc, &why));
    }
}

const char *process_http(const struct process *p)
{
    return p->http == NULL ? "off" : http_server_address(p->http);
}

const char *process_nng(const struct process *p)
{
    return p->role != NULL ? model_worker_url(p->role) : front_nng_url(p->front);
}

const char *process_name(const struct process *p)
{
    return p->name;
}

static void end_waits_and_requests(struct process *p)
{
    uint64_t grace_ns = clock_mono_ns(p->clock) + GRACE_MS * (uint64_t)1000000;
    if (p->http != NULL) {
        http_server_drain(p->http);
    }
    if (p->model_router != NULL) {
        model_router_stop(p->model_router);
    }
    if (p->backups != NULL) {
        backups_stop(p->backups);
    }
    if (p->quota_client != NULL) {
        quota_client_drain(p->quota_client); /* while the catalog can be asked */
    }
    cost_tally_drain(p->costs);
    if (p->engine != NULL) {
        engine_stop(p->engine);
    }
    if (p->rest != NULL) {
        service_stop(p->service);
    }
    child_stop(p->child);
    p->child = NULL;
    grpc_server_stop(p->grpc, grace_ns);
    if (p->http != NULL) {
        http_server_stop(p->http, grace_ns);
    }
    cost_tally_drain(p->costs); /* of the requests that were under way */
    if (p->engine != NULL) {
        engine_resign(p->engine);
    }
}

uint64_t process_drain(struct process *p)
{
    if (p->http == NULL) {
        return 0;
    }
    http_server_drain(p->http);
    return p->options->drain_ms;
}

void process_close(struct process *p)
{
    if (p == NULL) {
        return;
    }
    activation_stop(p->activation);
    end_waits_and_requests(p);
    front_nng_close(p->front);
    grpc_server_free(p->grpc);
    http_server_free(p->http);
    rest_free(p->rest);
    service_free(p->service);
    request_log_free(p->request_log);
    model_discovery_free(p->finder);
    cost_tally_free(p->costs);
    quota_client_free(p->quota_client);
    lease_client_free(p->lease_client);
    backups_free(p->backups);
    model_worker_close(p->role);
    engine_close(p->engine);
    streams_free(p->streams);
    limiter_free(p->limiter);
    model_router_free(p->model_router);
    peers_free(p->peers);
    transport_free(p->breaker);
    transport_free(p->transport);
    metrics_free(p->metrics);
    activation_free(p->activation);
    mem_free(p);
}
