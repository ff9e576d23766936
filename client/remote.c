/* A running shoald, over NNG. One connection, any number of requests at the same time. */
#include "base/mem.h"
#include "base/scope.h"
#include "base/unix_socket.h"
#include "client/backend.h"
#include "client/block.h"
#include "client/block_json.h"
#include "client/http_port.h"
#include "client/tls_files.h"
#include "wire/transport.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TCP "tcp://"
#define IPC "ipc://"
#define REPLY_ARENA_MAX (256u << 20)
/* One wait for pieces of a stream, after which the caller can end it. */
#define NEXT_WAIT_MS 1000

struct remote {
    struct backend base;
    char *address;         /* HOST:PORT */
    struct unix_path path; /* of ipc://PATH */
    struct transport *transport;
    struct transport_peer *peer;
    struct session session; /* what was written and read through it */
};

/* One request with its reply. */
struct exchange {
    char session[SESSION_TEXT_MAX]; /* that goes along */
    struct buf request;
    struct arena arena;
    struct transport_reply *reply;
};

static struct exchange exchange_make(struct remote *r)
{
    struct exchange e = { .request = buf_make(WIRE_MESSAGE_MAX),
                          .arena = arena_make(REPLY_ARENA_MAX) };
    session_print(&r->session, e.session);
    return e;
}

static void exchange_release(struct exchange *e)
{
    transport_reply_free(e->reply);
    arena_release(&e->arena);
    buf_release(&e->request);
}
SCOPE_VALUE(struct exchange, exchange_release);

/* Sends what was encoded and waits for the reply. */
static enum shoal_err exchange_run(struct remote *r, struct exchange *e, enum shoal_err encoded,
                                   uint32_t timeout_ms, struct errbuf *why)
{
    if (encoded != SHOAL_OK) {
        return encoded == SHOAL_ETOOBIG
                   ? err_set(why, encoded,
                             "the request is larger than the %u MiB of a message; send less at a "
                             "time",
                             WIRE_MESSAGE_MAX >> 20)
                   : err_set(why, encoded, "the request: %s", err_text(encoded));
    }
    const enum shoal_err rc = transport_call_wait(r->peer, buf_slice(&e->request), timeout_ms,
                                                  &e->reply, why);
    if (rc == SHOAL_EUNAVAILABLE && http_port_is(r->address)) {
        return err_set(why, rc, "this is a server's HTTP port, whose address is http://%s",
                       r->address);
    }
    return rc;
}

/* Whether the server does not know the session, as after it was begun anew with other data: then
 * the request is sent once more, without it. */
static bool is_unknown_here(struct remote *r, enum shoal_err rc, struct errbuf *why)
{
    if (rc == SHOAL_ESESSION) {
        session_forget(&r->session);
        err_clear(why);
    }
    return rc == SHOAL_ESESSION;
}

/* Sends a route's request as a message of this kind. */
static enum shoal_err send_call(struct remote *r, struct exchange *e, enum wire_kind kind,
                                const char *method, const char *path, struct slice body,
                                struct backend_terms terms, struct errbuf *why)
{
    char op[2048];
    const int len = snprintf(op, sizeof(op), "%s %s", method, path);
    if (len < 0 || (size_t)len >= sizeof(op)) {
        return err_set(why, SHOAL_ETOOBIG, "the path is too long");
    }
    const struct wire_meta meta = { .timeout_ms = terms.timeout_ms };
    const struct wire_call call = { .op = slice_from_str(op),
                                    .json = body,
                                    .session = slice_from_str(e->session),
                                    .credential = slice_from_str(terms.key) };
    return exchange_run(r, e, wire_encode_call(&e->request, kind, &meta, &call), terms.timeout_ms,
                        why);
}

static enum shoal_err call_once(struct remote *r, const char *method, const char *path,
                                struct slice body, struct backend_terms terms, char **json,
                                struct errbuf *why)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    struct wire_answer answer;
    TRY(send_call(r, &e, WIRE_CALL, method, path, body, terms, why));
    TRY(wire_read_answer(transport_reply_bytes(e.reply), &e.arena, &answer, why));
    session_go_on(&r->session, answer.session);
    *json = mem_strndup(answer.json.data, answer.json.len);
    return *json == NULL ? SHOAL_ENOMEM : SHOAL_OK;
}

static enum shoal_err remote_call(struct backend *b, const char *method, const char *path,
                                  struct slice body, struct backend_terms terms, char **json,
                                  struct errbuf *why)
{
    struct remote *r = (struct remote *)b;
    const enum shoal_err rc = call_once(r, method, path, body, terms, json, why);
    return is_unknown_here(r, rc, why) ? call_once(r, method, path, body, terms, json, why) : rc;
}

/* Returns whether the reply refuses the message itself (wire/points_message.h), and not because the
 * server is overloaded. */
static bool is_unknown_message(const struct exchange *e)
{
    struct frame f;
    return frame_decode(transport_reply_bytes(e->reply), &f, NULL) == SHOAL_OK &&
           f.kind != WIRE_POINTS && f.status != SHOAL_OK && f.status != SHOAL_EBUSY;
}

