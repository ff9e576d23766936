/* A running shoald over its HTTP API: where only that port can be reached, as through a proxy with
 * TLS, and where access keys are wanted.
 *
 * A connection is kept from one call to the next. Calls at the same time open more of them, of
 * which one is kept. */
#include "base/certificates.h"
#include "base/curl_compat.h"
#include "base/json/json.h"
#include "base/mem.h"
#include "client/handle.h"
#include "client/hits.h"
#include "client/tls_files.h"
#include "wire/session.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define ANSWER_BYTES_MAX (512u << 20)
#define URL_MAX 4096
#define KEY_FIELD_MAX (1u << 20) /* The server refuses a token that is too long. */

struct http {
    struct backend base;
    char *url; /* without a slash at its end */
    char *key; /* "api-key: KEY", or NULL */
    struct tls_files files;
    CURL *_Atomic spare;
    struct session session; /* what was written and read through it */
};

/* One request with its answer. */
struct curl_request {
    const char *method;
    const char *path;
    const char *field; /* one more of its head, or NULL */
    struct slice body;
    uint32_t timeout_ms;
    CURL *curl;
    struct buf answer; /* of a stream: what has come of the next event */
    /* Each event of a stream goes there; NULL: the answer is one text. */
    bool (*piece)(void *arg, struct slice json);
    void *arg;
    bool stopped; /* by `piece` */
};

/* --- one request ---------------------------------------------------------------------------- */

/* Hands out the events that are whole: lines "data: <JSON>", each with an empty one behind it. */
static void take_events(struct curl_request *r)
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

static size_t on_bytes(char *data, size_t size, size_t n, void *arg)
{
    struct curl_request *r = arg;
    long status = 0;
    (void)curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &status);
    if (buf_append(&r->answer, data, size * n) != SHOAL_OK) {
        return 0;
    }
    if (r->piece != NULL && status == 200) {
        take_events(r);
    }
    return r->stopped ? 0 : size * n;
}

/* {"status": {"error": "<text>", "code": "<word>"}}; of a missing key, and of proxies, plain text.
 */
static enum shoal_err refusal(const struct curl_request *r, long status, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    struct json_value member;
    struct slice text = { 0 };
    struct slice word = { 0 };
    const bool is_denied = status == 401 || status == 403;
    const char *end = r->answer.len == 0 ? NULL : memchr(r->answer.data, '\n', r->answer.len);
    const size_t len = end == NULL ? r->answer.len : (size_t)(end - r->answer.data);
    enum shoal_err rc = is_denied && len > 0
                            ? err_set(why, SHOAL_EDENIED, "%.*s", (int)len, r->answer.data)
                            : err_set(why, is_denied ? SHOAL_EDENIED : SHOAL_EUNAVAILABLE,
                                      "the answer has status %ld: %.*s", status, (int)len,
                                      len == 0 ? "" : r->answer.data);
    if (json_parse(buf_slice(&r->answer), &doc, NULL) == SHOAL_OK &&
        json_get(json_root(doc), "status", &v) && json_get(v, "error", &member) &&
        json_string(member, &text) && json_get(v, "code", &member) && json_string(member, &word)) {
        err_clear(why);
        rc = err_set(why, err_from_word(word.data, word.len), "%.*s", (int)text.len, text.data);
    }
    json_free(doc);
    return rc;
}

/* A server that speaks first, and not HTTP, is NNG's. */
static enum shoal_err translate(const struct http *h, CURLcode code, const char *said,
                                struct errbuf *why)
{
    const char *address = strstr(h->url, "//");
    switch (code) {
    case CURLE_OUT_OF_MEMORY: return SHOAL_ENOMEM;
    case CURLE_OPERATION_TIMEDOUT: return err_set(why, SHOAL_ETIMEOUT, "no answer in time");
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY:
        return err_set(why, SHOAL_EPROTO,
                       "no HTTP is spoken there; if it is the port of a server's --nng address, "
                       "give shoal:%s",
                       address);
    case CURLE_GOT_NOTHING:
        return err_set(
            why, SHOAL_EUNAVAILABLE,
            "the connection was closed without an answer; if the server speaks TLS, give "
            "https:%s",
            address);
    case CURLE_SSL_CACERT_BADFILE: return certificates_refuse(h->files.ca, SHOAL_EUNAVAILABLE, why);
    case CURLE_PEER_FAILED_VERIFICATION:
        return err_set(why, SHOAL_EUNAVAILABLE,
                       "%s; the address can end in the CA that signed the certificate: ?ca=FILE",
                       said[0] == '\0' ? curl_easy_strerror(code) : said);
    default:
        return err_set(why, SHOAL_EUNAVAILABLE, "%s",
                       said[0] == '\0' ? curl_easy_strerror(code) : said);
    }
}

