/* The one file that sets up libcurl, from version 7.74 on. An easy handle owns its connections, so
 * a pool keeps handles, with their options reset. */
#include "base/http_transfer.h"

#include "base/certificates.h"
#include "base/mem.h"
#include "base/percent.h"
#include "base/pool_wait.h"
#include "base/scan.h"
#include "base/scope.h"

#include <assert.h>
#include <curl/curl.h>
#include <pthread.h>
#include <string.h>

static_assert(HTTP_DETAIL_MAX >= CURL_ERROR_SIZE, "libcurl writes into the detail");

/* --- connections ------------------------------------------------------------------------------ */

static void start_curl(void)
{
    (void)curl_global_init(CURL_GLOBAL_DEFAULT);
}

static void start_curl_once(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, start_curl);
}

void http_pool_init(struct http_pool *pool, size_t idle_max)
{
    assert(idle_max <= HTTP_POOL_MAX);
    start_curl_once();
    *pool = (struct http_pool){ .idle_max = idle_max };
    mutex_init(&pool->mutex);
}

void http_pool_release(struct http_pool *pool)
{
    while (pool->idle_len > 0) {
        curl_easy_cleanup(pool->idle[--pool->idle_len]);
    }
    mutex_release(&pool->mutex);
}

/* Returns NULL without memory. */
static CURL *take_handle(struct http_pool *pool)
{
    if (pool != NULL) {
        SCOPED_LOCK(&pool->mutex);
        if (pool->idle_len > 0) {
            return pool->idle[--pool->idle_len];
        }
    }
    start_curl_once();
    return curl_easy_init();
}

static void give_back(struct http_pool *pool, CURL *c)
{
    curl_easy_reset(c);
    if (pool != NULL) {
        SCOPED_LOCK(&pool->mutex);
        if (pool->idle_len < pool->idle_max) {
            pool->idle[pool->idle_len++] = c;
            return;
        }
    }
    curl_easy_cleanup(c);
}

/* --- libcurl's callbacks ---------------------------------------------------------------------- */

struct running_transfer {
    struct http_transfer *transfer;
    CURL *curl;
    struct curl_slist *fields;
};

static size_t on_bytes(const char *data, size_t size, size_t count, void *arg)
{
    const struct running_transfer *r = arg;
    struct http_transfer *t = r->transfer;
    const struct slice bytes = slice_make(data, size * count);
    (void)curl_easy_getinfo(r->curl, CURLINFO_RESPONSE_CODE, &t->status);
    if (t->take != NULL) {
        return t->take(t->arg, bytes) ? bytes.len : 0;
    }
    return t->reply == NULL || buf_append_slice(t->reply, bytes) == SHOAL_OK ? bytes.len : 0;
}

static size_t on_line(const char *data, size_t size, size_t count, void *arg)
{
    const struct http_transfer *t = arg;
    const struct slice line = slice_make(data, size * count);
    const bool is_first = line_begins(line, "HTTP/");
    const char *end = memchr(data, is_first ? ' ' : ':', line.len);
    if (end != NULL) {
        const struct slice name = slice_make(data, (size_t)(end - data));
        t->field(t->arg, is_first ? SLICE_LIT(":status") : name,
                 line_strip(line_from(line, name.len + 1), " \t\r\n"));
    }
    return line.len;
}

static int on_progress(void *arg, curl_off_t to_get, curl_off_t got, curl_off_t to_send,
                       curl_off_t sent)
{
    const struct http_transfer *t = arg;
    const struct http_progress so_far = { .sent = (uint64_t)sent,
                                          .received = (uint64_t)got,
                                          .expected = to_get > 0 ? (uint64_t)to_get : 0 };
    (void)to_send;
    return t->progress(t->arg, &so_far) ? 0 : 1;
}

/* --- one transfer ----------------------------------------------------------------------------- */

/* Returns false without memory. The caller frees *list in either case. */
static bool list_fields(const char *fields, struct curl_slist **list)
{
    SCOPED(mem_free) char *copy = mem_strdup(fields == NULL ? "" : fields);
    for (char *rest = copy; rest != NULL && *rest != '\0';) {
        struct curl_slist *longer = curl_slist_append(*list, strsep(&rest, "\n"));
        if (longer == NULL) {
            return false;
        }
        *list = longer;
    }
    return copy != NULL;
}

/* Returns false without memory. */
static bool set_request(CURL *c, const struct http_transfer *t)
{
    const bool is_head = t->method != NULL && strcmp(t->method, "HEAD") == 0;
    if (t->body.data != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)t->body.len);
        (void)curl_easy_setopt(c, CURLOPT_POSTFIELDS, t->body.data);
    } else if (is_head) {
        (void)curl_easy_setopt(c, CURLOPT_NOBODY, 1L);
    }
    (void)curl_easy_setopt(c, CURLOPT_RESUME_FROM_LARGE, (curl_off_t)t->resume_from);
    (void)curl_easy_setopt(c, CURLOPT_PATH_AS_IS, (long)t->keeps_dots);
    (void)curl_easy_setopt(c, CURLOPT_USERAGENT, t->agent);
    (void)curl_easy_setopt(c, CURLOPT_URL, t->url);
    return curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, t->method) == CURLE_OK &&
           curl_easy_setopt(c, CURLOPT_RANGE, t->range) == CURLE_OK &&
           curl_easy_setopt(c, CURLOPT_USERNAME, t->user) == CURLE_OK &&
           curl_easy_setopt(c, CURLOPT_PASSWORD, t->password) == CURLE_OK;
}

