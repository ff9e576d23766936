/* A connection of HTTP/2, by nghttp2. No thread belongs to it: whoever has something to do for it
 * takes its lock.
 *
 * A reader feeds the session with what has come, and has the socket watched again. Only then does
 * it run the calls that are complete, so a slow call holds up no other on its connection. The
 * thread that has answered a call also sends the reply. A lone search is thus read, run and sent by
 * one thread.
 *
 * The windows of flow control are wide open. Memory is bounded by refusing calls, as over HTTP. */
#include "server/front/grpc/connection.h"

#include "base/mem.h"
#include "server/front/grpc/exchange.h"

#include <assert.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

/* So many calls of one connection are under way at once. The client queues the others. */
#define STREAMS_MAX 128
#define WINDOW_BYTES (16 << 20)
#define FRAME_BYTES_MAX (1 << 20)
/* A connection without calls is closed after so long. Clients connect again by themselves. */
#define IDLE_MS 600000u
#define READ_BYTES (64u << 10)
/* After so many reads the other connections have their turn. */
#define READS_MAX 16
/* Frames are collected up to so many bytes for one send. */
#define SEND_BYTES (64u << 10)
/* A connection keeps a buffer of this size between two sends. */
#define SEND_BYTES_KEPT (16u << 10)

struct grpc_stream {
    struct grpc_exchange exchange; /* first, so that `done` finds its stream */
    struct grpc_conn *conn;
    /* guarded by the connection's mutex */
    struct grpc_stream *prev, *next, *next_ready;
    int32_t id;
    bool is_running; /* The exchange belongs to another thread. */
    bool is_closed;
    bool is_responding;
    uint64_t expires_ns; /* 0: never */
    size_t reply_sent;
};

static uint64_t now_ns(const struct grpc_conn *c)
{
    return clock_mono_ns(c->server->limits->clock);
}

/* --- the end of a connection ------------------------------------------------------------------ */

static void stream_free(struct grpc_stream *st)
{
    grpc_exchange_release(&st->exchange);
    mem_free(st);
}

static void close_stream(struct grpc_conn *c, struct grpc_stream *st)
{
    *(st->prev != NULL ? &st->prev->next : &c->streams) = st->next;
    if (st->next != NULL) {
        st->next->prev = st->prev;
    }
    c->idle_until_ns = now_ns(c) + IDLE_MS * NS_PER_MS;
    st->is_closed = true;
    atomic_store(&st->exchange.is_canceled, true);
    if (!st->is_running) {
        stream_free(st);
    }
}

/* The waits on the socket end by this, and give up their holds. The session is not used again. */
static void cut(struct grpc_conn *c)
{
    c->is_cut = true;
    tcp_conn_cut(c->socket);
    while (c->streams != NULL) {
        close_stream(c, c->streams);
    }
}

static void conn_free(struct grpc_conn *c)
{
    nghttp2_session_del(c->session);
    grpc_channel_release(&c->channel);
    tcp_conn_free(c->socket);
    http_guest_leave(c->server->config.http, c->peer);
    buf_release(&c->out);
    mutex_release(&c->mutex);
    mem_free(c);
}

/* Gives up a hold, and the lock. */
static void release(struct grpc_conn *c)
{
    struct grpc_server *s = c->server;
    const bool is_last = --c->holds == 0;
    mutex_unlock(&c->mutex);
    if (!is_last) {
        return;
    }
    mutex_lock(&s->mutex);
    *(c->prev != NULL ? &c->prev->next : &s->conns) = c->next;
    if (c->next != NULL) {
        c->next->prev = c->prev;
    }
    conn_free(c);
    cond_broadcast(&s->changed);
    mutex_unlock(&s->mutex);
}

/* --- sending ---------------------------------------------------------------------------------- */

static void on_room(void *arg);

/* Fills the empty buffer with the next frames. It returns false on failure. */
static bool collect(struct grpc_conn *c)
{
    buf_reset(&c->out);
    c->out_sent = 0;
    while (c->out.len < SEND_BYTES) {
        const uint8_t *bytes = NULL;
        const ssize_t n = nghttp2_session_mem_send(c->session, &bytes);
        if (n <= 0) {
            return n == 0;
        }
        if (buf_append(&c->out, bytes, (size_t)n) != SHOAL_OK) {
            return false;
        }
    }
    return true;
}

static enum grpc_channel_result send_all(struct grpc_conn *c)
{
    while (c->out_sent < c->out.len || collect(c)) {
        size_t len = 0;
        if (c->out.len == 0) {
            return CHANNEL_OK;
        }
        const enum grpc_channel_result result = grpc_channel_send(
            &c->channel, buf_part(&c->out, c->out_sent, c->out.len - c->out_sent), &len);
        if (result != CHANNEL_OK) {
            return result;
        }
        c->out_sent += len;
    }
    return CHANNEL_ENDED;
}

