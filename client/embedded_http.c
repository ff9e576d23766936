/* A running shoald over its HTTP API: where only that port can be reached, as through a proxy with
 * TLS, and where access keys are wanted.
 *
 * A connection is kept from one call to the next. Calls at the same time open more of them, of
 * which one is kept. */
#include "base/certificates.h"
#include "base/err_json.h"
#include "base/http_transfer.h"
#include "base/mem.h"
#include "base/scan.h"
#include "base/scope.h"
#include "client/block_json.h"
#include "client/handle.h"
#include "client/tls_files.h"
#include "wire/session.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ANSWER_BYTES_MAX (512u << 20)
#define URL_MAX 4096
#define FIELDS_MAX (1u << 20) /* The server refuses a token that is too long. */

struct http {
    struct backend base;
    char *url; /* without a slash at its end */
    struct tls_files files;
    struct http_pool pool;
    struct session session; /* what was written and read through it */
};

/* One request with its answer. */
struct http_exchange {
    const char *method;
    const char *path;
    const char *field; /* one more of its head, or NULL */
    struct slice body;
    struct backend_terms terms;
    /* Each event of a stream goes there; NULL: the answer is one text. */
    bool (*piece)(void *arg, struct slice json);
    void *arg;
    struct buf answer; /* of a stream: what has come of the next event */
    bool stopped;      /* by `piece` */
    struct http *server;
    struct http_transfer transfer;
};

static void release_exchange(struct http_exchange *r)
{
    buf_release(&r->answer);
}
SCOPE_VALUE(struct http_exchange, release_exchange);

/* --- one request ---------------------------------------------------------------------------- */

/* Hands out the events that are whole: lines "data: <JSON>", each with an empty one behind it. */
static void take_events(struct http_exchange *r)
{
    static const char prefix[] = "data: ";
    size_t begin = 0;
    const char *end;
    while (!r->stopped && r->answer.len > begin &&
           (end = memchr(r->answer.data + begin, '\n', r->answer.len - begin)) != NULL) {
        const struct slice line = slice_make(r->answer.data + begin,
                                             (size_t)(end - r->answer.data) - begin);
        const size_t skip = sizeof(prefix) - 1;
        if (line.len > skip && memcmp(line.data, prefix, skip) == 0) {
            r->stopped = !r->piece(r->arg, slice_make(line.data + skip, line.len - skip));
        }
        begin += line.len + 1;
    }
    memmove(r->answer.data, r->answer.data + begin, r->answer.len - begin);
    r->answer.len -= begin;
}

static bool take_bytes(void *arg, struct slice bytes)
{
    struct http_exchange *r = arg;
    if (buf_append_slice(&r->answer, bytes) != SHOAL_OK) {
        return false;
    }
    if (r->piece != NULL && r->transfer.status == 200) {
        take_events(r);
    }
    return !r->stopped;
}

static bool is_wanted(void *arg, const struct http_progress *so_far)
{
    (void)so_far;
    struct http_exchange *r = arg;
    r->stopped = r->stopped || !r->piece(r->arg, SLICE_LIT(""));
    return !r->stopped;
}

static void take_field(void *arg, struct slice name, struct slice value)
{
    if (http_name_is(name, SESSION_FIELD)) {
        session_go_on(&((struct http_exchange *)arg)->server->session, value);
    }
}

static enum shoal_err code_of(long status)
{
    switch (status) {
    case 401:
    case 403: return SHOAL_EDENIED;
    case 404: return SHOAL_ENOTFOUND;
    case 429: return SHOAL_ELIMITED;
    case 501: return SHOAL_EUNSUPPORTED;
    default: return status < 500 ? SHOAL_EINVAL : SHOAL_EUNAVAILABLE;
    }
}

/* {"status": {"error": "<text>", "code": "<word>"}}; of a missing key, and of proxies, plain text.
 */
