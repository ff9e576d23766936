/* The answering side of the transport over NNG: accepts connections, hands requests to the callee,
 * and bounds both. */
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/unix_socket.h"
#include "wire/activation.h"
#include "wire/first_bytes.h"
#include "wire/frame.h"
#include "wire/handshake.h"
#include "wire/transport_nng_pipe.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

/* Only this user's processes may connect. */
#define IPC_MODE 0600
/* Until the next try when there is no memory or no descriptor for a connection. */
#define REST_MS 100

struct listener {
    struct transport_listener base;
    char url[TRANSPORT_NNG_URL_MAX];
    const char *scheme;    /* all of the URL that pipes want; its port may still change */
    struct unix_path path; /* of ipc:// */
    transport_on_request *on_request;
    void *arg;
    struct tcp_port *port; /* for tcp:// and TLS; the next four: ipc:// and TLS */
    nng_stream_listener *stream;
    nng_aio *accept;
    bool resting;           /* `accept` only waits: memory or descriptors ran out */
    uint64_t tls;           /* whose files the stream has */
    atomic_bool has_warned; /* of a dialer from another cluster */

    struct mutex mutex;
    struct cond gone;
    /* guarded by mutex */
    bool closing;
    struct pipe *reading[TRANSPORT_CONNECTIONS_MAX];
    size_t reading_len;
    size_t pipes_len; /* with those that only answer */
    size_t held;      /* requests that are not answered yet */
    /* Until one of these is answered, as a ring: there are no more than are read. */
    struct pipe *waiting[TRANSPORT_CONNECTIONS_MAX];
    size_t waiting_first;
    size_t waiting_len;
};

/* --- requests ------------------------------------------------------------------------------- */

static bool admit(struct pipe *p, const struct message *m)
{
    (void)m;
    struct listener *l = transport_nng__pipe_owner(p);
    mutex_lock(&l->mutex);
    const bool room = l->held < TRANSPORT_EXCHANGES_MAX;
    if (room) {
        l->held++;
    } else {
        l->waiting[(l->waiting_first + l->waiting_len++) % TRANSPORT_CONNECTIONS_MAX] = p;
    }
    mutex_unlock(&l->mutex);
    return room;
}

/* Under the lock. */
static void resume_first(struct listener *l)
{
    assert(mutex_is_held(&l->mutex));
    if (l->waiting_len > 0) {
        struct pipe *p = l->waiting[l->waiting_first];
        l->waiting_first = (l->waiting_first + 1) % TRANSPORT_CONNECTIONS_MAX;
        l->waiting_len--;
        transport_nng__pipe_resume(p);
    }
}

static struct peer_trust *trust_of(const struct listener *l)
{
    return &((struct nng_transport *)l->base.transport)->trust;
}

static void screen(struct pipe *p, struct message *m)
{
    peer_trust_screen(trust_of(transport_nng__pipe_owner(p)), transport_nng__pipe_standing(p),
                      transport_nng__ids_of(m), transport_nng__frame_of(m), &m->as.exchange);
}

/* The dialer judges the reply. This process only tells its operator what may have happened. */
static void answer_handshake(struct listener *l, struct transport_exchange *x,
                             const struct handshake *dialer)
{
    const struct transport *t = l->base.transport;
    struct handshake own = { .node = t->shakes_hands ? atomic_load(&t->node)
                                                     : HANDSHAKE_NO_DIRECTORY,
                             .cluster = atomic_load(&t->cluster) };
    memcpy(own.zone, t->zone, sizeof(own.zone));
    if (dialer->wanted != 0 && handshake_judge(dialer, &own) == HANDSHAKE_OTHER_CLUSTER &&
        !atomic_exchange(&l->has_warned, true)) {
        log_warn("another cluster looks for one of its nodes at this address, and is turned away. "
                 "If this process replaces that node, start it with --join and an empty --data");
    }
    struct buf reply;
    buf_init(&reply, WIRE_MESSAGE_MAX);
    (void)handshake_encode(&reply, &own, true); /* An empty reply ends the connection. */
    transport_nng__answer(x, buf_slice(&reply));
    buf_release(&reply);
}