/* Sends what the socket takes, and ends the connection if nothing is left to do on it. */
static void flush(struct grpc_conn *c)
{
    assert(mutex_is_held(&c->mutex));
    if (c->is_cut || c->stuck_since_ns != 0) {
        return;
    }
    const enum grpc_channel_result result = send_all(c);
    if (result == CHANNEL_WANTS_ROOM && tcp_conn_wait(c->socket, TCP_WAIT_ROOM, on_room, c) == 0) {
        c->holds++;
        c->stuck_since_ns = now_ns(c);
    } else if (result == CHANNEL_WANTS_ROOM || result == CHANNEL_ENDED ||
               (!nghttp2_session_want_read(c->session) &&
                !nghttp2_session_want_write(c->session))) {
        cut(c);
    } else if (result == CHANNEL_OK && c->out.cap > SEND_BYTES_KEPT) {
        buf_release(&c->out);
    }
}

static void on_room(void *arg)
{
    struct grpc_conn *c = arg;
    mutex_lock(&c->mutex);
    c->stuck_since_ns = 0;
    flush(c);
    release(c);
}

/* --- replies ---------------------------------------------------------------------------------- */

/* nghttp2 copies both, and puts the name into lower case. */
static nghttp2_nv header(const char *name, const char *value)
{
    return (nghttp2_nv){ .name = (uint8_t *)(uintptr_t)name,
                         .value = (uint8_t *)(uintptr_t)value,
                         .namelen = strlen(name),
                         .valuelen = strlen(value) };
}

static size_t put_trailers(const struct grpc_exchange *x, nghttp2_nv *out)
{
    for (size_t i = 0; i < x->trailers_len; i++) {
        out[i] = header(x->trailers[i].name, x->trailers[i].value);
    }
    return x->trailers_len;
}

static ssize_t read_reply(nghttp2_session *session, int32_t id, uint8_t *room, size_t room_len,
                          uint32_t *flags, nghttp2_data_source *source, void *arg)
{
    nghttp2_nv trailers[GRPC_TRAILERS_MAX];
    struct grpc_stream *st = source->ptr;
    const struct grpc_exchange *x = &st->exchange;
    const size_t left = x->reply.len - st->reply_sent;
    const size_t len = left < room_len ? left : room_len;
    (void)arg;
    memcpy(room, x->reply.data + st->reply_sent, len);
    st->reply_sent += len;
    if (len == left) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        if (nghttp2_submit_trailer(session, id, trailers, put_trailers(x, trailers)) != 0) {
            return NGHTTP2_ERR_CALLBACK_FAILURE;
        }
    }
    return (ssize_t)len;
}

