/* The requests to a provider.
 *
 * The key goes only to the URL that the user has named, so no redirect is followed. Whatever a
 * provider says in an error passes through `redact` before it is shown. */
#include "base/base64.h"
#include "base/certificates.h"
#include "base/disk.h"
#include "base/err_cause.h"
#include "base/http_transfer.h"
#include "base/json/json_members.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/scope.h"
#include "base/thread.h"
#include "models/providers/provider_private.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IDLE_CONNECTIONS_MAX 16
#define CONNECT_S 5L
#define SILENCE_S_DEFAULT 120
/* For providers this variable comes before the others that base/certificates.h names. */
#define OWN_CERTIFICATES "SSL_CERT_FILE"
#define ERROR_BODY_MAX (64u << 10)
#define QUOTE_MAX 240
/* So many bytes in a row that also stand in a secret are taken for a part of it. */
#define SECRET_PART_LEN 8
/* A request is repeated so often after a failure, and after replies that name a time. */
#define REPEATS_MAX 2
#define TOLD_REPEATS_MAX 8
#define PAUSE_FIRST_MS 250
/* An impatient request is not repeated after so long. */
#define IMPATIENT_MS 5000
#define RETRY_AFTER_S_MAX 86400

struct provider {
    struct provider_spec spec;
    const struct clock *clock;
    struct http_pool pool;
    atomic_bool is_stopping;
    struct mutex mutex;
    struct cond stopped;
    /* guarded by mutex */
    char key[PROVIDER_SECRET_MAX + 1]; /* or the login in base64; may be empty */
};

/* --- life ------------------------------------------------------------------------------------- */

static enum shoal_err read_key(const struct provider_spec *spec, struct buf *out,
                               struct errbuf *why)
{
    const struct disk *disk = disk_real();
    if (spec->login[0] != '\0') {
        base64_encode(slice_from_str(spec->login), out);
        return out->failed;
    }
    if (spec->key_file[0] != '\0') {
        const enum shoal_err rc = disk->read_whole(disk->arg, spec->key_file, out, NULL);
        return rc == SHOAL_OK
                   ? rc
                   : err_set(why, SHOAL_EINVAL, "the file that key-file names cannot be read: %s",
                             err_text(rc));
    }
    const char *value = getenv(spec->key_env);
    return value != NULL && buf_append_str(out, value) == SHOAL_OK
               ? SHOAL_OK
               : err_set(why, SHOAL_EINVAL,
                         "the variable that key-env names is not set, or is too long");
}

enum shoal_err provider__load_key(struct provider *p, struct errbuf *why)
{
    const struct provider_spec *spec = &p->spec;
    if (spec->login[0] == '\0' && spec->key_file[0] == '\0' && spec->key_env[0] == '\0') {
        return SHOAL_OK;
    }
    SCOPED(buf_release) struct buf text = buf_make(PROVIDER_SECRET_MAX);
    TRY_PREFIX(read_key(spec, &text, why), why, "provider %s", spec->name);
    while (text.len > 0 && isspace((unsigned char)text.data[text.len - 1])) {
        text.len--;
    }
    size_t good = 0;
    while (good < text.len && text.data[good] > ' ' && text.data[good] <= '~') {
        good++;
    }
    if (good == 0 || good < text.len) {
        return err_set(why, SHOAL_EINVAL,
                       "provider %s: the key is empty, or is not one word of ASCII", spec->name);
    }
    SCOPED_LOCK(&p->mutex);
    (void)slice_put(p->key, sizeof(p->key), 0, buf_slice(&text));
    return SHOAL_OK;
}

enum shoal_err provider_new(const struct provider_spec *spec, const struct clock *clock,
                            struct provider **out, struct errbuf *why)
{
    *out = NULL;
    SCOPED(provider_free) struct provider *p = mem_calloc(1, sizeof(*p));
    TRY_ALLOC(p);
    p->spec = *spec;
    p->clock = clock;
    http_pool_init(&p->pool, IDLE_CONNECTIONS_MAX);
    mutex_init(&p->mutex);
    cond_init(&p->stopped);
    TRY(provider__load_key(p, why));
    if (p->key[0] != '\0' && !spec->is_loopback && strncmp(spec->url, "http:", 5) == 0) {
        log_warn("a provider's key crosses the network without TLS",
                 LOG_STR("provider", spec->name));
    }
    *out = TAKE(p);
    return SHOAL_OK;
}

