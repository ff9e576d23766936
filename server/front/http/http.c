/* The server: its socket threads, pools and sweeper, and their beginning and end. */
#include "server/front/http/http.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "server/front/http/http_conn.h"
#include "server/front/http/http_linger.h"
#include "server/front/http/http_tls.h"
#include "wire/activation.h"

#include <assert.h>
#include <limits.h>
#include <microhttpd.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* libmicrohttpd's memory of one connection, in which the header must fit. It clears all of it after
 * each request, so a resting connection has it resident: 10,000 of them take 160 MB. */
#define CONNECTION_BYTES 16384u
/* These threads only wait, and each is started when it is first needed. */
#define GENERATE_THREADS 96
#define GENERATE_QUEUE_MAX 256
/* Requests that wait for another process without a slot. All may wait for one node, which must have
 * exchanges left for its peers (TRANSPORT_EXCHANGES_MAX). */
#define FAST_WAITING_MAX 128
#define SLOW_WAITING_MAX 96

/* --- libmicrohttpd's callbacks -------------------------------------------------------------- */

static void on_connection(void *arg, struct MHD_Connection *mhd, void **context,
                          enum MHD_ConnectionNotificationCode code)
{
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        const union MHD_ConnectionInfo *info = MHD_get_connection_info(
            mhd, MHD_CONNECTION_INFO_CONNECTION_FD);
        struct http_conn *c = http__conn_take_up(arg, info->connect_fd);
        assert(c != NULL);
        c->mhd = mhd;
        http__conn_expire_in(c, c->server->config.head_ms);
        *context = c;
    } else if (*context != NULL) {
        struct http_conn *c = *context;
        if (c->unread) {
            http_linger_add(c->server->linger, c->fd);
        }
        http__conn_leave(c);
        *context = NULL;
    }
}

/* libmicrohttpd would keep each argument of the query string in the connection's memory, and if
 * that is full, with some 200 of them, leave the client without an answer. So it finds none. */