/* An error is one block of header fields, with the trailers among them. */
static int respond(struct grpc_conn *c, struct grpc_stream *st)
{
    const struct grpc_exchange *x = &st->exchange;
    const nghttp2_data_provider body = { .source.ptr = st, .read_callback = read_reply };
    nghttp2_nv head[3 + GRPC_TRAILERS_MAX] = {
        header(":status", x->http_status == 200 ? "200" : "415"),
        header("content-type", "application/grpc"),
        header("grpc-accept-encoding", "gzip"),
    };
    size_t len = 3;
    if (x->reply.len == 0) {
        len += put_trailers(x, head + len);
    } else if (x->is_gzip) {
        head[len++] = header("grpc-encoding", "gzip");
    }
    st->is_responding = true;
    st->expires_ns = now_ns(c) +
                     (c->server->limits->send_ms + x->reply.len / HTTP_BYTES_PER_MS) * NS_PER_MS;
    const int failed = nghttp2_submit_response(c->session, st->id, head, len,
                                               x->reply.len == 0 ? NULL : &body);
    return failed == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static void on_done(struct grpc_exchange *x)
{
    struct grpc_stream *st = (struct grpc_stream *)x;
    struct grpc_conn *c = st->conn;
    mutex_lock(&c->mutex);
    st->is_running = false;
    if (st->is_closed) {
        stream_free(st);
    } else if (respond(c, st) == 0) {
        flush(c);
    } else {
        cut(c);
    }
    release(c);
}

/* --- nghttp2's callbacks, under the lock ------------------------------------------------------ */

/* Returns the stream while its request is wanted. */
static struct grpc_stream *receiving(nghttp2_session *session, int32_t id)
{
    struct grpc_stream *st = nghttp2_session_get_stream_user_data(session, id);
    return st != NULL && !st->is_running && !st->exchange.is_answered ? st : NULL;
}

static bool is_head(const nghttp2_frame *frame)
{
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static int on_begin(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct grpc_conn *c = arg;
    if (!is_head(frame)) {
        return 0;
    }
    struct grpc_stream *st = mem_alloc(sizeof(*st));
    if (st == NULL) {
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    *st = (struct grpc_stream){ .conn = c, .next = c->streams, .id = frame->hd.stream_id };
    grpc_exchange_init(&st->exchange, &c->server->config, c->peer, c->channel.tls != NULL);
    st->exchange.req.is_remote = c->is_remote;
    st->expires_ns = grpc_exchange_expires_ns(&st->exchange);
    if (st->next != NULL) {
        st->next->prev = st;
    }
    c->streams = st;
    return nghttp2_session_set_stream_user_data(session, st->id, st);
}

static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                    size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags,
                    void *arg)
{
    struct grpc_stream *st = receiving(session, frame->hd.stream_id);
    (void)flags;
    (void)arg;
    if (st != NULL && is_head(frame)) {
        grpc_exchange_field(&st->exchange, slice_make(name, name_len),
                            slice_make(value, value_len));
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *bytes,
                   size_t len, void *arg)
{
    struct grpc_stream *st = receiving(session, id);
    (void)flags;
    if (st == NULL) {
        return 0;
    }
    grpc_exchange_data(&st->exchange, slice_make(bytes, len));
    st->expires_ns = grpc_exchange_expires_ns(&st->exchange);
    return st->exchange.is_answered ? respond(arg, st) : 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct grpc_conn *c = arg;
    struct grpc_stream *st = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    if (!c->is_greeted) {
        c->is_greeted = true;
        c->idle_until_ns = now_ns(c) + IDLE_MS * NS_PER_MS;
    }
    if (st == NULL || st->is_running || st->is_responding ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA)) {
        return 0;
    }
    if (is_head(frame) && !st->exchange.is_answered) {
        grpc_exchange_head(&st->exchange);
    }
    if (st->exchange.is_answered) {
        return respond(c, st);
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        st->is_running = true;
        st->expires_ns = 0;
        st->next_ready = c->ready;
        c->ready = st;
        c->holds++;
    }
    return 0;
}

/* A client that was refused early is told to send no more (RFC 9113, section 8.1). */
static int on_sent(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    const int32_t id = frame->hd.stream_id;
    (void)arg;
    if (frame->hd.type != NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0 ||
        nghttp2_session_get_stream_remote_close(session, id) != 0) {
        return 0;
    }
    return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
}

static int on_closed(nghttp2_session *session, int32_t id, uint32_t error, void *arg)
{
    struct grpc_stream *st = nghttp2_session_get_stream_user_data(session, id);
    (void)error;
    if (st != NULL) {
        (void)nghttp2_session_set_stream_user_data(session, id, NULL);
        close_stream(arg, st);
    }
    return 0;
}

/* --- reading ---------------------------------------------------------------------------------- */

/* Returns false if the connection has ended. */
static bool receive(struct grpc_conn *c)
{
    uint8_t bytes[READ_BYTES];
    for (int i = 0; i < READS_MAX; i++) {
        size_t len = 0;
        const enum grpc_channel_result result = grpc_channel_read(&c->channel, bytes, sizeof(bytes),
                                                                  &len);
        if (result != CHANNEL_OK) {
            return result != CHANNEL_ENDED;
        }
        if (nghttp2_session_mem_recv(c->session, bytes, len) < 0) {
            return false;
        }
        if (len < sizeof(bytes) && c->channel.tls == NULL) {
            break;
        }
    }
    return true;
}

/* The calls go to the pools in the order of their coming. The last may run on this thread, if
 * another reader is left. */
static void run_ready(struct grpc_server *s, struct grpc_stream *newest)
{
    struct grpc_stream *oldest = NULL;
    while (newest != NULL) {
        struct grpc_stream *st = newest;
        newest = st->next_ready;
        st->next_ready = oldest;
        oldest = st;
    }
    const bool may_stay = atomic_fetch_add(&s->staying, 1) < s->staying_max;
    while (oldest != NULL) {
        struct grpc_stream *st = oldest;
        oldest = st->next_ready;
        grpc_exchange_run(&st->exchange, may_stay && oldest == NULL, on_done);
    }
    (void)atomic_fetch_sub(&s->staying, 1);
}

static void on_readable(void *arg)
{
    struct grpc_conn *c = arg;
    struct grpc_server *s = c->server;
    mutex_lock(&c->mutex);
    if (!c->is_cut && !receive(c)) {
        cut(c);
    }
    flush(c);
    struct grpc_stream *ready = c->ready;
    c->ready = NULL;
    if (!c->is_cut && tcp_conn_wait(c->socket, TCP_WAIT_IDLE, on_readable, c) == 0) {
        c->holds++;
    } else {
        cut(c);
    }
    release(c);
    run_ready(s, ready);
}

/* --- the beginning ---------------------------------------------------------------------------- */

static bool open_session(struct grpc_conn *c)
{
    static const nghttp2_settings_entry settings[] = {
        { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX },
        { NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW_BYTES },
        { NGHTTP2_SETTINGS_MAX_FRAME_SIZE, FRAME_BYTES_MAX },
    };
    nghttp2_session_callbacks *callbacks = NULL;
    if (nghttp2_session_callbacks_new(&callbacks) != 0) {
        return false;
    }
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_field);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_closed);
    const int failed = nghttp2_session_server_new(&c->session, callbacks, c);
    nghttp2_session_callbacks_del(callbacks);
    c->session = failed == 0 ? c->session : NULL;
    return failed == 0 &&
           nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, settings,
                                   sizeof(settings) / sizeof(settings[0])) == 0 &&
           nghttp2_session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0,
                                                 4 * WINDOW_BYTES) == 0;
}