/* Returns whether the message opens the connection, and is answered. */
static bool answer_opening(struct pipe *p, struct message *m)
{
    struct listener *l = transport_nng__pipe_owner(p);
    struct handshake dialer;
    SCOPED(buf_release) struct buf reply = buf_make(WIRE_MESSAGE_MAX);
    if ((l->base.transport->shakes_hands || l->base.transport->zone[0] != '\0') &&
        handshake_decode(transport_nng__frame_of(m), false, &dialer)) {
        transport_nng__pipe_take_zone(p, dialer.zone);
        answer_handshake(l, &m->as.exchange, &dialer);
        return true;
    }
    if (peer_trust_answer(trust_of(l), transport_nng__pipe_standing(p), transport_nng__frame_of(m),
                          &reply)) {
        transport_nng__answer(&m->as.exchange, buf_slice(&reply));
        return true;
    }
    return false;
}

/* `on_request` may keep its thread, so each of its requests needs another. */
static size_t burst_max(struct pipe *p)
{
    const struct listener *l = transport_nng__pipe_owner(p);
    return atomic_load(&l->base.on_burst) != NULL ? TRANSPORT_BURST_MAX : 1;
}

static void take_requests(struct pipe *p, struct message *const *list, size_t len)
{
    struct listener *l = transport_nng__pipe_owner(p);
    struct transport_request requests[TRANSPORT_BURST_MAX];
    size_t n = 0;
    for (size_t i = 0; i < len; i++) {
        struct message *m = list[i];
        transport_nng__pipe_hold(p); /* until it is answered */
        m->as.exchange.zone = transport_nng__pipe_zone(p);
        if (!answer_opening(p, m)) {
            requests[n++] = (struct transport_request){ &m->as.exchange,
                                                        transport_nng__frame_of(m) };
        }
    }
    if (n == 1) {
        l->on_request(l->arg, requests[0].exchange, requests[0].message);
    } else if (n > 1) {
        atomic_load (&l->base.on_burst)(l->arg, requests, n);
    }
}

/* What a caller gets for an answer that is over the limit. */
static struct parcel *oversized_answer(const struct listener *l, const struct message *m)
{
    struct frame f;
    struct buf out;
    struct parcel *parcel = NULL;
    const struct slice ids = transport_nng__ids_of(m);
    buf_init(&out, WIRE_MESSAGE_MAX);
    (void)frame_decode(transport_nng__frame_of(m), &f, NULL); /* on failure: kind 0, trace 0 */
    if (frame_encode_error(&out, f.kind, f.trace_id, SHOAL_ETOOBIG,
                           "the answer is over the size limit; ask for less") == SHOAL_OK) {
        parcel = transport_nng__parcel_new(l->scheme, ids.data, ids.len, buf_slice(&out));
    }
    buf_release(&out);
    return parcel;
}

void transport_nng__answer(struct transport_exchange *exchange, struct slice message)
{
    struct message *m = (void *)exchange; /* it is the first member */
    struct pipe *p = m->pipe;
    struct listener *l = transport_nng__pipe_owner(p);
    const struct slice ids = transport_nng__ids_of(m);
    struct parcel *parcel = message.len <= WIRE_MESSAGE_MAX
                                ? transport_nng__parcel_new(l->scheme, ids.data, ids.len, message)
                                : oversized_answer(l, m);
    mem_free(m); /* only now: the answer may have been made of its bytes */
    mutex_lock(&l->mutex);
    assert(l->held > 0);
    l->held--;
    resume_first(l);
    mutex_unlock(&l->mutex);
    if (parcel != NULL) {
        transport_nng__pipe_send(p, parcel);
    } else {
        log_warn("connection over NNG dropped", LOG_STR("why", "out of memory for an answer"));
        transport_nng__pipe_cut(p); /* or its caller would wait until its deadline */
    }
    transport_nng__pipe_release(p);
}

/* --- connections ---------------------------------------------------------------------------- */

static void greeted(struct pipe *p)
{
    (void)p;
}

static void over(struct pipe *p)
{
    struct listener *l = transport_nng__pipe_owner(p);
    mutex_lock(&l->mutex);
    size_t i = 0;
    while (l->reading[i] != p) {
        i++;
        assert(i < l->reading_len);
    }
    l->reading[i] = l->reading[--l->reading_len];
    mutex_unlock(&l->mutex);
}