static void *on_target(void *arg, const char *target, struct MHD_Connection *mhd)
{
    (void)arg;
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(
        mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    struct http_conn *c = info == NULL ? NULL : info->socket_context;
    if (c != NULL) {
        http__exchange_begin(c, target == NULL ? "" : target);
    }
    char *query = target == NULL ? NULL : strchr(target, '?');
    if (query != NULL) {
        query[1] = '\0'; /* in its own buffer, which it writes to as well */
    }
    return c;
}

/* Nothing is decoded by libmicrohttpd: the path has to be split first. */
static size_t keep_escaped(void *arg, struct MHD_Connection *mhd, char *text)
{
    (void)arg;
    (void)mhd;
    return strlen(text);
}

static enum MHD_Result on_request(void *arg, struct MHD_Connection *mhd, const char *url,
                                  const char *method, const char *version, const char *upload,
                                  size_t *upload_len, void **context)
{
    (void)arg;
    (void)mhd;
    (void)url;
    (void)version;
    struct http_conn *c = *context;
    return c != NULL && http__on_request(c, method, upload, upload_len) ? MHD_YES : MHD_NO;
}

static void on_completed(void *arg, struct MHD_Connection *mhd, void **context,
                         enum MHD_RequestTerminationCode code)
{
    (void)arg;
    (void)mhd;
    (void)code;
    struct http_conn *c = *context;
    if (c != NULL) {
        http__on_completed(c);
        *context = NULL;
    }
}

static SHOAL_PRINTF(2, 0) void on_message(void *arg, const char *fmt, va_list args)
{
    (void)arg;
    if (!log_enabled(LOG_LEVEL_DEBUG)) {
        return;
    }
    char text[256];
    int n = vsnprintf(text, sizeof(text), fmt, args);
    size_t len = n < 0 ? 0 : (size_t)n < sizeof(text) ? (size_t)n : sizeof(text) - 1;
    while (len > 0 && (text[len - 1] == '\n' || text[len - 1] == ' ')) {
        len--;
    }
    text[len] = '\0';
    log_debug("http", LOG_STR("text", text));
}

/* --- beginning ------------------------------------------------------------------------------ */

static void fill_defaults(struct http_config *c)
{
#define DEFAULT(field, value)   \
    do {                        \
        if (c->field == 0) {    \
            c->field = (value); \
        }                       \
    } while (0)
    DEFAULT(io_threads, 2);
    DEFAULT(fast_threads, 8);
    DEFAULT(slow_threads, 16);
    DEFAULT(fast_queue_len_max, 2048);
    DEFAULT(slow_queue_len_max, 256);
    DEFAULT(head_bytes_max, CONNECTION_BYTES);
    DEFAULT(body_bytes_max, (size_t)32 << 20);
    DEFAULT(body_bytes_total_max, (size_t)1 << 30);
    DEFAULT(answer_bytes_max, (size_t)512 << 20);
    DEFAULT(answer_bytes_total_max, (size_t)1 << 30);
    DEFAULT(arena_bytes_max, (size_t)512 << 20);
    DEFAULT(connections_max, 16384);
    DEFAULT(connections_per_address_max, 8192);
    /* Each has two descriptors of its own, which a process with few of them cannot spare. */
    DEFAULT(lone_threads, c->connections_max < 512 ? c->connections_max / 16 : 32);
    DEFAULT(idle_ms, 75000);
    DEFAULT(head_ms, 10000);
    DEFAULT(body_ms, 30000);
    DEFAULT(send_ms, 30000);
    DEFAULT(request_ms, 60000);
#undef DEFAULT
}

struct MHD_Daemon *http__daemon_start(struct http_server *s)
{
    const struct http_config *c = &s->config;
    uint32_t quiet_ms = c->idle_ms > c->send_ms ? c->idle_ms : c->send_ms;
    unsigned flags = MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG |
                     MHD_USE_NO_LISTEN_SOCKET;
    struct MHD_OptionItem more[2] = { { MHD_OPTION_END, 0, NULL }, { MHD_OPTION_END, 0, NULL } };
    if (c->tls) {
        flags |= MHD_USE_TLS;
        more[0] = (struct MHD_OptionItem){ MHD_OPTION_HTTPS_CERT_CALLBACK, 0,
                                           http_tls_retriever() };
    }
    /* The logger comes first, so that it hears of the other options. Connections are bounded where
     * they are accepted. */
    return MHD_start_daemon(flags, 0, NULL, NULL, on_request, s, MHD_OPTION_EXTERNAL_LOGGER,
                            on_message, NULL, MHD_OPTION_STRICT_FOR_CLIENT, 1,
                            MHD_OPTION_URI_LOG_CALLBACK, on_target, s, MHD_OPTION_UNESCAPE_CALLBACK,
                            keep_escaped, NULL, MHD_OPTION_NOTIFY_CONNECTION, on_connection, s,
                            MHD_OPTION_NOTIFY_COMPLETED, on_completed, s,
                            MHD_OPTION_CONNECTION_LIMIT, UINT_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
                            quiet_ms / 1000u + 1u, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
                            s->config.head_bytes_max, MHD_OPTION_ARRAY, more, MHD_OPTION_END);
}

static enum shoal_err start_listening(struct http_server *s, const char *address,
                                      struct errbuf *why)
{
    if (s->config.lent == NULL) {
        return http__listen(address, &s->listening, s->address, sizeof(s->address), why);
    }
    s->listening.fd = s->config.lent->fd;
    (void)snprintf(s->address, sizeof(s->address), "%s", s->config.lent->address);
    return SHOAL_OK;
}

static enum shoal_err start_accepting(struct http_server *s, struct errbuf *why)
{
    s->threads[0].daemon = http__daemon_start(s);
    if (s->threads[0].daemon == NULL) {
        return err_set(why, SHOAL_EBUSY, "%s: no thread or descriptor for the HTTP server",
                       s->address);
    }
    return thread_start(&s->acceptor, "http-accept", http__accept, s, why);
}

static enum shoal_err start_pools(struct http_server *s, struct errbuf *why)
{
    const struct http_config *c = &s->config;
    struct pool_config lanes[HTTP_LANE_REFUSED] = {
        [HTTP_LANE_FAST] = { "http", c->fast_threads, FAST_WAITING_MAX, c->fast_queue_len_max,
                             .clock = c->clock },
        [HTTP_LANE_SLOW] = { "http-slow", c->slow_threads, SLOW_WAITING_MAX, c->slow_queue_len_max,
                             .clock = c->clock },
        [HTTP_LANE_GENERATE] = { "http-generate", GENERATE_THREADS, SLOW_WAITING_MAX,
                                 GENERATE_QUEUE_MAX, .clock = c->clock },
    };
    lanes[HTTP_LANE_RIGHTS] = lanes[HTTP_LANE_SLOW];
    lanes[HTTP_LANE_RIGHTS].name = "http-rights";
    for (size_t i = HTTP_LANE_FAST; i < HTTP_LANE_REFUSED; i++) {
        TRY(pool_new(&lanes[i], &s->pools[i], why));
    }
    return SHOAL_OK;
}

static void make_metrics(struct http_server *s)
{
    struct metrics *m = s->config.metrics;
    if (m == NULL) {
        return;
    }
    const struct metric_desc conns = { .name = "shoal_http_connections",
                                       .help = "Open connections." };
    const struct metric_desc exchanges = { .name = "shoal_http_requests_in_flight",
                                           .help = "Requests being read, handled or answered." };
    /* A metric that could not be made is NULL and does nothing. */
    (void)metrics_gauge(m, &conns, &s->connections_gauge);
    (void)metrics_gauge(m, &exchanges, &s->exchanges_gauge);
    for (size_t i = HTTP_LANE_FAST; i < HTTP_LANE_REFUSED; i++) {
        static const char *const names[] = {
            [HTTP_LANE_FAST] = "fast", "slow", "generate", "rights"
        };
        const struct metric_label lane = { .name = "lane", .value = names[i] };
        const struct metric_desc queue = { "shoal_http_queue_length",
                                           "Requests that wait for a thread.", &lane, 1 };
        (void)metrics_gauge(m, &queue, &s->queue_gauges[i]);
    }
}

/* One tenant may hold half of the memory, or one of the largest size if that is more. */
static size_t share_of(size_t total, size_t one_max)
{
    return total / 2 > one_max ? total / 2 : one_max;
}

SCOPE_POINTER(struct http_server, http_server_free);

enum shoal_err http_server_new(const struct http_config *config, struct http_server **out,
                               struct errbuf *why)
{
    *out = NULL;
    assert(config->app.admit != NULL && config->app.handle != NULL && config->app.refuse != NULL);
    assert(config->clock != NULL && config->rand != NULL);
    struct http_config filled = *config;
    fill_defaults(&filled);
    const size_t threads = (size_t)filled.io_threads + filled.lone_threads;
    SCOPED(http_server_free)
    struct http_server *s = mem_calloc(1, sizeof(*s) + threads * sizeof(s->threads[0]));
    TRY_ALLOC(s);
    s->config = filled;
    s->config.address = NULL; /* not kept: the caller's */
    s->listening.fd = -1;
    s->trace_seed = rand_u64(config->rand);
    shares_init(&s->body_shares, share_of(filled.body_bytes_total_max, filled.body_bytes_max));
    shares_init(&s->answer_shares,
                share_of(filled.answer_bytes_total_max, filled.answer_bytes_max));
    mutex_init(&s->conns_mutex);
    cond_init(&s->all_answered);
    cond_init(&s->conn_left);
    make_metrics(s);
    TRY(start_pools(s, why));
    TRY(http_linger_new(s->config.clock, &s->linger, why));
    s->sweeper = (struct job){
        .name = "http-sweep", .run = http__sweep, .arg = s, .first_ms = JOB_WHEN_WOKEN
    };
    TRY(job_start(&s->sweeper, why));
    TRY(start_listening(s, config->address, why));
    http_origin_init(&s->origins, config->address, s->address, config->allowed_hosts);
    TRY(start_accepting(s, why));
    *out = TAKE(s);
    return SHOAL_OK;
}

const char *http_server_address(const struct http_server *s)
{
    return s->address;
}

void http_server_observe(struct http_server *s)
{
    mutex_lock(&s->conns_mutex);
    size_t conns = s->conns_len + s->guests_len;
    size_t exchanges = s->exchanges;
    mutex_unlock(&s->conns_mutex);
    metric_set(s->connections_gauge, (double)conns);
    metric_set(s->exchanges_gauge, (double)exchanges);
    for (size_t i = HTTP_LANE_FAST; i < HTTP_LANE_REFUSED; i++) {
        metric_set(s->queue_gauges[i], (double)pool_queue_len(s->pools[i]));
    }
}

/* --- end ------------------------------------------------------------------------------------ */

void http_server_drain(struct http_server *s)
{
    atomic_store(&s->draining, true);
}

bool http_server_is_draining(const struct http_server *s)
{
    return atomic_load(&s->draining);
}

/* Streams may last for ever: after the deadline their producers are told to stop. */
static void abandon_streams(struct http_server *s)
{
    mutex_lock(&s->conns_mutex);
    for (struct http_conn *c = s->conns; c != NULL; c = c->next) {
        (void)http__stream_abandon(c, false);
    }
    mutex_unlock(&s->conns_mutex);
}

void http_server_stop(struct http_server *s, uint64_t deadline_ns)
{
    http_server_drain(s);
    atomic_store(&s->stopping, true);
    mutex_lock(&s->conns_mutex);
    bool in_time = true;
    while (s->exchanges > 0 && in_time) {
        in_time = clock_wait_until(s->config.clock, &s->all_answered, &s->conns_mutex, deadline_ns);
    }
    mutex_unlock(&s->conns_mutex);
    if (s->listening.fd < 0) {
        return;
    }
    abandon_streams(s);
    /* After this nothing is suspended, which libmicrohttpd insists on. */
    for (size_t i = HTTP_LANE_FAST; i < HTTP_LANE_REFUSED; i++) {
        pool_stop(s->pools[i]);
    }
    http__accept_stop(s);
}

void http_server_free(struct http_server *s)
{
    if (s == NULL) {
        return;
    }
    http_server_stop(s, 0);
    job_stop(&s->sweeper);
    assert(s->conns == NULL && s->exchanges == 0);
    http_linger_free(s->linger);
    for (size_t i = HTTP_LANE_FAST; i < HTTP_LANE_REFUSED; i++) {
        pool_free(s->pools[i]);
    }
    cond_release(&s->conn_left);
    cond_release(&s->all_answered);
    shares_release(&s->body_shares);
    shares_release(&s->answer_shares);
    mutex_release(&s->conns_mutex);
    mem_free(s);
}
