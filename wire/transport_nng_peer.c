/* The calling side of the transport over NNG: one connection for all calls to a peer.
 *
 * A call has a slot, whose place in the table is in its request's id, so that an answer finds it;
 * the rest of the id counts the slot's calls, so that a late answer finds nothing. The caller's
 * thread sends the request itself. While there is no connection it waits in its slot. Between the
 * processes of a cluster a connection counts only after its handshake, and where there is a secret
 * after both sides have proved it (peer_proof.h).
 *
 * One timer serves all deadlines. It is set for the first of them, and set again only for a call
 * that ends earlier, which is rare: so a call costs no timer. What it finds over its time, without
 * hope of a connection, or of a closed peer, it ends. Thus calls end on the transport's threads
 * alone, by an answer, by the loss of their connection or by the timer. */
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "wire/frame.h"
#include "wire/handshake.h"
#include "wire/tcp_dialer.h"
#include "wire/transport_nng_pipe.h"

#include <assert.h>
#include <string.h>

#define RECONNECT_MS_MIN 10u
#define RECONNECT_MS_MAX 100u
/* The pause after another process has answered than the one that is wanted. */
#define MISTAKEN_MS 500u
#define NEVER UINT64_MAX

_Static_assert((TRANSPORT_CALLS_MAX & (TRANSPORT_CALLS_MAX - 1)) == 0, "places are bits of an id");
#define ID_FIRST_BIT 0x80000000u /* set in the id of a message, as devices' ids have it not */
/* The id of a handshake, a challenge or a proof, which no call has. */
#define ID_OPENING ID_FIRST_BIT

/* The reply that a connection waits for before it takes calls. */
enum opening { OPENING_NONE, OPENING_HANDSHAKE, OPENING_CHALLENGE, OPENING_PROOF };

struct nng_call {
    uint32_t id; /* of this call or, when the slot is free, of the last one */
    bool under_way;
    bool answered; /* the loss of the connection does not end it any more */
    transport_on_reply *on_reply;
    void *arg;
    uint64_t started_ns;
    uint64_t deadline_ns;
    struct parcel *unsent;      /* waits for a connection */
    struct nng_call *next_free; /* when free */
};

struct nng_peer {
    struct transport_peer base;
    char url[TRANSPORT_NNG_URL_MAX];
    uint64_t wanted;                     /* the data directory that is to answer; 0: any */
    char wanted_zone[ZONE_NAME_MAX + 1]; /* empty: any */
    nng_stream_dialer *dialer;           /* For tcp:// it has only checked the URL. */
    nng_aio *dial;                       /* dials, and waits between two tries */
    bool resting;                        /* it waits */
    uint64_t tls;                        /* whose files the dialer has */
    bool told;                           /* that TLS failed, since the last connection */
    uint32_t rest_ms;
    nng_aio *timer;

    struct mutex mutex;
    struct cond idle;
    /* guarded by mutex */
    struct nng_call *calls[TRANSPORT_CALLS_MAX];
    size_t calls_len;
    struct nng_call *free_calls;
    size_t under_way;  /* calls whose callback has not returned */
    struct pipe *pipe; /* held; NULL while there is none */
    bool connected;    /* it is there, and takes calls */
    bool is_mistaken;  /* the last connection led to another process than the one that is wanted */
    enum opening opening;
    struct tcp_conn *conn; /* the pipe's, unless it has a stream */
    struct peer_nonces nonces;
    bool has_nonces;
    bool is_earlier;          /* The listener knows no proofs. */
    uint64_t secrets_version; /* of those that the listener was last shown */
    size_t pipes_len;         /* of which something is left */
    uint64_t timer_ns;        /* when it fires; NEVER: it is not set */
    bool closed;
    uint64_t connected_ns;     /* when the connection came */
    uint64_t patient_until_ns; /* no call is given up before, when there is no connection */
};

static struct nng_transport *transport_of(const struct nng_peer *peer)
{
    return (struct nng_transport *)peer->base.transport;
}