static void set_route(CURL *c, const struct http_transfer *t)
{
    const bool is_secure = strncmp(t->url, "https:", strlen("https:")) == 0;
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    (void)curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "http,https");
    (void)curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS_STR, is_secure ? "https" : "http,https");
#else
    const long both = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    (void)curl_easy_setopt(c, CURLOPT_PROTOCOLS, both);
    (void)curl_easy_setopt(c, CURLOPT_REDIR_PROTOCOLS, is_secure ? (long)CURLPROTO_HTTPS : both);
#endif
    if (t->redirects_max > 0) {
        (void)curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
        (void)curl_easy_setopt(c, CURLOPT_MAXREDIRS, (long)t->redirects_max);
    }
    if (t->is_direct) {
        (void)curl_easy_setopt(c, CURLOPT_PROXY, "");
    }
    const char *authorities = certificates_file(t->ca_file);
    if (authorities != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_CAINFO, authorities);
        (void)curl_easy_setopt(c, CURLOPT_PROXY_CAINFO, certificates_file(NULL));
    }
    (void)curl_easy_setopt(c, CURLOPT_SSLCERT, t->tls_cert);
    (void)curl_easy_setopt(c, CURLOPT_SSLKEY, t->tls_key);
    (void)curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(c, CURLOPT_TIMEOUT_MS, (long)t->timeout_ms);
    (void)curl_easy_setopt(c, CURLOPT_CONNECTTIMEOUT, t->connect_s);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, t->silence_s > 0 ? 1L : 0L);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, t->silence_s);
}

static void set_receivers(struct running_transfer *r)
{
    CURL *c = r->curl;
    struct http_transfer *t = r->transfer;
    (void)curl_easy_setopt(c, CURLOPT_ERRORBUFFER, t->detail);
    (void)curl_easy_setopt(c, CURLOPT_FAILONERROR, (long)t->fails_on_refusal);
    (void)curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(c, CURLOPT_WRITEDATA, r);
    if (t->field != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_line);
        (void)curl_easy_setopt(c, CURLOPT_HEADERDATA, t);
    }
    if (t->progress != NULL) {
        (void)curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
        (void)curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void)curl_easy_setopt(c, CURLOPT_XFERINFODATA, t);
    }
}

/* Returns false without memory. In either case `finish` must follow. */
static bool set_up(struct running_transfer *r)
{
    struct http_transfer *t = r->transfer;
    t->status = 0;
    t->retry_after_s = 0;
    t->detail[0] = '\0';
    t->location[0] = '\0';
    if (r->curl == NULL || !list_fields(t->fields, &r->fields) || !set_request(r->curl, t)) {
        return false;
    }
    (void)curl_easy_setopt(r->curl, CURLOPT_HTTPHEADER, r->fields);
    set_route(r->curl, t);
    set_receivers(r);
    return true;
}

static void note_reply(CURL *c, struct http_transfer *t)
{
    curl_off_t retry_after_s = 0;
    const char *location = NULL;
    (void)curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &t->status);
    (void)curl_easy_getinfo(c, CURLINFO_RETRY_AFTER, &retry_after_s);
    (void)curl_easy_getinfo(c, CURLINFO_REDIRECT_URL, &location);
    t->retry_after_s = retry_after_s > 0 ? (uint64_t)retry_after_s : 0;
    if (location != NULL && strlen(location) < sizeof(t->location)) {
        (void)slice_put(t->location, sizeof(t->location), 0, slice_from_str(location));
    }
}

static enum http_outcome outcome_of(CURLcode code)
{
    switch (code) {
    case CURLE_OK: return HTTP_REPLIED;
    case CURLE_OUT_OF_MEMORY: return HTTP_NO_MEMORY;
    case CURLE_OPERATION_TIMEDOUT: return HTTP_TIMED_OUT;
    case CURLE_ABORTED_BY_CALLBACK: return HTTP_ABANDONED;
    case CURLE_WRITE_ERROR: return HTTP_NOT_TAKEN;
    case CURLE_URL_MALFORMAT: return HTTP_BAD_URL;
    case CURLE_SSL_CACERT_BADFILE: return HTTP_NO_AUTHORITIES;
    case CURLE_PEER_FAILED_VERIFICATION: return HTTP_UNTRUSTED;
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_WEIRD_SERVER_REPLY: return HTTP_OTHER_PROTOCOL;
    case CURLE_GOT_NOTHING: return HTTP_CLOSED;
    default: return HTTP_FAILED;
    }
}

