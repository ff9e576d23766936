/* Opens and joins the parts of a process with data, a gateway or both. */
#include "base/rand.h"
#include "limit/limit.h"
#include "server/background/health.h"
#include "server/backup/backups.h"
#include "server/backup/backups_status.h"
#include "server/engine.h"
#include "server/front/grpc/grpc.h"
#include "server/front/http/http.h"
#include "server/front/http/rest.h"
#include "server/front/http/routes.h"
#include "server/front/nng/front_nng.h"
#include "server/limits/cost_tally.h"
#include "server/limits/lease_client.h"
#include "server/limits/quota_client.h"
#include "server/module.h"
#include "server/process/descriptors.h"
#include "server/process/exposure.h"
#include "server/process/oidc_setup.h"
#include "server/process/process_private.h"
#include "server/process/supervisor.h"
#include "server/service/admin/tenant_deletion.h"
#include "wire/activation.h"
#include "wire/breaker.h"
#include "wire/bundle.h"
#include "wire/port_sharing.h"
#include "wire/streams.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* The listener bounds the messages. One flow may take half of a queue, which is enough for all
 * parts of all bundles: a refused part would make a search incomplete. */
#define NNG_QUEUE_MAX ((size_t)2 * TRANSPORT_EXCHANGES_MAX * BUNDLE_PARTS_MAX)
/* Tenants with buckets of their own. */
#define TENANTS_MAX 100000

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
    TRY(breaker_new(&breaker, &p->breaker, why));
    TRY(peers_new(p->breaker, &p->peers));
    TRY(MODULE_HOOK(open, p, why));
    TRY(open_limiter(p, why));
    TRY(streams_new(p->clock, rand_system(), &p->streams, why));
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
    struct engine_config config = {
        .data_dir = o->data,
        .roles = roles,
        .name = o->name,
        .url = url_of(p),
        .catalog_url = o->join,
        .transport = p->transport,
        .breaker = p->breaker,
        .peers = p->peers,
        .limiter = p->limiter,
        .module = p->module,
        .metrics = p->metrics,
        .clock = p->clock,
        .rand = rand_system(),
        .builder_threads = (unsigned)o->builders,
        .budget = { .memory_bytes_max = o->build_memory_bytes_max,
                    .cache_bytes = o->cache_bytes,
                    .disk_bytes_max = o->disk_bytes_max,
                    .disk_free_bytes_min = o->disk_free_bytes_min },
        .log_bytes_keep = o->log_bytes_keep,
        .erase_within_ms = o->erase_within_ms,
        .copy_bytes_per_s = o->copy_bytes_per_s,
        .replace_after_ms = o->replace_after_ms,
        .publication_roots = o->publication_roots,
        .publication_keys = o->publication_keys,
        .scrub = { .bytes_per_s = o->scrub_bytes_per_s, .every_ms = o->scrub_every_ms },
    };
    TRY(store_cache_configure(o->config, &config.store_cache, why));
    TRY(engine_open(&config, &p->engine, why));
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
    oidc_observe(p->oidc);
    backups_observe(p->backups);
}

static enum shoal_err open_rest(struct process *p, struct errbuf *why)
{
    if (engine_gateway(p->engine) == NULL) {
        return SHOAL_OK;
    }
    options_print_roles(p->options->roles, p->roles, sizeof(p->roles));
    const struct request_log_config log = { .audit = p->options->audit_log,
                                            .requests = p->options->request_log,
                                            .every = p->options->request_log_every,
                                            .clock = p->clock,
                                            .rand = rand_system() };
    TRY(request_log_new(&log, &p->request_log, why));
    const struct service_config config = {
        .gateway = engine_gateway(p->engine),
        .snapshots = engine_snapshots(p->engine),
        .backups = p->backups,
        .publications = engine_publications(p->engine),
        .usage = lease_client_usage(p->lease_client),
        .costs = p->costs,
        .version = SHOAL_VERSION,
        .name = p->name,
        .roles = p->roles,
        .keys = { .full = p->options->api_key,
                  .read_only = p->options->read_only_api_key,
                  .oidc = p->oidc },
        .log = p->request_log,
        .ready = is_ready,
        .observe = observe,
        .arg = p,
        .after_tenant_write = tenant_undo_late_write,
    };
    TRY(service_new(&config, &p->service));
    return rest_new(p->service, &p->rest, why);
}