static struct peer_trust *trust_of(const struct nng_peer *peer)
{
    return &transport_of(peer)->trust;
}

static uint64_t now_ns(const struct nng_peer *peer)
{
    return clock_mono_ns(transport_of(peer)->clock);
}

/* --- the end of calls ----------------------------------------------------------------------- */

/* Ends the call and gives the callee its answer; the lock is left meanwhile. */
static void end_call(struct nng_peer *peer, struct nng_call *call, enum shoal_err rc,
                     struct transport_reply *reply)
{
    assert(mutex_is_held(&peer->mutex));
    transport_on_reply *on_reply = call->on_reply;
    void *arg = call->arg;
    struct parcel *unsent = call->unsent;
    call->unsent = NULL;
    call->under_way = false;
    call->next_free = peer->free_calls;
    peer->free_calls = call;
    mutex_unlock(&peer->mutex);
    mem_free(unsent); /* NULL is fine */
    on_reply(arg, rc, reply);
    mutex_lock(&peer->mutex);
    if (--peer->under_way == 0) {
        cond_broadcast(&peer->idle);
    }
}

/* --- the timer ------------------------------------------------------------------------------ */

static uint64_t ends_at_ns(const struct nng_peer *peer, const struct nng_call *call)
{
    if (peer->closed) {
        return 0;
    }
    uint64_t at = call->started_ns + TRANSPORT_RETRY_PATIENCE_MS * NS_PER_MS;
    at = at > peer->patient_until_ns ? at : peer->patient_until_ns;
    return call->unsent != NULL && at < call->deadline_ns ? at : call->deadline_ns;
}

/* Under the lock. */
static void set_timer(struct nng_peer *peer, uint64_t at_ns)
{
    assert(mutex_is_held(&peer->mutex));
    if (at_ns >= peer->timer_ns) {
        return;
    }
    if (peer->timer_ns != NEVER) {
        nng_aio_cancel(peer->timer); /* its callback sets it again */
        return;
    }
    const uint64_t now = now_ns(peer);
    const uint64_t ms = at_ns <= now ? 1 : (at_ns - now + NS_PER_MS - 1) / NS_PER_MS;
    peer->timer_ns = at_ns;
    nng_sleep_aio(ms > INT32_MAX ? INT32_MAX : (nng_duration)ms, peer->timer);
}

/* Ends what is over its time. */
static void end_due(struct nng_peer *peer)
{
    assert(mutex_is_held(&peer->mutex));
    for (size_t i = 0; i < peer->calls_len; i++) {
        struct nng_call *call = peer->calls[i];
        const uint64_t at = call->under_way ? ends_at_ns(peer, call) : NEVER;
        if (at <= now_ns(peer)) {
            enum shoal_err rc = at < call->deadline_ns ? SHOAL_EUNAVAILABLE : SHOAL_ETIMEOUT;
            end_call(peer, call, peer->closed ? SHOAL_ECANCELED : rc, NULL);
        }
    }
}

static void on_timer(void *arg)
{
    struct nng_peer *peer = arg;
    uint64_t next = NEVER;
    mutex_lock(&peer->mutex);
    end_due(peer);
    for (size_t i = 0; i < peer->calls_len; i++) {
        const struct nng_call *call = peer->calls[i];
        const uint64_t at = call->under_way ? ends_at_ns(peer, call) : NEVER;
        next = at < next ? at : next;
    }
    peer->timer_ns = NEVER;
    set_timer(peer, next);
    mutex_unlock(&peer->mutex);
}

/* --- the connection ------------------------------------------------------------------------- */

/* The token goes before the id, as if the request had passed devices with these ids: a listener
 * repeats them. Only a listener that knows no proofs gets it, and the others get zeros. */
static void put_ids(const struct nng_peer *peer, struct parcel *parcel, uint32_t id)
{
    assert(mutex_is_held(&peer->mutex));
    static const char zeros[PEER_TOKEN_LEN];
    const struct peer_trust *trust = trust_of(peer);
    char *ids = transport_nng__parcel_ids(parcel);
    id = __builtin_bswap32(id);
    memcpy(ids, peer->is_earlier ? trust->token : zeros, trust->token_len);
    memcpy(ids + trust->token_len, &id, sizeof(id));
}

