/* What a process is made of, in the order in which it opens; it closes the other way round:
 *
 *     transport, peers, limiter, streams, metrics      parts that the others stand on
 *     front (listening)                     its address is what a node tells the catalog
 *     engine                                data, catalog, gateway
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
 * The module (server/module.h) opens before the engine, starts before the front serves, and may
 * start the child. A process with the generator role alone has a transport and the module.
 *
 * This file opens what every process has, and closes all. process_server.c opens the parts from
 * the peers to the HTTP server. */
#include "server/process/process.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/memory_budget.h"
#include "limit/limit.h"
#include "server/auth/oidc.h"
#include "server/background/health.h"
#include "server/backup/backups.h"
#include "server/engine.h"
#include "server/front/grpc/grpc.h"
#include "server/front/http/http.h"
#include "server/front/http/http_tls.h"
#include "server/front/http/rest.h"
#include "server/front/nng/front_nng.h"
#include "server/limits/cost_tally.h"
#include "server/limits/lease_client.h"
#include "server/limits/quota_client.h"
#include "server/module.h"
#include "server/process/child.h"
#include "server/process/exposure.h"
#include "server/process/idle.h"
#include "server/process/own_zone.h"
#include "server/process/peer_setup.h"
#include "server/process/process_private.h"
#include "server/process/supervisor.h"
#include "wire/activation.h"
#include "wire/streams.h"

/* From the beginning of the stop: how long answers under way are waited for. */
#define GRACE_MS 1500

/* --- parts that the others stand on ---------------------------------------------------------- */

/* For connections that come from now on. */
static enum shoal_err load_tls(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    const struct transport_tls files = { .cert = o->tls_cert, .key = o->tls_key, .ca = o->tls_ca };
    TRY(o->tls_cert == NULL ? SHOAL_OK : http_tls_load(o->tls_cert, o->tls_key, why));
    TRY(o->tls_ca == NULL ? SHOAL_OK : transport_nng_set_tls(p->transport, &files, why));
    p->tls_expires_s = process__read_expiry(o->tls_ca,
                                            process__read_expiry(o->tls_cert, INT64_MAX));
    job_wake(&p->expiry);
    return SHOAL_OK;
}

static enum shoal_err open_common(struct process *p, struct errbuf *why)
{
    const struct options *o = p->options;
    memory_budget_set(o->request_memory_bytes);
    TRY(metrics_new(&p->metrics));
    TRY(transport_nng_new((unsigned)o->threads / 2, p->clock, &p->transport, why));
    TRY(peer_setup_start(p, why));
    TRY(load_tls(p, why));
    return own_zone_set(o, p->transport, why);
}

/* --- life ------------------------------------------------------------------------------------ */

SCOPE_POINTER(struct process, process_close);

enum shoal_err process_open(const struct options *options, const char *program,
                            const struct clock *clock, struct process **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(process_close) struct process *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    p->options = options;
    p->clock = clock;
    TRY(idle_take_sockets(options, clock, &p->activation, why));
    TRY(open_common(p, why));
    TRY(options->roles == MODEL_WORKER ? server_module.open(p, why)
                                       : process__open_server(p, program, why));
    p->expiry = (struct job){
        .name = "certificates", .run = process__check_expiry, .arg = p, .every_ms = 3600000
    };
    TRY(options->tls_cert == NULL ? SHOAL_OK : job_start(&p->expiry, why));
    exposure_tell(options, p->secrets.len > 0, process_http(p), process_nng(p));
    *out = TAKE(p);
    return SHOAL_OK;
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

static bool has_work(struct process *p, uint64_t idle_ms)
{
    return idle_has_work(p->engine, p->service, idle_ms) ||
           (server_module.is_busy != NULL && server_module.is_busy(p));
}

bool process_stop_if_idle(struct process *p)
{
    const uint64_t ms = p->options->exit_after_ms;
    if (supervisor_has_users_lock()) { /* With 1 ms it ends with its last command, work or not. */
        return ms > 0 && supervisor_is_unused(ms) && (ms == 1 || !has_work(p, 0)) &&
               supervisor_shut_out_users();
    }
    return p->activation != NULL && ms > 0 && p->options->join == NULL && !has_work(p, ms) &&
           activation_stop_if_idle(p->activation, ms);
}

void process_finish_erasing(struct process *p)
{
    if (p->engine != NULL) {
        engine_finish_erasing(p->engine);
    }
}

void process_reload(struct process *p, const struct options *options)
{
    peer_setup_reload(p, options);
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
    return p->worker_url != NULL ? p->worker_url : front_nng_url(p->front);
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
    memory_budget_stop();
    if (p->module != NULL) {
        server_module.stop(p);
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
    job_stop(&p->expiry);
    activation_stop(p->activation);
    end_waits_and_requests(p);
    front_nng_close(p->front);
    grpc_server_free(p->grpc);
    http_server_free(p->http);
    rest_free(p->rest);
    health_stop(p->service);
    if (p->module != NULL) {
        server_module.close(p);
    }
    service_free(p->service);
    request_log_free(p->request_log);
    oidc_free(p->oidc);
    cost_tally_free(p->costs);
    quota_client_free(p->quota_client);
    lease_client_free(p->lease_client);
    backups_free(p->backups);
    engine_close(p->engine);
    streams_free(p->streams);
    limiter_free(p->limiter);
    peers_free(p->peers);
    transport_free(p->breaker);
    transport_free(p->transport);
    metrics_free(p->metrics);
    activation_free(p->activation);
    mem_free(p);
}
