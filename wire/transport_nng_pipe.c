/* What comes is read into a `struct message`. Small messages are copied out of it; a large one is
 * handed over in it, and the pipe goes on with a new one. The owner gets the messages that came at
 * once as one burst. Reading goes on before that, since the owner may keep the thread; what is
 * beyond a burst is taken by another thread. An owner that takes quickly gets all from one thread.
 * Memory grows with what came, not with what was announced.
 *
 * NNG ends a connection over TLS when anything on it is cancelled, and loses what it has taken and
 * not sent yet. There a pipe that is stopped reads on until nobody else holds it. Then it sends a
 * length that no message has, and the other side, which has got everything before that, closes the
 * connection.
 *
 * NNG never ends an operation that begins on a closed stream. So whoever closes it says so first
 * (`cut`), and whoever begins an operation looks afterwards, and cancels it.
 *
 * A connection of a port (tcp_port.h) has no stream. The pipe reads by itself, and the port calls
 * back where an aio would. transport_nng_pipe_send.c sends. */
#include "base/bytes.h"
#include "base/mem.h"
#include "wire/frame.h"
#include "wire/transport_nng_pipe_private.h"

#include <assert.h>
#include <stdatomic.h>
#include <string.h>

#define HELLO_LEN 8u
#define GOODBYE "\xff\xff\xff\xff\xff\xff\xff\xff"
#define GOODBYE_MS 1000 /* for the other side to close */
#define LAST_ID 0x80u   /* in the first byte of a message's own id */
#define IDS_LEN_MAX 32u /* NNG lets eight pass */
#define UNKNOWN 0u
#define NO_MESSAGE SIZE_MAX

#define ROOM_FIRST 4096u
#define ROOM_KEPT_MAX (64u << 10) /* who sent much in one message may not again */
#define COPIED_MAX (16u << 10)
/* Where a message's ids begin in `bytes`, so that its frame is aligned to 16 behind a single one.
 */
#define IDS_AT (16u - PIPE_ID_LEN)

/* --- life ----------------------------------------------------------------------------------- */

static void link_free(struct pipe_link link)
{
    if (link.conn != NULL) {
        tcp_conn_free(link.conn);
        return;
    }
    nng_stream_close(link.stream);
    nng_stream_free(link.stream);
}

/* NNG's timer may still be about to cancel an operation that has just finished, and then uses the
 * stream. Only freeing the aio waits for that, so the stream goes last. */
static void free_stream_last(nng_aio *end, void *stream, int rv)
{
    nng_aio_free(nng_aio_get_input(end, 0));
    nng_aio_free(nng_aio_get_input(end, 1));
    nng_stream_free(stream);
    nng_aio_finish(end, rv);
}

/* Runs in callbacks of these aios too, so they and the stream are freed by NNG's reaper. That
 * cancels `end` when it frees it. */
static void pipe_free(struct pipe *p)
{
    if (p->end != NULL && nng_aio_begin(p->end)) {
        nng_stream_close(p->link.stream);
        (void)nng_aio_set_input(p->end, 0, p->receive);
        (void)nng_aio_set_input(p->end, 1, p->send_slowly);
        nng_aio_defer(p->end, free_stream_last, p->link.stream);
    } else {
        link_free(p->link);
        nng_aio_reap(p->receive); /* NULL is fine for all */
        nng_aio_reap(p->send_slowly);
    }
    nng_aio_reap(p->send);
    nng_aio_reap(p->end);
    if (!p->started) {
        mem_free(p->parcels); /* the hello */
    }
    mem_free(p->in);
    mutex_release(&p->mutex);
    mem_free(p);
}

void transport_nng__pipe_hold(struct pipe *p)
{
    (void)atomic_fetch_add(&p->holds, 1);
}

void transport_nng__pipe_take_zone(struct pipe *p, const char *claimed)
{
    if (atomic_exchange(&p->has_claimed, true)) {
        return;
    }
    const bool is_certified = p->tls && transport_nng__certified_zone(p->link.stream, p->zone);
    if (!is_certified && !(p->tls && p->transport->is_zone_certified)) {
        (void)slice_put(p->zone, sizeof(p->zone), 0, slice_from_str(claimed));
    }
    atomic_store(&p->has_zone, true);
}

const char *transport_nng__pipe_zone(const struct pipe *p)
{
    return atomic_load(&p->has_zone) ? p->zone : "";
}

static struct parcel *hello_new(const char *hello)
{
    struct parcel *parcel = mem_alloc(sizeof(*parcel) + HELLO_LEN);
    if (parcel != NULL) {
        *parcel = (struct parcel){ .len = HELLO_LEN };
        memcpy(parcel->bytes, hello, HELLO_LEN);
    }
    return parcel;
}