static struct parcel *parcel_new(const struct nng_peer *peer, struct slice message)
{
    return transport_nng__parcel_new(peer->url, NULL, trust_of(peer)->token_len + PIPE_ID_LEN,
                                     message);
}

static void send_waiting(struct nng_peer *peer, struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    for (size_t i = 0; i < peer->calls_len; i++) {
        struct parcel *parcel = peer->calls[i]->unsent;
        if (parcel != NULL) {
            peer->calls[i]->unsent = NULL;
            put_ids(peer, parcel, peer->calls[i]->id);
            transport_nng__pipe_send(p, parcel);
        }
    }
}

static void take_calls(struct nng_peer *peer, struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    peer->connected = true;
    peer->connected_ns = now_ns(peer);
    peer->rest_ms = 0;
    peer->told = false;
    peer->opening = OPENING_NONE;
    peer->is_mistaken = false;
    if (peer->wanted != 0 && peer->conn != NULL) {
        const struct remote_host host = tcp_conn_host(peer->conn);
        peer_trust_add_machine(trust_of(peer), &host);
    }
    send_waiting(peer, p);
}

/* Ends a connection to a process that is not the wanted one, which is not about to listen there. */
static void turn_away(struct nng_peer *peer, struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    peer->is_mistaken = true;
    peer->patient_until_ns = 0;
    set_timer(peer, 0);
    transport_nng__pipe_cut(p);
}

/* Sends a frame that was encoded with the outcome `rc`. */
static void send_opening(struct nng_peer *peer, struct pipe *p, enum shoal_err rc,
                         const struct buf *frame)
{
    struct parcel *parcel = rc == SHOAL_OK ? parcel_new(peer, buf_slice(frame)) : NULL;
    if (parcel == NULL) {
        transport_nng__pipe_cut(p);
        return;
    }
    put_ids(peer, parcel, ID_OPENING);
    transport_nng__pipe_send(p, parcel);
}

/* --- proofs --------------------------------------------------------------------------------- */

static void begin_challenge(struct nng_peer *peer, struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    if (peer_trust_secrets(trust_of(peer), &peer->secrets_version).len == 0) {
        take_calls(peer, p);
        return;
    }
    SCOPED(buf_release) struct buf frame = buf_make(WIRE_MESSAGE_MAX);
    rand_system()->fill(rand_system()->arg, peer->nonces.of[PEER_DIALER], PEER_NONCE_LEN);
    peer->opening = OPENING_CHALLENGE;
    send_opening(peer, p, peer_challenge_encode(&frame, PEER_DIALER, &peer->nonces), &frame);
}

static void send_proof(struct nng_peer *peer, struct pipe *p)
{
    SCOPED(buf_release) struct buf frame = buf_make(WIRE_MESSAGE_MAX);
    const struct peer_secrets secrets = peer_trust_secrets(trust_of(peer), &peer->secrets_version);
    const struct peer_proof proof = peer_proof_make(&secrets, PEER_DIALER, &peer->nonces,
                                                    peer->wanted);
    send_opening(peer, p, peer_proof_encode(&frame, PEER_DIALER, &proof), &frame);
}

static void refuse_listener(struct nng_peer *peer, struct pipe *p, const char *reason)
{
    if (!peer->is_mistaken) {
        log_warn("a process does not prove that it is of this cluster, and gets no calls",
                 LOG_STR("url", peer->url), LOG_STR("why", reason));
    }
    turn_away(peer, p);
}

/* Returns whether the connection counts among the trust's `earlier_links`. A server counts only
 * the nodes of its catalog. A model worker knows none, and counts its gateway. */
static bool is_earlier_link(const struct nng_peer *peer)
{
    return peer->is_earlier && trust_of(peer)->token_len == 0 &&
           (peer->wanted != 0 || !peer->base.transport->shakes_hands);
}