static struct curl_slist *make_fields(struct http *h, const struct curl_request *r)
{
    char field[sizeof(SESSION_FIELD ": ") + SESSION_TEXT_MAX];
    const int len = snprintf(field, sizeof(field), "%s: ", SESSION_FIELD);
    session_print(&h->session, field + len);
    struct curl_slist *fields = curl_slist_append(NULL, "Content-Type: application/json");
    fields = h->key == NULL ? fields : curl_slist_append(fields, h->key);
    fields = r->field == NULL ? fields : curl_slist_append(fields, r->field);
    return field[len] == '\0' ? fields : curl_slist_append(fields, field);
}

static size_t on_field(char *line, size_t size, size_t n, void *arg)
{
    struct slice value;
    if (curl_line_has(slice_make(line, size * n), SESSION_FIELD, &value)) {
        session_go_on(arg, value);
    }
    return size * n;
}

static enum shoal_err perform(struct http *h, struct curl_request *r, struct errbuf *why)
{
    char url[URL_MAX];
    char said[CURL_ERROR_SIZE] = "";
    long status = 0;
    const int len = snprintf(url, sizeof(url), "%s%s", h->url, r->path);
    if (len < 0 || len >= URL_MAX) {
        return err_set(why, SHOAL_ETOOBIG, "the path is too long");
    }
    struct curl_slist *fields = make_fields(h, r);
    CURL *c = r->curl;
    (void)curl_easy_setopt(c, CURLOPT_URL, url);
    (void)curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, r->method);
    (void)curl_easy_setopt(c, CURLOPT_HTTPHEADER, fields);
    (void)curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->body.len);
    (void)curl_easy_setopt(c, CURLOPT_POSTFIELDS, r->body.len == 0 ? "" : r->body.data);
    (void)curl_easy_setopt(c, CURLOPT_TIMEOUT_MS, (long)r->timeout_ms);
    (void)curl_easy_setopt(c, CURLOPT_ERRORBUFFER, said);
    (void)curl_easy_setopt(c, CURLOPT_WRITEDATA, r);
    (void)curl_easy_setopt(c, CURLOPT_HEADERDATA, &h->session);
    const CURLcode code = curl_easy_perform(c);
    (void)curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &status);
    (void)curl_easy_setopt(c, CURLOPT_ERRORBUFFER, NULL);
    curl_slist_free_all(fields);
    if (r->stopped) {
        return SHOAL_ECANCELED;
    }
    if (code != CURLE_OK) {
        return r->answer.failed != SHOAL_OK ? r->answer.failed : translate(h, code, said, why);
    }
    return status >= 200 && status < 300 ? SHOAL_OK : refusal(r, status, why);
}

static CURL *new_connection(const struct tls_files *tls)
{
    CURL *c = curl_easy_init();
    if (c != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
        curl_allow_http(c, false);
        (void)curl_easy_setopt(c, CURLOPT_USERAGENT, shoal_version());
        (void)curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_bytes);
        (void)curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_field);
        const char *certificates = certificates_file(tls->ca);
        if (certificates != NULL) {
            (void)curl_easy_setopt(c, CURLOPT_CAINFO, certificates);
            (void)curl_easy_setopt(c, CURLOPT_PROXY_CAINFO, certificates_file(NULL));
        }
        (void)curl_easy_setopt(c, CURLOPT_SSLCERT, tls->cert); /* NULL is fine for both */
        (void)curl_easy_setopt(c, CURLOPT_SSLKEY, tls->key);
    }
    return c;
}

/* On success r->answer is the caller's to release; on failure it is released. */
static enum shoal_err exchange(struct http *h, struct curl_request *r, struct errbuf *why)
{
    buf_init(&r->answer, ANSWER_BYTES_MAX);
    r->curl = atomic_exchange(&h->spare, NULL);
    r->curl = r->curl == NULL ? new_connection(&h->files) : r->curl;
    if (r->curl == NULL) {
        return SHOAL_ENOMEM;
    }
    enum shoal_err rc = perform(h, r, why);
    if (rc == SHOAL_ESESSION) { /* the server was begun anew with other data: once without it */
        session_forget(&h->session);
        err_clear(why);
        buf_reset(&r->answer);
        rc = perform(h, r, why);
    }
    curl_easy_cleanup(atomic_exchange(&h->spare, r->curl)); /* NULL is fine */
    if (rc != SHOAL_OK) {
        buf_release(&r->answer);
    }
    return rc;
}