static enum shoal_err refusal(const struct http_exchange *r, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct json_value v;
    struct slice text;
    struct slice word;
    if (json_parse(buf_slice(&r->answer), &doc, NULL) == SHOAL_OK &&
        json_get(json_root(doc), "status", &v) && json_get_string(v, "error", &text) &&
        json_get_string(v, "code", &word)) {
        return err_receive(why, err_from_word(word.data, word.len), text, err_detail_of(v));
    }
    const long status = r->transfer.status;
    const bool is_denied = status == 401 || status == 403;
    const int len = (int)line_end(buf_slice(&r->answer), 0);
    if (doc != NULL && json_get(json_root(doc), "error", &v) &&
        json_get_string(v, "message", &text)) { /* OpenAI's form, whose codes are not ours. */
        return err_receive(why, code_of(status), text, err_detail_of(v));
    }
    if (is_denied && len > 0) {
        return err_set(why, SHOAL_EDENIED, "%.*s", len, r->answer.data);
    }
    if (doc == NULL && len > 0 && (status == 404 || status == 405 || status == 501)) {
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "no Shoal server and no publication was reached at %s: a web server answers "
                       "with status %ld; check the address",
                       r->server->url, status);
    }
    return err_set(why, is_denied ? SHOAL_EDENIED : SHOAL_EUNAVAILABLE,
                   "the answer has status %ld: %.*s", status, len, len == 0 ? "" : r->answer.data);
}

/* A server that speaks first, and not HTTP, is NNG's. */
static enum shoal_err translate(const struct http_exchange *r, enum http_outcome outcome,
                                struct errbuf *why)
{
    const struct http *h = r->server;
    const char *address = strstr(h->url, "//");
    switch (outcome) {
    case HTTP_REPLIED:
        return http_status_is_success(r->transfer.status) ? SHOAL_OK : refusal(r, why);
    case HTTP_NO_MEMORY: return SHOAL_ENOMEM;
    case HTTP_TIMED_OUT: return err_set(why, SHOAL_ETIMEOUT, "no answer in time");
    case HTTP_OTHER_PROTOCOL:
        return err_set(why, SHOAL_EPROTO,
                       "no HTTP is spoken there; if it is the port of a server's --nng address, "
                       "give shoal:%s",
                       address);
    case HTTP_CLOSED:
        return err_set(
            why, SHOAL_EUNAVAILABLE,
            "the connection was closed without an answer; if the server speaks TLS, give "
            "https:%s",
            address);
    case HTTP_NO_AUTHORITIES: return certificates_refuse(h->files.ca, SHOAL_EUNAVAILABLE, why);
    case HTTP_UNTRUSTED:
        return err_set(why, SHOAL_EUNAVAILABLE, "%s%s", r->transfer.detail,
                       h->files.ca == NULL ? "; for a private CA, end the address in ?ca=FILE"
                                           : "");
    default: return err_set(why, SHOAL_EUNAVAILABLE, "%s", r->transfer.detail);
    }
}

/* Returns NULL without memory. */
static const char *print_fields(const struct http_exchange *r, struct buf *out)
{
    char session[SESSION_TEXT_MAX];
    session_print(&r->server->session, session);
    (void)buf_append_str(out, "Content-Type: application/json");
    if (r->terms.key != NULL) {
        (void)buf_printf(out, "\napi-key: %s", r->terms.key);
    }
    if (r->field != NULL) {
        (void)buf_printf(out, "\n%s", r->field);
    }
    (void)buf_append_str(out, "\nPrefer: wait=0"); /* client/download_wait.h does the waiting. */
    if (session[0] != '\0') {
        (void)buf_printf(out, "\n" SESSION_FIELD ": %s", session);
    }
    return buf_cstr(out);
}

static enum shoal_err perform(struct http_exchange *r, const char *url, struct errbuf *why)
{
    struct http *h = r->server;
    SCOPED(buf_release) struct buf fields = buf_make(FIELDS_MAX);
    r->transfer = (struct http_transfer){ .url = url,
                                          .method = r->method,
                                          .fields = print_fields(r, &fields),
                                          .body = r->body.len == 0 ? SLICE_LIT("") : r->body,
                                          .agent = shoal_version(),
                                          .pool = &h->pool,
                                          .ca_file = h->files.ca,
                                          .tls_cert = h->files.cert,
                                          .tls_key = h->files.key,
                                          .timeout_ms = r->terms.timeout_ms,
                                          .take = take_bytes,
                                          .field = take_field,
                                          .progress = r->piece == NULL ? NULL : is_wanted,
                                          .arg = r };
    TRY_ALLOC(r->transfer.fields);
    const enum http_outcome outcome = http_transfer_run(&r->transfer);
    if (r->stopped) {
        return SHOAL_ECANCELED;
    }
    TRY(r->answer.failed);
    return translate(r, outcome, why);
}