void provider_stop(struct provider *p)
{
    mutex_lock(&p->mutex);
    p->is_stopping = true;
    cond_broadcast(&p->stopped);
    mutex_unlock(&p->mutex);
}

void provider_free(struct provider *p)
{
    if (p == NULL) {
        return;
    }
    http_pool_release(&p->pool);
    cond_release(&p->stopped);
    mutex_release(&p->mutex);
    mem_free(p);
}

const struct provider_spec *provider__spec(const struct provider *p)
{
    return &p->spec;
}

const struct clock *provider__clock(const struct provider *p)
{
    return p->clock;
}

/* --- what a provider says --------------------------------------------------------------------- */

/* Marks the bytes of the text that belong to the secret or to a part of it. */
static void mark_secret(struct slice text, const char *secret, bool *is_secret)
{
    const size_t secret_len = strlen(secret);
    const size_t part = secret_len < SECRET_PART_LEN ? secret_len : SECRET_PART_LEN;
    for (size_t at = 0; part > 0 && at + part <= text.len; at++) {
        if (memmem(secret, secret_len, text.data + at, part) != NULL) {
            memset(is_secret + at, true, part);
        }
    }
}

/* Copies the beginning of a text as one line, with "***" in the place of secrets. `sent` is the key
 * of the request, which the provider's present key may have replaced since. */
static void redact(struct provider *p, const char *sent, struct slice text, char out[QUOTE_MAX + 1])
{
    bool is_secret[QUOTE_MAX + SECRET_PART_LEN] = { false };
    const char *colon = strchr(p->spec.login, ':');
    size_t len = 0;
    text.len = text.len < sizeof(is_secret) ? text.len : sizeof(is_secret);
    mark_secret(text, sent, is_secret);
    mark_secret(text, p->spec.login, is_secret);
    mark_secret(text, colon == NULL ? "" : colon + 1, is_secret);
    mutex_lock(&p->mutex);
    mark_secret(text, p->key, is_secret);
    mutex_unlock(&p->mutex);
    out[0] = '\0';
    for (size_t i = 0; i < text.len && i < QUOTE_MAX; i++) {
        const char *byte = iscntrl((unsigned char)text.data[i]) ? " " : text.data + i;
        if (!is_secret[i] || i == 0 || !is_secret[i - 1]) {
            len = slice_put(out, QUOTE_MAX + 1, len,
                            is_secret[i] ? SLICE_LIT("***") : slice_make(byte, 1));
        }
    }
}

/* Gemini puts an error into a list. */
static struct json_value unwrap(struct json_value reply)
{
    struct json_iter it = json_iter(reply);
    struct json_value first;
    return json_kind(reply) == JSON_ARRAY && json_next(&it, NULL, &first) ? first : reply;
}

/* Finds the message in the forms that servers give to errors. */
static bool find_message(struct json_value reply, struct slice *out)
{
    struct json_value error;
    return (json_get(reply, "error", &error) &&
            (json_get_string(error, "message", out) || json_string(error, out))) ||
           json_get_string(reply, "message", out) || json_get_string(reply, "detail", out);
}

enum shoal_err provider__broken(const struct provider *p, const char *what, struct errbuf *why)
{
    return err_set(why, SHOAL_EUNAVAILABLE, "provider %s has sent %s", p->spec.name, what);
}

enum shoal_err provider__check_reply(struct provider *p, struct json_value reply,
                                     struct errbuf *why)
{
    struct json_value error;
    struct slice message = SLICE_LIT("no reason is given");
    char quote[QUOTE_MAX + 1];
    reply = unwrap(reply);
    if (!json_get(reply, "error", &error) || json_kind(error) == JSON_NULL) {
        return SHOAL_OK;
    }
    (void)find_message(reply, &message);
    redact(p, "", message, quote);
    return err_set(why, SHOAL_EUNAVAILABLE, "provider %s has failed: %s", p->spec.name, quote);
}

/* --- one request ------------------------------------------------------------------------------ */

struct provider_transfer {
    struct provider *provider;
    struct provider_exchange *exchange;
    struct http_transfer http;
    char key[PROVIDER_SECRET_MAX + 1];
    uint64_t heard_ns;
    struct buf refusal; /* the body of a reply that is no success */
    enum shoal_err rc;  /* why a callback has ended the transfer */
    struct errbuf *why;
};