/* Who reads is left. */
static void part(struct pipe *p)
{
    struct parcel *goodbye = atomic_load(&p->over) ? NULL : hello_new(GOODBYE);
    if (goodbye == NULL) {
        transport_nng__pipe_cut(p);
        return;
    }
    transport_nng__pipe_hold(p);
    nng_sleep_aio(GOODBYE_MS, p->send);
    transport_nng__pipe_send(p, goodbye);
}

static void on_parted(void *arg)
{
    struct pipe *p = arg;
    transport_nng__pipe_cut(p);
    transport_nng__pipe_release(p);
}

void transport_nng__pipe_release(struct pipe *p)
{
    unsigned holds = atomic_load(&p->holds);
    do {
        if (holds == 2 && p->tls && atomic_load(&p->stopped) &&
            !atomic_exchange(&p->parted, true)) {
            part(p);
            holds = atomic_load(&p->holds);
        }
    } while (!atomic_compare_exchange_weak(&p->holds, &holds, holds - 1));
    if (holds == 1) {
        const struct pipe_ops *ops = p->ops;
        void *owner = p->owner;
        const bool started = p->started;
        pipe_free(p);
        if (started) {
            ops->gone(owner);
        }
    }
}

void *transport_nng__pipe_owner(const struct pipe *p)
{
    return p->owner;
}

struct peer_standing *transport_nng__pipe_standing(struct pipe *p)
{
    return &p->standing;
}

int transport_nng__pipe_failure(const struct pipe *p)
{
    return p->failure;
}

void transport_nng__pipe_stop(struct pipe *p)
{
    transport_nng__pipe_hold(p);
    atomic_store(&p->stopped, true);
    if (p->link.conn != NULL) {
        tcp_conn_stop(p->link.conn);
    } else if (!p->tls) {
        nng_aio_cancel(p->receive);
    }
    transport_nng__pipe_release(p);
}

void transport_nng__pipe_cut(struct pipe *p)
{
    atomic_store(&p->cut, true);
    if (p->link.conn != NULL) {
        tcp_conn_cut(p->link.conn);
    } else {
        nng_stream_close(p->link.stream);
    }
}

/* --- messages ------------------------------------------------------------------------------- */

struct slice transport_nng__ids_of(const struct message *m)
{
    return slice_make(m->bytes + IDS_AT, m->ids_len);
}

struct slice transport_nng__frame_of(const struct message *m)
{
    return slice_make(m->bytes + IDS_AT + m->ids_len, m->len - m->ids_len);
}

/* What came, from the prefix of a message on. */
static char *received(const struct pipe *p)
{
    return p->in->bytes + IDS_AT - p->prefix_len;
}

static struct message *message_new(struct pipe *p, size_t room)
{
    struct message *m = mem_alloc(sizeof(*m) + IDS_AT + room);
    if (m != NULL) {
        *m = (struct message){ .as.exchange.transport = p->transport, .pipe = p, .room = room };
    }
    return m;
}

/* Drops what was taken. A room that was filled is doubled, up to the size of the first message,
 * which is `len`, or to that of a room that is kept. */
static bool make_room(struct pipe *p, size_t len)
{
    struct message *m = p->in;
    const size_t most = len > ROOM_KEPT_MAX ? len : ROOM_KEPT_MAX;
    const bool grows = m->len == m->room && m->room < most;
    if (p->taken > 0) {
        m->len -= p->taken;
        memmove(received(p), received(p) + p->taken, m->len);
        p->taken = 0;
    }
    if (!grows) {
        return true;
    }
    const size_t room = most < 2 * m->room ? most : 2 * m->room;
    m = mem_realloc(m, sizeof(*m) + IDS_AT + room);
    if (m != NULL) {
        m->room = room;
        p->in = m;
    }
    return m != NULL;
}

/* The length of the first message that is not taken, with its prefix; UNKNOWN or NO_MESSAGE. */
static size_t first_len(const struct pipe *p)
{
    const char *at = received(p) + p->taken;
    if (!p->greeted || p->in->len - p->taken < p->prefix_len) {
        return UNKNOWN;
    }
    const uint64_t len = bytes_get_be64(at + p->prefix_len - LENGTH_LEN);
    const bool is = (p->prefix_len == LENGTH_LEN || at[0] == IPC_MESSAGE) && len >= PIPE_ID_LEN &&
                    len <= WIRE_MESSAGE_MAX + PIPE_ID_LEN;
    return is ? p->prefix_len + (size_t)len : NO_MESSAGE;
}