static bool name_peer(int fd, char out[INET6_ADDRSTRLEN])
{
    struct sockaddr_storage name;
    socklen_t len = sizeof(name);
    return getpeername(fd, (struct sockaddr *)&name, &len) == 0 &&
           getnameinfo((struct sockaddr *)&name, len, out, INET6_ADDRSTRLEN, NULL, 0,
                       NI_NUMERICHOST) == 0;
}

struct grpc_conn *grpc__conn_open(struct grpc_server *s, int fd, bool is_tls)
{
    struct grpc_conn *c = mem_calloc(1, sizeof(*c));
    const bool has_place = c != NULL && name_peer(fd, c->peer) &&
                           http_guest_enter(s->config.http, c->peer);
    struct tcp_conn *socket = has_place ? tcp_port_adopt(s->port, fd) : NULL;
    if (socket == NULL) {
        if (has_place) {
            http_guest_leave(s->config.http, c->peer);
        }
        (void)close(fd);
        mem_free(c);
        return NULL;
    }
    c->server = s;
    c->socket = socket;
    c->is_remote = tcp_conn_host(socket).is_other_machine;
    c->holds = 1;
    c->idle_until_ns = now_ns(c) + s->limits->head_ms * NS_PER_MS;
    mutex_init(&c->mutex);
    buf_init(&c->out, SEND_BYTES + FRAME_BYTES_MAX);
    if (grpc_channel_init(&c->channel, fd, is_tls ? s->credentials : NULL) != SHOAL_OK ||
        !open_session(c) || tcp_conn_wait(socket, TCP_WAIT_IDLE, on_readable, c) != 0) {
        conn_free(c);
        return NULL;
    }
    return c;
}

/* --- what the server asks --------------------------------------------------------------------- */

static void say_farewell(struct grpc_conn *c, enum grpc_farewell step)
{
    const int32_t last = nghttp2_session_get_last_proc_stream_id(c->session);
    const int failed = step == FAREWELL_ANNOUNCED
                           ? nghttp2_submit_shutdown_notice(c->session)
                           : nghttp2_submit_goaway(c->session, NGHTTP2_FLAG_NONE, last,
                                                   NGHTTP2_NO_ERROR, NULL, 0);
    c->farewell = step;
    if (failed != 0 || !c->is_greeted) {
        cut(c);
    }
}

static void sweep(struct grpc_conn *c)
{
    const uint64_t now = now_ns(c);
    if (c->stuck_since_ns != 0 &&
        now > c->stuck_since_ns + c->server->limits->send_ms * NS_PER_MS) {
        cut(c);
        return;
    }
    for (struct grpc_stream *st = c->streams; st != NULL; st = st->next) {
        if (st->expires_ns != 0 && now > st->expires_ns &&
            nghttp2_submit_rst_stream(c->session, NGHTTP2_FLAG_NONE, st->id, NGHTTP2_CANCEL) == 0) {
            st->expires_ns = 0;
        }
    }
    const bool is_idle = c->streams == NULL && now > c->idle_until_ns;
    if (c->farewell == FAREWELL_ANNOUNCED) {
        say_farewell(c, FAREWELL_SAID);
    } else if (c->farewell == FAREWELL_NONE &&
               (is_idle || (c->is_greeted && http_server_is_draining(c->server->config.http)))) {
        say_farewell(c, FAREWELL_ANNOUNCED);
    }
    flush(c);
}

void grpc__conn_sweep(struct grpc_conn *c)
{
    mutex_lock(&c->mutex);
    if (!c->is_cut) {
        sweep(c);
    }
    mutex_unlock(&c->mutex);
}

void grpc__conn_dismiss(struct grpc_conn *c)
{
    mutex_lock(&c->mutex);
    if (!c->is_cut && c->farewell != FAREWELL_SAID) {
        say_farewell(c, FAREWELL_SAID);
        flush(c);
    }
    mutex_unlock(&c->mutex);
}

void grpc__conn_cut(struct grpc_conn *c)
{
    mutex_lock(&c->mutex);
    cut(c);
    mutex_unlock(&c->mutex);
}