static enum shoal_err upsert_once(struct remote *r, const struct wire_upsert *upsert,
                                  struct backend_terms terms, struct errbuf *why)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    const struct wire_meta meta = { .timeout_ms = terms.timeout_ms };
    const enum wire_kind kind = upsert->shard_keys != NULL ? WIRE_UPSERT_KEYED : WIRE_UPSERT;
    struct wire_upsert msg = *upsert;
    msg.session = slice_from_str(e.session);
    msg.credential = slice_from_str(terms.key);
    struct shard_answer written;
    TRY(exchange_run(r, &e, wire_encode_upsert(&e.request, kind, &meta, &msg), terms.timeout_ms,
                     why));
    const enum shoal_err rc = wire_read_shard(transport_reply_bytes(e.reply), SHARD_WRITE, &e.arena,
                                              &written, why);
    if (kind == WIRE_UPSERT_KEYED && is_unknown_message(&e)) {
        return err_prefix(why, rc == SHOAL_EUNAVAILABLE ? rc : SHOAL_EUNSUPPORTED,
                          "the server has not taken points with shard keys; before 0.7.0 it does "
                          "so only by its http:// address");
    }
    TRY(rc);
    session_go_on(&r->session, written.session);
    return SHOAL_OK;
}

static enum shoal_err remote_upsert(struct backend *b, const struct wire_upsert *upsert,
                                    struct backend_terms terms, struct errbuf *why)
{
    struct remote *r = (struct remote *)b;
    const enum shoal_err rc = upsert_once(r, upsert, terms, why);
    return is_unknown_here(r, rc, why) ? upsert_once(r, upsert, terms, why) : rc;
}

/* A server that does not know the message is asked in JSON. That is not remembered, since the next
 * request may reach one that was upgraded. */
static enum shoal_err read_once(struct remote *r, const struct wire_read *read,
                                struct backend_terms terms, struct shoal_result **out,
                                struct errbuf *why)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    const struct wire_meta meta = { .timeout_ms = terms.timeout_ms };
    struct wire_read msg = *read;
    msg.session = slice_from_str(e.session);
    msg.credential = slice_from_str(terms.key);
    struct wire_points points;
    TRY(exchange_run(r, &e, wire_encode_read(&e.request, WIRE_READ, &meta, &msg), terms.timeout_ms,
                     why));
    if (is_unknown_message(&e)) {
        return block_json_read(&r->base, read, terms, out, why);
    }
    TRY(wire_read_points(transport_reply_bytes(e.reply), &e.arena, &points, why));
    return block_to_result(read, &points, out, why);
}

static enum shoal_err remote_read(struct backend *b, const struct wire_read *read,
                                  struct backend_terms terms, struct shoal_result **out,
                                  struct errbuf *why)
{
    struct remote *r = (struct remote *)b;
    const enum shoal_err rc = read_once(r, read, terms, out, why);
    return is_unknown_here(r, rc, why) ? read_once(r, read, terms, out, why) : rc;
}

/* --- streams -------------------------------------------------------------------------------- */

static enum shoal_err open_stream(struct remote *r, const char *method, const char *path,
                                  struct slice body, struct backend_terms terms, uint64_t *id,
                                  struct errbuf *why)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    TRY(send_call(r, &e, WIRE_STREAM_OPEN, method, path, body, terms, why));
    return wire_read_stream_id(transport_reply_bytes(e.reply), &e.arena, id, why);
}

static void cancel_stream(struct remote *r, uint64_t id)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    const struct wire_meta meta = { .timeout_ms = 1000 };
    const struct wire_stream_ref ref = { .stream = id };
    /* Best effort: a stream that nobody asks about is given up by the server. */
    (void)exchange_run(r, &e, wire_encode_stream_ref(&e.request, WIRE_STREAM_CANCEL, &meta, &ref),
                       1000, NULL);
}

struct stream_progress {
    uint32_t from;
    bool done;
    bool stopped; /* by the caller */
};

static enum shoal_err next_pieces(struct remote *r, uint64_t id, struct backend_terms terms,
                                  bool (*piece)(void *arg, struct slice json), void *arg,
                                  struct stream_progress *p, struct errbuf *why)
{
    SCOPED(exchange_release) struct exchange e = exchange_make(r);
    const struct wire_meta meta = { .timeout_ms = terms.timeout_ms };
    const struct wire_stream_ref ref = { .stream = id,
                                         .from = p->from,
                                         .wait_ms = terms.timeout_ms / 2 < NEXT_WAIT_MS
                                                        ? terms.timeout_ms / 2
                                                        : NEXT_WAIT_MS };
    struct wire_stream_pieces msg;
    TRY(exchange_run(r, &e, wire_encode_stream_ref(&e.request, WIRE_STREAM_NEXT, &meta, &ref),
                     terms.timeout_ms, why));
    TRY(wire_read_stream_pieces(transport_reply_bytes(e.reply), &e.arena, &msg, why));
    for (uint32_t i = 0; i < msg.pieces_len && !p->stopped; i++) {
        p->from++;
        p->stopped = !piece(arg, msg.pieces[i]);
    }
    if (msg.pieces_len == 0 && !msg.done) {
        p->stopped = !piece(arg, SLICE_LIT(""));
    }
    p->done = msg.done;
    return SHOAL_OK;
}