static enum shoal_err check_wanted(const struct provider *p, const struct provider_exchange *x,
                                   struct errbuf *why)
{
    if (p->is_stopping || (x->is_gone != NULL && x->is_gone(x->arg))) {
        return err_set(why, SHOAL_ECANCELED, "the request to provider %s was canceled",
                       p->spec.name);
    }
    return clock_mono_ns(p->clock) < x->deadline_ns
               ? SHOAL_OK
               : err_set(why, SHOAL_ETIMEOUT, "provider %s has not answered in time", p->spec.name);
}

static bool take_bytes(void *arg, struct slice bytes)
{
    struct provider_transfer *t = arg;
    struct provider_exchange *x = t->exchange;
    x->status = t->http.status;
    if (!http_status_is_success(x->status)) {
        return buf_append_slice(&t->refusal, bytes) == SHOAL_OK;
    }
    t->rc = x->take(x->arg, bytes, t->why);
    t->heard_ns = clock_mono_ns(t->provider->clock);
    return t->rc == SHOAL_OK;
}

static bool goes_on(void *arg, const struct http_progress *so_far)
{
    struct provider_transfer *t = arg;
    const struct provider *p = t->provider;
    (void)so_far;
    t->rc = t->rc != SHOAL_OK ? t->rc : check_wanted(p, t->exchange, t->why);
    const uint32_t silence_s = p->spec.silence_s > 0 ? p->spec.silence_s : SILENCE_S_DEFAULT;
    const bool is_bounded = p->spec.silence_s > 0 || !t->exchange->is_silent_long;
    if (t->rc == SHOAL_OK && is_bounded &&
        clock_mono_ns(p->clock) > t->heard_ns + silence_s * NS_PER_S) {
        t->rc = err_set(t->why, SHOAL_EUNAVAILABLE, "provider %s has been silent for %" PRIu32 " s",
                        p->spec.name, silence_s);
    }
    return t->rc == SHOAL_OK;
}

static void print_fields(const struct provider_transfer *t, char *out, size_t size)
{
    const struct provider_spec *spec = &t->provider->spec;
    char key[sizeof(spec->key_header) + 8];
    if (t->exchange->is_anthropic) {
        (void)snprintf(key, sizeof(key), "anthropic-version: 2023-06-01\nx-api-key:");
    } else if (spec->key_header[0] != '\0') {
        (void)snprintf(key, sizeof(key), "%s:", spec->key_header);
    } else {
        (void)snprintf(key, sizeof(key), "Authorization: %s",
                       spec->login[0] != '\0' ? "Basic" : "Bearer");
    }
    (void)snprintf(out, size, "Content-Type: application/json\nExpect:\n%s%s%s%s", spec->headers,
                   t->key[0] != '\0' ? key : "", t->key[0] != '\0' ? " " : "", t->key);
}

static enum http_outcome run_transfer(struct provider_transfer *t)
{
    const struct provider_spec *spec = &t->provider->spec;
    const struct provider_exchange *x = t->exchange;
    const uint64_t left_ms = (x->deadline_ns - t->heard_ns) / NS_PER_MS;
    const int base_len = x->is_at_root ? (int)(strrchr(spec->url, '/') - spec->url)
                                       : PROVIDER_URL_MAX;
    char url[PROVIDER_URL_MAX + 32 + sizeof(spec->query)];
    char fields[PROVIDER_SECRET_MAX + sizeof(spec->headers) + 256];
    (void)snprintf(url, sizeof(url), "%.*s%s%s%s", base_len, spec->url, x->route,
                   spec->query[0] != '\0' ? "?" : "", spec->query);
    print_fields(t, fields, sizeof(fields));
    t->http = (struct http_transfer){
        .url = url,
        .fields = fields,
        .body = x->body.len > 0 ? x->body : slice_make(NULL, 0),
        .agent = "shoal",
        .pool = &t->provider->pool,
        .is_direct = spec->is_loopback, /* What is meant for this machine must not leave it. */
        .ca_file = getenv(OWN_CERTIFICATES),
        .timeout_ms = left_ms < INT32_MAX ? (uint32_t)left_ms + 2 : 0,
        .connect_s = CONNECT_S,
        .take = take_bytes,
        .progress = goes_on,
        .arg = t,
    };
    const enum http_outcome outcome = http_transfer_run(&t->http);
    t->http.url = t->http.fields = NULL;
    return outcome;
}