/* --- the backend's calls -------------------------------------------------------------------- */

static enum shoal_err http_call(struct backend *b, const char *method, const char *path,
                                struct slice body, uint32_t timeout_ms, char **json,
                                struct errbuf *why)
{
    struct curl_request r = {
        .method = method, .path = path, .body = body, .timeout_ms = timeout_ms
    };
    size_t len;
    enum shoal_err rc = exchange((struct http *)b, &r, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    rc = buf_cstr(&r.answer) == NULL ? SHOAL_ENOMEM : SHOAL_OK;
    *json = rc == SHOAL_OK ? buf_detach(&r.answer, &len) : NULL;
    buf_release(&r.answer);
    return rc;
}

/* The request with "stream": true, by which HTTP answers in pieces. */
static enum shoal_err ask_for_stream(struct slice json, struct buf *out, struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct slice key;
    struct json_value v;
    struct json_writer w;
    const enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        return rc;
    }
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
    json_free(doc);
    return out->failed;
}

static enum shoal_err http_stream(struct backend *b, const char *method, const char *path,
                                  struct slice body, uint32_t timeout_ms,
                                  bool (*piece)(void *arg, struct slice json), void *arg,
                                  struct errbuf *why)
{
    struct buf text;
    buf_init(&text, HANDLE_BODY_MAX);
    enum shoal_err rc = ask_for_stream(body, &text, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    struct curl_request r = { .method = method,
                              .path = path,
                              .body = buf_slice(&text),
                              .timeout_ms = timeout_ms,
                              .piece = piece,
                              .arg = arg };
    rc = exchange((struct http *)b, &r, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    buf_release(&r.answer);
done:
    buf_release(&text);
    return rc;
}

/* A vector of the collection's one vector, or of a named one: {"<name>": [..]}. */
static void put_vector(struct json_writer *w, const char *name, const float *v, size_t dim)
{
    if (name == NULL) {
        json_put_floats(w, v, dim);
        return;
    }
    json_begin_object(w);
    json_key(w, name);
    json_put_floats(w, v, dim);
    json_end_object(w);
}

static void put_points(struct json_writer *w, const struct shoal_points *points)
{
    json_begin_object(w);
    json_open_array(w, "points");
    for (size_t i = 0; i < points->len; i++) {
        const char *payload = points->payloads == NULL ? NULL : points->payloads[i];
        json_begin_object(w);
        json_key(w, "id");
        id__put(w, &points->ids[i]);
        json_key(w, "vector");
        put_vector(w, points->vector_name, points->vectors + i * points->dim, points->dim);
        if (payload != NULL && payload[0] != '\0') {
            json_member_raw(w, "payload", slice_from_str(payload));
        }
        json_end_object(w);
    }
    json_end_array(w);
    json_end_object(w);
}

static enum shoal_err http_upsert(struct backend *b, const char *collection,
                                  const struct shoal_points *points, const uint8_t op_id[16],
                                  uint32_t timeout_ms, struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    char field[64];
    struct buf body;
    struct json_writer w;
    uint64_t half[2];
    memcpy(half, op_id, sizeof(half));
    (void)snprintf(field, sizeof(field), "Idempotency-Key: %016" PRIx64 "%016" PRIx64, half[0],
                   half[1]);
    enum shoal_err rc = handle__path(path, collection,
                                     points->wait ? "/points?wait=true" : "/points", why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&body, HANDLE_BODY_MAX);
    json_writer_init(&w, &body);
    put_points(&w, points);
    if (body.failed != SHOAL_OK) {
        rc = err_set(why, body.failed, "the request: %s", err_text(body.failed));
        goto done;
    }
    struct curl_request r = { .method = "PUT",
                              .path = path,
                              .field = field,
                              .body = buf_slice(&body),
                              .timeout_ms = timeout_ms };
    rc = exchange((struct http *)b, &r, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    buf_release(&r.answer);
done:
    buf_release(&body);
    return rc;
}

static void put_search(struct json_writer *w, const struct shoal_search *s)
{
    json_begin_object(w);
    json_key(w, "query");
    json_put_floats(w, s->vector, s->dim);
    if (s->vector_name != NULL) {
        json_member_str(w, "using", s->vector_name);
    }
    json_member_u64(w, "limit", s->limit);
    json_open_object(w, "params");
    json_member_bool(w, "exact", s->exact);
    if (s->ef != 0) {
        json_member_u64(w, "hnsw_ef", s->ef);
    }
    json_end_object(w);
    if (s->filter != NULL && s->filter[0] != '\0') {
        json_member_raw(w, "filter", slice_from_str(s->filter));
    }
    if (s->score_threshold != NULL) {
        json_member_f32(w, "score_threshold", *s->score_threshold);
    }
    json_member_bool(w, "with_payload", s->with_payload);
    json_member_bool(w, "with_vector", s->with_vector);
    json_end_object(w);
}

static enum shoal_err take_hits(struct slice json, const char *vector_name, struct shoal_hits **out,
                                struct errbuf *why)
{
    struct json_doc *doc = NULL;
    struct json_value v;
    struct json_value points;
    enum shoal_err rc = json_parse(json, &doc, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (!json_get(json_root(doc), "result", &v) || !json_get(v, "points", &points)) {
        rc = err_set(why, SHOAL_EPROTO, "the answer has no points");
        goto done;
    }
    rc = hits_read(points, vector_name, out, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    if (json_get(json_root(doc), "coverage", &v)) {
        (*out)->shards_asked = (uint32_t)json_u64_or(v, "shards_asked", 0);
        (*out)->shards_answered = (uint32_t)json_u64_or(v, "shards_answered", 0);
    }
done:
    json_free(doc);
    return rc;
}

static enum shoal_err http_search(struct backend *b, const char *collection,
                                  const struct shoal_search *search, bool latest,
                                  uint32_t timeout_ms, struct shoal_hits **out, struct errbuf *why)
{
    char path[HANDLE_PATH_MAX];
    struct buf body;
    struct json_writer w;
    enum shoal_err rc = handle__path(
        path, collection, latest ? "/points/query?consistency=majority" : "/points/query", why);
    if (rc != SHOAL_OK) {
        return rc;
    }
    buf_init(&body, HANDLE_BODY_MAX);
    json_writer_init(&w, &body);
    put_search(&w, search);
    struct curl_request r = {
        .method = "POST", .path = path, .body = buf_slice(&body), .timeout_ms = timeout_ms
    };
    rc = body.failed != SHOAL_OK ? body.failed : exchange((struct http *)b, &r, why);
    if (rc != SHOAL_OK) {
        goto done;
    }
    rc = take_hits(buf_slice(&r.answer), search->vector_name, out, why);
    buf_release(&r.answer);
done:
    buf_release(&body);
    return rc;
}

/* --- life ----------------------------------------------------------------------------------- */

static void init_curl(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT);
}

static void http_close(struct backend *b)
{
    struct http *h = (struct http *)b;
    curl_easy_cleanup(atomic_load(&h->spare));
    session_release(&h->session);
    tls_files_release(&h->files);
    mem_free(h->url);
    mem_free(h->key);
    mem_free(h);
}

static const struct backend_ops http_ops = {
    .call = http_call,
    .upsert = http_upsert,
    .search = http_search,
    .stream = http_stream,
    .close = http_close,
};

enum shoal_err backend_http_open(const char *url, const char *key, struct backend **out,
                                 struct errbuf *why)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct buf field;
    *out = NULL;
    if (key != NULL && strpbrk(key, "\r\n") != NULL) {
        return err_set(why, SHOAL_EINVAL, "the API key has a line break");
    }
    struct http *h = mem_calloc(1, sizeof(*h));
    if (h == NULL) {
        return SHOAL_ENOMEM;
    }
    (void)pthread_once(&once, init_curl);
    h->base.ops = &http_ops;
    session_init(&h->session);
    const enum shoal_err rc = tls_files_take(url, &h->files, why);
    if (rc != SHOAL_OK) {
        http_close(&h->base);
        return rc;
    }
    size_t len = strlen(h->files.address);
    while (len > 0 && h->files.address[len - 1] == '/') {
        len--;
    }
    h->url = mem_strndup(h->files.address, len);
    buf_init(&field, KEY_FIELD_MAX);
    if (key != NULL) {
        (void)buf_printf(&field, "api-key: %s", key);
        h->key = buf_cstr(&field) == NULL ? NULL : buf_detach(&field, &len);
    }
    buf_release(&field);
    if (h->url == NULL || (key != NULL && h->key == NULL)) {
        http_close(&h->base);
        return SHOAL_ENOMEM;
    }
    *out = &h->base;
    return SHOAL_OK;
}