static void gone(void *owner)
{
    struct listener *l = owner;
    mutex_lock(&l->mutex);
    if (--l->pipes_len == 0) {
        cond_signal(&l->gone);
    }
    mutex_unlock(&l->mutex);
}

static const struct pipe_ops ops = {
    .hello = PIPE_HELLO_REP,
    .hello_there = PIPE_HELLO_REQ,
    .greeted = greeted,
    .admit = admit,
    .screen = screen,
    .burst_max = burst_max,
    .take = take_requests,
    .over = over,
    .gone = gone,
};

static bool enter(struct listener *l, struct pipe *p)
{
    mutex_lock(&l->mutex);
    const size_t before = l->pipes_len;
    const bool may = before < TRANSPORT_CONNECTIONS_MAX && !l->closing;
    if (may) {
        l->reading[l->reading_len++] = p;
        l->pipes_len++;
    }
    mutex_unlock(&l->mutex);
    if (may && before + 1 == TRANSPORT_CONNECTIONS_MAX) {
        log_warn("connections over NNG have reached their bound; more are refused",
                 LOG_U64("connections", TRANSPORT_CONNECTIONS_MAX));
    }
    return may;
}

/* Of what fails here the caller sees its connection lost. */
static void open_pipe(struct listener *l, struct pipe_link link, struct remote_host host)
{
    struct pipe *p = NULL;
    if (transport_nng__pipe_new(&ops, l, l->base.transport, link, l->scheme, &p) == SHOAL_OK) {
        struct peer_standing *standing = transport_nng__pipe_standing(p);
        standing->host = host;
        standing->has_certificate = transport_nng__has_scheme(l->scheme, "tls+tcp://");
        if (enter(l, p)) {
            transport_nng__pipe_start(p);
        }
        transport_nng__pipe_release(p);
    }
}

static void on_conn(void *arg, struct tcp_conn *conn)
{
    open_pipe(arg, (struct pipe_link){ .conn = conn }, tcp_conn_host(conn));
}

/* A shared port gives HTTP/2 away. Under TLS it gives all other sockets to NNG. */
static bool divert(void *arg, int fd, struct slice first)
{
    struct listener *l = arg;
    const struct nng_transport *t = (const struct nng_transport *)l->base.transport;
    const enum first_bytes protocol = first_bytes_judge(first);
    nng_stream *stream = NULL;
    if (protocol != FIRST_BYTES_OTHER && t->on_http2 != NULL) {
        t->on_http2(t->http2_arg, fd, protocol == FIRST_BYTES_HTTP2_TLS);
        return true;
    }
    if (l->stream == NULL) {
        return false;
    }
    (void)transport_nng__secure_listener(t, l->stream, &l->tls); /* The last files stay. */
    const struct remote_host host = remote_host_of(fd);
    if (transport_nng__secure_socket(l->stream, fd, &stream) == 0) {
        open_pipe(l, (struct pipe_link){ .stream = stream }, host);
    }
    return true;
}

static void on_accept(void *arg)
{
    struct listener *l = arg;
    const int rv = nng_aio_result(l->accept);
    if (rv == 0 && !l->resting) {
        open_pipe(l, (struct pipe_link){ .stream = nng_aio_get_output(l->accept, 0) },
                  (struct remote_host){ .is_other_machine = false });
    }
    l->resting = rv == NNG_ENOMEM || rv == NNG_ENOFILES;
    if (l->resting) {
        nng_sleep_aio(REST_MS, l->accept);
    } else if (rv != NNG_ECLOSED && rv != NNG_ECANCELED) {
        nng_stream_listener_accept(l->stream, l->accept);
    }
}

/* --- listeners ------------------------------------------------------------------------------ */

const char *transport_nng__listener_url(const struct transport_listener *l)
{
    return ((const struct listener *)l)->url;
}

void transport_nng__listener_free(struct transport_listener *listener)
{
    struct listener *l = (struct listener *)listener;
    if (l->port != NULL) {
        tcp_port_stop(l->port); /* Its thread may still use the stream. */
    } else if (l->stream != NULL) {
        nng_stream_listener_close(l->stream);
    }
    nng_aio_stop(l->accept); /* NULL is fine */
    mutex_lock(&l->mutex);
    l->closing = true;
    for (size_t i = 0; i < l->reading_len; i++) {
        transport_nng__pipe_stop(l->reading[i]);
    }
    while (l->waiting_len > 0) {
        resume_first(l);
    }
    while (l->pipes_len > 0) {
        cond_wait(&l->gone, &l->mutex); /* the callee answers each request by its deadline */
    }
    mutex_unlock(&l->mutex);
    tcp_port_free(l->port);
    nng_aio_free(l->accept);
    if (l->stream != NULL) {
        nng_stream_listener_free(l->stream);
    }
    unix_path_close(&l->path);
    cond_release(&l->gone);
    mutex_release(&l->mutex);
    mem_free(l);
}