static enum shoal_err exchange(struct backend *b, struct http_exchange *r, struct errbuf *why)
{
    char url[URL_MAX];
    r->server = (struct http *)b;
    r->answer = buf_make(ANSWER_BYTES_MAX);
    const int len = snprintf(url, sizeof(url), "%s%s", r->server->url, r->path);
    if (len < 0 || len >= URL_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path is too long");
    }
    const enum shoal_err rc = perform(r, url, why);
    if (rc != SHOAL_ESESSION) {
        return rc;
    }
    session_forget(&r->server->session); /* The server was begun anew with other data. */
    err_clear(why);
    buf_reset(&r->answer);
    return perform(r, url, why);
}

/* --- the backend's calls -------------------------------------------------------------------- */

static enum shoal_err http_call(struct backend *b, const char *method, const char *path,
                                struct slice body, struct backend_terms terms, char **json,
                                struct errbuf *why)
{
    SCOPED(release_exchange)
    struct http_exchange r = { .method = method, .path = path, .body = body, .terms = terms };
    size_t len;
    TRY(exchange(b, &r, why));
    TRY_ALLOC(buf_cstr(&r.answer));
    *json = buf_detach(&r.answer, &len);
    return SHOAL_OK;
}

/* The request with "stream": true, by which HTTP answers in pieces. */
static enum shoal_err ask_for_stream(struct slice json, struct buf *out, struct errbuf *why)
{
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice key;
    struct json_value v;
    struct json_writer w;
    TRY(json_parse(json, &doc, why));
    json_writer_init(&w, out);
    json_begin_object(&w);
    for (struct json_iter it = json_iter(json_root(doc)); json_next(&it, &key, &v);) {
        if (!slice_is(key, "stream")) {
            json_key_slice(&w, key);
            json_put_value(&w, v);
        }
    }
    json_member_bool(&w, "stream", true);
    json_end_object(&w);
    return out->failed;
}

static enum shoal_err http_stream(struct backend *b, const char *method, const char *path,
                                  struct slice body, struct backend_terms terms,
                                  bool (*piece)(void *arg, struct slice json), void *arg,
                                  struct errbuf *why)
{
    SCOPED(buf_release) struct buf text = buf_make(HANDLE_BODY_MAX);
    TRY(ask_for_stream(body, &text, why));
    SCOPED(release_exchange)
    struct http_exchange r = { .method = method,
                               .path = path,
                               .body = buf_slice(&text),
                               .terms = terms,
                               .piece = piece,
                               .arg = arg };
    return exchange(b, &r, why);
}

static enum shoal_err http_upsert(struct backend *b, const struct wire_upsert *upsert,
                                  struct backend_terms terms, struct errbuf *why)
{
    const char *method = NULL;
    char path[HANDLE_PATH_MAX];
    char field[64];
    SCOPED(buf_release) struct buf body = buf_make(HANDLE_BODY_MAX);
    uint64_t half[2];
    memcpy(half, upsert->op_id, sizeof(half));
    (void)snprintf(field, sizeof(field), "Idempotency-Key: %016" PRIx64 "%016" PRIx64, half[0],
                   half[1]);
    TRY(block_json_upsert(upsert, &method, path, &body, why));
    SCOPED(release_exchange)
    struct http_exchange r = {
        .method = method, .path = path, .field = field, .body = buf_slice(&body), .terms = terms
    };
    return exchange(b, &r, why);
}

/* --- life ----------------------------------------------------------------------------------- */

static void http_close(struct backend *b)
{
    struct http *h = (struct http *)b;
    http_pool_release(&h->pool);
    session_release(&h->session);
    tls_files_release(&h->files);
    mem_free(h->url);
    mem_free(h);
}
SCOPE_POINTER(struct backend, http_close);

static const struct backend_ops http_ops = {
    .call = http_call,
    .upsert = http_upsert,
    .read = block_json_read,
    .stream = http_stream,
    .close = http_close,
};

enum shoal_err backend_http_open(const char *url, struct backend **out, struct errbuf *why)
{
    *out = NULL;
    struct http *h = mem_calloc(1, sizeof(*h));
    TRY_ALLOC(h);
    SCOPED(http_close) struct backend *b = &h->base;
    b->ops = &http_ops;
    http_pool_init(&h->pool, 1);
    session_init(&h->session);
    TRY(tls_files_take(url, &h->files, why));
    size_t len = strlen(h->files.address);
    while (len > 0 && h->files.address[len - 1] == '/') {
        len--;
    }
    h->url = mem_strndup(h->files.address, len);
    TRY_ALLOC(h->url);
    *out = TAKE(b);
    return SHOAL_OK;
}