static void end_challenge(struct nng_peer *peer, struct pipe *p, struct slice reply)
{
    assert(mutex_is_held(&peer->mutex));
    peer->has_nonces = peer_challenge_decode(reply, PEER_LISTENER, &peer->nonces);
    if (peer->has_nonces) {
        peer->opening = OPENING_PROOF;
        send_proof(peer, p);
    } else if (reply.len == 0) { /* The listener had no memory. */
        transport_nng__pipe_cut(p);
    } else if (trust_of(peer)->token_len > 0 || peer->base.transport->may_meet_earlier) {
        peer->is_earlier = true;
        trust_of(peer)->earlier_links += is_earlier_link(peer);
        take_calls(peer, p);
    } else {
        refuse_listener(peer, p, "it runs a release before 0.7.0; upgrade it");
    }
}

static void end_proof(struct nng_peer *peer, struct pipe *p, struct slice reply)
{
    assert(mutex_is_held(&peer->mutex));
    const struct peer_secrets secrets = peer_trust_secrets(trust_of(peer), NULL);
    struct peer_proof proof;
    if (peer_proof_decode(reply, PEER_LISTENER, &proof) &&
        peer_proof_check(&secrets, PEER_LISTENER, &peer->nonces, &proof).len > 0) {
        take_calls(peer, p);
    } else {
        refuse_listener(peer, p, "give all processes the same --api-key or --cluster-secret");
    }
}

/* After a change of the secrets, a new proof goes ahead of the next call. A connection that began
 * without a secret has no nonces for one, and is made anew. */
static void renew_proof(struct nng_peer *peer)
{
    assert(mutex_is_held(&peer->mutex));
    if (!peer->connected || peer->is_earlier || peer->secrets_version == trust_of(peer)->version) {
        return;
    }
    if (peer->has_nonces) {
        send_proof(peer, peer->pipe);
        return;
    }
    peer->connected = false;
    peer->told = true;
    peer->patient_until_ns = now_ns(peer) + TRANSPORT_PATIENCE_MS * NS_PER_MS;
    transport_nng__pipe_cut(peer->pipe);
}

/* --- the handshake, and what a connection brings -------------------------------------------- */

static struct handshake own_handshake(const struct nng_peer *peer)
{
    const struct transport *t = peer->base.transport;
    struct handshake own = { .cluster = atomic_load(&t->cluster),
                             .node = atomic_load(&t->node),
                             .wanted = peer->wanted };
    memcpy(own.zone, t->zone, sizeof(own.zone));
    return own;
}

static void begin_handshake(struct nng_peer *peer, struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    const struct handshake own = own_handshake(peer);
    SCOPED(buf_release) struct buf frame = buf_make(WIRE_MESSAGE_MAX);
    peer->opening = OPENING_HANDSHAKE;
    send_opening(peer, p, handshake_encode(&frame, &own, false), &frame);
}

static void end_handshake(struct nng_peer *peer, struct pipe *p, struct slice reply)
{
    assert(mutex_is_held(&peer->mutex));
    const struct handshake own = own_handshake(peer);
    struct handshake listener;
    enum handshake_verdict verdict = reply.len == 0 ? HANDSHAKE_STARTING : HANDSHAKE_ACCEPTED;
    if (handshake_decode(reply, true, &listener)) {
        verdict = handshake_judge(&own, &listener);
        transport_nng__pipe_take_zone(p, listener.zone);
    } else if (verdict == HANDSHAKE_ACCEPTED && peer->wanted != 0) {
        refuse_listener(peer, p, "it is a model worker, or runs a release before 0.6.0");
        return;
    }
    if (verdict == HANDSHAKE_ACCEPTED && peer->wanted_zone[0] != '\0' &&
        strcmp(peer->wanted_zone, transport_nng__pipe_zone(p)) != 0) {
        verdict = HANDSHAKE_OTHER_NODE;
        if (!peer->is_mistaken) {
            log_warn("a process does not show the zone that it is known by, and gets no calls",
                     LOG_STR("url", peer->url), LOG_STR("zone", peer->wanted_zone),
                     LOG_STR("shown", transport_nng__pipe_zone(p)));
        }
    }
    if (verdict == HANDSHAKE_ACCEPTED) {
        begin_challenge(peer, p);
        return;
    }
    if (verdict == HANDSHAKE_OTHER_CLUSTER && peer->wanted == 0 && !peer->is_mistaken) {
        log_warn(
            "a process of another cluster answers at this address; this one stays with its own",
            LOG_STR("url", peer->url));
    }
    if (verdict != HANDSHAKE_STARTING) {
        turn_away(peer, p);
        return;
    }
    peer->is_mistaken = false;
    transport_nng__pipe_cut(p);
}