/* Gives the handle to the pool, which may be NULL, and zeroes `r`. */
static enum http_outcome finish(struct running_transfer *r, struct http_pool *pool, CURLcode code)
{
    struct http_transfer *t = r->transfer;
    if (r->curl != NULL) {
        give_back(pool, r->curl);
    }
    curl_slist_free_all(r->fields);
    *r = (struct running_transfer){};
    t->reason = curl_easy_strerror(code);
    if (t->detail[0] == '\0') {
        (void)slice_put(t->detail, sizeof(t->detail), 0, slice_from_str(t->reason));
    }
    return outcome_of(code);
}

enum http_outcome http_transfer_run(struct http_transfer *t)
{
    struct running_transfer r = { .transfer = t, .curl = take_handle(t->pool) };
    CURLcode code = CURLE_OUT_OF_MEMORY;
    if (set_up(&r)) {
        POOL_IDLING();
        code = curl_easy_perform(r.curl);
        note_reply(r.curl, t);
    }
    return finish(&r, t->pool, code);
}

/* --- many transfers --------------------------------------------------------------------------- */

/* The multi handle owns the connections, so the easy ones are not kept. */
struct http_multi {
    CURLM *curl;
    struct running_transfer running[HTTP_MULTI_MAX];
};

struct http_multi *http_multi_new(void)
{
    SCOPED(mem_free) struct http_multi *m = mem_calloc(1, sizeof(*m));
    if (m == NULL) {
        return NULL;
    }
    start_curl_once();
    m->curl = curl_multi_init();
    if (m->curl == NULL) {
        return NULL;
    }
    (void)curl_multi_setopt(m->curl, CURLMOPT_MAXCONNECTS, (long)HTTP_MULTI_MAX);
    return TAKE(m);
}

void http_multi_free(struct http_multi *m)
{
    if (m == NULL) {
        return;
    }
    for (size_t i = 0; i < HTTP_MULTI_MAX; i++) {
        if (m->running[i].transfer != NULL) {
            http_multi_cancel(m, m->running[i].transfer);
        }
    }
    (void)curl_multi_cleanup(m->curl);
    mem_free(m);
}

/* NULL finds a free place. */
static struct running_transfer *place_of(struct http_multi *m, const struct http_transfer *t)
{
    size_t at = 0;
    while (m->running[at].transfer != t) {
        at++;
        assert(at < HTTP_MULTI_MAX);
    }
    return &m->running[at];
}

enum shoal_err http_multi_add(struct http_multi *m, struct http_transfer *t)
{
    struct running_transfer *r = place_of(m, NULL);
    *r = (struct running_transfer){ .transfer = t, .curl = take_handle(NULL) };
    if (set_up(r) && curl_easy_setopt(r->curl, CURLOPT_PRIVATE, r) == CURLE_OK &&
        curl_multi_add_handle(m->curl, r->curl) == CURLM_OK) {
        return SHOAL_OK;
    }
    (void)finish(r, NULL, CURLE_OUT_OF_MEMORY);
    return SHOAL_ENOMEM;
}

void http_multi_cancel(struct http_multi *m, const struct http_transfer *t)
{
    struct running_transfer *r = place_of(m, t);
    (void)curl_multi_remove_handle(m->curl, r->curl);
    (void)finish(r, NULL, CURLE_ABORTED_BY_CALLBACK);
}

struct http_transfer *http_multi_next(struct http_multi *m, unsigned wait_ms,
                                      enum http_outcome *outcome)
{
    int count = 0;
    const CURLMsg *message = curl_multi_info_read(m->curl, &count);
    if (message == NULL) {
        POOL_IDLING();
        (void)curl_multi_poll(m->curl, NULL, 0, (int)wait_ms, NULL);
        (void)curl_multi_perform(m->curl, &count); /* After a failure the caller's time runs out. */
        message = curl_multi_info_read(m->curl, &count);
    }
    if (message == NULL) {
        return NULL;
    }
    const CURLcode code = message->data.result;
    char *place = NULL;
    (void)curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &place);
    struct running_transfer *r = (void *)place;
    struct http_transfer *t = r->transfer;
    note_reply(r->curl, t);
    (void)curl_multi_remove_handle(m->curl, r->curl);
    *outcome = finish(r, NULL, code);
    return t;
}

/* --- retries and forms ------------------------------------------------------------------------ */

uint64_t http_backoff_ms(const struct http_backoff *b, unsigned repeats, uint64_t retry_after_s)
{
    const uint64_t told_s = retry_after_s < b->retry_after_s_max ? retry_after_s
                                                                 : b->retry_after_s_max;
    const uint64_t told_ms = told_s * 1000;
    const uint64_t whole_ms = b->first_ms << repeats;
    if (b->jitter == NULL) {
        return told_ms > 0 ? told_ms : whole_ms;
    }
    const uint64_t drawn_ms = (whole_ms / 2) + (rand_u64(b->jitter) % (whole_ms / 2));
    return told_ms > drawn_ms ? told_ms : drawn_ms;
}

void http_form_add(struct buf *form, const char *name, struct slice value)
{
    (void)buf_printf(form, "%s%s=", form->len > 0 ? "&" : "", name);
    percent_encode(form, value);
}