/* Of the ids before a frame; 0 when the last one is missing. */
static size_t find_ids(const struct message *m, size_t message_len)
{
    for (size_t end = PIPE_ID_LEN; end <= message_len && end <= IDS_LEN_MAX; end += PIPE_ID_LEN) {
        if (((unsigned char)m->bytes[IDS_AT + end - PIPE_ID_LEN] & LAST_ID) != 0) {
            return end;
        }
    }
    return 0;
}

/* What came behind the first `len` bytes, in a message of its own; NULL when out of memory. */
static struct message *rest_of(struct pipe *p, size_t len)
{
    const struct message *m = p->in;
    const size_t rest_len = m->len - len;
    const size_t room = m->room <= ROOM_KEPT_MAX ? m->room : ROOM_FIRST;
    struct message *rest = message_new(p, rest_len < room ? room : rest_len);
    if (rest != NULL) {
        memcpy(rest->bytes + IDS_AT - p->prefix_len, received(p) + len, rest_len);
        rest->len = rest_len;
    }
    return rest;
}

/* --- reading -------------------------------------------------------------------------------- */

/* Goes on with `rv` on one of NNG's threads. */
static void resume_with(struct pipe *p, int rv)
{
    if (nng_aio_begin(p->receive)) { /* always: the aio is stopped when the pipe is freed */
        nng_aio_finish(p->receive, rv);
    }
}

void transport_nng__pipe_resume(struct pipe *p)
{
    resume_with(p, 0);
}

static void on_readable(void *arg);

static void receive_stream(struct pipe *p, bool idle)
{
    const struct message *m = p->in;
    nng_iov iov = { .iov_buf = received(p) + m->len, .iov_len = m->room - m->len };
    nng_aio_set_timeout(p->receive, idle ? NNG_DURATION_INFINITE : STALLED_MS);
    (void)nng_aio_set_iov(p->receive, 1, &iov); /* fails for many only */
    nng_stream_recv(p->link.stream, p->receive);
    if (atomic_load(&p->cut) || (atomic_load(&p->stopped) && !p->tls)) {
        nng_aio_cancel(p->receive);
    }
}

/* The role of who reads goes to a callback. */
static void receive(struct pipe *p)
{
    assert(p->in->len < p->in->room);
    const bool idle = p->greeted && p->in->len == 0;
    transport_nng__pipe_hold(p); /* the callback may release the reader's */
    if (p->link.conn == NULL) {
        receive_stream(p, idle);
    } else {
        const int rv = tcp_conn_wait(p->link.conn, idle ? TCP_WAIT_IDLE : TCP_WAIT_REST,
                                     on_readable, p);
        if (rv != 0) {
            resume_with(p, rv);
        }
    }
    transport_nng__pipe_release(p);
}

static bool take_hello(struct pipe *p)
{
    char *at = received(p);
    p->greeted = memcmp(at, p->ops->hello_there, HELLO_LEN) == 0;
    p->in->len -= HELLO_LEN;
    memmove(at, at + HELLO_LEN, p->in->len);
    if (p->greeted) {
        p->ops->greeted(p);
    }
    return p->greeted;
}

enum pipe_reading { READING_FAILED, READING_PASSED_ON, READING_GOES_ON, READING_NEEDS_BYTES };

/* Takes the first message out of what came, and sets *out if it returns READING_GOES_ON. After a
 * refusal of the owner the pipe may already be read by another thread. */
static enum pipe_reading next_message(struct pipe *p, struct message **out)
{
    const size_t len = first_len(p);
    if (len == NO_MESSAGE) {
        return READING_FAILED;
    }
    if (len == UNKNOWN || len > p->in->len - p->taken) {
        return make_room(p, len) ? READING_NEEDS_BYTES : READING_FAILED;
    }
    const size_t message_len = len - p->prefix_len;
    const bool is_copied = len <= COPIED_MAX || p->taken > 0;
    SCOPED(mem_free)
    struct message *made = is_copied ? message_new(p, message_len) : rest_of(p, len);
    if (made == NULL) {
        return READING_FAILED;
    }
    struct message *m = is_copied ? made : p->in;
    if (is_copied) {
        memcpy(m->bytes + IDS_AT, received(p) + p->taken + p->prefix_len, message_len);
    }
    m->ids_len = find_ids(m, message_len);
    if (m->ids_len == 0) {
        return READING_FAILED;
    }
    if (!p->ops->admit(p, m)) {
        return READING_PASSED_ON;
    }
    m->len = message_len;
    p->taken += is_copied ? len : 0;
    p->in = is_copied ? p->in : made;
    made = NULL;
    if (p->ops->screen != NULL) {
        p->ops->screen(p, m);
    }
    *out = m;
    return READING_GOES_ON;
}

/* Hands the owner the messages that have come whole. Returns READING_GOES_ON if this thread is
 * still who reads. */