static enum shoal_err remote_stream(struct backend *b, const char *method, const char *path,
                                    struct slice body, struct backend_terms terms,
                                    bool (*piece)(void *arg, struct slice json), void *arg,
                                    struct errbuf *why)
{
    struct remote *r = (struct remote *)b;
    uint64_t id = 0;
    enum shoal_err rc = open_stream(r, method, path, body, terms, &id, why);
    if (is_unknown_here(r, rc, why)) {
        rc = open_stream(r, method, path, body, terms, &id, why);
    }
    TRY(rc);
    struct stream_progress p = { 0 };
    while (rc == SHOAL_OK && !p.done && !p.stopped) {
        rc = next_pieces(r, id, terms, piece, arg, &p, why);
    }
    if (!p.done) {
        cancel_stream(r, id);
    }
    return rc == SHOAL_OK && p.stopped ? SHOAL_ECANCELED : rc;
}

/* --- life ----------------------------------------------------------------------------------- */

static void remote_close(struct backend *b)
{
    struct remote *r = (struct remote *)b;
    if (r->peer != NULL) {
        transport_peer_free(r->peer);
    }
    if (r->transport != NULL) {
        transport_free(r->transport);
    }
    unix_path_close(&r->path);
    session_release(&r->session);
    mem_free(r->address);
    mem_free(r);
}
SCOPE_POINTER(struct backend, remote_close);

static const struct backend_ops remote_ops = {
    .call = remote_call,
    .upsert = remote_upsert,
    .read = remote_read,
    .stream = remote_stream,
    .close = remote_close,
};

enum shoal_err backend_claim_nng(struct errbuf *why)
{
    static _Atomic pid_t owner;
    pid_t before = 0;
    if (atomic_compare_exchange_strong(&owner, &before, getpid()) || before == getpid()) {
        return SHOAL_OK;
    }
    return err_set(why, SHOAL_EUNSUPPORTED,
                   "this process was forked from one that had used shoal:// or the models of a "
                   "directory; fork before that, or use the server's http:// address");
}

enum shoal_err backend_remote_dial(const char *url, const struct transport_tls *tls,
                                   const struct clock *clock, struct backend **out,
                                   struct errbuf *why)
{
    *out = NULL;
    TRY(backend_claim_nng(why));
    struct remote *r = mem_calloc(1, sizeof(*r));
    TRY_ALLOC(r);
    SCOPED(remote_close) struct backend *b = &r->base;
    b->ops = &remote_ops;
    session_init(&r->session);
    r->address = mem_strdup(strncmp(url, TCP, strlen(TCP)) == 0 ? url + strlen(TCP) : "");
    TRY_ALLOC(r->address);
    TRY(transport_nng_new(0, clock, &r->transport, why));
    if (tls != NULL) {
        TRY(transport_nng_set_tls(r->transport, tls, why));
    }
    TRY(transport_dial(r->transport, url, &r->peer, why));
    *out = TAKE(b);
    return SHOAL_OK;
}

enum shoal_err backend_socket_open(const char *file, const struct clock *clock,
                                   struct backend **out, struct errbuf *why)
{
    struct unix_path path;
    char url[sizeof(path.address.sun_path) + sizeof(IPC)];
    *out = NULL;
    TRY(unix_path_open(&path, file, why));
    (void)snprintf(url, sizeof(url), IPC "%s", path.address.sun_path);
    const enum shoal_err rc = backend_remote_dial(url, NULL, clock, out, why);
    if (*out == NULL) {
        unix_path_close(&path);
        return err_prefix(why, rc, IPC "%s", file);
    }
    ((struct remote *)*out)->path = path;
    return SHOAL_OK;
}

enum shoal_err backend_remote_open(const char *address, const struct clock *clock,
                                   struct backend **out, struct errbuf *why)
{
    *out = NULL;
    char url[512];
    SCOPED(tls_files_release) struct tls_files files = { .text = NULL };
    TRY(tls_files_take(address, &files, why));
    const struct transport_tls tls = { .cert = files.cert, .key = files.key, .ca = files.ca };
    const bool any = tls.cert != NULL || tls.key != NULL || tls.ca != NULL;
    const int n = snprintf(url, sizeof(url), TCP "%s", files.address);
    if (n < 0 || (size_t)n >= sizeof(url)) {
        return err_set(why, SHOAL_EINVAL, "shoal://%s: the address is too long", address);
    }
    if (any && (tls.cert == NULL || tls.key == NULL || tls.ca == NULL)) {
        return err_set(why, SHOAL_EINVAL,
                       "shoal://%s: TLS needs all three: ?ca=FILE&cert=FILE&key=FILE", address);
    }
    TRY_PREFIX(backend_remote_dial(url, any ? &tls : NULL, clock, out, why), why, "shoal://%s",
               address);
    return SHOAL_OK;
}