static enum shoal_err code_of(long status)
{
    switch (status) {
    case 400:
    case 422: return SHOAL_EINVAL;
    case 413: return SHOAL_ETOOBIG;
    case 429: return SHOAL_ELIMITED;
    case 501: return SHOAL_EUNSUPPORTED;
    default: return SHOAL_EUNAVAILABLE;
    }
}

/* OpenAI and Shoal tell a prompt that is too long by a code, llama-server by a type, and vLLM only
 * in words. */
static bool is_too_long(struct json_value reply, struct slice message)
{
    static const char words[] = "maximum context length";
    struct json_value error;
    return memmem(message.data, message.len, words, strlen(words)) != NULL ||
           (json_get(reply, "error", &error) &&
            (json_has_string(error, "code", "context_length_exceeded") ||
             json_has_string(error, "type", "exceed_context_size_error")));
}

/* Reads a member of the error on which clients branch, if it is one word. */
static void read_member(const struct provider_transfer *t, struct json_value reply,
                        const char *name, char out[ERR_MEMBER_MAX + 1])
{
    char word[QUOTE_MAX + 1];
    struct json_value error = reply;
    (void)json_get(reply, "error", &error);
    redact(t->provider, t->key, json_string_or(error, name, ""), word);
    if (strlen(word) <= ERR_MEMBER_MAX && strpbrk(word, "; ") == NULL) {
        (void)slice_put(out, ERR_MEMBER_MAX + 1, 0, slice_from_str(word));
    }
}

/* The body of a refused key is left out, because clouds show a part of the key in it. */
static enum shoal_err tell_refusal(const struct provider_transfer *t, struct errbuf *why)
{
    const long status = t->exchange->status;
    SCOPED(json_free) struct json_doc *doc = NULL;
    struct slice message = buf_slice(&t->refusal);
    char quote[QUOTE_MAX + 1];
    struct err_detail detail = { .cause = ERR_CAUSE_NONE };
    char retry[48] = "";
    enum shoal_err rc = code_of(status);
    if (status == 401 || status == 403) {
        message = t->key[0] != '\0' ? SLICE_LIT("it does not accept Shoal's key for this")
                                    : SLICE_LIT("it wants a key; name one by key-env or key-file");
    } else if (status < 400) {
        message = SLICE_LIT("redirects are not followed; give the final URL");
    } else if (json_parse(message, &doc, NULL) == SHOAL_OK) {
        const struct json_value reply = unwrap(json_root(doc));
        (void)find_message(reply, &message);
        read_member(t, reply, "code", detail.code);
        read_member(t, reply, "param", detail.param);
        rc = rc == SHOAL_EINVAL && is_too_long(reply, message) ? SHOAL_ETOOBIG : rc;
    }
    redact(t->provider, t->key, message, quote);
    if (status == 429) {
        const uint64_t told_s = t->http.retry_after_s > 0 ? t->http.retry_after_s : 1;
        detail.retry_after_s = told_s < RETRY_AFTER_S_MAX ? (unsigned)told_s : RETRY_AFTER_S_MAX;
        (void)snprintf(retry, sizeof(retry), "; retry after %u s", detail.retry_after_s);
    }
    if (strcmp(detail.code, "content_filter") == 0) {
        detail.cause = ERR_CAUSE_CONTENT_FILTER;
    }
    struct errbuf said = { 0 };
    (void)err_set(&said, rc, "answers %ld%s%s%s%s%s%s%s", status, quote[0] != '\0' ? ": " : "",
                  quote, detail.code[0] != '\0' ? "; code " : "", detail.code,
                  detail.param[0] != '\0' ? "; param " : "", detail.param, retry);
    detail.quote_len = (unsigned)strlen(said.text);
    (void)err_set(&said, rc, "provider %s %s", t->provider->spec.name, said.text);
    return err_receive(why, rc, slice_from_str(said.text), detail);
}

static enum shoal_err tell_outcome(struct provider_transfer *t, enum http_outcome outcome,
                                   struct errbuf *why)
{
    const struct provider *p = t->provider;
    t->exchange->status = t->http.status;
    TRY(t->rc);
    if (t->http.status >= 300) {
        return tell_refusal(t, why);
    }
    switch (outcome) {
    case HTTP_REPLIED: return SHOAL_OK;
    case HTTP_NO_MEMORY: return SHOAL_ENOMEM;
    case HTTP_NO_AUTHORITIES: return certificates_refuse(t->http.ca_file, SHOAL_EUNAVAILABLE, why);
    default:
        TRY(check_wanted(p, t->exchange, why));
        return err_set(why, SHOAL_EUNAVAILABLE, "provider %s %s: %s", p->spec.name,
                       t->http.status == 0 ? "cannot be reached" : "has broken off its reply",
                       t->http.reason);
    }
}