static void go_on_opening(struct nng_peer *peer, struct pipe *p, struct slice reply)
{
    switch (peer->opening) {
    case OPENING_HANDSHAKE: end_handshake(peer, p, reply); break;
    case OPENING_CHALLENGE: end_challenge(peer, p, reply); break;
    case OPENING_PROOF: end_proof(peer, p, reply); break;
    case OPENING_NONE: break; /* It is a late answer, or that to a renewed proof. */
    }
}

static void greeted(struct pipe *p)
{
    struct nng_peer *peer = transport_nng__pipe_owner(p);
    mutex_lock(&peer->mutex);
    const struct transport *t = peer->base.transport;
    if (t->shakes_hands || t->zone[0] != '\0' || peer->wanted_zone[0] != '\0') {
        begin_handshake(peer, p);
    } else {
        begin_challenge(peer, p);
    }
    mutex_unlock(&peer->mutex);
}

/* The call that waits for this answer; NULL when it ended before. Under the lock. */
static struct nng_call *call_of(const struct nng_peer *peer, const struct message *m)
{
    assert(mutex_is_held(&peer->mutex));
    const struct slice ids = transport_nng__ids_of(m);
    const size_t before = trust_of(peer)->token_len;
    uint32_t id = 0;
    if (ids.len == before + sizeof(id)) {
        memcpy(&id, ids.data + before, sizeof(id));
        id = __builtin_bswap32(id);
    }
    const size_t place = id % TRANSPORT_CALLS_MAX;
    struct nng_call *call = place < peer->calls_len ? peer->calls[place] : NULL;
    const bool waits = call != NULL && call->under_way && call->id == id && call->unsent == NULL;
    return waits ? call : NULL;
}

/* The end of the connection may be read, on another thread, before this one takes the answer. */
static bool admit(struct pipe *p, const struct message *m)
{
    struct nng_peer *peer = transport_nng__pipe_owner(p);
    mutex_lock(&peer->mutex);
    struct nng_call *call = call_of(peer, m);
    if (call != NULL) {
        call->answered = true;
    }
    mutex_unlock(&peer->mutex);
    return true;
}

static void take_reply(struct pipe *p, struct message *m)
{
    struct nng_peer *peer = transport_nng__pipe_owner(p);
    mutex_lock(&peer->mutex);
    struct nng_call *call = call_of(peer, m);
    if (call != NULL) {
        end_call(peer, call, SHOAL_OK, &m->as.reply);
    } else if (peer->pipe == p) {
        go_on_opening(peer, p, transport_nng__frame_of(m));
    }
    mutex_unlock(&peer->mutex);
    if (call == NULL) {
        mem_free(m);
    }
}

static size_t burst_max(struct pipe *p)
{
    (void)p;
    return TRANSPORT_BURST_MAX;
}

static void take_replies(struct pipe *p, struct message *const *list, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        take_reply(p, list[i]);
    }
}

/* Whether a request was seen is not known: its caller decides what to do. */
static void end_sent(struct nng_peer *peer)
{
    assert(mutex_is_held(&peer->mutex));
    for (size_t i = 0; i < peer->calls_len; i++) {
        struct nng_call *call = peer->calls[i];
        if (call->under_way && call->unsent == NULL && !call->answered) {
            end_call(peer, call, peer->closed ? SHOAL_ECANCELED : SHOAL_EUNAVAILABLE, NULL);
        }
    }
}

