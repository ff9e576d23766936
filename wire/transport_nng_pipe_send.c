/* The sending side of a pipe.
 *
 * Parcels stand in a queue. Whoever puts one there while nobody sends takes that role, and sends
 * until the queue is empty. Under a cork (cork.h) it takes the role only at the cork's end, and
 * only if no other cork has promised that. So while the queue has a parcel, the pipe is sending or
 * promised, and either keeps a hold on it. The pipe's mutex guards the queue and both flags, and is
 * not held over a system call.
 *
 * On a stream, small parcels that wait together are joined. An aio without a callback sends, and is
 * nearly always done at once. If the socket takes no more, the aio is cancelled, which it is only
 * before it sent anything, and one that calls back waits instead. Over TLS nothing may be
 * cancelled, so the second one sends all.
 *
 * On a connection of a port, one system call sends all parcels that wait, and the port calls back
 * where an aio would. */
#include "base/bytes.h"
#include "base/mem.h"
#include "wire/cork.h"
#include "wire/transport_nng_pipe_private.h"

#include <assert.h>
#include <string.h>

/* Copying more costs as much as another write. */
#define JOINED_BYTES_MAX (64u << 10)

static _Thread_local struct cork *thread_cork;

size_t transport_nng__prefix_len(const char *url)
{
    return transport_nng__has_scheme(url, "ipc://") ? 1 + LENGTH_LEN : LENGTH_LEN;
}

struct parcel *transport_nng__parcel_new(const char *url, const char *ids, size_t ids_len,
                                         struct slice frame)
{
    const size_t prefix_len = transport_nng__prefix_len(url);
    const size_t len = prefix_len + ids_len + frame.len;
    struct parcel *parcel = mem_alloc(sizeof(*parcel) + len);
    if (parcel == NULL) {
        return NULL;
    }
    *parcel = (struct parcel){ .len = len, .ids_at = prefix_len };
    parcel->bytes[0] = IPC_MESSAGE; /* over tcp the length's first byte comes here */
    bytes_put_be64(parcel->bytes + prefix_len - LENGTH_LEN, ids_len + frame.len);
    if (ids != NULL) {
        memcpy(parcel->bytes + prefix_len, ids, ids_len);
    }
    if (frame.len > 0) {
        memcpy(parcel->bytes + prefix_len + ids_len, frame.data, frame.len);
    }
    return parcel;
}

char *transport_nng__parcel_ids(struct parcel *parcel)
{
    return parcel->bytes + parcel->ids_at;
}

/* Notes what became of the first parcel. False when no other waits: then nobody sends any more. */
static bool sent(struct pipe *p, int rv, size_t len)
{
    struct parcel *parcel = p->parcels;
    parcel->sent += len;
    if (rv == 0 && parcel->sent < parcel->len) {
        return true;
    }
    if (rv != 0) {
        transport_nng__pipe_cut(p); /* nothing can follow a part of a message */
    }
    mutex_lock(&p->mutex);
    p->parcels = parcel->next;
    const bool more = p->parcels != NULL;
    if (!more) {
        p->parcels_end = &p->parcels;
        p->is_sending = false;
    }
    mutex_unlock(&p->mutex);
    mem_free(parcel);
    return more;
}

/* Appends to the first parcel those behind it. Without memory they go one by one. */
static void join_parcels(struct pipe *p)
{
    SCOPED_LOCK(&p->mutex);
    struct parcel *const first = p->parcels;
    struct parcel *rest = first->next;
    size_t len = first->len;
    for (; rest != NULL && len + rest->len <= JOINED_BYTES_MAX; rest = rest->next) {
        len += rest->len;
    }
    struct parcel *joined = len > first->len ? mem_realloc(first, sizeof(*first) + len) : NULL;
    if (joined == NULL) {
        return;
    }
    while (joined->next != rest) {
        struct parcel *next = joined->next;
        memcpy(joined->bytes + joined->len, next->bytes, next->len);
        joined->len += next->len;
        joined->next = next->next;
        mem_free(next);
    }
    p->parcels = joined;
    p->parcels_end = rest == NULL ? &joined->next : p->parcels_end;
}

static void send_first(struct pipe *p, nng_aio *aio)
{
    join_parcels(p);
    struct parcel *parcel = p->parcels;
    nng_iov iov = { .iov_buf = parcel->bytes + parcel->sent,
                    .iov_len = parcel->len - parcel->sent };
    (void)nng_aio_set_iov(aio, 1, &iov);
    nng_stream_send(p->link.stream, aio);
}