static enum shoal_err send_once(struct provider *p, struct provider_exchange *x,
                                uint64_t *retry_after_s, struct errbuf *why)
{
    struct provider_transfer t = { .provider = p,
                                   .exchange = x,
                                   .heard_ns = clock_mono_ns(p->clock),
                                   .refusal = buf_make(ERROR_BODY_MAX),
                                   .why = why };
    x->status = 0;
    TRY(check_wanted(p, x, why));
    mutex_lock(&p->mutex);
    memcpy(t.key, p->key, sizeof(t.key));
    mutex_unlock(&p->mutex);
    const enum shoal_err rc = tell_outcome(&t, run_transfer(&t), why);
    *retry_after_s = t.http.retry_after_s;
    if (x->refusal != NULL) {
        buf_reset(x->refusal);
        (void)buf_append_slice(x->refusal, buf_slice(&t.refusal)); /* Without it none is blamed. */
    }
    buf_release(&t.refusal);
    return rc;
}

/* --- repeating -------------------------------------------------------------------------------- */

static enum shoal_err pause_until(struct provider *p, const struct provider_exchange *x,
                                  uint64_t until_ns, struct errbuf *why)
{
    for (;;) {
        const uint64_t now_ns = clock_mono_ns(p->clock);
        const enum shoal_err rc = check_wanted(p, x, why);
        if (rc != SHOAL_OK || now_ns >= until_ns) {
            return rc;
        }
        mutex_lock(&p->mutex);
        if (!p->is_stopping) {
            (void)clock_wait_until(p->clock, &p->stopped, &p->mutex,
                                   until_ns - now_ns < NS_PER_S ? until_ns : now_ns + NS_PER_S);
        }
        mutex_unlock(&p->mutex);
    }
}

enum shoal_err provider__exchange(struct provider *p, struct provider_exchange *x,
                                  struct errbuf *why)
{
    static const struct http_backoff backoff = { PAUSE_FIRST_MS, RETRY_AFTER_S_MAX, NULL };
    const uint64_t begun_ns = clock_mono_ns(p->clock);
    for (unsigned repeats = 0;; repeats++) {
        uint64_t told_s = 0;
        const enum shoal_err rc = send_once(p, x, &told_s, why);
        const bool may_pass = http_status_may_pass(x->status) && x->status != 408;
        if (!may_pass || x->is_tried_once || (x->ends_at_500 && x->status == 500) ||
            repeats >= (told_s > 0 ? TOLD_REPEATS_MAX : REPEATS_MAX)) {
            return rc;
        }
        const uint64_t pause_ms = http_backoff_ms(&backoff, repeats, told_s);
        const uint64_t until_ns = clock_mono_ns(p->clock) + pause_ms * NS_PER_MS;
        if (until_ns >= x->deadline_ns ||
            (x->is_impatient && until_ns > begun_ns + IMPATIENT_MS * NS_PER_MS)) {
            return rc;
        }
        TRY(pause_until(p, x, until_ns, why));
        err_clear(why);
    }
}

/* --- replies in JSON -------------------------------------------------------------------------- */

static enum shoal_err take_whole(void *body, struct slice bytes, struct errbuf *why)
{
    (void)why;
    return buf_append_slice(body, bytes);
}

enum shoal_err provider__exchange_json(struct provider *p, struct provider_exchange *x,
                                       struct json_doc **reply, struct errbuf *why)
{
    SCOPED(buf_release) struct buf body = buf_make(PROVIDER_REPLY_BYTES_MAX);
    SCOPED(json_free) struct json_doc *doc = NULL;
    *reply = NULL;
    x->take = take_whole;
    x->arg = &body;
    const enum shoal_err rc = provider__exchange(p, x, why);
    x->arg = NULL;
    if (body.failed == SHOAL_ETOOBIG) {
        return provider__broken(p, "a reply of more than 32 MiB", why);
    }
    TRY(rc);
    if (json_parse(buf_slice(&body), &doc, NULL) != SHOAL_OK) {
        return provider__broken(p, "a reply that is no JSON", why);
    }
    TRY(provider__check_reply(p, json_root(doc), why));
    *reply = TAKE(doc);
    return SHOAL_OK;
}