/* Dials again in a while. */
static void redial(struct nng_peer *peer)
{
    assert(mutex_is_held(&peer->mutex));
    const uint32_t ms = peer->rest_ms * 2;
    peer->rest_ms = ms < RECONNECT_MS_MIN   ? RECONNECT_MS_MIN
                    : ms > RECONNECT_MS_MAX ? RECONNECT_MS_MAX
                                            : ms;
    peer->resting = true;
    nng_sleep_aio((nng_duration)(peer->is_mistaken ? MISTAKEN_MS : peer->rest_ms), peer->dial);
}

/* Callers see no connection only; what is wrong with a certificate is for the operator. */
static void tell_failure(struct nng_peer *peer, const struct pipe *p)
{
    assert(mutex_is_held(&peer->mutex));
    if (peer->connected || peer->opening != OPENING_NONE || peer->closed || peer->told ||
        !transport_nng__has_scheme(peer->url, "tls+tcp://")) {
        return;
    }
    peer->told = true;
    log_warn("no TLS with another process: is its certificate of the same CA, and for this host? "
             "Does it allow serverAuth, and ours clientAuth, if they have an extendedKeyUsage?",
             LOG_STR("url", peer->url),
             LOG_STR("why", nng_strerror(transport_nng__pipe_failure(p))));
}

static void over(struct pipe *p)
{
    struct nng_peer *peer = transport_nng__pipe_owner(p);
    mutex_lock(&peer->mutex);
    tell_failure(peer, p);
    const uint64_t now = now_ns(peer);
    if (peer->connected && now - peer->connected_ns >= TRANSPORT_PATIENCE_MS * NS_PER_MS) {
        /* Not for a connection that comes and goes: its calls would wait for ever. */
        peer->patient_until_ns = now + TRANSPORT_PATIENCE_MS * NS_PER_MS;
    }
    peer->connected = false;
    peer->opening = OPENING_NONE;
    trust_of(peer)->earlier_links -= is_earlier_link(peer);
    peer->is_earlier = false;
    peer->has_nonces = false;
    peer->conn = NULL;
    peer->pipe = NULL;
    end_sent(peer);
    redial(peer);
    mutex_unlock(&peer->mutex);
    transport_nng__pipe_release(p); /* not the last: who reads has one */
}

static void gone(void *owner)
{
    struct nng_peer *peer = owner;
    mutex_lock(&peer->mutex);
    if (--peer->pipes_len == 0) {
        cond_broadcast(&peer->idle);
    }
    mutex_unlock(&peer->mutex);
}

static const struct pipe_ops ops = {
    .hello = PIPE_HELLO_REQ,
    .hello_there = PIPE_HELLO_REP,
    .takes_quickly = true,
    .greeted = greeted,
    .admit = admit,
    .burst_max = burst_max,
    .take = take_replies,
    .over = over,
    .gone = gone,
};

static bool is_plain_tcp(const struct nng_peer *peer)
{
    return transport_nng__has_scheme(peer->url, "tcp://");
}

static enum shoal_err open_pipe(struct nng_peer *peer, void *dialled)
{
    struct pipe *p = NULL;
    const struct pipe_link link = is_plain_tcp(peer) ? (struct pipe_link){ .conn = dialled }
                                                     : (struct pipe_link){ .stream = dialled };
    enum shoal_err rc = transport_nng__pipe_new(&ops, peer, peer->base.transport, link, peer->url,
                                                &p);
    if (rc != SHOAL_OK) {
        return rc;
    }
    mutex_lock(&peer->mutex);
    assert(peer->pipe == NULL);
    peer->pipe = p;
    peer->conn = link.conn;
    peer->pipes_len++;
    mutex_unlock(&peer->mutex);
    transport_nng__pipe_start(p);
    return SHOAL_OK;
}