static enum shoal_err open_http(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    if (o->http == NULL || p->rest == NULL) {
        return SHOAL_OK;
    }
    const struct activation_socket *lent = activation_socket(p->activation, ACTIVATION_HTTP);
    /* gRPC cannot pause one message, so in a small container it refuses them sooner. */
    const uint64_t bodies_bytes = o->request_memory_bytes + o->body_bytes_max;
    const struct http_config config = {
        .address = lent != NULL ? lent->address : o->http,
        .lent = lent,
        .app = rest_http_app(p->rest),
        .metrics = p->metrics,
        .fast_threads = (unsigned)o->threads,
        .head_bytes_max = (size_t)o->head_bytes_max,
        .body_bytes_max = (size_t)o->body_bytes_max,
        .body_bytes_total_max = bodies_bytes < (1u << 30) ? (size_t)bodies_bytes : 0,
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

static enum shoal_err open_lease_client(struct process *p, struct errbuf *why)
{
    const struct lease_client_config config = { .limiter = p->limiter,
                                                .directory = engine_directory(p->engine),
                                                .peers = p->peers,
                                                .redis = p->options->limits_store,
                                                .clock = p->clock,
                                                .rand = rand_system() };
    const enum shoal_err rc = lease_client_new(&config, &p->lease_client, why);
    TRY(rc == SHOAL_EINVAL ? err_prefix(why, rc, "--limits-store") : rc);
    struct directory *directory = engine_directory(p->engine);
    TRY(cost_tally_new(directory, p->clock, &p->costs, why));
    return quota_client_new(p->limiter, directory, p->clock, &p->quota_client, why);
}

/* Opens the backups of a process, and with them its sleeping collections, as its options say.
 * Does nothing in a process without a gateway. Fails as backups_new does. */
static enum shoal_err open_backups(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    char url[PATH_MAX + 20];
    char data[PATH_MAX];
    if (engine_snapshots(p->engine) == NULL) {
        return SHOAL_OK;
    }
    if (o->backup_to == NULL && realpath(o->data, data) == NULL) {
        return err_errno(why, errno, "%s", o->data);
    }
    (void)snprintf(url, sizeof(url), "file://%s/backups", o->backup_to == NULL ? data : "");
    const struct backups_config config = {
        .url = o->backup_to == NULL ? url : o->backup_to,
        .zone = o->backup_to == NULL ? p->transport->zone : o->backup_zone,
        .name = p->name,
        .every_ms = o->backup_every_ms,
        .keep = (uint32_t)o->backup_keep,
        .takes_sleepers = o->backup_to != NULL,
        .sleep_after_ms = o->sleep_after_ms,
        .key_source = o->master_keys,
        .snapshots = engine_snapshots(p->engine),
        .gateway = engine_gateway(p->engine),
        .directory = engine_directory(p->engine),
        .disk = disk_real(),
        .clock = p->clock,
        .rand = rand_system(),
        .metrics = p->metrics,
    };
    const enum shoal_err rc = backups_new(&config, &p->backups, why);
    const bool has_key = key_source_is_given(&o->master_keys);
    return rc == SHOAL_OK ? rc : err_prefix(why, rc, "%s", has_key ? "backups" : "--backup-to");
}

enum shoal_err process__open_server(struct process *p, const char *program, struct errbuf *why)
{
    TRY(oidc_setup(p->options, p->clock, p->metrics, &p->oidc, why));
    TRY(open_foundations(p, why));
    TRY(open_engine(p, why));
    TRY(open_lease_client(p, why));
    TRY(open_backups(p, why));
    TRY(open_rest(p, why));
    TRY(MODULE_HOOK(start, p, why));
    TRY(p->service == NULL ? SHOAL_OK : health_start(p->service, why));
    const struct front_nng_parts parts = {
        .has_authenticated_links = exposure_has_authenticated_links(p->options),
        .engine = p->engine,
        .module = p->module,
        .name = p->name,
        .url = url_of(p),
        .streams = p->streams,
        .routes = p->rest == NULL ? NULL : rest_front_routes(p->rest),
        .lease_client = p->lease_client,
        .log = p->request_log,
    };
    front_nng_serve(p->front, &parts);
    TRY(open_http(p, why));
    return MODULE_HOOK(serve, p, program, why);
}