static enum pipe_reading read_burst(struct pipe *p)
{
    struct message *burst[TRANSPORT_BURST_MAX];
    const size_t most = p->ops->burst_max(p);
    size_t len = 0;
    enum pipe_reading reading = READING_GOES_ON;
    assert(most > 0 && most <= TRANSPORT_BURST_MAX);
    while (len < most && (reading = next_message(p, &burst[len])) == READING_GOES_ON) {
        len++;
    }
    if (reading == READING_GOES_ON && p->in->len == p->taken) {
        reading = make_room(p, UNKNOWN) ? READING_NEEDS_BYTES : READING_FAILED;
    }
    const bool is_quick = p->ops->takes_quickly && p->link.conn != NULL;
    if (is_quick && len > 0) {
        p->ops->take(p, burst, len);
    }
    if (reading == READING_NEEDS_BYTES) {
        receive(p);
        reading = READING_PASSED_ON;
    } else if (reading == READING_GOES_ON && !is_quick) {
        transport_nng__pipe_resume(p);
        reading = READING_PASSED_ON;
    }
    if (!is_quick && len > 0) {
        p->ops->take(p, burst, len);
    }
    return reading;
}

/* False when the pipe cannot go on; else somebody else reads now. */
static bool read_on(struct pipe *p)
{
    if (!p->greeted && p->in->len >= HELLO_LEN && !take_hello(p)) {
        return false;
    }
    enum pipe_reading reading = READING_GOES_ON;
    transport_nng__pipe_hold(p); /* The next reader may release the hold of that role. */
    while (reading == READING_GOES_ON) {
        reading = read_burst(p);
    }
    transport_nng__pipe_release(p);
    return reading == READING_PASSED_ON;
}

static void take_bytes(struct pipe *p, int rv, size_t len)
{
    p->failure = rv;
    const bool came = p->failure == 0;
    const bool stopped = atomic_load(&p->stopped);
    if (came && !stopped) {
        p->in->len += len;
    }
    if (!came || stopped || !read_on(p)) {
        if (!stopped) {
            transport_nng__pipe_cut(p); /* nobody is there to take anything */
        }
        if (p->tls) {
            atomic_store(&p->over, true);
            nng_aio_cancel(p->send); /* it waits for this, if it does */
        }
        p->ops->over(p);
        transport_nng__pipe_release(p);
    }
}

static void on_received(void *arg)
{
    struct pipe *p = arg;
    take_bytes(p, nng_aio_result(p->receive), nng_aio_count(p->receive));
}

static void on_readable(void *arg)
{
    struct pipe *p = arg;
    const struct message *m = p->in;
    size_t len;
    const int rv = tcp_conn_read(p->link.conn, received(p) + m->len, m->room - m->len, &len);
    take_bytes(p, rv == NNG_EAGAIN ? 0 : rv, len);
}

/* --- beginning ------------------------------------------------------------------------------ */

enum shoal_err transport_nng__pipe_new(const struct pipe_ops *ops, void *owner, struct transport *t,
                                       struct pipe_link link, const char *url, struct pipe **out)
{
    struct pipe *p = mem_calloc(1, sizeof(*p));
    struct parcel *hello = hello_new(ops->hello);
    if (p == NULL || hello == NULL) {
        link_free(link);
        mem_free(hello);
        mem_free(p);
        return SHOAL_ENOMEM;
    }
    mutex_init(&p->mutex);
    atomic_init(&p->holds, 1);
    p->ops = ops;
    p->owner = owner;
    p->transport = t;
    p->link = link;
    p->prefix_len = transport_nng__prefix_len(url);
    p->tls = transport_nng__has_scheme(url, "tls+tcp://");
    p->parcels = hello;
    p->parcels_end = &hello->next;
    p->is_sending = true;
    p->in = message_new(p, ROOM_FIRST);
    if (p->in == NULL || nng_aio_alloc(&p->receive, on_received, p) != 0 ||
        nng_aio_alloc(&p->send, p->tls ? on_parted : NULL, p) != 0 ||
        nng_aio_alloc(&p->send_slowly, transport_nng__pipe_sent, p) != 0 ||
        (link.conn == NULL && nng_aio_alloc(&p->end, NULL, NULL) != 0)) {
        transport_nng__pipe_release(p);
        return SHOAL_ENOMEM;
    }
    *out = p;
    return SHOAL_OK;
}

void transport_nng__pipe_start(struct pipe *p)
{
    assert(!p->started);
    p->started = true;
    transport_nng__pipe_hold(p);
    transport_nng__pipe_send_on(p); /* the hello is the first parcel */
    transport_nng__pipe_hold(p);
    receive(p);
}