static void dial(struct nng_peer *peer)
{
    if (is_plain_tcp(peer)) {
        tcp_dialer_dial(transport_of(peer)->dialer, peer->url, peer->dial);
    } else {
        nng_stream_dialer_dial(peer->dialer, peer->dial);
    }
}

/* While the files of TLS don't serve, the dial fails, and is tried again. */
static void dial_again(struct nng_peer *peer)
{
    (void)transport_nng__secure_dialer(transport_of(peer), peer->dialer, peer->url, &peer->tls);
    dial(peer);
}

static void on_dialled(void *arg)
{
    struct nng_peer *peer = arg;
    const int rv = nng_aio_result(peer->dial);
    mutex_lock(&peer->mutex);
    const bool rested = peer->resting;
    peer->resting = false;
    mutex_unlock(&peer->mutex);
    if (rested) {
        dial_again(peer);
    } else if (rv != 0 || open_pipe(peer, nng_aio_get_output(peer->dial, 0)) != SHOAL_OK) {
        mutex_lock(&peer->mutex);
        redial(peer);
        mutex_unlock(&peer->mutex);
    }
}

/* --- calls ---------------------------------------------------------------------------------- */

struct slice transport_nng__reply_bytes(const struct transport_reply *r)
{
    return transport_nng__frame_of((const void *)r); /* it is the first member */
}

void transport_nng__reply_free(struct transport_reply *r)
{
    mem_free(r);
}

/* A slot; one more only while more calls are under way than ever before. Under the lock. */
static enum shoal_err take_slot(struct nng_peer *peer, struct nng_call **out)
{
    assert(mutex_is_held(&peer->mutex));
    struct nng_call *call = peer->free_calls;
    if (peer->closed) {
        return SHOAL_ECANCELED;
    }
    if (call != NULL) {
        peer->free_calls = call->next_free;
    } else if (peer->calls_len == TRANSPORT_CALLS_MAX) {
        return SHOAL_EBUSY;
    } else {
        call = mem_calloc(1, sizeof(*call));
        if (call == NULL) {
            return SHOAL_ENOMEM;
        }
        call->id = (uint32_t)peer->calls_len;
        peer->calls[peer->calls_len++] = call;
    }
    do {
        call->id = (call->id + TRANSPORT_CALLS_MAX) | ID_FIRST_BIT;
    } while (call->id == ID_OPENING);
    *out = call;
    return SHOAL_OK;
}

enum shoal_err transport_nng__call(struct transport_peer *p, struct slice message,
                                   uint32_t timeout_ms, transport_on_reply *on_reply, void *arg)
{
    struct nng_peer *peer = (struct nng_peer *)p;
    struct nng_call *call = NULL;
    struct parcel *parcel = parcel_new(peer, message);
    if (parcel == NULL) {
        return SHOAL_ENOMEM;
    }
    mutex_lock(&peer->mutex);
    enum shoal_err rc = take_slot(peer, &call);
    if (rc != SHOAL_OK) {
        mutex_unlock(&peer->mutex);
        mem_free(parcel);
        return rc;
    }
    renew_proof(peer);
    put_ids(peer, parcel, call->id);
    struct pipe *pipe = peer->connected ? peer->pipe : NULL;
    call->under_way = true;
    call->answered = false;
    call->on_reply = on_reply;
    call->arg = arg;
    call->started_ns = now_ns(peer);
    call->deadline_ns = call->started_ns + timeout_ms * NS_PER_MS;
    call->unsent = pipe == NULL ? parcel : NULL;
    peer->under_way++;
    set_timer(peer, ends_at_ns(peer, call));
    if (pipe != NULL) {
        transport_nng__pipe_hold(pipe);
    }
    mutex_unlock(&peer->mutex);
    if (pipe != NULL) {
        transport_nng__pipe_send(pipe, parcel);
        transport_nng__pipe_release(pipe);
    }
    return SHOAL_OK;
}

/* --- peers ---------------------------------------------------------------------------------- */