/* Puts the port that was taken in the place of port 0. */
static int name_port(struct listener *l, unsigned port)
{
    char *at = strrchr(l->url, ':') + 1;
    const size_t room = sizeof(l->url) - (size_t)(at - l->url);
    return snprintf(at, room, "%u", port) < (int)room ? 0 : NNG_EADDRINVAL;
}

static int start_tcp(struct listener *l)
{
    const struct nng_transport *t = (const struct nng_transport *)l->base.transport;
    const bool tls = l->stream != NULL; /* Then NNG's threads read. */
    const bool is_lent = t->activated != NULL &&
                         strcmp(l->url + strlen(l->scheme), t->activated->address) == 0;
    const struct tcp_port_config config = {
        .url = l->url,
        .lent = is_lent ? t->activated : NULL,
        .name = "nng",
        .readers = tls ? 1 : t->base.lent + 1,
        .clock = t->clock,
        .accepted = on_conn,
        .divert = t->on_http2 == NULL && !tls ? NULL : divert,
        .silence_ms = tls ? SHARING_SILENCE_TLS_MS : SHARING_SILENCE_MS,
        .arg = l,
    };
    const int rv = tcp_port_open(&config, &l->port);
    return rv == 0 ? name_port(l, tcp_port_number(l->port)) : rv;
}

static int start_ipc(struct listener *l)
{
    int rv = nng_stream_listener_set_int(l->stream, NNG_OPT_IPC_PERMISSIONS, IPC_MODE);
    return rv == 0 ? nng_stream_listener_listen(l->stream) : rv;
}

static int start(struct listener *l)
{
    if (transport_nng__has_scheme(l->url, "tcp://")) {
        l->scheme = "tcp://";
        return start_tcp(l);
    }
    const bool ipc = transport_nng__has_scheme(l->url, "ipc://");
    l->scheme = ipc ? "ipc://" : "tls+tcp://";
    if (!ipc) {
        const int rv = transport_nng__socket_listener(l->url, &l->stream);
        return rv == 0 ? start_tcp(l) : rv;
    }
    int rv = nng_stream_listener_alloc(&l->stream, l->url);
    if (rv != 0) {
        return rv;
    }
    rv = start_ipc(l);
    if (rv != 0) {
        return rv;
    }
    rv = nng_aio_alloc(&l->accept, on_accept, l);
    if (rv != 0) {
        return rv;
    }
    nng_stream_listener_accept(l->stream, l->accept);
    return 0;
}

/* A path that is too long for a socket gets a short name, under which others dial it too. */
static enum shoal_err take_url(struct listener *l, const struct nng_transport *t, const char *url,
                               struct errbuf *why)
{
    if (!transport_nng__has_scheme(url, "ipc://")) {
        return transport_nng__take_url(t, url, l->url, why);
    }
    TRY(unix_path_open(&l->path, url + strlen("ipc://"), why));
    (void)snprintf(l->url, sizeof(l->url), "ipc://%s", l->path.address.sun_path);
    return SHOAL_OK;
}

enum shoal_err transport_nng__listen(struct transport *t, const char *url,
                                     transport_on_request *on_request, void *arg,
                                     struct transport_listener **out, struct errbuf *why)
{
    struct listener *l = mem_calloc(1, sizeof(*l));
    if (l == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = take_url(l, (const struct nng_transport *)t, url, why);
    if (rc != SHOAL_OK) {
        mem_free(l);
        return rc;
    }
    mutex_init(&l->mutex);
    cond_init(&l->gone);
    l->base.transport = t;
    l->on_request = on_request;
    l->arg = arg;
    int rv = start(l);
    if (rv != 0) {
        transport_nng__listener_free(&l->base);
        return transport_nng__failed(rv, why);
    }
    *out = &l->base;
    return SHOAL_OK;
}