/* The role of who sends goes to the aio's callback. */
static void send_first_slowly(struct pipe *p)
{
    transport_nng__pipe_hold(p); /* the callback may release the sender's */
    nng_aio_set_timeout(p->send_slowly, STALLED_MS);
    send_first(p, p->send_slowly);
    if (atomic_load(&p->cut)) {
        nng_aio_cancel(p->send_slowly);
    }
    transport_nng__pipe_release(p);
}

/* Sends as much of the waiting parcels as the socket takes. */
static int send_parcels(struct pipe *p, size_t *len)
{
    struct slice pieces[TCP_PIECES_MAX];
    size_t n = 0;
    mutex_lock(&p->mutex);
    for (const struct parcel *at = p->parcels; at != NULL && n < TCP_PIECES_MAX; at = at->next) {
        pieces[n++] = slice_make(at->bytes + at->sent, at->len - at->sent);
    }
    mutex_unlock(&p->mutex);
    return tcp_conn_send_pieces(p->link.conn, pieces, n, len);
}

/* As sent(), for bytes of several parcels. */
static bool sent_parcels(struct pipe *p, int rv, size_t len)
{
    for (;;) {
        const size_t left = p->parcels->len - p->parcels->sent;
        if (len <= left) {
            return sent(p, rv, len);
        }
        (void)sent(p, rv, left); /* Another one follows. */
        len -= left;
    }
}

/* While the socket takes no more, the role of who sends is this function's as a callback. */
static void send_to_conn(void *arg)
{
    struct pipe *p = arg;
    int rv;
    size_t len;
    do {
        rv = send_parcels(p, &len);
        if (rv == NNG_EAGAIN) {
            transport_nng__pipe_hold(p); /* the callback may release the sender's */
            rv = tcp_conn_wait(p->link.conn, TCP_WAIT_ROOM, send_to_conn, p);
            transport_nng__pipe_release(p);
            if (rv == 0) {
                return;
            }
        }
    } while (sent_parcels(p, rv, len));
    transport_nng__pipe_release(p);
}

void transport_nng__pipe_send_on(struct pipe *p)
{
    int rv;
    size_t len;
    if (p->link.conn != NULL) {
        send_to_conn(p);
        return;
    }
    if (p->tls) {
        send_first_slowly(p);
        return;
    }
    do {
        send_first(p, p->send);
        if (nng_aio_busy(p->send)) {
            nng_aio_cancel(p->send);
            nng_aio_wait(p->send);
        }
        rv = nng_aio_result(p->send);
        len = nng_aio_count(p->send);
        if (rv == NNG_ECANCELED && len == 0 && !atomic_load(&p->cut)) {
            send_first_slowly(p);
            return;
        }
        /* An aio that is cancelled when it has just sent is told to be cancelled. */
    } while (sent(p, rv == NNG_ECANCELED && len > 0 ? 0 : rv, len));
    transport_nng__pipe_release(p);
}

void transport_nng__pipe_sent(void *arg)
{
    struct pipe *p = arg;
    if (sent(p, nng_aio_result(p->send_slowly), nng_aio_count(p->send_slowly))) {
        transport_nng__pipe_send_on(p);
    } else {
        transport_nng__pipe_release(p);
    }
}

/* Returns whether the caller is now who sends. */
static bool begin_sending(struct pipe *p)
{
    assert(mutex_is_held(&p->mutex));
    const bool begins = !p->is_sending && p->parcels != NULL;
    p->is_sending = p->is_sending || begins;
    return begins;
}

void transport_nng__pipe_send(struct pipe *p, struct parcel *parcel)
{
    struct cork *cork = thread_cork;
    mutex_lock(&p->mutex);
    *p->parcels_end = parcel;
    p->parcels_end = &parcel->next;
    if (cork != NULL && !p->is_sending && !p->is_promised) {
        transport_nng__pipe_hold(p);
        p->is_promised = true;
        p->next_promised = cork->promised;
        cork->promised = p;
    }
    const bool sends = cork == NULL && begin_sending(p);
    mutex_unlock(&p->mutex);
    if (sends) {
        transport_nng__pipe_hold(p);
        transport_nng__pipe_send_on(p);
    }
}

/* --- corks ------------------------------------------------------------------------------------ */

void cork_begin(struct cork *c)
{
    assert(thread_cork == NULL);
    c->promised = NULL;
    thread_cork = c;
}

void cork_end(struct cork *c)
{
    assert(thread_cork == c);
    thread_cork = NULL;
    while (c->promised != NULL) {
        struct pipe *p = c->promised;
        mutex_lock(&p->mutex);
        c->promised = p->next_promised;
        p->is_promised = false;
        const bool sends = begin_sending(p);
        mutex_unlock(&p->mutex);
        if (sends) {
            transport_nng__pipe_send_on(p);
        } else {
            transport_nng__pipe_release(p);
        }
    }
}