void transport_nng__peer_close(struct transport_peer *p)
{
    struct nng_peer *peer = (struct nng_peer *)p;
    mutex_lock(&peer->mutex);
    if (!peer->closed) {
        peer->closed = true;
        set_timer(peer, 0); /* which ends all calls */
    }
    mutex_unlock(&peer->mutex);
}

static void wait_until_idle(struct nng_peer *peer, const size_t *len)
{
    mutex_lock(&peer->mutex);
    while (*len > 0) {
        cond_wait(&peer->idle, &peer->mutex); /* soon: all is ended already */
    }
    mutex_unlock(&peer->mutex);
}

static void peer_release(struct nng_peer *peer)
{
    for (size_t i = 0; i < peer->calls_len; i++) {
        mem_free(peer->calls[i]);
    }
    nng_aio_free(peer->dial); /* NULL is fine for both */
    nng_aio_free(peer->timer);
    if (peer->dialer != NULL) {
        nng_stream_dialer_free(peer->dialer);
    }
    cond_release(&peer->idle);
    mutex_release(&peer->mutex);
    mem_free(peer);
}

void transport_nng__peer_free(struct transport_peer *p)
{
    struct nng_peer *peer = (struct nng_peer *)p;
    transport_nng__peer_close(p);
    wait_until_idle(peer, &peer->under_way);
    nng_stream_dialer_close(peer->dialer);
    nng_aio_stop(peer->dial); /* no connection comes after this */
    mutex_lock(&peer->mutex);
    if (peer->pipe != NULL) {
        transport_nng__pipe_cut(peer->pipe);
    }
    mutex_unlock(&peer->mutex);
    wait_until_idle(peer, &peer->pipes_len);
    nng_aio_stop(peer->timer);
    peer_release(peer);
}

static int start(struct nng_peer *peer)
{
    int rv = nng_aio_alloc(&peer->timer, on_timer, peer);
    if (rv != 0) {
        return rv;
    }
    rv = nng_aio_alloc(&peer->dial, on_dialled, peer);
    if (rv != 0) {
        return rv;
    }
    rv = nng_stream_dialer_alloc(&peer->dialer, peer->url);
    if (rv != 0) {
        return rv;
    }
    rv = transport_nng__secure_dialer(transport_of(peer), peer->dialer, peer->url, &peer->tls);
    if (rv != 0) {
        return rv;
    }
    if (transport_nng__has_scheme(peer->url, "tls+tcp://")) {
        rv = nng_stream_dialer_set_bool(peer->dialer, NNG_OPT_TCP_NODELAY, true);
        if (rv != 0) {
            return rv;
        }
        rv = nng_stream_dialer_set_bool(peer->dialer, NNG_OPT_TCP_KEEPALIVE, true);
        if (rv != 0) {
            return rv;
        }
    }
    dial(peer);
    return 0;
}

enum shoal_err transport_nng__dial(struct transport *t, const char *address,
                                   struct transport_peer **out, struct errbuf *why)
{
    struct nng_peer *peer = mem_calloc(1, sizeof(*peer));
    if (peer == NULL) {
        return SHOAL_ENOMEM;
    }
    const enum shoal_err rc = transport_nng__take_url((const struct nng_transport *)t,
                                                      address_url(address).text, peer->url, why);
    if (rc != SHOAL_OK) {
        mem_free(peer);
        return rc;
    }
    mutex_init(&peer->mutex);
    cond_init(&peer->idle);
    peer->base = (struct transport_peer){ .transport = t, .url = peer->url };
    peer->patient_until_ns = now_ns(peer) + TRANSPORT_PATIENCE_MS * NS_PER_MS;
    peer->wanted = address_node(address);
    (void)slice_put(peer->wanted_zone, sizeof(peer->wanted_zone), 0,
                    slice_from_str(address_zone(address)));
    peer->timer_ns = NEVER;
    int rv = start(peer);
    if (rv != 0) {
        peer_release(peer);
        return transport_nng__failed(rv, why);
    }
    *out = &peer->base;
    return SHOAL_OK;
}
